"""The Ready cycle, first start and restart: Figure 2, Persistent state."""

import pytest

from swarmsim.swarm.raft import (
    ConfChange,
    ConfChangeType,
    Config,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Progress,
    RawNode,
    Role,
    Snapshot,
    SoftState,
)
from swarmsim.swarm.raft.messages import (
    AppendEntries,
    AppendEntriesResponse,
    Heartbeat,
    HeartbeatResponse,
    PreVote,
    PreVoteResponse,
    RequestVote,
    RequestVoteResponse,
)
from tests.swarm.raft.network import (
    FixedRandom,
    ack,
    append,
    ask_vote,
    entries,
    grant,
    leader,
    pump,
    run_ready,
    server,
    terms,
)

L, F, C = Role.LEADER, Role.FOLLOWER, Role.CANDIDATE


def restarted(hard: HardState, log: list[int], base: tuple[int, int] = (0, 0), applied: int = 0) -> RawNode:
    """Return server 1 of voters 1, 2 and 3, restarted from this disk state."""
    snapshot = Snapshot(*base, ConfState((1, 2, 3)))
    return RawNode(Config(id=1, rng=FixedRandom()), hard, snapshot, entries(*log, first=base[0] + 1), applied)


# -- first start --
def test_bootstrapped_server_commits_its_own_membership() -> None:
    """The first Ready holds its own membership; a single voter needs three Readies from its campaign to a commit."""
    raft = RawNode(Config(id=1, rng=FixedRandom()))
    raft.bootstrap([(1, b"address")])
    join = Entry(1, 1, EntryType.CONF_CHANGE, ConfChange(ConfChangeType.ADD_NODE, 1, context=b"address"))

    first = run_ready(raft)
    quiet = raft.has_ready()
    raft.campaign()
    candidate, elected, committed = (run_ready(raft) for _ in range(3))
    raft.propose(b"x", 1)
    proposed, applied = run_ready(raft), run_ready(raft)

    assert (first.hard_state, first.entries, first.committed_entries) == (HardState(1, 0, 1), [join], [join])
    assert (first.must_sync, first.soft_state, quiet) == (True, None, False)
    assert (candidate.hard_state, candidate.soft_state) == (HardState(2, 1, 1), SoftState(0, C))
    assert (elected.soft_state, elected.entries, elected.hard_state) == (SoftState(1, L), [Entry(2, 2)], None)
    assert (committed.hard_state, committed.committed_entries) == (HardState(2, 1, 2), [Entry(2, 2)])
    assert (proposed.entries, proposed.must_sync) == ([Entry(2, 3, data=b"x", size=1)], True)
    assert (applied.hard_state, applied.must_sync) == (HardState(2, 1, 3), False)
    assert [entry.data for entry in applied.committed_entries] == [b"x"]
    assert not raft.has_ready()


def test_bootstrap_of_several_members_is_in_effect_at_once() -> None:
    """All members count from the start, and the application still gets the membership entries to apply."""
    raft = RawNode(Config(id=2, rng=FixedRandom()))

    raft.bootstrap([(1, None), (2, None), (3, None)])

    assert (raft.conf.voters, raft.current_term, raft.commit_index, raft.last_applied) == ((1, 2, 3), 1, 3, 0)
    assert raft.role is F
    ready = run_ready(raft)
    assert [entry.data.node_id for entry in ready.committed_entries] == [1, 2, 3]
    assert raft.conf.voters == (1, 2, 3)


def test_bootstrap_needs_an_empty_log() -> None:
    with pytest.raises(AssertionError, match="has a log"):
        server(log=[1]).bootstrap([(1, None)])


# -- restart --
def test_restarted_server_hands_out_what_is_committed_again() -> None:
    """The first Ready after a restart holds the committed entries and nothing else: no HardState, nothing to sync."""
    raft = restarted(HardState(1, 0, 1), [1, 1])

    ready = run_ready(raft)

    assert [entry.index for entry in ready.committed_entries] == [1]
    assert (ready.hard_state, ready.soft_state, ready.must_sync, ready.messages) == (None, None, False, [])
    assert not raft.has_ready()


