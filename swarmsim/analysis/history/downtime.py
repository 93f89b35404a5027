"""Measures how long each service was down or degraded. Every command and `restored_within` use this measure.

These are the exact rules behind docs/measures.md. Each service is measured by itself, and jobs are not measured.

The *desired* number of a replicated service is `replicas` in the managers' store, and 0 while the service does not
exist. For a global service it is the number of nodes with a task that is meant to run, but at least 1 once the service
has had a task. It therefore falls when a failed node is marked DOWN.

A task is *available* while all of these hold. The first four are what the expectation `serving` counts.

- Its container runs and accepts connections (`x-sim: {listen: 40s}`).
- If it has a health check, it has become healthy.
- Its node has not taken it out of the load balancers, as it does before an orderly stop.
- It does not hang or miss a service that it needs.
- Its node is not *cut off*, that is, on the smaller side of a `partition` or a `loss` of 100% that divides all nodes in
  two and has no `port`. Of two equal sides, the one that the entry names is cut off. If other partitions without `port`
  together split the remaining nodes into groups, all but the largest are cut off too. Of equal groups, the one with the
  fewest named nodes is not. Reports call a task on such a node unreachable.

A container that exits by itself with code 0 has done its work, and counts as available until its successor takes over
or is overdue. That is after the restart delay, the start time and one more second, and never if the restart policy asks
for no successor.

A period with fewer available tasks than desired contains at most one *outage*, which ends with the period. It begins
when the number of available tasks first falls, or a start is interrupted (see `starts`). A period without such a moment
is an ordinary start, however long it takes. In addition:

1. A period that lasts until the end of the run is an outage from its beginning, and the service has *not recovered*.
2. An outage is ignored if it is over both when the first fault or step begins and when the first start is complete.
   That start is complete when, from `steady` on, each service has had all its replicas; one that does not get them
   before the first fault or step is left out. If the swarm is not steady by then, that entry's time is used instead.
3. Outages less than a second apart are one, including the time between them. A container that lives for less than a
   second does not end an outage in the last second of a run either.

The service is *down* in the parts of an outage without an available task; parts less than a second apart are one. It is
*degraded* in the other parts, except those shorter than 50 ms in an outage in which it is also down.

For example, w1 crashes at 10 s while three replicas are still starting, which takes 22 s. The service is down from 10 s
until the other two are up at 22 s, and degraded until the replacement is up.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from itertools import combinations, groupby, pairwise, product
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerStarted, FaultEnded, FaultStarted, PortBlocked
from swarmsim.trace.recorder import Recorded
from .services import ReplicaLevel, ServiceHistory
from .shortfalls import ServiceOutage, last_per_microsecond, outages_of_levels
from .starts import FOREVER, interruptions
from .step_function import StepFunction, joint_spans

if TYPE_CHECKING:
    from . import History

#: Outages that are less than this far apart are merged.
MIN_UPTIME: Micros = 1_000_000
#: The time that the managers need to replace a task, in addition to the restart delay, the pull and the start.
RESTART_MARGIN: Micros = 1_000_000
#: Replicas that stop or start within this time count as simultaneous, so the service is not degraded in between.
MIN_DEGRADED_TIME: Micros = 50_000


class Isolation(NamedTuple):
    """A period in which a node was cut off, with the seqs of the events that began and ended the period."""

    start_seq: int
    since: Micros
    end_seq: int = 0
    until: Micros = FOREVER


IsolationPeriods = dict[str, list[Isolation]]  # by node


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
        """True if all replicas were available when the run ended."""
        return not self.outages or self.outages[-1].is_over

    @property
    def ends_down(self) -> bool:
        """True if no replica was available when the run ended."""
        return not self.recovered and bool(self.down_periods) and self.down_periods[-1].until == self.outages[-1].until


class Correction(NamedTuple):
    """A change at `at` in the difference between available and serving tasks, caused by the event `seq`."""

    at: Micros
    seq: int
    change: int


def read_downtime(
    history: History, end: Micros, hidden: Mapping[str, Sequence[Correction]] | None = None
) -> dict[str, Downtime]:
    """Return the downtime of every service by name, as if the run had ended at `end`.

    With `hidden`, return only its services, and also subtract the tasks that it lists (see `client_view`).
    """
    isolated, startup_end = isolation_periods(history), _startup_end(history)

    @cache
    def all_interruptions() -> dict[str, list[Micros]]:
        """Compute the interruptions lazily, because that takes a pass over all tasks and most runs do not need it."""
        cut_off = {node: [(period.since, period.until) for period in periods] for node, periods in isolated.items()}
        return interruptions(history, cut_off)

    @cache
    def interrupted(name: str) -> list[Micros]:
        losses = [correction.at for correction in (hidden or {}).get(name, ()) if correction.change < 0]
        return sorted([*all_interruptions().get(name, ()), *losses])

    downtimes = {}
    for name, service, levels in availability_levels(history, isolated, end, hidden):
        if hidden is None or name in hidden:
            last = max(end, levels[-1].at + 1) if levels else end  # a route can return after the end of the run
            outages = _outages(levels, partial(interrupted, name), startup_end, last)
            downtimes[name] = _downtime(service, levels, list(outages), last)
    return downtimes


def previous_recovery(history: History) -> dict[str, Micros]:
    """Return recovery times as older baseline files measured them, before interrupted starts were counted."""
    startup_end = _startup_end(history)
    recovery_times = {}
    for name, service, levels in availability_levels(history, isolation_periods(history), history.end):
        outages = [o for o in outages_of_levels(levels, history.end) if not o.is_over or o.until > startup_end]
        recovery_times[name] = _downtime(service, levels, outages, history.end).longest
    return recovery_times


def read_unreachable(history: History) -> dict[str, StepFunction[int]]:
    """Return, for every service, the number of serving tasks on nodes that are cut off."""
    counts = {name: StepFunction(0) for name in history.services.by_name}
    corrections = _partition_corrections(history, isolation_periods(history))
    for name, correction in sorted(corrections, key=lambda pair: pair[1].at):
        counts[name].put(correction.at, counts[name].now - correction.change)
    return counts


def availability_at(history: History, name: str, at: Micros) -> ReplicaLevel:
    """Return a service's desired and available replicas at that time. The field `serving` has the available ones."""
    all_levels = availability_levels(history, isolation_periods(history), at + 1)
    levels = next(levels for other, _, levels in all_levels if other == name)
    return levels[-1] if levels else ReplicaLevel(0, 0, 0, 0)


