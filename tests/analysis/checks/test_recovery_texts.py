"""How a report explains a failure of `restored_within` or `reachable_within`."""

from typing import Any

import pytest

from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.verdict import BoundExpectation, Explanation, Verdict
from swarmsim.trace import events as ev
from .outage_story import OutageStory
from .story import us

ACCEPT = "If that loss is acceptable, expect `{service: web, running: 4.., from: steady}` instead."
ONLY_REQUESTS = "At 15.0 s, all replicas ran, but requests through some nodes were lost."


def failure(story: OutageStory, **keys: Any) -> Verdict:
    keys = {"subject": "service", "names": ("web",), "property": "restored_within", "at_end": True, **keys}
    verdict = evaluate(BoundExpectation(restored_within=us(5), **keys), story.history(), us(100))
    assert verdict.state == "FAIL"
    return verdict


def explain(story: OutageStory, **keys: Any) -> Explanation:
    return failure(story, **keys).explanation


def node_away(entry: str = "") -> OutageStory:
    return OutageStory(mode="global").at(10).crash("w1", "web.w1", entry=entry).at(30).recover("w1", entry)


@pytest.mark.parametrize(("key", "state"), [("restored_within", "restored"), ("reachable_within", "reachable again")])
def test_the_headline_has_the_limit_and_the_length(key: str, state: str) -> None:
    explanation = explain(OutageStory().down(10, 30), property=key)

    assert (explanation.headline, explanation.facts) == (f"web was not {state} within 5 s; it took 20.0 s", ())


@pytest.mark.parametrize(
    ("since", "facts"), [(15, ()), (16, ("It began after the deadline, but no later fault or command caused it.",))]
)
def test_with_after_the_outage_is_related_to_the_deadline(since: int, facts: tuple[str, ...]) -> None:
    explanation = explain(OutageStory().down(since, 30), after=us(10))

    assert explanation.headline == f"web was not restored within 5 s after 10.0 s; the outage lasted {30 - since}.0 s"
    assert explanation.facts == (*facts, "It ended 15.0 s too late.")


def test_an_outage_without_an_end_is_not_said_to_have_ended_late() -> None:
    assert explain(OutageStory().at(10).kill(), after=us(10)).facts == ()


@pytest.mark.parametrize(("names", "others"), [(("web",), "1 more outage"), ((), "1 more outage of web")])
def test_further_outages_name_their_service_unless_the_expectation_does(names: tuple[str, ...], others: str) -> None:
    story = OutageStory().down(10, 20).down(30, 50)

    assert explain(story, names=names).facts == (f"{others} took too long, up to 20.0 s.",)


def test_the_first_late_outage_is_explained_although_a_later_one_has_no_end() -> None:
    story = OutageStory(replicas=2).deploy("db").down(10, 50, "db.1").at(80).kill()

    verdict = failure(story, names=())

    assert verdict.deadline == us(15)
    assert verdict.explanation.headline == "db was not restored within 5 s; it took 40.0 s"
    assert "80.0 s lasted to the end" in verdict.explanation.facts[0]


def test_a_leader_that_cannot_commit_is_named() -> None:
    explanation = explain(OutageStory(managers=2).at(10).crash("m2"), subject="leader", names=("any",))

    assert explanation.causes[-1] == "At 15.0 s, m1 still acted as the leader, but could not commit."


# ---- global services ----
def test_an_expectation_on_all_services_says_that_it_leaves_out_an_absent_node() -> None:
    explanation = explain(node_away().at(50).returns("web.w1"), names=())

    assert explanation.remarks == ("That counts from 30.0 s, and leaves out the time in which a node was away.",)
    assert explanation.causes[0].startswith("web.w1 was lost at 10.0 s")
    assert explain(OutageStory(mode="global").down(10, 30, "web.w1"), names=()).remarks == ()


def test_another_expectation_is_advised_only_if_the_absent_node_is_the_whole_cause() -> None:
    after = "To leave out the time in which the node was away, add `after: crash.end`."

    assert explain(node_away().at(31).returns("web.w1")).remarks == (ACCEPT, after)
    assert ACCEPT not in explain(node_away().at(50).returns("web.w1")).remarks


def test_after_is_advised_only_for_a_fault_with_a_name_and_an_end() -> None:
    assert explain(node_away("crash#2").at(31).returns("web.w1")).remarks == (ACCEPT,)
    assert explain(OutageStory(mode="global").at(10).crash("w1", "web.w1")).remarks == (ACCEPT,)


def test_a_count_from_steady_is_not_advised_if_the_swarm_was_never_steady() -> None:
    story = OutageStory(is_steady=False).at(1).deploy("agent", mode="global").at(10).crash("w2", "agent.w2")

    assert "from: steady" not in explain(story, names=("agent",)).text


def test_time_that_a_later_entry_explains_is_not_put_down_to_an_absent_node() -> None:
    story = OutageStory(replicas=2).at(20).kill("web.2").at(30).dies(why="exited").at(40).returns("web.2")

    explanation = explain(story, names=(), after=us(10))

    assert explanation.headline.endswith("the run ended 70.0 s into the outage")
    assert "a node was away" not in explanation.text


# ---- lost requests ----
def losing_requests() -> OutageStory:
    """From 10 s on, send requests to a node that has not learned of any task."""
    return OutageStory().at(10).add(ev.ClientStarted("requests", "web", "", ("w2",), 80, False, 1, us(1), 0, None))


@pytest.mark.parametrize(("killed_at", "facts"), [(12, ()), (50, (ONLY_REQUESTS,))])
def test_lost_requests_are_named_if_all_replicas_ran_at_the_deadline(killed_at: int, facts: tuple[str, ...]) -> None:
    assert explain(losing_requests().at(killed_at).kill(), property="reachable_within").facts == facts


def test_lost_requests_without_an_outage_name_no_unrelated_entry() -> None:
    explanation = explain(losing_requests().crash("m3"), property="reachable_within")

    assert explanation.facts == (ONLY_REQUESTS,)
    assert "crash m3" not in explanation.text


def test_a_crash_loop_that_serves_at_the_deadline_is_not_said_to_lose_requests() -> None:
    story = OutageStory(ends_alone=True, run_time=us(90)).at(90).dies(why="exited").at(92).returns()

    assert explain(story, property="reachable_within").facts == ()
