"""Whole clusters: convergence, its cost in events, and that skipping idle gossip changes no distribution."""

from collections.abc import Callable
from random import Random
from typing import Any

import pytest

from swarmsim.machine import MILLISECOND, SECOND, Transport
from swarmsim.swarm.gossip import AddEndpoint, JoinNetwork
from swarmsim.swarm.gossip.messages import Dead
from swarmsim.swarm.gossip.spread import infect
from swarmsim.trace.events import EndpointDropped, EndpointLearned, PeerDeclaredDead, PeerRecovered, PeerSuspected
from .world import World, WorldOutbox, endpoint


def formed(n: int, seed: int = 0, exact: bool = False, loss: float = 0.0) -> World:
    world = World(n, seed, exact, loss)
    for name in world.names:
        world.send_local(name, JoinNetwork("ingress", formed=tuple(world.names)))
    return world


def populated(n: int, seed: int = 0, loss: float = 0.0) -> World:
    """Return a cluster with one task on each node, which all nodes have learned."""
    world = formed(n, seed, loss=loss)
    world.run(SECOND)
    for i, name in enumerate(world.names):
        world.send_local(name, AddEndpoint(endpoint(f"t{i}")))
    world.run_until(agreed(world, n), 60 * SECOND)
    return world


def agreed(world: World, rows: int) -> Callable[[], bool]:
    """Return a predicate: all nodes see each other as alive, and each has `rows` rows."""
    return lambda: all(world.sees_all_alive(name) and len(world.rows(name)) == rows for name in world.names)


# ---- cost ----------------------------------------------------------------------------------------------
@pytest.mark.parametrize("n", [1, 3, 50])
def test_an_idle_healthy_cluster_costs_nothing(n: int) -> None:
    """Each node handles one timer after its start, and then does nothing while the cluster is healthy."""
    world = formed(n)

    world.run(3600 * SECOND)

    assert world.event_count == n
    assert not world.sent
    assert not world.pending()


@pytest.mark.parametrize("n", [3, 10, 50])
def test_a_write_in_a_stable_cluster_costs_one_message_per_peer(n: int) -> None:
    """A new row costs one packet for each peer, and at most two events for each node."""
    world = formed(n)
    world.run(SECOND)

    before = world.event_count
    world.send_local("n001", AddEndpoint(endpoint("t")))
    world.run(3600 * SECOND)

    assert world.sent == {"Packet": n - 1}
    assert world.event_count - before <= 2 * n
    assert not world.pending()


@pytest.mark.parametrize(("n", "bound"), [(3, 120), (10, 700), (50, 5000)])
def test_a_crash_costs_a_bounded_number_of_events(n: int, bound: int) -> None:
    """The cost is the probes of the dead node, four rumours and one comparison with the neighbour."""
    world = populated(n)
    world.run(120 * SECOND)
    before = world.event_count
    world.sent.clear()

    world.crash("n001")
    world.run(3600 * SECOND)

    assert world.event_count - before < bound
    assert world.sent["Ping"] < 60
    assert not world.sent["Ack"]
    assert not world.pending()


def count_statements(world: World, kind: type) -> None:
    """Make `world.sent` also count the packets that contain a statement of this kind."""
    carry = world.carry

    def counted(src: str, dst: str, message: Any, transport: Transport, out: WorldOutbox) -> None:
        world.sent[kind.__name__] += any(type(statement) is kind for statement in getattr(message, "parts", ()))
        carry(src, dst, message, transport, out)

    world.carry = counted  # type: ignore[method-assign]


@pytest.mark.parametrize("n", [10, 50])
def test_a_death_that_many_nodes_detect_is_spread_only_once(n: int) -> None:
    """Each node receives the statement at most once, even if the suspicions of several nodes time out."""
    world = populated(n)
    count_statements(world, Dead)

    world.crash("n001")
    world.run(60 * SECOND)

    assert len(world.seen(PeerDeclaredDead, peer="n001")) == n - 1
    assert 0 < world.sent["Dead"] < n


def test_an_offline_node_forwards_no_rumour() -> None:
    """Offline nodes are still sent the rumour. If all are offline, it reaches only the origin's recipients."""
    arrivals = infect(Random(1), 40, 4, 3, 200, per_recipient=False, offline=range(40))

    assert 3 < sum(at is not None for at in arrivals) <= 12
    assert None not in infect(Random(1), 40, 12, 3, 200, per_recipient=False, offline=[7])


