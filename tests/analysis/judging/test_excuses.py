"""Which failures at a crash point are excused, on handwritten runs. An excuse that is too wide is a false PASS."""

from types import SimpleNamespace
from typing import Any

import pytest

from swarmsim.analysis.checks import FAIL, PASS, UNKNOWN, Verdict
from swarmsim.analysis.checks.outcome import Finding, Judgement, Outcome
from swarmsim.analysis.checks.verdict import BoundExpectation
from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.judging.crash_point import OTHER_TIMELINE, explain_differences, with_caveats
from swarmsim.analysis.judging.end_state import PROGRAM
from swarmsim.analysis.judging.program_expectations import excused_expectations
from swarmsim.analysis.judging.same_end import UNSETTLED, same_end_verdict
from swarmsim.api.states import UpdateState
from swarmsim.components import BinPack
from swarmsim.runner.result import Result
from tests.analysis.checks.story import us
from tests.analysis.judging.story import Commits, Switch, at

USERS = (Outcome.VIOLATION, "stuck")
TIMELINE = (Outcome.NOT_JUDGED, OTHER_TIMELINE)
UPDATE = (Outcome.LIMITATION, "update-sees-other-failures")
STUCK = Violation("stuck", "it is stuck")
PAUSES = {"by": "orchestrator", "update": UpdateState.PAUSED}


def judged(run: Result, problem: Violation = STUCK, check: str = "convergence") -> tuple[Outcome, str]:
    """Return the outcome of a problem that the check reports, in addition to any difference at the end."""
    e = BoundExpectation("service", text=check) if problem.kind == "expectation" else None
    run.standard_verdicts = [Verdict(check, FAIL, "", violations=(problem,), expectation=e), same_end_verdict(run)]
    findings = [Finding.violation(each) for verdict in run.standard_verdicts for each in verdict.violations]
    explained = explain_differences(findings, run)
    assert [finding.problem for finding in explained] == [finding.problem for finding in findings]
    return explained[0].outcome, explained[0].name


def scaled(error: str = "") -> Commits:
    return at(10).command("scale", error=error)


@pytest.mark.parametrize(
    ("ours", "theirs", "expected"),
    [
        (at(40).fault("crash", "w1"), at(10).fault("crash", "w1"), USERS),
        (at(40).fault("crash", "w2"), at(10).fault("crash", "w1"), TIMELINE),
        (Commits(), at(10).fault("crash", "w1"), TIMELINE),
        (scaled("no"), scaled(), TIMELINE),
        (scaled(), scaled("no"), TIMELINE),
        (scaled("no"), scaled("no"), USERS),
    ],
)
def test_an_entry_that_goes_differently_is_a_reason(ours: Commits, theirs: Commits, expected: Any) -> None:
    assert judged(ours.compared_with(theirs)) == expected


@pytest.mark.parametrize(
    ("story", "expected"),
    [
        (lambda: at(10).service(**PAUSES), UPDATE),
        (lambda: at(10).service(by="orchestrator", update=UpdateState.ROLLBACK_STARTED), UPDATE),
        (lambda: at(10).service(by="orchestrator", update=UpdateState.UPDATING), USERS),
        (lambda: at(10).service(by="Switch", update=UpdateState.PAUSED), USERS),
        (lambda: at(10).node("w1~2", by="ca"), (Outcome.LIMITATION, "node-joins-twice")),
        (lambda: at(10).node("w1~2", by="Switch"), USERS),
        (lambda: at(10).node("w3", by="ca"), USERS),
    ],
)
def test_a_decision_of_swarmkit_in_only_one_of_the_runs_is_a_reason(story: Any, expected: Any) -> None:
    assert judged(story().compared_with(Commits())) == judged(Commits().compared_with(story())) == expected
    assert judged(story().compared_with(story())) == USERS


