"""`duplicate` and `reorder`: faults that affect a fraction of the packets (docs/reference/faults.md)."""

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


class RecordingHost:
    """A fake host that records the packets that arrive."""

    up = True
    refuses_connections = False

    def __init__(self) -> None:
        self.received: list[int] = []

    def receive(self, packet: Packet) -> None:
        self.received.append(packet.body)


def received(fault: Fault, transport: Transport) -> list[int]:
    """Send one numbered packet per millisecond during the fault, and return the numbers in order of arrival."""
    env: Any = SimClock(0)
    network, receiver = Network(env, Trace(), 1, latency=(100, 100)), RecordingHost()
    network.hosts = {"w1": receiver, "m1": RecordingHost()}  # type: ignore[dict-item]
    injection = Injection("fault", 1, ("w1",), ("m1",))
    network.rules.append(fault.make_rule(FakeCluster(), injection))  # type: ignore[attr-defined]

    def send() -> Iterator[simpy.Event]:
        for n in range(PACKETS):
            network.carry(Packet(Address("m1", "x"), Address("w1", "x"), MESSAGE, n, 0), transport)
            yield env.timeout(1_000)

    env.process(send())
    env.run(until=10_000_000)
    return receiver.received


def test_duplicate_delivers_a_fraction_of_the_datagrams_twice() -> None:
    numbers = received(Duplicate(duplicate="w1", share="30%"), DATAGRAM)

    twice = [n for n in range(PACKETS) if numbers.count(n) == 2]
    assert sorted(set(numbers)) == list(range(PACKETS))
    assert 0.2 * PACKETS < len(twice) < 0.4 * PACKETS
    assert len(numbers) == PACKETS + len(twice)


def test_reorder_changes_the_order_of_datagrams() -> None:
    numbers = received(Reorder(reorder="w1", share="30%", by="5ms..10ms"), DATAGRAM)

    assert sorted(numbers) == list(range(PACKETS))
    assert numbers != sorted(numbers)


@pytest.mark.parametrize(
    "fault", [Duplicate(duplicate="w1", share="50%"), Reorder(reorder="w1", share="50%", by="20ms")]
)
def test_a_stream_hides_duplication_and_reordering(fault: Fault) -> None:
    assert received(fault, STREAM) == list(range(PACKETS))


def test_a_swarm_tolerates_duplication_and_reordering() -> None:
    settings = {"share": "50%", "for": "60s"}
    timeline = [{"at": "5s", "duplicate": "m1", **settings}, {"at": "5s", "reorder": "m1", "by": "200ms", **settings}]

    result = swarmsim.run(
        swarmsim.Scenario(cluster={"managers": 3, "workers": 2}, timeline=timeline, expect=[{"leader_changes": 0}])
    )

    assert result.passed


@pytest.mark.parametrize("probes", ["lazy", "exact"])
@pytest.mark.parametrize("fault", [{"delay": "m1", "direction": "in"}, {"slow": "m1"}], ids=["delay", "slow"])
def test_a_delayed_message_blocks_its_stream_after_the_fault_ends(fault: dict[str, str], probes: str) -> None:
    """Later messages of the stream cannot overtake it, so the leader receives nothing until it arrives."""
    entry = {"at": "10s", **fault, "by": "90s", "for": "2s"}
    scenario = swarmsim.Scenario(cluster={"managers": 3, "probes": probes}, timeline=[entry], duration="60s")

    result = swarmsim.run(scenario, seed=1)

    assert [r.event.node for r in result.trace.of(SteppedDown)] == ["m1"]


def test_reorder_does_not_delay_the_internal_wake_up_signal() -> None:
    """No heartbeat is sent in that millisecond. The signal that wakes a follower must not delay later messages."""
    late = {"at": "25.484s", "reorder": "m2", "peers": "m1", "share": "100%", "by": "30s", "for": "1ms"}
    scenario = swarmsim.Scenario(cluster={"managers": 2}, timeline=[late], duration="60s")

    assert not list(swarmsim.run(scenario, seed=1).trace.of(SteppedDown))
