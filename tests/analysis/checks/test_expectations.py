"""Expectations: each subject and property, each kind of time period, and the UNKNOWN cases."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from swarmsim.analysis.checks import FAIL, PASS, BoundExpectation, History, Verdict
from swarmsim.analysis.checks.expectations.counters import count_between
from swarmsim.analysis.checks.expectations.evaluation import evaluate, holds_now
from swarmsim.analysis.checks.expectations.levels import LevelProperty
from swarmsim.analysis.checks.expectations.properties import JUDGES
from swarmsim.analysis.history import StepFunction
from swarmsim.api.states import NodeState, UpdateState
from swarmsim.scenario.language.properties import PropertyKind
from swarmsim.trace.events import BecameLeader, HostCrashed, SteppedDown
from tests.analysis.checks.story import S, Story, us


def history_of(story: Story) -> History:
    return History(story.trace)


def judge(story: Story, subject: str, *names: str, end: float = 60.0, **fields: Any) -> Verdict:
    """Evaluate an expectation. Times are in seconds. Without any, it applies at the end of the run."""
    times = {k: us(v) for k, v in fields.items() if k in ("after", "from_", "until") and v is not None}
    if "within" in fields:
        within = fields["within"]
        low, high = within if isinstance(within, tuple) else (0, within)
        times["within"] = (us(low), us(high))  # type: ignore[assignment]
    others = {k: v for k, v in fields.items() if k not in ("after", "from_", "until", "within")}
    expectation = BoundExpectation(
        subject, names, text="what is asked", line=7, at_end=not times, **{**others, **times}
    )
    history = history_of(story)
    history.advance(max(history.end, us(end)))
    return evaluate(expectation, history, us(end))


def summary(verdict: Verdict) -> tuple[str, str]:
    """Return the state and the observation. Of a failure, leave out what was expected, and the causes."""
    if verdict.explanation is None:
        return str(verdict.state), verdict.seen
    assert f"{verdict.seen}." == verdict.explanation.text
    headline, facts, *_ = verdict.explanation
    return str(verdict.state), " ".join([f"{headline.partition(', but ')[2]}.", *facts])


# ---- subjects and properties, at the end of the run ---------------------------------------------------------------
def two_of_three() -> Story:
    """Return a story in which web has containers on w1 and w2, one that has exited, and a pending task."""
    story = Story().service(replicas=3).running("t1", "w1").running("t2", "w2", slot=2)
    story.at(5).running("t3", "w2", slot=3).at(9).exits("t3", "w2", "web.3")
    story.task("t3", S.FAILED, desired=S.SHUTDOWN)
    return story.task("t4", S.PENDING, slot=3, error="no suitable node (insufficient resources on 5 nodes)")


@pytest.mark.parametrize(
    ("subject", "names", "fields", "value"),
    [
        ("service", ("web",), {"property": "running"}, 2),
        ("service", ("other",), {"property": "running"}, 0),
        ("service", ("web",), {"property": "pending"}, 1),
        ("service", ("web",), {"property": "pending", "error": "insufficient resources"}, 1),
        ("service", ("web",), {"property": "pending", "error": "Insufficient"}, 0),
        ("service", ("web",), {"property": "started"}, 3),
        ("service", ("other",), {"property": "started"}, 0),
        ("node", ("w2",), {"property": "running"}, 1),
        ("node", ("m1",), {"property": "running"}, 0),
        ("node", ("stranger",), {"property": "running"}, 0),
    ],
)
def test_count_passes_exactly_if_it_is_in_the_expected_range(subject: str, names: Any, fields: Any, value: int) -> None:
    for counts in ((value, value), (value, None), (0, value)):
        assert judge(two_of_three(), subject, *names, expected=counts, **fields).state is PASS
    too_few: list[Any] = [(0, value - 1)] if value else []
    for counts in ((value + 1, value + 1), (value + 1, None), *too_few):
        assert judge(two_of_three(), subject, *names, expected=counts, **fields).state is FAIL


@pytest.mark.parametrize("state", ["ready", "down", "unknown", "disconnected"])
def test_node_state_is_read_from_the_replicated_store(state: str) -> None:
    story = Story().at(5).node("w1", state=NodeState[state.upper()])

    for expected in ("ready", "down", "unknown", "disconnected"):
        verdict = judge(story, "node", "w1", property="state", expected=expected)
        assert (verdict.state is PASS) == (expected == state)
        seen = f"{state.upper()} at the end, 60.0 s" if verdict.passed else f"it was {state.capitalize()}."
        assert summary(verdict)[1].startswith(seen)


def test_node_outside_the_swarm_has_no_state() -> None:
    """This holds before it joins, after it is removed, and if it never existed."""
    story = Story().at(5).node("w9", action="CREATE").at(9).node("w1", action="REMOVE")
    nodes = history_of(story).nodes.by_name

    assert [nodes["w9"].state.at(us(t)) for t in (0, 5, 60)] == [None, NodeState.READY, NodeState.READY]
    assert [nodes["w1"].state.at(us(t)) for t in (0, 9)] == [NodeState.READY, None]
    assert summary(judge(story, "node", "w1", property="state", expected="down")) == (
        "FAIL",
        "it was not in the swarm.",
    )
    assert judge(story, "node", "nobody", property="state", expected="unknown").state is FAIL


def test_expectation_on_several_nodes_must_hold_for_each_and_names_the_worst() -> None:
    story = Story().at(5).node("w2", state=NodeState.DOWN)

    one = judge(story, "node", "w1", "w2", "m1", property="state", expected="ready")
    two = judge(story.node("m1", state=NodeState.DOWN), "node", "m1", "w2", property="state", expected="ready")

    assert one.state is two.state is FAIL
    assert one.seen.startswith("expected w2 to be Ready at the end, but it was Down.")
    assert two.seen.startswith("expected m1 to be Ready") and "It also failed for w2" in two.seen
    assert summary(judge(Story(), "node", "w1", "w2", property="state", expected="ready")) == (
        "PASS",
        "each of 2; w2: READY at the end, 60.0 s",
    )


def leaders() -> Story:
    """Return a story in which m1 leads from 0 s, there is no leader from 10 s, and m2 leads from 20 s."""
    story = Story().at(10).add(HostCrashed("m1", "power")).at(20).add(BecameLeader("m2", 3))
    return story


@pytest.mark.parametrize(("at", "leader"), [(5.0, "m1"), (10.0, ""), (15.0, ""), (20.0, "m2"), (60.0, "m2")])
def test_leader_expectation_matches_the_leader_at_that_time(at: float, leader: str) -> None:
    story = leaders()
    outcomes = {("any",): leader != "", ("none",): leader == "", ("m1", "m3"): leader == "m1", ("m2",): leader == "m2"}

    for names, holds in outcomes.items():
        until = at + 0.000001 if at < 60 else None
        verdict = judge(story, "leader", *names, from_=at, until=until)
        assert (verdict.state is PASS) == holds, (names, verdict)


def test_cut_off_leader_counts_until_it_steps_down_or_a_higher_term_has_a_leader() -> None:
    story = Story().at(10).add(BecameLeader("m2", 3)).at(15).add(SteppedDown("m1", 2, "no quorum"))
    story.at(20).add(SteppedDown("m2", 3, "no quorum"))

    steps = history_of(story).nodes.leader

    assert list(zip(steps.times, steps.values, strict=True)) == [(0, "m1"), (us(10), "m2"), (us(20), "")]


@pytest.mark.parametrize(("counts", "state"), [((1, 1), PASS), ((0, 0), FAIL), ((2, None), FAIL), ((0, 3), PASS)])
def test_leader_changes_count_how_often_a_manager_became_leader(counts: Any, state: object) -> None:
    assert judge(leaders(), "leader_changes", expected=counts).state is state


def test_initial_leader_is_not_a_leader_change() -> None:
    assert summary(judge(Story(), "leader_changes", expected=(0, 0))) == ("PASS", "m1 led throughout")


# ---- within ... after ----
def restored(at: float = 25.0) -> Story:
    """Return a story in which web's only container is lost in a crash at 10 s and replaced at `at`."""
    story = Story().service().running().at(10).fault("crash", "w1").exits()
    return story.at(at).running("t2", "w2")


