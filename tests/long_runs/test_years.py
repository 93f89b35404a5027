"""Varied swarms keep their invariants through a year of failures."""

from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.history.downtime import outage_periods
from swarmsim.analysis.history.step_function import Period, merge_periods, subtract_periods
from tests.support import nightly

Data = dict[str, Any]
RECOVERY_TIME = 300_000_000
DEPLOYS: list[Data] = [
    {"replicas": 3},
    {"mode": "global"},
    {"replicas": 2, "placement": {"max_replicas_per_node": 1}},
    {"placement": {"constraints": ["node.hostname == w1"]}},
    {"replicas": 2, "placement": {"preferences": [{"spread": "node.labels.zone"}]}},
    {"replicas": 2, "resources": {"reservations": {"memory": "2G"}}, "restart_policy": {"delay": "30s"}},
]
SETTINGS: list[Data] = [{}, {"networks": ["app"]}, {"healthcheck": {"test": "true"}}, {"x-sim": {"start": "20s"}}]
FAULTS: list[Data] = [
    {"crash": "zone=a", "together": True, "mtbf": "120d", "for": "2h..6h"},
    {"crash": "nodes", "together": True, "mtbf": "200d", "mttr": "20m"},
    {"crash": "leader", "how": "process", "mtbf": "90d", "mttr": "10s"},
    {"stop_engine": "nodes", "mtbf": "200d", "mttr": "5m"},
    {"partition": "nodes", "mtbf": "400d", "mttr": "1m"},
    {"freeze": "nodes", "mtbf": "400d", "mttr": "30s"},
    {"fail_tasks": "workers", "mtbf": "200d", "mttr": "10m"},
    {"kill": "a", "mtbf": "60d"},
    {"at": "1d", "update": "b", "force": True, "every": "10d..60d", "times": 5},
]


def year(seed: int) -> swarmsim.Scenario:
    rng = Random(seed)
    nodes = {"m1": {"labels": {"zone": "a"}}, "w1": {"labels": {"zone": "a"}}}
    services = {name: {"image": "app:1", "deploy": rng.choice(DEPLOYS), **rng.choice(SETTINGS)} for name in "ab"}
    if rng.random() < 0.3:
        services["a"]["ports"] = ["80:80"]
    crashes = {"crash": "nodes", "mtbf": "120d", "mttr": rng.choice(["1m", "1h", "1h", "3d"])}
    return swarmsim.Scenario(
        cluster={"managers": rng.choice([1, 1, 3, 3, 5]), "workers": rng.randint(1, 3), "nodes": nodes},
        networks={"app": {}},
        services=services,
        duration="365d",
        timeline=[crashes, *rng.sample(FAULTS, 2)],
        checks="invariants",
        seed=seed,
    )


def unexplained_outages(history: History) -> list[Period]:
    """Return the times without a replica or a leader that are far from any fault. A later reboot could hide them."""
    actions = history.entries.actions
    disturbed = merge_periods(Period(action.at, (action.ended_at or action.at) + RECOVERY_TIME) for action in actions)
    outages = [*history.without_leader, *outage_periods(history, "a"), *outage_periods(history, "b")]
    return list(subtract_periods(outages, disturbed))


@pytest.mark.slow
@pytest.mark.parametrize("seed", nightly.first(1, range(200)))
def test_a_year_of_failures_violates_no_invariant(seed: int) -> None:
    result = swarmsim.run(year(seed))

    assert result.passed
    assert result.outcome == "recovered"
    assert not unexplained_outages(result.history)


@pytest.mark.parametrize(("managers", "off"), [(1, "m1"), (3, "m1..m2")])
def test_a_last_command_without_a_quorum_violates_no_invariant(managers: int, off: str) -> None:
    timeline = [{"at": "1m", "crash": off, "for": "2h"}, {"at": "90m", "update": "a", "force": True}]
    keys = {"cluster": {"managers": managers}, "services": {"a": {"image": "app:1"}}, "checks": "invariants"}

    assert swarmsim.run(swarmsim.Scenario(**keys, timeline=timeline, duration="3h")).outcome == "recovered"
