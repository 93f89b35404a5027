"""Judges the expectations with `nodes` or `per`, and finds the scheduler's decision behind a failure.

All places form one condition, which is true while each of them has an allowed count. The entries that are related to
it are those of the service, and those that move a node to another place. Unlike a count of the whole service, it says
nothing about a recovery, so it may stay true during an outage.
"""

from __future__ import annotations

from functools import partial
from itertools import dropwhile

from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import PER_NODE
from swarmsim.text import join_and
from swarmsim.trace.events import TaskPlaced
from swarmsim.trace.recorder import Recorded
from ..history import History
from ..history.places import ALL_MET, NO_PLACE, PlaceCount, PlaceQuery, Places, count_changes, places_of
from ..history.services import CountChange
from ..history.traffic import service_of
from . import related
from .answer import Answer, counts_of
from .levels import LevelProperty, Quantity, is_counted
from .verdict import FAIL, PASS, UNKNOWN, BoundExpectation, format_seconds

MAX_NAMES = 4


class PlacedContainers(LevelProperty):
    """The number of a service's running or serving containers in each place."""

    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        places = places_of(_query(e), history)
        quantity = Quantity(
            places.steps,
            lambda value: value.is_met,
            partial(_format_count, e),
            partial(_is_related, places),
            includes=partial(is_counted, e, history),
            service=e.names[0],
            holds_without=places.holds_without,
        )
        return [quantity]

    def holds_now(self, e: BoundExpectation, history: History) -> bool:
        value = places_of(_query(e), history).steps.now
        return value.is_met and value != NO_PLACE

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        answer, steps = super().judge(e, history, end), places_of(_query(e), history).steps
        if answer.state is FAIL:
            decision = deciding_placement(e, history, steps.at(answer.failed_at), answer.failed_at)
            return answer._replace(decision=decision.seq if decision else 0)
        since = e.from_ if e.within is None else (e.after or 0) + e.within[1]
        judged = steps.spans(end if e.at_end else min(since, end), min(e.until or end + 1, end + 1))
        if answer.state is PASS and all(value == NO_PLACE for _, _, value in judged):
            return Answer(UNKNOWN, f"{_format_count(e, NO_PLACE)} at that time")
        return answer


def _query(e: BoundExpectation) -> PlaceQuery:
    nodes = None if e.nodes is None else frozenset(e.nodes)
    return PlaceQuery(e.names[0], e.property == "serving", nodes, e.per, *counts_of(e))


def _is_related(places: Places, history: History, disturbance: related.Disturbance, change: Micros) -> bool:
    movers = (history.entry_behind(move.seq) for move in places.moves if move.at == change)
    return disturbance.action in movers or related.to_service(places.query.service, history, disturbance, change)


def describe_places(e: BoundExpectation) -> str:
    """Say where the condition must hold, such as `in each zone` or `on w1 and w2`."""
    nodes = "" if e.nodes is None else join_and(e.nodes, MAX_NAMES)
    if e.per == PER_NODE:
        return f"on each of {nodes}" if nodes else "on each node"
    where = f"{'on' if len(e.nodes or ()) == 1 else 'across'} {nodes}" if nodes else ""
    return f"in each {e.per} {where}".rstrip() if e.per else where


def _describe_place(e: BoundExpectation, place: str) -> str:
    if not e.per:
        return describe_places(e)
    return f"on {place}" if e.per == PER_NODE else f"in {e.per} {place}"


def _format_count(e: BoundExpectation, value: PlaceCount) -> str:
    if value == NO_PLACE:
        return "no node was in the swarm" if e.per == PER_NODE else f"no node had the label `{e.per}`"
    if e.per and value == ALL_MET:
        return f"met {describe_places(e)}"
    return f"{value.containers} {_describe_place(e, value.place)}"


def _changes_in(e: BoundExpectation, history: History, place: str, at: Micros) -> tuple[set[str], list[CountChange]]:
    """Return the nodes of the place at that time, and the last change until then of each container on them."""
    query = _query(e)
    labels = {change.node: change.labels for change in history.nodes.label_changes if change.at <= at}
    nodes = {node for node in history.nodes.by_name if query.place_of(node, labels.get(node)) == place}
    changes = {c.task: c for c in count_changes(query, history) if c.at <= at and c.node in nodes}
    return nodes, sorted(changes.values())


def deciding_placement(e: BoundExpectation, history: History, value: PlaceCount, at: Micros) -> Recorded | None:
    """Return the decision that put the newest container into a place with too many.

    For a place with too few, return the decision that sent the replica which it lost last to another place. If it lost
    none, return the last decision for another place.
    """
    if value.is_met:
        return None
    nodes, changes = _changes_in(e, history, value.place, at)
    placed = [r for r in history.trace.of(TaskPlaced) if service_of(r.event.name) == e.names[0]]
    if value.containers > counts_of(e)[0]:
        newest = [change.task for change in changes if change.change > 0][-1]
        return next((r for r in reversed(placed) if r.event.task == newest), None)
    if lost := [change.task for change in changes if change.change < 0]:
        own = [r for r in placed if r.event.name == history.replicas.tasks[lost[-1]].name]
        successors = list(dropwhile(lambda r: r.event.task != lost[-1], own))
        return next((r for r in successors if r.event.node not in nodes), None)
    return next((r for r in reversed(placed) if r.event.node not in nodes and r.at <= at), None)


def explain_place(e: BoundExpectation, history: History, value: PlaceCount, at: Micros) -> list[str]:
    """Say why a place had too many or too few containers at that time."""
    if value.is_met:
        return []
    nodes, changes = _changes_in(e, history, value.place, at)
    place, is_too_many = _describe_place(e, value.place), value.containers > counts_of(e)[0]
    names = {change: history.replicas.tasks[change.task].name for change in changes}
    sentences = []
    if is_too_many:
        present = sorted(name for change, name in names.items() if change.change > 0)
        sentences.append(f"Counted {place} at {format_seconds(at)}: {join_and(present, MAX_NAMES)}.")
    elif lost := [change for change in changes if change.change < 0]:
        last = lost[-1]
        sentences.append(f"{names[last]} stopped {e.property} on {last.node} at {format_seconds(last.at)}.")
    if decision := deciding_placement(e, history, value, at):
        placed: TaskPlaced = decision.event
        where = placed.node if is_too_many else f"{placed.node} instead"
        sentences.append(
            f"The scheduler placed {placed.name} on {where} at {format_seconds(decision.at)}: {placed.why}."
        )
        for name, _, rejected in () if is_too_many else placed.refusals:
            if own := [node for node in rejected if node in nodes]:
                sentences.append(f"Its `{name}` filter rejected {join_and(own, MAX_NAMES)}.")
    return sentences
