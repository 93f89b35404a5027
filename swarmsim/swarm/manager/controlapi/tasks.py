"""Serves the control API's requests for tasks. Follows SwarmKit's manager/controlapi/task.go."""

from __future__ import annotations

from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.objects import Task
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from .lookup import PendingResponse, RequestHandlers, find, refetch


class TasksApi:
    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.serve: RequestHandlers = {m.GetTask: self.get, m.RemoveTask: self.remove}

    def get(self, request: m.GetTask, out: Outbox) -> Task:
        return find(self.store, Task, request.task_id)

    def remove(self, request: m.RemoveTask, out: Outbox) -> PendingResponse:
        task = find(self.store, Task, request.task_id)

        def change(tx: Any) -> None:
            # Raises if the task was deleted in the meantime.
            refetch(tx, Task, task.id, request.task_id)
            tx.delete(Task, task.id)

        return (yield out.update(change))
