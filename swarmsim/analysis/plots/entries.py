"""Draws the faults and operator commands of a run, as a panel of their own and as the background of the others.

`entry_windows` labels each timeline entry, and `shade_faults` draws the entries behind any panel. `entries` draws the
panel with the labels: a bar for an entry that lasts, and a marker for an instantaneous one. Faults may overlap, but
their labels never do.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from matplotlib.axes import Axes

from swarmsim.api.values import Micros
from swarmsim.trace.events import EntryNotFired, HostCrashed, SteadyReached, StepSent
from swarmsim.trace.recorder import Trace
from ..history import History, StepFunction, read
from ..history.entries import TimelineAction, format_step
from .names import list_nodes, short_names
from .steps import thin_out
from .style import (
    BLACK,
    BLUE,
    INK,
    SMALL,
    VERMILLION,
    YELLOW,
    LegendKey,
    Props,
    draw_header,
    marker_props,
    panel_axes,
    styled,
    text_width,
    truncate,
    width_of,
)
from .time_axis import draw_time_axis, plot_end

MAX_ROWS = 8
ROW_HEIGHT = 0.19  # inches
LABEL_SIZE = SMALL + 0.5
BAR_COLOR = "#F6D5BD"  # a pale vermillion
FAULT_KEY = LegendKey("fault", BAR_COLOR, VERMILLION)
MARKERS = {
    "fault": LegendKey("instant fault", VERMILLION, marker="X"),
    "step": LegendKey("operator command", BLUE, marker="v"),
    "steady": LegendKey("converged", "white", marker="D"),
    "missed": LegendKey("skipped", YELLOW, marker="X"),
}


class EntryWindow(NamedTuple):
    """A timeline entry with its label and its span of time."""

    start: Micros
    #: None for an instantaneous entry.
    until: Micros | None
    #: "fault", "step", "steady" or "missed" (skipped).
    kind: str
    label: str
    nodes: tuple[str, ...] = ()
    disturbs_links: bool = False


#: The same wording as the faults themselves use.
_CRASH_LABELS = {
    "power": "power off",
    "process": "process killed",
    "engine": "engine killed",
    "stopped": "stopped gracefully",
}


def entry_windows(history: History, end: Micros) -> list[EntryWindow]:
    """Return all entries up to `end`, in order of time. Objects created at 0 s do not count as entries."""
    names = short_names(history)
    spans = [_window(act, end, names) for act in history.entries.actions]
    for recorded in history.trace.of(SteadyReached, EntryNotFired):
        if type(recorded.event) is SteadyReached:
            spans.append(EntryWindow(recorded.at, None, "steady", "steady"))
        else:
            spans.append(EntryWindow(recorded.at, None, "missed", f"{recorded.event.entry} skipped"))
    return sorted((w for w in spans if w.start <= end), key=lambda w: w.start)


def _window(act: TimelineAction, end: Micros, names: Mapping[str, str]) -> EntryWindow:
    event, until = act.event, min(end if act.ended_at is None else act.ended_at, end)
    if isinstance(event, StepSent):
        return EntryWindow(act.at, None, "step", format_step(event) + (" (refused)" if act.error else ""))
    if isinstance(event, HostCrashed):
        verb = "stop_engine" if event.how == "stopped" else "crash"
        label = f"{verb} {names.get(event.node, event.node)}: {_CRASH_LABELS[event.how]}"
        return EntryWindow(act.at, until, "fault", label, (event.node,))
    parts = [event.kind, list_nodes(event.tasks or event.nodes, names)]
    if event.peers:
        peers = "all others" if len(event.nodes) + len(event.peers) == len(names) else list_nodes(event.peers, names)
        parts.append(f"from {peers}" if event.kind == "partition" else f"to {peers}")
    label = " ".join(parts) + (f": {event.detail}" if event.detail else "")
    return EntryWindow(act.at, None if event.at_once else until, "fault", label, event.nodes, event.disturbs_links)


# ---- background of the panels -----------------------------------------------------------------------------


def shade_faults(axes: Axes, spans: Sequence[EntryWindow]) -> None:
    """Draw faults as pale bands with dashed edges, darker where they overlap, and instant entries as dotted lines."""
    for start, until, depth in _count_active_faults(spans).spans(0, max((w.until or 0 for w in spans), default=0)):
        if depth:
            props: Props = {"facecolor": VERMILLION, "linewidth": 0, "zorder": 0.4}
            axes.axvspan(start / 1e6, until / 1e6, alpha=0.08 * min(depth, 4), **props)
    lasting = [w for w in spans if w.until is not None]
    edges = [edge for w in lasting for edge in (w.start, w.until or 0)]
    _draw_verticals(axes, edges, VERMILLION, (4, 3))
    for kind in ("fault", "step", "steady"):
        at = [w.start for w in spans if w.kind == kind and w.until is None]
        _draw_verticals(axes, at, _color(kind), (1, 2))


def _count_active_faults(spans: Sequence[EntryWindow]) -> StepFunction[int]:
    """Return the number of active faults over time."""
    changes: dict[Micros, int] = {}
    for w in spans:
        if w.until is not None:
            changes[w.start] = changes.get(w.start, 0) + 1
            changes[w.until] = changes.get(w.until, 0) - 1
    depths = StepFunction(0)
    for at in sorted(changes):
        depths.put(at, depths.now + changes[at])
    return depths


def _draw_verticals(axes: Axes, times: list[Micros], color: str, dashes: tuple[int, int]) -> None:
    """Draw a vertical line at each time, skipping lines that would be too close together."""
    end = round(axes.get_xlim()[1] * 1e6)
    for at in thin_out(sorted(times), end, round(width_of(axes) * 8)):
        axes.axvline(at / 1e6, color=color, linewidth=0.7, linestyle=(0, dashes), alpha=0.8, zorder=0.5)


def _color(kind: str) -> str:
    return {"fault": VERMILLION, "step": BLUE}.get(kind, BLACK)


# ---- panel with the labels --------------------------------------------------------------------------------


class PlacedLabel(NamedTuple):
    """The position of an entry's label."""

    window: EntryWindow
    row: int
    text: str
    #: The left edge, in inches.
    x: float
    #: The label is inside the entry's bar.
    inside: bool


