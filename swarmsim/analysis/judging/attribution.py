"""Attributes a run's problems to the user's components, and finds each component's last relevant decision.

The rules are in docs/components.md#who-is-blamed, and `evidence` provides the counts.

A limitation, or an update that its `failure_action` pauses, becomes a violation only if the component brings it about.
It must be clearly more frequent with the component, and absent without it with the same seed. It must also be about
nodes or the quorum, or have in its causal chain a move, a write, or a refusal to place or restart a task by the
component. A choice of node, order, delay or timeout never counts, because every choice is wrong for some fault.

A decision is relevant only if it is in the violation's causal chain, or is about a task in that chain.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarmsim.api.states import Component, TaskState
from swarmsim.api.values import format_duration
from swarmsim.components.loader import name_of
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
from ..checks.outcome import DIFFERS, EXPECTED, WORSE, Finding, Outcome
from ..checks.violation import Violation
from ..invariants.limitations.updates import UPDATE_PAUSED
from ..invariants.result import FinishedRun
from ..invariants.scope import machine_of, swarm_components
from ..invariants.time_limits import TIME_MARGIN
from .evidence import Evidence


def attribute_findings(findings: Sequence[Finding], result: FinishedRun, evidence: Evidence) -> list[Finding]:
    """Turn the limitations that a component causes into violations, and add the evidence to each violation."""
    components = swarm_components(result.scenario)
    if not components:
        return list(findings)
    attributed = []
    for finding in findings:
        is_suspect = finding.outcome is Outcome.LIMITATION and any(_may_cause(k, finding, result) for k in components)
        is_caused = is_suspect and evidence.is_caused_by_component(finding)
        if is_caused or finding.outcome is Outcome.VIOLATION:
            problem = _with_component(finding.problem, components, result)
            if is_caused or (result.counts_similar_runs and finding.name not in (EXPECTED, WORSE, DIFFERS)):
                counts = evidence.counts(finding)
                problem = replace(problem, evidence=counts.text)
                if counts.unmodified and not counts.is_clear:
                    problem = replace(problem, component="", decision="")
            finding = Finding.violation(problem) if is_caused else finding._replace(problem=problem)
        attributed.append(finding)
    return attributed


def _may_cause(kind: type, limitation: Finding, result: FinishedRun) -> bool:
    """Return whether a limitation may follow from something that the component did.

    A choice of node, order or timing does not count, because every such choice is the wrong one for some fault.
    """
    only_delays = issubclass(kind, RestartSupervisor) and kind.refusal is RestartSupervisor.refusal
    if only_delays or issubclass(kind, Updater | Dispatcher | RawNode):
        return False
    if limitation.name == UPDATE_PAUSED:  # the service asks for it, and `UpdateMonitor` checks that it was due
        return False
    decisions = _decisions_in_chain(kind, limitation.problem, result)
    if issubclass(kind, Placement):
        return any(type(recorded.event) is events.TaskNotPlaced for recorded in decisions)
    # The chain of a lost node or quorum does not lead back to a change of roles.
    return not limitation.problem.service or any(decisions)


def _with_component(problem: Violation, components: Sequence[type], result: FinishedRun) -> Violation:
    """Name the component with the latest decision in the problem's causal chain, or all if none made one."""
    if problem.decision:  # the problem is about a node that an orchestrator changed
        orchestrators = (kind for kind in components if issubclass(kind, Orchestrator))
        return replace(problem, component=", ".join(map(name_of, orchestrators)))
    decisions = [(r, kind) for kind in components for r in _decisions_in_chain(kind, problem, result)]
    for recorded, kind in sorted(decisions, key=lambda pair: -pair[0].seq):
        if text := _describe_decision(recorded.event, kind):
            decision = f"at {recorded.at / 1e6:.3f} s it {text} (event {recorded.seq})"
            return replace(problem, component=name_of(kind), decision=decision)
    return replace(problem, component=", ".join(map(name_of, components)))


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
            return result.cluster.store_recorder.writers[event.index] == machine_of(kind) != ""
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
        return events.TaskChanged, events.NodeChanged, events.RestartScheduled
    return (events.TaskChanged,)


def _describe_decision(event: object, kind: type) -> str:
    """Return a phrase that completes "it ...", or "" if the event is not a decision."""
    match event:
        case events.TaskPlaced():
            return f"placed {event.name} on {event.node}"
        case events.TaskNotPlaced():
            return f"chose no node for {event.name}"
        case events.RestartScheduled() if issubclass(kind, Orchestrator):
            return f"moved {event.name}"
        case events.RestartScheduled():
            return f"delayed the restart of {event.name} by {format_duration(event.delay)}"
        case events.RestartRefused():
            return f"refused to restart {event.name}: {event.reason}"
        case events.HeartbeatExpired():
            return f"marked {event.node} DOWN after {event.silent / 1e6:.1f} s without a heartbeat"
        case events.NodeRegistered():
            return f"accepted a session of {event.node}"
        case events.VoteGranted():
            return f"let {event.node} vote for {event.candidate} in term {event.term}"
        case events.BecameCandidate():
            return f"let {event.node} start an election in term {event.term}"
        case events.BecameLeader():
            return f"made {event.node} the leader of term {event.term}"
        case events.EntriesApplied():
            return f"let {event.node} apply the entries up to {event.first + len(event.terms) - 1}"
        case events.TaskChanged() if event.component in (Component.ORCHESTRATOR, Component.REAPER):
            return _task_change(event)
        case events.NodeChanged():
            return f"wrote {event.node} with availability {event.availability.name.lower()}"
    return ""


def _task_change(event: events.TaskChanged) -> str:
    if event.action != "UPDATE":
        return f"{'created' if event.action == 'CREATE' else 'deleted'} a task of {event.name}"
    return f"{'stopped' if event.desired > TaskState.COMPLETE else 'started'} a task of {event.name}"
