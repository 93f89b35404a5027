"""Arranges the Raft logs of several moments in shared columns, and folds long logs.

A column has one index or, if the logs are too long, a range of indexes that each server treats alike at each moment.
So a fold never hides where a log ends, differs from another, or stops being committed.
"""

from collections.abc import Callable, Hashable, Sequence
from itertools import groupby
from typing import NamedTuple

from ..history import History
from ..history.log_states import LogState, contradicting_indexes, logs_at, lost_indexes
from .moments import LogMoment

#: Logs with more than `MAX_UNFOLDED` entries are folded into `FOLDED_COLUMNS` columns.
MAX_UNFOLDED, FOLDED_COLUMNS = 16, 12


class LogRow(NamedTuple):
    """One server at one moment."""

    server: str
    role: str  # `leader`, `candidate`, `follower`, `off`, or "" if it is not a member or its manager has stopped
    term: int
    log: LogState
    lost: set[int]  # the indexes of the entries that it no longer has at the next moment
    contradicting: set[int]  # the indexes at which it has committed another entry than the first server to commit


def log_rows(history: History, moments: Sequence[LogMoment]) -> list[list[LogRow]]:
    """Return the rows of each moment. Every moment has the same servers, in the cluster's order."""
    states = [logs_at(history, moment.at) for moment in moments]
    nodes = [node for node in history.nodes.by_name.values() if any(node.name in logs for logs in states)]
    no_log = LogState(0, {}, 0)
    pictures = []
    for (at, _), logs, next_logs in zip(moments, states, [*states[1:], *states[-1:]], strict=True):
        rows = []
        for node in nodes:
            log = logs.get(node.name, no_log)
            lost = lost_indexes(history, log, next_logs.get(node.name, no_log))
            role = str(node.role.at(at)) if node.on.at(at) else "off"
            rows.append(LogRow(node.name, role, node.term.at(at), log, lost, contradicting_indexes(history, log)))
        pictures.append(rows)
    return pictures


def fold(rows: Sequence[LogRow]) -> list[range]:
    """Return the indexes of each column. A folded log has more columns only if the logs differ in more ways."""
    indexes = range(1, max((row.log.last for row in rows), default=0) + 1)
    if len(indexes) <= MAX_UNFOLDED:
        return _split(indexes, lambda index: index)

    def terms(index: int) -> tuple[int | None, ...]:
        return tuple(row.log.entries[index].term if index in row.log.entries else None for row in rows)

    def kinds(index: int) -> Hashable:
        return terms(index), tuple(row.log.entries[index].kind for row in rows if index in row.log.entries)

    def pattern(index: int) -> Hashable:
        """Return which servers agree on the entry, and what else their boxes show."""
        own = terms(index)
        states = [
            (index <= r.log.snapshot, index <= r.log.commit, index in r.lost, index in r.contradicting) for r in rows
        ]
        return tuple(states), tuple(None if term is None else own.index(term) for term in own)

    columns = _split(indexes, pattern)
    for key in (terms, kinds, lambda index: index):  # unfold as much as fits, starting with the parts that differ
        parts = {column: _split(column, key) for column in columns if any(terms(column[0]))}
        for column in sorted(parts, key=lambda c: (len(set(terms(c[0])) - {None}) == 1, len(parts[c]), -c[0])):
            if len(columns) + len(parts[column]) - 1 <= FOLDED_COLUMNS:
                position = columns.index(column)
                columns[position : position + 1] = parts[column]
    for position, column in reversed(list(enumerate(columns))):  # show the last entry of each fold
        if len(columns) < FOLDED_COLUMNS and len(column) > 2 and any(terms(column[0])):
            columns[position : position + 1] = [column[:-1], column[-1:]]
    return columns


def _split(indexes: range, key: Callable[[int], Hashable]) -> list[range]:
    groups = (list(group) for _, group in groupby(indexes, key))
    return [range(group[0], group[-1] + 1) for group in groups]
