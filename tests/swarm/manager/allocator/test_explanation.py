"""The trace explains why a task stays NEW. SwarmKit only logs the reason, and `docker service ps` shows nothing."""

import pytest

from swarmsim.trace.events import TaskNotAllocated
from .world import World, network, node, service, task


def explanations(world: World) -> list[str]:
    return [event.explanation for event in world.manager.events(TaskNotAllocated)]


def test_explanation_names_the_full_network_with_its_subnet_and_users() -> None:
    web = service("web", networks=("n",))

    world = World(network("n", "10.1.0.0/30"), web, task("t1", web)).start()

    assert explanations(world) == ["network n (10.1.0.0/30) has no address left: its gateway and service web use them"]


def test_explanation_counts_the_tasks_on_a_full_network() -> None:
    web = service("web", networks=("n",))

    world = World(network("n", "10.1.0.0/28"), web, *(task(f"t{n:02}", web) for n in range(20))).start()

    assert set(explanations(world)) == {
        "network n (10.1.0.0/28) has no address left: its gateway, service web and 12 tasks use them"
    }


def test_explanation_includes_the_error_of_an_unallocated_network() -> None:
    web = service("web", networks=("b",))

    world = World(network("a", "10.1.0.0/16"), network("b", "10.1.2.0/24"), web, task("t1", web)).start()

    assert explanations(world) == ["network b is not set up: Pool overlaps with other one on this address space"]


def test_explanation_is_not_repeated_on_a_retry() -> None:
    web = service("web", networks=("n",))
    world = World(network("n", "10.1.0.0/30"), network("m"), web, task("t1", web)).start()
    world.create(node("w1"), node("w2"))
    world.manager.run(400_000_000)  # long enough for a retry

    assert len(explanations(world)) == 1


@pytest.mark.parametrize("size", [29, 24])
def test_a_network_with_free_addresses_produces_no_explanation(size: int) -> None:
    web = service("web", networks=("n",))

    assert explanations(World(network("n", f"10.1.0.0/{size}"), web, task("t1", web)).start()) == []