@pytest.mark.parametrize(
    ("story", "expected"),
    [
        (lambda: at(5).service(replicas=2).at(10).fault("crash", "w2"), USERS),
        (lambda: at(10).fault("crash", "w2").service(replicas=2), TIMELINE),
        (lambda: at(5).service(by="controlapi", replicas=2).at(10).fault("crash", "w2"), TIMELINE),
        (lambda: at(5).service(label="a").at(10).fault("crash", "w2"), USERS),
        (lambda: at(5).service(label="a").at(10).fault("crash", "w2").at(20).service(), TIMELINE),
        (lambda: at(5).service(replicas=2).at(10).fault("crash", "w2").at(20).service(replicas=1), USERS),
    ],
)
def test_no_reason_applies_after_a_components_writes_differ_unless_in_a_passing_label(
    story: Any, expected: Any
) -> None:
    assert judged(story().compared_with(at(10).fault("crash", "w1"))) == expected
    assert judged(at(10).fault("crash", "w1").compared_with(story())) == expected


@pytest.mark.parametrize(("written", "expected"), [(5, USERS), (15, UPDATE)])
def test_the_run_without_swarmkits_decision_is_affected_from_the_last_common_command(
    written: int, expected: Any
) -> None:
    def pauses() -> Commits:
        return at(10).service(by="controlapi", image="web:2").at(20).service(**PAUSES)

    def goes_on() -> Commits:
        story = at(written).service("db") if written < 10 else Commits()
        story.at(10).service(by="controlapi", image="web:2")
        return story.at(written).service("db").at(30).service(replicas=2) if written > 10 else story

    assert judged(pauses().compared_with(goes_on())) == judged(goes_on().compared_with(pauses())) == expected


def test_the_earliest_reason_is_given() -> None:
    theirs = at(5).service(**PAUSES).at(10).fault("crash", "w1")

    assert judged(Commits().compared_with(theirs)) == UPDATE
    assert judged(Commits().compared_with(at(5).fault("crash", "w1").at(10).service(**PAUSES))) == TIMELINE


@pytest.mark.parametrize(
    ("check", "expected"), [("applications", TIMELINE), ("timeline", TIMELINE), ("raft safety", USERS), ("mine", USERS)]
)
def test_an_invariant_is_never_excused(check: str, expected: Any) -> None:
    assert judged(Commits().compared_with(scaled()), check=check) == expected


@pytest.mark.parametrize(
    ("service", "may_lose_log", "expected"),
    [("", True, (Outcome.LIMITATION, "demoted-manager-rejoins")), ("", False, USERS), ("web", True, USERS)],
)
def test_raft_is_excused_only_for_a_manager_that_lost_its_log(service: str, may_lose_log: bool, expected: Any) -> None:
    run = Commits().compared_with(Commits())
    run.cluster.hosts["m1"] = SimpleNamespace(may_lose_log=may_lose_log)

    assert judged(run, Violation("stuck", "", service, node="m1"), "raft safety") == expected


@pytest.mark.parametrize(
    ("variant", "service", "outcome", "is_excused"),
    [
        ("update", "web", Outcome.LIMITATION, True),
        ("update", "db", Outcome.LIMITATION, False),
        ("update", "web", Outcome.UNSATISFIABLE, False),
        ("replicas", "web", Outcome.LIMITATION, False),
    ],
)
def test_a_limitation_of_a_service_explains_only_the_result_of_its_update(
    variant: str, service: str, outcome: Outcome, is_excused: bool
) -> None:
    run = Commits().compared_with(Commits(), Finding(Violation("other", "", service), outcome, "known"))

    seen = judged(run, Violation("different-end", "", "web", variant=variant, facts={"fact": None}), "same end")

    assert seen == ((Outcome.LIMITATION, "known") if is_excused else (Outcome.VIOLATION, "different-end"))


