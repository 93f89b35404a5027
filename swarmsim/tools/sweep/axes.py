"""Parses the values of a sweep's `--set`: `3,5,7`, `1..10` or `1s..5s:500ms` (docs/sweeps.md#sweep).

Commas inside brackets do not separate values, so `without=none,restart-delay,[restart-delay,orphaning]` has three.
"""

import re
from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import NamedTuple

from swarmsim.api.values import format_duration, parse_any_duration
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.settings import Setting

#: A number and its unit, such as `1.5` or `20%`.
_NUMBER = re.compile(r"(-?\d{1,12}(?:\.\d{1,9})?) ?([A-Za-z%/]*)")
#: FIRST..LAST, with an optional :STEP.
_RANGE = re.compile(r"(-?\d[\w.%/ ]*?) *\.\. *(-?\d[\w.%/ ]*?)(?: *: *(.*))?")
#: A quoted string, or any single character.
_TOKEN = re.compile(r""""(?:\\.|[^"\\])*"|'[^']*'|.""", re.DOTALL)


class _Range(NamedTuple):
    first: Decimal
    step: Decimal
    size: int
    unit: str | None  # None for durations, which are in microseconds

    def texts(self) -> Iterator[str]:
        for value in (self.first + n * self.step for n in range(self.size)):
            yield format_duration(int(value)) if self.unit is None else f"{value.normalize():f}{self.unit}"


class Axis(NamedTuple):
    """A setting's path and its values. Ranges are not expanded until the size of the grid has been checked."""

    path: str
    parts: Sequence[str | _Range]

    @classmethod
    def parse(cls, text: str) -> Axis:
        setting = Setting.parse(text)
        parts = list(_split(setting.text))
        if len(parts) > 1 and not all(parts):
            raise SwarmsimError(f"{setting}: a value is empty; write a list such as 3,5,7")
        try:
            return cls(setting.path, [_parse_range(part) or part for part in parts])
        except ValueError as error:
            raise SwarmsimError(f"{setting}: {error}") from None

    @property
    def size(self) -> int:
        return sum(1 if isinstance(part, str) else part.size for part in self.parts)

    def first(self) -> Setting:
        part = self.parts[0]
        return Setting(self.path, part if isinstance(part, str) else next(part.texts()))

    def settings(self) -> list[Setting]:
        texts: list[str] = []
        for part in self.parts:
            if isinstance(part, str):
                texts.append(part)
            else:
                texts.extend(part.texts())
        return [Setting(self.path, text) for text in dict.fromkeys(texts)]


def _split(text: str) -> Iterator[str]:
    """Split at the commas that are outside brackets and quotes."""
    part, depth = "", 0
    for token in _TOKEN.findall(text):
        depth += {"[": 1, "{": 1, "]": -1, "}": -1}.get(token, 0)
        if token == "," and depth <= 0:
            yield part.strip()
            part = ""
        else:
            part += token
    yield part.strip()


def _parse_range(text: str) -> _Range | None:
    """Parse a range, or return None for a single value. `1s..3s` without a step is a single value: a random time."""
    match = _RANGE.fullmatch(text)
    if match is None:
        return None
    first_text, last_text, step_text = match.groups()
    if step_text is None and not (first_text + last_text).replace("-", "").isdecimal():
        return None
    texts = first_text, last_text, "1" if step_text is None else step_text
    numbers, units = zip(*map(parse_number, texts), strict=True)
    first, last, step = numbers
    units = units[1:] if first == 0 else units  # zero needs no unit
    if first is None or last is None or step is None or len(set(units)) > 1:
        raise ValueError(f"`{text}` is not a valid range; write FIRST..LAST:STEP in one unit, such as 1s..5s:500ms")
    if step <= 0 or last < first:
        raise ValueError(f"`{text}` is empty; write the smaller value first, and a step above zero")
    return _Range(first, step, int((last - first) / step) + 1, units[0])


def parse_number(text: str) -> tuple[Decimal | None, str | None]:
    """Return the number and its unit, or `(None, "")`. A duration is in microseconds and has the unit None."""
    match = _NUMBER.fullmatch(text)
    if match is None or match[2]:
        try:
            return Decimal(parse_any_duration(text)), None
        except ValueError:
            pass
    return (Decimal(match[1]), match[2]) if match else (None, "")
