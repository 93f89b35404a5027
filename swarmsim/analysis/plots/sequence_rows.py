"""Holds a sequence diagram as plain data, which `sequence.draw` turns into a figure."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Literal, NamedTuple

from swarmsim.api.values import Micros

#: The number of rows that fit on a slide, and their height together with the ends of their arrows, in rows.
MAX_ROWS, MAX_HEIGHT = 25, 29
LONG_LABEL = 28  # letters


Tone = Literal["plain", "good", "doubt", "bad", "off", "violation"]


class End(NamedTuple):
    """The moment at which a message arrives or is lost."""

    time: Micros
    order: int  # its place among all rows and ends, also within one microsecond


class Arrow(NamedTuple):
    """One message from the line `source` to one or several other lines."""

    time: Micros
    source: str
    targets: tuple[str, ...]
    label: str
    lost: tuple[str, ...] = ()  # the targets that it did not reach, where it ends in a cross
    dashed: bool = False  # an answer, or a notification
    tone: Tone = "plain"
    order: int = 0
    #: By target. One that it has not reached at the bottom of the page has no end. None makes the arrow level.
    ends: Mapping[str, End] | None = None

    @property
    def drop(self) -> float:
        """How far below its label it starts, in rows. A label that may have no free side must be above the arrow."""
        return 0.4 if self.ends is not None and (len(self.targets) > 1 or len(self.label) > LONG_LABEL) else 0


class Note(NamedTuple):
    """A box on a line. Its `tone` chooses the color."""

    time: Micros
    line: str
    label: str
    tone: Tone = "plain"
    order: int = 0


class Phase(NamedTuple):
    """The state of a line's node from `time` on."""

    time: Micros
    role: str  # a role in Raft, "off", or "" for a running node without one
    term: int
    is_cut_off: bool


Row = Arrow | Note


class Diagram(NamedTuple):
    """A page of rows in the order of time. Without rows, the caption says why there are none."""

    title: str
    lines: list[str]  # the names of the vertical lines, from left to right
    rows: list[Row]
    caption: str = ""
    next_start: Micros | None = None  # where the next page starts, if the period has more rows
    phases: Mapping[str, list[Phase]] = {}  # by line. The first is the state at the top of the page


def stack(rows: Sequence[Row]) -> tuple[list[float], dict[int, float], float]:
    """Return the place of each row, that of each end by its order, and the height of them all, in rows.

    The ends between two rows are at the border of the rows. Each further end on the same line needs more height.
    """
    ends = [(end.order, name) for row in rows if isinstance(row, Arrow) for name, end in (row.ends or {}).items()]
    row_places: list[float] = []
    end_places, border, height, taken = {}, 0.0, 0.0, Counter[str]()
    for order, name in sorted([*ends, *((row.order, "") for row in rows)]):
        if name:
            end_places[order] = border + 0.55 * taken[name]
            height = max(height, end_places[order])
            taken[name] += 1
            continue
        row = rows[len(row_places)]
        if isinstance(row, Note) and taken:
            height += 0.25  # the box must not touch an arrowhead or a cross
        row_places.append(height + 0.5)
        border = height = height + 1 + (row.drop if isinstance(row, Arrow) else 0)
        taken.clear()
    return row_places, end_places, height + 0.2
