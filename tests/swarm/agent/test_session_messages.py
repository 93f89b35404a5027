"""Keys, managers and assignments that arrive in a session (SwarmKit agent/agent.go `handleSessionMessage`)."""

from swarmsim.api.messages import AssignmentsMessage, SessionMessage
from swarmsim.api.objects import EncryptionKey
from swarmsim.machine import Address
from .world import Prepare, S, World, task


def key(lamport: int, secret: str = "k") -> EncryptionKey:
    return EncryptionKey("networking:gossip", lamport, secret)


def send_keys(world: World, *keys: EncryptionKey) -> list[int]:
    """Send a session message with these keys, and return the Lamport times of the agent's keys afterwards."""
    world.push(SessionMessage("s1", world.node, ("m1",), keys, ""))
    return [k.lamport for k in world.agent.keys]


def test_keys_are_replaced_when_one_of_them_is_new() -> None:
    """A message without keys, or with only known keys, changes nothing."""
    world = World().start()
    assert send_keys(world) == []
    assert send_keys(world, key(5), key(6), key(7)) == [5, 6, 7]

    assert send_keys(world) == [5, 6, 7]
    assert send_keys(world, key(6), key(7)) == [5, 6, 7]
    assert send_keys(world, key(6), key(7), key(8)) == [6, 7, 8]


def test_a_message_from_another_manager_is_ignored() -> None:
    world = World().start()
    world.push(SessionMessage("s1", world.node, ("m9",), (key(1),), ""), Address("m9", "dispatcher"))

    assert (world.agent.keys, list(world.agent.remotes.weights)) == ((), ["m1"])


def test_new_tasks_are_prepared_before_removed_tasks_are_stopped() -> None:
    """`reconcileTaskState` in agent/worker.go handles updates first, and then the tasks that are no longer listed."""
    world = World(task("old", S.RUNNING)).start()
    world.engine.commands.clear()

    world.push(AssignmentsMessage(True, "", "1", ((task("new"), 0),)))

    assert list(world.agent.worker.tasks) == ["new"]
    assert world.engine.commands.index(("prepare", "new")) < world.engine.commands.index(("stop", "old"))


def test_a_task_below_assigned_is_still_accepted() -> None:
    """exec.Do: NEW, PENDING and ASSIGNED become ACCEPTED."""
    world = World(task("t1", S.NEW, desired=S.ACCEPTED), task("t2", S.PENDING, desired=S.ACCEPTED)).start()

    assert [world.status(id).state for id in ("t1", "t2")] == [S.ACCEPTED, S.ACCEPTED]


def test_a_resent_task_is_saved_even_if_only_its_version_changed() -> None:
    """A restarted agent needs the newest task object and its own status for it (agent/storage.go `PutTask`)."""
    world = World(task("t1")).start()
    status = world.status("t1")
    again = task("t1").evolve(version=7)

    world.update(again)

    saved, known = world.manager.saved["agent"]["t1"]
    assert (saved.version, known) == (7, status)
    assert world.engine.count(Prepare) == [1]
