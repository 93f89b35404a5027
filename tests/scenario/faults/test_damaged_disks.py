"""How a node starts after `corrupt`, `wipe`, or a crash that tears a record (docs/reference/faults.md)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import NodeState, TaskState
from swarmsim.trace.events import (
    BecameLeader,
    DiskWiped,
    EngineStarting,
    EntryNotFired,
    HostCrashed,
    HostStarted,
    LogRepaired,
    ManagerStopped,
    NodeChanged,
    ProcessPanicked,
    RaftRestarted,
    SnapshotBroken,
    WriteTorn,
)
from swarmsim.world.node import Identity
from tests.swarm.manager.raft_node.world import events, group, member, propose, run_for, services, start, stop

LOST = "Was the raft log corrupted, truncated, or lost?"


def scenario(*timeline: dict[str, Any], managers: int = 3, duration: str = "90s", **more: Any) -> swarmsim.Scenario:
    return swarmsim.Scenario(
        cluster={"managers": managers, "workers": 1},
        services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 3}}},
        timeline=list(timeline),
        duration=duration,
        **more,
    )


def events_of(result: Any, kind: type) -> list[Any]:
    return [recorded.event for recorded in result.trace.of(kind)]


CORRUPTED = {"at": "steady + 5s", "corrupt": "m2"}
RESTART = {"at": "corrupt + 5s", "crash": "m2", "for": "5s"}


# ---- corrupt ---------------------------------------------------------------------------------------------------

REASONS = {
    "log": "irreparable WAL error: walpb: crc mismatch",
    "snapshot": "failed to open WAL: wal: file not found",
    "key": "no decryption error using NACL secretbox",
}


@pytest.mark.parametrize("part", REASONS)
def test_a_manager_with_a_damaged_disk_fails_once_and_reports_the_reason(part: str) -> None:
    """A node that exits before it is ready stays in `Swarm: error` until its engine is restarted.

    SwarmKit raft.go `JoinAndStart`, storage `ReadRepairWAL`; moby daemon/cluster/noderunner.go `handleNodeExit`.
    """
    result = swarmsim.run(scenario({**CORRUPTED, "what": part}, RESTART), seed=1)

    why = f"manager stopped: can't initialize raft node: {REASONS[part]}"
    problem = "corrupt" if part == "log" else ""
    assert events_of(result, ManagerStopped) == [ManagerStopped("m2", why, with_node=True, disk_problem=problem)]
    assert str(result.cluster.nodes["m2"].error) == why
    assert not result.cluster.hosts["m2"].drivers
    assert result.passed, result.verdicts  # the other two managers continue


@pytest.mark.parametrize("part", REASONS)
def test_a_running_manager_does_not_notice_corruption(part: str) -> None:
    result = swarmsim.run(
        scenario({**CORRUPTED, "what": part}, {"at": "corrupt + 5s", "scale": "web", "replicas": 5}), 1
    )

    assert result.as_if_tested().passed, result.verdicts
    assert not events_of(result, ManagerStopped)


def test_the_agent_of_a_manager_with_a_damaged_disk_does_not_run_either() -> None:
    """A manager that cannot start takes its whole node down; its tasks are replaced elsewhere (node.go `run`)."""
    result = swarmsim.run(scenario(CORRUPTED, {**RESTART, "for": "2s"}), seed=1)

    store = result.cluster.store("m1")
    down = next(r.at for r in result.trace.of(NodeChanged) if r.event.node == "m2" and r.event.state is NodeState.DOWN)
    started = next(r.at for r in result.trace.of(HostStarted))
    assert 0 < down - started < 16_500_000
    assert store.nodes["m2"].status.state is NodeState.DOWN
    assert {t.node_id for t in store.tasks.values() if t.desired_state is TaskState.RUNNING} == {"m1", "m3", "w1"}


def test_with_a_second_manager_lost_there_is_no_quorum() -> None:
    """The manager that cannot start still counts as a member, but does not vote."""
    first = {**RESTART, "name": "first"}
    second = {"at": "first.end + 10s", "crash": "m1", "name": "second"}
    expect = [
        {"leader": "none", "from": "second + 1s", "until": "second + 40s"},
        {"convergence": "waived"},
    ]

    result = swarmsim.run(scenario(CORRUPTED, first, second, expect=expect), seed=1)

    assert result.passed, result.verdicts


def test_a_broken_snapshot_is_skipped_if_the_log_is_complete() -> None:
    """The snapshot is set aside (etcd snapshotter.go `Load`), and the complete log gives the same state."""
    cluster = swarmsim.world.cluster.Cluster.joined(swarmsim.world.cluster.describe(3, 0))
    raft = member(cluster, "m2")
    propose(cluster, "one")
    applied = raft.store.index
    snapshot = raft.raw.create_snapshot(applied, raft.raw.conf, (raft.store.save(), raft.group.save()))
    cluster.hosts["m2"].disk.store("raft", raft.storage.save_snapshot(snapshot, 0))
    cluster.hosts["m2"].disk.damage("raft", ("snap", applied))
    stop(cluster, "m2")
    start(cluster, "m2")
    run_for(cluster, 20)

    assert events(cluster, SnapshotBroken) == [SnapshotBroken("m2", applied)]
    assert services(cluster, "m2") == ["one"]


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ({"corrupt": "w1"}, "w1 has no log on its disk"),
        ({"wipe": "w1"}, "w1 has nothing of that on its disk"),
        ({"wipe": "managers", "what": "swarm"}, "without a log on any disk there is no swarm left to look at"),
        ({"crash": "m2", "torn": True}, "m2 is not writing its log"),
    ],
)
def test_an_inapplicable_disk_fault_is_reported_as_not_fired(fault: dict[str, Any], reason: str) -> None:
    """Nothing that a scenario asks for is skipped silently."""
    result = swarmsim.run(scenario({"at": "steady + 5.5s", **fault}), seed=1)

    assert reason in events_of(result, EntryNotFired)[0].reason
    assert not result.passed


# ---- torn ------------------------------------------------------------------------------------------------------

STALL = {"at": "steady + 5s", "disk": "m2", "is": "stalled", "for": "10s"}
WRITE = {"at": "disk + 1s", "scale": "web", "replicas": 5, "via": "m1"}


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_record_torn_by_a_power_loss_is_truncated_at_startup(seed: int) -> None:
    crash = {"at": "disk + 2s", "crash": "m2", "for": "5s", "torn": True}

    result = swarmsim.run(scenario(STALL, WRITE, crash), seed=seed)

    assert events_of(result, WriteTorn) == [WriteTorn("m2", ("raft",))]
    assert [e.node for e in events_of(result, LogRepaired)] == ["m2"]
    assert result.passed, result.verdicts
    assert result.cluster.store("m2").index == result.cluster.store("m1").index


@pytest.mark.slow
def test_by_default_half_of_all_power_losses_tear_a_record() -> None:
    crash = {"at": "disk + 2s", "crash": "m2", "for": "5s"}

    results = [swarmsim.run(scenario(STALL, WRITE, crash), seed=seed) for seed in range(1, 13)]

    torn = sum(bool(events_of(r, WriteTorn)) for r in results)
    assert 3 <= torn <= 9
    assert all(r.passed for r in results)


@pytest.mark.slow
@pytest.mark.parametrize("how", [{"torn": False}, {"how": "process"}])
def test_no_record_is_torn_with_torn_false_or_by_a_process_crash(how: dict[str, Any]) -> None:
    crash = {"at": "disk + 2s", "crash": "m2", "for": "5s", **how}

    results = [swarmsim.run(scenario(STALL, WRITE, crash), seed=seed) for seed in range(1, 6)]

    assert not [r for r in results if events_of(r, WriteTorn)]


# ---- wipe ------------------------------------------------------------------------------------------------------


def test_a_member_that_lost_its_log_is_the_same_member_and_panics_under_its_old_leader() -> None:
    """The same node ID gets the same Raft ID (raft.go `Join`). The heartbeat refers to entries that are now lost."""
    wipe = {"at": "steady + 5s", "wipe": "m3"}
    crash = {"at": "wipe + 1s", "crash": "m3", "for": "10s"}

    result = swarmsim.run(scenario(wipe, crash, duration="120s"), seed=1)

    panics = events_of(result, ProcessPanicked)
    assert all(LOST in p.why and p.node == "m3" for p in panics)
    assert [p.again for p in panics] == [True, True, False]
    assert not result.cluster.hosts["m3"].up
    assert result.cluster.nodes["m3"].identity is not None
    assert result.cluster.nodes["m3"].identity.raft_id == 3
    assert result.passed, result.verdicts


def test_the_engine_that_panicked_is_started_again_after_two_seconds_three_times_a_minute() -> None:
    """docker.service: RestartSec=2, StartLimitBurst=3, StartLimitInterval=60s; the first start counts."""
    wipe = {"at": "steady + 5s", "wipe": "m3"}
    crash = {"at": "wipe + 1s", "crash": "m3", "for": "10s"}

    result = swarmsim.run(scenario(wipe, crash, duration="120s"), seed=1)

    died = [r.at for r in result.trace.of(HostCrashed) if r.event.how == "process"]
    started = [r.at for r in result.trace.of(EngineStarting)]
    assert [up - down for down, up in zip(died, started[1:], strict=False)] == [2_000_000] * 2
    assert (len(died), len(started)) == (3, 3)


def test_a_wiped_member_catches_up_under_a_newly_elected_leader() -> None:
    """A new leader has no record of the member's earlier progress, and sends the whole log."""
    timeline = [
        {"at": "steady + 5s", "crash": "m3", "for": "70s", "name": "away"},
        {"at": "away + 1s", "wipe": "m3"},
        {"at": "away + 2s", "crash": "m1", "for": "5s", "how": "process", "name": "restart"},
    ]

    result = swarmsim.run(scenario(*timeline, duration="150s"), seed=1)

    restarts = [e for e in events_of(result, RaftRestarted) if e.node == "m3"]
    assert (restarts[-1].term, restarts[-1].last_index) == (0, 0)
    assert not events_of(result, ProcessPanicked)
    assert result.cluster.store("m3").index == result.cluster.store(result.cluster.leader()).index
    assert result.passed, result.verdicts


