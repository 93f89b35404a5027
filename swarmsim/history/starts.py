"""When the start of a replica was interrupted (docs/measures.md#when-an-outage-begins).

A replica that is starting for the first time is not missing. It is from the moment at which something gets in its way.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from ..api.states import TaskState
from ..api.values import Micros
from ..trace.events import ContainerExited, ContainerFailing, ContainerRecovered, TaskChanged
from .services import Service, is_wanted
from .tasks import Task

if TYPE_CHECKING:
    from . import History

#: A working swarm hands a new task to a node within this time. The scheduler alone may take a second.
MAX_WAIT: Micros = 2_000_000
FOREVER: Micros = 1 << 62

Span = tuple[Micros, Micros]
Spans = Mapping[str, Sequence[Span]]  # by node


def interruptions(history: History, cut_off: Spans) -> dict[str, list[Micros]]:
    """For each service, the times at which a task that had not served yet was held up, in order.

    `cut_off`: for each node, the times in which it was partitioned from the majority.
    """
    stopped = {node: list(spans) for node, spans in cut_off.items()}
    no_registry: dict[str, list[Span]] = {}
    for act in history.entries.acts:
        kind = getattr(act.event, "kind", "")
        if kind in ("freeze", "registry"):
            for name in getattr(act.event, "nodes", ()):
                span = act.at, FOREVER if act.over_at is None else act.over_at
                (stopped if kind == "freeze" else no_registry).setdefault(name, []).append(span)
    for name, node in history.nodes.by_name.items():
        stopped.setdefault(name, []).extend((a, b) for a, b, on in node.on.spans(0, history.end) if not on)
    failed: dict[str, Micros] = {}
    for recorded in history.trace.of(ContainerExited, ContainerFailing, ContainerRecovered):
        if type(recorded.event) is ContainerRecovered:
            if failed.get(recorded.event.task) == recorded.at:  # what it needs started in the same microsecond
                del failed[recorded.event.task]
        elif type(recorded.event) is ContainerFailing or recorded.event.why != "stopped":
            failed.setdefault(recorded.event.task, recorded.at)
    found: dict[str, list[Micros]] = {}
    slots: set[str] = set()
    for task_id, task in history.tasks.by_id.items():
        service = history.services.by_name[task.last.service]
        served = history.services.served.get(task_id)
        requested = task.created_at if task.last.name in slots else _requested_at(service, task)
        slots.add(task.last.name)
        times = (failed.get(task_id, FOREVER), *_held_up(service, task, requested, stopped, no_registry))
        if min(times) < (served[0].since if served else FOREVER):
            found.setdefault(service.name, []).append(min(times))
    return {name: sorted(times) for name, times in found.items()}


def _held_up(service: Service, task: Task, requested: Micros, stopped: Spans, no_registry: Spans) -> Iterator[Micros]:
    accepted = assigned = unwanted = FOREVER
    for recorded in task.events:
        e: TaskChanged = recorded.event
        assigned = min(assigned, recorded.at if e.node else FOREVER)
        accepted = min(accepted, recorded.at if e.now > TaskState.ASSIGNED else FOREVER)
        if e.now in (TaskState.FAILED, TaskState.REJECTED):
            yield recorded.at
        if not is_wanted(e):
            unwanted = recorded.at
            if e.desired is TaskState.SHUTDOWN and (service.mode != "global" or service.updating(recorded.seq)):
                yield recorded.at
            break
    overdue = requested + MAX_WAIT
    if overdue < min(accepted, unwanted):
        yield overdue
    for since, until in stopped.get(task.last.node, ()):
        if max(since, assigned) < min(until, unwanted):
            yield max(since, assigned)
    if any(since <= assigned < until for since, until in no_registry.get(task.last.node, ())):
        yield assigned


def _requested_at(service: Service, task: Task) -> Micros:
    """Without a leader, the first task of a slot is created long after the command that asked for it."""
    times, counts = service.wanted.times, service.wanted.values
    i = bisect_right(times, task.created_at) - 1
    return times[i] if i >= 0 and (not i or counts[i] > counts[i - 1]) and service.mode != "global" else task.created_at
