"""Attributes a run's problems to the user's components, and finds each component's last relevant decision.

A problem counts as a SwarmKit limitation only if unmodified SwarmKit also shows it in the same scenario.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any

from swarmsim.api.states import Component, TaskState
from swarmsim.api.values import format_duration
from swarmsim.components.loader import name_of
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator, move_reason
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.scheduler.node_set import NodeSet
from swarmsim.swarm.manager.scheduler.placement import Placement
from swarmsim.swarm.manager.scheduler.spread import Spread
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.trace import events
from ..checks.outcome import Finding, Outcome
from ..checks.violation import Violation
from ..invariants.monitors.churn import CHURN
from ..invariants.result import FinishedRun
from ..invariants.scope import swarm_components
from ..invariants.time_limits import TIME_MARGIN

#: A component shifts the timing of a run, and many limitations are races. Unmodified SwarmKit therefore runs the
#: scenario with up to this many seeds, starting with the run's own, until it shows the same limitation.
MAX_SEEDS = 8


def attribute_findings(findings: Sequence[Finding], result: FinishedRun) -> list[Finding]:
    """Turn limitations that unmodified SwarmKit lacks into violations, and name the component in each violation."""
    components = swarm_components(result.scenario)
    if not components:
        return list(findings)
    missing = _not_reproduced({_key(f) for f in findings if f.outcome is Outcome.LIMITATION}, result)
    attributed = []
    for finding in findings:
        if finding.outcome is Outcome.LIMITATION and _key(finding) in missing:
            finding = _as_violation(finding)
        if finding.outcome is Outcome.VIOLATION:
            finding = finding._replace(problem=_with_component(finding.problem, components, result))
        attributed.append(finding)
    return attributed


def _key(finding: Finding) -> tuple[str, str]:
    return finding.name, finding.problem.service


def _not_reproduced(remaining: set[tuple[str, str]], result: FinishedRun) -> set[tuple[str, str]]:
    """Return the (limitation, service) keys in `remaining` that unmodified SwarmKit shows with none of the seeds."""
    for seed in range(result.seed, result.seed + MAX_SEEDS):
        if not remaining:
            break
        remaining = remaining - set(map(_key, result.without_components(seed).judgement.findings))
    return remaining


def _as_violation(finding: Finding) -> Finding:
    problem = finding.problem
    template = problem.template + "; unmodified SwarmKit does not have this problem in this scenario"
    return Finding.violation(replace(problem, template=template))


def _with_component(problem: Violation, components: Sequence[type], result: FinishedRun) -> Violation:
    """Name the component with the latest decision about the problem's slot or node, or all if none made one."""
    # `explain` has already set `decision` if a pending task would fit a node that an orchestrator changed.
    if problem.decision:
        orchestrators = (kind for kind in components if issubclass(kind, Orchestrator))
        return replace(problem, component=", ".join(map(name_of, orchestrators)))
    # In the trace, an orchestrator's writes look like an updater's. If both match the same write, the orchestrator is
    # blamed for churn, and the other component for anything else.
    decisions = []
    for kind in components:
        wins_ties = issubclass(kind, Orchestrator) == (problem.kind == CHURN)
        decisions += [((seq, wins_ties), kind, text) for seq, text in _last_decision(kind, problem, result)]
    if not decisions:
        return replace(problem, component=", ".join(map(name_of, components)))
    _, kind, text = max(decisions, key=itemgetter(0))
    return replace(problem, component=name_of(kind), decision=text)


def _last_decision(kind: type, problem: Violation, result: FinishedRun) -> Iterator[tuple[int, str]]:
    """Yield (seq, description) for the last of the decisions that are closest to the problem, if there are any."""
    tasks = {r.event.task: r.event for r in result.trace.of(events.TaskChanged)}
    best = None
    best_closeness = 1
    moves = [r for r in result.trace.of(events.RestartScheduled) if r.event.reason == move_reason(kind)]
    for recorded in moves or result.trace.of(*_decision_events(kind)):
        if problem.at and recorded.at > problem.at + TIME_MARGIN:
            break
        event = recorded.event
        closeness = _closeness(event, tasks.get(getattr(event, "task", "")), problem)
        text = _describe_decision(event, kind)
        if text and closeness >= best_closeness:
            best = recorded.seq, f"at {recorded.at / 1e6:.3f} s it {text} (event {recorded.seq})"
            best_closeness = closeness
    if best is not None:
        yield best


def _closeness(event: Any, task: events.TaskChanged | None, problem: Violation) -> int:
    """Return 2 if the event is about the problem's slot or node, 1 if it may be related, and 0 if it is not."""
    if task is None:
        if event.node == problem.node:
            return 2
        return 0 if problem.node else 1
    if task.service != problem.service:
        return 0 if problem.service else 1
    in_slot = problem.slot in (task.slot, task.node)
    on_node = problem.slot is None and problem.node != "" and task.node == problem.node
    return 2 if in_slot or on_node else 1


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
            # The trace does not tell orchestrators apart, so the report says "it or SwarmKit's orchestrator ...".
            prefix = "or SwarmKit's orchestrator " if issubclass(kind, Orchestrator) else ""
            return prefix + _task_change(event)
    return ""


def _task_change(event: events.TaskChanged) -> str:
    if event.action != "UPDATE":
        return f"{'created' if event.action == 'CREATE' else 'deleted'} a task of {event.name}"
    return f"{'stopped' if event.desired > TaskState.COMPLETE else 'started'} a task of {event.name}"
