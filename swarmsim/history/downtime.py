"""How long each service was down or degraded: the one measure that `run`, `survive` and sweeps report.

docs/measures.md defines the terms. `services` says when a task serves, and `starts` when a start was interrupted.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from itertools import combinations, groupby, pairwise
from typing import TYPE_CHECKING, NamedTuple

from ..api.values import Micros
from ..trace.events import ContainerExited, ContainerStarted, FaultEnded, FaultStarted, PortBlocked
from ..trace.recorder import Recorded
from .services import Level, Service
from .short import Outage, outages_of_levels, whole_microseconds
from .starts import FOREVER, interruptions
from .step_function import StepFunction, together

if TYPE_CHECKING:
    from . import History

#: A service that is back for less than this, between two outages, was not back.
MIN_BACK: Micros = 1_000_000
#: What the managers need to replace a task, on top of the restart delay, the pull and the start.
RESTART_MARGIN: Micros = 1_000_000
#: Replicas that stop or start within this time of each other do so at once: the service is not degraded in between.
AT_ONCE: Micros = 50_000

Isolated = dict[str, list[tuple[int, Micros, int, Micros]]]


class Period(NamedTuple):
    since: Micros
    until: Micros

    @property
    def length(self) -> Micros:
        return self.until - self.since


class Downtime(NamedTuple):
    """The outages of one service, each divided into periods in which it was down and periods in which it was degraded.

    `down`, `degraded` and `longest` are the longest uninterrupted times; the totals are their sums over the run.
    """

    outages: tuple[Outage, ...] = ()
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
        """Were all replicas back when the run ended?"""
        return not self.outages or self.outages[-1].is_over

    @property
    def ends_down(self) -> bool:
        """Did nothing serve when the run ended?"""
        return not self.recovered and bool(self.down_periods) and self.down_periods[-1].until == self.outages[-1].until


class Correction(NamedTuple):
    """From `at` on, `change` more tasks are available than serve. `seq`: the event that caused it."""

    at: Micros
    seq: int
    change: int


def read_downtime(history: History, end: Micros) -> dict[str, Downtime]:
    """The downtime of every service, by name, as if the run ended at `end`."""
    isolated, started = _isolated(history), _started(history)

    @cache
    def interrupted() -> dict[str, list[Micros]]:
        """It takes a pass over all tasks, which most runs do not need."""
        return interruptions(history, {node: [one[1::2] for one in periods] for node, periods in isolated.items()})

    found = {}
    for name, service, levels in _available(history, isolated, end):
        outages = _outages(levels, lambda: interrupted().get(name, ()), started, end)  # noqa: B023
        found[name] = _downtime(service, levels, list(outages), end)
    return found


def previous_recovery(history: History) -> dict[str, Micros]:
    """Recovery times as baseline files had them before interrupted starts were counted."""
    started, found = _started(history), {}
    for name, service, levels in _available(history, _isolated(history), history.end):
        outages = [one for one in outages_of_levels(levels, history.end) if not one.is_over or one.until > started]
        found[name] = _downtime(service, levels, outages, history.end).longest
    return found


def read_unreachable(history: History) -> dict[str, StepFunction[int]]:
    """For every service, how many of its serving tasks are on nodes that are cut off."""
    counts = {name: StepFunction(0) for name in history.services.by_name}
    for name, one in sorted(_partitioned(history, _isolated(history)), key=lambda pair: pair[1].at):
        counts[name].put(one.at, counts[name].now - one.change)
    return counts


def availability_at(history: History, name: str, at: Micros) -> Level:
    """Return the desired number of a service's replicas at that time, with the available ones as `serving`."""
    levels = next(levels for other, _, levels in _available(history, _isolated(history), at + 1) if other == name)
    return levels[-1] if levels else Level(0, 0, 0, 0)


def cut_off_nodes(history: History, at: Micros) -> dict[str, Recorded]:
    """Return the nodes that are cut off at that time, each with the event that began its partition."""
    return {
        node: history.trace[seq]
        for node, periods in _isolated(history).items()
        for seq, since, _, until in periods
        if since <= at < until
    }


def _available(history: History, isolated: Isolated, end: Micros) -> Iterator[tuple[str, Service, list[Level]]]:
    corrections: dict[str, list[Correction]] = {}
    for name, correction in (*_partitioned(history, isolated), *_finished(history, end)):
        corrections.setdefault(name, []).append(correction)
    for name, service in history.services.by_name.items():
        levels = whole_microseconds(_levels(service, corrections.get(name, [])))
        yield name, service, [level for level in levels if level.at < end]