def place_labels(spans: Sequence[EntryWindow], end: Micros, width: float) -> tuple[list[PlacedLabel], int]:
    """Assign each label to the first row in which it overlaps no other. Also return how many labels did not fit."""
    free_from: list[float] = []  # for each row, the x position in inches from which it is free
    placed = []
    left_out = 0
    for window in sorted(spans, key=lambda w: w.start):
        text, x, start, until, inside = _position_label(window, end, width)
        row = next((i for i, edge in enumerate(free_from) if edge <= start), len(free_from))
        if row >= MAX_ROWS:
            left_out += 1
            continue
        free_from[row : row + 1] = [until + 0.12]
        placed.append(PlacedLabel(window, row, text, x, inside))
    return placed, left_out


def _position_label(window: EntryWindow, end: Micros, width: float) -> tuple[str, float, float, float, bool]:
    """Return the text, its left edge, the extent of bar plus text (in inches), and whether it is in the bar.

    The text goes inside the bar, or else to its right, or else to its left. If it fits nowhere, it is truncated to the
    widest of these spaces.
    """
    start = window.start * width / end
    until = start if window.until is None else window.until * width / end
    gap = 0.1 if window.until is None else 0.05
    spaces = (until - start - 0.12, width - until - gap, start - gap)
    needed = text_width(window.label, LABEL_SIZE, _weight(window))
    side = next((i for i, space in enumerate(spaces) if needed <= space), spaces.index(max(spaces)))
    text = truncate(window.label, spaces[side], LABEL_SIZE, _weight(window))
    needed = text_width(text, LABEL_SIZE, _weight(window))
    if side == 0:
        return text, start + 0.06, start, until, True
    if side == 1:
        return text, until + gap, start - 0.06, until + gap + needed, False
    x = start - gap - needed
    return text, x, x, max(until, start + 0.06), False


def _weight(window: EntryWindow) -> str:
    return "bold" if window.kind == "missed" else "normal"


def strip_height(spans: Sequence[EntryWindow], end: Micros, width: float) -> float:
    """Return the height in inches that the rows of labels need."""
    placed, left_out = place_labels(spans, end, width)
    return ROW_HEIGHT * (max((p.row for p in placed), default=-1) + 1 + bool(left_out))


@styled
def entries(trace: Trace | History, axes: Axes | None = None, end: float | None = None, labels: bool = True) -> Axes:
    """Plot faults and operator commands over time."""
    history = read(trace)
    until = plot_end(history, end)
    spans = entry_windows(history, until)
    axes = panel_axes(axes, max(ROW_HEIGHT, strip_height(spans, until, width_of(axes) if axes is not None else 8.35)))
    draw_strip(axes, spans, until)
    draw_time_axis(axes, history, until, labels)
    axes.grid(visible=labels)
    draw_header(axes, "Faults and commands", _legend_keys(spans))
    return axes


def _legend_keys(spans: Sequence[EntryWindow]) -> list[LegendKey]:
    instant_kinds = {w.kind for w in spans if w.until is None}
    lasting = [FAULT_KEY] if any(w.until is not None for w in spans) else []
    return lasting + [key for kind, key in MARKERS.items() if kind in instant_kinds]


def draw_strip(axes: Axes, spans: Sequence[EntryWindow], end: Micros) -> None:
    """Draw the bars, markers and labels, without a time axis."""
    width = width_of(axes)
    placed, left_out = place_labels(spans, end, width)
    count = max((p.row for p in placed), default=-1) + 1 + bool(left_out)
    axes.set_ylim(max(count, 1), 0)
    axes.set_yticks([])
    for side in ("left", "bottom"):
        axes.spines[side].set_visible(False)
    axes.set_xlim(0, end / 1e6)
    for label in placed:
        _draw_entry(axes, label, end / 1e6 / width)
    if left_out:
        axes.text(0, count - 0.5, f"and {left_out} more, not shown", size=LABEL_SIZE, va="center", style="italic")


def _draw_entry(axes: Axes, label: PlacedLabel, secs_per_inch: float) -> None:
    window, middle = label.window, label.row + 0.5
    start = window.start / 1e6
    if window.until is not None:
        bar = (start, max(window.until / 1e6 - start, 0.02 * secs_per_inch))
        axes.broken_barh([bar], (label.row + 0.08, 0.84), facecolor=BAR_COLOR, edgecolor=VERMILLION, linewidth=0.7)
    else:
        axes.plot([start], [middle], linestyle="", clip_on=False, zorder=3, **marker_props(MARKERS[window.kind]))
    axes.text(
        label.x * secs_per_inch, middle, label.text, size=LABEL_SIZE, va="center", color=INK, weight=_weight(window)
    )
