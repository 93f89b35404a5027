"""Checks two of the leader's timers: the scheduler's debounce delay, and the orphaning of a dead node's tasks."""

from typing import ClassVar

from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..active_faults import NEVER, Disturbance
from ..time_limits import SETTLE_TIME, TIME_MARGIN
from .base import ObservedRun, RunMonitor

#: The time for which the scheduler waits for further commits (scheduler.go `commitDebounceGap`).
DEBOUNCE: Micros = 50_000
#: The tasks of a node that is DOWN for this long become ORPHANED (dispatcher.go `defaultNodeDownPeriod`).
DOWN_PERIOD: Micros = 24 * 3_600_000_000

_DISTURBANCES = Disturbance.ANY_FAULT | Disturbance.NEW_LEADER

UNDISTURBED_PLACEMENT = "a task is placed in an undisturbed swarm"


class TimerMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "placed-without-debounce": "The scheduler skips its debounce delay.",
        "task-not-orphaned": "A dead node's tasks are not orphaned after a day.",
    }

    situations = (UNDISTURBED_PLACEMENT,)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._last_commit_at: Micros = 0
        self._burst_began_at: Micros = -TIME_MARGIN  # the time of the first commit after a pause
        self.handlers = {
            events.EntriesApplied: self._on_commit,
            events.TaskPlaced: self._on_task_placed,
            events.FaultEnded: self._on_fault_ended,
        }

    def _on_commit(self, recorded: Recorded) -> None:
        if recorded.at - self._last_commit_at > 2 * TIME_MARGIN:
            self._burst_began_at = recorded.at
        self._last_commit_at = recorded.at

    def _on_task_placed(self, recorded: Recorded) -> None:
        e: events.TaskPlaced = recorded.event
        is_undisturbed = self._faults.is_quiet(_DISTURBANCES, recorded.at - SETTLE_TIME)
        self.reach(UNDISTURBED_PLACEMENT, when=is_undisturbed)
        _, created_at = self._view.created.get(e.task, (0, NEVER))
        if is_undisturbed and created_at >= self._burst_began_at > recorded.at - DEBOUNCE:
            template = "{name} was placed without waiting for more commits"
            self.report("placed-without-debounce", template, self._view.tasks[e.task], node=e.node)

    def _on_fault_ended(self, recorded: Recorded) -> None:
        """Check that tasks were orphaned, if a leader could write at the deadline. A new leader resets the timer."""
        for node in (id for id, node in self._view.nodes.items() if node.status.state is NodeState.DOWN):
            since = self._faults.last(Disturbance.NODE_STATE, node)
            due = max(since, self._faults.last(_DISTURBANCES)) + DOWN_PERIOD + SETTLE_TIME
            if due < self._last_commit_at or (due < recorded.at and self._idle.is_idle(recorded.at)):
                for task in self._view.on_node[node].values():
                    template = "{name} is still {state} on {node}, which has been DOWN for a day"
                    self.report("task-not-orphaned", template, task, state=task.state.name)
