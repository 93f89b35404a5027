"""An expectation with `after` ignores what later entries cause, and nothing else (law 4 in docs/checks.md)."""

from functools import partial
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import related
from swarmsim.analysis.checks.expectations.later_entries import LaterEntries, periods_lost_to_entries
from swarmsim.analysis.history import View
from swarmsim.api.states import Availability, NodeState
from swarmsim.trace.events import RepairMade
from .recovery_story import EXITS_ALONE, RecoveryStory, leader_restored, outage, restored
from .story import S, us

#: An entry is later than `after: 10s` from the next microsecond on.
EARLIER_AND_LATER = [(10, False), (10.000001, True)]
TO_WEB = partial(related.to_service, "web")


def after_10s(story: RecoveryStory, entry: str = "") -> LaterEntries:
    return LaterEntries(restored(5, after=10, entry=entry), story.history())


@pytest.mark.parametrize(("at", "is_later"), EARLIER_AND_LATER)
def test_only_the_outage_of_a_later_entry_is_ignored(at: float, is_later: bool) -> None:
    assert outage(at).judge(restored(5, after=10)).state == ("PASS" if is_later else "FAIL")
    assert after_10s(outage(at)).has_caused_outage("web", us(at)) is is_later


@pytest.mark.parametrize(("entry", "is_later"), [("crash", True), ("recover", True), ("pause", False)])
def test_an_entry_at_the_after_time_is_later_only_if_that_is_the_end_of_something(entry: str, is_later: bool) -> None:
    story = RecoveryStory().at(5).begins("crash", "w3")
    story.at(10).add(RepairMade("recover", "recover", ("w3",))).ends("crash").command("pause", "w3").kill()

    assert after_10s(story, entry).has_caused_outage("web", us(10)) is is_later


@pytest.mark.parametrize(("end", "state"), [(10, "FAIL"), (11, "PASS")])
def test_an_outage_gets_its_own_limit_if_a_fault_that_ends_after_the_after_time_causes_it(end: int, state: str) -> None:
    story = RecoveryStory().at(5).begins("freeze", "w1").at(end).ends("freeze").at(20).loses().at(25).gains()

    assert story.judge(restored(5, after=10)).state == state


@pytest.mark.parametrize(("at", "is_later"), EARLIER_AND_LATER)
def test_a_change_belongs_to_its_recorded_cause_and_not_to_the_latest_entry(at: float, is_later: bool) -> None:
    story = RecoveryStory().at(at).begins("freeze", "w1").at(15).begins("slow", "w1").at(20, because="freeze").loses()

    assert (after_10s(story).behind_change(TO_WEB, us(20)) is not None) is is_later


@pytest.mark.parametrize(("at", "is_later"), EARLIER_AND_LATER)
def test_a_change_after_the_end_of_a_fault_belongs_to_that_fault(at: float, is_later: bool) -> None:
    story = RecoveryStory().at(at).begins("freeze", "w1").at(15).ends("freeze").at(20).loses()

    assert (after_10s(story).behind_change(TO_WEB, us(20)) is not None) is is_later


@pytest.mark.parametrize(("at", "is_later"), EARLIER_AND_LATER)
def test_an_earlier_entry_still_hits_a_node_until_it_has_stopped_its_container(at: float, is_later: bool) -> None:
    later = after_10s(RecoveryStory().at(at).begins("stop_engine", "w1").at(20, because="stop_engine").loses())

    assert later.is_still_hit_by_earlier("", "w1", us(20)) is not is_later
    assert not later.is_still_hit_by_earlier("", "w1", us(21))
    assert not later.is_still_hit_by_earlier("", "w2", us(20))


@pytest.mark.parametrize(("cause", "state"), [("first", "FAIL"), ("second", "PASS"), ("", "PASS")])
def test_a_later_fault_does_not_excuse_a_leader_that_steps_down_for_an_earlier_one(cause: str, state: str) -> None:
    story = RecoveryStory().at(10).begins("disk", "m2", "first").at(15).begins("freeze", "m3", "second")
    story.at(20, because=cause).loses_leader().at(22).gains_leader()

    assert story.judge(leader_restored(5, after=10)).state == state


