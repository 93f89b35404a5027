"""Leadership transfer (Raft thesis 3.10)."""

import pytest

from swarmsim.swarm.raft import ConfChange, ConfChangeType, ConfState, HardState, ProposalDropped, RawNode, Role
from swarmsim.swarm.raft.messages import (
    AppendEntries,
    AppendEntriesResponse,
    PreVote,
    RequestVote,
    TimeoutNow,
    TransferLeader,
)
from tests.swarm.raft.network import ack, ask_vote, cluster, grant, leader, only, pump, server, ticks

F, C, L = Role.FOLLOWER, Role.CANDIDATE, Role.LEADER


def behind() -> RawNode:
    """Return a leader with an empty outbox and a pending transfer to peer 2, which lacks the last entry."""
    raft = leader(peers_match=True)
    raft.propose(b"x", 1)
    pump(raft)
    raft.transfer_leader(2)
    pump(raft)
    return raft


@pytest.mark.parametrize("check_quorum", [False, True])
def test_leadership_goes_to_an_up_to_date_follower_and_back(check_quorum: bool) -> None:
    """A transfer also works with CheckQuorum, although followers then ignore other candidates (Raft thesis 3.10)."""
    net = cluster(check_quorum=check_quorum)
    net.campaign(1)

    net[1].transfer_leader(2)
    net.settle()
    there = net.roles()
    net[2].transfer_leader(1)
    net.settle()

    assert there == [F, L, F]
    assert net.roles() == [L, F, F]
    assert net[1].current_term == 3


def test_up_to_date_target_gets_timeout_now_immediately() -> None:
    """If the target has the whole log, the leader tells it to campaign at once."""
    raft = leader(peers_match=True)

    raft.transfer_leader(2)

    assert pump(raft) == [TimeoutNow(1, 2, 1)]
    assert (raft.role, raft.lead_transferee) == (L, 2)


def test_follower_forwards_a_transfer_request() -> None:
    """A transfer can be requested at any server; a follower forwards the request to the leader."""
    net = cluster()
    net.campaign(1)

    net[3].transfer_leader(2)
    net.settle()

    assert net.roles() == [F, L, F]


def test_transfer_request_without_a_successor_names_the_follower_that_forwards_it() -> None:
    """etcd's `send` fills in a missing sender, and the sender of this message is the successor."""
    raft = server(hard=HardState(1, 0, 0))
    raft.leader_id = 3

    raft.transfer_leader(0)

    assert pump(raft) == [TransferLeader(1, 3, 1)]


def test_forwarded_transfer_request_is_forwarded_again() -> None:
    """A request that another follower has forwarded already is forwarded again, where etcd would panic."""
    raft = server(hard=HardState(1, 0, 0))
    raft.leader_id = 3

    raft.transfer_leader(2)
    raft.step(TransferLeader(2, 1, 1))

    assert pump(raft) == [TransferLeader(2, 3, 1)] * 2


@pytest.mark.parametrize("role", [F, C])
def test_transfer_request_is_lost_without_a_leader(role: Role) -> None:
    """A follower without a leader and a candidate drop the request."""
    raft = server()
    if role is C:
        raft.campaign()
    pump(raft)

    raft.transfer_leader(2)

    assert pump(raft) == []


def test_target_that_is_behind_is_brought_up_to_date_first() -> None:
    """The leader tells the target to campaign when it has acknowledged the last entry."""
    raft = behind()

    early = only(pump(raft), TimeoutNow)
    ack(raft, 3, 2)
    other = only(pump(raft), TimeoutNow)
    ack(raft, 2, 2)

    assert (early, other) == ([], [])
    assert only(pump(raft), TimeoutNow) == [TimeoutNow(1, 2, 1)]


def test_target_in_need_of_entries_is_sent_some_at_once() -> None:
    """The leader writes to the target at once, with an empty message if all entries are on their way."""
    raft = leader(peers_match=True)
    raft.propose(b"x", 1)
    pump(raft)

    raft.transfer_leader(2)

    assert pump(raft) == [AppendEntries(1, 2, 1, 2, 1, (), 1)]


