"""The printed page, the figure and the checks say the same of each shipped run: they read it once.

The page is read as it is printed, the figure by what is drawn. The checks are asked by the readings that they keep
for themselves, and containers are counted anew from the trace.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection
from matplotlib.colors import to_hex

import swarmsim
from swarmsim.checks.leadership import Leadership
from swarmsim.history.downtime import Downtime
from swarmsim.plots import lanes, replicas
from swarmsim.plots.replicas import chosen
from swarmsim.plots.steps import DOTS
from swarmsim.plots.style import BLUE, ORANGE, SKY
from swarmsim.report.columns import Grid, Line
from swarmsim.report.page import lines
from swarmsim.trace.events import ContainerExited, ContainerStarted

FILES = sorted((Path(__file__).parents[2] / "scenarios").rglob("*.yaml"))
LETTERS = {BLUE.lower(): "L", ORANGE.lower(): "C", SKY.lower(): "F"}
CELL = re.compile(r"[×D?]*([LFC]?)(\d*)")


class Moment(NamedTuple):
    """A row of the printed timeline: for each node its letter and its number, as a reader knows them by then."""

    at: int
    cells: dict[str, tuple[str, int]]


class Page:
    """The page as it is printed, with the exact time of each row."""

    def __init__(self, result: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        self.rows: list[tuple[int, str]] = []
        printed = Grid.row

        def row(grid: Grid, *given: Any) -> list[Line]:
            found = printed(grid, *given)
            self.grid = grid
            self.rows.append((grid._at, found[0].text))
            return found

        monkeypatch.setattr(Grid, "row", row)
        self.text = "\n".join(line.text for line in lines(result))

    def moments(self) -> Iterator[Moment]:
        """A cell stands for its node until it changes; a line or a gap changes nothing."""
        starts = [self.grid.clock + 2 + sum(self.grid.widths[:i]) for i in range(len(self.grid.widths) + 1)]
        known: dict[str, tuple[str, int]] = {}
        for at, text in self.rows:
            for name, start, stop in zip(self.grid.shown, starts, starts[1:], strict=False):
                said = text[start:stop].strip()
                if said not in ("│", "┊", ""):
                    found = CELL.fullmatch(said)
                    assert found, f"what does {said!r} mean?"
                    known[name] = found[1], int(found[2] or 0)
                elif not said and self.grid.history.only_raft:
                    known[name] = "", 0  # off, or no member any more
            yield Moment(at, dict(known))

    def short(self) -> dict[str, tuple[float, float]]:
        """Service -> the longest time that it was down, and that it was degraded, in seconds."""
        table = self.text.partition("\nservice ")[2].partition("\n\n")[0]
        rows = re.finditer(r"^(\S+) +\d+ +\d+ +(?:([\d.]+) s|\d+ ms|-) +(?:([\d.]+) s|\d+ ms|-) ", table, re.MULTILINE)
        return {row[1]: (float(row[2] or 0), float(row[3] or 0)) for row in rows}


def drawn_roles(axes: Axes, names: list[str]) -> dict[str, list[tuple[float, float, str]]]:
    """Of each manager's lane: from, until (in seconds) and letter of each bar."""
    found: dict[str, list[tuple[float, float, str]]] = {name: [] for name in names}
    for bars in axes.collections:
        letter = LETTERS.get(to_hex(bars.get_facecolor()[0])) if len(bars.get_facecolor()) else None
        for path in bars.get_paths() if letter else []:
            x, y = path.vertices[:, 0], path.vertices[:, 1]
            found[names[int(y.mean())]].append((x.min(), x.max(), letter or ""))
    return found


def letter_at(bars: list[tuple[float, float, str]], at: int) -> str:
    return next((letter for start, until, letter in bars if round(start * 1e6) <= at < round(until * 1e6)), "")


def hatched(axes: Axes, rows: int) -> list[float]:
    """Of each service: for how many seconds it is marked as short."""
    found = [0.0] * rows
    for shapes in axes.collections:
        if isinstance(shapes, PolyCollection) and shapes.get_hatch():
            for path in shapes.get_paths():
                x, y = path.vertices[:, 0], path.vertices[:, 1]
                found[int(y.mean())] += x.max() - x.min()
    return found


def staggered(downtime: Downtime) -> int:
    """Microseconds between replicas that stop or start within 50 ms of each other: neither down nor degraded."""
    gaps = [
        gap
        for outage in downtime.outages
        for period in downtime.down_periods
        for gap in (period.since - outage.since, outage.until - period.until)
    ]
    return sum(gap for gap in gaps if 0 <= gap < 50_000)


class Running:
    """The plain twin: containers on each node and of each service, counted from what started and ended."""

    def __init__(self) -> None:
        self.by_node: dict[str, int] = {}
        self.by_service: dict[str, int] = {}
        self.handlers = {ContainerStarted: lambda r: self.count(r, 1), ContainerExited: lambda r: self.count(r, -1)}

    def count(self, recorded: Any, change: int) -> None:
        e = recorded.event
        self.by_node[e.node] = self.by_node.get(e.node, 0) + change
        self.by_service[e.service] = self.by_service.get(e.service, 0) + change


@pytest.mark.parametrize("seed", [1, 2])
@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
@pytest.mark.mostly_slow(keep_every=21)
def test_page_figure_and_checks_agree(path: Path, seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """On who led when, which managers were members, how many containers ran, how long each service was short."""
    result = swarmsim.run(path, seed=seed)
    history, end = result.history, result.ended_at
    page = Page(result, monkeypatch)
    managers = [node.name for node in history.nodes.by_name.values() if any(node.role.values)]
    roles = drawn_roles(lanes(result.trace, end=end / 1e6), managers)
    leadership, running = Leadership(), Running()
    events = iter([*result.trace, None])
    event = next(events)
    for at, cells in page.moments():
        while event is not None and event.at <= at:
            for reading in (leadership, running):
                handler = reading.handlers.get(type(event.event))
                if handler:
                    handler(event)
            event = next(events)
        letters = {name: letter for name, (letter, _) in cells.items() if letter}
        if at < end:
            assert letters == {n: role for n in cells if n in roles and (role := letter_at(roles[n], at))}, at
        leaders = [name for name, letter in letters.items() if letter == "L"]
        assert leadership.leader in leaders if leaders else not leadership.leader, at
        if not history.only_raft:
            assert {n: number for n, (_, number) in cells.items()} == {n: running.by_node.get(n, 0) for n in cells}, at

    strips = [] if history.only_raft else chosen(list(history.services.by_name.values()), end)
    axes = replicas(result.trace, end=end / 1e6)
    short = page.short()
    for service, seconds in zip(strips, hatched(axes, len(strips)), strict=True):
        outages, downtime = history.outages[service.name], history.downtime[service.name]
        below = sum(outage.length for outage in outages) / 1e6
        assert seconds == pytest.approx(below, abs=0.06 + 4 * end / DOTS / 1e6), service.name
        printed = short.get(service.name, (0, 0))
        assert printed == pytest.approx((downtime.down / 1e6, downtime.degraded / 1e6), abs=0.1), service.name
        if not any(entry.verb == "partition" for entry in result.scenario.timeline) and not service.event.ends_alone:
            # The report merges outages that are less than a second apart.
            total = (downtime.total_down + downtime.total_degraded + staggered(downtime)) / 1e6
            assert total == pytest.approx(below, abs=max(len(outages) - 1, 0.001)), service.name
