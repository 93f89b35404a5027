"""Task operations shared by the orchestrators: creating and stopping tasks, and finding outdated ones.

Follows SwarmKit's manager/orchestrator/{task,service}.go and api/defaults/service.go. A `StoreChange` is a callback
that runs in a transaction, and `cause` is the trace event that led to it.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from swarmsim.api.constraints import Constraint, ConstraintError, node_matches, parse_constraints
from swarmsim.api.objects import Cluster, Node, Service, Task, TaskStatus
from swarmsim.api.specs import (
    DEFAULT_RESTART_DELAY,
    Global,
    GlobalJob,
    Placement,
    Replicated,
    ReplicatedJob,
    RestartCondition,
    TaskSpec,
)
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.machine import Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from .signals import Work

#: The key in `ContainerSpec.options` that holds the registry credentials (`ContainerSpec.PullOptions`).
PULL_OPTIONS = "pull_options"

StoreChange = Callable[[Transaction], Any]


# -- kinds of services --
def is_replicated(service: Service | None) -> bool:
    return service is not None and type(service.spec.mode) is Replicated


def is_global(service: Service | None) -> bool:
    return service is not None and type(service.spec.mode) is Global


def is_replicated_job(service: Service | None) -> bool:
    return service is not None and type(service.spec.mode) is ReplicatedJob


def is_global_job(service: Service | None) -> bool:
    return service is not None and type(service.spec.mode) is GlobalJob


def is_job(service: Service | None) -> bool:
    return service is not None and type(service.spec.mode) in (ReplicatedJob, GlobalJob)


# -- nodes --
def is_invalid_node(node: Node | None) -> bool:
    """Return whether tasks must leave the node: it is deleted, DOWN or drained (task.go `InvalidNode`).

    Tasks stay on nodes that are UNKNOWN, DISCONNECTED or paused.
    """
    return node is None or node.status.state is NodeState.DOWN or node.spec.availability is Availability.DRAIN


def constraints_of(placement: Placement | None) -> tuple[Constraint, ...]:
    """Return the parsed constraints, or none at all if any of them is invalid."""
    if placement is None or not placement.constraints:
        return ()
    try:
        return parse_constraints(placement.constraints)
    except ConstraintError:
        return ()


# -- creating and stopping tasks --
def new_task(
    cluster: Cluster | None, service: Service, slot: int, node_id: str, now: Micros, id: str, **fields: Any
) -> Task:
    """Create a task for a service (task.go `NewTask`). `fields` can set the desired state and job iteration."""
    spec = service.spec
    default_log_driver = cluster.spec.log_driver if cluster is not None else None
    overrides = {"desired_state": TaskState.RUNNING, **fields}
    return Task(
        id=id,
        service_id=service.id,
        spec=spec.task,
        status=TaskStatus(TaskState.NEW, "created", timestamp=now),
        slot=slot,
        node_id=node_id,
        spec_version=service.spec_version,
        service_name=spec.name,
        service_labels=spec.labels,
        endpoint_spec=spec.endpoint,
        log_driver=spec.task.log_driver or default_log_driver,
        **overrides,
    )


def set_desired_state(task_id: str, desired: TaskState, cause: int) -> StoreChange:
    """Return a change that advances a task's desired state. It never lowers the state, and ignores a deleted task."""

    def change(tx: Transaction) -> None:
        task: Task | None = tx.get(Task, task_id)
        if task is not None and task.desired_state < desired:
            tx.update(task.evolve(desired_state=desired), cause)

    return change


def delete_task(task_id: str, cause: int) -> StoreChange:
    """Return a change that deletes a task in any state. The agent then stops its container."""

    def change(tx: Transaction) -> None:
        if tx.get(Task, task_id) is not None:
            tx.delete(Task, task_id, cause)

    return change


def commit_changes(changes: list[StoreChange], cause: int, out: Outbox) -> Work:
    """Commit the changes in as few transactions as possible. None of them may fail."""
    if changes:
        out.cause = cause
        errors = yield out.batch(changes)
        assert not any(errors), f"a change failed: {errors}"


def set_service_tasks_remove(store: MemoryStore, service_id: str, cause: int, out: Outbox) -> Work:
    """Mark all tasks of a deleted service for removal, even old ones (service.go `SetServiceTasksRemove`)."""
    tasks = store.tasks_of_service(service_id)
    yield from commit_changes([set_desired_state(task.id, TaskState.REMOVE, cause) for task in tasks], cause, out)


# -- restart policy --
def restart_condition(task: Task) -> RestartCondition:
    """Return the task's restart condition, which is ANY if it has no restart policy."""
    return RestartCondition.ANY if task.spec.restart is None else task.spec.restart.condition


def restart_delay(task: Task) -> Micros:
    policy = task.spec.restart
    return DEFAULT_RESTART_DELAY if policy is None or policy.delay is None else policy.delay


def task_time(task: Task) -> Micros:
    """Return when the task entered its current state, by the leader's clock if an agent reported the state."""
    return task.status.applied_at or task.status.timestamp


# -- outdated tasks --
def is_task_dirty(service: Service, task: Task, node: Node | None) -> bool:
    """Return whether the task is outdated compared with the service's current spec (task.go `IsTaskDirty`).

    Only the task spec and the endpoint spec count. Replicas, labels, update settings and the mode do not.
    """
    if task.spec_version is not None and service.spec_version == task.spec_version:
        return False
    desired, actual = service.spec.task, task.spec
    if only_placement_differs(desired, actual) and _node_meets_constraints(desired, node):
        return False
    has_image = TaskState.READY <= task.status.state <= TaskState.RUNNING
    if has_image and task.desired_state <= TaskState.RUNNING:
        desired, actual = _without_pull_options(desired), _without_pull_options(actual)
    return desired != actual or service.spec.endpoint != task.endpoint_spec


def only_placement_differs(desired: TaskSpec, actual: TaskSpec) -> bool:
    """Return whether two specs differ only in their placement (task.go `IsTaskDirtyPlacementConstraintsOnly`).

    Despite SwarmKit's name, this covers placement preferences and limits as well as constraints.
    """
    return desired.placement != actual.placement and replace(desired, placement=actual.placement) == actual


def _node_meets_constraints(spec: TaskSpec, node: Node | None) -> bool:
    return node is not None and node_matches(constraints_of(spec.placement), node)


def _without_pull_options(spec: TaskSpec) -> TaskSpec:
    """Return the spec without its pull options, which no longer matter once a task has its image."""
    container = spec.container
    if PULL_OPTIONS not in container.options:
        return spec
    options = {key: value for key, value in container.options.items() if key != PULL_OPTIONS}
    return replace(spec, container=replace(container, options=options))
