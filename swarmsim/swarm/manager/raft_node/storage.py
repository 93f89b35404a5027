"""A Raft member's durable state: the encrypted write-ahead log (WAL) and snapshots.

Follows SwarmKit's manager/state/raft/storage.go and storage/ (`EncryptedRaftLogger`, `ReadRepairWAL`), and etcd's
server/storage/wal and snap. The WAL is an append-only sequence of records: the member's ID, entries, hard states and
snapshot markers. It is split into segments, and segments that no snapshot needs are deleted.

At startup, `RaftStorage.open` handles damage as follows:

* A torn record at the end, caused by a power loss during a write, is truncated once (`wal.Repair`).
* A corrupt record prevents the start, because later records may depend on it.
* An unreadable snapshot is discarded, and an older one is used. If there is none, the WAL must be complete.
* Records encrypted with a key that this node does not have prevent the start.

Encryption is modeled by storing the key's name in each record. On disk, a WAL record is stored under its sequence
number, and a snapshot under `("snap", index)`.

Unlike in etcd, a segment holds 4 MiB instead of 64 MiB, because entries are counted at a sixteenth of their real size.
Broken snapshots are deleted instead of renamed to `.broken`. Entries that a leader's snapshot invalidated stay invalid
after a restart, whereas etcd reads them again.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import Enum
from typing import Any, NamedTuple

from swarmsim.machine import CorruptedValue, TornValue
from swarmsim.swarm.raft.messages import Entry, HardState, Snapshot

#: etcd wal.go `SegmentSizeBytes`, scaled to the entry sizes used here.
SEGMENT_BYTES = 4 << 20
#: The size of a record without its data.
RECORD_OVERHEAD_BYTES = 32

CANNOT_DECRYPT = "no decryption error using NACL secretbox"  # the exact text of encryption/nacl.go
CRC_MISMATCH = "walpb: crc mismatch"
FILE_NOT_FOUND = "wal: file not found"


class RecordKind(Enum):
    """The record types of etcd's wal.go. `SEGMENT` models a segment's file name, and holds the last index before it."""

    SEGMENT = "segment"
    METADATA = "metadata"
    ENTRY = "entry"
    STATE = "state"
    SNAPSHOT = "snapshot"


# Each start of a manager reads its whole log, and a global name is several times faster than an enum's attribute.
SEGMENT, ENTRY, STATE = RecordKind.SEGMENT, RecordKind.ENTRY, RecordKind.STATE


class Record(NamedTuple):
    kind: RecordKind
    data: Any
    key: str = ""  # the encryption key; only entries and snapshots have one (storage/walwrap.go, snapwrap.go)


class Keys(NamedTuple):
    """The names of a node's data encryption keys, which SwarmKit keeps in its TLS key's headers (manager/deks.go)."""

    current: str
    pending: str = ""  # the new key during a rotation

    @property
    def for_writing(self) -> str:
        return self.pending or self.current


class LogRefused(Exception):
    """The data on disk is unusable, so the member cannot start."""

    def __init__(self, message: str, disk_problem: str = "") -> None:
        super().__init__(message)
        self.disk_problem = disk_problem  # as in `ManagerStopped`


class Recovered(NamedTuple):
    """The Raft state that was read from disk."""

    raft_id: int
    snapshot: Snapshot | None
    entries: Sequence[Entry]
    hard_state: HardState
    torn: str = ""  # a description of the torn record that was truncated, if any
    broken: tuple[int, ...] = ()  # indices of snapshots that could not be read
    rotated: bool = False  # whether all entries are encrypted with the pending key

    @property
    def is_empty(self) -> bool:
        return self.snapshot is None and not self.entries


EMPTY_STATE = Recovered(0, None, (), HardState())

DiskContents = Mapping[Any, Any]
Writes = dict[Any, Any]  # disk key -> its new value, or None to delete it


class Segment(NamedTuple):
    first: int  # the sequence number of the segment's first record
    previous_index: int  # the index of the last entry before the segment


class RaftStorage:
    """The WAL writer. Its methods return the disk writes to perform, and it tracks where the records are."""

    def __init__(self, keys: Keys, segment_bytes: int = SEGMENT_BYTES) -> None:
        self.keys = keys
        self.recovered = EMPTY_STATE
        self.segment_bytes = segment_bytes
        self.raft_id = 0
        self.snapshots: list[int] = []  # the indices of the retained snapshots, oldest first
        self.segments: list[Segment] = []
        self._next_seq = 0
        self._last_segment_bytes = 0
        self._last_index = 0
        self._state: HardState | None = None

    # -- reading --
    @classmethod
    def open(cls, saved: DiskContents, keys: Keys, segment_bytes: int = SEGMENT_BYTES) -> tuple[RaftStorage, Writes]:
        """Read a disk, and return the storage and the repairs to write first. Raise `LogRefused` if it is unusable."""
        storage = cls(keys, segment_bytes)
        records = _wal_records(saved)
        if not records:
            return storage, {}
        indices = snapshot_indices(saved)
        snapshot, broken = _newest_snapshot(saved, indices, keys)
        first_seq = _first_seq_to_read(records, snapshot.index if snapshot else 0)
        intact, torn_seq = _read_from(records, first_seq)
        recovered = _replay(intact, snapshot, keys)
        storage.recovered = recovered._replace(torn=_describe_torn(records, torn_seq), broken=broken)
        repair: Writes = {} if torn_seq is None else {seq: None for seq in records if seq >= torn_seq}
        for seq in repair:
            del records[seq]
        repair |= {("snap", index): None for index in broken}
        storage._restore_position(records, [index for index in indices if index not in broken])
        return storage, repair

    def _restore_position(self, kept: Mapping[int, Any], snapshots: list[int]) -> None:
        """Restore the writer's position and its lists of segments and snapshots."""
        recovered = self.recovered
        self.raft_id = recovered.raft_id
        self.snapshots = snapshots
        self._next_seq = max(kept, default=-1) + 1
        starts = [seq for seq, record in kept.items() if type(record) is Record and record.kind is SEGMENT]
        self.segments = [Segment(seq, kept[seq].data) for seq in starts]
        last_start = max(starts, default=0)
        last_segment = [record for seq, record in kept.items() if seq >= last_start]
        sizes = [record.data.size for record in last_segment if type(record) is Record and record.kind is ENTRY]
        self._last_segment_bytes = sum(sizes) + len(last_segment) * RECORD_OVERHEAD_BYTES
        snapshot_index = recovered.snapshot.index if recovered.snapshot else 0
        self._last_index = recovered.entries[-1].index if recovered.entries else snapshot_index
        self._state = recovered.hard_state

    # -- writing --
    def create(self, raft_id: int) -> Writes:
        """Start an empty WAL for the member with this Raft ID."""
        writes: Writes = {}
        self.raft_id = raft_id
        self._start_segment(writes)
        return writes

    def rotate(self, pending: str) -> Writes:
        """Start a new segment, and encrypt all further records with the key `pending` (`RotateEncryptionKey`)."""
        writes: Writes = {}
        self.keys = Keys(self.keys.current, pending)
        self._start_segment(writes)
        return writes

    def begin_at(self, snapshot: Snapshot, state: HardState) -> Writes:
        """Start a WAL at a snapshot, as if all older segments had been deleted."""
        writes: Writes = {}
        self._last_index = snapshot.index
        self._state = state
        self.segments = []
        self._start_segment(writes)
        writes |= self.save_snapshot(snapshot, 0)
        return writes

    def save(self, snapshot: Snapshot | None, entries: Sequence[Entry], state: HardState | None, keep: int) -> Writes:
        """Write the snapshot, entries and hard state in that order, so the commit index never exceeds the log.

        Follows raft.go `saveToStorage` and wal.go `Save`. `keep` is the number of older snapshots to retain.
        """
        writes: Writes = {}
        if snapshot is not None:
            writes = self.save_snapshot(snapshot, keep)
            self._last_index = max(self._last_index, snapshot.index)
        for entry in entries:
            self._add(writes, Record(RecordKind.ENTRY, entry, self.keys.for_writing), entry.size)
        if entries:
            self._last_index = entries[-1].index
        if state is not None:
            self._state = state
            self._add(writes, Record(RecordKind.STATE, state))
        if self._last_segment_bytes > self.segment_bytes:
            self._start_segment(writes)
        return writes

    def save_snapshot(self, snapshot: Snapshot, keep: int) -> Writes:
        """Write a snapshot's WAL marker and its file, then delete old snapshots and segments (`GC`)."""
        writes: Writes = {}
        self._add(writes, Record(RecordKind.SNAPSHOT, (snapshot.index, snapshot.term)))
        writes["snap", snapshot.index] = Record(RecordKind.SNAPSHOT, snapshot, self.keys.for_writing)
        if snapshot.index not in self.snapshots:
            self.snapshots = sorted([*self.snapshots, snapshot.index])
        retained = 1 + keep
        expired, self.snapshots = self.snapshots[:-retained], self.snapshots[-retained:]
        for index in expired:
            writes["snap", index] = None
        self._delete_old_segments(writes)
        return writes

    def _delete_old_segments(self, writes: Writes) -> None:
        """Delete the segments that end before the oldest snapshot."""
        oldest = self.snapshots[0]
        while len(self.segments) > 1 and self.segments[1].previous_index <= oldest:
            deleted = self.segments.pop(0)
            writes.update(dict.fromkeys(range(deleted.first, self.segments[0].first)))

    def _add(self, writes: Writes, record: Record, size: int = 0) -> None:
        writes[self._next_seq] = record
        self._next_seq += 1
        self._last_segment_bytes += size + RECORD_OVERHEAD_BYTES

    def _start_segment(self, writes: Writes) -> None:
        """Start a segment. It repeats the member's ID and the hard state, so that it can be read on its own."""
        self.segments.append(Segment(self._next_seq, self._last_index))
        self._last_segment_bytes = 0
        self._add(writes, Record(RecordKind.SEGMENT, self._last_index))
        self._add(writes, Record(RecordKind.METADATA, self.raft_id))
        if self._state is not None:
            self._add(writes, Record(RecordKind.STATE, self._state))


