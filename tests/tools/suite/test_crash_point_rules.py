"""Which commits are crash points, and how the effects of their runs are grouped. Nothing is simulated."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import FAIL, PASS, UNKNOWN, Verdict
from swarmsim.analysis.checks.outcome import Finding, Judgement, Outcome
from swarmsim.analysis.checks.verdict import BoundExpectation
from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.judging.commits import commits_of
from swarmsim.analysis.judging.same_end import same_end_verdict
from swarmsim.errors import SwarmsimError
from swarmsim.runner.batch.interruptions import Interruption
from swarmsim.tools.suite.crash_point_report import CrashPoints, Effect
from swarmsim.tools.suite.crash_points import _effect, _untried_writes, choose_points, find_points, is_about_the_end
from swarmsim.trace.events import SteadyReached
from tests.analysis.checks.story import us
from tests.analysis.judging.story import Commits, at

CRASH, FREEZE = Interruption({"crash": "leader"}, 7), Interruption({"freeze": "leader"}, 7)
FINE = Effect("PASS")
WARNS = Effect("PASS", ("caveat",), "is not fully judged", ("Warned.",))
FAILS = Effect("FAIL", ("differs",), "ends differently", ("Failed.",))
UNDECIDED = Effect("UNKNOWN", ("open",), "is undecided", ("Undecided.",))


# ---- points ----
def ranks_of(story: Commits) -> dict[int, int]:
    result = story.result()
    return {point.at: point.rank for point in find_points(commits_of(result), result, us(9))}


def test_a_point_is_a_commit_after_steady_and_has_the_rank_of_its_most_important_write() -> None:
    story = (
        at(5)
        .service(by="controlapi")
        .add(SteadyReached())
        .at(6)
        .task()
        .at(7)
        .node("w1")
        .task()
        .at(8)
        .task(by="Switch")
        .task()
    )
    story.at(9).task().service(by="controlapi").at(9.000001).service()

    assert ranks_of(story) == {us(6): 2, us(7): 1, us(8): 0, us(9): 1}


def test_before_steady_only_the_users_own_writes_are_points() -> None:
    assert ranks_of(at(4).task().at(5).service()) == {us(5): 0}


@pytest.mark.parametrize(
    ("limit", "chosen"), [(1, [9]), (2, [9, 1]), (3, [9, 1, 3]), (6, [9, 1, 2, 3, 4, 0]), (7, [9, 1, 2, 3, 4, 0])]
)
def test_points_are_chosen_by_rank_and_spread_over_the_run(limit: int, chosen: list[int]) -> None:
    assert choose_points({0: 2, 1: 1, 2: 1, 3: 1, 4: 1, 9: 0}, limit) == chosen


@pytest.mark.parametrize(
    ("times", "note"),
    [((), "wrote nothing"), ((9, 10), "1 write of Switch after")],
)
def test_writes_outside_the_period_of_the_points_are_counted(times: tuple[int, ...], note: str) -> None:
    story = Commits()
    for second in range(1, 11):
        story.at(second).service(by="Switch" if second in times else "controlapi")
        if second == 5:
            story.add(SteadyReached())

    [text] = _untried_writes(["Switch"], commits_of(story.result()), us(9))

    assert note in text


def test_only_expectations_about_the_end_state_are_kept() -> None:
    kept = [
        {"service": "web", "running": 1},
        {"service": "web", "tasks": 1, "state": "running"},
        {"leader": "any"},
        {"violates": "raft safety"},
    ]
    dropped = [
        {"service": "web", "running": 1, "from": "5s"},
        {"service": "web", "running": 1, "until": "5s"},
        {"service": "web", "running": 1, "within": "5s", "after": "1s"},
        {"service": "web", "started": 1},
        {"service": "web", "tasks": 0, "state": "failed"},
        {"leader": "m1"},
        {"convergence": "1m"},
    ]

    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2}, services={"web": {"image": "web:1"}}, expect=[*kept, *dropped]
    )

    assert [e.index for e in scenario.expect if is_about_the_end(e)] == list(range(len(kept)))


def test_at_least_one_point_must_be_allowed() -> None:
    with pytest.raises(SwarmsimError, match="at least 1"):
        swarmsim.crash_points("absent.yaml", max_points=0)


# ---- effects ----
def effect_of(*verdicts: Verdict, ours: Commits | None = None, finding: Finding | None = None) -> Effect:
    result = (ours or at(5)).interrupted().compared_with(Commits())
    result.decided = result.standard_verdicts = [*verdicts, same_end_verdict(result)]
    result.judgement = Judgement.of([finding] if finding else [])
    return _effect(result)


def test_differences_in_the_same_field_have_the_same_effect() -> None:
    two, three, label = (effect_of(ours=at(5).service(**c)) for c in ({"replicas": 2}, {"replicas": 3}, {"label": "a"}))

    assert (two.state, two.summary) == ("FAIL", "ends differently")
    assert two.key == three.key != label.key


def test_beside_a_difference_a_failed_check_is_named_but_not_an_expectation() -> None:
    def sentences(*names: str) -> int:
        verdicts = (Verdict(name, FAIL, "no", expectation=expectations.get(name)) for name in names)
        return len(effect_of(*verdicts, ours=at(5).service(replicas=2)).sentences)

    expectations = {"web running 1": BoundExpectation("service")}

    assert sentences("web running 1") == sentences() == sentences("mine") - 1 == sentences("mine", "other") - 1


@pytest.mark.parametrize(
    ("verdict", "expected"),
    [
        (Verdict("mine", PASS, ""), ("PASS", (), "")),
        (Verdict("mine", FAIL, "no", violations=(Violation("rule", "no"),)), ("FAIL", ("mine/rule",), "fails")),
        (Verdict("mine", UNKNOWN, "no"), ("UNKNOWN", ("mine",), "is undecided")),
        (Verdict("mine", PASS, "", caveat="but", caveat_kind="other"), ("PASS", ("other",), "is not fully judged")),
        (
            Verdict("mine", PASS, "", caveat="but", caveat_kind="known"),
            ("PASS", ("known",), "ends differently by SwarmKit's design"),
        ),
    ],
)
def test_other_effects_are_grouped_by_the_broken_rule_or_the_caveat(verdict: Verdict, expected: Any) -> None:
    assert effect_of(verdict, finding=Finding(Violation("rule", ""), Outcome.LIMITATION, "known"))[:3] == expected


# ---- the report ----
def report_of(*effects: Effect | None, strict: bool = False) -> CrashPoints:
    """Return a report with one point for each effect, which both the crash and the freeze have."""
    report = CrashPoints("switch.yaml", 7, strict)
    for second, effect in enumerate(effects, 1):
        report.add(us(second), CRASH, effect)
        report.add(us(second), FREEZE, effect)
    return report


@pytest.mark.parametrize(
    ("effects", "strict", "state", "keys"),
    [
        ([FINE], True, "PASS", []),
        ([WARNS], False, "PASS", ["caveat"]),
        ([WARNS], True, "FAIL", ["caveat"]),
        ([UNDECIDED], True, "UNKNOWN", ["open"]),
        ([WARNS, UNDECIDED, FAILS], False, "FAIL", ["differs", "open", "caveat"]),
        ([WARNS, UNDECIDED, FAILS], True, "FAIL", ["differs", "caveat", "open"]),
        ([FAILS, None], False, "BUG", ["died", "differs"]),
    ],
)
def test_the_worst_group_comes_first_and_decides(effects: Any, strict: bool, state: str, keys: list[str]) -> None:
    report = report_of(*effects, strict=strict)

    assert [group.effect.key[0] for group in report.groups] == keys
    assert (report.state, bool(report)) == (state, state == "PASS")


def test_a_group_has_all_its_points_and_the_scenario_of_the_first() -> None:
    report = report_of(FAILS, FINE, FAILS, WARNS)
    report.total = 6

    failing, warning = report.groups

    assert failing.points == {us(1): ["crash", "freeze"], us(3): ["crash", "freeze"]}
    assert failing.keys == {"timeline": [CRASH.entry], "seed": 7}
    assert warning.keys == {**failing.keys, "strict": True}
    assert (report.runs, report.tried, report.to_json()["left_out"]) == (8, 4, 2)
    assert [point["time"] for point in failing.to_json()["points"]] == [1, 3]
    assert report.headline.startswith("2 of 4 crash points end ")
    assert warning.headline(4).startswith("1 of 4 crash points is ")


def test_the_main_failure_is_printed_last_and_is_in_the_repr() -> None:
    report = report_of(FAILS, WARNS)
    report.groups[0].saved_as = "point.yaml"

    assert str(report).startswith("warning:")
    assert str(report).endswith("swarmsim run point.yaml")
    assert [group.to_json()["again"] for group in report.groups] == ["swarmsim run point.yaml", None]
    assert "Failed." in repr(report)
    assert "Warned." not in repr(report_of(WARNS))


def test_a_report_that_gave_up_does_not_pass() -> None:
    report = report_of()

    report.give_up("UNKNOWN", "no point")

    assert (report.state, report.headline, bool(report)) == ("UNKNOWN", "no point", False)


@pytest.mark.parametrize(("total", "is_complete", "has_note"), [(3, True, True), (1, True, False), (3, False, False)])
def test_points_are_said_to_be_left_out_only_by_the_limit(total: int, is_complete: bool, has_note: bool) -> None:
    report = report_of(FINE)
    report.total, report.is_complete = total, is_complete

    assert [note.startswith("2 of 3") for note in report.notes()] == [True] * has_note


@pytest.mark.parametrize("effects", [(), (FINE,)])
def test_expectations_are_said_to_be_left_out_only_if_a_point_was_tried(effects: Any) -> None:
    report = report_of(*effects)
    report.not_judged = ["early"]

    assert ("`early`" in "".join(report.notes())) == bool(effects)
