"""A task that stays NEW says why: SwarmKit only logs it, and `docker service ps` shows nothing."""

from __future__ import annotations

import pytest

from swarmsim.trace.events import TaskNotAllocated
from .world import World, network, node, service, task


def explained(world: World) -> list[str]:
    return [event.explanation for event in world.manager.events(TaskNotAllocated)]


def test_a_full_network_is_named_with_its_size_and_its_users() -> None:
    web = service("web", networks=("n",))

    world = World(network("n", "10.1.0.0/30"), web, task("t1", web)).start()

    assert explained(world) == ["network n (10.1.0.0/30) has no address left: its gateway and service web use them"]


def test_many_users_are_counted() -> None:
    web = service("web", networks=("n",))

    world = World(network("n", "10.1.0.0/28"), web, *(task(f"t{n:02}", web) for n in range(20))).start()

    assert set(explained(world)) == {
        "network n (10.1.0.0/28) has no address left: its gateway, service web and 12 tasks use them"
    }


def test_a_network_that_is_not_set_up_says_why() -> None:
    web = service("web", networks=("b",))

    world = World(network("a", "10.1.0.0/16"), network("b", "10.1.2.0/24"), web, task("t1", web)).start()

    assert explained(world) == ["network b is not set up: Pool overlaps with other one on this address space"]


def test_a_reason_is_told_once_and_not_at_all_where_there_is_room() -> None:
    web = service("web", networks=("n",))
    world = World(network("n", "10.1.0.0/30"), network("m"), web, task("t1", web)).start()
    world.create(node("w1"), node("w2"))
    world.manager.run(400_000_000)  # it is tried again

    assert len(explained(world)) == 1


@pytest.mark.parametrize("size", [29, 24])
def test_a_network_with_room_explains_nothing(size: int) -> None:
    web = service("web", networks=("n",))

    assert explained(World(network("n", f"10.1.0.0/{size}"), web, task("t1", web)).start()) == []
