"""What a run did not test is UNKNOWN, and the verdict says what to write instead."""

import json
import pickle
from dataclasses import replace
from typing import Any

import pytest

import swarmsim
from swarmsim.components import Placement

Data = dict[str, Any]

SERVICES = {
    "db": {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname==w1"]}}},
    "web": {"image": "web:1", "deploy": {"replicas": 6}},
}
RESTORED = {"service": "db", "restored_within": "30s"}
THROUGHOUT = {"service": "db", "serving": 1, "from": "steady"}
ACCEPTED = {"nothing_happens": True}
SWARM: Data = {"cluster": {"managers": 1, "workers": 2}, "services": SERVICES}
THREE_MANAGERS = {"managers": 3, "workers": 1}
MISS, KILL = {"at": "10s", "crash": "w2", "for": "1m"}, {"at": "2m", "kill": "db"}


def run(expect: Data, *timeline: Data, **keys: Any) -> swarmsim.Result:
    keys = SWARM | keys
    return swarmsim.run(swarmsim.Scenario(timeline=list(timeline), expect=[expect], **keys), gossip=False)


def reason_of(result: swarmsim.Result) -> str:
    """Return the text of the only verdict that did not pass, which must be untested."""
    (verdict,) = result.failures
    assert (verdict.state, verdict.is_untested, result.exit_code) == ("UNKNOWN", True, 1)
    assert result.as_if_tested().passed
    return verdict.seen


@pytest.mark.parametrize("expect", [RESTORED, THROUGHOUT], ids=["a recovery", "a condition throughout"])
def test_a_fault_that_hits_no_replica_of_the_service_tests_nothing(expect: Data) -> None:
    assert "hit only w2, but db ran on w1; write crash: node running db.1" in reason_of(run(expect, MISS))
    assert run(expect | ACCEPTED, MISS).passed


def test_the_advice_for_a_fault_that_missed_names_the_service_of_each_expectation() -> None:
    services = {"db": SERVICES["db"], "cache": SERVICES["db"]}
    expect = [{"service": name, "running": 1} for name in services]
    scenario = swarmsim.Scenario(cluster=SWARM["cluster"], services=services, timeline=[MISS], expect=expect)

    verdicts = swarmsim.run(scenario, gossip=False).untested

    for name, verdict in zip(services, verdicts, strict=True):
        assert f"node running {name}.1" in verdict.seen


@pytest.mark.parametrize(("node", "is_tested"), [("away.target", True), ("m1", False)])
def test_any_batch_tests_an_expectation_on_its_target_even_if_the_first_was_refused(node: str, is_tested: bool) -> None:
    no_leader = {"at": "10s", "freeze": "m1", "for": "2s"}
    drain = {"at": "11s", "name": "away", "drain": "workers", "parallel": 1, "every": "1m"}

    result = run({"node": node, "state": "ready", "within": "5s", "after": "away.end"}, no_leader, drain)

    assert [bool(action.error) for action in result.history.entries.actions if action.verb == "drain"] == [True, False]
    assert result.verdicts[0].passed == is_tested
    assert result.verdicts[0].is_untested != is_tested


def test_a_fault_that_missed_is_harmless_if_another_tests_the_expectation() -> None:
    result = run(RESTORED, MISS, KILL)

    assert (result.state, result.unused) == ("PASS", ())


@pytest.mark.parametrize("later", [{"kill": "db"}, {"crash": "node running db.1", "for": "3s"}], ids=str)
@pytest.mark.parametrize("expect", [RESTORED, {"service": "db", "running": 1, "within": "30s"}], ids=str)
def test_a_later_fault_does_not_test_what_is_expected_after_an_earlier_one(expect: Data, later: Data) -> None:
    timeline = [{"at": "10s", "name": "first", "crash": "w2"}, {"at": "15s", "name": "second", **later}]

    assert run(expect | {"after": "first"}, *timeline).state == "UNKNOWN"
    assert run(expect | {"after": "second"}, *timeline).passed


def test_a_partition_of_the_larger_side_misses_because_it_hits_the_smaller_one() -> None:
    result = run(RESTORED, {"at": "10s", "partition": ["m1", "w1"], "for": "5s"})

    assert "hit only w2, the smaller side, but db ran on w1" in reason_of(result)


def test_the_suggested_selector_hits() -> None:
    assert run(RESTORED, {**MISS, "crash": "node running db.1", "for": "10s"}).passed


def test_a_kill_of_another_service_suggests_the_replica() -> None:
    assert "write kill: db.1" in reason_of(run(RESTORED, {"at": "10s", "kill": "web.1"}))


def test_a_fault_of_a_needed_service_does_not_miss() -> None:
    services = {**SERVICES, "db": {**SERVICES["db"], "x-sim": {"needs": {"web": "fail"}}}}

    assert not run(THROUGHOUT, MISS, services=services).untested


@pytest.mark.parametrize(("updated", "state"), [("db", "PASS"), ("web", "UNKNOWN")])
def test_a_smooth_release_tests_its_own_service(updated: str, state: str) -> None:
    smooth = {"image": "app:1", "deploy": {"update_config": {"order": "start-first"}}}

    result = run(RESTORED, {"at": "10s", "update": updated, "image": "app:2"}, services={"db": smooth, "web": smooth})

    assert (result.state, result.unused, result.outages["db"]) == (state, (), [])


@pytest.mark.parametrize("nodes", ["leader", ["m2", "m3"], "m2"], ids=str)
@pytest.mark.parametrize(
    ("expect", "state"),
    [(RESTORED, "UNKNOWN"), (RESTORED | {"restored_within": "0s"}, "PASS"), ({"service": "db", "running": 1}, "PASS")],
    ids=str,
)
def test_a_lost_manager_tests_that_a_service_stays_well_but_no_recovery(nodes: Any, expect: Data, state: str) -> None:
    fault = {"at": "10s", "crash": nodes, "for": "20s"}

    assert run(expect, fault, cluster=THREE_MANAGERS, services={"db": SERVICES["db"]}).state == state


@pytest.mark.parametrize(
    ("limit", "node", "state"),
    [("30s", "leader", "PASS"), ("30s", "m2", "UNKNOWN"), ("0s", "m2", "PASS"), ("0s", "w1", "UNKNOWN")],
)
def test_a_follower_tests_only_that_the_leader_is_never_lost(limit: str, node: str, state: str) -> None:
    expect = {"leader": "any", "restored_within": limit}

    assert run(expect, {"at": "10s", "crash": node, "for": "20s"}, cluster=THREE_MANAGERS).state == state


def test_a_fault_of_a_service_whose_events_are_counted_does_not_miss() -> None:
    expect = [THROUGHOUT, {"event": "ContainerExited", "service": "web", "count": 1}]
    timeline = [{"at": "10s", "kill": "web.1"}]

    assert swarmsim.run(swarmsim.Scenario(**SWARM, timeline=timeline, expect=expect)).passed
    assert swarmsim.run(swarmsim.Scenario(**SWARM, timeline=timeline, expect=expect[:1])).state == "UNKNOWN"


@pytest.mark.parametrize("expect", [RESTORED, {"service": "db", "running": 1, "within": "5s", "after": "10s"}])
def test_a_recovery_without_a_timeline_is_untested(expect: Data) -> None:
    assert "nothing_happens: true" in reason_of(run(expect))
    assert run(expect | ACCEPTED).passed


@pytest.mark.parametrize("port", [4789, 7946])
@pytest.mark.parametrize("node", ["w1", "w2"])
def test_skipping_gossip_does_not_change_what_was_tested(node: str, port: int) -> None:
    services = {"db": SERVICES["db"] | {"ports": ["80:80"]}}
    timeline = [{"at": "10s", "partition": node, "port": port, "for": "20s"}]
    scenario = swarmsim.Scenario(**SWARM | {"services": services}, timeline=timeline, expect=[RESTORED])

    simulated, skipped = (swarmsim.run(scenario, gossip=gossip).state for gossip in (True, False))

    assert simulated == skipped
    assert node == "w2" or simulated == "PASS"


# ---- faults that hit nothing ----
LEADER = {"leader": "any"}
NO_TRAFFIC = {"at": "10s", "partition": "w2", "port": "esp", "for": "5s"}


def test_a_timeline_whose_only_fault_hit_nothing_is_untested() -> None:
    result = run(LEADER, NO_TRAFFIC)

    assert "hit nothing" in reason_of(result)
    assert result.unused == ()
    assert run(LEADER | ACCEPTED, NO_TRAFFIC).passed


def test_a_fault_that_hit_nothing_is_a_warning_beside_one_that_hit() -> None:
    result = run(LEADER, NO_TRAFFIC, KILL)

    assert (result.state, [warning.kind for warning in result.unused]) == ("PASS", ["fault"])
    assert replace(result, strict=True).passed


@pytest.mark.parametrize(("image", "state"), [("web:2", "PASS"), ("wbe:2", "UNKNOWN")])
def test_a_missing_image_is_a_fault_that_must_hit(image: str, state: str) -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "deploy": {"update_config": {"order": "start-first"}}}
    cluster = SWARM["cluster"] | {"images": {image: "missing"}}

    result = run({"convergence": "waived"}, update, cluster=cluster, duration="1m")

    assert (result.state, bool(result.untested)) == (state, state == "UNKNOWN")