def test_a_node_without_reachable_peers_retries_slowly() -> None:
    """A node whose peers are all gone slows down to one attempt a minute, and simulated time keeps advancing."""
    world = populated(3)
    world.crash("n001")
    world.crash("n002")
    world.run(300 * SECOND)
    before = world.event_count

    world.run(3600 * SECOND)

    assert world.view("n000") == {"n001": "dead", "n002": "dead"}
    assert world.event_count - before < 200


# ---- convergence ---------------------------------------------------------------------------------------
@pytest.mark.slow
@pytest.mark.parametrize("loss", [0.0, 0.1, 0.3])
@pytest.mark.parametrize("n", [3, 10, 25, 50])
def test_every_row_reaches_every_node(n: int, loss: float) -> None:
    """It takes each row less than a minute, even if three datagrams of ten are lost."""
    world = populated(n, seed=n, loss=loss)

    assert all(len(world.rows(name)) == n for name in world.names)


def test_a_crash_removes_the_rows_of_the_node_everywhere() -> None:
    """Each node drops the rows when it learns of the death, and all nodes learn of it within a second."""
    world = populated(10)
    world.crash("n004")

    world.run(60 * SECOND)

    declared = [at for at, _ in world.seen(PeerDeclaredDead, peer="n004")]
    dropped = world.seen(EndpointDropped, task="t4")
    assert len(declared) == len(dropped) == 9
    assert max(declared) - min(declared) < SECOND


def test_a_node_that_restarts_joins_again_and_learns_the_table() -> None:
    """The new daemon gets the members by push/pull and the rows by bulk sync. Its old rows are gone everywhere."""
    world = populated(10)
    world.crash("n004")
    world.run(60 * SECOND)

    world.start("n004")
    world.send_local("n004", JoinNetwork("ingress"))
    world.send_local("n004", AddEndpoint(endpoint("new")))
    took = world.run_until(agreed(world, 10), 60 * SECOND)
    world.run(world.config.repair_time + 120 * SECOND)

    assert took < 2 * SECOND
    assert len(world.seen(PeerRecovered, peer="n004")) == 9
    assert all("new" in world.rows(name) for name in world.names)
    assert not world.pending()


def test_an_undetected_restart_replaces_the_old_rows() -> None:
    """`purgeReincarnation` removes the rows without a suspicion."""
    world = populated(5)
    world.crash("n004")
    world.run(100 * MILLISECOND)

    world.start("n004")
    world.send_local("n004", JoinNetwork("ingress"))
    world.run(60 * SECOND)

    assert not world.seen(PeerDeclaredDead)
    assert all(world.rows(name) == {"t0", "t1", "t2", "t3"} for name in world.names)


def test_a_cluster_converges_again_after_a_total_power_loss() -> None:
    world = populated(7)
    for name in world.names:
        world.crash(name)
    world.run(10 * SECOND)

    for name in world.names:
        world.start(name)
        world.send_local(name, JoinNetwork("ingress"))
        world.send_local(name, AddEndpoint(endpoint(f"again-{name}")))
        world.run(700 * MILLISECOND)
    world.run_until(agreed(world, 7), 60 * SECOND)
    world.run(world.config.repair_time + 120 * SECOND)

    assert not world.pending()


@pytest.mark.slow
@pytest.mark.parametrize(("n", "side"), [(3, 1), (5, 2), (10, 1), (10, 5)])
def test_a_partition_heals(n: int, side: int) -> None:
    """Each side declares the other dead and deletes its rows. All rows are back within 5 seconds of healing."""
    world = populated(n, seed=4)
    world.partition(*world.names[:side])
    world.run(120 * SECOND)
    apart = {name: len(world.rows(name)) for name in world.names}

    world.heal()
    took = world.run_until(agreed(world, n), 60 * SECOND)
    world.run(world.config.repair_time + 120 * SECOND)

    assert apart == {name: side if i < side else n - side for i, name in enumerate(world.names)}
    assert took < 5 * SECOND
    assert not world.pending()


