"""A row for each node: its tasks, stacked by what they are doing; all rows have one scale.

The store's word and the world's are told apart. A task counts as running while its container really runs; where the
store still says RUNNING and the container is gone, it is drawn as a hatched ghost. Tasks that have ended leave the
stack: a cross marks a failure, a ring a completion. Tasks that no node has yet stand in a row of their own.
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

#: What a task is doing, from the bottom of the stack.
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
    """Something that befell the node, in a word; of two that collide the more important one stays."""

    at: Micros
    word: str
    rank: int


class Row:
    """One node: its tasks, and what befell it."""

    def __init__(self, name: str, tasks: NodeTasks | None = None, node: Node | None = None) -> None:
        self.name = name
        self.tasks = NodeTasks() if tasks is None else tasks
        self.off = [] if node is None else [(a, b) for a, b, on in node.on.spans(0, NEVER) if not on]
        self.marks = [] if node is None else befell(node)
        self.hit = False  # by a fault

    def seen(self, end: Micros) -> list[Counts]:
        """The counts that last long enough to be seen: not those between a task's creation and its placement."""
        least = briefest(end)
        return [counts for start, until, counts in self.tasks.counts.spans(0, end) if until - start > least]

    def peak(self, end: Micros) -> int:
        return max(map(sum, self.seen(end)), default=0)


def befell(node: Node) -> list[Mark]:
    """off, on, DOWN, READY, drain: each where it began."""
    found = [Mark(at, "on" if on else "off", 4 if on else 0) for at, on in changes(node.on)]
    for at, state in changes(node.state):
        if state is not None:
            found.append(Mark(at, state.name, {NodeState.DOWN: 1, NodeState.READY: 3}.get(state, 5)))
    found += [Mark(at, availability.name.lower(), 2) for at, availability in changes(node.availability)]
    return sorted(found)


def changes(function: StepFunction[T]) -> list[tuple[Micros, T]]:
    """(when, to what) it changed; what it began with is no change."""
    return list(zip(function.times, function.values, strict=True))[1:]


def chosen(found: Sequence[Row], most: int = MAX_ROWS) -> tuple[list[Row], list[Row]]:
    """(rows that are drawn one by one, rows that are drawn as one): of too many the quiet ones are put together."""
    if len(found) <= most:
        return list(found), []

    def quiet(row: Row) -> tuple[bool, ...]:
        return not row.hit, not row.marks, not row.tasks.failed, len(row.tasks.counts.values) < 2

    ranked = sorted(found, key=quiet)
    kept = {row.name for row in ranked[: most - 1]}
    return [r for r in found if r.name in kept], [r for r in found if r.name not in kept]


