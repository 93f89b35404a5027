"""How a report explains the beginning of an outage, its worst count and its end."""

import pytest

from swarmsim.analysis.checks.expectations.outage_summary import OutageSummary
from swarmsim.analysis.checks.expectations.outage_texts import describe_worst, explain_outage
from swarmsim.analysis.history import ServiceOutage, View
from swarmsim.analysis.history.step_function import Period
from swarmsim.trace import events as ev
from .outage_story import OutageStory
from .story import S, UpdateState, us

KILLED = "web.1 was lost at 10.0 s, because of `kill web.1`"


def worst(story: OutageStory, since: float = 10, until: float = 100, view: View = View.AVAILABLE) -> str:
    return describe_worst(story.history(), "web", Period(us(since), us(until)), view)


# ---- the loss ----
def test_replicas_that_are_lost_together_share_a_sentence() -> None:
    story = OutageStory(replicas=2).at(10).dies().dies("web.2")

    assert story.explain()[0] == "web.1 and web.2 were lost at 10.0 s, because a container exited with code 1."


@pytest.mark.parametrize(("needs", "reason"), [("db", ", because db did not answer"), ("", "")])
def test_a_failing_container_names_the_service_that_it_misses(needs: str, reason: str) -> None:
    story = OutageStory().at(10).container(ev.ContainerFailing, needs, "fail", 0)

    assert story.explain()[0] == f"web.1 was lost at 10.0 s{reason}."


@pytest.mark.parametrize(("needs", "text"), [("db", "; that took away db, which web needs"), ("", "")])
def test_an_entry_that_acts_through_a_needed_service_says_so(needs: str, text: str) -> None:
    story = OutageStory().at(10).step("drain", "w2").container(ev.ContainerFailing, needs, "fail", 0)

    assert story.explain()[0] == f"web.1 was lost at 10.0 s, because of `drain w2`{text}."


@pytest.mark.parametrize(
    ("verb", "at", "text"),
    [("update", 20, "; more were lost from 20.0 s on, because of `update web`"), ("update", 50, ""), ("scale", 20, "")],
)
def test_a_further_loss_in_the_period_is_named_unless_it_was_desired(verb: str, at: int, text: str) -> None:
    story = OutageStory(replicas=2).at(10).kill().at(at).step(verb).dies("web.2")

    assert story.explain(until=50)[0] == f"{KILLED}{text}."


@pytest.mark.parametrize("at", [5, 10])
def test_an_entry_from_before_the_outage_is_not_a_later_one(at: int) -> None:
    story = OutageStory(replicas=2).at(at).step("drain", "w2")
    drain = story.trace.events[-1].seq
    story.at(10).kill()
    story.trace.record(ev.ContainerExited("w2", "web.2", "web.2", "web", 0, "stopped"), us(20), drain)

    assert story.explain()[0] == f"{KILLED}."


@pytest.mark.parametrize(
    ("parallelism", "text"),
    [(1, ""), (2, "; the update replaces 2 tasks at a time"), (0, "; the update replaces all tasks at a time")],
)
def test_a_parallelism_other_than_1_is_named_only_for_an_update(parallelism: int, text: str) -> None:
    updated = OutageStory(parallelism=parallelism).at(10).step("update").dies()

    assert updated.explain()[0] == f"web.1 was lost at 10.0 s, because of `update web`{text}."
    assert OutageStory(parallelism=parallelism).at(10).kill().explain()[0] == f"{KILLED}."


@pytest.mark.parametrize(
    ("why", "until", "is_loop"), [("exited", 40, True), ("exited", 30, False), ("killed", 40, False)]
)
def test_exits_in_the_period_are_counted_from_three_on(why: str, until: int, is_loop: bool) -> None:
    story = OutageStory()
    for at in (10, 20, 30, 40):
        story.at(at).dies(why=why).at(at + 5).returns()

    assert story.explain(until=until)[0].endswith("its containers exited 3 times.") == is_loop


# ---- the main cause ----
def failure(story: OutageStory, failed_at: int = 100) -> str:
    return " ".join(explain_outage(story.history(), "web", Period(us(10), us(100)), View.AVAILABLE, us(failed_at)))


def test_the_sentences_end_at_an_entry_that_began_after_the_failure() -> None:
    text = failure(OutageStory(replicas=2).at(10).kill().restart().at(80).kill("web.2"), failed_at=50)

    assert "For 70.0 s of the time before 80.0 s" in text
    assert "web.2" not in text


