"""Judges the expectations with `nodes` or `per`, and finds the scheduler's decision behind a failure.

All places form one condition, which is true while each of them has an allowed count. The entries that are related to
it are those of the service, and those that move a node to another place. Unlike a count of the whole service, it says
nothing about a recovery, so it may stay true during an outage.
"""

from functools import partial
from itertools import dropwhile
from typing import NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.missing import shortfall
from swarmsim.analysis.history.places import PlaceCount, PlaceQuery, Places, count_changes, places_of
from swarmsim.analysis.history.services import CountChange, should_run
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.states import Availability
from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import PER_NODE
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.events import TaskPlaced
from swarmsim.trace.recorder import Recorded
from .. import related
from ..verdict import FAIL, BoundExpectation
from .answer import Answer, counts_of, describe_wanted, outage_view
from .levels import LevelProperty, is_counted
from .quantity import Quantity, Wording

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
            places=describe_places(e),
        )
        return [quantity]

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        answer = super().judge(e, history, end)
        decision = deciding_placement(e, history, answer.failed_at) if answer.state is FAIL else None
        return answer if decision is None else answer._replace(decision=decision.seq)

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        condition = f"{q.service} to have {describe_wanted(e)} {describe_places(e)}"
        return Wording(condition, lambda value: f"it had {q.format_value(value)}", partial(_causes, e, q, history))


def _causes(e: BoundExpectation, q: Quantity, history: History, since: Micros, at: Micros) -> list[str]:
    from .level_texts import explain_absence, explain_onset
    from .state_texts import explain_desired, explain_no_rebalancing, explain_shortfall

    if absence := explain_absence(e, history):
        return absence
    outage = explain_shortfall(history, q.service, at, outage_view(e)) if _lacks_replica(e, history, at) else []
    causes = outage or explain_onset(q, q.service, history, at)
    place = _wrong_place(e, history, at)
    stays = explain_no_rebalancing(history, e.names, place.nodes, at) if place and not place.has_too_many else []
    own = [] if outage and deciding_placement(e, history, at) is None else explain_place(e, history, at)
    return [*causes[:1], *stays, *own, *causes[1:]] or explain_desired(history, q.service, at)


def _lacks_replica(e: BoundExpectation, history: History, at: Micros) -> bool:
    """Return whether a place has too few containers while a replica is missing that was there, or has no node."""
    place, missing = _wrong_place(e, history, at), shortfall(history, e.names[0], at, outage_view(e))
    if place is None or place.has_too_many or missing is None:
        return False
    names = {name for group in missing.groups for name in group.names}
    tasks = (task.at(at) for task in history.tasks.by_id.values() if task.last.name in names)
    return any(task.node in place.nodes or not task.node for task in tasks if task is not None)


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
        return f"on {'each of ' if len(e.nodes or ()) > 1 else ''}{nodes}" if nodes else "on each node"
    where = f"{'on' if len(e.nodes or ()) == 1 else 'across'} {nodes}" if nodes else ""
    return f"in each {e.per} {where}".rstrip() if e.per else where


def _describe_place(e: BoundExpectation, place: str) -> str:
    if not e.per:
        return describe_places(e)
    return f"on {place}" if e.per == PER_NODE else f"in {e.per} {place}"


def _format_count(e: BoundExpectation, value: PlaceCount) -> str:
    if value.place is None:
        return (
            "0 (none of the nodes was in the swarm)"
            if e.per == PER_NODE
            else f"0 (none of the nodes had the label `{e.per}`)"
        )
    if e.per and value.is_met:
        return f"met {describe_places(e)}"
    return f"{value.containers} {_describe_place(e, value.place)}"


class WrongPlace(NamedTuple):
    """A place with a wrong count at one time."""

    name: str  # with a preposition, such as `in zone a`
    has_too_many: bool
    nodes: dict[str, Micros]  # each with the time since which it has been in the place
    counted: list[CountChange]  # the start of each container that is counted, oldest first
    lost: list[CountChange]  # the end of each container that was counted earlier, oldest first


