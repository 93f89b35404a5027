"""What a report says about a property that has a value at every instant, when it passes and when it fails."""

import pytest

from swarmsim.api.states import NodeState, UpdateState
from swarmsim.trace.events import PortBlocked, SteadyReached
from tests.analysis.checks.story import S, Story, us
from tests.analysis.checks.web_story import WebStory, crash, fail, failure_of, outage, verdict_on

UPDATE = "The change at 8.0 s was due to `update web`."
ERROR = 'The last error of a task was "boom", for web.1.'
DESIRED = "The desired number of replicas was 1 at that time."


# ---- passes ----
@pytest.mark.parametrize(
    ("expect", "sentence"),
    [
        ("service: web, running: 1", "web had 1 running container at the end (as expected)"),
        ("service: web, running: 1..2, at: 0s", "web had 1 running container at 0.0 s (expected 1 to 2)"),
        (
            "service: web, running: ..1, from: 5s, until: 15s",
            "web had at most 1 running container in the checked period, from 5.0 s to 15.0 s (expected at most 1)",
        ),
        (
            "service: web, running: ..1, per: node",
            "web had at most 1 running container on each node at the end (as expected)",
        ),
        ("service: web, update: none", "web had no update at the end (as expected)"),
        ("node: workers, state: ready", "each of w1 and w2 was READY at the end (as expected)"),
        (
            "service: web, running: 0, reached_within: 15s, after: 0s",
            "web had 0 running containers after 10.0 s (limit 15 s)",
        ),
        (
            "service: web, running: 1, within: 15s, after: 10s",
            "web was back at 1 replica after 10.0 s, counted from 10.0 s (limit 15 s)",
        ),
    ],
)
def test_a_pass_states_the_measure_and_the_limit(expect: str, sentence: str) -> None:
    assert verdict_on(outage(10, 20), expect).sentence == sentence


def test_a_pass_names_the_state_of_an_update() -> None:
    verdict = verdict_on(WebStory(update=UpdateState.COMPLETED), "service: web, update: completed")

    assert verdict.sentence == "the update of web was in the state `completed` at the end (as expected)"


def test_a_service_that_was_scaled_during_its_outage_is_not_said_to_be_back() -> None:
    story = fail(WebStory().at(10)).step("scale").service(replicas=2).at(20).running("t2").running("t3", slot=2)

    verdict = verdict_on(story, "service: web, running: 2, within: 15s, after: 10s")

    assert verdict.sentence == "web had 2 running containers after 10.0 s (limit 15 s)"


# ---- when the condition was false ----
def test_a_missed_deadline_gives_the_last_value_if_it_differs() -> None:
    failure = failure_of(outage(10, 20), "service: web, running: 2, within: 5s, after: 10s")

    assert failure.headline == "expected web to have 2 running containers within 5 s, but it had 0"
    assert failure.facts == ("That was not met for 50.0 s, from 10.0 s to the end of the run; at the end, it had 1.",)


def test_a_failure_is_described_only_up_to_until() -> None:
    failure = failure_of(fail(WebStory().at(10)), "service: web, running: 1, from: 5s, until: 30s")

    assert failure.facts == ("That was not met for 20.0 s, from 10.0 s to 30.0 s.",)


def test_a_further_failure_that_never_ends_is_measured_to_the_end_of_the_run() -> None:
    failure = failure_of(fail(outage(10, 20).at(55), "t2"), "service: web, running: 1, from: 5s")

    assert failure.facts[0].endswith("and 1 more time for up to 5.0 s.")


def test_a_condition_that_is_met_at_the_deadline_fails_for_its_later_end() -> None:
    failure = failure_of(fail(outage(10, 20).at(55), "t2"), "service: web, running: 1, within: 10s, after: 10s")

    assert failure.headline.endswith("but that held only from 20.0 s to 55.0 s; then it had 0")


@pytest.mark.parametrize(
    ("within", "summary"),
    [("5s", "web was back at 1 replica after 15.0 s, counted from 5.0 s (limit 5 s)"), ("4s", "")],
)
def test_the_time_of_recovery_is_the_summary_only_if_the_deadline_was_in_the_outage(within: str, summary: str) -> None:
    assert failure_of(outage(10, 20), f"service: web, running: 1, within: {within}, after: 5s").summary == summary


@pytest.mark.parametrize("returns", [False, True])
def test_reached_within_is_suggested_only_for_a_state_that_ends_for_good(returns: bool) -> None:
    story = WebStory().at(12).node("w2", state=NodeState.DOWN).at(20).node("w2", state=NodeState.READY)
    if returns:
        story.at(30).node("w2", state=NodeState.DOWN)

    remarks = failure_of(story, "node: w2, state: down, within: 5s, after: 10s").remarks

    assert ("If it need not last, use `reached_within`." in remarks) != returns


