"""Checks for churn: an undisturbed swarm must not keep stopping tasks that it has only just started."""

from __future__ import annotations

from collections import defaultdict
from typing import ClassVar

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import TaskChanged
from swarmsim.trace.recorder import Recorded
from ..active_faults import ActiveFaults, Disturbance
from ..store_view import StoreView
from .base import Monitor

CHURN = "never-rests"

_CAUSES = Disturbance.ANY_FAULT | Disturbance.COMMAND | Disturbance.NEW_LEADER | Disturbance.NODE_STATE


class ChurnMonitor(Monitor):
    """A monitor that counts each service's running tasks that were created and stopped since the last disturbance.

    An update or a rebalancing replaces each slot only once, which is allowed. A failing task counts as a disturbance.
    """

    kinds: ClassVar[dict[str, str]] = {
        "never-rests": "Running tasks are replaced again and again, without a fault, command or failure.",
    }

    def __init__(self, view: StoreView, faults: ActiveFaults) -> None:
        super().__init__()
        self._view = view
        self._faults = faults
        self._created: dict[str, Micros] = {}  # by task
        self._stopped: defaultdict[str, list[Micros]] = defaultdict(list)  # by service: when those tasks were created
        self.handlers = {TaskChanged: self._on_task_changed}

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        if e.action == "CREATE":
            self._created[e.task] = recorded.at
        elif e.now is not e.was and e.now in (TaskState.FAILED, TaskState.REJECTED) and e.desired <= TaskState.COMPLETE:
            self._stopped[e.service].clear()
        elif e.task in self._created and e.now is TaskState.RUNNING and e.desired >= TaskState.SHUTDOWN:
            created_at = self._created.pop(e.task)
            if e.iteration is not None or (since := self._faults.quiet_since(_CAUSES)) is None:
                return
            stopped = self._stopped[e.service] = [at for at in (*self._stopped[e.service], created_at) if at >= since]
            if len(stopped) > 2 + self._count_slots(e.service):
                template = "{service} never stabilizes: {count} running tasks were replaced again without a disturbance"
                self.report(CHURN, template, e, count=len(stopped))

    def _count_slots(self, service: str) -> int:
        tasks = (task for task in self._view.tasks.values() if task.service_name == service)
        return len({task.slot or task.node_id for task in tasks})
