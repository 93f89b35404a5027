"""Gives YAML scalars the types that Docker's client gives them (gopkg.in/yaml.v3 resolve.go).

Only true and false are booleans, `0440` and `0o440` are octal, `22:22` is a string, and `1_000` is a number.
"""

import base64
import datetime
import math
import re
from typing import Any

YAML_TAG = "tag:yaml.org,2002:"
_KEYWORDS: dict[str, Any] = {
    **dict.fromkeys(("", "~", "null", "Null", "NULL")),
    **dict.fromkeys(("true", "True", "TRUE"), True),
    **dict.fromkeys(("false", "False", "FALSE"), False),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), float("nan")),
    **dict.fromkeys((".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"), float("inf")),
    **dict.fromkeys(("-.inf", "-.Inf", "-.INF"), float("-inf")),
}
_NUMBER_STARTS = frozenset("0123456789+-.")
_INT = re.compile(r"[-+]?(?:0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|[1-9][0-9]*|0)")
_TIMESTAMP = re.compile(
    r"(\d{4})-(\d\d?)-(\d\d?)"
    r"(?:(?:([Tt])| +)(\d\d?):(\d\d?):(\d\d?)(?:[.,](\d+))?(?(4)(?:Z|([-+]\d\d:\d\d))))?",  # `T` needs a zone
    re.ASCII,
)
#: After a leading dot, Go allows an underscore only between digits.
_MISPLACED_UNDERSCORE = re.compile(r"\..*((?<!\d)_|_(?!\d))")
_FLOAT = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
#: Longer numbers cannot be 64-bit integers, and Python refuses to parse very long ones.
_MAX_DIGITS = 80


def resolve(text: str) -> Any:
    """Resolve an unquoted scalar to a string, a number, a boolean or None (yaml.v3 resolve.go)."""
    if text in _KEYWORDS:
        return _KEYWORDS[text]
    if text[0] not in _NUMBER_STARTS:
        return text
    plain = text.replace("_", "")
    if _INT.fullmatch(plain) and len(plain) <= _MAX_DIGITS:
        number = _integer(plain)
        if -(1 << 63) <= number < 1 << 64:  # it fits Go's int64 or uint64
            return number
    if not _FLOAT.fullmatch(plain):
        return text
    real = float(plain)
    if plain.endswith("0") and "." in plain:
        real = SpelledFloat(plain)
        real.written = text
    return real if math.isfinite(real) else text


class SpelledFloat(float):
    """A float that remembers its spelling, because `3.10` parses as 3.1 but may have been meant as a string."""

    written: str


def _integer(text: str) -> int:
    """Parse an integer like Go's strconv.ParseInt with base 0, where a leading 0 means octal."""
    digits = text.lstrip("+-").lower()
    if digits[:2] in ("0x", "0b", "0o"):
        return int(text, 0)
    return int(text, 8 if digits[0] == "0" else 10)


class Timestamp(str):
    """An unquoted date or time in a stack file, spelled as Go prints a time.Time."""


_TYPES = {"int": int, "float": float, "bool": bool, "null": type(None), "timestamp": Timestamp}


def resolve_in_stack(text: str, tag: str = "") -> Any:
    """Resolve a scalar that is unquoted or has a tag. Raise `ValueError` if it does not fit its tag.

    Docker ignores the tags that it does not know, such as `!reset` and `!override`, and takes the value as a string.
    """
    name = tag.removeprefix(YAML_TAG) if tag.startswith(YAML_TAG) else ""
    if name == "binary":
        return base64.b64decode(re.sub("[\r\n]", "", text), validate=True).decode(errors="replace")
    if tag and name not in _TYPES:
        return text
    value = text if _MISPLACED_UNDERSCORE.match(text) else _timestamp(text) or resolve(text)
    if name == "float" and type(value) is int and value < 1 << 63:
        return float(value)
    if tag and (not isinstance(value, _TYPES[name]) or isinstance(value, bool) != (name == "bool")):
        raise ValueError(name)
    return value


def _timestamp(text: str) -> Timestamp | None:
    if not (match := _TIMESTAMP.fullmatch(text)):
        return None
    year, month, day, _, hour, minute, second, fraction, offset = match.groups("0")
    try:
        time = datetime.datetime(int(year), int(month), int(day), int(hour), int(minute), int(second))
    except ValueError:
        return None
    zone = offset.replace(":", "") if offset.strip("+-0:") else ""
    return Timestamp(f"{time}{f'.{fraction[:9]}'.rstrip('.0')} {zone or '+0000'} {zone or 'UTC'}")
