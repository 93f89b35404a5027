"""An engine needs time to start (moby cmd/dockerd/daemon.go `start`)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import story
from swarmsim.trace.events import EngineStarting, HostStarted, NodeRegistered, StepAnswered

SECOND = 1_000_000
OFF = {"at": "1s", "crash": "w1", "for": "2s"}


def run(*timeline: dict[str, Any], seed: int = 1, **cluster: Any) -> swarmsim.Result:
    data = {"managers": 1, "workers": 1, **cluster}
    return swarmsim.run(swarmsim.Scenario(cluster=data, timeline=list(timeline)), seed=seed)


def times(result: swarmsim.Result, kind: type) -> list[int]:
    return [recorded.at for recorded in result.trace.of(kind)]


@pytest.mark.parametrize("fault", [{"crash": "w1"}, {"crash": "w1", "how": "process"}, {"stop_engine": "w1"}])
def test_a_node_registers_within_four_seconds_of_the_launch_of_its_engine(fault: dict[str, str]) -> None:
    results = [run({"at": "1s", "for": "2s", **fault}, seed=seed) for seed in range(1, 7)]

    delays = [times(result, NodeRegistered)[0] / SECOND - 3 for result in results]
    assert 0.2 <= min(delays) < max(delays) < 4.1


@pytest.mark.parametrize("seconds", [0, 4, 300])
def test_a_run_waits_for_an_engine_that_takes_the_given_time(seconds: int) -> None:
    result = run(OFF, engine_start=f"{seconds}s")

    assert times(result, HostStarted) == [(3 + seconds) * SECOND]
    assert len(times(result, NodeRegistered)) == 1


@pytest.mark.parametrize("cluster", [{"only": "raft"}, {"raft": {"rules": "paper"}}])
def test_servers_in_raft_experiments_start_immediately(cluster: dict[str, Any]) -> None:
    result = run({"at": "1s", "crash": "m3", "for": "2s"}, managers=3, workers=0, **cluster)

    assert times(result, HostStarted) == [3 * SECOND]


def test_the_report_says_how_long_the_engine_takes() -> None:
    assert "crash ends: w1 restarts, which takes 4.0 s" in story(run(OFF, engine_start="4s"))


def test_crash_during_startup_restarts_the_startup() -> None:
    result = run(OFF, {"at": "4s", "crash": "w1", "for": "10s", "name": "again"}, engine_start="4s")

    assert times(result, EngineStarting) == [3 * SECOND, 14 * SECOND]
    assert times(result, HostStarted) == [18 * SECOND]


@pytest.mark.parametrize(("node", "step"), [("w1", {"leave": "w1"}), ("m1", {"drain": "w1"})])
def test_a_command_waits_for_an_engine_that_is_starting(node: str, step: dict[str, str]) -> None:
    result = run({**OFF, "crash": node}, {"at": "4s", **step}, engine_start="4s")

    (answer,) = result.trace.of(StepAnswered)
    assert answer.at > 7 * SECOND
    assert answer.event.error == ""


def test_a_waiting_command_fails_when_the_engine_is_killed() -> None:
    again = {"at": "5s", "crash": "w1", "name": "again"}
    result = run(OFF, {"at": "4s", "leave": "w1"}, again, engine_start="4s")

    (answer,) = result.trace.of(StepAnswered)
    assert answer.at == 5 * SECOND
    assert "Cannot connect to the Docker daemon" in answer.event.error