# -- locating data, for the faults that corrupt it --
def live_record_seqs(saved: DiskContents) -> list[int]:
    """Return the sequence numbers of the records that would be read at startup."""
    indices = snapshot_indices(saved)
    records = _wal_records(saved)
    begin = _first_seq_to_read(records, indices[-1] if indices else 0) if records else 0
    return [seq for seq in records if seq >= begin]


def snapshot_indices(saved: DiskContents) -> list[int]:
    """Return the indices of the snapshots on a disk, oldest first."""
    return sorted(key[1] for key in saved if type(key) is tuple)


# -- reading --
def _wal_records(saved: DiskContents) -> dict[int, Any]:
    """Return the WAL records by sequence number, in order."""
    return {seq: saved[seq] for seq in sorted([key for key in saved if type(key) is int])}


def _newest_snapshot(saved: DiskContents, indices: list[int], keys: Keys) -> tuple[Snapshot | None, tuple[int, ...]]:
    """Return the newest intact snapshot, and the indices of newer broken ones (etcd snapshotter.go `Load`)."""
    broken: list[int] = []
    for index in reversed(indices):
        record = saved["snap", index]
        if type(record) is Record:
            if record.key not in keys:
                raise LogRefused(CANNOT_DECRYPT)
            return record.data, tuple(broken)
        broken.append(index)
    return None, tuple(broken)


