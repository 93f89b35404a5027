"""`budget:` of a scenario: within which bounds `explore` draws (docs/fuzzing.md#explore)."""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

from ..faults import BY_VERB as FAULTS
from ..faults import Fault
from ..scenario.schema import BudgetWords
from ..scenario.selectors import NODE_OF_EVENT, how_many
from ..workload import BY_VERB, Step

Words = dict[str, Any]
KINDS: dict[str, type[Fault] | type[Step]] = {**FAULTS, **BY_VERB}
#: Selectors that are drawn.
ONE_OF_MANAGERS, ONE_OF_WORKERS = ("one of managers", "one of followers"), ("one of workers",)


class Harm(NamedTuple):
    """Whom something befalls, in milliseconds from and to; a selector stands for one node that nobody knows yet."""

    nodes: frozenset[str]
    since: float
    until: float


class Bound(NamedTuple):
    """At most so many of these at a time; `words` are selectors that may mean one of them."""

    names: frozenset[str]
    words: frozenset[str]
    most: int

    def holds(self, harms: list[Harm]) -> bool:
        hit = {name for harm in harms for name in harm.nodes}
        return len(self.names & hit) + sum(bool(harm.nodes & self.words) for harm in harms) <= self.most


class Budget:
    """Whom all that was drawn so far befalls, and whether one more entry is within the bounds."""

    def __init__(self, words: BudgetWords, managers: Sequence[str], workers: Sequence[str]) -> None:
        self.longest = inf if words.for_ is None else words.for_ // 1000
        self.managers = frozenset(managers)
        self.bounds = [
            Bound(frozenset(names), frozenset(selectors), how_many(most, len(names)))
            for names, selectors, most in (
                (managers, ("leader", NODE_OF_EVENT, *ONE_OF_MANAGERS), words.managers),
                (workers, (NODE_OF_EVENT, *ONE_OF_WORKERS), words.workers),
            )
            if most is not None
        ]
        self.harms: list[Harm] = []

    def allows(self, entry: Words, now: int) -> bool:
        """All faults that overlap this one count together, whether they overlap one another or not."""
        if lasts(entry) > self.longest:
            return False
        new = self._harm(entry, now)
        together = [new, *(one for one in self.harms if one.since <= new.until and new.since <= one.until)]
        concerned = [bound for bound in self.bounds if new.nodes & (bound.names | bound.words)]
        return all(bound.holds(together) for bound in concerned)

    def at_most(self, lasting: int) -> int:
        """So many milliseconds, or as many as a fault may last."""
        return int(min(lasting, self.longest))

    def spend(self, entry: Words, now: int) -> None:
        self.harms.append(self._harm(entry, now))

    def _harm(self, entry: Words, now: int) -> Harm:
        """Of a fault, as long as it lasts; of what is done by force, for good."""
        verb = next(key for key in entry if key in KINDS)
        kind = KINDS[verb]
        hit: frozenset[str] = frozenset(named(entry[verb])) if kind.aims[verb] == "nodes" else frozenset()
        if issubclass(kind, Fault):
            return Harm(hit, now, now + lasts(entry))
        if entry.get("force_new_cluster"):  # the others are given up
            return Harm(self.managers, now, inf)
        return Harm(hit if entry.get("force") else frozenset(), now, inf)


def named(aim: Any) -> list[str]:
    """The nodes or selectors of an aim as it was drawn."""
    return aim if isinstance(aim, list) else [aim]


def lasts(entry: Words) -> int:
    """The milliseconds of its `for`, as it was drawn."""
    return int(str(entry.get("for", "0ms"))[:-2])


__all__ = ["Budget", "lasts", "named"]
