"""Finds the tasks that started while the container that they replace was still running.

A replacement waits for the old task to stop, but only for one minute (restart.go `defaultOldTaskTimeout`), whatever the
stop grace period is. This applies to a `stop-first` update, and to a task that is moved off its node.
"""

from typing import NamedTuple

from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerStarted
from swarmsim.trace.recorder import Recorded, Trace
from .nodes import NodeHistories
from .tasks import TaskHistories, TaskHistory

#: One minute, less an allowance for the commit of the new task, because the wait starts before that commit.
MIN_EXPIRED_WAIT: Micros = 59_000_000


class ExpiredWait(NamedTuple):
    """The container of `name` started with the event `recorded`, while its predecessor still ran on `old_node`."""

    recorded: Recorded
    name: str
    old_node: str


def read_expired_waits(trace: Trace, tasks: TaskHistories, nodes: NodeHistories) -> list[ExpiredWait]:
    waits = []
    running: dict[str, dict[str, str]] = {}  # the task's name -> task -> the node of its container
    for recorded in trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        slot = running.setdefault(e.name, {})
        if type(e) is ContainerExited:
            slot.pop(e.task, None)
            continue
        if slot and e.task in tasks.by_id and (released_at := _late_release(tasks.by_id[e.task])) is not None:
            # No task waits for one on a node that is DOWN.
            awaited = [n for n in slot.values() if nodes.by_name[n].state.at(released_at) is not NodeState.DOWN]
            if awaited:
                waits.append(ExpiredWait(recorded, e.name, awaited[-1]))
        slot[e.task] = e.node
    return waits


def _late_release(task: TaskHistory) -> Micros | None:
    """Return when the task was allowed to start, if it had waited for a minute by then."""
    at = next((r.at for r in task.events if r.event.desired is not TaskState.READY), task.created_at)
    return at if at - task.created_at >= MIN_EXPIRED_WAIT else None
