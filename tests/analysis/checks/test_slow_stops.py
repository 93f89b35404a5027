"""A container may take its whole grace period to stop, but no longer (docs/checks.md#the-bound-of-convergence)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import full_lines
from swarmsim.analysis.report.why import explain
from swarmsim.world.sim.shutdown import Shutdown

SECOND = 1_000_000
UPDATE = {"update": "app", "image": "app:2"}
START_FIRST = {"update_config": {"order": "start-first"}}
LIMIT = "Swarm waits only one minute"


def run(*entries: dict[str, Any], stop: str = "8m", checks: str | None = None, **deploy: Any) -> swarmsim.Result:
    """Run `app` on w1, with a grace period of 10 minutes. The entries start at 20 s, and are 10 s apart."""
    app = {
        "image": "app:1",
        "stop_grace_period": "10m",
        "healthcheck": {"test": "probe", "interval": "2s"},
        "x-sim": {"stop": stop},
        "deploy": {"placement": {"constraints": ["node.labels.app == yes"]}, **deploy},
    }
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": {"w1": {"labels": {"app": "yes"}}}},
        services={"app": app},
        timeline=[{"at": f"{20 + 10 * i}s", **entry} for i, entry in enumerate(entries)],
        **({"checks": checks} if checks else {}),
    )
    return swarmsim.run(scenario, seed=1)


def report(result: swarmsim.Result) -> str:
    return " ".join(word for line in full_lines(result) for word in line.text.split() if word != "│")


ALLOW_M1 = {"label": "m1", "labels": {"app": "yes"}, "name": "allow"}
SLOW_STOPS: dict[str, tuple[list[dict[str, Any]], dict[str, Any]]] = {
    "update": ([UPDATE], {}),
    "start-first": ([UPDATE], START_FIRST),
    "shorter grace period": ([{"update": "app", "stop_grace_period": "1s"}], {"replicas": 5}),
    "rollback": ([UPDATE, {"rollback": "app"}], {}),
    "killed at the end": ([UPDATE], {"stop": "1h"}),
    "scale": ([{"scale": "app", "replicas": 0}], {}),
    "remove": ([{"remove": "app"}], {}),
    "drain": ([ALLOW_M1, {"drain": "w1"}], {}),
    "label": ([ALLOW_M1, {"label": "w1", "labels": {"app": "no"}}], {}),
    "unhealthy": ([{"unhealthy": "app.1"}], {}),
    "partition": ([{"partition": "w1", "for": "40s"}], {}),
    "delay": ([{"delay": "w1", "by": "20s", "for": "60s"}], {}),
    "engine killed": ([{"crash": "w1", "how": "process", "for": "5s"}], {}),
    "engine stopped": ([{"stop_engine": "w1", "for": "5s"}], {}),
}


@pytest.mark.slow
@pytest.mark.parametrize("checks", [None, "invariants"])
@pytest.mark.parametrize("case", SLOW_STOPS)
def test_a_container_that_stops_within_its_grace_period_is_no_violation(case: str, checks: str | None) -> None:
    entries, settings = SLOW_STOPS[case]

    result = run(*entries, checks=checks, **settings)

    assert (result.state, result.outcome) == ("PASS", "recovered"), report(result)


def test_a_container_that_outlives_its_grace_period_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Shutdown, "_after", lambda *args: None)

    result = run(UPDATE)

    assert (result.state, [v.kind for v in result.violations]) == ("FAIL", ["extra-containers"])
    assert 620 * SECOND < result.ended_at < 720 * SECOND


def test_a_long_grace_period_that_is_not_used_does_not_raise_the_bound() -> None:
    result = run({"update": "app", "x-sim": {"fail": "start"}, "image": "app:2"}, stop="1s")

    assert result.ended_at < 200 * SECOND


@pytest.mark.parametrize(
    ("entries", "settings", "expires"),
    [
        ([UPDATE], {}, True),
        ([ALLOW_M1, {"drain": "w1"}], {}, True),
        ([UPDATE], {"stop": "50s"}, False),
        ([UPDATE], START_FIRST, False),
        ([ALLOW_M1, {"partition": "w1"}], {"restart_policy": {"delay": "2m"}}, False),
    ],
)
def test_an_overlap_is_blamed_on_the_limit_of_one_minute_only_if_the_wait_expired(
    entries: list[dict[str, Any]], settings: dict[str, Any], expires: bool
) -> None:
    result = run(*entries, **settings)

    assert (f"app.1 starts while the old task runs on w1: {LIMIT}" in report(result)) is expires
    for subject in ("app", "app.1"):
        assert (LIMIT in " ".join(explain(result.history, result.verdicts, "", subject).split())) is expires
