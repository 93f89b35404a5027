"""Which situations of the invariants a search has reached (docs/fuzzing.md#what-a-search-exercised)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any

#: The summary lists at most this many situations that were not reached.
LISTED = 5


class Situations:
    """Adds up the counts of many runs. A situation applies if an invariant of any run has named it."""

    def __init__(self) -> None:
        self.runs: Counter[str] = Counter()  # that reached it
        self.times: Counter[str] = Counter()

    def add(self, counts: Iterable[tuple[str, int]]) -> None:
        for name, count in counts:
            self.runs[name] += bool(count)
            self.times[name] += count

    def lines(self, own: Iterable[str] = ()) -> list[str]:
        """`own`: the names of the user's invariants, whose situations come first and are never left out."""
        if not self.runs:
            return []
        prefixes = tuple(f"{name}: " for name in own)
        missed = sorted(name for name, runs in self.runs.items() if not runs)
        shown = [name for name in missed if name.startswith(prefixes)]
        shown += [name for name in missed if name not in shown][:LISTED]
        head = f"situations: {len(self.runs) - len(missed)} of {len(self.runs)} reached"
        more = [f"  and {len(missed) - len(shown)} more, which --json lists"] if len(missed) > len(shown) else []
        return [head + ("; not reached:" if missed else ""), *(f"  {name}" for name in shown), *more]

    def to_json(self) -> dict[str, Any]:
        return {name: {"runs": self.runs[name], "times": self.times[name]} for name in sorted(self.runs)}


__all__ = ["Situations"]
