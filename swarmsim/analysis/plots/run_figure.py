"""Draws the figure of one run: a heading, and panels for faults, managers, services and nodes on one time axis."""

from __future__ import annotations

from collections.abc import Callable
from os import PathLike
from typing import NamedTuple

from matplotlib.axes import Axes

from swarmsim.api.values import Micros
from swarmsim.text import capitalize_first
from swarmsim.trace.recorder import Trace
from ..checks.result import RunResult
from ..history import History, read
from .entries import entries, entry_windows, strip_height
from .lanes import lanes, lanes_height, raft_members
from .logs import lay_out_logs, logs, logs_height
from .replicas import replicas, replicas_height
from .style import INK, LARGE, LEFT, NORMAL, RIGHT, SMALL, SOFT, WIDTH, Picture, styled, text_width, truncate, wrap_text
from .tasks_by_node import build_rows, tasks_by_node, tasks_height
from .time_axis import format_time, plot_end
from .topology import HEIGHT as TOPOLOGY_HEIGHT
from .topology import topology

#: In inches. `HEADER_HEIGHT` is the space above each panel, and `FOOTER_HEIGHT` the space below the last one.
HEADER_HEIGHT, FOOTER_HEIGHT, MARGIN = 0.36, 0.42, 0.12
MAX_REASONS = 3
STATE_COLORS = {"PASS": "#006B4E", "FAIL": "#A84900", "UNKNOWN": "#7A5400"}  # dark enough to read on white


class Heading(NamedTuple):
    """The text above the panels."""

    question: str = ""
    facts: tuple[str, ...] = ()
    #: PASS, FAIL, UNKNOWN or "". The fact that equals it is highlighted.
    state: str = ""
    #: One line for each check that did not pass.
    reasons: tuple[str, ...] = ()


class RunPanel(NamedTuple):
    draw: Callable[..., Axes]
    height: float


def save_run_figure(result: RunResult, path: str | PathLike[str] | None = None) -> Picture:
    """Draw the run, and save it if a path is given (.svg, .png or .pdf). The same run gives the same bytes."""
    figure = run_figure(result.history, make_heading(result), end=result.ended_at / 1e6)
    if path is not None:
        figure.savefig(path)
    return figure


def make_heading(result: RunResult) -> Heading:
    """Return a heading with the scenario's question, the facts that identify the run, and its failed checks."""
    name = result.scenario.name
    failed = [v for v in result.verdicts if str(v.state) != "PASS"]
    passed = f"{len(result.verdicts) - len(failed)} of {len(result.verdicts)} checks passed"
    facts = (name, f"seed {result.seed}", result.state, passed, f"digest {result.digest[:12]}")
    reasons = tuple(f"{v.state} {v.name}: {v.seen}" for v in failed)
    return Heading(capitalize_first(result.scenario.question) or name, facts, result.state, reasons)


@styled
def run_figure(trace: Trace | History, heading: Heading | None = None, end: float | None = None) -> Picture:
    """Plot the whole run on one time axis: faults, managers, services and nodes, or the logs of a Raft-only cluster."""
    history = read(trace)
    heading = heading or Heading(facts=(f"digest {history.trace.digest()[:12]}",))
    until = plot_end(history, end)
    panels = _panels(history, until)
    top = _heading_height(heading)
    partitioned = any(blocks for _, _, blocks in history.reachability.blocks.spans(0, until))
    total = top + sum(HEADER_HEIGHT + panel.height for panel in panels) + FOOTER_HEIGHT
    if partitioned:
        total += HEADER_HEIGHT + TOPOLOGY_HEIGHT
    figure = Picture(figsize=(WIDTH, total), dpi=100)
    figure.alt_text = _alt_text(heading, until)
    _draw_heading(figure, heading, total)
    y = total - top
    for i, panel in enumerate(panels):
        y -= HEADER_HEIGHT + panel.height
        axes = figure.add_axes((LEFT / WIDTH, y / total, 1 - (LEFT + RIGHT) / WIDTH, panel.height / total))
        panel.draw(history, axes, until / 1e6, labels=i == len(panels) - 1)
    if partitioned:
        box = (LEFT / WIDTH, 0, 1 - (LEFT + RIGHT) / WIDTH, TOPOLOGY_HEIGHT / total)
        topology(history, figure.add_axes(box), until / 1e6)
    return figure


def _panels(history: History, until: Micros) -> list[RunPanel]:
    windows = entry_windows(history, until)
    faults = RunPanel(entries, strip_height(windows, until, WIDTH - LEFT - RIGHT))
    managers = RunPanel(lanes, lanes_height(len(raft_members(history))))
    upper = [faults, managers] if windows else [managers]
    if history.is_raft_only:
        return [*upper, RunPanel(logs, logs_height(lay_out_logs(history, until)))]
    services = RunPanel(replicas, replicas_height(len(history.services.by_name)))
    return [*upper, services, RunPanel(tasks_by_node, tasks_height(len(build_rows(history))))]


# ---- the heading ------------------------------------------------------------------------------------------


def _heading_height(heading: Heading) -> float:
    text_height = len(_question(heading)) * 0.23 + (0.19 if heading.facts else 0) + len(_reasons(heading)) * 0.16
    return MARGIN + text_height


def _question(heading: Heading) -> list[str]:
    return wrap_text(heading.question, WIDTH - 2 * MARGIN, 2, LARGE, "bold")


def _reasons(heading: Heading) -> list[str]:
    shown = list(heading.reasons[:MAX_REASONS])
    if len(heading.reasons) > MAX_REASONS:
        shown[-1] = f"and {len(heading.reasons) - MAX_REASONS + 1} more that did not pass"
    return [truncate(" ".join(reason.split()), WIDTH - 2 * MARGIN, SMALL + 0.5) for reason in shown]


def _draw_heading(figure: Picture, heading: Heading, total: float) -> None:
    y = total - MARGIN
    for line in _question(heading):
        figure.text(MARGIN / WIDTH, y / total, line, size=LARGE, weight="bold", va="top")
        y -= 0.23
    x = MARGIN
    for fact in heading.facts:
        is_state = fact == heading.state
        weight, color = ("bold", STATE_COLORS.get(fact, INK)) if is_state else ("normal", SOFT)
        text = truncate(fact, WIDTH / 2, NORMAL, weight)
        figure.text(x / WIDTH, y / total, text, size=NORMAL, weight=weight, color=color, va="top")
        x += text_width(text, NORMAL, weight) + 0.2
    y -= 0.19 if heading.facts else 0
    for reason in _reasons(heading):
        figure.text(MARGIN / WIDTH, y / total, reason, size=SMALL + 0.5, color=INK, va="top")
        y -= 0.16


def _alt_text(heading: Heading, until: Micros) -> str:
    facts = ", ".join([*heading.facts, format_time(until)])
    return f"{heading.question or 'A run of swarmsim'} ({facts})"
