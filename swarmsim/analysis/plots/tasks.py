"""Draws one service on a 16:9 slide: what is desired, what the managers believe, and what really runs."""

from bisect import insort
from collections.abc import Sequence
from itertools import accumulate
from typing import Any

from matplotlib.axes import Axes
from matplotlib.patches import Rectangle

from swarmsim.api.grouping import group_by
from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_length, format_seconds, join_and, suggest
from ..history import History, TraceSource, read
from ..history.services import ServiceHistory
from ..history.step_function import Period, clip_periods, joint_spans, subtract_periods
from . import style
from .entries import EntryWindow, draw_strip, entry_windows, seen_from, strip_height
from .names import list_nodes, short_names
from .replicas import BELIEVED_KEY, DESIRED_KEY, UPDATE_LABELS
from .steps import downsample
from .style import BLACK, INK, OFF, SMALL, SOFT, VERMILLION, LegendKey, Picture
from .task_lanes import Lane, Life, task_lanes
from .time_axis import Time, axis_period, draw_time_axis, plot_period

#: In inches. The slide has the width of the usual figure, so that it can share its panels, and a higher resolution.
HEIGHT, LEFT, AXIS_WIDTH, DPI = style.WIDTH * 9 / 16, 0.75, style.WIDTH - 0.95, 240
BAND_HEIGHT, COUNTS_HEIGHT, HEADER_HEIGHT, FOOTER_HEIGHT, MIN_ROW, MAX_ROW = 0.17, 0.75, 0.27, 0.54, 0.15, 0.34
BELIEF, NOTE_COLOR = BELIEVED_KEY.color, "#B84A00"
BACKING = {"facecolor": "white", "edgecolor": "none", "pad": 0.3}
VERSION_FILLS = ("#A8DCC8", "#A9CFF0", "#F3E79B", "#E9C3DA")
RUNNING_KEY, WRONG_KEY = (
    LegendKey("really running", "#6CCBAE", line="-"),
    LegendKey("belief and reality differ", "#E3D5EE", "none"),
)
WAIT_KEY, COUNTED_KEY = (
    LegendKey("new task waits", SOFT, line=":"),
    LegendKey("managers count on it", BELIEF, "none", height=0.3),
)
GIVEN_UP_KEY = LegendKey("given up, but believed to run", BELIEF, line=(0, (1, 1)))


@style.styled
def tasks(trace: TraceSource, service: str, start: Time | None = None, end: Time | None = None) -> Picture:
    """Draw a service's tasks on a 16:9 slide, with a lane for each slot, or for each node of a global service.

    `start` and `end` are seconds, or durations such as "30s". By default, the slide ends soon after the last change.
    """
    history = read(trace)
    own = find_service(history, service)
    shown = plot_period(history, start, _default_end(history, own, start) / 1e6 if end is None else end)
    visible = (w for w in _windows(history, own, shown.until) if max(w.start, w.until or 0) >= shown.since)
    windows = [seen_from(window, shown.since) for window in visible]

    figure, top = Picture(figsize=(style.WIDTH, HEIGHT), dpi=DPI), HEIGHT - 0.36
    kind = " (global)" if own.mode == "global" else ""
    figure.alt_text = f"{service}{kind}: what is desired, what the managers believe, and what really runs"
    title = style.truncate(figure.alt_text, style.WIDTH - 0.3, style.LARGE, "bold")
    figure.text(0.15 / style.WIDTH, 1 - 0.1 / HEIGHT, title, size=style.LARGE, weight="bold", va="top")

    def add_axes(height: float, gap: float = 0) -> Axes:
        nonlocal top
        top -= gap + height
        axes = figure.add_axes((LEFT / style.WIDTH, top / HEIGHT, AXIS_WIDTH / style.WIDTH, height / HEIGHT))
        draw_time_axis(axes, history, shown.until, labels=False, start=shown.since)
        return axes

    if windows:
        draw_strip(add_axes(strip_height(windows, shown.length, AXIS_WIDTH)), windows, shown.length, shown.since)
    _draw_leaders(add_axes(BAND_HEIGHT, 0.03), history)
    room = top - COUNTS_HEIGHT - 2 * HEADER_HEIGHT - 0.1 - FOOTER_HEIGHT
    kept, folded = _fold(task_lanes(history, own.name, shown), shown, int(room / MIN_ROW))
    rows = max(1, sum(len(lane.rows) for lane in kept) + len(folded))
    _draw_counts(add_axes(COUNTS_HEIGHT + max(0, room - rows * MAX_ROW), HEADER_HEIGHT), own)
    axes = add_axes(min(room, rows * MAX_ROW), HEADER_HEIGHT + 0.1)
    draw_time_axis(axes, history, shown.until, start=shown.since)
    drawing = _LaneDrawing(axes, history, kept, folded)
    drawing.draw(rows)
    footnote = style.truncate("   ".join(filter(None, drawing.footnotes.values())), style.WIDTH - 0.3, SMALL)
    figure.text(0.15 / style.WIDTH, 0.04 / HEIGHT, footnote, size=SMALL, color=NOTE_COLOR, va="bottom")
    return figure


