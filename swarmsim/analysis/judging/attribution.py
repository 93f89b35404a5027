"""Attributes a run's problems to the user's components, and finds each component's last relevant decision.

The rules are in docs/components.md#who-is-blamed, and `evidence` provides the counts.

A limitation, or an update that its `failure_action` pauses, becomes a violation only if the component brings it about.
It must be clearly more frequent with the component, and absent without it with the same seed. It must also be about
nodes or the quorum, or have in its causal chain a move, a write, or a refusal to place or restart a task by the
component. A choice of node, order, delay or timeout never counts, because every choice is wrong for some fault.

A decision is relevant if it is in the violation's causal chain, or is about a task in that chain. If there is none, an
orchestrator's last change to the violation's service or node is relevant. If the counts are clear, so is its last write
to a task of that service.

An orchestrator that has written nothing is never blamed, and neither is another component whose methods were never
called. An orchestrator without a relevant decision is blamed only for a violation that is clearly more frequent with
it. If runs without the components fail earlier in another way, the counts prove nothing, and a component is blamed only
if its own write is the violation.

An expectation that fails in every run without the components may describe their own work. Nobody is then blamed or
cleared, and the report only shows their last write or decision.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import product

from swarmsim.api.states import TaskState
from swarmsim.components.loader import base_of, name_of, user_attributes
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator, move_reason
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.update import Updater
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.scheduler.node_set import NodeSet
from swarmsim.swarm.manager.scheduler.placement import Placement
from swarmsim.swarm.manager.scheduler.spread import Spread
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..checks.expectations.evaluation import EXPECTATION
from ..checks.outcome import DIFFERS, EXPECTED, WORSE, Finding, Outcome
from ..checks.violation import Violation
from ..checks.warnings import METHOD
from ..invariants.limitations.updates import PAUSED_UPDATE
from ..invariants.monitors.commands import UNDONE
from ..invariants.result import FinishedRun
from ..invariants.scope import machine_of, swarm_components
from ..invariants.time_limits import TIME_MARGIN
from .decisions import describe_decision
from .evidence import RUNS, Evidence

_WRITES = (events.TaskChanged, events.ServiceChanged, events.NodeChanged)

#: Finds the decisions of a component that are relevant to a problem.
Search = Callable[[type, Violation, FinishedRun], Iterator[Recorded]]


def attribute_findings(findings: Sequence[Finding], result: FinishedRun, evidence: Evidence) -> list[Finding]:
    """Turn the limitations that a component causes into violations, and add the evidence to each violation."""
    components = swarm_components(result.scenario)
    if not components:
        return list(findings)
    attributed = []
    for finding in findings:
        # The same run without the crash point is better evidence than similar runs, which would miss the point.
        if finding.outcome is Outcome.VIOLATION and not result.has_crash_point:
            is_counted = result.counts_similar_runs and finding.name not in (EXPECTED, WORSE, DIFFERS)
            finding = finding._replace(problem=_blame(finding, result, evidence if is_counted else None))
        elif finding.outcome is Outcome.LIMITATION:
            is_suspect = any(_may_cause(kind, finding, result) for kind in components)
            if is_suspect and evidence.is_caused_by_component(finding):
                finding = Finding.violation(_blame(finding, result, evidence))
        attributed.append(finding)
    return attributed


def _blame(finding: Finding, result: FinishedRun, evidence: Evidence | None) -> Violation:
    """Return the problem with the responsible component, if there is one. Without `evidence`, nothing is counted."""
    problem = finding.problem
    components = swarm_components(result.scenario)
    suspects = [kind for kind in components if _has_acted(kind, result)]
    if not suspects:
        names = ", ".join(map(name_of, components))
        return replace(problem, decision="", evidence=f"{names} made no write or decision in this run")
    writers = [kind for kind in suspects if _is_own_write(kind, problem.cause, result)]
    if problem.kind == UNDONE:  # only a component can undo a command, so there is nothing to count
        return _with_component(problem, writers, result)
    blamed = _with_component(problem, suspects, result)
    if evidence is None:
        return blamed
    counts = evidence.counts(finding)
    if problem.kind == EXPECTATION and counts.unmodified == RUNS:
        if decision := _last_write(suspects, problem, result) or _named_decision(blamed):
            reason = "the expectation always fails without the component, so similar runs say nothing about blame"
            return replace(problem, decision=decision, evidence=reason)
    if counts.is_clear:
        is_blamed = True
        if not blamed.decision:
            blamed = _with_component(problem, suspects, result, (_task_writes_about,))
    elif counts.unmodified:
        is_blamed = False
    elif counts.failed_earlier:
        is_blamed = bool(writers)
    else:
        # Every action of an orchestrator is in the trace. Other components can also do harm by omission.
        is_blamed = bool(blamed.decision) or not all(issubclass(kind, Orchestrator) for kind in suspects)
    return replace(blamed if is_blamed else replace(problem, decision=""), evidence=counts.text)


def _named_decision(blamed: Violation) -> str:
    return blamed.decision and f"the last relevant decision of {blamed.component}: {blamed.decision}"


def _last_write(components: Sequence[type], problem: Violation, result: FinishedRun) -> str:
    """Describe an orchestrator's last write before the last fault that hit the leader, or else before the problem."""
    leader, until = result.history.nodes.leader, problem.at or result.ended_at
    faults = [r for r in result.trace.of(events.FaultStarted) if leader.at(r.at - 1) in r.event.hit_nodes]
    limits = [(fault.at, f" before `{fault.event.entry}`") for fault in reversed(faults) if fault.at <= until]
    writes = list(result.trace.of(events.ComponentCommand, events.TaskChanged))
    orchestrators = [kind for kind in components if issubclass(kind, Orchestrator)]
    for at, before in (*limits, (until, "")):
        for recorded, kind in product(reversed(writes), orchestrators):
            if recorded.at <= at and _is_made_by(kind, recorded, result):
                text = describe_decision(recorded, kind, result.trace)
                return f"the last write of {name_of(kind)}{before}: at {recorded.at / 1e6:.3f} s it {text}"
    return ""