@pytest.mark.parametrize(("count", "is_suggested"), [(1, True), (2, False)])
def test_a_later_from_is_suggested_only_if_the_first_start_meets_the_condition(count: int, is_suggested: bool) -> None:
    story = Story().service(ends_alone=True, run_time=us(100)).at(1).add(SteadyReached()).at(3).running()

    failure = failure_of(story, f"service: web, running: {count}, from: steady")

    assert ("write `from: steady + " in failure.text) == is_suggested


def test_an_outage_that_begins_when_the_first_start_is_over_did_not_disturb_it() -> None:
    story = WebStory(replicas=2, ends_alone=True, run_time=us(100)).task(
        "t2", S.STARTING, name="web.2", slot=2, node="w2"
    )
    story.at(3).task("t2").runs("t2", "w2", "web.2").fault("partition", "w1", peers=("m1", "m2", "m3", "w2"))
    story.at(10).fault_ends("partition", "w1")

    assert "write `from: steady + 3s`" in failure_of(story, "service: web, running: 2, from: steady").text


# ---- causes ----
@pytest.mark.parametrize(
    "expect",
    [
        "node: w2, running: 1",
        "node: w2, role: manager",
        "node: m3, caught_up: false",
        "service: web, image: 'web:2'",
        "service: web, update: completed",
    ],
)
def test_an_entry_is_not_named_for_being_the_last(expect: str) -> None:
    assert failure_of(WebStory(image="web:1").at(5).step("pause", "w2"), expect).causes == ()


@pytest.mark.parametrize(
    ("keys", "causes"),
    [("running: 2", (DESIRED,)), ("running: 0", (UPDATE, DESIRED)), ("pending: 1", (ERROR,))],
)
def test_a_wrong_count_without_an_outage_names_the_entry_that_made_it_wrong(keys: str, causes: tuple[str, ...]) -> None:
    story = fail(WebStory().at(5).step("update").service(template="t2"), error="boom").at(8).running("t2")

    assert failure_of(story, f"service: web, {keys}").causes == causes


def test_too_few_serving_tasks_are_explained_by_a_partition_that_leaves_them_running() -> None:
    story = (
        WebStory(ports=("*:80->80/tcp",))
        .at(10)
        .fault("partition", "w1", peers=("m1", "m2", "m3", "w2"))
        .add(PortBlocked("partition", "4789"))
    )

    assert DESIRED not in failure_of(story, "service: web, serving: 1").causes
    assert DESIRED in failure_of(story, "service: web, running: 2").causes


@pytest.mark.parametrize(("timing", "is_suggested"), [("within: 20s, after: 10s", True), ("", False)])
def test_restored_within_is_suggested_if_an_old_task_spoils_a_deadline(timing: str, is_suggested: bool) -> None:
    story = WebStory().at(10).node("w1", state=NodeState.DOWN).task("t1", desired=S.SHUTDOWN).at(15).running("t2", "w2")

    text = failure_of(story, f"service: web, running: 1, {timing}").text

    assert "The old web.1 on w1 ran concurrently with its replacement" in text
    assert ("use `restored_within`" in text) == is_suggested


def test_a_paused_update_is_explained_by_the_task_that_failed() -> None:
    story = fail(WebStory().at(10)).service(update=UpdateState.PAUSED)

    failure = failure_of(story, "service: web, update: completed")

    assert failure.headline == "expected the update of web to be `completed` at the end, but it was `paused`"
    [sentence] = failure.sentences
    assert sentence.startswith("Swarm paused it at 10.0 s, when web.1 failed")


def test_a_wrong_role_says_that_the_node_was_not_running() -> None:
    story = crash(WebStory().at(5), "w2").at(10).step("join", "w2")

    failure = failure_of(story, "node: w2, role: manager")

    assert failure.headline == "expected w2 to be a manager at the end, but it was a worker"
    assert failure.causes == ("w2 was not running at 60.0 s.",)


def test_gossip_is_explained_by_the_beliefs_and_not_by_the_lack_of_a_leader() -> None:
    failure = failure_of(crash(WebStory().at(5), "m1"), "node: w2, gossip: dead")

    assert failure.causes[-1] == "At 60.0 s, m2, m3 and w1 believed that w2 was alive."


def test_the_beliefs_about_a_removed_node_are_left_out() -> None:
    assert failure_of(WebStory().node("w2", action="REMOVE"), "node: w2, gossip: alive").causes == ()


def test_a_leader_is_said_to_be_unable_to_commit_only_without_a_majority() -> None:
    majority = crash(WebStory().at(5), "m2")
    minority = crash(crash(WebStory().at(5), "m2"), "m3", entry="second")

    assert failure_of(majority, "leader: none").causes == ()
    assert failure_of(minority, "leader: none").causes[1] == "m1 still acted as the leader, but could not commit."