def test_transfer_waits_for_a_snapshot() -> None:
    """The target was cut off while the log was compacted, so it needs a snapshot before it can lead."""
    net = cluster()
    net.campaign(1)
    net.isolate(3)
    for _ in range(3):
        net.propose(1)
    net[1].create_snapshot(4, net[1].conf, b"state")
    net[1].compact(4)
    net.heal()

    net[1].transfer_leader(3)
    net.beat(1)

    assert net.roles() == [F, F, L]
    assert net[3].log.first_index == 5


@pytest.mark.parametrize("target", [1, 9])
def test_transfer_to_itself_or_to_a_non_member_does_nothing(target: int) -> None:
    """The request is ignored: no message is sent, no transfer is pending, and the timer goes on."""
    raft = leader(peers_match=True)
    ticks(raft, 3)
    pump(raft)

    raft.transfer_leader(target)

    assert pump(raft) == []
    assert (raft.lead_transferee, raft.election_elapsed) == (0, 3)


def test_learner_cannot_be_the_target() -> None:
    """A learner cannot lead, so the leader ignores the request."""
    raft = server(conf=ConfState((1, 2), (), (3,)))
    raft.campaign()
    pump(raft)
    grant(raft, 2)
    ack(raft, 3, 1)
    pump(raft)

    raft.transfer_leader(3)

    assert (raft.lead_transferee, pump(raft)) == (0, [])


def test_transfer_is_given_up_after_an_election_timeout() -> None:
    """The timeout is counted from the request, regardless of the leader's timer."""
    raft = leader(peers_match=True)
    ticks(raft, 9)
    raft.transfer_leader(2)

    ticks(raft, 9)
    pending = raft.lead_transferee
    raft.tick()

    assert (pending, raft.lead_transferee, raft.role) == (2, 0, L)
    raft.propose(b"x", 1)


def test_asking_again_for_the_same_target_does_not_restart_the_clock() -> None:
    """The second request is ignored, so the transfer ends one election timeout after the first."""
    raft = behind()
    ticks(raft, 9)
    pump(raft)

    raft.transfer_leader(2)
    raft.tick()

    assert raft.lead_transferee == 0
    assert only(pump(raft), TimeoutNow) == []


def test_another_target_takes_the_place_of_the_first() -> None:
    net = cluster()
    net.campaign(1)
    net.isolate(3)
    net.propose(1)
    net[1].transfer_leader(3)
    net.settle()
    first = net[1].lead_transferee

    net[1].transfer_leader(2)
    net.settle()

    assert first == 3
    assert (net[2].role, net[1].role) == (L, F)


def test_transfer_to_itself_gives_up_a_pending_one() -> None:
    """A request for a transfer to the leader itself ends the pending one, and proposals are accepted again."""
    raft = behind()

    raft.transfer_leader(1)

    assert raft.lead_transferee == 0
    raft.propose(b"y", 1)


def test_proposals_are_dropped_while_a_transfer_is_pending() -> None:
    """The leader accepts neither commands nor membership changes until the transfer ends (Raft thesis 3.10)."""
    raft = behind()

    with pytest.raises(ProposalDropped):
        raft.propose(b"y", 1)
    with pytest.raises(ProposalDropped):
        raft.propose_conf_change(ConfChange(ConfChangeType.ADD_NODE, 4))

    assert raft.log.last_index == 2


def test_transfer_ends_when_the_leader_is_deposed() -> None:
    """A vote request with a higher term makes the leader a follower and ends the transfer."""
    raft = behind()

    ask_vote(raft, 3, 2)

    assert (raft.role, raft.current_term, raft.lead_transferee) == (F, 2, 0)


