"""Draws the rows of `checks.rows` as inline SVG whose coordinates are percentages, as `uptime` does."""

from collections.abc import Sequence
from html import escape

from swarmsim.api.values import Micros
from swarmsim.text import format_length
from ..checks.rows import VerdictRow
from ..checks.story import Story, find_story
from ..history import History
from .markup import with_code

LEGEND = "Shaded: judged. Line: the condition holds. Box: it does not hold. ▼ deadline, ✕ failed, ? undecided."


def rows_html(history: History, rows: Sequence[VerdictRow]) -> str:
    if not rows:
        return ""
    story = find_story(history, rows, max(1, history.end))
    ending = format_length(story.end)
    if story.cut < story.end:
        ending = f"no change from {format_length(story.cut)} until {ending}"
    axis = f'<p class="axis hint"><span>0 s</span><span>{ending}</span></p><p class="hint">{LEGEND}</p>'
    return f'<div id="rows">{"".join(_row(row, story) for row in rows)}{axis}</div>'


def _row(row: VerdictRow, story: Story) -> str:
    def box(kind: str, since: Micros, until: Micros) -> str:
        left = min(story.share(since), 0.997)
        return f'<rect class="{kind}" x="{left:.2%}" width="{max(story.share(until) - left, 0.003):.2%}"/>'

    def text(kind: str, at: Micros, content: str) -> str:
        return f'<text class="{kind}" x="{story.share(at):.2%}" y="50%">{escape(content)}</text>'

    judged = [period for period in row.judged if period.since <= story.end]
    shapes = [box("judged", *period) for period in judged]
    shapes += [box("holds", *period) for period in judged if period.length and row.has_condition]
    for gap in reversed(row.gaps):
        title = f"<title>{escape(gap.label)}</title>"
        shapes.append(f"<g>{title}{box('failed' if gap.is_failure else 'gap', gap.since, gap.until)}</g>")
    for gap in [gap for gap in row.gaps if gap.is_failure][:1]:
        shapes.append(text("left" if story.share(gap.since) > 0.6 else "right", gap.since, f"\u2003{gap.label}\u2003"))
    shapes += [text("limit", at, "▼") for at in row.deadlines if at <= story.end]
    shapes += [] if row.ended_at is None else [text("ending", row.ended_at, "✕" if row.state == "FAIL" else "?")]
    shapes += [box("break", story.cut, story.cut)] if story.cut < story.end else []
    picture = f'<svg aria-hidden="true">{"".join(shapes)}</svg>' if row.state else ""
    return f'<p class="{escape(row.state)}"><b>{escape(row.state)}</b> {with_code(row.name)}</p>{picture}'
