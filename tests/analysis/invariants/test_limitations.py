"""Each SwarmKit limitation has a scenario that shows it, and explains nothing beyond its own slot or node."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.analysis.invariants.limitations import LIMITATIONS, Limitation
from swarmsim.api.objects import TaskStatus
from swarmsim.api.specs import Replicated
from swarmsim.api.states import TaskState
from swarmsim.api.values import format_duration, parse_duration
from swarmsim.cli.app import main
from swarmsim.swarm.agent.agent import Agent
from swarmsim.swarm.manager.orchestrator import update as updater
from swarmsim.swarm.manager.orchestrator.global_service import GlobalOrchestrator
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from tests.support import nightly

ROOT = Path(__file__).parents[3]
each_limitation = pytest.mark.parametrize("limitation", LIMITATIONS, ids=lambda limitation: limitation.name)


def names(result: swarmsim.Result) -> set[str]:
    return {finding.name for finding in result.judgement.findings}


@each_limitation
def test_a_limitation_is_named_and_fails_only_with_strict(limitation: Limitation) -> None:
    result = swarmsim.run(ROOT / limitation.scenario)
    result.strict = True

    assert result.outcome is Outcome.LIMITATION
    assert limitation.name in names(result)
    assert [verdict.name for verdict in result.verdicts if not verdict.passed] == ["strict"]


@pytest.mark.slow
@pytest.mark.parametrize("limitation", nightly.sample(8, LIMITATIONS), ids=lambda limitation: limitation.name)
def test_an_unrelated_bug_in_the_same_run_is_still_reported(
    limitation: Limitation, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The orchestrator ignores one service, which only the final state of the run reveals."""
    reconcile = ReplicatedOrchestrator._reconcile

    def forgetful(self: ReplicatedOrchestrator, service: Any, *more: Any) -> Iterator[Any]:
        if service.name != "bystander":
            yield from reconcile(self, service, *more)

    monkeypatch.setattr(ReplicatedOrchestrator, "_reconcile", forgetful)
    scenario = swarmsim.load(ROOT / limitation.scenario)
    timeline = scenario.data["timeline"]
    if limitation.name != "allocation-not-retried":  # that one is a race with the first deployment
        timeline = [{**entry, "at": format_duration(parse_duration(entry["at"]) + 120_000_000)} for entry in timeline]
    timeline = [*timeline, {"at": "10s", "create": "bystander"}]
    scenario = scenario.but(
        services={"bystander": {"image": "bystander:1"}},
        timeline=timeline,
        duration={"gossip-split": "400s", "gossip-key-skipped": "26h"}.get(limitation.name),
    )

    runs = (swarmsim.run(scenario, seed) for seed in range(1, 21))
    result = next(result for result in runs if limitation.name in names(result))

    assert not result.passed
    assert ("wrong-replica-count", "bystander") in {
        (violation.kind, violation.service) for violation in result.violations
    }


def _forced(service: str) -> list[dict[str, Any]]:
    return [{"update": service, "force": True}]


