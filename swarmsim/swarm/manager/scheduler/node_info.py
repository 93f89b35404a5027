"""The scheduler's view of one node: its tasks, its free resources and its recent task failures.

Follows SwarmKit's manager/scheduler/nodeinfo.go and scheduler.go `createOrUpdateNode`. Only *active* tasks, whose
desired state is at most COMPLETE, count for spreading and for max replicas. A task that is being stopped still holds
its resources and host ports until it is reported to have ended. No method's cost depends on the number of tasks, except
for `set_node` on a node with user-defined resources.
"""

from collections.abc import Iterable

from swarmsim.api.objects import Node, Task
from swarmsim.api.specs import NO_RESOURCES, PublishMode, Resources
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from . import generic_resources as generic
from .volumes import VolumeSet

MONITOR_FAILURES: Micros = 300_000_000  # nodeinfo.go `monitorFailures`: failures older than 5 min are forgotten
MAX_FAILURES = 5  # `maxFailures`: a node with this many recent failures is ranked last

HostPort = tuple[str, int]  # (protocol, published port)
VersionedService = tuple[str, int | None]  # (service ID, spec version)


def reservations(task: Task) -> Resources:
    resources = task.spec.resources
    return resources.reservations if resources is not None else NO_RESOURCES


def host_ports(task: Task) -> tuple[HostPort, ...]:
    """Return the task's host-mode ports that have a fixed number."""
    if task.endpoint is None or not task.endpoint.ports:
        return ()
    fixed = [port for port in task.endpoint.ports if port.publish_mode is PublishMode.HOST and port.published_port]
    return tuple([(port.protocol, port.published_port) for port in fixed])


def is_active(task: Task) -> bool:
    return task.desired_state <= TaskState.COMPLETE


def _total_resources(node: Node) -> Resources:
    return node.description.resources if node.description is not None else NO_RESOURCES


class NodeInfo:
    """One node as the scheduler sees it, including assignments that are not committed yet.

    `NodeSet` maintains three of the fields: `place` is the node's position in the set's order, `stamp` identifies its
    last change, and `volumes` holds the cluster volumes, which all nodes share.
    """

    __slots__ = (
        "active",
        "active_by_service",
        "generic",
        "host_ports",
        "memory_bytes",
        "nano_cpus",
        "node",
        "place",
        "ready",
        "recent_failures",
        "stamp",
        "tasks",
        "volumes",
    )

    def __init__(self, node: Node, tasks: Iterable[Task] = ()) -> None:
        total = _total_resources(node)
        self.node = node
        self.ready = _is_schedulable(node)
        self.nano_cpus = total.nano_cpus  # this field and the next two hold the unreserved resources
        self.memory_bytes = total.memory_bytes
        self.generic = generic.all_free(total.generic)
        self.tasks: dict[str, Task] = {}
        self.active = 0  # the number of active tasks
        self.active_by_service: dict[str, int] = {}
        self.host_ports: set[HostPort] = set()  # used only for membership tests, so its order does not matter
        self.recent_failures: dict[VersionedService, list[Micros]] = {}
        self.place = self.stamp = 0
        self.volumes = NO_VOLUMES
        for task in tasks:
            self.add_task(task)

    def set_node(self, node: Node) -> None:
        """Replace the node object, and recompute the free resources from its new totals."""
        before, total = _total_resources(self.node), _total_resources(node)
        self.node = node
        self.ready = _is_schedulable(node)
        self.nano_cpus += total.nano_cpus - before.nano_cpus
        self.memory_bytes += total.memory_bytes - before.memory_bytes
        self.generic = generic.all_free(total.generic)
        if self.generic:
            for task in self.tasks.values():
                generic.consume(self.generic, task.assigned_generic)

    def add_task(self, task: Task) -> bool:
        """Track a task and reserve its resources. Return whether anything changed (`addTask`)."""
        tracked = self.tasks.get(task.id)
        if tracked is not None:
            return tracked.desired_state != task.desired_state and self._change_desired(tracked, task)
        self.tasks[task.id] = task
        resources = task.spec.resources
        if resources is not None:
            held = resources.reservations
            self.nano_cpus -= held.nano_cpus
            self.memory_bytes -= held.memory_bytes
            if task.assigned_generic:
                generic.consume(self.generic, task.assigned_generic)
        if task.endpoint is not None and task.endpoint.ports:
            self.host_ports.update(host_ports(task))
        if task.desired_state <= TaskState.COMPLETE:
            self._count(task, 1)
        return True

    def _change_desired(self, tracked: Task, task: Task) -> bool:
        """Update the counts if a tracked task became active or inactive, and return whether it did."""
        if is_active(tracked) == is_active(task):
            return False
        self.tasks[task.id] = task
        self._count(task, 1 if is_active(task) else -1)
        return True

    def _count(self, task: Task, delta: int) -> None:
        self.active += delta
        counts = self.active_by_service
        count = counts.get(task.service_id, 0) + delta
        assert count >= 0, f"{self.node.hostname} has {count} tasks of {task.service_name}"
        if count:
            counts[task.service_id] = count
        else:
            del counts[task.service_id]

    def remove_task(self, task: Task) -> bool:
        """Stop tracking a task and free its resources. Return whether it was tracked (`removeTask`)."""
        tracked = self.tasks.pop(task.id, None)
        if tracked is None:
            return False
        if is_active(tracked):
            self._count(tracked, -1)
        self.host_ports.difference_update(host_ports(tracked))
        held = reservations(tracked)
        self.nano_cpus += held.nano_cpus
        self.memory_bytes += held.memory_bytes
        total = _total_resources(self.node)
        assert self.nano_cpus <= total.nano_cpus, f"{self.node.hostname}: more processors are free than there are"
        assert self.memory_bytes <= total.memory_bytes, f"{self.node.hostname}: more memory is free than there is"
        if tracked.assigned_generic:
            generic.reclaim(self.generic, tracked.assigned_generic, total.generic)
        return True

    def task_failed(self, task: Task, now: Micros) -> VersionedService:
        """Record a failure of a task that was placed here, and return its service and spec version (`taskFailed`)."""
        key = (task.service_id, task.spec_version)
        recent = [at for at in self.recent_failures.get(key, ()) if now - at < MONITOR_FAILURES]
        self.recent_failures[key] = [*recent, now]
        return key

    def count_recent_failures(self, key: VersionedService, now: Micros) -> int:
        if not self.recent_failures:
            return 0
        return sum(now - at <= MONITOR_FAILURES for at in self.recent_failures.get(key, ()))


#: The volumes of a node that is not in a `NodeSet`.
NO_VOLUMES = VolumeSet()


def _is_schedulable(node: Node) -> bool:
    return node.status.state == NodeState.READY and node.spec.availability == Availability.ACTIVE
