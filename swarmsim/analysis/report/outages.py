"""Splits an outage into phases, and explains why a service is still under-replicated at the end of a run.

The phases (detection, restart delay, pull, start, health check and so on) are read from the chain of causes of the task
that ended the outage. `history.downtime` finds the outages themselves.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import (
    BecameCandidate,
    BecameFollower,
    BecameLeader,
    ContainerExited,
    ContainerFailing,
    ContainerHealthChanged,
    ContainerRecovered,
    ContainerStarted,
    EngineStarting,
    FaultEnded,
    HeartbeatExpired,
    HostStarted,
    ImagePulled,
    LeadershipGained,
    NodeChanged,
    NodeNotAllocated,
    NodeRegistered,
    RestartRefused,
    TaskChanged,
    TaskPlaced,
    VoteGranted,
)
from swarmsim.trace.recorder import Recorded
from ..history import History, ServiceOutage
from ..history.services import ServiceHistory, should_run
from ..history.traffic import service_of
from .phrases import with_short_digests

#: Shorter steps are added to the next phase, because the time of a message or commit is not worth reporting.
MIN_PHASE_TIME: Micros = 50_000


def main_phase(history: History, outage: ServiceOutage) -> str:
    """Return the phase that took more than half of a finished outage, such as `restart delay`, or "" if none did."""
    longest = (
        max(outage_phases(history, outage), key=lambda phase: phase[1], default=("", 0)) if outage.is_over else ("", 0)
    )
    return longest[0] if longest[1] * 2 > outage.length else ""


def why_under_replicated(history: History, service: ServiceHistory) -> str:
    """Explain, from the state of the store, why the service still lacks containers at the end of the run."""
    if not history.nodes.leader.now:
        return "there is no leader, so no task is replaced"
    tasks = (task.last for task in history.tasks.by_id.values())
    desired = [e for e in tasks if e.service == service.name and should_run(e)]
    waiting = [e for e in desired if e.now < TaskState.RUNNING or e.now is TaskState.REJECTED]
    if waiting:
        states = Counter(e.now.name for e in waiting)
        unallocated = history.tasks.unallocated
        errors = dict.fromkeys(
            e.error or unallocated[e.task]
            for e in waiting
            if e.error or (e.now is TaskState.NEW and e.task in unallocated)
        )
        counts = ", ".join(f"{n} {state}" for state, n in states.items())
        if errors:
            return f"{counts}: {with_short_digests(next(iter(errors)))}"
        reason = why_no_address(history, waiting) or _previous_failure(history, waiting)
        return f"{counts}: {reason}" if reason else counts
    if not desired and service.mode == "global":
        if not any(service_of(r.event.name) == service.name for r in history.trace.of(RestartRefused)):
            return "no node that it may run on is available"
    stale = sum(e.now is TaskState.RUNNING and e.task not in history.tasks.containers for e in desired)
    if stale:
        return f"{stale} RUNNING in the store, but without a container"
    empty_slots = service.desired.now - len({e.name for e in desired})
    if empty_slots <= 0:
        return ""
    refused = [r.event.reason for r in history.trace.of(RestartRefused) if service_of(r.event.name) == service.name]
    return f"{empty_slots} not restarted because of the restart policy" + (f": {refused[-1]}" if refused else "")


def why_no_address(history: History, tasks: Sequence[TaskChanged]) -> str:
    """Explain why one of these tasks stays PREPARING, if its node got no address on the task's network."""
    nodes = {e.node for e in tasks if e.now is TaskState.PREPARING}
    return next((r.event.explanation for r in history.trace.of(NodeNotAllocated) if r.event.node in nodes), "")


def killed_while_starting(history: History, service: str) -> list[str]:
    """Return the tasks of the service that were declared unhealthy before they had ever been healthy.

    Tasks that hung or lacked a dependency do not count, because more time to start would not have helped them.
    """
    verdicts: dict[str, str] = {}
    for recorded in history.trace.of(ContainerHealthChanged):
        if recorded.event.service == service and recorded.event.health != "starting":
            is_failing = type(history.trace[recorded.cause].event) is ContainerFailing
            verdicts.setdefault(recorded.event.task, "failing" if is_failing else recorded.event.health)
    return [task for task, health in verdicts.items() if health == "unhealthy"]


def _previous_failure(history: History, waiting: Sequence[TaskChanged]) -> str:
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
    at, carry = outage.since, 0
    for i, recorded in enumerate(chain):
        if recorded.at <= outage.since:
            continue
        elapsed = recorded.at - at + carry
        starting = i > 0 and type(chain[i - 1].event) is EngineStarting and type(recorded.event) is HostStarted
        name = "engine start" if starting else _phase_ended_by(recorded, history)
        if name == "registration":  # a node cannot register while there is no leader
            spans = history.nodes.leader.spans(at, recorded.at)
            if leaderless := sum(end - start for start, end, leader in spans if not leader):
                durations["election"] = durations.get("election", 0) + leaderless
                elapsed -= leaderless
        at = recorded.at
        if name is None or (elapsed < MIN_PHASE_TIME and i + 1 < len(chain)):
            carry = elapsed
        else:
            durations[name] = durations.get(name, 0) + elapsed
            carry = 0
    if carry and durations:
        last = next(reversed(durations))
        durations[last] += carry
    if outage.is_over and outage.until > at:  # no event marks the time at which a program starts to listen
        durations["startup"] = outage.until - at + (0 if durations else carry)
    return list(durations.items())


def _phase_ended_by(recorded: Recorded, history: History) -> str | None:
    """Return the name of the phase that this event ends, or None if it ends no named phase."""
    event = recorded.event
    if type(event) is TaskChanged:
        return _task_phase(event, history)
    if type(event) is NodeChanged:
        if event.state is not NodeState.READY:
            return "detection"
        was_ready = history.nodes.by_name[event.node].state.at(recorded.at - 1) is NodeState.READY
        return None if was_ready else "registration"  # otherwise only its labels or its availability changed
    if type(event) is FaultEnded and not event.off:
        return event.kind
    if type(event) is ContainerExited:
        return "stop" if event.why == "stopped" else "run"
    if type(event) in (ContainerFailing, ContainerRecovered):
        return f"waiting for {event.needs}" if event.needs else "hang"
    return _PHASE_BY_EVENT.get(type(event))


_PHASE_BY_EVENT: dict[type, str] = {
    HeartbeatExpired: "detection",
    BecameCandidate: "election",
    BecameLeader: "election",
    BecameFollower: "election",
    VoteGranted: "election",
    LeadershipGained: "election",
    EngineStarting: "off",
    HostStarted: "off",
    NodeRegistered: "registration",
    TaskPlaced: "pending",
    ImagePulled: "pull",
    ContainerStarted: "start",
    ContainerHealthChanged: "health check",
}


def _task_phase(event: TaskChanged, history: History) -> str | None:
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