@pytest.mark.parametrize("seed", range(1, 4))
def test_a_fully_wiped_node_starts_without_crashing(seed: int) -> None:
    """A manager that lost its whole state starts outside the swarm, and the others go on (TestRaftWipedState)."""
    cluster = group(seed=seed)
    propose(cluster, "one")
    stop(cluster, "m3")
    for machine in ("raft", "node", "agent"):
        cluster.hosts["m3"].disk.wipe(machine)
    cluster.nodes["m3"].forget_join()
    run_for(cluster, 5)
    start(cluster, "m3")
    run_for(cluster, 10)

    assert cluster.hosts["m3"].up
    assert list(cluster.hosts["m3"].drivers) == ["node"]
    assert propose(cluster, "two") == ""


def test_a_wiped_member_without_peers_starts_its_own_swarm() -> None:
    """The member has no log and no address to join, and drops messages for its old Raft id (TestRaftWipedState)."""
    cluster = group()
    propose(cluster, "one")
    stop(cluster, "m3")
    cluster.hosts["m3"].disk.wipe("raft")
    identity: Identity = cluster.hosts["m3"].disk.read("node")["identity"]
    cluster.hosts["m3"].disk.store("node", {"identity": identity._replace(managers=("m3",))})
    run_for(cluster, 5)
    start(cluster, "m3")
    run_for(cluster, 10)

    raft = member(cluster, "m3")
    assert cluster.hosts["m3"].up
    assert raft.id != 3
    assert raft.is_leader
    assert services(cluster, "m3") == []
    assert propose(cluster, "two", via="m1") == ""
    assert services(cluster, "m2") == ["one", "two"]


