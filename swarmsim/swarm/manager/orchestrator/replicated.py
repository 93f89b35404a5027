"""The orchestrator for replicated services: keeps the number of live slots equal to the replica count.

Follows SwarmKit's manager/orchestrator/replicated/{replicated,services,tasks,slot}.go. A slot is the position of one
replica, and is live unless all its tasks were shut down. Each commit adds to two work sets: tasks to restart and
services to reconcile. Both are processed at the end of the commit, restarts first.

`_reconcile` adds and removes slots, while `_restart_tasks` replaces a task within its slot. A crash takes the second
path:

1. The dispatcher gets no heartbeat from the node for three periods of about 5 s, and marks it DOWN in the store.
2. `_note_node` sees that the node is *invalid*, which means DOWN, drained or deleted, and queues its tasks.
3. `_restart_tasks` has the restart supervisor (`restart.py`) shut each one down and create its replacement.
4. The scheduler chooses a node for the new task. That node's agent starts it after the restart delay, 5 s by default.

A task's states are ordered, and those after RUNNING mean that it has ended.
"""

from swarmsim.api.ids import by_id, new_id
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.specs import NO_RESOURCES, PublishMode, Replicated
from swarmsim.api.states import TaskState
from swarmsim.machine import Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from swarmsim.swarm.store.actions import REMOVE, Change
from ..scheduler.spread import map_order
from .event_loop import EventLoop
from .restart import PendingEvents, emit_events
from .signals import Work
from .slot import Slot, by_slot, shuffled, survivors_first
from .task import (
    StoreChange,
    commit_changes,
    delete_task,
    is_invalid_node,
    is_replicated,
    new_task,
    set_desired_state,
    set_service_tasks_remove,
)
from .task_init import check_tasks


