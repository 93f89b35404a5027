"""SwarmKit's wrapper around Raft: a group of managers that stop and start (manager/state/raft/raft_test.go)."""

import pytest

import swarmsim
from swarmsim.api.messages import LeaveRequest
from swarmsim.errors import ApiError
from swarmsim.machine import Address, SendRequest
from swarmsim.trace.events import LeaderUnknown, VoteGranted
from swarmsim.world.cluster import Cluster, describe
from swarmsim.world.sim import rng
from tests.swarm.manager.raft_node.world import events, group, member, propose, run_for, services, start, stop


def test_three_managers_that_joined_one_after_the_other_know_each_other() -> None:
    """Each manager lists all three members and has the first one as leader (TestRaftBootstrap, TestRaftLeader)."""
    cluster = Cluster.joined(describe(3, 0))
    run_for(cluster, 3)

    members = [member(cluster, name) for name in cluster.managers]

    assert [sorted(raft.members()) for raft in members] == [["m1", "m2", "m3"]] * 3
    assert {raft.raw.leader_id for raft in members} == {member(cluster, "m1").id}


def test_a_follower_that_is_down_stays_a_member_and_does_not_block_commits() -> None:
    """The leader stays, and a new service reaches both managers that are up (TestRaftFollowerDown)."""
    cluster = group()
    stop(cluster, "m3")

    error = propose(cluster, "web")

    assert (error, cluster.leader()) == ("", "m1")
    assert (services(cluster, "m1"), services(cluster, "m2")) == (["web"], ["web"])
    assert len(member(cluster, "m1").members()) == 3


def test_a_committed_entry_reaches_every_member() -> None:
    """SwarmKit TestRaftLogReplication."""
    cluster = group()

    assert propose(cluster, "web") == ""
    assert [services(cluster, name) for name in cluster.managers] == [["web"]] * 3


def test_without_a_quorum_nothing_is_committed() -> None:
    """Only two of five managers are up, so a proposal fails and neither store has it (TestRaftQuorumFailure)."""
    cluster = group(5)
    stop(cluster, "m3", "m4", "m5")

    error = propose(cluster, "web", wait=25)

    assert error != ""
    assert (services(cluster, "m1"), services(cluster, "m2")) == ([], [])


def test_a_restored_quorum_elects_a_leader() -> None:
    """Three of five managers are up again, and a proposal reaches all three (TestRaftQuorumRecovery)."""
    cluster = group(5)
    stop(cluster, "m1", "m2", "m3")
    run_for(cluster, 5)
    start(cluster, "m3")
    run_for(cluster, 45)

    error = propose(cluster, "web")

    assert error == ""
    assert [services(cluster, name) for name in ("m3", "m4", "m5")] == [["web"]] * 3


@pytest.mark.parametrize("apart", [0, 1])
@pytest.mark.parametrize("how", ["process", "power"])
def test_restarting_all_managers_loses_no_data(apart: int, how: str) -> None:
    """Managers start 0 or 1 tick apart (TestRaftRestartClusterSimultaneously, TestRaftRestartClusterStaggered)."""
    cluster = group()
    propose(cluster, "one")
    for name in cluster.managers:
        stop(cluster, name, how=how)
        run_for(cluster, apart)
    run_for(cluster, 5)
    for name in cluster.managers:
        start(cluster, name)
        run_for(cluster, apart)
    run_for(cluster, 60)

    error = propose(cluster, "two")

    assert error == ""
    assert [services(cluster, name) for name in cluster.managers] == [["one", "two"]] * 3


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 6))
def test_random_kills_lose_nothing_that_was_acknowledged(seed: int) -> None:
    """All stores end up equal and hold every acknowledged service (TestStress, here also with power cuts)."""
    cluster = group(5, seed=seed)
    random_source = rng.stream(seed, "stress")
    acknowledged, proposed = [], []
    for i in range(40):
        up = [name for name in cluster.managers if cluster.hosts[name].up]
        down = [name for name in cluster.managers if not cluster.hosts[name].up]
        if len(up) < 3:
            start(cluster, random_source.choice(down))
        elif random_source.random() < 0.5:
            how = random_source.choice(("process", "power"))
            cluster.hosts[random_source.choice(up)].crash(how, 0, random_source if how == "power" else None)
        elif down:
            start(cluster, random_source.choice(down))
        run_for(cluster, random_source.choice((0.002, 1, 20)))
        if cluster.leader() is not None:
            proposed.append(f"s{i}")
            if propose(cluster, f"s{i}", wait=random_source.choice((0.004, 1))) == "":
                acknowledged.append(f"s{i}")
    start(cluster, *(name for name in cluster.managers if not cluster.hosts[name].up))
    run_for(cluster, 60)

    stored = [services(cluster, name) for name in cluster.managers]

    assert stored == [stored[0]] * 5
    assert set(acknowledged) <= set(stored[0]) <= set(proposed)
    assert len(acknowledged) > 5


def test_changes_beyond_the_end_of_the_log_are_an_error() -> None:
    """SwarmKit manager/state/raft/raft.go, `ChangesBetween`."""
    cluster = group(1)
    last = cluster.store("m1").index

    assert member(cluster, "m1").changes_between(last, last) == []
    with pytest.raises(ApiError, match="last version is out of bounds"):
        member(cluster, "m1").changes_between(last, last + 1)


