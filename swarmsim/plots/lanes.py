"""A lane for each manager: its Raft role as the height of a bar, its term as a number.

A leader's bar is full, a candidate's half as high and hatched, a follower's thin. Grey: the host is off. Nothing: it is
no member of the Raft group. Two full bars above each other are two leaders at once, in different terms: one of them has
not yet noticed. A dashed line under a lane: a fault disturbs that manager's links.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from matplotlib.axes import Axes

from ..api.values import Micros
from ..history import History, read
from ..history.nodes import Node, Role
from ..history.step_function import together
from ..trace.recorder import Trace
from .entries import Window, shade, windows
from .names import short_names
from .steps import thinned
from .style import (
    BLUE,
    INK,
    OFF,
    ORANGE,
    SKY,
    SMALL,
    VERMILLION,
    Key,
    Look,
    head,
    nothing,
    panel,
    row_height,
    row_lines,
    rows,
    styled,
    text_width,
    width_of,
)
from .time_axis import end_of, time_axis


class Shape(NamedTuple):
    height: float
    colour: str
    hatch: str


#: None: the host is off. Where no bar stands, the host is on and belongs to no Raft group.
SHAPES: dict[Role | None, Shape] = {
    Role.LEADER: Shape(0.8, BLUE, ""),
    Role.CANDIDATE: Shape(0.5, ORANGE, "/////"),
    Role.FOLLOWER: Shape(0.2, SKY, ""),
    None: Shape(0.8, OFF, ""),
}
KEYS = (
    Key("leader", BLUE),
    Key("candidate", ORANGE, hatch="/////", height=0.7),
    Key("follower", SKY, height=0.35),
)
OFF_KEY = Key("off", OFF, OFF)
CUT_KEY = Key("network fault", VERMILLION, line="--")


class Stretch(NamedTuple):
    """A time in one role, over one term or, for a candidate without luck, several. `role` None: the host is off."""

    start: Micros
    until: Micros
    role: Role | None
    first: int
    last: int


def shown(history: History) -> list[Node]:
    """Those that ever belonged to the Raft group."""
    return [node for node in history.nodes.by_name.values() if any(node.role.values)]


def stretches(node: Node, end: Micros) -> list[Stretch]:
    """The lane as bars. A candidate that tries again stays one: its bar has the first and the last of its terms."""
    found: list[Stretch] = []
    for start, until, (on, role, term) in together(0, end, node.on, node.role, node.term):
        shape = role if on else None
        if shape is Role.NONE:
            continue
        before = found[-1] if found else None
        if before is not None and before.until == start and before.role is shape and _goes_on(before, term):
            found[-1] = before._replace(until=until, last=term)
        else:
            found.append(Stretch(start, until, shape, term, term))
    return found


def _goes_on(before: Stretch, term: int) -> bool:
    """Leaders and followers get a new bar with each term."""
    return before.role in (Role.CANDIDATE, None) or before.last == term


def lanes_height(managers: int) -> float:
    """In inches."""
    return max(1, managers) * (0.3 if managers <= 9 else max(0.12, 2.7 / managers))


# ---- drawing ----------------------------------------------------------------------------------------------


@styled
def lanes(trace: Trace | History, axes: Axes | None = None, end: float | None = None, labels: bool = True) -> Axes:
    """Managers: Raft role and term over time, one lane per manager."""
    history = read(trace)
    until = end_of(history, end)
    found = shown(history)
    axes = panel(axes, lanes_height(len(found)))
    disturbed, short = windows(history, until), short_names(history)
    time_axis(axes, history, until, labels)
    if not found:
        nothing(axes, "no managers in this trace")
    shade(axes, disturbed)
    rows(axes, [short.get(node.name, node.name) for node in found]) if found else None
    row_lines(axes, len(found))
    bars = {node.name: stretches(node, until) for node in found}
    for row, (name, lane) in enumerate(bars.items()):
        _lane(axes, row, lane, until)
        cuts(axes, row, name, disturbed)
    seen = {bar.role for lane in bars.values() for bar in lane}
    hit = any(w.of_links and name in w.nodes for name in bars for w in disturbed)
    keys = [k for k in KEYS if k.label in seen] + [OFF_KEY] * (None in seen) + [CUT_KEY] * hit
    head(axes, "Managers: Raft role and term", keys)
    return axes


def cuts(axes: Axes, row: int, name: str, disturbed: Sequence[Window]) -> None:
    """A dashed line at the bottom of the row while a fault lies on the node's links."""
    for w in disturbed:
        if w.of_links and name in w.nodes and w.until is not None:
            span = [w.start / 1e6, w.until / 1e6]
            axes.plot(span, [row + 0.95] * 2, color=VERMILLION, linestyle=(0, (4, 1.5)), linewidth=1.3, zorder=2.5)


