"""An experiment that missed gets a warning that says what to write instead, and fails with `--strict`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

import swarmsim

Data = dict[str, Any]

SERVICES = {
    "db": {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname==w1"]}}},
    "web": {"image": "web:1", "deploy": {"replicas": 6}},
}
RESTORED = {"service": "db", "restored_within": "30s"}
MISS, KILL = {"at": "10s", "crash": "w2", "for": "1m"}, {"at": "2m", "kill": "db"}


def run(expect: Data, *timeline: Data, **keys: Any) -> swarmsim.Result:
    keys = {"cluster": {"managers": 1, "workers": 2}, "services": SERVICES, **keys}
    return swarmsim.run(swarmsim.Scenario(timeline=list(timeline), expect=[expect], **keys), gossip=False)


def strictly(result: swarmsim.Result) -> str:
    return replace(result, strict=True).state


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expect", "timeline"),
    [(RESTORED, [MISS]), (RESTORED, [MISS, KILL]), ({"service": "db", "serving": 1, "from": "steady"}, [MISS])],
    ids=["the only fault", "one of two faults", "a condition throughout"],
)
def test_a_fault_that_hits_no_replica_of_the_service_is_caveat(expect: Data, timeline: list[Data]) -> None:
    result = run(expect, *timeline)

    (warning,) = result.unused
    assert "hit only w2, but db ran on w1; write crash: node running db.1" in warning.text
    assert (result.state, strictly(result)) == ("PASS", "FAIL")
    assert strictly(run(expect | {"nothing_happens": True}, *timeline)) == "PASS"


def test_a_partition_of_the_larger_side_misses_because_it_hits_the_smaller_one() -> None:
    result = run(RESTORED, {"at": "10s", "partition": ["m1", "w1"], "for": "5s"})

    assert "hit only w2, the smaller side, but db ran on w1" in result.unused[0].text


def test_the_suggested_selector_hits() -> None:
    assert strictly(run(RESTORED, {**MISS, "crash": "node running db.1", "for": "10s"})) == "PASS"


def test_a_kill_of_another_service_suggests_the_replica() -> None:
    assert "write kill: db.1" in run(RESTORED, {"at": "10s", "kill": "web.1"}).unused[0].text


def test_a_fault_of_a_manager_or_of_a_needed_service_does_not_miss() -> None:
    services = {**SERVICES, "db": {**SERVICES["db"], "x-sim": {"needs": {"web": "fail"}}}}

    assert not run(RESTORED, {**MISS, "crash": "m1", "for": "5s"}, KILL).unused
    assert not run(RESTORED, MISS, KILL, services=services).unused


@pytest.mark.parametrize("expect", [RESTORED, {"service": "db", "running": 1, "within": "5s", "after": "10s"}])
def test_an_expectation_that_was_never_tested_is_caveat(expect: Data) -> None:
    result = run(expect)

    assert "nothing_happens: true" in result.unused[0].text
    assert (result.state, strictly(result)) == ("PASS", "FAIL")


def test_a_second_fault_does_not_turn_a_condition_that_was_never_false_into_a_pass() -> None:
    services = {"web": {**SERVICES["web"], "x-sim": {"stop": "8s", "start": "30s"}}}
    drain, kill = {"at": "steady + 5s", "drain": "w1"}, {"at": "drain + 7s", "kill": "one of web"}
    expect = {"service": "web", "running": 6, "within": "4s", "after": "drain"}

    assert run(expect, drain, services=services).verdicts[0].state == "FAIL"
    assert run(expect, drain, kill, services=services).verdicts[0].state == "UNKNOWN"


# ---- `when` ----
UPDATE = {"at": "60s", "update": "web", "image": "web:2"}


def test_a_condition_that_holds_at_the_start_is_awaited_from_steady() -> None:
    result = run({"restored_within": "1m"}, UPDATE, {"when": {"service": "web", "running": "..5"}, "kill": "db"})

    assert 60_000_000 < result.history.entries.began["kill"] < 63_000_000
    assert not result.unused


def test_a_condition_with_its_own_at_fires_at_once() -> None:
    entry = {"at": "0s", "when": {"service": "web", "running": "..5"}, "drain": "w2"}

    assert run({"leader": "any"}, entry).history.entries.began["drain"] == 1


@pytest.mark.parametrize(("at", "state"), [({}, "FAIL"), ({"at": "0s"}, "PASS")])
def test_a_condition_that_comes_before_the_first_container_needs_its_own_at_if_strict(at: Data, state: str) -> None:
    result = run({"leader": "any"}, {**at, "when": {"service": "web", "pending": "1.."}, "drain": "w2"})

    assert (result.state, strictly(result)) == ("PASS", state)
    assert ["add at: steady" in warning.text for warning in result.unused] == [True] * (state == "FAIL")


PUBLISHED = {
    "web": {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 3, "update_config": {"order": "start-first"}}}
}
NONE_LOST = {"service": "web", "lost": 0}
SHORT_CRASH = {"at": "20s", "crash": "w1", "for": "30s"}


def client(at: str, lasts: str) -> Data:
    return {"at": at, "request": "web", "rate": "10/s", "to": "m1", "for": lasts}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("timeline", "reason"),
    [
        ([client("10s", "3s"), SHORT_CRASH], "stopped at 13.0 s, and missed the outage"),
        ([client("10s", "3s"), {"at": "11s", "pause": "w2"}, SHORT_CRASH], "the outage that began at 20.0 s"),
        ([client("10s", "3s"), {"at": "20s", "update": "web", "force": True}], "before the first fault or command"),
        ([client("10s", "11s"), {"at": "20s", "update": "web", "x-sim": {"listen": "20s"}, "force": True}], "missed"),
        ([client("10s", "3m") | {"rate": "1/m"}, SHORT_CRASH], "no request was sent in the outage"),
        ([SHORT_CRASH, client("3m", "3s")], "nothing happened while the client was sending"),
    ],
)
def test_requests_that_miss_the_disturbance_were_not_a_test(timeline: list[Data], reason: str) -> None:
    result = run(NONE_LOST, *timeline, services=PUBLISHED)

    (warning,) = result.unused
    assert "`web lost 0` was not tested" in warning.text
    assert reason in warning.text
    assert (result.state, strictly(result)) == ("PASS", "FAIL")


@pytest.mark.parametrize(
    ("expect", "timeline"),
    [
        (NONE_LOST, [client("10s", "40s"), {"at": "20s", "update": "web", "force": True}]),
        (NONE_LOST, [{"at": "20s", "update": "web", "force": True}, client("21s", "40s")]),
        (NONE_LOST, [client("10s", "3s")]),
        (NONE_LOST | {"nothing_happens": True}, [client("10s", "3s"), SHORT_CRASH]),
    ],
    ids=["during the command", "during the rollout", "there is no entry", "no change is expected"],
)
def test_requests_that_meet_the_disturbance_get_no_warning(expect: Data, timeline: list[Data]) -> None:
    result = run(expect, *timeline, services=PUBLISHED)

    assert result.unused == ()
    assert strictly(result) == "PASS"


def test_requests_from_a_service_that_dies_with_its_target_were_not_a_test() -> None:
    pinned = SERVICES["db"] | {"networks": ["net"]}
    timeline = [{"at": "10s", "request": "db", "rate": "1/m", "from": "web"}, {"at": "15s", "crash": "w1"}]

    result = run(
        {"service": "db", "lost": 0},
        *timeline,
        services={"db": pinned, "web": pinned},
        networks={"net": {}},
        duration="2m",
    )

    (warning,) = result.unused
    assert "the client stopped at 15.0 s, and missed the outage that began at 15.0 s" in warning.text


SLOW_WEB = {"web": {"image": "web:1", "deploy": {"replicas": 2}, "x-sim": {"pull": "20s"}}}
FROM_STEADY = {"service": "web", "serving": "1..", "from": "steady"}


@pytest.mark.parametrize("entry", [{"crash": "w1", "for": "1m"}, {"update": "web", "image": "web:2"}])
def test_an_entry_before_the_steady_at_which_a_period_begins_is_caveat(entry: Data) -> None:
    expect = FROM_STEADY | {"nothing_happens": True}

    result = run(expect, {"at": "10s", **entry}, services=SLOW_WEB)

    (warning,) = result.unused
    assert warning.kind == "when"
    assert warning.text.endswith("leaves it out; write at: steady + 10s")
    assert (result.state, strictly(result)) == ("PASS", "FAIL")
    assert strictly(run(expect, {"at": "steady + 10s", **entry}, services=SLOW_WEB)) == "PASS"


@pytest.mark.parametrize("entry", [{"at": "0s", "delay": "m1", "by": "5ms"}, {"at": "1s", "pause": "w2"}])
def test_an_entry_that_only_sets_the_scene_may_come_before_steady(entry: Data) -> None:
    assert not run(FROM_STEADY, entry, services=SLOW_WEB).unused


def test_a_period_without_end_is_not_tested_if_the_run_ends_before_the_containers_do() -> None:
    services = {"web": {"image": "web:1", "x-sim": {"run": "2m", "exit": 1}}}
    expect = {"service": "web", "serving": 1, "from": "10s"}

    result = run(expect, services=services)

    assert (result.state, strictly(result)) == ("PASS", "FAIL")
    assert "set `until` or `duration`" in result.unused[-1].text
    assert strictly(run(expect | {"until": "1m"}, services=services)) == "PASS"
    assert run(expect, services=services, duration="5m").state == "FAIL"