def _first_seq_to_read(records: Mapping[int, Any], index: int) -> int:
    """Return the start of the last segment that begins at or before `index` (wal.go `searchIndex`).

    etcd keeps a segment's first index in the file name, so it is known even if the records are damaged.
    """
    begin = None
    for seq, stored in records.items():
        record = stored if type(stored) is Record else stored.value  # a damaged record wraps the original
        if record.kind is SEGMENT and record.data <= index:
            begin = seq
    if begin is None:
        raise LogRefused(f"failed to open WAL: {FILE_NOT_FOUND}")
    return begin


def _read_from(records: Mapping[int, Any], begin: int) -> tuple[list[Record], int | None]:
    """Return the records from `begin` up to any torn record, and that record's sequence number or None."""
    intact: list[Record] = []
    for seq, record in records.items():
        if seq < begin:
            continue
        if type(record) is TornValue:
            return intact, seq
        if type(record) is CorruptedValue:
            raise LogRefused(f"irreparable WAL error: {CRC_MISMATCH}", disk_problem="corrupt")
        intact.append(record)
    return intact, None


def _describe_torn(records: Mapping[int, Any], torn_seq: int | None) -> str:
    """Return a description of the torn record, such as `entry 57` or `state`, or "" if there is none."""
    if torn_seq is None:
        return ""
    record: Record = records[torn_seq].value
    return f"entry {record.data.index}" if record.kind is RecordKind.ENTRY else record.kind.value