def cut_off_nodes(history: History, at: Micros) -> dict[str, Recorded]:
    """Return the nodes that are cut off at that time, each with the event that began its partition."""
    return {
        node: history.trace[seq]
        for node, periods in isolation_periods(history).items()
        for seq, since, _, until in periods
        if since <= at < until
    }


def availability_levels(
    history: History, isolated: IsolationPeriods, end: Micros, hidden: Mapping[str, Sequence[Correction]] | None = None
) -> Iterator[tuple[str, ServiceHistory, list[ReplicaLevel]]]:
    """Yield each service with its levels before `end`, in which `serving` is the number of available tasks."""
    corrections: dict[str, list[Correction]] = {}
    for name, correction in (*_partition_corrections(history, isolated), *_clean_exit_corrections(history, end)):
        corrections.setdefault(name, []).append(correction)
    for name, service in history.services.by_name.items():
        levels = [level for level in _corrected_levels(service.levels, corrections.get(name, [])) if level.at < end]
        yield name, service, list(last_per_microsecond(_corrected_levels(levels, (hidden or {}).get(name, ()))))


def _outages(
    levels: Sequence[ReplicaLevel], interrupted: Callable[[], Sequence[Micros]], startup_end: Micros, end: Micros
) -> Iterator[ServiceOutage]:
    """Yield at most one outage per under-replicated period, from the first loss until all replicas are available."""
    for is_below, group in groupby(range(len(levels)), lambda i: levels[i].serving < levels[i].desired):
        if not is_below:
            continue
        below = list(group)
        if below[-1] + 1 == len(levels):  # the service never recovered
            yield outages_of_levels(levels, end)[-1]
            return
        began, recovery = levels[below[0]].at, levels[below[-1] + 1]
        if recovery.at <= startup_end:
            continue
        losses = (levels[i].at for i in below if i > 0 and levels[i].serving < levels[i - 1].serving)
        since = next(losses, recovery.at)
        if since > began:  # replicas were starting before the first loss, and a start may have been interrupted
            times = interrupted()
            first = bisect_left(times, began)
            if first < len(times):
                since = min(since, times[first])
        if since < recovery.at:
            worst = min((levels[i] for i in below if levels[i + 1].at > since), key=lambda level: level.serving)
            yield ServiceOutage(since, recovery.at, recovery.seq, worst.serving, worst.desired)