@pytest.mark.parametrize(
    ("index", "ours", "theirs", "component", "is_excused"),
    [
        (0, Commits(), Commits(), Switch, True),
        (1, Commits(), Commits(), Switch, True),
        (2, Commits(), Commits(), Switch, False),
        (3, Commits(), Commits(), Switch, True),
        (0, Commits(), Commits(), BinPack, False),
        (0, at(5).service("db"), at(5).service("db"), Switch, True),
        (3, at(5).service("db"), at(5).service("db"), Switch, False),
        (0, at(5).task(by="Switch"), Commits(), Switch, False),
        (0, Commits(), at(5).node("w1", by="Switch"), Switch, False),
    ],
)
def test_an_expectation_on_places_is_excused_if_only_swarmkit_decides_them(
    index: int, ours: Commits, theirs: Commits, component: type, is_excused: bool
) -> None:
    run = ours.compared_with(theirs, components=(component,))
    text = run.scenario.expect[index].text

    _, name = judged(run, Violation("expectation", "", facts={"wanted": text}), text)

    assert name == ("tasks-placed-elsewhere" if is_excused else "expectation")


LIMITED, PARTED, UNJUDGED = (Violation(kind, kind) for kind in ("limited", "parted", "unjudged"))
FINDINGS = Judgement.of(
    [
        Finding(LIMITED, Outcome.LIMITATION, "known"),
        Finding(PARTED, *TIMELINE),
        Finding(UNJUDGED, Outcome.NOT_JUDGED, "other"),
        Finding.violation(STUCK),
    ]
)


@pytest.mark.parametrize(
    ("verdict", "is_unsettled", "caveat"),
    [
        (Verdict("same end", FAIL, "", violations=(LIMITED, PARTED)), False, "known"),
        (Verdict("same end", FAIL, "", violations=(PARTED,)), False, OTHER_TIMELINE),
        (Verdict("same end", FAIL, "", violations=(LIMITED, STUCK)), False, ""),
        (Verdict("same end", FAIL, "", violations=(UNJUDGED,)), False, ""),
        (Verdict("same end", FAIL, "", violations=(Violation("no finding", ""),)), False, ""),
        (Verdict("same end", PASS, "", violations=(LIMITED,)), False, ""),
        (Verdict("timeline", UNKNOWN, ""), False, OTHER_TIMELINE),
        (Verdict("timeline", PASS, ""), False, ""),
        (Verdict("violates", FAIL, "", violates="raft safety"), False, OTHER_TIMELINE),
        (Verdict("convergence", UNKNOWN, ""), True, UNSETTLED),
        (Verdict("convergence", UNKNOWN, ""), False, ""),
        (Verdict("convergence", FAIL, ""), True, ""),
        (Verdict("applications", UNKNOWN, ""), True, ""),
    ],
)
def test_a_verdict_passes_with_a_caveat_only_if_all_of_it_has_a_reason(
    verdict: Verdict, is_unsettled: bool, caveat: str
) -> None:
    run = Commits().compared_with(at(90 if is_unsettled else 5).service(label="a"))
    run.judgement = FINDINGS

    [result] = with_caveats([verdict], run)

    assert (result.state, result.caveat_kind) == (PASS if caveat else verdict.state, caveat)


@pytest.mark.parametrize(
    ("timing", "interrupted_at", "written_at", "caveats"),
    [
        pytest.param({"from": "10s"}, us(20), 40, ["program-is-late"], id="late"),
        pytest.param({"from": "10s"}, us(20), 25, [], id="has written"),
        pytest.param({"from": "10s"}, None, 40, [], id="undisturbed"),
        pytest.param({"after": "10s", "within": "20s"}, us(20), 40, [], id="deadline"),
    ],
)
def test_a_condition_without_a_deadline_may_break_before_the_interrupted_program_writes_again(
    timing: dict[str, str], interrupted_at: int | None, written_at: int, caveats: list[str]
) -> None:
    run = at(written_at).service(by=PROGRAM, replicas=2).result()
    run.scenario = run.scenario.but(timeline=[], components=[], expect=[{"service": "web", "running": 1, **timing}])
    run.standard_verdicts = [Verdict(run.scenario.expect[0].text, FAIL, "", at=us(30))]

    assert [verdict.caveat_kind for verdict in excused_expectations(run, (), interrupted_at)] == caveats