def test_a_planned_rumour_still_arrives_after_a_disturbance() -> None:
    """A rumour that was planned while the cluster was stable is queued when a disturbance starts."""
    world = formed(20)
    world.run(SECOND)
    world.send_local("n000", AddEndpoint(endpoint("t")))
    world.run_until(lambda: bool(world.machines["n000"].state.planned), SECOND, MILLISECOND)

    world.loss = 0.5
    world.disturb()
    took = world.run_until(lambda: all(world.rows(name) for name in world.names), 30 * SECOND)

    assert took < 10 * SECOND


def test_a_newcomer_is_learned_by_all() -> None:
    world = World(8, start=False)
    for name in world.names[:7]:
        world.start(name, peers=world.names[:7])
    world.run(20 * SECOND)

    world.start("n007", peers=world.names[:3])
    world.run_until(lambda: all(world.sees_all_alive(name) for name in world.names), 60 * SECOND)
    world.run(world.config.repair_time + 120 * SECOND)

    assert not world.pending()


def test_the_same_seed_gives_the_same_run() -> None:
    def events() -> list[object]:
        world = populated(10, seed=5, loss=0.2)
        world.crash("n003")
        world.run(30 * SECOND)
        return [*world.events, world.event_count]

    assert events() == events()


# ---- skipping changes no distribution ------------------------------------------------------------------
def distance(a: list[int], b: list[int]) -> float:
    """Return the Kolmogorov-Smirnov distance: the greatest difference between two empirical distributions."""
    points = sorted(a + b)
    return max(abs(sum(x <= p for x in a) / len(a) - sum(x <= p for x in b) / len(b)) for p in points)


def crash_times(n: int, seed: int, exact: bool) -> tuple[int, int]:
    """Return the times from a crash to the first suspicion and to the first declared death."""
    world = World(n, seed=seed + 10_000 * exact, exact=exact)
    world.run(SECOND + world.rng.randrange(SECOND))
    started = world.now
    world.crash(world.names[seed % n])
    world.run_until(lambda: bool(world.seen(PeerDeclaredDead)), 60 * SECOND, 250 * MILLISECOND)
    return world.seen(PeerSuspected)[0][0] - started, world.seen(PeerDeclaredDead)[0][0] - started


@pytest.mark.parametrize(("n", "suspect", "dead"), [(3, 1.72, 5.60), (10, 1.86, 5.67)])
@pytest.mark.slow
def test_lazy_probes_detect_a_crash_as_fast_as_exact_probes(
    n: int,
    suspect: float,
    dead: float,
) -> None:
    """Both modes give the same, expected times until the first suspicion and the first declared death."""
    runs = 240
    lazy = [crash_times(n, seed, exact=False) for seed in range(runs)]
    exact = [crash_times(n, seed, exact=True) for seed in range(runs)]

    critical = 1.63 * (2 / runs) ** 0.5  # p = 0.01
    for i in (0, 1):
        assert distance([times[i] for times in lazy], [times[i] for times in exact]) < critical
    assert sum(times[0] for times in lazy) / runs / SECOND == pytest.approx(suspect, abs=0.2)
    assert sorted(times[1] for times in lazy)[runs // 2] / SECOND == pytest.approx(dead, abs=0.25)


def write_time(n: int, seed: int, exact: bool) -> int:
    """Return the time until the last node has learned a new row."""
    world = formed(n, seed + 10_000 * exact, exact)
    world.run(SECOND + world.rng.randrange(SECOND))
    started = world.now
    world.send_local("n000", AddEndpoint(endpoint("t")))
    world.run(1500 * MILLISECOND)
    learned = world.seen(EndpointLearned)
    assert len(learned) == n
    return learned[-1][0] - started


@pytest.mark.parametrize(("n", "runs", "mean"), [(3, 160, 0.10), (10, 160, 0.30), (25, 80, 0.46)])
@pytest.mark.slow
def test_planned_rumours_spread_as_fast_as_exact_gossip(n: int, runs: int, mean: float) -> None:
    """The time until the last node has a row has the same distribution both ways, and the expected mean."""
    lazy = [write_time(n, seed, exact=False) for seed in range(runs)]
    exact = [write_time(n, seed, exact=True) for seed in range(runs)]

    assert distance(lazy, exact) < 1.63 * (2 / runs) ** 0.5
    assert sum(lazy) / runs / SECOND == pytest.approx(mean, abs=0.03)
    assert sum(exact) / runs / SECOND == pytest.approx(mean, abs=0.03)
