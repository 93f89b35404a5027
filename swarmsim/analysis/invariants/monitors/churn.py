"""Checks for churn: an undisturbed swarm must not keep stopping tasks that it has only just started."""

from __future__ import annotations

from collections import Counter
from typing import ClassVar

from swarmsim.api.states import TaskState
from swarmsim.trace.events import (
    FaultEnded,
    FaultStarted,
    LeadershipGained,
    NodeChanged,
    StepAnswered,
    StepSent,
    TaskChanged,
)
from swarmsim.trace.recorder import Recorded
from ..active_faults import ActiveFaults
from ..store_view import StoreView
from .base import Monitor

CHURN = "never-rests"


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
        self._created: set[str] = set()
        self._stopped: Counter[str] = Counter()
        self._node_states: dict[str, object] = {}
        disturbances = (FaultStarted, FaultEnded, StepSent, StepAnswered, LeadershipGained)
        self.handlers = {
            TaskChanged: self._on_task_changed,
            NodeChanged: self._on_node_changed,
            **dict.fromkeys(disturbances, self._reset),
        }

    def _reset(self, recorded: Recorded) -> None:
        self._created.clear()
        self._stopped.clear()

    def _on_node_changed(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        if self._node_states.get(e.id) != e.state:
            self._node_states[e.id] = e.state
            self._reset(recorded)

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        if e.action == "CREATE":
            self._created.add(e.task)
        elif e.now is not e.was and e.now in (TaskState.FAILED, TaskState.REJECTED) and e.desired <= TaskState.COMPLETE:
            # A failure restarts the service's count.
            del self._stopped[e.service]
        elif e.task in self._created and e.now is TaskState.RUNNING and e.desired >= TaskState.SHUTDOWN:
            self._created.remove(e.task)
            if e.iteration is None and not self._faults.disruptions:
                self._stopped[e.service] += 1
            if self._stopped[e.service] > 2 + self._count_slots(e.service):
                template = "{service} never stabilizes: {count} running tasks were replaced again without a disturbance"
                self.report(CHURN, template, e, count=self._stopped[e.service])

    def _count_slots(self, service: str) -> int:
        tasks = (task for task in self._view.tasks.values() if task.service_name == service)
        return len({task.slot or task.node_id for task in tasks})
