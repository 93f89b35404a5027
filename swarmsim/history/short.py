"""When a service was short of serving tasks. `downtime` builds the outages that users see on this.

A service is short while fewer of its tasks serve than it owes; `services` says when a task serves. It owes as many as
are wanted; but while it is being created or scaled up, no more than it has had already, for nothing has been lost then.
What it never reaches by the end of the run counts after all, from the moment at which that many were wanted. A job owes
nothing at any one time.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from ..api.values import Micros
from .services import Level, Service


class Outage(NamedTuple):
    """A time in which a service was short. `seq`: of the event that ended it; 0: it lasts to the end of the run.

    `lowest` of `wanted` served when it was worst: of a service that was created or scaled up, once its start was over.
    """

    since: Micros
    until: Micros
    seq: int
    lowest: int
    wanted: int

    @property
    def length(self) -> Micros:
        return self.until - self.since

    @property
    def is_over(self) -> bool:
        return self.seq > 0


def outages(service: Service, end: Micros) -> list[Outage]:
    """All times in which it was short, in order, in a run that ended at `end`."""
    return [] if service.is_job else outages_of_levels(service.levels, end)


def outages_of_levels(levels: Sequence[Level], end: Micros) -> list[Outage]:
    """The same for any series of levels."""
    levels = [level for level in whole_microseconds(levels) if level.at < end]
    if not levels:
        return []
    found: list[Outage] = []
    since: Micros | None = None
    for level, debt in owed(levels):
        if level.serving < debt:
            since = level.at if since is None else since
        elif since is not None:
            found.append(_outage(levels, since, level.at, level.seq))
            since = None
    if levels[-1].serving < levels[-1].wanted:
        since = _wanting_since(levels)  # what it never had counts as well, and the outages since then with it
        found = [one for one in found if one.until <= since]
        found.append(_outage(levels, since, end, 0))
    return found


def owed(levels: Sequence[Level]) -> Iterator[tuple[Level, int]]:
    """Each level with what the service owes then: what it has had already, at most what is wanted."""
    had = 0
    for level in levels:
        had = min(level.wanted, max(had, level.serving))
        yield level, had


def whole_microseconds(levels: Sequence[Level]) -> list[Level]:
    """The last word of each microsecond."""
    return [a for i, a in enumerate(levels) if i + 1 == len(levels) or levels[i + 1].at != a.at]


def _wanting_since(levels: Sequence[Level]) -> Micros:
    """Since when, without a break until the end, fewer have served than are wanted."""
    since = levels[0].at
    for before, level in pairwise(levels):
        if before.serving >= before.wanted:
            since = level.at
    return since


def _outage(levels: Sequence[Level], since: Micros, until: Micros, seq: int) -> Outage:
    """With the worst level in that time. Tasks that come up one by one are no outage: the last of them counts."""
    before = next((level.serving for level in reversed(levels) if level.at < since), 0)
    within = [level for level in levels if since <= level.at < until]
    start = 0
    while start + 1 < len(within) and before <= within[start].serving <= within[start + 1].serving:
        before = within[start].serving
        start += 1
    worst = min(within[start:], key=lambda level: level.serving)
    return Outage(since, until, seq, worst.serving, worst.wanted)
