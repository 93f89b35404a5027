"""The layer of `RaftNode` that applies committed entries to the store and the membership, and takes snapshots.

Follows SwarmKit's raft.go `processCommitted`, `processEntry` and `doSnapshot`. `self.raw` is the Raft core.
"""

from collections.abc import Iterable
from typing import Any

from swarmsim.api.messages import (
    Committed,
    LogRewritten,
    MembersChanged,
    RemovedFromRaft,
    UnlockKeyChanged,
)
from swarmsim.api.objects import Cluster
from swarmsim.api.specs import ClusterSpec
from swarmsim.errors import ApiError, Panic
from swarmsim.machine import Outbox
from swarmsim.swarm.raft.membership import ConfChange, ConfChangeError, ConfChangeType, ConfChangeV2
from swarmsim.swarm.raft.messages import NONE, Compacted, Entry, EntryType, Snapshot
from swarmsim.swarm.store.actions import Action, Change, Proposal
from swarmsim.trace.events import EntriesApplied, LogCompacted, MembershipChanged, SnapshotInstalled, TicksDiffer
from .role_events import RoleEventsLayer
from .storage import Keys


def proposed_values(entries: Iterable[Entry]) -> tuple[tuple[int, str], ...]:
    """Return the index and the text of each entry that an experiment proposed."""
    values = []
    for entry in entries:
        if type(entry.data) is str:
            values.append((entry.index, entry.data))
    return tuple(values)


def entry_kinds(entries: Iterable[Entry]) -> tuple[tuple[int, str], ...]:
    """Return the index and the kind of each entry that holds no command."""
    kinds = []
    for entry in entries:
        if entry.type is not EntryType.NORMAL:
            kinds.append((entry.index, "members"))
        elif entry.data is None:
            kinds.append((entry.index, "empty"))
    return tuple(kinds)


