"""Decides which outages a `restored_within` or `reachable_within` covers, and by when each must end.

The outages come from `History`, so the verdicts agree with the measures "recovery" and "unreachable" of every report.
For `reachable_within`, a period in which the run's own requests are lost is an outage too, unless they were sent to a
node that is off or cut off.

Without `after`, each outage is timed from its beginning. Timeline entries then appear only in the message. The verdict
is UNKNOWN if an outage that began before `from` is still not over the allowed time after `from`.

With `after`, there is one deadline, and every outage must be over by then, unless a later entry caused it (see
`later_entries`). Once the entry that `after` names is over, a later one that takes other replicas does not prolong an
outage either. Faults that overlap share their outage. An outage that the end of the fault causes gets the whole limit.

An expectation on all services leaves out the time in which a global service lacks only the replicas of nodes that are
off, cut off or frozen (see `history.absent_nodes`). When such a node is back, its replica gets the whole limit, even
with `after`. The PASS has a caveat if it depends on that.
"""

from bisect import bisect_right
from typing import NamedTuple

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.absent_nodes import absent_nodes
from swarmsim.analysis.history.downtime import outage_periods
from swarmsim.analysis.history.requests import MAX_LOSS_GAP
from swarmsim.analysis.history.step_function import (
    FOREVER,
    Period,
    joint_spans,
    merge_periods,
    period_at,
    subtract_periods,
)
from swarmsim.analysis.history.uptime import LEADER
from swarmsim.api.values import Micros
from ..verdict import BoundExpectation
from .later_entries import LaterEntries, periods_lost_to_entries

REACHABLE_WITHIN = "reachable_within"


class RecoveryPeriod(NamedTuple):
    """The time that a subject took to recover: an outage, a whole crash loop, or a period without a leader.

    This file calls it a *recovery*, even if it has not ended.
    """

    service: str  # `LEADER` for a period without a leader
    since: Micros
    until: Micros  # `FOREVER` if the subject is not restored when the run ends
    is_crash_loop: bool = False
    is_resumed: bool = False  # it begins when a node or a link has come back, and is timed from then

    def length(self, end: Micros) -> Micros:
        if self.until == FOREVER:
            return end - self.since
        return self.until - self.since


def recoveries(e: BoundExpectation, history: History, in_full: bool = False) -> list[RecoveryPeriod]:
    """Return the recoveries of the expectation's subject that overlap its period, in the order in which they begin.

    With `in_full`, they include the time in which nodes were away, even if the expectation is on all services.
    """
    result = []
    if e.subject == "leader":
        leaderless = [RecoveryPeriod(LEADER, since, until) for since, until in history.without_leader]
        result += _in_period(leaderless, e, history)
    else:
        for name in services_of(e, history):
            result += _in_period(history.derived(_of_service, name, view_of(e), in_full or bool(e.names)), e, history)
    return sorted(result, key=lambda recovery: recovery.since)


def _in_period(candidates: list[RecoveryPeriod], e: BoundExpectation, history: History) -> list[RecoveryPeriod]:
    """Return those recoveries of one service, or of the leader, that overlap the expectation's period."""
    until = FOREVER if e.until is None else e.until
    overlapping = [recovery for recovery in candidates if e.from_ < recovery.until and recovery.since < until]
    if e.after is None:
        return overlapping
    later = LaterEntries(e, history)
    return [part for recovery in overlapping for part in _without_later_entries(recovery, later, view_of(e))]


def _without_later_entries(recovery: RecoveryPeriod, later: LaterEntries, view: View) -> list[RecoveryPeriod]:
    """Return the parts of a recovery that no later entry explains."""
    if recovery.until <= later.since:
        return [recovery]
    service, periods = recovery.service, [Period(recovery.since, recovery.until)]
    is_new = recovery.is_resumed or later.behind_outage(service, recovery.since, view) is not None
    if service != LEADER and (is_new or not recovery.is_crash_loop):
        # Even a new outage can hide a replica that an earlier entry takes with a delay.
        earliest = later.since if is_new else max(later.since, later.own_end)
        holes = later.history.derived(periods_lost_to_entries, service, view, earliest)
        periods = list(subtract_periods(periods, holes))
    parts = []
    for since, until in periods:
        part = recovery._replace(since=since, until=until)
        cause = later.behind_outage(service, since, view)
        # A node that is back must get its replica, even if `cause` is a later fault of another node.
        if cause is None or (recovery.is_resumed and _lacks_replicas(part, later.history, view)):
            parts.append(part)
        elif cause.action.at < later.since:  # the end of an earlier fault, such as an engine that starts again
            parts.append(part._replace(is_resumed=True))
    if parts and recovery.is_crash_loop:  # a later fault that takes another replica does not end the loop
        return [parts[0]._replace(until=recovery.until)]
    return parts


