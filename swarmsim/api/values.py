"""Parses and formats durations, ranges of durations and sizes in scenarios (docs/reference/scenario-keys.md#values).

Durations are exact to the microsecond: `parse_any_duration(format_duration(us)) == us`. Invalid input raises a
`ValueError` of the form `the mistake; how to fix it`, to which the caller adds the file, line and key. Compose files
use Go's durations instead, which `compose.units` parses.
"""

import os
import re
import warnings
from datetime import timedelta
from fractions import Fraction
from functools import lru_cache
from typing import Any, TypeGuard

from swarmsim.errors import SwarmsimError
from swarmsim.text import describe_value, truncate

Micros = int
#: A duration as a Python caller gives it, such as `"30s"` or `timedelta(seconds=30)`.
Duration = str | timedelta

#: The units of a duration, in the order in which they must appear.
UNITS: dict[str, Micros] = {
    "y": 365 * 86_400_000_000,
    "w": 7 * 86_400_000_000,
    "d": 86_400_000_000,
    "h": 3_600_000_000,
    "m": 60_000_000,
    "s": 1_000_000,
    "ms": 1_000,
    "us": 1,
}
#: The limit for a run, and for each of swarmsim's own times. It includes the leap days.
TEN_YEARS: Micros = 3653 * UNITS["d"]
_ORDER = list(UNITS)
#: Other names of the units. Each may also end with an s.
_UNIT_NAMES = {
    "year": "y", "yr": "y", "week": "w", "wk": "w", "day": "d", "hour": "h", "hr": "h", "minute": "m", "min": "m",
    "second": "s", "sec": "s", "millisecond": "ms", "microsecond": "us",
}  # fmt: skip
#: Durations of at least this length are formatted in days, hours and minutes instead of seconds.
_LONG_DURATION: Micros = 600_000_000

_PART = re.compile(r"(\d{1,18}(?:\.\d{1,18})?)(us|ms|s|m|h|d|w|y)", re.ASCII)  # a number and its unit, such as `1.5s`
_DURATION = re.compile(rf"(?:{_PART.pattern})+", re.ASCII)
_NUMBER = re.compile(r"\d+(\.\d+)?", re.ASCII)
_TYPED_UNIT = re.compile(r"(?<=\d)\s*([A-Za-z]+)(?:\s+(?=\d))?")  # with the spaces that separate it from numbers
_COMPUTED = re.compile(r"(\d{1,18}(?:\.\d{1,30})?(?:e-\d{1,3})?)(us|ms|s|m|h|d|w|y)", re.ASCII)  # as in f"{1 / 3}s"
_MONTHS = re.compile(r"(\d{1,6}(?:\.\d{1,6})?)(M|(?i:mos?|mons?|months?))", re.ASCII)


def parse_duration(text: Any) -> Micros:
    """Parse a duration of at most ten years. Docker's settings may be longer, and use `parse_any_duration`."""
    micros = parse_any_duration(text)
    if micros > TEN_YEARS:
        raise ValueError(f"`{truncate(text)}` is too long; write at most ten years")
    return micros


def parse_any_duration(text: Any) -> Micros:
    """Parse `250ms`, `16.5s`, `1m30s`, `30 days` or `1 h 54 min`. Units are required, and go from large to small."""
    if is_number(text):
        raise ValueError(f"`{text}` has no unit; write {_with_unit(str(text))}")
    if not isinstance(text, str):
        raise ValueError(f"{describe_value(text)} is not a valid duration; for example, write 30s")
    return _parse_text(text)


def read_duration(value: object, argument: str) -> Micros:
    """Read a `Duration` from a Python caller. A computed one, such as `f"{1 / 3}s"`, is rounded to a microsecond."""
    value = plain_value(value)
    if isinstance(value, str) and (computed := _COMPUTED.fullmatch(value)):
        return round(Fraction(computed[1]) * UNITS[computed[2]])
    try:
        return parse_duration(value)
    except ValueError as error:
        raise SwarmsimError(f"{argument}: {error}") from None


def as_micros(duration: Micros | Duration) -> Micros:
    """Return a duration that a user's component gives either as a `Duration`, such as `15s`, or in microseconds."""
    if type(duration) is int:
        return duration
    plain: Micros | str = plain_value(duration)
    return read_duration(plain, "a component gave an invalid duration") if isinstance(plain, str) else plain


def warn_about_unit(value: object, subject: str, stacklevel: int = 3) -> None:
    """Warn if a bare number, which means microseconds, is so small that it was probably meant as seconds."""
    number = plain_value(value)
    if is_number(number) and 0 < number < UNITS["ms"]:
        advice = f'write it with a unit, such as "{number:g}s"'
        warnings.warn(f"{subject}: the number {number:g} means microseconds; {advice}", stacklevel=stacklevel)


