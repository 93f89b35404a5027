"""Draws a row for each node, with its tasks stacked by state. All rows have the same scale.

The plot separates what the store says from what really happens. A task counts as running while its container runs. If
the store still says RUNNING after the container is gone, the task is hatched. Tasks that have ended leave the stack: a
cross marks a failure, and a ring marks a completion. A row names the services that run on its node. Tasks without a
node have their own row, with the scheduler's reason. In a large cluster, the nodes that never have a task, a fault or a
lasting change of status share one row.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from math import ceil
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection

from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.text import count_of
from swarmsim.trace.events import ContainerExited, ContainerStarted, FaultStarted, TaskChanged
from ..history import History, StepFunction, TraceSource, read
from ..history.nodes import NodeHistory
from ..history.tasks_by_node import NO_NODE, ZERO_COUNTS, Counts, NodeTasks, TaskActivity
from . import style
from .entries import entry_windows, shade_faults
from .lanes import LINK_FAULT_KEY, OFF_KEY, draw_link_faults
from .names import short_names
from .steps import Slab, downsample, line_width, min_visible_time, thin_out, to_polygons
from .style import GREEN, INK, OFF, SMALL, VERMILLION, YELLOW, LegendKey
from .time_axis import Time, axis_period, draw_time_axis, plot_end, plot_period

NEVER: Micros = 1 << 62

#: The look of each task state, from the bottom of the stack to the top.
KEYS = {
    TaskActivity.RUNNING: LegendKey("running", GREEN),
    TaskActivity.STALE: LegendKey("RUNNING in the store only", "white", VERMILLION, hatch="xxxxxx"),
    TaskActivity.STOPPING: LegendKey("stopping", "#A8A8A8", hatch="------"),
    TaskActivity.STARTING: LegendKey("starting", YELLOW, hatch="//////"),
    TaskActivity.WAITING: LegendKey("unassigned", "white", hatch="||||||"),
}
FAILED = LegendKey("failed", VERMILLION, marker="X")
COMPLETED = LegendKey("completed", "white", marker="o")

MAX_ROWS = 40
MIN_ROOM, MIN_REASON_ROOM = 0.35, 0.8  # in inches, for the names of services and for the scheduler's reason
#: With more nodes than this, the idle ones share a row.
MAX_ROWS_WITH_IDLE = 12


class StatusLabel(NamedTuple):
    """A label for a change in a node's status, or for the reason why a task has no node."""

    at: Micros
    word: str
    #: If two labels overlap, the one with the lower rank is drawn.
    rank: int
    #: For a reason: the end of the wait, which the label does not pass.
    until: Micros | None = None


