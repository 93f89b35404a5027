"""Finds the periods in which a service was under-replicated. `downtime` derives the reported outages from them.

A service is under-replicated while fewer tasks serve (receive traffic) than are required. Normally the desired number
is required. While a service is being created or scaled up, only the number that it has already reached is required,
because nothing has been lost. Replicas that are still missing at the end of the run count as missing from the time they
were first desired. A job never requires any running tasks.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from swarmsim.api.values import Micros
from .services import ReplicaLevel, ServiceHistory


class ServiceOutage(NamedTuple):
    """A period in which a service was under-replicated."""

    since: Micros
    until: Micros
    seq: int  # the event that ended the period; 0 if the period lasts to the end of the run
    lowest: int  # the lowest number of serving tasks, not counting the ramp-up after a create or scale
    desired: int  # the desired number at the time of `lowest`

    @property
    def length(self) -> Micros:
        return self.until - self.since

    @property
    def is_over(self) -> bool:
        return self.seq > 0


def outages(service: ServiceHistory, end: Micros) -> list[ServiceOutage]:
    """Return the service's outages in order, for a run that ended at `end`."""
    return [] if service.is_job else outages_of_levels(service.levels, end)


def outages_of_levels(levels: Sequence[ReplicaLevel], end: Micros) -> list[ServiceOutage]:
    """Return the outages in a series of replica counts, in order."""
    levels = [level for level in last_per_microsecond(levels) if level.at < end]
    if not levels:
        return []
    periods: list[ServiceOutage] = []
    since: Micros | None = None
    for level, required in required_replicas(levels):
        if level.serving < required:
            since = level.at if since is None else since
        elif since is not None:
            periods.append(_outage(levels, since, level.at, level.seq))
            since = None
    if levels[-1].serving < levels[-1].desired:
        since = _under_replicated_since(levels)  # include replicas that never started, and absorb later outages
        periods = [period for period in periods if period.until <= since]
        periods.append(_outage(levels, since, end, 0))
    return periods


def required_replicas(levels: Sequence[ReplicaLevel]) -> Iterator[tuple[ReplicaLevel, int]]:
    """Yield each level with its required replicas: the most that have served so far, capped at the desired number."""
    required = 0
    for level in levels:
        required = min(level.desired, max(required, level.serving))
        yield level, required


def last_per_microsecond(levels: Sequence[ReplicaLevel]) -> list[ReplicaLevel]:
    """Keep only the last level of each microsecond."""
    return [a for i, a in enumerate(levels) if i + 1 == len(levels) or levels[i + 1].at != a.at]


def _under_replicated_since(levels: Sequence[ReplicaLevel]) -> Micros:
    """Return the start of the final, unbroken period in which fewer tasks served than were desired."""
    since = levels[0].at
    for before, level in pairwise(levels):
        if before.serving >= before.desired:
            since = level.at
    return since


def _outage(levels: Sequence[ReplicaLevel], since: Micros, until: Micros, seq: int) -> ServiceOutage:
    """Build an outage with the worst level of the period. Of an initial ramp-up, only the last level is considered."""
    before = next((level.serving for level in reversed(levels) if level.at < since), 0)
    within = [level for level in levels if since <= level.at < until]
    start = 0
    while start + 1 < len(within) and before <= within[start].serving <= within[start + 1].serving:
        before = within[start].serving
        start += 1
    worst = min(within[start:], key=lambda level: level.serving)
    return ServiceOutage(since, until, seq, worst.serving, worst.desired)
