"""Counts the situations that a search has reached (docs/fuzzing.md#what-a-search-exercised).

A *situation* is a case that an invariant checks. If no run reaches it, the search has not tested that case.

Invariants that are not checked, such as those about tasks in a Raft-only cluster, do not count. The summary is left out
if `--first` stops at a failure. In `--json`, `situations` has the number of `runs` that reached each one and the number
of `times` in all. Each line of a `--log` has the counts of its run.
"""

from collections import Counter
from collections.abc import Iterable
from typing import Any

from swarmsim.analysis.invariants.monitors.elections import ElectionMonitor
from swarmsim.analysis.invariants.monitors.roles import RoleMonitor
from swarmsim.analysis.invariants.scope import swarm_components
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.manager.manager import Manager
from swarmsim.swarm.raft.raft import RawNode

#: The summary lists at most this many situations that were not reached.
MAX_LISTED = 5


class SituationCounts:
    """The totals over many runs. A situation is included once an invariant of any run has reported a count for it."""

    def __init__(self) -> None:
        self.runs: Counter[str] = Counter()  # the number of runs that reached each situation
        self.times: Counter[str] = Counter()  # how often each situation was reached in all runs

    def add(self, counts: Iterable[tuple[str, int]]) -> None:
        for name, count in counts:
            self.runs[name] += 1 if count else 0
            self.times[name] += count

    def lines(self, user_invariants: Iterable[str] = (), left_out: Iterable[str] = ()) -> list[str]:
        """Format the summary. Unreached situations of `user_invariants` come first and are never cut off."""
        names = self.runs.keys() - set(left_out)
        if not names:
            return []
        prefixes = tuple(f"{name}: " for name in user_invariants)
        unreached = sorted(name for name in names if not self.runs[name])
        shown = [name for name in unreached if name.startswith(prefixes)]
        shown += [name for name in unreached if name not in shown][:MAX_LISTED]
        head = f"situations that test the invariants: {len(names) - len(unreached)} of {len(names)} reached"
        lines = [head + ("; not reached:" if unreached else ""), *(f"  {name}" for name in shown)]
        omitted = len(unreached) - len(shown)
        return [*lines, f"  and {omitted} more, which --json lists"] if omitted > 0 else lines

    def to_json(self) -> dict[str, Any]:
        return {name: {"runs": self.runs[name], "times": self.times[name]} for name in sorted(self.runs)}


def unrelated_to(base: Scenario | None) -> tuple[str, ...]:
    """Return Raft's situations if the search tests only components that have no part in Raft."""
    if base is None or base.without or base.cluster.only:
        return ()
    changes = swarm_components(base)
    if not changes or any(issubclass(kind, RawNode | Manager) for kind in changes):
        return ()
    return (*ElectionMonitor.situations, *RoleMonitor.situations)
