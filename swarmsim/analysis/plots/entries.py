"""Draws the faults and operator commands of a run, as a panel of their own and as the background of the others.

`entry_windows` labels each timeline entry, and `shade_faults` draws the entries behind any panel. `entries` draws the
panel with the labels: a bar for an entry that lasts, and a marker for an instantaneous one. Faults may overlap, but
their labels never do.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from matplotlib.axes import Axes

from swarmsim.api.values import Micros
from swarmsim.trace.events import ComponentCommand, EntryNotFired, HostCrashed, MomentReached, SteadyReached, StepSent
from ..history import History, StepFunction, TraceSource, read
from ..history.entries import TimelineAction, describe_command, format_groups, format_step
from ..history.step_function import running_total
from . import style
from .names import list_nodes, short_names
from .steps import thin_out
from .style import BLACK, BLUE, INK, SMALL, VERMILLION, YELLOW, LegendKey
from .time_axis import Time, axis_period, draw_time_axis, plot_period

MAX_ROWS = 8
ROW_HEIGHT = 0.19  # inches
LABEL_SIZE = SMALL + 0.5
BAR_COLOR = "#F6D5BD"  # a pale vermillion
FAULT_KEY = LegendKey("fault", BAR_COLOR, VERMILLION)
BARS = {"fault": FAULT_KEY, "client": LegendKey("client", "white", BLUE)}
MARKERS = {
    "fault": LegendKey("instant fault", VERMILLION, marker="X"),
    "step": LegendKey("operator command", BLUE, marker="v"),
    "component": LegendKey("component's command", BLUE, marker="^"),
    "steady": LegendKey("steady", "white", marker="D"),
    "moment": LegendKey("named moment", "white", marker="o"),
    "missed": LegendKey("skipped", YELLOW, marker="X"),
}


class EntryWindow(NamedTuple):
    """A timeline entry with its label and its span of time."""

    start: Micros
    #: None for an instantaneous entry.
    until: Micros | None
    #: "fault", "step" (an operator's command), "component" (a component's command), "steady" (the swarm first
    #: converged), "moment" (a named one), "missed" (skipped) or "client" (of a `request` entry).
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
    windows = [_window(action, end, names) for action in history.entries.actions]
    for recorded in history.trace.of(SteadyReached, EntryNotFired):
        if type(recorded.event) is EntryNotFired:
            windows.append(EntryWindow(recorded.at, None, "missed", f"{recorded.event.entry} skipped"))
        elif recorded.at:
            windows.append(EntryWindow(recorded.at, None, "steady", "steady"))
    windows += [EntryWindow(r.at, None, "moment", r.event.entry) for r in history.trace.of(MomentReached)]
    for recorded in history.trace.of(ComponentCommand):
        windows.append(EntryWindow(recorded.at, None, "component", describe_command(recorded.event)))
    for client in history.clients:
        e = client.event
        source = f"from {e.source}" if e.source else f"to {list_nodes(e.nodes, names)}"
        label = f"request {e.service}: {e.count * 1e6 / e.per:.3g}/s {source}"
        windows.append(EntryWindow(client.since, min(client.until, end), "client", label))
    return sorted((w for w in windows if w.start <= end), key=lambda w: w.start)


def _window(action: TimelineAction, end: Micros, names: Mapping[str, str]) -> EntryWindow:
    event = action.event
    until = end if action.ended_at is None else min(action.ended_at, end)
    if isinstance(event, StepSent):
        return EntryWindow(action.at, None, "step", format_step(event) + (" (refused)" if action.error else ""))
    if isinstance(event, HostCrashed):
        verb = "stop_engine" if event.how == "stopped" else "crash"
        label = f"{verb} {names.get(event.node, event.node)}: {_CRASH_LABELS[event.how]}"
        return EntryWindow(action.at, until, "fault", label, (event.node,))
    parts = [event.kind, list_nodes(event.tasks or event.nodes, names)]
    if event.groups:
        parts[1] = format_groups(event)
    elif event.peers and set(event.peers) == set(event.nodes):
        parts.insert(1, "among")
    elif event.peers:
        peers = "all others" if len(event.nodes) + len(event.peers) == len(names) else list_nodes(event.peers, names)
        parts.append(f"from {peers}" if event.kind == "partition" else f"to {peers}")
    label = " ".join(parts) + (f": {event.detail}" if event.detail else "")
    return EntryWindow(action.at, None if event.at_once else until, "fault", label, event.nodes, event.disturbs_links)


# ---- background of the panels -----------------------------------------------------------------------------


def shade_faults(axes: Axes, windows: Sequence[EntryWindow]) -> None:
    """Draw faults as pale bands with dashed edges, darker where they overlap, and instant entries as dotted lines."""
    windows = [w for w in windows if w.kind != "client"]
    last_end = max((w.until or 0 for w in windows), default=0)
    for start, until, depth in _count_active_faults(windows).spans(0, last_end):
        if depth:
            alpha = 0.08 * min(depth, 4)
            axes.axvspan(start / 1e6, until / 1e6, alpha=alpha, facecolor=VERMILLION, linewidth=0, zorder=0.4)
    edges = [edge for w in windows if w.until is not None for edge in (w.start, w.until)]
    _draw_verticals(axes, edges, VERMILLION, (4, 3))
    colors = {"fault": VERMILLION, "step": BLUE, "component": BLUE, "steady": BLACK, "moment": BLACK}
    for kind, color in colors.items():
        _draw_verticals(axes, [w.start for w in windows if w.kind == kind and w.until is None], color, (1, 2))


def _count_active_faults(windows: Sequence[EntryWindow]) -> StepFunction[int]:
    """Return the number of active faults over time."""
    changes: dict[Micros, int] = {}
    for w in windows:
        if w.until is not None:
            changes[w.start] = changes.get(w.start, 0) + 1
            changes[w.until] = changes.get(w.until, 0) - 1
    return running_total(changes)


def _draw_verticals(axes: Axes, times: list[Micros], color: str, dashes: tuple[int, int]) -> None:
    """Draw a vertical line at each time, skipping lines that would be too close together."""
    for at in thin_out(sorted(times), axis_period(axes).length, round(style.width_of(axes) * 8)):
        axes.axvline(at / 1e6, color=color, linewidth=0.7, linestyle=(0, dashes), alpha=0.8, zorder=0.5)


# ---- panel with the labels --------------------------------------------------------------------------------


class PlacedLabel(NamedTuple):
    """The position of an entry's label."""

    window: EntryWindow
    row: int
    text: str
    #: The left edge, in inches.
    x: float