def test_deposed_leader_accepts_proposals_when_elected_again() -> None:
    """A transfer that was pending in an earlier term does not stop proposals."""
    raft = behind()
    raft.step(AppendEntries(2, 1, 2, 1, 1, (), 0))
    raft.campaign()
    pump(raft)
    grant(raft, 3)
    pump(raft)

    raft.propose(b"y", 1)

    assert raft.role is L


@pytest.mark.parametrize("kind", [ConfChangeType.REMOVE_NODE, ConfChangeType.ADD_LEARNER_NODE])
def test_transfer_ends_when_the_target_is_no_longer_a_voter(kind: ConfChangeType) -> None:
    """The transfer ends when the target is removed or becomes a learner, not when another member changes."""
    raft = behind()

    raft.apply_conf_change(ConfChange(ConfChangeType.ADD_NODE, 4))
    other = raft.lead_transferee
    raft.apply_conf_change(ConfChange(kind, 2))

    assert (other, raft.lead_transferee) == (2, 0)


def test_target_that_still_votes_in_the_outgoing_half_stays_target() -> None:
    """In a joint configuration the transfer ends only when the target is a voter in neither half."""
    raft = behind()

    raft.install_configuration(*joint_without_two(raft))
    raft._lead_configuration()

    assert raft.lead_transferee == 2


def joint_without_two(raft: RawNode) -> tuple[ConfState, dict]:  # type: ignore[type-arg]
    return ConfState((1, 3), (1, 2, 3)), raft.progress


# -- the target --
@pytest.mark.parametrize("pre_vote", [False, True])
def test_target_campaigns_at_once_and_its_requests_are_marked(pre_vote: bool) -> None:
    """The target asks without a pre-vote, and its requests are marked so that voters do not ignore them."""
    raft = server(hard=HardState(1, 0, 0), pre_vote=pre_vote)

    raft.step(TimeoutNow(2, 1, 1))

    sent = pump(raft)
    assert only(sent, PreVote) == []
    assert sent == [RequestVote(1, peer, 2, 0, 0, True) for peer in (2, 3)]
    assert (raft.role, raft.current_term) == (C, 2)


def test_ordinary_campaign_is_not_marked_as_a_transfer() -> None:
    """Voters always answer marked requests, so only the target of a transfer may mark them (Raft thesis 3.10)."""
    raft = server()

    raft.campaign()

    assert [m.transfer for m in only(pump(raft), RequestVote)] == [False, False]


@pytest.mark.parametrize("conf", [ConfState((2, 3), (), (1,)), ConfState((2, 3))])
def test_learner_or_non_member_ignores_timeout_now(conf: ConfState) -> None:
    """A server that is not a voter ignores the call to campaign."""
    raft = server(hard=HardState(1, 0, 0), conf=conf)

    raft.step(TimeoutNow(2, 1, 1))

    assert (raft.role, pump(raft)) == (F, [])


@pytest.mark.parametrize("role", [C, L])
def test_candidate_and_leader_ignore_timeout_now(role: Role) -> None:
    """Only a follower campaigns on TimeoutNow."""
    raft = server() if role is C else leader()
    raft.campaign()
    pump(raft)

    raft.step(TimeoutNow(2, 1, 1))

    assert (raft.role, raft.current_term) == (role, 1)
    assert only(pump(raft), RequestVote) == []


def test_old_acknowledgment_does_not_complete_the_transfer() -> None:
    """Only an acknowledgment of the last entry completes the transfer."""
    raft = behind()

    raft.step(AppendEntriesResponse(2, 1, 1, 1))

    assert only(pump(raft), TimeoutNow) == []


def test_successor_that_has_only_partly_caught_up_is_not_told_to_campaign() -> None:
    raft = leader(peers_match=True)
    raft.propose(b"x")
    raft.propose(b"y")
    raft.transfer_leader(2)

    ack(raft, 2, 2)
    assert not only(pump(raft), TimeoutNow)
    ack(raft, 2, 3)
    assert only(pump(raft), TimeoutNow) == [TimeoutNow(1, 2, 1)]
