"""What the tasks of each node are doing over time, the store's word and the world's told apart.

A task counts as running while its container really runs and, with a health check, has become healthy; where the store
still says RUNNING and the container is gone, it is a `STALE` one. What has ended counts no more.
"""

from __future__ import annotations

from enum import IntEnum

from ..api import task_state
from ..api.values import Micros
from ..trace.events import ContainerExited, ContainerHealthChanged, ContainerStarted, TaskChanged
from ..trace.recorder import Recorded, Trace
from .services import is_wanted
from .step_function import StepFunction


class Doing(IntEnum):
    """What a task is doing."""

    RUNNING = 0
    STALE = 1  # it runs by the store alone
    STOPPING = 2  # it runs and is no longer wanted
    STARTING = 3
    WAITING = 4  # no node has it yet


Counts = tuple[int, ...]  # one for each of Doing
NONE: Counts = (0,) * len(Doing)
NOWHERE = ""  # the place of tasks that have no node


class NodeTasks:
    """The tasks of one node: how many do what, and when some ended by themselves."""

    def __init__(self) -> None:
        self.counts: StepFunction[Counts] = StepFunction(NONE)
        self.failed: list[Micros] = []
        self.completed: list[Micros] = []

    def add(self, at: Micros, doing: Doing, change: int) -> None:
        counts = list(self.counts.now)
        counts[doing] += change
        assert counts[doing] >= 0, f"{counts[doing]} tasks are {doing.name} at {at}"
        self.counts.put(at, tuple(counts))


def tasks_by_node(trace: Trace) -> dict[str, NodeTasks]:
    """For each node that ever had a task; those without a node under `NOWHERE`."""
    reader = _Reader()
    for recorded in trace.of(TaskChanged, ContainerHealthChanged, ContainerStarted, ContainerExited):
        if type(recorded.event) is TaskChanged:
            reader.task(recorded)
        elif type(recorded.event) is ContainerHealthChanged:
            reader.health(recorded)
        else:
            reader.container(recorded)
    return reader.nodes


class _Reader:
    def __init__(self) -> None:
        self.nodes: dict[str, NodeTasks] = {}
        self._tasks: dict[str, TaskChanged] = {}
        self._containers: dict[str, str] = {}  # task -> the node on which its container runs
        self._unproven: dict[str, None] = {}  # tasks whose health check has not succeeded yet
        self._places: dict[str, tuple[str, Doing]] = {}  # task -> where it counts, and as what

    def _node(self, name: str) -> NodeTasks:
        known = self.nodes.get(name)
        if known is None:
            known = self.nodes[name] = NodeTasks()
        return known

    def task(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        before = self._tasks.get(e.task)
        self._tasks[e.task] = e
        if e.now is not (before.now if before is not None else e.was):
            if e.now in (task_state.FAILED, task_state.REJECTED):
                self._node(e.node).failed.append(recorded.at)
            elif e.now is task_state.COMPLETE:
                self._node(e.node).completed.append(recorded.at)
        self._count(recorded.at, e.task)

    def container(self, recorded: Recorded) -> None:
        e: ContainerStarted | ContainerExited = recorded.event
        if type(e) is ContainerStarted:
            self._containers[e.task] = e.node
        else:
            self._containers.pop(e.task, None)
            self._unproven.pop(e.task, None)
        self._count(recorded.at, e.task)

    def health(self, recorded: Recorded) -> None:
        e: ContainerHealthChanged = recorded.event
        if e.health == "starting":
            self._unproven[e.task] = None
        elif e.health == "healthy":
            self._unproven.pop(e.task, None)
            self._count(recorded.at, e.task)

    def _count(self, at: Micros, task: str) -> None:
        now = place(self._tasks.get(task), self._containers.get(task), task in self._unproven)
        before = self._places.get(task)
        if now == before:
            return
        if before is not None:
            self._node(before[0]).add(at, before[1], -1)
            del self._places[task]
        if now is not None:
            self._node(now[0]).add(at, now[1], 1)
            self._places[task] = now


def place(task: TaskChanged | None, container: str | None, unproven: bool = False) -> tuple[str, Doing] | None:
    """The node, and what the task is doing there; None: it has ended, and nothing of it runs.

    `task`: what the store holds; `container`: the node on which its container runs; `unproven`: it has a health check
    that has not succeeded yet.
    """
    wanted = is_wanted(task)
    if container is not None:
        return container, Doing.STOPPING if not wanted else Doing.STARTING if unproven else Doing.RUNNING
    if task is None or task.action == "REMOVE":
        return None
    if task.now is task_state.RUNNING:
        return task.node, Doing.STALE
    if not wanted or task.now > task_state.RUNNING:
        return None
    return (NOWHERE, Doing.WAITING) if task.now < task_state.ASSIGNED else (task.node, Doing.STARTING)
