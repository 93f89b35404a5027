"""Splits an outage into phases, and explains why a service is still under-replicated at the end of a run.

The phases (detection, restart delay, pull, start, health check and so on) are read from the chain of causes of the task
that ended the outage. `history.downtime` finds the outages themselves.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..history import History, ServiceOutage
from ..history.services import ServiceHistory, should_run
from ..history.traffic import service_of
from .phrases import with_short_digests

#: Shorter steps are added to the next phase, because the time of a message or commit is not worth reporting.
MIN_PHASE_TIME: Micros = 50_000


def main_phase(history: History, outage: ServiceOutage) -> str:
    """Return the phase that took more than half of a finished outage, such as `restart delay`, or "" if none did."""
    phases = outage_phases(history, outage) if outage.is_over else []
    name, duration = max(phases, key=lambda phase: phase[1], default=("", 0))
    return name if duration * 2 > outage.length else ""


def why_under_replicated(history: History, service: ServiceHistory) -> str:
    """Explain, from the state of the store, why the service still lacks containers at the end of the run."""
    if not history.nodes.leader.now:
        return "there is no leader, so no task is replaced"
    tasks = (task.last for task in history.tasks.by_id.values())
    desired_tasks = [e for e in tasks if e.service == service.name and should_run(e)]
    waiting = [e for e in desired_tasks if e.now < TaskState.RUNNING or e.now is TaskState.REJECTED]
    if waiting:
        states = Counter(e.now.name for e in waiting)
        counts = ", ".join(f"{n} {state}" for state, n in states.items())
        for task in waiting:
            if task.error or (task.now is TaskState.NEW and task.task in history.tasks.unallocated):
                return f"{counts}: {with_short_digests(task.error or history.tasks.unallocated[task.task])}"
        reason = why_no_address(history, waiting) or _previous_failure(history, waiting)
        return f"{counts}: {reason}" if reason else counts
    refused = [r.event.reason for r in history.trace.of(ev.RestartRefused) if service_of(r.event.name) == service.name]
    if not desired_tasks and not refused and service.mode == "global":
        return "no node that it may run on is available"
    stale = sum(e.now is TaskState.RUNNING and e.task not in history.tasks.containers for e in desired_tasks)
    if stale:
        return f"{stale} RUNNING in the store, but without a container"
    empty_slots = service.desired.now - len({e.name for e in desired_tasks})
    if empty_slots <= 0:
        return ""
    return f"{empty_slots} not restarted because of the restart policy" + (f": {refused[-1]}" if refused else "")


def why_no_address(history: History, tasks: Sequence[ev.TaskChanged]) -> str:
    """Explain why one of these tasks stays PREPARING, if its node got no address on the task's network."""
    nodes = {e.node for e in tasks if e.now is TaskState.PREPARING}
    return next((r.event.explanation for r in history.trace.of(ev.NodeNotAllocated) if r.event.node in nodes), "")


def killed_while_starting(history: History, service: str) -> list[str]:
    """Return the tasks of the service that were declared unhealthy before they had ever been healthy.

    Tasks that hung or lacked a dependency do not count, because more time to start would not have helped them.
    """
    first_health: dict[str, str] = {}  # task -> the first result of its health check
    for recorded in history.trace.of(ev.ContainerHealthChanged):
        if recorded.event.service == service and recorded.event.health != "starting":
            is_failing = type(history.trace[recorded.cause].event) is ev.ContainerFailing
            first_health.setdefault(recorded.event.task, "failing" if is_failing else recorded.event.health)
    return [task for task, health in first_health.items() if health == "unhealthy"]


def _previous_failure(history: History, waiting: Sequence[ev.TaskChanged]) -> str:
    """Describe the failure of a task that one of the waiting tasks replaces, or return "" if none failed."""
    for event in waiting:
        restart = history.tasks.restarts.get(event.task)
        previous = history.tasks.by_id.get(restart.task) if restart is not None else None
        if previous is None or not previous.last.error:
            continue
        if previous.last.task in killed_while_starting(history, event.service):
            return "it is killed as unhealthy before it has finished starting; raise healthcheck.start_period"
        return f"the previous task was {previous.last.now.name}: {with_short_digests(previous.last.error)}"
    return ""