# ---- Python ----
class FirstNode(Placement):
    def choose(self, task: Any, nodes: Any) -> Any:
        return nodes[0]


def test_a_component_that_is_never_called_is_untested() -> None:
    swarm = swarmsim.Cluster(components=[FirstNode])
    swarm.run_for("10s")

    assert [verdict.name for verdict in swarm.result().failures] == ["FirstNode"]
    assert not swarm.result()
    assert swarmsim.run(swarmsim.Scenario(**SWARM), components=[FirstNode]).passed


@pytest.mark.parametrize(
    ("state", "expect", "fault"),
    [("PASS", RESTORED, KILL), ("UNKNOWN", RESTORED, MISS), ("FAIL", RESTORED | {"restored_within": "1s"}, KILL)],
)
def test_a_state_is_true_only_for_pass_and_equals_its_string(state: str, expect: Data, fault: Data) -> None:
    result = run(expect, fault)

    for value in (result.state, pickle.loads(pickle.dumps(result.state))):
        assert (value, bool(value), json.dumps(value)) == (state, state == "PASS", f'"{state}"')
    assert [verdict.state for verdict in result.failures] == [state] * (state != "PASS")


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


@pytest.mark.parametrize(("at", "state"), [({}, "UNKNOWN"), ({"at": "0s"}, "PASS")])
def test_a_condition_that_comes_before_the_first_container_needs_its_own_at(at: Data, state: str) -> None:
    result = run({"leader": "any"}, {**at, "when": {"service": "web", "pending": "1.."}, "drain": "w2"})

    assert result.state == state
    assert state == "PASS" or "add at: steady" in reason_of(result)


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

    assert reason in reason_of(result)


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
def test_requests_that_meet_the_disturbance_are_a_test(expect: Data, timeline: list[Data]) -> None:
    result = run(expect, *timeline, services=PUBLISHED)

    assert result.unused == ()
    assert result.passed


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

    (verdict,) = result.untested
    assert "the client stopped at 15.0 s, and missed the outage that began at 15.0 s" in verdict.seen


