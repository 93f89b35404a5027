"""The task reaper: deletes tasks that are marked for removal and have stopped, and excess task history.

Follows SwarmKit's manager/orchestrator/taskreaper/task_reaper.go. A slot (the position of one replica) is *dirty* if
its history may be too long. The reaper works in batches: 250 ms after the first new event, or immediately when more
than 1,000 slots and tasks are waiting.
"""

from collections.abc import Mapping
from typing import Any

from swarmsim.api.messages import Committed
from swarmsim.api.objects import Cluster, Service, Task
from swarmsim.api.specs import Global, Replicated
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.swarm.store import MemoryStore
from swarmsim.swarm.store.actions import CREATE, REMOVE, Change
from .signals import Work
from .task import commit_changes, delete_task, task_time

BATCHING_INTERVAL: Micros = 250_000  # task_reaper.go `reaperBatchingInterval`
MAX_DIRTY = 1000  # task_reaper.go `maxDirty`
DEFAULT_HISTORY_LIMIT = 5  # from the default cluster object in manager.go

DirtySlot = tuple[str, int, str]  # (service ID, slot number, node ID)


class TaskReaper(Machine):
    def __init__(self, node: str, store: MemoryStore) -> None:
        self.node = node
        self.store = store
        self.history_limit = DEFAULT_HISTORY_LIMIT
        self.dirty: dict[DirtySlot, int] = {}  # slot -> causing event
        self.cleanup: dict[str, int] = {}  # ID of a task to delete -> causing event
        self._timer_is_set = False

    # -- incoming events --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        """Immediately delete the tasks that the previous leader did not clean up."""
        if self.store.cluster is not None:
            self.history_limit = self.store.cluster.spec.task_history_limit
        for task in self.store.tasks.values():
            if _is_garbage(task):
                self.cleanup[task.id] = out.cause
        return self._tick(out) if self.cleanup else None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert isinstance(message, Committed), f"the task reaper got {message!r}"
        relevant = [self._note_change(change) for change in message.changes]
        if not any(relevant):
            return None
        if len(self.dirty) + len(self.cleanup) > MAX_DIRTY:
            self._timer_is_set = False
            out.cancel_timer("tick")
            return self._tick(out)
        if not self._timer_is_set:
            self._timer_is_set = True
            out.set_timer("tick", BATCHING_INTERVAL)
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        self._timer_is_set = False
        return self._tick(out) if self.dirty or self.cleanup else None

    def _note_change(self, change: Change) -> bool:
        """Record any work that the change causes, and return whether it starts the batch timer."""
        obj = change.new
        if change.kind is REMOVE:
            return False
        if type(obj) is Task:
            if change.kind is CREATE:
                self.dirty[obj.service_id, obj.slot, obj.node_id] = change.cause
            elif _is_garbage(obj):
                self.cleanup[obj.id] = change.cause
            return True
        if type(obj) is Cluster and change.kind is not CREATE:
            self.history_limit = obj.spec.task_history_limit
            return True
        return False

    # -- the tick --
    def _tick(self, out: Outbox) -> Work:
        to_delete, self.cleanup = self.cleanup, {}
        for slot, cause in list(self.dirty.items()):
            for task_id in self._excess_tasks(slot):
                to_delete.setdefault(task_id, cause)
        if to_delete:
            changes = [delete_task(task_id, cause) for task_id, cause in to_delete.items()]
            yield from commit_changes(changes, max(to_delete.values()), out)

    def _excess_tasks(self, slot: DirtySlot) -> list[str]:
        """Return the IDs of the oldest finished tasks that must be deleted for the slot to meet the history limit.

        The slot stays dirty only if it has several live tasks, because one of them may stop later.
        """
        service_id, number, node_id = slot
        service = self.store.services.get(service_id)
        tasks = self._tasks_of(service, number, node_id)
        limit = self._history_limit_for(service)
        surplus = len(tasks) - limit
        if service is None or limit < 0 or surplus <= 0:
            del self.dirty[slot]
            return []
        live_count = 0
        to_delete: list[str] = []
        for task in sorted(tasks, key=task_time):
            if len(to_delete) == surplus:
                break
            if _is_finished(task):
                to_delete.append(task.id)
            else:
                live_count += 1
        if live_count <= 1:
            del self.dirty[slot]
        return to_delete

    def _tasks_of(self, service: Service | None, number: int, node_id: str) -> list[Task]:
        """Return the tasks in a slot. For a job, return none, because its history is kept."""
        if service is None:
            return []
        if isinstance(service.spec.mode, Replicated):
            return self.store.tasks_in_slot((service.id, number))
        if isinstance(service.spec.mode, Global):
            return self.store.tasks_in_slot((service.id, node_id))
        return []

    def _history_limit_for(self, service: Service | None) -> int:
        """Return the history limit. `max_attempts` overrides it, because a new leader counts restarts from history."""
        policy = service.spec.task.restart if service is not None else None
        return policy.max_attempts + 1 if policy is not None and policy.max_attempts > 0 else self.history_limit


def _is_garbage(task: Task) -> bool:
    """Return whether the task is orphaned without a service, or is marked for removal and no agent is running it."""
    state = task.status.state
    if state >= TaskState.ORPHANED and not task.service_id:
        return True
    return task.desired_state is TaskState.REMOVE and (state < TaskState.ASSIGNED or state >= TaskState.COMPLETE)


def _is_finished(task: Task) -> bool:
    """Return whether the task has ended or will never start."""
    state = task.status.state
    return state > TaskState.RUNNING or (state < TaskState.ASSIGNED and task.desired_state > TaskState.RUNNING)
