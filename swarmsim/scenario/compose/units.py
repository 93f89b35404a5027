"""Parses durations, sizes, CPUs and numbers as Go and Docker's client do, with the same error messages.

Durations follow Go's time.ParseDuration: `1m30s`, `1.5h`, negative values and a bare `0` are valid, but days are not.
Sizes follow `RAMInBytes` in go-units, where `M`, `MB` and `MiB` are all powers of 1024. CPUs are rational numbers
(docker/cli opts `ParseCPUs`). Unlike Go, we truncate durations to whole microseconds. All errors are `ValueError`s.
"""

import math
import re
from decimal import Decimal
from fractions import Fraction
from typing import Any

from swarmsim.api.values import Micros
from swarmsim.text import truncate

_INT64_LIMIT = 1 << 63  # an int64 is at least -_INT64_LIMIT, and less than _INT64_LIMIT
_NANOS = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
_PART = re.compile(r"([0-9]{1,40}(?:\.[0-9]{0,40})?|\.[0-9]{1,40})(ns|us|µs|μs|ms|s|m|h)")  # such as 1.5h
_NUMBER = re.compile(r"[0-9]+(?:\.[0-9]*)?|\.[0-9]+")
_UNIT = re.compile(r"[^.0-9]+")
_DURATION = re.compile(rf"[-+]?(?:{_PART.pattern})+")

_SUFFIXES = "kmgtp"
_FLOAT = re.compile(r"[-+]?(?:[0-9][0-9_]*(?:\.[0-9_]*)?|\.[0-9_]+)(?:[eE][-+]?[0-9_]+)?")
_MAX_NUMBER_LENGTH = 400

# The forms of a rational number in Go: 1/2, 0.5 or 5e-1, and 0x10.
_INTEGER = r"0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO][0-7_]+|[0-9][0-9_]*"
_FRACTION = re.compile(rf"([-+]?)({_INTEGER})/({_INTEGER})")
_DECIMAL = re.compile(r"[-+]?(?:[0-9][0-9_]*(?:\.[0-9_]*)?|\.[0-9][0-9_]*)(?:[eE][-+]?[0-9]{1,3})?")
_PREFIXED = re.compile(r"([-+]?)(0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO][0-7_]+)")


def duration(text: str) -> Micros:
    """Parse a duration like Go's time.ParseDuration, and return microseconds."""
    if text in ("0", "+0", "-0"):
        return 0
    if not _DURATION.fullmatch(text):
        raise ValueError(_invalid_duration_message(text))
    nanos = sum(int(Fraction(number) * _NANOS[unit]) for number, unit in _PART.findall(text))
    if nanos >= _INT64_LIMIT:
        raise ValueError(f'time: invalid duration "{truncate(text)}"')
    micros = nanos // 1000
    return -micros if text.startswith("-") else micros


def _invalid_duration_message(text: str) -> str:
    """Return Go's message for an invalid duration, based on the first missing or unknown unit."""
    rest = text.removeprefix("-") if text.startswith("-") else text.removeprefix("+")
    while match := _NUMBER.match(rest):
        unit = _UNIT.match(rest, match.end())
        if unit is None:
            return f'time: missing unit in duration "{truncate(text)}"'
        if unit[0] not in _NANOS:
            return f'time: unknown unit "{truncate(unit[0])}" in duration "{truncate(text)}"'
        rest = rest[unit.end() :]
    return f'time: invalid duration "{truncate(text)}"'


def size(text: str) -> int:
    """Parse a size like `RAMInBytes` in github.com/docker/go-units."""
    split = max(text.rfind(letter) for letter in "0123456789. ")  # the last character before the suffix
    if split < 0:
        raise ValueError(f"invalid size: '{truncate(text)}'")
    amount = parse_float(text[: split + 1].removesuffix(" "))
    suffix = text[split + 1 :]
    if amount < 0:
        raise ValueError(f"invalid size: '{truncate(text)}'")
    lowercase = suffix.lower()
    if lowercase in ("", "b"):
        return _int64(amount)
    if lowercase[0] not in _SUFFIXES or lowercase[1:] not in ("", "b", "ib"):
        raise ValueError(f"invalid suffix: '{truncate(lowercase if len(suffix) <= 3 else suffix)}'")
    return _int64(amount * float(1024 ** (_SUFFIXES.index(lowercase[0]) + 1)))


def _int64(amount: float) -> int:
    """Convert to int64 like Go on amd64, where an overflow gives the minimum. The manager then rejects it."""
    return int(amount) if amount < _INT64_LIMIT else -_INT64_LIMIT