@pytest.mark.parametrize(("lost_at", "state"), [(15, "PASS"), (16, "FAIL")])
def test_a_later_fault_must_take_a_slow_leader_at_once_to_be_the_cause(lost_at: int, state: str) -> None:
    story = RecoveryStory().at(10).begins("slow", "m1").at(15).begins("freeze", "m3").at(lost_at).loses_leader()

    assert story.judge(leader_restored(5, after=10)).state == state


@pytest.mark.parametrize("kind", ["slow", "partition"])
@pytest.mark.parametrize(
    ("at", "is_over", "state"), [(10, False, "FAIL"), (10, True, "PASS"), (10.000001, False, "PASS")]
)
def test_a_timeout_belongs_to_an_earlier_fault_that_still_hinders_messages(
    kind: str, at: float, is_over: bool, state: str
) -> None:
    story = RecoveryStory().at(at).begins(kind, "m2", peers=("m3",) if kind == "partition" else ())
    if is_over:
        story.at(12).ends(kind)
    story.at(15).begins("freeze", "m3").at(20).loses_leader()

    assert story.judge(leader_restored(5, after=10)).state == state


def test_a_replica_is_lost_to_an_entry_only_while_it_is_missing() -> None:
    assert periods_lost_to_entries(outage(10, 20).history(), "web", View.AVAILABLE, us(10)) == [(us(10), us(20))]


def test_a_container_that_reaches_its_run_time_is_not_lost_to_the_entry_that_started_it() -> None:
    story = outage(10, 20).at(30, because="kill").loses(why="exited")

    assert periods_lost_to_entries(story.history(), "web", View.AVAILABLE, us(10)) == [(us(10), us(20))]


def test_a_later_kill_does_not_excuse_the_drain_that_was_stopping_the_container() -> None:
    story = RecoveryStory()
    story.at(10).command("drain", "w1").node("w1", availability=Availability.DRAIN).task("t1", desired=S.SHUTDOWN)

    assert story.at(12).kill().judge(restored(5, after=10)).state == "FAIL"


def test_a_container_that_outlives_an_earlier_fault_is_lost_to_the_later_kill() -> None:
    story = RecoveryStory()
    story.at(10).partition("w1", "2377").node("w1", state=NodeState.DOWN).task("t1", desired=S.SHUTDOWN)

    assert story.at(12).kill().judge(restored(5, after=10)).state == "PASS"


@pytest.mark.parametrize(("back_at", "state"), [(15, "PASS"), (16, "FAIL")])
def test_a_later_entry_that_takes_another_replica_does_not_prolong_an_outage(back_at: int, state: str) -> None:
    story = RecoveryStory().at(5).begins("crash", "w1").loses().at(10).ends("crash").at(12).kill(2).at(back_at).gains()

    assert story.judge(restored(5, after=10, entry="crash")).state == state


def test_the_end_of_a_later_fault_is_later_too() -> None:
    story = RecoveryStory().at(10.000001).begins("freeze", "m2").at(20).ends("freeze").loses_leader()

    assert story.judge(leader_restored(5, after=10)).state == "PASS"


def test_a_later_kill_does_not_end_a_crash_loop() -> None:
    story = RecoveryStory(1, **EXITS_ALONE).at(5).command("pause", "w3").at(10).loses(why="exited").at(12).gains()

    assert story.at(14).kill().judge(restored(10, after=5, entry="pause")).state == "FAIL"


@pytest.mark.parametrize(("keys", "state"), [({"run": "15s", "exit": 1}, "FAIL"), ({}, "PASS")])
def test_a_later_fault_does_not_end_a_crash_loop(keys: dict[str, Any], state: str) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, "swarm": {"dispatcher_heartbeat": "2s"}},
        services={"web": {"image": "web:1", "deploy": {"mode": "global"}, "x-sim": {"start": "500ms", **keys}}},
        timeline=[
            {"at": "16s", "update": "web", "force": True},
            {"at": "17s", "partition": "w1", "for": "25s"},
            {"at": "18s", "rollback": "web"},
        ],
        expect=[{"service": "web", "restored_within": "40s", "after": "update"}],
        duration="120s",
    )

    assert swarmsim.run(scenario, 20823165).verdicts[0].state == state
