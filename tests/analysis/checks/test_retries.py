"""The bound of convergence allows for the retries that a restart policy grants, and for nothing more."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.convergence.retries import MAX_RETRIES
from swarmsim.swarm.manager.orchestrator.global_service import GlobalOrchestrator

NEVER_HEALTHY = {"healthcheck": {"test": ["CMD", "true"], "interval": "10s"}, "x-sim": {"health": "1h"}}


def run(service: dict[str, Any], policy: dict[str, Any], mode: str = "replicated", **keys: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": {"mode": mode, "restart_policy": policy}, **service}}
    return swarmsim.run(
        swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, services=services, **keys), gossip=False
    )


@pytest.mark.slow
@pytest.mark.parametrize("length", [{}, {"duration": "10m"}], ids=["open", "fixed"])
@pytest.mark.parametrize(
    ("service", "mode"),
    [
        ({"x-sim": {"fail": "start"}}, "replicated"),
        ({"x-sim": {"fail": "pull"}}, "global"),
        (NEVER_HEALTHY, "replicated"),
        ({"x-sim": {"run": "5s", "exit": 1}}, "replicated-job"),
    ],
    ids=["start", "pull", "health check", "job"],
)
def test_a_swarm_that_uses_up_its_attempts_converges(service: Any, mode: str, length: Any) -> None:
    result = run(service, {"condition": "on-failure", "max_attempts": 8}, mode, **length)

    assert [verdict.name for verdict in result.verdicts if not verdict.passed] == ["harm"]
    assert result.outcome != "recovered"


@pytest.mark.parametrize(
    "policy", [{}, {"max_attempts": 3, "window": "2s"}, {"max_attempts": MAX_RETRIES + 1}], ids=str
)
def test_attempts_without_an_end_fail(policy: Any) -> None:
    result = run({"x-sim": {"fail": "start"}}, policy)

    assert result.state == "FAIL"
    assert result.ended_at < 60_000_000


def test_one_restart_does_not_widen_the_bound() -> None:
    timeline = [{"at": "10s", "kill": "web"}]
    limited, unlimited = (run({}, policy, timeline=timeline).verdicts[0] for policy in ({"max_attempts": 3}, {}))

    assert limited.seen == unlimited.seen


#: The first crash causes a restart, and during the second the managers mark the node DOWN.
TWO_CRASHES = [{"at": "10s", "crash": "w1", "for": "1s"}, {"at": "100s", "crash": "w1", "for": "60s"}]


def test_a_global_service_converges_if_its_node_returns_without_attempts() -> None:
    result = run({}, {"max_attempts": 1}, "global", timeline=TWO_CRASHES)

    assert [verdict.name for verdict in result.verdicts if not verdict.passed] == ["harm"]
    assert result.judgement.name == "attempts-used-up"


def test_a_global_service_converges_if_its_task_finished_while_its_node_was_away() -> None:
    timeline = [{"at": "10s", "partition": "w1", "for": "60s"}]

    assert run({"x-sim": {"run": "40s"}}, {"condition": "on-failure"}, "global", timeline=timeline).passed


def test_a_global_service_with_attempts_left_must_get_its_task_back(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(GlobalOrchestrator, "_reconcile_slot", lambda *arguments: [])

    assert run({}, {"max_attempts": 2}, "global", timeline=TWO_CRASHES).state == "FAIL"


@pytest.mark.parametrize(("crashes", "delays"), [(1, 1), (2, 2)])
def test_the_bound_allows_a_second_delay_only_if_a_waiting_task_is_lost(crashes: int, delays: int) -> None:
    deploy = {"replicas": 2, "restart_policy": {"delay": "1h"}}

    result = run({"deploy": deploy}, {}, timeline=TWO_CRASHES[:crashes])

    assert result.passed
    assert f"bound {delays} h" in result.verdicts[0].seen


def test_tasks_that_keep_failing_after_a_fault_get_no_third_delay() -> None:
    result = run({"x-sim": {"fail": "start"}}, {"delay": "10m"}, timeline=TWO_CRASHES, duration="25m")

    assert result.state == "FAIL"


@pytest.mark.slow
def test_a_run_with_failure_rates_lasts_until_a_second_delay_is_over() -> None:
    deploy = {"replicas": 2, "restart_policy": {"delay": "1h"}}
    timeline = [{"crash": "w1", "mtbf": "5m", "mttr": "1s"}, *TWO_CRASHES]

    result = run({"deploy": deploy}, {}, timeline=timeline, duration="20m")

    assert result.passed
    assert "bound 2 h" in result.verdicts[0].seen
