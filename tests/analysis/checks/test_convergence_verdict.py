"""The verdict on convergence at its limits, with waivers, and with a component's commands (docs/checks.md)."""

from typing import Any

import pytest

from swarmsim.analysis.checks import (
    FAIL,
    PASS,
    UNKNOWN,
    BoundExpectation,
    Convergence,
    Verdict,
    dispatch_events,
    verdicts_of,
)
from swarmsim.analysis.checks.convergence.activity import services_left_at_zero
from swarmsim.analysis.checks.convergence.limits import TimeLimits
from swarmsim.api.states import NodeState
from swarmsim.trace.events import ClientStarted, ComponentCommand, EndlessLoopFound, StepAnswered, SteppedDown
from tests.analysis.checks.story import SECOND, S, Story, us
from tests.analysis.checks.test_bound import bound_of
from tests.analysis.checks.watching import ended, web

SCALE = ComponentCommand(0, "Mine", "scale", "web", "2")
DRAIN = ComponentCommand(0, "Mine", "drain", "w2", "", nodes=("w2",))
CLIENT = ClientStarted("load", "web", "outside", ("w1",), 80, False, 1, SECOND, 0, None)
LOOP = EndlessLoopFound("web.1", 50, SECOND)


def judge(story: Story, end: float = 3000, **expected: Any) -> Verdict:
    expectations = [BoundExpectation("convergence", **expected)] if expected else []
    return verdicts_of(story.end(end), expectations)[0]


def kinds(verdict: Verdict) -> list[str]:
    return [violation.kind for violation in verdict.violations]


# -- the bound --
def test_a_swarm_may_use_all_of_its_bound_but_no_more() -> None:
    in_time, late = judge(Story().service().at(17.5).running()), judge(Story().service().at(17.6).running())
    assert (in_time.name, in_time.state, kinds(in_time)) == ("convergence", PASS, [])
    assert (late.state, kinds(late), late.violations[0].service) == (FAIL, ["late-recovery"], "web")


@pytest.mark.parametrize(("end", "state", "may_go_on"), [(17.4, UNKNOWN, True), (17.5, FAIL, False)])
def test_the_headline_says_whether_the_swarm_had_time_left(end: float, state: object, may_go_on: bool) -> None:
    verdict = judge(web().exits(), end)
    assert verdict.state is state
    assert verdict.explanation is not None
    assert ("did not converge" in verdict.explanation.headline) is not may_go_on
    assert ("may take 17.5 s" in verdict.explanation.headline) is may_go_on


@pytest.mark.parametrize(
    ("at", "why", "later", "is_named"),
    [(5, "stopped", 0, True), (4, "stopped", 0, False), (5, "exited", 0, False), (5, "stopped", 1, False)],
)
def test_an_old_container_is_named_if_its_slow_stop_came_last(at: int, why: str, later: int, is_named: bool) -> None:
    story = web().task(desired=S.SHUTDOWN).at(at).exits(why=why).at(at + later).running("t2")
    assert ("when the old web.1 on w1 had stopped" in judge(story).seen) is is_named


def test_a_problem_is_either_a_violation_or_tolerated() -> None:
    verdict = judge(ended(web(condition="none")).service("db"))
    assert kinds(verdict) == ["wrong-replica-count"]
    assert [problem.kind for problem in verdict.tolerated] == ["slot-left-empty"]


def test_an_endless_loop_fails_at_once() -> None:
    verdict = judge(web().exits().add(LOOP), 1)
    assert (verdict.state, kinds(verdict), verdict.explanation) == (FAIL, ["endless-loop"], None)
    assert verdict.seen == "web.1 was replaced 50 times within 1.0 s, and never ran: an endless loop"


def test_a_waiver_with_services_covers_no_other_service() -> None:
    waiver: dict[str, Any] = {"waived": True, "waived_for": ("web",)}
    assert judge(web().exits().add(SteppedDown("m1", 2, "no quorum")), **waiver).state is PASS
    verdict = judge(web().exits().service("db").add(LOOP), **waiver)
    assert (verdict.state, verdict.seen) == (FAIL, "db: 0 of 1 slots are filled")


# -- the scenario's own bound --
def scaled() -> Story:
    """Return a story in which web needs a second task from 10 s on."""
    story = web().at(10).step("scale")
    step = story.trace.events[-1].seq
    story.trace.record(story.services["web"]._replace(action="UPDATE", replicas=2, spec_version=2), story.now, step)
    story.trace.record(StepAnswered("scale", "scale", "web", ""), story.now, step)
    return story


@pytest.mark.parametrize(("at", "state"), [(30, PASS), (31, FAIL)])
def test_an_unrelated_entry_does_not_restart_the_scenarios_bound(at: int, state: object) -> None:
    story = scaled().at(25).step("label", "w2").answered("label", "w2").at(at).running("t2", slot=2)
    assert judge(story, bound=us(20)).state is state


@pytest.mark.parametrize(("command", "state"), [(SCALE, PASS), (DRAIN, PASS), (SCALE._replace(target="db"), FAIL)])
@pytest.mark.parametrize("at", [25, 40])
def test_a_command_for_the_service_or_a_node_restarts_the_scenarios_bound(command: Any, state: object, at: int) -> None:
    assert judge(scaled().at(at).add(command).at(40).running("t2", slot=2), bound=us(20)).state is state


