"""The log and its pointers (Raft paper, section 5.3 and Figure 2; etcd log.go, log_unstable.go, storage.go)."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from swarmsim.swarm.raft import Compacted, ConfState, Entry, Snapshot
from swarmsim.swarm.raft.log import RaftLog, limit_size
from swarmsim.swarm.raft.messages import NO_LIMIT, EntryType, encoded_size, payload_size
from tests.swarm.raft.network import append, entries, server, terms


def log(*terms: int, base: tuple[int, int] = (0, 0), committed: int = 0, limit: int = NO_LIMIT) -> RaftLog:
    """Return a durable log of these terms after a snapshot at `base`, an (index, term)."""
    raft_log = RaftLog(Snapshot(*base, ConfState()), entries(*terms, first=base[0] + 1), limit)
    raft_log.commit_to(committed)
    return raft_log


def durable(raft_log: RaftLog) -> None:
    """Mark all unstable entries as written."""
    raft_log.accept_unstable()
    raft_log.stable_to(raft_log.last_index, raft_log.last_term())


# -- reading --
@pytest.mark.parametrize(
    ("first", "new", "conflict"),
    [
        (1, [], 0), (1, [1, 2, 3], 0), (2, [2, 3], 0), (3, [3], 0),
        (1, [1, 2, 3, 4, 4], 4), (2, [2, 3, 4, 5], 4), (3, [3, 4, 5], 4), (4, [4, 4], 4),
        (1, [4, 4], 1), (2, [1, 4, 4], 2), (3, [1, 2, 4, 4], 3),
    ],
)  # fmt: skip
def test_first_new_finds_the_first_conflicting_or_missing_entry(first: int, new: list[int], conflict: int) -> None:
    """The index of the first entry that is missing or has another term in the log, or 0 (AppendEntries rule 3)."""
    position = log(1, 2, 3).first_new(entries(*new, first=first))

    assert (first + position if position < len(new) else 0) == conflict


def test_term_is_known_from_the_compacted_index_to_the_last_entry() -> None:
    """The terms before the last compacted entry (here 100) and after the last entry are unknown."""
    raft_log = log(2, 3, base=(100, 1))

    assert [raft_log.term(index) for index in (99, 100, 101, 102, 103)] == [None, 1, 2, 3, None]
    assert (raft_log.first_index, raft_log.last_index, raft_log.last_term()) == (101, 102, 3)


def test_snapshot_to_be_written_hides_the_log_before_it() -> None:
    """Until a received snapshot is written, the log before it counts as compacted, although the disk still has it."""
    raft_log = log(1, 1, 1, base=(100, 1))

    raft_log.restore(Snapshot(105, 2, ConfState()))

    assert [raft_log.term(index) for index in range(100, 107)] == [None] * 5 + [2, None]
    assert (raft_log.first_index, raft_log.last_index, raft_log.last_term(), raft_log.commit_index) == (
        106,
        105,
        2,
        105,
    )


def test_empty_log_matches_the_empty_prefix() -> None:
    """Index 0 with term 0 stands for the beginning of the log, which every log has."""
    raft_log = RaftLog()

    assert raft_log.matches(0, 0)
    assert not raft_log.matches(1, 0)
    assert (raft_log.first_index, raft_log.last_index, raft_log.last_term()) == (1, 0, 0)


def test_slice_is_bounded() -> None:
    """A slice may not begin in the compacted part, end beyond the log, or end before it begins."""
    raft_log = log(1, 2, 3, base=(10, 1))

    assert [entry.index for entry in raft_log.slice(11, 13)] == [11, 12]
    assert raft_log.slice(12, 12) == []
    with pytest.raises(Compacted):
        raft_log.slice(10, 12)
    with pytest.raises(AssertionError, match="beyond 13"):
        raft_log.slice(11, 15)
    with pytest.raises(AssertionError, match="ends before it begins"):
        raft_log.slice(13, 12)


@pytest.mark.parametrize("stable", [0, 1, 2, 3, 4])
@pytest.mark.parametrize("count", [0, 1, 2, 3, 4])
def test_limit_counts_durable_and_other_entries_together(stable: int, count: int) -> None:
    """A slice holds at least one entry, and more only as long as their size is within the limit."""
    raft_log = log(*[1] * stable)
    size = encoded_size([Entry(1, 1, data=b"x" * 10, size=10)])
    raft_log._entries[:] = [e._replace(data=b"x" * 10, size=10) for e in raft_log._entries]
    if stable < 4:
        raft_log.append([Entry(1, index, data=b"x" * 10, size=10) for index in range(stable + 1, 5)])

    for missing_bytes, expected in ((0, count), (1, count - 1)):
        got = raft_log.slice(1, 5, max(size * count - missing_bytes, 0))
        assert len(got) == max(expected, 1)
        assert got == raft_log.slice(1, 1 + len(got))


@pytest.mark.parametrize(
    ("index", "term", "expected"),
    [
        (9, 9, (9, 9)), (5, 3, (4, 3)), (4, 3, (4, 3)), (3, 3, (3, 1)), (9, 8, (8, 5)), (6, 2, (3, 1)),
        (10, 9, (10, 0)), (3, 0, (0, 0)), (0, 5, (0, 0)),
    ],
)  # fmt: skip
def test_conflict_search_skips_higher_terms(index: int, term: int, expected: tuple[int, int]) -> None:
    """The search goes back until the term is not higher; from index 2 on the terms are 1 1 3 5 5 5 5 9."""
    raft_log = log(1, 1, 3, 5, 5, 5, 5, 9, base=(1, 1))

    assert raft_log.find_conflict_by_term(index, term) == expected


def test_conflict_search_stops_at_an_unknown_term() -> None:
    """The search stops at a compacted entry: its term is unknown, so it may match."""
    assert log(3, base=(5, 3)).find_conflict_by_term(6, 1) == (4, 0)


def test_conflict_search_ends_at_zero_if_all_terms_are_higher() -> None:
    """If every entry has a higher term, the search ends at index 0, the beginning of the log."""
    assert log(4, 4).find_conflict_by_term(2, 3) == (0, 0)


# -- growing --
@pytest.mark.parametrize(
    ("prev", "commit", "new", "last_new", "committed", "after"),
    [
        ((3, 3), 3, [], 3, 3, [1, 2, 3]), ((3, 3), 4, [], 3, 3, [1, 2, 3]), ((3, 3), 2, [], 3, 2, [1, 2, 3]),
        ((3, 3), 0, [], 3, 1, [1, 2, 3]), ((3, 3), 3, [4], 4, 3, [1, 2, 3, 4]), ((3, 3), 5, [4], 4, 4, [1, 2, 3, 4]),
        ((3, 3), 5, [4, 4], 5, 5, [1, 2, 3, 4, 4]), ((2, 2), 3, [4], 3, 3, [1, 2, 4]), ((1, 1), 2, [4], 2, 2, [1, 4]),
        ((1, 1), 3, [4, 4], 3, 3, [1, 4, 4]), ((2, 2), 5, [3], 3, 3, [1, 2, 3]), ((1, 1), 2, [2], 2, 2, [1, 2, 3]),
    ],
)  # fmt: skip
def test_follower_appends_after_a_matching_entry(
    prev: tuple[int, int], commit: int, new: list[int], last_new: int, committed: int, after: list[int]
) -> None:
    """A follower replaces conflicting entries, appends new ones and moves its commit index (AppendEntries 3 to 5)."""
    raft = server(log=[1, 2, 3])
    raft.log.commit_to(1)

    append(raft, prev, new, commit)

    (answer,) = raft.after_append
    assert (answer.success, answer.index) == (True, last_new)  # type: ignore[union-attr]
    assert (raft.commit_index, terms(raft)) == (committed, after)


@pytest.mark.parametrize("prev", [(3, 2), (4, 3), (4, 4)])
def test_follower_refuses_entries_after_a_mismatch(prev: tuple[int, int]) -> None:
    """A follower refuses entries if it does not have the entry before them, with its term (AppendEntries rule 2)."""
    raft = server(log=[1, 2, 3])
    raft.log.commit_to(1)

    append(raft, prev, [4], 3)

    assert not raft.after_append[0].success  # type: ignore[union-attr]
    assert (raft.commit_index, terms(raft)) == (1, [1, 2, 3])


def test_committed_entry_is_never_overwritten() -> None:
    """Replacing a committed entry would break the protocol, so the log fails an assertion."""
    raft_log = log(1, 2, 3, committed=1)

    with pytest.raises(AssertionError, match=r"conflicts with committed entry \[committed\(1\)\]"):
        raft_log.append(entries(4, first=1))


def test_log_has_no_holes() -> None:
    """New entries must follow the log without a gap; anything else fails an assertion."""
    raft_log = log(1, 2, 3)

    with pytest.raises(AssertionError, match="a hole: 5 does not follow 3"):
        raft_log.append(entries(4, first=5))


@pytest.mark.parametrize(
    ("first", "new", "after"),
    [(4, [6, 6], [6, 6]), (5, [5], [4, 5]), (4, [4, 5, 5], [4, 5, 5]), (6, [5], [4, 5, 5])],
)
def test_new_entries_replace_the_entries_that_they_overlap(first: int, new: list[int], after: list[int]) -> None:
    """New entries replace everything from their first index on; the log has terms 4 and 5 after a snapshot at 3."""
    raft_log = log(4, 5, base=(3, 3))

    raft_log.append(entries(*new, first=first))

    assert [entry.term for entry in raft_log.entries_from(4)] == after
    assert raft_log.last_index == 3 + len(after)


@pytest.mark.parametrize(("commit", "expected"), [(3, 3), (1, 2), (2, 2)])
def test_commit_index_only_grows(commit: int, expected: int) -> None:
    raft_log = log(1, 2, 3, committed=2)

    raft_log.commit_to(commit)

    assert raft_log.commit_index == expected


def test_commit_index_beyond_the_log_is_a_bug() -> None:
    with pytest.raises(AssertionError, match=r"tocommit\(4\) is out of range \[lastIndex\(3\)\]"):
        log(1, 2, 3, committed=4)


# -- becoming durable --
def unstable(raft_log: RaftLog) -> list[tuple[int, int]]:
    return [(entry.index, entry.term) for entry in raft_log.next_unstable()]


@pytest.mark.parametrize(
    ("first", "new", "to_write", "unstable_from"),
    [
        (6, [2], [(6, 2)], 5),
        (5, [2, 2], [(5, 2), (6, 2)], 5),
        (4, [2, 2], [(4, 2), (5, 2)], 4),
    ],
)
def test_entries_being_written_are_handed_out_again_only_if_replaced(
    first: int, new: list[int], to_write: list[tuple[int, int]], unstable_from: int
) -> None:
    """Entry 5 is being written, and is handed out for writing again only if new entries replace it."""
    raft_log = log(1, 1, 1, 1)
    raft_log.append(entries(1, first=5))
    raft_log.accept_unstable()

    raft_log.append(entries(*new, first=first))

    assert unstable(raft_log) == to_write
    assert (raft_log.unstable_from, raft_log.next_to_write) == (unstable_from, min(first, 6))


def test_replacing_an_entry_being_written_does_not_rewrite_earlier_ones() -> None:
    """Entries 5 to 7 are being written when 6 is replaced: 6 has to be written again, 5 has not."""
    raft_log = log(1, 1, 1, 1)
    raft_log.append(entries(1, 1, 1, first=5))
    raft_log.accept_unstable()

    raft_log.append(entries(2, first=6))

    assert unstable(raft_log) == [(6, 2)]
    assert raft_log.unstable_from == 5


def test_write_makes_entries_durable_unless_they_were_replaced() -> None:
    """A finished write counts only if the log still holds its last entry with the same term."""
    raft_log = log(1, 1)
    raft_log.append(entries(2, 2, 2, first=3))
    raft_log.accept_unstable()
    raft_log.append(entries(3, first=5))

    raft_log.stable_to(5, 2)
    replaced = raft_log.unstable_from
    raft_log.stable_to(4, 2)
    partly = raft_log.unstable_from
    raft_log.accept_unstable()
    raft_log.stable_to(5, 3)

    assert (replaced, partly, raft_log.unstable_from) == (3, 5, 6)


@pytest.mark.parametrize(("index", "term"), [(2, 1), (6, 2), (5, 1), (0, 0)])
def test_outdated_write_is_ignored(index: int, term: int) -> None:
    """A finished write is ignored if its last entry is durable already, missing, or of another term."""
    raft_log = log(1, 1)
    raft_log.append(entries(2, 2, 2, first=3))

    raft_log.stable_to(index, term)

    assert (raft_log.unstable_from, raft_log.next_to_write) == (3, 3)


def test_durable_entries_are_not_written_again() -> None:
    """Entries that are durable count as handed out, so they are not written again."""
    raft_log = log(1)
    raft_log.append(entries(2, 2, first=2))

    raft_log.stable_to(3, 2)

    assert unstable(raft_log) == []
    assert raft_log.next_to_write == 4


def test_write_that_ends_at_the_snapshot_index_makes_no_entry_durable() -> None:
    """A finished write that ends at the index of a snapshot makes no entry durable."""
    raft_log = log(1)
    raft_log.restore(Snapshot(9, 2, ConfState()))
    raft_log.append(entries(2, first=10))

    raft_log.stable_to(9, 2)

    assert raft_log.unstable_from == 10


def test_snapshot_becomes_durable_only_by_its_own_write() -> None:
    """The write of another snapshot does not make the waiting one durable."""
    raft_log = log(1)
    raft_log.restore(Snapshot(9, 2, ConfState()))
    waiting = raft_log.next_unstable_snapshot()
    raft_log.accept_unstable()

    raft_log.stable_snapshot_to(8)
    other = (raft_log.unstable_snapshot, raft_log.next_unstable_snapshot())
    raft_log.stable_snapshot_to(9)

    assert waiting is not None
    assert other == (waiting, None)
    assert (raft_log.snapshot, raft_log.unstable_snapshot) == (waiting, None)


# -- being applied --
def test_committed_entries_are_handed_out_once() -> None:
    """Raft paper, Figure 2: if commitIndex > lastApplied, increment lastApplied, apply."""
    raft_log = log(1, 1, 1, committed=2)

    first = [entry.index for entry in raft_log.next_committed()]
    raft_log.accept_applying(2, 10)
    again = raft_log.next_committed()
    raft_log.applied_to(2, 10)

    assert (first, again) == ([1, 2], [])
    assert (raft_log.last_applied, raft_log.applying) == (2, 2)


def test_applying_pauses_at_the_limit_until_entries_are_acknowledged() -> None:
    """No more entries are handed out while the size of those not yet applied is at or above the limit."""
    raft_log = log(1, 1, 1, limit=100, committed=3)

    raft_log.accept_applying(3, 100)
    raft_log.commit_to(3)
    full = raft_log.applying_paused
    raft_log.applied_to(1, 0)
    still = raft_log.applying_paused
    raft_log.applied_to(3, 1)

    assert (full, still, raft_log.applying_paused) == (True, True, False)


def test_applying_pauses_when_not_everything_was_handed_out() -> None:
    """If only a part of the committed entries was handed out, the rest waits until that part is applied."""
    size = encoded_size(entries(1))
    raft_log = log(1, 1, 1, limit=2 * size + 1, committed=3)

    page = raft_log.next_committed()
    raft_log.accept_applying(page[-1].index, 2 * size)
    paused = (raft_log.applying_paused, raft_log.next_committed())
    raft_log.applied_to(2, 2 * size)

    assert [entry.index for entry in page] == [1, 2]
    assert paused == (True, [])
    assert [entry.index for entry in raft_log.next_committed()] == [3]


def test_apply_limit_includes_outstanding_entries() -> None:
    """Entries that were handed out before and are not yet applied count towards the limit."""
    size = encoded_size(entries(1))
    raft_log = log(1, 1, 1, 1, limit=3 * size)
    raft_log.commit_to(2)
    raft_log.accept_applying(2, 2 * size)
    raft_log.commit_to(4)

    assert [entry.index for entry in raft_log.next_committed()] == [3]


def test_pages_that_are_outstanding_add_up() -> None:
    """Two pages of 60 bytes less 15 acknowledged bytes are 105, which is above the limit of 100."""
    raft_log = log(1, 1, 1, limit=100, committed=3)
    raft_log.accept_applying(1, 60)
    raft_log.accept_applying(3, 60)

    raft_log.applied_to(1, 15)

    assert (raft_log.applying_size, raft_log.applying_paused) == (105, True)


def test_applied_index_stays_within_bounds() -> None:
    """The applied index never goes back or beyond the commit index; the same index again is allowed."""
    raft_log = log(1, 1, 1, committed=2)
    raft_log.applied_to(1, 0)
    raft_log.applied_to(1, 0)

    with pytest.raises(AssertionError, match=r"applied\(0\) is out of range \[prevApplied\(1\)"):
        raft_log.applied_to(0, 0)
    with pytest.raises(AssertionError, match=r"applied\(3\) is out of range .*committed\(2\)"):
        raft_log.applied_to(3, 0)


def test_acknowledged_size_never_falls_below_zero() -> None:
    """Acknowledging more bytes than were handed out leaves 0, not a negative size."""
    raft_log = log(1, 1, committed=2)
    raft_log.accept_applying(1, 5)

    raft_log.applied_to(1, 50)

    assert raft_log.applying_size == 0


# -- recovery --
def test_entries_that_the_snapshot_covers_are_dropped() -> None:
    """Raft paper, Figure 13, rule 6: a disk may still hold them."""
    raft_log = RaftLog(Snapshot(2, 2, ConfState()), entries(1, 2, 2, 2))

    assert [entry.index for entry in raft_log.entries_from(3)] == [3, 4]
    assert (raft_log.commit_index, raft_log.last_applied, raft_log.unstable_from) == (2, 2, 5)


def test_log_that_contradicts_the_snapshot_is_dropped() -> None:
    """Raft paper, Figure 13, rule 7: the crash came between installing the snapshot and cutting the log."""
    raft_log = RaftLog(Snapshot(2, 3, ConfState()), entries(1, 1, 2, 2))

    assert (raft_log.entries_from(3), raft_log.last_index, raft_log.last_term()) == ([], 2, 3)


def test_recovered_log_has_no_holes() -> None:
    """A disk that lost an entry in the middle is broken."""
    with pytest.raises(AssertionError, match="the log has a hole: 2 is missing before 3"):
        RaftLog(None, [Entry(1, 1), Entry(1, 3)])


# -- sizes --
@pytest.mark.parametrize(
    ("entry", "size"),
    [
        (Entry(1, 1), 6), (Entry(0, 0), 6), (Entry(127, 128), 7), (Entry(16384, 1), 8),
        (Entry(1, 1, EntryType.NORMAL, b"x", 1), 9), (Entry(1, 1, EntryType.NORMAL, b"", 127), 135),
        (Entry(1, 1, EntryType.NORMAL, b"", 128), 137),
    ],
)  # fmt: skip
def test_encoded_size_is_that_of_the_wire_format(entry: Entry, size: int) -> None:
    """An entry takes 2 + (1 + v(term)) + (1 + v(index)) bytes and its data, v being the length as a varint."""
    assert encoded_size([entry]) == size
    assert encoded_size([entry, entry]) == 2 * size
    assert payload_size([entry, entry]) == 2 * entry.size


def test_limit_size_gives_the_longest_prefix_that_fits() -> None:
    """etcd util.go, `limitSize`."""
    five = entries(1, 1, 1, 1, 1)
    size = encoded_size(five[:1])

    assert [len(limit_size(five, limit)) for limit in (0, size, 2 * size - 1, 2 * size, 5 * size, NO_LIMIT)] == [
        1, 1, 1, 2, 5, 5,
    ]  # fmt: skip
    assert limit_size([], 0) == []


@pytest.mark.slow
@given(st.lists(st.tuples(st.sampled_from(["append", "write", "wrote", "commit"]), st.integers(0, 4)), max_size=30))
def test_writing_the_handed_out_entries_reproduces_the_log(steps: list[tuple[str, int]]) -> None:
    """A disk that performs every write that it is given holds the log up to `unstable_from`."""
    raft_log, disk, term = log(), {}, 1
    writing: list[tuple[int, int]] = []
    for operation, number in steps:
        if operation == "append":
            term += 1
            first = max(raft_log.last_index + 1 - number, raft_log.commit_index + 1)
            raft_log.append(entries(term, term, first=first))
        elif operation == "write":
            for entry in raft_log.next_unstable():
                disk = {index: held for index, held in disk.items() if index < entry.index} | {entry.index: entry}
            raft_log.accept_unstable()
            writing.append((raft_log.last_index, raft_log.last_term()))
        elif operation == "wrote" and writing:
            raft_log.stable_to(*writing.pop(0))
        elif operation == "commit":
            raft_log.commit_to(min(raft_log.commit_index + number, raft_log.last_index))
        stable = [entry for entry in raft_log.entries_from(1) if entry.index < raft_log.unstable_from]
        assert [disk.get(entry.index) for entry in stable] == stable
        assert raft_log.unstable_from <= raft_log.next_to_write <= raft_log.last_index + 1
