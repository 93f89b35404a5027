"""Advances a task from one state to the next, and decides how a container's exit ends the task.

Follows `Do` in SwarmKit's agent/exec/controller.go, which takes one step based on the observed and desired states. The
container is simulated by `sim.engine`; this module only sends commands to prepare, start, wait for and stop it.

A step that waits (for an image, a volume, a health check or the container's exit) is cancelled when the task changes.
A step that is cancelled or times out is retried after `RETRY_DELAY`. Only the wait for the node's network attachments
is not retried: cancelling it or timing out ends the task with an error. Starting and stopping cannot be cancelled,
and neither can joining a network (see `overlays`).
"""

from collections.abc import Callable, Generator
from contextlib import suppress
from functools import partial
from typing import Any, NamedTuple

from swarmsim.api.engine import STARTED_BEFORE, ContainerError, Prepare, Remove, Start, Stop, Wait, WatchHealth
from swarmsim.api.health import Health, health_check
from swarmsim.api.objects import Task, TaskStatus
from swarmsim.api.records import dataclass
from swarmsim.api.states import TaskState
from swarmsim.machine import Micros, Outbox
from . import mounts, runtimes
from .overlays import Overlays, await_networks
from .runtimes import StepResult

#: A generator that waits for the engine or the clock, and returns nothing.
Waiting = Generator[Any, Any]

#: A container with a service binding is removed from the load balancers this long before it is stopped
#: (daemon/cluster/executor/container).
CONVERGE_DELAY: Micros = 2_000_000
ATTACHMENT_TIMEOUT: Micros = 30_000_000
POLL_INTERVAL: Micros = 100_000  # for network attachments and volumes
VOLUME_TIMEOUT: Micros = 300_000_000
#: The delay after an operation was cancelled or timed out (`exec.ErrTaskRetry` in agent/task.go `run`).
RETRY_DELAY: Micros = 1_000_000
UNHEALTHY = "dockerexec: unhealthy container"
NO_ATTACHMENT = "node is missing network attachments, ip addresses may be exhausted"


class DeadlineExceeded(Exception):
    """The error for a step that timed out. It is never fatal, so the step is retried (`exec.Do`)."""


@dataclass(slots=True)
class Operation:
    """The state of the step that is currently running for a task."""

    is_waiting: bool = False  # whether the step is waiting, in which case a change to the task cancels it
    cancelled: bool = False
    #: If set, cancelling the step ends the task with this error instead of retrying the step.
    error_if_cancelled: ContainerError | None = None
    #: Whether the step must be taken again, because the task may have changed during a wait that is never cancelled.
    repeats: bool = False


class NodeCallbacks(NamedTuple):
    """The callbacks with which a controller checks its node's attachments and volumes, and updates load balancers."""

    has_attachments: Callable[[Task], bool]
    activate: Callable[[Task, Outbox], None]
    disable: Callable[[Task, Outbox], None]
    remove: Callable[[Task, Outbox], None]
    has_volumes: Callable[[Task], bool]
    overlays: Overlays
    leave_networks: Callable[[Task], None]
    next_lag: Callable[[Outbox], Micros]  # see `task_database`


def has_service_binding(task: Task) -> bool:
    """Return whether traffic reaches the task through a virtual IP or a published port."""
    return bool(task.networks) and task.spec.runtime is None


def do_step(
    task: Task, status: TaskStatus, callbacks: NodeCallbacks, operation: Operation, out: Outbox
) -> Generator[Any, Any, StepResult | None]:
    """Take one step. An engine error makes the task REJECTED if it is not STARTING yet, and FAILED otherwise.

    Returns None if there is nothing to do until the task changes. Raises only `DeadlineExceeded`. No further commands
    are sent to the engine after `operation` is cancelled.
    """
    state = status.state
    if task.spec.runtime is not None:
        return runtimes.fail_to_resolve(state, runtimes.runtime_error(task.spec.runtime))
    mount_error = mounts.first_error(task.spec.container.mounts)
    if mount_error:
        return runtimes.fail_to_resolve(state, mount_error)
    try:
        if task.desired_state >= TaskState.SHUTDOWN:
            return None if state >= TaskState.COMPLETE else (yield from _shut_down_task(task, callbacks, out))
        if state > task.desired_state or state > TaskState.RUNNING:
            return None
        return (yield from _advance(task, state, callbacks, operation, out))
    except ContainerError as error:
        return fatal_result(status, error)


def fatal_result(status: TaskStatus, error: ContainerError) -> StepResult:
    """Return the final status of a task that fails with an engine error."""
    final_state = TaskState.REJECTED if status.state < TaskState.STARTING else TaskState.FAILED
    return StepResult(final_state, status.message, error.text, error.exit_code)


def _advance(
    task: Task, state: TaskState, callbacks: NodeCallbacks, operation: Operation, out: Outbox
) -> Generator[Any, Any, StepResult | None]:
    # A task is accepted when its controller is created, regardless of the desired state (`Resolve`).
    if state <= TaskState.ASSIGNED:
        return StepResult(TaskState.ACCEPTED, "accepted")
    if state == TaskState.ACCEPTED:
        return StepResult(TaskState.PREPARING, "preparing") if state < task.desired_state else None
    if state == TaskState.PREPARING:
        operation.is_waiting = True
        yield from _await_attachments(task, callbacks, operation, out)
        yield from _await_volumes(task, callbacks, operation, out)
        if operation.cancelled or (task.networks and (yield from _join_networks(task, callbacks, operation, out))):
            return None
        operation.is_waiting = True
        yield out.execute(Prepare(task))
        return StepResult(TaskState.READY, "prepared")
    if state == TaskState.READY:
        return StepResult(TaskState.STARTING, "starting") if state < task.desired_state else None
    if state == TaskState.STARTING:
        if task.networks and (yield from _join_networks(task, callbacks, operation, out)):
            return None
        outcome = yield out.execute(Start(task))
        if outcome != STARTED_BEFORE:
            operation.is_waiting = True
            yield from _await_health_change(task, Health.STARTING, callbacks, operation, out)
        return StepResult(TaskState.RUNNING, "started")
    assert state == TaskState.RUNNING, f"no step from {state.name}"
    operation.is_waiting = True
    yield from _await_health_change(task, Health.HEALTHY, callbacks, operation, out)
    yield from _await_clean_exit(task, "", out)
    return StepResult(TaskState.COMPLETE, "finished", exit_code=0)


