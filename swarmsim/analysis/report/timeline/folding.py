"""Chooses the rows of a long timeline that are shown without `--all`.

An *episode* is a fault or a command with the rows that follow it. One is folded if an earlier episode had the same
verb, and all its kinds of rows have been shown. If the timeline is still too long, only its start, its end and the rows
around the *focus* are kept. The focus is the time of the first failure, or else of the worst outage. An entry that
the user wrote is never folded, unless it is repeated or part of a runbook. Neither is the first violation of a
property, nor a new leader, unless there are more of them than both `MAX_KEPT_LEADERS` and the rows of such entries.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Sequence
from itertools import groupby, pairwise
from typing import Any

from swarmsim.analysis.checks.verdict import Broken
from swarmsim.api.values import Micros
from swarmsim.text import count_of, join_and
from swarmsim.trace import events as ev
from .lines import NoteGroup
from .notes import FaultNote, MissedDeadline, NotFired, StepNote

#: A timeline with at most this many rows keeps its repetitions.
MAX_ROWS_WITH_REPETITIONS = 35
#: More new leaders than this are repetitions, as in a year of failures.
MAX_KEPT_LEADERS = 20

_OF_ENTRIES = (ev.FaultStarted, ev.FaultEnded, ev.StepSent, ev.ClientStarted, ev.EntryNotFired, ev.MomentReached)

Rows = Sequence[NoteGroup[Any]]


def shown_rows(
    rows: Rows, focus: Micros, height: Callable[[NoteGroup[Any]], int], room: int, written: Collection[str]
) -> set[int]:
    """Return the positions of the rows to show. With the lines for folds, they take at most `room` lines.

    The rows of the entries whose labels are in `written`, violations and new leaders may take more room.
    """

    def size(positions: Collection[int]) -> int:
        return sum(height(rows[i]) for i in positions) + _count_folds(sorted(positions))

    kept = {i for i, row in enumerate(rows) if _entry(row) in written}
    room = max(room, 2 * size(kept))  # the swarm's answers get as much room as the entries
    leaders = [i for i, row in enumerate(rows) for note in row.all_notes if type(note.fact) is ev.BecameLeader]
    if len(leaders) <= max(MAX_KEPT_LEADERS, len(kept)):
        kept.update(leaders)
    kept |= {i for i, row in enumerate(rows) if row.kind is Broken}
    shown = _without_repetitions(rows, focus) if len(rows) > MAX_ROWS_WITH_REPETITIONS else list(range(len(rows)))
    # The rows from the focus on tell the story. A few before it, and the first and the last, give the setting.
    middle = bisect_left(shown, focus, key=lambda i: rows[i].at)
    failures = [i for i in shown if rows[i].kind is MissedDeadline]
    wanted = [*shown[:1], *shown[-1:], *failures, *shown[max(0, middle - 1) :][:6]]
    wanted += [*shown[:3], *shown[-3:], *shown[middle:], *reversed(shown[:middle])]
    if size(kept.union(shown)) <= room:
        kept.update(shown)
    for position in dict.fromkeys(wanted):
        if position not in kept and size(kept | {position}) > room and len(kept) >= 2:
            break
        kept.add(position)
    # A row of one line takes no more room than its fold.
    return kept | {i + 1 for i in kept if i + 2 in kept and height(rows[i + 1]) == 1}


def _entry(row: NoteGroup[Any]) -> str:
    """Return the label of the entry whose start or end the row shows, or ""."""
    event = row.first.event if isinstance(row.first, FaultNote | StepNote | NotFired) else row.first
    return getattr(event, "entry", "") if isinstance(event, _OF_ENTRIES) else ""


def _count_folds(positions: Sequence[int]) -> int:
    return sum(b - a > 1 for a, b in pairwise(positions))


def _without_repetitions(rows: Rows, focus: Micros) -> list[int]:
    starts = sorted({0, len(rows) - 1, len(rows), *(i for i, row in enumerate(rows) if _verb(row))})
    at_focus = bisect_right(rows, focus, key=lambda row: row.at) - 1
    seen: set[object] = set()
    shown: list[int] = []
    for episode in (range(start, stop) for start, stop in pairwise(starts)):
        kinds = {_verb(rows[i]) or rows[i].kind for i in episode}
        if at_focus in episode or MissedDeadline in kinds or not kinds <= seen:
            shown += episode
        seen |= kinds
    return shown


def _verb(row: NoteGroup[Any]) -> str:
    """Return the verb of a fault or a command, or "" for any other row."""
    fact = row.first
    if isinstance(fact, FaultNote):
        return fact.event.kind
    if isinstance(fact, StepNote):
        return fact.event.verb
    return fact.verb if isinstance(fact, ev.ComponentCommand) else ""


def describe_fold(rows: Rows) -> str:
    """Return a text such as `… --all shows 290 more rows: 29 × crash`."""
    counts = [f"{len(list(same))} × {verb}" for verb, same in groupby(sorted(filter(None, map(_verb, rows))))]
    text = f"… --all shows {count_of(len(rows), 'more row')}"
    return f"{text}: {join_and(counts, len(counts))}" if counts else text
