"""Finds the replicas that a service is missing at a given time, and the event that explains each.

`swarmsim why` and the messages of failed expectations use it.
Desired and available replicas are counted as `downtime` defines them.
"""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from . import History
from .downtime import availability_at, cut_off_nodes
from .services import ServiceHistory, should_run

#: Events that name a task and describe its state.
_TASK_EVENTS = (
    ev.TaskChanged,
    ev.TaskNotAllocated,
    ev.TaskNotPlaced,
    ev.RestartRefused,
    ev.ContainerBoots,
    ev.ContainerStarted,
    ev.ContainerHealthChanged,
    ev.ContainerFailing,
    ev.ContainerRecovered,
    ev.ContainerExited,
)
#: Faults that block the start of a task on their nodes.
_BLOCKING_FAULTS = {"freeze": "on a node that is frozen", "registry": "on a node with a registry fault"}

#: The maximum number of reasons in a one-line description.
MAX_REASONS = 3

#: The latest event of each kind for one task.
LatestEvents = dict[type, Recorded]


class MissingReplicas(NamedTuple):
    """Replicas that are missing for the same reason."""

    reason: str
    event: Recorded  # the event that explains the first of these replicas
    names: list[str]  # the names of their slots, in order; empty for replicas that have no task


class Shortfall(NamedTuple):
    available: int
    desired: int
    groups: list[MissingReplicas]


def shortfall(history: History, name: str, at: Micros) -> Shortfall | None:
    """Return the missing replicas of a service, or None if it has all of them or `name` is not a service."""
    if name not in history.services.by_name:
        return None
    level = availability_at(history, name, at)
    available, desired = level.serving, level.desired
    if available >= desired:
        return None
    service = history.services.by_name[name]
    cut_off = cut_off_nodes(history, at)
    tasks = _unavailable(history, service, cut_off, at)[: desired - available]
    groups: dict[tuple[str, str, int], MissingReplicas] = {}
    for latest in sorted(tasks, key=_slot_order):
        task: ev.TaskChanged = latest[ev.TaskChanged].event
        reason, event = _reason(history, latest, cut_off, at)
        key = reason, task.error.replace(task.task, ""), history.roots[event.seq]
        groups.setdefault(key, MissingReplicas(reason, event, [])).names.append(task.name)
    missing = list(groups.values())
    if len(tasks) < desired - available:
        requests = (r for r in reversed(service.events) if r.at <= at and r.event.replicas == desired)
        missing.append(MissingReplicas("no task exists", next(requests, service.events[0]), []))
    return Shortfall(available, desired, missing)


def describe_missing(history: History, name: str, at: Micros) -> str:
    """Return a one-line summary of why replicas are missing, such as `2 pending: no suitable node`, or ""."""
    missing = shortfall(history, name, at)
    if missing is None:
        return ""
    # This is the size of the group that has no `names`.
    without_task = missing.desired - missing.available - sum(len(group.names) for group in missing.groups)
    counts: Counter[str] = Counter()
    for reason, recorded, names in missing.groups:
        detail = _detail(history, recorded.event, at)
        label = reason if names else "without a task"
        counts[f"{reason}: {detail}" if detail else label] += len(names) or without_task
    parts = [f"{count} {reason}" for reason, count in counts.most_common(MAX_REASONS)]
    if len(counts) > MAX_REASONS:
        parts.append("and others")
    if any(period.since <= at < period.until for period in history.without_leader):
        parts.append("there is no leader that can replace tasks")
    return "; ".join(parts)


def _detail(history: History, event: object, at: Micros) -> str:
    """Return the details that the event adds to the reason why a replica is missing."""
    if isinstance(event, ev.TaskNotPlaced | ev.TaskNotAllocated):
        return event.explanation
    if isinstance(event, ev.RestartScheduled):
        if any(killed.event.task == event.task for killed in history.trace.of(ev.OutOfMemory)):
            return "the last task ran out of memory"
        previous = history.tasks.by_id[event.task].at(at)
        return f"the last task ended with `{previous.error}`" if previous is not None and previous.error else ""
    if isinstance(event, ev.RestartRefused):
        return event.reason
    if isinstance(event, ev.ContainerFailing):
        return f"{event.needs} is not serving" if event.needs else "it hangs"
    return event.error if isinstance(event, ev.TaskChanged) else ""


def _slot_order(latest: LatestEvents) -> tuple[int, str]:
    """Sort `web.2` before `web.10`."""
    name = latest[ev.TaskChanged].event.name
    return len(name), name