def running(story: Story, **fields: Any) -> Verdict:
    return judge(story, "service", "web", property="running", expected=(1, 1), **fields)


@pytest.mark.parametrize(
    ("within", "state", "seen"),
    [
        (15.0, "PASS", "after 15.0 s, to the end"),
        (20.0, "PASS", "after 15.0 s, to the end"),
        (14.9, "FAIL", "it had 0. That was met only after 15.0 s."),
        ((14, 16), "PASS", "after 15.0 s, to the end"),
        ((15, 16), "PASS", "after 15.0 s, to the end"),
        ((15.1, 16), "FAIL", "that was already true after 15.0 s."),
    ],
)
def test_within_limits_how_long_the_condition_takes_to_become_true(within: Any, state: str, seen: str) -> None:
    assert summary(running(restored(), after=10, within=within)) == (state, seen)


def test_condition_that_held_throughout_takes_no_time() -> None:
    story = Story().service().running().at(10).fault("crash", "w2")

    assert summary(running(story, after=10, within=5)) == ("PASS", "held throughout, to the end")
    assert summary(running(story, after=10, within=(1, 5))) == (
        "FAIL",
        "that was already true at the `after` time.",
    )


def test_after_uses_the_last_state_of_its_microsecond() -> None:
    """With `after: crash`, the containers that the crash killed already count as gone."""
    story = Story().service().running().at(10).fault("crash", "w1").exits()

    assert running(story, after=10, within=5).state is FAIL