def _lane(axes: Axes, row: int, lane: list[Stretch], end: Micros) -> None:
    for role, shape in SHAPES.items():
        spans = [(s.start / 1e6, (s.until - s.start) / 1e6) for s in lane if s.role is role]
        if spans:
            edge = "none" if role is None else INK
            box = (row + 0.5 - shape.height / 2, shape.height)
            look: Look = {"facecolor": shape.colour, "edgecolor": edge, "hatch": shape.hatch or None, "linewidth": 0.5}
            axes.broken_barh(spans, box, zorder=1.5 if role is None else 2, **look)
    _short(axes, row, lane, end)
    _numbers(axes, row, lane, end)


def _short(axes: Axes, row: int, lane: list[Stretch], end: Micros) -> None:
    """A candidate whose bar is too short to be seen gets a sign."""
    dot = end / (width_of(axes) * 40)
    brief = [s.start for s in lane if s.role is Role.CANDIDATE and s.until - s.start < dot]
    if brief:
        at = [t / 1e6 for t in thinned(brief, end, round(width_of(axes) * 12))]
        look: Look = {"color": ORANGE, "markersize": 4.5, "markeredgecolor": INK, "markeredgewidth": 0.5}
        axes.plot(at, [row + 0.68] * len(at), "^", zorder=3, **look)


def _numbers(axes: Axes, row: int, lane: list[Stretch], end: Micros) -> None:
    """Terms, where they begin and where they find room; the leader's number also says what it is."""
    inch = end / width_of(axes)
    busy: Micros | float = -1
    for s in lane:
        if s.role is None:
            continue
        text = next((t for t in _texts(s) if text_width(t, SMALL) * inch <= s.until - s.start - 0.08 * inch), None)
        start = s.start + 0.04 * inch
        if text is None or start < busy:
            continue
        busy = start + text_width(text, SMALL) * inch
        _number(axes, start / 1e6, row, text, s.role)


def _texts(s: Stretch) -> list[str]:
    """What may stand at the bar, the most telling first. Term 0: not told by the trace."""
    if not s.last:
        return ["leader"] if s.role is Role.LEADER else []
    number = str(s.first) if s.first == s.last else f"{s.first} to {s.last}"
    if s.role is Role.LEADER:
        return [f"leader, term {number}", number]
    if s.role is Role.CANDIDATE:
        return [f"candidate, terms {number}" if s.first != s.last else f"candidate, term {number}", number]
    return [number]


def _number(axes: Axes, x: float, row: int, text: str, role: Role) -> None:
    if role is Role.LEADER:
        axes.text(x, row + 0.52, text, size=SMALL, va="center", color="white", weight="bold", zorder=4)
    elif role is Role.CANDIDATE:
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.6, "alpha": 0.9}
        axes.text(x, row + 0.52, text, size=SMALL, va="center", zorder=4, bbox=box)
    elif row_height(axes) < 0.25:  # no room above the bar
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.3}
        axes.text(x, row + 0.52, text, size=min(SMALL, row_height(axes) * 60), va="center", zorder=4, bbox=box)
    else:
        axes.text(x, row + 0.38, text, size=SMALL - 0.5, va="bottom", zorder=4)
