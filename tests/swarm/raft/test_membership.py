"""Membership changes, one server at a time (Raft paper, section 6; Raft thesis chapter 4)."""

import pytest

from swarmsim.swarm.raft import (
    ConfChange,
    ConfChangeError,
    ConfChangeType,
    Config,
    Entry,
    EntryType,
    HardState,
    ProgressState,
    ProposalDropped,
    RawNode,
    Role,
)
from swarmsim.swarm.raft.messages import AppendEntries, Heartbeat, Propose, RequestVote
from tests.swarm.raft.network import FixedRandom, Network, ack, cluster, grant, leader, only, pump, server

ADD, REMOVE = ConfChangeType.ADD_NODE, ConfChangeType.REMOVE_NODE
UPDATE, LEARN = ConfChangeType.UPDATE_NODE, ConfChangeType.ADD_LEARNER_NODE


def change(raft: RawNode, kind: ConfChangeType, id: int) -> None:
    """Propose a change and run the Readies, in which a single voter commits and applies it."""
    raft.propose_conf_change(ConfChange(kind, id), 6)
    pump(raft)


def kinds(raft: RawNode) -> list[EntryType]:
    return [entry.type for entry in raft.log.entries_from(raft.log.first_index)]


# -- which changes the leader accepts --
def test_change_takes_effect_when_it_is_applied() -> None:
    """In the Raft paper a change counts as soon as it is appended; in etcd only when it is applied."""
    raft = leader(peers_match=True)

    raft.propose_conf_change(ConfChange(ADD, 4))
    pump(raft)
    appended = raft.conf.voters
    ack(raft, 2)
    committed = raft.conf.voters
    pump(raft)

    assert (appended, committed, raft.conf.voters) == ((1, 2, 3), (1, 2, 3), (1, 2, 3, 4))


def test_second_change_while_one_is_pending_becomes_an_empty_entry() -> None:
    """The leader appends an empty entry instead, without an error; the change can be tried again (Raft thesis 4.1)."""
    raft = leader(peers_match=True)

    raft.propose_conf_change(ConfChange(ADD, 4))
    raft.propose_conf_change(ConfChange(ADD, 5))

    assert raft.log.entries_from(2) == [
        Entry(1, 2, EntryType.CONF_CHANGE, ConfChange(ADD, 4), 0),
        Entry(1, 3, EntryType.NORMAL, None, 0),
    ]
    assert raft.pending_conf_index == 2


def test_second_change_of_one_proposal_becomes_an_empty_entry() -> None:
    """The leader checks the entries of a proposal one by one, so the first change is already pending for the second."""
    raft = leader(peers_match=True)
    first, second = (Entry(type=EntryType.CONF_CHANGE, data=ConfChange(ADD, id)) for id in (4, 5))

    raft.step(Propose(2, 1, 0, (Entry(data=b"x", size=1), first, second)))

    assert kinds(raft)[1:] == [EntryType.NORMAL, EntryType.CONF_CHANGE, EntryType.NORMAL]
    assert raft.log.entries_from(4) == [Entry(1, 4)]
    assert raft.pending_conf_index == 3


def test_change_refused_for_its_size_still_blocks_the_next_change() -> None:
    """etcd records the index before it refuses the append, and waits for it to be applied (raft.go `stepLeader`)."""
    raft = leader(peers_match=True, max_uncommitted_size=10)
    raft.propose(b"0123456789", 10)

    with pytest.raises(ProposalDropped):
        raft.propose_conf_change(ConfChange(ADD, 4), 6)
    noted, last = raft.pending_conf_index, raft.log.last_index
    raft.propose_conf_change(ConfChange(ADD, 5), 0)

    assert (noted, last) == (3, 2)
    assert kinds(raft)[2:] == [EntryType.NORMAL]


def test_next_change_is_accepted_when_the_first_is_applied() -> None:
    """The next change is accepted only when the first is applied; committed is not enough."""
    raft = leader(peers_match=True)
    raft.propose_conf_change(ConfChange(ADD, 4))
    pump(raft)
    ack(raft, 2)

    raft.propose_conf_change(ConfChange(ADD, 5))
    pump(raft)
    raft.propose_conf_change(ConfChange(ADD, 6))

    assert kinds(raft)[1:] == [EntryType.CONF_CHANGE, EntryType.NORMAL, EntryType.CONF_CHANGE]


