"""Connections, certificates and Raft membership while nodes are promoted, demoted, replaced or down."""

from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import NodeRole, NodeState
from swarmsim.trace.events import (
    BecameCandidate,
    BecameLeader,
    HostStarted,
    ManagerStopped,
    MembershipChanged,
    NodeRegistered,
    RaftRestarted,
    RoleTaken,
    SessionFailed,
    SnapshotInstalled,
    StepAnswered,
    VoteGranted,
)

SECOND = 1_000_000
SEEDS = range(1, 5)
WEB: dict[str, Any] = {"image": "nginx", "x-sim": {"pull": "0s", "start": "100ms"}}


def run(
    *timeline: dict[str, Any], seed: int = 1, managers: int = 3, workers: int = 2, duration: str = "200s", **more: Any
) -> swarmsim.Result:
    cluster = {"managers": managers, "workers": workers}
    return swarmsim.run(
        swarmsim.Scenario(cluster=cluster, timeline=list(timeline), duration=duration, **more), seed=seed
    )


def members(result: swarmsim.Result) -> set[str]:
    leader = result.cluster.leader()
    assert leader is not None
    raft = result.cluster.nodes[leader].raft
    assert raft is not None
    return set(raft.members())


def refusal(result: swarmsim.Result, entry: str) -> str:
    return next(r.event.error for r in result.trace.of(StepAnswered) if r.event.entry == entry)


# ---- connections end with the manager ------------------------------------------------------------------------
@pytest.mark.parametrize("seed", SEEDS)
def test_workers_of_a_demoted_manager_register_with_another_one(seed: int) -> None:
    """A manager's servers stop with it, and every stream ends with them (SwarmKit manager/manager.go `Stop`)."""
    result = run(
        {"at": "10s", "demote": "m3"},
        {"at": "60s", "create": "web"},
        seed=seed,
        workers=6,
        services={"web": {**WEB, "deploy": {"mode": "global"}}},
        expect=[{"service": "web", "running": 9, "within": "5s", "after": "create"}],
    )

    assert result.passed, result.verdicts
    lost = [r.event for r in result.trace.of(SessionFailed)]
    assert lost
    assert {(e.manager, e.why) for e in lost} == {("m3", "connection reset")}


# ---- certificates ----------------------------------------------------------------------------------------------
@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_worker_can_replace_a_dead_manager(seed: int) -> None:
    """The worker polls for its certificate at the manager that took the request, not at the first known manager."""
    result = run({"at": "1s", "crash": "m1"}, {"at": "60s", "promote": "w1"}, seed=seed)

    taken = [(r.at, r.event.node, r.event.role) for r in result.trace.of(RoleTaken)]
    assert [change[1:] for change in taken] == [("w1", NodeRole.MANAGER)]
    assert taken[0][0] < 120 * SECOND
    assert "w1" in members(result)
    assert result.passed, result.verdicts


# ---- the Raft group is for managers --------------------------------------------------------------------------
@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_node_that_was_demoted_never_votes_or_leads_again(seed: int) -> None:
    """The manager stops when the role changes, even if the node was partitioned during its demotion (node.go)."""
    result = run(
        {"at": "1s", "demote": "m5"},
        {"at": "1030ms", "partition": "m5", "for": "20s"},  # after 32 s it would be `demoted-manager-rejoins`
        {"at": "120s", "crash": "m1"},
        {"at": "160s", "crash": "m2"},
        seed=seed,
        managers=5,
        workers=1,
        duration="300s",
    )

    assert result.cluster.leader() is None
    assert not result.cluster.nodes["m5"].runs_raft
    for kind in (VoteGranted, BecameCandidate, BecameLeader):
        assert "m5" not in {r.event.node for r in result.trace.of(kind) if r.at > 2 * SECOND}
    last = list(result.trace.of(MembershipChanged))[-1].event
    assert "m5" not in last.members


@pytest.mark.parametrize("seed", SEEDS)
def test_a_manager_is_replaced_by_another(seed: int) -> None:
    """A snapshot is sent with the current members, so a new member may see later members at old indices."""
    result = run({"at": "5s", "promote": "w1"}, {"at": "5600ms", "demote": "m3"}, seed=seed)

    assert result.passed, result.verdicts
    assert members(result) == {"m1", "m2", "w1"}


