"""The three verdicts, and how the verdicts of several parts combine."""

from collections.abc import Iterable

PASS, FAIL, UNKNOWN = "PASS", "FAIL", "UNKNOWN"


def worst(states: Iterable[str]) -> str:
    """Return the verdict of an expectation that must pass for each of its parts."""
    return min(states, key=[FAIL, UNKNOWN, PASS].index, default=PASS)