def place_labels(windows: Sequence[EntryWindow], end: Micros, width: float) -> tuple[list[PlacedLabel], int]:
    """Assign each label to the first row in which it overlaps no other. Also return how many labels did not fit."""
    free_from: list[float] = []  # for each row, the x position in inches from which it is free
    placed = []
    left_out = 0
    for window in sorted(windows, key=lambda w: w.start):
        text, x, left, right = _position_label(window, end, width)
        row = next((i for i, edge in enumerate(free_from) if edge <= left), len(free_from))
        if row >= MAX_ROWS:
            left_out += 1
            continue
        free_from[row : row + 1] = [right + 0.12]  # replaces the row's edge, or adds a new row
        placed.append(PlacedLabel(window, row, text, x))
    return placed, left_out


def _position_label(window: EntryWindow, end: Micros, width: float) -> tuple[str, float, float, float]:
    """Return the text, its left edge, and the left and right edges of bar and text together, in inches.

    The text goes inside the bar, or else to its right, or else to its left. If it fits nowhere, it is truncated to the
    widest of these spaces.
    """
    start = window.start * width / end
    until = start if window.until is None else window.until * width / end
    gap = 0.1 if window.until is None else 0.05
    room_by_side = {"inside": until - start - 0.12, "right": width - until - gap, "left": start - gap}
    needed = style.text_width(window.label, LABEL_SIZE, _weight(window))
    side = next(
        (side for side, space in room_by_side.items() if needed <= space),
        max(room_by_side, key=room_by_side.__getitem__),
    )
    text = style.truncate(window.label, room_by_side[side], LABEL_SIZE, _weight(window))
    needed = style.text_width(text, LABEL_SIZE, _weight(window))
    if side == "inside":
        return text, start + 0.06, start, until
    if side == "right":
        return text, until + gap, start - 0.06, until + gap + needed
    x = start - gap - needed
    return text, x, x, max(until, start + 0.06)


