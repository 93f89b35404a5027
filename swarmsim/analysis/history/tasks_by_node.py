"""Counts the tasks on each node over time by activity, comparing their state in the store with their containers.

A task counts as running while its container runs and has passed its health check, if it has one. A task that is RUNNING
in the store but has no container is `STALE`. Tasks that have ended are not counted.

A container is `STOPPING` from its SIGTERM on, which may come long after the managers gave up its task. The time of the
signal is recorded with the exit. Without it, the first assignments that can tell the node to stop the task count.
"""

from collections import defaultdict
from enum import IntEnum
from functools import cache

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import (
    AssignmentsSent,
    ContainerExited,
    ContainerHealthChanged,
    ContainerStarted,
    TaskChanged,
)
from swarmsim.trace.partitions import Partitions
from swarmsim.trace.recorder import Recorded, Trace
from .services import should_run
from .step_function import StepFunction


class TaskActivity(IntEnum):
    RUNNING = 0
    STALE = 1  # RUNNING in the store, but its container is gone
    STOPPING = 2  # its container got SIGTERM, and still runs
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
    reader = _Reader(trace)
    for recorded in trace.of(TaskChanged, ContainerHealthChanged, ContainerStarted, ContainerExited, AssignmentsSent):
        reader.send_signals(recorded.at)
        if type(recorded.event) is AssignmentsSent:
            reader.on_assignments_sent(recorded)
        elif type(recorded.event) is TaskChanged:
            reader.on_task_changed(recorded)
        elif type(recorded.event) is ContainerHealthChanged:
            reader.on_health_changed(recorded)
        else:
            reader.on_container_event(recorded)
    return dict(reader.nodes)


class _Reader:
    def __init__(self, trace: Trace) -> None:
        self._partitions = cache(lambda: Partitions(trace))
        exits = [r.event for r in trace.of(ContainerExited)]
        #: The signals that are still to come, as (time, task), latest first.
        self._signals = sorted(((e.signalled_at, e.task) for e in exits if e.signalled_at is not None), reverse=True)
        self._known_ends = {e.task for e in exits if e.signalled_at is not None or e.why != "stopped"}
        self._untold: defaultdict[str, list[str]] = defaultdict(list)  # node -> the other tasks that it should stop
        self._stopping: set[str] = set()
        self.nodes: defaultdict[str, NodeTasks] = defaultdict(NodeTasks)
        self._tasks: dict[str, TaskChanged] = {}
        self._containers: dict[str, str] = {}  # task -> the node on which its container runs
        self._awaiting_health: dict[str, None] = {}  # tasks whose health check has not succeeded yet
        self._classified: dict[str, tuple[str, TaskActivity]] = {}  # task -> the node and activity it is counted under

    def send_signals(self, until: Micros) -> None:
        while self._signals and self._signals[-1][0] <= until:
            self._begin_stop(*self._signals.pop())

    def on_assignments_sent(self, recorded: Recorded) -> None:
        node = recorded.event.node
        if node in self._untold and node not in self._partitions().at(recorded.at).cut_off:
            for task in self._untold.pop(node):
                self._begin_stop(recorded.at, task)

    def _begin_stop(self, at: Micros, task: str) -> None:
        self._stopping.add(task)
        self._recount(at, task)

    def on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        before = self._tasks.get(e.task)
        self._tasks[e.task] = e
        if e.task in self._containers and e.task not in self._known_ends and not should_run(e):
            self._untold[e.node].append(e.task)
        # Count only changes of state. For a task's first event, the previous state is `was`.
        if e.now is not (before.now if before is not None else e.was):
            if e.now in (TaskState.FAILED, TaskState.REJECTED):
                self.nodes[e.node].failed.append(recorded.at)
            elif e.now is TaskState.COMPLETE:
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
        container_node, is_stopping = self._containers.get(task), task in self._stopping
        current = classify_task(self._tasks.get(task), container_node, task in self._awaiting_health, is_stopping)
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
    task: TaskChanged | None, container_node: str | None, awaiting_health: bool = False, is_stopping: bool = False
) -> tuple[str, TaskActivity] | None:
    """Return the task's node and activity, or None if it has ended and has no container.

    `task` is its latest version in the store, and `container_node` is the node on which its container runs.
    `awaiting_health` is true if it has a health check that has not succeeded yet.
    """
    if container_node is not None:
        if is_stopping:
            return container_node, TaskActivity.STOPPING
        return container_node, TaskActivity.STARTING if awaiting_health else TaskActivity.RUNNING
    if task is None or task.action == "REMOVE":
        return None
    if task.now is TaskState.RUNNING:
        return task.node, TaskActivity.STALE
    if not should_run(task) or task.now > TaskState.RUNNING:
        return None
    return (NO_NODE, TaskActivity.WAITING) if task.now < TaskState.ASSIGNED else (task.node, TaskActivity.STARTING)
