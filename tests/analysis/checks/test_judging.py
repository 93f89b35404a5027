"""`swarmsim.analysis.checks.judge` turns a scenario and a trace into verdicts."""

import importlib
import pkgutil
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis import checks
from swarmsim.analysis.checks import CHECKS, FAIL, PASS, UNKNOWN, BoundExpectation, Verdict, judge, verdicts_of
from swarmsim.api.states import NodeState
from swarmsim.trace.events import HostCrashed, RunEnded, SteadyReached, VoteGranted
from swarmsim.trace.recorder import Trace
from tests.analysis.checks.story import Story

TIMELINE = [{"at": "steady + 5s", "crash": "w1", "for": "20s"}, {"at": "crash + 8s", "scale": "web", "replicas": 2}]


def scenario(*expect: dict[str, Any], timeline: list[dict[str, Any]] | None = None) -> swarmsim.Scenario:
    return swarmsim.Scenario(
        cluster={"managers": 3, "workers": 2},
        services={"web": {"image": "nginx", "deploy": {"replicas": 1}}},
        timeline=TIMELINE if timeline is None else timeline,
        expect=list(expect),
        duration="300s",
    )


def run(crash: bool = True) -> Trace:
    """Return a trace: steady at 3 s, w1 off from 8 s to 28 s and DOWN at 20 s, web scaled to two at 16 s."""
    story = Story().service().running("t1", "w2").at(3).add(SteadyReached())
    if crash:
        story.at(8).fault("crash", "w1").add(HostCrashed("w1", "power"))
        story.at(16).step("scale").answered("scale").service(replicas=2)
        story.at(17).running("t2", "m1", slot=2)
        story.at(20).node("w1", state=NodeState.DOWN)
        story.at(28).fault_ends("crash", "w1").at(29).node("w1", state=NodeState.READY)
    return story.end(300)


def state_of(verdicts: list[Verdict], name: str) -> str:
    (verdict,) = [v for v in verdicts if v.name == name]
    return f"{verdict.state} {verdict.seen}"


# ---- registry ---------------------------------------------------------------------------------------------------
def test_every_check_in_the_package_is_registered() -> None:
    """A class with a `name` and a `verdict` is a check, and must be in CHECKS."""
    defined = []
    for module in pkgutil.walk_packages(checks.__path__, f"{checks.__name__}."):
        members = vars(importlib.import_module(module.name)).values()
        defined += [
            m
            for m in members
            if isinstance(m, type) and m.__module__ == module.name and "name" in vars(m) and "verdict" in vars(m)
        ]

    assert sorted(map(repr, defined)) == sorted(map(repr, CHECKS))


def test_standard_checks_always_run_under_their_report_names() -> None:
    verdicts = verdicts_of(run(crash=False))

    assert [v.name for v in verdicts] == ["convergence", "raft safety", "task transitions", "timeline"]
    assert {check.name for check in CHECKS} == {v.name for v in verdicts} | {
        "secrets stay",
        "nothing in clear",
        "applications",
    }, "no secret, no ear"
    assert all(v.always and v.state is PASS for v in verdicts)


# ---- from expectations to verdicts ----
def test_expectations_come_in_file_order_before_the_checks() -> None:
    verdicts = judge(scenario({"leader_changes": 0}, {"service": "web", "running": 2}), run())

    assert [v.name for v in verdicts][:2] == ["leader_changes 0", "web running 2"]
    assert [v.state for v in verdicts] == [PASS] * 6


@pytest.mark.parametrize(
    ("expect", "verdict"),
    [
        # times: an anchor, the end of an entry, an absolute time, with and without an offset
        (
            {"node": "w1", "state": "down", "within": "8s..17s", "after": "crash"},
            "PASS after 12.0 s, until w1 came back",
        ),
        ({"node": "w1", "state": "down", "within": "11s", "after": "crash"}, "FAIL met only after 12.0 s"),
        ({"node": "w1", "state": "ready", "within": "2s", "after": "crash.end"}, "PASS after 1.0 s, to the end"),
        ({"node": "w1", "state": "ready", "from": "steady", "until": "crash"}, "PASS READY throughout"),
        ({"node": "w1", "state": "ready", "from": "crash", "until": "crash + 12s"}, "PASS READY throughout"),
        ({"service": "web", "running": 2, "within": "5s", "after": "scale"}, "PASS after 1.0 s, to the end"),
        (
            {"service": "web", "running": 2, "within": "2s", "after": "scale.end + 500ms"},
            "PASS after 0.5 s, to the end",
        ),
        ({"service": "web", "started": 1, "from": "10s", "until": "20s"}, "PASS 1 between 10.0 s and 20.0 s"),
        # names: a target, several nodes
        ({"node": "crash.target", "state": "ready"}, "PASS READY at the end, 300.0 s"),
        ({"node": "crash.target", "state": "ready", "from": "0s"}, "FAIL from 20.0 s to 29.0 s"),
        ({"node": ["w2", "m1"], "running": 1}, "PASS each of 2; m1: 1 at the end, 300.0 s"),
        ({"node": "workers", "running": 1}, "FAIL w1 to have 1 running container at the end, but it had 0"),
        ({"leader": "m1", "from": "0s"}, "PASS m1 leads throughout"),
        ({"leader": "none"}, "FAIL at the end, but m1 was the leader"),
    ],
    ids=str,
)
def test_times_and_names_in_an_expectation_are_resolved(expect: dict[str, Any], verdict: str) -> None:
    actual = judge(scenario(expect), run())[0]

    state, _, seen = verdict.partition(" ")
    assert actual.state == state
    assert seen in actual.seen if state == "FAIL" else seen == actual.seen


