"""A user's component is held responsible for what it does, and for nothing else."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.outcome import Finding, Outcome
from swarmsim.analysis.judging.attribution import attribute_findings
from swarmsim.analysis.judging.evidence import RUNS, Counts
from swarmsim.analysis.report.page import full_lines
from swarmsim.api.states import Availability
from swarmsim.components import Dispatcher, Node, Orchestrator, Placement, RestartSupervisor, TaskState, Updater
from swarmsim.errors import ComponentError
from swarmsim.tools.explore.search import explore_seed
from swarmsim.trace.events import ContainerStarted, HeartbeatExpired

SECOND = 1_000_000
CRASH = {"at": "20s", "crash": "w1", "for": "150s"}
KILL = {"at": "20s", "kill": "web.1"}
UPDATE = {"at": "20s", "update": "web", "image": "web:2"}


def run(components: list[type], *timeline: dict[str, Any], **more: Any) -> swarmsim.Result:
    data = {"checks": "invariants", "cluster": {"managers": 1, "workers": 2}, **more}
    services = {"web": {"image": "web:1", "deploy": {"replicas": 3, "update_config": {"delay": "5s"}}}}
    scenario = swarmsim.Scenario(services=services, timeline=list(timeline), **data)
    return replace(swarmsim.run(scenario, 1, components=components), counts_similar_runs=False)


class Nowhere(Placement):
    def choose(self, task: Any, nodes: Any) -> None:
        return None


class Never(RestartSupervisor):
    def refusal(self, task: Any, service: Any) -> str:
        return "not today"


class NextDay(RestartSupervisor):
    def delay_of(self, task: Any) -> int:
        return 86_400 * SECOND


class NoDelay(RestartSupervisor):
    def delay_of(self, task: Any) -> int:
        return 0


class KeepsMoving(Orchestrator):
    pause = 20 * SECOND

    def begin(self, out: Any) -> Any:
        while True:
            yield out.sleep(self.pause)
            running = [
                task for task in self.store.tasks.values() if task.state is task.desired_state is TaskState.RUNNING
            ]
            yield from self.move(running[0], out)

    def handle(self, changes: Any, out: Any) -> None:
        return None


class Idle(Orchestrator):
    def handle(self, changes: Any, out: Any) -> None:
        return None


class Hasty(Updater):
    def delay_after(self, slot: Any) -> int:
        return 0


def grace(periods: float) -> type:
    return type("Own", (Dispatcher,), {"grace": lambda self, period: int(periods * period)})


@pytest.mark.parametrize(
    ("component", "entry", "kind", "decision"),
    [
        (Nowhere, KILL, "task-not-running", "chose no node for web.1"),
        (Never, KILL, "slot-left-empty", "refused to restart web.1: not today"),
        (NextDay, KILL, "task-not-running", "delayed the restart of web.1 by 1d"),
        (NoDelay, KILL, "restart-too-soon", "delayed the restart of web.1 by 0s"),
        (NoDelay, CRASH, "restart-too-soon", "by 0s"),
        (KeepsMoving, KILL, "never-rests", "it moved web."),
        (Hasty, UPDATE, "update-too-fast", "a task of web."),
    ],
)
def test_a_failure_names_the_component_and_its_last_decision(
    component: type, entry: dict[str, Any], kind: str, decision: str
) -> None:
    result = run([component], entry, duration="600s")

    violation = result.violations[0]
    assert (result.state, violation.kind) == ("FAIL", kind)
    assert violation.component.endswith(f":{component.__name__}")
    assert decision in violation.decision
    assert violation.decision in result.verdicts[-1].seen


def test_a_slot_that_a_component_leaves_empty_fails_the_standard_checks_too() -> None:
    assert run([Never], KILL, checks="standard").state == "FAIL"


@pytest.mark.parametrize("component", [Nowhere, Never, NextDay])
def test_a_component_can_declare_that_it_leaves_slots_empty(component: type) -> None:
    declared = type("Declared", (component,), {"leaves_slots_empty": True})

    result = run([declared], KILL, duration="600s")

    assert (result.state, result.outcome, result.judgement.name) == ("PASS", "unsatisfiable", "declared-by-component")


def test_a_declaration_does_not_cover_another_component() -> None:
    declared = type("Declared", (Never,), {"leaves_slots_empty": True})

    assert run([declared, Nowhere]).state == "FAIL"


def test_a_waived_invariant_is_reported_as_not_checked() -> None:
    result = run([type("Quick", (NoDelay,), {"waives": ["restart-too-soon"]})], KILL)

    assert result.outcome is Outcome.RECOVERED
    assert [text.split()[0] for text in result.judgement.disabled] == ["restart-too-soon"]


def test_an_orchestrator_leaves_the_update_invariants_on() -> None:
    violation = run([Idle, Hasty], UPDATE).violations[0]

    assert violation.kind == "update-too-fast"
    assert violation.component.endswith(":Hasty")


def test_a_move_during_an_update_is_not_taken_for_a_step_of_the_update() -> None:
    class MovesOnce(Idle):
        def begin(self, out: Any) -> Any:
            yield out.sleep(21 * SECOND)
            yield from self.move(
                next(t for t in self.store.tasks.values() if t.desired_state is TaskState.RUNNING), out
            )

    assert run([MovesOnce], UPDATE).outcome is Outcome.RECOVERED


def test_a_move_just_before_the_last_command_is_not_taken_for_a_stuck_task() -> None:
    class MovesLate(Idle):
        def begin(self, out: Any) -> Any:
            yield out.sleep(119 * SECOND)
            yield from self.move(next(iter(self.store.tasks.values())), out)

    assert run([MovesLate], {"at": "120s", "scale": "web", "replicas": 4}).outcome is Outcome.RECOVERED


class KeepsMovingSlowly(KeepsMoving):
    pause = 120 * SECOND


def test_explore_waits_long_enough_to_find_an_orchestrator_that_moves_a_task_every_few_minutes() -> None:
    data = {"cluster": {"managers": 1, "workers": 2}, "services": {"web": {"image": "web:1"}}}
    base = swarmsim.Scenario(**data, components=[KeepsMovingSlowly])

    assert explore_seed(base.data, base.file, 2).judgement.name == "never-rests"


class DrainsAllNodes(Idle):
    waives = ("too-many-stopped",)

    def begin(self, out: Any) -> Any:
        def drain(tx: Any) -> None:
            for node in [tx.get(Node, id) for id in self.store.nodes]:
                tx.update(node.evolve(spec=replace(node.spec, availability=Availability.DRAIN)))

        yield out.sleep(20 * SECOND)
        yield out.update(drain)


def test_node_that_an_orchestrator_drained_does_not_make_a_service_unsatisfiable() -> None:
    violation = run([DrainsAllNodes], duration="600s").violations[0]

    assert violation.kind == "task-not-running"
    assert "if the component had not changed that node" in violation.text
    assert violation.component.endswith(":DrainsAllNodes")
    assert violation.decision.startswith("at 20.0")
    assert "it drained m1" in violation.decision


def test_orchestrator_has_six_minutes_to_reactivate_a_node() -> None:
    assert run([DrainsAllNodes], duration="200s").judgement.summary == "not judged (node-withheld)"


def test_a_node_that_a_command_has_drained_is_not_blamed_on_an_orchestrator() -> None:
    drains = [{"at": "20s", "drain": node} for node in ("m1", "w1", "w2")]

    assert run([Idle], *drains, duration="600s").judgement.name == "no-suitable-node"


def test_a_long_grace_that_ends_after_a_fault_is_not_taken_for_a_healthy_node_going_down() -> None:
    """The manager stays locked after its restart, and the dispatcher notices that four minutes later."""
    cluster, timeline = {"managers": 3, "swarm": {"autolock": True}}, [{"at": "40s", "crash": "m2", "for": "5s"}]
    four_minutes = type("Own", (Dispatcher,), {"grace": lambda self, period: 240 * SECOND})
    scenario = swarmsim.Scenario(cluster=cluster, timeline=timeline, checks="invariants")

    result = swarmsim.run(scenario, 1, components=[four_minutes])

    assert [r.event.node for r in result.trace.of(HeartbeatExpired)] == ["m2"]
    assert not result.violations
    assert "(timeout 240.0 s)" in str(full_lines(result))


@pytest.mark.parametrize("checks", ["invariants", "standard"])
@pytest.mark.parametrize("periods", [1.5, 20])
def test_the_limits_follow_the_grace_of_a_dispatcher(periods: float, checks: str) -> None:
    assert run([grace(periods)], CRASH, checks=checks).outcome is Outcome.RECOVERED
    assert run([grace(periods)], {"at": "20s", "crash": "w1"}, checks=checks).outcome is Outcome.RECOVERED


@pytest.mark.parametrize(("periods", "kind"), [(0.5, "healthy-node-down"), (1000, "dead-node-not-down")])
def test_a_grace_that_cannot_work_is_a_violation(periods: float, kind: str) -> None:
    assert run([grace(periods)], CRASH).violations[0].kind == kind


def test_the_bound_follows_a_longer_restart_delay() -> None:
    class TwoMinutes(RestartSupervisor):
        def delay_of(self, task: Any) -> int:
            return 120 * SECOND

    assert run([TwoMinutes], KILL).outcome is Outcome.RECOVERED


def test_a_choice_of_node_that_meets_a_limitation_is_not_blamed() -> None:
    """The placement cannot know that w1 will crash, and SwarmKit then leaves the job waiting."""

    class OnTheWorker(Placement):
        def choose(self, task: Any, nodes: Any) -> Any:
            return max(nodes, key=lambda node: node.node.hostname)

    job = {"image": "job:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "30s"}}
    busy = {"image": "busy:1", "deploy": {"placement": {"constraints": ["node.role == worker"]}}}
    timeline = [{"at": "10s", "create": "job"}, {"at": "20s", "crash": "w1"}, {"at": "21s", "remove": "busy"}]
    data = {"checks": "invariants", "cluster": {"managers": 1, "workers": 1}, "timeline": timeline}
    scenario = swarmsim.Scenario(services={"job": job, "busy": busy}, **data)

    assert swarmsim.run(scenario).outcome is Outcome.RECOVERED
    assert swarmsim.run(scenario, components=[OnTheWorker]).judgement.name == "job-waits-for-node"


@pytest.mark.parametrize(
    ("component", "limitation", "outcome"),
    [
        (Never, "attempts-used-up", Outcome.VIOLATION),
        (Never, "update-paused", Outcome.LIMITATION),
        (NextDay, "attempts-used-up", Outcome.LIMITATION),
    ],
)
def test_a_refusal_to_restart_can_cause_a_limitation_other_than_a_paused_update_but_a_delay_cannot(
    component: type, limitation: str, outcome: Outcome
) -> None:
    """The similar runs are given: the limitation occurs in all with the component, and in none without it."""
    result = run([component], KILL, duration="200s")
    evidence: Any = SimpleNamespace(is_caused_by_component=lambda _: True, counts=lambda _: Counts(RUNS, 0))
    finding = Finding(result.judgement.findings[0].problem, Outcome.LIMITATION, limitation)

    [attributed] = attribute_findings([finding], result, evidence)

    assert attributed.outcome is outcome


def test_an_updater_chooses_the_order_and_the_delays() -> None:
    class Backwards(Updater):
        def order(self, slots: Any) -> Any:
            return sorted(slots, key=lambda slot: -slot[0].slot)

        def delay_after(self, slot: Any) -> int:
            return 100 * SECOND

    result = run([Backwards], UPDATE)

    starts = [r for r in result.trace.of(ContainerStarted) if r.at > 20 * SECOND]
    assert [(r.event.name, r.at // (100 * SECOND)) for r in starts] == [("web.3", 0), ("web.2", 1), ("web.1", 2)]
    assert result.outcome is Outcome.RECOVERED


def test_an_updater_may_not_drop_a_slot() -> None:
    class Drops(Updater):
        def order(self, slots: Any) -> Any:
            return slots[1:]

    with pytest.raises(ComponentError, match="must return each of the slots"):
        run([Drops], UPDATE)
