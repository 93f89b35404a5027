"""Makes the choices that a timeline entry leaves open: its times, and the nodes or tasks that it affects.

Each entry, repetition and batch has its own random stream, derived from the seed and its `name`, or else its verb and
its position among the entries with that verb. It chooses `at` first, then `wait`, its targets and `for`. Every choice
appears in the trace and the report.
"""

from typing import TYPE_CHECKING, Any

from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.faults.base import Fault, Injection
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.selectors import why_groups_overlap
from swarmsim.scenario.steps.base import SentSpecs, StepContext
from swarmsim.trace.events import DrawMade
from swarmsim.world.sim import rng
from .targets import NoMatch, check_joined, resolve_nodes, resolve_tasks

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class EntryChoices:
    """The choices of one entry. The nodes that it affects are added to `targets`, under its label."""

    def __init__(self, entry: TimelineEntry, cluster: Cluster, seed: int, targets: dict[str, tuple[str, ...]]) -> None:
        self.entry, self.cluster, self.targets = entry, cluster, targets
        self._random_source = rng.stream(seed, "entry", entry.stream)
        self._draws: list[tuple[str, str]] = []  # what was chosen at random, and its value
        for low, high in entry.unused_ranges:
            self.pick_time("at", low, high)
        self._draws.clear()

    def record(self) -> None:
        for key, value in self._draws:
            self.cluster.trace.record(DrawMade(self.entry.label, key, value), self.cluster.env.now, 0)

    def pick_time(self, key: str, low: Micros, high: Micros) -> Micros:
        if low == high:
            return low
        value = self._random_source.randint(low, high)
        self._draws.append((key, format_duration(value)))
        return value

    def resolve_fault(self, fault: Fault, injection: Injection) -> None:
        """Fill in the injection's targets and duration. Raise `NoMatch` if there are too few targets."""
        entry = self.entry
        selector = entry.targets[entry.verb]
        if fault.selector_fields[entry.verb] == "tasks":
            self._resolve_tasks(selector, injection)
        elif fault.has_groups:
            self._resolve_groups(selector, injection)
        else:
            injection.nodes = self.targets[entry.label] = self._pick_nodes(selector)
        injection.names_peers = "peers" in entry.targets or bool(injection.groups)
        if "peers" in fault.selector_fields and not injection.groups:
            injection.peers = self._pick_peers(entry.targets.get("peers"), fault, injection.nodes)
        if fault.duration_range is not None:
            injection.duration = self.pick_time("for", *fault.duration_range)

    def resolve_step(self, sent_specs: SentSpecs) -> StepContext:
        """Return the context in which a command runs. Raise `NoMatch` if there are too few targets."""
        entry = self.entry
        if entry.via is not None:
            check_joined((entry.via,), self.cluster)
        selector, kinds = entry.targets[entry.verb], entry.action.selector_fields
        if kinds[entry.verb] == "nodes":
            names = self.targets[entry.label] = self._pick_nodes(selector)
        elif kinds[entry.verb] == "host":
            names = self.targets[entry.label] = selector.names
        else:
            names = (selector,)
        other_targets = {}
        for key, other in entry.targets.items():
            if key != entry.verb:
                other_targets[key] = (other,) if kinds[key] == "service" else self._pick_nodes(other)
        return StepContext(entry.label, names, entry.via, sent_specs, other_targets=other_targets)

    def _pick_nodes(self, selector: Any) -> tuple[str, ...]:
        names, is_random = resolve_nodes(selector, self.cluster, self._random_source, self.targets)
        if is_random:
            self._draws.append(("target", ", ".join(names)))
        return names

    def _resolve_tasks(self, selector: Any, injection: Injection) -> None:
        injection.tasks, is_random = resolve_tasks(selector, self.cluster, self._random_source)
        if is_random:
            self._draws.append(("target", ", ".join(name for _, _, name in injection.tasks)))
        self.targets[self.entry.label] = tuple(dict.fromkeys(node for node, _, _ in injection.tasks))

    def _resolve_groups(self, selector: Any, injection: Injection) -> None:
        groups = injection.groups = tuple(self._pick_nodes(group) for group in selector.parts)
        if reason := why_groups_overlap(groups):
            raise NoMatch(reason)
        injection.nodes, injection.peers = sum(groups[:-1], ()), sum(groups[1:], ())
        self.targets[self.entry.label] = sum(groups, ())

    def _pick_peers(self, selector: Any, fault: Fault, nodes: tuple[str, ...]) -> tuple[str, ...]:
        """Return the hosts at the other end of the links that a fault on `nodes` affects."""
        candidates = self.cluster.names if selector is None else self._pick_nodes(selector)
        # If the fault also affects the links among `nodes`, then these nodes are each other's peers.
        excluded = () if fault.includes_internal_links and len(nodes) > 1 else nodes
        peers = tuple(name for name in candidates if name not in excluded)
        if not peers and len(nodes) > 1:
            peers = tuple(candidates)  # all the peers are among `nodes`, so the links within that group are meant
        if not peers:
            raise NoMatch("no node is on the other side")
        return peers
