"""Counts the containers of a service by place, for the expectations with `nodes` or `per`.

A *place* is a node, the nodes that have one value of a label, or all selected nodes together. Labels are read from the
store, so a container moves to another place when its node is relabelled. A place exists while one of its nodes is in
the store, whatever that node's state, or still has a container. A node without the label belongs to no place. While
there is no place at all, the count is 0.
"""

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.scenario.language.properties import PER_NODE
from .nodes import LabelChange
from .services import CountChange
from .step_function import StepFunction

if TYPE_CHECKING:
    from . import History


class PlaceQuery(NamedTuple):
    """What to count, where, and which counts are allowed in each place."""

    service: str
    only_serving: bool
    nodes: frozenset[str] | None  # None for all nodes
    per: str  # a label, `PER_NODE`, or "" to count the nodes together
    low: int
    high: int | None

    def allows(self, count: int) -> bool:
        return self.low <= count and (self.high is None or count <= self.high)

    def place_of(self, node: str, labels: Iterable[tuple[str, str]]) -> str | None:
        """Return the name of the node's place, or None if it has none."""
        if self.nodes is not None and node not in self.nodes:
            return None
        if not self.per:
            return ""
        return node if self.per == PER_NODE else dict(labels).get(self.per)


class PlaceCount(NamedTuple):
    """The place that has had a wrong count for longest. If there is none, `is_met` is set."""

    is_met: bool
    place: str | None = ""  # None while there is no place; "" for all places, or for the nodes together
    containers: int = 0


class Places:
    """The answer to one query over time. `catch_up` reads what the history has received since the last call."""

    def __init__(self, query: PlaceQuery) -> None:
        self.query = query
        #: The writes that moved a node into or out of a place.
        self.moves: list[LabelChange] = []
        self._place_of: dict[str, str | None] = {}  # by host; that of its containers, even after a removal
        self._place_of_id: dict[str, str | None] = {}
        self._newest_id: dict[str, str] = {}  # by host
        self._members: dict[str, set[str]] = {}  # the IDs of the nodes in the store, by place
        self._on_node: Counter[str] = Counter()
        self._in_place: Counter[str | None] = Counter()
        self._wrong: dict[str, None] = {}
        self._labels_read = self._counts_read = 0
        if not query.per:
            self._place_of, self._members = dict.fromkeys(query.nodes or (), ""), {"": set(query.nodes or ())}
            self._check("")
        self.steps = StepFunction(self._value())

    def catch_up(self, history: History) -> None:
        labels, counts = history.nodes.label_changes if self.query.per else [], count_changes(self.query, history)
        changes: list[LabelChange | CountChange] = [*labels[self._labels_read :], *counts[self._counts_read :]]
        for change in sorted(changes, key=lambda change: change.at):
            if isinstance(change, LabelChange):
                self._move(change)
            else:
                self._on_node[change.node] += change.change
                self._in_place[self._place_of.get(change.node)] += change.change
                self._check(self._place_of.get(change.node))
            self.steps.put(change.at, self._value())
        self._labels_read, self._counts_read = len(labels), len(counts)

    def holds_without(self, nodes: Iterable[str]) -> bool:
        """Return whether the counts would still be allowed with one container fewer on each of these nodes."""
        lost = Counter(self._place_of.get(node) for node in nodes)
        return all(self.query.allows(self._in_place[place] - lost[place]) for place in lost if place is not None)

    def _move(self, change: LabelChange) -> None:
        if change.id not in self._place_of_id:
            self._newest_id[change.node] = change.id
        old = self._place_of_id.get(change.id)
        new = self._place_of_id[change.id] = (
            None if change.labels is None else self.query.place_of(change.node, change.labels)
        )
        left = self._place_of.get(change.node)
        if change.labels is not None and self._newest_id[change.node] == change.id:
            self._place_of[change.node] = new
            self._in_place[left] -= self._on_node[change.node]
            self._in_place[new] += self._on_node[change.node]
        if old is not None:
            self._members[old].discard(change.id)
        if new is not None:
            self._members.setdefault(new, set()).add(change.id)
        if old != new:
            self.moves.append(change)
        for place in (old, left, new):
            self._check(place)

    def _check(self, place: str | None) -> None:
        if place is None:
            return
        exists = bool(self._members.get(place) or self._in_place[place])
        if exists:
            self._members.setdefault(place, set())
        else:
            self._members.pop(place, None)
        if exists and not self.query.allows(self._in_place[place]):
            self._wrong[place] = None
        else:
            self._wrong.pop(place, None)

    def _value(self) -> PlaceCount:
        for place in self._wrong:
            return PlaceCount(False, place, self._in_place[place])
        if not self._members:
            return PlaceCount(self.query.allows(0), None)
        return PlaceCount(True, "", self._in_place[""] if not self.query.per else 0)


def count_changes(query: PlaceQuery, history: History) -> list[CountChange]:
    """Return the starts and ends of the query's containers on all nodes, in order."""
    if query.only_serving:
        return history.replicas.of(query.service).serving_changes
    service = history.services.by_name.get(query.service)
    return [] if service is None else service.running_changes


def places_of(query: PlaceQuery, history: History) -> Places:
    """Return the answer to the query. It is kept, so that a `when` condition reads each event only once."""
    if query not in history.places:
        history.places[query] = Places(query)
    history.places[query].catch_up(history)
    return history.places[query]