def test_server_restarts_from_a_snapshot() -> None:
    """The entries after the snapshot are handed out; the snapshot itself is on the disk already."""
    raft = restarted(HardState(1, 0, 3), [1], base=(2, 1))

    ready = run_ready(raft)

    assert [entry.index for entry in ready.committed_entries] == [3]
    assert (raft.conf.voters, ready.snapshot) == ((1, 2, 3), None)


def test_vote_and_term_survive_a_restart() -> None:
    """Raft paper, Figure 2, Persistent state: a second vote in the term is refused."""
    raft = restarted(HardState(4, 3, 1), [1, 1])

    ask_vote(raft, 2, 4)
    ask_vote(raft, 3, 4)

    assert (raft.current_term, raft.voted_for, raft.role) == (4, 3, F)
    answers = [m for m in pump(raft) if isinstance(m, RequestVoteResponse)]
    assert [m.vote_granted for m in answers] == [False, True]


def test_log_and_commit_index_survive_a_restart() -> None:
    """Raft paper, Figure 2: an acknowledged entry is still there, and what is committed is not compared again."""
    raft = restarted(HardState(3, 0, 2), [1, 2, 3])

    append(raft, (1, 1), [3])

    assert terms(raft) == [1, 2, 3]
    assert (raft.commit_index, raft.log.last_index) == (2, 3)


def test_applied_entries_are_not_handed_out_again_if_the_application_knows_them() -> None:
    """At a restart the application says how far it has applied the log."""
    raft = restarted(HardState(1, 0, 3), [1, 1, 1], applied=2)

    assert [entry.index for entry in run_ready(raft).committed_entries] == [3]


def test_commit_index_beyond_the_recovered_log_is_a_bug() -> None:
    """A commit index above the last entry means that the disk has lost entries."""
    with pytest.raises(AssertionError, match=r"state.commit 3 is out of range \[0, 2\]"):
        restarted(HardState(1, 0, 3), [1, 1])


def test_hard_state_older_than_the_snapshot_is_raised_to_it() -> None:
    """A crash may come between the two writes."""
    raft = restarted(HardState(1, 0, 1), [], base=(9, 2))

    assert (raft.commit_index, raft.last_applied, raft.current_term) == (9, 9, 1)


def test_server_with_an_empty_disk_stays_idle() -> None:
    """A joining server has no configuration, so it does not campaign but waits for a leader."""
    raft = RawNode(Config(id=1, rng=FixedRandom()))

    for _ in range(50):
        raft.tick()

    assert not raft.has_ready()
    assert (raft.role, raft.conf, raft.promotable(), raft.is_learner) == (F, ConfState(), False, False)


# -- Ready --
def test_messages_queued_before_advance_come_with_the_next_ready() -> None:
    """A Ready holds the messages made before it was taken; later ones wait for the next Ready."""
    raft = leader(peers_match=True)
    raft.broadcast_heartbeat()
    first = raft.ready()
    raft.broadcast_heartbeat()

    raft.advance()

    assert [type(m) for m in first.messages] == [Heartbeat] * 2
    assert [type(m) for m in run_ready(raft).messages] == [Heartbeat] * 2
    assert not raft.has_ready()


def test_answers_leave_after_all_other_messages() -> None:
    """Answers leave last, because they may be sent only when the vote and the entries of the Ready are durable."""
    raft = leader(peers_match=True, check_quorum=True)
    raft.propose(b"x", 1)
    raft.step(PreVote(2, 1, 0 + 1, 9, 9))
    raft.broadcast_heartbeat()

    messages = run_ready(raft).messages

    assert [(type(m), m.dst) for m in messages] == [
        (AppendEntries, 2),
        (AppendEntries, 3),
        (Heartbeat, 2),
        (Heartbeat, 3),
        (PreVoteResponse, 2),
    ]


def test_messages_to_itself_are_not_sent() -> None:
    """A candidate's own vote is not among the messages of the Ready; it counts when advance is called."""
    raft = server(voters=(1, 2))

    raft.campaign()
    ready = raft.ready()
    before = dict(raft.votes)
    raft.advance()

    assert ready.messages == [RequestVote(1, 2, 1, 0, 0)]
    assert (before, raft.votes) == ({}, {1: True})


