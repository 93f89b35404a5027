"""Counts the tasks on each node over time by activity, comparing their state in the store with their containers.

A task counts as running while its container runs and has passed its health check, if it has one. A task that is RUNNING
in the store but has no container is `STALE`. Tasks that have ended are not counted.
"""

from __future__ import annotations

from collections import defaultdict
from enum import IntEnum

from swarmsim.api import task_state
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerHealthChanged, ContainerStarted, TaskChanged
from swarmsim.trace.recorder import Recorded, Trace
from .services import should_run
from .step_function import StepFunction


class TaskActivity(IntEnum):
    RUNNING = 0
    STALE = 1  # RUNNING in the store, but its container is gone
    STOPPING = 2  # its container runs, but the task should stop
    STARTING = 3
    WAITING = 4  # not yet assigned to a node


Counts = tuple[int, ...]  # indexed by `TaskActivity`
ZERO_COUNTS: Counts = (0,) * len(TaskActivity)
NO_NODE = ""  # the key for tasks that have no node


class NodeTasks:
    """The number of tasks on one node by activity, and the times at which tasks failed or completed."""

    def __init__(self) -> None:
        self.counts: StepFunction[Counts] = StepFunction(ZERO_COUNTS)
        self.failed: list[Micros] = []
        self.completed: list[Micros] = []

    def add(self, at: Micros, activity: TaskActivity, change: int) -> None:
        counts = list(self.counts.now)
        counts[activity] += change
        assert counts[activity] >= 0, f"{counts[activity]} tasks are {activity.name} at {at}"
        self.counts.put(at, tuple(counts))


def tasks_by_node(trace: Trace) -> dict[str, NodeTasks]:
    """Return the task counts of each node that ever had a task. Unassigned tasks are under the key `NO_NODE`."""
    reader = _Reader()
    for recorded in trace.of(TaskChanged, ContainerHealthChanged, ContainerStarted, ContainerExited):
        if type(recorded.event) is TaskChanged:
            reader.on_task_changed(recorded)
        elif type(recorded.event) is ContainerHealthChanged:
            reader.on_health_changed(recorded)
        else:
            reader.on_container_event(recorded)
    return dict(reader.nodes)


class _Reader:
    def __init__(self) -> None:
        self.nodes: defaultdict[str, NodeTasks] = defaultdict(NodeTasks)
        self._tasks: dict[str, TaskChanged] = {}
        self._containers: dict[str, str] = {}  # task -> the node on which its container runs
        self._awaiting_health: dict[str, None] = {}  # tasks whose health check has not succeeded yet
        self._classified: dict[str, tuple[str, TaskActivity]] = {}  # task -> the node and activity it is counted under

    def on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        before = self._tasks.get(e.task)
        self._tasks[e.task] = e
        # Count only changes of state. For a task's first event, the previous state is `was`.
        if e.now is not (before.now if before is not None else e.was):
            if e.now in (task_state.FAILED, task_state.REJECTED):
                self.nodes[e.node].failed.append(recorded.at)
            elif e.now is task_state.COMPLETE:
                self.nodes[e.node].completed.append(recorded.at)
        self._recount(recorded.at, e.task)

    def on_container_event(self, recorded: Recorded) -> None:
        e: ContainerStarted | ContainerExited = recorded.event
        if type(e) is ContainerStarted:
            self._containers[e.task] = e.node
        else:
            self._containers.pop(e.task, None)
            self._awaiting_health.pop(e.task, None)
        self._recount(recorded.at, e.task)

    def on_health_changed(self, recorded: Recorded) -> None:
        e: ContainerHealthChanged = recorded.event
        if e.health == "starting":
            self._awaiting_health[e.task] = None
        elif e.health == "healthy":
            self._awaiting_health.pop(e.task, None)
            self._recount(recorded.at, e.task)

    def _recount(self, at: Micros, task: str) -> None:
        current = classify_task(self._tasks.get(task), self._containers.get(task), task in self._awaiting_health)
        before = self._classified.get(task)
        if current == before:
            return
        if before is not None:
            node, activity = self._classified.pop(task)
            self.nodes[node].add(at, activity, -1)
        if current is not None:
            node, activity = current
            self.nodes[node].add(at, activity, 1)
            self._classified[task] = current


def classify_task(
    task: TaskChanged | None, container_node: str | None, awaiting_health: bool = False
) -> tuple[str, TaskActivity] | None:
    """Return the task's node and activity, or None if it has ended and has no container.

    `task` is its latest version in the store, and `container_node` is the node on which its container runs.
    `awaiting_health` is true if it has a health check that has not succeeded yet.
    """
    should_continue = should_run(task)
    if container_node is not None:
        if not should_continue:
            return container_node, TaskActivity.STOPPING
        return container_node, TaskActivity.STARTING if awaiting_health else TaskActivity.RUNNING
    if task is None or task.action == "REMOVE":
        return None
    if task.now is task_state.RUNNING:
        return task.node, TaskActivity.STALE
    if not should_continue or task.now > task_state.RUNNING:
        return None
    return (NO_NODE, TaskActivity.WAITING) if task.now < task_state.ASSIGNED else (task.node, TaskActivity.STARTING)
