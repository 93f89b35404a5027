"""Tracks each server's Raft log over time: when each entry was written, applied, committed, overwritten or removed."""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from operator import itemgetter
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded, Trace

CLASH, LOST = "clash", "lost"


class EntrySpan(NamedTuple):
    """The period in which a server's disk held the entries `first` to `last` of one term."""

    first: int
    last: int
    term: int  # 0 if the trace does not give the term
    start: Micros
    until: Micros
    applied: Micros | None  # None if the entries were never applied
    snapshot: bool = False

    @property
    def parts(self) -> tuple[tuple[bool, Micros, Micros], ...]:
        """The periods before and after the entries were applied, each as (is applied, since, until)."""
        applied = self.until if self.applied is None else self.applied
        return (False, self.start, applied), (True, applied, self.until)


class LogAnomaly(NamedTuple):
    """An anomaly at index `first`: a CLASH with the entry that another server applied, or a LOST applied entry."""

    server: str
    at: Micros
    first: int
    kind: str


class LogOverwrite(NamedTuple):
    """A write that replaced a log's entries from index `first` on."""

    recorded: Recorded
    node: str
    first: int
    lost: dict[int, int]  # index -> term of each entry that the write did not restore; 0 if the term is unknown


class CommittedEntry(NamedTuple):
    """The commit of an entry. The first server to apply an entry is the one that committed it."""

    recorded: Recorded
    node: str
    index: int  # type: ignore[assignment]
    term: int


@dataclass(slots=True)
class DurableEntry:
    """An entry that is currently on a server's disk."""

    term: int
    start: Micros
    applied: Micros | None = None


@dataclass
class LogHistory:
    """One server's log. `entries[i]` has the index `base + 1 + i`, and `snapshot` replaces all entries up to `base`."""

    base: int = 0
    entries: list[DurableEntry] = field(default_factory=list)
    snapshot: DurableEntry | None = None
    applied_early: dict[int, int] = field(default_factory=dict)  # index -> term, if applied before being durable
    spans: list[EntrySpan] = field(default_factory=list)  # the entries that have been removed

    @property
    def last(self) -> int:
        return self.base + len(self.entries)

    def at(self, index: int) -> DurableEntry | None:
        return self.entries[index - self.base - 1] if self.base < index <= self.last else None

    def put(self, at: Micros, index: int, term: int) -> None:
        """Write an entry. Rewriting an entry with the same index and term leaves it unchanged."""
        existing = self.at(index)
        if existing is not None and existing.term == term:
            return
        self.truncate(at, index - 1)
        if not self.last and self.snapshot is None:
            self.base = index - 1
        # Fill any gap. Terms never go down, so a gap between two entries of one term has that term. 0 means unknown.
        is_same_term = self.entries and self.entries[-1].term == term
        while self.last < index - 1:
            self.entries.append(DurableEntry(term if is_same_term else 0, at))
        self.add(at, index, (term,))

    def add(self, at: Micros, first: int, terms: Sequence[int]) -> None:
        """Append entries directly after the last one."""
        applied_early = self.applied_early
        self.entries += [
            DurableEntry(term, at, at if applied_early and applied_early.get(index) == term else None)
            for index, term in enumerate(terms, first)
        ]

    def truncate(self, at: Micros, last: int) -> None:
        """Remove all entries after the index `last`."""
        while self.entries and self.last > last:
            index, entry = self.last, self.entries.pop()
            self._record_span(at, index, index, entry)
        if self.base > last:
            if self.snapshot is not None:
                self._record_span(at, 1, self.base, self.snapshot)
                self.snapshot = DurableEntry(0, at, at) if last > 0 else None  # an older snapshot
            self.base = last

    def install(self, at: Micros, index: int, term: int) -> None:
        self.truncate(at, 0)
        self.base, self.snapshot = index, DurableEntry(term, at, at)

    def _record_span(self, at: Micros, first: int, last: int, entry: DurableEntry) -> None:
        if at > entry.start:
            is_snapshot = self.snapshot is entry
            self.spans.append(EntrySpan(first, last, entry.term, entry.start, at, entry.applied, is_snapshot))