def test_sending_a_request_to_itself_is_a_bug() -> None:
    """A server may answer itself, but any other message to itself fails an assertion."""
    raft = server()

    with pytest.raises(AssertionError, match="a message to itself"):
        raft.send(Heartbeat(1, 1, 1, 0))


def test_second_ready_before_advance_is_a_bug() -> None:
    """Ready and advance must alternate: a second call of either fails an assertion."""
    raft = server()
    raft.campaign()
    raft.ready()

    with pytest.raises(AssertionError, match="a second Ready before advance"):
        raft.ready()
    raft.advance()
    with pytest.raises(AssertionError, match="advance without a Ready"):
        raft.advance()


def test_vote_must_be_synced_before_it_is_answered() -> None:
    """The vote changes the HardState, so must_sync is set although there are no entries (Raft paper, Figure 2)."""
    raft = server(hard=HardState(1, 0, 0))

    ask_vote(raft, 2, 1)
    ready = run_ready(raft)

    assert (ready.hard_state, ready.must_sync, ready.entries) == (HardState(1, 2, 0), True, ())
    assert ready.messages == [RequestVoteResponse(1, 2, 1, True)]


@pytest.mark.parametrize(("kind", "must"), [("term", True), ("commit", False), ("snapshot", False), ("entries", True)])
def test_only_term_vote_and_entries_require_a_sync(kind: str, must: bool) -> None:
    """A new term, vote or entry must be synced; a new commit index or a snapshot alone need not be."""
    raft = server(log=[1, 1], hard=HardState(1, 0, 0))
    if kind == "term":
        raft.step(HeartbeatResponse(2, 1, 2))
    elif kind == "commit":
        raft.step(Heartbeat(2, 1, 1, 1))
    elif kind == "snapshot":
        raft.restore(Snapshot(9, 1, ConfState((1, 2, 3))))
    else:
        append(raft, (2, 1), [1])

    assert raft.ready().must_sync is must


def test_unchanged_state_is_not_reported() -> None:
    """A Ready holds the soft and the hard state only if they have changed since the last Ready."""
    raft = server(hard=HardState(1, 0, 0))
    raft.step(Heartbeat(2, 1, 1, 0))
    first = run_ready(raft)
    raft.step(Heartbeat(2, 1, 1, 0))

    second = run_ready(raft)

    assert first.soft_state == SoftState(2, F)
    assert (second.soft_state, second.hard_state) == (None, None)
    assert second.messages == [HeartbeatResponse(1, 2, 1)]


def test_role_change_alone_produces_a_ready() -> None:
    """A new role makes a Ready even if term, vote and leader stay the same."""
    raft = server(hard=HardState(1, 1, 0), voters=(1, 2, 3), pre_vote=True)
    raft.become_pre_candidate()
    raft.messages.clear()

    assert raft.has_ready()
    assert raft.ready().soft_state == SoftState(0, Role.PRE_CANDIDATE)


def test_entries_are_handed_out_once() -> None:
    """Entries that are being written are not in the next Ready."""
    raft = leader(peers_match=True)
    raft.propose(b"x", 1)
    raft.propose(b"y", 1)
    first = raft.ready()
    raft.propose(b"z", 1)
    raft.advance()

    second = run_ready(raft)

    assert [entry.data for entry in first.entries] == [b"x", b"y"]
    assert [entry.data for entry in second.entries] == [b"z"]


def test_advance_makes_only_the_entries_of_the_ready_durable() -> None:
    """Entries that arrive after the Ready was taken have to be written with the next one."""
    raft = server(hard=HardState(1, 0, 0))
    append(raft, (0, 0), [1, 1])
    raft.ready()
    append(raft, (2, 1), [1])
    before = raft.log.unstable_from

    raft.advance()

    # As in etcd, the write of a Ready ends at the entry that was last when the Ready was taken.
    assert (before, raft.log.unstable_from, raft.log.next_to_write) == (1, 3, 3)
    run_ready(raft)
    assert raft.log.unstable_from == 4


