"""Fails tasks that get no controller, such as those with an unsupported runtime.

Follows `Resolve` in SwarmKit's agent/exec/controller.go, and `Controller` in moby's daemon/cluster/executor/container.
Only experimental engines support the `plugin` runtime, and the simulated engines are not experimental, so every task
with a generic runtime fails when its controller is created.
"""

from typing import NamedTuple

from swarmsim.api.specs import GenericRuntimeSpec
from swarmsim.api.states import TaskState

S = TaskState

UNRESOLVED = "resolving controller failed"


class StepResult(NamedTuple):
    """A task's new status after a step, with or without a container."""

    state: TaskState
    message: str
    err: str = ""
    exit_code: int | None = None


def runtime_error(runtime: GenericRuntimeSpec) -> str:
    """Return the reason why no controller can be created for this runtime."""
    if runtime.kind == "plugin":
        return 'runtime type "plugin" only supported in experimental'
    return f'unsupported runtime type: "{runtime.kind}"'


def fail_to_resolve(state: TaskState, error: str) -> StepResult | None:
    """Return the status of a task that gets no controller: REJECTED before it starts, FAILED after, None once ended."""
    if state < S.STARTING:
        return StepResult(S.REJECTED, UNRESOLVED, error)
    return StepResult(S.FAILED, UNRESOLVED, error) if state <= S.RUNNING else None
