"""The verdicts and caveats of `uptime` (docs/uptime.md#set-a-target), in traces of 100 s."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.expectations import caveats
from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.verdict import BoundExpectation, Verdict
from swarmsim.analysis.history import History
from swarmsim.trace import events as ev
from swarmsim.trace.application import PathStep, RequestPath
from tests.support.entries import fault_started
from .outage_story import OutageStory
from .story import us

WEB, DB = PathStep(("web",)), PathStep(("db",))
ONLY_WEB = RequestPath("port 80", "web", (WEB,), needs_routes=True)
NEEDS_DB = ONLY_WEB._replace(steps=(WEB, DB))
MAY_NEED_DB = NEEDS_DB._replace(guessed=(DB,))


def judge(history: History, limit: str = "90%", **keys: Any) -> Verdict:
    keys = {"subject": "service", "names": ("web",), "until": us(100), **keys}
    return evaluate(BoundExpectation(property="uptime", expected=limit, **keys), history, history.end)


def without_duration(story: OutageStory, limit: str = "90%", **keys: Any) -> Verdict:
    story.at(100).add(ev.RunEnded(ev.ALL_DECIDED))
    return judge(story.history(), limit, until=None, **keys)


def db_down(**application: Any) -> History:
    return OutageStory().deploy("db").down(10, 30, "db.1").history(**application)


def turned_off() -> OutageStory:
    return OutageStory().at(10).service(replicas=0).dies(why="stopped").at(30).service(replicas=1).returns()


# ---- with an end ----
def test_the_time_down_may_use_the_whole_allowance() -> None:
    verdict = judge(OutageStory().down(10, 20).history())

    assert (verdict.state, verdict.seen) == ("PASS", "90%, down for 10.0 s of 100.0 s, in 1 outage")
    assert verdict.sentence == "web had an uptime of 90% (limit 90%)"
    assert judge(OutageStory().down(10, 20.000001).history()).state == "FAIL"


def test_a_failure_names_the_worst_service_the_others_and_lost_data() -> None:
    story = OutageStory().deploy("db").down(10, 30, "db.1").at(70).dies()

    explanation = judge(story.history(starts_without_data={"db": [us(30)]}), names=()).explanation

    assert explanation.headline == "expected web to have an uptime of 90%, but it had 70%"
    assert explanation.facts == ("It was down for 30.0 s of 100.0 s, in 1 outage; the limit allows 10.0 s.",)
    assert explanation.remarks == (
        "The limit is also missed by db.",
        "In addition, db started without its data 1 time.",
    )


@pytest.mark.parametrize(
    ("period", "seen"),
    [
        ({"from_": us(100), "until": None}, "uptime is measured only until 100.0 s"),
        ({"from_": us(101), "until": None}, "the run ended at 100.0 s, before 101.0 s"),
        ({"until": us(100) + 2}, "uptime is measured only until 100.0 s"),
    ],
)
def test_the_uptime_after_the_run_is_unknown(period: dict[str, Any], seen: str) -> None:
    verdict = judge(OutageStory().history(), **period)

    assert (verdict.state, verdict.seen) == ("UNKNOWN", seen)


def test_the_period_may_include_the_last_microsecond() -> None:
    assert judge(OutageStory().history(), until=us(100) + 1).state == "PASS"


def test_a_service_without_replicas_has_no_uptime() -> None:
    assert judge(OutageStory(replicas=0).history()).seen.startswith("it has no uptime")


def test_a_fault_tests_the_limit_even_if_it_causes_no_outage() -> None:
    assert judge(OutageStory().history()).undisturbed
    assert not judge(OutageStory().at(10).crash("w2").history()).undisturbed


@pytest.mark.parametrize(("seconds", "length"), [(3590, "59 min 50 s"), (7190, "2 h")])
def test_a_period_of_hours_is_rounded_to_minutes(seconds: int, length: str) -> None:
    assert judge(History(OutageStory().end(seconds)), until=None).seen == f"100%, never down in {length}"


# ---- without an end ----
@pytest.mark.parametrize(("limit", "state"), [("80%", "PASS"), ("90%", "UNKNOWN"), ("100%", "FAIL")])
def test_without_an_end_a_service_that_has_recovered_fails_only_a_limit_of_100(limit: str, state: str) -> None:
    verdict = without_duration(OutageStory().down(10, 30), limit)

    assert verdict.state == state
    assert "stays down" not in verdict.seen
    assert ("depends on when the run ended" in verdict.seen) == (state == "UNKNOWN")


@pytest.mark.parametrize(("limit", "state"), [("1%", "FAIL"), ("0%", "PASS")])
def test_without_an_end_a_service_that_stays_down_meets_only_a_limit_of_0(limit: str, state: str) -> None:
    assert without_duration(OutageStory().at(99).kill().give_up(), limit).state == state


@pytest.mark.parametrize(("keys", "state"), [({}, "FAIL"), ({"stop_at": "1h"}, "UNKNOWN")])
def test_a_service_is_known_to_stay_down_only_if_the_run_ends_by_itself(keys: dict[str, str], state: str) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "web:1", "deploy": {"restart_policy": {"condition": "none"}}}},
        timeline=[{"at": "10s", "kill": "web.1"}],
        expect=[{"service": "web", "uptime": "50%"}],
        **keys,
    )

    assert swarmsim.run(scenario).verdicts[0].state == state


def test_without_an_end_a_leader_that_stays_away_fails() -> None:
    verdict = without_duration(OutageStory(managers=1).at(99).crash("m1"), subject="leader", names=("any",))

    assert verdict.explanation.headline == "expected the leader to have an uptime of 90%, but it stays down"


def test_without_an_end_the_endless_outage_is_explained_instead_of_the_longest() -> None:
    story = OutageStory().down(10, 30).at(99).kill().give_up()

    assert "began at 99.0 s" in without_duration(story).seen
    assert "began at 10.0 s" in judge(story.history()).seen


def test_an_outage_that_ends_after_the_measured_time_is_not_endless() -> None:
    story = OutageStory().at(80).kill().at(90).add(ev.FailuresEnded(0)).at(95).returns()

    assert without_duration(story).state == "UNKNOWN"


@pytest.mark.parametrize(("duration", "state"), [(us(200), "UNKNOWN"), (None, "FAIL")])
def test_an_outage_is_not_endless_if_a_repair_is_ahead(duration: int | None, state: str) -> None:
    story = OutageStory().at(10).add(fault_started("crash", "crash", ("w1",), duration=duration)).dies()

    assert without_duration(story).state == state


def test_an_outage_is_not_endless_during_the_restart_delay() -> None:
    assert without_duration(OutageStory().at(99).kill().restart()).state == "UNKNOWN"


@pytest.mark.parametrize(("condition", "state"), [("any", "UNKNOWN"), ("none", "PASS")])
def test_a_container_that_will_exit_leaves_the_uptime_open_unless_it_finishes(condition: str, state: str) -> None:
    assert without_duration(OutageStory(ends_alone=True, run_time=us(200), condition=condition)).state == state


@pytest.mark.parametrize(("run_time", "state"), [(1, "UNKNOWN"), (0.9, "FAIL")])
def test_a_service_stays_down_if_its_containers_serve_for_less_than_a_second(run_time: float, state: str) -> None:
    story = OutageStory(ends_alone=True, run_time=us(run_time)).at(run_time).dies(why="exited").restart()

    assert without_duration(story).state == state


def test_a_crashing_service_stays_down_once_its_restart_policy_gives_up() -> None:
    story = OutageStory(ends_alone=True, run_time=us(99)).at(99).dies(why="exited").give_up()

    assert without_duration(story).state == "FAIL"


@pytest.mark.parametrize(("template", "state"), [("t1", "UNKNOWN"), ("mended", "PASS")])
def test_a_crash_loop_leaves_the_uptime_open_until_its_version_is_replaced(template: str, state: str) -> None:
    story = OutageStory(ends_alone=True, run_time=us(90)).at(90).dies(why="exited")
    story.service(ends_alone=False, template="mended").restart(template=template).at(95).starts()

    assert without_duration(story).state == state


# ---- entry points and caveats ----
@pytest.mark.parametrize(("path", "state"), [(ONLY_WEB, "PASS"), (MAY_NEED_DB, "UNKNOWN"), (NEEDS_DB, "FAIL")])
def test_an_entry_point_fails_only_through_a_known_dependency(path: RequestPath, state: str) -> None:
    verdict = judge(db_down(entry_points=(path,)), names=())

    assert verdict.state == state
    assert ("but only if" in verdict.seen) == (state == "UNKNOWN")


def test_a_guess_is_not_blamed_if_the_limit_is_missed_without_it() -> None:
    history = OutageStory().deploy("db").down(10, 30, "db.1").down(40, 60).history(entry_points=(MAY_NEED_DB,))

    assert "depends on when the run ended" in judge(history, names=(), until=None).seen


def test_a_store_that_no_service_names_is_a_caveat() -> None:
    verdict = judge(db_down(entry_points=(ONLY_WEB,), unnamed_stores=(DB,)), names=())

    assert verdict.caveat == "port 80 had 80% if it needs db, which only `needs` can settle"


@pytest.mark.parametrize(("until", "kind"), [(us(100), caveats.OTHER_SERVICE_DOWN), (None, caveats.UNDECIDED)])
def test_a_dependency_that_would_break_the_limit_is_a_caveat(until: int | None, kind: str) -> None:
    path = NEEDS_DB._replace(steps=(PathStep(("proxy",)), WEB, DB))
    history = OutageStory().deploy("proxy").deploy("db").down(10, 30, "db.1").history(paths={"web": path})

    verdict = judge(history, until=until)

    assert (verdict.caveat, verdict.caveat_kind) == ("counting the time without db, it had 80%", kind)
    assert not judge(history, "80%", until=until).caveat


def test_a_lost_quorum_that_would_break_the_limit_is_a_caveat() -> None:
    history = OutageStory(replicas=2).down(10, 30).history(paths={"web": ONLY_WEB}, quorums={"web": (2, 2)})

    assert judge(history).caveat == "counting the time without a quorum, it had 80%"


def test_a_missing_route_that_would_break_the_limit_is_a_caveat() -> None:
    history = OutageStory().at(10).block_overlay().at(30).fault_ends("partition").history(paths={"web": ONLY_WEB})

    assert judge(history).caveat == "clients could not reach it for 20.0 s"


def test_the_time_at_0_replicas_is_a_caveat() -> None:
    verdict = judge(turned_off().history())

    assert verdict.caveat == "it had no replica for another 20.0 s: it was starting, finished or turned off"
    assert verdict.caveat_kind == caveats.NOT_DESIRED


def test_a_certain_caveat_outweighs_one_that_a_longer_run_may_remove() -> None:
    history = turned_off().history(unsafe_data={"web": "web splits its data"})

    assert without_duration(turned_off()).caveat_kind == caveats.UNDECIDED
    assert judge(history, until=None).caveat_kind == caveats.UNSAFE_DATA


def test_unsafe_data_is_a_caveat_only_for_the_services_that_rely_on_it() -> None:
    history = OutageStory().deploy("db").history(unsafe_data={"db": "db splits its data"})

    assert judge(history, names=("db",)).caveat == "db splits its data"
    assert not judge(history).caveat
