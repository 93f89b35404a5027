"""Gives each server's Raft log at one moment, and finds the moments at which the logs differed most.

A log counts as it is on the disk, so a server that is off keeps its log, and what it last knew to be committed.
"""

from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace import events
from .logs import LOST, LogHistories

if TYPE_CHECKING:
    from . import History

#: A server that gets an entry at least this long after the first server did was behind.
MIN_LAG: Micros = 100_000
#: Repairs that are closer to each other than this fraction of the run are one repair.
SAME_REPAIR = 0.02


class LogEntry(NamedTuple):
    term: int  # 0 if the trace does not give the term
    value: str = ""  # the text that a `propose` step added
    kind: str = ""  # `empty`, `members`, or "" for a command


class LogState(NamedTuple):
    """A server's log. Its snapshot replaces the entries up to the index `snapshot`."""

    snapshot: int
    entries: dict[int, LogEntry]  # by index
    commit: int  # the highest index that this server knows to be committed
    snapshot_term: int = 0  # the term of the last entry that the snapshot replaces, or 0 if it is not known

    @property
    def last(self) -> int:
        return self.snapshot + len(self.entries)


def logs_at(history: History, at: Micros) -> dict[str, LogState]:
    """Return the log of each server that has started, at the end of the microsecond `at`."""
    snapshots: dict[str, int] = {}
    commits: dict[str, int] = {}
    kinds: dict[tuple[str, int], str] = {}
    changes = (events.EntriesAppended, events.EntriesApplied, events.SnapshotInstalled, events.LogCompacted)
    for _, time, _, e in history.trace.of(events.RaftRestarted, *changes):
        if time > at:
            break
        match e:
            case events.RaftRestarted():
                snapshots[e.node], commits[e.node] = e.first_index - 1, e.commit
                kinds |= {(e.node, index): "" for index in range(e.first_index, e.last_index + 1)}
                kinds |= {(e.node, index): kind for index, kind in e.kinds}
            case events.EntriesAppended():
                kinds |= {(e.node, e.first + offset): "" for offset in range(len(e.terms))}
                kinds |= {(e.node, index): kind for index, kind in e.kinds}
            case events.EntriesApplied():
                commits[e.node] = e.first + len(e.terms) - 1
            case events.SnapshotInstalled():
                snapshots[e.node] = commits[e.node] = e.index
            case events.LogCompacted():
                snapshots[e.node] = e.index
    states = {}
    for name, log in (history.logs if at >= history.end else LogHistories(history.trace, at)).final.items():
        snapshot = min(max(log.base, snapshots.get(name, 0)), log.last)
        values = history.proposed_values.log[name].at(at)
        entries = {
            index: LogEntry(entry.term, values.get(index, ""), kinds.get((name, index), ""))
            for index, entry in enumerate(log.entries[snapshot - log.base :], snapshot + 1)
        }
        included = log.at(snapshot) or log.snapshot
        states[name] = LogState(snapshot, entries, commits.get(name, 0), included.term if included else 0)
    return states


def lost_indexes(history: History, log: LogState, later: LogState) -> set[int]:
    """Return the indexes of the entries that a later log lacks. A snapshot keeps the entries that were committed."""
    lost = set()
    for index, entry in log.entries.items():
        if index <= later.snapshot:
            is_kept = history.logs.committed_terms.get(index, entry.term) == entry.term
        else:
            is_kept = index in later.entries and later.entries[index][:2] == entry[:2]
        if entry.term and not is_kept:
            lost.add(index)
    return lost


def contradicting_indexes(history: History, log: LogState) -> set[int]:
    """Return the indexes at which a log counts an entry as committed, although another one was applied there first."""
    terms = history.logs.committed_terms
    committed = ((index, entry.term) for index, entry in log.entries.items() if entry.term and index <= log.commit)
    return {index for index, term in committed if terms.get(index, term) != term}


class Repair(NamedTuple):
    """A change of a log that differed from the others. Of two repairs, the one that sorts later shows more."""

    loses_committed: bool
    loses_entries: bool
    lag: Micros
    at: Micros
    server: str


def main_repairs(history: History, start: Micros, end: Micros, count: int) -> list[Repair]:
    """Return the first change of each of the `count` repairs that show most, in order of time."""
    groups: list[list[Repair]] = []
    for repair in sorted((repair for repair in _repairs(history) if start < repair.at <= end), key=lambda r: r.at):
        if not groups or repair.at - groups[-1][-1].at > SAME_REPAIR * (end - start):
            groups.append([])
        groups[-1].append(repair)
    return sorted((group[0] for group in sorted(groups, key=max)[-count:]), key=lambda repair: repair.at)


def _repairs(history: History) -> list[Repair]:
    logs = history.logs
    repairs = [Repair(True, True, 0, loss.at, loss.server) for loss in logs.anomalies if loss.kind == LOST]
    repairs += [Repair(False, True, 0, write.recorded.at, write.node) for write in logs.overwritten if write.lost]
    initial = (r.event for r in history.trace.of(events.RaftRestarted) if not r.at)
    initial_ends = dict(sorted((e.last_term, e.last_index) for e in initial))
    written: dict[tuple[int, int], Micros] = {}  # index and term -> when the first server had that entry
    for _, at, _, e in history.trace.of(events.EntriesAppended, events.SnapshotInstalled):
        if type(e) is events.SnapshotInstalled:
            repairs.append(Repair(False, False, at - written.get((e.index, e.term), 0), at, e.node))
            continue
        for index, term in enumerate(e.terms, e.first):
            is_initial = term < e.term or index <= initial_ends.get(term, 0)
            written.setdefault((index, term), 0 if is_initial else at)
        if (lag := at - written[e.first, e.terms[0]]) >= MIN_LAG:
            repairs.append(Repair(False, False, lag, at, e.node))
    return sorted(repairs, reverse=True)
