"""Each write and decision is judged by who made it: a component exempts its own, and SwarmKit's stay fully checked."""

from typing import Any

import pytest

import swarmsim
from swarmsim.components import Availability, Dispatcher, Orchestrator, RestartSupervisor, Updater
from swarmsim.trace.events import DelayChosen, LeadershipGained
from tests.components.harmful import Cautious, LeastLoaded, Maintenance, RecyclesOneByOne
from tests.components.trial import SECOND, AdaptiveGrace, BrokenFirstSlowStart
from tests.support.slips import Slip
from .test_injected import BUGS, CASES, _violated


class Idle(Orchestrator):
    def handle(self, changes, out):
        return None


class SameRefusals(RestartSupervisor):
    def refusal(self, task, service):
        return super().refusal(task, service)


class Backwards(Updater):
    def order(self, slots):
        return slots[::-1]


class AlwaysRestarts(RestartSupervisor):
    def refusal(self, task, service):
        return ""


class SlowUpdates(Updater):
    def delay_after(self, slot):
        return self.config.delay + 100 * SECOND


class SlowRestarts(RestartSupervisor):
    def delay_of(self, task):
        return 200 * SECOND


class Oscillates(Maintenance):
    def work(self, out):
        for replicas in (4, 3) * 4:
            yield from self.api.scale(next(iter(self.store.services.values())), replicas, out)
            yield out.sleep(20 * SECOND)


class Flaps(Maintenance):
    def work(self, out):
        for availability in (Availability.PAUSE, Availability.ACTIVE) * 4:
            yield from self.api.set_availability(self.store.nodes["w1"], availability, out)
            yield out.sleep(20 * SECOND)


class GrowsAndShrinks(Maintenance):
    def work(self, out):
        for replicas in (*range(4, 12), *range(10, 0, -1)):
            yield from self.api.scale(next(iter(self.store.services.values())), replicas, out)
            yield out.sleep(10 * SECOND)


def run(component: type | None, *timeline: Any, deploy: Any = None, **fields: Any) -> swarmsim.Result:
    web = {"image": "web:1", "deploy": {"replicas": 3, **(deploy or {})}}
    data = {"cluster": {"managers": 1, "workers": 2}, "services": {"web": web}, "duration": "400s", **fields}
    scenario = swarmsim.Scenario(checks="invariants", timeline=list(timeline), **data)
    return swarmsim.run(scenario, components=[component] if component else [])


def kinds(result: swarmsim.Result) -> set[str]:
    return {problem.kind for problem in result.judgement.violations}


@pytest.mark.parametrize("component", [None, Idle, RecyclesOneByOne, SameRefusals, Backwards, LeastLoaded])
def test_a_needless_replacement_is_found_with_any_component(component: type | None) -> None:
    scale = {"at": "100s", "scale": "web", "replicas": 4}

    assert "healthy-task-replaced" in kinds(run(component, scale, without=["dirty-slots"]))
    assert run(component, scale).outcome == "recovered"


@pytest.mark.parametrize(
    ("bug", "component"),
    [
        ("scale-down-ignores-task-state", Idle),
        ("global-task-on-a-down-node", Idle),
        ("enforcer-uses-old-constraints", Idle),
        ("new-leader-forgets-attempts", Idle),
        ("monitor-lasts-twice", Idle),
        ("attempts-survive-an-update", SameRefusals),
        ("restart-window-ignored", SameRefusals),
        ("end-of-old-task-missed", BrokenFirstSlowStart),
        ("restart-waits-for-a-dead-node", BrokenFirstSlowStart),
        ("parallelism-is-always-one", Cautious),
        ("monitor-is-not-extended", Cautious),
        ("parallelism-is-always-one", Backwards),
        ("new-leader-forgets-pending-tasks", LeastLoaded),
        ("scheduler-keeps-a-removed-node", LeastLoaded),
        ("assignments-come-late", AdaptiveGrace),
        ("agent-stops-late", AdaptiveGrace),
    ],
)
def test_a_component_does_not_hide_a_bug_of_swarmkit(bug: str, component: type, monkeypatch: Any) -> None:
    assert not _violated(CASES[bug], [component])

    for slip in BUGS[bug]:
        slip.plant(monkeypatch)

    assert CASES[bug]["kind"] in _violated(CASES[bug], [component])


@pytest.mark.parametrize("component", [Idle, Cautious, Backwards, SlowUpdates])
def test_a_component_whose_decisions_are_traced_switches_nothing_off(component: type) -> None:
    assert run(component, duration="10s").judgement.disabled == ()


@pytest.mark.parametrize(
    ("base", "method", "unchecked"),
    [
        (LeastLoaded, "choose", "placed-on-crowded-node, wrong-node-count, placed-on-failing-node"),
        (Dispatcher, "grace", "heartbeat-period-ignored"),
        (RestartSupervisor, "refusal", "too-many-restarts"),
        (RestartSupervisor, "delay_start", "started-too-late"),
        (Updater, "run", "update-too-slow"),
    ],
)
def test_only_invariants_that_a_component_takes_over_are_listed(base: type, method: str, unchecked: str) -> None:
    result = run(type("Own", (base,), {method: getattr(base, method)}), duration="10s")

    assert [text.partition(" (")[0] for text in result.judgement.disabled] == [unchecked]


def test_a_supervisor_may_overrule_the_restart_condition_and_swarmkit_may_not(monkeypatch: Any) -> None:
    kill, never = {"at": "20s", "kill": "web.1"}, {"restart_policy": {"condition": "none"}}
    assert run(AlwaysRestarts, kill, deploy=never).outcome == "recovered"

    Slip(RestartSupervisor, "refusal", "condition is RestartCondition.NONE", "False").plant(monkeypatch)

    assert kinds(run(SameRefusals, kill, deploy=never)) == {"restart-against-policy"}


def test_the_delay_that_a_new_leader_asks_for_is_traced_and_allowed() -> None:
    timeline = [{"at": "20s", "kill": "web.1"}, {"at": "30s", "crash": "leader", "for": "30s"}]

    result = run(SlowRestarts, *timeline, cluster={"managers": 3, "workers": 2}, duration="600s")

    *_, elected = result.trace.of(LeadershipGained)
    first, *later = result.trace.of(DelayChosen)
    assert any(r.event.task == first.event.task and r.at >= elected.at for r in later)
    assert result.outcome == "recovered"


def test_the_bound_allows_for_the_delays_that_an_updater_chooses() -> None:
    result = run(SlowUpdates, {"at": "20s", "update": "web", "image": "web:2"})

    assert result.outcome == "recovered"
    assert [r.event.delay for r in result.trace.of(DelayChosen)] == [100 * SECOND] * 3


@pytest.mark.parametrize("component", [Oscillates, Flaps])
def test_a_component_may_not_repeat_a_change_without_a_cause(component: type) -> None:
    causes = [{"at": f"{at}s", "kill": "web.1"} for at in (90, 130, 170)]

    assert kinds(run(component)) == {"never-rests"}
    assert not kinds(run(component, *causes))


def test_tasks_that_swarmkit_stops_on_a_components_command_are_no_churn() -> None:
    assert run(GrowsAndShrinks).outcome == "recovered"


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "found"), [(200, set()), (500, {"dead-node-not-down", "task-stays-on-dead-node"})])
def test_a_dispatchers_grace_period_is_allowed_up_to_six_minutes(seconds: int, found: set[str]) -> None:
    patient = type("Patient", (Dispatcher,), {"grace": lambda self, period: seconds * SECOND})

    assert kinds(run(patient, {"at": "20s", "crash": "w1", "for": "150s"}, duration="600s")) == found
