"""Implements the replicated log (Raft section 5.3) and its compaction (Raft section 7).

Combines etcd's log.go, log_unstable.go and storage.go: one object holds both the durable entries and the *unstable*
ones, which are not on disk yet. The driver, which does the I/O, writes and applies entries in the background:

    first_index ..... unstable_from ..... next_to_write ..... last_index
    | durable        | being written     | not given to the driver yet |

    last_applied <= applying <= commit_index

Entries before `first_index` are compacted, but the term of the entry at `first_index - 1` is still known. etcd reads
durable entries from the application's storage. Here `stable_to` only moves a pointer, with the same visible result.
"""

from collections.abc import Sequence

from swarmsim.errors import Panic
from .messages import NO_LIMIT, Compacted, Entry, Snapshot, SnapshotOutOfDate, encoded_size

#: The exact message of `commitTo` in etcd's log.go, because users search for this text.
COMMIT_OUT_OF_RANGE = "tocommit({}) is out of range [lastIndex({})]. Was the raft log corrupted, truncated, or lost?"


def limit_size(entries: list[Entry], max_size: int) -> list[Entry]:
    """Return the longest prefix within `max_size` encoded bytes, but at least one entry (etcd util.go, `limitSize`)."""
    if len(entries) <= 1 or max_size >= NO_LIMIT:
        return entries
    total = 0
    for count, entry in enumerate(entries):
        total += encoded_size((entry,))
        if total > max_size and count > 0:
            return entries[:count]
    return entries


