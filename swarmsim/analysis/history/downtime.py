"""Measures how long each service was down or degraded. Every command and expectation uses this measure.

These are the exact rules behind docs/measures.md. Each service is measured by itself, and jobs are not measured.

The *desired* number of a replicated service is `replicas` in the managers' store, and 0 while the service does not
exist. For a global service it is the number of nodes that need a task (see `needed_nodes`), but at least 1 once the
service has had a task. It falls only with a command, and not when a failed node is marked DOWN.

The record in `replicas` says which replicas are *available*. The time *unreachable* is the same measure for the
replicas that are reachable, except that the service is not down while any task is serving, or while each client reaches
some task (see `routes`).

A period with fewer available replicas than desired contains at most one *outage*, which ends with the period. It begins
with the first *loss*: a replica stops being available, even if another one starts in the same microsecond, or a start
is interrupted (see `starts`). A period without a loss is an ordinary start, however long it takes. In addition:

1. A period that lasts until the end of the run is an outage from its beginning, and the service has *not recovered*.
2. An outage is ignored if it is over both when the first fault or step begins and when the first start is complete.
   That start is complete when, from `steady` on, each service has had all its replicas; one that does not get them
   before the first fault or step is left out. If the swarm is not steady by then, that entry's time is used instead.
3. Outages less than a second apart are one, including the time between them. A container that lives for less than a
   second does not end an outage in the last second of a run either.

The service is *down* in the parts of an outage without an available task; parts less than a second apart are one. The
wait for its very first replica does not count, unless an entry came first. It is *degraded* in the other parts,
except those shorter than 50 ms in an outage in which it is also down.

If the run begins in the state of a `now` section, the measures begin there too, and a missing replica counts as lost.

For example, w1 crashes at 10 s while three replicas are still starting, which takes 22 s. The service is down from 10 s
until the other two are up at 22 s, and degraded until the replacement is up.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import dropwhile, groupby, pairwise
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from .reasons import View
from .replicas import Loss
from .services import ReplicaLevel
from .step_function import FOREVER, Period, joint_spans

if TYPE_CHECKING:
    from . import History

#: Outages that are less than this far apart are merged.
MIN_UPTIME: Micros = 1_000_000
#: Replicas that stop or start within this time count as simultaneous, so the service is not degraded in between.
MIN_DEGRADED_TIME: Micros = 50_000


class ServiceOutage(NamedTuple):
    """A period in which a service was under-replicated."""

    since: Micros
    until: Micros
    is_over: bool  # False if it lasts to the end of the run
    lowest: int  # the lowest number of replicas, not counting the ramp-up after a create or scale
    desired: int  # the desired number at the time of `lowest`

    @property
    def length(self) -> Micros:
        return self.until - self.since


class Downtime(NamedTuple):
    """The outages of one service, each divided into periods in which it was down and periods in which it was degraded.

    `down`, `degraded` and `longest` are the longest uninterrupted times; the totals are their sums over the run.
    """

    outages: tuple[ServiceOutage, ...] = ()
    down_periods: tuple[Period, ...] = ()
    degraded_periods: tuple[Period, ...] = ()

    @property
    def down(self) -> Micros:
        return max((period.length for period in self.down_periods), default=0)

    @property
    def degraded(self) -> Micros:
        return max((period.length for period in self.degraded_periods), default=0)

    @property
    def longest(self) -> Micros:
        """The longest time until all replicas were back, whether the service was down or degraded meanwhile."""
        return max((outage.length for outage in self.outages), default=0)

    @property
    def total_down(self) -> Micros:
        return sum(period.length for period in self.down_periods)

    @property
    def total_degraded(self) -> Micros:
        return sum(period.length for period in self.degraded_periods)

    @property
    def recovered(self) -> bool:
        """True if all replicas were available when the run ended. `Impact.recovers` also looks beyond that end."""
        return not self.outages or self.outages[-1].is_over

    @property
    def ends_down(self) -> bool:
        """True if no replica was available when the run ended."""
        return not self.recovered and bool(self.down_periods) and self.down_periods[-1].until == self.outages[-1].until


def read_downtime(history: History, end: Micros, view: View = View.AVAILABLE) -> dict[str, Downtime]:
    """Return the downtime of every service by name, as if the run had ended at `end`."""
    first = startup_end(history)
    downtimes = {}
    for name in history.services.by_name:
        last_change = history.replicas.of(name).counts[view].times[-1]  # a route may return after the end of the run
        last = last_change + 1 if view is View.REACHABLE and last_change > end else end
        levels = counted_levels(history, name, view, last)
        outages = _outages(levels, partial(first_loss, history, name, view), first, last)
        downtimes[name] = _downtime(history, name, view, list(outages), last)
    return downtimes


def counted_levels(history: History, name: str, view: View, end: Micros) -> list[ReplicaLevel]:
    """Return a service's levels before `end`, in which `serving` is the number of replicas that count in the view."""
    start = history.entries.restored.at if history.entries.restored else 0
    spans = joint_spans(start, end, history.replicas.of(name).counts[view], history.services.by_name[name].desired)
    return [ReplicaLevel(at, 0, count, desired) for at, _, (count, desired) in spans]


