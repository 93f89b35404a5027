"""Draws the figure of one run: a heading, a row for each expectation, and the panels of its story, on one time axis.

The panels show what changed after `steady`, or what an expectation is about. If the run ends idle, the axis breaks and
compresses that end. A figure does not show settings or gossip's probes.
"""

from collections.abc import Callable, Sequence
from functools import partial
from math import inf
from os import PathLike
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.transforms import ScaledTranslation

from swarmsim.api.values import UNITS, Micros
from swarmsim.text import format_rough, format_run_time, format_seconds
from ..checks.heading import Heading, make_heading
from ..checks.result import RunResult
from ..checks.rows import VerdictRow
from ..checks.story import GOSSIP, LOGS, MANAGERS, NODES, SERVICES, Story, find_story
from ..history import History, TraceSource, read
from ..history.long_runs import LONG_RUN, is_long
from .beliefs import beliefs, beliefs_height
from .entries import entries, entry_windows, strip_height
from .lanes import lanes, lanes_height, raft_members
from .logs import PANEL_WIDTH, logs_panel
from .replicas import draw_services, replicas_height
from .stages import HEIGHT as STAGES_HEIGHT
from .stages import created_task, find_task, stages
from .style import (
    AXIS_WIDTH,
    DPI,
    INK,
    LARGE,
    LEFT,
    NORMAL,
    SMALL,
    SOFT,
    VERMILLION,
    WIDTH,
    Picture,
    Props,
    styled,
    text_width,
    truncate,
    wrap_text,
)
from .tasks_by_node import build_rows, tasks_by_node, tasks_height
from .time_axis import Time, plot_end
from .topology import HEIGHT as TOPOLOGY_HEIGHT
from .topology import topology
from .verdicts import STATE_COLORS, draw_verdicts, verdicts_height

#: In inches. `HEADER_HEIGHT` is the space above each panel, and `FOOTER_HEIGHT` the space below the last one.
HEADER_HEIGHT, FOOTER_HEIGHT, MARGIN = 0.44, 0.42, 0.12
ANSWER_SIZE = 10.0
#: A long run with more faults and commands has only the panels of `status`, because the others would be unreadable.
MAX_DETAILED_ENTRIES = 5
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
def run_figure(trace: TraceSource, heading: Heading | None = None, end: Time | None = None, task: str = "") -> Picture:
    """Plot a run on one time axis: its faults, its expectations, and the panels in which something changes.

    A further panel has the stages of `task`, or else of the first task that a `create` led to.
    """
    history = read(trace)
    task = find_task(history, task) if task else created_task(history)
    heading = heading or Heading(facts=(f"digest {history.trace.digest()[:12]}",))
    until = plot_end(history, end)
    rows = _rows(heading, until)
    is_detailed = not is_long(history) or until < LONG_RUN or not _has_many_entries(history)
    story = find_story(history, rows, until) if is_detailed else Story(set(), [], until, until)
    width = AXIS_WIDTH * story.share(story.cut)
    windows = entry_windows(history, story.cut) if is_detailed else []
    faults = RunPanel(entries, strip_height(windows, story.cut, width))
    panels = _panels(history, story, is_detailed)
    logs = logs_panel(history, until) if LOGS in story.panels else None
    partitioned = is_detailed and any(blocks for _, _, blocks in history.reachability.blocks.spans(0, until))

    figure = Picture(dpi=DPI)
    figure.alt_text = _alt_text(heading, until)
    top = _draw_heading(figure, heading)
    heights = [faults.height, verdicts_height(rows), *(panel.height for panel in panels)]
    heights += [STAGES_HEIGHT + FOOTER_HEIGHT if task else 0, TOPOLOGY_HEIGHT if partitioned else 0]
    heights += [logs.height + (FOOTER_HEIGHT - MARGIN if task or partitioned else 0)] if logs else []
    total = top + sum(HEADER_HEIGHT + height for height in heights if height) + FOOTER_HEIGHT
    figure.set_size_inches(WIDTH, total)
    y = total - top

    def add_axes(height: float, width: float = AXIS_WIDTH, gap: float = 0, left: float = LEFT) -> Axes:
        nonlocal y
        y -= gap + HEADER_HEIGHT + height
        return figure.add_axes((left / WIDTH, y / total, width / WIDTH, height / total))

    if faults.height:
        faults.draw(history, add_axes(faults.height, width), story.cut / 1e6, labels=False)
    if rows:
        draw_verdicts(add_axes(verdicts_height(rows)), rows, story)
    failures = {row.ended_at for row in rows if row.state == "FAIL" and row.ended_at is not None}
    failures |= {gap.since for row in rows if not row.subject for gap in row.gaps[:1]}
    for panel in panels:
        axes = add_axes(panel.height, width)
        panel.draw(history, axes, story.cut / 1e6, labels=panel is panels[-1])
        for at in sorted(at for at in failures if at <= story.cut):
            axes.axvline(at / 1e6, color=VERMILLION, linewidth=1.0, zorder=2.8, clip_on=False)  # below the texts
    if story.cut < until:
        _draw_break(figure.axes[-1], story)
    if logs:
        logs.draw(add_axes(logs.height, PANEL_WIDTH, FOOTER_HEIGHT - MARGIN, MARGIN), "Logs")
    if task:
        stages(history, add_axes(STAGES_HEIGHT, gap=FOOTER_HEIGHT), until / 1e6, task)
    if partitioned:
        topology(history, add_axes(TOPOLOGY_HEIGHT, gap=FOOTER_HEIGHT), until / 1e6)
    return figure


