"""Counts the containers of a service by place, for the expectations with `nodes` or `per`.

A *place* is a node, the nodes that have one value of a label, or all selected nodes together. Labels are read from the
store, so a container moves to another place when its node is relabelled. A place exists while one of its nodes is in
the store, whatever that node's state. A node without the label belongs to no place.
"""

from __future__ import annotations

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

    def place_of(self, node: str, labels: Iterable[tuple[str, str]] | None) -> str | None:
        """Return the name of the node's place, or None if it has none. `labels` is None if it is not in the store."""
        if self.nodes is not None and node not in self.nodes:
            return None
        if not self.per:
            return ""
        if labels is None:
            return None
        return node if self.per == PER_NODE else dict(labels).get(self.per)


class PlaceCount(NamedTuple):
    """The place that has had a wrong count for longest. If there is none, `is_met` is set."""

    is_met: bool
    place: str = ""
    containers: int = 0


#: The value while every place of a `per` has an allowed count, and the value while there is no place.
ALL_MET, NO_PLACE = PlaceCount(True), PlaceCount(True, containers=-1)


class Places:
    """The answer to one query over time. `catch_up` reads what the history has received since the last call."""

    def __init__(self, query: PlaceQuery) -> None:
        self.query = query
        #: The writes that moved a node into or out of a place.
        self.moves: list[LabelChange] = []
        self._place_of: dict[str, str | None] = dict.fromkeys(() if query.per else query.nodes or (), "")
        self._nodes_in: Counter[str | None] = Counter(self._place_of.values())
        self._on_node: Counter[str] = Counter()
        self._in_place: Counter[str | None] = Counter()
        self._wrong: dict[str, None] = {}
        self._existing = 0 if query.per else 1
        self._labels_read = self._counts_read = 0
        self._check("" if not query.per else None)
        self.steps = StepFunction(self._value())

    def catch_up(self, history: History) -> None:
        labels, counts = history.nodes.label_changes, count_changes(self.query, history)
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
        old, new = self._place_of.get(change.node), self.query.place_of(change.node, change.labels)
        if old == new:
            return
        self._place_of[change.node] = new
        self.moves.append(change)
        for place, sign in ((old, -1), (new, 1)):
            self._in_place[place] += sign * self._on_node[change.node]
            if place is not None:
                existed = self._nodes_in[place] > 0
                self._nodes_in[place] += sign
                self._existing += (self._nodes_in[place] > 0) - existed
                self._check(place)

    def _check(self, place: str | None) -> None:
        if place is None:
            return
        if self._nodes_in[place] and not self.query.allows(self._in_place[place]):
            self._wrong[place] = None
        else:
            self._wrong.pop(place, None)

    def _value(self) -> PlaceCount:
        for place in self._wrong:
            return PlaceCount(False, place, self._in_place[place])
        if not self.query.per:
            return PlaceCount(True, "", self._in_place[""])
        return ALL_MET if self._existing else NO_PLACE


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
