"""What convergence requires of a slot: empty slots, global services, jobs and exiting containers (docs/checks.md)."""

from typing import Any

import pytest

from swarmsim.api.states import Availability, NodeRole, NodeState
from swarmsim.trace.events import LeadershipGained, RestartRefused, RestartScheduled, SteppedDown, TaskNotPlaced
from tests.analysis.checks.story import SECOND, S, Story
from tests.analysis.checks.watching import ended, global_web, on_workers, reasons, watched, web

NO_TASK = ["web.w1: no task"]
UNFILLED = ["web: 0 of 1 slots are filled"]
SURPLUS = ["web: 1 more containers are running than desired, on w1"]
REFUSED = RestartRefused("t1", "web.1", "")


# -- empty slots --
def test_an_empty_slot_is_excused_once_its_restart_is_refused() -> None:
    story = ended(web())
    assert reasons(story) == UNFILLED
    assert reasons(story.add(REFUSED)) == []
    assert watched(story).notes() == ["web.1 left empty: its restart policy"]


def test_condition_none_excuses_only_a_slot_whose_task_has_ended() -> None:
    assert watched(ended(web(condition="none"))).notes() == ["web.1 left empty: restart condition none"]
    assert reasons(web(condition="none").exits().task(desired=S.SHUTDOWN)) == UNFILLED
    assert reasons(on_workers(condition="none")) == NO_TASK


def test_condition_none_does_not_excuse_a_slot_that_a_scale_down_emptied() -> None:
    assert reasons(web(condition="none").exits().task("t1", S.SHUTDOWN, desired=S.REMOVE)) == UNFILLED
    assert reasons(ended(web(condition="none")).task("t1", S.FAILED, desired=S.REMOVE)) == []


def test_a_task_that_is_shut_down_before_any_agent_knows_it_has_ended() -> None:
    assert reasons(Story().service(condition="none").task("t1", S.PENDING, desired=S.SHUTDOWN)) == []
    assert reasons(Story().service(condition="none").task("t1", S.ASSIGNED, desired=S.SHUTDOWN)) == UNFILLED
    assert reasons(Story().service(condition="none").task("t1", S.PENDING, action="REMOVE")) == UNFILLED


def test_a_node_that_needs_no_task_is_not_said_to_be_left_empty() -> None:
    story = ended(global_web(condition="none"))
    assert watched(story).notes() == ["web.w1 left empty: restart condition none"]
    assert watched(story.node("w1", availability=Availability.DRAIN)).notes() == []


def test_on_failure_excuses_a_node_whose_task_of_the_current_spec_completed() -> None:
    story = ended(global_web(condition="on-failure"), state=S.COMPLETE)
    assert watched(story).notes() == ["web.w1 left empty: it finished without failure"]
    assert reasons(story.service(template="t2")) == NO_TASK
    assert reasons(ended(global_web(condition="on-failure"))) == NO_TASK
    assert reasons(ended(global_web(), state=S.COMPLETE)) == NO_TASK


def test_a_late_report_about_an_older_task_does_not_excuse_a_node() -> None:
    story = global_web(condition="on-failure").exits().task(desired=S.SHUTDOWN).running("t2", slot=0)
    assert reasons(ended(story, "t2").task("t1", S.COMPLETE)) == NO_TASK


@pytest.mark.parametrize(("attempts", "notes"), [(0, []), (1, ["web.w1 left empty: max attempts 1 used up"]), (2, [])])
def test_a_node_is_excused_when_its_attempts_are_used_up(attempts: int, notes: list[str]) -> None:
    story = ended(global_web(max_attempts=attempts)).running("t2", slot=0)
    story.add(RestartScheduled("t1", "t2", "web.w1", 0, ""))
    assert watched(ended(story, "t2")).notes() == notes


def test_a_new_leader_counts_all_but_the_first_task_as_restarts() -> None:
    story = ended(ended(global_web(max_attempts=1)).running("t2", slot=0), "t2")
    assert reasons(story) == NO_TASK
    assert reasons(story.add(LeadershipGained("m1", 3))) == []


# -- nodes --
def test_a_paused_node_may_keep_the_pending_task_of_an_abandoned_update() -> None:
    story = global_web().task("t2", S.PENDING, slot=0, node="w1", template="abandoned")
    assert reasons(story) == ["web.w1: 2 tasks are desired"]
    assert reasons(story.node("w1", availability=Availability.PAUSE)) == []
    assert reasons(story.task("t2", S.ASSIGNED)) == ["web.w1: 2 tasks are desired"]


@pytest.mark.parametrize(("first", "second"), [("t1", "t1"), ("old", "older")])
def test_a_paused_node_may_have_one_pending_task_but_not_two_alike(first: str, second: str) -> None:
    story = on_workers().node("w1", availability=Availability.PAUSE)
    assert reasons(story.task("t1", S.PENDING, slot=0, node="w1", template=first)) == []
    assert reasons(story.task("t2", S.PENDING, slot=0, node="w1", template=second)) == ["web.w1: 2 tasks are desired"]


def test_a_paused_node_may_keep_a_pending_task_of_the_current_spec_beside_an_abandoned_one() -> None:
    story = on_workers().node("w1", availability=Availability.PAUSE).task("t1", S.PENDING, slot=0, node="w1")
    assert reasons(story.task("t2", S.PENDING, slot=0, node="w1", template="abandoned")) == []


