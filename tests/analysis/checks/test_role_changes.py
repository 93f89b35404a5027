"""Roles and the leader are followed through stops, restarts, removals and a forced new cluster."""

from typing import Any

import pytest

from swarmsim.api.states import NodeRole
from swarmsim.trace import events
from tests.analysis.checks.story import Story
from tests.analysis.checks.watching import reasons

NOT_PROMOTED = ["w1 should be a manager but has a worker's certificate"]
NOT_MEMBER = ["m2 is a manager but is not a member of the Raft group"]


def promoted() -> Story:
    return Story(1, 1).node("w1", desired_role=NodeRole.MANAGER)


@pytest.mark.parametrize("start", [events.HostStarted("w1"), events.RoleTaken("w1", "w1", NodeRole.WORKER)])
def test_a_role_is_checked_again_when_the_node_is_back(start: Any) -> None:
    assert reasons(promoted().add(events.HostCrashed("w1", "power"), start)) == NOT_PROMOTED


def test_a_stopped_manager_is_excused_only_if_its_node_stopped_too() -> None:
    assert reasons(promoted().add(events.ManagerStopped("w1", "disk full"))) == NOT_PROMOTED
    assert reasons(promoted().add(events.ManagerStopped("w1", "disk full", with_node=True))) == []


def test_a_node_that_lost_its_certificate_has_no_role() -> None:
    assert reasons(promoted().add(events.DiskWiped("w1", ("raft",)))) == NOT_PROMOTED
    assert reasons(promoted().add(events.DiskWiped("w1", ("node",)))) == []


def test_a_removed_node_must_not_stay_a_member() -> None:
    assert reasons(Story().node("m2", action="REMOVE")) == ["m2 is a member of the Raft group but is not a manager"]


@pytest.mark.parametrize(("index", "expected"), [(8, NOT_MEMBER), (9, NOT_MEMBER), (10, [])])
def test_only_a_later_log_entry_changes_the_members(index: int, expected: list[str]) -> None:
    story = Story(2, 0).add(events.MembershipChanged("m1", 9, ("m1",)))
    assert reasons(story.add(events.MembershipChanged("m2", index, ("m1", "m2")))) == expected


def test_a_forced_new_cluster_has_one_member_and_no_leader_yet() -> None:
    assert reasons(Story(2, 0).add(events.NewClusterForced("m1", ("m2",)))) == ["no manager leads", *NOT_MEMBER]


def test_a_manager_does_not_lead_by_starting() -> None:
    story = Story().add(events.RaftRestarted("m2", 2, "m1", 2, 2), events.SteppedDown("m1", 2, "no quorum"))
    assert reasons(story) == ["no manager leads"]