def _has_many_entries(history: History) -> bool:
    """Any number of entries is readable if all are in the first hour, because the axis then breaks."""
    actions = history.entries.actions
    return len(actions) > MAX_DETAILED_ENTRIES and actions[-1].at > UNITS["h"]


def _rows(heading: Heading, until: Micros) -> Sequence[VerdictRow]:
    """Return the heading's rows, and one for each of its own deadlines and violations."""
    labels = heading.deadline_labels or [f"deadline {format_seconds(round(at * 1e6))}" for at in heading.deadlines]
    deadlines = sorted({(round(at * 1e6), text) for at, text in zip(heading.deadlines, labels, strict=True)})
    rows = [VerdictRow(" ", text, deadlines=(at,)) for at, text in deadlines if 0 <= at <= until]
    rows += [VerdictRow("FAIL", text, ended_at=round(s * 1e6)) for s, text in heading.violations if s <= until / 1e6]
    return [*heading.rows, *rows]


def _panels(history: History, story: Story, is_detailed: bool) -> list[RunPanel]:
    panels = []
    if is_long(history) and story.end >= LONG_RUN:
        from . import status

        services_height, nodes_height = status.heights(history)
        panels.append(RunPanel(status.service_status, services_height))
        if not is_detailed:
            panels.append(RunPanel(status.node_status, nodes_height))
    if MANAGERS in story.panels:
        panels.append(RunPanel(lanes, lanes_height(len(raft_members(history)))))
    if SERVICES in story.panels:
        draw = partial(draw_services, names=story.services, measured_until=story.end)
        panels.append(RunPanel(draw, replicas_height(len(story.services))))
    if NODES in story.panels:
        panels.append(RunPanel(tasks_by_node, tasks_height(len(build_rows(history, story.cut)))))
    if GOSSIP in story.panels:
        panels.append(RunPanel(beliefs, beliefs_height(history)))
    return panels


def _draw_break(axes: Axes, story: Story) -> None:
    """Continue the time axis to the right of the lowest panel, with two slashes and a note."""
    right, placement = 1 / story.share(story.cut), Props(transform=axes.transAxes, clip_on=False)
    axes.plot([1.03, right], [0, 0], color=SOFT, linewidth=0.6, scalex=False, scaley=False, **placement)
    axes.text(1.015, 0, "//", color=SOFT, ha="center", va="center", **placement)
    end = format_rough(story.end) if story.end >= LONG_RUN else format_run_time(round(story.end, -5))
    note = f"no change\nuntil\n{end}\n"
    axes.text((1.02 + right) / 2, 0, note, size=SMALL + 0.5, ha="center", va="bottom", **placement)


# ---- the heading ------------------------------------------------------------------------------------------


def _draw_heading(figure: Picture, heading: Heading) -> float:
    """Draw the heading, and return its height in inches. It stays at the top if the figure's height changes."""
    top_left = ScaledTranslation(0, 1, figure.transFigure)  # type: ignore[arg-type]
    write = partial(figure.text, transform=figure.dpi_scale_trans + top_left, va="top")  # x and y are in inches
    y = -MARGIN
    for line in wrap_text(heading.question, WIDTH - 2 * MARGIN, 2, LARGE, "bold"):
        write(MARGIN, y, line, size=LARGE, weight="bold")
        y -= 0.23
    for reason in heading.reasons:
        for line in wrap_text(reason, WIDTH - 2 * MARGIN, inf, ANSWER_SIZE):
            write(MARGIN, y, line, size=ANSWER_SIZE)
            y -= 0.2
    x = MARGIN
    state_color = QUALIFIED if heading.qualifiers and heading.state == "PASS" else STATE_COLORS.get(heading.state, INK)
    for fact in heading.facts:
        is_state = fact == heading.state
        weight, color = ("bold", state_color) if is_state else ("normal", SOFT)
        text = truncate(fact, WIDTH / 3, NORMAL, weight)
        write(x, y, text, size=NORMAL, weight=weight, color=color)
        x += text_width(text, NORMAL, weight) + 0.2
    y -= 0.19 if heading.facts else 0
    for line in wrap_text("; ".join(heading.qualifiers), WIDTH - 2 * MARGIN, inf, NORMAL, "bold"):
        write(MARGIN, y, line, size=NORMAL, weight="bold", color=QUALIFIED)
        y -= 0.19
    return -y


def _alt_text(heading: Heading, until: Micros) -> str:
    facts = ", ".join([*heading.facts, *heading.qualifiers, format_rough(until)])
    return f"{heading.question or 'A run of swarmsim'} ({facts})"
