"""An update that waits between two slots is no violation, whatever its status says. One that is stuck still is."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.invariants.last_pause import problems_at_pause
from swarmsim.api.states import UpdateState
from swarmsim.components import Updater
from swarmsim.machine import SECOND
from swarmsim.trace.events import ServiceChanged

UPDATE = {"at": "16s", "update": "web", "image": "web:2"}


class WatchesFirstSlot(Updater):
    def order(self, slots: Any) -> Any:
        self.first = slots[0] if slots else None
        return slots

    def delay_after(self, slot: Any) -> int:
        return 240 * SECOND if slot is self.first else self.config.delay


class NeverRollsBackSlotOne(WatchesFirstSlot):
    def run(self, slots: Any, out: Any) -> Any:
        is_rollback = self.service.spec.task.container.image == "web:1"
        return super().run([slot for slot in slots if not is_rollback or slot[0].slot != 1], out)


class NeverUpdatesSlotOne(Updater):
    def run(self, slots: Any, out: Any) -> Any:
        return super().run([slot for slot in slots if slot[0].slot != 1], out)


def run(
    *timeline: Any, update: Any = UPDATE, component: type | None = None, seed: int = 1, **deploy: Any
) -> swarmsim.Result:
    web = {"image": "web:1", "deploy": {"replicas": 3, "update_config": {"parallelism": 0}, **deploy}}
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 0, "network": {"latency": "100ms"}},
        services={"web": web, "probe": {"image": "probe:1"}},
        timeline=[update, *timeline, {"at": "150s", "create": "probe"}],
        checks="invariants",
    )
    return swarmsim.run(scenario, seed, components=[component] if component else [])


def statuses(result: swarmsim.Result) -> list[tuple[int, UpdateState | None]]:
    return [(r.at, r.event.update) for r in result.trace.of(ServiceChanged) if r.event.service == "web"]


def is_completed_early(result: swarmsim.Result) -> bool:
    times = {state: at for at, state in reversed(statuses(result))}
    completed_at = times.get(UpdateState.ROLLBACK_COMPLETED)
    return completed_at is not None and completed_at - times[UpdateState.ROLLBACK_STARTED] < SECOND


def run_with_early_completion(*later: Any, **settings: Any) -> swarmsim.Result:
    """Request a rollback just before the updater writes that the update has completed."""
    completed_at, _ = statuses(run(**settings))[-1]
    result = run({"at": f"{completed_at // 1000 - 300}ms", "rollback": "web"}, *later, **settings)
    assert is_completed_early(result)
    return result


def kinds(result: swarmsim.Result) -> set[str]:
    return {problem.kind for problem in result.judgement.violations}


@pytest.mark.parametrize(
    "later",
    [[], [{"at": "50s", "crash": "leader", "for": "4s"}], [{"at": "50s", "update": "web", "image": "web:1"}]],
    ids=["alone", "new leader", "status cleared"],
)
def test_an_updater_may_wait_in_a_rollback_that_was_reported_as_completed(later: list[Any]) -> None:
    assert run_with_early_completion(*later, component=WatchesFirstSlot).outcome == "recovered"


@pytest.mark.slow
def test_an_updater_may_wait_in_a_rollback_that_a_new_leader_reported_as_completed() -> None:
    """The new leader finds no outdated slot, and completes the update just after the rollback is committed."""
    timeline = {"at": "18s", "crash": "leader", "for": "3s"}, {"at": "26s", "rollback": "web"}
    results = (run(*timeline, component=WatchesFirstSlot, seed=seed) for seed in range(1, 30))

    assert next(filter(is_completed_early, results)).outcome == "recovered"


@pytest.mark.slow
def test_a_waiting_updater_that_leaves_a_slot_outdated_fails() -> None:
    result = run_with_early_completion(component=NeverRollsBackSlotOne)

    assert not result.passed
    assert "task-outdated" in kinds(result)


@pytest.mark.slow
def test_restarts_do_not_excuse_a_completed_update_that_left_a_slot_outdated() -> None:
    """The slot is reported before the last command, although another slot of the service keeps changing."""
    crashing = {**UPDATE, "x-sim": {"run": "20s", "exit": 1}}

    result = run(update=crashing, component=NeverUpdatesSlotOne)

    assert "task-outdated" in {problem.kind for problem, _ in problems_at_pause(result)}


def test_an_update_may_wait_for_a_delay_of_more_than_a_minute() -> None:
    assert run(update_config={"delay": "200s"}).outcome == "recovered"


@pytest.mark.slow
def test_an_update_that_waits_much_longer_than_its_delay_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Updater, "delay_after", lambda self, slot: 200 * SECOND)

    assert not run(update_config={"delay": "70s"}).passed


@pytest.mark.slow
def test_a_rollback_may_be_much_slower_than_the_update() -> None:
    assert run_with_early_completion(replicas=6, rollback_config={"delay": "50s"}).outcome == "recovered"