def outage_periods(history: History, name: str, view: View = View.AVAILABLE) -> list[Period]:
    """Return the outages for a verdict, which also sees the run's last microsecond. An open one ends at `FOREVER`."""
    if name not in history.services.by_name:
        return []
    outages = history.availability(name, view).outages
    periods = [Period(outage.since, outage.until if outage.is_over else FOREVER) for outage in outages]
    # The measured outages leave out the last microsecond, in which one may still end or begin.
    end = history.end
    count, desired = history.replicas.of(name).counts[view], history.services.by_name[name].desired
    was_missing = count.at(end - 1) < desired.at(end - 1)
    is_missing = count.at(end) < desired.at(end)
    is_open = bool(periods) and periods[-1].until > end
    if is_open and was_missing and not is_missing:
        if loss := first_loss(history, name, view, Period(periods.pop().since, end)):
            periods.append(Period(loss.at, end))
    elif is_missing and not is_open:
        periods.append(Period(end, FOREVER))
    return periods


def time_at_lowest(history: History, name: str, outage: ServiceOutage, view: View = View.AVAILABLE) -> Micros:
    """Return how long the outage was at its lowest count, or its whole length if the difference does not matter."""
    spans = history.replicas.of(name).counts[view].spans(outage.since, outage.until)
    at_lowest = sum(until - since for since, until, count in spans if count <= outage.lowest)
    # Replicas that are replaced together never start at quite the same time.
    return at_lowest if outage.length - at_lowest > min(MIN_UPTIME, outage.length // 10) else outage.length


def first_loss(history: History, name: str, view: View, period: Period) -> Loss | None:
    """Return the first loss of a replica, or interruption of a start, in the period."""
    if (restored := history.entries.restored) and period.since == restored.at:
        return Loss(restored.at, name, restored)
    loss = _first_in(history.replicas.of(name).losses[view], period)
    if loss is not None and loss.at == period.since:
        return loss  # most runs thus never compute the interruptions, which takes a pass over all tasks
    interruption = _first_in(history.interruptions(view).get(name, ()), period)
    return min(filter(None, (loss, interruption)), key=lambda candidate: candidate.at, default=None)


def _first_in(losses: Sequence[Loss], period: Period) -> Loss | None:
    index = bisect_left(losses, period.since, key=lambda loss: loss.at)
    return losses[index] if index < len(losses) and losses[index].at < period.until else None


def _outages(
    levels: Sequence[ReplicaLevel], first_loss_in: Callable[[Period], Loss | None], started_at: Micros, end: Micros
) -> Iterator[ServiceOutage]:
    """Yield at most one outage per under-replicated period, from the first loss until all replicas are available.

    Periods that are over by `started_at`, the end of the first start, are ignored.
    """
    for is_below, group in groupby(range(len(levels)), lambda i: levels[i].serving < levels[i].desired):
        if not is_below:
            continue
        below = list(group)
        if below[-1] + 1 == len(levels):  # the service never recovered
            yield _last_outage(levels, below[0], end)
            return
        began, recovery = levels[below[0]].at, levels[below[-1] + 1]
        if recovery.at <= started_at:
            continue
        if loss := first_loss_in(Period(began, recovery.at)):
            during = [levels[i] for i in below if levels[i + 1].at > loss.at]
            worst = min(during, key=lambda level: level.serving)
            yield ServiceOutage(loss.at, recovery.at, True, worst.serving, worst.desired)


def _last_outage(levels: Sequence[ReplicaLevel], first: int, end: Micros) -> ServiceOutage:
    """Return the outage that begins with the level `first` and never ends. Of a ramp-up, only the last level counts."""
    start = first
    before = levels[first - 1].serving if first else 0
    while start + 1 < len(levels) and before <= levels[start].serving <= levels[start + 1].serving:
        before = levels[start].serving
        start += 1
    worst = min(levels[start:], key=lambda level: level.serving)
    return ServiceOutage(levels[first].at, end, False, worst.serving, worst.desired)


def _downtime(history: History, name: str, view: View, outages: Sequence[ServiceOutage], end: Micros) -> Downtime:
    """Merge the close outages, and divide each into the periods in which the service was down or degraded."""
    if not outages:
        return Downtime()
    spec, counts = history.services.by_name[name].event, history.replicas.of(name).counts
    # Containers that run for less than a second do not count as a recovery, even if one runs when the run ends.
    exits_soon = spec is not None and spec.ends_alone and spec.run_time < MIN_UPTIME
    outages = merge_close_outages(outages, end if exits_soon else FOREVER)
    spans = joint_spans(0, end, counts[view], counts[View.SERVING], history.replicas.of(name).answers_anyway)
    all_down = [Period(since, until) for since, until, numbers in spans if not any(numbers)]
    down: list[Period] = []
    degraded: list[Period] = []
    for index, outage in enumerate(outages):
        periods = _down_during(outage, all_down)
        if periods and (usual := _usual_first_starts(history, name, view, periods[0])):
            ramp = counts[view].spans(periods.pop(0).until, outage.until)
            after_ramp = dropwhile(lambda count: count < usual, (count for _, _, count in ramp))
            outages[index] = outage._replace(lowest=min(after_ramp, default=outage.lowest))
        if exits_soon and periods and end - periods[-1].until < MIN_UPTIME:
            periods[-1] = Period(periods[-1].since, end)
        down += periods
        degraded += [gap for gap in _gaps(outage, periods) if not periods or gap.length >= MIN_DEGRADED_TIME]
    return Downtime(tuple(outages), tuple(down), tuple(degraded))


def _usual_first_starts(history: History, name: str, view: View, down: Period) -> int:
    """Return how many replicas nothing held up, if the period ended with one of them as the service's very first."""
    record = history.replicas.of(name)
    is_disturbed = history.entries.restored or any(action.at < down.until for action in history.entries.actions[:1])
    if is_disturbed or any(count for _, _, count in record.counts[View.AVAILABLE].spans(0, down.until)):
        return 0
    held_up = {loss.replica for loss in history.interruptions(view).get(name, ()) if loss.at <= down.until}
    statuses = (replica.status.at(down.until) for replica in record.replicas.values() if replica.name not in held_up)
    usual = [status.reason for status in statuses if status is not None]
    return len(usual) if any(reason in view.value for reason in usual) else 0


def _gaps(outage: ServiceOutage, down: Sequence[Period]) -> Iterator[Period]:
    """Yield the parts of the outage before, between and after the periods in which the service was down."""
    since = outage.since
    for period in down:
        yield Period(since, period.since)
        since = period.until
    yield Period(since, outage.until)


def merge_close_outages(outages: Sequence[ServiceOutage], end: Micros) -> list[ServiceOutage]:
    """Merge outages that are less than a second apart. The last stays open if it ends within a second of `end`."""
    merged: list[ServiceOutage] = []
    for outage in outages:
        if merged and outage.since - merged[-1].until < MIN_UPTIME:
            before = merged.pop()
            outage = outage._replace(since=before.since, lowest=min(before.lowest, outage.lowest))
        merged.append(outage)
    if merged and merged[-1].is_over and end - merged[-1].until < MIN_UPTIME:
        merged[-1] = merged[-1]._replace(until=end, is_over=False)
    for earlier, later in pairwise(merged):  # reports add them up
        assert earlier.until <= later.since, f"the outage {later} begins before {earlier} has ended"
    return merged


def _down_during(outage: ServiceOutage, all_down: Sequence[Period]) -> list[Period]:
    """Return the parts of the outage in which the service was down. `all_down` lists all periods without replicas."""
    periods: list[Period] = []
    for i in range(bisect_right(all_down, outage.since, key=lambda period: period.until), len(all_down)):
        since, until = max(all_down[i].since, outage.since), min(all_down[i].until, outage.until)
        if since >= until:
            break
        if periods and since - periods[-1].until < MIN_UPTIME:
            since = periods.pop().since
        periods.append(Period(since, until))
    return periods


def startup_end(history: History) -> Micros:
    """Return when all services first had all replicas, or when the first entry began if that was earlier, or else 0."""
    if history.entries.restored:
        return history.entries.restored.at
    first_entry = history.entries.actions[0].at if history.entries.actions else None
    steady = history.entries.steady_at
    if steady is None or (first_entry is not None and first_entry <= steady):
        return first_entry or 0
    complete = steady
    for service in history.services.by_name.values():
        if service.mode.endswith("job"):
            continue
        counts = history.replicas.of(service.name).counts[View.AVAILABLE]
        for at, _, (available, desired) in joint_spans(steady, first_entry or history.end, counts, service.desired):
            if available >= desired:
                complete = max(complete, at)
                break
    return complete
