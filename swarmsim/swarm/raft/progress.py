"""Tracks each member's replication progress on the leader: Figure 2's nextIndex and matchIndex, and flow control.

Follows etcd's tracker/progress.go, tracker/state.go and tracker/inflights.go. A member is in one of three states:

    PROBE      Finding where the logs agree. At most one message with entries is sent per heartbeat round trip.
    REPLICATE  Streaming. `next_index` runs ahead of the acknowledgments, limited by the in-flight window.
    SNAPSHOT   The member's log is too far behind. Replication waits until it has received a snapshot.

Read next: `replication.py`, which uses these records.
"""

from collections import deque
from enum import IntEnum


class ProgressState(IntEnum):
    PROBE = 0
    REPLICATE = 1
    SNAPSHOT = 2


PROBE = ProgressState.PROBE
REPLICATE = ProgressState.REPLICATE
SNAPSHOT = ProgressState.SNAPSHOT


class Inflights:
    """The unacknowledged messages to one member, oldest first, as (index of the last entry, size in bytes)."""

    __slots__ = ("max_bytes", "max_count", "total_bytes", "window")

    def __init__(self, max_count: int, max_bytes: int = 0) -> None:
        self.max_count = max_count
        self.max_bytes = max_bytes  # 0 means no limit
        self.window: deque[tuple[int, int]] = deque()
        self.total_bytes = 0

    def copy(self) -> Inflights:
        clone = Inflights(self.max_count, self.max_bytes)
        clone.window.extend(self.window)
        clone.total_bytes = self.total_bytes
        return clone

    def full(self) -> bool:
        """Return whether the window is full. This is checked before adding, so one message may exceed `max_bytes`."""
        if len(self.window) >= self.max_count:
            return True
        return self.max_bytes != 0 and self.total_bytes >= self.max_bytes

    def add(self, last_index: int, size: int) -> None:
        assert not self.full(), f"the window is full, cannot add {last_index}"
        self.window.append((last_index, size))
        self.total_bytes += size

    def free_up_to(self, index: int) -> None:
        """Forget the messages whose last entry is acknowledged by `index` (etcd: `FreeLE`)."""
        window = self.window
        while window and window[0][0] <= index:
            _, size = window.popleft()
            self.total_bytes -= size

    def clear(self) -> None:
        self.window.clear()
        self.total_bytes = 0


class Progress:
    """The leader's record of one member (etcd: `tracker.Progress`)."""

    __slots__ = (
        "inflights",
        "is_learner",
        "match_index",
        "next_index",
        "paused",
        "pending_snapshot",
        "recent_active",
        "sent_commit",
        "state",
    )

    def __init__(self, next_index: int, inflights: Inflights, is_learner: bool = False) -> None:
        #: The highest index known to be replicated on the member.
        self.match_index = 0
        #: The index of the next entry to send. Always greater than `match_index`.
        self.next_index = next_index
        #: The messages with entries that the member has not acknowledged. Used only in REPLICATE.
        self.inflights = inflights
        #: Whether the member receives the log without counting towards a quorum.
        self.is_learner = is_learner
        #: Whether the member has responded since the leader last checked its quorum.
        self.recent_active = True  # a new member must not fail CheckQuorum before it can respond
        self.restart(0, next_index)

    def restart(self, match_index: int, next_index: int) -> None:
        """Forget the progress from earlier terms. The caller sets `recent_active`."""
        self.match_index = match_index
        self.next_index = next_index
        self.sent_commit = 0  # the last commit index that was sent to the member
        self._enter(PROBE)

    def copy(self) -> Progress:
        """Return an independent copy, for inspection or for trying out a new configuration."""
        clone = Progress.__new__(Progress)
        for name in Progress.__slots__:
            setattr(clone, name, getattr(self, name))
        clone.inflights = self.inflights.copy()
        return clone

    def _enter(self, state: ProgressState) -> None:
        self.paused = False  # whether entries are held back, because a probe is unanswered or the window is full
        self.pending_snapshot = 0  # the index of the snapshot that is being sent, or 0
        self.state = state
        self.inflights.clear()

    def become_probe(self) -> None:
        """Start probing after the pending snapshot, if there is one, or else after `match_index`."""
        next_index = self.match_index + 1
        if self.state is SNAPSHOT:
            next_index = max(next_index, self.pending_snapshot + 1)
        self._enter(PROBE)
        self.next_index = next_index
        self.sent_commit = min(self.sent_commit, next_index - 1)

    def become_replicate(self) -> None:
        self._enter(REPLICATE)
        self.next_index = self.match_index + 1

    def become_snapshot(self, index: int) -> None:
        self._enter(SNAPSHOT)
        self.pending_snapshot = index
        self.next_index = index + 1
        self.sent_commit = index

    def is_paused(self) -> bool:
        return self.paused or self.state is SNAPSHOT

    def sent_entries(self, count: int, size: int) -> None:
        """Record that an AppendEntries with `count` entries was sent. An empty message does not pause probing."""
        if self.state is REPLICATE:
            if count:
                self.next_index += count
                self.inflights.add(self.next_index - 1, size)
            # While the window is full, each heartbeat response unpauses the member for one probe.
            self.paused = self.inflights.full()
        elif count:
            self.paused = True

    def can_bump_commit(self, commit_index: int) -> bool:
        """Return whether sending `commit_index` could advance the member's commit index.

        It cannot if the last commit index that was sent already covers all entries that were sent.
        """
        return commit_index > self.sent_commit and self.sent_commit < self.next_index - 1

    def maybe_update(self, index: int) -> bool:
        """Update matchIndex and nextIndex after an acknowledgment (Figure 2). Returns False if it is stale."""
        if index <= self.match_index:
            return False
        self.match_index = index
        self.next_index = max(self.next_index, index + 1)
        self.paused = False
        return True

    def maybe_decrement(self, rejected: int, hint: int) -> bool:
        """Decrement nextIndex after the index `rejected` was refused (Figure 2). Returns False if that is stale."""
        if self.state is REPLICATE:
            if rejected <= self.match_index:
                return False
            self.next_index = self.match_index + 1
        else:
            # A probe is always for next_index - 1, so any other rejection is stale.
            if rejected != self.next_index - 1:
                return False
            self.next_index = max(min(rejected, hint + 1), self.match_index + 1)
            self.paused = False
        self.sent_commit = min(self.sent_commit, self.next_index - 1)
        return True
