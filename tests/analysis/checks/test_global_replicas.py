"""The outage of a global service ends when its replica is back, or when a command takes the node away."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.failures import find_failures

CRASH = {"at": "10s", "crash": "w1"}
NAMED, ALL = {"service": "web", "restored_within": "30s"}, {"restored_within": "30s"}


def run(timeline: list[Any], *expect: Any, deploy: Any = None, cluster: Any = None, **keys: Any) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, **(cluster or {})},
        services={"web": {"image": "web:1", "deploy": {"mode": "global", **(deploy or {})}}},
        timeline=timeline,
        expect=list(expect),
        **keys,
    )
    return swarmsim.run(scenario, gossip=False)


@pytest.mark.slow
@pytest.mark.parametrize("lasts", [{}, {"for": "25s"}, {"for": "5m"}], ids=["for ever", "25s", "5m"])
@pytest.mark.parametrize("verb", ["crash", "stop_engine", "partition"])
def test_a_node_that_is_away_for_too_long_fails_a_named_service_and_is_a_caveat_for_all(verb: str, lasts: Any) -> None:
    limit = {"restored_within": "20s"}
    named, every, *_ = run([{"at": "10s", verb: "w1", **lasts}], NAMED | limit, ALL | limit).verdicts

    assert named.state == "FAIL"
    assert every.state == "PASS"
    assert every.caveat


def test_a_replica_that_is_back_in_time_passes_without_a_caveat() -> None:
    result = run([CRASH | {"for": "10s"}], NAMED, ALL, strict=True)

    assert result.passed


@pytest.mark.parametrize("limit", ["100ms", "30s"])
def test_the_time_between_two_later_outages_neither_fails_nor_tests_an_earlier_entry(limit: str) -> None:
    later = [{"at": "20s", "partition": "w1", "for": "3s"}, {"at": "23.5s", "crash": "w1"}]

    verdict = run([{"at": "10s", "pause": "w2"}, *later], {"restored_within": limit, "after": "pause"}).verdicts[0]

    assert (verdict.state, verdict.is_untested) == ("UNKNOWN", True)


@pytest.mark.parametrize(("limit", "state"), [("1s", "FAIL"), ("30s", "PASS")])
def test_a_later_crash_of_another_node_does_not_excuse_the_replica_of_a_node_that_is_back(
    limit: str, state: str
) -> None:
    timeline = [CRASH | {"name": "first", "for": "60s"}, {"at": "40s", "crash": "w2"}]

    assert run(timeline, {"restored_within": limit, "after": "first"}).verdicts[0].state == state


def test_the_measures_do_not_end_when_the_node_is_marked_down() -> None:
    result = run([{"at": "10s", "crash": "workers"}])
    [outage] = result.history.downtime["web"].outages

    assert result.passed  # it has no expectations
    assert (outage.is_over, outage.lowest, outage.desired) == (False, 1, 3)
    assert result.history.as_desired.downtime["web"].recovered


@pytest.mark.slow
@pytest.mark.parametrize("expect", [NAMED, ALL, NAMED | {"after": "crash.end"}, ALL | {"after": "crash"}], ids=str)
@pytest.mark.parametrize(
    "obstacle", [{"partition": "w1", "port": 2377}, {"pause": "w1"}, {"wipe": "w1", "what": "swarm"}], ids=str
)
def test_a_node_that_is_on_again_must_get_its_replica_back(obstacle: Any, expect: Any) -> None:
    result = run([CRASH | {"for": "60s"}, {"at": "40s", **obstacle}], expect)

    assert result.verdicts[0].state == "FAIL"


@pytest.mark.parametrize(
    ("command", "caveat"),
    [
        ({"drain": "w1"}, "w1 was drained"),
        ({"remove_node": "w1"}, "w1 was removed"),
        ({"label": "w1", "labels": {"broken": "yes"}}, "no longer needed w1"),
        ({"remove": "web"}, "web was removed"),
    ],
)
def test_a_command_that_takes_the_node_away_ends_the_outage_with_a_caveat(command: Any, caveat: str) -> None:
    placement = {"placement": {"constraints": ["node.labels.broken != yes"]}}
    result = run([CRASH, {"at": "35s", **command}], NAMED, deploy=placement)

    assert result.passed
    assert caveat in result.verdicts[0].caveat


@pytest.mark.parametrize("lasts", [{}, {"for": "5m"}], ids=["for ever", "5m"])
def test_a_node_that_is_activated_again_while_it_is_down_is_needed_from_then_on(lasts: Any) -> None:
    timeline = [{"at": "5s", "drain": "w1"}, CRASH | lasts, {"at": "60s", "activate": "w1"}]
    result = run(timeline, NAMED)

    assert result.verdicts[0].state == "FAIL"
    assert round(result.history.downtime["web"].outages[0].since / 1e6) == 60


def test_the_block_for_all_services_names_the_fault_that_took_the_replica() -> None:
    text = find_failures(run([CRASH | {"for": "60s"}, {"at": "40s", "pause": "w1"}], ALL))[0].explanation.text

    assert "web.w1 was lost at 10.0 s, because of `crash w1`" in text
    assert "leaves out the time in which a node was away" in text


def test_a_node_that_leaves_the_swarm_is_taken_away() -> None:
    result = run([{"at": "10s", "leave": "w1"}], NAMED)

    assert result.verdicts[0].state == "PASS"
    assert "w1 left the swarm" in result.verdicts[0].caveat


def test_a_host_that_joins_again_brings_its_replica_back() -> None:
    timeline = [CRASH | {"for": "20s"}, {"at": "15s", "wipe": "w1", "what": "swarm"}, {"at": "40s", "join": "w1"}]
    result = run(timeline, NAMED | {"restored_within": "40s"}, NAMED)

    assert [(verdict.state, verdict.caveat) for verdict in result.verdicts[:2]] == [("PASS", ""), ("FAIL", "")]


def test_another_host_does_not_make_up_for_a_lost_one() -> None:
    assert run([CRASH, {"at": "30s", "join": "w3"}], NAMED).verdicts[0].state == "FAIL"


def test_an_absent_node_does_not_excuse_the_replicas_of_other_nodes() -> None:
    result = run([CRASH, {"at": "40s", "kill": "web.w2"}], ALL, deploy={"restart_policy": {"delay": "45s"}})

    assert result.verdicts[0].state == "FAIL"


def test_an_absent_node_does_not_excuse_a_service_without_any_replica() -> None:
    result = run([CRASH], ALL, deploy={"placement": {"constraints": ["node.hostname == w1"]}})

    assert result.verdicts[0].state == "FAIL"


def test_a_node_that_is_down_before_the_run_is_not_missed() -> None:
    result = run([{"at": "0s", "crash": "w1"}, {"at": "30s", "kill": "web.w2"}], NAMED, now={})

    assert result.verdicts[0].state == "PASS"


@pytest.mark.parametrize("expect", [NAMED, ALL], ids=["named", "all"])
def test_a_service_that_never_ran_was_not_restored(expect: Any) -> None:
    result = run([CRASH | {"for": "30s"}], expect, deploy={"placement": {"constraints": ["node.labels.egde == y"]}})

    assert [verdict.state for verdict in result.verdicts if not verdict.passed] == ["UNKNOWN", "FAIL"]  # and harm
    assert "node.labels.egde == y" in result.verdicts[0].seen
    assert [warning.kind for warning in result.unused] == ["scenario"]  # about the constraint


def test_the_expectations_that_the_block_suggests_pass() -> None:
    timeline = [CRASH | {"for": "60s"}]
    text = find_failures(run(timeline, NAMED))[0].explanation.text

    assert "`{service: web, running: 2.., from: steady}`" in text
    assert "`after: crash.end`" in text
    assert run(timeline, {"service": "web", "running": "2..", "from": "steady"}, NAMED | {"after": "crash.end"}).passed