def test_a_late_service_is_timed_from_its_entry_despite_commands_at_that_time_or_afterwards() -> None:
    verdict = judge(scaled().add(DRAIN).at(40).running("t2", slot=2).at(50).add(SCALE), bound=us(20))
    assert verdict.seen.startswith("web converged too late, 30.0 s after ")
    assert "Mine" not in verdict.seen


@pytest.mark.parametrize(("at", "state"), [(30, FAIL), (31, PASS)])
def test_a_service_that_converged_before_the_first_entry_is_not_timed(at: int, state: object) -> None:
    story = Story().service().at(30).running().at(at).add(SCALE._replace(target="db"))
    assert judge(story, bound=us(20)).state is state


# -- components that never stop --
def commands(story: Story, *times: float, command: ComponentCommand = SCALE) -> Story:
    for at in times:
        story.at(at).add(command)
    return story


def busy() -> Story:
    """Return a story in which a component has run commands from 100 s to 700 s."""
    return commands(web(), 100, 400, 700)


def test_a_component_may_run_commands_for_fifteen_minutes() -> None:
    assert judge(commands(busy(), 1000)).state is PASS
    verdict = judge(commands(busy(), 1001, 1100))
    assert (verdict.state, kinds(verdict)) == (FAIL, ["never-rests"])
    assert verdict.seen == "Mine never stops: 4 commands in 901.0 s, without a fault, command or change of load"


def test_a_component_may_run_a_thousand_commands_for_one_target() -> None:
    story = Story(0, 0).add(*[SCALE] * 999)
    assert bound_of(commands(story, 1, 2)).last_disturbance == SECOND


def test_scaling_down_may_take_longer() -> None:
    assert judge(commands(busy(), 1001, command=SCALE._replace(added_replicas=-1))).state is PASS


def test_a_component_that_waives_the_rule_restarts_the_bound_forever() -> None:
    check = Convergence(limits=TimeLimits(may_never_rest=True))
    story = commands(busy(), 1001).exits().at(1002).runs()
    assert check.verdict(dispatch_events(story.end(2000), [check])).state is PASS


def test_a_pause_above_six_minutes_or_an_entry_ends_a_series() -> None:
    assert judge(commands(busy(), 1060)).state is FAIL
    assert judge(commands(busy(), 1061)).state is PASS
    assert judge(commands(busy().step("scale"), 1001)).state is PASS


@pytest.mark.parametrize(
    ("until", "is_endless"), [(None, True), (us(100), True), (us(101), False), (us(1001), False), (us(1002), True)]
)
def test_a_change_of_load_between_two_commands_ends_a_series(until: int | None, is_endless: bool) -> None:
    story = commands(web().add(CLIENT._replace(until=until)), 100, 400, 700, 1001)
    assert bound_of(story).activity.is_endless is is_endless


@pytest.mark.parametrize(("last", "state"), [(1100, PASS), (1101, FAIL)])
def test_a_component_may_react_to_an_incident_for_fifteen_minutes(last: int, state: object) -> None:
    story = commands(web(), 100).at(200).node("w2", state=NodeState.DOWN)
    assert judge(commands(story, 400, 700, 1000, last)).state is state


@pytest.mark.parametrize(("at", "state"), [(1, PASS), (2, FAIL)])
def test_an_incident_before_a_series_does_not_excuse_a_flood_of_commands(at: int, state: object) -> None:
    check = Convergence()
    story = Story().at(1).node("w2", state=NodeState.DOWN).at(at).add(*[SCALE] * 1001)
    assert check.verdict(dispatch_events(story.end(10), [check])).state is state


# -- outages that a component causes --
def outage(command: ComponentCommand = DRAIN, after: float = 1) -> Story:
    return web().at(10).add(command).at(10 + after).exits()


def test_a_second_command_cannot_hide_an_outage_of_more_than_six_minutes() -> None:
    assert judge(outage().at(370).add(DRAIN).runs()).state is PASS
    verdict = judge(outage().at(371).add(DRAIN).runs())
    assert (verdict.state, kinds(verdict)) == (FAIL, ["late-recovery"])
    assert verdict.seen == "the swarm had not recovered 361.0 s after `Mine: drain w2`, bound 360.0 s"


def test_a_components_outage_comes_before_the_problems_that_remain() -> None:
    verdict = judge(outage().at(200).node("w2").at(371).add(DRAIN))
    assert (kinds(verdict), verdict.explanation) == (["late-recovery", "container-missing"], None)


def test_an_outage_is_not_the_components_if_it_may_have_another_cause_or_is_over() -> None:
    for story in (outage(SCALE), outage(after=1.1), outage().at(20).step("scale"), outage().at(20).runs()):
        assert judge(story.at(371).add(DRAIN).runs()).state is PASS


# -- services left at zero --
def emptied(added_replicas: int = -1, *, at: int = 10, has_load: bool = True) -> Story:
    story = web().add(CLIENT) if has_load else web()
    story.at(at).service(replicas=0)
    return story.add(SCALE._replace(index=story.index, added_replicas=added_replicas))


def left_at_zero(story: Story) -> list[str]:
    return [violation.service for violation in services_left_at_zero(story.trace, us(370))]


def test_a_component_must_not_leave_a_service_at_zero_under_load_for_six_minutes() -> None:
    assert left_at_zero(emptied()) == ["web"]
    assert left_at_zero(emptied(at=11)) == []
    assert left_at_zero(emptied(has_load=False)) == []
    assert left_at_zero(emptied(added_replicas=0)) == []
    assert left_at_zero(emptied().service(replicas=1)) == []
    assert left_at_zero(emptied().service(action="REMOVE")) == []
