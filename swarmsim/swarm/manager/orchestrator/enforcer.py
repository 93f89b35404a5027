"""The base class of the constraint and volume enforcers, which evict tasks after a node or a volume changes.

An enforcer checks all objects of its type at startup, and each object again whenever it changes. It evicts a task by
setting the task's observed state to REJECTED. The orchestrators then handle the restart.
"""

from abc import abstractmethod
from collections.abc import Mapping
from typing import Any, ClassVar, NamedTuple

from swarmsim.api.messages import Committed
from swarmsim.api.objects import Task
from swarmsim.api.states import TaskState
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from swarmsim.swarm.store.actions import UPDATE
from .signals import Work
from .task import StoreChange, commit_changes


class Eviction(NamedTuple):
    task: Task
    cause: int  # the trace event that led to the eviction


class Enforcer(Machine):
    """A leader-only machine that checks objects of type `watched`, and writes `message` and `error` on eviction."""

    watched: ClassVar[type]
    message: ClassVar[str]
    error: ClassVar[str]

    def __init__(self, node: str, store: MemoryStore) -> None:
        self.node = node
        self.store = store

    @abstractmethod
    def _tasks_to_evict(self, obj: Any, /) -> list[Task]:
        """Return the tasks whose requirements the object no longer meets."""

    @abstractmethod
    def _may_evict(self, task: Task) -> bool:
        """Return whether the task, as read in the transaction, can still be evicted."""

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        watched = list(self.store.tables[self.watched].values())
        return self._evict([Eviction(t, out.cause) for obj in watched for t in self._tasks_to_evict(obj)], out)

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert isinstance(message, Committed), f"an enforcer got {message!r}"
        evictions = [
            Eviction(task, change.cause)
            for change in message.changes
            if type(change.new) is self.watched and change.kind is UPDATE
            for task in self._tasks_to_evict(change.new)
        ]
        return self._evict(evictions, out) if evictions else None

    def _evict(self, evictions: list[Eviction], out: Outbox) -> Work:
        if evictions:
            changes = [self._reject(task.id, cause) for task, cause in evictions]
            yield from commit_changes(changes, evictions[0].cause, out)

    def _reject(self, task_id: str, cause: int) -> StoreChange:
        def change(tx: Transaction) -> None:
            task: Task | None = tx.get(Task, task_id)
            if task is not None and self._may_evict(task):
                rejected = {"state": TaskState.REJECTED, "message": self.message, "err": self.error}
                tx.update(task.evolve(status=task.status.evolve(**rejected, timestamp=tx.now)), cause)

        return change
