"""Folds and words the symptoms of `survive` that the tests write instead of simulating them."""

from functools import cache
from typing import Any

import pytest

from swarmsim.advice.impact.services import Impact
from swarmsim.advice.survive.examination import fold
from swarmsim.advice.survive.findings import Survey, Symptom
from swarmsim.advice.survive.fixes import Candidate
from swarmsim.advice.survive.remedies import Remedy
from swarmsim.advice.survive.report import Report
from swarmsim.advice.survive.sentences import action, outcome, predicate, reasons, sentence
from swarmsim.advice.survive.trial import Policy, ServiceProblem, Trial
from swarmsim.api.findings import Category, Cause
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.workload.shapes import ShapeGuess

S = 1_000_000
ONE_NODE, SEVERAL, ONE_MANAGER = (1, 0), (3, 0), (1, 1)
UNAFFECTED, DOWN, LOST = Impact(), Impact(9 * S, longest=9 * S), Impact(60 * S, recovers=False, ends_down=True)


@cache
def scenario(nodes: tuple[int, int], **restart_policy: Any) -> Scenario:
    services = {"app": {"image": "app:1", "deploy": {"restart_policy": restart_policy}}}
    return Scenario(cluster={"managers": nodes[0], "workers": nodes[1]}, services=services)


def symptom(cause: Cause, impact: Impact = DOWN, failure: str = "gone:m1", **fields: Any) -> Symptom:
    trial = Trial(RunSpec("site.yml"), 1, failure=failure, impacts={"app": impact})
    return Symptom(ServiceProblem(cause, "app", "its effect", (S,)), trial, **fields)


def report(stack: Scenario, *symptoms: Symptom, **policy: Any) -> Report:
    survey = Survey(stack, Trial(RunSpec("site.yml"), 1), S)
    survey.symptoms = {each.key: each for each in symptoms}
    return Report(survey, [1], Policy(**policy))


def link(*reports: Report) -> None:
    for each in reports:
        each.linked, each.guess = reports, ShapeGuess(reports[0].shape, "", scenario(ONE_NODE))


@pytest.mark.parametrize("nodes", [ONE_NODE, SEVERAL])
def test_an_error_of_the_less_likely_main_shape_is_not_folded(nodes: tuple[int, int]) -> None:
    error = symptom(Cause.PINNED, fails=True)
    likely = report(scenario(ONE_NODE if nodes == SEVERAL else SEVERAL))
    link(likely, report(scenario(nodes), error))
    fold(likely)
    assert (error.fails, error.would_fail) == (True, False)


@pytest.mark.parametrize(
    ("is_error", "baseline", "would_fail"), [(True, "new", True), (True, "unchanged", False), (False, "", False)]
)
def test_one_manager_with_workers_never_fails_and_follows_the_baseline_of_the_others(
    is_error: bool, baseline: str, would_fail: bool
) -> None:
    own = symptom(Cause.PINNED, fails=is_error)
    likely = report(scenario(SEVERAL), symptom(Cause.PINNED, baseline=baseline), fail_on=[Category.OUTAGE])
    link(likely, report(scenario(ONE_MANAGER), own))
    fold(likely)
    assert (own.fails, own.would_fail) == (False, would_fail)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("no room.", "No room."),
        ("then, it ends", "Then, it ends."),
        ("db.1 ends", "db.1 ends."),
        ("docker ps", "docker ps."),
    ],
)
def test_a_sentence_gets_a_capital_letter_unless_it_starts_with_a_name(text: str, expected: str) -> None:
    assert sentence(text) == expected


@pytest.mark.parametrize(
    ("cause", "impact", "failure", "words"),
    [
        (Cause.PINNED, LOST, "gone:m1", "not come back if its node"),
        (Cause.NO_ROOM, Impact(recovers=False), "gone:m1", "stays short of replicas if a node"),
        (Cause.NO_START, LOST, "", "not start."),
        (Cause.NO_START, Impact(recovers=False), "", "not start all"),
        (Cause.NO_ROLLBACK, LOST, "update", "stays down"),
        (Cause.NO_ROLLBACK, Impact(crashing=True), "update", "old version"),
        (Cause.NO_ROLLBACK, Impact(crashing=True, longest=S), "update", "broken version"),
        (Cause.CRASH_LOOP, Impact(crashing=True), "update", "keeps crashing"),
        (Cause.ROLLBACK_FAILS, Impact(paused=True), "update", "paused rollback"),
        (Cause.NO_ROLLBACK, Impact(paused=True), "update", "paused update"),
        (Cause.NO_ROOM, Impact(stuck="a node"), "update", "never finishes"),
        (Cause.QUORUM_IN_ZONE, UNAFFECTED, "zone:zone=a", "quorum if the nodes with zone=a"),
        (Cause.TWO_WRITERS, UNAFFECTED, "update", "two writers for 1"),
    ],
)
def test_the_predicate_states_the_worst_effect_and_its_failure(
    cause: Cause, impact: Impact, failure: str, words: str
) -> None:
    assert words in f"{predicate(report(scenario(SEVERAL)), symptom(cause, impact, failure)).form()}."


