"""`swarmsim why SERVICE` explains the missing replicas of a service that has fewer available than desired."""

import re
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.missing import shortfall
from swarmsim.analysis.report.why import explain


def run(web: dict[str, Any], *timeline: dict[str, Any], managers: int = 1) -> swarmsim.Result:
    """Run web with three replicas on three workers, unless `web` overrides that."""
    deploy = {"placement": {"constraints": ["node.role == worker"]}, **web.get("deploy", {})}
    deploy = deploy if "mode" in deploy else {"replicas": 3, **deploy}
    scenario = swarmsim.Scenario(
        cluster={"managers": managers, "workers": 3},
        services={"web": {"image": "web:1", **web, "deploy": deploy}},
        timeline=[{"at": "10s", **entry} for entry in timeline],
        duration="60s",
    )
    return swarmsim.run(scenario, seed=1)


def why(result: swarmsim.Result, at: float) -> str:
    """Return the explanation as one line."""
    return " ".join(explain(result.history, result.verdicts, "", "web", int(at * 1e6)).split())


LARGE = {"resources": {"reservations": {"memory": "3G"}}}
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
GLOBAL = {"mode": "global"}
CRASHING = {"x-sim": {"run": "2s", "exit": 1}}
CRASH = {"crash": "w1"}

#: The service, the timeline, the time asked about, and the parts of the answer in order.
CASES: dict[str, tuple[dict[str, Any], list[dict[str, Any]], float, list[str]]] = {
    "resources": (
        {"deploy": LARGE},
        [{"scale": "web", "replicas": 9}, {"at": "50s", "scale": "web", "replicas": 3}],
        40,
        ["6 of 9", "3 missing (web.", "pending", "insufficient resources", "scale web (to 9)", "filter rejected w1"],
    ),
    "constraints": (
        {"deploy": {"placement": {"constraints": ["node.labels.a == b"]}}},
        [],
        60,
        ["0 of 3", "3 missing (web.1, web.2 and web.3): pending", "constraints not satisfied"],
    ),
    "ports": (HOST_PORT, [CRASH], 50, ["2 of 3", "pending", "port already in use", "crash w1"]),
    "rejected": ({"x-sim": {"fail": "pull"}}, [], 30, ["0 of 3", "REJECTED"]),
    "crash loop": (CRASHING, [], 7, ["0 of 3", "3 missing", "waiting for the restart delay", "with code 1"]),
    "attempts used up": (
        {**CRASHING, "deploy": {"restart_policy": {"max_attempts": 1}}},
        [],
        60,
        ["0 of 3", "3 missing", "not restarted", "does not replace web.1"],
    ),
    "node off": ({}, [CRASH], 12, ["2 of 3", "1 missing", "on a node that is off", "crash w1"]),
    "node cut off": ({}, [{"partition": "w1"}], 12, ["2 of 3", "on a node that is cut off", "partition w1"]),
    "node frozen": (
        {},
        [{"freeze": "w1"}, {"at": "11s", "scale": "web", "replicas": 6}],
        15,
        ["5 of 6", "on a node that is frozen", "freeze w1"],
    ),
    "restart delay": (
        {"deploy": {"restart_policy": {"delay": "40s"}}},
        [CRASH],
        50,
        ["2 of 3", "waiting for the restart delay", "40.0 s", "marks w1 DOWN", "crash w1"],
    ),
    "no leader": ({}, [CRASH, {"crash": "m1"}], 50, ["2 of 3", "crash w1", "has no leader", "crash m1"]),
    "update": (
        {"ports": ["80:80"], "x-sim": {"stop": "8s"}},
        [{"update": "web", "image": "web:2"}],
        16,
        ["2 of 3", "waiting for the old task to stop", "update web"],
    ),
    "slow start": ({"x-sim": {"start": "30s"}}, [], 20, ["0 of 3", "3 missing", "starting"]),
    "not listening": ({"x-sim": {"listen": "30s"}}, [], 20, ["0 of 3", "not accepting connections yet"]),
    "not healthy": ({"healthcheck": {"test": "true", "interval": "30s"}}, [], 20, ["0 of 3", "not healthy"]),
    "hanging": ({}, [{"unhealthy": "web.2"}], 20, ["2 of 3", "(web.2): running but failing"]),
    "global, node off": ({"deploy": GLOBAL}, [CRASH], 12, ["2 of 3", "on a node that is off", "crash w1"]),
    "global, no room": (
        {"deploy": {**GLOBAL, "resources": {"reservations": {"memory": "300G"}}}},
        [],
        30,
        ["0 of 3", "3 missing", "pending", "insufficient resources"],
    ),
    "global, no node left": ({"deploy": GLOBAL}, [{"drain": "w1..w3"}], 50, ["0 of 1 replica ", "drain"]),
    "two reasons": (
        {"deploy": LARGE},
        [{"scale": "web", "replicas": 7}, {"at": "20s", **CRASH}],
        22,
        ["4 of 7", "2 missing", "on a node that is off", "1 missing", "pending"],
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_a_service_with_missing_replicas_is_explained_by_them(case: str) -> None:
    web, timeline, at, parts = CASES[case]

    answer = why(run(web, *timeline), at)

    assert re.search(".*".join(map(re.escape, parts)), answer), answer


@pytest.mark.parametrize("case", CASES)
def test_every_missing_replica_has_a_reason(case: str) -> None:
    web, timeline, _, _ = CASES[case]
    history = run(web, *timeline).history

    for at in range(500_000, history.end, 500_000):
        if missing := shortfall(history, "web", at):
            assert sum(group.number for group in missing.groups) == missing.desired - missing.available, at
            assert all(group.names for group in missing.groups) or case == "global, no node left", at


def test_replicas_without_a_task_are_explained_by_the_change_of_the_service() -> None:
    result = run({}, {"scale": "web", "replicas": 5})
    scaled = result.history.services.by_name["web"].desired.times[-1]

    answer = explain(result.history, result.verdicts, "", "web", scaled)

    assert "2 missing: without a task" in answer
    assert "scale web (to 5)" in answer


def test_a_service_with_all_its_replicas_is_explained_by_its_latest_event() -> None:
    assert why(run({}, CRASH), 60).startswith("web at 60.0 s: the agent starts web.")


def test_a_container_that_has_done_its_work_is_not_missing() -> None:
    assert "missing" not in why(run({"x-sim": {"run": "2s"}, "deploy": {"restart_policy": {"delay": "1m"}}}), 7)
