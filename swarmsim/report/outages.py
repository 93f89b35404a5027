"""Of what the time consists in which a service was short, and why it still is at the end (see `history.downtime`).

The parts are read from the chain of causes that ends at the task which made up the number: detection, restart delay,
pull, start, health check, and so on.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from ..api.states import NodeState, TaskState
from ..api.values import Micros
from ..history import History, Outage
from ..history.services import Service, is_wanted
from ..history.traffic import service_of
from ..trace.events import (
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
from ..trace.recorder import Recorded
from .phrases import with_short_digests

#: What takes less is counted with what follows: the time of messages and commits says nothing by itself.
MIN_PART: Micros = 50_000


def main_part(history: History, outage: Outage) -> str:
    """What took more than half of it: `restart delay`; "" where nothing did, or where it is not over."""
    found = max(parts(history, outage), key=lambda part: part[1], default=("", 0)) if outage.is_over else ("", 0)
    return found[0] if found[1] * 2 > outage.length else ""


def why_still(history: History, service: Service) -> str:
    """What its missing containers wait for at the end, by the store."""
    if not history.nodes.leader.now:
        return "there is no leader, so no task is replaced"
    tasks = (task.last for task in history.tasks.by_id.values())
    wanted = [e for e in tasks if e.service == service.name and is_wanted(e)]
    waiting = [e for e in wanted if e.now < TaskState.RUNNING or e.now is TaskState.REJECTED]
    if waiting:
        states = Counter(e.now.name for e in waiting)
        unallocated = history.tasks.unallocated
        errors = dict.fromkeys(
            e.error or unallocated[e.task]
            for e in waiting
            if e.error or (e.now is TaskState.NEW and e.task in unallocated)
        )
        said = ", ".join(f"{n} {state}" for state, n in states.items())
        if errors:
            return f"{said}: {with_short_digests(next(iter(errors)))}"
        reason = lacks_address(history, waiting) or _failed_before(history, waiting)
        return f"{said}: {reason}" if reason else said
    if not wanted and service.mode == "global":
        if not any(service_of(r.event.name) == service.name for r in history.trace.of(RestartRefused)):
            return "no node that it may run on is available"
    unseen = sum(e.now is TaskState.RUNNING and e.task not in history.tasks.containers for e in wanted)
    if unseen:
        return f"{unseen} RUNNING in the store, but without a container"
    empty = service.wanted.now - len({e.name for e in wanted})
    if empty <= 0:
        return ""
    refused = [r.event.reason for r in history.trace.of(RestartRefused) if service_of(r.event.name) == service.name]
    return f"{empty} not restarted because of the restart policy" + (f": {refused[-1]}" if refused else "")


def lacks_address(history: History, tasks: Sequence[TaskChanged]) -> str:
    """Why one of these tasks stays PREPARING, if its node got no address on the task's network."""
    nodes = {e.node for e in tasks if e.now is TaskState.PREPARING}
    return next((r.event.explanation for r in history.trace.of(NodeNotAllocated) if r.event.node in nodes), "")


def killed_while_starting(history: History, service: str) -> list[str]:
    """The tasks of the service that were found unhealthy before they had ever been healthy.

    One that hung or missed another service does not count, because more time to start would not have helped.
    """
    verdicts: dict[str, str] = {}
    for recorded in history.trace.of(ContainerHealthChanged):
        if recorded.event.service == service and recorded.event.health != "starting":
            is_failing = type(history.trace[recorded.cause].event) is ContainerFailing
            verdicts.setdefault(recorded.event.task, "failing" if is_failing else recorded.event.health)
    return [task for task, health in verdicts.items() if health == "unhealthy"]


def _failed_before(history: History, waiting: Sequence[TaskChanged]) -> str:
    """How the task ended that one of these replaces, if it failed."""
    for e in waiting:
        restart = history.tasks.restarts.get(e.task)
        before = history.tasks.by_id.get(restart.task) if restart is not None else None
        if before is None or not before.last.error:
            continue
        if before.last.task in killed_while_starting(history, e.service):
            return "it is killed as unhealthy before it has finished starting; raise healthcheck.start_period"
        return f"the previous task was {before.last.now.name}: {with_short_digests(before.last.error)}"
    return ""


# ---- of what it consists -----------------------------------------------------------------------------------


def parts(history: History, outage: Outage) -> list[tuple[str, Micros]]:
    """(name, microseconds) in the order in which they passed; together they are the whole outage."""
    chain = history.trace.chain(outage.seq)[::-1]
    times: dict[str, Micros] = {}
    at, waiting = outage.since, 0
    for i, recorded in enumerate(chain):
        if recorded.at <= outage.since:
            continue
        step = recorded.at - at + waiting
        starting = i > 0 and type(chain[i - 1].event) is EngineStarting and type(recorded.event) is HostStarted
        name = "engine start" if starting else _part(recorded, history)
        if name == "registration":  # a node cannot register while there is no leader
            spans = history.nodes.leader.spans(at, recorded.at)
            if leaderless := sum(end - start for start, end, leader in spans if not leader):
                times["election"] = times.get("election", 0) + leaderless
                step -= leaderless
        at = recorded.at
        if name is None or (step < MIN_PART and i + 1 < len(chain)):
            waiting = step
        else:
            times[name] = times.get(name, 0) + step
            waiting = 0
    if waiting and times:
        last = next(reversed(times))
        times[last] += waiting
    if outage.is_over and outage.until > at:  # no event marks the moment at which a program begins to listen
        times["startup"] = outage.until - at + (0 if times else waiting)
    return list(times.items())


def _part(recorded: Recorded, history: History) -> str | None:
    """What was waited for when this happened; None: for nothing that has a name."""
    event = recorded.event
    if type(event) is TaskChanged:
        return _task_part(event, history)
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
    return _NAMES.get(type(event))


_NAMES: dict[type, str] = {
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


def _task_part(event: TaskChanged, history: History) -> str | None:
    """A task that is released to run has waited for its restart delay, or for the old one to stop."""
    if event.was is not event.now and event.now in (TaskState.ASSIGNED, TaskState.PENDING):
        return "pending"
    if event.now is TaskState.REJECTED:  # it never started, and another is tried
        return "rejected tasks"
    if event.now is TaskState.ORPHANED:  # on its dead node it held what the new one needs
        return "pending"
    if event.now > TaskState.RUNNING:  # its managers are told
        return "stop" if event.now in (TaskState.COMPLETE, TaskState.SHUTDOWN) else "detection"
    if event.now < TaskState.RUNNING and event.desired in (TaskState.RUNNING, TaskState.COMPLETE):
        scheduled = history.tasks.restarts.get(event.task)
        return "restart delay" if scheduled is not None and scheduled.delay else "stop"
    return None
