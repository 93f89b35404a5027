"""The bound of convergence allows for the retries that a restart policy grants, and for nothing more."""

from __future__ import annotations

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.convergence.retries import MAX_RETRIES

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

    assert result.passed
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
