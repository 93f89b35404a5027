"""`freeze` and `slow`: a process pauses or slows down while everything else continues (docs/reference/faults.md)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import NodeState
from swarmsim.trace.events import (
    BecameLeader,
    ContainerExited,
    HeartbeatExpired,
    HostCrashed,
    NodeChanged,
    StepAnswered,
    StepSent,
)

WEB = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 4}}}


def run(*timeline: dict[str, Any], managers: int = 1, workers: int = 2, **keys: Any) -> swarmsim.Result:
    cluster = {"managers": managers, "workers": workers}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=WEB, timeline=list(timeline), **keys))


def answered_after(result: swarmsim.Result, verb: str) -> int:
    """Return how long a step waited for its answer."""
    sent, answered = (
        next(recorded.at for recorded in result.trace.of(kind) if recorded.event.verb == verb)
        for kind in (StepSent, StepAnswered)
    )
    return answered - sent


def test_a_frozen_worker_is_marked_down_while_its_containers_keep_running() -> None:
    result = run({"at": "10s", "freeze": "w1", "for": "30s"})

    exits = [recorded.at for recorded in result.trace.of(ContainerExited) if recorded.event.node == "w1"]
    (down,) = result.trace.of(HeartbeatExpired)
    assert result.passed
    assert down.event.node == "w1"
    assert exits  # their replacements run elsewhere by then
    assert min(exits) > 40_000_000


def test_a_short_freeze_goes_unnoticed() -> None:
    result = run({"at": "10s", "freeze": "w1", "for": "5s"})

    states = [recorded.event.state for recorded in result.trace.of(NodeChanged) if recorded.at > 10_000_000]
    assert result.passed
    assert set(states) <= {NodeState.READY}
    assert not list(result.trace.of(HeartbeatExpired))


def test_a_frozen_leader_is_replaced_and_steps_down_when_it_resumes() -> None:
    result = run({"at": "10s", "freeze": "leader", "for": "40s"}, managers=3)

    elected = [recorded.event.node for recorded in result.trace.of(BecameLeader) if recorded.at > 10_000_000]
    assert result.passed
    assert len(elected) == 1
    assert elected[0] != "m1"
    assert result.cluster.leader() == elected[0]


def test_a_process_resumes_when_the_last_overlapping_freeze_ends() -> None:
    first, second = {"at": "10s", "freeze": "w1", "for": "15s"}, {"at": "12s", "freeze": "w1", "for": "28s"}

    result = run(first, second)

    back = [recorded.at for recorded in result.trace.of(NodeChanged) if recorded.event.state is NodeState.READY]
    assert result.passed
    assert max(back) > 40_000_000


def test_a_frozen_process_can_be_killed_and_restarts_unfrozen() -> None:
    freeze = {"at": "10s", "freeze": "w1", "for": "60s"}

    result = run(freeze, {"at": "12s", "crash": "w1", "how": "process", "for": "3s"})

    assert result.passed
    assert len(list(result.trace.of(HostCrashed))) == 1
    assert not list(result.trace.of(HeartbeatExpired))


def test_a_crashed_node_cannot_be_frozen() -> None:
    result = run({"at": "10s", "crash": "w1", "for": "10s"}, {"at": "12s", "freeze": "w1"})

    assert result.state == "UNKNOWN"
    assert "w1 is off at 12s" in str([verdict.seen for verdict in result.verdicts])


@pytest.mark.parametrize(("by", "low", "high"), [("1ms", 0, 100_000), ("300ms", 600_000, 5_000_000)])
def test_a_slow_manager_answers_later(by: str, low: int, high: int) -> None:
    result = run(
        {"at": "10s", "slow": "m1", "by": by, "for": "20s"}, {"at": "15s", "scale": "web", "replicas": 6}, managers=3
    )

    took = answered_after(result, "scale")
    assert result.passed
    assert low < took < high


def test_a_node_returns_to_normal_speed_when_slow_ends() -> None:
    result = run({"at": "10s", "slow": "nodes", "by": "200ms", "for": "5s"}, {"at": "20s", "drain": "w1"})

    took = answered_after(result, "drain")
    assert took < 50_000


def test_the_same_seed_gives_the_same_run() -> None:
    faults = {"at": "10s", "slow": "m1", "by": "1ms..90ms", "for": "9s"}, {"at": "12s", "freeze": "m2", "for": "20s"}

    assert run(*faults, managers=3).digest == run(*faults, managers=3).digest
