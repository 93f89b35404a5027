"""Finds the problems that exist just before the last command of a run, if that command follows a long pause.

The command may hide these problems: the next message often compensates for a lost one, and any change wakes up a
component that is idle by mistake.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.scenario.faults import BY_VERB
from swarmsim.trace.events import (
    BecameCandidate,
    EntriesApplied,
    FaultEnded,
    FaultStarted,
    HostStarted,
    LeadershipGained,
    NewClusterForced,
    NodeRegistered,
    ServiceChanged,
    SnapshotInstalled,
    StepAnswered,
    StepSent,
    TaskChanged,
)
from swarmsim.trace.recorder import Recorded
from ..checks import slots
from ..checks.limits import MAX_COMPONENT_WAIT
from ..checks.violation import Violation, violation
from .result import FinishedRun
from .snapshot import RunSnapshot
from .time_limits import MAX_MESSAGE_DELAY

#: The name of the last entry of a generated scenario. It creates a service, or proposes a Raft log entry.
PROBE = "probe"
#: A pause of this length after the last disturbance is enough for the swarm to fix all problems.
MIN_PAUSE: Micros = 60_000_000
#: Events that show that the effects of a fault lasted longer than the fault.
AFTERMATH_EVENTS = (BecameCandidate, HostStarted, LeadershipGained, NodeRegistered)
#: A follower learns the commit index with the next heartbeat, so all members must have applied a write of this age.
MAX_APPLY_LAG: Micros = 5_000_000

MEMBER_BEHIND = "member-behind"


def creates_probe(recorded: Recorded, result: FinishedRun) -> bool:
    event, strip_stack = (
        recorded.event,
        result.scenario.stack.short_name,
    )  # a stack's services have its name as a prefix
    return type(event) is StepSent and event.verb == "create" and strip_stack(event.target) == PROBE


def snapshot_at_pause(result: FinishedRun) -> RunSnapshot | None:
    """Return the state before the last command, if it followed a long pause and no new cluster was forced."""
    if result.observer is None or result.observer.last_pause is None or any(result.trace.of(NewClusterForced)):
        return None
    step, store = result.observer.last_pause
    if any(r.event.entry and r.at > step.at for r in result.trace.of(StepSent)):
        return None
    snapshot = RunSnapshot(result, step, store)
    before = max(
        (r.at for r in snapshot.events(FaultStarted, FaultEnded, StepSent, StepAnswered, *AFTERMATH_EVENTS)), default=0
    )
    ended = result.trace.of(FaultEnded)
    if any(BY_VERB[r.event.kind].holds_messages and step.at < r.at + MAX_MESSAGE_DELAY for r in ended):
        return None
    detection = result.limits.detection(result.scenario.cluster.swarm.dispatcher_heartbeat, new_leader=True)
    is_quiet = step.at - before >= max(MIN_PAUSE, detection) and all(fault.off for fault in snapshot.lasting_faults)
    return snapshot if is_quiet else None


def problems_at_pause(result: FinishedRun) -> Iterator[tuple[Violation, RunSnapshot]]:
    """Yield the problems before the last command, except those of services whose update is making progress."""
    paused = snapshot_at_pause(result)
    if paused is None:
        return
    since = paused.at - MIN_PAUSE - (MAX_COMPONENT_WAIT if result.limits.own_update_delay else 0)
    busy = {r.event.service for r in paused.events(TaskChanged) if r.at > since}
    restarted = {r.event.service for r in paused.events(ServiceChanged) if r.at > since}  # its update started over
    rolling = {name for name in busy if paused.watch.services[name].updating or name in restarted}
    for problem in paused.watch.problems(tolerated=True):
        if problem.service not in rolling and not (
            problem.kind == slots.JOB_INCOMPLETE and problem.at > paused.at - MIN_PAUSE
        ):
            yield problem, paused
    final, locked = result.cluster.store().nodes, _unlocked_later(paused)
    for node in (node for node in paused.watch.nodes.values() if node.node not in locked):
        if node.state is not NodeState.READY and node.id in final and final[node.id].status.state is NodeState.READY:
            template = "{node} was {state}, and came back only when something else happened"
            yield violation("node-back-late", template, node=node.node, state=node.state.name, at=paused.at), paused


def _unlocked_later(now: RunSnapshot) -> set[str]:
    """Return the managers that were locked at that time, as a later successful unlock shows."""
    later = (r.event for r in now.result.trace.of(StepAnswered) if r.at >= now.at)
    entries = {e.entry for e in later if e.verb == "unlock_swarm" and not e.error}
    return {node for r in now.result.trace.of(StepSent) if r.event.entry in entries for node in r.event.nodes}


def lagging_members(now: RunSnapshot) -> Iterator[Violation]:
    """Yield a violation for each manager that has not applied what others applied long before."""
    applied: dict[str, int] = {}
    required = 0
    for recorded in now.events(EntriesApplied, SnapshotInstalled, NewClusterForced):
        e = recorded.event
        if type(e) is NewClusterForced:
            required = 0  # the new cluster continues from this manager's log
            continue
        applied[e.node] = e.index if type(e) is SnapshotInstalled else e.first + len(e.terms) - 1
        if recorded.at < now.at - MAX_APPLY_LAG:
            required = max(required, applied[e.node])
    template = "{node} has applied {index}, and {committed} was committed long ago"
    locked = _unlocked_later(now)
    for name, index in applied.items():
        if index < required and name not in locked:
            yield violation(MEMBER_BEHIND, template, node=name, index=index, committed=required, at=now.at)