class LogHistories:
    """The contents of every server's log until `end`, and the anomalies in them."""

    def __init__(self, trace: Trace, end: Micros) -> None:
        self.logs: dict[str, LogHistory] = {}
        self.anomalies: list[LogAnomaly] = []
        self.overwritten: list[LogOverwrite] = []
        self.committed: list[CommittedEntry] = []  # excluding membership changes
        self.lowest_index: int | None = None  # the lowest index written during the run
        self.committed_terms: dict[int, int] = {}  # index -> the term of the first entry applied there
        self._highest_applied = 0  # the highest index that any server has applied
        self._membership_indexes = {r.event.index for r in trace.of(events.MembershipChanged)}
        initial = (r.event for r in trace.of(events.RaftRestarted) if not r.at)
        self._initial_ends = sorted({(e.last_index, e.last_term) for e in initial})  # the ends of the logs at 0 s
        handlers = {
            events.RaftRestarted: self._on_raft_restarted,
            events.EntriesAppended: self._on_entries_appended,
            events.EntriesApplied: self._on_entries_applied,
            events.SnapshotInstalled: self._on_snapshot_installed,
            events.DiskWiped: self._on_disk_wiped,
        }
        for recorded in trace.of(*handlers):
            if recorded.at <= end:
                handlers[type(recorded.event)](recorded, self.logs.setdefault(recorded.event.node, LogHistory()))
        #: Each log as it is at `end`.
        self.final = {name: LogHistory(log.base, list(log.entries), log.snapshot) for name, log in self.logs.items()}
        for log in self.logs.values():
            # Removing the remaining entries records their spans.
            log.truncate(end, -1)

    def _on_raft_restarted(self, recorded: Recorded, log: LogHistory) -> None:
        """Match the log to the disk, which may have entries that were still being written when the server crashed."""
        e: events.RaftRestarted = recorded.event
        log.applied_early.clear()
        self._record_loss(recorded, log, e.last_index)
        log.truncate(recorded.at, e.last_index)
        if e.given_terms:
            log.add(0, 1, e.given_terms)
        elif not recorded.at:
            self._highest_applied = max(self._highest_applied, e.commit)
            self._load_initial_log(e, log)
        elif e.term_ends:
            first = e.first_index
            for term, last in e.term_ends:
                for index in range(first, last + 1):
                    log.put(recorded.at, index, term)
                first = last + 1
        elif e.last_index > log.last or (e.last_term and e.last_index > log.base):
            log.put(recorded.at, e.last_index, e.last_term)

    def _load_initial_log(self, e: events.RaftRestarted, log: LogHistory) -> None:
        """Reconstruct a member's log at 0 s. All logs of the pre-formed cluster are prefixes of the same log."""
        ends = self._initial_ends
        for index in range(1, e.last_index + 1):
            # The term is known if some log ends at this index, or if the nearest ends on both sides share a term.
            i = bisect_left(ends, index, key=itemgetter(0))
            next_index, next_term = ends[i]
            is_term_known = next_index == index or (i > 0 and ends[i - 1][1] == next_term)
            applied_at = 0 if index <= e.commit else None
            log.entries.append(DurableEntry(next_term if is_term_known else 0, 0, applied_at))
        if e.last_term and e.commit >= e.last_index:
            self.committed_terms.setdefault(e.last_index, e.last_term)

    def _on_entries_appended(self, recorded: Recorded, log: LogHistory) -> None:
        e: events.EntriesAppended = recorded.event
        self.lowest_index = min(e.first, self.lowest_index or e.first)
        last = log.last
        if last and e.first == last + 1:
            log.add(recorded.at, e.first, e.terms)
            return
        new = dict(enumerate(e.terms, e.first))
        if e.first <= last:
            lost = {i: old.term for i in range(e.first, last + 1) if (old := log.at(i)) and old.term != new.get(i)}
            self.overwritten.append(LogOverwrite(recorded, e.node, e.first, lost))
        self._record_loss(recorded, log, e.first - 1, new)
        for index, term in new.items():
            log.put(recorded.at, index, term)
        log.truncate(recorded.at, e.first + len(e.terms) - 1)

    def _on_entries_applied(self, recorded: Recorded, log: LogHistory) -> None:
        e: events.EntriesApplied = recorded.event
        clashes = []
        for index, term in enumerate(e.terms, e.first):
            entry = log.at(index)
            if entry is None or entry.term != term:
                log.applied_early[index] = term
            elif entry.applied is None:
                entry.applied = recorded.at
            if self.committed_terms.setdefault(index, term) != term:
                clashes.append(index)
            if index > self._highest_applied:
                self._highest_applied = index
                if index not in self._membership_indexes:
                    self.committed.append(CommittedEntry(recorded, e.node, index, term))
        if clashes:
            self.anomalies.append(LogAnomaly(e.node, recorded.at, clashes[0], CLASH))

    def _on_snapshot_installed(self, recorded: Recorded, log: LogHistory) -> None:
        e: events.SnapshotInstalled = recorded.event
        self.lowest_index = min(e.index, self.lowest_index or e.index)
        self._record_loss(recorded, log, e.index)
        log.install(recorded.at, e.index, e.term)

    def _on_disk_wiped(self, recorded: Recorded, log: LogHistory) -> None:
        if "raft" in recorded.event.machines:
            self._record_loss(recorded, log, 0)
            log.truncate(recorded.at, 0)

    def _record_loss(
        self, recorded: Recorded, log: LogHistory, last: int, new: Mapping[int, int] | None = None
    ) -> None:
        """Record the loss of the first entry after `last` that some server has applied and `new` does not restore."""
        index = self._first_lost(log, last, new or {})
        if index is not None:
            self.anomalies.append(LogAnomaly(recorded.event.node, recorded.at, index, LOST))

    def _first_lost(self, log: LogHistory, last: int, new: Mapping[int, int]) -> int | None:
        if log.snapshot is not None and log.base > last:
            return last + 1
        for index in range(max(last, log.base) + 1, log.last + 1):
            term = log.entries[index - log.base - 1].term
            if term and self.committed_terms.get(index) == term and new.get(index) != term:
                return index
        return None
