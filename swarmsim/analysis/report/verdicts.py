"""Formats verdicts as aligned lines of state, name and observation, with the details below each."""

from collections.abc import Sequence
from dataclasses import dataclass

from swarmsim.terminal import Line
from swarmsim.text import with_short_digests, wrap
from ..checks.verdict import Verdict
from .columns import STATE_WIDTH, page_width

MAX_NAME_WIDTH = 44  # after a longer name, the observation starts on the next line


@dataclass
class VerdictRow:
    state: str
    name: str
    observation: str
    details: Sequence[str] = ()


def verdict_lines(verdicts: Sequence[Verdict], file: str) -> list[Line]:
    """Return the table of verdicts. Standard checks that passed are combined into one row."""
    combined = [v for v in verdicts if v.is_quiet]
    rows = [_make_row(v, file) for v in verdicts if v not in combined]
    if combined:
        rows.append(VerdictRow("PASS", ", ".join(v.name for v in combined), combined[0].seen))
    width = max((len(row.name) for row in rows if len(row.name) <= MAX_NAME_WIDTH), default=0) + 4
    return [line for row in rows for line in _format_row(row, width)]


def _make_row(verdict: Verdict, file: str) -> VerdictRow:
    details = list(map(with_short_digests, verdict.details))
    if not verdict.passed and verdict.line:
        details.append(f"{file}:{verdict.line}")
    return VerdictRow(str(verdict.state), verdict.name, with_short_digests(verdict.seen), details)


def _format_row(row: VerdictRow, width: int) -> list[Line]:
    column = STATE_WIDTH + width
    heading = f"{row.state:<{STATE_WIDTH}}{row.name}"
    observation = wrap(row.observation, page_width() - column) or [""]
    if len(row.name) + 4 > width:
        out = [*wrap(heading, page_width(), then=" " * STATE_WIDTH), *(" " * column + text for text in observation)]
    else:
        out = [f"{heading:<{column}}{observation[0]}".rstrip(), *(" " * column + text for text in observation[1:])]
    for detail in row.details:
        indent = " " * (STATE_WIDTH + 2)
        out += wrap(detail, page_width(), indent, indent + "  ")
    return [Line(text) for text in out]