def parse_float(text: str) -> float:
    """Parse a decimal number like Go's strconv.ParseFloat."""
    if not _FLOAT.fullmatch(text) or len(text) > _MAX_NUMBER_LENGTH:
        raise ValueError(f'strconv.ParseFloat: parsing "{truncate(text)}": invalid syntax')
    try:
        amount = float(text)
    except ValueError:  # misplaced underscores
        raise ValueError(f'strconv.ParseFloat: parsing "{truncate(text)}": invalid syntax') from None
    if math.isinf(amount):
        raise ValueError(f'strconv.ParseFloat: parsing "{truncate(text)}": value out of range')
    return amount


def parse_int(text: str) -> int:
    """Parse an integer like Go's strconv.Atoi."""
    if not re.fullmatch(r"[-+]?[0-9]+", text, re.ASCII):
        raise ValueError(f'strconv.Atoi: parsing "{truncate(text)}": invalid syntax')
    digits = text.lstrip("+-").lstrip("0") or "0"
    number = int(digits) if len(digits) < 20 else _INT64_LIMIT  # Python refuses to parse very long numbers
    number = -number if text.startswith("-") else number
    if not -_INT64_LIMIT <= number < _INT64_LIMIT:
        raise ValueError(f'strconv.Atoi: parsing "{truncate(text)}": value out of range')
    return number


def nano_cpus(text: str) -> int:
    """Parse a rational number of CPUs into whole billionths, like `ParseCPUs` in docker/cli opts."""
    cpus = _rational(text)
    if cpus is None:
        raise ValueError(f"failed to parse {truncate(text)} as a rational number")
    nano = cpus * 10**9
    if nano.denominator != 1:
        raise ValueError("value is too precise")
    return (int(nano) + _INT64_LIMIT) % (2 * _INT64_LIMIT) - _INT64_LIMIT  # wrap around like an int64


def _rational(text: str) -> Fraction | None:
    """Parse the decimal, fractional and prefixed forms of Go's big.Rat SetString. Return None if invalid."""
    if len(text) > _MAX_NUMBER_LENGTH:
        return None
    try:
        if match := _FRACTION.fullmatch(text):
            value = Fraction(_integer(match[2]), _integer(match[3]))
            return -value if match[1] == "-" else value
        if match := _PREFIXED.fullmatch(text):
            return Fraction(int(match[1] + match[2], 0))
        return Fraction(Decimal(text)) if _DECIMAL.fullmatch(text) else None
    except ValueError, ArithmeticError:
        return None


def _integer(text: str) -> int:
    """Parse an integer that may have a base prefix, or a leading zero for octal."""
    octal = text.startswith("0") and text.strip("_0123456789") == "" and len(text) > 1
    return int(text, 8 if octal else 0)


def format_scalar(value: Any) -> str:
    """Format a scalar like Go's fmt.Sprint, which is how numbers become labels and variables."""
    if isinstance(value, bool):
        return "true" if value else "false"
    return _format_float(value) if isinstance(value, float) else str(value)


def format_value(value: Any) -> str:
    """Format any value like Go's fmt.Sprint: `[a b]`, `map[a:1]`, `<nil>`."""
    if isinstance(value, dict):
        return f"map[{' '.join(sorted(f'{format_value(key)}:{format_value(item)}' for key, item in value.items()))}]"
    if isinstance(value, list):
        return f"[{' '.join(map(format_value, value))}]"
    return "<nil>" if value is None else format_scalar(value)


def _format_float(value: float) -> str:
    """Format a float like Go's %v: with the fewest digits. Values below 0.0001 or from a million up get an exponent."""
    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "+Inf" if value > 0 else "-Inf"
    number = Decimal(repr(value))
    if value == 0 or -4 <= number.adjusted() < 6:
        return f"{number:f}".removesuffix(".0")
    mantissa, _, power = f"{number:e}".partition("e")
    return f"{mantissa.rstrip('0').removesuffix('.')}e{int(power):+03d}"


def split_command(text: str) -> list[str]:
    """Split a command line like github.com/google/shlex, handling quotes, backslashes and `#` comments."""
    arguments: list[str] = []
    i = 0
    while i < len(text):
        if text[i] in _SPACE:
            i += 1
        elif text[i] == "#":
            end = text.find("\n", i)
            i = len(text) if end < 0 else end
        else:
            word, i = _read_argument(text, i)
            arguments.append(word)
    return arguments


_SPACE = " \t\r\n"


def _read_argument(text: str, i: int) -> tuple[str, int]:
    """Read the argument that starts at index `i`. Return it and the index after it."""
    word, open_quote = "", ""
    while i < len(text) and (open_quote or text[i] not in _SPACE):
        if text[i] in (open_quote or "\"'"):
            open_quote = "" if open_quote else text[i]
        else:
            if text[i] == "\\" and open_quote != "'":
                i += 1
                if i == len(text):
                    raise ValueError("EOF found after escape character")
            word += text[i]
        i += 1
    if open_quote:
        raise ValueError("EOF found when expecting closing quote")
    return word, i