def test_condition_that_holds_only_temporarily_fails() -> None:
    story = restored(at=12).at(14).exits("t2", "w2").at(40).runs("t2", "w2")

    assert summary(running(story, after=10, within=5)) == (
        "FAIL",
        "that held only from 12.0 s to 14.0 s; then it had 0. That was met again only at 40.0 s, after 26.0 s.",
    )
    assert running(story, after=10, within=30).state is PASS


def test_condition_need_not_last_beyond_the_next_disturbance() -> None:
    """The effects of a later entry's start or end do not count against the expectation."""
    story = restored(at=12).at(14).fault("crash", "w2", entry="second").exits("t2", "w2", why="crash")

    # A story cannot be repeated without its second entry.
    seen = "after 2.0 s, until `second` began; not checked: whether it passes only because `second` began"
    assert summary(running(story, after=10, within=5)) == ("PASS", seen)


def test_the_end_of_an_entry_is_a_disturbance_too() -> None:
    story = restored(at=12).at(30).fault_ends("crash", "w1").at(30.5).exits("t2", "w2", why="stopped")

    assert summary(running(story, after=10, within=5)) == ("PASS", "after 2.0 s, until w1 came back")


def test_condition_that_ends_just_before_the_next_disturbance_fails() -> None:
    story = restored(at=12).at(13.999999).exits("t2", "w2").at(14).fault("crash", "w2", entry="second")

    assert running(story, after=10, within=5).state is FAIL


def test_condition_that_never_holds_fails_with_its_value() -> None:
    story = Story().service().running().at(10).fault("crash", "w1").exits()

    assert summary(running(story, after=10, within=5)) == (
        "FAIL",
        "it had 0.",
    )


@pytest.mark.parametrize(
    ("end", "state", "seen"),
    [
        (9.0, "UNKNOWN", "the run ended at 9.0 s, before the `after` time"),
        (20.0, "UNKNOWN", "the run ended 10.0 s into the `within` period: 0"),
        (24.999999, "UNKNOWN", "the run ended 15.0 s into the `within` period: 0"),
        (30.0, "FAIL", "it had 0."),
    ],
)
def test_verdict_is_unknown_if_the_run_ends_before_the_deadline(end: float, state: str, seen: str) -> None:
    story = Story().service().running().at(9).node("w1").at(min(end, 10))
    if end >= 10:
        story.fault("crash", "w1").exits()

    assert summary(running(story, after=10, within=20, end=end)) == (state, seen)


def test_a_condition_that_is_reached_in_a_run_that_ends_before_the_deadline_is_unknown() -> None:
    """A longer run could show that it does not last."""
    assert running(restored(at=12), after=10, within=30, end=13).state == "UNKNOWN"


def test_a_condition_that_a_related_entry_ended_is_decided_before_the_deadline() -> None:
    story = restored(at=12).at(14).fault("crash", "w2", entry="second").exits("t2", "w2", why="crash")

    assert running(story, after=10, within=30, end=15).state is PASS


# ---- from ... until ---------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("from_", "until", "state", "seen"),
    [
        (0, 10, "PASS", "1 throughout"),
        (0, 10.000001, "FAIL", "it had 0. That was not met for 1 ms, from 10.0 s to 10.0 s."),
        (9, 12, "FAIL", "it had 0. That was not met for 2.0 s, from 10.0 s to 12.0 s."),
        (10, 25, "FAIL", "it had 0. That was not met for 15.0 s, from 10.0 s to 25.0 s."),
        (25, None, "PASS", "1 throughout"),
        (24.999999, None, "FAIL", "it had 0. That was not met for 1 ms, from 25.0 s to 25.0 s."),
        (25, 90, "UNKNOWN", "the run ended at 60.0 s, before 90.0 s; it held until then"),
        (12, 90, "FAIL", "it had 0. That was not met for 13.0 s, from 12.0 s to 25.0 s."),
        (70, 90, "UNKNOWN", "the run ended at 60.0 s, before 70.0 s"),
        (30, 20, "UNKNOWN", "the period from 30.0 s to 20.0 s is empty"),
        (30, 30, "UNKNOWN", "the period from 30.0 s to 30.0 s is empty"),
    ],
)
def test_condition_must_hold_at_every_instant_between_from_and_until(
    from_: float, until: float | None, state: str, seen: str
) -> None:
    """`from: crash` includes the effect of the crash, and `until: crash` does not."""
    assert summary(running(restored(), from_=from_, until=until)) == (state, seen)


