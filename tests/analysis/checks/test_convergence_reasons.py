"""The reasons that convergence gives: why a task does not run, what an update waits for, and what is only tolerated."""

from typing import Any

import pytest

from swarmsim.api.states import NodeState, UpdateState
from swarmsim.trace.events import (
    BecameLeader,
    NodeNotAllocated,
    RestartRefused,
    SteppedDown,
    TaskNotAllocated,
    TaskNotPlaced,
    TaskPlaced,
)
from tests.analysis.checks.story import SECOND, S, Story
from tests.analysis.checks.watching import ended, global_web, on_workers, reasons, watched, web

NOT_PLACED = TaskNotPlaced("t2", "web.1", "no suitable node")
WAITS = "waits indefinitely for web.1, "


def task_in(state: S, **changes: Any) -> Story:
    return Story(1, 2).service().task("t2", state, **changes)


def updating(state: S = S.PENDING, **changes: Any) -> Story:
    """Return a story in which an update has created the task t2."""
    story = web().service(template="new", spec_version=2, update=UpdateState.UPDATING)
    return story.task("t2", state, **{"template": "new", "spec_version": 2, **changes})


def awaited(story: Story) -> str:
    return watched(story).describe_update_wait("web")


def tolerated(story: Story) -> list[str]:
    return [problem.signature for problem in watched(story).problems(tolerated=True)]


# -- tasks that do not run --
def test_the_reason_for_waiting_lasts_until_the_task_moves_on() -> None:
    story = task_in(S.NEW).add(TaskNotAllocated("t2", "web.1", "no address"))
    assert reasons(story.task("t2", S.NEW)) == ["web.1: its task is NEW: no address"]
    assert reasons(story.task("t2", S.PENDING)) == ["web.1: its task is PENDING"]


def test_the_schedulers_refusal_ends_with_its_decision_even_before_that_is_stored() -> None:
    story = task_in(S.PENDING).add(NOT_PLACED, TaskPlaced("t2", "web.1", "w1", 1, 0, "", ""))
    assert reasons(story) == ["web.1: its task is PENDING"]


def test_a_node_without_an_address_explains_a_task_that_is_preparing_there() -> None:
    story = task_in(S.ASSIGNED).add(NodeNotAllocated("w1", "net", "no address"))
    assert reasons(story.task("t2", S.ACCEPTED)) == ["web.1: its task is ACCEPTED"]
    assert reasons(story.task("t2", S.PREPARING)) == ["web.1: its task is PREPARING: no address"]


def test_a_pending_task_without_a_spec_version_is_older_than_its_service() -> None:
    assert "will not be retried" in reasons(task_in(S.PENDING, spec_version=None))[0]


def test_a_running_task_of_a_job_needs_no_explanation() -> None:
    story = Story().service(mode="replicated-job", iteration=0, completions=1).running(iteration=0)
    ended(story, error="exit 1").running("t2", iteration=0, desired=S.READY)
    assert reasons(story) == ["web.1: its task is RUNNING"]


# -- updates --
def test_an_update_waits_for_a_new_task_that_cannot_start() -> None:
    assert awaited(updating().add(NOT_PLACED)) == WAITS + "which is PENDING: no suitable node"
    assert awaited(updating(node="w1", error="port in use")) == WAITS + "which is PENDING: port in use"
    assert awaited(updating(S.ASSIGNED).node("w1", state=NodeState.DOWN)) == WAITS + "assigned to w1, which is DOWN"


def test_an_update_is_not_blocked_by_a_task_that_is_old_or_starting_or_has_run() -> None:
    assert awaited(updating(template="t1").add(NOT_PLACED)) == ""
    assert awaited(updating(node="w1")) == ""
    assert awaited(updating(S.RUNNING).node("w1", state=NodeState.DOWN)) == ""
    assert awaited(updating().add(NOT_PLACED).task("t2", S.PENDING, desired=S.SHUTDOWN)) == ""
    assert awaited(Story()) == ""


def test_an_update_that_changes_nothing_lets_the_previous_one_go_on_waiting() -> None:
    def blocked() -> Story:
        return updating().task("t2", S.PENDING, action="REMOVE")

    assert awaited(blocked().service(update=None)) == WAITS + "which was deleted"
    assert awaited(blocked().service(update=None, template="newer")) == ""
    assert awaited(blocked().service(update=UpdateState.COMPLETED)) == ""
    assert awaited(blocked().service(spec_version=3)) == ""


def test_an_update_does_not_wait_for_a_deleted_task_that_ran_or_was_shut_down() -> None:
    assert awaited(updating(S.RUNNING, action="REMOVE")) == ""
    assert awaited(updating(action="REMOVE", desired=S.SHUTDOWN)) == ""