def _has_acted(kind: type, result: FinishedRun) -> bool:
    """Return whether an orchestrator has written anything, or a method of another component was called."""
    if issubclass(kind, Orchestrator):
        return kind.__name__ in result.cluster.store_recorder.writers.values()
    base = base_of(kind)
    overrides = {f"{kind.__name__}.{name}" for name in user_attributes(kind, base) if hasattr(base, name)}
    return not overrides <= {warning.subject for warning in result.unused_in_run if warning.kind == METHOD}


def _is_own_write(kind: type, seq: int, result: FinishedRun) -> bool:
    event = result.trace[seq].event if seq else None
    return isinstance(event, _WRITES) and result.cluster.store_recorder.writers[event.index] == machine_of(kind) != ""


def _may_cause(kind: type, limitation: Finding, result: FinishedRun) -> bool:
    """Return whether a limitation may follow from something that the component did.

    A choice of node, order or timing does not count, because every such choice is the wrong one for some fault.
    """
    only_delays = issubclass(kind, RestartSupervisor) and kind.refusal is RestartSupervisor.refusal
    if only_delays or issubclass(kind, Updater | Dispatcher | RawNode) or not _has_acted(kind, result):
        return False
    if limitation.name == PAUSED_UPDATE:  # the service asks for it, and `UpdateMonitor` checks that it was due
        return False
    decisions = _decisions_in_chain(kind, limitation.problem, result)
    if issubclass(kind, Placement):
        return any(type(recorded.event) is events.TaskNotPlaced for recorded in decisions)
    # The chain of a lost node or quorum does not lead back to a change of roles.
    if not limitation.problem.service:
        return True
    # A change to a service or a node meets the same limitations as the operator's command does.
    commands = {r.event.index for r in result.trace.of(events.ComponentCommand)}
    own_writes = (r.event for r in decisions if type(r.event) is not events.ComponentCommand)
    return any(type(e) is not events.NodeChanged or e.index not in commands for e in own_writes)


def _with_component(
    problem: Violation, components: Sequence[type], result: FinishedRun, searches: Sequence[Search] = ()
) -> Violation:
    """Name the component with the latest relevant decision, or all if none made one."""
    if not searches:
        searches = (_commands_about,) if "withheld" in problem.facts else (_decisions_in_chain, _commands_about)
    for search in searches:
        decisions = [(r, kind) for kind in components for r in search(kind, problem, result)]
        for recorded, kind in sorted(decisions, key=lambda pair: -pair[0].seq):
            if text := describe_decision(recorded, kind, result.trace):
                decision = f"at {recorded.at / 1e6:.3f} s it {text} (event {recorded.seq})"
                return replace(problem, component=name_of(kind), decision=decision)
    return replace(problem, component=", ".join(map(name_of, components)))


