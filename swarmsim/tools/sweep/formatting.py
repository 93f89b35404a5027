"""Formats the numbers and intervals in the reports of a sweep."""

import re
from collections.abc import Callable
from decimal import Decimal
from functools import partial
from math import inf, isfinite, isinf, isnan

from swarmsim.text import format_rough
from .intervals import Estimate


def format_estimate(
    estimate: Estimate | None, sign: str = "", scale: int = 1, number: Callable[[float], str] | None = None
) -> str:
    if estimate is None or isnan(estimate.value):
        return ""
    number = number or partial(format_number, sign=sign)
    value, low, high = ("?" if part is None else number(part * scale) for part in estimate)
    return f"{value} [{low}, {high}]" + (" *" if sign and estimate.excludes_zero else "")


def format_number(value: float, sign: str = "") -> str:
    """Format a number to three significant digits, or as an integer from 100. `sign` is "+" for a difference."""
    if isnan(value):
        return ""
    if isinf(value):
        return "forever" if value == inf and not sign else f"{value:+}"
    text = f"{abs(value):.0f}" if abs(value) >= 100 else f"{Decimal(f'{abs(value):.3g}'):f}"
    if value == 0:
        return text
    return f"-{text}" if value < 0 else f"{sign}{text}"


def format_time(seconds: float, sign: str = "") -> str:
    """Format a mean time like any other duration of a long run. `sign` is "+" for a difference."""
    if not isfinite(seconds):
        return format_number(seconds, sign)
    us = round(abs(seconds) * 10) * 100_000
    return f"{'-' if seconds < 0 else sign}{format_rough(us)}" if us else "0 s"


def format_time_estimate(estimate: Estimate, sign: str = "") -> str:
    return format_estimate(estimate, sign, number=partial(format_time, sign=sign))


def without_repeats(sentences: list[str]) -> list[str]:
    """Drop each sentence that adds no word to others that begin alike, such as the same list in another order."""
    kept = list(dict.fromkeys(sentences))
    tokens = {text: re.findall(r"[\w-]+", text) for text in kept}
    for text in sorted(kept, key=lambda text: (len(text), -kept.index(text))):
        alike = [tokens[other] for other in kept if other != text and tokens[other][:3] == tokens[text][:3]]
        if not set(tokens[text]).difference(*alike):
            kept.remove(text)
    return kept
