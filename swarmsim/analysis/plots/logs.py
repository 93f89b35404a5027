"""Draws the servers' Raft logs at a few moments as rows of boxes, like Figures 6 to 8 of the Raft paper.

An index has the same column in every row and at every moment. The moments form the grid that gives the largest boxes.
The axes count in inches from their top left corner, and all other lengths are in *rows*: multiples of a row's height.
"""

from collections.abc import Sequence
from itertools import accumulate
from math import ceil
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.patches import Rectangle

from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.text import count_of
from ..history import History, TraceSource, read
from ..history.log_states import LogEntry
from ..history.reachability import Split
from . import style
from .entries import BAR_COLOR
from .log_columns import LogRow, fold, log_rows
from .moments import LogMoment, find_moments, read_moments, telling_moments
from .names import short_names
from .style import BLUE, INK, PALE, SOFT, VERMILLION, Picture, Props, text_width
from .time_axis import Time, plot_period

#: In inches: a slide, its margin, and the height of its title.
SLIDE_WIDTH, SLIDE_HEIGHT, SLIDE_MARGIN, SLIDE_TITLE = 40 / 3, 7.5, 0.35, 0.65
CUT_OFF = "cut off from a majority"
#: In inches: the panel of the usual figure.
PANEL_WIDTH, MAX_PANEL_HEIGHT = style.WIDTH - 0.3, 5.0
#: In rows: the size of a box, the line of indexes, and the gap between two moments.
BOX_WIDTH, MAX_BOX_WIDTH, BOX_HEIGHT, INDEX_HEIGHT, GAP = 0.72, 3.0, 0.84, 0.5, 0.5
#: Font sizes, in points for a row of one inch.
TERM_SIZE, NAME_SIZE, INDEX_SIZE, NOTE_SIZE = 34.0, 30.0, 23.0, 20.0
#: The terms that occur get these colors in turn. Similar hues differ in lightness, for color-blind readers.
TERM_COLORS = ("#ACDEB7", "#FEE781", "#9BCCF6", "#E9A897", "#BDA6D3", "#EDC395", "#8BF2F9", "#EAC3DB", "#C0CF5F")
MIN_VALUE_LENGTH = 8  # in characters, of a value that is cut short
#: The signs for a fold, and for each kind of entry where its name does not fit.
FOLD, KINDS = "•••", {"empty": "∅", "members": "±"}
SIGNS = {FOLD: "several entries", "∅": "empty entry", "S": "snapshot"}
SIGNS |= dict.fromkeys(("members", "±"), "a change of the members")
COMMITTED: Props = {"edgecolor": INK, "linewidth": 1.0}
CONTRADICTING: Props = {"edgecolor": VERMILLION, "linewidth": 1.8}
UNCOMMITTED: Props = {"edgecolor": SOFT, "linewidth": 0.55, "linestyle": (0, (3, 2))}


class Scale(NamedTuple):
    """The sizes that depend on the distance of the reader."""

    font: float  # of the legend, in points
    max_row: float  # in inches

    @property
    def line(self) -> float:
        """The height of a line of the legend or of a moment's title, in inches."""
        return self.font / 36


SLIDE, PANEL = Scale(14.0, 0.95), Scale(7.5, 0.38)


