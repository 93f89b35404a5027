"""Sending a snapshot to a member that is behind (transport/peer.go `sendProcessMessage`)."""

from typing import Any

import pytest

from swarmsim.api.specs import RaftSpec
from swarmsim.swarm.raft import ProgressState
from swarmsim.trace.events import SnapshotInstalled
from swarmsim.world.cluster import Cluster
from tests.swarm.manager.raft_node.world import events, group, member, propose, run_for, services, start, stop


def member_behind(**swarm: Any) -> Cluster:
    """Restart m3 after the entries that it lacks are compacted, and run until m1 has just sent it a snapshot."""
    cluster = group(snapshot_interval=5, log_entries_for_slow_followers=0, **swarm)
    run_for(cluster, 1)
    stop(cluster, "m3")
    for i in range(8):
        assert propose(cluster, f"s{i}", via="m1", wait=0.2) == ""
    start(cluster, "m3")
    while progress_state(cluster) is not ProgressState.SNAPSHOT:
        cluster.run(cluster.env.now + 20)
    return cluster


def progress_state(cluster: Cluster) -> ProgressState:
    """Return the state of m3's progress on the leader, m1."""
    return member(cluster, "m1").raw.progress[3].state


@pytest.mark.slow
@pytest.mark.parametrize("datagrams", [False, True])
@pytest.mark.parametrize("how", ["process", "power"])
def test_a_snapshot_that_is_lost_is_sent_again(how: str, datagrams: bool) -> None:
    """The leader is notified of the failure, or else it would wait forever (transport, TestSendSnapshotFailure)."""
    cluster = member_behind(raft=RaftSpec(datagrams=datagrams))
    stop(cluster, "m3", how=how)
    run_for(cluster, 4)
    after_loss = progress_state(cluster)
    start(cluster, "m3")
    run_for(cluster, 5)

    assert after_loss is ProgressState.PROBE
    assert progress_state(cluster) is ProgressState.REPLICATE
    assert [e.node for e in events(cluster, SnapshotInstalled)] == ["m3"]
    assert services(cluster, "m3") == services(cluster, "m1")
    assert cluster.leader() == "m1"


@pytest.mark.slow
def test_the_leader_learns_that_a_snapshot_arrived_before_it_is_installed() -> None:
    """The call that carries it is answered on arrival; the member acknowledges the snapshot when it is on the disk."""
    cluster = member_behind()
    seen = [progress_state(cluster)]
    while seen[-1] is not ProgressState.REPLICATE:
        cluster.run(cluster.env.now + 20)
        if progress_state(cluster) is not seen[-1]:
            seen.append(progress_state(cluster))

    assert seen == [ProgressState.SNAPSHOT, ProgressState.PROBE, ProgressState.REPLICATE]