def plain_value(value: Any) -> Any:
    """Convert paths, `timedelta` and NumPy's values to what a YAML file would have, also inside lists and dicts."""
    kind = type(value)
    if kind is dict:
        return {plain_value(key): plain_value(item) for key, item in value.items()}
    if kind in (list, tuple):
        return kind(map(plain_value, value))
    if isinstance(value, timedelta):
        return format_duration(value // timedelta(microseconds=1))
    if kind.__module__ == "numpy" and hasattr(value, "tolist"):
        is_duration = value.dtype.kind == "m"  # in nanoseconds, it would become a bare number
        return plain_value((value.astype("timedelta64[us]") if is_duration else value).tolist())
    return os.fspath(value) if hasattr(kind, "__fspath__") else value


def _short_form(text: str) -> str:
    """Convert `1 hour 54 min` to `1h54m`. Unknown units stay as they are."""
    return _TYPED_UNIT.sub(lambda unit: _UNIT_NAMES.get(unit[1].lower().removesuffix("s"), unit[1]), text.strip())


@lru_cache(maxsize=1024)
def _parse_text(text: str) -> Micros:
    short = _short_form(text)
    if not _DURATION.fullmatch(short):
        raise ValueError(_invalid_duration_message(text))
    parts = _PART.findall(short)
    order = [_ORDER.index(unit) for _, unit in parts]
    micros = _total(parts)
    if order != sorted(set(order)):
        corrected = format_duration(round(micros))
        raise ValueError(f"`{truncate(text)}`: use each unit once, from largest to smallest; write {corrected}")
    if micros.denominator != 1:
        raise ValueError(f"`{text}` is finer than a microsecond; write {format_duration(round(micros))}")
    return int(micros)


def format_times(times: tuple[Micros, Micros]) -> str:
    """Format a time range as `1s..3s`, or as `30s` if both ends are equal."""
    low, high = times
    return format_duration(low) if low == high else f"{format_duration(low)}..{format_duration(high)}"


def parse_duration_range(text: Any) -> tuple[Micros, Micros]:
    """Parse a duration or an inclusive range `A..B` into (low, high). Both ends of a range need a unit."""
    if not isinstance(text, str) or ".." not in text:
        micros = parse_duration(text)
        return micros, micros
    first, _, last = map(str.strip, text.partition(".."))
    if not first or not last:
        raise ValueError(f"`{truncate(text)}` is an incomplete range; write both ends, such as 1s..3s")
    if _NUMBER.fullmatch(first) and _DURATION.fullmatch(_short_form(last)):
        _, unit = _PART.findall(_short_form(last))[0]
        raise ValueError(f"`{truncate(text)}`: both ends need a unit; write {first}{unit}..{last}")
    low, high = parse_duration(first), parse_duration(last)
    if low > high:
        raise ValueError(f"`{text}` is in descending order; write {last}..{first}")
    return low, high


def format_duration(us: Micros) -> str:
    """Return the shortest exact form of a duration, such as `250ms`, `16.5s`, `90s`, `1h30m` or `-90d`."""
    if us < 0:
        return "-" + format_duration(-us)
    if us == 0:
        return "0s"
    if us < UNITS["ms"]:
        return _format_decimal(us, UNITS["us"]) + "us"
    if us < _LONG_DURATION:
        unit = "s" if us >= UNITS["s"] else "ms"
        return _format_decimal(us, UNITS[unit]) + unit
    text = ""
    for unit in ("d", "h", "m"):
        count, us = divmod(us, UNITS[unit])
        text += f"{count}{unit}" if count else ""
    return text + (_format_decimal(us, UNITS["s"]) + "s" if us else "")


_SIZE = re.compile(r"(?P<number>\d+(?:\.\d+)?)\s?(?P<prefix>[kKmMgGtTpP]?)(?P<unit>i?[bB])?")  # `512M`, `1.5 GiB`
_POWERS = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4, "p": 5}


def parse_size(value: Any) -> int:
    """Parse a size as Docker does, in powers of 1024 (github.com/docker/go-units `RAMInBytes`)."""
    if is_integer(value):
        raise ValueError(f"`{value}` has no unit; write {value}GiB or {value}M")
    match = _SIZE.fullmatch(value) if isinstance(value, str) else None
    if match is None or not (match["prefix"] or match["unit"]):
        raise ValueError(f"`{value}` is not a valid size; write 512M or 8GiB")
    return int(float(match["number"]) * 1024 ** _POWERS[match["prefix"].lower()])


def format_size(size: int) -> str:
    """Return a rounded size for reports, such as `512MiB` or `1.5GiB`."""
    power = min(max(size.bit_length() - 1, 0) // 10, 5)  # each unit is 10 bits larger, up to PiB
    return f"{size / 1024**power:.4g}{('B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB')[power]}"


def _format_decimal(us: Micros, unit: Micros) -> str:
    whole, rest = divmod(us, unit)
    decimal_places = len(str(unit)) - 1
    decimals = str(rest).rjust(decimal_places, "0").rstrip("0") if rest else ""
    return f"{whole}.{decimals}" if decimals else str(whole)


def _invalid_duration_message(text: str) -> str:
    display = truncate(text)
    short = _short_form(text)
    if _NUMBER.fullmatch(text):
        return f"`{display}` has no unit; write {_with_unit(text)}"
    if months := _MONTHS.fullmatch(short):
        minutes = f", or {months[1]}m for minutes" if months[2] == "M" else ""
        return f"`{display}`: months differ in length; write {float(months[1]) * 30:.12g}d{minutes}"
    if text.startswith("-") and _DURATION.fullmatch(short[1:]):
        return f"`{display}` is negative; write {truncate(text[1:])}"
    if _DURATION.fullmatch(short.lower()):
        return f"`{display}`: units must be lowercase; write {truncate(text.lower())}"
    return f"`{display}` is not a valid duration; write numbers with units us, ms, s, m, h, d, w, y, such as 1m30s"


def _total(parts: list[tuple[str, str]]) -> Fraction:
    """Return the exact sum of these (number, unit) parts in microseconds."""
    return sum((Fraction(number) * UNITS[unit] for number, unit in parts), Fraction())


def _with_unit(number: str) -> str:
    number = number.lstrip("-")
    return f"{number}s" if _NUMBER.fullmatch(number) and len(number) < 16 else "for instance 30s"


def is_integer(value: object) -> TypeGuard[int]:
    """Return whether the value is an `int`. Python counts True and False as integers, but input files do not."""
    return isinstance(value, int) and not isinstance(value, bool)


def is_number(value: object) -> TypeGuard[int | float]:
    """Return whether the value is an `int` or a `float`, but not True or False."""
    return isinstance(value, int | float) and not isinstance(value, bool)