def _lacks_replicas(part: RecoveryPeriod, history: History, view: View) -> bool:
    """Return False if the part is only the time between two outages that are less than a second apart."""
    available, desired = history.replicas.of(part.service).counts[view], history.services.by_name[part.service].desired
    return any(has < needs for _, _, (has, needs) in joint_spans(part.since, part.until, available, desired))


def is_covered(recovery: RecoveryPeriod, e: BoundExpectation) -> bool:
    """Return whether the time limit applies to a recovery that overlaps the period."""
    if e.after is not None:
        return True
    # A crash loop that began before `from` still has outages that begin in the period.
    return recovery.since >= e.from_ or recovery.is_crash_loop


def is_starting_at(at: Micros, name: str, e: BoundExpectation, history: History) -> bool:
    """Return whether replicas that are missing at this time were not taken or added by a later entry."""
    available, desired = history.replicas.of(name).counts[View.AVAILABLE], history.services.by_name[name].desired
    spans = joint_spans(0, FOREVER, available, desired)
    shortfalls = merge_periods(Period(since, until) for since, until, (has, needs) in spans if has < needs)
    shortfall = period_at(shortfalls, at)
    assert shortfall is not None, f"{name} has all its replicas at {at}"
    parts = _without_later_entries(RecoveryPeriod(name, *shortfall), LaterEntries(e, history), View.AVAILABLE)
    return any(part.since <= at < part.until and not part.is_resumed for part in parts)


def view_of(e: BoundExpectation) -> View:
    return View.REACHABLE if e.property == REACHABLE_WITHIN else View.AVAILABLE


def deadline_of(recovery: RecoveryPeriod, e: BoundExpectation) -> Micros:
    """Return the time by which the recovery must end. If it is in progress at `from`, it is timed from there."""
    assert e.restored_within is not None, f"`{e.text}` has no time limit"
    if e.after is not None:
        return max(e.after, recovery.since if recovery.is_resumed else 0) + e.restored_within
    return max(recovery.since, e.from_) + e.restored_within


def is_late(recovery: RecoveryPeriod, e: BoundExpectation, end: Micros) -> bool:
    """Return whether the recovery is known to miss its deadline. A route may be known to return after the end."""
    deadline = deadline_of(recovery, e)
    if recovery.until == FOREVER:
        return deadline <= end
    return deadline < recovery.until


def services_of(e: BoundExpectation, history: History) -> list[str]:
    """Return the services that the expectation covers. Jobs have no outages."""
    services = history.services.by_name
    names = e.names or tuple(services)
    return [name for name in names if name in services and not services[name].is_job]


def _of_service(history: History, name: str, view: View, in_full: bool) -> list[RecoveryPeriod]:
    """Return the service's crash loops, and its outages that are not part of a crash loop."""
    loops, outages = history.crash_loops.of(name, view), outage_periods(history, name, view)
    returns: set[Micros] = set()
    if outages and not in_full:
        away, returns = history.derived(absent_nodes, name, view)
        outages = list(subtract_periods(outages, away))
    if view is View.REACHABLE:
        outages = merge_periods([*outages, *lost_requests(name, history)])
    result = [RecoveryPeriod(name, since, until, is_crash_loop=True) for since, until in loops]
    for since, until in outages:
        earlier = bisect_right(loops, since, key=lambda loop: loop.since)
        # Keep the outage unless it is inside the last loop that began by `since`.
        if not earlier or loops[earlier - 1].until < until:
            result.append(RecoveryPeriod(name, since, until, is_resumed=since in returns))
    return result


def lost_requests(name: str, history: History) -> list[Period]:
    """Return the periods in which requests to the service were lost. Each begins when the first answer was due."""
    periods = []
    for client in history.clients:
        if client.event.service != name:
            continue
        for unanswered in merge_periods(client.unanswered, MAX_LOSS_GAP):
            since = unanswered.since + client.event.takes
            until = FOREVER if unanswered.until == history.end else unanswered.until
            if since < min(until, history.end):
                periods.append(Period(since, until))
    return periods


def loses_requests(name: str, at: Micros, history: History) -> bool:
    return any(period.since <= at < period.until for period in lost_requests(name, history))


def is_late_only_for_absent_nodes(e: BoundExpectation, name: str, history: History) -> bool:
    """Return whether a service that failed the expectation would pass without the time in which nodes were away."""
    parts = _in_period(_of_service(history, name, view_of(e), in_full=False), e, history)
    return not any(is_late(part, e, history.end) for part in parts)