@pytest.mark.parametrize("inherited", [0, 1, 3])
def test_new_leader_accepts_no_change_before_applying_its_inherited_entries(inherited: int) -> None:
    """A new change could otherwise overlap with an inherited one (Raft thesis 4.1, as corrected in 2015)."""
    raft = server(log=[1] * inherited, hard=HardState(1, 0, 0))
    raft.campaign()
    pump(raft)
    grant(raft, 2)
    pump(raft)
    pending = raft.pending_conf_index

    raft.propose_conf_change(ConfChange(ADD, 4))
    pump(raft)
    ack(raft, 2)
    pump(raft)
    raft.propose_conf_change(ConfChange(ADD, 5))

    assert pending == inherited
    first = EntryType.NORMAL if inherited else EntryType.CONF_CHANGE
    assert kinds(raft)[inherited:] == [EntryType.NORMAL, first, EntryType.CONF_CHANGE]


def test_without_validation_every_change_is_accepted() -> None:
    """With disable_conf_change_validation the leader accepts every change; checking is up to the application."""
    raft = leader(peers_match=True, disable_conf_change_validation=True)

    raft.propose_conf_change(ConfChange(ADD, 4))
    raft.propose_conf_change(ConfChange(ADD, 5))

    assert kinds(raft)[1:] == [EntryType.CONF_CHANGE] * 2
    assert raft.pending_conf_index == 3


def test_change_that_the_application_drops_has_no_effect() -> None:
    """If the application does not call apply_conf_change, nothing changes, and the next change is accepted."""
    raft = leader(peers_match=True)
    raft.propose_conf_change(ConfChange(ADD, 4))
    pump_without_applying(raft)
    ack(raft, 2)
    pump_without_applying(raft)

    raft.propose_conf_change(ConfChange(ADD, 5))

    assert raft.conf.voters == (1, 2, 3)
    assert kinds(raft)[-1] is EntryType.CONF_CHANGE


def pump_without_applying(raft: RawNode) -> None:
    while raft.has_ready():
        raft.ready()
        raft.advance()


# -- what a change does --
def test_voters_can_be_added_and_removed() -> None:
    """Adding a present voter, removing an unknown one and updating one change nothing."""
    raft = leader(voters=(1,))

    change(raft, ADD, 2)
    two = raft.conf.voters
    ack(raft, 2)
    pump(raft)
    record = raft.progress[2]
    for kind, id in ((ADD, 2), (REMOVE, 7), (UPDATE, 2)):
        change(raft, kind, id)
        ack(raft, 2)
        pump(raft)
    same = (raft.conf.voters, raft.progress[2].match_index == raft.log.last_index)
    change(raft, REMOVE, 2)
    ack(raft, 2)
    pump(raft)

    assert two == (1, 2)
    assert record.state is ProgressState.REPLICATE
    assert same == ((1, 2), True)
    assert (raft.conf.voters, list(raft.progress)) == ((1,), [1])


def test_last_voter_cannot_be_removed() -> None:
    """Applying the removal of the last voter raises an error and changes nothing."""
    raft = leader(voters=(1,))

    with pytest.raises(ConfChangeError) as refused:
        raft.apply_conf_change(ConfChange(REMOVE, 1))

    assert refused.value.reason == "no-voters-left"
    assert (raft.conf.voters, list(raft.progress)) == ((1,), [1])


def test_adding_a_server_twice_does_not_block_the_next_change() -> None:
    """Adding a member again has no effect: all three entries are in the log, and both servers are members."""
    raft = leader(voters=(1,))

    for id in (2, 2, 3):
        raft.propose_conf_change(ConfChange(ADD, id))
        pump(raft)
        for peer in raft.conf.voters[1:]:
            ack(raft, peer)
        pump(raft)

    changes = [entry.data.node_id for entry in raft.log.entries_from(1) if entry.type is EntryType.CONF_CHANGE]
    assert changes == [2, 2, 3]
    assert raft.conf.voters == (1, 2, 3)


def test_change_of_server_zero_has_no_effect() -> None:
    """An application can cancel a change by setting its server id to 0."""
    raft = leader(voters=(1, 2))

    raft.apply_conf_change(ConfChange(REMOVE, 0))

    assert raft.conf.voters == (1, 2)


def test_new_member_is_probed_at_once() -> None:
    """The leader sends a new member its last entry at once, and counts the member as recently active."""
    raft = leader(voters=(1,), log=[1, 1, 1])
    pump(raft)

    raft.apply_conf_change(ConfChange(ADD, 2))
    record = raft.progress[2]

    assert (record.match_index, record.next_index, record.recent_active) == (0, 4, True)
    assert [(m.prev_log_index, len(m.entries)) for m in only(pump(raft), AppendEntries)] == [(3, 1)]


