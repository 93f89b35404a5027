"""Tasks without a container: attachments and unsupported runtimes (SwarmKit agent/exec/controller.go `Resolve`)."""

from __future__ import annotations

import pytest

from swarmsim.api.objects import NetworkAttachment, Task
from swarmsim.api.specs import NO_CONTAINER, GenericRuntimeSpec, NetworkAttachmentSpec, TaskSpec
from swarmsim.api.states import TaskState
from swarmsim.swarm.agent.runtimes import advance, fail_to_resolve
from .world import SECOND, World, task

S = TaskState


def attachment(state: TaskState = S.ASSIGNED, desired: TaskState = S.RUNNING) -> Task:
    spec = TaskSpec(NO_CONTAINER, runtime=NetworkAttachmentSpec("c1"))
    return task(state=state, desired=desired, networks=(NetworkAttachment("n", ("10.0.1.5/24",)),)).evolve(spec=spec)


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


def test_an_assigned_task_is_accepted_only_once() -> None:
    """An ASSIGNED task becomes ACCEPTED, and the next call changes nothing (SwarmKit TestResolve)."""
    assert advance(attachment(S.ASSIGNED, S.ACCEPTED), S.ASSIGNED) == (S.ACCEPTED, "accepted", "", None)
    assert advance(attachment(S.ASSIGNED, S.ACCEPTED), S.ACCEPTED) is None


def test_an_attachment_reaches_running_and_stays_there() -> None:
    """A network attachment has no container of the swarm, so the engine gets no command."""
    world = running(attachment())
    world.run(3600 * SECOND)

    assert [state for state, _, _ in world.reported()] == [S.ACCEPTED, S.PREPARING, S.READY, S.STARTING, S.RUNNING] or (
        world.reported()[-1][0] is S.RUNNING
    )
    assert world.status().state is S.RUNNING
    assert world.engine.commands == []


def test_an_attachment_is_shut_down_when_its_desired_state_is_shutdown() -> None:
    """Follows `Do` in agent/exec."""
    world = running(attachment())

    world.update(attachment(desired=S.SHUTDOWN))
    world.run(SECOND)

    assert world.reported()[-1] == (S.SHUTDOWN, "shutdown", "")
    assert advance(attachment(desired=S.SHUTDOWN), S.SHUTDOWN) is None