class NodeRow:
    """The data for one node's row: its tasks, and the changes in its status."""

    def __init__(self, name: str, tasks: NodeTasks | None = None, node: NodeHistory | None = None) -> None:
        self.name = name
        self.tasks = NodeTasks() if tasks is None else tasks
        self.off = [] if node is None else [(a, b) for a, b, on in node.on.spans(0, NEVER) if not on]
        self.labels = [] if node is None else status_labels(node)
        self.has_fault = False  # a fault targeted the node

    @property
    def is_idle(self) -> bool:
        """Whether nothing happens on the node, except that it registers again after each election."""
        states = [label.word for label in self.labels]
        has_tasks = any(map(any, self.tasks.counts.values)) or self.tasks.failed or self.tasks.completed
        return not has_tasks and not self.has_fault and states == ["UNKNOWN", "READY"] * (len(states) // 2)

    def visible_counts(self, end: Micros) -> list[Counts]:
        """Return the task counts that last long enough to be visible, unlike those between creation and placement."""
        threshold = min_visible_time(end)
        return [counts for start, until, counts in self.tasks.counts.spans(0, end) if until - start > threshold]

    def peak(self, end: Micros) -> int:
        return max(map(sum, self.visible_counts(end)), default=0)


def status_labels(node: NodeHistory) -> list[StatusLabel]:
    """Return a label such as off, on, DOWN, READY or drain for each change in the node's status."""
    labels = [StatusLabel(at, "on" if on else "off", 4 if on else 0) for at, on in changes(node.on)]
    for at, state in changes(node.state):
        if state is not None:
            labels.append(StatusLabel(at, state.name, {NodeState.DOWN: 1, NodeState.READY: 3}.get(state, 5)))
    labels += [StatusLabel(at, availability.name.lower(), 2) for at, availability in changes(node.availability)]
    return sorted(labels)


def changes[T](function: StepFunction[T]) -> list[tuple[Micros, T]]:
    """Return (time, new value) for each change. The initial value is not a change."""
    return list(zip(function.times, function.values, strict=True))[1:]


def choose_rows(all_rows: Sequence[NodeRow], limit: int = MAX_ROWS) -> tuple[list[NodeRow], list[NodeRow]]:
    """Split the rows into those to draw separately and those to merge. The least eventful rows are merged."""
    if len(all_rows) <= limit:
        return list(all_rows), []

    def eventfulness(row: NodeRow) -> tuple[bool, ...]:
        return row.has_fault, bool(row.labels), bool(row.tasks.failed), len(row.tasks.counts.values) > 1

    ranked = sorted(all_rows, key=eventfulness, reverse=True)
    kept = {row.name for row in ranked[: limit - 1]}
    return [r for r in all_rows if r.name in kept], [r for r in all_rows if r.name not in kept]


def merge_rows(sources: Sequence[NodeRow]) -> NodeRow:
    """Merge many nodes into one row with their mean counts, rounded up so that a single task stays visible."""
    row = NodeRow(f"mean of {len(sources)}")
    updates: list[tuple[Micros, int, Counts]] = []
    for i, source in enumerate(sources):
        totals = source.tasks.counts
        updates += [(at, i, counts) for at, counts in zip(totals.times, totals.values, strict=True)]
        row.tasks.failed += source.tasks.failed
        row.tasks.completed += source.tasks.completed
    latest: list[Counts] = [ZERO_COUNTS] * len(sources)
    total = list(ZERO_COUNTS)
    for at, i, counts in sorted(updates):
        total = [t + new - old for t, new, old in zip(total, counts, latest[i], strict=True)]
        latest[i] = counts
        row.tasks.counts.put(at, tuple(ceil(count / len(sources)) for count in total))
    row.tasks.failed.sort()
    row.tasks.completed.sort()
    return row


def build_rows(history: History, end: Micros | None = None) -> list[NodeRow]:
    """Return the rows of the panel, from top to bottom."""
    tasks = history.tasks_by_node
    node_rows = [NodeRow(name, tasks.get(name), node) for name, node in history.nodes.by_name.items()]
    faults = (action.event for action in history.entries.actions if isinstance(action.event, FaultStarted))
    faulted = {name for fault in faults for name in fault.nodes}
    for row in node_rows:
        row.has_fault = row.name in faulted
    busy = [row for row in node_rows if not row.is_idle]
    idle_count = len(node_rows) - len(busy)
    if len(node_rows) > MAX_ROWS_WITH_IDLE and idle_count > 1:
        shown, others = choose_rows(busy, MAX_ROWS - 1)
        shown.append(NodeRow(f"{idle_count} idle"))
    else:
        shown, others = choose_rows(node_rows)
    unassigned = NodeRow(NO_NODE, tasks.get(NO_NODE))
    end = end or plot_end(history)
    unassigned.labels = _reason_labels(history, unassigned.tasks, end)
    has_unassigned = unassigned.tasks.failed or unassigned.peak(end)
    return [*([unassigned] if has_unassigned else []), *shown, *([merge_rows(others)] if others else [])]


def services_by_node(history: History) -> dict[str, StepFunction[str]]:
    """Return the names of the services that have a container on each node, such as `db, web`."""
    containers: dict[str, Counter[str]] = defaultdict(Counter)
    names: dict[str, StepFunction[str]] = defaultdict(lambda: StepFunction(""))
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        containers[e.node][e.service] += 1 if type(e) is ContainerStarted else -1
        names[e.node].put(recorded.at, ", ".join(sorted(+containers[e.node])))
    return names


def _reason_labels(history: History, unassigned: NodeTasks, end: Micros) -> list[StatusLabel]:
    """Return a label for each reason why a service's tasks wait visibly for a node."""
    first: dict[str, Micros] = {}
    for recorded in history.trace.of(TaskChanged):
        e = recorded.event
        if e.error and e.now is TaskState.PENDING and any(unassigned.counts.at(recorded.at + min_visible_time(end))):
            reason = re.sub(r"^no suitable node \((.*)\)$", r"\1", e.error)  # the row's name says that much
            first.setdefault(f"{e.service}: {reason}", recorded.at)
    ends = [since for since, _, counts in unassigned.counts.spans(0, end) if not any(counts)]
    return [StatusLabel(at, text, 1, next((t for t in ends if t > at), end)) for text, at in first.items()]


def tasks_height(count: int) -> float:
    """Return the height in inches of a panel with `count` rows."""
    return max(1, count) * (0.3 if count <= 8 else max(0.135, 2.4 / count))


# ---- drawing ----------------------------------------------------------------------------------------------


@style.styled
def tasks_by_node(
    trace: TraceSource,
    axes: Axes | None = None,
    end: Time | None = None,
    labels: bool = True,
    *,
    ax: Axes | None = None,
    start: Time | None = None,
) -> Axes:
    """Plot each node's tasks by state over time, and the changes in its status."""
    history = read(trace)
    since, until = plot_period(history, start, end)
    node_rows = build_rows(history, until)
    axes = style.panel_axes(axes or ax, tasks_height(len(node_rows)))
    windows, names = entry_windows(history, until), short_names(history)
    draw_time_axis(axes, history, until, labels, since)
    shade_faults(axes, windows)
    peak = full_row_count(node_rows, until)
    if not node_rows:
        style.draw_placeholder(axes, "no nodes in this trace")
        style.draw_header(axes, "Nodes")
        return axes
    style.set_up_rows(axes, [names.get(row.name, row.name) or "no node" for row in node_rows])
    style.draw_row_lines(axes, len(node_rows))
    services = services_by_node(history)
    for i, row in enumerate(node_rows):
        _draw_off_periods(axes, i, row, until)
        _draw_stack(axes, i, row, peak, until)
        draw_link_faults(axes, i, row.name, windows)
        _draw_task_ends(axes, i, row, until)
        _draw_labels(axes, i, [*row.labels, *_overflow_label(row, peak, until)], services[row.name], until)
    has_link_fault = any(w.disturbs_links and row.name in w.nodes for w in windows for row in node_rows)
    keys = _legend_keys(node_rows, until) + ([LINK_FAULT_KEY] if has_link_fault else [])
    style.draw_header(axes, _title(peak), keys)
    return axes


def full_row_count(node_rows: Sequence[NodeRow], end: Micros) -> int:
    """Return the number of tasks that fill a row: the peak on any node. The row of unassigned tasks may exceed it."""
    on_nodes = max((row.peak(end) for row in node_rows if row.name != NO_NODE), default=0)
    return on_nodes or max((row.peak(end) for row in node_rows), default=0)


def _title(peak: int) -> str:
    if not peak:
        return "Nodes: status"
    return f"Nodes: tasks by state (full height: {count_of(peak, 'task')})"


def _legend_keys(node_rows: list[NodeRow], end: Micros) -> list[LegendKey]:
    visible_counts = [counts for row in node_rows for counts in row.visible_counts(end)]
    visible = [state for state in TaskActivity if any(counts[state] for counts in visible_counts)]
    has_unassigned = any(row.name == NO_NODE for row in node_rows)
    keys = [KEYS[state] for state in visible if has_unassigned or state is not TaskActivity.WAITING]
    keys += [FAILED] if any(row.tasks.failed for row in node_rows) else []
    keys += [COMPLETED] if any(row.tasks.completed for row in node_rows) else []
    return keys + ([OFF_KEY] if any(row.off for row in node_rows) else [])


def _draw_off_periods(axes: Axes, i: int, row: NodeRow, end: Micros) -> None:
    spans = [(start / 1e6, (min(until, end) - start) / 1e6) for start, until in row.off if start < min(until, end)]
    if spans:
        axes.broken_barh(spans, (i + 0.06, 0.88), facecolor=OFF, edgecolor="none", zorder=0.8)


def _draw_stack(axes: Axes, i: int, row: NodeRow, peak: int, end: Micros) -> None:
    shown = axis_period(axes)
    spans = downsample(list(row.tasks.counts.spans(shown.since, end)), shown.length)
    scale = 0.82 / max(peak, 1)

    def top_of(counts: Sequence[int]) -> float:
        return i + 0.92 - scale * min(peak, sum(counts))

    for state, key in KEYS.items():  # each state lies on top of the states before it
        shapes = to_polygons(Slab(a, b, top_of(counts[:state]), top_of(counts[: state + 1])) for a, b, counts in spans)
        if shapes:
            props = style.patch_props(key, line_width(0.3, len(spans)))
            axes.add_collection(PolyCollection(shapes, zorder=1.2, **props), autolim=False)


def _draw_task_ends(axes: Axes, i: int, row: NodeRow, end: Micros) -> None:
    """Mark the tasks that ended on their own: a cross for a failure, and a ring for a completion."""
    dots, shown = round(style.width_of(axes) * 9), axis_period(axes)
    for times, key, y in ((row.tasks.failed, FAILED, 0.72), (row.tasks.completed, COMPLETED, 0.5)):
        at = [t / 1e6 for t in thin_out(times, shown.length, dots) if shown.since <= t <= end]
        if at:
            axes.plot(at, [i + y] * len(at), linestyle="", zorder=3, clip_on=False, **style.marker_props(key))


def _overflow_label(row: NodeRow, peak: int, end: Micros) -> list[StatusLabel]:
    """Return a label with the peak number of tasks, if the row is not tall enough to show them all."""
    row_peak = row.peak(end)
    at = next(start for start, _, counts in row.tasks.counts.spans(0, end) if sum(counts) >= row_peak)
    return [StatusLabel(at, f"{row_peak} tasks", 0)] if row_peak > peak else []


def _draw_labels(axes: Axes, i: int, labels: Sequence[StatusLabel], services: StepFunction[str], end: Micros) -> None:
    """Draw the status labels that fit, starting with the most important ones, and then the services' names."""
    start = axis_period(axes).since
    inches_per_us = style.width_of(axes) / (end - start)
    earlier = [label for label in sorted(labels) if label.at < start]
    labels = [*(label._replace(at=start) for label in earlier[-1:]), *(x for x in labels if x.at >= start)]
    size = SMALL if style.row_height(axes) > 0.14 else SMALL - 1.5
    taken: list[tuple[float, float]] = []

    def write(left: float, text: str) -> None:
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.4, "alpha": 0.85}
        x = (start + (left + 0.04) / inches_per_us) / 1e6
        axes.text(x, i + 0.48, text, size=size, va="center", color=INK, bbox=box, zorder=4)

    lasting = _drop_brief_unknown(labels, (style.text_width("UNKNOWN", size) + 0.1) / inches_per_us)
    for label in sorted(lasting, key=lambda label: (label.rank, label.at)):
        lines = [label.word]
        if label.until is not None:
            room = (min(label.until, end) - label.at) * inches_per_us - 0.08
            count = 2 if style.row_height(axes) > 0.25 else 1
            lines = style.wrap_text(label.word, room, count, size) if room > MIN_REASON_ROOM else []
        needed = max((style.text_width(line, size) for line in lines), default=0) + 0.08
        left = min((label.at - start) * inches_per_us, style.width_of(axes) - needed)
        if label is lasting[-1] and taken and label.until is None:  # or else the one before it would seem to last
            left = min(max(left, *(b for _, b in taken)), style.width_of(axes) - needed)
        if label.at > end or not lines or any(left < b and a < left + needed for a, b in taken):
            continue
        taken.append((left, left + needed))
        write(left, "\n".join(lines))
    for since, until, names in services.spans(start, end):
        left, right = (since - start) * inches_per_us, (until - start) * inches_per_us
        for a, b in sorted(taken):  # find the first room between the other labels
            if a < right and left < b:
                left, right = (left, a) if a - left > MIN_ROOM else (b, right)
        if names and right - left > MIN_ROOM:
            write(left, style.truncate(names, right - left - 0.08, size))


def _drop_brief_unknown(labels: Sequence[StatusLabel], min_duration: float) -> list[StatusLabel]:
    """Drop the labels for the short time after each election in which a node is UNKNOWN until it registers again."""
    kept: list[StatusLabel] = []
    for label in sorted(labels):
        if kept and label.word == "READY" and kept[-1].word == "UNKNOWN" and label.at - kept[-1].at < min_duration:
            kept.pop()
        else:
            kept.append(label)
    return kept
