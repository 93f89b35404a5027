"""A demoted manager rejoins the Raft group and then becomes a worker, which costs the swarm its quorum."""

from collections.abc import Iterator
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.analysis.invariants import snapshot
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.trace.events import ManagerStopped

SCENARIO = swarmsim.Scenario(
    cluster={"managers": 3, "workers": 0, "network": {"latency": "100ms"}},
    networks={"net": {}},
    services={
        "agent": {"image": "agent:1", "networks": ["net"], "deploy": {"mode": "global"}},
        "probe": {"image": "probe:1"},
    },
    timeline=[
        {"at": "18722ms", "demote": "m3"},
        {"at": "19319ms", "partition": "m3", "for": "150s"},
        {"at": "120s", "demote": "m1"},
        {"at": "560s", "create": "probe"},
    ],
    seed=60007,
    checks="invariants",
)


@pytest.fixture(scope="module")
def result() -> swarmsim.Result:
    return swarmsim.run(SCENARIO)


def test_a_task_that_the_last_leader_could_not_commit_is_explained(result: swarmsim.Result) -> None:
    names = {finding.problem.kind: finding.name for finding in result.judgement.findings}

    assert result.outcome is Outcome.LIMITATION
    assert names == {
        "no-leader": "no-quorum",
        "task-not-running": "demoted-manager-rejoins",
        "member-not-manager": "demoted-manager-rejoins",
    }


def test_a_node_that_becomes_ready_no_longer_reports_its_earlier_error(result: swarmsim.Result) -> None:
    assert any(r.event.node == "m3" and r.event.with_node for r in result.trace.of(ManagerStopped))
    assert result.cluster.nodes["m3"].error is None


def test_a_node_that_becomes_a_worker_without_joining_again_is_ready() -> None:
    result = swarmsim.run(SCENARIO, 6)

    assert result.outcome is Outcome.RECOVERED
    assert any(r.event.node == "m3" and r.event.with_node for r in result.trace.of(ManagerStopped))
    assert result.cluster.nodes["m3"].error is None


@pytest.mark.slow
def test_work_that_the_leader_left_undone_before_the_rejoin_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    def forgetful(self: ReplicatedOrchestrator, *more: Any) -> Iterator[Any]:
        yield from ()

    monkeypatch.setattr(ReplicatedOrchestrator, "_reconcile", forgetful)
    monkeypatch.setattr(snapshot, "RECOVERY_TIME", 70_000_000)  # only the period that the rejoin ends is that long
    timeline = [*SCENARIO.data["timeline"], {"at": "130s", "create": "web"}]

    result = swarmsim.run(SCENARIO.but(services={"web": {"image": "web:1"}}, timeline=timeline))

    assert result.cluster.leader() is None
    assert "demoted-manager-rejoins" in {finding.name for finding in result.judgement.findings}
    assert ("wrong-replica-count", "web") in {(violation.kind, violation.service) for violation in result.violations}