@pytest.mark.parametrize(
    "change", [{"now": S.SHUTDOWN}, {"now": S.ASSIGNED, "action": "REMOVE"}, {"now": S.RUNNING, "desired": S.RUNNING}]
)
def test_an_update_waits_for_a_task_on_a_lost_node_until_its_fate_is_known(change: dict[str, Any]) -> None:
    story = updating(S.ASSIGNED, node="w2", desired=S.SHUTDOWN).node("w2", state=NodeState.DOWN)
    assert awaited(story) == WAITS + "assigned to w2, which is DOWN"
    assert awaited(story.task("t2", **change)) == ""


def test_a_blocked_update_is_only_a_note_once_every_task_is_replaced() -> None:
    story = updating(action="REMOVE")
    assert (tolerated(story), watched(story).notes()) == (["task-outdated"], [])

    ended(story).running("t3", template="new")

    assert (reasons(story), tolerated(story)) == ([], ["update-blocked"])
    assert watched(story).notes() == [f"web: its update {WAITS}which was deleted"]


def test_a_slot_with_two_tasks_has_surplus_containers_only_if_a_third_runs_on_a_ready_node() -> None:
    story = web().running("t2")
    assert tolerated(story) == ["too-many-tasks"]
    assert tolerated(story.running("t0", "w2", desired=S.SHUTDOWN)) == ["too-many-tasks", "extra-containers"]
    assert tolerated(story.node("w2", state=NodeState.DOWN)) == ["too-many-tasks"]


# -- counts --
def test_an_empty_slot_is_a_shortfall_until_the_service_is_scaled_down() -> None:
    story = ended(web(replicas=2, condition="none").running("t2", slot=2))
    assert tolerated(story) == ["slot-left-empty"]
    assert tolerated(story.service(replicas=1)) == []
    assert tolerated(ended(global_web(condition="none"))) == ["slot-left-empty"]


def test_a_wrong_count_says_in_which_direction() -> None:
    assert tolerated(web(replicas=2)) == ["wrong-replica-count/too-few"]
    assert tolerated(web(replicas=0)) == ["wrong-replica-count/too-many"]


def test_a_job_is_called_incomplete_only_if_no_slot_explains_that() -> None:
    def job(completions: int) -> Story:
        return Story().service(mode="replicated-job", iteration=0, completions=completions).task(iteration=0)

    assert tolerated(job(1).task("t1", S.COMPLETE)) == []
    assert tolerated(job(2).task("t1", S.COMPLETE)) == ["job-incomplete"]
    assert tolerated(job(2)) == ["task-not-running/RUNNING"]
    assert tolerated(ended(job(2)).add(RestartRefused("t1", "web.1", ""))) == ["slot-left-empty"]


@pytest.mark.parametrize(("replicas", "last"), [(8, "web.8"), (9, "web.8, ...")])
def test_a_note_lists_at_most_eight_empty_slots(replicas: int, last: str) -> None:
    story = Story().service(replicas=replicas, condition="none")
    for slot in range(1, replicas + 1):
        story.task(f"t{slot}", S.FAILED, slot=slot, desired=S.SHUTDOWN)
    assert watched(story).notes()[0].endswith(f"web.7, {last} left empty: restart condition none")


# -- where and when --
def test_a_job_that_has_not_started_names_the_node_but_no_task_of_an_earlier_run() -> None:
    [problem] = watched(
        on_workers(mode="global-job", iteration=1).task("t1", S.COMPLETE, slot=0, iteration=0)
    ).problems()
    assert (problem.node, problem.task) == ("w1", "")


def test_surplus_containers_name_a_node_only_if_there_is_just_one() -> None:
    story = web().service(action="REMOVE")
    assert watched(story).problems()[0].node == "w1"
    assert watched(story.runs(node="w2")).problems()[0].node == ""


def test_a_problem_dates_from_the_last_change_of_the_spec_or_the_slot() -> None:
    story = web().at(1).service(template="new", spec_version=2).at(2).service(update=UpdateState.UPDATING)
    assert watched(story).problems()[0].at == SECOND
    assert watched(story.at(3).exits()).problems()[0].at == 3 * SECOND


def test_the_lack_of_a_leader_dates_from_the_end_of_the_last_one() -> None:
    story = web().at(1).add(SteppedDown("m1", 2, "no quorum")).at(2).exits()
    assert watched(story).problems()[0].at == SECOND
    assert watched(story.runs().add(BecameLeader("m1", 3))).converged
