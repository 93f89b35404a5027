"""Draws the figure of one run: a heading, and panels for faults, managers, services and nodes on one time axis."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from math import inf
from os import PathLike
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.transforms import ScaledTranslation

from swarmsim.api.values import Micros
from swarmsim.text import format_rough, format_seconds
from swarmsim.trace.events import BecameLeader
from ..checks.heading import Heading, make_heading
from ..checks.result import RunResult
from ..history import History, TraceSource, read
from ..history.long_runs import LONG_RUN, is_long
from . import style
from .beliefs import beliefs, beliefs_height
from .entries import MARKERS, EntryWindow, draw_strip, entries, entry_windows, strip_height
from .lanes import lanes, lanes_height, raft_members
from .logs import lay_out_logs, logs, logs_height
from .replicas import replicas, replicas_height
from .stages import HEIGHT as STAGES_HEIGHT
from .stages import created_task, find_task, stages
from .style import INK, LARGE, LEFT, NORMAL, RIGHT, SMALL, SOFT, WIDTH, Picture, styled, text_width, truncate, wrap_text
from .tasks_by_node import build_rows, tasks_by_node, tasks_height
from .time_axis import plot_end
from .topology import HEIGHT as TOPOLOGY_HEIGHT
from .topology import topology

#: In inches. `HEADER_HEIGHT` is the space above each panel, and `FOOTER_HEIGHT` the space below the last one.
HEADER_HEIGHT, FOOTER_HEIGHT, MARGIN, INDENT = 0.42, 0.42, 0.12, 0.2
MAX_REASONS = 5
#: A long run with more faults and commands has only the panels of `status`, because the others would be unreadable.
MAX_DETAILED_ENTRIES = 5
STATE_COLORS = {"PASS": "#006B4E", "FAIL": "#A84900", "UNKNOWN": "#7A5400"}  # dark enough to read on white
QUALIFIED = STATE_COLORS["UNKNOWN"]  # for the heading's qualifiers, and a PASS that has any


class RunPanel(NamedTuple):
    draw: Callable[..., object]
    height: float


def save_run_figure(result: RunResult, path: str | PathLike[str] | None = None) -> Picture:
    """Draw the run, and save it if a path is given (.svg, .png or .pdf). The same run gives the same bytes."""
    figure = run_figure(result.history, make_heading(result), end=result.ended_at / 1e6)
    if path is not None:
        figure.savefig(path)
    return figure


@styled
def run_figure(trace: TraceSource, heading: Heading | None = None, end: float | None = None, task: str = "") -> Picture:
    """Plot the whole run on one time axis: faults, managers, services and nodes, or the logs of a Raft-only cluster.

    A swarm's logs are shown if the run asks about `caught_up` or lost a write, and the nodes' beliefs if it asks about
    gossip. A further panel has the stages of `task`, or else of the first task that a `create` led to.
    """
    history = read(trace)
    task = find_task(history, task) if task else created_task(history)
    heading = heading or Heading(facts=(f"digest {history.trace.digest()[:12]}",))
    until = plot_end(history, end)
    labels = heading.deadline_labels or [f"deadline {format_seconds(round(at * 1e6))}" for at in heading.deadlines]
    deadlines = sorted({(round(at * 1e6), text) for at, text in zip(heading.deadlines, labels, strict=True)})
    marks = [EntryWindow(at, None, "deadline", text) for at, text in deadlines if 0 <= at <= until]
    marks += [EntryWindow(round(s * 1e6), None, "violation", t) for s, t in heading.violations if s <= until / 1e6]
    is_detailed = not is_long(history) or until < LONG_RUN or len(history.entries.actions) <= MAX_DETAILED_ENTRIES
    strips = _strips(history, until, marks, is_detailed)
    panels = [*strips, *_panels(history, until, is_detailed)]
    figure = Picture(dpi=100)
    top = _draw_heading(figure, heading)
    partitioned = is_detailed and any(blocks for _, _, blocks in history.reachability.blocks.spans(0, until))
    total = top + sum(HEADER_HEIGHT + panel.height for panel in panels) + FOOTER_HEIGHT
    if partitioned:
        total += HEADER_HEIGHT + TOPOLOGY_HEIGHT
    if task:
        total += HEADER_HEIGHT + STAGES_HEIGHT + FOOTER_HEIGHT
    figure.set_size_inches(WIDTH, total)
    figure.alt_text = _alt_text(heading, until)
    y = total - top
    for i, panel in enumerate(panels):
        y -= HEADER_HEIGHT + panel.height
        axes = figure.add_axes((LEFT / WIDTH, y / total, 1 - (LEFT + RIGHT) / WIDTH, panel.height / total))
        panel.draw(history, axes, until / 1e6, labels=i == len(panels) - 1)
        if i >= len(strips):  # in a strip, a line would cross the labels
            for mark in marks:
                color = MARKERS[mark.kind].color
                axes.axvline(mark.start / 1e6, color=color, linewidth=1.0, zorder=2.8, clip_on=False)  # below the texts
    if task:
        y -= FOOTER_HEIGHT + HEADER_HEIGHT + STAGES_HEIGHT
        box = (LEFT / WIDTH, y / total, 1 - (LEFT + RIGHT) / WIDTH, STAGES_HEIGHT / total)
        stages(history, figure.add_axes(box), until / 1e6, task)
    if partitioned:
        box = (LEFT / WIDTH, 0, 1 - (LEFT + RIGHT) / WIDTH, TOPOLOGY_HEIGHT / total)
        topology(history, figure.add_axes(box), until / 1e6)
    return figure


def _strips(history: History, until: Micros, marks: list[EntryWindow], is_detailed: bool) -> list[RunPanel]:
    """Return the panels of labels that are not empty: faults and commands, and then deadlines and violations."""

    def draw_marks(history: History, axes: Axes, end: float, labels: bool) -> None:
        draw_strip(axes, marks, until)
        axes.set_xticks([])
        style.draw_header(axes, " and ".join(sorted({f"{mark.kind}s" for mark in marks})).capitalize())

    windows = entry_windows(history, until) if is_detailed else []
    faults = RunPanel(entries, strip_height(windows, until, WIDTH - LEFT - RIGHT))
    missed = RunPanel(draw_marks, strip_height(marks, until, WIDTH - LEFT - RIGHT))
    return [strip for strip in (faults, missed) if strip.height]


def _panels(history: History, until: Micros, is_detailed: bool) -> list[RunPanel]:
    uptime = []
    if is_long(history) and until >= LONG_RUN:
        from . import status

        services_height, nodes_height = status.heights(history)
        uptime = [RunPanel(status.service_status, services_height)]
        if not is_detailed:
            return [*uptime, RunPanel(status.node_status, nodes_height)]
    managers = RunPanel(lanes, lanes_height(len(raft_members(history))))
    if history.is_raft_only:
        return [managers, RunPanel(logs, logs_height(lay_out_logs(history, until)))]
    services = RunPanel(replicas, replicas_height(len(history.services.by_name)))
    panels = [*uptime, managers]
    if history.asks_about("caught_up") or _has_lost_write(history):
        panels.append(RunPanel(logs, logs_height(lay_out_logs(history, until))))
    panels += [services, RunPanel(tasks_by_node, tasks_height(len(build_rows(history))))]
    if history.asks_about("gossip"):
        panels.append(RunPanel(beliefs, beliefs_height(history)))
    return panels


def _has_lost_write(history: History) -> bool:
    """Return whether a manager stored an entry, and another entry was committed at its index."""
    if not any(history.trace.of(BecameLeader)):
        return False
    terms = {entry.index: entry.term for entry in history.logs.committed}
    spans = (span for log in history.logs.logs.values() for span in log.spans if span.term and not span.snapshot)
    return any(terms.get(span.first, span.term) != span.term for span in spans)


# ---- the heading ------------------------------------------------------------------------------------------


def _draw_heading(figure: Picture, heading: Heading) -> float:
    """Draw the heading, and return its height in inches. It stays at the top if the figure's height changes."""
    top_left = ScaledTranslation(0, 1, figure.transFigure)  # type: ignore[arg-type]
    write = partial(figure.text, transform=figure.dpi_scale_trans + top_left, va="top")  # x and y are in inches
    y = -MARGIN
    for line in wrap_text(heading.question, WIDTH - 2 * MARGIN, 2, LARGE, "bold"):
        write(MARGIN, y, line, size=LARGE, weight="bold")
        y -= 0.23
    x = MARGIN
    state_color = QUALIFIED if heading.qualifiers and heading.state == "PASS" else STATE_COLORS.get(heading.state, INK)
    for fact in heading.facts:
        is_state = fact == heading.state
        weight, color = ("bold", state_color) if is_state else ("normal", SOFT)
        text = truncate(fact, WIDTH / 2, NORMAL, weight)
        write(x, y, text, size=NORMAL, weight=weight, color=color)
        x += text_width(text, NORMAL, weight) + 0.2
    y -= 0.19 if heading.facts else 0
    for line in wrap_text("; ".join(heading.qualifiers), WIDTH - 2 * MARGIN, inf, NORMAL, "bold"):
        write(MARGIN, y, line, size=NORMAL, weight="bold", color=QUALIFIED)
        y -= 0.19
    reasons = list(heading.reasons[:MAX_REASONS])
    if len(heading.reasons) > MAX_REASONS:
        reasons[-1] = f"and {len(heading.reasons) - MAX_REASONS + 1} more that did not pass"
    for reason in reasons:
        for i, line in enumerate(wrap_text(reason, WIDTH - 2 * MARGIN - INDENT, inf, SMALL + 0.5)):
            write(MARGIN + INDENT if i else MARGIN, y, line, size=SMALL + 0.5, color=INK)
            y -= 0.16
    return -y


def _alt_text(heading: Heading, until: Micros) -> str:
    facts = ", ".join([*heading.facts, *heading.qualifiers, format_rough(until)])
    return f"{heading.question or 'A run of swarmsim'} ({facts})"