def test_passing_verdict_reports_the_range_of_values() -> None:
    story = Story().service().running().at(10).running("t2", "w2").at(20).exits("t2", "w2")

    verdict = judge(story, "service", "web", property="running", expected=(1, 3), from_=0)

    assert summary(verdict) == ("PASS", "1 to 2 throughout")
    assert judge(leaders(), "leader", "any", "none", from_=0).state is FAIL
    assert summary(judge(leaders(), "leader", "m1", "m2", from_=0, until=10)) == ("PASS", "m1 leads throughout")


def test_tasks_are_pending_while_they_are_desired_and_have_no_node() -> None:
    """With `error`, only tasks whose status contains that text at the time are counted."""
    story = Story().service().at(5).task("t1", S.PENDING).at(8).task("t1", S.PENDING, error="no suitable node")
    story.at(20).task("t1", S.ASSIGNED).at(30).task("t2", S.NEW, slot=2).at(40).task("t2", S.NEW, desired=S.REMOVE)
    services = history_of(story).services

    def changes(steps: StepFunction[int]) -> list[tuple[int, int]]:
        return list(zip(steps.times, steps.values, strict=True))

    assert changes(services.get("web").pending()) == [(0, 0), (us(5), 1), (us(20), 0), (us(30), 1), (us(40), 0)]
    assert changes(services.get("web").pending("suitable")) == [(0, 0), (us(8), 1), (us(20), 0)]
    assert changes(services.get("db").pending()) == [(0, 0)]


# ---- counters ---------------------------------------------------------------------------------------------------
def three_starts() -> Story:
    """Return a story in which containers start at 0, 10 and 20 s."""
    return Story().service().running().at(10).runs("t2").at(20).runs("t3")


def started(story: Story, *counts: int | None, **fields: Any) -> Verdict:
    return judge(story, "service", "web", property="started", expected=counts, **fields)


@pytest.mark.parametrize(
    ("fields", "number", "seen"),
    [
        ({}, 3, "3 in all"),
        ({"from_": 0}, 3, "3 in all"),
        ({"from_": 10}, 2, "2 between 10.0 s and 60.0 s"),
        ({"from_": 10, "until": 20}, 1, "1 between 10.0 s and 20.0 s"),
        ({"until": 10}, 1, "1 between 0.0 s and 10.0 s"),
        ({"from_": 20.000001}, 0, "0 between 20.0 s and 60.0 s"),
    ],
)
def test_counter_counts_the_events_between_from_and_until(fields: Any, number: int, seen: str) -> None:
    assert summary(started(three_starts(), number, number, **fields)) == ("PASS", seen)
    assert started(three_starts(), number + 1, None, **fields).state is FAIL


def test_exceeded_counter_reports_when_the_limit_was_exceeded() -> None:
    surplus = "The first one too many was web.1 on w1, at 20.0 s."

    assert summary(started(three_starts(), 0, 2)) == ("FAIL", f"there were 3. {surplus}")
    assert summary(started(three_starts(), 1, 1, from_=5)) == ("FAIL", f"there were 2. {surplus}")
    assert summary(started(three_starts(), 4, 5)) == ("FAIL", "there were 3.")


def test_counter_is_decided_early_only_if_its_limit_is_exceeded() -> None:
    """The run ended at 60 s; the window goes on to 90 s."""
    assert summary(started(three_starts(), 0, 2, from_=0, until=90))[0] == "FAIL"
    assert summary(started(three_starts(), 0, 3, from_=0, until=90)) == (
        "UNKNOWN",
        "3 when the run ended at 60.0 s, before 90.0 s",
    )
    assert summary(started(three_starts(), 1, None, from_=70)) == ("UNKNOWN", "the run ended at 60.0 s, before 70.0 s")
    assert summary(started(three_starts(), 0, 0, from_=30, until=20)) == (
        "UNKNOWN",
        "the period from 30.0 s to 20.0 s is empty",
    )


