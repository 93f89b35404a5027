"""PreVote: a server asks whether it would win before it starts an election (Raft thesis 9.6). Off in SwarmKit."""

import pytest

from swarmsim.swarm.raft import ConfState, HardState, Role
from swarmsim.swarm.raft.messages import Heartbeat, PreVote, PreVoteResponse, RequestVote, RequestVoteResponse
from tests.swarm.raft.network import Network, cluster, only, pump, server, ticks

F, P, C, L = Role.FOLLOWER, Role.PRE_CANDIDATE, Role.CANDIDATE, Role.LEADER


def test_pre_vote_asks_for_the_next_term_without_beginning_it() -> None:
    """A pre-candidate asks the voters of both halves about the next term, but keeps its own term and vote."""
    raft = server(conf=ConfState((1, 2), (1, 3), (4,)), log=[1, 1], hard=HardState(3, 2, 0), pre_vote=True)

    raft.campaign()
    sent = pump(raft)

    assert sent == [PreVote(1, peer, 4, 2, 1) for peer in (2, 3)]
    assert (raft.role, raft.current_term, raft.voted_for, raft.votes) == (P, 3, 2, {1: True})


def test_majority_of_pre_votes_starts_the_election() -> None:
    """After a majority of pre-votes a server raises its term and asks for real votes; none is counted yet."""
    raft = server(pre_vote=True)
    raft.campaign()
    pump(raft)

    raft.step(PreVoteResponse(2, 1, 1, True))

    assert (raft.role, raft.current_term, raft.votes) == (C, 1, {})
    assert only(pump(raft), RequestVote) == [RequestVote(1, peer, 1, 0, 0) for peer in (2, 3)]


def test_refused_pre_vote_of_the_current_term_makes_a_follower() -> None:
    """A majority of refusals makes a pre-candidate a follower again; its term and its vote stay."""
    raft = server(hard=HardState(2, 3, 0), pre_vote=True)
    raft.campaign()
    pump(raft)

    for peer in (2, 3):
        raft.step(PreVoteResponse(peer, 1, 2, False))

    assert (raft.role, raft.current_term, raft.voted_for, raft.leader_id) == (F, 2, 3, 0)


def test_refused_pre_vote_of_a_higher_term_is_followed() -> None:
    """A refusal with a higher term makes a pre-candidate a follower in that term."""
    raft = server(hard=HardState(2, 0, 0), pre_vote=True)
    raft.campaign()
    pump(raft)

    raft.step(PreVoteResponse(2, 1, 7, False))

    assert (raft.role, raft.current_term, raft.leader_id) == (F, 7, 0)


def test_pre_candidate_waits_a_whole_timeout_before_it_asks_again() -> None:
    """The election timer starts again with the campaign, so the next pre-vote comes a whole timeout later."""
    raft = server(pre_vote=True)
    ticks(raft, 10)
    first = only(pump(raft), PreVote)

    ticks(raft, 9)
    early = only(pump(raft), PreVote)
    raft.tick()

    assert (len(first), early) == (2, [])
    assert len(only(pump(raft), PreVote)) == 2


@pytest.mark.parametrize("reason", ["vote", "leader", "none"])
def test_pre_vote_of_the_current_term_is_answered_like_a_vote(reason: str) -> None:
    """A pre-vote of the current term is refused if another server has the vote or a leader is known."""
    raft = server(hard=HardState(2, 3 if reason == "vote" else 0, 0))
    if reason == "leader":
        raft.step(Heartbeat(3, 1, 2, 0))
        pump(raft)

    raft.step(PreVote(2, 1, 2, 9, 9))

    assert pump(raft) == [PreVoteResponse(1, 2, 2, reason == "none")]


def test_granting_a_pre_vote_changes_nothing() -> None:
    """A server that grants a pre-vote for the next term keeps its own term, its vote and its leader."""
    raft = server(hard=HardState(2, 3, 0), pre_vote=True)
    raft.step(Heartbeat(3, 1, 2, 0))
    pump(raft)

    raft.step(PreVote(2, 1, 3, 9, 9))

    assert pump(raft) == [PreVoteResponse(1, 2, 3, True)]
    assert (raft.current_term, raft.voted_for, raft.leader_id) == (2, 3, 3)


def test_rejoining_server_without_pre_vote_disturbs_the_leader() -> None:
    """A rejoining server cannot win, but its higher term makes the leader step down (Raft thesis 9.6)."""
    net = cluster()
    net.campaign(1)
    net.isolate(3)
    net.propose(1)
    net.campaign(3)
    net.heal()

    net.campaign(3)

    assert net.roles() == [F, F, F]
    assert [raft.current_term for raft in net.servers.values()] == [3, 3, 3]


def test_late_heartbeat_to_a_pre_candidate_does_not_depose_the_leader() -> None:
    """A pre-candidate follows its leader again after a heartbeat, because PreVote has not raised its term."""
    net = cluster(check_quorum=True, pre_vote=True)
    net.campaign(1)
    net.campaign(2)
    net.campaign(1)
    net.isolate(3)
    net.propose(1)
    net.heal()
    term = net[1].current_term
    net.campaign(3)
    before = (net.roles(), net[3].current_term)

    net.beat(1)

    assert before == ([L, F, P], term)
    assert net.roles() == [L, F, F]
    assert net[3].leader_id == 1
    assert [raft.current_term for raft in net.servers.values()] == [term] * 3


def test_pre_candidate_grants_pre_votes_because_it_knows_no_leader() -> None:
    """A server with a recent message from the leader ignores a pre-vote, but a pre-candidate grants it."""
    net = cluster(check_quorum=True, pre_vote=True)
    net.campaign(1)
    net.isolate(1)
    net.campaign(3)
    alone = net[3].role

    net.campaign(2)

    assert alone is P
    assert net.roles()[1:] == [L, F]
    assert net[2].current_term == net[3].current_term == 2


def test_refused_pre_vote_updates_a_server_of_a_lower_term() -> None:
    """A pre-candidate of an old term learns the present term from a refusal, and can then vote for another server."""
    servers = [server(1, hard=HardState(3, 2, 0), pre_vote=True), server(2, hard=HardState(3, 2, 0), pre_vote=True)]
    net = Network(*servers, server(3, hard=HardState(1, 0, 0), pre_vote=True))
    net.isolate(2)

    net.campaign(3)
    refused = (net[3].role, net[3].current_term)
    net.campaign(1)

    assert refused == (F, 3)
    assert (net[1].role, net[3].role) == (L, F)
    assert net[1].current_term == net[3].current_term == 4


def test_vote_answers_do_not_count_for_a_pre_candidate() -> None:
    """A pre-candidate counts only answers to pre-votes, not answers to real vote requests."""
    raft = server(hard=HardState(1, 0, 0), pre_vote=True)
    raft.campaign()
    pump(raft)

    raft.step(RequestVoteResponse(2, 1, 1, True))
    raft.step(RequestVoteResponse(3, 1, 1, True))

    assert (raft.role, raft.votes) == (P, {1: True})
