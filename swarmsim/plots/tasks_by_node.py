"""Draws a row for each node, with its tasks stacked by state. All rows have the same scale.

The plot separates what the store says from what really happens. A task counts as running while its container runs. If
the store still says RUNNING after the container is gone, the task is hatched. Tasks that have ended leave the stack: a
cross marks a failure, and a ring marks a completion. Tasks without a node have their own row.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, TypeVar

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection

from ..api.states import NodeState
from ..api.values import Micros
from ..history import History, StepFunction, read
from ..history.nodes import Node
from ..history.tasks_by_node import NONE, NOWHERE, Counts, Doing, NodeTasks
from ..trace.events import FaultStarted
from ..trace.recorder import Trace
from .entries import shade, windows
from .lanes import CUT_KEY, OFF_KEY, cuts
from .names import short_names
from .steps import Slab, briefest, coarse, fine, staircases, thinned
from .style import (
    GREEN,
    INK,
    OFF,
    SMALL,
    VERMILLION,
    YELLOW,
    Key,
    Look,
    head,
    mark,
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

T = TypeVar("T")
NEVER: Micros = 1 << 62

#: The look of each task state, from the bottom of the stack to the top.
KEYS = {
    Doing.RUNNING: Key("running", GREEN),
    Doing.STALE: Key("RUNNING in the store only", "white", VERMILLION, hatch="xxxxxx"),
    Doing.STOPPING: Key("stopping", "#A8A8A8", hatch="------"),
    Doing.STARTING: Key("starting", YELLOW, hatch="//////"),
    Doing.WAITING: Key("unassigned", "white", hatch="||||||"),
}
FAILED = Key("failed", VERMILLION, marker="X")
COMPLETED = Key("completed", "white", marker="o")

MAX_ROWS = 40


class Mark(NamedTuple):
    """A one-word label for a change in a node's status."""

    at: Micros
    word: str
    #: If two labels overlap, the one with the lower rank is drawn.
    rank: int


class Row:
    """The data for one node's row: its tasks, and the changes in its status."""

    def __init__(self, name: str, tasks: NodeTasks | None = None, node: Node | None = None) -> None:
        self.name = name
        self.tasks = NodeTasks() if tasks is None else tasks
        self.off = [] if node is None else [(a, b) for a, b, on in node.on.spans(0, NEVER) if not on]
        self.marks = [] if node is None else befell(node)
        self.hit = False  # a fault targeted the node

    def seen(self, end: Micros) -> list[Counts]:
        """Return the task counts that last long enough to be visible, unlike those between creation and placement."""
        threshold = briefest(end)
        return [counts for start, until, counts in self.tasks.counts.spans(0, end) if until - start > threshold]

    def peak(self, end: Micros) -> int:
        return max(map(sum, self.seen(end)), default=0)


def befell(node: Node) -> list[Mark]:
    """Return a label such as off, on, DOWN, READY or drain for each change in the node's status."""
    labels = [Mark(at, "on" if on else "off", 4 if on else 0) for at, on in changes(node.on)]
    for at, state in changes(node.state):
        if state is not None:
            labels.append(Mark(at, state.name, {NodeState.DOWN: 1, NodeState.READY: 3}.get(state, 5)))
    labels += [Mark(at, availability.name.lower(), 2) for at, availability in changes(node.availability)]
    return sorted(labels)


def changes(function: StepFunction[T]) -> list[tuple[Micros, T]]:
    """Return (time, new value) for each change. The initial value is not a change."""
    return list(zip(function.times, function.values, strict=True))[1:]


def chosen(all_rows: Sequence[Row], most: int = MAX_ROWS) -> tuple[list[Row], list[Row]]:
    """Split the rows into those to draw separately and those to merge. The least eventful rows are merged."""
    if len(all_rows) <= most:
        return list(all_rows), []

    def uneventfulness(row: Row) -> tuple[bool, ...]:
        return not row.hit, not row.marks, not row.tasks.failed, len(row.tasks.counts.values) < 2

    ranked = sorted(all_rows, key=uneventfulness)
    kept = {row.name for row in ranked[: most - 1]}
    return [r for r in all_rows if r.name in kept], [r for r in all_rows if r.name not in kept]


