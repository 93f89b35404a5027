"""Draws a lane for each manager, with its Raft role as the height of a bar and its term as a number.

A leader's bar has full height, a candidate's is half as high and hatched, and a follower's is thin. Gray means that the
host is off, and no bar means that it is not a Raft member. Two full bars at the same time are leaders of different
terms, one of which has not noticed yet. A dashed line under a lane marks a fault on that manager's links.
"""

from collections.abc import Sequence
from typing import NamedTuple

from matplotlib.axes import Axes

from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import Micros
from ..history import History, TraceSource, read
from ..history.elections import failed_pre_votes
from ..history.nodes import NodeHistory, RaftRole
from ..history.step_function import joint_spans
from . import style
from .entries import EntryWindow, entry_windows, shade_faults
from .names import short_names
from .steps import thin_out
from .style import BLUE, INK, OFF, ORANGE, SKY, SMALL, VERMILLION, LegendKey, Props
from .time_axis import Time, draw_time_axis, plot_period


class BarShape(NamedTuple):
    height: float
    color: str
    hatch: str


#: The bar for each role, and for None, which means that the host is off. A host that is not a member has no bar.
SHAPES: dict[RaftRole | None, BarShape] = {
    RaftRole.LEADER: BarShape(0.8, BLUE, ""),
    RaftRole.CANDIDATE: BarShape(0.5, ORANGE, "/////"),
    RaftRole.FOLLOWER: BarShape(0.2, SKY, ""),
    None: BarShape(0.8, OFF, ""),
}
KEYS = (
    LegendKey("leader", BLUE),
    LegendKey("candidate", ORANGE, hatch="/////", height=0.7),
    LegendKey("follower", SKY, height=0.35),
)
OFF_KEY = LegendKey("off", OFF, OFF)
PRE_VOTE_KEY = LegendKey("failed pre-vote", ORANGE, marker="o")
LINK_FAULT_KEY = LegendKey("network fault", VERMILLION, line="--")


class RolePeriod(NamedTuple):
    """A period in one role. It covers one term, or several for a candidate that keeps failing to win."""

    start: Micros
    until: Micros
    #: None while the host is off.
    role: RaftRole | None
    first_term: int
    last_term: int


def raft_members(history: History) -> list[NodeHistory]:
    """Return the nodes that were ever Raft members."""
    return [node for node in history.nodes.by_name.values() if any(node.role.values)]


def role_periods(node: NodeHistory, end: Micros, since: Micros = 0) -> list[RolePeriod]:
    """Split a node's history into one period for each bar. A candidate's repeated elections form one period."""
    periods: list[RolePeriod] = []
    for start, until, (on, role, term) in joint_spans(since, end, node.on, node.role, node.term):
        bar_role = role if on else None
        if bar_role is RaftRole.NONE:
            continue
        if periods and _continues(periods[-1], start, bar_role, term):
            periods[-1] = periods[-1]._replace(until=until, last_term=term)
        else:
            periods.append(RolePeriod(start, until, bar_role, term, term))
    return periods


def _continues(previous: RolePeriod, start: Micros, role: RaftRole | None, term: int) -> bool:
    """Return whether a span extends the previous period. Leaders and followers get a new bar with each term."""
    if previous.until != start or previous.role is not role:
        return False
    return role in (RaftRole.CANDIDATE, None) or previous.last_term == term


def lanes_height(managers: int) -> float:
    """Return the height of the panel in inches."""
    return max(1, managers) * (0.3 if managers <= 9 else max(0.12, 2.7 / managers))


# ---- drawing ----------------------------------------------------------------------------------------------


@style.styled
def lanes(
    trace: TraceSource,
    axes: Axes | None = None,
    end: Time | None = None,
    labels: bool = True,
    *,
    ax: Axes | None = None,
    start: Time | None = None,
) -> Axes:
    """Plot each manager's Raft role and term over time, in one lane per manager."""
    history = read(trace)
    since, until = plot_period(history, start, end)
    managers = raft_members(history)
    axes = style.panel_axes(axes or ax, lanes_height(len(managers)))
    windows, names = entry_windows(history, until), short_names(history)
    draw_time_axis(axes, history, until, labels, since)
    if not managers:
        style.draw_placeholder(axes, "no managers in this trace")
    shade_faults(axes, windows)
    if managers:
        style.set_up_rows(axes, [names.get(node.name, node.name) for node in managers])
    style.draw_row_lines(axes, len(managers))
    bars = {node.name: role_periods(node, until, since) for node in managers}
    pre_votes = group_pairs((r.event.node, r.at) for r in failed_pre_votes(history.trace) if since <= r.at <= until)
    for row, (name, lane) in enumerate(bars.items()):
        _draw_lane(axes, row, lane, until - since)
        draw_link_faults(axes, row, name, windows)
        if times := thin_out(pre_votes.get(name, ()), until - since, round(style.width_of(axes) * 12)):
            props = style.marker_props(PRE_VOTE_KEY)
            props |= {"zorder": 3, "label": PRE_VOTE_KEY.label}
            axes.plot([at / 1e6 for at in times], [row + 0.5] * len(times), linestyle="", **props)
    roles = {bar.role for lane in bars.values() for bar in lane}
    has_link_fault = any(w.disturbs_links and name in w.nodes for name in bars for w in windows)
    keys = [key for key in KEYS if key.label in roles]
    keys += [OFF_KEY] if None in roles else []
    keys += [LINK_FAULT_KEY] if has_link_fault else []
    keys += [PRE_VOTE_KEY] if pre_votes else []
    style.draw_header(axes, f"{'Servers' if history.is_raft_only else 'Managers'}: Raft role and term", keys)
    return axes