@style.styled
def logs(
    trace: TraceSource,
    axes: Axes | None = None,
    end: Time | None = None,
    labels: bool = True,
    *,
    ax: Axes | None = None,
    start: Time | None = None,
    at: Sequence[Time] | Time | None = None,
) -> Any:
    """Draw each server's Raft log as a row of boxes, at up to six moments.

    `at` lists seconds, or times as in a scenario, such as `["0s", "crash + 1s", "end"]`. The result is then a 16:9
    slide, unless you pass axes. Without `at`, it is a panel with up to three moments that show how the logs differed.
    """
    trace = trace.result() if hasattr(trace, "result") else trace  # a live cluster
    history, axes = read(trace), axes or ax
    since, until = plot_period(history, start, end)
    until = getattr(trace, "ended_at", history.end) if end is None else until
    if at is None:
        moments = telling_moments(history, until, since)
    else:
        scenario = getattr(trace, "scenario", None)
        moments, missing = find_moments(read_moments(at, scenario, "at"), scenario, history, until)
        if missing:
            raise SwarmsimError(f"at: {missing[0]}")
        if axes is None:
            return logs_slide(history, moments)
    if axes is None:
        drawing = LogDrawing(history, moments, style.AXIS_WIDTH, MAX_PANEL_HEIGHT, PANEL)
        axes = style.panel_axes(None, drawing.height)
    else:
        height = axes.get_position().height * style.figure_of(axes).get_figheight()
        drawing = LogDrawing(history, moments, style.width_of(axes), height, PANEL)
    drawing.draw(axes, "Logs")
    return axes


def logs_panel(history: History, end: Micros) -> LogDrawing:
    """Lay out the panel of the usual figure."""
    return LogDrawing(history, telling_moments(history, end), PANEL_WIDTH, MAX_PANEL_HEIGHT, PANEL)


@style.styled
def logs_slide(history: History, moments: Sequence[LogMoment], missing: Sequence[str] = ()) -> Picture:
    """Draw the logs on a slide. `missing` says why other moments are not on it."""
    figure = Picture(figsize=(SLIDE_WIDTH, SLIDE_HEIGHT), dpi=style.DPI)
    width, height = SLIDE_WIDTH - 2 * SLIDE_MARGIN, SLIDE_HEIGHT - 2 * SLIDE_MARGIN - SLIDE_TITLE
    drawing = LogDrawing(history, moments, width, height, SLIDE)
    title = f"The Raft logs of {count_of(len(drawing.names), 'server')}" if drawing.names else "The Raft logs"
    figure.alt_text = f"{title} at {', '.join(moment.title for moment in moments)}"
    inches = figure.dpi_scale_trans
    figure.text(SLIDE_MARGIN, SLIDE_HEIGHT - SLIDE_MARGIN, title, size=24, weight="bold", va="top", transform=inches)
    if missing:
        note = style.truncate(f"Not drawn: {'; '.join(missing)}", width, 12)
        figure.text(SLIDE_MARGIN, 0.1, note, size=12, color=VERMILLION, transform=inches)
    bottom = SLIDE_MARGIN + (height - drawing.height) / 2
    box = (SLIDE_MARGIN / SLIDE_WIDTH, bottom / SLIDE_HEIGHT, width / SLIDE_WIDTH, drawing.height / SLIDE_HEIGHT)
    drawing.draw(figure.add_axes(box))
    return figure