SLOW_WEB = {"web": {"image": "web:1", "deploy": {"replicas": 2}, "x-sim": {"pull": "20s"}}}
FROM_STEADY = {"service": "web", "serving": "1..", "from": "steady"}


@pytest.mark.parametrize("entry", [{"crash": "w1", "for": "1m"}, {"update": "web", "image": "web:2"}])
def test_an_entry_before_the_steady_at_which_a_period_begins_tests_nothing(entry: Data) -> None:
    result = run(FROM_STEADY, {"at": "10s", **entry}, services=SLOW_WEB)

    assert reason_of(result).endswith("write at: steady + 10s")
    assert run(FROM_STEADY, {"at": "steady + 10s", **entry}, services=SLOW_WEB).passed
    assert run(FROM_STEADY | ACCEPTED, {"at": "10s", **entry}, services=SLOW_WEB).passed


@pytest.mark.parametrize("entry", [{"at": "0s", "delay": "m1", "by": "5ms"}, {"at": "1s", "pause": "w2"}])
def test_an_entry_that_only_sets_the_scene_may_come_before_steady(entry: Data) -> None:
    assert run(FROM_STEADY, entry, services=SLOW_WEB).passed


def test_a_period_without_end_is_not_tested_if_the_run_ends_before_the_containers_do() -> None:
    services = {"web": {"image": "web:1", "x-sim": {"run": "3h", "exit": 1}}}
    expect = {"service": "web", "serving": 1, "from": "10s"}

    result = run(expect, services=services)

    assert "set `until` or `duration`" in result.untested[0].seen
    assert not run(expect | {"until": "1m"}, services=services).untested
    assert run(expect, services=services, duration="4h").state == "FAIL"
