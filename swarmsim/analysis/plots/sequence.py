"""Draws a sequence diagram on a 16:9 slide: a vertical line for each party, and a row for each message or note.

Time runs downwards, in order but not to scale. A message starts in its row, and ends between the two rows between which
it arrived. One that was lost, or that reached a node which was off, ends in a cross. A line's color is its node's role.
"""

from bisect import bisect_left
from itertools import pairwise
from math import atan2, degrees

from matplotlib.axes import Axes
from matplotlib.patches import Rectangle

from swarmsim.api.values import format_duration
from swarmsim.text import format_timestamp, printable
from . import style
from .sequence_rows import Arrow, Diagram, Note, Phase, stack
from .style import INK, SOFT, Picture, styled, text_width, truncate, wrap_text

#: The slide, in inches, which are also the coordinates of the axes. y grows downwards.
WIDTH, HEIGHT, MARGIN = 40 / 3, 7.5, 0.25
NAMES, TOP, BOTTOM = 0.72, 0.92, 6.95  # the names of the lines, and the edges of the rows
TITLE_SIZE, LABEL_SIZE, CAPTION_SIZE = 19.0, 17.0, 11.5  # in points; labels shrink with the height of a row
MIN_SIZE, SLANTED_SIZE = 9.0, 14.0  # among slanted arrows, a larger label would hide too many
CLEARANCE = 0.2  # between a label and the lines beside it, which leaves room for an arrowhead
FILLS = {"plain": "white", "good": "#B8E6D5", "doubt": "#FAE3A8", "bad": "#F6C6A6", "off": style.OFF}
FILLS["violation"] = "#B00020"
COLORS = {"plain": style.BLUE, "good": "#007A59", "bad": "#B84A00", "off": SOFT}  # of arrows, dark enough for a label
BANDS = {"leader": "#6CCBA9", "candidate": "#F5C95B", "follower": "#D5DFEA", "": "#D5DFEA"}  # any other is paler
BAND_WIDTH, MIN_GAP = 0.13, 1.15
Point = tuple[float, float]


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
        self.top = TOP + (0.2 if any(phases[0].role for phases in diagram.phases.values()) else 0)
        rows, ends, height = stack(diagram.rows)
        self.step = min(0.5, (BOTTOM - self.top) / height)
        largest = min(SLANTED_SIZE, 80 / len(diagram.lines)) if diagram.phases else LABEL_SIZE
        self.size = min(largest, self.step * 72 * 0.72)
        self.ys = [self.top + row * self.step for row in rows]
        self.end_ys = {order: self.top + end * self.step for order, end in ends.items()}
        self.bottom = self.top + height * self.step
        self.times = [format_timestamp(row.time, " s") for row in diagram.rows]
        self.left = MARGIN + text_width(self.times[-1], self.size) + 0.15
        before, after = self._margins()
        self.gap = (WIDTH - MARGIN - self.left - before - after) / len(diagram.lines)
        self.x = {name: self.left + before + (i + 0.5) * self.gap for i, name in enumerate(diagram.lines)}
        self.strokes: list[tuple[Point, Point]] = []

    def _margins(self) -> tuple[float, float]:
        """Return the extra room beside the outer lines, where the labels of their messages hide no arrow."""
        lines = self.diagram.lines
        slanted = [row for row in self.diagram.rows if isinstance(row, Arrow) and row.ends is not None]
        before, after = (
            max([0, *(text_width(arrow.label, self.size) - MIN_GAP / 2 for arrow in slanted if arrow.source == name)])
            for name in (lines[0], lines[-1])
        )
        spare = max(0, WIDTH - MARGIN - self.left - MIN_GAP * len(lines))
        share = min(1, spare / (before + after or 1))
        return before * share, after * share

    def draw(self) -> None:
        rows = list(zip(self.diagram.rows, self.ys, strict=True))
        for name in self.diagram.lines:
            self._line(name)
        self._legend()
        for row, y in rows:
            if isinstance(row, Arrow):
                for target in row.targets:
                    self._arrow(row, target, y + row.drop * self.step)
        for i, (row, y) in enumerate(rows):
            if i == 0 or self.times[i] != self.times[i - 1]:
                self.axes.text(self.left - 0.15, y, self.times[i], size=self.size, color=SOFT, ha="right", va="center")
            if isinstance(row, Note):
                color = "white" if row.tone == "violation" else INK
                self._label(row.label, self.x[row.line], y, WIDTH / 2, color, FILLS[row.tone])
            else:
                x, room = self._place_on(row) if row.ends is None else self._place_beside(row, y)
                self._label(row.label, x, y, room, INK if row.ends is None else COLORS[row.tone])

    def _line(self, name: str) -> None:
        """Draw a line below its name, and below its node's role and term at the start."""
        widest = max(text_width(line, 1, "bold") for line in self.diagram.lines)
        x, size = self.x[name], min(LABEL_SIZE, max(MIN_SIZE, (self.gap - 0.1) / widest))
        shown = style.truncate_start(name, self.gap * 0.8, size) if size == MIN_SIZE else name
        self.axes.text(x, NAMES, shown, size=size, weight="bold", ha="center", va="center")
        if not (phases := self.diagram.phases.get(name)):
            self.axes.plot([x, x], [self.top, self.bottom], color="#999999", linewidth=1.5)
            return
        size = min(
            12, (self.gap - 0.1) / max(text_width(_state(some[0]), 1) or 1 for some in self.diagram.phases.values())
        )
        if state := _state(phases[0]):
            self.axes.text(x, NAMES + 0.25, state, size=size, color=SOFT, ha="center", va="center")
        edges = [self.top, *(self._y_of(name, phase) for phase in phases[1:]), self.bottom]
        for phase, (start, end) in zip(phases, pairwise(edges), strict=True):
            self._band(x, start, end, phase.role, phase.is_cut_off)

    def _y_of(self, name: str, phase: Phase) -> float:
        """Return the place at which a phase begins: at its note, or else before the rows of its time."""
        rows = self.diagram.rows
        notes = [i for i, r in enumerate(rows) if isinstance(r, Note) and (r.line, r.time) == (name, phase.time)]
        if notes:
            return self.ys[min(notes, key=lambda i: rows[i].tone == "plain")]
        following = bisect_left(rows, phase.time, key=lambda row: row.time)
        return self.ys[following] - self.step / 2 if following < len(rows) else self.bottom

    def _band(self, x: float, start: float, end: float, role: str, is_cut_off: bool) -> None:
        if role == "off":
            self.axes.plot([x, x], [start, end], color="#999999", linewidth=1.5, linestyle=":")
            return
        corner, fill = (x - BAND_WIDTH / 2, start), BANDS.get(role, "#F2F2F2")
        stripes: style.Props = {"hatch": "////", "edgecolor": COLORS["bad"]} if is_cut_off else {}
        self.axes.add_artist(Rectangle(corner, BAND_WIDTH, end - start, facecolor=fill, linewidth=0, **stripes))

    def _legend(self) -> None:
        """Explain the kinds of line that occur, to the right of the title."""
        phases = [phase for some in self.diagram.phases.values() for phase in some]
        names = {phase.role for phase in phases} | {"cut off" for phase in phases if phase.is_cut_off}
        x = WIDTH - MARGIN
        for name in ("cut off", "off", "follower", "candidate", "leader"):
            if name in names:
                x -= text_width(name, CAPTION_SIZE)
                self.axes.text(x, 0.3, name, size=CAPTION_SIZE, color=SOFT, va="center")
                self._band(x - 0.14, 0.17, 0.43, name, name == "cut off")
                x -= 0.45

    def _arrow(self, arrow: Arrow, target: str, y: float) -> None:
        x, end_x, end_y, color = self.x[arrow.source], self.x[target], y, COLORS[arrow.tone]
        side = 1 if end_x > x else -1
        end = arrow.ends.get(target) if arrow.ends else None
        is_on_its_way = arrow.ends is not None and end is None
        if is_on_its_way:
            end_x, end_y = end_x - side * self.gap * 0.4, self.bottom
        elif end:
            end_x, end_y = end_x - side * (0.3 if target in arrow.lost else 0.13), self.end_ys[end.order]
        elif target not in arrow.lost:
            end_x -= side * 0.07
        self.strokes.append(((x, y), (end_x, end_y)))
        dashes, width = "--" if arrow.dashed else "-", 1.8 if arrow.ends is None or arrow.tone == "good" else 1.1
        self.axes.plot(
            [x, end_x], [y, end_y], color=color, linewidth=width, linestyle=dashes, marker="o", markevery=[0]
        )
        if target in arrow.lost:
            self.axes.plot(end_x, end_y, "x", color=style.VERMILLION, markersize=9, markeredgewidth=2.5, zorder=4)
        elif not is_on_its_way:
            head = (3, 0, degrees(atan2(y - end_y, end_x - x)) - 90)
            self.axes.plot(end_x, end_y, marker=head, color=color, markersize=10, zorder=4)

    def _place_beside(self, arrow: Arrow, y: float) -> tuple[float, float]:
        """Return the middle and the width of a label beside its message's start, on the side where it hides less."""
        source, needed = self.x[arrow.source], text_width(arrow.label, self.size) + 0.01
        choices = []
        for side, room in ((1, WIDTH - 0.1 - source), (-1, source - self.left)):
            width = min(needed, room - 0.15)
            x = source + side * (0.15 + width / 2)
            hidden = sum(_length_within(stroke, x, y, width, self.size / 72) for stroke in self.strokes)
            hidden += 0.8 * all((self.x[name] - source) * side > 0 for name in arrow.targets)  # it crowds its own
            is_cut = width * self.size < needed * MIN_SIZE
            choices.append((is_cut, hidden + 5 * (1 - width / needed), x, width))
        return min(choices)[2:]

    def _place_on(self, arrow: Arrow) -> tuple[float, float]:
        """Return the middle and the width of the best space for a level arrow's label. It hides no mark."""
        label, source = arrow.label, self.x[arrow.source]
        marks = sorted([source, *(self.x[name] for name in arrow.targets)])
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

    def _label(self, text: str, x: float, y: float, room: float, color: str, fill: str = "") -> None:
        """Write a text that is at most `room` inches wide. It first gets smaller, and then shorter."""
        text = printable(text)
        size = min(self.size, max(MIN_SIZE, 0.999 * room / (text_width(text, 1) or 1)))
        text = truncate(text, room, size)
        half = text_width(text, size) / 2
        x = min(max(x, self.left + half), WIDTH - 0.1 - half)
        box = {"boxstyle": "round,pad=0.15", "facecolor": fill, "edgecolor": INK, "linewidth": 0.8}
        if not fill:
            box = {"boxstyle": "square,pad=0.05", "facecolor": "white", "edgecolor": "none"}
        self.axes.text(x, y, text, size=size, color=color, ha="center", va="center", bbox=box)


def _state(phase: Phase) -> str:
    return f"{phase.role}, term {phase.term}" if phase.role and phase.role in BANDS else phase.role


def _length_within(stroke: tuple[Point, Point], x: float, y: float, width: float, height: float) -> float:
    """Return how much of the width of a box, whose middle is at `x` and `y`, a falling stroke passes through."""
    (x0, y0), (x1, y1) = stroke
    shares = (min(1, max(0, (edge - y0) / (y1 - y0))) for edge in (y - height / 2, y + height / 2))
    left, right = sorted(x0 + share * (x1 - x0) for share in shares)
    return max(0, min(right, x + width / 2) - max(left, x - width / 2))