class ApplyingLayer(RoleEventsLayer):
    def _install(self, snapshot: Snapshot, out: Outbox) -> None:
        changes = self._restore_snapshot(snapshot)
        out.emit(SnapshotInstalled(self.node, snapshot.index, snapshot.term))
        self._publish(snapshot.index, changes, out)

    def _restore_snapshot(self, snapshot: Snapshot) -> list[Change]:
        """Replace the store and the membership with the snapshot's contents, and return the changes to the store."""
        content, group = snapshot.data
        self.group.restore(group)
        self.is_member = self.id in self.group.members
        self._snapshot_index = snapshot.index
        return self.store.restore(content)

    def _apply(self, entries: Any, out: Outbox) -> None:
        terms = tuple([entry.term for entry in entries])
        cause = out.cause
        out.emit(EntriesApplied(self.node, self.raw.current_term, entries[0].index, terms, proposed_values(entries)))
        for entry in entries:
            out.cause = cause
            if type(entry.data) is Proposal:
                self._apply_proposal(entry, out)
            elif entry.type is not EntryType.NORMAL:
                self._apply_membership(entry, out)
            self.store.index = entry.index
        cluster = self.store.cluster
        if cluster is not None and cluster.unlock_key != self._unlock_key:
            self._notify_unlock_key(cluster, out)
        out.cause = cause

    def _notify_unlock_key(self, cluster: Cluster, out: Outbox) -> None:
        """Pass a changed unlock key to the node. Every manager does this (manager.go `watchForClusterChanges`)."""
        self._unlock_key = cluster.unlock_key
        out.send_local("node", UnlockKeyChanged(cluster.unlock_key, cluster.version))

    def _apply_proposal(self, entry: Entry, out: Outbox) -> None:
        proposal: Proposal = entry.data
        pending = self._pending_proposals.pop(id(proposal), None)  # None unless this member proposed it
        changes = self.store.apply(proposal.actions, entry.index)
        changes = self.recorder.record(out, entry.index, changes, proposal.component, proposal.writer)
        if pending is not None:
            _, on_commit = pending
            on_commit(out.cause)
        if self.leadership_signaled:
            self._publish(entry.index, changes, out)

    def _publish(self, index: int, changes: list[Change], out: Outbox) -> None:
        """Send `Committed` to each component that watches one of the changed object types."""
        kinds = {type(change.new) for change in changes}
        message = Committed(index, tuple(changes))
        for name, watched in self.watches.items():
            if not kinds.isdisjoint(watched):
                out.send_local(name, message)

    def changes_between(self, after: int, last: int) -> list[tuple[int, tuple[Action, ...]]]:
        """Return the actions in the log entries (after, last], or raise `ApiError` (raft.go `ChangesBetween`)."""
        if after > last:
            raise ApiError("Unknown", "versions are out of order")
        if last > self.raw.log.last_index:
            raise ApiError("Unknown", "last version is out of bounds")
        try:
            entries = self.raw.log.slice(after + 1, last + 1)
        except Compacted:
            raise ApiError("Unknown", "requested index is unavailable due to compaction") from None
        return [(entry.index, entry.data.actions) for entry in entries if type(entry.data) is Proposal]

    # -- taking snapshots --
    def settings(self) -> ClusterSpec:
        """Return the current snapshot settings from the stored cluster object (`getCurrentRaftConfig`).

        Ignore its heartbeat and election ticks, because a member keeps the values that it started with.
        """
        cluster = self.store.cluster
        return cluster.spec if cluster is not None else self.spec

    def _compare_ticks(self, out: Outbox) -> None:
        """Report once if the cluster object's tick settings differ from this member's (manager.go `Run`)."""
        cluster, local = self.store.cluster, self.spec
        if cluster is None or self.raw.leader_id == NONE:
            return
        self._ticks_compared = True
        if (cluster.spec.heartbeat_tick, cluster.spec.election_tick) != (local.heartbeat_tick, local.election_tick):
            out.emit(TicksDiffer(self.node, local.heartbeat_tick, local.election_tick))

    def _compact(self, out: Outbox) -> None:
        """Take a snapshot if one is due, and keep some entries for slow followers (raft.go `doSnapshot`).

        A `snapshot_interval` of 0 disables periodic snapshots.
        """
        applied, settings = self.store.index, self.settings()
        interval = settings.snapshot_interval
        ends_rotation = self._rotation_index is not None and applied >= self._rotation_index
        is_due = interval and applied - self._snapshot_index >= interval
        if not is_due and not ends_rotation:
            return
        self._snapshot_index = applied
        conf = self.raw.configuration_at(applied)
        snapshot = self.raw.create_snapshot(applied, conf, (self.store.save(), self.group.save()))
        keep_from = applied - settings.log_entries_for_slow_followers
        if keep_from >= self.raw.log.first_index:
            self.raw.compact(keep_from)
            cause = out.cause
            out.emit(LogCompacted(self.node, keep_from))
            out.cause = cause
        out.save(self.storage.save_snapshot(snapshot, 0 if ends_rotation else settings.keep_old_snapshots))
        if ends_rotation:
            self._finish_key_rotation(out)

    # -- rotating the log's encryption key --
    def rotate_key(self, pending: str, out: Outbox) -> None:
        """Switch to a new key, and schedule a snapshot to replace the data written with the old key.

        Follows raft.go `maybeMarkRotationFinished`. The latest snapshot also uses the old key, so the new one must have
        a higher index (`needsSnapshot`).
        """
        self._rotation_index = max(self.raw.log.last_index, self._snapshot_index + 1)
        out.save(self.storage.rotate(pending))
        self._compact(out)

    def _finish_key_rotation(self, out: Outbox) -> None:
        self._rotation_index = None
        self.storage.keys = Keys(self.storage.keys.for_writing)
        out.send_local("node", LogRewritten(self.storage.keys.current))

    # -- membership --
    def _apply_membership(self, entry: Entry, out: Outbox) -> None:
        change: ConfChange | ConfChangeV2 | None = entry.data
        leader = self.raw.leader_id
        try:
            self.raw.apply_conf_change(change)
        except ConfChangeError as error:
            raise Panic(str(error)) from None  # etcd raft.go `applyConfChange`
        if self.spec.raft.latest_configuration:
            out.emit(MembershipChanged(self.node, entry.index, *self._hosts_of(self.raw.configuration_at(entry.index))))
            return
        removed_ids = self.group.apply(change)
        if self._adds_this_member(change):
            self.is_member = True
        if self.is_member:
            out.emit(MembershipChanged(self.node, entry.index, *self._configuration()))
        self.group.on_change_applied(change, out)
        if self._skipping_since is not None:
            self._wake(out)
        if self.leadership_signaled:
            out.send_local("dispatcher", MembersChanged(self.members()))
        if self.id in removed_ids:
            self._on_removed(out)
        elif leader in removed_ids:
            self.raw.campaign()  # a SwarmKit quirk: the core refuses, as this entry is not yet marked applied

    def _adds_this_member(self, change: ConfChange | ConfChangeV2 | None) -> bool:
        if isinstance(change, ConfChange):
            return change.type is ConfChangeType.ADD_NODE and change.node_id == self.id
        return self.id in self.raw.progress

    def _configuration(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the hosts of the new and the old configuration. The old one is empty except in joint consensus."""
        conf = self.raw.conf
        return self._hosts_of(conf) if conf.voters_outgoing else (tuple(sorted(self.members())), ())

    def _on_removed(self, out: Outbox) -> None:
        """Notify the node's supervisor, once, that this member was removed. The supervisor stops the manager."""
        if not self._removed:
            self._removed = True
            out.send_local("node", RemovedFromRaft())
