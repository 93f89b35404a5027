"""Proposals, and when they are refused (Raft paper, section 5.1)."""

import pytest

from swarmsim.swarm.raft import ConfChange, ConfChangeType, Entry, EntryType, HardState, ProposalDropped, RawNode, Role
from swarmsim.swarm.raft.messages import AppendEntries, Heartbeat, Propose
from tests.swarm.raft.network import ack, leader, only, pump, server, terms


def follower(**options: object) -> RawNode:
    """Return a follower of server 2."""
    raft = server(hard=HardState(1, 0, 0), **options)
    raft.step(Heartbeat(2, 1, 1, 0))
    pump(raft)
    return raft


def test_follower_forwards_a_proposal() -> None:
    """The forwarded message has no term, and names the server where the proposal was made (Raft paper, section 5.1)."""
    raft = follower()

    raft.propose(b"x", 1)
    raft.step(Propose(3, 1, 0, (Entry(data=b"y", size=1),)))

    assert pump(raft) == [
        Propose(1, 2, 0, (Entry(data=b"x", size=1),)),
        Propose(3, 2, 0, (Entry(data=b"y", size=1),)),
    ]


def test_follower_forwards_a_membership_change() -> None:
    """The forwarded message names the follower as the server where the change was proposed."""
    raft = follower()
    change = ConfChange(ConfChangeType.ADD_NODE, 4)

    raft.propose_conf_change(change, 6)

    assert pump(raft) == [Propose(1, 2, 0, (Entry(0, 0, EntryType.CONF_CHANGE, change, 6),))]


def test_follower_refuses_proposals_if_forwarding_is_off() -> None:
    """With disable_proposal_forwarding a follower refuses proposals."""
    raft = follower(disable_proposal_forwarding=True)

    with pytest.raises(ProposalDropped, match="does not forward"):
        raft.propose(b"x", 1)

    assert pump(raft) == []


def test_follower_without_a_leader_refuses_proposals() -> None:
    """A follower that knows no leader cannot forward a proposal."""
    with pytest.raises(ProposalDropped, match="no leader is known"):
        server().propose(b"x", 1)


@pytest.mark.parametrize("pre_vote", [False, True])
def test_candidate_refuses_proposals(pre_vote: bool) -> None:
    """During an election a server refuses proposals, as a candidate and as a pre-candidate."""
    raft = server(pre_vote=pre_vote)
    raft.campaign()

    with pytest.raises(ProposalDropped, match="an election is going on"):
        raft.propose(b"x", 1)

    assert raft.role is (Role.PRE_CANDIDATE if pre_vote else Role.CANDIDATE)


def test_proposal_from_the_network_may_be_refused_as_well() -> None:
    """A proposal that another server forwarded raises the same error as a local one."""
    raft = server()

    with pytest.raises(ProposalDropped):
        raft.step(Propose(2, 1, 0, (Entry(data=b"x", size=1),)))


def test_leader_numbers_the_entries_of_a_proposal() -> None:
    """The leader sets term and index of all entries, whatever they carried before."""
    raft = leader(peers_match=True)

    raft.step(Propose(2, 1, 0, (Entry(9, 9, data=b"x", size=1), Entry(data=b"y", size=1))))

    assert raft.log.entries_from(2) == [Entry(1, 2, data=b"x", size=1), Entry(1, 3, data=b"y", size=1)]
    assert [len(m.entries) for m in only(pump(raft), AppendEntries)] == [2, 2]


def test_proposal_without_entries_is_a_bug() -> None:
    with pytest.raises(AssertionError, match="a proposal without entries"):
        leader().step(Propose(2, 1, 0, ()))


def test_leader_keeps_data_as_it_is() -> None:
    """Raft does not look at the data of an entry."""
    thing = object()
    raft = leader(voters=(1,))

    raft.propose(thing, 12)
    entry = raft.log.entries_from(2)[0]

    assert entry.data is thing
    assert (entry.size, entry.type) == (12, EntryType.NORMAL)


# -- the limit on uncommitted entries --
def full() -> RawNode:
    """Return a leader that has reached its limit of ten bytes of uncommitted payload."""
    raft = leader(peers_match=True, max_uncommitted_size=10)
    raft.propose(b"x" * 5, 5)
    raft.propose(b"x" * 5, 5)
    pump(raft)
    return raft


def test_proposals_are_dropped_when_too_much_is_uncommitted() -> None:
    """A refused proposal is neither appended nor sent."""
    raft = full()

    with pytest.raises(ProposalDropped, match="too much is uncommitted"):
        raft.propose(b"x", 1)

    assert terms(raft) == [1, 1, 1]
    assert pump(raft) == []


def test_empty_proposal_always_passes() -> None:
    """A new leader must always be able to append its own empty entry."""
    raft = full()

    raft.propose(None)

    assert terms(raft) == [1, 1, 1, 1]


def test_oversized_proposal_passes_when_nothing_is_uncommitted() -> None:
    """Otherwise a proposal above the limit would never be accepted."""
    raft = leader(peers_match=True, max_uncommitted_size=10)

    raft.propose(b"x" * 99, 99)

    with pytest.raises(ProposalDropped):
        raft.propose(b"x", 1)
    raft.propose(None)


@pytest.mark.parametrize(("limit", "first", "second", "fits"), [(1, 1, 1, False), (10, 1, 10, False), (10, 1, 9, True)])
def test_limit_applies_to_the_total_uncommitted_size(limit: int, first: int, second: int, fits: bool) -> None:
    """The uncommitted payload may reach the limit but not exceed it."""
    raft = leader(peers_match=True, max_uncommitted_size=limit)
    raft.propose(b"", first)

    if fits:
        raft.propose(b"", second)
    else:
        with pytest.raises(ProposalDropped):
            raft.propose(b"", second)

    assert raft.uncommitted_size == first + second * fits


def test_applying_entries_frees_uncommitted_size() -> None:
    """An entry counts until it is applied, not only until it is committed."""
    raft = full()
    ack(raft, 2)
    raft.ready()

    with pytest.raises(ProposalDropped):
        raft.propose(b"x", 1)
    raft.advance()
    raft.propose(b"x" * 10, 10)

    assert raft.uncommitted_size == 10


def test_new_leader_begins_with_nothing_uncommitted() -> None:
    """A leader does not count entries that it inherited, so applying them does not make the size negative."""
    raft = full()
    raft.become_follower(2, 0)
    raft.campaign()
    pump(raft)
    raft.become_leader()
    pump(raft)
    before = raft.uncommitted_size
    ack(raft, 2)
    pump(raft)

    assert (before, raft.uncommitted_size, raft.last_applied) == (0, 0, 4)


def test_without_a_limit_everything_passes() -> None:
    """By default the size of uncommitted entries is not limited."""
    raft = leader(peers_match=True)

    for _ in range(20):
        raft.propose(b"", 1 << 30)

    assert raft.log.last_index == 21
