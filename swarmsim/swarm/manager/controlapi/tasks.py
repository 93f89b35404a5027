"""Serves the control API's requests for tasks. Follows SwarmKit's manager/controlapi/task.go."""

from swarmsim.api import messages as m
from swarmsim.api.objects import Task
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from .lookup import RequestHandlers, find


class TasksApi:
    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.serve: RequestHandlers = {m.GetTask: self.get}

    def get(self, request: m.GetTask, out: Outbox) -> Task:
        return find(self.store, Task, request.task_id)