def find_service(history: History, name: str) -> ServiceHistory:
    services = history.services.by_name
    matches = [name] if name in services else [other for other in services if other.endswith(f"_{name}")]
    if len(matches) != 1:
        hint = suggest(name, services, f"the services are {join_and(list(services), 8) or 'none'}")
        raise SwarmsimError(f"there is no service {name} in this run; {hint}")
    return services[matches[0]]


def _windows(history: History, service: ServiceHistory, end: Micros) -> list[EntryWindow]:
    """Return the faults, the commands, the turns of the service's updates, and when its nodes were marked DOWN."""
    states = ((at, UPDATE_LABELS.get(state)) for at, _, state in service.update.spans(0, end + 1) if state)
    turns = [EntryWindow(at, None, "moment", label) for at, label in states if label]
    own = (task.last.node for task in history.tasks.by_id.values() if task.last.service == service.name)
    nodes, names = (history.nodes.by_name[name] for name in dict.fromkeys(own) if name), short_names(history)
    down = ((at, n.name) for n in nodes for at, _, state in n.state.spans(0, end) if state is NodeState.DOWN)
    for marks in group_by(sorted(down), lambda mark: mark[0] * 8 // end).values():
        label = f"marked DOWN: {list_nodes([*dict.fromkeys(name for _, name in marks)], names)}"
        label += f", by {format_seconds(marks[-1][0])}" if len(marks) > 1 else ""
        turns.append(EntryWindow(marks[0][0], None, "moment", label))
    return [*(window for window in entry_windows(history, end) if window.kind != "steady"), *turns]


def _default_end(history: History, service: ServiceHistory, start: Time | None) -> Micros:
    changes = [service.running.times[-1], service.listed.times[-1], history.nodes.leader.times[-1]]
    windows = _windows(history, service, history.end)
    changes += (at for window in windows for at in (window.start, window.until or 0) if at < history.end)
    has_ended_well = service.running.now == service.listed.now == service.desired.now
    return min(history.end, round(max(changes) * 1.25)) if has_ended_well and start is None else history.end


def _fold(lanes: list[Lane], shown: Period, room: int) -> tuple[list[Lane], list[str]]:
    """Keep as many lanes as fit into so many rows, those with marks first. Sum up the others in up to two lines."""
    if sum(len(lane.rows) for lane in lanes) <= room:
        return lanes, []
    quiet = [lane.name for lane in lanes if not lane.interest(shown)]
    active = sorted((lane for lane in lanes if lane.interest(shown)), key=lambda lane: -lane.interest(shown))
    room -= bool(quiet)
    room -= sum(len(lane.rows) for lane in active) > room
    totals = accumulate(len(lane.rows) for lane in active)
    kept = {lane.name for lane, total in zip(active, totals, strict=True) if total <= room}
    others = [lane.name for lane in active if lane.name not in kept]
    folded = {"one container each, without a change": quiet, "these change too, and are not drawn": others}
    lines = [f"{join_and(names, 4)}: {text}" for text, names in folded.items() if names]
    return [lane for lane in lanes if lane.name in kept], lines


def _draw_leaders(axes: Axes, history: History) -> None:
    shown, names = axis_period(axes), short_names(history)
    axes.set(ylim=(1, 0))
    axes.set_axis_off()
    writer, leaderless = _Writer(axes), list(clip_periods(history.without_leader, shown))
    spans = history.nodes.leader.spans(shown.since, shown.until)
    led = [(p, name) for a, b, name in spans if name for p in subtract_periods([Period(a, b)], leaderless)]
    _bars(axes, [shown], 0, 1, facecolor=OFF)
    _bars(axes, [period for period, _ in led], 0, 1, facecolor="#D5E3F0", edgecolor="white")
    for period, name in led:
        writer.write(0.5, [f"{names[name]} leads", names[name]], [period])
    for period in subtract_periods([shown], [period for period, _ in led]):
        writer.write(0.5, ["no leader with a majority", "no leader", "none"], [period])


def _draw_counts(axes: Axes, service: ServiceHistory) -> None:
    shown = axis_period(axes)
    spans = list(joint_spans(shown.since, shown.until, service.running, service.listed, service.desired))
    spans = downsample(spans, shown.length)
    x = [at / 1e6 for since, until, _ in spans for at in (since, until)]
    running, believed, desired = zip(*(counts for _, _, counts in spans for _ in range(2)), strict=True)
    axes.fill_between(x, running, believed, color=WRONG_KEY.color, linewidth=0)
    axes.plot(x, running, color=RUNNING_KEY.color, linewidth=4, label=RUNNING_KEY.label)
    axes.plot(x, believed, color=BELIEF, linewidth=1.1, label=BELIEVED_KEY.label)
    axes.plot(x, desired, color=BLACK, linewidth=0.8, linestyle=DESIRED_KEY.line, label=DESIRED_KEY.label)
    peak = max(1, *running, *believed, *desired)
    axes.set_ylim(-0.05 * peak, 1.1 * peak)
    ticks: list[int] = []
    for count in dict.fromkeys([0, *desired[::-1], peak, min(running), *running[::-1]]):
        ticks += [count] if all(abs(count - other) > peak / 7.5 for other in ticks) else []
    axes.set_yticks(ticks)
    axes.tick_params(axis="y", labelsize=SMALL, length=2)
    style.draw_header(axes, "Counts", [DESIRED_KEY, BELIEVED_KEY._replace(line="-"), RUNNING_KEY, WRONG_KEY])


def _bars(axes: Axes, periods: Sequence[Period], top: float, height: float, **props: Any) -> None:
    axes.broken_barh([(since / 1e6, (until - since) / 1e6) for since, until in periods], (top, height), **props)


class _Writer:
    """Writes texts into the rows of a panel, so that none covers another."""

    def __init__(self, axes: Axes, size: float = SMALL) -> None:
        self.axes, self.size, self.shown = axes, size, axis_period(axes)
        self._taken: dict[float, list[Period]] = {}

    def write(self, y: float, texts: Sequence[str], places: Sequence[Period], **props: Any) -> str:
        """Write the first text that fits at the start of a free part of one of the places, and return it."""
        taken, per_inch = self._taken.setdefault(y, []), self.shown.length / style.width_of(self.axes)
        free = [part for place in places for part in subtract_periods(clip_periods([place], self.shown), taken)]
        for text in map(style.drawable, texts):
            needed = round((style.text_width(text, self.size, props.get("weight", "normal")) + 0.08) * per_inch)
            if part := next((part for part in free if part.length >= needed), None):
                insort(taken, Period(part.since, part.since + needed))
                self.axes.text((part.since + 0.04 * per_inch) / 1e6, y, text, size=self.size, va="center", **props)
                return text
        return ""


class _LaneDrawing:
    """Row `i` reaches from y = i to i + 1. A bar is in its upper part, and the managers' view below that."""

    def __init__(self, axes: Axes, history: History, lanes: list[Lane], folded: list[str]) -> None:
        self.axes, self.lanes, self.folded, self.names = axes, lanes, folded, short_names(history)
        self.shown, self.writer = axis_period(axes), _Writer(axes)
        lives = sorted((life for lane in lanes for life in lane.lives), key=lambda life: life.wait.since)
        images = {life.last.template: life.last.image.partition("@")[0].rpartition("/")[2] for life in lives}
        self.footnotes: dict[str, str] = {}  # for each kind of mark, its text if it is nowhere written in full
        self.versions: dict[str, LegendKey] = {}
        for number, (template, image) in enumerate(images.items()):
            label = image if [*images.values()].count(image) == 1 else f"{image} ({number + 1})"
            fill = VERSION_FILLS[number % len(VERSION_FILLS)]
            self.versions[template] = LegendKey(style.truncate_start(label, 1.1, SMALL), fill, "none")

    def draw(self, rows: int) -> None:
        axes, top = self.axes, 0
        axes.set_ylim(rows, 0)
        self.writer.size = min(SMALL + 0.5, style.row_height(axes) * 72 * 0.56)
        middles = []
        for lane in self.lanes:
            middles.append(top + len(lane.rows) / 2)
            self._draw_lane(lane, top)
            top += len(lane.rows)
            axes.axhline(top, color=OFF, linewidth=0.5)
        names = [style.truncate_start(self.names.get(lane.name, lane.name), LEFT - 0.1, SMALL) for lane in self.lanes]
        axes.set_yticks(middles, names, size=SMALL)
        axes.tick_params(axis="y", length=0)
        for row, text in enumerate(self.folded or ([] if self.lanes else ["no task in this period"]), top):
            self.writer.write(
                row + 0.5, [style.truncate(text, AXIS_WIDTH - 0.2, SMALL + 0.5)], [self.shown], color=SOFT
            )
        has_given_up = any(life.given_up for lane in self.lanes for life in lane.lives)
        keys = [WAIT_KEY, *list(self.versions.values())[: len(VERSION_FILLS)], COUNTED_KEY]
        style.draw_header(axes, "Tasks", keys + [GIVEN_UP_KEY] * has_given_up)

    def _draw_lane(self, lane: Lane, top: int) -> None:
        for period in lane.copies:
            corner, size = (period.since / 1e6, top + 0.04), (period.length / 1e6, len(lane.rows) - 0.08)
            self.axes.add_patch(Rectangle(corner, *size, fill=False, edgecolor=VERMILLION, linewidth=1, zorder=3))
        for row, lives in enumerate(lane.rows, top):
            for template, own in group_by(lives, lambda life: life.last.template).items():
                periods = [period for life in own for period in life.container]
                _bars(self.axes, periods, row + 0.1, 0.62, facecolor=self.versions[template].color, label="container")
            _bars(self.axes, [period for life in lives for period in life.counted], row + 0.76, 0.13, facecolor=BELIEF)
            self._lines([period for life in lives for period in life.given_up], row + 0.82, GIVEN_UP_KEY)
            self._lines([life.wait for life in lives], row + 0.41, WAIT_KEY)
            starts = [life.wait.since / 1e6 for life in lives if life.wait.since >= self.shown.since]
            self.axes.plot(starts, [row + 0.41] * len(starts), "o", color=SOFT, markersize=2.5, clip_on=False)
            bars = [period for life in lives for period in life.container]
            for life in lives:
                self._label(life, row + 0.41, lane, bars)

    def _lines(self, periods: list[Period], y: float, key: LegendKey) -> None:
        starts, ends = ([period[side] / 1e6 for period in periods] for side in (0, 1))
        self.axes.hlines([y] * len(periods), starts, ends, color=key.color, linestyle=key.line, linewidth=1)

    def _label(self, life: Life, y: float, lane: Lane, bars: list[Period]) -> None:
        """Name the task's version and node in its bar or else beside it, and add its marks."""
        version, node = self.versions[life.last.template].label, self.names.get(life.node, life.node)
        end = life.container[-1].until if life.container else life.wait.until
        beside = [Period(end, next((bar.since for bar in bars if bar.since >= end), self.shown.until))]
        if life.container:
            names = [f"{version} on {node}", f"{version.rpartition(':')[2]} on {node}", node]
            names = [f"task {life.last.generation}: {names[0]}"] * (life.last.generation > 1) + names
            inside = [*subtract_periods(life.container, lane.copies), *life.container]  # no edge should cross it
            before = [Period(max(life.wait.since, life.wait.until - self.shown.length // 16), life.wait.until)]
            if not any(self.writer.write(y, names, places, color=INK) for places in (inside, beside)):
                self.writer.write(y, [f"{node} →"], before, color=INK, bbox=BACKING)
        if life.exit:
            self.axes.plot([end / 1e6], [y], "X", color=VERMILLION, markersize=4, markeredgewidth=0, zorder=4)
            self.writer.write(y, [life.exit], beside, color=NOTE_COLOR, bbox=BACKING)
        for period in life.dead_but_counted:
            text = f"dead, but counted on for {format_length(period.length)}"
            self._mark(y, lane, [text, "dead, but counted on", "dead"], beside)
        for period in (period for period in lane.copies if period.until == end):
            self._mark(y, lane, [f"two copies for {format_length(period.length)}", "two copies"], [*beside, period])
        self._label_wait(life, y, lane, life.released if life.container else beside[0].until)

    def _label_wait(self, life: Life, y: float, lane: Lane, free_until: Micros) -> None:
        gap = self.shown.length // 200
        places = [Period(life.wait.since + gap, free_until)]
        if life.problem:
            texts = [life.problem, *(life.problem.partition(sign)[0] for sign in (" (", ":"))]
            self._mark(y, lane, texts, places, bbox=BACKING)
        elif life.why_held:
            self.writer.write(y, [life.why_held], [Period(places[0].since, life.released)], color=SOFT, bbox=BACKING)
        if life.released < life.wait.until:
            self.axes.plot([life.released / 1e6], [y], "|", color=SOFT, markersize=5, zorder=4)
            self.writer.write(y, ["starting"], [Period(life.released + gap, life.wait.until)], color=SOFT, bbox=BACKING)

    def _mark(self, y: float, lane: Lane, texts: list[str], places: list[Period], **props: Any) -> None:
        written = self.writer.write(y, texts, places, color=NOTE_COLOR, weight="bold", zorder=4, **props)
        if written == texts[0]:
            self.footnotes[texts[-1]] = ""
        elif any(clip_periods(places, self.shown)):
            self.footnotes.setdefault(texts[-1], f"{lane.name}: {texts[0]}.")
