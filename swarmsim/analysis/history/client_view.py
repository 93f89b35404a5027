"""Measures how long a client on another node got no answer from each service (docs/measures.md#unreachable).

This is the measure of `downtime`, without the available tasks to whose nodes the client had no route (see `routes`).

Every service is measured, even one without a network or a port, as if the client shared a network with it. Reports add
the time where it is at least a second longer than the time down. `test` measures it only for `--json`, because gossip
takes time.

A run without `duration` can end before the routes are back. Gossip alone then goes on for up to five minutes to
complete the figure, except with invariants. If that is not enough, the report says `until the end`.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import islice
from typing import TYPE_CHECKING

from swarmsim.api.values import Micros
from .downtime import (
    MIN_UPTIME,
    Correction,
    Downtime,
    Isolation,
    availability_levels,
    isolation_periods,
    read_downtime,
    read_unreachable,
)
from .routes import NoRoute, Routes
from .services import ServingPeriod
from .starts import FOREVER
from .step_function import StepFunction

if TYPE_CHECKING:
    from . import History


class ClientView:
    """In `downtime`, a service's time *down* is its time *unreachable*, and *degraded* means *partly unreachable*.

    If the run skipped gossip, only blocked overlay traffic can make these times differ from `History.downtime`.
    """

    def __init__(self, history: History) -> None:
        self._history, self._isolated = history, isolation_periods(history)
        self._gaps: dict[str, list[NoRoute]] = {}  # by service: one for each available task without a route
        routes = Routes(history.trace).periods
        for task, periods in history.services.served.items() if routes else ():
            for served in periods:
                if served.node in routes and task not in history.services.by_name[served.service].former_tasks:
                    for gap in _while_available(routes[served.node], served, self._isolated.get(served.node, [])):
                        self._gaps.setdefault(served.service, []).append(gap)
        self._hidden = {name: list(_corrections(gaps)) for name, gaps in self._gaps.items()}

    @cached_property
    def downtime(self) -> dict[str, Downtime]:
        history = self._history
        return history.downtime | (read_downtime(history, history.end, self._hidden) if self._hidden else {})

    def is_worse(self, service: str) -> bool:
        """Return whether the service was unreachable for at least a second longer than it was down."""
        seen, own = self.downtime[service], self._history.downtime[service]
        return seen.total_down - own.total_down >= MIN_UPTIME or seen.ends_down > own.ends_down

    def cause(self, service: str, partly: bool = False) -> NoRoute | None:
        """Return the missing route that added most to the time in which the service was unreachable, or partly."""
        periods = self.downtime[service].degraded_periods if partly else self.downtime[service].down_periods

        def overlap(gap: NoRoute) -> Micros:
            first = bisect_right(periods, gap.since, key=lambda period: period.until)
            end = bisect_right(periods, gap.until, key=lambda period: period.since)
            return sum(min(gap.until, until) - max(gap.since, since) for since, until in periods[first:end])

        return max(filter(overlap, self._gaps.get(service, ())), key=overlap, default=None)

    @cached_property
    def _cut_off(self) -> dict[str, StepFunction[int]]:
        return read_unreachable(self._history)  # in a live run, `History.unreachable` would be out of date

    def hidden_tasks(self, service: str) -> StepFunction[int]:
        """Return the number of serving tasks that the client cannot reach, including those that are cut off."""
        cut_off = self._cut_off[service]
        changes = [
            (at, new - old) for at, old, new in zip(cut_off.times, [0, *cut_off.values], cut_off.values, strict=False)
        ]
        count = StepFunction(0)
        for at, change in sorted([*changes, *((item.at, -item.change) for item in self._hidden.get(service, ()))]):
            count.put(at, count.now + change)
        return count

    def answering(self) -> dict[str, StepFunction[int]]:
        """Return the number of tasks that answer the client, by service."""
        counts = {}
        for name, _, levels in availability_levels(self._history, self._isolated, self._history.end, self._hidden):
            counts[name] = StepFunction(0)
            for level in levels:
                counts[name].put(level.at, level.serving)
        return counts


def _while_available(gaps: Sequence[NoRoute], served: ServingPeriod, cuts: Sequence[Isolation]) -> Iterator[NoRoute]:
    """Yield the parts of a node's `gaps` in which the task served and the node was not cut off."""
    served_until = FOREVER if served.until is None else served.until
    for gap in islice(gaps, bisect_right(gaps, served.since, key=lambda gap: gap.until), None):
        if gap.since >= served_until:
            return
        since, until = max(gap.since, served.since), min(gap.until, served_until)
        for cut in islice(cuts, bisect_right(cuts, since, key=lambda cut: cut.until), None):
            if cut.since >= until:
                break
            if since < cut.since:
                yield gap._replace(since=since, until=cut.since)
            since = cut.until
        if since < until:
            yield gap._replace(since=since, until=until)


def _corrections(gaps: Sequence[NoRoute]) -> Iterator[Correction]:
    for gap in gaps:
        yield Correction(gap.since, gap.start_seq, -1)
        if gap.until < FOREVER:
            yield Correction(gap.until, gap.end_seq or gap.start_seq, 1)