def test_leader_changes_may_be_counted_in_a_part_of_the_run() -> None:
    assert judge(leaders(), "leader_changes", expected=(1, 1), from_=20, until=21).state is PASS
    assert judge(leaders(), "leader_changes", expected=(1, 1), from_=0, until=20).state is FAIL
    assert summary(judge(leaders(), "leader_changes", expected=(0, 0), from_=0, until=10)) == (
        "PASS",
        "m1 led throughout",
    )
    assert summary(judge(leaders(), "leader_changes", expected=(0, 0), from_=0, until=15)) == (
        "PASS",
        "no other manager became leader",
    )


# ---- times that never occurred ----
@pytest.mark.parametrize("subject", ["service", "leader_changes", "node"])
def test_verdict_is_unknown_and_names_the_time_that_never_occurred(subject: str) -> None:
    verdict = judge(Story(), subject, "w1", property="running", expected=(0, 0), missing="`steady` was never reached")

    assert summary(verdict) == ("UNKNOWN", "`steady` was never reached")
    assert (verdict.name, verdict.line) == ("what is asked", 7)


@given(st.lists(st.integers(0, 50)).map(sorted), st.integers(0, 50), st.integers(0, 50))
def test_count_between_includes_the_start_and_excludes_the_end(times: list[int], start: int, end: int) -> None:
    assert count_between(times, start, max(start, end)) == sum(start <= t < max(start, end) for t in times)


# ---- tasks by state, jobs, updates, and `holds_now` ----
def test_tasks_are_counted_by_their_state_in_the_store() -> None:
    story = Story().service().task("t1", S.NEW).at(3).task("t1", S.RUNNING).at(5).task("t2", S.FAILED, slot=2)
    story.at(9).task("t2", S.FAILED, action="REMOVE")

    def count(state: str, number: int, at: float) -> str:
        fields = {"property": "tasks", "state": state, "expected": (number, number), "from_": at, "until": at + 1}
        return str(judge(story, "service", "web", **fields).state)

    assert [count("running", n, t) for n, t in ((0, 1), (1, 3), (1, 20))] == ["PASS"] * 3
    assert [count("failed", n, t) for n, t in ((0, 1), (1, 5), (0, 9))] == ["PASS"] * 3
    assert count("failed", 1, 9) == count("rejected", 1, 9) == "FAIL"


def test_completed_counts_only_the_current_run_of_a_job() -> None:
    story = Story().service(mode="replicated-job", completions=2, iteration=0)
    story.at(3).task("t1", S.COMPLETE, iteration=0).at(4).task("t2", S.COMPLETE, iteration=0)
    story.at(9).service(iteration=1).at(12).task("t3", S.COMPLETE, iteration=1).task("t4", S.COMPLETE, iteration=0)

    for number, at in ((0, 0), (1, 3), (2, 4), (0, 9), (1, 12)):
        fields: dict[str, Any] = {"property": "completed", "from_": at, "until": at + 0.5}
        assert judge(story, "service", "web", expected=(number, number), **fields).state is PASS
        assert judge(story, "service", "web", expected=(number + 1, None), **fields).state is FAIL


@pytest.mark.parametrize("expected", ["none", "updating", "paused", "completed", "rollback_completed"])
def test_update_expectation_matches_the_update_state(expected: str) -> None:
    states = {None: "none", UpdateState.UPDATING: "updating", UpdateState.PAUSED: "paused"}
    for update, name in states.items():
        story = Story().service().at(5).service(update=update)
        verdict = judge(story, "service", "web", property="update", expected=expected)
        assert (verdict.state is PASS) == (name == expected)
        value = name if update is not None else "no update"
        if verdict.passed:
            assert verdict.seen == f"{value} at the end, 60.0 s"
        else:
            assert value.replace("_", " ") in summary(verdict)[1]


def test_holds_now_uses_the_state_after_the_last_event() -> None:
    """Triggers call this during the run."""
    expectation = BoundExpectation("service", ("web",), "running", (1, 1))

    assert not holds_now(expectation, history_of(Story().service()))
    assert holds_now(expectation, history_of(Story().service().running()))
    assert not holds_now(expectation, history_of(Story().service().running().exits()))
    assert not holds_now(replace(expectation, missing="`crash` did not fire"), history_of(Story().service().running()))


def test_each_kind_of_property_has_a_judge_and_when_waits_only_for_levels() -> None:
    for kind in PropertyKind:
        assert kind.is_state == isinstance(JUDGES[kind], LevelProperty), kind
