"""The controller: moves one task from state to state, and decides what a container's end means.

SwarmKit agent/exec/controller.go, `Do`: one function reads observed and desired state and takes one step. The
container itself is physics (`sim.engine`): this only asks for it to be prepared, started, awaited, stopped.

A step that waits for something (an image, a volume, a health check, the container's end) is cancelled when the task
changes. A step that was cancelled, or that ran into its deadline, is tried again after `RETRY_DELAY`: no error of that
kind ends a task. The wait for the node's addresses is the exception: the engine gives the same fatal error whether it
was cancelled or ran out of time. Starting and stopping a container are not cancelled.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from dataclasses import dataclass
from typing import Any, NamedTuple

from ..api import task_state
from ..api.engine import STARTED_BEFORE, ContainerError, Prepare, Remove, Start, Stop, Wait, WatchHealth
from ..api.health import Health, health_check
from ..api.objects import Task, TaskStatus
from ..api.states import TaskState
from ..machine import Micros, Outbox
from . import mounts, runtimes

#: daemon/cluster/executor/container: a container with a service binding leaves the load balancers this long
#: before it is stopped.
CONVERGE_DELAY: Micros = 2_000_000
ATTACHMENT_LIMIT: Micros = 30_000_000
POLL: Micros = 100_000  # how often what a task needs is looked for
VOLUME_LIMIT: Micros = 300_000_000
#: agent/task.go `run`: after an operation that was cancelled or ran into its deadline (`exec.ErrTaskRetry`).
RETRY_DELAY: Micros = 1_000_000
UNHEALTHY = "dockerexec: unhealthy container"
NO_ATTACHMENT = "node is missing network attachments, ip addresses may be exhausted"


class Step(NamedTuple):
    """What a step led to; None in place of a Step means that there is nothing to do until the task changes."""

    state: TaskState
    message: str
    err: str = ""
    exit_code: int | None = None


class DeadlineExceeded(Exception):
    """A step has waited for as long as it may: it is tried again, for such an error is never fatal (`exec.Do`)."""


@dataclass(slots=True)
class Operation:
    """What a controller does for a task now. `waits`: a change of the task cancels it.

    `error_if_cancelled`: cancelling it now ends the task with this error; without one the step is tried again.
    """

    waits: bool = False
    cancelled: bool = False
    error_if_cancelled: ContainerError | None = None


class Binding(NamedTuple):
    """How a controller reaches the node around it: its attachments, and the load balancers of all nodes."""

    attached: Callable[[Task], bool]
    activate: Callable[[Task, Outbox], None]
    disable: Callable[[Task, Outbox], None]
    remove: Callable[[Task, Outbox], None]
    has_volumes: Callable[[Task], bool] = lambda task: True


def has_binding(task: Task) -> bool:
    """Does traffic reach the task by a virtual IP or a published port?"""
    return bool(task.networks) and task.spec.runtime is None


def do(
    task: Task, status: TaskStatus, binding: Binding, operation: Operation, out: Outbox
) -> Generator[Any, Any, Step | None]:
    """One step. An engine's error becomes REJECTED (before STARTING) or FAILED; raises `DeadlineExceeded` only.

    Once `operation` is cancelled nothing more is asked of the engine.
    """
    state = status.state
    if task.spec.runtime is not None:
        step = runtimes.advance(task, state)
        operation.waits = step is None and state == task_state.RUNNING  # for the attachment's end
        return None if step is None else Step(*step)
    wrong = mounts.refused(task.spec.container.mounts)
    if wrong:
        step = runtimes.resolve(state, wrong)
        return None if step is None else Step(*step)
    try:
        if task.desired_state >= task_state.SHUTDOWN:
            return None if state >= task_state.COMPLETE else (yield from _shut_down(task, binding, out))
        if state > task.desired_state or state > task_state.RUNNING:
            return None
        return (yield from _advance(task, state, binding, operation, out))
    except ContainerError as error:
        return fatal(status, error)


def fatal(status: TaskStatus, error: ContainerError) -> Step:
    """How an engine's error ends a task with this status."""
    failed = task_state.REJECTED if status.state < task_state.STARTING else task_state.FAILED
    return Step(failed, status.message, error.text, error.exit_code)