def test_write_of_an_earlier_term_makes_nothing_durable() -> None:
    """An entry that later leaders replaced and restored while it was being written must be written again."""
    raft = server(hard=HardState(1, 0, 0))
    append(raft, (0, 0), [1])
    raft.ready()
    raft.step(AppendEntries(3, 1, 2, 0, 0, (Entry(2, 1),), 0))
    raft.step(AppendEntries(2, 1, 3, 0, 0, (Entry(1, 1),), 0))

    raft.advance()

    assert raft.log.unstable_from == 1
    assert [(entry.index, entry.term) for entry in raft.ready().entries] == [(1, 1)]


def test_acknowledgment_waits_for_the_write() -> None:
    """The acknowledgment leaves with the Ready that holds the entries, after the write (Raft paper, Figure 2)."""
    raft = server(hard=HardState(1, 0, 0))

    append(raft, (0, 0), [1, 1])
    ready = raft.ready()

    assert [entry.index for entry in ready.entries] == [1, 2]
    assert ready.messages == [AppendEntriesResponse(1, 2, 1, 2)]
    assert raft.persists_before_sending()


def test_entries_may_be_applied_in_the_ready_that_writes_them() -> None:
    """A follower that gets an entry together with its commit index writes and applies it in the same Ready."""
    raft = server(hard=HardState(1, 0, 0))

    append(raft, (0, 0), [1], commit=1)
    ready = raft.ready()

    assert ready.entries == ready.committed_entries == [Entry(1, 1)]


def test_applying_is_paged() -> None:
    """Committed entries are handed out in pages of at most max_committed_size_per_ready bytes."""
    raft = server(log=[1] * 5, hard=HardState(1, 0, 5), max_committed_size_per_ready=12)

    pages = []
    while raft.has_ready():
        pages.append([entry.index for entry in run_ready(raft).committed_entries])

    assert pages == [[1, 2], [3, 4], [5]]


def test_page_is_as_large_as_a_message_unless_configured() -> None:
    """If max_committed_size_per_ready is 0, the limit is max_size_per_msg."""
    raft = server(log=[1] * 3, hard=HardState(1, 0, 3), max_size_per_msg=6)

    assert [entry.index for entry in run_ready(raft).committed_entries] == [1]


def test_leader_steps_down_within_a_ready() -> None:
    """A leader that sees a higher term between ready and advance is a follower in that term after advance."""
    raft = leader(voters=(1, 2))
    raft.propose(b"x", 1)
    raft.ready()
    ack(raft, 2, 1)
    raft.step(HeartbeatResponse(2, 1, 9))

    raft.advance()

    assert (raft.role, raft.current_term, raft.commit_index) == (F, 9, 1)


# -- status --
def test_status_shows_progress_of_a_leader_only() -> None:
    """Only a leader knows the progress of the others, so the status of a follower shows none."""
    raft = leader(peers_match=True)
    head = raft.status()
    follower = server(2, log=[1], hard=HardState(1, 3, 1)).status()

    assert (head.id, head.hard_state, head.soft_state) == (1, HardState(1, 1, 1), SoftState(1, L))
    assert (head.applied, head.lead_transferee, head.conf_state) == (1, 0, ConfState((1, 2, 3)))
    assert {id: record.match_index for id, record in head.progress.items()} == {1: 1, 2: 1, 3: 1}
    assert (follower.progress, follower.hard_state, follower.soft_state) == ({}, HardState(1, 3, 1), SoftState(0, F))


def test_status_is_a_copy() -> None:
    raft = leader(peers_match=True)
    raft.propose(b"x", 1)

    record: Progress = raft.status().progress[2]
    window = list(record.inflights.window)
    record.match_index = 99
    record.become_snapshot(7)

    assert window == list(raft.progress[2].inflights.window) == [(2, 1)]
    assert (raft.progress[2].match_index, raft.progress[2].inflights.total_bytes) == (1, 1)


def test_new_campaign_forgets_the_previous_votes() -> None:
    raft = server()
    raft.campaign()
    pump(raft)
    grant(raft, 2, False)

    raft.campaign()

    assert raft.votes == {}
