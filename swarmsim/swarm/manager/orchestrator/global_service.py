"""The orchestrator for global services: keeps one task on each available node that meets the constraints.

Follows SwarmKit's manager/orchestrator/global/global.go. The changes in a commit are handled one at a time, and each is
followed by any restarts that are due. When SwarmKit reconciles a node, it may use another global service's update
status to decide which tasks are updatable. Here each service uses its own status.
"""

from typing import NamedTuple

from swarmsim.api.constraints import Constraint, node_matches
from swarmsim.api.ids import by_id, new_id
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.states import Availability, TaskState
from swarmsim.machine import Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from swarmsim.swarm.store.actions import REMOVE, UPDATE, Change
from ..scheduler.spread import map_order
from .event_loop import EventLoop
from .restart import PendingEvents, emit_events
from .signals import Work
from .slot import Slot
from .task import (
    StoreChange,
    commit_changes,
    constraints_of,
    delete_task,
    is_global,
    is_invalid_node,
    is_task_dirty,
    new_task,
    set_desired_state,
    set_service_tasks_remove,
)
from .task_init import check_tasks


class GlobalService(NamedTuple):
    """A global service and its parsed constraints."""

    service: Service
    constraints: tuple[Constraint, ...]


class GlobalOrchestrator(EventLoop):
    def __init__(self, node: str, store: MemoryStore) -> None:
        super().__init__(node, store)
        self.nodes: dict[str, Node] = {}  # the nodes that are neither drained nor down
        self.services: dict[str, GlobalService] = {}
        self._to_restart: dict[str, int] = {}  # task ID -> causing event

    # -- starting --
    def begin(self, out: Outbox) -> Work:
        cause = out.cause
        for node in self.store.nodes.values():
            self._remember_node(node)
        for service in self.store.services.values():
            if is_global(service):
                self._remember_service(service)
        yield from check_tasks(self.store, self, self.restarts, out)
        yield from self._restart_tasks(out)
        for tracked in list(self.services.values()):
            yield from self._reconcile_service(tracked, cause, out)

    def is_related(self, service: Service) -> bool:
        return service.id in self.services

    def fix_task(self, task: Task, out: Outbox) -> StoreChange | None:
        """Shut down a task on an invalid node, and queue a restart for one that ended (global.go `FixTask`)."""
        if task.desired_state > TaskState.RUNNING:
            return None
        if is_invalid_node(self.nodes.get(task.node_id)):
            return set_desired_state(task.id, TaskState.SHUTDOWN, out.cause)
        self._check_task(task, out.cause)
        return None

    def _remember_node(self, node: Node) -> None:
        if is_invalid_node(node):
            self.nodes.pop(node.id, None)
        else:
            self.nodes[node.id] = node

    def _remember_service(self, service: Service) -> GlobalService:
        tracked = self.services[service.id] = GlobalService(service, constraints_of(service.spec.task.placement))
        return tracked

    def _check_task(self, task: Task, cause: int) -> None:
        """Queue a restart if a global service's task should run but has ended."""
        should_run = task.service_id in self.services and task.desired_state <= TaskState.RUNNING
        if should_run and task.status.state > TaskState.RUNNING:
            self._to_restart.setdefault(task.id, cause)

    # -- commits --
    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work | None:
        relevant = [change for change in changes if self._is_relevant(change)]
        return self._process_changes(relevant, out) if relevant else None

    def _is_relevant(self, change: Change) -> bool:
        obj = change.new
        if type(obj) is Service:
            return is_global(obj)
        if type(obj) is Node:
            return True
        ended = type(obj) is Task and change.kind is UPDATE and obj.status.state > TaskState.RUNNING
        return ended and obj.desired_state <= TaskState.RUNNING

    def _process_changes(self, changes: list[Change], out: Outbox) -> Work:
        for change in changes:
            out.cause = change.cause
            if type(change.new) is Service:
                yield from self._service_changed(change, out)
            elif type(change.new) is Node:
                yield from self._node_changed(change, out)
            else:
                self._check_task(change.new, change.cause)
            yield from self._restart_tasks(out)

    def _service_changed(self, change: Change, out: Outbox) -> Work:
        service: Service = change.new
        if change.kind is REMOVE:
            yield from set_service_tasks_remove(self.store, service.id, change.cause, out)
            self.services.pop(service.id, None)
            self.restarts.forget_service(service.id)
        else:
            yield from self._reconcile_service(self._remember_service(service), change.cause, out)

    def _node_changed(self, change: Change, out: Outbox) -> Work:
        node: Node = change.new
        if change.kind is REMOVE:
            deletions = [delete_task(t.id, change.cause) for t in self._tasks_on(node)]
            yield from commit_changes(deletions, change.cause, out)
            self.nodes.pop(node.id, None)
            return
        self._remember_node(node)
        yield from commit_changes(self._reconcile_node(node, change.cause, out), change.cause, out)

    def _tasks_on(self, node: Node) -> list[Task]:
        return [task for task in self.store.tasks_on_node(node.id) if task.service_id in self.services]

    # -- one service on all nodes --
    def _reconcile_service(self, tracked: GlobalService, cause: int, out: Outbox) -> Work:
        """Add, update or shut down the service's task on every node (global.go `reconcileServices`)."""
        service = tracked.service
        out.cause = cause
        live = self._live_by_node(service)
        to_update: list[Slot] = []
        changes: list[StoreChange] = []
        for node in map_order(list(self.nodes.values()), out.rng):
            tasks = live.pop(node.id, [])
            if not node_matches(tracked.constraints, node):
                changes += _shut_down_tasks(tasks, cause)
            elif node.spec.availability is Availability.PAUSE:
                continue  # tasks are neither added nor updated on a paused node
            elif tasks:
                to_update.append(tasks)
            else:
                changes.append(self._add_task(service, node, cause, out))
        for tasks in live.values():  # these are on nodes that are drained, down or deleted
            changes += _shut_down_tasks(tasks, cause)
        yield from commit_changes(changes, cause, out)
        if to_update:
            yield from self.updates.update(service, to_update, out)

    def _live_by_node(self, service: Service) -> dict[str, Slot]:
        by_node: dict[str, Slot] = {}
        for task in self.store.tasks_of_service(service.id):
            by_node.setdefault(task.node_id, []).append(task)
        live = {node_id: self.restarts.updatable(slot, service) for node_id, slot in by_node.items()}
        return {node_id: slot for node_id, slot in live.items() if slot}

    def _add_task(self, service: Service, node: Node, cause: int, out: Outbox) -> StoreChange:
        id = new_id(out.rng)

        def change(tx: Transaction) -> None:
            if tx.get(Service, service.id) is not None:
                tx.create(new_task(self.store.cluster, service, 0, node.id, tx.now, id), cause)

        return change

    # -- all services on one node --
    def _reconcile_node(self, node: Node, cause: int, out: Outbox) -> list[StoreChange]:
        """Reconcile one node. Outdated tasks are replaced without a rolling update (global.go `reconcileOneNode`)."""
        if is_invalid_node(node):
            return _shut_down_tasks(self._tasks_on(node), cause)
        if node.spec.availability is Availability.PAUSE:
            return []
        changes: list[StoreChange] = []
        for service, constraints in map_order(list(self.services.values()), out.rng):
            if node_matches(constraints, node):
                changes += self._reconcile_slot(node, service, cause, out)
        return changes

    def _reconcile_slot(self, node: Node, service: Service, cause: int, out: Outbox) -> list[StoreChange]:
        """Return the changes that leave the node with exactly one up-to-date task of the service."""
        tasks = self.restarts.updatable(self.store.tasks_in_slot((service.id, node.id)), service)
        up_to_date = [task for task in tasks if not is_task_dirty(service, task, node)]
        kept = by_id(up_to_date)[:1]
        changes = [] if kept else [self._add_task(service, node, cause, out)]
        return changes + _shut_down_tasks([task for task in tasks if task not in kept], cause)

    # -- restarts --
    def _restart_tasks(self, out: Outbox) -> Work:
        """Restart the queued tasks (global.go `tickTasks`)."""
        if not self._to_restart:
            return
        waiting, self._to_restart = self._to_restart, {}
        events: PendingEvents = []
        order = map_order(list(waiting.items()), out.rng)
        _, first_cause = order[0]
        yield from commit_changes([self._restart(id, cause, events, out) for id, cause in order], first_cause, out)
        emit_events(events, out)

    def _restart(self, task_id: str, cause: int, events: PendingEvents, out: Outbox) -> StoreChange:
        """Return a change that restarts a task, or only shuts it down if its node is paused or no longer matches."""

        def service_to_restart(tx: Transaction, task: Task) -> Service | None:
            node, tracked = self.nodes.get(task.node_id), self.services.get(task.service_id)
            service: Service | None = tx.get(Service, task.service_id)
            if task.desired_state > TaskState.RUNNING or node is None or tracked is None or service is None:
                return None
            if node.spec.availability is Availability.PAUSE or not node_matches(tracked.constraints, node):
                tx.update(task.evolve(desired_state=TaskState.SHUTDOWN), cause)
                return None
            return service

        return self.restarts.attempt(task_id, service_to_restart, cause, events, out)


def _shut_down_tasks(tasks: list[Task], cause: int) -> list[StoreChange]:
    return [set_desired_state(t.id, TaskState.SHUTDOWN, cause) for t in tasks if t.desired_state < TaskState.SHUTDOWN]
