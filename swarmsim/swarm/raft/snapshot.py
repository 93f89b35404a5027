"""Implements log compaction, and sends snapshots to servers that are too far behind (Raft section 7, Figure 13).

Follows etcd's raft.go: `maybeSendSnapshot`, `handleSnapshot`, `restore`, and `stepLeader` for MsgSnapStatus. A snapshot
is sent in a single chunk, and its data is opaque to Raft. `replication.py` decides when to send one.
"""

from typing import Any

from .membership import Membership
from .messages import AppendEntriesResponse, ConfState, InstallSnapshot, Snapshot, SnapshotStatus
from .progress import SNAPSHOT, Progress
from .state import FOLLOWER


class Snapshots(Membership):
    __slots__ = ()

    # -- the application --
    def create_snapshot(self, index: int, conf_state: ConfState, data: Any, size: int = 0) -> Snapshot:
        """Create a snapshot of the state at `index`, and keep it for sending to peers. The driver persists it."""
        assert index <= self.log.commit_index, f"snapshot at {index}, committed is {self.log.commit_index}"
        term = self.log.term(index)
        assert term is not None, f"snapshot at {index}, which the log no longer holds"
        snapshot = Snapshot(index, term, conf_state, data, size)
        self.log.keep_snapshot(snapshot)
        return snapshot

    def compact(self, index: int) -> None:
        """Drop the log up to and including `index`. Raises Compacted if those entries are already dropped."""
        self.log.compact(index)

    # -- the leader --
    def newest_snapshot(self) -> Snapshot | None:
        """Return the snapshot to send, or None if none is available (etcd: `ErrSnapshotTemporarilyUnavailable`)."""
        if self.log.unstable_snapshot is not None:
            return self.log.unstable_snapshot
        source = self.config.snapshot_source
        return self.log.snapshot if source is None else source()

    def send_snapshot(self, dst: int, record: Progress) -> bool:
        """Send InstallSnapshot and return True, unless there is no snapshot or the peer has not responded recently."""
        if not record.recent_active:
            return False
        snapshot = self.newest_snapshot()
        if snapshot is None:
            return False
        assert snapshot.index > 0, "an empty snapshot cannot help anybody"
        record.become_snapshot(snapshot.index)
        self.send(InstallSnapshot(self.id, dst, self.current_term, snapshot))
        return True

    def handle_snapshot_status(self, m: SnapshotStatus) -> None:
        """Handle a delivery report: wait for the peer's response on success, or for a heartbeat response on failure."""
        record = self.progress.get(m.src)
        if record is None or record.state is not SNAPSHOT:
            return
        if not m.ok:
            record.pending_snapshot = 0
        record.become_probe()
        record.paused = True

    # -- the follower --
    def handle_install_snapshot(self, m: InstallSnapshot) -> None:
        """Handle InstallSnapshot (Figure 13), and respond with the index up to which the two logs match."""
        self.election_elapsed = 0
        self.leader_id = m.src
        restored = self.restore(m.snapshot)
        index = self.log.last_index if restored else self.log.commit_index
        self.send_after_append(AppendEntriesResponse(self.id, m.src, self.current_term, index))

    def is_news(self, snapshot: Snapshot) -> bool:
        """Return whether the snapshot is news to us: beyond our commit index. Restoring an older one loses entries."""
        return snapshot.index > self.log.commit_index

    def accepts_members(self, members: ConfState) -> bool:
        """Return whether a snapshot with this configuration may be restored: etcd requires that it includes us."""
        return any(self.id in ids for ids in (members.voters, members.learners, members.voters_outgoing))

    def restore(self, snapshot: Snapshot) -> bool:
        """Restore a snapshot and return True, or return False if it is not needed. It may still commit entries."""
        assert self.role is FOLLOWER, f"a {self.role.name.lower()} cannot restore a snapshot"
        log = self.log
        if not self.is_news(snapshot):
            return False
        members = snapshot.conf_state
        if not self.accepts_members(members):
            return False  # we are not a member: the snapshot is from another configuration, or a future one
        if log.matches(snapshot.index, snapshot.term):
            log.commit_to(snapshot.index)
            return False
        log.restore(snapshot)
        self.votes.clear()
        self.restore_members(members)
        return True
