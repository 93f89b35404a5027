"""Judges `restored_within`: every outage ends in time (docs/scenarios.md#check-that-the-replicas-are-restored).

The outages come from `History`, so the verdict agrees with the measure "recovery" of every report. Timeline entries
appear only in the message. They never change the verdict.

The verdict is UNKNOWN if the run ends before the answer is known, or if an outage that began before `from` is still not
over the allowed time after `from`. A PASS without any outage gets a warning, unless `nothing_happens` is set.
"""

from __future__ import annotations

from bisect import bisect_right
from functools import partial
from typing import NamedTuple

from swarmsim.api.values import Micros
from ..history import History
from ..history.crash_loops import outage_periods
from ..history.downtime import Period
from ..history.missing import describe_missing, shortfall
from ..history.starts import FOREVER
from . import related
from .answer import Answer, Property, empty_period
from .verdict import FAIL, PASS, UNKNOWN, BoundExpectation, format_seconds


class RecoveryPeriod(NamedTuple):
    """The time that a subject took to recover: an outage, a whole crash loop, or a period without a leader.

    This file calls it a *recovery*, even if it has not ended.
    """

    service: str  # "" for a period without a leader
    since: Micros
    until: Micros  # `FOREVER` if the subject is not restored when the run ends
    is_crash_loop: bool = False

    def length(self, end: Micros) -> Micros:
        return min(self.until, end) - self.since


class RestoredWithin(Property):
    """`restored_within`, for one service, for all services, or for the leader."""

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        assert e.restored_within is not None, f"`{e.text}` has no time limit"
        if (unknown := empty_period(e, end)) is not None:
            return unknown
        overlapping = recoveries(e, history)
        # A crash loop that began before `from` still has outages that begin in the period.
        covered = [recovery for recovery in overlapping if recovery.since >= e.from_ or recovery.is_crash_loop]
        late = [recovery for recovery in covered if _is_late(recovery, e, end)]
        if late:
            deadline = deadline_of(late[0], e)
            seen = _describe_failure(late, deadline, history, end)
            return Answer(
                FAIL, seen, deadline, "not-met" if late[0].until == FOREVER else "met-at-end", deadline=deadline
            )
        if reason := _why_undecided(e, overlapping, history, end):
            return Answer(UNKNOWN, reason)
        if not covered:
            seen = "no outage" if e.at_end else "no outage began in that period"
            return Answer(PASS, seen, undisturbed=not e.nothing_happens)
        longest = max(covered, key=lambda recovery: recovery.length(end))
        seen = f"after {format_seconds(longest.length(end))}"
        if longest.service and _ends_by_scale_down(longest, history):
            seen += ", when fewer replicas were desired"
        if longest.service and not e.names:
            seen = f"{longest.service} {seen}"
        return Answer(PASS, f"{seen}, the longest of {len(covered)} outages" if len(covered) > 1 else seen)


def recoveries(e: BoundExpectation, history: History) -> list[RecoveryPeriod]:
    """Return the recoveries of the expectation's subject that overlap its period, in the order in which they begin."""
    if e.subject == "leader":
        periods = [RecoveryPeriod("", since, until) for since, until in history.without_leader]
    else:
        periods = [recovery for name in _services(e, history) for recovery in _of_service(name, history)]
    until = FOREVER if e.until is None else e.until
    return sorted((r for r in periods if e.from_ < r.until and r.since < until), key=lambda r: r.since)


def deadline_of(recovery: RecoveryPeriod, e: BoundExpectation) -> Micros:
    """Return the time by which the recovery must end. If it is in progress at `from`, it is timed from there."""
    assert e.restored_within is not None
    return max(recovery.since, e.from_) + e.restored_within


def _is_late(recovery: RecoveryPeriod, e: BoundExpectation, end: Micros) -> bool:
    deadline = deadline_of(recovery, e)
    return deadline <= end and deadline < recovery.until


def _services(e: BoundExpectation, history: History) -> list[str]:
    """Return the services that the expectation covers. Jobs have no outages."""
    services = history.services.by_name
    return [name for name in e.names or services if name in services and not services[name].is_job]


def _of_service(name: str, history: History) -> list[RecoveryPeriod]:
    """Return the service's crash loops, and its outages that are not part of a crash loop."""
    loops = history.crash_loops.of(name)
    result = [RecoveryPeriod(name, since, until, is_crash_loop=True) for since, until in loops]
    for since, until in _outages(name, history):
        earlier = bisect_right(loops, since, key=lambda loop: loop.since)
        # Keep the outage unless it is inside the last loop that began by `since`.
        if not earlier or loops[earlier - 1].until < until:
            result.append(RecoveryPeriod(name, since, until))
    return result


