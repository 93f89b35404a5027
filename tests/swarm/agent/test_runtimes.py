"""Tasks without a container: unsupported runtimes (SwarmKit agent/exec/controller.go `Resolve`)."""

import pytest

from swarmsim.api.objects import Task
from swarmsim.api.specs import NO_CONTAINER, GenericRuntimeSpec, TaskSpec
from swarmsim.api.states import TaskState
from swarmsim.swarm.agent.runtimes import fail_to_resolve
from .world import SECOND, World, task

S = TaskState


def generic(kind: str, state: TaskState = S.ASSIGNED) -> Task:
    return task(state=state).evolve(spec=TaskSpec(NO_CONTAINER, runtime=GenericRuntimeSpec(kind, ("type", b"1"))))


def running(*tasks: Task) -> World:
    world = World(*tasks).start()
    world.run(SECOND)
    return world


@pytest.mark.parametrize(
    ("state", "becomes"),
    [
        (S.ASSIGNED, S.REJECTED),
        (S.READY, S.REJECTED),
        (S.STARTING, S.FAILED),
        (S.RUNNING, S.FAILED),
        (S.COMPLETE, None),
        (S.ORPHANED, None),
    ],
)
def test_result_of_a_resolve_failure_depends_on_the_task_state(state: TaskState, becomes: TaskState | None) -> None:
    """The task is rejected, fails, or stays as it is (SwarmKit TestResolve)."""
    step = fail_to_resolve(state, "some error")

    assert (step.state if step else None) is becomes
    assert step is None or (step.message, step.err) == ("resolving controller failed", "some error")


@pytest.mark.parametrize(
    ("kind", "error"),
    [
        ("wasm", 'unsupported runtime type: "wasm"'),
        ("plugin", 'runtime type "plugin" only supported in experimental'),
    ],
)
def test_an_engine_rejects_a_runtime_that_it_does_not_know(kind: str, error: str) -> None:
    """The task is rejected at once, and the engine gets no command."""
    world = running(generic(kind))

    assert world.reported() == [(S.REJECTED, "resolving controller failed", error)]
    assert world.engine.commands == []
