"""Draws a row for each expectation: what was judged, when its condition held in that time, and where it failed.

Unlike the other panels, this one goes on after a break of the time axis, where the rest of the run is compressed.
"""

from collections.abc import Sequence

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection

from swarmsim.api.values import Micros
from ..checks.rows import VerdictRow
from ..checks.story import Story
from ..history.step_function import Period, merge_periods, subtract_periods
from . import style
from .style import AXIS_WIDTH, GREEN, INK, ORANGE, SMALL, VERMILLION, YELLOW, LegendKey

STATE_COLORS = {"PASS": "#006B4E", "FAIL": "#A84900", "UNKNOWN": "#7A5400"}  # dark enough to read on white
#: In inches: the heights of a line of text and of a bar.
LINE, BAR = 0.15, 0.25
#: With more rows, each has only one line of text.
MAX_ROWS_IN_FULL = 8
MAX_LABELS = 4  # in a row
Span = tuple[float, float]  # a left and a right edge, in inches
JUDGED = LegendKey("judged", "#DCE6F2", "#8296B0")
HOLDS = LegendKey("holds", GREEN, "none", height=0.4)
GAP = LegendKey("does not hold", "#FBE9BF", ORANGE, hatch="////")
FAILURE = LegendKey("fails", "white", VERMILLION, hatch="xxxxx")
EVENT = LegendKey("counted event", INK)
DEADLINE = LegendKey("deadline", INK, marker="v")
MOMENT = LegendKey("judged moment", JUDGED.color, marker="D")
ENDINGS = {"FAIL": LegendKey("failed", VERMILLION, marker="X"), "UNKNOWN": LegendKey("undecided", YELLOW, marker="o")}


def _text_lines(row: VerdictRow, count: int) -> list[str]:
    return style.wrap_text(style.drawable(row.result or row.name), AXIS_WIDTH, 3 if count <= MAX_ROWS_IN_FULL else 1)


def verdicts_height(rows: Sequence[VerdictRow]) -> float:
    return sum(LINE * len(_text_lines(row, len(rows))) + (BAR + 0.05 if row.state else 0) for row in rows)


def draw_verdicts(axes: Axes, rows: Sequence[VerdictRow], story: Story) -> None:
    """Draw the rows. The coordinates of the axes are inches from their top left corner."""
    axes.set(xlim=(0, style.width_of(axes)), ylim=(verdicts_height(rows), 0))
    axes.set_axis_off()
    used: set[LegendKey] = set()
    y = 0.0
    for row in rows:
        color = STATE_COLORS.get("UNKNOWN" if row.has_caveat else row.state, INK)
        axes.text(-0.08, y + LINE / 2, row.state, weight="bold", color=color, ha="right", va="center")
        for line in _text_lines(row, len(rows)):
            axes.text(0, y + LINE / 2, line, va="center")
            y += LINE
        if row.state:
            used |= _draw_bar(axes, row, story, y + BAR / 2)
            y += BAR + 0.05
    keys = (JUDGED, MOMENT, HOLDS, GAP, EVENT, FAILURE, DEADLINE, *ENDINGS.values())
    title = "Expectations" if any(row.subject for row in rows) else "Checks"
    style.draw_header(axes, title, [key for key in keys if key in used])


def _draw_bar(axes: Axes, row: VerdictRow, story: Story, y: float) -> set[LegendKey]:
    """Draw the bar of one row around `y`, and return the keys that it uses."""

    def x(at: Micros) -> float:
        return AXIS_WIDTH * story.share(at)

    gaps = [gap for gap in row.gaps if gap.since <= story.end]
    judged = [period for period in row.judged if period.since <= story.end]
    lasting = [period for period in judged if period.length]
    held = subtract_periods(merge_periods(lasting), merge_periods(Period(gap.since, gap.until) for gap in gaps))
    used = set()
    for key, height, periods in (
        (JUDGED, 0.21, lasting),
        (HOLDS, 0.045, list(held) if row.has_condition else []),
        (
            GAP if row.has_condition else EVENT,
            0.14,
            [Period(gap.since, gap.until) for gap in gaps if not gap.is_failure],
        ),
        (FAILURE, 0.14, [Period(gap.since, gap.until) for gap in gaps if gap.is_failure]),
    ):
        sides = [(x(since), max(x(until), x(since) + 0.02)) for since, until in periods]
        top, bottom = y - height / 2, y + height / 2
        if boxes := [[(left, top), (right, top), (right, bottom), (left, bottom)] for left, right in sides]:
            shapes = PolyCollection(boxes, clip_on=False, label=key.label, **style.patch_props(key, 0.6))
            axes.add_collection(shapes, autolim=False)
            used.add(key)
    marks = {MOMENT: [period.since for period in judged if not period.length], DEADLINE: list(row.deadlines)}
    if row.ended_at is not None:
        marks[ENDINGS[row.state]] = [row.ended_at]
    taken = []
    for key, times in marks.items():
        if xs := [x(at) for at in times if at <= story.end]:
            height = y - 0.08 if key is DEADLINE else y
            props = style.marker_props(key)
            props |= {"markersize": 6.5, "clip_on": False, "zorder": 5, "label": key.label}
            axes.plot(xs, [height] * len(xs), linestyle="", **props)
            taken += [(place - 0.06, place + 0.06) for place in xs]
            used.add(key)
    if story.cut < story.end:
        cut = x(story.cut) + 0.05
        axes.plot([cut - 0.03, cut + 0.03], [y + 0.11, y - 0.11], color="white", linewidth=3, zorder=3)
    taken += [(x(gap.since) - 0.09, x(gap.until) + 0.09) for gap in gaps if gap.since == gap.until]
    for gap in gaps[:MAX_LABELS]:
        if gap.label and gap.is_failure:
            taken += _draw_label(axes, gap.label, (x(gap.since), x(gap.until)), y, taken)
    return used


def _draw_label(axes: Axes, label: str, gap: Span, y: float, taken: list[Span]) -> list[Span]:
    """Write a label inside its gap, or beside a moment, where it covers nothing else. Return the place that it took."""
    text = style.truncate(label, 3.0, SMALL + 0.5)
    (left, right), width = gap, style.text_width(text, SMALL + 0.5) + 0.04
    inside = [(left + right - width) / 2, left + 0.1, right - width - 0.1] if right - left > width + 0.2 else []
    for x in inside if left < right else (right + 0.1, left - width - 0.1):
        if 0 <= x <= AXIS_WIDTH - width and not any(x < b and a < x + width for a, b in taken):
            box = {"facecolor": "white", "edgecolor": "none", "pad": 1.0}
            axes.text(x + 0.02, y, text, size=SMALL + 0.5, va="center", bbox=box, zorder=4)
            return [(x - 0.04, x + width + 0.04)]
    return []
