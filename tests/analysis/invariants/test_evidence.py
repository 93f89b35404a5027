"""A component is blamed on the evidence of similar runs, and for the nodes that it leaves unavailable."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.judging.attribution import _decisions_in_chain
from swarmsim.analysis.judging.evidence import RUNS, Counts
from swarmsim.components import (
    Availability,
    BinPack,
    Invariant,
    Node,
    NodeRole,
    Orchestrator,
    RestartSupervisor,
    Updater,
)

SECOND = 1_000_000
WEB = {"image": "web:1", "deploy": {"replicas": 2}}
KILL = {"at": "20s", "kill": "web.1"}


def scenario(components: list[type], *timeline: dict[str, Any], **more: Any) -> swarmsim.Scenario:
    keys = {"checks": "invariants", "cluster": {"managers": 1, "workers": 1}, "services": {"web": WEB}, **more}
    return swarmsim.Scenario(components=components, timeline=list(timeline), **keys)


class Idle(Orchestrator):
    def handle(self, changes: Any, out: Any) -> None:
        return None


class NoDelay(RestartSupervisor):
    def delay_of(self, task: Any) -> int:
        return 0


class Canary(Updater):
    def delay_after(self, slot: Any) -> int:
        return 20 * SECOND


def pauses(name: str, seconds: int = 10_000) -> type:
    def set_to(tx: Any, availability: Availability) -> None:
        node = tx.get(Node, name)
        tx.update(node.evolve(spec=node.spec.evolve(availability=availability)))

    class Pauses(Idle):
        def begin(self, out: Any) -> Any:
            yield out.sleep(5 * SECOND)
            yield out.update(lambda tx: set_to(tx, Availability.PAUSE))
            yield out.sleep(seconds * SECOND)
            yield out.update(lambda tx: set_to(tx, Availability.ACTIVE))

    return Pauses


def test_a_violation_has_both_counts_which_survive_json() -> None:
    (problem,) = swarmsim.run(scenario([NoDelay], KILL)).violations

    assert problem.component.endswith(":NoDelay")
    assert "seen in 10 of 10 similar runs with the component, and in 0 without it" in problem.text
    assert Violation.from_json(problem.to_json()).text == problem.text


@pytest.mark.slow
def test_a_violation_that_swarmkit_has_as_often_fails_without_blame() -> None:
    class OneContainer(Invariant):
        def check(self, swarm: Any) -> bool:
            return len(swarm.containers()) < 2

    result = swarmsim.run(scenario([BinPack, OneContainer]))

    (problem,) = result.violations
    assert (result.state, problem.component, problem.decision) == ("FAIL", "", "")
    assert problem.evidence == Counts(10, 10).text


def test_the_seeds_of_a_scenario_share_their_similar_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    variants, run_variant = [], swarmsim.Result.run_variant
    monkeypatch.setattr(swarmsim.Result, "run_variant", lambda *a: variants.append(a[1]) or run_variant(*a))
    failing = scenario([NoDelay], KILL)

    assert not any(swarmsim.run(failing, seed).passed for seed in (1, 2, 3))

    assert len(variants) == 2 * (RUNS - 1) + 3
    starts = {variant.timeline[0].at.low for variant in variants}
    assert len(starts) == RUNS
    assert 18 * SECOND <= min(starts) < max(starts) <= 22 * SECOND


def test_a_decision_outside_the_causal_chain_is_not_named() -> None:
    class NoLabels(Invariant):
        def on_event(self, event: Any, swarm: Any) -> bool:
            return type(event).__name__ != "NodeChanged" or not event.labels

    result = swarmsim.run(scenario([BinPack, NoLabels], {"at": "9s", "label": "w1", "labels": {"a": "b"}}))
    result.counts_similar_runs = False

    assert [(problem.kind, problem.decision) for problem in result.violations] == [("NoLabels", "")]


@pytest.mark.parametrize("components", [[Canary], [Canary, Idle]])
def test_a_pause_that_the_failure_action_asks_for_is_not_blamed(components: list[type]) -> None:
    update = {"at": "9s", "update": "web", "x-sim": {"run": "2s"}, "deploy": {"restart_policy": {"max_attempts": 2}}}

    result = swarmsim.run(scenario(components, update, cluster={"managers": 2}, duration="4m"))

    assert (result.as_if_tested().state, result.judgement.name) == ("PASS", "update-paused")


def test_a_limitation_without_a_decision_in_its_causal_chain_is_not_blamed() -> None:
    """The pause sends the job to the node that crashes, but the component never touches the job."""
    job = {"image": "job:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "30s"}}
    busy = {"image": "busy:1", "deploy": {"placement": {"constraints": ["node.role == worker"]}}}
    timeline = [{"at": "10s", "create": "job"}, {"at": "20s", "crash": "w1"}, {"at": "21s", "remove": "busy"}]

    result = swarmsim.run(scenario([pauses("m1", 10)], *timeline, services={"job": job, "busy": busy}))

    assert (result.state, result.judgement.name) == ("PASS", "job-waits-for-node")
    assert result.run_variant(result.scenario.copy_with(components=()), 1).outcome == "recovered"


class DemotesM3(Idle):
    def begin(self, out: Any) -> Any:
        def demote(tx: Any) -> None:
            node = tx.get(Node, "m3")
            tx.update(node.evolve(spec=node.spec.evolve(desired_role=NodeRole.WORKER)))

        yield out.update(demote)


@pytest.mark.slow
@pytest.mark.parametrize(("lost", "counts"), [(["m2"], [Counts(10, 0).text]), (["m1", "m2"], [])])
def test_a_limitation_is_a_violation_if_an_orchestrator_makes_it_clearly_more_frequent(
    lost: list[str], counts: list[str]
) -> None:
    result = swarmsim.run(scenario([DemotesM3], {"at": "30s", "crash": lost}, cluster={"managers": 3}, services={}))

    assert [problem.evidence for problem in result.violations] == counts
    assert result.outcome == ("violation" if counts else "limitation")


@pytest.mark.parametrize(("modified", "unmodified", "is_clear"), [(1, 0, False), (8, 3, False), (6, 0, True)])
def test_a_difference_that_chance_explains_is_not_clear(modified: int, unmodified: int, is_clear: bool) -> None:
    assert Counts(modified, unmodified).is_clear is is_clear


@pytest.mark.parametrize(
    ("component", "entries", "duration", "summary"),
    [
        (pauses("w1"), [], "7m", "violation (node-left-unavailable)"),
        (pauses("w1"), [{"at": "9s", "label": "w1", "labels": {"a": "b"}}], "7m", "violation (node-left-unavailable)"),
        (pauses("w1"), [], "5m", "not judged (node-withheld)"),
        (pauses("w1"), [{"at": "9s", "crash": "w1", "for": "3m"}], "7m", "not judged (node-withheld)"),
        (pauses("w1"), [{"at": "9s", "pause": "w1"}], "7m", "recovered"),
        (pauses("w1", 300), [], "7m", "recovered"),
        (
            type("Declared", (pauses("w1"),), {"waives": ["node-left-unavailable"]}),
            [],
            "7m",
            "cannot be satisfied (declared-by-component)",
        ),
    ],
)
@pytest.mark.parametrize("checks", ["invariants", "standard"])
def test_an_orchestrator_must_activate_a_ready_node_within_six_minutes(
    component: type, entries: list[dict[str, Any]], duration: str, summary: str, checks: str
) -> None:
    result = swarmsim.run(scenario([component], *entries, duration=duration, checks=checks))
    result.counts_similar_runs = False

    assert result.judgement.summary == summary
    assert result.passed is not summary.startswith("violation")


@pytest.mark.parametrize(("minutes", "summary"), [(3, "recovered"), (16, "violation (late-recovery)")])
def test_an_orchestrator_may_move_tasks_for_15_minutes_after_a_disturbance(minutes: int, summary: str) -> None:
    class MovesOnce(Idle):
        def begin(self, out: Any) -> Any:
            yield out.sleep(minutes * 60 * SECOND)
            yield from self.move(next(iter(self.store.tasks.values())), out)

    result = swarmsim.run(scenario([MovesOnce], duration="20m"))
    result.counts_similar_runs = False

    assert result.judgement.summary == summary


def test_a_placement_that_is_offered_no_node_has_made_no_decision() -> None:
    web = {"image": "web:1", "deploy": {"replicas": 3, "placement": {"max_replicas_per_node": 1}}}
    result = swarmsim.run(scenario([BinPack], services={"web": web}))
    problem = result.judgement.findings[0].problem

    assert problem.signature == "task-not-running/PENDING"
    assert not list(_decisions_in_chain(BinPack, problem, result))


@pytest.mark.parametrize(("minutes", "summary"), [(5, "recovered"), (10, "violation (late-recovery)")])
def test_a_later_move_does_not_hide_an_outage_of_more_than_six_minutes(minutes: int, summary: str) -> None:
    class DrainsThenMoves(Idle):
        def begin(self, out: Any) -> Any:
            for wait, availability in ((20, Availability.DRAIN), (minutes * 60, Availability.ACTIVE)):
                yield out.sleep(wait * SECOND)
                node = self.store.nodes["m1"]
                changed = node.evolve(spec=node.spec.evolve(availability=availability))
                yield out.update(lambda tx, changed=changed: tx.update(changed))
            yield out.sleep(60 * SECOND)
            yield from self.move(list(self.store.tasks.values())[-1], out)

    result = swarmsim.run(scenario([DrainsThenMoves], cluster={"managers": 1}, duration="20m"))
    result.counts_similar_runs = False

    assert result.judgement.summary == summary
