"""The end of a run that has no `duration` (docs/scenarios.md#time)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import ConvergenceBound
from swarmsim.scenario.loader import Scenario

SECOND = 1_000_000
KILL = {"at": "10s", "kill": "web.1"}


def run(web: dict[str, Any] | None = None, **keys: Any) -> swarmsim.Result:
    keys = {"cluster": {"managers": 1}, "services": {"web": {"image": "web:1", **(web or {})}}, **keys}
    return swarmsim.run(Scenario(**keys), gossip=False)


def test_an_update_that_never_ends_does_not_keep_the_run_going() -> None:
    """A job that is rolled back stays in ROLLBACK_STARTED, because no updater handles jobs."""
    scenario = Scenario(
        cluster={"managers": 1},
        services={"job": {"image": "a:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "5s"}}},
        timeline=[{"at": "20s", "update": "job", "force": True}, {"at": "40s", "rollback": "job"}],
    )

    result = swarmsim.run(scenario, seed=1)

    assert result.passed
    assert result.ended_at < 120_000_000


@pytest.mark.parametrize(
    ("expectation", "ends_at"),
    [
        ({"running": 1, "within": "90s", "after": "kill"}, 100 * SECOND + 1),
        ({"restored_within": "90s", "after": "kill"}, 100 * SECOND + 1),
        ({"running": 1, "from": "50s", "until": "100s"}, 100 * SECOND),
        ({"running": 1, "from": "100s"}, 100 * SECOND + 1),
    ],
)
def test_a_run_lasts_until_the_last_time_of_an_expectation(expectation: dict[str, Any], ends_at: int) -> None:
    result = run(timeline=[KILL], expect=[{"service": "web", **expectation}])

    assert (result.state, result.ended_at) == ("PASS", ends_at)


def test_a_run_waits_until_an_update_can_no_longer_roll_back() -> None:
    web = {"deploy": {"update_config": {"monitor": "60s"}}}

    result = run(web, timeline=[{"at": "10s", "update": "web", "image": "web:2"}])

    update = result.history.services.by_name["web"].update
    assert (update.now.name, result.ended_at) == ("COMPLETED", update.times[-1])


def test_a_swarm_is_not_steady_while_a_node_is_down() -> None:
    web = {"x-sim": {"start": "20s"}, "deploy": {"placement": {"constraints": ["node.role == manager"]}}}

    result = run(web, cluster={"managers": 1, "workers": 1}, timeline=[{"at": "1s", "crash": "w1", "for": "40s"}])

    assert result.history.entries.steady_at > 41 * SECOND


def test_a_swarm_is_steady_only_when_its_tasks_run() -> None:
    result = run({"x-sim": {"start": "20s"}})

    assert result.history.entries.steady_at > 20 * SECOND
    assert result.ended_at == result.history.entries.steady_at + SECOND


@pytest.mark.parametrize("is_needed", [True, False])
def test_a_run_that_cannot_converge_gives_a_service_the_bound_again_once_its_need_listens(is_needed: bool) -> None:
    services = {
        "db": {"image": "db", "x-sim": {"listen": "8s"}},
        "web": {"image": "web", "x-sim": {"needs": ["db"] if is_needed else []}},
        "stuck": {"image": "stuck", "deploy": {"placement": {"constraints": ["node.role == worker"]}}},
    }
    simulation = swarmsim.Simulation(Scenario(cluster={"managers": 1}, services=services), live=False)

    result = simulation.run_to_end()

    bound = simulation._watch.bound
    listens_at = result.history.services.by_name["db"].started[0] + 8 * SECOND
    assert result.ended_at == (listens_at if is_needed else bound.last_disturbance) + bound.total + 1


def test_the_bound_is_not_added_up_again_for_each_service_that_starts(monkeypatch: pytest.MonkeyPatch) -> None:
    parts, calls = ConvergenceBound.parts, []
    monkeypatch.setattr(ConvergenceBound, "parts", lambda bound: calls.append(bound) or parts(bound))

    def count(services: int) -> int:
        calls.clear()
        assert run(services={f"web{i}": {"image": "web:1"} for i in range(services)}).passed
        return len(calls)

    assert count(20) == count(2)