def test_joining_server_with_an_empty_log_is_brought_up_to_date() -> None:
    """A joining server starts without a configuration and gets it with the leader's entries."""
    net = Network(server(1, voters=(1,)))
    net.campaign(1)
    net.propose(1)
    net.add(RawNode(Config(id=2, rng=FixedRandom())))

    net[1].propose_conf_change(ConfChange(ADD, 2))
    net.settle()

    assert net[2].log.entries_from(1) == net[1].log.entries_from(1)
    assert net[1].conf.voters == (1, 2)
    assert net[2].commit_index == 3


def test_removing_a_voter_commits_entries_that_the_new_majority_has() -> None:
    """A removal makes the majority smaller, and the leader sends the new commit index to all members."""
    raft = leader(voters=(1, 2, 3, 4), peers_match=True)
    raft.propose(b"x", 1)
    pump(raft)
    ack(raft, 2)
    before = raft.commit_index
    pump(raft)

    raft.apply_conf_change(ConfChange(REMOVE, 4))

    assert (before, raft.commit_index) == (1, 2)
    assert {m.dst: m.leader_commit for m in only(pump(raft), AppendEntries)} == {2: 2, 3: 2}


def test_only_peers_in_need_of_entries_are_sent_some_after_a_change() -> None:
    """If a change commits nothing, the leader writes only to members that lack entries, here the new one."""
    raft = leader(peers_match=True)

    raft.apply_conf_change(ConfChange(ADD, 4))

    assert [m.dst for m in only(pump(raft), AppendEntries)] == [4]


# -- a leader that is removed --
def removed(**options: object) -> RawNode:
    raft = leader(peers_match=True, **options)
    raft.propose(b"x", 1)
    pump(raft)
    raft.apply_conf_change(ConfChange(REMOVE, 1))
    return raft


def test_removed_leader_goes_on_without_counting_itself() -> None:
    """A removed leader replicates without counting itself (Raft paper, section 6), but refuses proposals."""
    raft = removed()

    with pytest.raises(ProposalDropped, match="removed"):
        raft.propose(b"y", 1)
    ack(raft, 2)
    after_first_ack = raft.commit_index
    ack(raft, 3)
    pump(raft)
    raft.tick()

    assert (after_first_ack, raft.commit_index) == (1, 2)
    assert raft.role is Role.LEADER
    assert [m.dst for m in only(pump(raft), Heartbeat)] == [2, 3]


def test_leader_sends_nothing_when_it_applies_its_own_removal() -> None:
    """The commit index does not move either, although the majority is now smaller."""
    raft = leader(voters=(1, 2, 3, 4), peers_match=True)
    raft.propose(b"x", 1)
    pump(raft)
    ack(raft, 2)
    ack(raft, 3)
    pump(raft)
    raft.propose(b"y", 1)
    pump(raft)
    ack(raft, 2)
    ack(raft, 3)
    committed = raft.commit_index
    pump(raft)

    raft.apply_conf_change(ConfChange(REMOVE, 1))

    assert raft.commit_index == committed
    assert pump(raft) == []


@pytest.mark.parametrize("kind", [REMOVE, LEARN])
def test_removed_or_demoted_leader_steps_down_if_so_configured(kind: ConfChangeType) -> None:
    """With step_down_on_removal the leader becomes a follower and stays in its term."""
    raft = leader(peers_match=True, step_down_on_removal=True)

    raft.apply_conf_change(ConfChange(kind, 1))

    assert (raft.role, raft.current_term, raft.leader_id) == (Role.FOLLOWER, 1, 0)
    assert raft.is_learner is (kind is LEARN)
    raft.campaign()
    assert raft.role is Role.FOLLOWER


def test_demoted_leader_stays_and_proposes() -> None:
    """A leader that was made a learner still leads and accepts proposals."""
    raft = leader(peers_match=True)

    raft.apply_conf_change(ConfChange(LEARN, 1))
    raft.propose(b"x", 1)

    assert (raft.role, raft.is_learner, raft.log.last_index) == (Role.LEADER, True, 2)


def test_removed_follower_does_not_campaign() -> None:
    raft = server(log=[1])

    raft.apply_conf_change(ConfChange(REMOVE, 1))
    for _ in range(30):
        raft.tick()

    assert only(pump(raft), RequestVote) == []
    assert not raft.promotable()


def test_cluster_replaces_its_leader() -> None:
    """The removed leader commits its own removal; then the others elect a new leader (Raft paper, section 6)."""
    net = cluster()
    net.campaign(1)

    net[1].propose_conf_change(ConfChange(REMOVE, 1))
    net.settle()
    net.isolate(1)
    net.campaign(2)
    net.propose(2, b"x")

    assert net[1].conf.voters == net[2].conf.voters == (2, 3)
    assert net[2].role is Role.LEADER
    assert net.applied[3][-1].data == b"x"
