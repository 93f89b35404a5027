"""Stopping too many replicas or leaving capacity unused is a violation, even if the run ends well."""

from typing import Any

import pytest

import swarmsim
from swarmsim.components import Orchestrator
from tests.components import harmful
from tests.components.trial import CappedBackoff, RendezvousHashing

WORKERS = {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}}
CRASH = [{"at": "10s", "crash": "w1", "for": "90s"}]


def run(component: type, timeline: Any = (), duration: str = "290s", **deploy: Any) -> swarmsim.Result:
    web = {"image": "web:1", "deploy": {"replicas": 6, **deploy}}
    # Convergence is measured from the last entry, so one follows the maintenance that begins after a minute.
    labels = [
        {"at": at, "label": "m1", "labels": {"at": at}} for at in ("30s", "190s") if issubclass(component, Orchestrator)
    ]
    data = {"cluster": WORKERS, "services": {"web": web}, "timeline": [*timeline, *labels], "duration": duration}
    return swarmsim.run(swarmsim.Scenario(checks="invariants", **data), components=[component])


def signatures(result: swarmsim.Result) -> set[str]:
    result.counts_similar_runs = False  # these runs only decide whether a component is blamed
    return {violation.signature for violation in result.violations}


STOPPERS = [harmful.RecyclesAllAtOnce, harmful.RecyclesOnATimer, harmful.RecyclesByRemoving, harmful.DrainsAllWorkers]


@pytest.mark.parametrize("component", STOPPERS)
def test_a_component_may_not_stop_more_healthy_replicas_than_an_update_would(component: type) -> None:
    result = run(component)

    assert signatures(result) == {"too-many-stopped"}
    assert component.__name__ in result.violations[0].component


@pytest.mark.parametrize("component", STOPPERS)
def test_a_component_can_waive_the_limit_on_stopped_replicas(component: type) -> None:
    result = run(type("Waives", (component,), {"waives": ["too-many-stopped"]}))

    assert result.outcome == "recovered"
    assert any("too-many-stopped" in text for text in result.judgement.disabled)


@pytest.mark.parametrize(("parallelism", "passes"), [(5, False), (6, True), (0, True)])
def test_the_limit_is_the_parallelism_of_the_service(parallelism: int, passes: bool) -> None:
    assert run(harmful.RecyclesAllAtOnce, update_config={"parallelism": parallelism}).passed is passes


@pytest.mark.parametrize("component", [harmful.RecyclesOneByOne, harmful.DrainsOneWorkerAtATime])
@pytest.mark.parametrize(
    "meanwhile",
    [
        {"scale": "web", "replicas": 2},
        {"update": "web", "image": "web:2"},
        {"drain": "w3"},
        {"crash": "w3", "for": "30s"},
    ],
    ids=lambda entry: next(iter(entry)),
)
def test_component_is_not_blamed_for_replicas_that_something_else_stops(
    component: type, meanwhile: dict[str, Any]
) -> None:
    assert signatures(run(component, [{"at": "61s", **meanwhile}])) == set()


def test_a_task_may_not_stay_pending_while_a_node_has_room() -> None:
    assert signatures(run(harmful.WaitsForItsNode, CRASH)) == {"capacity-unused/pending"}
    assert signatures(run(RendezvousHashing, CRASH)) == set()


def test_a_short_wait_and_a_wait_without_room_are_allowed() -> None:
    assert signatures(run(harmful.WaitsForItsNode, [{**CRASH[0], "for": "30s"}])) == set()
    assert signatures(run(harmful.WaitsForItsNode, CRASH, placement={"max_replicas_per_node": 2})) == set()


def test_a_task_may_not_be_held_back_for_longer_than_six_minutes() -> None:
    kill = [{"at": "10s", "kill": "web.1"}]

    assert signatures(run(harmful.WrongUnit, kill, "700s")) == {"capacity-unused/delayed"}
    assert signatures(run(CappedBackoff, kill, "700s", restart_policy={"delay": "5m"})) == set()


@pytest.mark.parametrize("declaration", [{"waives": ["capacity-unused"]}, {"leaves_slots_empty": True}])
def test_a_component_can_declare_that_it_leaves_capacity_unused(declaration: dict[str, Any]) -> None:
    result = run(type("Declares", (harmful.WaitsForItsNode,), declaration), CRASH)

    assert result.outcome == "recovered"
    assert any("capacity-unused" in text for text in result.judgement.disabled)


def test_a_waiver_does_not_make_a_missing_replica_count_as_recovered() -> None:
    waives = type("Waives", (harmful.WaitsForItsNode,), {"waives": ["task-not-running"]})

    result = run(waives, [{"at": "10s", "drain": "w1"}])

    assert result.passed
    assert result.judgement.summary == "cannot be satisfied (declared-by-component)"