class RaftLog:
    """The log entries and the pointers into them. Indexes start at 1."""

    __slots__ = (
        "_base_term",
        "_entries",
        "applying",
        "applying_paused",
        "applying_size",
        "commit_index",
        "first_index",
        "last_applied",
        "last_index",
        "max_applying_size",
        "next_to_write",
        "snapshot",
        "snapshot_being_written",
        "unstable_from",
        "unstable_snapshot",
    )

    def __init__(
        self, snapshot: Snapshot | None = None, entries: Sequence[Entry] = (), max_applying_size: int = NO_LIMIT
    ) -> None:
        """Recover the log from disk. All entries are durable, and those that the snapshot covers are dropped.

        If the entry at the snapshot's index has a different term, the server crashed after installing the snapshot and
        before truncating the log. All entries are then dropped (Figure 13, rules 6 and 7).
        """
        self._base_term = snapshot.term if snapshot else 0
        self.first_index = snapshot.index + 1 if snapshot else 1
        kept = [entry for entry in entries if entry.index >= self.first_index]
        if any(e.index == self.first_index - 1 and e.term != self._base_term for e in entries):
            kept = []
        for index, entry in enumerate(kept, self.first_index):
            assert entry.index == index, f"the log has a hole: {index} is missing before {entry.index}"
        self._entries = kept
        self.last_index = self.first_index + len(kept) - 1
        self.unstable_from = self.next_to_write = self.last_index + 1
        self.snapshot = snapshot  # the newest durable snapshot
        self.unstable_snapshot: Snapshot | None = None
        self.snapshot_being_written = False
        self.commit_index = self.applying = self.last_applied = self.first_index - 1
        self.max_applying_size = max_applying_size
        self.applying_size = 0
        self.applying_paused = False

    # -- reading --
    def term(self, index: int) -> int | None:
        """Return the term of the entry at `index`, or None if the entry is compacted or does not exist yet."""
        offset = index - self.first_index
        if offset >= 0:
            return self._entries[offset].term if index <= self.last_index else None
        return self._base_term if offset == -1 else None

    def last_term(self) -> int:
        """Return the term of the last entry, even if that entry is compacted."""
        return self._entries[-1].term if self._entries else self._base_term

    def matches(self, index: int, term: int) -> bool:
        """Return whether the log contains this entry. (0, 0) matches every log that was never compacted."""
        return self.term(index) == term

    def slice(self, low: int, high: int, max_size: int = NO_LIMIT) -> list[Entry]:
        """Return the entries in [low, high), limited to `max_size` bytes but at least one entry."""
        assert low <= high, f"slice [{low}, {high}) ends before it begins"
        if low < self.first_index:
            raise Compacted(f"{low} is compacted, the log begins at {self.first_index}")
        assert high <= self.last_index + 1, f"slice [{low}, {high}) ends beyond {self.last_index}"
        return limit_size(self._entries[low - self.first_index : high - self.first_index], max_size)

    def entries_from(self, index: int, max_size: int = NO_LIMIT) -> list[Entry]:
        """Return the entries from `index` to the end of the log, limited to `max_size` bytes."""
        if index > self.last_index:
            return []
        return self.slice(index, self.last_index + 1, max_size)

    def find_conflict_by_term(self, index: int, term: int) -> tuple[int, int]:
        """Return (index, term) of the last entry up to `index` whose term is at most `term`, or is unknown (0).

        Both the leader and the follower use this after a rejection, so that one probe per term is enough (Raft section
        5.3, "the protocol can be optimized"; etcd log.go, `findConflictByTerm`).
        """
        while index > 0:
            entry_term = self.term(index)
            if entry_term is None:
                return index, 0
            if entry_term <= term:
                return index, entry_term
            index -= 1
        return 0, 0

    # -- appending and committing --
    def append(self, entries: Sequence[Entry]) -> int:
        """Append entries, first truncating the log at their first index. Returns the new last index."""
        first = entries[0].index
        if first <= self.commit_index:
            raise Panic(f"entry {first} conflicts with committed entry [committed({self.commit_index})]")
        assert first <= self.last_index + 1, f"a hole: {first} does not follow {self.last_index}"
        if first <= self.last_index:
            del self._entries[first - self.first_index :]
        self._entries.extend(entries)
        self.last_index = entries[-1].index
        if first < self.unstable_from:
            self.unstable_from = self.next_to_write = first
        elif first < self.next_to_write:
            self.next_to_write = first
        return self.last_index

    def first_new(self, entries: Sequence[Entry]) -> int:
        """Return the position of the first entry that the log lacks, or `len(entries)` (AppendEntries rule 3)."""
        for position, entry in enumerate(entries):
            if self.term(entry.index) != entry.term:
                return position
        return len(entries)

    def commit_to(self, index: int) -> None:
        """Raise the commit index to `index`. The commit index never decreases."""
        if index > self.commit_index:
            if index > self.last_index:
                raise Panic(COMMIT_OUT_OF_RANGE.format(index, self.last_index))
            self.commit_index = index

    # -- writing to disk --
    def next_unstable(self) -> list[Entry]:
        """Return the entries that have not been given to the driver for writing yet."""
        return self._entries[self.next_to_write - self.first_index :]

    def next_unstable_snapshot(self) -> Snapshot | None:
        return None if self.snapshot_being_written else self.unstable_snapshot

    def accept_unstable(self) -> None:
        """Record that the driver is now writing all unstable entries and the unstable snapshot."""
        self.next_to_write = self.last_index + 1
        self.snapshot_being_written = self.unstable_snapshot is not None

    def stable_to(self, index: int, term: int) -> None:
        """Mark the log as durable up to `index`, unless that entry was replaced (etcd log_unstable.go, `stableTo`)."""
        if index < self.unstable_from or self.term(index) != term:
            return
        self.unstable_from = index + 1
        self.next_to_write = max(self.next_to_write, index + 1)

    def stable_snapshot_to(self, index: int) -> None:
        if self.unstable_snapshot is not None and self.unstable_snapshot.index == index:
            self.snapshot = self.unstable_snapshot
            self.unstable_snapshot = None
            self.snapshot_being_written = False

    # -- applying --
    def has_next_committed(self) -> bool:
        return self.applying < self.commit_index and not self.applying_paused and self.unstable_snapshot is None

    def next_committed(self) -> list[Entry]:
        """Return the next committed entries to apply, within the size limit (etcd log.go, `nextCommittedEnts`)."""
        if not self.has_next_committed():
            return []
        return self.slice(self.applying + 1, self.commit_index + 1, self.max_applying_size - self.applying_size)

    def accept_applying(self, index: int, size: int) -> None:
        """Record that entries up to `index` are being applied. If the size limit was reached, pause until they are."""
        self.applying = index
        self.applying_size += size
        self.applying_paused = self.applying_size >= self.max_applying_size or index < self.commit_index

    def applied_to(self, index: int, size: int) -> None:
        """Record that the entries up to `index`, of `size` bytes, have been applied (Figure 2, lastApplied)."""
        if not self.last_applied <= index <= self.commit_index:
            bounds = f"prevApplied({self.last_applied}), committed({self.commit_index})"
            raise Panic(f"applied({index}) is out of range [{bounds}]")
        self.last_applied = index
        self.applying = max(self.applying, index)
        self.applying_size = max(0, self.applying_size - size)
        self.applying_paused = self.applying_size >= self.max_applying_size

    # -- snapshots and compaction --
    def restore(self, snapshot: Snapshot) -> None:
        """Replace the whole log with a snapshot from the leader (Figure 13, rule 7)."""
        self._entries.clear()
        self._base_term = snapshot.term
        self.first_index = self.unstable_from = self.next_to_write = snapshot.index + 1
        self.last_index = self.commit_index = snapshot.index
        self.unstable_snapshot = snapshot
        self.snapshot_being_written = False

    def keep_snapshot(self, snapshot: Snapshot) -> None:
        """Store a newer snapshot that this server has taken (etcd storage.go, `CreateSnapshot`)."""
        if self.snapshot is not None and snapshot.index <= self.snapshot.index:
            raise SnapshotOutOfDate(f"there is a snapshot at {self.snapshot.index}, newer than {snapshot.index}")
        self.snapshot = snapshot

    def compact(self, index: int) -> None:
        """Drop the entries up to and including `index` (etcd storage.go, `Compact`)."""
        if index < self.first_index:
            raise Compacted(f"{index} is compacted, the log begins at {self.first_index}")
        assert index <= self.commit_index, f"cannot compact {index}, committed is {self.commit_index}"
        assert index < self.next_to_write, f"cannot compact {index}, which was never handed out to be written"
        offset = index - self.first_index
        self._base_term = self._entries[offset].term
        del self._entries[: offset + 1]
        self.first_index = index + 1
