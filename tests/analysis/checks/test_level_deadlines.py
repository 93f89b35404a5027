"""The limits of `within` and `reached_within`, and the cases in which a condition that holds proves nothing."""

import pytest

from swarmsim.api.states import NodeState
from swarmsim.trace.events import (
    ContainerBoots,
    GossipStarted,
    HostStarted,
    PeersListed,
    RouteAssumed,
)
from tests.analysis.checks.story import Story, us
from tests.analysis.checks.web_story import WebStory, crash, fail, outage, verdict_on


@pytest.mark.parametrize(
    ("keys", "state"),
    [
        ("running: 1, reached_within: 10s, after: 10s", "PASS"),
        ("running: 1, reached_within: 9s, after: 10s", "FAIL"),
        ("running: 1, reached_within: 10s..15s, after: 10s", "PASS"),
        ("running: 1, reached_within: 11s..15s, after: 10s", "FAIL"),
        # The run ends at 60 s.
        ("running: 2, reached_within: 50s, after: 10s", "FAIL"),
        ("running: 2, reached_within: 51s, after: 10s", "UNKNOWN"),
        ("running: 1, within: 50s, after: 10s", "PASS"),
        ("running: 1, within: 51s, after: 10s", "UNKNOWN"),
    ],
)
def test_a_time_limit_includes_both_of_its_ends(keys: str, state: str) -> None:
    assert verdict_on(outage(10, 20), f"service: web, {keys}").state == state


def test_the_after_time_may_be_the_last_instant_of_the_run() -> None:
    story = fail(WebStory().at(60))

    assert verdict_on(story, "service: web, running: 0, reached_within: 1s, after: 60s").state == "PASS"


def test_a_condition_that_already_held_is_reached_only_with_nothing_happens() -> None:
    expect = "service: web, running: 1, reached_within: 5s, after: 10s"

    assert verdict_on(WebStory(), expect).state == "UNKNOWN"
    assert verdict_on(WebStory(), f"{expect}, nothing_happens: true").state == "PASS"


@pytest.mark.parametrize(("after", "state"), [("19s", "UNKNOWN"), ("20s", "PASS")])
def test_a_condition_that_is_never_false_misses_only_an_outage_that_is_not_over(after: str, state: str) -> None:
    assert verdict_on(outage(10, 20), f"service: web, running: ..1, within: 5s, after: {after}").state == state


@pytest.mark.parametrize(("within", "state"), [("9s", "PASS"), ("10s", "FAIL")])
def test_a_leftover_condition_must_still_hold_at_the_deadline(within: str, state: str) -> None:
    story = WebStory().at(5).fault("freeze", "w2").at(20).fault_ends("freeze", "w2").node("w2", state=NodeState.DOWN)

    assert verdict_on(story, f"node: w2, state: ready, within: {within}, after: 10s").state == state


@pytest.mark.parametrize(("place", "state"), [("", "PASS"), ("nodes: workers", "FAIL")])
def test_an_earlier_entrys_write_of_a_node_matters_only_to_a_count_by_place(place: str, state: str) -> None:
    story = WebStory()
    crash(story.at(10), "m3").at(20).node("m3", state=NodeState.DOWN)
    story.step("scale").service(replicas=2).running("t2", "w2", slot=2)

    assert verdict_on(story, f"service: web, running: 1, within: 20s, after: 10s, {place}").state == state


@pytest.mark.parametrize(("nodes", "ending"), [("[w1, w2]", "READY (and 1 more)"), ("[w1, m3]", "READY")])
def test_further_undecided_nodes_are_counted(nodes: str, ending: str) -> None:
    story = WebStory().at(55).node("m3", state=NodeState.DOWN)

    verdict = verdict_on(story, f"node: {nodes}, state: down, reached_within: 20s, after: 50s")

    assert verdict.seen == f"w1: the run ended 10.0 s into the `within` period: {ending}"


# ---- crash loops ----
@pytest.mark.parametrize(
    ("condition", "state"),
    [
        ("service: web, running: 1", "UNKNOWN"),
        ("service: web, serving: 1", "UNKNOWN"),
        ("node: w2, running: 1", "UNKNOWN"),
        ("node: m1, running: 1", "PASS"),
    ],
)
def test_a_count_that_rests_on_a_crashing_container_is_not_seen_to_last(condition: str, state: str) -> None:
    story = fail(WebStory(ends_alone=True, run_time=us(40)).at(40), why="exited").at(45).running("t2", "w2")
    story.service("db").running("d1", "m1", service="db")

    assert verdict_on(story, f"{condition}, within: 10s, after: 40s").state == state


@pytest.mark.parametrize(("condition", "state"), [("running: 2", "UNKNOWN"), ("serving: 1", "PASS")])
def test_a_crashing_container_that_does_not_serve_counts_only_as_running(condition: str, state: str) -> None:
    story = fail(WebStory(ends_alone=True, run_time=us(40)).at(40), why="exited")
    story.at(45).task("t2").add(ContainerBoots("w1", "t2", "web.1", us(30))).runs("t2")
    story.service(replicas=2, template="fixed", ends_alone=False).running("t3", "w2", slot=2, template="fixed")

    assert verdict_on(story, f"service: web, {condition}, within: 10s, after: 40s").state == state


