"""What the checks allow for SwarmKit's races and retries does not excuse a real fault. See also `false_alarms`."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.checks.convergence.bound import ConvergenceBound
from swarmsim.swarm.manager.orchestrator import job
from swarmsim.swarm.manager.orchestrator.task_reaper import TaskReaper
from swarmsim.swarm.manager.scheduler import node_info
from swarmsim.trace.events import VoteRefused


def load(name: str) -> swarmsim.Scenario:
    return swarmsim.load(Path(__file__).with_name("false_alarms") / f"{name}.yaml")


def test_history_limit_0_keeps_no_task_that_was_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(TaskReaper, "_excess_tasks", lambda self, slot: [])
    scenario = load("last-task-outlives-history-limit-0").but(
        services={"web": {"image": "web:1"}}, timeline=[{"at": "10s", "kill": "web.1"}]
    )

    assert [problem.kind for problem in swarmsim.run(scenario).violations] == ["history-too-long"]


def test_job_without_an_overwritten_completion_must_keep_its_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(job, "count_new_tasks", lambda mode, done, running: mode.total_completions - done - running)

    result = swarmsim.run(load("eviction-overwrites-a-completion"))

    assert result.violations[0].kind == "job-too-concurrent"


def test_lost_elections_extend_the_bound_only_once() -> None:
    trace = swarmsim.run(load("only-one-server-can-be-elected")).trace
    bound = ConvergenceBound()
    for recorded in trace.of(*bound.handlers):
        bound.handlers[type(recorded.event)](recorded)
    total = bound.total

    last = [r for r in trace.of(VoteRefused) if r.event.rule == "older log"][-1]
    for term in range(100, 200):
        bound.handlers[VoteRefused](last._replace(event=last.event._replace(term=term)))

    assert dict(bound.parts())["lost elections"] > 0
    assert bound.total == total


def test_tasks_with_the_same_ports_may_not_share_a_node(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(node_info, "host_ports", lambda task: ())
    web = {"image": "web:1", "ports": [{"target": 80, "published": 80, "mode": "host"}], "deploy": {"replicas": 3}}

    result = swarmsim.run(load("one-version-gets-two-sets-of-ports").but(services={"web": web}, timeline=[]))

    assert result.violations[0].kind == "placed-on-full-node"
