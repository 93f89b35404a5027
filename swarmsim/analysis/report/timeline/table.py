"""Lays out the timeline of a run: its legend, and a row for each group of notes that is not folded."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from itertools import groupby
from typing import Any

from swarmsim.analysis.checks.result import RunResult
from swarmsim.api.values import Micros
from swarmsim.terminal import Line
from swarmsim.trace.events import HostsReady, RunEnded, SteadyReached, SwarmReady, TaskPlaced
from ..columns import DOTTED_LINE, UNKNOWN, NodeGrid, fill_lines
from ..lost_data import MissingData
from .collect import collect_notes, violation_notes
from .folding import describe_fold, shown_rows
from .lines import NoteGroup, group_notes
from .text_tasks import format_placed
from .wording import format_group, group_mark

#: The lines that the legend and the headings may take, with the blank line between them.
_HEAD_HEIGHT = 4


def timeline_lines(result: RunResult, missing_data: Sequence[MissingData], room: int | None) -> list[Line]:
    """Return the legend and the timeline. With `room`, they take at most that many lines, and leave out ties."""
    history = result.history
    grid = NodeGrid(history, result.scenario)
    violations = [violation for verdict in result.verdicts for violation in verdict.broken]
    groups = group_notes([*collect_notes(history, missing_data), *violation_notes(violations)])

    @cache
    def texts(group: NoteGroup[Any]) -> list[str]:
        if room is not None and group.kind is TaskPlaced:
            return format_placed(group, history, with_ties=False)
        return format_group(group, history)

    def height(group: NoteGroup[Any]) -> int:
        return len(grid.wrap_row(group_mark(group), texts(group)))

    shown = range(len(groups)) if room is None else shown_rows(groups, _focus(result), height, room - _HEAD_HEIGHT)
    rows: list[Line] = []
    for is_shown, positions in groupby(range(len(groups)), lambda i: i in shown):
        part = [groups[i] for i in positions]
        if not is_shown:
            rows.append(grid.fold_line(describe_fold(part)))
            continue
        for group in part:
            # The row shows the nodes' state after the group's last note, but at most 100 ms after its own time.
            state_at = min(group.last_at, group.at + 100_000)
            all_cells = group.kind in (SwarmReady, HostsReady, SteadyReached, RunEnded)
            rows += grid.row(group.at, state_at, group_mark(group), texts(group), all_cells)
    return [*_legend(grid, len(shown) < len(groups)), Line(""), grid.heading_line(), *rows]


def _focus(result: RunResult) -> Micros:
    """Return the start of the outage in which the run first failed, or else of the worst outage."""
    history = result.history
    failures = (verdict.broken[0].at if verdict.broken else verdict.at for verdict in result.verdicts)
    failed_at: Micros | None = min((at for at in failures if at is not None), default=None)
    if failed_at is None:
        return history.worst_outage[1].since if history.worst_outage else 0
    outages = (outage for downtime in history.downtime.values() for outage in downtime.outages)
    return max((outage.since for outage in outages if outage.since <= failed_at <= outage.until), default=failed_at)


def _legend(grid: NodeGrid, has_folds: bool) -> list[Line]:
    raft_only = grid.history.is_raft_only
    items = ["number: term" if raft_only else "numbers count containers"]
    items += ["L leader  F follower  C candidate", "× off", *([] if raft_only else ["D marked DOWN"])]
    items += ["? UNKNOWN"] if UNKNOWN in grid.used_marks else []
    items += [f"{DOTTED_LINE} network fault"] if DOTTED_LINE in grid.used_marks else []
    items += ["… rows that --all shows"] if has_folds else []
    return [Line(text) for text in fill_lines(items, " · ")]
