"""Decides whether one slot, and then one service, matches its spec (docs/checks.md#convergence).

A slot must have exactly one task. That task must be up to date, on a READY node, and have a running container, and no
other container of the slot may run on a READY node. A global service has one slot per eligible node, and a job's tasks
must have completed.

The check does not require anything that SwarmKit does not attempt. A global service's task on a paused node stays as it
is, even if it is outdated or excluded by the constraints (global.go `reconcileServicesOneNode`). A global job need not
run on a node that joined or came back after the service was last written, because its orchestrator ignores node events
(jobs/orchestrator.go `handleEvent`). If SwarmKit gives up on a user's request, the message says so.
"""

from collections import Counter
from collections.abc import Container

from swarmsim.analysis.history.needed_nodes import properties_of
from swarmsim.api.constraints import ConstraintError, matches, parse_constraints
from swarmsim.api.states import UPDATE_PAUSED, Availability, NodeState, TaskState
from swarmsim.trace.events import NodeChanged, ServiceChanged, TaskChanged
from ..violation import SlotKey
from . import slots as kinds
from .slots import EXCUSED, FAILING, OK, UNUSED, SlotVersion, TrackedService, TrackedSlot


class SlotRules:
    """The rules for a slot. The arguments belong to a `ConvergenceWatch`, which keeps them up to date."""

    def __init__(self, nodes: dict[str, NodeChanged], node_ids: dict[str, str], restarts: Counter[SlotVersion]) -> None:
        self._nodes = nodes
        self._node_ids = node_ids
        self._restarts = restarts

    def judge(self, slot: TrackedSlot) -> tuple[int, str, int]:
        """Return the slot's state, the kind of its problem, and its number of surplus containers on READY nodes."""
        service = slot.service.event
        if service is None:  # it was removed, so all its containers are surplus
            return UNUSED, "", self._count_surplus(slot, [])
        tasks = list(slot.tasks.values())
        if len(tasks) > 1 and service.mode == "global" and self._is_paused(slot.key):
            tasks = _without_abandoned_updates(tasks, service)
        # A job's slot keeps the completed tasks of its earlier runs.
        current = [task for task in tasks if task.iteration == service.iteration]

        if service.mode.endswith("job"):
            state, problem_kind = _judge_job(slot, service, current)
        elif len(tasks) == 1:
            problem_kind = self._task_problem(slot, service, tasks[0])
            state = FAILING if problem_kind else OK
        elif tasks:
            state, problem_kind = FAILING, kinds.TOO_MANY
        else:
            state, problem_kind = self._judge_empty(slot, service)
        return state, problem_kind, self._count_surplus(slot, current)

    def is_due_to_pause(self, slot: TrackedSlot, unplaced: Container[str], is_broken: bool) -> bool:
        """Return whether the update is paused, and the slot has only running tasks and those of a broken release."""
        service = slot.service.event
        if service is None or service.update not in UPDATE_PAUSED or not slot.tasks:
            return False
        for task in slot.tasks.values():
            if task.task in unplaced or (task.node and not self._is_ready(task.node)):
                return False
            is_running = task.now is TaskState.RUNNING and self._container_of(task) in slot.containers
            is_failing = is_broken and (slot.follows_failure or task.now > TaskState.RUNNING)
            if not is_running and not (is_failing and task.template == service.template):
                return False
        return True

    def _task_problem(self, slot: TrackedSlot, service: ServiceChanged, task: TaskChanged) -> str:
        """Return the kind of problem that a slot's only task has, or "" if it has none."""
        paused = service.mode == "global" and self._is_paused(slot.key)
        if paused and task.now < TaskState.ASSIGNED:
            return ""  # no task can start on a paused node
        if task.now is not TaskState.RUNNING:
            return kinds.NOT_RUNNING
        if task.template != service.template and not paused:
            return kinds.OUTDATED
        if not self._is_ready(task.node):
            return kinds.NODE_NOT_READY
        if service.mode == "global" and not self._allows_task(slot.key, service):
            return kinds.NODE_EXCLUDED
        if self._container_of(task) not in slot.containers:
            return kinds.NO_CONTAINER
        return ""

    def _count_surplus(self, slot: TrackedSlot, tasks: list[TaskChanged]) -> int:
        """Count the slot's containers on READY nodes, except for that of its only task."""
        expected = self._container_of(tasks[0]) if len(tasks) == 1 else None
        count = 0
        for task, host in slot.containers:
            if (task, host) != expected and self._is_ready(self._node_ids.get(host, host)):
                count += 1
        return count

    def _judge_empty(self, slot: TrackedSlot, service: ServiceChanged) -> tuple[int, str]:
        """Return the state and the kind of problem of a slot that has no task."""
        is_never_restarted = service.condition == "none" and slot.had_task_end and not slot.removed
        is_needed = service.mode != "global" or self.requires_task(slot.key, service)
        if slot.refused or (is_never_restarted and is_needed):
            return EXCUSED, kinds.LEFT_EMPTY
        if service.mode != "global" or not is_needed:
            return UNUSED, ""
        # When a node returns, the policy is applied to its last task, with no event (global.go `reconcileOneNode`).
        last = slot.newest
        if last is not None and last.template == service.template:
            if service.condition == "on-failure" and last.now is TaskState.COMPLETE:
                return EXCUSED, kinds.LEFT_EMPTY
            if 0 < service.max_attempts <= self._restarts[slot, last.spec_version]:
                return EXCUSED, kinds.NO_TASK
        return FAILING, kinds.NO_TASK

    # -- nodes --
    def _container_of(self, task: TaskChanged) -> tuple[str, str]:
        """Return the key (task, host) that the task's container has in `TrackedSlot.containers`."""
        node = self._nodes.get(task.node)
        return task.task, task.node if node is None else node.node

    def _is_ready(self, node: str) -> bool:
        stored = self._nodes.get(node)
        return stored is not None and stored.state is NodeState.READY

    def requires_task(self, key: SlotKey, service: ServiceChanged) -> bool:
        """Return whether a global service must have a task on this node."""
        node = self._nodes.get(str(key))
        if node is None or node.state is not NodeState.READY or node.availability is not Availability.ACTIVE:
            return False
        return _meets_constraints(service.constraints, node)

    def _allows_task(self, key: SlotKey, service: ServiceChanged) -> bool:
        """Return whether a global service may have a task on this node. A paused node keeps its tasks."""
        node = self._nodes.get(str(key))
        if node is None or node.availability is Availability.DRAIN:
            return False
        return node.availability is Availability.PAUSE or _meets_constraints(service.constraints, node)

    def _is_paused(self, key: SlotKey) -> bool:
        node = self._nodes.get(str(key))
        return node is not None and node.availability is Availability.PAUSE