def _outages(
    levels: Sequence[Level], interrupted: Callable[[], Sequence[Micros]], started: Micros, end: Micros
) -> Iterator[Outage]:
    """At most one for each time below the desired number: from the first loss until all replicas are available."""
    for is_below, group in groupby(range(len(levels)), lambda i: levels[i].serving < levels[i].wanted):
        if not is_below:
            continue
        below = list(group)
        if below[-1] + 1 == len(levels):
            yield outages_of_levels(levels, end)[-1]
            return
        began, back = levels[below[0]].at, levels[below[-1] + 1]
        if back.at <= started:
            continue
        since = next((levels[i].at for i in below if i and levels[i].serving < levels[i - 1].serving), back.at)
        if since > began:
            times = interrupted()
            first = bisect_left(times, began)
            since = min(since, *times[first : first + 1], FOREVER)
        if since < back.at:
            worst = min((levels[i] for i in below if levels[i + 1].at > since), key=lambda level: level.serving)
            yield Outage(since, back.at, back.seq, worst.serving, worst.wanted)


def _downtime(service: Service, levels: Sequence[Level], found: Sequence[Outage], end: Micros) -> Downtime:
    exits_soon = service.event is not None and service.event.ends_alone and service.event.run_time < MIN_BACK
    found = joined(found, end if exits_soon else FOREVER)
    empty = [
        Period(level.at, following.at)
        for level, following in pairwise([*levels, Level(end, 0, 0, 0)])
        if not level.serving and level.at < following.at
    ]
    down: list[Period] = []
    degraded: list[Period] = []
    for outage in found:
        periods = _down_during(outage, empty)
        if exits_soon and periods and end - periods[-1].until < MIN_BACK:
            periods[-1] = Period(periods[-1].since, end)
        down += periods
        edges = [outage.since, *(at for period in periods for at in period), outage.until]
        between = (Period(a, b) for a, b in zip(edges[::2], edges[1::2], strict=True))
        degraded += [period for period in between if not periods or period.length >= AT_ONCE]
    return Downtime(tuple(found), tuple(down), tuple(degraded))


def joined(found: Sequence[Outage], end: Micros) -> list[Outage]:
    """Merge outages that are less than a second apart; one that ends within the last second of the run is not over."""
    merged: list[Outage] = []
    for outage in found:
        if merged and outage.since - merged[-1].until < MIN_BACK:
            before = merged.pop()
            outage = outage._replace(since=before.since, lowest=min(before.lowest, outage.lowest))
        merged.append(outage)
    if merged and merged[-1].is_over and end - merged[-1].until < MIN_BACK:
        merged[-1] = merged[-1]._replace(until=end, seq=0)
    return merged


def _down_during(outage: Outage, empty: Sequence[Period]) -> list[Period]:
    """`empty`: all periods in which nothing served, in order."""
    periods: list[Period] = []
    for i in range(bisect_right(empty, outage.since, key=lambda period: period.until), len(empty)):
        since, until = max(empty[i].since, outage.since), min(empty[i].until, outage.until)
        if since >= until:
            break
        if periods and since - periods[-1].until < MIN_BACK:
            since = periods.pop().since
        periods.append(Period(since, until))
    return periods


def _started(history: History) -> Micros:
    """The end of the first start: when all services were complete or the first entry began, otherwise 0."""
    first = history.entries.acts[0].at if history.entries.acts else None
    steady = history.entries.steady_at
    if steady is None or (first is not None and first <= steady):
        return first or 0
    complete = steady
    for service in history.services.by_name.values():
        spans = together(steady, first or history.end, service.serving, service.wanted)
        complete = max(complete, next((at for at, _, (serving, wanted) in spans if serving >= wanted), steady))
    return complete


def _levels(service: Service, corrections: Sequence[Correction]) -> Sequence[Level]:
    """The service's levels with the number of available tasks in the place of `serving`."""
    if not corrections:
        return service.levels
    changes: list[Level | Correction] = [*service.levels, *corrections]
    levels, last, offset = [], Level(0, 0, 0, 0), 0
    for change in sorted(changes, key=lambda change: change.at):
        if isinstance(change, Level):
            last = change
        else:
            offset += change.change
        levels.append(Level(change.at, change.seq, last.serving + offset, last.wanted))
    return levels


def _partitioned(history: History, isolated: Isolated) -> Iterator[tuple[str, Correction]]:
    """Tasks that serve on a node which no node outside its minority can reach."""
    for node, periods in isolated.items():
        for task, serves in history.services.served.items():
            for one in serves if serves[0].node == node else ():
                for began, since, ended, until in periods:
                    a, b = max(since, one.since), min(until, FOREVER if one.until is None else one.until)
                    if a < b and task not in history.services.by_name[one.service].former:
                        yield one.service, Correction(a, began, -1)
                        if b < FOREVER:
                            yield one.service, Correction(b, ended or began, 1)


