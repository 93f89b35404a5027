"""A run stops if tasks are replaced endlessly before they can start."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import EndlessLoopFound, RestartScheduled


def run(service: dict[str, Any], **more: Any) -> swarmsim.Result:
    data = {"cluster": {"managers": 3}, "services": {"web": {"image": "nginx", **service}}, "duration": "10m"}
    return swarmsim.run(swarmsim.Scenario(**{**data, **more}), seed=more.get("seed", 1))


@pytest.mark.slow
def test_two_job_orchestrators_that_undo_each_others_work_end_the_run() -> None:
    """m1 leads again once m3 is back, and SwarmKit has not stopped the orchestrator of m1's earlier term."""
    too_large = {"mode": "global-job", "resources": {"reservations": {"cpus": "2"}}}
    result = run(
        {"deploy": too_large, "networks": ["back"]},
        networks={"back": {}},
        cluster={"managers": 3, "nodes": {"m1": {"cpus": 1}}},
        timeline=[{"at": "40.126s", "partition": "m3", "for": "27.211s"}],
        seed=3,
    )

    loops = [recorded.event for recorded in result.trace.of(EndlessLoopFound)]
    assert [loop.name for loop in loops] == ["web.m1"]
    assert result.ended_at < 100_000_000
    assert "web.m1 was replaced 200 times" in result.verdicts[0].seen
    assert str(result.verdicts[0].state) == "FAIL"


@pytest.mark.slow
def test_container_that_fails_immediately_is_restarted_until_the_run_ends() -> None:
    crashes = {"pull": "0s", "start": "0s", "run": "0s", "exit": 1}
    result = run({"x-sim": crashes, "deploy": {"restart_policy": {"delay": "0s"}}}, duration="60s")

    assert len(list(result.trace.of(RestartScheduled))) > 50
    assert result.ended_at == 60_000_000
