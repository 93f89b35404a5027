"""Limits the cost of runs. It is counted in SimPy events, which are exact and the same on every machine."""

import gc
import tracemalloc
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.world.cluster import Cluster, describe
from swarmsim.world.sim.network import Network

ROOT = Path(__file__).parents[2]
HOUR = 3_600_000_000


def test_idle_hour_costs_at_most_200_events() -> None:
    """An idle swarm of 3 managers and 5 workers skips healthy ticks, heartbeats and probes."""
    cluster = Cluster(describe(3, 5), 1)

    cluster.run(HOUR)

    assert cluster.env.count_scheduled() <= 200  # 75 when this was written; the target is 60,000


def test_cost_of_an_idle_swarm_does_not_grow_with_time() -> None:
    short, long = Cluster(describe(3, 5), 1), Cluster(describe(3, 5), 1)

    short.run(60_000_000)
    long.run(11 * HOUR)

    assert short.env.count_scheduled() == long.env.count_scheduled()


@pytest.mark.slow
def test_a_year_of_renewed_certificates_and_keys_costs_at_most_60_000_events() -> None:
    """Keys change twice a day, and each node renews its certificate every 45 to 72 days. It takes about a second."""
    cluster = Cluster(describe(3, 5), 1)
    before = cluster.store().cluster
    assert before is not None

    cluster.run(365 * 24 * HOUR)

    after = cluster.store().cluster
    assert after is not None
    assert after.lamport - before.lamport >= 2 * 729, "gossip and IPsec have new keys every twelve hours"
    assert all(5 <= node.certificate.serial - 1 <= 8 for node in cluster.store().nodes.values())
    assert cluster.env.count_scheduled() <= 60_000  # 24,742 when this was written


def test_exact_probes_make_an_idle_minute_cost_more() -> None:
    """`probes: exact` skips nothing, which shows that the event count measures real work."""
    lazy, exact = Cluster(describe(3, 5), 1), Cluster(describe(3, 5, probes="exact"), 1)

    lazy.run(60_000_000)
    exact.run(60_000_000)

    assert exact.env.count_scheduled() > 20 * lazy.env.count_scheduled()


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_the_worker_crash_costs_at_most_3_000_events(seed: int) -> None:
    result = swarmsim.run(str(ROOT / "scenarios" / "worker-crash.yaml"), seed)

    assert result.passed
    assert result.sim_events <= 3_000


def startup_events(workers: int, tasks: int) -> int:
    """Return the number of events from creating a service until all its tasks run. The managers are drained."""
    cluster = {"managers": 3, "workers": workers, "nodes": {"m1..m3": {"availability": "drain"}}}
    services = {
        "web": {
            "image": "nginx:1.27",
            "deploy": {"replicas": tasks},
            "x-sim": {"pull": "1s", "start": "200ms"},
        }
    }
    expect = [{"service": "web", "running": tasks}]
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, expect=expect))
    assert result.passed, result.verdicts
    return result.sim_events


@pytest.mark.slow
def test_a_task_costs_as_many_events_in_a_large_swarm_as_in_a_small_one() -> None:
    """A service without ports or networks causes no scan of all tasks or nodes."""
    few, many = startup_events(5, 100), startup_events(50, 1_000)

    assert many / 1_000 <= 1.5 * few / 100


def crash_cost(workers: int, monkeypatch: pytest.MonkeyPatch) -> tuple[int, int]:
    """Return the SimPy events and the gossip packets between hosts for a run in which one worker is off for 20 s."""
    packets = 0
    carry = Network.carry

    def counted(network: Network, packet: Any, transport: Any) -> None:
        nonlocal packets
        packets += packet.dst.machine == "gossip" and packet.src.node != packet.dst.node
        carry(network, packet, transport)

    cluster = {"managers": 3, "workers": workers}
    services = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 10}}}
    timeline = [{"at": "steady + 5s", "crash": "w1", "for": "20s"}]
    with monkeypatch.context() as patch:
        patch.setattr(Network, "carry", counted)
        result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, duration="60s"))
    assert result.passed, result.verdicts
    return result.sim_events, packets


@pytest.mark.slow
def test_cost_of_a_crash_per_node_does_not_grow_with_the_swarm(monkeypatch: pytest.MonkeyPatch) -> None:
    """The only extra cost in a larger swarm is that each node learns of the crash."""
    few, many = crash_cost(100, monkeypatch), crash_cost(1_000, monkeypatch)

    assert many[0] / 1_003 <= 1.2 * few[0] / 103
    assert many[1] / 1_003 <= 1.2 * few[1] / 103


def memory_used(workers: int) -> int:
    """Return the number of bytes that a swarm occupies after a minute."""
    gc.collect()
    tracemalloc.start()
    cluster = Cluster(describe(3, workers), 1)
    cluster.run(60_000_000)
    gc.collect()
    held = tracemalloc.get_traced_memory()[0]
    tracemalloc.stop()
    return held


@pytest.mark.slow
def test_memory_per_node_does_not_grow_with_the_swarm() -> None:
    """State on which all nodes agree is stored once, so no node has its own table of all the others."""
    memory_used(5)  # warm up the process-wide caches
    small, middle, large = memory_used(25), memory_used(125), memory_used(625)

    assert (large - middle) / 500 <= 1.1 * (middle - small) / 100
    assert (large - middle) / 500 < 40_000


@pytest.mark.slow
def test_a_full_network_is_explained_once_for_each_node(monkeypatch: pytest.MonkeyPatch) -> None:
    """The explanation is not repeated for each task. Owners of addresses are named only if there are few."""
    from swarmsim.swarm.manager.allocator import allocator, explanation

    calls = []
    explain = allocator.explain_full
    monkeypatch.setattr(allocator, "explain_full", lambda *arguments: calls.append(1) or explain(*arguments))
    monkeypatch.setattr(explanation, "_owner_name", lambda *_: pytest.fail("looked up the name of one of 253 nodes"))
    services = {"web": {"image": "web:1", "deploy": {"replicas": 900}}}

    swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 300}, services=services), gossip=False)

    assert 0 < len(calls) <= 301