def test_a_fully_wiped_host_joins_as_a_new_node_and_member() -> None:
    """The old member stays unreachable until it is demoted and removed."""
    timeline = [
        {"at": "steady + 5s", "wipe": "m3", "what": "swarm"},
        {"at": "wipe + 1s", "crash": "m3", "for": "10s"},
        {"at": "crash.end + 5s", "join": "m3", "as": "manager"},
        {"at": "join.end + 30s", "demote": "m3"},
        {"at": "demote.end + 10s", "remove_node": "m3"},
    ]

    result = swarmsim.run(scenario(*timeline, duration="120s"), seed=1)

    cluster = result.cluster
    assert result.passed, result.verdicts
    assert events_of(result, DiskWiped) == [DiskWiped("m3", ("raft", "node", "agent"))]
    assert cluster.nodes["m3"].identity is not None
    assert cluster.nodes["m3"].identity.node_id == "m3~2"
    assert sorted(member(cluster, "m1").group.node_ids()) == ["m1", "m2", "m3~2"]
    assert services(cluster, "m3") == ["web"]


def test_a_host_that_is_in_a_swarm_cannot_join_one() -> None:
    refused = {
        "at": "steady + 1s",
        "join": "m3",
        "as": "manager",
        "refused": "already part of a swarm",
        "name": "early",
    }

    result = swarmsim.run(scenario(refused, {"at": "early + 5s", "wipe": "m3", "what": "swarm"}), seed=1)

    assert result.as_if_tested().passed, result.verdicts