@pytest.mark.slow
def test_a_vote_for_a_manager_that_joined_later_survives_a_crash() -> None:
    """The candidate's name is in the recovered log, but not in the snapshot before it."""
    votes = []
    for seed in range(1, 13):
        result = run(
            {"at": "1s", "promote": "w1"},
            {"at": "10s", "crash": "m1", "for": "20s"},
            {"at": "40s", "crash": "m2", "for": "3s", "how": "process"},
            seed=seed,
            workers=1,
            duration="100s",
        )
        assert result.passed, result.verdicts
        votes += [r.event.voted_for for r in result.trace.of(RaftRestarted) if r.event.node == "m2" and r.at]

    assert "w1" in votes
    assert "" not in votes


# ---- a member that loses power before it has a log -----------------------------------------------------------
def test_promoted_node_that_restarts_with_an_empty_log_breaks_the_quorum() -> None:
    """The node is a member, but cannot answer a leader whose address it never saved (raft.go `JoinAndStart`)."""
    stuck = 0
    for seed in range(1, 9):
        result = run({"at": "5s", "promote": "w1"}, {"at": "5700ms", "crash": "w1", "for": "5s"}, seed=seed, managers=1)
        back = next(r.event for r in result.trace.of(RaftRestarted) if r.event.node == "w1" and r.at > 10 * SECOND)
        empty = back.last_index == 0
        assert empty == (result.cluster.leader() is None)
        assert result.passed is not empty
        stuck += empty

    assert stuck


@pytest.mark.parametrize("seed", SEEDS)
def test_host_resumes_joining_after_a_power_loss(seed: int) -> None:
    """The engine remembers that a join is in progress, so the node asks to join again although it has a log."""
    result = run(
        {"at": "5s", "join": "n1", "as": "manager"},
        {"at": "5020ms", "crash": "n1", "for": "5s"},
        seed=seed,
        managers=1,
        expect=[{"node": "n1", "state": "ready"}],
    )

    assert members(result) == {"m1", "n1"}
    assert result.cluster.store().nodes["n1"].status.state is NodeState.READY


# ---- failed joins ----
def test_manager_join_fails_if_the_leader_cannot_dial_back() -> None:
    """The leader tries for 5 s. The join then fails with the leader's error, and is not retried in the background."""
    result = run(
        {"at": "5s", "partition": "w2", "peers": "m1", "for": "60s"},
        {"at": "4s", "leave": "w2"},
        {"at": "6s", "join": "w2", "as": "manager", "via": "m2"},
        expect=[{"convergence": "waived"}],
    )

    assert refusal(result, "join").startswith(
        "Error response from daemon: manager stopped: can't initialize raft node: rpc error: code = DeadlineExceeded "
        "desc = could not connect to prospective new cluster member using its advertised address: "
    )
    answered_at = next(r.at for r in result.trace.of(StepAnswered) if r.event.entry == "join")
    assert 11 * SECOND <= answered_at <= 11.2 * SECOND
    assert members(result) == {"m1", "m2", "m3"}
    assert not result.cluster.nodes["w2"].in_swarm


def test_host_cannot_join_through_a_demoted_manager() -> None:
    result = run({"at": "5s", "demote": "m1"}, {"at": "60s", "join": "n1", "via": "m1"})

    assert "connection refused" in refusal(result, "join")
    assert not result.cluster.nodes["n1"].in_swarm


def test_a_worker_that_is_promoted_and_cannot_be_dialled_back_loses_its_agent_too() -> None:
    """The node stops with its manager, and is restarted with growing delays (moby noderunner.go)."""
    result = run(
        {"at": "5s", "partition": "w1", "peers": "m1", "for": "100s"},
        {"at": "6s", "promote": "w1"},
    )

    stops = [r for r in result.trace.of(ManagerStopped) if r.event.node == "w1"]
    assert len(stops) > 2
    assert all(r.event.with_node for r in stops)
    assert result.cluster.store().nodes["w1"].status.state is NodeState.READY  # the partition has ended
    assert "w1" in members(result)


# ---- hosts that join later ----
def test_random_manager_is_chosen_among_current_managers() -> None:
    result = run({"at": "1s", "crash": "one of followers", "for": "5s"}, {"at": "20s", "join": "n1", "as": "manager"})

    assert {r.event.node for r in result.trace.of(HostStarted)} < {"m2", "m3"}
    assert result.passed, result.verdicts


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_leader_may_die_while_a_host_joins_again(seed: int) -> None:
    """The host of the new node is unknown until the node has registered."""
    result = run(
        {"at": "1s", "leave": "w1"},
        {"at": "10s", "join": "w1", "via": "m2"},
        {"at": "10008ms", "crash": "m1"},
        seed=seed,
        workers=1,
        expect=[{"convergence": "waived"}],
    )

    assert result.cluster.leader() in ("m2", "m3")


