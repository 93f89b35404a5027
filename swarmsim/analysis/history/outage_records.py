"""Gives each outage of a service (see `downtime`) as a record, with a short cause that can be counted across runs.

The cause is the one that has the most of the outage's time down (see `down_causes`), or the last one if the service is
still down at the end. If the service was only degraded, it is the verb of the entry that took the replica.
"""

from bisect import bisect_left
from typing import NamedTuple

from swarmsim.api.values import Micros
from . import History
from .down_causes import causes_in, main_cause
from .downtime import ServiceOutage
from .first_causes import first_cause, verb_and_nodes
from .step_function import Period


class OutageRecord(NamedTuple):
    """A period in which a service lacked replicas. Times are in microseconds."""

    service: str
    since: Micros
    until: Micros
    down: Micros  # the time without any replica; 0 if the service was only degraded
    is_over: bool  # False if it lasts to the end of the run
    cause: str  # has no names or times
    nodes: tuple[str, ...]  # those of the entries that `cause` names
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
    total = sum(period.length for period in down)
    facts = name, outage.since, outage.until, total, outage.is_over
    if not down:
        cause = first_cause(history, name, outage.since, Period(outage.since, outage.until))
        return OutageRecord(*facts, *verb_and_nodes(cause.entry))
    parts = causes_in(history, name, down)
    cause = parts[-1][1] if down[-1].until == history.end else main_cause(parts)
    longest = max(down, key=lambda period: period.length)
    return OutageRecord(*facts, cause.text, cause.nodes, longest.since, cause.on_one_node_since)
