"""Draws a sequence diagram on a 16:9 slide: a vertical line for each party, and evenly spaced rows.

Each row has its time. A message that was lost, or that reached a node which was off, ends in a cross. If the period
does not fit on one slide, the report prints the option for the next page.
"""

from __future__ import annotations

from itertools import pairwise

from matplotlib.axes import Axes

from swarmsim.api.values import format_duration
from swarmsim.text import format_timestamp, printable
from . import style
from .sequence_rows import Arrow, Diagram, Note
from .style import INK, SOFT, Picture, styled, text_width, truncate, wrap_text

#: The slide, in inches, which are also the coordinates of the axes. y grows downwards.
WIDTH, HEIGHT, MARGIN = 40 / 3, 7.5, 0.25
NAMES, TOP, BOTTOM = 0.72, 0.92, 6.95  # the names of the lines, and the edges of the rows
TITLE_SIZE, LABEL_SIZE, CAPTION_SIZE = 19.0, 17.0, 11.5  # in points; labels shrink with the height of a row
MIN_SIZE = 9.0
CLEARANCE = 0.2  # between a label and the lines beside it, which leaves room for an arrowhead
FILLS = {"plain": "white", "good": "#B8E6D5", "doubt": "#FAE3A8", "bad": "#F6C6A6", "off": style.OFF, "on": "white"}


@styled
def draw(diagram: Diagram) -> Picture:
    """Return the figure of a diagram."""
    figure = Picture(figsize=(WIDTH, HEIGHT), dpi=144)
    figure.alt_text = f"{diagram.title}. {diagram.caption}"
    axes = figure.add_axes((0, 0, 1, 1), xlim=(0, WIDTH), ylim=(HEIGHT, 0))
    axes.set_axis_off()
    room = WIDTH - 2 * MARGIN
    axes.text(
        MARGIN, 0.3, truncate(diagram.title, room, TITLE_SIZE, "bold"), size=TITLE_SIZE, weight="bold", va="center"
    )
    if not diagram.rows:
        text = "\n".join(wrap_text(diagram.caption, room, 6, LABEL_SIZE))
        axes.text(WIDTH / 2, HEIGHT / 2, text, size=LABEL_SIZE, ha="center", va="center")
        return figure
    more = "" if diagram.next_start is None else f" Continues at {format_duration(diagram.next_start)}."
    size = max(MIN_SIZE, min(CAPTION_SIZE, 1.8 * room / (text_width(diagram.caption + more, 1) or 1)))
    caption = "\n".join(wrap_text(diagram.caption + more, room, 3, size))
    axes.text(MARGIN, BOTTOM + 0.08, caption, size=size, color=SOFT, va="top")
    _Page(axes, diagram).draw()
    return figure