@pytest.mark.parametrize(
    ("down", "within", "times"), [(5, None, [5]), (5, 4, [5]), (5, 5, [5, 20]), (5, 20, [5]), (0, 5, [20])]
)
def test_the_time_short_of_replicas_is_added_if_only_that_exceeds_the_limit(
    down: int, within: int | None, times: list[int]
) -> None:
    slow = symptom(Cause.SLOW_RECOVERY, Impact(down, degraded=20, longest=20))
    text = predicate(report(scenario(SEVERAL), within=within), slow, str).form()
    assert [int(word) for word in text.split() if word.isdigit()] == times


@pytest.mark.parametrize(
    ("cause", "within", "expected"),
    [(Cause.STOP_FIRST, 9 * S, False), (Cause.STOP_FIRST, 8 * S, True), (Cause.TWO_WRITERS, 8 * S, False)],
)
def test_the_reasons_name_the_limit_only_if_an_outage_exceeds_it(cause: Cause, within: int, expected: bool) -> None:
    text = " ".join(reasons(report(scenario(SEVERAL), within=within), symptom(cause), everything=False))
    assert ("--within" in text) is expected


@pytest.mark.parametrize(
    ("policy", "nodes", "adds_up", "is_avoided"),
    [
        ({"max_attempts": 2}, SEVERAL, True, True),
        ({"max_attempts": 2}, ONE_NODE, True, False),
        ({"max_attempts": 2, "window": "1m"}, SEVERAL, False, True),
        ({"max_attempts": 2, "condition": "none"}, SEVERAL, False, False),
    ],
)
def test_attempts_add_up_without_a_window_and_only_another_node_lets_swarm_avoid_a_broken_one(
    policy: dict[str, Any], nodes: tuple[int, int], adds_up: bool, is_avoided: bool
) -> None:
    given_up = symptom(Cause.RESTART_POLICY, LOST, "fail-tasks:m1")
    text = " ".join(reasons(report(scenario(nodes, **policy)), given_up, everything=False))
    assert ("3 crashes" in text, "avoids m1" in text) == (adds_up, is_avoided)


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"deploy.replicas": 2, "update_config.delay": "5s"}, "run 2 replicas"),
        ({"restart_policy.condition": "any", "restart_policy.delay": "5s"}, "restart a container after 5s"),
        ({"restart_policy.condition": "any"}, "restart a container whenever it exits"),
        ({"stop_grace_period": "1m"}, "set stop_grace_period to 1m"),
    ],
)
def test_a_fix_is_named_after_the_setting_that_matters(keys: dict[str, Any], expected: str) -> None:
    settings = tuple((("services", "app", *key.split(".")), value) for key, value in keys.items())
    assert action(Candidate("a change", settings=settings)) == expected


@pytest.mark.parametrize(
    ("cause", "before", "after", "ending"),
    [
        (Cause.STOP_FIRST, DOWN, Impact(2 * S), "after 2.0 s instead of 9.0 s."),
        (Cause.STOP_FIRST, DOWN, DOWN, "after 9.0 s."),
        (Cause.STOP_FIRST, LOST, DOWN, "after 9.0 s."),
        (Cause.STOP_FIRST, DOWN, LOST, "not come back."),
        (Cause.STOP_FIRST, DOWN, UNAFFECTED, "keeps serving."),
        (Cause.STOP_FIRST, DOWN, Impact(degraded=2 * S), "fewer replicas for 2.0 s."),
        (Cause.STOP_FIRST, DOWN, Impact(paused=True), "paused update."),
        (Cause.PINNED, LOST, UNAFFECTED, "that node."),
        (Cause.PINNED, LOST, DOWN, "after 9.0 s."),
        (Cause.TWO_WRITERS, UNAFFECTED, DOWN, "9.0 s instead of 0 s."),
        (Cause.TWO_WRITERS, DOWN, DOWN, "that were tried."),
        (Cause.KILLED, DOWN, DOWN, "that were tried."),
    ],
)
def test_the_outcome_of_a_fix_compares_only_times_that_were_measured_and_differ(
    cause: Cause, before: Impact, after: Impact, ending: str
) -> None:
    remedy = Remedy((), "it is bad", "it is good", removes=True, impact=after)
    assert outcome("app", symptom(cause, before), remedy).endswith(ending)