def test_a_task_that_a_paused_node_was_assigned_must_still_start() -> None:
    story = on_workers().task("t1", S.ASSIGNED, slot=0).node("w1", availability=Availability.PAUSE)
    assert reasons(story) == ["web.w1: its task is ASSIGNED"]


def test_a_surplus_container_counts_only_while_its_node_is_ready() -> None:
    story = web(replicas=0).task(desired=S.REMOVE)
    assert reasons(story) == SURPLUS
    assert reasons(story.node("w1", state=NodeState.DOWN)) == []
    assert reasons(story.node("w1", id="rejoined", state=NodeState.READY)) == SURPLUS
    assert reasons(story.node("w1", id="w1", state=NodeState.DOWN)) == SURPLUS


def test_a_service_that_is_created_again_inherits_no_tasks() -> None:
    story = web().service(action="REMOVE").service(action="CREATE")
    assert reasons(story) == SURPLUS + UNFILLED
    assert watched(story.running("t2", "w2")).converged_services() == {"web": False}
    assert watched(story.exits()).converged_services() == {"web": True}


def test_tasks_that_are_recorded_before_a_write_of_their_service_fill_its_slots() -> None:
    assert reasons(Story().running().running("t2", slot=2).service(action="UPDATE", replicas=2)) == []
    assert reasons(Story(1, 0).running(node="m1", slot=0).service(action="UPDATE", mode="global")) == []


def test_the_exit_of_a_container_that_never_started_changes_nothing() -> None:
    assert reasons(web().exits(node="w2").exits("unknown")) == []


# -- containers that exit by themselves --
def test_only_a_containers_own_exit_is_exempt() -> None:
    assert watched(web(ends_alone=True).exits()).converged
    assert not watched(web(ends_alone=True).exits(why="killed")).converged


def test_a_task_of_an_exiting_service_must_be_placed_and_accepted() -> None:
    def pending() -> Story:
        has_run = Story().service(ends_alone=True).task("t0", S.RUNNING).task("t0", S.COMPLETE, desired=S.SHUTDOWN)
        return has_run.task("t1", S.PENDING)

    assert watched(pending()).converged
    assert not watched(Story().service(ends_alone=True).task("t1", S.PENDING)).converged  # its slot has never run
    assert not watched(pending().add(TaskNotPlaced("t1", "web.1", "no suitable node"))).converged
    assert not watched(pending().task("t1", S.REJECTED)).converged


def test_an_interrupted_slot_is_exempt_again_once_it_has_run() -> None:
    def interrupted() -> Story:
        return ended(web(ends_alone=True).exits(why="killed")).task("t2", S.STARTING)

    assert not watched(interrupted()).converged
    assert watched(interrupted().task("t2", S.RUNNING)).converged
    assert watched(interrupted().runs("t2").exits("t2")).converged


# -- jobs --
def job(**spec: Any) -> Story:
    story = Story(1, 1).service(**{"mode": "replicated-job", "iteration": 0, "completions": 1, **spec})
    return story.running(iteration=0, desired=S.COMPLETE)


def test_a_job_needs_a_completed_task_unless_its_restart_is_refused() -> None:
    assert reasons(job().exits().task("t1", S.COMPLETE)) == []
    assert reasons(ended(job())) == ["web: 0 of 1 completed"]
    assert reasons(ended(job()).add(REFUSED)) == []


def test_a_late_completion_of_an_earlier_run_does_not_undo_the_current_one() -> None:
    story = job().exits().service(iteration=1).task("t2", S.COMPLETE, iteration=1)
    assert reasons(story.task("t1", S.COMPLETE)) == []


def test_a_job_that_runs_again_is_judged_by_its_new_task() -> None:
    story = job().exits().task("t1", S.COMPLETE).service(iteration=1).running("t2", iteration=1)
    assert reasons(story) == ["web.1: its task is RUNNING"]


def test_a_global_job_does_not_wait_for_a_node_that_went_down() -> None:
    story = on_workers(mode="global-job", iteration=0).running(slot=0, iteration=0)
    assert reasons(story) == ["web.w1: its task is RUNNING"]
    assert reasons(story.node("w1", state=NodeState.DOWN)) == []


def test_the_swarm_awaits_only_jobs_if_they_run_and_all_else_has_converged() -> None:
    assert watched(job()).awaits_only_running_jobs
    assert not watched(web()).awaits_only_running_jobs
    assert not watched(ended(job())).awaits_only_running_jobs
    assert not watched(job().task("t2", S.PENDING, slot=2, iteration=0)).awaits_only_running_jobs
    assert not watched(job().service("db").task("t2", service="db")).awaits_only_running_jobs
    assert not watched(job().add(SteppedDown("m1", 2, "no quorum"))).awaits_only_running_jobs
    assert not watched(job().node("w1", desired_role=NodeRole.MANAGER)).awaits_only_running_jobs


# -- incidents --
def test_a_change_of_a_nodes_state_is_an_incident_but_a_drain_is_not() -> None:
    story = web().at(1).node("w2", state=NodeState.DOWN).at(2).node("w2", availability=Availability.DRAIN)
    assert watched(story).last_incident == SECOND


@pytest.mark.parametrize(("desired", "at"), [(S.RUNNING, SECOND), (S.COMPLETE, SECOND), (S.SHUTDOWN, 0)])
def test_the_end_of_a_task_is_an_incident_unless_it_was_told_to_stop(desired: S, at: int) -> None:
    story = web().at(1).task("t1", S.FAILED, desired=desired).at(2).task("t1", S.FAILED)
    assert watched(story).last_incident == at
