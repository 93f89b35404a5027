"""Enforces a scenario's `budget:`, which limits how long generated faults last and how many nodes they affect.

See docs/fuzzing.md#explore. Times are in milliseconds.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

from ..faults import BY_VERB as FAULTS
from ..faults import Fault
from ..scenario.schema import BudgetConfig
from ..scenario.selectors import NODE_OF_EVENT, resolve_count
from ..workload import BY_VERB, Step

Words = dict[str, Any]
KINDS: dict[str, type[Fault] | type[Step]] = {**FAULTS, **BY_VERB}
#: The selectors that generators use for a random node.
ONE_OF_MANAGERS, ONE_OF_WORKERS = ("one of managers", "one of followers"), ("one of workers",)


class Harm(NamedTuple):
    """The nodes that an entry disrupts, and when. A selector stands for one node that is not known yet."""

    nodes: frozenset[str]
    since: float
    until: float


class Bound(NamedTuple):
    """A limit on how many of the named nodes may be disrupted at a time."""

    names: frozenset[str]
    #: The selectors that may pick one of these nodes.
    words: frozenset[str]
    most: int

    def holds(self, disruptions: list[Harm]) -> bool:
        disrupted = {name for disruption in disruptions for name in disruption.nodes}
        by_selector = sum(bool(disruption.nodes & self.words) for disruption in disruptions)
        return len(self.names & disrupted) + by_selector <= self.most


class Budget:
    """Tracks the disruptions generated so far, and decides whether another entry fits the budget."""

    def __init__(self, config: BudgetConfig, managers: Sequence[str], workers: Sequence[str]) -> None:
        self.longest = inf if config.for_ is None else config.for_ // 1000
        self.managers = frozenset(managers)
        self.bounds = [
            Bound(frozenset(names), frozenset(selectors), resolve_count(limit, len(names)))
            for names, selectors, limit in (
                (managers, ("leader", NODE_OF_EVENT, *ONE_OF_MANAGERS), config.managers),
                (workers, (NODE_OF_EVENT, *ONE_OF_WORKERS), config.workers),
            )
            if limit is not None
        ]
        self.harms: list[Harm] = []

    def allows(self, entry: Words, now: int) -> bool:
        """Return whether the entry fits. All faults that overlap it count together, even if not with each other."""
        if lasts(entry) > self.longest:
            return False
        new = self._harm(entry, now)
        overlapping = [new, *(other for other in self.harms if other.since <= new.until and new.since <= other.until)]
        relevant = [bound for bound in self.bounds if new.nodes & (bound.names | bound.words)]
        return all(bound.holds(overlapping) for bound in relevant)

    def at_most(self, duration: int) -> int:
        """Limit a duration to the longest that the budget allows."""
        return int(min(duration, self.longest))

    def spend(self, entry: Words, now: int) -> None:
        self.harms.append(self._harm(entry, now))

    def _harm(self, entry: Words, now: int) -> Harm:
        """Return an entry's disruption. A fault lasts for its duration, and a forced step lasts forever."""
        verb = next(key for key in entry if key in KINDS)
        kind = KINDS[verb]
        nodes: frozenset[str] = frozenset(named(entry[verb])) if kind.selector_fields[verb] == "nodes" else frozenset()
        if issubclass(kind, Fault):
            return Harm(nodes, now, now + lasts(entry))
        if entry.get("force_new_cluster"):  # all other managers are abandoned
            return Harm(self.managers, now, inf)
        return Harm(nodes if entry.get("force") else frozenset(), now, inf)


def named(target: Any) -> list[str]:
    """Return a generated entry's target as a list of nodes or selectors."""
    return target if isinstance(target, list) else [target]


def lasts(entry: Words) -> int:
    """Return the `for` of a generated entry in milliseconds, or 0 if it has none."""
    return int(str(entry.get("for", "0ms"))[:-2])


__all__ = ["Budget", "lasts", "named"]
