"""A row that fits no packet spreads only by bulk syncs (memberlist queue.go, networkdb cluster.go)."""

import pytest

from swarmsim.api.specs import PortConfig
from swarmsim.machine import SECOND
from swarmsim.swarm.gossip import AddEndpoint, JoinNetwork, RemoveEndpoint
from .world import World, endpoint


def ports(count: int) -> tuple[PortConfig, ...]:
    return tuple(PortConfig(target_port=port, published_port=port) for port in range(1000, 1000 + count))


def cluster(n: int, exact: bool = False) -> World:
    world = World(n, exact=exact)
    for name in world.names:
        world.send_local(name, JoinNetwork("ingress", world.names))
    world.run(SECOND)
    return world


def holders(world: World, task: str) -> int:
    return sum(task in world.rows(name) for name in world.names)


@pytest.mark.parametrize("exact", [False, True])
def test_only_syncs_carry_a_large_row_and_it_delays_no_other(exact: bool) -> None:
    world = cluster(5, exact)

    world.send_local("n000", AddEndpoint(endpoint("a", ingress_ports=ports(108))))
    world.send_local("n000", AddEndpoint(endpoint("b", ingress_ports=ports(107))))
    world.run(5 * SECOND)

    assert (holders(world, "a"), holders(world, "b")) == (1, 5)
    world.run(120 * SECOND)
    assert holders(world, "a") == 5


def test_a_large_row_and_its_deletion_need_few_rounds_and_then_the_cluster_rests() -> None:
    """With the ring's neighbours as partners, 40 nodes would need up to 20 rounds."""
    world = cluster(40)

    world.send_local("n000", AddEndpoint(endpoint("a", ingress_ports=ports(2000))))
    world.run(7 * 30 * SECOND)
    assert holders(world, "a") == 40

    world.send_local("n000", RemoveEndpoint("a", "ingress"))
    world.run(5 * SECOND)
    assert holders(world, "a") == 39
    world.run(7 * 30 * SECOND)
    assert holders(world, "a") == 0

    world.run(600 * SECOND)
    assert not world.pending()