def _wrong_place(e: BoundExpectation, history: History, at: Micros) -> WrongPlace | None:
    query = _query(e)
    value = places_of(query, history).steps.at(at)
    if value.is_met or value.place is None:
        return None
    nodes: dict[str, Micros] = {}
    for change in history.nodes.label_changes:
        if change.at <= at and change.labels is not None:
            if query.place_of(change.node, change.labels) == value.place:
                nodes.setdefault(change.node, change.at)
            else:
                nodes.pop(change.node, None)
    last = {c.task: c for c in count_changes(query, history) if c.at <= at and c.node in nodes}
    counted, lost = ([change for change in sorted(last.values()) if change.change == sign] for sign in (1, -1))
    return WrongPlace(_describe_place(e, value.place), value.containers > query.low, nodes, counted, lost)


def deciding_placement(e: BoundExpectation, history: History, at: Micros) -> Recorded | None:
    """Return the decision that put the newest container into a place with too many.

    For a place with too few, return the decision that sent the replica which it lost last elsewhere. If it lost none,
    return the last decision that passed it over. No decision is at fault if the place has a task that is not counted.
    """
    place, service = _wrong_place(e, history, at), history.services.by_name.get(e.names[0])
    if place is None or service is None or not place.nodes:
        return None
    placed = [r for r in history.trace.of(TaskPlaced) if service_of(r.event.name) == service.name]
    if place.has_too_many:
        return next((r for r in reversed(placed) if r.event.task == place.counted[-1].task), None)
    if service.mode.startswith("global") or _uncounted_tasks(e, history, place, at):
        return None
    if place.lost:
        lost = history.replicas.tasks[place.lost[-1].task]
        successors = dropwhile(lambda r: r.event.task != lost.id, (r for r in placed if r.event.name == lost.name))
        return next((r for r in successors if r.event.node not in place.nodes), None)
    since = min(place.nodes.values())
    return next((r for r in reversed(placed) if r.event.node not in place.nodes and since <= r.at <= at), None)


def _uncounted_tasks(e: BoundExpectation, history: History, place: WrongPlace, at: Micros) -> list[str]:
    """Describe the tasks that should run in the place, and have never been counted."""
    known = {change.task for change in (*place.counted, *place.lost)}
    texts = []
    for task in history.replicas.of(e.names[0]).tasks:
        stored = history.tasks.by_id[task.id].at(at) if task.id in history.tasks.by_id else None
        status = task.status.at(at)
        if status and should_run(stored) and stored and stored.node in place.nodes and task.id not in known:
            texts.append(f"{task.name} on {stored.node} was {status.reason.text}")
    return texts


def explain_place(e: BoundExpectation, history: History, at: Micros) -> list[str]:
    """Say why a place had too many or too few containers at that time."""
    place = _wrong_place(e, history, at)
    if place is None:
        return []
    decision, tasks = deciding_placement(e, history, at), history.replicas.tasks
    if place.has_too_many:
        names = sorted(tasks[change.task].name for change in place.counted)
        sentences = [f"Counted {place.name} at {format_seconds(at)}: {join_and(names, MAX_NAMES)}."]
    else:
        sentences = [
            f"{tasks[c.task].name} stopped {e.property} on {c.node} at {format_seconds(c.at)}." for c in place.lost[-1:]
        ]
        sentences += [f"At {format_seconds(at)}, {text}." for text in _uncounted_tasks(e, history, place, at)[:1]]
    if decision is None:
        return sentences or _describe_nodes(history, place, at)
    placed: TaskPlaced = decision.event
    where = placed.node if place.has_too_many else f"{placed.node} instead"
    text = f"The scheduler placed {placed.name} on {where} at {format_seconds(decision.at)}: {placed.why}"
    for name, _, rejected in () if place.has_too_many else placed.refusals:
        if own := [node for node in rejected if node in place.nodes]:
            text += f"; its `{name}` filter rejected {join_and(own, MAX_NAMES)}"
    return [f"{text}.", *sentences]


def _describe_nodes(history: History, place: WrongPlace, at: Micros) -> list[str]:
    """Name the drained nodes of a place that got no task, or say that it appeared after the tasks were placed."""
    nodes = [history.nodes.by_name[name] for name in place.nodes]
    if drained := [node.name for node in nodes if node.availability.at(at) is Availability.DRAIN]:
        return [f"{join_and(drained, MAX_NAMES)} {'was' if len(drained) == 1 else 'were'} drained."]
    if not place.lost and (since := min(place.nodes.values(), default=0)):
        return [f"The count {place.name} began only at {format_seconds(since)}, when a node joined or was labelled."]
    return []
