"""The exact limits of eviction and deletion (SwarmKit's constraintenforcer, volumeenforcer and taskreaper)."""

import pytest

from swarmsim.api.specs import (
    GenericResource,
)
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.orchestrator import (
    ConstraintEnforcer,
    TaskReaper,
    VolumeEnforcer,
)
from .test_volume_enforcer import user, volume
from .world import (
    ASSIGNED,
    COMPLETE,
    FAILED,
    NEW,
    PENDING,
    REJECTED,
    REMOVED,
    RUNNING,
    SECOND,
    SHUTDOWN,
    Leader,
    cluster,
    node,
    service,
    task,
)

WEB = service("web")
PINNED = service("web", constraints=("node.labels.disk==ssd",))


def test_tasks_use_up_a_counted_resource_and_the_first_that_does_not_fit_is_evicted() -> None:
    two_gpus = (GenericResource("gpu", 2),)
    tasks = [task(WEB, slot, RUNNING, node="n1", assigned_generic=two_gpus) for slot in (1, 2)]
    for offered, states in [(4, [RUNNING, RUNNING]), (3, [RUNNING, REJECTED])]:
        leader = Leader(node("n1", generic=(GenericResource("gpu", offered),)), WEB, *tasks)

        leader.start(ConstraintEnforcer)

        assert [t.state for t in leader.tasks("web")] == states


@pytest.mark.parametrize(("desired", "state"), [(PENDING, NEW), (ASSIGNED, REJECTED)])
def test_constraints_are_enforced_from_the_desired_state_assigned(desired: TaskState, state: TaskState) -> None:
    leader = Leader(node("n1"), PINNED, task(PINNED, 1, NEW, desired, "n1"))

    leader.start(ConstraintEnforcer)

    assert leader.store.tasks["web.1"].state is state


def test_constraints_are_enforced_when_a_node_is_updated_but_not_when_it_is_created() -> None:
    leader = Leader(PINNED, task(PINNED, 1, RUNNING, node="n1"))
    leader.start(ConstraintEnforcer)

    leader.fake.create(node("n1"))
    assert leader.pairs("web") == ["RUNNING/RUNNING"]

    leader.change_node("n1")
    assert leader.pairs("web") == ["REJECTED/RUNNING"]


def test_a_drained_volume_loses_a_running_job_task() -> None:
    leader = Leader(volume(Availability.DRAIN), user("t", RUNNING, COMPLETE))

    leader.start(VolumeEnforcer)

    assert leader.pairs("web") == ["REJECTED/COMPLETE"]


@pytest.mark.parametrize("desired", [SHUTDOWN, REMOVED])
@pytest.mark.parametrize(("state", "is_kept"), [(PENDING, False), (ASSIGNED, True)])
def test_the_reaper_keeps_an_unwanted_task_that_an_agent_may_have(
    state: TaskState, desired: TaskState, is_kept: bool
) -> None:
    leader = Leader(cluster(task_history_limit=1), WEB, task(WEB, 1, state, desired, id="old"))
    leader.start(TaskReaper)

    leader.fake.create(task(WEB))
    leader.run_for(SECOND)

    assert ("old" in leader.store.tasks) == is_kept


def test_the_reaper_ends_its_wait_only_for_more_than_1000_dirty_slots() -> None:
    leader = Leader(cluster(task_history_limit=1), WEB, task(WEB, 1, FAILED, SHUTDOWN, id="old"))
    leader.start(TaskReaper)

    for first in range(1, 1001, 200):
        leader.fake.create(*(task(WEB, slot) for slot in range(first, first + 200)))
    assert "old" in leader.store.tasks

    leader.fake.create(task(WEB, 1001))
    assert "old" not in leader.store.tasks
    assert not leader.fake.machines["taskreaper"].timers


def test_the_reaper_does_not_watch_for_the_creation_of_a_cluster() -> None:
    leader = Leader(WEB, task(WEB, 1, FAILED, SHUTDOWN, id="old"))
    leader.start(TaskReaper)

    leader.fake.create(cluster(task_history_limit=1), task(WEB))
    leader.run_for(SECOND)

    assert "old" in leader.store.tasks