def _judge_job(slot: TrackedSlot, service: ServiceChanged, current: list[TaskChanged]) -> tuple[int, str]:
    """Return the state and the kind of problem of a job's slot, given its tasks of the job's current run."""
    if slot.completed_iteration is not None and slot.completed_iteration == service.iteration:
        return OK, ""
    if current and (slot.must_run_job or service.mode != "global-job"):
        return FAILING, kinds.NOT_RUNNING
    if slot.refused:
        return EXCUSED, kinds.LEFT_EMPTY
    if slot.must_run_job:
        return FAILING, kinds.JOB_NOT_STARTED
    return UNUSED, ""


def _without_abandoned_updates(tasks: list[TaskChanged], service: ServiceChanged) -> list[TaskChanged]:
    """Leave out the outdated tasks that stay PENDING on a paused node, which global.go `reconcileServices` skips."""
    return [task for task in tasks if task.now >= TaskState.ASSIGNED or task.template == service.template] or tasks


def _meets_constraints(constraints: tuple[str, ...], node: NodeChanged) -> bool:
    try:
        return not constraints or matches(parse_constraints(constraints), properties_of(node))
    except ConstraintError:
        return True  # like the global orchestrator, ignore constraints that cannot be parsed


def matches_spec(service: TrackedService) -> bool:
    """Return whether the service has converged, once all its slots have been judged."""
    event = service.event
    if event is None:
        return service.extra == 0
    if service.is_exempt:
        return True
    ok, excused, _, failing = service.counts
    if failing or service.extra:
        return False
    if event.mode == "replicated":
        return ok <= event.replicas <= ok + excused
    if event.mode == "replicated-job":
        return ok >= event.completions or excused > 0
    return True


def is_running_job(service: TrackedService) -> bool:
    """Return whether the service is a job that has unfinished tasks, all of which run."""
    if not service.mode.endswith("job") or not service.counts[FAILING]:
        return False
    unfinished = (slot for slot in service.slots.values() if slot.state == FAILING)
    return all(any(task.now is TaskState.RUNNING for task in slot.tasks.values()) for slot in unfinished)
