"""Holds a sequence diagram as plain data, which `sequence.draw` turns into a figure."""

from __future__ import annotations

from typing import Literal, NamedTuple

from swarmsim.api.values import Micros

#: The number of rows that fit on a slide.
MAX_ROWS = 25


class Arrow(NamedTuple):
    """One message from the line `source` to one or several other lines."""

    time: Micros
    source: str
    targets: tuple[str, ...]
    label: str
    lost: tuple[str, ...] = ()  # the targets that it did not reach, where it ends in a cross
    dashed: bool = False  # an answer, or a notification


class Note(NamedTuple):
    """A box on a line. Its `tone` chooses the color. After an "off" note, the line is dotted until an "on" note."""

    time: Micros
    line: str
    label: str
    tone: Literal["plain", "good", "doubt", "bad", "off", "on"] = "plain"


Row = Arrow | Note


class Diagram(NamedTuple):
    """A page of rows in the order of time. Without rows, the caption says why there are none."""

    title: str
    lines: list[str]  # the names of the vertical lines, from left to right
    rows: list[Row]
    caption: str = ""
    next_start: Micros | None = None  # where the next page starts, if the period has more rows
    off: tuple[str, ...] = ()  # the lines that are off at the top of the page
