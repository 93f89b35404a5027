"""Reads the record in `replicas` to say which replicas are missing at a time, and how an outage's time was spent.

Time is charged to whatever blocks the next step. While no leader can commit, a replica that waits for the managers is
waiting for a leader. So is one on a node that is off, cut off or frozen, if a leader could move it to another node. Its
status still names the state of its node.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import accumulate, pairwise
from typing import NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, NodeFailedTask, TaskChanged
from swarmsim.trace.routes import Obstacle
from . import History
from .downtime import MIN_UPTIME, ServiceOutage
from .reasons import Reason, Status, View
from .services import should_run
from .step_function import FOREVER, Period, StepFunction, merge_periods, period_at, subtract_periods

#: The maximum number of reasons in a one-line description.
MAX_REASONS = 3
_NEED_A_LEADER = (
    Reason.EXITED, Reason.NO_TASK, Reason.SCHEDULING, Reason.NO_ADDRESS, Reason.PENDING, Reason.RESTART_DELAY,
    Reason.FAILED_START, Reason.OLD_TASK, Reason.FAILED, Reason.REJECTED, Reason.NODE_DOWN,
)  # fmt: skip
ON_A_LOST_NODE = (Reason.NODE_OFF, Reason.CUT_OFF, Reason.FROZEN)

#: A period in which a replica was missing, and that replica's status over time.
Gap = tuple[Period, StepFunction[Status | None]]


class MissingReplicas(NamedTuple):
    """Replicas that are missing for the same reason."""

    status: Status  # of the first one
    names: list[str]  # in order; empty for replicas that have no task
    number: int


class Shortfall(NamedTuple):
    available: int
    desired: int
    groups: list[MissingReplicas]


class Phase(NamedTuple):
    name: str  # a code, such as `detection`
    reason: Reason
    length: Micros
    phrase: str  # for a reader, such as `noticing that w1 was off`


def shortfall(history: History, name: str, at: Micros, view: View = View.AVAILABLE) -> Shortfall | None:
    """Return the missing replicas of a service, or None if it has all of them or `name` is not a service."""
    if name not in history.services.by_name:
        return None
    record = history.replicas.of(name)
    available, desired = record.counts[view].at(at), history.services.by_name[name].desired.at(at)
    if available >= desired:
        return None
    missing: dict[str, Status] = {}
    for slot, replica in record.replicas.items():
        status = replica.status.at(at)
        if status and status.reason not in view.value:
            missing[slot] = status
    slots = sorted(missing, key=lambda slot: (len(slot), slot))  # `web.2` comes before `web.10`
    statuses = {slot: _in_context(history, missing[slot], at) for slot in slots[: desired - available]}
    by_cause = group_pairs(((s.reason, s.detail, history.roots[s.event.seq]), slot) for slot, s in statuses.items())
    result = [MissingReplicas(statuses[names[0]], names, len(names)) for names in by_cause.values()]
    unexplained = desired - available - len(missing)
    if unexplained > 0 and (without_task := record.without_task.at(at)):
        result.append(MissingReplicas(_in_context(history, without_task, at), [], unexplained))
    return Shortfall(available, desired, result)


def describe_missing(history: History, name: str, at: Micros, view: View = View.AVAILABLE) -> str:
    """Return a one-line summary of why replicas are missing, such as `2 pending: no suitable node`, or ""."""
    missing = shortfall(history, name, at, view)
    if missing is None:
        return ""
    counts: Counter[str] = Counter()
    for status, _, number in missing.groups:
        counts[status.text] += number
    parts = [f"{count} {reason}" for reason, count in counts.most_common(MAX_REASONS)]
    if len(counts) > MAX_REASONS:
        parts.append("and others")
    if _lacks_leader(history, at) and all(group.status.reason is not Reason.NO_LEADER for group in missing.groups):
        parts.append("there is no leader that can replace tasks")
    return "; ".join(parts)


def final_statuses(history: History, name: str) -> list[Status]:
    """Return the statuses at the end of the run of the missing replicas, and then of all tasks that should run.

    The latter include a new task that is stuck while its predecessor still serves.
    """
    missing = shortfall(history, name, history.end)
    statuses: list[Status] = []
    if missing:
        statuses += [group.status for group in missing.groups]
    for task in history.replicas.of(name).tasks:
        if should_run(task.stored) and (status := task.status.at(history.end)):
            statuses.append(status)
    return statuses


def outage_phases(history: History, name: str, outage: ServiceOutage) -> list[Phase]:
    """Return the total time for each reason, in the order of their first occurrence. They add up to the outage."""
    phases: dict[str, Phase] = {}
    may_move = history.services.by_name[name].mode != "global"
    for period, status in outage_statuses(history, name, Period(outage.since, outage.until)):
        label, phrase = status.phase, status.with_names(status.reason.phrase)
        # A leader replaces the task of a lost node as soon as it notices the loss.
        if may_move and not _lacks_leader(history, period.since):
            if status.reason is Reason.NODE_OFF:
                label, phrase = "detection", f"noticing that {status.event.event.node} was off"
            elif status.reason is Reason.CUT_OFF:
                phrase = "noticing that a node was cut off"
        phase = phases.get(label) or Phase(label, status.reason, 0, phrase)
        if phrase != phase.phrase:
            phrase = "noticing the failures" if label == "detection" else status.reason.phrase
        phases[label] = phase._replace(length=phase.length + period.length, phrase=phrase)
    return list(phases.values())


def main_phase(history: History, name: str, outage: ServiceOutage) -> Phase | None:
    return max(outage_phases(history, name, outage), key=lambda phase: phase.length, default=None)


def main_obstacle(history: History, name: str, periods: Sequence[Period]) -> str:
    """Return the reason for the missing route that lasted longest in these periods, or "" if none was missing."""
    times: Counter[str] = Counter()
    kinds: set[Obstacle] = set()
    for replica in history.replicas.of(name).replicas.values():
        if any(status and status.obstacle for status in replica.status.values):
            for since, until, status in (span for period in periods for span in replica.status.spans(*period)):
                if status is not None and status.obstacle is not None:
                    times[status.detail] += until - since
                    if until - since >= MIN_UPTIME:
                        kinds.add(status.obstacle)
    longest = max(times, key=times.__getitem__, default="")
    return f"{longest} (the longest of {len(kinds)} reasons)" if len(kinds) > 1 else longest


def outage_statuses(
    history: History, name: str, outage: Period, view: View = View.AVAILABLE
) -> Iterator[tuple[Period, Status]]:
    """Divide the outage into periods, each with the status of a replica that is missing throughout it.

    Of the replicas that are missing, the one that comes back last is followed until it is back.
    """
    record = history.replicas.of(name)
    all_gaps, latest_ends = history.derived(_gaps, name, view)
    first = bisect_right(latest_ends, outage.since)
    last = bisect_left(all_gaps, outage.until, key=lambda gap: gap[0].since)
    gaps = [
        (Period(max(since, outage.since), min(until, outage.until)), statuses)
        for (since, until), statuses in reversed(all_gaps[first:last])
        if until > outage.since
    ]
    at = outage.since
    while at < outage.until:
        until, followed = at, record.without_task
        while gaps and gaps[-1][0].since <= at:
            period, statuses = gaps.pop()
            if period.until > until:
                until, followed = period.until, statuses
        if until == at:  # no replica with a task is missing
            until = gaps[-1][0].since if gaps else outage.until
        for since, to, status in followed.spans(at, until):
            assert status is not None, f"{name} misses a replica at {since} without a reason"
            yield from _split(history, name, Period(since, to), status, view)
        at = until


def down_statuses(history: History, name: str, down: Period) -> Iterator[tuple[Period, Status]]:
    """Divide a time without any replica in the same way, but follow the replica that ends it, if one does."""
    for replica in history.replicas.of(name).replicas.values():
        final = replica.status.at(down.until)
        if final is not None and final.reason in View.AVAILABLE.value:
            for since, until, status in replica.status.spans(*down):
                if status is None:  # this replica was not desired yet
                    yield from outage_statuses(history, name, Period(since, until))
                else:
                    yield from _split(history, name, Period(since, until), status, View.AVAILABLE)
            return
    yield from outage_statuses(history, name, down)


def _gaps(history: History, name: str, view: View) -> tuple[list[Gap], list[Micros]]:
    """Return the periods in which each replica was missing, by their start, and the latest end up to each of them."""
    gaps: list[Gap] = []
    for replica in history.replicas.of(name).replicas.values():
        spans = replica.status.spans(0, FOREVER)
        missing = (Period(since, until) for since, until, status in spans if status and status.reason not in view.value)
        gaps += [(period, replica.status) for period in merge_periods(missing)]
    gaps.sort(key=lambda gap: gap[0].since)
    return gaps, list(accumulate((period.until for period, _ in gaps), max))


def _split(history: History, name: str, period: Period, status: Status, view: View) -> Iterator[tuple[Period, Status]]:
    """Split the period where the leader comes or goes, or where all replicas are back for less than a second."""
    count, service = history.replicas.of(name).counts[view], history.services.by_name[name]
    edges = {at for with_leader in subtract_periods([period], history.without_leader) for at in with_leader}
    if period.since < (failed_at := _start_failed_at(history, status)) < period.until:
        edges.add(failed_at)
    may_move = status.reason in ON_A_LOST_NODE and service.mode != "global" and bool(history.without_leader)
    for steps in (count, service.desired):
        edges.update(at for at, _, _ in steps.spans(*period))
    if may_move:
        edges.update(at for at, _, _ in history.hosts_on.spans(*period))
    for since, until in pairwise(sorted({*edges, period.until})):
        if count.at(since) >= service.desired.at(since):
            actual = Status(Reason.SERVING, status.event)
        elif may_move and _lacks_leader(history, since) and _has_other_host(history, status, since):
            actual = Status(Reason.NO_LEADER, status.event)
        else:
            actual = _in_context(history, status, since)
        yield Period(since, until), actual


def _has_other_host(history: History, status: Status, at: Micros) -> bool:
    """Return whether a host is on, other than that of the replica with this status."""
    own = 0 if status.reason is Reason.NODE_OFF else 1
    return history.hosts_on.at(at) > own


def _in_context(history: History, status: Status, at: Micros) -> Status:
    if _lacks_leader(history, at) and _needs_a_leader(history, status, at):
        return Status(Reason.NO_LEADER, status.event)
    if status.reason is Reason.NEED_UNMET:
        needed = status.event.event.needs
        is_available = history.replicas.of(needed).counts[View.AVAILABLE].at(at)
        # A periodic service counts as available between its runs, but does not answer then.
        if needed != status.event.event.service and is_available and history.services.by_name[needed].serving.at(at):
            return status._replace(detail=f"it has no route to {needed}, which is available")
    return status


def _needs_a_leader(history: History, status: Status, at: Micros) -> bool:
    """Return whether the next step is the managers', which includes learning that a stop or a start is over."""
    has_stopped = status.reason is Reason.STOPPING and isinstance(status.event.event, ContainerExited)
    return status.reason in _NEED_A_LEADER or has_stopped or _start_failed_at(history, status) <= at


def _start_failed_at(history: History, status: Status) -> Micros:
    """Return when the node failed a task that the store still has as starting, or `FOREVER`."""
    event = status.event.event
    if status.reason not in (Reason.PULLING, Reason.STARTING) or not isinstance(event, TaskChanged):
        return FOREVER
    return history.derived(_failed_starts).get(event.task, FOREVER)


def _failed_starts(history: History) -> dict[str, Micros]:
    return {failure.event.task: failure.at for failure in history.trace.of(NodeFailedTask)}


def _lacks_leader(history: History, at: Micros) -> bool:
    return period_at(history.without_leader, at) is not None
