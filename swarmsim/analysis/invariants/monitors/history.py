"""Checks that the reaper leaves a slot as many tasks as its limit asks for."""

from collections import Counter
from typing import ClassVar

from swarmsim.api.states import Component, TaskState
from swarmsim.trace.events import ClusterChanged, ServiceChanged, TaskChanged
from swarmsim.trace.recorder import Recorded
from .base import ObservedRun, RunMonitor


class HistoryMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "history-too-short": "A slot keeps fewer tasks than the history limit or `max_attempts` asks for.",
    }

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._counts: Counter[tuple[str, int | str]] = Counter()  # the tasks in the store, by service and slot
        self._max_attempts: dict[str, int] = {}  # by service
        self._changed_at = 0  # when a limit may last have changed, or a task was deleted for another reason
        self.handlers = {TaskChanged: self._on_task, ServiceChanged: self._on_limit, ClusterChanged: self._on_limit}

    def _on_limit(self, recorded: Recorded) -> None:
        self._changed_at = recorded.at
        if type(recorded.event) is ServiceChanged:
            self._max_attempts[recorded.event.service] = recorded.event.max_attempts

    def _on_task(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        if e.action == "UPDATE" or e.iteration is not None:
            return
        slot = e.service, e.slot or e.node
        self._counts[slot] += 1 if e.action == "CREATE" else -1
        if e.action == "CREATE":
            return
        if e.component is not Component.REAPER or e.desired is TaskState.REMOVE or e.service not in self._max_attempts:
            self._changed_at = recorded.at
        elif self._changed_at <= self._idle.idle_at and (swarm := self._cluster.store().cluster) is not None:
            # A new leader counts restart attempts from the history (taskreaper/task_reaper.go `tick`).
            attempts = self._max_attempts[e.service]
            limit = attempts + 1 if attempts else swarm.spec.task_history_limit
            if not 0 <= limit <= self._counts[slot]:
                template = "the history of {name} was cut to {count}, though the limit is {limit}"
                self.report("history-too-short", template, e, count=self._counts[slot], limit=limit)
