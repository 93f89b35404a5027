"""Checks two of the leader's timers: the scheduler's debounce delay, and the orphaning of a dead node's tasks."""

from __future__ import annotations

from ..api.states import NodeState, TaskState
from ..api.values import Micros
from ..trace.events import (
    EntriesApplied,
    FaultEnded,
    FaultStarted,
    LeadershipGained,
    NodeChanged,
    TaskChanged,
    TaskPlaced,
)
from ..trace.recorder import Recorded
from .conduct import CALM, MOMENT
from .monitor import Monitor
from .troubles import Troubles

#: The time for which the scheduler waits for further commits (scheduler.go `commitDebounceGap`).
DEBOUNCE: Micros = 50_000
#: The tasks of a node that is DOWN for this long become ORPHANED (dispatcher.go `defaultNodeDownPeriod`).
DOWN_PERIOD: Micros = 24 * 3_600_000_000

# The values of `Monitor.situations`.
CALM_PLACEMENT = "a task is placed in an undisturbed swarm"


class Timers(Monitor):
    situations = (CALM_PLACEMENT,)

    def __init__(self, faults: Troubles) -> None:
        super().__init__()
        self._troubles = faults
        self._disturbed: Micros = -CALM  # the last start or end of a fault, or change of leader
        self._applied: Micros = 0  # the time of the last commit
        self._burst: Micros = -MOMENT  # the time of the first commit after a pause
        self._created: dict[str, Micros] = {}
        self._down: dict[str, Micros] = {}  # node that is DOWN -> since when
        self._tasks: dict[str, TaskChanged] = {}
        self.handlers = {
            EntriesApplied: self._commit,
            TaskChanged: self._task,
            TaskPlaced: self._placed,
            NodeChanged: self._node,
            LeadershipGained: self._disturb,
            FaultStarted: self._disturb,
            FaultEnded: self._fault_ended,
        }

    def _disturb(self, recorded: Recorded) -> None:
        self._disturbed = recorded.at

    def _commit(self, recorded: Recorded) -> None:
        if recorded.at - self._applied > 2 * MOMENT:
            self._burst = recorded.at
        self._applied = recorded.at

    def _task(self, recorded: Recorded) -> None:
        self._created.setdefault(recorded.event.task, recorded.at)
        self._tasks[recorded.event.task] = recorded.event

    def _placed(self, recorded: Recorded) -> None:
        e: TaskPlaced = recorded.event
        is_undisturbed = not self._troubles.cuts and recorded.at - self._disturbed > CALM
        self.reach(CALM_PLACEMENT, when=is_undisturbed)
        if is_undisturbed and self._created.get(e.task, -CALM) >= self._burst > recorded.at - DEBOUNCE:
            template = "{name} was placed without waiting for more commits"
            self.report("placed-without-debounce", template, self._tasks[e.task], node=e.node)

    def _node(self, recorded: Recorded) -> None:
        if recorded.event.state is NodeState.DOWN:
            self._down.setdefault(recorded.event.id, recorded.at)
        else:
            self._down.pop(recorded.event.id, None)

    def _fault_ended(self, recorded: Recorded) -> None:
        """Check that tasks were orphaned in time, if there was a commit after the deadline. A new leader resets it."""
        for node, since in self._down.items():
            due = max(since, self._disturbed) + DOWN_PERIOD + CALM
            if due < self._applied:
                tasks = (task for task in self._tasks.values() if task.node == node and task.action != "REMOVE")
                alive = [task for task in tasks if TaskState.ASSIGNED <= task.now <= TaskState.RUNNING]
                for task in alive:
                    template = "{name} is still {state} on {node}, which has been DOWN for a day"
                    self.report("task-not-orphaned", template, task, state=task.now.name)
        self._disturb(recorded)


__all__ = ["Timers"]