def _rejoined(node: str) -> list[dict[str, Any]]:
    return [{"leave": node, "force": True}, {"demote": node}, {"remove_node": node, "force": True}, {"join": node}]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "commands"),
    [
        ("update-paused", [{"rollback": "web"}]),
        ("update-waits-forever", [{"rollback": "web"}]),
        ("start-first-retries-forever", [{"rollback": "web"}]),
        ("update-repeated", _forced("web")),
        ("ports-not-updated", _forced("web")),
        ("pending-task-not-retried", [{"scale": "web", "replicas": 1}, *_forced("web")]),
        ("job-waits-for-node", _forced("batch")),
        ("global-task-waits-for-node", _forced("agent")),
        ("paused-node-keeps-two-tasks", [{"activate": "m3"}, *_forced("agent")]),
        ("attempts-used-up", _forced("agent")),
        ("scale-up-counts-removed-tasks", _forced("web")),
        ("scale-down-keeps-removed-task", _forced("web")),
        ("scale-down-misses-new-task", _forced("web")),
        ("task-status-overwritten", _forced("web")),
        ("task-status-overwritten", [{"stop_engine": "leader", "for": "30s"}]),
        ("job-runs-twice", [{"stop_engine": "leader", "for": "5s"}, *_forced("batch")]),
        ("update-misses-failure", [{"rollback": "web"}]),
        ("manager-locked", [{"unlock_swarm": "m3"}]),
        ("node-start-not-retried", [{"stop_engine": "w1", "for": "5s"}]),
        ("no-quorum", [{"init_swarm": "m1", "force_new_cluster": True}]),
        ("known-managers-gone", _rejoined("w2")),
        ("demoted-before-joining", _rejoined("w1")),
        ("demoted-manager-rejoins", _rejoined("m2")),
        ("new-root-missed", _rejoined("m2")),
        ("gossip-split", [{"stop_engine": "m2", "for": "5s"}, {"stop_engine": "m3", "for": "5s"}]),
    ],
)
def test_the_advice_of_a_limitation_makes_the_swarm_recover(name: str, commands: list[dict[str, Any]]) -> None:
    scenario = swarmsim.load(ROOT / f"scenarios/limitations/{name}.yaml")
    fix = [{"at": f"{250 + 40 * i}s", **command} for i, command in enumerate(commands)]

    result = swarmsim.run(scenario.but(timeline=[*scenario.data["timeline"], *fix], duration="600s"))

    assert result.judgement.summary == "recovered"


@pytest.mark.slow
def test_an_overwritten_status_excuses_only_its_own_task(monkeypatch: pytest.MonkeyPatch) -> None:
    queue = Agent._queue_report

    def silent_on_m1(self: Agent, task_id: str, status: TaskStatus, out: Any) -> None:
        if self.host != "m1" or status.state is not TaskState.RUNNING:
            queue(self, task_id, status, out)

    monkeypatch.setattr(Agent, "_queue_report", silent_on_m1)

    result = swarmsim.run(ROOT / "scenarios/limitations/task-status-overwritten.yaml")

    assert "task-status-overwritten" in names(result)
    assert {violation.node for violation in result.violations} == {"m1"}


def test_one_slot_that_has_used_its_attempts_does_not_excuse_another(monkeypatch: pytest.MonkeyPatch) -> None:
    handle = GlobalOrchestrator.handle

    def ignores_the_newcomer(self: GlobalOrchestrator, changes: Any, out: Any) -> Any:
        return handle(self, tuple(change for change in changes if change.new.id != "w9"), out)

    monkeypatch.setattr(GlobalOrchestrator, "handle", ignores_the_newcomer)
    scenario = swarmsim.load(ROOT / "scenarios/limitations/attempts-used-up.yaml")

    result = swarmsim.run(scenario.but(timeline=[*scenario.data["timeline"], {"at": "90s", "join": "w9"}]))

    outcomes = {(finding.problem.slot, finding.outcome) for finding in result.judgement.findings}
    assert outcomes == {("w1", Outcome.LIMITATION), ("w9", Outcome.VIOLATION)}


@pytest.mark.parametrize(
    ("condition", "counts"),
    [("none", [2]), ("none", [4, 2]), ("any", [4, 2])],
    ids=["no earlier removal", "more missing than were being removed", "a task that may be restarted"],
)
def test_a_scale_down_that_removes_too_much_is_a_violation(
    monkeypatch: pytest.MonkeyPatch, condition: str, counts: list[int]
) -> None:
    """Bug: a scale-down to two replicas removes them all."""
    reconcile = ReplicatedOrchestrator._reconcile

    def removes_all(self: ReplicatedOrchestrator, service: Any, *more: Any) -> Any:
        if service.spec.mode.replicas == 2:
            service = service.evolve(spec=service.spec.evolve(mode=Replicated(0)))
        return reconcile(self, service, *more)

    monkeypatch.setattr(ReplicatedOrchestrator, "_reconcile", removes_all)
    deploy = {"replicas": 5, "restart_policy": {"condition": condition}}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "web:1", "deploy": deploy, "x-sim": {"stop": "8s"}}},
        timeline=[{"at": f"{10 + i}s", "scale": "web", "replicas": count} for i, count in enumerate(counts)],
        duration="150s",
    )

    assert {problem.signature for problem in swarmsim.run(scenario).violations} == {"wrong-replica-count/too-few"}


