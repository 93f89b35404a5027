"""A replica that has not started yet, or has exited for good, does not count as a working one."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import View

SECOND = 1_000_000


def run(service: dict[str, Any], name: str = "web", **keys: Any) -> swarmsim.Result:
    services = {name: {"image": "app:1", **service}}
    return swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, services=services, **keys))


@pytest.mark.parametrize(("deploy", "count"), [({"replicas": 2}, 2), ({"mode": "global"}, 3)])
def test_steady_waits_for_the_first_container_of_each_slot(deploy: dict[str, Any], count: int) -> None:
    expect = [{"service": "web", "running": count, "from": "steady", "until": "1m"}]

    result = run({"deploy": deploy, "x-sim": {"run": "10m", "pull": "20s"}}, expect=expect)

    assert result.passed
    assert result.history.entries.steady_at > 20 * SECOND


def test_steady_does_not_need_short_lived_containers_to_run_at_once() -> None:
    result = run({"deploy": {"replicas": 3}, "x-sim": {"run": "1ms", "start": "1s..9s"}}, duration="1m")

    assert result.history.entries.steady_at is not None


@pytest.mark.parametrize(("stop_at", "state"), [("1m", "UNKNOWN"), ("3m", "PASS")])
def test_an_expected_pause_does_not_excuse_a_slow_start(stop_at: str, state: str) -> None:
    timeline = [
        {"at": "9s", "fail_tasks": "nodes", "is": "rejected", "for": "5s"},
        {"at": "10s", "update": "web", "image": "app:2", "x-sim": {"start": "100s"}},
    ]
    expect = [{"service": "web", "update": "paused"}]

    result = run({"deploy": {"replicas": 2}}, timeline=timeline, expect=expect, stop_at=stop_at)

    assert next(verdict.state for verdict in result.verdicts if verdict.name == "convergence") == state


@pytest.mark.parametrize("limit", [{"running": 1, "within": "2m"}, {"restored_within": "2m"}])
def test_a_repeated_expectation_shows_its_slowest_repetition(limit: dict[str, Any]) -> None:
    timeline = [
        {"at": "10s", "kill": "web", "every": "3m", "times": 3, "name": "hit"},
        {"at": "185s", "fail_tasks": "nodes", "is": "rejected", "for": "40s"},
    ]

    result = run({}, timeline=timeline, expect=[{"service": "web", "after": "hit", **limit}])

    longest = result.history.downtime["web"].longest / SECOND
    assert longest > 30
    assert f"after {longest:.1f} s" in result.verdicts[0].sentence


@pytest.mark.parametrize(
    ("name", "first_version", "available"), [("web", {}, 0), ("web", {"run": "1h"}, 2), ("migrate", {"role": "job"}, 2)]
)
def test_only_one_off_tasks_and_jobs_finish(name: str, first_version: dict[str, str], available: int) -> None:
    service = {"deploy": {"replicas": 2, "restart_policy": {"condition": "on-failure"}}, "x-sim": first_version}
    release = {"at": "10s", "update": name, "image": "app:2", "x-sim": {"run": "30s", "exit": 0}}

    history = run(service, name, timeline=[release], duration="3m").history

    assert history.replicas.of(name).counts[View.AVAILABLE].now == available
    assert history.downtime[name].ends_down == (not available)
