"""The volume enforcer rejects tasks that use a drained cluster volume (SwarmKit volumeenforcer)."""

from dataclasses import replace

import pytest

from swarmsim.api.objects import Task, Volume, VolumeAttachment, VolumeInfo
from swarmsim.api.specs import Driver, VolumeAccessMode, VolumeSpec
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.orchestrator import ReplicatedOrchestrator, VolumeEnforcer
from .world import COMPLETE, FAILED, REJECTED, RUNNING, SHUTDOWN, Leader, node, service, task

ACTIVE, PAUSE, DRAIN = Availability


def volume(availability: Availability = ACTIVE, id: str = "v1") -> Volume:
    spec = VolumeSpec(id, Driver("csi"), VolumeAccessMode(), availability=availability)
    return Volume(id, spec, info=VolumeInfo("csi-" + id))


def user(id: str, state: TaskState = RUNNING, desired: TaskState = RUNNING, of: str = "v1") -> Task:
    return task(service("web"), 1, state, desired, "n1", id, volumes=(VolumeAttachment(of, of, "/v"),))


def states(leader: Leader) -> dict[str, TaskState]:
    return {t.id: t.status.state for t in leader.store.tasks.values()}


def test_a_paused_volume_keeps_its_tasks() -> None:
    """Only a volume with the availability DRAIN loses its tasks."""
    leader = Leader(volume(), user("t"))
    leader.start(VolumeEnforcer)

    leader.fake.write(volume(PAUSE))

    assert states(leader) == {"t": RUNNING}


def test_a_drained_volume_loses_its_tasks() -> None:
    """The tasks become REJECTED with SwarmKit's message and error, and keep their desired state."""
    leader = Leader(volume(), volume(id="v2"), user("t"), user("other", of="v2"))
    leader.start(VolumeEnforcer)

    leader.fake.write(volume(DRAIN))

    assert states(leader) == {"t": REJECTED, "other": RUNNING}
    status = leader.store.tasks["t"].status
    assert status.message == "task rejected by volume enforcer"
    assert status.err == "attached to volume which is being drained"
    assert leader.store.tasks["t"].desired_state is RUNNING


def test_a_new_leader_rejects_the_tasks_of_an_already_drained_volume() -> None:
    """The enforcer checks all volumes when it starts."""
    leader = Leader(volume(DRAIN), user("t"))

    leader.start(VolumeEnforcer)

    assert states(leader) == {"t": REJECTED}


@pytest.mark.parametrize(
    ("state", "desired"), [(COMPLETE, RUNNING), (FAILED, RUNNING), (RUNNING, SHUTDOWN), (RUNNING, TaskState.REMOVE)]
)
def test_ended_and_stopping_tasks_are_left_alone(state: TaskState, desired: TaskState) -> None:
    """Only tasks that are desired COMPLETE or lower and observed below COMPLETE are rejected."""
    leader = Leader(volume(DRAIN), user("t", state, desired))

    leader.start(VolumeEnforcer)

    assert states(leader) == {"t": state}


def test_a_task_that_ends_before_the_commit_is_not_rejected() -> None:
    """volume_enforcer.go checks again within the transaction that the task is live."""
    leader = Leader(volume(), user("t"))
    leader.start(VolumeEnforcer)
    ended = user("t", COMPLETE)
    leader.fake.interfere = lambda tx: tx.update(ended.evolve(version=tx.get(Task, "t").version))

    leader.fake.write(volume(DRAIN))

    assert states(leader) == {"t": COMPLETE}


def test_the_orchestrator_replaces_an_evicted_task() -> None:
    """The enforcer only rejects the task; the restart policy decides about a replacement."""
    of = service("web")
    leader = Leader(node("n1"), of, volume(), user("t"))
    leader.start(VolumeEnforcer, "volume_enforcer")
    leader.start(ReplicatedOrchestrator, "orchestrator")

    leader.fake.write(replace_availability(leader.store.volumes["v1"], DRAIN))

    old, new = leader.tasks("web")
    assert (old.id, old.status.state, old.desired_state) == ("t", REJECTED, SHUTDOWN)
    assert new.desired_state <= RUNNING


def replace_availability(current: Volume, availability: Availability) -> Volume:
    return current.evolve(spec=replace(current.spec, availability=availability))
