"""An update must pause or roll back exactly when the failures of its tasks require it."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

import swarmsim
from swarmsim.api.specs import FailureAction
from swarmsim.components import Updater
from swarmsim.swarm.manager.orchestrator import update as updater
from tests.components.trial import BrokenFirstSlowStart

CRASHES = {"run": "2s", "exit": 1}


def run(replicas: int, x_sim: Any = CRASHES, more: Any = (), components: Any = (), **config: Any) -> swarmsim.Result:
    deploy = {"replicas": replicas, "update_config": {"failure_action": "rollback", **config}}
    scenario = swarmsim.Scenario(
        checks="invariants",
        cluster={"managers": 3},
        services={"web": {"image": "web:1", "deploy": deploy}},
        timeline=[{"at": "10s", "update": "web", "image": "web:2", "x-sim": x_sim}, *more],
        duration="240s",
    )
    return swarmsim.run(scenario, components=components)


def signatures(result: swarmsim.Result) -> set[str]:
    result.counts_similar_runs = False  # these runs only decide whether a component is blamed
    return {violation.signature for violation in result.violations}


def status(result: swarmsim.Result) -> str:
    (service,) = result.cluster.store().services.values()
    return service.update_status.state.name


def configured(monitor: int | None = None, **changes: Any) -> type[Updater]:
    """Return an updater class that misreads its settings."""

    class Misreads(Updater):
        def _configure(self, status: Any) -> None:
            super()._configure(status)
            self.config = replace(self.config, **changes)
            self.monitor = self.monitor if monitor is None else monitor
            self._watching = self.config.failure_action is not FailureAction.CONTINUE

    return Misreads


class SkipsTheLastMonitorPeriod(Updater):
    def _keep_monitoring(self, out: Any) -> Iterator[Any]:
        yield from ()


IGNORES_FAILURES = configured(failure_action=FailureAction.CONTINUE)
FAULTY_UPDATERS = [
    (IGNORES_FAILURES, {"replicas": 1}, "update-ignores-failure/completed"),
    (
        IGNORES_FAILURES,
        {"replicas": 1, "failure_action": "pause", "x_sim": {"fail": "start"}},
        "update-ignores-failure/completed",
    ),
    (IGNORES_FAILURES, {"replicas": 4, "parallelism": 0}, "update-ignores-failure/completed"),
    (configured(max_failure_ratio=1.0), {"replicas": 8, "max_failure_ratio": 0.25}, "update-ignores-failure"),
    (configured(max_failure_ratio=1.0), {"replicas": 2, "max_failure_ratio": 0.5}, "update-ignores-failure/completed"),
    (SkipsTheLastMonitorPeriod, {"replicas": 1}, "update-not-monitored"),
    (configured(max_failure_ratio=0.0), {"replicas": 4, "max_failure_ratio": 0.5}, "update-stopped-too-soon/ratio"),
    (configured(max_failure_ratio=0.49), {"replicas": 4, "max_failure_ratio": 0.5}, "update-stopped-too-soon/ratio"),
    (configured(10**9), {"replicas": 6, "x_sim": {"run": "10s", "exit": 1}}, "update-stopped-too-soon/monitor"),
]


@pytest.mark.parametrize(("component", "settings", "signature"), FAULTY_UPDATERS)
@pytest.mark.slow
def test_update_that_mishandles_task_failures_is_a_violation(
    component: type, settings: dict[str, Any], signature: str
) -> None:
    assert signatures(run(components=[component], **settings)) == {signature}
    assert signatures(run(**settings)) == set()


def test_an_update_that_neither_rolls_back_nor_ends_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(updater, "_start_rollback", lambda service, message: None)

    assert signatures(run(1)) == {"update-ignores-failure/in-progress"}


@pytest.mark.slow
def test_a_rollback_that_ignores_its_failures_is_a_violation() -> None:
    timeline = [
        {"at": "40s", "update": "web", "image": "web:3", "x-sim": {"run": "1h"}},
        {"at": "80s", "rollback": "web"},
    ]

    assert signatures(run(1, more=timeline, failure_action="continue", components=[IGNORES_FAILURES])) == {
        "update-ignores-failure/completed"
    }
    assert signatures(run(1, more=timeline, failure_action="continue")) == set()


@pytest.mark.slow
def test_a_broken_spec_that_the_user_asked_to_keep_cannot_be_satisfied() -> None:
    for settings in ({"failure_action": "continue"}, {"max_failure_ratio": 1.0}):
        assert run(2, {"fail": "start"}, **settings).judgement.summary == "cannot be satisfied (cannot-start)"


def test_a_failure_that_a_new_leader_misses_is_a_limitation_and_not_unsatisfiable() -> None:
    result = run(1, {"run": "20s", "exit": 1}, [{"at": "17s", "crash": "m1", "for": "30s"}], monitor="60s")

    assert status(result) == "COMPLETED"
    assert result.judgement.summary == "SwarmKit limitation (update-misses-failure)"


@pytest.mark.parametrize("parallelism", [1, 2])
def test_a_longer_delay_of_a_component_does_not_hide_a_failure(parallelism: int) -> None:
    result = run(parallelism, components=[BrokenFirstSlowStart], parallelism=parallelism)

    assert (status(result), result.outcome) == ("ROLLBACK_COMPLETED", "recovered")