def draw_link_faults(axes: Axes, row: int, name: str, spans: Sequence[EntryWindow]) -> None:
    """Draw a dashed line at the bottom of a row while a fault affects the node's links."""
    for w in spans:
        if w.disturbs_links and name in w.nodes and w.until is not None:
            span = [w.start / 1e6, w.until / 1e6]
            axes.plot(span, [row + 0.95] * 2, color=VERMILLION, linestyle=(0, (4, 1.5)), linewidth=1.3, zorder=2.5)


def _draw_lane(axes: Axes, row: int, lane: list[RolePeriod], length: Micros) -> None:
    for role, shape in SHAPES.items():
        spans = [(period.start / 1e6, (period.until - period.start) / 1e6) for period in lane if period.role is role]
        if spans:
            edge = "none" if role is None else INK
            box = (row + 0.5 - shape.height / 2, shape.height)
            props: Props = {"facecolor": shape.color, "edgecolor": edge, "hatch": shape.hatch or None, "linewidth": 0.5}
            axes.broken_barh(spans, box, zorder=1.5 if role is None else 2, **props)
    _mark_brief_candidates(axes, row, lane, length)
    _draw_terms(axes, row, lane, length)


def _mark_brief_candidates(axes: Axes, row: int, lane: list[RolePeriod], length: Micros) -> None:
    """Draw a marker for each candidacy whose bar is too short to be visible."""
    min_visible = length / (style.width_of(axes) * 40)
    brief = [p.start for p in lane if p.role is RaftRole.CANDIDATE and p.until - p.start < min_visible]
    if brief:
        at = [t / 1e6 for t in thin_out(brief, length, round(style.width_of(axes) * 12))]
        props: Props = {"color": ORANGE, "markersize": 4.5, "markeredgecolor": INK, "markeredgewidth": 0.5}
        axes.plot(at, [row + 0.68] * len(at), "^", zorder=3, **props)


def _draw_terms(axes: Axes, row: int, lane: list[RolePeriod], length: Micros) -> None:
    """Label each bar with its term, where there is room."""
    us_per_inch = length / style.width_of(axes)
    free_from: float = -1  # the time at which the previous label ends
    for period in lane:
        if period.role is None:
            continue
        room = period.until - period.start - 0.08 * us_per_inch
        weight = "bold" if period.role is RaftRole.LEADER else "normal"
        fitting = (
            text for text in _label_choices(period) if style.text_width(text, SMALL, weight) * us_per_inch <= room
        )
        text = next(fitting, None)
        start = period.start + 0.04 * us_per_inch
        if text is None or start < free_from:
            continue
        free_from = start + style.text_width(text, SMALL) * us_per_inch
        _draw_term(axes, start / 1e6, row, text, period.role)


def _label_choices(period: RolePeriod) -> list[str]:
    """Return the possible labels for a bar, most informative first. Term 0 means that the trace does not record it."""
    if not period.last_term:
        return ["leader"] if period.role is RaftRole.LEADER else []
    has_one_term = period.first_term == period.last_term
    number = str(period.first_term) if has_one_term else f"{period.first_term} to {period.last_term}"
    if period.role is RaftRole.LEADER:
        return [f"leader, term {number}", f"term {number}", number]
    if period.role is RaftRole.CANDIDATE:
        return [f"candidate, {'term' if has_one_term else 'terms'} {number}", number]
    return [f"term {number}", number]


def _draw_term(axes: Axes, x: float, row: int, text: str, role: RaftRole) -> None:
    if role is RaftRole.LEADER:
        axes.text(x, row + 0.52, text, size=SMALL, va="center", color="white", weight="bold", zorder=4)
    elif role is RaftRole.CANDIDATE:
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.6, "alpha": 0.9}
        axes.text(x, row + 0.52, text, size=SMALL, va="center", zorder=4, bbox=box)
    elif style.row_height(axes) < 0.25:  # no room above the bar
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.3}
        axes.text(x, row + 0.52, text, size=min(SMALL, style.row_height(axes) * 60), va="center", zorder=4, bbox=box)
    else:
        axes.text(x, row + 0.38, text, size=SMALL, va="bottom", zorder=4)
