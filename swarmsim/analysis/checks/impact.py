"""Says what happened to the services in a run, whether or not its file asked (docs/running.md#the-last-line).

From the worst to the least, the kinds are: a start without data that matters, replicas or a job's completions that are
missing at the end, time with no replica serving, lost requests, and time with fewer replicas.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from enum import IntEnum, auto
from typing import NamedTuple

from swarmsim.api.grouping import group_by
from swarmsim.text import count_of, format_length, format_rough, join_and
from ..history import History, View
from ..history.downtime import time_at_lowest
from ..history.endings import Ending, work_at_end
from ..history.long_runs import is_long
from ..history.requests import losses_by_service
from ..history.step_function import Period

MAX_KINDS = 2


class Kind(IntEnum):
    """The kinds of impact, from the worst to the least."""

    DATA = auto()
    MISSING = auto()
    DOWN = auto()
    REQUESTS = auto()
    FEWER = auto()


class Impact(NamedTuple):
    kind: Kind
    size: int  # compares impacts of one kind: a count, or microseconds
    service: str
    fact: str  # completes the service's name, as in `ends with 1 of 2 replicas`

    def __str__(self) -> str:
        return f"{self.service} {self.fact}"


_OF_OTHERS = {
    Kind.DATA: "started without data",
    Kind.MISSING: "fell short",
    Kind.DOWN: "{were} down",
    Kind.REQUESTS: "lost some",
    Kind.FEWER: "lacked replicas",
}


def _losses(history: History) -> Iterator[Impact]:
    """Yield the missing replicas, starts without data and lost requests."""
    for name, service in history.services.by_name.items():
        if (work := work_at_end(history, name)).is_short:
            needed = count_of(work.needed, "completion" if service.is_job else "replica")
            yield Impact(Kind.MISSING, work.needed - work.done, name, f"ends with {work.done} of {needed}")
    for name, times in history.application.starts_without_data.items():
        fact = "started without its data" + (f" {len(times)} times" if len(times) > 1 else "")
        yield Impact(Kind.DATA, len(times), name, fact)
    for name, (lost, sent) in losses_by_service(history.clients).items():
        yield Impact(Kind.REQUESTS, lost, name, f"lost {lost} of {count_of(sent, 'request')}")


def _outages(history: History) -> Iterator[Impact]:
    format_time = format_rough if is_long(history) else format_length
    for name, downtime in history.downtime.items():
        work = work_at_end(history, name)
        if work.ending is Ending.FINISHED:
            continue
        if periods := [period for period in downtime.down_periods if not _is_first_start(history, name, period)]:
            total = sum(period.length for period in periods)
            length = format_time(total)
            time = f"{len(periods)} times, for {length} in all" if len(periods) > 1 else f"for {length}"
            yield Impact(Kind.DOWN, total, name, f"was down {time}")
        elif downtime.outages and not work.is_short:
            worst = min(downtime.outages, key=lambda outage: (outage.lowest, -outage.length))
            count, total = f"{worst.lowest}/{worst.desired}", downtime.total_degraded
            fact = f"was at {count} for {format_time(total)}"
            if time_at_lowest(history, name, worst) < total:
                fact = f"lacked replicas for {format_time(total)}, at worst {count}"
            yield Impact(Kind.FEWER, total, name, fact)


def _is_first_start(history: History, name: str, down: Period) -> bool:
    """Return whether the period ended with the service's first replica, and nothing held that one up.

    Only an outage that never ends includes such a start, and its `lowest` leaves it out.
    """
    record, first = history.replicas.of(name), history.downtime[name].outages[0]
    if not first.lowest or any(count for _, _, count in record.counts[View.AVAILABLE].spans(0, down.until)):
        return False
    held_up = {loss.replica for loss in history.interruptions(View.AVAILABLE).get(name, ()) if loss.at < down.until}
    statuses = (replica.status.at(down.until) for replica in record.replicas.values() if replica.name not in held_up)
    return any(status is not None and status.reason in View.AVAILABLE.value for status in statuses)


def describe_impact(history: History, stated: Container[tuple[Kind, str]] = ()) -> list[Impact]:
    """Return the worst impact of each of the worst two kinds. Its fact also names the other services of that kind.

    `stated` has the kinds that are left out, each with its service.
    """
    every = (*_losses(history), *_outages(history))
    impacts = [impact for impact in every if (impact.kind, impact.service) not in stated]
    impacts.sort(key=lambda impact: (impact.kind, -impact.size))
    described = []
    for worst, *others in list(group_by(impacts, lambda impact: impact.kind).values())[:MAX_KINDS]:
        verb = _OF_OTHERS[worst.kind].format(were="were" if len(others) > 1 else "was")
        rest = f", and {join_and([other.service for other in others], 2)} {verb} too" if others else ""
        described.append(worst._replace(fact=worst.fact + rest))
    return described
