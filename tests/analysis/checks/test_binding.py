"""How the names, times and repetitions of an expectation are resolved against a run."""

import pytest

from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.verdict import Batch
from swarmsim.api.states import NodeState
from swarmsim.components import Rebalancer
from tests.analysis.checks.recovery_story import RecoveryStory, restored
from tests.analysis.checks.story import S, Story, us
from tests.analysis.checks.web_story import WebStory, binding_of, crash, failure_of, verdict_on

CRASH = "{at: 10s, crash: w2, for: 5s}"
SERIES = "{at: 10s, freeze: w2, for: 5s, every: 10s, times: 3}"


def test_an_ordinary_step_is_not_an_engine_api_request() -> None:
    [entry] = binding_of(WebStory(), "leader: any", "{at: 10s, drain: w1}").entries()

    assert not entry.is_request


@pytest.mark.parametrize(("key", "until"), [("duration", us(100)), ("stop_at", None)])
def test_only_uptime_lasts_until_the_planned_end(key: str, until: int | None) -> None:
    [uptime] = binding_of(WebStory(), "uptime: 99%", **{key: "100s"}).expectations()
    [count] = binding_of(WebStory(), "leader_changes: 0", **{key: "100s"}).expectations()

    assert (uptime.until, count.until) == (until, None)


def test_outages_count_from_the_beginning_of_the_entry_whose_end_starts_the_limit() -> None:
    story = crash(WebStory().at(10), "w2").at(15).fault_ends("crash", "w2")

    [bound] = binding_of(story, "restored_within: 5s, after: crash.end", CRASH).expectations()

    assert (bound.from_, bound.after) == (us(10), us(15))


def test_an_entry_without_an_end_either_did_not_fire_or_still_lasts() -> None:
    expect = "leader: any, from: crash.end"
    skipped, lasting = WebStory().at(10).not_fired("crash", "w2 is off"), crash(WebStory().at(10), "w2")

    assert verdict_on(skipped, expect, CRASH).seen == "`crash` did not fire: w2 is off"
    assert verdict_on(lasting, expect, CRASH).seen == "`crash` did not end before the run did"


def test_the_services_of_a_waiver_are_not_its_subject() -> None:
    [bound] = binding_of(WebStory(), "convergence: waived, services: [web]").expectations()

    assert (bound.names, bound.waived_for) == ((), ("web",))


@pytest.mark.parametrize(
    ("created", "name"), [(["shop_db"], "shop_db"), (["shop_db", "db"], "db"), (["shop_db", "blog_db"], "db")]
)
def test_a_short_name_means_the_only_created_service_that_it_fits(created: list[str], name: str) -> None:
    story = WebStory()
    for service in created:
        story.service(service)

    [bound] = binding_of(story, "service: db, running: 0", components=[Rebalancer]).expectations()

    assert bound.names == (name,)


def test_a_service_that_nothing_created_cannot_pass() -> None:
    verdict = verdict_on(WebStory(), "service: db, running: 0", components=[Rebalancer])

    assert verdict.state == "UNKNOWN"
    assert verdict.seen == "not judged: the file has no service `db`, and no component created it"


@pytest.mark.parametrize(("subject", "name"), [("service", "web"), ("node", "w1")])
def test_a_violation_names_its_subject(subject: str, name: str) -> None:
    [violation] = verdict_on(WebStory(), f"{subject}: {name}, running: 2").violations

    assert violation.to_json()[subject] == name


# ---- repetitions ----
def freezes(*nodes: str) -> Story:
    """Freeze one node every 10 s. It is DOWN after 2 s, and READY again after 5 s."""
    story = WebStory()
    for label, at, node in zip(("freeze", "freeze-2", "freeze-3"), (10, 20, 30), nodes, strict=False):
        story.at(at).fault("freeze", node, entry=label).at(at + 2).node(node, state=NodeState.DOWN)
        story.at(at + 5).fault_ends("freeze", node, entry=label).node(node, state=NodeState.READY)
    return story


def test_a_node_is_judged_only_after_the_repetitions_that_hit_it() -> None:
    verdict = verdict_on(freezes("w2", "m3", "w2"), "node: w2, state: down, within: 3s, after: freeze", SERIES)

    assert verdict.state == "PASS"
    assert verdict.sentence == "met all 2 times; at worst, w2 was DOWN after 2.0 s, counted from 30.0 s (limit 3 s)"


def test_a_repetition_that_did_not_fire_leaves_the_verdict_open() -> None:
    verdict = verdict_on(freezes("w2", "w2"), "node: freeze.target, state: down, within: 3s, after: freeze", SERIES)

    assert verdict.state == "UNKNOWN"


@pytest.mark.parametrize(
    ("node", "ending"), [("w2", "the other that failed hit w2."), ("[w2, m3]", "the others that failed hit m3 and w2.")]
)
def test_a_failure_names_the_nodes_of_the_other_failed_repetitions(node: str, ending: str) -> None:
    failure = failure_of(freezes("w2", "m3", "w2"), f"node: {node}, state: down, within: 1s, after: freeze", SERIES)

    assert failure.facts[0].endswith(ending)


def test_a_last_repetition_without_a_measure_says_what_ended_it() -> None:
    story = freezes("w2", "w2", "w2").step("leave", "w1").node("w1", state=NodeState.DOWN)

    verdict = verdict_on(story, "node: w1, state: ready, within: 2s, after: freeze.end", SERIES)

    assert verdict.sentence.startswith("met all 3 times; the last time, `freeze-3`: held throughout, until `leave`")


def test_unreachable_replicas_come_first_among_the_caveats_of_repetitions() -> None:
    story = RecoveryStory().at(10).update(replicas=3)
    story.task("t3", S.STARTING, name="web.3", slot=3).at(20).task("t3").runs("t3", name="web.3")
    story.at(30).partition("w1", "4789")
    history = story.at(50).ends("partition").history()
    starting, unreachable = restored(5, after=10), restored(5, after=30)
    both = restored(5, batches=(Batch("first", starting), Batch("second", unreachable)))

    assert "were starting" in evaluate(starting, history, history.end).caveat
    assert evaluate(both, history, history.end).caveat_kind == "restored-but-unreachable"
