"""Bugs that SwarmKit once had, injected into the model. Each comment names the commit of moby/swarmkit that fixed it.

They were chosen from its history without regard to the invariants, to measure what `explore` finds.
"""

from swarmsim.swarm.manager.allocator import ports
from swarmsim.swarm.manager.allocator.allocator import Allocator
from swarmsim.swarm.manager.allocator.network import NetworkAllocator
from swarmsim.swarm.manager.dispatcher import writes
from swarmsim.swarm.manager.dispatcher.assignments import AssignmentSet
from swarmsim.swarm.manager.orchestrator import constraint_enforcer, slot, task, task_init, task_reaper, update
from swarmsim.swarm.manager.orchestrator.constraint_enforcer import ConstraintEnforcer
from swarmsim.swarm.manager.orchestrator.enforcer import Enforcer
from swarmsim.swarm.manager.orchestrator.global_service import GlobalOrchestrator
from swarmsim.swarm.manager.orchestrator.job import JobsOrchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.update import Updater
from swarmsim.swarm.manager.scheduler import Scheduler, node_info
from swarmsim.swarm.manager.scheduler.node_info import NodeInfo
from tests.support.slips import Slip

UPSTREAM: dict[str, tuple[Slip, ...]] = {
    # 9a9ab364b: a scale-down ignores which tasks run, so it may stop one that does and keep one that does not.
    "scale-down-ignores-task-state": (Slip(slot, "survivors_first", "not _is_running(slot), ", "0, "),),
    # dc1167216: when a global service changes, nodes that are down get a task too.
    "global-task-on-a-down-node": (
        Slip(
            GlobalOrchestrator,
            "_remember_node",
            "is_invalid_node(node)",
            "node.spec.availability is Availability.DRAIN",
        ),
    ),
    # 56463e4f7: the global tasks of a removed node are only shut down, and nothing ever deletes them.
    "global-tasks-outlive-their-node": (
        Slip(
            GlobalOrchestrator,
            "_node_changed",
            "delete_task(t.id, change.cause)",
            "set_desired_state(t.id, TaskState.SHUTDOWN, change.cause)",
        ),
    ),
    # 75e563b4b: the removal of a job goes unnoticed, so its tasks stay.
    "tasks-outlive-their-job": (
        Slip(
            JobsOrchestrator, "_is_relevant", "return is_job(obj)", "return is_job(obj) and change.kind is not REMOVE"
        ),
    ),
    # d2e81526c: restarts under an earlier spec use up the attempts of the new one.
    "attempts-survive-an-update": (
        Slip(RestartSupervisor, "refusal", "task.spec_version != history.spec_version", "False"),
        Slip(RestartSupervisor, "record", "replacement.spec_version != history.spec_version", "False"),
    ),
    # b39ccd754: the enforcer applies the constraints that a task was created with, which the service may have dropped.
    "enforcer-uses-old-constraints": (
        Slip(ConstraintEnforcer, "_meets_constraints", "if service is not None", "if False"),
    ),
    # 69fcc19cb: the enforcer sets the desired state, so the orchestrator assumes that the task was already replaced.
    "evicted-task-is-not-replaced": (
        Slip(
            Enforcer,
            "_reject",
            "status=task.status.evolve(**rejected, timestamp=tx.now)",
            "desired_state=TaskState.SHUTDOWN",
        ),
    ),
    # a7a78fbe7: a new leader starts to count restart attempts from zero.
    "new-leader-forgets-attempts": (Slip(task_init, "_rebuild_history", "newest_tasks[1:]", "()"),),
    # 6728c5205: a start-first update stops the old task even if the new one has failed.
    "start-first-stops-after-a-failure": (
        Slip(Updater, "_finish_slot", " and reached.value is TaskState.RUNNING", ""),
    ),
    # 0538dde60: a rollback restores the spec but not its version, so the tasks of the failed update look current.
    "rollback-keeps-the-version": (Slip(update, "_start_rollback", "spec_version=service.previous_spec_version,", ""),),
    # 900f43d84: a rollback that has a delay waits for that of the update instead.
    "rollback-uses-the-update-delay": (
        Slip(
            Updater,
            "delay_after",
            "return self.config.delay",
            "return self.config.delay and (self.service.spec.update or DEFAULT_CONFIG).delay",
        ),
    ),
    # 69bd6537a: tasks that wait to be started do not count on their node, so a parallel update piles them up.
    "waiting-tasks-are-not-spread": (
        Slip(node_info, "is_active", "return task", "return TaskState.RUNNING <= task"),
        Slip(NodeInfo, "add_task", "task.desired_state <= TaskState.COMPLETE", "is_active(task)"),
    ),
    # 3dd8dacfb: a new leader's scheduler counts ended tasks as running, with all their reservations.
    "new-leader-counts-dead-tasks": (
        Slip(Scheduler, "_load", "task.status.state <= TaskState.RUNNING", "task.status.state"),
    ),
    # 5f8f5aca2, 8c72dcf44: pending tasks are not tried again when a task ends and frees its resources.
    "freed-resources-go-unnoticed": (
        Slip(Scheduler, "_task_ended", "return True", "return False"),
        Slip(Scheduler, "_forget", "return self.nodes.remove_task(task)", "self.nodes.remove_task(task)"),
    ),
    # e91352325: a failed allocation waits for the five-minute retry, even if an address is freed.
    "freed-address-goes-unnoticed": (Slip(Allocator, "_retry_is_due", "self._freed_by is not None or ", ""),),
    # 1f6ed9752: a new leader does not record the published ports that services have, and gives them out again.
    "new-leader-forgets-ports": (
        Slip(NetworkAllocator, "restore_service", "self.ports.restore(service)", "pass"),
        Slip(NetworkAllocator, "is_service_allocated", " and self.ports.holds(service)", ""),
    ),
    # 0d1abbfa5: after a day down, tasks that had ended long before become ORPHANED too.
    "ended-tasks-are-orphaned": (
        Slip(writes, "orphaned_change", "TaskState.ASSIGNED <= task.status.state <= TaskState.RUNNING", "True"),
    ),
    # 4965ffcb1: a global task is on its node before it is ASSIGNED, and that change of state alone is not sent.
    "assigned-global-task-is-not-sent": (
        Slip(
            AssignmentSet,
            "_add_or_update",
            "if task.status.state < ASSIGNED:\n        return False\n    previous = self._tasks.get(task.id)\n"
            "    self._tasks[task.id] = task\n    if previous is not None and task.status.state > ASSIGNED and",
            "previous = self._tasks.get(task.id)\n    self._tasks[task.id] = task\n"
            "    if task.status.state < ASSIGNED:\n        return False\n    if previous is not None and",
        ),
    ),
    # e5b310727: a task that is to be removed is never deleted if it ended as COMPLETE.
    "complete-tasks-are-not-reaped": (
        Slip(task_reaper, "_is_garbage", "state >= TaskState.COMPLETE", "state >= TaskState.SHUTDOWN"),
    ),
    # 2d575efaf: history beyond the limit is deleted as soon as it is asked to stop, while it still runs.
    "running-task-is-reaped": (
        Slip(task_reaper, "_is_finished", "return state >", "return task.desired_state > TaskState.RUNNING or state >"),
    ),
}