def _replay(records: Iterable[Record], snapshot: Snapshot | None, keys: Keys) -> Recovered:
    """Rebuild the Raft state. An entry replaces all earlier entries from its index on (wal.go `ReadAll`)."""
    replay = _Replay(snapshot)
    for record in records:
        replay.add_record(record)
    if not replay.has_snapshot_marker:
        raise LogRefused("irreparable WAL error: wal: snapshot not found")
    if any(key not in keys for key in replay.keys_used):
        raise LogRefused(f"failed to decrypt WAL: {CANNOT_DECRYPT}")
    rotated = bool(keys.pending) and list(replay.keys_used) == [keys.pending]
    return Recovered(replay.raft_id, snapshot, replay.entries, replay.state, rotated=rotated)


class _Replay:
    """The state that results from the records read so far."""

    def __init__(self, snapshot: Snapshot | None) -> None:
        self.index, self.term = (snapshot.index, snapshot.term) if snapshot is not None else (0, 0)
        self.has_snapshot_marker = snapshot is None  # without a snapshot, no marker is needed
        self.raft_id = 0
        self.state = HardState()
        self.entries: list[Entry] = []
        self.keys_used: dict[str, None] = {}  # the keys with which entries are encrypted
        self._term_at_snapshot = 0  # the term of the WAL's entry at the snapshot's index

    def add_record(self, record: Record) -> None:
        if record.kind is ENTRY:
            self.keys_used[record.key] = None
            self._add_entry(record.data)
        elif record.kind is STATE:
            self.state = record.data
        elif record.kind is RecordKind.METADATA:
            self.raft_id = record.data
        elif record.kind is RecordKind.SNAPSHOT:
            index, term = record.data
            if index == self.index:
                self._on_snapshot_marker(term)

    def _add_entry(self, entry: Entry) -> None:
        offset = entry.index - self.index - 1
        if offset < 0:
            if entry.index == self.index:
                self._term_at_snapshot = entry.term
            self.entries.clear()  # this entry overwrote everything after it
            return
        if offset > len(self.entries):
            raise LogRefused("irreparable WAL error: wal: slice bounds out of range")
        del self.entries[offset:]
        self.entries.append(entry)

    def _on_snapshot_marker(self, term: int) -> None:
        """Check the snapshot's marker. Drop entries that conflict with a leader's snapshot (Raft Figure 13, rule 7)."""
        if term != self.term:
            raise LogRefused("irreparable WAL error: wal: snapshot mismatch")
        self.has_snapshot_marker = True
        if self._term_at_snapshot not in (0, term):
            self.entries.clear()