# ---- a paused update ----
@pytest.mark.parametrize(("resumed_at", "text"), [(10, ""), (11, "; the update paused at 5.0 s")])
def test_a_pause_is_named_if_it_lasts_into_the_outage(resumed_at: int, text: str) -> None:
    story = OutageStory().at(5).service(update=UpdateState.PAUSED).at(10).kill()

    assert story.at(resumed_at).service(update=UpdateState.UPDATING).explain()[0] == f"{KILLED}{text}."


@pytest.mark.parametrize(("at", "text"), [(5, "its update was paused already"), (6, "the update paused at 6.0 s")])
def test_a_pause_that_the_run_begins_with_has_no_time(at: int, text: str) -> None:
    story = OutageStory().at(5).add(ev.StateRestored(())).at(at).service(update=UpdateState.PAUSED)

    assert story.at(10).kill().explain()[0] == f"{KILLED}; {text}."


@pytest.mark.parametrize(
    ("at", "template", "image", "text"),
    [
        (10, "t2", "web:2", ", yet web.1 had web:1 and its replacement got web:2, as every restart does"),
        (15, "t2", "web:1", ", yet web.1 had the old spec and its replacement got the new one, as every restart does"),
        (15, "t1", "web:1", ""),
        (20, "t2", "web:2", ""),
    ],
)
def test_a_restart_during_the_pause_is_named_if_it_changes_the_spec(
    at: int, template: str, image: str, text: str
) -> None:
    story = OutageStory().becomes(S.RUNNING, image="web:1").at(5).service(update=UpdateState.PAUSED).at(10).kill()
    story.at(at).restart(template=template, image=image).at(20).service(update=UpdateState.UPDATING)

    assert story.explain()[0] == f"{KILLED}; the update paused at 5.0 s{text}."


# ---- the worst count and the end ----
@pytest.mark.parametrize(("seconds", "label"), [(20, "1/3 for 20.0 s"), (5, "1/3 for 5.0 s in an outage of 20.0 s")])
def test_a_label_has_the_whole_length_only_if_that_differs(seconds: int, label: str) -> None:
    assert OutageSummary("web", ServiceOutage(0, us(20), True, 1, 3), us(seconds)).label("/") == label


def test_of_several_outages_the_one_with_the_fewest_replicas_is_the_worst() -> None:
    story = OutageStory(replicas=3).down(10, 30).at(40).dies("web.2").down(40, 45).returns("web.2")

    assert worst(story) == (
        "The times above are totals of the 2 outages from 10.0 s to 45.0 s. "
        "At worst, 1 of 3 replicas was available, for 5.0 s, in the outage that began at 40.0 s."
    )
    assert worst(story, 10, 40) == "At worst, 2 of 3 replicas were available, for 20.0 s."
    assert worst(story, 30, 40) == ""


@pytest.mark.parametrize(
    ("down_at", "state"), [(10, "reachable"), (10.5, "reachable"), (11, "reachable from every node")]
)
def test_a_replica_that_some_nodes_reached_for_a_second_is_not_called_unreachable(down_at: float, state: str) -> None:
    story = OutageStory().down(2, 5).at(10).block_overlay("w2").down(down_at, 30).fault_ends("partition").down(50, 60)

    assert worst(story, 10, 30, View.REACHABLE) == f"No replica of web was {state} for 20.0 s."


def test_a_brief_block_of_some_nodes_is_not_called_unreachable() -> None:
    story = OutageStory().at(10).block_overlay("w2").at(10.5).fault_ends("partition")

    assert "reachable from every node" in worst(story, view=View.REACHABLE)


def test_an_outage_that_ends_without_a_recovery_says_so() -> None:
    scaled = OutageStory().at(10).kill().at(20).service(replicas=0)
    removed = OutageStory().at(10).kill().at(20).service(action="REMOVE")

    assert scaled.explain(until=20)[0].endswith("the outage ended only because fewer replicas were desired.")
    assert removed.explain(until=20)[0].endswith("the outage ended only because web was removed.")


def test_a_command_is_not_named_for_coming_just_before_the_recovery() -> None:
    story = OutageStory().at(10).kill().at(21).step("rollback").answered("rollback").at(50).returns()

    assert worst(story) == "No replica of web was available for 40.0 s."
