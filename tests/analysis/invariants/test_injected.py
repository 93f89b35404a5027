"""Each bug of `injected.yaml` violates an invariant in a scenario that passes without it."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
import yaml

import swarmsim
from swarmsim.swarm.agent import controller, mounts
from swarmsim.swarm.agent.agent import Agent
from swarmsim.swarm.agent.worker import TaskWorker
from swarmsim.swarm.manager.allocator import ports
from swarmsim.swarm.manager.allocator.allocator import Allocator
from swarmsim.swarm.manager.dispatcher import Dispatcher, writes
from swarmsim.swarm.manager.dispatcher.assignments import AssignmentSet
from swarmsim.swarm.manager.orchestrator.global_service import GlobalOrchestrator
from swarmsim.swarm.manager.orchestrator.job import JobsOrchestrator
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.task_reaper import TaskReaper
from swarmsim.swarm.manager.orchestrator.update import Updater, UpdateSupervisor
from swarmsim.swarm.manager.scheduler import Scheduler, generic_resources, shared_tree
from swarmsim.swarm.manager.scheduler.spread import Spread
from swarmsim.tools.explore.search import run_with_invariants
from tests.analysis.invariants.test_signatures import OBJECT_NAME
from tests.support.slips import Slip
from tests.tools.explore.upstream_bugs import RESERVE, UPSTREAM

CASES = yaml.safe_load(Path(__file__).with_name("injected.yaml").read_text(encoding="utf-8"))
_ONLY_TASK_SPEC = Slip(UpdateSupervisor, "update", ".spec != service.spec", ".spec.task != service.spec.task")
#: Bugs of the kinds that random mutants showed to be hard to find.
SUBTLE = {
    "preferences-ignored": Slip(shared_tree, "spread_levels", "tuple(preferences)", "()"),
    "zones-forget-their-tasks": Slip(Spread, "_children_of", "self._tree.tasks_below(child)", "0"),
    "batch-stays-on-one-node": Slip(Spread, "_place_on_leaf", "nodes[current + 1].rank < node.rank", "False"),
    "generic-resource-not-held": Slip(Scheduler, "_assign", "if requested:", "if False:"),
    "generic-resource-shared": Slip(generic_resources, "consume", "name not in resource.names", "True"),
    "new-leader-forgets-pending-tasks": Slip(Scheduler, "_load", "self.unassigned[task.id] = task", "pass"),
    "scheduler-keeps-a-removed-node": Slip(Scheduler, "_follow_node", "self.nodes.remove(change.new.id)", "pass"),
    "removed-node-is-counted": Slip(shared_tree.SharedTree, "refresh", "if place in self.candidates", "if False"),
    "removed-node-gets-a-task": Slip(GlobalOrchestrator, "_node_changed", "self.nodes.pop(node.id, None)", "pass"),
    "global-task-ignores-a-drain": Slip(GlobalOrchestrator, "_reconcile_node", "self._tasks_on(node)", "[]"),
    "allocator-forgets-new-tasks": Slip(Allocator, "_finish_commit", ".update(self._pending_tasks)", ""),
    "slower-settings-ignored": _ONLY_TASK_SPEC,
    "faster-settings-ignored": _ONLY_TASK_SPEC,
    "parallelism-is-always-one": Slip(Updater, "_start_workers", "self.config.parallelism or", "1 or"),
    "monitor-is-not-extended": Slip(Updater, "_keep_monitoring", "self.config.delay >= self.monitor", "False"),
    "monitor-lasts-twice": Slip(Updater, "_keep_monitoring", "self.monitor, out", "2 * self.monitor, out"),
    "end-of-old-task-missed": Slip(RestartSupervisor, "follow", "obj.id in self._awaited_tasks", "False"),
    "restart-waits-for-a-dead-node": Slip(RestartSupervisor, "restart", "if node_down or", "if"),
    "history-ignores-attempts": Slip(TaskReaper, "_history_limit_for", "policy.max_attempts + 1", "1"),
    "config-is-sent-only-once": Slip(AssignmentSet, "_remove_user", "self._users.pop(key, None)", "users[user] = None"),
    "secrets-need-a-new-session": Slip(Agent, "_on_assignments", "self.secrets |=", "_ ="),
    "health-check-not-awaited": Slip(controller, "_advance", "outcome != STARTED_BEFORE", "False"),
    "failure-counts-as-success": Slip(controller, "_await_clean_exit", "code != 0", "False"),
    "shutdown-leaves-the-container": Slip(controller, "stop_container", "yield out.execute(Stop(task))", "None"),
    "agent-starts-ready-tasks": Slip(
        TaskWorker,
        "assign",
        "out.cause = cause or out.cause",
        "task = task.evolve(desired_state=max(task.desired_state, TaskState.RUNNING))",
    ),
    "assignments-come-late": Slip(Dispatcher, "_schedule_assignments", "ASSIGNMENT_INTERVAL", "20_000_000"),
    "agent-stops-late": Slip(TaskWorker, "_on_task_changed", "else RETRY_DELAY", "else 30 * RETRY_DELAY"),
    "exit-is-reported-late": Slip(Agent, "_queue_report", '"report", 0', '"report", (status.exit_code or 0) * 200_000'),
    "volume-release-is-lost": Slip(writes, "unpublished_change", "volume is not None", "False"),
    "reports-end-the-session": Slip(Dispatcher, "_update_volumes", "request.session_id", '""'),
    "new-heartbeat-period-ignored": Slip(
        Dispatcher, "_cluster_changed", "heartbeat_period > 0", "heartbeat_period < 0"
    ),
    "scale-down-skips-the-update": Slip(ReplicatedOrchestrator, "_reconcile", "order[: mode.replicas]", "[]"),
    "valid-mount-is-rejected": Slip(mounts, "_mount_error", '== "tmpfs"', '!= "tmpfs"'),
    "last-generic-resource-is-unused": Slip(generic_resources, "has_enough", "count <=", "count <"),
    "batch-ignores-taken-volume": Slip(Spread, "_passes", "self._recheck(node)", "pass"),
    "refusal-gives-no-reason": Slip(Spread, "explain", "not self.choices", "True"),
    "job-keeps-its-earlier-run": Slip(
        JobsOrchestrator, "_reconcile_global", "task.desired_state < TaskState.REMOVE", "False"
    ),
    "orphaning-writes-nothing": Slip(writes, "orphaned_change", "task is None", "True"),
}
BUGS = (
    UPSTREAM
    | RESERVE
    | {name: (slip,) for name, slip in SUBTLE.items()}
    | {
        "failure-goes-unnoticed": (
            Slip(ReplicatedOrchestrator, "_note_task", "self._check_task(task, change.cause)", ""),
        ),
        "drain-goes-unnoticed": (Slip(ReplicatedOrchestrator, "_note_node", "not is_invalid_node(node)", "True"),),
        "ended-task-keeps-its-address": (
            Slip(Allocator, "_forget_task", 'self.networks.release(("task", task.id))', "0"),
        ),
        "new-leader-forgets-addresses": (
            Slip(Allocator, "_restore", '("task", task.id), task.networks', '("", ""), ()'),
        ),
        "new-network-moves-a-port": (Slip(ports, "reconcile_ports", "allocated.match(port) or port", "port"),),
        "scaling-refills-a-slot": (Slip(RestartSupervisor, "updatable", "self.refusal(newest, service)", "False"),),
        "restart-window-ignored": (Slip(RestartSupervisor, "refusal", "policy.window or 0", "0"),),
    }
)


def _violated(case: dict[str, Any], components: Sequence[type] = ()) -> set[str]:
    timeline = case.get("timeline", [])
    names = [name for name in ("web", "db") if name in case] + ["probe"]
    lasts_a_day = any(entry.get("for") == "25h" for entry in timeline)
    scenario = swarmsim.Scenario(
        cluster=case.get("cluster", {"managers": 1, "workers": 2}),
        **{key: case.get(key, {}) for key in ("networks", "secrets", "configs", "volumes")},
        services={name: {"image": f"{name}:1", **case.get(name, {})} for name in names},
        timeline=[*timeline, {"at": "26h" if lasts_a_day else "240s", "create": "probe"}],
    )
    violations = run_with_invariants(scenario.using(components), 1).judgement.violations
    assert not [problem.signature for problem in violations if OBJECT_NAME.search(problem.variant)]
    return {problem.kind for problem in violations}


def test_every_bug_has_a_scenario() -> None:
    assert sorted(CASES) == sorted(BUGS)


@pytest.mark.parametrize("name", CASES)
def test_a_bug_violates_an_invariant_that_holds_without_it(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    assert not _violated(CASES[name])

    for slip in BUGS[name]:
        slip.plant(monkeypatch)

    assert CASES[name]["kind"] in _violated(CASES[name])
