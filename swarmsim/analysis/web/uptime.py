"""Builds the status page with which the report of a long run opens: a strip for each entry point and service.

A strip is an inline SVG whose coordinates are percentages, so it fits any width and needs no script and no inline
style. Each time down is a mark that links to its start.
"""

import re
from collections.abc import Sequence
from html import escape

from swarmsim.api.grouping import group_by, group_pairs
from swarmsim.api.values import UNITS, Micros
from swarmsim.text import format_day, format_rough
from ..checks.uptime_summary import (
    assumptions,
    describe_cause,
    describe_outage,
    describe_uptime,
    name_of,
    notes,
    worst_outages,
)
from ..history import History
from ..history.down_causes import causes_in, main_cause
from ..history.long_runs import entry_points_by_downtime, mark_height, measured_uptime, services_by_downtime
from ..history.step_function import Period
from ..history.uptime import LEADER, Subject
from ..report.uptimes import worst_outage_texts
from .markup import lines_html, with_units

#: The maximum number of marks in a strip.
MAX_MARKS = 150
LEGEND = "Each mark is a time down, and its height shows its length. Click a mark to see the cluster at that time."


def uptime_html(history: History, assumed: Sequence[str] = ()) -> str:
    """Return the strips and the notes. The note on lost data precedes the strips, which may fill the screen."""
    sentences = [with_units(text) for text in notes(history)]
    has_lost_data = any(history.application.starts_without_data.values())
    body = f'<p class="bad">{sentences.pop(0)}</p>' if has_lost_data else ""
    if entry_points := entry_points_by_downtime(history):
        body += _group(history, "Entry points", entry_points)
    body += "".join(f"<p>{text}</p>" for text in sentences)
    worst = group_by(worst_outages(history), lambda outage: describe_outage(history, outage))
    texts = [*worst_outage_texts(worst), "Assumptions:", *(f"  {text}" for text in assumptions(history))]
    body += lines_html([*(re.sub("^  ", "• ", text) for text in texts), *assumed])
    body += _group(history, "Services and leader", [*services_by_downtime(history), LEADER])
    return f'<section id="uptime" class="card outcome" aria-label="Uptime">{body}</section>'


def _group(history: History, title: str, subjects: Sequence[Subject]) -> str:
    strips = "".join(_strip(history, subject) for subject in subjects)
    times = "".join(f"<span>{format_day(at)}</span>" for at in (0, history.end // 2, history.end))
    return f'<header><h2>{title}</h2><p class="hint">{LEGEND}</p></header>{strips}<p class="axis hint">{times}</p>'


def _strip(history: History, subject: Subject) -> str:
    label = f"<b>{escape(name_of(subject))}</b> {with_units(describe_uptime(history, subject))}"
    uptime = measured_uptime(history, subject)
    if uptime is None:
        return f"<p>{label}</p>"
    shown = _select_marks(uptime.down_periods, history.end)
    if hidden := len(uptime.down_periods) - len(shown):
        label += f" · {hidden} shorter not drawn"
    shapes = f'<rect class="up" {_extent(uptime.period, history.end)} height="100%"/>'
    for length, text in ((UNITS["m"], "1 min"), (UNITS["h"], "1 h")):
        y = f"{1 - mark_height(length):.0%}"
        shapes += f'<line x2="100%" y1="{y}" y2="{y}"/><text x="-5" y="{y}" aria-hidden="true">{text}</text>'
    shapes += "".join(_mark(history, subject, period) for period in shown)
    return f'<div class="strip"><p>{label}</p><svg>{shapes}</svg></div>'


def _select_marks(periods: Sequence[Period], end: Micros) -> list[Period]:
    """Return the periods to draw, longest first, so that no mark hides a lower one.

    If there are too many, each of `MAX_MARKS` equal parts of the run keeps the longest period that begins in it.
    """
    periods = sorted(periods, key=lambda period: -period.length)
    if len(periods) <= MAX_MARKS:
        return periods
    return [part[0] for part in group_pairs((period.since * MAX_MARKS // end, period) for period in periods).values()]


def _mark(history: History, subject: Subject, period: Period) -> str:
    cause = main_cause(causes_in(history, subject, [period]))
    title = f"{name_of(subject)} down for {format_rough(period.length)} on {format_day(period.since)}"
    if cause.text:
        title += f" · {describe_cause(cause.text, cause.nodes)}"
    link = f"#t={period.since / 1e6:.6f}&amp;until={period.until / 1e6:.6f}&amp;view=cluster"
    height = mark_height(period.length)
    shape = f'<rect {_extent(period, history.end)} y="{1 - height:.0%}" height="{height:.0%}"/>'
    return f'<a href="{link}"><title>{escape(title)}</title>{shape}</a>'


def _extent(period: Period, end: Micros) -> str:
    """Return the position and width of a rectangle. A short period is widened, so that it can be clicked."""
    return f'x="{period.since / end:.2%}" width="{max(period.length / end, 0.003):.2%}"'
