"""Tracks every stored version of each task, and the node on which its container actually runs."""

from bisect import bisect_right
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerStarted, RestartScheduled, TaskChanged, TaskNotAllocated
from swarmsim.trace.recorder import Recorded
from .services import ServiceHistories
from .step_function import StepFunction

if TYPE_CHECKING:
    from . import History


class TaskHistory:
    """The history of one task."""

    __slots__ = ("container", "events")

    def __init__(self) -> None:
        self.events: list[Recorded] = []  # its `TaskChanged` events, oldest first
        self.container: StepFunction[str] = StepFunction("")  # the node on which its container runs, or ""

    @property
    def last(self) -> TaskChanged:
        event: TaskChanged = self.events[-1].event
        return event

    @property
    def created_at(self) -> Micros:
        return self.events[0].at

    @property
    def status_since(self) -> Micros:
        """The time at which its status last changed. `docker service ps` counts from this time."""
        at, status = self.events[0].at, None
        for recorded in self.events:
            e: TaskChanged = recorded.event
            if (e.now, e.message, e.error) != status:
                at, status = recorded.at, (e.now, e.message, e.error)
        return at

    def at(self, time: Micros) -> TaskChanged | None:
        """Return the task's version in the store at `time`, or None if it was not in the store."""
        i = bisect_right(self.events, time, key=lambda recorded: recorded.at)
        version: TaskChanged | None = self.events[i - 1].event if i else None
        return None if version is None or version.action == "REMOVE" else version


class TaskHistories:
    """The history of all tasks by id. Each change is also passed to `services`, with the task's previous version."""

    def __init__(self, services: ServiceHistories) -> None:
        self.by_id: dict[str, TaskHistory] = {}
        self.containers: dict[str, str] = {}  # task -> node, for the containers that are running now
        self.unallocated: dict[str, str] = {}  # task -> the latest reason why it stayed NEW
        self.restarts: dict[str, RestartScheduled] = {}  # by the id of the replacement task
        self._services = services
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            TaskChanged: self._on_task_changed,
            TaskNotAllocated: self._on_task_not_allocated,
            RestartScheduled: self._on_restart_scheduled,
            ContainerStarted: self._on_container_started,
            ContainerExited: self._on_container_exited,
        }

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        task = self.by_id.get(e.task)
        before = None
        if task is None:
            task = self.by_id[e.task] = TaskHistory()
        else:
            before = task.last
        task.events.append(recorded)
        self._services.get(e.service).on_task_changed(recorded, before)

    def _on_task_not_allocated(self, recorded: Recorded) -> None:
        self.unallocated[recorded.event.task] = recorded.event.explanation

    def _on_restart_scheduled(self, recorded: Recorded) -> None:
        self.restarts[recorded.event.replacement] = recorded.event

    def _on_container_started(self, recorded: Recorded) -> None:
        self.containers[recorded.event.task] = recorded.event.node
        self._set_container_node(recorded, recorded.event.node)

    def _on_container_exited(self, recorded: Recorded) -> None:
        self.containers.pop(recorded.event.task, None)
        self._set_container_node(recorded, "")

    def _set_container_node(self, recorded: Recorded, node: str) -> None:
        task = self.by_id.get(recorded.event.task)
        if task is not None:
            task.container.put(recorded.at, node)


def with_readable_name(fact: Any, history: History) -> Any:
    """Name the task in slot 0 of a replicated job `job.0`. Docker names it after its node, which can change."""
    task = history.tasks.by_id.get(getattr(fact, "task", ""))
    if task is None or task.last.slot or not hasattr(fact, "name"):
        return fact
    is_replicated = history.services.by_name[task.last.service].mode == "replicated-job"
    return fact._replace(name=f"{task.last.service}.0") if is_replicated else fact