class ReplicatedOrchestrator(EventLoop):
    def __init__(self, node: str, store: MemoryStore) -> None:
        super().__init__(node, store)
        self._to_restart: dict[str, int] = {}  # task ID -> causing event
        self._to_reconcile: dict[str, tuple[Service, int]] = {}  # service ID -> (service, causing event)
        self._removed_services: list[tuple[str, int]] = []  # (service ID, causing event)

    # -- starting --
    def begin(self, out: Outbox) -> Work:
        cause = out.cause
        yield from check_tasks(self.store, self, self.restarts, out)
        for service in self.store.services.values():
            if is_replicated(service):
                self._to_reconcile[service.id] = (service, cause)
        yield from self._tick(out)

    def is_related(self, service: Service) -> bool:
        return is_replicated(service)

    def fix_task(self, task: Task, out: Outbox) -> StoreChange | None:
        self._check_task(task, out.cause)
        return None

    # -- collecting work from a commit --
    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work | None:
        for change in changes:
            kind = type(change.new)
            if kind is Task:
                self._note_task(change)
            elif kind is Service:
                self._note_service(change)
            elif kind is Node:
                self._note_node(change)
        return self._tick(out) if self._to_restart or self._to_reconcile or self._removed_services else None

    def _note_service(self, change: Change) -> None:
        service: Service = change.new
        if not is_replicated(service):
            return
        if change.kind is REMOVE:
            self._to_reconcile.pop(service.id, None)
            self._removed_services.append((service.id, change.cause))
        else:
            self._to_reconcile[service.id] = (service, change.cause)

    def _note_task(self, change: Change) -> None:
        task: Task = change.new
        if task.desired_state > TaskState.RUNNING:
            return
        if change.kind is not REMOVE:
            self._check_task(task, change.cause)
            return
        service = self.store.services.get(task.service_id)
        if service is not None and is_replicated(service):
            self._to_reconcile[service.id] = (service, change.cause)

    def _check_task(self, task: Task, cause: int) -> None:
        """Queue a restart if a task should run but has ended or is on an invalid node (tasks.go `handleTaskChange`)."""
        if task.desired_state > TaskState.RUNNING:
            return
        has_ended = task.status.state > TaskState.RUNNING
        needs_restart = has_ended or (task.node_id and is_invalid_node(self.store.nodes.get(task.node_id)))
        if needs_restart and is_replicated(self.store.services.get(task.service_id)):
            self._to_restart.setdefault(task.id, cause)

    def _note_node(self, change: Change) -> None:
        node: Node = change.new
        if change.kind is not REMOVE and not is_invalid_node(node):
            return
        tasks = [task for task in self.store.tasks_on_node(node.id) if task.desired_state <= TaskState.RUNNING]
        # If the replacements may compete for resources, the order decides which one wins. SwarmKit's order is by ID.
        if any(_needs_resources(task) for task in tasks):
            tasks = by_id(tasks)
        for task in tasks:
            if is_replicated(self.store.services.get(task.service_id)):
                self._to_restart.setdefault(task.id, change.cause)

    # -- doing the work --
    def _tick(self, out: Outbox) -> Work:
        removed, self._removed_services = self._removed_services, []
        for service_id, cause in removed:
            yield from set_service_tasks_remove(self.store, service_id, cause, out)
            self.restarts.forget_service(service_id)
        if self._to_restart:
            yield from self._restart_tasks(out)
        services, self._to_reconcile = self._to_reconcile, {}
        for service, cause in map_order(list(services.values()), out.rng):
            yield from self._reconcile(service, cause, out)

    def _restart_tasks(self, out: Outbox) -> Work:
        """Restart the queued tasks (tasks.go `tickTasks`)."""

        def service_to_restart(tx: Transaction, task: Task) -> Service | None:
            service: Service | None = tx.get(Service, task.service_id)
            return service if task.desired_state <= TaskState.RUNNING and is_replicated(service) else None

        waiting, self._to_restart = self._to_restart, {}
        events: PendingEvents = []
        order = map_order(list(waiting.items()), out.rng)
        attempts = [self.restarts.attempt(id, service_to_restart, cause, events, out) for id, cause in order]
        _, first_cause = order[0]
        yield from commit_changes(attempts, first_cause, out)
        emit_events(events, out)

    def _reconcile(self, service: Service, cause: int, out: Outbox) -> Work:
        """Scale the service up or down, and update its outdated slots (services.go `reconcile`)."""
        mode = service.spec.mode
        assert isinstance(mode, Replicated)
        out.cause = cause
        live, dead = self._live_and_dead(service)
        slots = shuffled(list(live.values()), out.rng)
        changes: list[StoreChange]
        if len(live) < mode.replicas:
            yield from self.updates.update(service, slots, out)
            changes = self._add_tasks(service, live, dead, mode.replicas - len(live), cause, out)
            changes += _delete_slots(dead, cause)
            yield from commit_changes(changes, cause, out)
        elif len(live) > mode.replicas:
            order = survivors_first(slots)
            yield from self.updates.update(service, order[: mode.replicas], out)
            surplus = [task for slot in order[mode.replicas :] for task in slot]
            changes = _delete_slots(dead, cause)
            changes += [set_desired_state(task.id, TaskState.REMOVE, cause) for task in surplus]
            yield from commit_changes(changes, cause, out)
        else:
            yield from commit_changes(_delete_slots(dead, cause), cause, out)
            yield from self.updates.update(service, slots, out)

    def _live_and_dead(self, service: Service) -> tuple[dict[int, Slot], dict[int, Slot]]:
        """Split the service's slots into live and dead ones, by number (slot.go `updatableAndDeadSlots`)."""
        live: dict[int, Slot] = {}
        dead: dict[int, Slot] = {}
        for number, slot in by_slot(self.store.tasks_of_service(service.id)).items():
            updatable = self.restarts.updatable(slot, service)
            if updatable:
                live[number] = updatable
            else:
                dead[number] = slot
        return live, dead

    def _add_tasks(
        self, service: Service, live: dict[int, Slot], dead: dict[int, Slot], count: int, cause: int, out: Outbox
    ) -> list[StoreChange]:
        """Return changes that create tasks in the lowest free slots. A reused dead slot keeps its task history."""
        changes = []
        number = 0
        for _ in range(count):
            number += 1
            while number in live:
                number += 1
            dead.pop(number, None)
            changes.append(self._add_task(service, number, cause, out))
        return changes

    def _add_task(self, service: Service, number: int, cause: int, out: Outbox) -> StoreChange:
        id = new_id(out.rng)
        return lambda tx: tx.create(new_task(self.store.cluster, service, number, "", tx.now, id), cause)


def _needs_resources(task: Task) -> bool:
    """Return whether the task reserves resources or publishes a host port."""
    ports = task.endpoint.ports if task.endpoint else ()
    reserves = task.spec.resources is not None and task.spec.resources.reservations != NO_RESOURCES
    return reserves or any(port.publish_mode is PublishMode.HOST for port in ports)


def _delete_slots(dead: dict[int, Slot], cause: int) -> list[StoreChange]:
    return [delete_task(task.id, cause) for slot in dead.values() for task in slot]
