"""A report gives a cause or advice only if the trace supports it."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.leaderless import faults_behind
from swarmsim.analysis.history.missing import outage_phases
from swarmsim.analysis.report.failures import failures_to_print
from swarmsim.analysis.report.settings import settings_of_parts

Data = dict[str, Any]


def explanation(**scenario: Any) -> str:
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, **scenario), gossip=False)
    return failures_to_print(result)[0].explanation.text


@pytest.mark.parametrize(
    ("managers", "last", "blamed"),
    [
        (5, {"campaign": "m3"}, []),
        (5, {"crash": "m1"}, ["m1"]),
        (5, {"crash": ["m3", "m4"]}, ["m2", "m3", "m4"]),
        (3, {"crash": "m1"}, ["m2", "m1"]),
    ],
)
def test_an_earlier_loss_of_a_follower_is_blamed_only_if_the_quorum_is_lost(
    managers: int, last: Data, blamed: list[str]
) -> None:
    timeline = [{"at": "1s", "crash": "m2"}, {"at": "5s", **last}]
    scenario = swarmsim.Scenario(cluster={"managers": managers, "raft": "textbook"}, timeline=timeline, duration="8s")
    history = swarmsim.run(scenario).history

    assert history.without_leader
    assert [node for fault in faults_behind(history, history.without_leader) for node in fault.nodes] == blamed


@pytest.mark.parametrize(("behaviour", "is_advised"), [({"listen": "40s"}, True), ({"health": "never"}, False)])
def test_a_longer_start_period_is_advised_only_for_a_program_that_would_start(
    behaviour: Data, is_advised: bool
) -> None:
    web = {"image": "web:1", "healthcheck": {"test": "probe", "interval": "5s"}, "x-sim": behaviour}
    text = explanation(services={"web": web}, expect=[{"service": "web", "running": 1}])

    assert "killed as unhealthy" in text
    assert ("raise healthcheck.start_period" in text) == is_advised


@pytest.mark.parametrize(("keys", "is_advised"), [({}, True), ({"volumes": ["/srv/db:/data"]}, False)])
def test_a_forced_update_is_not_advised_for_tasks_with_local_data(keys: Data, is_advised: bool) -> None:
    text = explanation(
        services={"db": {"image": "db:1", "deploy": {"replicas": 2}, **keys}},
        timeline=[{"at": "10s", "crash": "w1", "for": "60s"}],
        expect=[{"service": "db", "nodes": "w1", "running": 1}],
    )

    assert "Swarm moves no running task to w1" in text
    assert ("force: true" in text) == is_advised


@pytest.mark.parametrize(("failure", "is_complete"), [("none", True), ("start", False)])
def test_a_rollback_that_paused_is_not_called_complete(failure: str, is_complete: bool) -> None:
    timeline = [
        {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"fail": failure}},
        {"at": "30s", "update": "web", "image": "web:3", "x-sim": {"fail": "none"}},
        {"at": "50s", "rollback": "web"},
    ]
    expect = [{"service": "web", "image": "web:3"}]
    text = explanation(services={"web": {"image": "web:1"}}, timeline=timeline, expect=expect)

    assert ("was rolled back" in text) == is_complete
    assert ("the rollback paused" in text) != is_complete


@pytest.mark.parametrize(("wait", "passes"), [("1ms", False), ("100ms", True)])
def test_a_leader_that_commits_nothing_does_not_end_the_time_without_one(wait: str, passes: bool) -> None:
    timeline = [
        {"at": "1s", "crash": "m1"},
        {"at": "1s", "when": {"event": "BecameLeader"}, "wait": wait, "crash": "leader"},
    ]
    expect = [{"leader": "any", "restored_within": "320ms"}]
    cluster = {"managers": 5, "raft": "textbook"}

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, expect=expect))

    assert result.passed == passes
    assert len(result.history.without_leader) == (2 if passes else 1)


def settings(cluster: Data, fault: Data, **web: Any) -> list[str]:
    services = {"web": {"image": "web:1", **web}}
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=[{"at": "20s", **fault}]))
    (outage,) = result.history.downtime["web"].outages
    parts = settings_of_parts(result, "web", outage, outage_phases(result.history, "web", outage))
    return [setting for part in parts for setting in part]


@pytest.mark.parametrize("is_locked", [False, True])
def test_the_length_of_a_fault_is_named_only_if_the_outage_ended(is_locked: bool) -> None:
    cluster = {"managers": 3, "swarm": {"autolock": is_locked}}

    named = settings(cluster, {"stop_engine": "managers", "for": "20s"})

    assert ("for: 20s (stop_engine)" in named) != is_locked


@pytest.mark.parametrize(("fault", "is_named"), [({"storage": "nodes"}, False), ({"unhealthy": "web.1"}, True)])
def test_a_missing_health_check_is_not_blamed_for_storage_that_is_away(fault: Data, is_named: bool) -> None:
    shared = {"volumes": ["/mnt/nfs:/data"], "x-sim": {"shared": ["/mnt/nfs"]}}

    assert ("healthcheck (none)" in settings({"managers": 1}, {**fault, "for": "90s"}, **shared)) == is_named


@pytest.mark.parametrize(("wait", "passes"), [("100us", False), ("3ms", False), ("100ms", True)])
def test_a_swarm_leader_that_is_lost_before_its_first_write_does_not_count(wait: str, passes: bool) -> None:
    timeline = [
        {"at": "1s", "crash": "m1"},
        {"at": "1s", "when": {"event": "BecameLeader"}, "wait": wait, "crash": "leader"},
    ]
    expect = [{"leader": "any", "restored_within": "15s"}]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 5}, timeline=timeline, expect=expect))

    assert result.passed == passes
