"""A new leader finishes the old leader's work only if it rereads the store (the rule `resync`)."""

from typing import Any

import pytest

import swarmsim

pytestmark = pytest.mark.slow

KILL = {"at": "steady + 1s", "kill": "web", "name": "first"}
UPDATE = {"at": "steady + 1s", "update": "web", "image": "web:2", "name": "first"}
CRASH = {"at": "first + 3s", "crash": "leader"}
MODES = pytest.mark.parametrize("mode", [{"replicas": 2}, {"mode": "global"}], ids=["replicated", "global"])


def holds(without: list[str], deploy: dict[str, Any], timeline: list[dict[str, Any]], **expected: Any) -> bool:
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 2, "nodes": {"m1..m3": {"availability": "drain"}}},
        services={"web": {"image": "web:1", "deploy": {**deploy, "update_config": {"delay": "10s"}}}},
        without=without,
        duration="90s",
        timeline=timeline,
        expect=[{"service": "web", **expected}, {"convergence": "waived"}],
    )
    return swarmsim.run(scenario, gossip=False).state == "PASS"


@MODES
@pytest.mark.parametrize(("without", "running"), [([], 2), (["resync"], 0)])
def test_an_interrupted_restart_ends_only_with_the_rule(mode: dict[str, Any], without: list[str], running: int) -> None:
    assert holds(without, mode, [KILL, CRASH], running=running)


@MODES
@pytest.mark.parametrize(("without", "state"), [([], "completed"), (["resync"], "updating")])
def test_an_interrupted_update_ends_only_with_the_rule(mode: dict[str, Any], without: list[str], state: str) -> None:
    assert holds(without, mode, [UPDATE, CRASH], update=state)


@MODES
def test_a_new_leader_still_reacts_to_new_events_without_the_rule(mode: dict[str, Any]) -> None:
    timeline = [{"at": "steady + 1s", "crash": "leader"}, KILL | {"at": "crash + 40s"}]

    assert holds(["resync"], mode, timeline, running=2, within="4s..10s", after="first")
