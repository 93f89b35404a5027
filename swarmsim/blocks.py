"""Lays out one problem as a compiler does: a headline, the lines of the file, and sentences that give the reason."""

from collections.abc import Sequence
from typing import NamedTuple

from swarmsim.text import printable, wrap

WIDTH = 100


class Excerpt(NamedTuple):
    """A key of a stack file, or an item of a scenario. It never contains a value that could be a secret."""

    file: str
    line: int  # 0 if unknown
    text: str  # such as `constraints: [node.labels.disk == ssd]`
    name: str = ""  # a shorter name for the file, to show instead of its path

    @property
    def location(self) -> str:
        return (self.name or self.file) + (f":{self.line}" if self.line else "")


def block_lines(
    headline: str, excerpts: Sequence[Excerpt], details: Sequence[str], width: int = WIDTH, margin: str = ""
) -> list[str]:
    margin = margin or margin_of(excerpts)
    out = paragraph(headline, width=width)
    for file in dict.fromkeys(excerpt.file for excerpt in excerpts):
        in_file = list(dict.fromkeys(excerpt for excerpt in excerpts if excerpt.file == file))
        out.append(f"{margin}--> {one_line(in_file[0].location)}")
        out += quoted_lines(in_file, margin)
    for detail in details:
        out += paragraph(detail, f"{margin} = ", f"{margin}   ", width)
    return out


def quoted_lines(excerpts: Sequence[Excerpt], margin: str) -> list[str]:
    return [f"{e.line or '':>{len(margin)}} | {one_line(e.text)}" for e in excerpts if e.text]


def margin_of(excerpts: Sequence[Excerpt]) -> str:
    """Return the spaces that are as wide as the column of line numbers."""
    return " " * max([2, *(len(str(excerpt.line)) for excerpt in excerpts)])


def paragraph(text: str, first: str = "", then: str = "  ", width: int = WIDTH) -> list[str]:
    """Wrap text that may contain names from the user's file. `first` and `then` start the first and the later lines."""
    return wrap(one_line(text), width, first, then)


def one_line(text: str) -> str:
    """Escape control characters and newlines, so that a user's text cannot pose as a line of the report."""
    return printable(text).replace("\n", "\\n").replace("\t", "\\t")


def join_sections(sections: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of the sections that are not empty, with an empty line between two sections."""
    return [line for section in sections if section for line in ("", *section)][1:]
