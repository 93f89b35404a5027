"""Draws the figure of one run: a heading, and panels for faults, managers, services and nodes on one time axis."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from os import PathLike
from typing import Any, NamedTuple, Protocol

from matplotlib.axes import Axes

from ..api.values import Micros
from ..history import History, read
from ..trace.recorder import Trace
from .entries import entries, strip_height, windows
from .lanes import lanes, lanes_height
from .lanes import shown as shown_lanes
from .logs import logs, logs_height
from .logs import shown as shown_logs
from .replicas import replicas, replicas_height
from .style import (
    INK,
    LARGE,
    LEFT,
    NORMAL,
    RIGHT,
    SMALL,
    SOFT,
    WIDTH,
    Picture,
    fitted,
    styled,
    text_width,
    wrapped,
)
from .tasks_by_node import arranged, tasks_by_node, tasks_height
from .time_axis import end_of, said
from .topology import HEIGHT as TOPOLOGY_HEIGHT
from .topology import topology

#: In inches: the space above each panel for its header, the space below the last panel, and the page margin.
HEAD, FOOT, EDGE = 0.36, 0.42, 0.12
MAX_REASONS = 3
STATE_COLOURS = {"PASS": "#006B4E", "FAIL": "#A84900", "UNKNOWN": "#7A5400"}  # dark enough to read on white


class Run(Protocol):
    """The part of `swarmsim.Result` that the figure needs."""

    scenario: Any
    seed: int
    trace: Trace
    ended_at: Micros

    @property
    def history(self) -> History: ...

    @property
    def state(self) -> str: ...

    @property
    def verdicts(self) -> Sequence[Any]: ...

    @property
    def digest(self) -> str: ...


class Heading(NamedTuple):
    """The text above the panels."""

    question: str = ""
    facts: tuple[str, ...] = ()
    #: PASS, FAIL, UNKNOWN or "". The fact that equals it is highlighted.
    state: str = ""
    #: One line for each check that did not pass.
    reasons: tuple[str, ...] = ()


class Panel(NamedTuple):
    draw: Callable[..., Axes]
    height: float


def save_run_figure(result: Run, path: str | PathLike[str] | None = None) -> Picture:
    """Draw the run, and save it if a path is given (.svg, .png or .pdf). The same run gives the same bytes."""
    figure = run_figure(result.history, heading(result), end=result.ended_at / 1e6)
    if path is not None:
        figure.savefig(path)
    return figure


def heading(result: Run) -> Heading:
    """Return a heading with the scenario's question, the facts that identify the run, and its failed checks."""
    name, question = result.scenario.name, result.scenario.question
    verdicts = list(result.verdicts)
    failed = [v for v in verdicts if str(v.state) != "PASS"]
    passed = f"{len(verdicts) - len(failed)} of {len(verdicts)} checks passed"
    facts = (name, f"seed {result.seed}", result.state, passed, f"digest {result.digest[:12]}")
    question = question[:1].upper() + question[1:]
    return Heading(question or name, facts, result.state, tuple(f"{v.state} {v.name}: {v.seen}" for v in failed))


@styled
def run_figure(trace: Trace | History, heading: Heading | None = None, end: float | None = None) -> Picture:
    """Plot the whole run on one time axis: faults, managers, services and nodes, or the logs of a Raft-only cluster."""
    history = read(trace)
    heading = heading or Heading(facts=(f"digest {history.trace.digest()[:12]}",))
    until = end_of(history, end)
    panels = _panels(history, until)
    top = _heading_height(heading)
    partitioned = any(blocks for _, _, blocks in history.reachability.blocks.spans(0, until))
    total = top + sum(HEAD + p.height for p in panels) + FOOT + (HEAD + TOPOLOGY_HEIGHT if partitioned else 0)
    figure = Picture(figsize=(WIDTH, total), dpi=100)
    figure.said = _in_words(heading, until)
    _draw_heading(figure, heading, total)
    y = total - top
    for i, panel in enumerate(panels):
        y -= HEAD + panel.height
        axes = figure.add_axes((LEFT / WIDTH, y / total, 1 - (LEFT + RIGHT) / WIDTH, panel.height / total))
        panel.draw(history, axes, until / 1e6, labels=i == len(panels) - 1)
    if partitioned:
        box = (LEFT / WIDTH, 0, 1 - (LEFT + RIGHT) / WIDTH, TOPOLOGY_HEIGHT / total)
        topology(history, figure.add_axes(box), until / 1e6)
    return figure


def _panels(history: History, until: Micros) -> list[Panel]:
    spans = windows(history, until)
    faults = Panel(entries, strip_height(spans, until, WIDTH - LEFT - RIGHT))
    managers = Panel(lanes, lanes_height(len(shown_lanes(history))))
    upper = [faults, managers] if spans else [managers]
    if history.only_raft:
        return [*upper, Panel(logs, logs_height(shown_logs(history, until)))]
    return [
        *upper,
        Panel(replicas, replicas_height(len(history.services.by_name))),
        Panel(tasks_by_node, tasks_height(len(arranged(history)))),
    ]


# ---- the heading ------------------------------------------------------------------------------------------


def _heading_height(heading: Heading) -> float:
    lines = len(_question(heading)) * 0.23 + (0.19 if heading.facts else 0) + len(_reasons(heading)) * 0.16
    return EDGE + lines


def _question(heading: Heading) -> list[str]:
    return wrapped(heading.question, WIDTH - 2 * EDGE, 2, LARGE, "bold")


def _reasons(heading: Heading) -> list[str]:
    shown = list(heading.reasons[:MAX_REASONS])
    if len(heading.reasons) > MAX_REASONS:
        shown[-1] = f"and {len(heading.reasons) - MAX_REASONS + 1} more that did not pass"
    return [fitted(" ".join(reason.split()), WIDTH - 2 * EDGE, SMALL + 0.5) for reason in shown]


def _draw_heading(figure: Picture, heading: Heading, total: float) -> None:
    y = total - EDGE
    for line in _question(heading):
        figure.text(EDGE / WIDTH, y / total, line, size=LARGE, weight="bold", va="top")
        y -= 0.23
    x = EDGE
    for fact in heading.facts:
        is_state = fact == heading.state
        weight, color = ("bold", STATE_COLOURS.get(fact, INK)) if is_state else ("normal", SOFT)
        text = fitted(fact, WIDTH / 2, NORMAL, weight)
        figure.text(x / WIDTH, y / total, text, size=NORMAL, weight=weight, color=color, va="top")
        x += text_width(text, NORMAL, weight) + 0.2
    y -= 0.19 if heading.facts else 0
    for reason in _reasons(heading):
        figure.text(EDGE / WIDTH, y / total, reason, size=SMALL + 0.5, color=INK, va="top")
        y -= 0.16


def _in_words(heading: Heading, until: Micros) -> str:
    facts = ", ".join([*heading.facts, said(until)])
    return f"{heading.question or 'A run of swarmsim'} ({facts})"