def _downtime(
    service: ServiceHistory, levels: Sequence[ReplicaLevel], outages: Sequence[ServiceOutage], end: Micros
) -> Downtime:
    """Merge the close outages, and divide each into the periods in which the service was down or degraded."""
    # Containers that run for less than a second do not count as a recovery, even if one runs when the run ends.
    exits_soon = service.event is not None and service.event.ends_alone and service.event.run_time < MIN_UPTIME
    outages = merge_close_outages(outages, end if exits_soon else FOREVER)
    all_down = [
        Period(level.at, following.at)
        for level, following in pairwise([*levels, ReplicaLevel(end, 0, 0, 0)])
        if not level.serving and level.at < following.at
    ]
    down: list[Period] = []
    degraded: list[Period] = []
    for outage in outages:
        periods = _down_during(outage, all_down)
        if exits_soon and periods and end - periods[-1].until < MIN_UPTIME:
            periods[-1] = Period(periods[-1].since, end)
        down += periods
        # The service is degraded in the gaps between the periods in which it is down.
        edges = [outage.since, *(at for period in periods for at in period), outage.until]
        between = (Period(a, b) for a, b in zip(edges[::2], edges[1::2], strict=True))
        degraded += [period for period in between if not periods or period.length >= MIN_DEGRADED_TIME]
    return Downtime(tuple(outages), tuple(down), tuple(degraded))


def merge_close_outages(outages: Sequence[ServiceOutage], end: Micros) -> list[ServiceOutage]:
    """Merge outages that are less than a second apart. The last stays open if it ends within a second of `end`."""
    merged: list[ServiceOutage] = []
    for outage in outages:
        if merged and outage.since - merged[-1].until < MIN_UPTIME:
            before = merged.pop()
            outage = outage._replace(since=before.since, lowest=min(before.lowest, outage.lowest))
        merged.append(outage)
    if merged and merged[-1].is_over and end - merged[-1].until < MIN_UPTIME:
        merged[-1] = merged[-1]._replace(until=end, seq=0)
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


def _startup_end(history: History) -> Micros:
    """Return when all services first had all replicas, or when the first entry began if that was earlier, or else 0."""
    first_entry = history.entries.actions[0].at if history.entries.actions else None
    steady = history.entries.steady_at
    if steady is None or (first_entry is not None and first_entry <= steady):
        return first_entry or 0
    complete = steady
    for service in history.services.by_name.values():
        spans = joint_spans(steady, first_entry or history.end, service.serving, service.desired)
        complete = max(complete, next((at for at, _, (serving, desired) in spans if serving >= desired), steady))
    return complete


def _corrected_levels(original: Sequence[ReplicaLevel], corrections: Sequence[Correction]) -> Sequence[ReplicaLevel]:
    """Return a service's levels with the number of available tasks in place of `serving`."""
    if not corrections:
        return original
    changes: list[ReplicaLevel | Correction] = [*original, *corrections]
    levels = []
    last = ReplicaLevel(0, 0, 0, 0)
    offset = 0
    for change in sorted(changes, key=lambda change: change.at):
        if isinstance(change, ReplicaLevel):
            last = change
        else:
            offset += change.change
        levels.append(ReplicaLevel(change.at, change.seq, last.serving + offset, last.desired))
    return levels


def _partition_corrections(history: History, isolated: IsolationPeriods) -> Iterator[tuple[str, Correction]]:
    """Yield (service, correction) to subtract the tasks that serve on a node while it is cut off."""
    for node, periods in isolated.items():
        for task, serving_periods in history.services.served.items():
            if serving_periods[0].node != node:
                continue
            for served, cut in product(serving_periods, periods):
                since = max(cut.since, served.since)
                until = min(cut.until, FOREVER if served.until is None else served.until)
                if since < until and task not in history.services.by_name[served.service].former_tasks:
                    yield served.service, Correction(since, cut.start_seq, -1)
                    if until < FOREVER:
                        yield served.service, Correction(until, cut.end_seq or cut.start_seq, 1)