class _Page:
    """The positions of a diagram's lines and rows."""

    def __init__(self, axes: Axes, diagram: Diagram) -> None:
        self.axes, self.diagram = axes, diagram
        self.step = min(0.55, (BOTTOM - TOP) / len(diagram.rows))
        self.size = min(LABEL_SIZE, self.step * 72 * 0.72)
        self.times = [format_timestamp(row.time, " s") for row in diagram.rows]
        self.left = MARGIN + text_width(self.times[-1], self.size) + 0.15
        self.gap = (WIDTH - MARGIN - self.left) / len(diagram.lines)
        self.x = {name: self.left + (i + 0.5) * self.gap for i, name in enumerate(diagram.lines)}

    def draw(self) -> None:
        for name in self.diagram.lines:
            self._line(name)
        for i, row in enumerate(self.diagram.rows):
            y = TOP + (i + 0.5) * self.step
            repeated = i > 0 and self.times[i] == self.times[i - 1]
            if not repeated:
                self.axes.text(self.left - 0.15, y, self.times[i], size=self.size, color=SOFT, ha="right", va="center")
            if isinstance(row, Arrow):
                self._arrow(row, y)
            else:
                self._label(row.label, self.x[row.line], y, WIDTH / 2, FILLS[row.tone], INK)

    def _line(self, name: str) -> None:
        """Draw a line below its name. It is dotted while its node is off."""
        widest = max(text_width(line, 1, "bold") for line in self.diagram.lines)
        x, size = self.x[name], min(LABEL_SIZE, max(MIN_SIZE, (self.gap - 0.1) / widest))
        shown = style.truncate_start(name, self.gap * 0.8, size) if size == MIN_SIZE else name
        self.axes.text(x, NAMES, shown, size=size, weight="bold", ha="center", va="center")
        changes = [(TOP, name in self.diagram.off)]
        for i, row in enumerate(self.diagram.rows):
            if isinstance(row, Note) and row.line == name and row.tone in ("off", "on"):
                changes.append((TOP + (i + 0.5) * self.step, row.tone == "off"))
        ends = [y for y, _ in changes[1:]] + [TOP + len(self.diagram.rows) * self.step]
        for (start, off), end in zip(changes, ends, strict=True):
            self.axes.plot([x, x], [start, end], color="#999999", linewidth=1.5, linestyle=":" if off else "-")

    def _arrow(self, arrow: Arrow, y: float) -> None:
        source, xs = self.x[arrow.source], [self.x[name] for name in arrow.targets]
        span = [min(source, *xs), max(source, *xs)]
        self.axes.plot(span, [y, y], color=style.BLUE, linewidth=1.8, linestyle="--" if arrow.dashed else "-")
        self.axes.plot(source, y, "o", color=style.BLUE, markersize=7)
        for name, x in zip(arrow.targets, xs, strict=True):
            if name in arrow.lost:
                self.axes.plot(x, y, "x", color=style.VERMILLION, markersize=11, markeredgewidth=3)
            else:
                marker, back = (">", -0.07) if x > source else ("<", 0.07)
                self.axes.plot(x + back, y, marker, color=style.BLUE, markersize=10)
        x, room = self._place_label(arrow.label, source, sorted([source, *xs]))
        self._label(arrow.label, x, y, room, "white", "none")

    def _place_label(self, label: str, source: float, marks: list[float]) -> tuple[float, float]:
        """Return the middle and the width of the best space for an arrow's label. It hides no mark of the arrow."""
        needed = text_width(label, self.size) + 2 * CLEARANCE
        parts = sorted(pairwise(marks), key=lambda part: min(abs(x - source) for x in part))
        first_gaps = [(a, a + self.gap) if a >= source else (b - self.gap, b) for a, b in parts]
        beside = [
            (marks[-1], min(marks[-1] + needed, WIDTH)),
            (max(marks[0] - needed, self.left - CLEARANCE), marks[0]),
        ]
        on_arrow = [*first_gaps, *parts]
        spaces = [*on_arrow, *beside]
        # A slightly smaller label on its arrow is clearer than one beside it, between two other lines.
        choices = ((on_arrow, 0.99), (on_arrow, 0.8), (beside, 0.99), (beside, 0.8))
        fitting = [(a, b) for some, share in choices for a, b in some if b - a >= share * needed]
        left, right = fitting[0] if fitting else max(spaces, key=lambda space: space[1] - space[0])
        return (left + right) / 2, right - left - 2 * CLEARANCE

    def _label(self, text: str, x: float, y: float, room: float, fill: str, edge: str) -> None:
        """Write a text that is at most `room` inches wide. It first gets smaller, and then shorter."""
        text = printable(text)
        size = min(self.size, max(MIN_SIZE, 0.999 * room / (text_width(text, 1) or 1)))
        text = truncate(text, room, size)
        half = text_width(text, size) / 2
        x = min(max(x, self.left + half), WIDTH - 0.1 - half)
        box = {"boxstyle": "round,pad=0.15", "facecolor": fill, "edgecolor": edge, "linewidth": 0.8}
        self.axes.text(x, y, text, size=size, ha="center", va="center", bbox=box)
