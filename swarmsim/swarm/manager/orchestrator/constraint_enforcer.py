"""The constraint enforcer: evicts tasks from a node that no longer meets their constraints or reservations.

Follows SwarmKit's manager/orchestrator/constraintenforcer/constraint_enforcer.go. It checks all nodes at startup, and
each node whenever it changes. It ignores changes to services, and does not enforce platforms, plugins, host ports or
the limit of replicas per node.
"""

from swarmsim.api.constraints import node_matches
from swarmsim.api.ids import by_id
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.specs import NO_RESOURCES, GenericResource, Placement
from swarmsim.api.states import Availability, TaskState
from ..scheduler import generic_resources as generic
from .enforcer import Enforcer
from .task import constraints_of

MESSAGE = "task rejected by constraint enforcer"
ERROR = "assigned node no longer meets constraints"


class ConstraintEnforcer(Enforcer):
    watched = Node
    message = MESSAGE
    error = ERROR

    def _tasks_to_evict(self, node: Node, /) -> list[Task]:
        """Return the tasks that no longer fit the node (`rejectNoncompliantTasks`).

        Tasks are checked in the order of their random IDs, and each task that stays uses up some of the node's
        resources. A running task can therefore lose its place to a newer one. As in SwarmKit, the check stops at the
        first task whose generic resources are missing.
        """
        if node.spec.availability is not Availability.ACTIVE:
            return []  # the orchestrators handle drained nodes, and paused nodes keep their tasks
        offered = node.description.resources if node.description else NO_RESOURCES
        cpus, memory = offered.nano_cpus, offered.memory_bytes
        free_generic = generic.all_free(offered.generic)
        tasks = [task for task in self.store.tasks_on_node(node.id) if _is_active(task)]
        evicted_ids: set[str] = set()
        for task in by_id(tasks):
            reserved = task.spec.resources.reservations if task.spec.resources else NO_RESOURCES
            if not self._meets_constraints(task, node) or reserved.memory_bytes > memory or reserved.nano_cpus > cpus:
                evicted_ids.add(task.id)
            elif any(not _is_available(free_generic, held) for held in task.assigned_generic):
                evicted_ids.add(task.id)
                break
            else:
                cpus -= reserved.nano_cpus
                memory -= reserved.memory_bytes
                generic.consume(free_generic, task.assigned_generic)
        return [task for task in tasks if task.id in evicted_ids]

    def _meets_constraints(self, task: Task, node: Node) -> bool:
        """Check the node against the service's current constraints, because the task's own may be outdated."""
        service: Service | None = self.store.services.get(task.service_id)
        placement: Placement | None = service.spec.task.placement if service is not None else task.spec.placement
        return node_matches(constraints_of(placement), node)

    def _may_evict(self, task: Task) -> bool:
        return task.desired_state <= TaskState.COMPLETE


def _is_active(task: Task) -> bool:
    is_desired = TaskState.ASSIGNED <= task.desired_state <= TaskState.COMPLETE
    return is_desired and task.status.state < TaskState.COMPLETE


def _is_available(free: generic.FreeResources, held: GenericResource) -> bool:
    """Return whether the node still offers the task's generic resource: the full count, or every name."""
    offered = free.get(held.kind)
    if offered is None:
        return False
    if isinstance(offered, int):
        return not held.names and held.count <= offered
    return bool(held.names) and all(name in offered for name in held.names)
