"""Advances tasks that have no container: network attachments, and tasks with an unsupported runtime.

Follows `Resolve` in SwarmKit's agent/exec/controller.go, and moby daemon/cluster/executor/container (`Controller`,
attachment.go). An attachment task holds the addresses of a container that runs outside the swarm. It goes through the
usual states without waiting, and runs until it is removed. Only experimental engines support the `plugin` runtime, and
the simulated engines are not experimental, so every task with a generic runtime fails when its controller is created.
"""

from __future__ import annotations

from typing import NamedTuple

from swarmsim.api.objects import Task
from swarmsim.api.specs import GenericRuntimeSpec
from swarmsim.api.states import TaskState

S = TaskState

UNRESOLVED = "resolving controller failed"

#: The next state and message for each state of an attachment task (`exec.Do` with a controller that does nothing).
NEXT_STATE = {
    S.ACCEPTED: (S.PREPARING, "preparing"),
    S.PREPARING: (S.READY, "prepared"),
    S.READY: (S.STARTING, "starting"),
    S.STARTING: (S.RUNNING, "started"),
}


class StepResult(NamedTuple):
    """A task's new status after a step, with or without a container."""

    state: TaskState
    message: str
    err: str = ""
    exit_code: int | None = None


def runtime_error(task: Task) -> str:
    """Return the reason why no controller can be created for the task, or "" if one can."""
    runtime = task.spec.runtime
    if not isinstance(runtime, GenericRuntimeSpec):
        return ""
    if runtime.kind == "plugin":
        return 'runtime type "plugin" only supported in experimental'
    return f'unsupported runtime type: "{runtime.kind}"'


def fail_to_resolve(state: TaskState, error: str) -> StepResult | None:
    """Return the status of a task that gets no controller: REJECTED before it starts, FAILED after, None once ended."""
    if state < S.STARTING:
        return StepResult(S.REJECTED, UNRESOLVED, error)
    return StepResult(S.FAILED, UNRESOLVED, error) if state <= S.RUNNING else None


def advance(task: Task, state: TaskState) -> StepResult | None:
    """Return the next status of a task without a container, or None if there is nothing to do until it changes."""
    error = runtime_error(task)
    if error:
        return fail_to_resolve(state, error)
    if state < S.ACCEPTED:
        return StepResult(S.ACCEPTED, "accepted")
    if task.desired_state >= S.SHUTDOWN:
        return StepResult(S.SHUTDOWN, "shutdown") if state < S.COMPLETE else None
    if state >= task.desired_state or state not in NEXT_STATE:
        return None
    return StepResult(*NEXT_STATE[state])