def _unavailable(
    history: History, service: ServiceHistory, cut_off: dict[str, Recorded], at: Micros
) -> list[LatestEvents]:
    """Return the latest events of the newest task in each slot that has no available task.

    Slots that may not count as missing come last: a container that has exited with code 0 counts as available for a
    while, and a slot whose task was shut down may no longer be needed.
    """
    created = max(r.seq for r in service.events if r.at <= at and r.event.action == "CREATE")
    tasks: dict[str, LatestEvents] = {}
    for recorded in history.trace.of(*_TASK_EVENTS):
        if recorded.at > at:
            break
        e = recorded.event
        if type(e) is ev.TaskChanged and e.action == "CREATE" and e.service == service.name and recorded.seq > created:
            tasks[e.task] = {}
        if e.task in tasks:
            tasks[e.task][type(e)] = recorded
    newest: dict[str, LatestEvents] = {}
    filled: set[str] = set()  # slots with an available task
    finished: set[str] = set()  # slots whose latest container exited with code 0
    for task_id, latest in tasks.items():
        task: ev.TaskChanged = latest[ev.TaskChanged].event
        if task.desired is TaskState.REMOVE:
            newest.pop(task.name, None)
            continue
        previous = newest.get(task.name)
        # A task that should stop does not displace an older one that should run.
        if previous is None or should_run(task) or not should_run(previous[ev.TaskChanged].event):
            newest[task.name] = latest
        for served in history.services.served.get(task_id, ()):
            is_serving = served.since <= at and (served.until is None or at < served.until)
            if is_serving and served.node not in cut_off:
                filled.add(task.name)
        if ev.ContainerStarted in latest:
            finished.discard(task.name)
        if (end := latest.get(ev.ContainerExited)) and end.event.why == "exited" and not end.event.code:
            finished.add(task.name)
    names = [name for name in newest if name not in filled]
    names.sort(key=lambda name: (name in finished, not should_run(newest[name][ev.TaskChanged].event)))
    return [newest[name] for name in names]


def _reason(history: History, latest: LatestEvents, cut_off: dict[str, Recorded], at: Micros) -> tuple[str, Recorded]:
    """Return the reason why a slot's newest task is not available, and the event that shows it."""
    task: ev.TaskChanged = latest[ev.TaskChanged].event
    last = max(latest.values(), key=lambda recorded: recorded.seq)
    if ev.RestartRefused in latest:
        return "not restarted", latest[ev.RestartRefused]
    if task.now > TaskState.RUNNING:
        return {TaskState.REJECTED: "rejected", TaskState.FAILED: "failed"}.get(task.now, "stopped"), last
    if task.now is TaskState.NEW and ev.TaskNotAllocated in latest:
        return "not allocated", latest[ev.TaskNotAllocated]
    if task.now is TaskState.PENDING and ev.TaskNotPlaced in latest:
        return "pending", latest[ev.TaskNotPlaced]
    if task.node in history.nodes.by_name and not history.nodes.by_name[task.node].on.at(at):
        crashes = [r for r in history.trace.of(ev.HostCrashed) if r.at <= at and r.event.node == task.node]
        return "on a node that is off", crashes[-1] if crashes else last
    if task.node in cut_off:
        return "on a node that is cut off", cut_off[task.node]
    if ev.ContainerExited in latest:
        return "exited", latest[ev.ContainerExited]
    if not should_run(task):
        return "shutting down", latest[ev.TaskChanged]
    if ev.ContainerStarted in latest:
        return _reason_not_serving(latest, last, at)
    for action in history.entries.actions:
        fault = action.event
        if isinstance(fault, ev.FaultStarted) and fault.kind in _BLOCKING_FAULTS and task.node in fault.nodes:
            if action.at <= at and (action.ended_at is None or at < action.ended_at):
                return _BLOCKING_FAULTS[fault.kind], history.trace[action.seq]
    if task.desired is TaskState.READY:
        for restart in history.trace.of(ev.RestartScheduled):
            if restart.event.replacement == task.task and at < restart.at + restart.event.delay:
                return "waiting for the restart delay", restart
        return "waiting for the old task to stop", history.tasks.by_id[task.task].events[0]
    return "starting", last


def _reason_not_serving(latest: LatestEvents, last: Recorded, at: Micros) -> tuple[str, Recorded]:
    """Return the reason why a task with a running container is not serving, and the event that shows it."""
    failing, recovered = latest.get(ev.ContainerFailing), latest.get(ev.ContainerRecovered)
    if failing is not None and (recovered is None or recovered.seq < failing.seq):
        return "running but failing", failing
    boots = latest.get(ev.ContainerBoots)
    if boots is not None and at < latest[ev.ContainerStarted].at + boots.event.takes:
        return "not accepting connections yet", boots
    health = latest.get(ev.ContainerHealthChanged)
    if health is not None and health.event.health != "healthy":
        return "not healthy", health
    return "not in the load balancers", last
