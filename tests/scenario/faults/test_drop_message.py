"""`drop_message` destroys one packet that is in flight."""

import pytest

from swarmsim.api.messages import RaftEnvelope
from swarmsim.scenario.faults import Injection
from swarmsim.scenario.faults.drop_message import DropMessage
from swarmsim.world.cluster import Cluster, describe
from swarmsim.world.sim.clock import SimClock


def heartbeats_in_flight() -> tuple[Cluster, list[str]]:
    """Return a cluster with four heartbeats in flight, and their receivers in order of arrival."""
    cluster = Cluster(describe(5, 0, probes="exact"))
    while len(destinations := receivers(cluster)) < 4:
        cluster.env.step()
    return cluster, destinations


def receivers(cluster: Cluster) -> list[str]:
    packets = cluster.network.in_flight("raft", ["m1"], cluster.names)
    return [packet.dst.node for _, packet in packets if type(packet.body) is RaftEnvelope]


def test_position_counts_the_messages_to_all_peers_in_the_order_of_arrival() -> None:
    cluster, before = heartbeats_in_flight()
    injection = Injection("drop", 1, nodes=("m1",), peers=("m2", "m3", "m4", "m5"))

    DropMessage(drop_message="m1", position=3).begin(cluster, injection)

    assert receivers(cluster) == before[:2] + before[3:]


def test_the_queue_is_searched_once_however_many_nodes_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster, _ = heartbeats_in_flight()
    searches, pending = [], SimClock.pending
    monkeypatch.setattr(SimClock, "pending", lambda clock: searches.append(1) or pending(clock))
    everyone = tuple(cluster.names)

    assert not DropMessage(drop_message="all").why_not_applicable(
        cluster, Injection("drop", 1, nodes=everyone, peers=everyone)
    )
    assert len(searches) == 1
