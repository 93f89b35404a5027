"""Problems just before the last command of a run, which comes long after everything else.

That command may hide them: a lost message is often made up for by the next one, and a component that sleeps by mistake
is woken by any change.
"""

from __future__ import annotations

from collections.abc import Iterator

from ..api.states import NodeState
from ..api.values import Micros
from ..checks import slots
from ..checks.limits import LONGEST_WAIT
from ..checks.violation import Violation, violation
from ..faults import BY_VERB
from ..trace.events import (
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
from ..trace.recorder import Recorded
from .conduct import HELD_UP
from .result import Result
from .snapshot import Snapshot

#: The name of the last entry of a generated scenario: it creates a service, or proposes an entry of a Raft log.
PROBE = "probe"
#: Everything must be in order this long after the last disturbance.
REST: Micros = 60_000_000
#: Events that show that the effects of a fault lasted longer than the fault.
LATE = (BecameCandidate, HostStarted, LeadershipGained, NodeRegistered)
#: A follower learns what is committed with the next heartbeat, so a write of this age must have reached everyone.
SPREAD: Micros = 5_000_000

MEMBER_BEHIND = "member-behind"


def creates_probe(recorded: Recorded, result: Result) -> bool:
    event, short = recorded.event, result.scenario.stack.short  # a stack's services have its name before theirs
    return type(event) is StepSent and event.verb == "create" and short(event.target) == PROBE


def at_rest(result: Result) -> Snapshot | None:
    """The state before the last command, if nothing had happened for a long time and no new cluster was forced."""
    if result.observer is None or result.observer.last_pause is None or any(result.trace.of(NewClusterForced)):
        return None
    step, store = result.observer.last_pause
    if any(r.event.entry and r.at > step.at for r in result.trace.of(StepSent)):
        return None
    rest = Snapshot(result, step, store)
    before = max((r.at for r in rest.events(FaultStarted, FaultEnded, StepSent, StepAnswered, *LATE)), default=0)
    ended = result.trace.of(FaultEnded)
    if any(BY_VERB[r.event.kind].holds_messages and step.at < r.at + HELD_UP for r in ended):
        return None
    detection = result.limits.detection(result.scenario.cluster.swarm.dispatcher_heartbeat, new_leader=True)
    is_quiet = step.at - before >= max(REST, detection) and all(fault.off for fault in rest.lasting_faults)
    return rest if is_quiet else None


def problems_at_rest(result: Result) -> Iterator[tuple[Violation, Snapshot]]:
    """Services whose update is still making progress are left out."""
    rest = at_rest(result)
    if rest is None:
        return
    since = rest.at - REST - (LONGEST_WAIT if result.limits.own_update_delay else 0)
    busy = {r.event.service for r in rest.events(TaskChanged) if r.at > since}
    again = {r.event.service for r in rest.events(ServiceChanged) if r.at > since}  # its update started over
    rolling = {name for name in busy if rest.watch.services[name].updating or name in again}
    for problem in rest.watch.problems(tolerated=True):
        if problem.service not in rolling and not (
            problem.kind == slots.JOB_INCOMPLETE and problem.at > rest.at - REST
        ):
            yield problem, rest
    now, locked = result.cluster.store().nodes, _unlocked_later(rest)
    for node in (node for node in rest.watch.nodes.values() if node.node not in locked):
        if node.state is not NodeState.READY and node.id in now and now[node.id].status.state is NodeState.READY:
            template = "{node} was {state}, and came back only when something else happened"
            yield violation("node-back-late", template, node=node.node, state=node.state.name, at=rest.at), rest


def _unlocked_later(now: Snapshot) -> set[str]:
    """Managers that were waiting for the operator at that time, as a later successful unlock shows."""
    later = (r.event for r in now.result.trace.of(StepAnswered) if r.at >= now.at)
    entries = {e.entry for e in later if e.verb == "unlock_swarm" and not e.error}
    return {node for r in now.result.trace.of(StepSent) if r.event.entry in entries for node in r.event.nodes}


def behind(now: Snapshot) -> Iterator[Violation]:
    """Managers that have not applied what others applied long before."""
    applied: dict[str, int] = {}
    old = 0
    for recorded in now.events(EntriesApplied, SnapshotInstalled, NewClusterForced):
        e = recorded.event
        if type(e) is NewClusterForced:
            old = 0  # the log goes on from what this manager had
            continue
        applied[e.node] = e.index if type(e) is SnapshotInstalled else e.first + len(e.terms) - 1
        if recorded.at < now.at - SPREAD:
            old = max(old, applied[e.node])
    template = "{node} has applied {index}, and {committed} was committed long ago"
    locked = _unlocked_later(now)
    for name, index in applied.items():
        if index < old and name not in locked:
            yield violation(MEMBER_BEHIND, template, node=name, index=index, committed=old, at=now.at)


__all__ = ["MEMBER_BEHIND", "PROBE", "REST", "at_rest", "behind", "creates_probe", "problems_at_rest"]
