"""Measures the downtime of a clustered application, such as etcd, which is up while most of its members are up."""

from collections.abc import Mapping

from swarmsim.analysis.history import History
from swarmsim.analysis.history.paths import path_down, replicas_without_quorum
from swarmsim.analysis.history.step_function import merge_periods
from swarmsim.runner.result import Result
from swarmsim.scenario.workload.roles import MemberGroup, roles
from swarmsim.trace.application import PathStep
from .services import Impact


def quorum_impact(history: History, group: MemberGroup, impacts: Mapping[str, Impact]) -> Impact:
    """Return the longest time in which fewer of the group's members were up than it needed."""
    step = PathStep(group, group.members_needed(len(group)))
    lost = path_down([step], lambda name: history.downtime[name].down_periods)
    if len(group) == 1:  # the members are the replicas of one service
        largest_quorum = group.members_needed(max(history.services.by_name[group[0]].desired.values))
        lost = merge_periods([*lost, *replicas_without_quorum(history, group[0], largest_quorum)])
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
            by_service[name] = quorum_impact(result.history, role.group, impacts)
    return by_service
