"""Gives each outage of a service (see `downtime`) as a record, with a short cause that can be counted across runs.

The cause is that of the outage's longest time down. It has the verb of the entry that took the last replica, if there
is one, and the first of these circumstances that applies, as in `crash: no leader`:

    no leader                   most of the time went into waiting for a leader
    no suitable node            most of it went into waiting for a node that could take a replica
    not restarted               for most of it, the restart policy allowed no new task
    dependency down             the last replica failed for lack of a service that it `needs`
    never started               no replica was lost
    single replica              only one replica was desired
    overlapping failures        the other replicas were already missing for another reason
    all replicas on one node    the entry hit a node that had all replicas
    all replicas at once        the entry hit several nodes, or the containers themselves

If the service was only degraded, the cause is the verb alone. `outage_causes` explains a single outage in depth.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerFailing, ContainerStarted, FaultStarted, HostCrashed
from . import History
from .downtime import ServiceOutage, first_loss
from .entries import TimelineAction
from .missing import outage_statuses
from .outage_causes import entry_of_loss
from .reasons import Reason, View
from .replicas import Loss
from .step_function import Period, StepFunction

ON_ONE_NODE = "all replicas on one node"
_WAITS = {
    Reason.NO_LEADER: "no leader",
    Reason.PENDING: "no suitable node",
    Reason.NO_NODE: "no suitable node",
    Reason.NOT_RESTARTED: "not restarted",
}


class OutageRecord(NamedTuple):
    """A period in which a service lacked replicas. Times are in microseconds."""

    service: str
    since: Micros
    until: Micros
    down: Micros  # the time without any replica; 0 if the service was only degraded
    is_over: bool  # False if it lasts to the end of the run
    cause: str  # has no names or times
    nodes: tuple[str, ...]  # those of the entry that `cause` names
    down_since: Micros | None = None  # the start of the longest time down
    on_one_node_since: Micros | None = None  # set if the cause is `all replicas on one node`


def outage_records(history: History, name: str) -> list[OutageRecord]:
    """Return the service's outages in order, including those in which it was only degraded."""
    return history.derived(_records, name) if name in history.downtime else []


def _records(history: History, name: str) -> list[OutageRecord]:
    downtime = history.downtime[name]
    starts = [period.since for period in downtime.down_periods]
    records = []
    for outage in downtime.outages:
        down = downtime.down_periods[bisect_left(starts, outage.since) : bisect_left(starts, outage.until)]
        records.append(_record(history, name, outage, down))
    return records


def _record(history: History, name: str, outage: ServiceOutage, down: tuple[Period, ...]) -> OutageRecord:
    longest = max(down, key=lambda period: period.length, default=Period(outage.since, outage.until))
    losses = _last_losses(history, name, outage.since, longest.since)
    loss = max(losses, default=None) or first_loss(history, name, View.AVAILABLE, longest)
    entry = entry_of_loss(history, loss) if loss else None
    verb, nodes = _verb_and_nodes(entry)
    total = sum(period.length for period in down)
    record = OutageRecord(name, outage.since, outage.until, total, outage.is_over, verb, nodes)
    if not down:
        return record
    desired = history.services.by_name[name].desired.at(longest.since)
    lost_together = [each for each in losses if entry_of_loss(history, each) is entry]
    if wait := _main_wait(history, name, longest):
        circumstance = wait
    elif loss is not None and isinstance(loss.event.event, ContainerFailing) and loss.event.event.needs:
        circumstance = "dependency down"
    elif not losses:
        circumstance = "never started"
    elif desired == 1:
        circumstance = "single replica"
    elif len(lost_together) < desired:
        circumstance = "overlapping failures"
    elif (since := _on_one_node_since(history, lost_together, nodes)) is not None:
        circumstance = ON_ONE_NODE
        record = record._replace(on_one_node_since=since)
    else:
        circumstance = "all replicas at once"
    return record._replace(cause=f"{verb}: {circumstance}" if verb else circumstance, down_since=longest.since)


def _last_losses(history: History, name: str, since: Micros, until: Micros) -> list[Loss]:
    """Return each replica's last loss between these times, both included."""
    losses = history.replicas.of(name).losses[View.AVAILABLE]
    first = bisect_left(losses, since, key=lambda loss: loss.at)
    last = bisect_right(losses, until, key=lambda loss: loss.at)
    return list({loss.replica: loss for loss in losses[first:last]}.values())


def _verb_and_nodes(entry: TimelineAction | None) -> tuple[str, tuple[str, ...]]:
    """Return no nodes for a fault that selects containers, because their placement makes no difference to it."""
    if entry is None:
        return "", ()
    event = entry.event
    if isinstance(event, HostCrashed):
        return "crash", (event.node,)
    if isinstance(event, FaultStarted):
        return event.kind, () if event.tasks else event.nodes
    return event.verb, event.nodes


def _main_wait(history: History, name: str, period: Period) -> str:
    times: Counter[str] = Counter()
    for part, status in outage_statuses(history, name, period):
        times[_WAITS.get(status.reason, "")] += part.length
    return max(times, key=times.__getitem__)


def _on_one_node_since(history: History, losses: list[Loss], nodes: tuple[str, ...]) -> Micros | None:
    """Return when the last of the lost replicas came to their node, or None unless they shared one of `nodes`."""
    places = history.derived(_places)
    shared = {places[loss.replica].at(loss.at) if loss.replica in places else "" for loss in losses}
    if len(shared) > 1 or not shared.issubset(nodes):
        return None
    moves = ((places[loss.replica].times, loss.at) for loss in losses)
    return max(times[bisect_right(times, at) - 1] for times, at in moves)


def _places(history: History) -> dict[str, StepFunction[str]]:
    """Return the node of each replica's latest container over time."""
    places: dict[str, StepFunction[str]] = {}
    for start in history.trace.of(ContainerStarted):
        places.setdefault(start.event.name, StepFunction("")).put(start.at, start.event.node)
    return places