def together(found: Sequence[Row]) -> Row:
    """Many nodes as one row: the mean of each kind, rounded up, so that one task of one node can be seen."""
    row = Row(f"mean of {len(found)}")
    changed: list[tuple[Micros, int, Counts]] = []
    for i, one in enumerate(found):
        changed += [(at, i, counts) for at, counts in zip(one.tasks.counts.times, one.tasks.counts.values, strict=True)]
        row.tasks.failed += one.tasks.failed
        row.tasks.completed += one.tasks.completed
    now: list[Counts] = [NONE] * len(found)
    total = list(NONE)
    for at, i, counts in sorted(changed):
        total = [t + new - old for t, new, old in zip(total, counts, now[i], strict=True)]
        now[i] = counts
        row.tasks.counts.put(at, tuple(-(-t // len(found)) for t in total))
    row.tasks.failed.sort()
    row.tasks.completed.sort()
    return row


def arranged(history: History) -> list[Row]:
    """The rows of the panel, from the top."""
    tasks = history.tasks_by_node
    found = [Row(name, tasks.get(name), node) for name, node in history.nodes.by_name.items()]
    hit = {name for act in history.entries.acts if isinstance(act.event, FaultStarted) for name in act.event.nodes}
    for row in found:
        row.hit = row.name in hit
    shown, others = chosen(found)
    nowhere = Row(NOWHERE, tasks.get(NOWHERE))
    waited = nowhere.tasks.failed or nowhere.peak(end_of(history))
    return [*([nowhere] if waited else []), *shown, *([together(others)] if others else [])]


def tasks_height(count: int) -> float:
    """In inches, for so many rows."""
    return max(1, count) * (0.3 if count <= 8 else max(0.135, 2.4 / count))


# ---- drawing ----------------------------------------------------------------------------------------------


@styled
def tasks_by_node(
    trace: Trace | History, axes: Axes | None = None, end: float | None = None, labels: bool = True
) -> Axes:
    """Nodes: their tasks by state over time, and changes of each node's status."""
    history = read(trace)
    until = end_of(history, end)
    found = arranged(history)
    axes = panel(axes, tasks_height(len(found)))
    disturbed, short = windows(history, until), short_names(history)
    time_axis(axes, history, until, labels)
    shade(axes, disturbed)
    peak = scale_of(found, until)
    if not found:
        nothing(axes, "no nodes in this trace")
        head(axes, "Nodes")
        return axes
    rows(axes, [short.get(row.name, row.name) or "no node" for row in found])
    row_lines(axes, len(found))
    for i, row in enumerate(found):
        _background(axes, i, row, until)
        _stack(axes, i, row, peak, until)
        cuts(axes, i, row.name, disturbed)
        _events(axes, i, row, until)
        _words(axes, i, [*row.marks, *_excess(row, peak, until)], until)
    cut = any(w.of_links and row.name in w.nodes for w in disturbed for row in found)
    head(axes, _title(peak), [*_keys(found, until), *([CUT_KEY] if cut else [])])
    return axes


def scale_of(found: Sequence[Row], end: Micros) -> int:
    """How many tasks make a full row: the most that a node has; those without a node may be more."""
    on_nodes = max((row.peak(end) for row in found if row.name != NOWHERE), default=0)
    return on_nodes or max((row.peak(end) for row in found), default=0)


def _title(peak: int) -> str:
    if not peak:
        return "Nodes: no tasks"
    return f"Nodes: tasks by state (full height: {peak} task{'s' if peak > 1 else ''})"


def _keys(found: list[Row], end: Micros) -> list[Key]:
    seen = [doing for doing in Doing if any(counts[doing] for row in found for counts in row.seen(end))]
    waits = any(row.name == NOWHERE for row in found)
    keys = [KEYS[doing] for doing in seen if waits or doing is not Doing.WAITING]
    keys += [FAILED] if any(row.tasks.failed for row in found) else []
    keys += [COMPLETED] if any(row.tasks.completed for row in found) else []
    return keys + ([OFF_KEY] if any(row.off for row in found) else [])


def _background(axes: Axes, i: int, row: Row, end: Micros) -> None:
    spans = [(a / 1e6, (b - a) / 1e6) for a, b in ((a, min(b, end)) for a, b in row.off) if a < b]
    if spans:
        axes.broken_barh(spans, (i + 0.06, 0.88), facecolor=OFF, edgecolor="none", zorder=0.8)


def _stack(axes: Axes, i: int, row: Row, peak: int, end: Micros) -> None:
    spans = coarse(list(row.tasks.counts.spans(0, end)), end)
    scale = 0.82 / max(peak, 1)
    for doing, key in KEYS.items():
        slabs = [
            Slab(
                a,
                b,
                i + 0.92 - scale * min(peak, sum(counts[:doing])),
                i + 0.92 - scale * min(peak, sum(counts[: doing + 1])),
            )
            for a, b, counts in spans
        ]
        shapes = staircases(slabs)
        if shapes:
            look: Look = {
                "facecolor": key.colour,
                "edgecolor": key.edge,
                "hatch": key.hatch or None,
                "linewidth": fine(0.3, len(spans)),
            }
            axes.add_collection(PolyCollection(shapes, zorder=1.2, **look), autolim=False)


def _events(axes: Axes, i: int, row: Row, end: Micros) -> None:
    """Tasks that ended by themselves: a cross for a failure, a ring for a completion."""
    dots = round(width_of(axes) * 9)
    for times, key, y in ((row.tasks.failed, FAILED, 0.72), (row.tasks.completed, COMPLETED, 0.5)):
        at = [t / 1e6 for t in thinned(times, end, dots)]
        if at:
            axes.plot(at, [i + y] * len(at), linestyle="", zorder=3, clip_on=False, **mark(key))


def _excess(row: Row, peak: int, end: Micros) -> list[Mark]:
    """How many there are where they are more than a full row."""
    most = row.peak(end)
    at = next(start for start, _, counts in row.tasks.counts.spans(0, end) if sum(counts) >= most)
    return [Mark(at, f"{most} tasks", 0)] if most > peak else []


def _words(axes: Axes, i: int, marks: Sequence[Mark], end: Micros) -> None:
    """off, DOWN, READY, drain: where there is room, the important ones first."""
    inch = width_of(axes) / end
    size = SMALL if row_height(axes) > 0.14 else SMALL - 1.5
    taken: list[tuple[float, float]] = []
    for befell in sorted(_lasting(marks, (text_width("UNKNOWN", size) + 0.1) / inch), key=lambda m: (m.rank, m.at)):
        need = text_width(befell.word, size) + 0.08
        left = min(befell.at * inch, width_of(axes) - need)
        if befell.at > end or any(left < b and a < left + need for a, b in taken):
            continue
        taken.append((left, left + need))
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.4, "alpha": 0.85}
        x = (left + 0.04) / inch / 1e6
        axes.text(x, i + 0.48, befell.word, size=size, va="center", color=INK, bbox=box, zorder=4)


def _lasting(marks: Sequence[Mark], least: float) -> list[Mark]:
    """Without the moments after each election in which a node is UNKNOWN until it has registered again."""
    left: list[Mark] = []
    for befell in sorted(marks):
        if left and befell.word == "READY" and left[-1].word == "UNKNOWN" and befell.at - left[-1].at < least:
            left.pop()
        else:
            left.append(befell)
    return left