def test_a_member_ignores_messages_for_another_raft_id_on_its_host() -> None:
    """raft.go `ProcessRaftMessage`: a message to another Raft id is dropped."""
    cluster = group()
    raft = member(cluster, "m3")
    raft.id = 99  # as if the member had lost its data and rejoined
    before = raft.raw.log.last_index

    propose(cluster, "web")

    assert raft.raw.log.last_index == before
    assert services(cluster, "m2") == ["web"]


def test_a_leader_leaves_on_request_and_the_others_elect_a_new_one() -> None:
    """The two members that are left elect a leader and accept proposals (TestRaftLeaderLeave)."""
    cluster = group()
    answers: list[object] = []

    def client() -> object:
        host = cluster.hosts["m2"]
        call = SendRequest(Address("m1", "membership"), LeaveRequest("m1"), 25_000_000)
        answers.append((yield host.drivers["agent"].request(call)))

    cluster.env.process(client())
    run_for(cluster, 15)  # after 16 s m1, which still has a manager's certificate, asks to rejoin

    assert answers == [None]
    assert cluster.leader() in ("m2", "m3")
    assert [sorted(member(cluster, name).members()) for name in ("m2", "m3")] == [["m2", "m3"]] * 2
    assert propose(cluster, "web", via="m2") == ""


def test_a_peer_that_never_contacted_the_new_leader_is_unreachable() -> None:
    """A peer is inactive until a message gets through, so the leader refuses a removal that would lose the quorum."""
    cluster = group(5)
    run_for(cluster, 5)
    stop(cluster, "m1", "m2", "m3", "m4", "m5", how="power")
    start(cluster, "m1", "m2", "m3")
    run_for(cluster, 60)
    leader = cluster.leader()
    assert leader is not None

    raft = member(cluster, leader)

    assert dict(raft.group.statuses()) == {"m1": True, "m2": True, "m3": True, "m4": False, "m5": False}
    assert not raft.can_remove(next(name for name in ("m1", "m2", "m3") if name != leader))
    assert raft.can_remove("m5")


def add_new_leader(cluster: Cluster) -> None:
    """Add m4 and make it the leader. The caller has cut off or stopped m3."""
    cluster.add_host("m4", cluster.spec.newcomer)
    cluster.join("m4", "manager")
    run_for(cluster, 10)
    transfer_leadership(cluster, "m4")


def transfer_leadership(cluster: Cluster, to: str) -> None:
    leader = cluster.leader()
    assert leader is not None
    raft, driver = member(cluster, leader), cluster.hosts[leader].drivers["raft"]
    driver.out.now = cluster.env.now
    raft.transfer(raft.group.find(to), driver.out)
    run_for(cluster, 3)
    assert cluster.leader() == to


def test_a_member_asks_a_peer_for_the_address_of_an_unknown_leader() -> None:
    """The member's log lacks the entry that added the leader (transport, TestSendUnknown)."""
    swarm = swarmsim.Cluster(3, 0)
    cluster = swarm.simulation.cluster
    run_for(cluster, 3)
    swarm.partition("m3", for_="20s")  # from m1 and m2 only; m4 will reach it
    add_new_leader(cluster)
    before = sorted(member(cluster, "m3").members())
    run_for(cluster, 20)

    assert before == ["m1", "m2", "m3"]
    assert sorted(member(cluster, "m3").members()) == ["m1", "m2", "m3", "m4"]


def test_a_member_that_restarts_under_an_unknown_leader_has_no_peer_to_ask() -> None:
    """A peer counts as active only if it was sent a message since the start (transport.go `longestActive`).

    The member therefore stays behind until a manager that it knows becomes the leader.
    """
    cluster = group()
    stop(cluster, "m3")
    add_new_leader(cluster)
    start(cluster, "m3")
    run_for(cluster, 60)
    behind = sorted(member(cluster, "m3").members())
    term = member(cluster, "m4").raw.current_term
    transfer_leadership(cluster, "m1")
    run_for(cluster, 5)

    assert behind == ["m1", "m2", "m3"]
    assert events(cluster, LeaderUnknown) == [LeaderUnknown("m3", term)]
    assert sorted(member(cluster, "m3").members()) == ["m1", "m2", "m3", "m4"]


def test_a_vote_for_a_candidate_that_the_voter_does_not_know_yet_counts() -> None:
    """m3 misses the entry that adds m4, gives m4 the deciding vote, and restarts."""
    raft = {"rules": "paper", "check_quorum": False, "spare": ["m4"], "election": "5s..6s", "heartbeat": "100ms"}
    timeline = [
        {"at": "10ms", "partition": "m3", "for": "1s"},
        {"at": "20ms", "change_members": "leader", "add": "m4"},
        {"at": "1s", "crash": "m1"},
        {"at": "1100ms", "campaign": "m4"},
        {"at": "1100ms", "crash": "m3", "for": "100ms", "when": {"event": "BecameLeader"}},
    ]
    cluster = {"managers": 4, "only": "raft", "raft": {**raft, "tick": "clock"}}

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, duration="10s"), seed=1)

    votes = {(r.event.node, r.event.candidate) for r in result.trace.of(VoteGranted)}
    assert votes == {("m2", "m4"), ("m3", "m4"), ("m4", "m4")}
    assert [verdict.state.name for verdict in result.verdicts if verdict.name == "raft safety"] == ["PASS"]