def _outages(name: str, history: History) -> list[Period]:
    """Return the service's outages. Unlike `History.downtime`, include changes in the run's last microsecond."""
    outages = outage_periods(history, name)
    end = history.end
    # Only the last level can be that late, and there may be no levels.
    level_changed_at_end = any(level.at == end for level in history.services.by_name[name].levels[-1:])
    if not level_changed_at_end and not any(end in (action.at, action.ended_at) for action in history.entries.actions):
        return outages
    is_open = bool(outages) and outages[-1].until == FOREVER
    # If no replica is missing at the end, close the open outage.
    if shortfall(history, name, end) is None:
        return [*outages[:-1], Period(outages[-1].since, end)] if is_open else outages
    # Replicas are missing at the end, so an outage must be open.
    return outages if is_open else [*outages, Period(end, FOREVER)]


def _why_undecided(e: BoundExpectation, overlapping: list[RecoveryPeriod], history: History, end: Micros) -> str:
    """Return the reason why the run does not prove the expectation although no recovery was late, or else ""."""
    for recovery in overlapping:
        if _is_late(recovery, e, end):
            # The outage began too early to count, but it hides the period: no other outage can begin while it lasts.
            text = f"{_describe(recovery, history)} is not covered, and is still under way at the deadline"
            return f"{text}, {format_seconds(deadline_of(recovery, e))}; to judge it, set an earlier `from`"
        if recovery.until == FOREVER:
            return f"the run ended {format_seconds(recovery.length(end))} into {_describe(recovery, history)}"
    if e.until is not None and e.until > end + 1:
        return f"the run ended at {format_seconds(end)}, before {format_seconds(e.until)}"
    if e.subject != "leader" and e.until is None:
        for container in history.crash_loops.timed_containers():
            if not container.has_precedent and container.service in _services(e, history):
                return f"the run ended before a container of {container.service} reached the end of its `run` time"
    if not overlapping and history.why_not_measured:
        return f"no outage was seen, but {history.why_not_measured}"
    if e.subject == "leader" or _services(e, history):
        return ""
    if not e.names:
        return "there is no service to measure"
    if e.names[0] in history.services.by_name:
        return f"{e.names[0]} is a job, which has no outages; use `completed`"
    return f"{e.names[0]} was never created"


def _ends_by_scale_down(recovery: RecoveryPeriod, history: History) -> bool:
    desired = history.services.by_name[recovery.service].desired
    return desired.at(recovery.until) < desired.at(recovery.until - 1)


def _describe(recovery: RecoveryPeriod, history: History) -> str:
    """Name the recovery and its cause."""
    began = f"that began at {format_seconds(recovery.since)}"
    # A crash loop that equals a single outage may have had only one crash, so it is described as an outage.
    if recovery.is_crash_loop and (recovery.since, recovery.until) not in outage_periods(history, recovery.service):
        return f"the crash loop of {recovery.service} {began} (its containers keep exiting with an error)"
    if recovery.service:
        text = f"the outage of {recovery.service} {began}"
        cause = related.last_related(history, partial(related.to_service, recovery.service), -1, recovery.since)
    else:
        text = f"the period without a working leader {began}"
        cause = related.last_related(history, related.to_leader, -1, recovery.since)
    return text if cause is None else f"{text} (after {cause})"


def _describe_failure(late: list[RecoveryPeriod], deadline: Micros, history: History, end: Micros) -> str:
    """Describe the first of the late recoveries, and the state at its deadline."""
    first = late[0]
    length = format_seconds(first.length(end))
    text = _describe(first, history)
    text += f" is not over after {length}" if first.until == FOREVER else f" lasted {length}"
    if not first.service:
        text += f"; at the deadline, {_describe_managers(history, deadline)}"
    elif missing := describe_missing(history, first.service, deadline):
        text += f"; replicas missing at the deadline: {missing}"
    if len(late) == 1:
        return text
    return f"{text}; {len(late) - 1} more took too long, up to {format_seconds(max(r.length(end) for r in late[1:]))}"


def _describe_managers(history: History, at: Micros) -> str:
    leader = history.nodes.leader.at(at)
    members = history.reachability.membership.at(at).members
    text = f"{leader} leads but cannot commit" if leader else "no manager leads"
    off = [name for name in members if name in history.nodes.by_name and not history.nodes.by_name[name].on.at(at)]
    lacks_quorum = len(members) > 1 and 2 * len(off) >= len(members)
    return f"{len(off)} of {len(members)} managers are off, and {text}" if lacks_quorum else text