def _isolated(history: History) -> Isolated:
    """For each node, the partitions that separated it from most nodes: (seq, time) of the beginning and of the end."""
    one_port = {recorded.event.entry for recorded in history.trace.of(PortBlocked)}
    active: dict[str, FaultStarted] = {}
    smaller_sides: dict[str, Sequence[str]] = {}  # of the active partitions that divide all nodes in two
    cut_off: dict[str, None] = {}
    found: Isolated = {}
    for recorded in history.trace.of(FaultStarted, FaultEnded):
        e = recorded.event
        if type(e) is FaultStarted and e.is_partition and e.entry not in one_port:
            active[e.entry] = e
            if {*e.nodes, *e.peers}.issuperset(_hosts(history, recorded.at)):
                smaller_sides[e.entry] = min(e.nodes, e.peers, key=len)
        elif type(e) is FaultEnded and active.pop(e.entry, None) is not None:
            smaller_sides.pop(e.entry, None)
        else:
            continue
        before, cut_off = cut_off, dict.fromkeys(node for side in smaller_sides.values() for node in side)
        partial = [fault for entry, fault in active.items() if entry not in smaller_sides]
        if partial and len(active) > 1:
            others = [node for node in _hosts(history, recorded.at) if node not in cut_off]
            cut_off |= dict.fromkeys(_outside_largest_group(others, partial))
        for node in (node for node in before if node not in cut_off):
            found[node][-1] = (*found[node][-1][:2], recorded.seq, recorded.at)
        for node in (node for node in cut_off if node not in before):
            found.setdefault(node, []).append((recorded.seq, recorded.at, 0, FOREVER))
    return found


def _hosts(history: History, at: Micros) -> list[str]:
    return [name for name, node in history.nodes.by_name.items() if node.since <= at]


def _outside_largest_group(nodes: Sequence[str], partitions: Sequence[FaultStarted]) -> list[str]:
    """Return the nodes that the partitions together separate from the largest connected group.

    Of equal groups, the one with the fewest nodes that the entries name counts as the largest.
    """
    import networkx  # few runs get here, and the import takes longer than most runs

    sides = [({*fault.nodes}, {*fault.peers}) for fault in partitions]
    # Nodes that are on the same side of every partition share one vertex, so the graph stays small in a large cluster.
    alike: dict[tuple[int, ...], list[str]] = {}
    for node in nodes:
        alike.setdefault(tuple((node in named) - (node in peers) for named, peers in sides), []).append(node)
    graph: networkx.Graph[tuple[int, ...]] = networkx.Graph()
    graph.add_nodes_from(alike)
    graph.add_edges_from(
        (a, b) for a, b in combinations(alike, 2) if all(x * y >= 0 for x, y in zip(a, b, strict=True))
    )
    groups = [{node for vertex in part for node in alike[vertex]} for part in networkx.connected_components(graph)]
    named_by_any = {node for named, _ in sides for node in named}
    largest = max(groups, key=lambda group: (len(group), -len(group & named_by_any)), default=set())
    return [node for node in nodes if node not in largest]


def _finished(history: History, end: Micros) -> Iterator[tuple[str, Correction]]:
    """Slots between a container that exited by itself with code 0 and the next one."""
    if not any(one.event.ends_alone for service in history.services.by_name.values() for one in service.events):
        return
    resting: dict[str, tuple[str, Correction, Micros]] = {}  # task name -> service, the exit, when the next is due
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        if type(e) is ContainerStarted and e.name in resting:
            service, _, due = resting.pop(e.name)
            serves = history.services.served.get(e.task)
            until = due if due < recorded.at else serves[0].since if serves else recorded.at
            yield service, Correction(until, recorded.seq, -1)
        elif type(e) is ContainerExited and e.why == "exited" and not e.code and e.name not in resting:
            spec = history.services.by_name[e.service].spec_at(recorded.seq)
            if spec is not None and spec.ends_alone:
                wait = spec.restart_delay + spec.start_time + RESTART_MARGIN if spec.condition == "any" else FOREVER
                resting[e.name] = e.service, Correction(recorded.at, recorded.seq, 1), recorded.at + wait
                yield resting[e.name][:2]
    for service, exited, due in resting.values():
        if due < end:
            yield service, Correction(due, exited.seq, -1)
