"""Snapshot settings come from the cluster object, and ticks from the manager (raft.go `getCurrentRaftConfig`)."""

from dataclasses import replace
from typing import Any

from swarmsim.api.messages import UpdateCluster
from swarmsim.trace.events import SnapshotInstalled, TicksDiffer
from swarmsim.world.cluster import Cluster
from tests.swarm.manager.raft_node.world import (
    events,
    group,
    member,
    propose,
    run_for,
    services,
    snapshots,
    start,
    stop,
)


def fill(cluster: Cluster, count: int, prefix: str = "s") -> None:
    for i in range(count):
        assert propose(cluster, f"{prefix}{i}", wait=0.2) == ""
    run_for(cluster, 3)  # until the followers know what is committed


def update(cluster: Cluster, **settings: Any) -> None:
    """`docker swarm update`."""

    def client() -> Any:
        current = cluster.store().cluster
        assert current is not None
        yield from cluster.send(cluster.leader(), UpdateCluster(current.version, replace(current.spec, **settings)))

    cluster.env.run(until=cluster.env.process(client()))
    run_for(cluster, 3)


def test_a_snapshot_is_taken_at_each_interval_and_replaces_the_old_one() -> None:
    """A snapshot comes every 9 entries; a manager that joins later gets it and all services (TestRaftSnapshot)."""
    cluster = group(snapshot_interval=9, log_entries_for_slow_followers=0)
    initial = snapshots(cluster, "m1")
    history = []
    for i in range(12):
        fill(cluster, 1, f"s{i}-")
        history.append([tuple(snapshots(cluster, name)) for name in cluster.managers])
    cluster.add_host("m4")
    cluster.join("m4", "manager")
    run_for(cluster, 20)

    first = next(i for i, state in enumerate(history) if state[0] != tuple(initial))
    assert initial == [1]
    assert all(len(names) == 1 for state in history for names in state)
    assert history[first] == [history[first][0]] * 3
    assert member(cluster, "m1").raw.log.first_index > 10
    assert [e.node for e in events(cluster, SnapshotInstalled)] == ["m4"]
    assert len(services(cluster, "m4")) == 12


def test_a_member_that_was_down_while_the_log_was_compacted_gets_a_snapshot() -> None:
    """The member also learns who joined meanwhile, and restarts from that snapshot (TestRaftSnapshotRestart)."""
    cluster = group(snapshot_interval=10, log_entries_for_slow_followers=0)
    fill(cluster, 3)
    stop(cluster, "m3")
    fill(cluster, 1, "fourth")
    cluster.add_host("m4")
    cluster.join("m4", "manager")
    cluster.await_ready("m4")
    fill(cluster, 10, "more")
    start(cluster, "m3")
    run_for(cluster, 20)
    installed = [e.node for e in events(cluster, SnapshotInstalled)]
    stop(cluster, "m3")
    run_for(cluster, 2)
    start(cluster, "m3")
    run_for(cluster, 20)
    fill(cluster, 1, "last")

    assert "m3" in installed
    assert len(member(cluster, "m3").members()) == 4
    assert services(cluster, "m3") == services(cluster, "m1")
    assert len(snapshots(cluster, "m3")) == 1


def test_a_follower_that_lags_little_is_sent_the_kept_entries_instead() -> None:
    """The log keeps LogEntriesForSlowFollowers entries from before its snapshot."""
    cluster = group(snapshot_interval=5, log_entries_for_slow_followers=500)
    stop(cluster, "m3")
    fill(cluster, 8)
    start(cluster, "m3")
    run_for(cluster, 5)

    assert len(snapshots(cluster, "m1")) == 1
    assert snapshots(cluster, "m1") != [1]
    assert not events(cluster, SnapshotInstalled)
    assert services(cluster, "m3") == services(cluster, "m1")


def test_snapshot_settings_in_the_cluster_object_apply_immediately() -> None:
    """`docker swarm update --snapshot-interval 4 --max-snapshots 2`. The settings are read after each apply."""
    cluster = group()
    fill(cluster, 6)
    before = snapshots(cluster, "m2")
    update(cluster, snapshot_interval=4, keep_old_snapshots=2)
    at_once = snapshots(cluster, "m2")
    fill(cluster, 16, "t")

    assert before == [1]
    assert len(at_once) == 2
    assert all(len(snapshots(cluster, name)) == 3 for name in cluster.managers)


def test_an_interval_of_zero_makes_no_snapshots() -> None:
    """raft.go `Run`: only if SnapshotInterval > 0."""
    cluster = group(snapshot_interval=3)
    update(cluster, snapshot_interval=0)
    before = snapshots(cluster, "m1")

    fill(cluster, 8)

    assert snapshots(cluster, "m1") == before


def test_ticks_in_the_cluster_object_only_cause_a_warning_at_the_next_start() -> None:
    """manager.go `Run`: "the cluster may be unstable"."""
    cluster = group()
    update(cluster, heartbeat_tick=2, election_tick=20)
    running = (events(cluster, TicksDiffer), member(cluster, "m2").raw.config.election_tick)
    stop(cluster, "m2")
    run_for(cluster, 2)
    start(cluster, "m2")
    run_for(cluster, 3)

    assert running == ([], 10)
    assert events(cluster, TicksDiffer) == [TicksDiffer("m2", 1, 10)]
    assert member(cluster, "m2").raw.config.election_tick == 10
