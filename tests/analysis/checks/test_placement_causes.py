"""Why a place had the wrong number of containers, and which decision of the scheduler is held responsible."""

import pytest

from swarmsim.trace.events import TaskPlaced
from tests.analysis.checks.story import S, Story
from tests.analysis.checks.web_story import WebStory, fail, failure_of, verdict_on

ZONE_A, ZONE_B = (("zone", "a"),), (("zone", "b"),)


def place(story: Story, task: str, node: str, slot: int = 1) -> Story:
    return story.add(TaskPlaced(task, f"web.{slot}", node, 1, 0, "", "fewest tasks")).running(task, node, slot=slot)


@pytest.mark.parametrize(("is_moved_by_entry", "state"), [(True, "PASS"), (False, "FAIL")])
def test_a_label_may_end_the_condition_only_if_it_moves_a_node(is_moved_by_entry: bool, state: str) -> None:
    story = WebStory().node("w1", labels=ZONE_A).at(20).step("label", "w2")
    if is_moved_by_entry:
        story.node("w2", labels=ZONE_B)
    else:
        story.node("w2", labels=(("rack", "1"),)).at(30).running("t2", slot=2)

    assert verdict_on(story, "service: web, running: 1, per: zone, within: 5s, after: 10s").state == state


def test_the_container_that_has_just_started_is_the_one_too_many() -> None:
    story = place(WebStory().at(10).service(replicas=2), "t2", "w1", slot=2)

    assert failure_of(story, "service: web, running: ..1, per: node, from: 5s").causes == (
        "The scheduler placed web.2 on w1 at 10.0 s: fewest tasks.",
        "Counted on w1 at 10.0 s: web.1 and web.2.",
    )


def test_a_place_that_has_just_appeared_is_empty_for_that_reason() -> None:
    story = WebStory().node("w1", labels=ZONE_A).node("m3", action="REMOVE").at(10).node("w2", labels=ZONE_B)

    assert failure_of(story, "service: web, running: 1, per: zone, from: 5s").causes == (
        "The count in zone b began only at 10.0 s, when a node joined or was labelled.",
    )


def test_no_decision_is_at_fault_while_no_node_has_the_label() -> None:
    story = place(fail(WebStory().at(10)), "t2", "w2")

    assert failure_of(story, "service: web, running: 1, per: zone").causes == (
        "The desired number of replicas was 1 at that time.",
    )


def test_no_decision_is_at_fault_for_a_node_that_never_joined() -> None:
    [violation] = verdict_on(WebStory(), "service: web, running: 1, nodes: w3", "{at: 10s, join: w3}").violations

    assert not violation.cause


def test_the_decision_at_fault_comes_after_the_task_that_the_place_lost() -> None:
    story = place(fail(WebStory().at(10)), "t2", "m1")
    place(fail(story.at(20), "t2"), "t3", "w2")
    place(fail(story.at(30), "t3"), "t4", "m2")

    [violation] = verdict_on(story, "service: web, running: 1, nodes: w2").violations

    assert (violation.task, violation.node) == ("t4", "m2")


def test_a_place_with_some_of_its_containers_was_passed_over_by_the_last_decision() -> None:
    story = place(WebStory().at(10).step("scale").service(replicas=2), "t2", "w2", slot=2)

    causes = failure_of(story, "service: web, running: 2, nodes: w1").causes

    assert causes == ("The scheduler placed web.2 on w2 instead at 10.0 s: fewest tasks.",)


def test_a_replica_without_a_node_explains_a_shortage_in_any_place() -> None:
    story = fail(WebStory().at(10)).task("t2", S.PENDING)

    in_place = failure_of(story, "service: web, running: 1, nodes: w2")

    assert in_place.causes == failure_of(story, "service: web, running: 1").causes