def test_a_running_manager_does_not_notice_that_its_log_was_deleted() -> None:
    """The manager keeps writing to the unlinked files until its next start."""
    wipe = {"at": "steady + 5s", "wipe": "m3"}
    more = {"at": "wipe + 1s", "scale": "web", "replicas": 6}

    result = swarmsim.run(scenario(wipe, more), seed=1)

    assert result.as_if_tested().passed, result.verdicts
    assert not result.cluster.hosts["m3"].disk.peek("raft")
    assert not events_of(result, ProcessPanicked)


@pytest.mark.slow
def test_each_term_has_one_leader_even_after_a_wipe() -> None:
    """A wiped member forgets its vote and may vote twice in a term. The checks stay active."""
    timeline = [
        {"at": "steady + 5s", "crash": "m3", "for": "20s", "name": "away"},
        {"at": "away + 1s", "wipe": "m3"},
        {"at": "away + 2s", "crash": "m1", "for": "5s", "how": "process", "name": "restart"},
        {"at": "away + 60s", "crash": "leader", "for": "30s", "name": "later"},
    ]

    for seed in range(1, 6):
        result = swarmsim.run(scenario(*timeline, duration="180s"), seed=seed)
        terms = [e.term for e in events_of(result, BecameLeader)]
        assert len(terms) == len(set(terms))


def test_a_raft_only_server_also_refuses_a_damaged_log() -> None:
    """With `only: raft`, there is no engine to restart the server."""
    raft_only = swarmsim.Scenario(
        cluster={"managers": 3, "only": "raft"},
        timeline=[{"at": "5s", "corrupt": "m2"}, {"at": "6s", "crash": "m2", "for": "5s"}],
        expect=[{"leader": "m1"}],
        duration="60s",
    )

    result = swarmsim.run(raft_only, seed=1)

    assert [e.why for e in events_of(result, ManagerStopped)] == [
        f"manager stopped: can't initialize raft node: {REASONS['log']}"
    ]
    assert "raft" not in result.cluster.hosts["m2"].drivers
    assert result.passed, result.verdicts


def test_undamaged_managers_keep_equal_stores() -> None:
    """A member that panics or fails to start does not affect the others."""
    result = swarmsim.run(scenario(CORRUPTED, RESTART, {"at": "crash.end + 5s", "scale": "web", "replicas": 6}), seed=4)

    stores = [result.cluster.store(name) for name in ("m1", "m3")]
    assert stores[0].index == stores[1].index
    assert stores[0].services == stores[1].services