def _advance(
    task: Task, state: TaskState, binding: Binding, operation: Operation, out: Outbox
) -> Generator[Any, Any, Step | None]:
    if state <= task_state.ASSIGNED:  # whatever is desired: taking it on is part of making its controller (`Resolve`)
        return Step(task_state.ACCEPTED, "accepted")
    if state == task_state.ACCEPTED:
        return Step(task_state.PREPARING, "preparing") if state < task.desired_state else None
    if state == task_state.PREPARING:
        operation.waits = True
        yield from _await_attachments(task, binding, operation, out)
        yield from _await_volumes(task, binding, operation, out)
        if operation.cancelled:
            return None
        yield out.execute(Prepare(task))
        return Step(task_state.READY, "prepared")
    if state == task_state.READY:
        return Step(task_state.STARTING, "starting") if state < task.desired_state else None
    if state == task_state.STARTING:
        if (yield out.execute(Start(task))) != STARTED_BEFORE:
            operation.waits = True
            yield from _while_healthy(task, Health.STARTING, binding, operation, out)
        return Step(task_state.RUNNING, "started")
    assert state == task_state.RUNNING, f"no step from {state.name}"
    operation.waits = True
    yield from _while_healthy(task, Health.HEALTHY, binding, operation, out)
    yield from _ended_well(task, "", out)
    return Step(task_state.COMPLETE, "finished", exit_code=0)


def _while_healthy(
    task: Task, known: Health, binding: Binding, operation: Operation, out: Outbox
) -> Generator[Any, Any, None]:
    """Wait until the health check has something to say, if there is one (daemon controller.go `Start`, `Wait`).

    An unhealthy container is shut down; its task fails unless it exits with 0 at that. So does one that exits by
    itself before its health is known.
    """
    if health_check(task.spec.container) is None:
        return
    health = yield out.execute(WatchHealth(task, known))
    if health is Health.HEALTHY or operation.cancelled:
        return
    if health is Health.UNHEALTHY:
        yield from shut_down(task, binding, out)
        yield from _ended_well(task, f": {UNHEALTHY}", out)
    elif known is Health.STARTING:
        yield from _ended_well(task, "", out)


def _ended_well(task: Task, cause: str, out: Outbox) -> Generator[Any, Any, None]:
    code = yield out.execute(Wait(task))
    if code != 0:
        raise ContainerError(f"task: non-zero exit ({code}){cause}", code)


def _await_attachments(task: Task, binding: Binding, operation: Operation, out: Outbox) -> Generator[Any, Any, None]:
    """The node's own address on each overlay network is given after the scheduler's commit: wait for it."""
    error = operation.error_if_cancelled = ContainerError(NO_ATTACHMENT)  # adapter.go `waitNodeAttachments`
    yield from _await(lambda: binding.attached(task), ATTACHMENT_LIMIT, error, operation, out)
    operation.error_if_cancelled = None


def _await_volumes(task: Task, binding: Binding, operation: Operation, out: Outbox) -> Generator[Any, Any, None]:
    """Its cluster volumes come by themselves, after the controller published them (`waitClusterVolumes`)."""
    yield from _await(lambda: binding.has_volumes(task), VOLUME_LIMIT, DeadlineExceeded(), operation, out)


def _await(
    ready: Callable[[], bool], limit: Micros, error: Exception, operation: Operation, out: Outbox
) -> Generator[Any, Any, None]:
    waited = 0
    while not ready() and not operation.cancelled:
        if waited >= limit:
            raise error
        yield out.sleep(POLL)
        waited += POLL


def shut_down(task: Task, binding: Binding, out: Outbox) -> Generator[Any, Any, int | None]:
    """Out of the load balancers first, wait for gossip to spread it, then stop (daemon controller.go `Shutdown`).

    Gives the exit code, None for a container that never ran.
    """
    if has_binding(task):
        binding.disable(task, out)
        yield out.sleep(CONVERGE_DELAY)
    code: int | None = yield out.execute(Stop(task))
    return code


def remove(task: Task, status: TaskStatus, binding: Binding, out: Outbox) -> Generator[Any, Any, None]:
    """The managers deleted the task: it is shut down, if need be, and what is left of it goes (`Remove`)."""
    if status.state < task_state.COMPLETE:
        yield from shut_down(task, binding, out)
    if has_binding(task):
        binding.remove(task, out)
    yield out.execute(Remove(task.id))


def _shut_down(task: Task, binding: Binding, out: Outbox) -> Generator[Any, Any, Step]:
    code = yield from shut_down(task, binding, out)
    if code == 0 and task.spec.container.behaviour.on_stop == "complete":
        return Step(task_state.COMPLETE, "finished", exit_code=0)
    return Step(task_state.SHUTDOWN, "shutdown", exit_code=code)
