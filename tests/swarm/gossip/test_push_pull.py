"""Push/pull (memberlist state.go `pushPullNode`): joining, reconnecting, repair."""

import pytest

from swarmsim.machine import SECOND
from swarmsim.swarm.gossip import AddEndpoint, GossipConfig, JoinNetwork
from swarmsim.swarm.gossip.repair import interval_scale
from .world import World, endpoint


@pytest.mark.parametrize(
    ("n", "seconds"),
    [(0, 30), (32, 30), (33, 60), (64, 60), (65, 90), (128, 90), (256, 120), (512, 150), (1000, 180), (10_000, 300)],
)
def test_the_interval_grows_beyond_32_nodes(n: int, seconds: int) -> None:
    """The interval grows by at most 30 s each time the cluster doubles."""
    assert 30 * interval_scale(n) == seconds


@pytest.mark.slow
@pytest.mark.parametrize(("n", "interval"), [(20, 30), (40, 60), (70, 90)])
def test_members_are_compared_once_in_an_interval(n: int, interval: int) -> None:
    """While the states may differ, each node contacts one peer. The turns are spread over the interval."""
    world = World(n)
    world.run(31 * SECOND)  # the first interval has no push/pull
    world.loss = 0.01  # any message may be lost, so no node becomes idle
    world.disturb()

    asked = []
    for _ in range(6):
        before = world.sent["PushPull"]
        world.run(interval * SECOND // 3)
        for machine in world.machines.values():
            machine.state.agreed = None  # as if something had changed
        asked.append((world.sent["PushPull"] - before) / 2)  # each request has a reply

    assert sum(asked[:3]) == sum(asked[3:]) == n
    assert min(asked) > n / 8


def test_a_node_that_starts_compares_after_one_to_two_intervals() -> None:
    """Until then the node has only the state from its first peers and from gossip."""
    world = World(6)
    world.run(100 * SECOND)

    waits = []
    for _ in range(20):
        world.crash("n005")
        world.start("n005")
        world.run(SECOND)
        waits.append(world.outs["n005"].timers["sync"] - world.now)

    assert all(29 * SECOND <= wait < 59 * SECOND for wait in waits)
    assert max(waits) - min(waits) > 20 * SECOND


def test_workers_find_the_managers_again_after_all_restart_gracefully() -> None:
    """This takes up to a minute: the managers contact only each other, and members that left are not retried."""
    world = World(5, seed=2)
    managers, workers = world.names[:3], world.names[3:]
    for name in world.names:
        world.machines[name].state.bootstrap = managers
    world.run(10 * SECOND)
    for name in managers:
        world.machines[name].on_stop(world.outs[name])
        world.run(SECOND)
        world.crash(name)
    for name in managers:
        world.start(name, peers=managers)
    world.run(SECOND)
    apart = [world.view(name) for name in ("n000", "n003")]

    took = world.run_until(lambda: all(map(world.sees_all_alive, world.names)), 100 * SECOND)
    world.run(200 * SECOND)

    assert apart[0] == dict.fromkeys(managers[1:], "alive")
    assert apart[1] == {**dict.fromkeys(managers, "left"), workers[1]: "alive"}
    assert took < 60 * SECOND
    assert not world.pending()


@pytest.mark.slow
@pytest.mark.parametrize(("managers", "found"), [(1, True), (4, False)])
def test_a_failed_node_is_forgotten_after_a_day(managers: int, found: bool) -> None:
    """After a longer partition, the halves find each other only if a node has no other manager on its side."""
    world = World(4, seed=2, config=GossipConfig(node_reap_period=60 * SECOND))  # a day is twelve minutes
    for name in world.names:
        world.machines[name].state.bootstrap = world.names[:managers]

    world.partition(*world.names[:2])
    world.run(15 * 60 * SECOND)
    world.heal()
    world.run(120 * SECOND)

    assert all(map(world.sees_all_alive, world.names)) == found


def with_one_endpoint(seed: int) -> World:
    world = World(2, seed=seed)
    for name in world.names:
        world.send_local(name, JoinNetwork("ingress", world.names))
    world.send_local("n000", AddEndpoint(endpoint("old")))
    world.run(100 * SECOND)
    return world


@pytest.mark.parametrize("first_join", ["has nobody to ask", "fails"])
def test_a_rediscovered_node_gets_the_endpoints_only_at_a_periodic_sync(first_join: str) -> None:
    """The peer requests a bulk sync from the NodeID that failed, but the restarted engine has a new NodeID."""
    waits = []
    for seed in range(10):
        world = with_one_endpoint(seed)
        world.crash("n001")
        world.run(20 * SECOND)
        world.start("n001", peers=("gone",) if first_join == "fails" else ())
        world.send_local("n001", JoinNetwork("ingress"))
        world.run_until(lambda world=world: world.sees_all_alive("n000"), 5 * SECOND)

        waits.append(world.run_until(lambda world=world: world.rows("n001") == {"old"}, 31 * SECOND))

    assert max(waits) > 15 * SECOND


def test_a_restarted_node_that_joins_through_a_peer_gets_the_endpoints_at_once() -> None:
    world = with_one_endpoint(seed=0)
    world.crash("n001")
    world.run(20 * SECOND)
    world.start("n001")
    world.send_local("n001", JoinNetwork("ingress"))
    world.run(SECOND // 10)

    assert world.rows("n001") == {"old"}
