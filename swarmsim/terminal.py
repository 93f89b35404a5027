"""Prints lines of a report, with color if they go to a terminal and `NO_COLOR` is not set.

Color marks the verdicts, errors and warnings, and the symbols of a timeline. It never shows anything that the text does
not.
"""

import codecs
import io
import os
import re
import sys
from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple, TextIO

from swarmsim.text import printable

if TYPE_CHECKING:
    from rich.text import Text

#: Each replacement is one character, to keep columns aligned. Arrows may be longer: they appear only in sentences.
_ASCII_FALLBACKS = str.maketrans({"│": "|", "┊": ":", "×": "x", "✗": "X", "·": "-", "…": "~", "→": "->", "↔": "<->"})
_ASCII_FALLBACKS |= str.maketrans({"–": "-", "▪": "*", "μ": "u", "↑": "^"})
#: Matches a verdict at the start of a line or of a column, and the word that starts an error or a warning.
_KEYWORD = re.compile(r"(?:^|(?<=\S  ) *)(PASS|FAIL|UNKNOWN|ERROR)\b|^(error|warning)(?=[:\[])|^ +(-->)", re.MULTILINE)
_KEYWORD_STYLES = {
    "PASS": "green",
    "FAIL": "bold red",
    "UNKNOWN": "yellow",
    "ERROR": "bold red",
    "error": "bold red",
    "warning": "yellow",
    "-->": "blue",
}
_CELL_STYLES = {"│": "dim", "┊": "yellow", "×": "bold red", "D": "red", "?": "yellow", "L": "green"}
_ACTOR_STYLES = {"operator": "cyan", "REPAIR": "green", **dict.fromkeys(("FAULT", "DEADLINE", "VIOLATION"), "bold red")}


class Line(NamedTuple):
    """One printed line."""

    text: str
    #: The position of the actor in a row of a timeline, after the cells, for coloring both. 0 for any other line.
    text_start: int = 0


def print_lines(lines: Iterable[Line], out: TextIO) -> None:
    """Print text that may come from a user, without the control characters that a terminal would act on."""
    has_color = out.isatty() and not os.environ.get("NO_COLOR")
    for line in lines:
        text = make_encodable(printable(line.text), out)
        if has_color and (line.text_start or _KEYWORD.search(text)):
            from rich.console import Console

            Console(file=out, highlight=False, soft_wrap=True).print(_colorize(text, line.text_start))
        else:
            out.write(text + "\n")


def make_encodable(text: str, out: TextIO) -> str:
    """Return the text, with ASCII in place of each character that the encoding of `out` lacks."""
    encoding = getattr(out, "encoding", None) or "utf-8"
    return text.encode(encoding, "swarmsim").decode(encoding)


def replace_unencodable_output() -> None:
    """Let no `print` of this process fail over a character. On Windows, redirected output is not UTF-8."""
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.encoding != "utf-8":
        sys.stdout.reconfigure(errors="swarmsim")


def _ascii_fallback(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeEncodeError), error
    return _ASCII_FALLBACKS.get(ord(error.object[error.start]), "?"), error.start + 1


codecs.register_error("swarmsim", _ascii_fallback)


def _colorize(plain: str, text_start: int) -> Text:
    from rich.text import Text

    text = Text(plain)
    if not text_start:
        for match in _KEYWORD.finditer(plain):
            group = match.lastindex or 0
            text.stylize(_KEYWORD_STYLES[match[group]], *match.span(group))
        return text
    for i, symbol in enumerate(plain[:text_start]):
        if symbol in _CELL_STYLES:
            text.stylize(_CELL_STYLES[symbol], i, i + 1)
    actor = plain[text_start:].partition(" ")[0]
    if actor in _ACTOR_STYLES:
        text.stylize(_ACTOR_STYLES[actor], text_start, text_start + len(actor))
    return text