# ---- phases of an outage -----------------------------------------------------------------------------------


def outage_phases(history: History, outage: ServiceOutage) -> list[tuple[str, Micros]]:
    """Return (name, duration) for each phase, in order. The durations add up to the whole outage."""
    chain = history.trace.chain(outage.seq)[::-1]
    durations: dict[str, Micros] = {}
    at = outage.since
    unassigned = 0  # the time before `at` that belongs to no phase yet; it goes to the next phase
    for i, recorded in enumerate(chain):
        if recorded.at <= outage.since:
            continue
        unassigned += recorded.at - at
        started = i > 0 and type(chain[i - 1].event) is ev.EngineStarting and type(recorded.event) is ev.HostStarted
        name = "engine start" if started else _phase_ended_by(recorded, history)
        if name == "registration":  # a node cannot register while there is no leader
            spans = history.nodes.leader.spans(at, recorded.at)
            if leaderless := sum(end - start for start, end, leader in spans if not leader):
                durations["election"] = durations.get("election", 0) + leaderless
                unassigned -= leaderless
        at = recorded.at
        if name is not None and (unassigned >= MIN_PHASE_TIME or i == len(chain) - 1):
            durations[name] = durations.get(name, 0) + unassigned
            unassigned = 0
    if durations:  # the chain has no next phase, so the rest goes to the last phase
        durations[next(reversed(durations))] += unassigned
    if outage.is_over and outage.until > at:  # no event marks the time at which a program starts to listen
        durations["startup"] = outage.until - (at if durations else outage.since)
    return list(durations.items())


def _phase_ended_by(recorded: Recorded, history: History) -> str | None:
    """Return the name of the phase that this event ends, or None if it ends no named phase."""
    event = recorded.event
    if type(event) is ev.TaskChanged:
        return _task_phase(event, history)
    if type(event) is ev.NodeChanged:
        if event.state is not NodeState.READY:
            return "detection"
        was_ready = history.nodes.by_name[event.node].state.at(recorded.at - 1) is NodeState.READY
        return None if was_ready else "registration"  # if it was READY, only its labels or availability changed
    if type(event) is ev.FaultEnded and not event.off:
        return event.kind
    if type(event) is ev.ContainerExited:
        return "stop" if event.why == "stopped" else "run"
    if type(event) in (ev.ContainerFailing, ev.ContainerRecovered):
        return f"waiting for {event.needs}" if event.needs else "hang"
    return _PHASE_BY_EVENT.get(type(event))


_PHASE_BY_EVENT: dict[type, str] = {
    ev.HeartbeatExpired: "detection",
    ev.BecameCandidate: "election",
    ev.BecameLeader: "election",
    ev.BecameFollower: "election",
    ev.VoteGranted: "election",
    ev.LeadershipGained: "election",
    ev.EngineStarting: "off",
    ev.HostStarted: "off",
    ev.NodeRegistered: "registration",
    ev.TaskPlaced: "pending",
    ev.ImagePulled: "pull",
    ev.ContainerStarted: "start",
    ev.ContainerHealthChanged: "health check",
}


def _task_phase(event: ev.TaskChanged, history: History) -> str | None:
    """Return the name of the phase that this change to a task ends, or None."""
    if event.was is not event.now and event.now in (TaskState.ASSIGNED, TaskState.PENDING):
        return "pending"
    if event.now is TaskState.REJECTED:  # the task never started, and another one is tried
        return "rejected tasks"
    if event.now is TaskState.ORPHANED:  # the task on the dead node held resources that the new one needs
        return "pending"
    if event.now > TaskState.RUNNING:  # the managers learn that the task ended
        return "stop" if event.now in (TaskState.COMPLETE, TaskState.SHUTDOWN) else "detection"
    if event.now < TaskState.RUNNING and event.desired in (TaskState.RUNNING, TaskState.COMPLETE):
        # The task was released to run, after its restart delay or after the old task stopped.
        scheduled = history.tasks.restarts.get(event.task)
        return "restart delay" if scheduled is not None and scheduled.delay else "stop"
    return None
