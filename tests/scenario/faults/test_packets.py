"""`duplicate` and `reorder`: what befalls a share of the packets (docs/scenarios.md#faults)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
import simpy

import swarmsim
from swarmsim.machine import DATAGRAM, STREAM, Address, Transport
from swarmsim.scenario.faults import Fault, Injection
from swarmsim.scenario.faults.duplicate import Duplicate
from swarmsim.scenario.faults.reorder import Reorder
from swarmsim.trace.events import SteppedDown
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.network import MESSAGE, Network, Packet
from tests.runner.fake_cluster import FakeCluster

PACKETS = 200


class Ear:
    """A host that notes what arrives."""

    up = True
    refuses_connections = False

    def __init__(self) -> None:
        self.heard: list[int] = []

    def receive(self, packet: Packet) -> None:
        self.heard.append(packet.body)


def heard(fault: Fault, transport: Transport) -> list[int]:
    """What arrives of numbers that are sent one a millisecond, while the fault lasts."""
    env: Any = SimClock(0)
    network, ear = Network(env, Trace(), 1, latency=(100, 100)), Ear()
    network.hosts = {"w1": ear, "m1": Ear()}  # type: ignore[dict-item]
    hit = Injection("fault", 1, ("w1",), ("m1",))
    network.rules.append(fault.make_rule(FakeCluster(), hit))  # type: ignore[attr-defined]

    def send() -> Iterator[simpy.Event]:
        for n in range(PACKETS):
            network.carry(Packet(Address("m1", "x"), Address("w1", "x"), MESSAGE, n, 0), transport)
            yield env.timeout(1_000)

    env.process(send())
    env.run(until=10_000_000)
    return ear.heard


def test_a_share_of_the_datagrams_arrives_twice() -> None:
    found = heard(Duplicate(duplicate="w1", share="30%"), DATAGRAM)

    twice = [n for n in range(PACKETS) if found.count(n) == 2]
    assert sorted(set(found)) == list(range(PACKETS))
    assert 0.2 * PACKETS < len(twice) < 0.4 * PACKETS
    assert len(found) == PACKETS + len(twice)


def test_datagrams_are_overtaken() -> None:
    found = heard(Reorder(reorder="w1", share="30%", by="5ms..10ms"), DATAGRAM)

    assert sorted(found) == list(range(PACKETS))
    assert found != sorted(found)


@pytest.mark.parametrize(
    "fault", [Duplicate(duplicate="w1", share="50%"), Reorder(reorder="w1", share="50%", by="20ms")]
)
def test_a_stream_hides_both(fault: Fault) -> None:
    assert heard(fault, STREAM) == list(range(PACKETS))


def test_a_swarm_bears_both() -> None:
    words = {"share": "50%", "for": "60s"}
    timeline = [{"at": "5s", "duplicate": "m1", **words}, {"at": "5s", "reorder": "m1", "by": "200ms", **words}]

    result = swarmsim.run(
        swarmsim.Scenario(cluster={"managers": 3, "workers": 2}, timeline=timeline, expect=[{"leader_changes": 0}])
    )

    assert result.passed


@pytest.mark.parametrize("probes", ["lazy", "exact"])
@pytest.mark.parametrize("fault", [{"delay": "m1", "direction": "in"}, {"slow": "m1"}], ids=["delay", "slow"])
def test_what_was_held_up_is_late_when_the_fault_is_over(fault: dict[str, str], probes: str) -> None:
    """Nothing of the same stream overtakes it, so the leader hears nobody for as long."""
    entry = {"at": "10s", **fault, "by": "90s", "for": "2s"}
    scenario = swarmsim.Scenario(cluster={"managers": 3, "probes": probes}, timeline=[entry], duration="60s")

    result = swarmsim.run(scenario, seed=1)

    assert [r.event.node for r in result.trace.of(SteppedDown)] == ["m1"]


def test_what_keeps_nodes_asleep_is_no_packet() -> None:
    """In that millisecond no heartbeat is sent. The word that wakes a follower must not hold up the next ones."""
    late = {"at": "25.484s", "reorder": "m2", "peers": "m1", "share": "100%", "by": "30s", "for": "1ms"}
    scenario = swarmsim.Scenario(cluster={"managers": 2}, timeline=[late], duration="60s")

    assert not list(swarmsim.run(scenario, seed=1).trace.of(SteppedDown))