#: A second set, chosen with the first. It was searched for only after the search had been improved for the first.
RESERVE: dict[str, tuple[Slip, ...]] = {
    # ed41db681: a scale-down ignores how many tasks each node has.
    "scale-down-ignores-balance": (Slip(slot, "survivors_first", "entry[:2]", "0"),),
    # 4e661c892: the enforcer counts the reservations of completed job tasks, and evicts tasks that do have room.
    "enforcer-counts-completed-tasks": (
        Slip(constraint_enforcer, "_is_active", " and task.status.state < TaskState.COMPLETE", ""),
    ),
    # 13a9e7851: new constraints replace all tasks, even those on nodes that meet them.
    "new-constraints-replace-all-tasks": (
        Slip(task, "is_task_dirty", "only_placement_differs(desired, actual) and", "False and"),
    ),
    # fc1338c6c: if the delay is at least as long as the monitor period, the failure of the last task goes unnoticed.
    "long-delay-hides-a-failure": (Slip(Updater, "_keep_monitoring", "self.config.delay >= self.monitor", "False"),),
    # 807f25ee1: a task that fits no node stays PENDING after an update has replaced it.
    "replaced-task-stays-pending": (
        Slip(Scheduler, "_no_suitable_node", "service.spec_version > task.spec_version", "False"),
    ),
    # 160205598: a new target of a host-mode port without a published number does not reach the endpoint.
    "host-port-keeps-its-target": (Slip(ports, "is_ports_allocated", "port.target_port in host_targets", "True"),),
    # 54c72000f: a service keeps its virtual IP on the ingress network when its last port is removed.
    "ingress-address-is-kept": (
        Slip(NetworkAllocator, "_vip_networks", "if n in needed]", "if n in needed or n == self.ingress]"),
        Slip(NetworkAllocator, "is_service_allocated", " and is_ingress_needed(service)", ""),
    ),
    # 9d977ce6f: a task that has no node yet when its service is removed is never deleted.
    "unassigned-tasks-are-not-reaped": (Slip(task_reaper, "_is_garbage", "state < TaskState.ASSIGNED or ", ""),),
}