def _weight(window: EntryWindow) -> str:
    return "bold" if window.kind == "missed" else "normal"


def strip_height(windows: Sequence[EntryWindow], end: Micros, width: float) -> float:
    """Return the height in inches that the rows of labels need."""
    return ROW_HEIGHT * _row_count(*place_labels(windows, end, width))


def _row_count(placed: Sequence[PlacedLabel], left_out: int) -> int:
    rows = max((label.row + 1 for label in placed), default=0)
    return rows + 1 if left_out else rows  # the extra row says how many labels are not shown


@style.styled
def entries(
    trace: TraceSource,
    axes: Axes | None = None,
    end: Time | None = None,
    labels: bool = True,
    *,
    ax: Axes | None = None,
    start: Time | None = None,
) -> Axes:
    """Plot faults and operator commands over time."""
    history = read(trace)
    since, until = plot_period(history, start, end)
    windows = [seen_from(w, since) for w in entry_windows(history, until) if max(w.start, w.until or 0) >= since]
    axes = axes or ax
    width = style.AXIS_WIDTH if axes is None else style.width_of(axes)
    axes = style.panel_axes(axes, max(ROW_HEIGHT, strip_height(windows, until - since, width)))
    draw_strip(axes, windows, until - since, since)
    draw_time_axis(axes, history, until, labels, since)
    axes.grid(visible=labels)
    style.draw_header(axes, "Faults and commands", _legend_keys(windows))
    return axes


def seen_from(window: EntryWindow, since: Micros) -> EntryWindow:
    """Return the part of a window from `since` on, with its times counted from there."""
    until = None if window.until is None else window.until - since
    return window._replace(start=max(0, window.start - since), until=until)


def _legend_keys(windows: Sequence[EntryWindow]) -> list[LegendKey]:
    instant_kinds = {w.kind for w in windows if w.until is None}
    lasting = [key for kind, key in BARS.items() if any(w.until is not None and w.kind == kind for w in windows)]
    return lasting + [key for kind, key in MARKERS.items() if kind in instant_kinds]


def draw_strip(axes: Axes, windows: Sequence[EntryWindow], end: Micros, since: Micros = 0) -> None:
    """Draw the bars, markers and labels, without a time axis. `end` and the windows count from `since`."""
    width = style.width_of(axes)
    placed, left_out = place_labels(windows, end, width)
    count = _row_count(placed, left_out)
    axes.set_ylim(max(count, 1), 0)
    axes.set_yticks([])
    for side in ("left", "bottom"):
        axes.spines[side].set_visible(False)
    axes.set_xlim(since / 1e6, (since + end) / 1e6)
    for label in placed:
        _draw_entry(axes, label, end / 1e6 / width, since / 1e6)
    if left_out:
        note = f"and {left_out} more, not shown"
        axes.text(since / 1e6, count - 0.5, note, size=LABEL_SIZE, va="center", style="italic")


def _draw_entry(axes: Axes, label: PlacedLabel, secs_per_inch: float, origin: float) -> None:
    window, middle = label.window, label.row + 0.5
    start = origin + window.start / 1e6
    if window.until is not None:
        bar = (start, max(origin + window.until / 1e6 - start, 0.02 * secs_per_inch))
        axes.broken_barh([bar], (label.row + 0.08, 0.84), **style.patch_props(BARS[window.kind], 0.7))
    else:
        axes.plot([start], [middle], linestyle="", clip_on=False, zorder=3, **style.marker_props(MARKERS[window.kind]))
    x = origin + label.x * secs_per_inch
    axes.text(x, middle, label.text, size=LABEL_SIZE, va="center", color=INK, weight=_weight(window))
