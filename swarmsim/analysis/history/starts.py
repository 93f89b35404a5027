"""Finds the times at which the start of a replica was interrupted, which begins an outage (see `downtime`).

A task that is meant to run and has never been available only counts as missing once it

- is assigned to a node that is off (`crash`, `stop_engine`), frozen or cut off;
- fails or is rejected, or its container dies, hangs or misses a service that it needs;
- is told to shut down, as by an update or a drain. Scaling down does not count, and for a global service only an update
  does;
- has not been accepted by a node 2 s after it was requested, for example for lack of a leader or a suitable node; or
- is given to a node during a `registry` fault on that node.

For the time unreachable, a task also counts as missing if it becomes available without a route. A container that has
finished (see `replicas`) has not died. Only the first interruption of each start can begin an outage.
"""

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import ContainerExited, ContainerFailing, ContainerRecovered, TaskChanged
from .reasons import View
from .replicas import Loss
from .services import ServiceHistory, should_run
from .step_function import FOREVER
from .tasks import TaskHistory

if TYPE_CHECKING:
    from . import History

#: A healthy swarm delivers a new task to a node within this time. The scheduler alone may take a second.
MAX_DISPATCH_TIME: Micros = 2_000_000

Span = tuple[Micros, Micros]
Spans = Mapping[str, Sequence[Span]]  # by node


def interruptions(history: History, view: View) -> dict[str, list[Loss]]:
    """Return, for each service and in order, the starts that were interrupted before their task was available."""
    unavailable = _unavailable_spans(history)
    no_registry = _fault_spans(history, Effect.IMPAIRS_PULLS)
    failed_at = _container_failures(history)
    losses: dict[str, list[Loss]] = {}
    previous_tasks: dict[str, TaskHistory] = {}  # by slot
    for task_id, task in history.tasks.by_id.items():
        service, name = history.services.by_name[task.last.service], task.last.name
        statuses = history.replicas.tasks[task_id].status
        steps = [(at, status) for at, status in zip(statuses.times, statuses.values, strict=True) if status]
        available_at = next((at for at, status in steps if status.reason in View.AVAILABLE.value), FOREVER)
        requested_at = _requested_at(service, task, previous_tasks.get(name))
        previous_tasks[name] = task
        failed = failed_at.get(task_id, FOREVER)
        first = min(_interruption_times(service, task, requested_at, failed, unavailable, no_registry), default=FOREVER)
        own = losses.setdefault(service.name, [])
        if first < available_at:
            status = statuses.at(first)
            own.append(Loss(first, name, status.event if status else task.events[0]))
        if view is View.REACHABLE:
            own += [Loss(at, name, status.event) for at, status in steps if status.obstacle and at == available_at]
    return {name: sorted(own) for name, own in losses.items()}


def _unavailable_spans(history: History) -> Spans:
    """Return when each node was frozen, cut off or off. The spans may overlap, and are not sorted."""
    unavailable = _fault_spans(history, Effect.FREEZES_ENGINE)
    changes = history.reachability.partitions.changes
    for (since, state), until in zip(changes, [*(at for at, _ in changes[1:]), FOREVER], strict=True):
        for name in state.cut_off:
            unavailable.setdefault(name, []).append((since, until))
    for name, node in history.nodes.by_name.items():
        unavailable.setdefault(name, []).extend((a, b) for a, b, on in node.on.spans(0, history.end) if not on)
    return unavailable


def _fault_spans(history: History, effect: Effect) -> dict[str, list[Span]]:
    """Return when each node had a fault with this effect."""
    spans: dict[str, list[Span]] = {}
    for action in history.entries.actions:
        if action.effect is not effect:
            continue
        until = FOREVER if action.ended_at is None else action.ended_at
        for name in action.nodes:
            spans.setdefault(name, []).append((action.at, until))
    return spans


def _container_failures(history: History) -> dict[str, Micros]:
    """Return, by task, when its container first began to fail, or exited without being stopped."""
    failed_at: dict[str, Micros] = {}
    for recorded in history.trace.of(ContainerExited, ContainerFailing, ContainerRecovered):
        if type(recorded.event) is ContainerRecovered:
            # A failure that ends in the same microsecond does not count: the service that it needs has just started.
            if failed_at.get(recorded.event.task) == recorded.at:
                del failed_at[recorded.event.task]
        elif type(recorded.event) is ContainerFailing or recorded.event.why != "stopped":
            failed_at.setdefault(recorded.event.task, recorded.at)
    return failed_at


def _interruption_times(
    service: ServiceHistory, task: TaskHistory, requested: Micros, failed: Micros, unavailable: Spans, no_pull: Spans
) -> Iterator[Micros]:
    """Yield the times at which the task was interrupted. `failed` is when its container died or began to fail."""
    accepted_at = assigned_at = stopped_at = FOREVER
    for recorded in task.events:
        e: TaskChanged = recorded.event
        if e.node:
            assigned_at = min(assigned_at, recorded.at)
        if e.now > TaskState.ASSIGNED:
            accepted_at = min(accepted_at, recorded.at)
        if e.now in (TaskState.FAILED, TaskState.REJECTED):
            yield recorded.at
        if not should_run(e):
            stopped_at = recorded.at
            # Outside an update, shutting down a global service's task does not count.
            if e.desired is TaskState.SHUTDOWN and (service.mode != "global" or service.is_updating(recorded.seq)):
                yield recorded.at
            break
    if failed <= stopped_at:
        yield failed
    deadline = requested + MAX_DISPATCH_TIME
    if deadline < min(accepted_at, stopped_at):
        yield deadline
    for since, until in unavailable.get(task.last.node, ()):
        if max(since, assigned_at) < min(until, stopped_at):
            yield max(since, assigned_at)
    if any(since <= assigned_at < until for since, until in no_pull.get(task.last.node, ())):
        yield assigned_at


def _requested_at(service: ServiceHistory, task: TaskHistory, previous: TaskHistory | None) -> Micros:
    """Return when the task was requested. Without a leader, a slot's first task is created long after the command.

    `previous` is the last task of the same slot before it.
    """
    if needed := service.needed_nodes.by_node.get(task.last.node):
        since = needed.times[bisect_right(needed.times, task.created_at) - 1]
        return since if previous is None or previous.created_at < since else task.created_at
    times, counts = service.desired.times, service.desired.values
    i = bisect_right(times, task.created_at) - 1
    desired_grew = i == 0 or (i > 0 and counts[i] > counts[i - 1])
    return times[i] if desired_grew and previous is None else task.created_at
