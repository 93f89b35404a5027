"""The leader's progress record of each member, and flow control (etcd tracker/)."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from swarmsim.swarm.raft import HardState, Progress, ProgressState, RawNode
from swarmsim.swarm.raft.messages import AppendEntries, HeartbeatResponse, SnapshotStatus
from swarmsim.swarm.raft.progress import Inflights
from tests.swarm.raft.network import ack, leader, only, pump, refuse

PROBE, REPLICATE, SNAPSHOT = ProgressState.PROBE, ProgressState.REPLICATE, ProgressState.SNAPSHOT


def record(
    state: ProgressState = PROBE, match: int = 0, next_index: int = 1, pending: int = 0, window: int = 256
) -> Progress:
    progress = Progress(next_index, Inflights(window))
    progress.state, progress.match_index, progress.pending_snapshot = state, match, pending
    return progress


# -- the record --
@pytest.mark.parametrize(
    ("state", "match", "next_index", "rejected", "hint", "expected"),
    [
        (REPLICATE, 5, 10, 5, 5, None), (REPLICATE, 5, 10, 4, 4, None), (REPLICATE, 5, 10, 9, 9, 6),
        (REPLICATE, 5, 10, 9, 7, 6),
        (PROBE, 0, 0, 0, 0, None), (PROBE, 0, 10, 5, 5, None),
        (PROBE, 0, 10, 9, 9, 9), (PROBE, 0, 2, 1, 1, 1), (PROBE, 0, 1, 0, 0, 1),
        (PROBE, 0, 10, 9, 2, 3), (PROBE, 0, 10, 9, 0, 1), (PROBE, 4, 10, 9, 2, 5),
    ],
)  # fmt: skip
def test_refusal_moves_next_index_back(
    state: ProgressState, match: int, next_index: int, rejected: int, hint: int, expected: int | None
) -> None:
    """A refusal moves next_index back, but never to what is known to match; while streaming the hint is not used."""
    progress = record(state, match, next_index)

    moved = progress.maybe_decrement(rejected, hint)

    assert moved is (expected is not None)
    assert progress.next_index == (next_index if expected is None else expected)


def test_refusal_unpauses_a_probe_and_lowers_sent_commit() -> None:
    """A refusal clears the paused flag and lowers sent_commit to the index before next_index."""
    progress = record(PROBE, 0, 10)
    progress.paused, progress.sent_commit = True, 8

    progress.maybe_decrement(9, 3)

    assert (progress.paused, progress.sent_commit) == (False, 3)


def test_old_refusal_changes_nothing() -> None:
    """While probing, only a refusal of the index before next_index counts; an older one is ignored."""
    progress = record(PROBE, 0, 10)
    progress.paused, progress.sent_commit = True, 8

    progress.maybe_decrement(4, 3)

    assert (progress.paused, progress.sent_commit, progress.next_index) == (True, 8, 10)


@pytest.mark.parametrize(
    ("match", "next_index", "acked", "news", "expected"),
    [(3, 5, 2, False, (3, 5)), (3, 5, 3, False, (3, 5)), (3, 5, 4, True, (4, 5)), (3, 5, 7, True, (7, 8))],
)
def test_acknowledgment_moves_match_index_forward(
    match: int, next_index: int, acked: int, news: bool, expected: tuple[int, int]
) -> None:
    """An acknowledgment above match_index moves the indexes forward and clears the paused flag; others do nothing."""
    progress = record(PROBE, match, next_index)
    progress.paused = True

    assert progress.maybe_update(acked) is news
    assert (progress.match_index, progress.next_index) == expected
    assert progress.paused is not news


@pytest.mark.parametrize(("state", "pending", "expected"), [(REPLICATE, 0, 2), (SNAPSHOT, 10, 11), (SNAPSHOT, 0, 2)])
def test_probing_begins_after_the_match_or_the_snapshot(state: ProgressState, pending: int, expected: int) -> None:
    """A probe starts after match_index, or after the snapshot that was sent, and with an empty window."""
    progress = record(state, 1, 5, pending)
    progress.sent_commit = 20
    progress.inflights.add(4, 1)
    progress.paused = True

    progress.become_probe()

    assert (progress.state, progress.match_index, progress.next_index) == (PROBE, 1, expected)
    assert (progress.pending_snapshot, progress.paused, len(progress.inflights.window)) == (0, False, 0)
    assert progress.sent_commit == expected - 1


def test_streaming_begins_after_the_match() -> None:
    """Streaming starts at match_index + 1; sent_commit, the commit index that the peer was last sent, stays."""
    progress = record(PROBE, 1, 5)
    progress.sent_commit, progress.paused = 3, True

    progress.become_replicate()

    assert (progress.state, progress.match_index, progress.next_index) == (REPLICATE, 1, 2)
    assert (progress.sent_commit, progress.paused) == (3, False)


def test_waiting_for_a_snapshot_pauses() -> None:
    """A peer that is being sent a snapshot is paused, and next_index is the one after the snapshot."""
    progress = record(PROBE, 1, 5)

    progress.become_snapshot(10)

    assert (progress.state, progress.match_index, progress.next_index) == (SNAPSHOT, 1, 11)
    assert (progress.pending_snapshot, progress.sent_commit, progress.is_paused()) == (10, 10, True)


@pytest.mark.parametrize(
    ("commit", "sent_commit", "next_index", "worth"),
    [(5, 4, 10, True), (5, 5, 10, False), (5, 6, 10, False), (9, 9, 10, False), (12, 9, 10, False), (12, 8, 10, True)],
)
def test_commit_index_is_sent_only_if_the_peer_can_advance(
    commit: int, sent_commit: int, next_index: int, worth: bool
) -> None:
    """The commit index is sent if it is higher than the last one sent, and that one did not cover all sent entries."""
    progress = record(REPLICATE, 4, next_index)
    progress.sent_commit = sent_commit

    assert progress.can_bump_commit(commit) is worth


@pytest.mark.parametrize("state", ProgressState)
@pytest.mark.parametrize("paused", [False, True])
def test_peer_is_paused_by_its_flag_or_by_snapshot_state(state: ProgressState, paused: bool) -> None:
    """A peer that waits for a snapshot is always paused, any other only if its flag is set."""
    progress = record(state)
    progress.paused = paused

    assert progress.is_paused() is (paused or state is SNAPSHOT)


def test_streaming_is_paused_exactly_while_the_window_is_full() -> None:
    """Each message, even an empty one, sets the paused flag if the window is full and clears it if not."""
    progress = record(REPLICATE, 0, 1, window=2)

    flags = []
    for count in (1, 1, 0):
        progress.paused = False
        progress.sent_entries(count, 10 * count)
        flags.append(progress.paused)
    progress.inflights.free_up_to(1)
    progress.sent_entries(0, 0)

    assert flags == [False, True, True]
    assert (progress.paused, progress.next_index) == (False, 3)


def test_copy_of_a_record_is_independent() -> None:
    """`Status` and the trial of a new configuration both work on copies."""
    progress = record(REPLICATE, 3, 5)

    duplicate = progress.copy()
    duplicate.is_learner, duplicate.match_index = True, 9

    assert (progress.is_learner, progress.match_index) == (False, 3)
    assert (duplicate.state, duplicate.next_index, duplicate.recent_active) == (REPLICATE, 5, True)


# -- the window --
def filled(count: int, max_count: int, max_bytes: int = 0) -> Inflights:
    """Return a window filled with messages whose last indexes are 0, 1, 2, … and sizes 100, 101, … bytes."""
    window = Inflights(max_count, max_bytes)
    for index in range(count):
        if not window.full():
            window.add(index, 100 + index)
    return window


@pytest.mark.parametrize(
    ("max_count", "max_bytes", "fits"), [(1, 0, 1), (15, 0, 15), (8, 400, 4), (8, 406, 4), (15, 408, 5)]
)
def test_window_is_full_by_count_or_by_bytes(max_count: int, max_bytes: int, fits: int) -> None:
    """The limit of bytes is checked before a message is added, so the last message may exceed it."""
    window = filled(30, max_count, max_bytes)

    assert len(window.window) == fits
    with pytest.raises(AssertionError, match="the window is full"):
        window.add(99, 1)


def test_copied_window_keeps_its_limits_and_contents() -> None:
    """A new configuration is tried on copies of the records, so a copy must keep the byte limit."""
    window = filled(3, 8, 400)

    duplicate = window.copy()
    duplicate.add(3, 103)

    assert (duplicate.full(), window.full()) == (True, False)
    assert (len(window.window), window.total_bytes) == (3, 303)


def test_window_is_freed_from_the_front() -> None:
    """An acknowledgment frees all messages up to its index; the same one again frees nothing (etcd `FreeLE`)."""
    window = filled(15, 15)

    window.free_up_to(6)
    rest = [index for index, _ in window.window]
    window.free_up_to(6)

    assert rest == list(range(7, 15))
    assert window.total_bytes == sum(range(107, 115))
    window.free_up_to(14)
    assert (len(window.window), window.total_bytes) == (0, 0)


def test_window_of_size_zero_is_always_full() -> None:
    assert Inflights(0).full()


@pytest.mark.slow
@given(
    st.integers(1, 6),
    st.integers(0, 300),
    st.lists(st.tuples(st.booleans(), st.integers(0, 4), st.integers(0, 120)), max_size=40),
)
def test_window_counts_as_a_plain_list_does(max_count: int, max_bytes: int, steps: list[tuple[bool, int, int]]) -> None:
    """The window agrees with a plain list whose sizes are added up at each step."""
    window, reference, last = Inflights(max_count, max_bytes), [], 0
    for add, by, size in steps:
        full = len(reference) >= max_count or (max_bytes > 0 and sum(bytes for _, bytes in reference) >= max_bytes)
        assert window.full() is full
        if add and not full:
            last += by
            window.add(last, size)
            reference.append((last, size))
        elif not add:
            window.free_up_to(last - by)
            while reference and reference[0][0] <= last - by:
                reference.pop(0)
        assert list(window.window) == reference
        assert window.total_bytes == sum(bytes for _, bytes in reference)


# -- the leader --
def indexes(raft: RawNode, dst: int = 2) -> list[list[int]]:
    """Return the indexes of the entries in each AppendEntries sent to `dst`."""
    return [[e.index for e in m.entries] for m in only(pump(raft), AppendEntries, dst)]


def test_probe_sends_one_message_with_entries_per_heartbeat_answer() -> None:
    """A probe gets one message with entries, and the next one only after it has answered a heartbeat."""
    raft = leader()
    assert raft.progress[2].paused

    for _ in range(10):
        raft.propose(b"x", 1)
        raft.broadcast_heartbeat()
    silent = indexes(raft)
    raft.step(HeartbeatResponse(2, 1, 1))
    raft.propose(b"x", 1)

    assert silent == []
    assert indexes(raft) == [list(range(1, 12))]
    assert raft.progress[2].paused


def test_streaming_sends_each_proposal_at_once() -> None:
    """The leader does not wait for the acknowledgment of one proposal before it sends the next."""
    raft = leader(peers_match=True)

    for _ in range(10):
        raft.propose(b"x", 1)

    assert indexes(raft) == [[index] for index in range(2, 12)]


def test_nothing_is_sent_while_a_snapshot_is_on_its_way() -> None:
    """A peer that waits for a snapshot gets no entries, even if it answers heartbeats."""
    raft = leader(peers_match=True)
    raft.progress[2].become_snapshot(10)

    for _ in range(10):
        raft.propose(b"x", 1)
    raft.step(HeartbeatResponse(2, 1, 1))

    assert indexes(raft) == []


def test_flow_is_limited_by_message_size_count_and_bytes() -> None:
    """A message holds 2048 bytes or a single entry; 3 messages or 9000 bytes in flight stop the flow."""
    raft = leader(voters=(1, 2), max_size_per_msg=2048, max_inflight_msgs=3, max_inflight_bytes=9000)
    raft.progress[2].become_probe()
    for size in [1000] * 10 + [5000] * 6 + [1000] * 6:
        raft.propose(b"x", size)

    batches = []
    while sent := [m for m in only(pump(raft), AppendEntries, 2) if m.entries]:
        batches.append([len(m.entries) for m in sent])
        ack(raft, 2, sent[-1].entries[-1].index)

    assert batches == [[2], [2, 2, 2], [2, 1, 1], [1, 1], [1, 1], [1, 2, 2], [2]]


def test_two_large_messages_fill_the_window() -> None:
    """With a limit of 9000 bytes in flight, two messages of 5000 fill the window and a third has to wait."""
    raft = leader(peers_match=True, max_size_per_msg=2048, max_inflight_bytes=9000)

    for _ in range(3):
        raft.propose(b"x", 5000)

    assert indexes(raft) == [[2], [3]]
    assert raft.progress[2].paused


def test_full_window_lets_an_empty_message_through_per_heartbeat_answer() -> None:
    """If all messages in flight were lost, the peer refuses the empty one, and the leader sends the entries again."""
    raft = leader(peers_match=True, max_inflight_msgs=2)
    for _ in range(3):
        raft.propose(b"x", 1)
    filling = indexes(raft)

    raft.step(HeartbeatResponse(2, 1, 1))
    probe = only(pump(raft), AppendEntries, 2)
    refuse(raft, 2, 3, hint=1, log_term=1)

    assert filling == [[2], [3]]
    assert [(m.prev_log_index, m.entries) for m in probe] == [(3, ())]
    assert raft.progress[2].state is PROBE
    assert indexes(raft) == [[2, 3, 4]]


def test_empty_message_does_not_pause_a_probe() -> None:
    """The leader probes a peer that was briefly unreachable and already has all entries."""
    raft = leader(peers_match=True)
    raft.report_unreachable(2)

    raft.step(HeartbeatResponse(2, 1, 1))
    (empty,) = only(pump(raft), AppendEntries, 2)

    assert empty.entries == ()
    assert (raft.progress[2].state, raft.progress[2].paused) == (PROBE, False)


def test_unreachable_peer_is_probed_from_what_it_acknowledged() -> None:
    """The leader stops streaming to an unreachable peer, and probes it from the entry after match_index on."""
    raft = leader(peers_match=True)
    raft.propose(b"x", 1)
    pump(raft)

    raft.report_unreachable(2)

    assert (raft.progress[2].state, raft.progress[2].next_index) == (PROBE, 2)
    assert pump(raft) == []


@pytest.mark.parametrize("state", [SNAPSHOT, PROBE])
def test_only_a_streaming_peer_becomes_unreachable(state: ProgressState) -> None:
    """The report is ignored if the peer is being probed or waits for a snapshot."""
    raft = leader()
    progress = raft.progress[2]
    if state is SNAPSHOT:
        progress.become_snapshot(10)
    before = (progress.state, progress.next_index, progress.pending_snapshot, progress.paused)

    raft.report_unreachable(2)

    assert (progress.state, progress.next_index, progress.pending_snapshot, progress.paused) == before


@pytest.mark.parametrize("ok", [False, True])
def test_snapshot_status_of_a_streaming_peer_is_ignored(ok: bool) -> None:
    """A snapshot report counts only for a peer that waits for a snapshot."""
    raft = leader(peers_match=True)

    raft.report_snapshot(2, ok)

    assert (raft.progress[2].state, raft.progress[2].paused) == (REPLICATE, False)


def test_reports_about_non_members_are_ignored() -> None:
    """A leader has no progress record of a server that is not a member, so it ignores reports about it."""
    raft = leader(hard=HardState(1, 0, 0))

    raft.report_unreachable(9)
    raft.report_snapshot(9, True)
    raft._step(SnapshotStatus(9, 1, 0, False))

    assert pump(raft) == []
