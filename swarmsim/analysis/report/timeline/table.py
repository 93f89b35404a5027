"""Lays out the timeline of a run: the time, the available replicas, the actor and the text of each row."""

from collections.abc import Collection, Sequence
from functools import cache
from itertools import groupby
from typing import Any

from swarmsim.analysis.checks.result import RunResult
from swarmsim.analysis.history import View
from swarmsim.analysis.history.endings import has_finished
from swarmsim.api.values import UNITS, Micros
from swarmsim.terminal import Line
from swarmsim.text import format_timestamp, wrap
from swarmsim.trace.events import HostsReady, RunEnded, SteadyReached, SwarmReady
from ...data.lost_data import MissingData
from ..columns import DOTTED_LINE, UNKNOWN, NodeGrid, fill_lines, page_width
from .folding import describe_fold, shown_rows
from .lines import NoteGroup
from .wording import format_group, group_actor, timeline_rows

#: The lines that the legend and the headings may take, with the blank line between them.
_HEAD_HEIGHT = 4
MAX_SERVICES, MAX_HEADING_WIDTH = 3, 12
#: The nodes' columns leave this much room for the text, unless they would get less than `MIN_NODES_WIDTH`.
MIN_TEXT_WIDTH, MIN_NODES_WIDTH = 36, 17


def timeline_lines(result: RunResult, missing_data: Sequence[MissingData], room: int | None) -> list[Line]:
    """Return the timeline. With `room`, it takes at most that many lines, and leaves out the details."""
    history = result.history
    with_details = room is None
    groups = timeline_rows(history, result.verdicts, missing_data, with_details)
    table = _Table(result, groups, with_details)
    shown: Collection[int] = range(len(groups))
    if room is not None:
        entries = result.scenario.timeline
        repeated = {entry.index for entry in entries if entry.repeats or entry.step or entry.rate}
        written = {entry.label for entry in entries if entry.index not in repeated}
        shown = shown_rows(groups, _focus(result), lambda group: len(table.texts(group)), room - _HEAD_HEIGHT, written)
    rows: list[Line] = []
    for is_shown, positions in groupby(range(len(groups)), lambda i: i in shown):
        part = [groups[i] for i in positions]
        if is_shown:
            rows += [line for group in part for line in table.row(group)]
        else:
            indent = " " * (table.widths[0] + 2)
            rows += map(Line, wrap(describe_fold(part), page_width(), indent, f"{indent}  "))
    return [*(_legend(table.grid) if table.grid else []), Line(""), Line(f"{table.heading}what happened"), *rows]


class _Table:
    """The columns of a timeline. Rows must be added in order of time."""

    def __init__(self, result: RunResult, groups: Sequence[NoteGroup[Any]], with_details: bool) -> None:
        self.history, self.with_details = result.history, with_details
        self.has_nodes = with_details or self.history.is_raft_only
        self.services = _column_services(result)
        headings = ["time", *(_service_heading(name, result.scenario.stack.name) for name in self.services)]
        self.numbers = {group: self._numbers(group.at) for group in groups}
        self.widths = [max(map(len, column)) for column in zip(headings, *self.numbers.values(), strict=True)]
        self.actor_width = max(map(len, ["who", *(group_actor(group, self.history) for group in groups)])) + 2
        self.heading = self._align(headings)
        self.grid: NodeGrid | None = None
        if self.has_nodes:
            free = page_width() - len(self.heading) - self.actor_width - MIN_TEXT_WIDTH
            self.grid = NodeGrid(self.history, result.scenario, max(MIN_NODES_WIDTH, free))
            self.heading += self.grid.align(self.grid.headings)
        self.heading += "who".ljust(self.actor_width)
        self.texts = cache(self._texts)

    def _numbers(self, at: Micros) -> list[str]:
        """Return the time, and the available and desired replicas of each service that exists then."""
        cells = [format_timestamp(at, " s") if self.has_nodes or at >= UNITS["h"] else f"{at / 1e6:.1f} s"]
        for name in self.services:
            service = self.history.services.by_name[name]
            counts = self.history.replicas.of(name).counts
            available = max(counts[View.AVAILABLE].at(at), counts[View.SERVING].at(at))  # with any surplus
            is_done = at >= service.running.times[-1] and has_finished(self.history, name)
            count = "done" if is_done else f"{available}/{service.desired.at(at)}"
            cells.append(count if service.stored.at(at) else "")
        return cells

    def _align(self, cells: Sequence[str]) -> str:
        return "".join(f"{cell:>{width}}  " for cell, width in zip(cells, self.widths, strict=True))

    def _texts(self, group: NoteGroup[Any]) -> list[str]:
        width = max(MIN_TEXT_WIDTH // 2, page_width() - len(self.heading))
        text, *details = format_group(group, self.history, self.with_details)
        return [*wrap(text, width, "", "    "), *(line for more in details for line in wrap(more, width, "  ", "    "))]

    def row(self, group: NoteGroup[Any]) -> list[Line]:
        lines = []
        numbers, who = self._align(self.numbers[group]), group_actor(group, self.history)
        all_cells = group.kind in (SwarmReady, HostsReady, SteadyReached, RunEnded)
        for text in self.texts(group):
            cells = numbers + (self.grid.row(group.at, all_cells) if self.grid else "")
            lines.append(Line(f"{cells}{who:<{self.actor_width}}{text}", len(cells)))
            numbers, who, all_cells = " " * len(numbers), "", False
        return lines


def _column_services(result: RunResult) -> list[str]:
    """Return the services that get a column: those in expectations, with the worst outages, or that changed last."""
    history, expected = result.history, [e.target for e in result.scenario.expect if e.subject == "service"]

    def harm(name: str) -> tuple[bool, float, Micros]:
        lost = sum(outage.length * (1 - outage.lowest / outage.desired) for outage in history.downtime[name].outages)
        service = history.services.by_name[name]
        return name in expected, lost, max(service.desired.times[-1], service.running.times[-1])

    names = [name for name, service in history.services.by_name.items() if not service.is_job]
    chosen = sorted(names, key=harm, reverse=True)[:MAX_SERVICES]
    return sorted((name for name in names if name in chosen), key=lambda name: name not in expected)


def _service_heading(name: str, stack: str) -> str:
    name = name.removeprefix(f"{stack}_")
    return name if len(name) <= MAX_HEADING_WIDTH else f"{name[:4]}…{name[5 - MAX_HEADING_WIDTH :]}"


def _focus(result: RunResult) -> Micros:
    """Return the start of the outage in which the run first failed, or else of the worst outage."""
    history = result.history
    failures = (verdict.broken[0].at if verdict.broken else verdict.at for verdict in result.verdicts)
    failed_at: Micros | None = min((at for at in failures if at is not None), default=None)
    if failed_at is None:
        return history.worst_outage[1].since if history.worst_outage else 0
    outages = (outage for downtime in history.downtime.values() for outage in downtime.outages)
    return max((outage.since for outage in outages if outage.since <= failed_at <= outage.until), default=failed_at)


def _legend(grid: NodeGrid) -> list[Line]:
    raft_only = grid.history.is_raft_only
    items = ["number: term" if raft_only else "a node's number: containers"]
    items += ["L leader  F follower  C candidate", "× off", *([] if raft_only else ["D marked DOWN"])]
    items += ["? UNKNOWN"] if UNKNOWN in grid.used_marks else []
    items += [f"{DOTTED_LINE} network fault"] if DOTTED_LINE in grid.used_marks else []
    return [Line(text) for text in fill_lines(items, " · ")]
