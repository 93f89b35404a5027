"""The records that a member writes to its disk, and their recovery at startup (`manager.raft_node.storage`)."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.machine import CorruptedValue, TornValue
from swarmsim.swarm.manager.raft_node.storage import (
    Keys,
    LogRefused,
    RaftStorage,
    Record,
    RecordKind,
    Recovered,
    live_record_seqs,
    snapshot_indices,
)
from swarmsim.swarm.raft.messages import ConfState, Entry, HardState, Snapshot

KEY = Keys("key 1")
GROUP = ConfState((1,))


def entry(index: int, term: int = 1, size: int = 0) -> Entry:
    return Entry(term, index, data=f"{term}/{index}", size=size)


def entries(first: int, last: int, term: int = 1, size: int = 0) -> list[Entry]:
    return [entry(index, term, size) for index in range(first, last + 1)]


class Disk:
    """The durable keys of one member, and the storage that writes them."""

    def __init__(self, keys: Keys = KEY, **settings: Any) -> None:
        self.content: dict[Any, Any] = {}
        self.storage = RaftStorage(keys, **settings)
        self.write(self.storage.create(7))

    def write(self, writes: dict[Any, Any]) -> None:
        for key, value in writes.items():
            if value is None:
                self.content.pop(key, None)
            else:
                self.content[key] = value

    def append(self, new: list[Entry], state: HardState | None = None) -> None:
        self.write(self.storage.save(None, new, state, 0))

    def snapshot(self, index: int, term: int = 1, keep: int = 0) -> None:
        self.write(self.storage.save_snapshot(Snapshot(index, term, GROUP, f"store at {index}"), keep))

    def start(self, keys: Keys | None = None) -> Recovered:
        """Restart, repair the log if necessary, and return the recovered state."""
        self.storage, repair = RaftStorage.open(self.content, keys or self.storage.keys, self.storage.segment_bytes)
        self.write(repair)
        return self.storage.recovered

    def indices(self) -> list[int]:
        return [e.index for e in self.start().entries]

    def find(self, kind: RecordKind, nth: int = -1) -> int:
        seqs = [seq for seq, r in self.content.items() if type(r) is Record and r.kind is kind and type(seq) is int]
        return seqs[nth]


# ---- recovery --------------------------------------------------------------------------------------------------


def test_a_new_disk_holds_nothing() -> None:
    storage, repair = RaftStorage.open({}, KEY)

    assert storage.recovered.is_empty
    assert (storage.segments, repair) == ([], {})


def test_entries_hard_state_and_raft_id_survive_a_restart() -> None:
    disk = Disk()
    disk.append(entries(1, 3), HardState(1, 2, 0))
    disk.append(entries(4, 5), HardState(2, 3, 3))

    recovered = disk.start()

    assert recovered == Recovered(7, None, entries(1, 5), HardState(2, 3, 3))


def test_an_entry_overwrites_its_index_and_truncates_later_entries() -> None:
    """etcd wal.go `ReadAll`: records are only appended, so the last record for an index wins."""
    disk = Disk()
    disk.append(entries(1, 5))
    disk.append(entries(3, 3, term=2))

    assert disk.start().entries == [*entries(1, 2), entry(3, term=2)]


def test_writing_continues_at_the_end_of_the_log_after_a_restart() -> None:
    disk = Disk()
    disk.append(entries(1, 3), HardState(1, 1, 2))
    disk.start()
    disk.append(entries(4, 4))

    recovered = disk.start()

    assert [e.index for e in recovered.entries] == [1, 2, 3, 4]
    assert recovered.hard_state == HardState(1, 1, 2)


def test_reading_starts_after_the_newest_snapshot() -> None:
    disk = Disk()
    disk.append(entries(1, 6), HardState(1, 1, 6))
    disk.snapshot(4)

    recovered = disk.start()

    assert recovered.snapshot is not None
    assert (recovered.snapshot.index, [e.index for e in recovered.entries]) == (4, [5, 6])


def test_a_leaders_snapshot_discards_a_conflicting_log() -> None:
    """Raft Figure 13, rule 7: entry 5 has term 1 here but term 2 in the snapshot, so entry 6 is discarded too."""
    disk = Disk()
    disk.append(entries(1, 6))
    disk.write(disk.storage.save(Snapshot(5, 2, GROUP, ""), [], HardState(2, 0, 5), 0))

    recovered = disk.start()

    assert (recovered.entries, recovered.hard_state) == ([], HardState(2, 0, 5))


def test_keep_old_snapshots_limits_the_number_of_snapshots() -> None:
    """KeepOldSnapshots is the number kept in addition to the newest (storage.go `GC`)."""
    disk = Disk()
    disk.append(entries(1, 9))
    for index in (2, 4, 6):
        disk.snapshot(index, keep=1)
    with_one_old = snapshot_indices(disk.content)
    disk.snapshot(8, keep=0)

    assert (with_one_old, snapshot_indices(disk.content)) == ([4, 6], [8])


# ---- segments --------------------------------------------------------------------------------------------------


def test_files_of_the_log_that_end_before_the_oldest_snapshot_are_deleted() -> None:
    """A snapshot early in the second file keeps both files, and a later one keeps only the second (TestGCWAL)."""
    rotated = Disk(segment_bytes=64 << 10)
    for index in range(1, 8):
        rotated.append([entry(index, size=10_000)], HardState(1, 1, index))
    files = len(rotated.storage.segments)
    rotated.snapshot(6)
    at_rotation = len(rotated.storage.segments)
    rotated.append([entry(8, size=10_000)])
    rotated.snapshot(8)

    assert (files, at_rotation, len(rotated.storage.segments)) == (2, 2, 1)
    assert rotated.start().hard_state == HardState(1, 1, 7)  # repeated at the beginning of each file
    assert (snapshot_indices(rotated.content), rotated.storage.raft_id) == ([8], 7)


def test_a_log_file_that_a_snapshot_needs_is_kept() -> None:
    disk = Disk(segment_bytes=100)
    for index in range(1, 9):
        disk.append([entry(index, size=40)])
    disk.snapshot(3, keep=1)
    disk.snapshot(7, keep=1)

    first = min(disk.content[segment.first].data for segment in disk.storage.segments)

    assert first <= 3
    assert first > 0
    assert disk.start().snapshot == Snapshot(7, 1, GROUP, "store at 7")


# ---- a torn end ------------------------------------------------------------------------------------------------


def test_a_torn_last_record_is_cut_off_at_startup() -> None:
    """A file that ends in the middle of a record is repaired, and the Raft id is still known (TestReadRepairWAL)."""
    disk = Disk()
    disk.append(entries(1, 3), HardState(1, 1, 2))
    disk.content[max(disk.content) + 1] = TornValue(Record(RecordKind.ENTRY, entry(4), "key 1"))

    recovered = disk.start()

    assert ([e.index for e in recovered.entries], recovered.torn, recovered.raft_id) == ([1, 2, 3], "entry 4", 7)
    assert not any(type(value) is TornValue for value in disk.content.values())
    assert disk.start().torn == ""


def test_after_a_repair_the_same_index_is_written_again() -> None:
    disk = Disk()
    disk.append(entries(1, 3))
    disk.content[max(disk.content) + 1] = TornValue(Record(RecordKind.ENTRY, entry(4), "key 1"))
    disk.start()

    disk.append([entry(4, term=2)])

    assert disk.start().entries[-1] == entry(4, term=2)


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(st.lists(st.tuples(st.integers(1, 3), st.integers(1, 4), st.booleans()), min_size=1, max_size=8), st.data())
def test_a_write_torn_anywhere_leaves_a_prefix_of_the_log(
    appends: list[tuple[int, int, bool]], data: st.DataObject
) -> None:
    """Expect the complete writes plus the first records of the last one. The hard state is never ahead of the log."""
    disk = Disk(segment_bytes=120)
    log: list[Entry] = []
    state = HardState()
    for term, (back, count, snap) in enumerate(appends, 1):
        applied = disk.storage.snapshots[-1] if disk.storage.snapshots else 0
        first = max(len(log) + 1 - back, applied + 1)
        before, kept_state = list(log), state
        log = log[: first - 1] + entries(first, first + count - 1, term)
        state = HardState(term, 1, first)
        last = term == len(appends)
        writes = disk.storage.save(None, log[first - 1 :], state, 0)
        if not last:
            disk.write(writes)
            if snap:
                disk.snapshot(first, log[first - 1].term)
            continue
        records = [(key, value) for key, value in writes.items() if value is not None]
        whole = data.draw(st.integers(0, len(records) - 1))
        disk.write({**dict(records[:whole]), records[whole][0]: TornValue(records[whole][1])})
        written = [value.data for _, value in records[:whole] if value.kind is RecordKind.ENTRY]
        expected = before[: first - 1] + written if written else before
        if whole > count:
            kept_state = state

    recovered = disk.start()

    base = recovered.snapshot.index if recovered.snapshot else 0
    assert recovered.entries == expected[base:]
    assert recovered.hard_state == kept_state
    assert recovered.torn


# ---- damage that is refused ------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", [RecordKind.METADATA, RecordKind.ENTRY, RecordKind.STATE])
def test_a_corrupted_record_of_any_kind_is_refused(kind: RecordKind) -> None:
    """etcd decoder.go: a checksum mismatch is not treated as the end of the file, so it is not repaired."""
    disk = Disk()
    disk.append(entries(1, 3), HardState(1, 1, 2))
    seq = disk.find(kind, 0)
    disk.content[seq] = CorruptedValue(disk.content[seq])

    with pytest.raises(LogRefused, match="irreparable WAL error: walpb: crc mismatch"):
        disk.start()


def test_a_corrupted_last_record_is_refused_unlike_a_torn_one() -> None:
    disk = Disk()
    disk.append(entries(1, 3))
    disk.content[max(disk.content)] = CorruptedValue(disk.content[max(disk.content)])

    with pytest.raises(LogRefused, match="crc mismatch"):
        disk.start()


def test_damage_in_a_file_that_startup_does_not_read_goes_unnoticed() -> None:
    disk = Disk(segment_bytes=100)
    for index in range(1, 9):
        disk.append([entry(index, size=40)])
    disk.snapshot(2, keep=5)
    disk.snapshot(8, keep=5)
    unread = [seq for seq in disk.content if type(seq) is int and seq not in live_record_seqs(disk.content)]
    disk.content[unread[-1]] = CorruptedValue(disk.content[unread[-1]])

    assert disk.start().snapshot == Snapshot(8, 1, GROUP, "store at 8")


def test_a_broken_snapshot_is_set_aside_and_an_older_one_is_used() -> None:
    """etcd snapshotter.go `Load`."""
    disk = Disk()
    disk.append(entries(1, 6), HardState(1, 1, 6))
    disk.snapshot(3, keep=1)
    disk.snapshot(5, keep=1)
    disk.content["snap", 5] = CorruptedValue(disk.content["snap", 5])

    recovered = disk.start()

    assert recovered.snapshot is not None
    assert (recovered.snapshot.index, recovered.broken, [e.index for e in recovered.entries]) == (3, (5,), [4, 5, 6])
    assert snapshot_indices(disk.content) == [3]


def test_without_any_snapshot_a_log_from_its_beginning_is_enough() -> None:
    disk = Disk()
    disk.append(entries(1, 4), HardState(1, 1, 4))
    disk.snapshot(3)
    disk.content["snap", 3] = TornValue(disk.content["snap", 3])

    recovered = disk.start()

    assert (recovered.snapshot, recovered.broken, [e.index for e in recovered.entries]) == (None, (3,), [1, 2, 3, 4])


def test_without_any_snapshot_a_log_whose_beginning_is_gone_is_refused() -> None:
    disk = Disk(segment_bytes=100)
    for index in range(1, 9):
        disk.append([entry(index, size=40)])
    disk.snapshot(8)
    disk.content["snap", 8] = CorruptedValue(disk.content["snap", 8])

    with pytest.raises(LogRefused, match="failed to open WAL: wal: file not found"):
        disk.start()


def test_a_snapshot_that_the_log_does_not_record_is_refused() -> None:
    """etcd wal.go `ReadAll`: `ErrSnapshotNotFound`, and `ErrSnapshotMismatch` where the terms differ."""
    disk = Disk()
    disk.append(entries(1, 4))
    disk.content["snap", 4] = Record(RecordKind.SNAPSHOT, Snapshot(4, 1, GROUP, ""), "key 1")
    with pytest.raises(LogRefused, match="wal: snapshot not found"):
        disk.start()

    disk.snapshot(4, term=2)
    disk.content["snap", 4] = Record(RecordKind.SNAPSHOT, Snapshot(4, 1, GROUP, ""), "key 1")
    with pytest.raises(LogRefused, match="wal: snapshot mismatch"):
        disk.start()


def test_a_log_with_a_hole_is_refused() -> None:
    disk = Disk()
    disk.append([entry(1)])
    disk.append([entry(3)])

    with pytest.raises(LogRefused, match="slice bounds out of range"):
        disk.start()


# ---- keys ------------------------------------------------------------------------------------------------------


def rotated_in_the_middle() -> Disk:
    """Return a disk with a snapshot and entries encrypted with key 1, followed by entries with key 2."""
    disk = Disk(Keys("key 1"))
    disk.append(entries(1, 3), HardState(1, 1, 3))
    disk.snapshot(2)
    disk.storage.keys = Keys("key 1", pending="key 2")
    disk.append(entries(4, 5))
    return disk


@pytest.mark.parametrize("keys", [Keys("key 1"), Keys("key 2")])
def test_a_log_of_two_keys_cannot_be_read_with_one(keys: Keys) -> None:
    """Neither the old key nor the new one decrypts all records (TestBootstrapFromDisk)."""
    with pytest.raises(LogRefused, match="no decryption error using NACL secretbox"):
        rotated_in_the_middle().start(keys)


def test_a_log_of_two_keys_can_be_read_with_both() -> None:
    """The old and the new key together decrypt the snapshot and all entries (TestBootstrapFromDisk)."""
    recovered = rotated_in_the_middle().start(Keys("key 1", pending="key 2"))

    assert recovered.snapshot is not None
    assert (recovered.snapshot.index, [e.index for e in recovered.entries], recovered.rotated) == (2, [3, 4, 5], False)


@pytest.mark.parametrize("with_snapshot", [True, False])
def test_before_the_rotation_the_first_key_is_enough(with_snapshot: bool) -> None:
    """One key reads a log that was written with it alone, with a snapshot or without (TestBootstrapFromDisk)."""
    disk = Disk(Keys("key 1"))
    disk.append(entries(1, 3))
    if with_snapshot:
        disk.snapshot(2)

    assert disk.start().entries[-1] == entry(3)


def test_a_rotation_is_complete_when_the_log_uses_only_the_pending_key() -> None:
    """manager/deks.go."""
    disk = rotated_in_the_middle()
    disk.snapshot(5)
    disk.append([entry(6)])
    disk.content = {key: value for key, value in disk.content.items() if getattr(value, "key", "") != "key 1"}

    assert disk.start(Keys("key 1", pending="key 2")).rotated


def test_raft_id_and_hard_states_are_not_encrypted() -> None:
    """storage/walwrap.go encrypts only the data of the entries."""
    disk = Disk()
    disk.append([], HardState(3, 1, 0))

    recovered = disk.start(Keys("another"))

    assert (recovered.raft_id, recovered.hard_state) == (7, HardState(3, 1, 0))
