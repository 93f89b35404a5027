"""Draws a long run like a status page: a band for each entry point, service and node, with its outages or faults.

A mark has an outline, so it is visible however short its period is. The height of an outage shows its length.
"""

from collections.abc import Iterator, Sequence
from math import inf

from matplotlib.axes import Axes
from matplotlib.patches import PathPatch
from matplotlib.path import Path

from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import UNITS, Micros
from swarmsim.text import natural_key
from swarmsim.trace.application import RequestPath
from swarmsim.trace.events import HostCrashed
from ..checks.uptime_summary import describe_guesses, describe_uptime, name_of
from ..history import History
from ..history.long_runs import entry_points_by_downtime, mark_height, services_by_downtime
from ..history.step_function import Period, merge_periods
from ..history.uptime import LEADER, Subject, down_periods
from . import style
from .names import short_names
from .style import ORANGE, PALE, SOFT, LegendKey, Props, draw_header, set_up_rows, wrap_text
from .time_axis import draw_time_axis, plot_end

Bar = list[tuple[float, float]]  # its corners

UP = LegendKey("up", "#A6DDCB", edge="none")
DEGRADED = LegendKey("degraded", ORANGE, edge="none", height=0.5)
DOWN = LegendKey("down", "#A32800", edge="none")
FAULT = LegendKey("fault or command", SOFT, edge="none")
#: With more entry points, services or nodes, the last row has all the others.
MAX_ROWS = 12
#: The bars are above the line of a deadline, which would hide its own outage.
BAR: Props = {"linewidth": 1.6, "clip_on": False, "snap": False, "zorder": 2.9}
#: In inches: the heights of a line of text, of a band and of the gap below it.
LINE, BAND, GAP = 0.16, 0.36, 0.12
#: The lengths of an outage that have a grid line.
SCALE = {"1 min": UNITS["m"], "1 h": UNITS["h"]}


def heights(history: History) -> tuple[float, float]:
    """Return the heights of the panels of the uptimes and of the nodes, in inches."""
    uptimes = sum(LINE * len(lines) + BAND + GAP for lines, _ in _bands(history))
    return uptimes, 0.19 * min(len(history.nodes.by_name), MAX_ROWS)


def service_status(history: History, axes: Axes, end: float, labels: bool) -> None:
    """Draw when each entry point and service was down, and when there was no leader. The y-axis is in inches."""
    until, y = plot_end(history, end), 0.0
    bars: dict[LegendKey, list[Bar]] = {UP: [], DEGRADED: [], DOWN: []}
    grid = []
    for lines, subjects in _bands(history):
        y += GAP + LINE * len(lines)
        weight = "bold" if isinstance(subjects[0], RequestPath) else "normal"
        axes.text(0, y - 0.06, "\n".join(lines), weight=weight)
        y += BAND
        names = [subject for subject in subjects if isinstance(subject, str) and subject != LEADER]
        degraded = [period for name in names for period in history.downtime[name].degraded_periods]
        down = [period for subject in subjects for period in down_periods(history, subject)]
        exists = [period for subject in subjects for period in _lifetime(history, subject, until)]
        bars[UP] += _bars(exists, until, y, BAND)
        bars[DEGRADED] += _bars(degraded, until, y, BAND / 12)
        for height, periods in group_pairs((_height(period.length), period) for period in down).items():
            bars[DOWN] += _bars(periods, until, y, height)
        grid += [y - _height(length) for length in SCALE.values()]
    for key, own in bars.items():
        _draw_bars(axes, own, key.color)
    axes.hlines(grid, 0, end, color="white", linewidth=0.5, alpha=0.7, zorder=3)
    for at, text in zip(grid, SCALE, strict=False):  # only the first band, because text is slow to draw
        style.draw_scale_label(axes, at, text, style.SMALL)
    axes.set(xlim=(0, end), ylim=(y, 0), xticks=[], yticks=[], frame_on=False)
    draw_header(axes, "Uptime (the height of a time down shows its length)", list(bars))


def _bands(history: History) -> Iterator[tuple[list[str], Sequence[Subject]]]:
    """Yield the lines of text above each band, and its subjects. A name may be too long for the left margin."""
    for group in (entry_points_by_downtime(history), services_by_downtime(history), [LEADER]):
        for text, subjects in _rows(group).items():
            paths = [subject for subject in subjects if isinstance(subject, RequestPath)]
            uptime = f": {describe_uptime(history, subjects[0])}" if len(subjects) == 1 else ""
            guess = " · rests on a guessed dependency" if describe_guesses(history, paths) else ""
            weight = "bold" if paths else "normal"
            yield wrap_text(text + uptime + guess, style.AXIS_WIDTH, inf, weight=weight), subjects


def _lifetime(history: History, subject: Subject, until: Micros) -> list[Period]:
    """Return the periods in which the subject was meant to be up."""
    if subject == LEADER:
        return [Period(0, until)]
    service = history.services.by_name[subject.service if isinstance(subject, RequestPath) else subject]
    return [Period(since, to) for since, to, desired in service.desired.spans(0, until) if desired]


def _height(length: Micros) -> float:
    """Return the height of a time down in inches. It is rounded, so that marks can merge."""
    return round(BAND * mark_height(length), 2)


def node_status(history: History, axes: Axes, end: float, labels: bool) -> None:
    """Draw when a timeline entry acted on each node."""
    until, rows = plot_end(history, end), _rows(sorted(history.nodes.by_name, key=natural_key))
    set_up_rows(axes, [short_names(history).get(label, label) for label in rows])
    faults: dict[str, list[Period]] = {}
    for action in history.entries.actions:
        lasts = action.is_active_in(Period(until - 1, until))
        period = Period(action.at, until if lasts else action.ended_at or action.at)
        nodes = (action.event.node,) if isinstance(action.event, HostCrashed) else action.event.nodes
        for name in nodes:
            faults.setdefault(name, []).append(period)
    for row, names in enumerate(rows.values()):
        periods = [period for name in names for period in faults.get(name, ())]
        _draw_bars(axes, _bars([Period(0, until)], until, row + 0.78, 0.56), PALE)
        _draw_bars(axes, _bars(periods, until, row + 0.78, 0.56), FAULT.color)
    draw_time_axis(axes, history, until, labels)
    draw_header(axes, "Nodes", [FAULT])


def _rows[S: Subject](subjects: Sequence[S]) -> dict[str, Sequence[S]]:
    """Return the subjects or nodes in each row, by its label."""
    if len(subjects) <= MAX_ROWS:
        return {name_of(subject): [subject] for subject in subjects}
    rest = subjects[MAX_ROWS - 1 :]
    return _rows(subjects[: MAX_ROWS - 1]) | {f"{len(rest)} more": rest}


def _bars(periods: list[Period], end: Micros, bottom: float, height: float) -> list[Bar]:
    merged = merge_periods(periods, max_gap=end // 1000)  # their outlines would overlap anyway
    sides = [(since / 1e6, min(until, end) / 1e6) for since, until in merged if since <= end]
    return [[(x0, bottom), (x0, bottom - height), (x1, bottom - height), (x1, bottom)] for x0, x1 in sides]


def _draw_bars(axes: Axes, bars: list[Bar], color: str) -> None:
    if bars:  # as one path, because an SVG element for each bar is slow to write
        codes = [Path.MOVETO, Path.LINETO, Path.LINETO, Path.LINETO, Path.CLOSEPOLY] * len(bars)
        axes.add_artist(
            PathPatch(Path([corner for bar in bars for corner in (*bar, bar[0])], codes), color=color, **BAR)
        )
