"""Every shipped scenario has expectations that can fail, and its report, figure and checks agree.

The tests of one scenario share its run. They parse the printed text and inspect the drawn shapes, and compare both with
the checks' own leader tracker, and with an independent count of containers.
"""

import re
import tomllib
from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

import pytest
from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection
from matplotlib.colors import to_hex

import swarmsim
from swarmsim.analysis.checks.convergence.leadership import LeaderTracker
from swarmsim.analysis.history.step_function import joint_spans
from swarmsim.analysis.plots import lanes, replicas
from swarmsim.analysis.plots.replicas import DEGRADED_KEY, DOWN_KEY, UNREACHABLE_FILL, choose_services
from swarmsim.analysis.plots.steps import RESOLUTION
from swarmsim.analysis.plots.style import BLUE, ORANGE, SKY
from swarmsim.analysis.report.columns import NodeGrid
from swarmsim.analysis.report.page import full_lines
from swarmsim.analysis.report.summary import MAX_SERVICES
from swarmsim.analysis.web.data import run_data
from swarmsim.analysis.web.updates import LiveUpdates
from swarmsim.cli.commands.times import parse_time
from swarmsim.runner.batch.record import RunRecord
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.text import format_length as duration
from swarmsim.tools.suite.mutants import MUTANTS
from swarmsim.tools.suite.mutate import mutate
from swarmsim.tools.sweep.grid import run_grid
from swarmsim.trace.events import ContainerExited, ContainerStarted
from tests.support import nightly
from tests.support.shipped import example_scenarios

pytestmark = pytest.mark.slow

FILES = example_scenarios()
FIRST_MUTANTS = tomllib.loads(Path(__file__).with_name("first_mutants.toml").read_text(encoding="utf-8"))
LETTERS = {BLUE.lower(): "L", ORANGE.lower(): "C", SKY.lower(): "F"}
CELL = re.compile(r"[×D?]*([LFC]?)(\d*)")


class TimelineRow(NamedTuple):
    """A row of the printed timeline, with the latest role letter and number shown for each node."""

    at: int
    cells: dict[str, tuple[str, int]]


class Page:
    """The printed report, with the exact time of each row."""

    def __init__(self, result: Any) -> None:
        self.rows: list[tuple[int, str]] = []
        printed = NodeGrid.row

        def row(grid: NodeGrid, *args: Any) -> str:
            cells = printed(grid, *args)
            self.grid = grid
            self.rows.append((grid._at, cells))
            return cells

        with patch.object(NodeGrid, "row", row):
            self.text = "\n".join(line.text for line in full_lines(result))

    def timeline_rows(self) -> Iterator[TimelineRow]:
        """Yield each row's state. A cell keeps its value until a new one is printed."""
        starts = [sum(self.grid.widths[:i]) for i in range(len(self.grid.widths) + 1)]
        known: dict[str, tuple[str, int]] = {}
        for at, text in self.rows:
            for name, start, stop in zip(self.grid.shown, starts, starts[1:], strict=False):
                cell = text[start:stop].strip()
                if cell not in ("│", "┊", ""):
                    match = CELL.fullmatch(cell)
                    assert match, f"what does {cell!r} mean?"
                    known[name] = match[1], int(match[2] or 0)
                elif not cell and self.grid.history.is_raft_only:
                    known[name] = "", 0  # off, or no longer a member
            yield TimelineRow(at, dict(known))

    def longest_outages(self) -> dict[str, tuple[float, float]]:
        """Return the longest time down and the longest time degraded of each service, in seconds."""
        table = self.text.partition("\nservice ")[2].partition("\n\n")[0]
        rows = re.finditer(r"^(\S+) +\d+ +\d+ +(?:(\d.*?)|-)  +(?:(\d.*?)|-)  ", table, re.MULTILINE)
        return {row[1]: (seconds_in(row[2]), seconds_in(row[3])) for row in rows}


def seconds_in(cell: str | None) -> float:
    return (parse_time("", cell) or 0) / 1e6


def drawn_roles(axes: Axes, names: list[str]) -> dict[str, list[tuple[float, float, str]]]:
    """Return the bars in each manager's lane, as (from, until, role letter) with times in seconds."""
    roles: dict[str, list[tuple[float, float, str]]] = {name: [] for name in names}
    for bars in axes.collections:
        letter = LETTERS.get(to_hex(bars.get_facecolor()[0])) if len(bars.get_facecolor()) else None
        for path in bars.get_paths() if letter else []:
            x, y = path.vertices[:, 0], path.vertices[:, 1]
            roles[names[int(y.mean())]].append((x.min(), x.max(), letter or ""))
    return roles


def letter_at(bars: list[tuple[float, float, str]], at: int) -> str:
    return next((letter for start, until, letter in bars if round(start * 1e6) <= at < round(until * 1e6)), "")


def hatched(axes: Axes, rows: int) -> list[float]:
    """Return the number of seconds for which each service is hatched as degraded or filled as down."""
    seconds = [0.0] * rows
    for shapes in axes.collections:
        is_down = DOWN_KEY.color.lower() in map(to_hex, shapes.get_facecolor())
        if isinstance(shapes, PolyCollection) and (is_down or shapes.get_hatch() == DEGRADED_KEY.hatch):
            for path in shapes.get_paths():
                x, y = path.vertices[:, 0], path.vertices[:, 1]
                seconds[int(y.mean())] += x.max() - x.min()
    return seconds


