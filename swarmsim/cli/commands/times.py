"""Parses options whose value is a time, such as `--within 30s` and `--at 12s`."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from swarmsim.errors import SwarmsimError

if TYPE_CHECKING:
    from swarmsim.api.values import Micros


def parse_time(option: str, text: str | None) -> Micros | None:
    """Return the option's value in microseconds, or None if the option was not given.

    A time may be copied from a report, which writes `2 h 5 min` for `2h5m`.
    """
    from swarmsim.api.values import parse_duration

    if text is not None:
        text = re.sub(r"(?<=\d) (d|h|min|ms|s)\b ?", lambda unit: unit[1].replace("min", "m"), text)
    try:
        return None if text is None else parse_duration(text)
    except ValueError as error:
        raise SwarmsimError(f"{option}: {error}") from None