# ---- what the run left out ----
def test_a_label_that_was_not_recorded_is_not_known_to_be_absent() -> None:
    expect = "service: web, labels: {tier: null}"

    assert verdict_on(WebStory(), expect).state == "UNKNOWN"
    assert verdict_on(WebStory(labels=(("tier", None),)), expect).state == "PASS"


@pytest.mark.parametrize(
    ("expect", "state"),
    [
        ("service: web, running: 1", "UNKNOWN"),
        ("service: web, running: 1, from: 5s, until: 10s", "UNKNOWN"),
        ("service: web, running: 1, from: 5s, until: 9s", "PASS"),
        ("service: web, running: 2", "FAIL"),
        ("event: TaskNotPlaced, count: 0", "UNKNOWN"),
        ("event: HostCrashed, count: 0", "PASS"),
        ("leader_changes: 0", "PASS"),
    ],
)
def test_a_service_cannot_pass_once_it_relies_on_an_assumed_route(expect: str, state: str) -> None:
    story = WebStory().at(10).add(RouteAssumed("w1", "web", "db", ("web",)))

    assert verdict_on(story, expect).state == state


# ---- the entries that may end a node's `role` or `gossip` ----
@pytest.mark.parametrize(
    ("kind", "node", "state"), [("wipe", "w2", "PASS"), ("wipe", "m3", "FAIL"), ("slow", "w2", "FAIL")]
)
def test_a_role_may_end_only_after_an_entry_on_that_nodes_membership(kind: str, node: str, state: str) -> None:
    story = WebStory().at(20).fault(kind, node).at(21).node("w2", action="REMOVE")

    assert verdict_on(story, "node: w2, role: worker, within: 5s, after: 10s").state == state


W2_IS_ALIVE = "node: w2, gossip: alive, within: 5s, after: 10s"


@pytest.mark.parametrize(("node", "state"), [("w2", "PASS"), ("m2", "PASS"), ("m3", "FAIL")])
def test_a_belief_may_change_only_after_a_fault_of_the_node_or_its_observer(node: str, state: str) -> None:
    story = WebStory().at(20).fault("slow", node).at(25).add(PeersListed("m2", ("w2",), False))

    assert verdict_on(story, W2_IS_ALIVE).state == state


def test_the_return_of_a_node_does_not_explain_that_it_is_declared_dead() -> None:
    story = crash(WebStory().at(10), "w2").at(20).fault_ends("crash", "w2").add(HostStarted("w2"))
    story.at(21).add(*(PeersListed(observer, ("w2",), False) for observer in ("m1", "m2", "m3", "w1")))

    assert verdict_on(story, W2_IS_ALIVE).state == "FAIL"


def test_the_return_of_an_observer_explains_a_change_of_its_belief() -> None:
    story = crash(WebStory().at(10), "m3").at(20).fault_ends("crash", "m3")
    story.add(HostStarted("m3"), GossipStarted("m3"), PeersListed("m3", ("w2",), True))
    story.at(21).add(PeersListed("m3", ("w2",), False))

    assert verdict_on(story, W2_IS_ALIVE).state == "PASS"


# ---- a leader that cannot commit ----
def stalled_leader() -> Story:
    """Return a story in which both followers are frozen from 10 s to 20 s."""
    return WebStory().at(10).fault("freeze", "m2", "m3").at(20).fault_ends("freeze", "m2", "m3")


@pytest.mark.parametrize(
    ("timing", "has_caveat"),
    [
        ("at: 15s", True),
        ("at: 20s", False),
        ("within: 5s, after: 10s, nothing_happens: true", True),
        ("within: 5s, after: 9s, nothing_happens: true", False),  # the freeze is a later entry
        ("reached_within: 5s, after: 10s, nothing_happens: true", False),
    ],
)
def test_a_leader_that_cannot_commit_when_it_must_lead_is_a_caveat(timing: str, has_caveat: bool) -> None:
    verdict = verdict_on(stalled_leader(), f"leader: any, {timing}")

    assert (verdict.state, bool(verdict.caveat)) == ("PASS", has_caveat)


@pytest.mark.parametrize(("within", "state"), [("10s", "PASS"), ("9s", "UNKNOWN")])
def test_a_leader_that_stays_must_commit_again_by_the_deadline(within: str, state: str) -> None:
    assert verdict_on(stalled_leader(), f"leader: any, within: {within}, after: 10s").state == state


# ---- failures for an outage that never ends ----
def lacks_replicas(story: Story, keys: str) -> bool:
    [violation] = verdict_on(story, f"service: web, {keys}").violations
    return bool(violation.facts["lacks_replicas"])


@pytest.mark.parametrize(("keys", "lacks"), [("running: 1", True), ("running: 2", False), ("pending: 1", False)])
def test_only_a_count_of_all_replicas_fails_for_the_lack_of_them(keys: str, lacks: bool) -> None:
    assert lacks_replicas(fail(WebStory().at(10)), keys) == lacks


def test_an_outage_that_ends_in_the_last_instant_is_no_lasting_lack_of_replicas() -> None:
    story = fail(WebStory().at(10)).at(60).service(replicas=0)

    assert not lacks_replicas(story, "running: 1, from: 5s")
