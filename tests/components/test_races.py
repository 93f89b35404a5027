"""Rare races in SwarmKit, which a correct component meets through its timing, violate no invariant."""

from typing import Any

import pytest

import swarmsim
from swarmsim.components import Orchestrator, RestartSupervisor, TaskState, Updater

pytestmark = pytest.mark.slow
SECOND = 1_000_000
SLOW_CLUSTER = {"managers": 3, "workers": 3, "network": {"latency": "100ms"}}
BYSTANDERS = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 4}}, "db": {"image": "postgres:16"}}


def violations(component: type, seed: int, **keys: Any) -> list[str]:
    result = swarmsim.run(swarmsim.Scenario(checks="invariants", components=[component], **keys), seed)
    return [problem.kind for problem in result.violations]


def test_an_updater_does_not_know_the_last_task_of_a_canceled_rollback() -> None:
    class NodeByNode(Updater):
        def order(self, slots: Any) -> Any:
            slots.sort(key=lambda slot: (slot[0].node_id, slot[0].slot))
            self.last = {slot[0].node_id: slot for slot in slots}
            return slots

        def delay_after(self, slot: Any) -> int:
            return 75 * SECOND if slot is self.last[slot[0].node_id] else self.config.delay

    update = {"parallelism": 3, "failure_action": "rollback", "order": "start-first"}
    deploy = {"replicas": 8, "update_config": update, "rollback_config": {"parallelism": 2, "delay": "4s"}}
    broken = {"image": "extra:3", "x-sim": {"fail": "pull"}, "deploy": {"restart_policy": {"max_attempts": 2}}}
    timeline = [
        {"at": "18s", "update": "extra1", "image": "extra:2"},
        {"at": "67526ms", "update": "extra1", **broken},
        {"at": "156937ms", "update": "extra1", "image": "extra:4"},
    ]
    services = {**BYSTANDERS, "extra1": {"image": "extra1:1", "deploy": deploy}}

    assert violations(NodeByNode, 224, cluster=SLOW_CLUSTER, services=services, timeline=timeline) == []


def test_a_global_slot_can_be_refilled_before_the_updater_reaches_it() -> None:
    class ById(Updater):
        def order(self, slots: Any) -> Any:
            return sorted(slots, key=lambda slot: slot[0].id)

    agent = {"image": "extra2:1", "deploy": {"mode": "global", "restart_policy": {"max_attempts": 1}}, "ports": ["80"]}
    timeline = [
        {"at": "61s", "kill": "extra2"},
        {"at": "75s", "kill": "extra2"},
        {"at": "76s", "update": "extra2", "image": "extra:70"},
        {"at": "78s", "partition": "m2", "for": "4.3s"},
    ]
    cluster = {"managers": 2, "workers": 3}

    assert violations(ById, 633, cluster=cluster, services={"extra2": agent}, timeline=timeline) == []


def test_late_stops_by_swarmkit_do_not_count_against_an_orchestrator() -> None:
    class Idle(Orchestrator):
        def handle(self, changes: Any, out: Any) -> None:
            return None

    services = {f"agent{n}": {"image": "agent:1", "deploy": {"mode": "global"}} for n in range(2)}
    timeline = [{"at": "30s", "partition": "leader", "direction": "in", "for": "9386ms"}]
    keys = {"cluster": SLOW_CLUSTER, "services": {**BYSTANDERS, **services}, "timeline": timeline}

    assert [seed for seed in (5, 33, 35) if violations(Idle, seed, **keys)] == []


class LongerOnANewLeader(RestartSupervisor):
    """A new leader asks for the delay of the waiting task, and not of the one that ended."""

    def delay_of(self, task: Any) -> int:
        return 100 * SECOND if task.state > TaskState.RUNNING else 350 * SECOND


@pytest.mark.parametrize(
    "entries",
    [
        pytest.param([{"at": "122s", "scale": "web", "replicas": 1}], id="its container is starting at a command"),
        pytest.param([{"at": "30s", "crash": "leader", "for": "5s"}], id="a new leader extends it"),
    ],
)
def test_a_long_restart_delay_is_not_taken_for_a_stuck_task(entries: list[dict[str, Any]]) -> None:
    web = {"image": "web:1", "x-sim": {"start": "5s"}, "deploy": {"placement": {"constraints": ["node.role==worker"]}}}
    keys = {"cluster": {"managers": 3, "workers": 1}, "timeline": [{"at": "20s", "kill": "web"}, *entries]}

    assert violations(LongerOnANewLeader, 1, services={"web": web}, **keys) == []
