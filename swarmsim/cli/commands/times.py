"""Parses options whose value is a time, such as `--within 30s` and `--at 12s`."""

from typing import TYPE_CHECKING

from swarmsim.errors import SwarmsimError

if TYPE_CHECKING:
    from swarmsim.api.values import Micros


def parse_time(option: str, text: str | None) -> Micros | None:
    """Return the option's value in microseconds, or None if the option was not given."""
    from swarmsim.api.values import parse_duration

    try:
        return None if text is None else parse_duration(text)
    except ValueError as error:
        raise SwarmsimError(f"{option}: {error}") from None
