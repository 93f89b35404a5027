"""The measures agree with what a client on another node saw on Docker 29.7.2, where it asked four times a second."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.report.tables import service_ps
from swarmsim.scenario.loader import Scenario

#: The seconds by which a real value may lie outside the range of the seeds.
TOLERANCE = 2
SOLO = {"image": "solo:1", "x-sim": {"run": "4s", "exit": 0}}
HOST_PORT = {"target": 80, "published": 80, "mode": "host"}


def on_w2(entry: dict[str, Any], duration: str = "90s", **more: Any) -> Scenario:
    store = {"image": "store:1", "deploy": {"placement": {"constraints": ["node.hostname == w2"]}}}
    return Scenario(
        duration=duration,
        cluster={"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}},
        services={"api": {"image": "api:1", "deploy": {"replicas": 3}}, "store": store},
        timeline=[{"partition": "w2", **entry}],
        **more,
    )


def histories(scenario: Scenario, seeds: int = 6) -> list[History]:
    return [swarmsim.run(scenario, seed).history for seed in range(1, seeds + 1)]


def assert_covers(simulated: list[int], *real: float) -> None:
    assert min(simulated) / 1e6 - TOLERANCE <= min(real)
    assert max(real) <= max(simulated) / 1e6 + TOLERANCE


def exiting_servers(seeds: int) -> list[History]:
    trio = {"image": "trio:1", "deploy": {"replicas": 3}, "x-sim": {"run": "3s..9s", "exit": 0}}
    services = {"solo": SOLO, "trio": trio}
    return histories(Scenario(duration="80s", cluster={"managers": 1, "workers": 2}, services=services), seeds)


@pytest.mark.slow
def test_a_server_that_exits_with_0_is_down_until_its_successor_runs() -> None:
    for run in exiting_servers(3):
        assert 43 < run.downtime["solo"].total_down / 1e6 < 49  # really 46 s
        assert run.unreachable["solo"].total_down == run.downtime["solo"].total_down


@pytest.mark.slow
def test_three_such_servers_are_down_when_their_pauses_overlap() -> None:
    assert_covers([run.unreachable["trio"].total_down for run in exiting_servers(30)], 8, 22)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("deploy", "ports", "state"),
    [
        ({}, [], "FAIL"),
        ({"mode": "global"}, [], "FAIL"),
        ({"replicas": 3}, [], "FAIL"),
        ({"restart_policy": {"max_attempts": 2}}, [], "FAIL"),
        ({"restart_policy": {"condition": "on-failure"}}, ["80:80"], "FAIL"),
        ({"restart_policy": {"condition": "on-failure"}}, [HOST_PORT], "FAIL"),
        ({"restart_policy": {"condition": "none"}}, [HOST_PORT], "FAIL"),
        ({"restart_policy": {"delay": "1m"}}, [HOST_PORT], "FAIL"),
        ({"restart_policy": {"condition": "on-failure"}}, [], "PASS"),
        ({"restart_policy": {"delay": "1m"}}, [], "PASS"),
    ],
)
def test_exit_code_0_is_an_outage_unless_the_work_is_done(deploy: dict[str, Any], ports: list[Any], state: str) -> None:
    services = {"solo": {**SOLO, "deploy": deploy, "ports": ports}}
    expect = [{"service": "solo", "restored_within": "3s", "nothing_happens": True}]
    result = swarmsim.run(Scenario(duration="40s", cluster={"managers": 1}, services=services, expect=expect))

    assert (result.state, bool(result.history.downtime["solo"].down)) == (state, state == "FAIL")


@pytest.mark.slow
@pytest.mark.parametrize(("port", "real"), [(4789, (40.0, 40.2)), (7946, (33, 35))])
def test_a_blocked_port_makes_a_listed_service_unreachable(port: int, real: tuple[float, float]) -> None:
    runs = histories(on_w2({"at": "steady + 6s", "port": port, "for": "40s"}))

    assert_covers([run.unreachable["store"].total_down for run in runs], *real)
    assert_covers([run.unreachable["api"].total_degraded for run in runs], *real)
    assert all(run.services.by_name["store"].listed.values == [0, 1] for run in runs)


@pytest.mark.parametrize("port", [4789, 7946])
def test_no_expectation_passes_silently_while_a_port_is_blocked(port: int) -> None:
    expect = [{"service": "store", key: "15s"} for key in ("restored_within", "reachable_within")]
    result = swarmsim.run(on_w2({"at": "steady + 6s", "port": port, "for": "40s"}, expect=expect))
    restored, reachable = (verdict for verdict in result.verdicts if verdict.name.startswith("store"))

    assert "clients could not reach store" in restored.caveat
    assert reachable.state == "FAIL"


def test_a_cut_of_9_seconds_can_be_over_at_once() -> None:
    runs = histories(on_w2({"at": "steady + 11s", "for": "9s"}))

    assert any(9 < run.unreachable["store"].total_down / 1e6 < 10.5 for run in runs)  # really 9.5 to 9.8 s
    assert all(run.services.by_name["store"].listed.values == [0, 1] for run in runs)


@pytest.mark.slow
def test_a_cut_of_40_seconds_never_shows_too_few_replicas() -> None:
    runs = histories(on_w2({"at": "steady + 7s", "for": "40s"}))

    assert_covers([run.unreachable["store"].total_down for run in runs], 40.2, 42.0)
    assert_covers([run.unreachable["api"].total_degraded for run in runs], 17.5)
    for run in runs:
        api = run.services.by_name["api"].listed
        assert [count for _, _, count in api.spans(10_000_000, run.end)] == [3, 4, 3]
        assert run.services.by_name["store"].listed.at(45_000_000) == 1


@pytest.mark.slow
def test_tasks_of_two_dead_managers_stay_listed_next_to_their_replacements() -> None:
    timeline = [{"at": "steady + 5s", "crash": "m1", "name": "first"}, {"at": "first + 35s", "crash": "leader"}]
    services = {"api": {"image": "api:1", "deploy": {"replicas": 6}}}
    runs = histories(
        Scenario(duration="130s", cluster={"managers": 5, "workers": 1}, services=services, timeline=timeline)
    )

    assert_covers([run.unreachable["api"].total_degraded for run in runs], 83.1)
    assert all(run.services.by_name["api"].listed.now == 8 for run in runs)


@pytest.mark.parametrize(
    ("entry", "is_replaced"),
    [({"stop_engine": "m1", "for": "30s"}, True), ({"exit": "db.1"}, False)],
)
def test_on_failure_loses_a_service_only_if_the_engine_sees_code_0(entry: dict[str, Any], is_replaced: bool) -> None:
    """The engine stops its swarm part before its containers, so after a reboot the task has failed."""
    db = {"image": "db:1", "deploy": {"restart_policy": {"condition": "on-failure"}}, "x-sim": {"stop_exit": 0}}
    result = swarmsim.run(Scenario(cluster={"managers": 1}, services={"db": db}, timeline=[{"at": "10s", **entry}]))

    assert result.history.services.by_name["db"].running.now == is_replaced
    assert ("No such container" in service_ps(result.trace, "db")) is is_replaced
    assert result.state == "PASS" or not is_replaced