def isolation_periods(history: History) -> IsolationPeriods:
    """Return, for each node, the periods in which partitions separated it from most nodes."""
    single_port_entries = {recorded.event.entry for recorded in history.trace.of(PortBlocked)}
    active: dict[str, FaultStarted] = {}
    smaller_sides: dict[str, Sequence[str]] = {}  # of the active partitions that divide all nodes in two
    cut_off: dict[str, None] = {}
    periods: IsolationPeriods = {}
    for recorded in history.trace.of(FaultStarted, FaultEnded):
        e = recorded.event
        if type(e) is FaultStarted and e.is_partition and e.entry not in single_port_entries:
            active[e.entry] = e
            if {*e.nodes, *e.peers}.issuperset(history.nodes.hosts(recorded.at)):
                smaller_sides[e.entry] = min(e.nodes, e.peers, key=len)
        elif type(e) is FaultEnded and e.entry in active:
            del active[e.entry]
            smaller_sides.pop(e.entry, None)
        else:
            continue
        before = cut_off
        cut_off = dict.fromkeys(node for side in smaller_sides.values() for node in side)
        partial = [fault for entry, fault in active.items() if entry not in smaller_sides]
        if partial and len(active) > 1:  # several partial partitions can together separate a node
            others = [node for node in history.nodes.hosts(recorded.at) if node not in cut_off]
            cut_off |= dict.fromkeys(_outside_largest_group(others, partial))
        for node in (node for node in before if node not in cut_off):
            periods[node][-1] = periods[node][-1]._replace(end_seq=recorded.seq, until=recorded.at)
        for node in (node for node in cut_off if node not in before):
            periods.setdefault(node, []).append(Isolation(recorded.seq, recorded.at))
    return periods


def _outside_largest_group(nodes: Sequence[str], partitions: Sequence[FaultStarted]) -> list[str]:
    """Return the nodes that the partitions together separate from the largest connected group.

    Among groups of equal size, the one with the fewest nodes named in the faults counts as the largest.
    """
    import networkx  # few runs get here, and the import takes longer than most runs

    sides = [({*fault.nodes}, {*fault.peers}) for fault in partitions]
    # Nodes that are on the same side of every partition share one vertex, so the graph stays small in a large cluster.
    # A vertex has one number per partition: 1 and -1 for the two sides, and 0 for neither. Opposite signs mean no link.
    by_sides: dict[tuple[int, ...], list[str]] = {}
    for node in nodes:
        by_sides.setdefault(tuple((node in named) - (node in peers) for named, peers in sides), []).append(node)
    graph: networkx.Graph[tuple[int, ...]] = networkx.Graph()
    graph.add_nodes_from(by_sides)
    links = ((a, b) for a, b in combinations(by_sides, 2) if all(x * y >= 0 for x, y in zip(a, b, strict=True)))
    graph.add_edges_from(links)
    groups = [{node for vertex in part for node in by_sides[vertex]} for part in networkx.connected_components(graph)]
    named_by_any = {node for named, _ in sides for node in named}
    largest = max(groups, key=lambda group: (len(group), -len(group & named_by_any)), default=set())
    return [node for node in nodes if node not in largest]


def _clean_exit_corrections(history: History, end: Micros) -> Iterator[tuple[str, Correction]]:
    """Yield (service, correction) to keep a slot available between a clean exit (code 0) and its next container."""
    if not any(write.event.ends_alone for service in history.services.by_name.values() for write in service.events):
        return
    idle_slots: dict[str, tuple[str, int, Micros]] = {}  # task name -> (service, seq of the exit, restart deadline)
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        if type(e) is ContainerStarted and e.name in idle_slots:
            service, _, due = idle_slots.pop(e.name)
            serving_periods = history.services.served.get(e.task)
            replaced_at = serving_periods[0].since if serving_periods else recorded.at
            # The slot stops counting when the new container serves, or at its deadline if that container is late.
            yield service, Correction(due if due < recorded.at else replaced_at, recorded.seq, -1)
        elif type(e) is ContainerExited and e.why == "exited" and not e.code and e.name not in idle_slots:
            spec = history.services.by_name[e.service].spec_at(recorded.seq)
            if spec is not None and spec.ends_alone:
                wait = spec.restart_delay + spec.start_time + RESTART_MARGIN if spec.condition == "any" else FOREVER
                idle_slots[e.name] = e.service, recorded.seq, recorded.at + wait
                yield e.service, Correction(recorded.at, recorded.seq, 1)
    for service, exit_seq, due in idle_slots.values():
        if due < end:
            yield service, Correction(due, exit_seq, -1)
