"""Warnings about what had no effect on a run, so that a PASS says nothing about it (docs/checks.md#warnings).

`runner/unused.py` finds them. They change neither a verdict nor the trace.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

FAULT, X_SIM, SETTING, METHOD, EXPECTATION = "fault", "x-sim", "set", "method", "expectation"
_WHAT = {
    FAULT: "hit nothing",
    X_SIM: "was not used",
    SETTING: "had no effect",
    METHOD: "was never called",
    EXPECTATION: "was not tested",
}


class Unused(NamedTuple):
    """`subject` is the same in every run: an entry's label, the path of a key, `Class.method` or an expectation."""

    kind: str
    subject: str
    reason: str
    line: int = 0

    @property
    def text(self) -> str:
        where = f"line {self.line}: " if self.line else ""
        reason = f": {self.reason}" if self.reason else ""
        return f"{where}{'--set ' * (self.kind == SETTING)}`{self.subject}` {_WHAT[self.kind]}{reason}"

    @property
    def warning(self) -> str:
        return f"warning: {self.text}"

    def to_json(self) -> dict[str, object]:
        return {**self._asdict(), "text": self.text}


def in_all(runs: Iterable[Sequence[Unused] | None]) -> tuple[Unused, ...]:
    """What none of these runs used, with the first run's reason. A run that did not finish is None, and is left out."""
    common: Sequence[Unused] | None = None
    for run in runs:
        if run is not None:
            subjects = {one.subject for one in run}
            common = run if common is None else [one for one in common if one.subject in subjects]
    return tuple(common or ())


__all__ = ["EXPECTATION", "FAULT", "METHOD", "SETTING", "X_SIM", "Unused", "in_all"]