def _commands_about(kind: type, problem: Violation, result: FinishedRun) -> Iterator[Recorded]:
    """Yield the component's changes to the node that a task lacks, or else to the problem's service or node."""
    targets = (problem.facts["withheld"],) if "withheld" in problem.facts else (problem.service, problem.node)
    until = result.ended_at if "withheld" in problem.facts or not problem.at else problem.at
    for recorded in result.trace.of(events.ComponentCommand):
        command: events.ComponentCommand = recorded.event
        if command.component == kind.__name__ and command.target in targets and recorded.at <= until:
            yield recorded


def _task_writes_about(kind: type, problem: Violation, result: FinishedRun) -> Iterator[Recorded]:
    """Yield the component's writes to the tasks of the problem's service."""
    for recorded in result.trace.of(events.TaskChanged):
        if recorded.event.service == problem.service and _is_own_write(kind, recorded.seq, result):
            yield recorded


def _decisions_in_chain(kind: type, problem: Violation, result: FinishedRun) -> Iterator[Recorded]:
    """Yield the component's decisions that are in the problem's causal chain.

    A decision about a task is recorded beside the write that carries it out, so it counts if that task is in the chain.
    """
    chain = result.trace.chain(problem.cause)
    seqs = {recorded.seq for recorded in chain}
    writes = (r.event for r in chain if type(r.event) is events.TaskChanged)
    tasks = {problem.task, *(e.task for e in writes if problem.service in ("", e.service))}
    for recorded in result.trace.of(*_decision_events(kind)):
        if problem.at and recorded.at > problem.at + TIME_MARGIN:
            break
        match event := recorded.event:
            case events.RestartScheduled():
                is_moved = issubclass(kind, Orchestrator) and event.task in tasks
                is_in_chain = recorded.seq in seqs or event.replacement in tasks or is_moved
            case events.TaskPlaced() | events.TaskNotPlaced() | events.RestartRefused():
                is_in_chain = event.task in tasks
            case events.TaskChanged():
                is_in_chain = recorded.seq in seqs and event.task in tasks
            case _:
                is_in_chain = recorded.seq in seqs
        if is_in_chain and _is_made_by(kind, recorded, result):
            yield recorded


def _is_made_by(kind: type, recorded: Recorded, result: FinishedRun) -> bool:
    """Tell a component's decision from an event of the same class that SwarmKit or another component caused."""
    match event := recorded.event:
        case events.RestartScheduled() if issubclass(kind, Orchestrator):
            return event.reason == move_reason(kind)
        case events.RestartScheduled():
            return event.reason not in map(move_reason, result.scenario.components)
        case events.TaskPlaced() | events.TaskNotPlaced() if issubclass(kind, Placement):
            return _had_a_choice(recorded, result)
        case events.TaskChanged() if issubclass(kind, Updater):
            # Only updates and restarts create tasks that are not started at once.
            replacements = (r.event.replacement for r in result.trace.of(events.RestartScheduled))
            return event.action == "CREATE" and event.desired is TaskState.READY and event.task not in replacements
        case events.TaskChanged() | events.NodeChanged():
            return _is_own_write(kind, recorded.seq, result)
        case events.ComponentCommand():
            return event.component == kind.__name__
    return True


def _had_a_choice(recorded: Recorded, result: FinishedRun) -> bool:
    """Return whether a placement was asked: the task was not bound to a node, and the filters left at least one."""
    event = recorded.event
    if next(r.event.node for r in result.trace.of(events.TaskChanged) if r.event.task == event.task):
        return False
    if type(event) is events.TaskPlaced:
        return True
    actions = {r.event.id: r.event.action for r in result.trace.of(events.NodeChanged) if r.seq < recorded.seq}
    nodes = sum(action != "REMOVE" for action in actions.values())
    return bool(sum(count for _, count, _ in event.refusals) < nodes)


def _decision_events(kind: type) -> tuple[type, ...]:
    """Return the event classes that record the decisions of this kind of component."""
    if issubclass(kind, Placement | Spread | Scheduler | NodeSet):
        return events.TaskPlaced, events.TaskNotPlaced
    if issubclass(kind, RestartSupervisor):
        return events.RestartScheduled, events.RestartRefused
    if issubclass(kind, Dispatcher):
        return events.HeartbeatExpired, events.NodeRegistered
    if issubclass(kind, RawNode):
        return events.VoteGranted, events.BecameCandidate, events.BecameLeader, events.EntriesApplied
    if issubclass(kind, Orchestrator):
        return events.TaskChanged, events.NodeChanged, events.ComponentCommand, events.RestartScheduled
    return (events.TaskChanged,)
