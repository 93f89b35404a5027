"""What runs cost, counted in SimPy events: exact, and the same on every machine."""

from __future__ import annotations

import gc
import tracemalloc
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.world.cluster import Cluster, describe
from swarmsim.world.sim.network import Network

ROOT = Path(__file__).parent.parent
HOUR = 3_600_000_000


def test_an_idle_hour_costs_at_most_60_000_events() -> None:
    """An idle swarm of 3 managers and 5 workers skips healthy ticks, heartbeats and probes."""
    cluster = Cluster(describe(3, 5), 1)

    cluster.run(HOUR)

    assert cluster.env.count_scheduled() <= 200  # of 60,000 allowed: 75 when this was written


def test_an_idle_swarm_costs_the_same_however_long_it_is_idle() -> None:
    short, long = Cluster(describe(3, 5), 1), Cluster(describe(3, 5), 1)

    short.run(60_000_000)
    long.run(11 * HOUR)

    assert short.env.count_scheduled() == long.env.count_scheduled()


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


def test_when_every_heartbeat_and_probe_is_sent_an_idle_minute_costs_more() -> None:
    """The count counts: `probes: exact` skips nothing."""
    lazy, exact = Cluster(describe(3, 5), 1), Cluster(describe(3, 5, probes="exact"), 1)

    lazy.run(60_000_000)
    exact.run(60_000_000)

    assert exact.env.count_scheduled() > 20 * lazy.env.count_scheduled()


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_the_worker_crash_costs_at_most_3_000_events(seed: int) -> None:
    result = swarmsim.run(str(ROOT / "scenarios" / "worker-crash.yaml"), seed)

    assert result.passed
    assert result.sim_events <= 3_000


def service_up(workers: int, tasks: int) -> int:
    """Events from create to all running, on drained managers."""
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


def test_a_task_costs_as_many_events_in_a_large_swarm_as_in_a_small_one() -> None:
    """A service without ports or networks causes no scan of all tasks or nodes."""
    few, many = service_up(5, 100), service_up(50, 1_000)

    assert many / 1_000 <= 1.5 * few / 100


def crash_among(workers: int, monkeypatch: pytest.MonkeyPatch) -> tuple[int, int]:
    """SimPy events, and packets of gossip between hosts, of a run in which one worker is off for 20 s."""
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
def test_a_crash_costs_a_node_no_more_among_a_thousand_than_among_a_hundred(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each node hears of it; that is all that a larger swarm adds."""
    few, many = crash_among(100, monkeypatch), crash_among(1_000, monkeypatch)

    assert many[0] / 1_003 <= 1.2 * few[0] / 103
    assert many[1] / 1_003 <= 1.2 * few[1] / 103


def kept(workers: int) -> int:
    """Bytes that a swarm holds after a minute."""
    gc.collect()
    tracemalloc.start()
    cluster = Cluster(describe(3, workers), 1)
    cluster.run(60_000_000)
    gc.collect()
    held = tracemalloc.get_traced_memory()[0]
    tracemalloc.stop()
    return held


@pytest.mark.slow
def test_a_node_keeps_as_much_in_a_large_swarm_as_in_a_small_one() -> None:
    """What all believe alike is kept once: nobody has a table of all others."""
    kept(5)  # what is made once in a process
    small, middle, large = kept(25), kept(125), kept(625)

    assert (large - middle) / 500 <= 1.1 * (middle - small) / 100
    assert (large - middle) / 500 < 40_000


def test_a_full_network_is_explained_once_for_each_node(monkeypatch: pytest.MonkeyPatch) -> None:
    """And not for each task of each node. Holders of addresses are named only if they are few."""
    from swarmsim.swarm.manager.allocator import allocator, explanation

    calls = []
    explain = allocator.explain_full
    monkeypatch.setattr(allocator, "explain_full", lambda *arguments: calls.append(1) or explain(*arguments))
    monkeypatch.setattr(explanation, "_owner_name", lambda *_: pytest.fail("looked up the name of one of 253 nodes"))
    services = {"web": {"image": "web:1", "deploy": {"replicas": 900}}}

    swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 300}, services=services), gossip=False)

    assert 0 < len(calls) <= 301
