"""Measures the downtime of a clustered application, such as etcd, which is up while most of its members are up."""

from __future__ import annotations

from collections.abc import Mapping

from swarmsim.analysis.history import History
from swarmsim.analysis.history.paths import member_down_periods, overlaps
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
    missing = [period for name in group for period in member_down_periods(history, name, per_service)]
    lost = overlaps(missing, too_many)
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