def _await_health_change(
    task: Task, current: Health, callbacks: NodeCallbacks, operation: Operation, out: Outbox
) -> Waiting:
    """Wait until the container's health differs from `current`, if it has a health check.

    An unhealthy container is shut down, and its task fails unless the exit code is 0. The same applies to a container
    that exits before its health is known. Follows `Start` and `Wait` in the daemon's controller.go.
    """
    if health_check(task.spec.container) is None:
        return
    health = yield out.execute(WatchHealth(task, current))
    if health is Health.HEALTHY or operation.cancelled:
        return
    if health is Health.UNHEALTHY:
        try:
            yield from stop_container(task, callbacks, out)
        except ContainerError as error:
            if current is Health.STARTING:
                raise ContainerError(f"unhealthy container shutdown failed: {error.text}") from None
            # `Wait` ignores the error, so the task stays RUNNING until the container exits or the task changes.
            operation.error_if_cancelled = ContainerError(f"task: non-zero exit (-1): {UNHEALTHY}")
        yield from _await_clean_exit(task, f": {UNHEALTHY}", out)
    elif current is Health.STARTING:
        yield from _await_clean_exit(task, "", out)


def _await_clean_exit(task: Task, error_suffix: str, out: Outbox) -> Waiting:
    code = yield out.execute(Wait(task))
    if code != 0:
        raise ContainerError(f"task: non-zero exit ({code}){error_suffix}", code)


def _await_attachments(task: Task, callbacks: NodeCallbacks, operation: Operation, out: Outbox) -> Waiting:
    """Wait for the node's address on each overlay network, which is allocated only after the task is scheduled."""
    error = operation.error_if_cancelled = ContainerError(NO_ATTACHMENT)  # adapter.go `waitNodeAttachments`
    is_attached = partial(callbacks.has_attachments, task)
    timed_out = yield from _poll_until(is_attached, ATTACHMENT_TIMEOUT, operation, out)
    if timed_out and (yield from _poll_until(is_attached, callbacks.next_lag(out), operation, out)):
        raise error
    operation.error_if_cancelled = None


def _await_volumes(task: Task, callbacks: NodeCallbacks, operation: Operation, out: Outbox) -> Waiting:
    """Wait until the task's cluster volumes are published on this node (`waitClusterVolumes`)."""
    if (yield from _poll_until(lambda: callbacks.has_volumes(task), VOLUME_TIMEOUT, operation, out)):
        raise DeadlineExceeded


def _join_networks(
    task: Task, callbacks: NodeCallbacks, operation: Operation, out: Outbox
) -> Generator[Any, Any, bool]:
    """Join the task's overlay networks. Return True if that took time, so that the step must be repeated."""
    operation.is_waiting = False
    operation.repeats = yield from await_networks(task, callbacks.overlays, out)
    return operation.repeats


def _poll_until(
    is_ready: Callable[[], bool], timeout: Micros, operation: Operation, out: Outbox
) -> Generator[Any, Any, bool]:
    """Wait until `is_ready` or until the operation is cancelled. Return True if the wait timed out instead."""
    while not is_ready() and not operation.cancelled:
        if timeout <= 0:
            return True
        pause = timeout % POLL_INTERVAL or POLL_INTERVAL  # the last poll is at the deadline
        yield out.sleep(pause)
        timeout -= pause
    return False


def stop_container(task: Task, callbacks: NodeCallbacks, out: Outbox) -> Generator[Any, Any, int | None]:
    """Remove the task from the load balancers, wait for gossip to spread that, and then stop the container.

    Returns the exit code, or None if the container never ran. Follows `Shutdown` in the daemon's controller.go.
    """
    if has_service_binding(task):
        callbacks.disable(task, out)
        yield out.sleep(CONVERGE_DELAY)
    code: int | None = yield out.execute(Stop(task))
    if task.networks:
        callbacks.leave_networks(task)
    return code


def remove(task: Task, status: TaskStatus, callbacks: NodeCallbacks, out: Outbox) -> Waiting:
    """Clean up a task that the managers deleted: stop its container if necessary, and remove it (`Remove`)."""
    if status.state < TaskState.COMPLETE:
        with suppress(ContainerError):
            yield from stop_container(task, callbacks, out)
    if has_service_binding(task):
        callbacks.remove(task, out)
    yield out.execute(Remove(task.id))


def _shut_down_task(task: Task, callbacks: NodeCallbacks, out: Outbox) -> Generator[Any, Any, StepResult]:
    code = yield from stop_container(task, callbacks, out)
    # "complete" imitates SwarmKit's no-op executor.
    if code == 0 and task.spec.container.behaviour.on_stop == "complete":
        return StepResult(TaskState.COMPLETE, "finished", exit_code=0)
    return StepResult(TaskState.SHUTDOWN, "shutdown", exit_code=code)
