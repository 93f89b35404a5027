"""Measures the downtime of a clustered application, such as etcd, which is up while most of its members are up."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import pairwise

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.step_function import Period
from swarmsim.runner.result import Result
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import FailoverGroup, MemberGroup, roles
from .services import Impact


def without_quorum(history: History, group: MemberGroup, size: int, impacts: Mapping[str, Impact]) -> Impact:
    """Return the longest time in which fewer of the group's `size` members were up than it needs."""
    per_service = size if len(group) == 1 else 1  # the members are the replicas of one service, or one service each
    if isinstance(group, FailoverGroup):
        per_service, size = 1, len(group)
    too_many = size - group.members_needed(size) + 1
    missing = [period for name in group for period in _member_down_periods(history, name, per_service)]
    edges = sorted({at for period in missing for at in period})
    lost: list[Period] = []
    for since, until in pairwise(edges):
        if sum(period.since <= since < period.until for period in missing) >= too_many:
            if lost and lost[-1].until == since:  # extend the previous period
                since = lost.pop().since
            lost.append(Period(since, until))
    if not lost:
        return Impact()
    forever = lost[-1].until >= history.end and any(not impacts.get(name, Impact()).recovers for name in group)
    longest = max(period.length for period in lost)
    return Impact(down=longest, longest=longest, recovers=not forever, ends_down=forever, down_periods=tuple(lost))


def quorums(result: Result, impacts: Mapping[str, Impact]) -> dict[str, Impact]:
    """Return the time without quorum for each affected service whose replicas form a cluster."""
    by_service = {}
    for name, role in roles(result.scenario).items():
        if len(role.group) == 1 and name in impacts:
            facts = ServiceFacts(result.scenario, name)
            size = facts.replicas or len(facts.eligible)
            by_service[name] = without_quorum(result.history, role.group, size, impacts)
    return by_service


def _member_down_periods(history: History, service: str, size: int) -> Iterator[Period]:
    """Yield each period of downtime once for every member that was down in it."""
    downtime = history.downtime[service]
    if size == 1:
        yield from downtime.down_periods
        return
    available = history.replicas.of(service).counts[View.AVAILABLE]
    for outage in downtime.outages:
        for since, until, count in available.spans(outage.since, outage.until):
            yield from [Period(since, until)] * (size - count)
