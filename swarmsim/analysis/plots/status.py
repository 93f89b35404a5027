"""Draws a long run like a status page: a band for each service and node, with a mark for each outage or fault.

A mark has an outline, so it is visible however short its period is.
"""

from __future__ import annotations

from matplotlib.axes import Axes

from swarmsim.api.values import Micros
from swarmsim.trace.events import HostCrashed
from ..checks.uptime_summary import LEADER_LABEL, describe_uptime
from ..history import History
from ..history.long_runs import services_by_downtime
from ..history.step_function import Period, merge_periods
from ..history.uptime import LEADER
from .style import ORANGE, PALE, SOFT, LegendKey, Props, draw_header, set_up_rows
from .time_axis import draw_time_axis, plot_end

UP = LegendKey("up", "#A6DDCB", edge="none")
DEGRADED = LegendKey("degraded", ORANGE, edge="none", height=0.5)
DOWN = LegendKey("down", "#A32800", edge="none")
FAULT = LegendKey("fault or command", SOFT, edge="none")
#: With more services or nodes, the last row has all the others.
MAX_ROWS = 12
#: The bars are above the line of a deadline, which would hide its own outage.
BAR: Props = {"linewidth": 1.6, "clip_on": False, "snap": False, "zorder": 2.9}


def heights(history: History) -> tuple[float, float]:
    """Return the heights of the panels of the services and of the nodes, in inches."""
    return 0.62 * (len(_rows(services_by_downtime(history))) + 1), 0.19 * len(_rows(list(history.nodes.by_name)))


def service_status(history: History, axes: Axes, end: float, labels: bool) -> None:
    """Draw when each service was down or degraded, and when there was no leader."""
    until, rows = plot_end(history, end), _rows(services_by_downtime(history))
    set_up_rows(axes, [*rows, LEADER_LABEL])
    for row, names in enumerate([*rows.values(), [LEADER]]):
        if names == [LEADER]:
            exists, degraded, down = [Period(0, until)], [], history.without_leader
        else:
            spans = (span for name in names for span in history.services.by_name[name].desired.spans(0, until))
            exists = [Period(since, to) for since, to, desired in spans if desired]
            degraded = [period for name in names for period in history.downtime[name].degraded_periods]
            down = [period for name in names for period in history.downtime[name].down_periods]
        for key, periods in ((UP, exists), (DEGRADED, degraded), (DOWN, down)):
            _draw_periods(axes, periods, until, row + 0.76, 0.48 * key.height, key.color)
        if len(names) == 1:
            axes.text(0, row + 0.11, describe_uptime(history, names[0]), va="center")
    axes.set(xlim=(0, end), xticks=[])  # grid lines would cross the texts
    axes.spines["bottom"].set_visible(False)
    draw_header(axes, "Uptime (short outages are drawn wider)", [UP, DEGRADED, DOWN])


def node_status(history: History, axes: Axes, end: float, labels: bool) -> None:
    """Draw when a timeline entry acted on each node."""
    until, rows = plot_end(history, end), _rows(list(history.nodes.by_name))
    set_up_rows(axes, list(rows))
    faults: dict[str, list[Period]] = {}
    for action in history.entries.actions:
        lasts = action.is_active_in(Period(until - 1, until))
        period = Period(action.at, until if lasts else action.ended_at or action.at)
        nodes = (action.event.node,) if isinstance(action.event, HostCrashed) else action.event.nodes
        for name in nodes:
            faults.setdefault(name, []).append(period)
    for row, names in enumerate(rows.values()):
        periods = [period for name in names for period in faults.get(name, ())]
        _draw_periods(axes, [Period(0, until)], until, row + 0.78, 0.56, PALE)
        _draw_periods(axes, periods, until, row + 0.78, 0.56, FAULT.color)
    draw_time_axis(axes, history, until, labels)
    draw_header(axes, "Nodes", [FAULT])


def _rows(names: list[str]) -> dict[str, list[str]]:
    """Return the names in each row, by its label."""
    if len(names) <= MAX_ROWS:
        return {name: [name] for name in names}
    rest = names[MAX_ROWS - 1 :]
    return _rows(names[: MAX_ROWS - 1]) | {f"{len(rest)} more": rest}


def _draw_periods(axes: Axes, periods: list[Period], end: Micros, bottom: float, height: float, color: str) -> None:
    merged = merge_periods(periods, max_gap=end // 1000)  # their outlines would overlap anyway
    bars = [(since / 1e6, (min(until, end) - since) / 1e6) for since, until in merged if since <= end]
    axes.broken_barh(bars, (bottom - height, height), color=color, **BAR)