class LogDrawing:
    """The logs at some moments, laid out for a space in inches. `height` is the part of that space that they need."""

    def __init__(
        self, history: History, moments: Sequence[LogMoment], width: float, height: float, scale: Scale
    ) -> None:
        self.moments, self.width, self.scale = moments, width, scale
        self.pictures = log_rows(history, moments)
        self.splits = {at: history.reachability.split(at) for at, _ in moments if history.reachability.blocks.at(at)}
        self.rows = [row for rows in self.pictures for row in rows]
        short = short_names(history)
        self.names = {row.server: style.truncate_start(short[row.server], 3, NAME_SIZE) for row in self.rows}
        self.columns = fold(self.rows)
        if not self.rows:
            self.height = 2 * scale.line
            return
        terms = {row.log.entries[c[0]].term for row in self.rows for c in self.columns if c[0] in row.log.entries}
        self.colors = {term: TERM_COLORS[i % len(TERM_COLORS)] for i, term in enumerate(sorted(terms - {0}))}
        self.entries = [row.log.entries.get(c[0]) for row in self.rows for c in self.columns if len(c) == 1]
        self.name_width = max(text_width(name, NAME_SIZE, "bold") for name in self.names.values()) + 0.2
        self.spells_roles = True
        self._fit(height)
        if self.row * NOTE_SIZE < 0.75 * scale.font:
            self.spells_roles = False
            self._fit(height)

    # -- layout --
    def _fit(self, height: float) -> None:
        """Choose the grid with the highest rows, and then widen the boxes for their values if there is room."""
        role_size = NOTE_SIZE if self.spells_roles else NAME_SIZE
        roles = (line for row in self.rows for line in self._role(row).split("\n"))
        self.left = self.name_width + max(text_width(line, role_size, "bold") for line in roles) + 0.15
        self.left = max(self.left, text_width("index", INDEX_SIZE) + 0.2)
        needed = [self._needed_width(column) for column in self.columns]
        across = self.left + max(2 * BOX_WIDTH, sum(max(BOX_WIDTH, width) for width in needed)) + GAP
        down = INDEX_HEIGHT + len(self.names) + GAP / 2
        legend_height = 2 * self.scale.line

        def row_height(per_line: int) -> float:
            lines = ceil(len(self.moments) / per_line)
            free = max(height - legend_height - lines * self.scale.line, height / 4)
            return min(self.width / (per_line * across - GAP), free / (lines * down), self.scale.max_row)

        self.per_line = max(range(1, len(self.moments) + 1), key=lambda count: (row_height(count), count))
        self.row = row_height(self.per_line)
        self.step_x = (self.width + GAP * self.row) / self.per_line
        self.step_y = self.scale.line + down * self.row
        self.height = ceil(len(self.moments) / self.per_line) * self.step_y + legend_height
        self.note_size = max(NOTE_SIZE * self.row, 0.75 * self.scale.font)
        room = BOX_WIDTH + (self.step_x / self.row - across) / max(1, len(needed))
        notes = {entry.value or entry.kind for entry in self.entries if entry} if self.has_room_for_notes else set()
        wanted = (text_width(note, self.note_size) / self.row + 0.26 for note in notes)
        box = min(max([1.0, *wanted]), room, MAX_BOX_WIDTH)
        self.edges = list(accumulate((max(box, width) for width in needed), initial=self.left))
        self.note_width = (box - 0.2) * self.row
        self.shows_values = all(self._fitted(entry.value) for entry in self.entries if entry and entry.value)

    def _fitted(self, text: str) -> str:
        """Return a text as it fits below a term, or "". It is cut short only if enough of it remains."""
        shown = style.truncate(text, self.note_width, self.note_size)
        is_readable = shown == style.drawable(text) or len(shown) >= MIN_VALUE_LENGTH
        return shown if is_readable and self.has_room_for_notes else ""

    @property
    def has_room_for_notes(self) -> bool:
        return self.note_size <= 1.25 * NOTE_SIZE * self.row

    def _needed_width(self, column: range) -> float:
        terms = (_terms(row, column) for row in self.rows if column[0] in row.log.entries)
        widths = [text_width(_indexes(column), INDEX_SIZE), *(text_width(text, TERM_SIZE) for text in terms)]
        return max(widths) + 0.25

    def _role(self, row: LogRow) -> str:
        if row.role in ("off", ""):
            return row.role or ("no role" if self.spells_roles else "–")
        return f"{row.role}\nterm {row.term}" if self.spells_roles else f"{row.role[0].upper()}{row.term}"

    # -- drawing --
    def draw(self, axes: Axes, title: str = "") -> None:
        self.axes = axes
        axes.set(xlim=(0, self.width), ylim=(self.height, 0), xticks=[], yticks=[])
        axes.set_axis_off()
        if title:
            style.draw_header(axes, title)
        if not self.rows:
            self._write(0, self.scale.line, "no Raft log to draw", self.scale.font, ha="left", color=SOFT)
            return
        self.signs: set[str] = set()  # those that were drawn, which the legend explains
        for number, (moment, rows) in enumerate(zip(self.moments, self.pictures, strict=True)):
            line, place = divmod(number, self.per_line)
            self._draw_moment(place * self.step_x, line * self.step_y, moment, rows)
        self._draw_legend()

    def _write(self, x: float, y: float, text: str, size: float, **props: Any) -> None:
        self.axes.text(x, y, text, size=size, **{"ha": "center", "va": "center_baseline", **props})

    def _draw_box(self, x: float, y: float, width: float, height: float, color: str, **props: Any) -> None:
        """Draw a box whose left edge has its middle at `x` and `y`."""
        props["linewidth"] = props.get("linewidth", 0) * (0.6 + 2.4 * height)
        self.axes.add_artist(Rectangle((x, y - height / 2), width, height, facecolor=color, clip_on=False, **props))

    def _draw_cross(self, x: float, y: float, size: float) -> None:
        props: Props = {"markerfacecolor": VERMILLION, "markeredgecolor": "white", "markeredgewidth": size / 16}
        self.axes.plot([x], [y], marker="X", markersize=size, clip_on=False, scalex=False, scaley=False, **props)

    def _draw_moment(self, x: float, y: float, moment: LogMoment, rows: Sequence[LogRow]) -> None:
        size = 1.2 * self.scale.font if self.scale is SLIDE else self.scale.font
        split = self.splits.get(moment.at, Split("", ()))
        links = [f"{a}–{b}" for a, b in split.missing if a in self.names and b in self.names]
        links += [f"{a}→{b}" for a, b in split.one_way if a in self.names and b in self.names]
        title = moment.title + (f" · no link {', '.join(links)}" if links else "")
        title = style.truncate(title, self.step_x - GAP * self.row, size, "bold")
        self._write(x, y + self.scale.line / 2, title, size, ha="left", weight="bold")
        edges = [x + edge * self.row for edge in self.edges]
        y += self.scale.line + INDEX_HEIGHT * self.row / 2
        self._write(edges[0] - 0.12 * self.row, y, "index", INDEX_SIZE * self.row, ha="right", color=SOFT)
        for column, left, right in zip(self.columns, edges, edges[1:], strict=False):
            self._write((left + right) / 2, y, _indexes(column), INDEX_SIZE * self.row, color=SOFT)
        for number, row in enumerate(rows):
            middle = y + (INDEX_HEIGHT / 2 + number + 0.5) * self.row
            if row.server in split.cut_off:
                self.signs.add(CUT_OFF)
                band = edges[-1] - x + 0.08 * self.row, 0.98 * self.row, BAR_COLOR
                self._draw_box(x - 0.04 * self.row, middle, *band, zorder=0.5, label=CUT_OFF)
            self._draw_server(x, middle, row, edges)

    def _draw_server(self, x: float, y: float, row: LogRow, edges: Sequence[float]) -> None:
        unit, gap = self.row, 0.04 * self.row
        if row.role == "off":
            self._draw_box(x - gap, y, edges[-1] - x + 2 * gap, 0.98 * unit, PALE, zorder=0.5)
        self._write(x, y, self.names[row.server], NAME_SIZE * unit, ha="left", weight="bold")
        look: Props = {"color": BLUE, "weight": "bold"} if row.role == "leader" else {"color": SOFT}
        size = unit * (NOTE_SIZE if self.spells_roles else NAME_SIZE)
        look |= {"va": "center"} if "\n" in self._role(row) else {}
        self._write(edges[0] - 3 * gap, y, self._role(row), size, ha="right", **look)
        if row.log.snapshot:
            right = edges[sum(column[0] <= row.log.snapshot for column in self.columns)]
            self._draw_snapshot(edges[0] + gap, y, right - edges[0] - 2 * gap, row.log.snapshot_term)
        elif not row.log.entries:
            self._write(edges[0] + 3 * gap, y, "no entries", NOTE_SIZE * unit, ha="left", color=SOFT, style="italic")
        for column, left, right in zip(self.columns, edges, edges[1:], strict=False):
            if column[0] in row.log.entries:
                self._draw_entry(left + gap, y, right - left - 2 * gap, row, column)

    def _draw_snapshot(self, x: float, y: float, width: float, term: int) -> None:
        size = INDEX_SIZE * self.row
        self._draw_box(x, y, width, BOX_HEIGHT * self.row, SOFT, label="snapshot", **COMMITTED)
        texts = [f"snapshot, last term {term}", f"snapshot\nlast term {term}"] if term else []
        for text in (*texts, "snapshot", "S"):
            if max(text_width(line, size) for line in text.split("\n")) < width - 0.1 * self.row:
                break
        self.signs.add(text)
        self._write(x + width / 2, y, text, size, color="white", va="center")

    def _draw_entry(self, x: float, y: float, width: float, row: LogRow, column: range) -> None:
        unit, entry = self.row, row.log.entries[column[0]]
        color = self.colors.get(entry.term, "white") if entry.term == row.log.entries[column[-1]].term else "white"
        edge = COMMITTED if column[0] <= row.log.commit else UNCOMMITTED
        edge = CONTRADICTING if column[0] in row.contradicting else edge
        self._draw_box(x, y, width, BOX_HEIGHT * unit, color, label="entry", **edge)
        note, size = self._note(entry) if len(column) == 1 else (FOLD, 0.7 * NOTE_SIZE * unit)
        self.signs |= set() if entry.value and len(column) == 1 else {note}
        self._write(x + width / 2, y - (0.16 * unit if note else 0), _terms(row, column), TERM_SIZE * unit)
        if note:
            self._write(x + width / 2, y + 0.26 * unit, note, size, style="italic" if note == entry.kind else "normal")
        if column[0] in row.lost:
            self._draw_cross(x + width - 0.05 * unit, y - 0.36 * unit, 21 * unit)

    def _note(self, entry: LogEntry) -> tuple[str, float]:
        """Return the text below an entry's term, and its size. Either all values are shown, or none."""
        if text := self._fitted(entry.kind or (entry.value if self.shows_values else "")):
            return text, self.note_size
        return KINDS.get(entry.kind, ""), 1.2 * NOTE_SIZE * self.row

    def _draw_legend(self) -> None:
        """Explain the boxes in one line, and the abbreviations in a second."""
        font, line = self.scale.font, self.scale.line
        keys = {"known to be committed": COMMITTED, "not known to be committed": UNCOMMITTED}
        keys |= {"contradicts an earlier commit": CONTRADICTING} if any(r.contradicting for r in self.rows) else {}
        keys |= {CUT_OFF: {"color": BAR_COLOR}} if CUT_OFF in self.signs else {}
        keys |= {"gone in the next picture": {}} if any(row.lost for row in self.rows) else {}
        font = min(font, self.width / sum(text_width(text, 1) + 1 / 25 for text in keys))
        x, y = 0.0, self.height - 1.3 * line
        for text, edge in keys.items():
            if edge:
                self._draw_box(x, y, font / 60, font / 60, **{"color": "white", **edge})
            else:
                self._draw_cross(x + font / 120, y, font)
            self._write(x + font / 42, y, text, font, ha="left")
            x += text_width(text, font) + font / 25
        notes = ["A box is an entry with its term."]
        notes += [f"{sign}: {text}." for sign, text in SIGNS.items() if sign in self.signs]
        notes += [] if self.spells_roles else ["L, F, C: leader, follower, candidate, with its term."]
        text = "   ".join(notes)
        self._write(0, y + 0.9 * line, text, min(font, self.width / text_width(text, 1)), ha="left", color=SOFT)


def _indexes(column: range) -> str:
    return f"{column[0]}–{column[-1]}" if len(column) > 1 else str(column[0])


def _terms(row: LogRow, column: range) -> str:
    first, last = (row.log.entries[index].term or "?" for index in (column[0], column[-1]))
    return str(first) if first == last else f"{first}–{last}"
