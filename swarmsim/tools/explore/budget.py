"""Enforces a scenario's `budget:`, which limits how long generated faults last and how many nodes they affect.

See docs/fuzzing.md#explore. Times are in milliseconds.

By default, faults may affect all nodes and last up to 100 s, or about 5 minutes in an outage. If `for` allows more than
100 s, a worker is sometimes off for that whole time. A node that leaves by force counts permanently.
"""

from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

from swarmsim.scenario import faults, steps
from swarmsim.scenario.faults import Fault
from swarmsim.scenario.language.schema import BudgetConfig
from swarmsim.scenario.language.selectors import NODE_OF_EVENT, resolve_count
from swarmsim.scenario.steps import Step

YamlDict = dict[str, Any]
VERB_CLASSES: dict[str, type[Fault] | type[Step]] = {**faults.BY_VERB, **steps.BY_VERB}
#: The selectors that generators use for a random node.
ONE_OF_MANAGERS, ONE_OF_WORKERS = ("one of managers", "one of followers"), ("one of workers",)


class Disruption(NamedTuple):
    """The nodes that an entry disrupts, and when. A selector stands for one node that is not known yet."""

    nodes: frozenset[str]
    since: float
    until: float


class NodeLimit(NamedTuple):
    """A limit on how many of the named nodes may be disrupted at a time."""

    names: frozenset[str]
    selectors: frozenset[str]  # the selectors that may pick one of these nodes
    limit: int

    def holds(self, disruptions: list[Disruption]) -> bool:
        """Return whether the disruptions stay within the limit. Each selector counts as one more node."""
        disrupted = {name for disruption in disruptions for name in disruption.nodes}
        by_selector = sum(bool(disruption.nodes & self.selectors) for disruption in disruptions)
        return len(self.names & disrupted) + by_selector <= self.limit


class Budget:
    """Tracks the disruptions generated so far, and decides whether another entry fits the budget."""

    def __init__(self, config: BudgetConfig, managers: Sequence[str], workers: Sequence[str]) -> None:
        self.max_duration = inf if config.for_ is None else config.for_ // 1000
        self.managers = frozenset(managers)
        self.node_limits = [
            NodeLimit(frozenset(names), frozenset(selectors), resolve_count(limit, len(names)))
            for names, selectors, limit in (
                (managers, ("leader", NODE_OF_EVENT, *ONE_OF_MANAGERS), config.managers),
                (workers, (NODE_OF_EVENT, *ONE_OF_WORKERS), config.workers),
            )
            if limit is not None
        ]
        self.disruptions: list[Disruption] = []

    def allows(self, entry: YamlDict, now: int) -> bool:
        """Return whether the entry fits. The faults that overlap it are all assumed to be active at the same time."""
        if duration_ms(entry) > self.max_duration:
            return False
        new = self._disruption(entry, now)
        overlapping = [other for other in self.disruptions if other.since <= new.until and new.since <= other.until]
        relevant = [limit for limit in self.node_limits if new.nodes & (limit.names | limit.selectors)]
        return all(limit.holds([new, *overlapping]) for limit in relevant)

    def cap_duration(self, duration: int) -> int:
        """Limit a duration to the longest that the budget allows."""
        return int(min(duration, self.max_duration))

    def spend(self, entry: YamlDict, now: int) -> None:
        self.disruptions.append(self._disruption(entry, now))

    def _disruption(self, entry: YamlDict, now: int) -> Disruption:
        """Return an entry's disruption. A fault lasts for its duration, and a forced step lasts forever."""
        verb = next(key for key in entry if key in VERB_CLASSES)
        kind = VERB_CLASSES[verb]
        nodes = frozenset(target_list(entry[verb]) if kind.selector_fields[verb] == "nodes" else ())
        if issubclass(kind, Fault):
            return Disruption(nodes, now, now + duration_ms(entry))
        if entry.get("force_new_cluster"):  # all other managers are abandoned
            return Disruption(self.managers, now, inf)
        return Disruption(nodes if entry.get("force") else frozenset(), now, inf)


def target_list(target: Any) -> list[str]:
    """Return a generated entry's target as a list of nodes or selectors."""
    return target if isinstance(target, list) else [target]


def duration_ms(entry: YamlDict) -> int:
    """Return the `for` of a generated entry in milliseconds, or 0 if it has none."""
    return int(str(entry.get("for", "0ms")).removesuffix("ms"))
