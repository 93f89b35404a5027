"""Finds the problems that exist just before the last command of a run, if that command follows a minute's pause.

The command may hide these problems: the next message often compensates for a lost one, and any change wakes up a
component that is idle by mistake.
"""

from collections.abc import Iterator

from swarmsim.api.states import NodeState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..checks.convergence import slots
from ..checks.convergence.limits import allowed_grace, detection_time
from ..checks.violation import Violation, violation
from .active_faults import Disturbance
from .result import FinishedRun
from .snapshot import RunSnapshot

#: The name of the last entry of a generated scenario. It creates a service, or proposes a Raft log entry.
PROBE = "probe"
#: A pause of this length after the last disturbance is enough for the swarm to fix all problems.
MIN_PAUSE: Micros = 60_000_000
#: These show that the effects of a fault lasted longer than the fault.
_AFTERMATH = Disturbance.CAMPAIGN | Disturbance.NEW_LEADER | Disturbance.REGISTRATION
#: A follower learns the commit index with the next heartbeat, so all members must have applied a write of this age.
MAX_APPLY_LAG: Micros = 5_000_000

MEMBER_BEHIND = "member-behind"


def creates_probe(recorded: Recorded, result: FinishedRun) -> bool:
    event = recorded.event
    short_name = result.scenario.stack.short_name  # a stack's services have its name as a prefix
    return type(event) is events.StepSent and event.verb == "create" and short_name(event.target) == PROBE


def snapshot_at_pause(result: FinishedRun) -> RunSnapshot | None:
    """Return the state before the last command, if it followed a long pause and no new cluster was forced."""
    if result.observer is None or result.observer.last_pause is None or any(result.trace.of(events.NewClusterForced)):
        return None
    step, store = result.observer.last_pause
    if any(r.event.entry and r.at > step.at for r in result.trace.of(events.StepSent)):
        return None
    snapshot = RunSnapshot(result, step, store)
    pause = step.at - max(snapshot.faults.last(Disturbance.ANY_FAULT | Disturbance.COMMAND | _AFTERMATH), 0)
    if not snapshot.faults.is_quiet(Disturbance.HELD_MESSAGES, step.at):
        return None
    detection = detection_time(result.scenario.cluster.swarm.dispatcher_heartbeat, new_leader=True)
    graces = (allowed_grace(r.event) for r in snapshot.events(events.GraceChosen))
    is_quiet = pause >= max(MIN_PAUSE, detection, *graces) and all(fault.off for fault in snapshot.lasting_faults)
    return snapshot if is_quiet else None


def problems_at_pause(result: FinishedRun) -> Iterator[tuple[Violation, RunSnapshot]]:
    """Yield the problems before the last command, except those of updates and jobs that are making progress."""
    paused = snapshot_at_pause(result)
    if paused is None or _lacks_quorum(paused):
        return
    rolling = _rolling_services(paused)
    # As at the end of a run, a problem that the convergence check tolerates still needs an explanation.
    for problem in paused.watch.problems(tolerated=True):
        is_job_in_progress = problem.kind == slots.JOB_INCOMPLETE and problem.at > paused.at - MIN_PAUSE
        if problem.service not in rolling and not is_job_in_progress and not _awaits_delay(problem, paused):
            yield problem, paused
    for problem in _nodes_back_late(paused, result):
        yield problem, paused


def _rolling_services(paused: RunSnapshot) -> set[str]:
    """Return the services whose update has changed a task in the last minute, or has waited for a component's delay."""
    since = paused.at - MIN_PAUSE
    busy = {r.event.service for r in paused.events(events.TaskChanged) if r.at > since}
    busy |= {name for name in paused.watch.services if paused.delayed_until(name) > since}
    # A recent write of a service may mean that its update has started over.
    rewritten = {r.event.service for r in paused.events(events.ServiceChanged) if r.at > since}
    return {name for name in busy if name in rewritten or paused.is_updating(name)}


def _nodes_back_late(paused: RunSnapshot, result: FinishedRun) -> Iterator[Violation]:
    """Yield the nodes that became READY only after the last command. The end conditions report those that never did."""
    final_nodes = result.cluster.store().nodes
    excused = _off_or_locked(paused)
    for node in paused.watch.nodes.values():
        ends_ready = node.id in final_nodes and final_nodes[node.id].status.state is NodeState.READY
        if node.state is not NodeState.READY and ends_ready and node.node not in excused:
            template = "{node} was {state}, and came back only when something else happened"
            yield violation("node-back-late", template, node=node.node, state=node.state.name, at=paused.at)


def _lacks_quorum(run: RunSnapshot) -> bool:
    """Return whether faults keep too many managers off for the swarm to fix anything."""
    off = _off_nodes(run)
    if not off:
        return False
    membership = run.result.history.reachability.membership.at(run.at)
    return not membership.is_quorum([name for name in membership.members if name not in off])


def _awaits_delay(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the problem's slot may be waiting for its turn in an update with a long `delay`.

    The updater also waits after a slot in which it found nothing to change (update/updater.go `worker`).
    """
    service = run.service(problem)
    if problem.kind not in (slots.OUTDATED, slots.TOO_MANY) or service is None or not run.is_updating(problem.service):
        return False
    specs = [r.event for r in run.service_changes(problem)]
    is_rollback = any(e.update is UpdateState.ROLLBACK_STARTED and e.template == specs[-1].template for e in specs)
    configs = (service.spec.update, service.spec.rollback if is_rollback else None)
    delay = max((config.delay for config in configs if config is not None), default=0)
    slot_count = sum(bool(slot.tasks) for slot in run.watch.services[problem.service].slots.values())
    return run.at - run.slot_changes(problem.service, None)[-1].at < slot_count * delay


def _off_nodes(run: RunSnapshot) -> set[str]:
    return {node for fault in run.lasting_faults if fault.off for node in fault.nodes}


def _off_or_locked(run: RunSnapshot) -> set[str]:
    """Return the nodes that could not take part in the swarm at that time."""
    return _off_nodes(run) | _unlocked_later(run)


def _unlocked_later(run: RunSnapshot) -> set[str]:
    """Return the managers that were locked at that time, as a later successful unlock shows."""
    later = (r.event for r in run.result.trace.of(events.StepAnswered) if r.at >= run.at)
    entries = {e.entry for e in later if e.verb == "unlock_swarm" and not e.error}
    return {node for r in run.result.trace.of(events.StepSent) if r.event.entry in entries for node in r.event.nodes}


def lagging_members(run: RunSnapshot) -> Iterator[Violation]:
    """Yield a violation for each manager that has not applied what others applied long before."""
    applied: dict[str, int] = {}
    required = 0
    for recorded in run.events(events.EntriesApplied, events.SnapshotInstalled, events.NewClusterForced):
        e = recorded.event
        if type(e) is events.NewClusterForced:
            required = 0  # the new cluster continues from this manager's log
            continue
        applied[e.node] = e.index if type(e) is events.SnapshotInstalled else e.first + len(e.terms) - 1
        if recorded.at < run.at - MAX_APPLY_LAG:
            required = max(required, applied[e.node])
    template = "{node} has applied {index}, and {committed} was committed long ago"
    excused = _off_or_locked(run)
    for name, index in applied.items():
        if index < required and name not in excused:
            yield violation(MEMBER_BEHIND, template, node=name, index=index, committed=required, at=run.at)