class Running:
    """A reference count of the containers on each node and of each service."""

    def __init__(self) -> None:
        self.by_node: dict[str, int] = {}
        self.by_service: dict[str, int] = {}
        self.handlers = {ContainerStarted: lambda r: self.count(r, 1), ContainerExited: lambda r: self.count(r, -1)}

    def count(self, recorded: Any, change: int) -> None:
        e = recorded.event
        self.by_node[e.node] = self.by_node.get(e.node, 0) + change
        self.by_service[e.service] = self.by_service.get(e.service, 0) + change


@pytest.fixture(scope="module", params=nightly.sample(24, FILES), ids=lambda path: path.stem)
def path(request: pytest.FixtureRequest) -> Path:
    """With this scope, the tests of one scenario run one after another, and can share the result of `reported`."""
    file: Path = request.param
    return file


@lru_cache(maxsize=2)
def reported(path: Path, seed: int) -> tuple[swarmsim.Result, Page]:
    result = swarmsim.run(path, seed=seed)
    return result, Page(result)


@pytest.mark.parametrize("seed", nightly.first(1, [1, 2]))
def test_page_figure_and_checks_agree(path: Path, seed: int) -> None:
    """All three must agree on the leader, on the members of the Raft group, and on the number of containers."""
    result, page = reported(path, seed)
    history, end = result.history, result.ended_at
    managers = [node.name for node in history.nodes.by_name.values() if any(node.role.values)]
    roles = drawn_roles(lanes(result.trace, end=end / 1e6), managers)
    leadership, running = LeaderTracker(), Running()
    events = iter([*result.trace, None])
    event = next(events)
    for at, cells in page.timeline_rows():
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
        if not history.is_raft_only:
            assert {n: number for n, (_, number) in cells.items()} == {n: running.by_node.get(n, 0) for n in cells}, at


def test_terminal_figure_viewer_and_sweep_show_the_same_outages(path: Path) -> None:
    result, page = reported(path, 1)
    history, end = result.history, result.ended_at
    times = history.downtime
    outages = {name: [[outage.since, outage.until] for outage in downtime.outages] for name, downtime in times.items()}

    printed = page.longest_outages()
    assert len(printed) == min(MAX_SERVICES, sum(map(bool, outages.values())))
    for name, row in printed.items():
        assert row == pytest.approx((times[name].down / 1e6, times[name].degraded / 1e6), abs=0.1), name

    strips = choose_services(
        list(history.services.by_name.values()), {name: downtime.outages for name, downtime in times.items()}
    )
    axes = replicas(result.trace)
    texts = [text.get_text() for text in axes.texts]
    for service, seconds in zip(strips, hatched(axes, len(strips)), strict=True):
        counts = service.serving, history.without_route(service.name), service.desired
        spans = [span for a, b in outages[service.name] for span in joint_spans(a, b, *counts)]
        missing = sum(b - a for a, b, (serving, cut, desired) in spans if serving - cut < desired) / 1e6
        assert seconds == pytest.approx(missing, abs=0.06 + 4 * end / RESOLUTION / 1e6), service.name
        assert not spans or any(duration(times[service.name].longest) in text for text in texts), service.name

    assert {item["name"]: item["short"] for item in run_data(history)["services"]} == outages
    live = LiveUpdates(result.trace).changes_after(0)["services"]
    assert {item["name"]: [[a, min(b, end)] for a, b in item["short"] if a < end] for item in live} == outages

    (swept,) = run_grid(path, {}, seeds=[1], measures=["down", "degraded", "recovery"], jobs=1).runs()
    for measure, field in {"down": "total_down", "degraded": "total_degraded", "recovery": "longest"}.items():
        expected = max((getattr(downtime, field) for downtime in times.values()), default=0) / 1e6
        assert swept[measure] == (None if history.why_not_measured and not printed else expected), measure

    recorded = RunRecord.of(RunSpec(str(path)), result).to_json()["downtime"]
    assert (recorded is None) == (swept["down"] is None)
    if recorded is not None:
        for name, row in printed.items():
            service = recorded[result.scenario.stack.short_name(name)]
            assert row == pytest.approx((service["longest_down"], service["longest_degraded"]), abs=0.1), name
        for measure, key in {
            "down": "total_down",
            "degraded": "total_degraded",
            "recovery": "longest_recovery",
        }.items():
            assert swept[measure] == max((service[key] for service in recorded.values()), default=0), measure


def test_every_shipped_expectation_can_fail(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first = {name: MUTANTS[name] for name in FIRST_MUTANTS.get(path.stem, ())}
    monkeypatch.setattr("swarmsim.tools.suite.mutate.MUTANTS", first | MUTANTS)
    result, _ = reported(path, 1)

    _, untested = mutate(result)

    assert [expectation.text for expectation in untested] == []
    assert [verdict.name for verdict in result.verdicts if verdict.undisturbed] == []


def test_a_partitioned_task_is_shown_as_unreachable() -> None:
    result = swarmsim.run("partitioned-worker")
    (outage,) = result.history.downtime["cron"].outages

    axes = replicas(result.trace)
    (cron,) = (service for service in run_data(result.history)["services"] if service["name"] == "cron")

    assert f"0 of 1 for {outage.length / 1e6:.1f} s" in [text.get_text() for text in axes.texts]
    assert any(
        to_hex(colour) == UNREACHABLE_FILL.lower() for shapes in axes.collections for colour in shapes.get_facecolor()
    )
    assert cron["short"] == [[outage.since, outage.until]]
    assert result.history.without_route("cron").at(outage.since) == 1