def test_new_manager_knows_all_members_after_catching_up() -> None:
    result = run({"at": "5s", "promote": "w1"})

    assert list(result.trace.of(SnapshotInstalled))
    raft = result.cluster.nodes["w1"].raft
    assert raft is not None
    assert set(raft.members()) == members(result) == {"m1", "m2", "m3", "w1"}


@pytest.mark.slow
def test_demoted_leader_registers_immediately_or_after_its_manager_stops() -> None:
    """Real engines had a worker's certificate after 0.5 to 0.8 s, and registered after 0.4 to 3.6 s or 5.4 to 19 s."""
    took = []
    for seed in range(1, 16):
        result = run({"at": "1s", "demote": "m1"}, seed=seed, duration="25s")
        took.append([r.at for r in result.trace.of(NodeRegistered) if r.event.node == "m1"][-1] / SECOND - 1)
        assert seconds_until_it_is_a_worker(result, 1) < 1

    assert min(took) < 1
    assert 5 < max(took) < 20
    assert not [seconds for seconds in took if 2 < seconds < 5]


def seconds_until_it_is_a_worker(result: swarmsim.Result, demoted: int) -> float:
    return [r.at for r in result.trace.of(RoleTaken) if r.event.role is NodeRole.WORKER][-1] / SECOND - demoted


@pytest.mark.slow
@pytest.mark.parametrize("node", ["m2", "w1"])
def test_the_first_renewal_of_a_demoted_follower_comes_before_its_role_has_changed(node: str) -> None:
    """Its session is with another manager, and a promotion leaves it open. Real engines retried after 0.7 to 9.9 s."""
    timeline = [{"at": "1s", "promote": "w1"}, {"at": "5s", "demote": node}]
    results = [run(*timeline, seed=seed, duration="30s") for seed in range(1, 9)]

    took = [seconds_until_it_is_a_worker(result, 5) for result in results]
    assert 0.5 < min(took) < 5 < max(took) < 10.6
    assert not [r for result in results for r in result.trace.of(NodeRegistered) if r.event.node == node]


def test_a_follower_that_uses_its_local_socket_gets_its_certificate_with_the_first_renewal() -> None:
    """The change of leader moves its session there. When its manager stops it registers again, which sets its role."""
    result = run({"at": "1s", "crash": "m1"}, {"at": "60s", "demote": "one of followers"}, managers=5, duration="75s")

    assert seconds_until_it_is_a_worker(result, 60) < 1


def demote_after_crash(at: str, seed: int) -> swarmsim.Result:
    timeline = {"at": "10s", "crash": "m3"}, {"at": at, "demote": "m1"}
    return run(*timeline, seed=seed, workers=0, duration="60s")


@pytest.mark.slow
def test_demoting_the_leader_just_after_a_follower_lost_power_usually_loses_the_quorum() -> None:
    """As in four of four real runs, m2 takes over and removes m1 before its first message to m3 has timed out."""
    leaders = [demote_after_crash("10200ms", seed).cluster.leader() for seed in range(1, 31)]

    assert set(leaders) == {None, "m1"}  # m1 stays if it tries to hand over to m3
    assert leaders.count(None) >= 22


def test_the_leader_is_not_demoted_once_it_has_noticed_that_a_follower_lost_power() -> None:
    result = demote_after_crash("15s", seed=1)

    assert "loss of quorum" in refusal(result, "demote")
    assert members(result) == {"m1", "m2", "m3"}


def test_a_new_leader_can_remove_a_manager_before_it_notices_one_that_has_long_been_off() -> None:
    """m1 blocks the second demotion. Its successor has never sent anything to m4, and that is no violation."""
    timeline = [{"at": "10s", "crash": "m4"}, {"at": "40s", "demote": "m3"}, {"at": "40s", "demote": "m1"}]
    timeline += [{"at": "60s", "crash": "m1", "how": "process", "for": "1s"}]
    results = (run(*timeline, seed=seed, managers=4, workers=0, checks="invariants") for seed in range(1, 11))

    assert next(result for result in results if result.cluster.leader() is None).passed