@pytest.mark.parametrize(
    ("expect", "why"),
    [
        ({"node": "w1", "state": "down", "within": "17s", "after": "crash"}, "`crash` did not fire"),
        (
            {"node": "w1", "state": "down", "within": "17s", "after": "crash.end"},
            "`crash` did not end before the run did",
        ),
        ({"node": "crash.target", "state": "down"}, "`crash` did not fire"),
        ({"service": "web", "running": 1, "from": "crash", "until": "crash.end"}, "`crash` did not fire"),
    ],
    ids=str,
)
def test_expectation_is_unknown_if_its_anchor_never_occurred(expect: dict[str, Any], why: str) -> None:
    verdict = judge(scenario(expect), run(crash=False))[0]

    assert (verdict.state, verdict.seen) == (UNKNOWN, why)


def test_expectation_is_unknown_if_steady_was_never_reached() -> None:
    story = Story().service().end(300)

    verdict = judge(scenario({"service": "web", "running": 1, "from": "steady"}), story)[0]

    assert (verdict.state, verdict.seen) == (UNKNOWN, "`steady` was never reached")


def test_the_reason_why_an_entry_did_not_fire_is_passed_on() -> None:
    story = Story().service().at(40).not_fired("crash", "no leader at 40s")

    verdicts = judge(scenario({"node": "crash.target", "state": "down"}), story.end(300))

    assert verdicts[0].seen == "`crash` did not fire: no leader at 40s"
    assert state_of(verdicts, "timeline").startswith("UNKNOWN `crash` did not fire: no leader at 40s")


def test_entry_without_events_is_reported_as_not_fired() -> None:
    assert state_of(judge(scenario(), run(crash=False)), "timeline") == "UNKNOWN `crash` did not fire"


def test_expected_refusal_is_read_from_the_scenario() -> None:
    timeline = [{"at": "5s", "scale": "web", "replicas": 2, "refused": "out of sequence"}]
    story = Story().service().running("t1", "w1").at(5).step("scale").answered("scale")

    verdicts = judge(scenario(timeline=timeline), story.end(300))

    assert (
        state_of(verdicts, "timeline")
        == "FAIL `scale web` was accepted at 5.0 s, but was expected to be refused with `out of sequence`"
    )


# ---- `violates`, and convergence with its own bound ----
def double_vote() -> Trace:
    story = Story().service().running("t1", "w1").at(5)
    return story.add(VoteGranted("m3", 9, "m1"), VoteGranted("m3", 9, "m2")).end(300)


def test_violates_passes_if_the_check_fails() -> None:
    verdicts = verdicts_of(
        double_vote(), [BoundExpectation("violates", expected="raft safety", text="violates raft safety")]
    )

    assert verdicts[0].state is PASS
    assert verdicts[0].seen.startswith("one vote a term: m3 voted for m1 and for m2 in term 9")
    assert state_of(verdicts, "raft safety") == "PASS violated, as the scenario expects"
    assert [(b.at, b.property) for b in verdicts[-3].broken] == [(5_000_000, "one vote a term")]


def test_violates_fails_if_the_check_passes() -> None:
    verdicts = verdicts_of(run(crash=False), [BoundExpectation("violates", expected="raft safety", text="violates")])

    assert (verdicts[0].state, verdicts[0].seen) == (FAIL, "it was not violated")
    assert state_of(verdicts, "raft safety") == "PASS always checked"


def test_violates_is_unknown_if_the_check_is_unknown() -> None:
    short = Story().service().end(3)

    verdicts = verdicts_of(short, [BoundExpectation("violates", expected="convergence", text="violates")])

    assert verdicts[0].state is UNKNOWN
    assert state_of(verdicts, "convergence").startswith("UNKNOWN")


def test_only_the_named_check_is_excused() -> None:
    verdicts = verdicts_of(double_vote(), [BoundExpectation("violates", expected="task transitions", text="violates")])

    assert [str(v.state) for v in verdicts] == ["FAIL", "PASS", "FAIL", "PASS", "PASS"]


@pytest.mark.parametrize(
    ("expect_data", "state"),
    [({"convergence": "20s"}, FAIL), ({"convergence": "40s"}, PASS), ({"convergence": "waived"}, PASS)],
)
def test_convergence_with_another_bound_adds_no_verdict_of_its_own(expect_data: dict[str, Any], state: object) -> None:
    story = Story().service().at(5).fault("crash", "w1").at(30).running("t1", "w2")

    verdicts = judge(scenario(expect_data), story.end(300))

    assert len(verdicts) == len(CHECKS) - 3, "there is no secret here, nobody listens, and no container fails"
    assert verdicts[0].state is state


def test_a_verdict_prints_as_a_line() -> None:
    assert str(Verdict("web running 2", PASS, "2 throughout")) == "PASS     web running 2: 2 throughout"


def test_the_end_of_the_run_is_the_time_of_its_last_event() -> None:
    trace = Trace()
    trace.record(RunEnded("duration"), 42, 0)

    assert checks.dispatch_events(trace, []) == 42