def together(sources: Sequence[Row]) -> Row:
    """Merge many nodes into one row with their mean counts, rounded up so that a single task stays visible."""
    row = Row(f"mean of {len(sources)}")
    updates: list[tuple[Micros, int, Counts]] = []
    for i, source in enumerate(sources):
        totals = source.tasks.counts
        updates += [(at, i, counts) for at, counts in zip(totals.times, totals.values, strict=True)]
        row.tasks.failed += source.tasks.failed
        row.tasks.completed += source.tasks.completed
    latest: list[Counts] = [NONE] * len(sources)
    total = list(NONE)
    for at, i, counts in sorted(updates):
        total = [t + new - old for t, new, old in zip(total, counts, latest[i], strict=True)]
        latest[i] = counts
        row.tasks.counts.put(at, tuple(-(-t // len(sources)) for t in total))
    row.tasks.failed.sort()
    row.tasks.completed.sort()
    return row


def arranged(history: History) -> list[Row]:
    """Return the rows of the panel, from top to bottom."""
    tasks = history.tasks_by_node
    node_rows = [Row(name, tasks.get(name), node) for name, node in history.nodes.by_name.items()]
    faulted = {name for act in history.entries.acts if isinstance(act.event, FaultStarted) for name in act.event.nodes}
    for row in node_rows:
        row.hit = row.name in faulted
    shown, others = chosen(node_rows)
    unassigned = Row(NOWHERE, tasks.get(NOWHERE))
    has_unassigned = unassigned.tasks.failed or unassigned.peak(end_of(history))
    return [*([unassigned] if has_unassigned else []), *shown, *([together(others)] if others else [])]


def tasks_height(count: int) -> float:
    """Return the height in inches of a panel with `count` rows."""
    return max(1, count) * (0.3 if count <= 8 else max(0.135, 2.4 / count))


# ---- drawing ----------------------------------------------------------------------------------------------


@styled
def tasks_by_node(
    trace: Trace | History, axes: Axes | None = None, end: float | None = None, labels: bool = True
) -> Axes:
    """Plot each node's tasks by state over time, and the changes in its status."""
    history = read(trace)
    until = end_of(history, end)
    node_rows = arranged(history)
    axes = panel(axes, tasks_height(len(node_rows)))
    spans, names = windows(history, until), short_names(history)
    time_axis(axes, history, until, labels)
    shade(axes, spans)
    peak = scale_of(node_rows, until)
    if not node_rows:
        nothing(axes, "no nodes in this trace")
        head(axes, "Nodes")
        return axes
    rows(axes, [names.get(row.name, row.name) or "no node" for row in node_rows])
    row_lines(axes, len(node_rows))
    for i, row in enumerate(node_rows):
        _background(axes, i, row, until)
        _stack(axes, i, row, peak, until)
        cuts(axes, i, row.name, spans)
        _events(axes, i, row, until)
        _words(axes, i, [*row.marks, *_excess(row, peak, until)], until)
    has_link_fault = any(w.of_links and row.name in w.nodes for w in spans for row in node_rows)
    head(axes, _title(peak), [*_keys(node_rows, until), *([CUT_KEY] if has_link_fault else [])])
    return axes


def scale_of(node_rows: Sequence[Row], end: Micros) -> int:
    """Return the number of tasks that fill a row: the peak on any node. The row of unassigned tasks may exceed it."""
    on_nodes = max((row.peak(end) for row in node_rows if row.name != NOWHERE), default=0)
    return on_nodes or max((row.peak(end) for row in node_rows), default=0)


def _title(peak: int) -> str:
    if not peak:
        return "Nodes: no tasks"
    return f"Nodes: tasks by state (full height: {peak} task{'s' if peak > 1 else ''})"


def _keys(node_rows: list[Row], end: Micros) -> list[Key]:
    visible = [state for state in Doing if any(counts[state] for row in node_rows for counts in row.seen(end))]
    has_unassigned = any(row.name == NOWHERE for row in node_rows)
    keys = [KEYS[state] for state in visible if has_unassigned or state is not Doing.WAITING]
    keys += [FAILED] if any(row.tasks.failed for row in node_rows) else []
    keys += [COMPLETED] if any(row.tasks.completed for row in node_rows) else []
    return keys + ([OFF_KEY] if any(row.off for row in node_rows) else [])


def _background(axes: Axes, i: int, row: Row, end: Micros) -> None:
    spans = [(a / 1e6, (b - a) / 1e6) for a, b in ((a, min(b, end)) for a, b in row.off) if a < b]
    if spans:
        axes.broken_barh(spans, (i + 0.06, 0.88), facecolor=OFF, edgecolor="none", zorder=0.8)


def _stack(axes: Axes, i: int, row: Row, peak: int, end: Micros) -> None:
    spans = coarse(list(row.tasks.counts.spans(0, end)), end)
    scale = 0.82 / max(peak, 1)
    for state, key in KEYS.items():
        slabs = [
            Slab(
                a,
                b,
                i + 0.92 - scale * min(peak, sum(counts[:state])),
                i + 0.92 - scale * min(peak, sum(counts[: state + 1])),
            )
            for a, b, counts in spans
        ]
        shapes = staircases(slabs)
        if shapes:
            props: Look = {
                "facecolor": key.colour,
                "edgecolor": key.edge,
                "hatch": key.hatch or None,
                "linewidth": fine(0.3, len(spans)),
            }
            axes.add_collection(PolyCollection(shapes, zorder=1.2, **props), autolim=False)


def _events(axes: Axes, i: int, row: Row, end: Micros) -> None:
    """Mark the tasks that ended on their own: a cross for a failure, and a ring for a completion."""
    dots = round(width_of(axes) * 9)
    for times, key, y in ((row.tasks.failed, FAILED, 0.72), (row.tasks.completed, COMPLETED, 0.5)):
        at = [t / 1e6 for t in thinned(times, end, dots)]
        if at:
            axes.plot(at, [i + y] * len(at), linestyle="", zorder=3, clip_on=False, **mark(key))


def _excess(row: Row, peak: int, end: Micros) -> list[Mark]:
    """Return a label with the peak number of tasks, if the row is too low to show them all."""
    row_peak = row.peak(end)
    at = next(start for start, _, counts in row.tasks.counts.spans(0, end) if sum(counts) >= row_peak)
    return [Mark(at, f"{row_peak} tasks", 0)] if row_peak > peak else []


def _words(axes: Axes, i: int, labels: Sequence[Mark], end: Micros) -> None:
    """Draw the status labels that fit, starting with the most important ones."""
    inches_per_us = width_of(axes) / end
    size = SMALL if row_height(axes) > 0.14 else SMALL - 1.5
    taken: list[tuple[float, float]] = []
    lasting = _lasting(labels, (text_width("UNKNOWN", size) + 0.1) / inches_per_us)
    for label in sorted(lasting, key=lambda label: (label.rank, label.at)):
        needed = text_width(label.word, size) + 0.08
        left = min(label.at * inches_per_us, width_of(axes) - needed)
        if label.at > end or any(left < b and a < left + needed for a, b in taken):
            continue
        taken.append((left, left + needed))
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.4, "alpha": 0.85}
        x = (left + 0.04) / inches_per_us / 1e6
        axes.text(x, i + 0.48, label.word, size=size, va="center", color=INK, bbox=box, zorder=4)


def _lasting(labels: Sequence[Mark], min_duration: float) -> list[Mark]:
    """Drop the labels for the short time after each election in which a node is UNKNOWN until it registers again."""
    kept: list[Mark] = []
    for label in sorted(labels):
        if kept and label.word == "READY" and kept[-1].word == "UNKNOWN" and label.at - kept[-1].at < min_duration:
            kept.pop()
        else:
            kept.append(label)
    return kept