def test_a_node_that_is_cut_off_does_not_excuse_another_node() -> None:
    scenario = swarmsim.load(ROOT / "scenarios/limitations/known-managers-gone.yaml")
    lasts = [{"node": "w1", "state": "ready", "from": "190s", "until": "200s"}]
    result = swarmsim.run(scenario.but(cluster={"probes": "exact", "workers": 3}, expect=lasts))

    result.trace.listeners.clear()  # so that only the state at the end is judged
    result.cluster.hosts["w3"].halt("agent", 0)
    result.cluster.run(result.ended_at + 30_000_000)

    outcomes = {(finding.problem.node, finding.outcome) for finding in result.judgement.findings}
    assert outcomes == {("w2", Outcome.LIMITATION), ("w3", Outcome.VIOLATION)}


def test_two_tasks_on_a_paused_node_are_a_violation_if_no_restart_created_one(monkeypatch: pytest.MonkeyPatch) -> None:
    """The updater forgets to stop the old task."""
    monkeypatch.setattr(updater, "shut_down", lambda tx, tasks: None)
    scenario = swarmsim.load(ROOT / "scenarios/limitations/paused-node-keeps-two-tasks.yaml")
    update, _, pause = scenario.data["timeline"]

    result = swarmsim.run(scenario.but(timeline=[update, pause], checks=None, duration="300s"))

    findings = [finding for finding in result.judgement.findings if finding.problem.slot == "m3"]
    assert ("too-many-tasks", Outcome.VIOLATION) in {(finding.problem.kind, finding.outcome) for finding in findings}


@pytest.mark.parametrize(("role", "is_explained"), [("follower", True), ("leader", False)])
def test_a_manager_that_missed_a_new_root_needs_the_old_signature_on_the_leader(role: str, is_explained: bool) -> None:
    timeline = [{"at": "42s", "rotate_ca": "default"}, {"at": "47s", "crash": "m1", "for": "34s"}]
    cluster = {"managers": 3, "workers": 4, "network": {"latency": "100ms"}}
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, checks="invariants"))
    leader = result.cluster.leader()
    (follower,) = {"m2", "m3"} - {leader}

    signed = result.cluster.nodes[leader if role == "leader" else follower]
    signed.identity = signed.identity._replace(vouched_by=result.cluster.nodes["m1"].identity.root)

    assert ("new-root-missed" in names(result)) is is_explained


def test_every_scenario_in_the_folder_belongs_to_a_limitation() -> None:
    files = {path.stem for path in (ROOT / "scenarios/limitations").iterdir()}

    assert files == {limitation.name for limitation in LIMITATIONS}


def test_list_shows_each_limitation_and_its_advice(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["list", "limitations"]) == 0
    assert [line.split()[0] for line in capsys.readouterr().out.splitlines()] == [
        limitation.name for limitation in LIMITATIONS
    ]

    assert main(["list", "limitations", "no-quorum"]) == 0
    shown = capsys.readouterr().out
    assert "--force-new-cluster" in shown
    assert "Observed on Docker Engine 28.2.2 and 20.10.24." in shown

    assert main(["list", "limitations", "volume-never-published"]) == 0
    assert "Not yet observed on a real swarm." in capsys.readouterr().out

    assert main(["list", "limitations", "no-quorom"]) == 2
    assert "did you mean `no-quorum`?" in capsys.readouterr().err


def test_the_reference_describes_every_limitation() -> None:
    page = (ROOT / "docs/reference/limitations.md").read_text(encoding="utf-8")

    for item, section in zip(LIMITATIONS, page.split("\n## `")[1:], strict=True):
        texts = item.name, item.summary[1:], item.condition, item.advice, item.observed, item.evidence, item.scenario
        assert all(text and text in section for text in texts), item.name
