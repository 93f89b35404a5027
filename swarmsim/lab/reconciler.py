"""The interface of the reconciler lab: a view of the swarm's store, and two writes."""

from typing import NamedTuple

from .calls import HandlerCall


class Service(NamedTuple):
    """The desired state of the service."""

    replicas: int
    image: str
    max_unavailable: int


class Task(NamedTuple):
    """One attempt to run a replica. `state` is "starting", "running" or "ended", as its node last reported."""

    id: str
    slot: int
    image: str
    node: str | None  # None until the scheduler has chosen one
    state: str  # "starting", "running" or "ended", as its node last reported
    stopped: bool  # `stop_task` was called for it


class ServiceReconciler:
    """The base class of a student's `Reconciler`."""

    _created: list[int]
    _stopped: list[str]
    _handler_call: HandlerCall

    def reconcile(self, service: Service, tasks: list[Task], nodes: dict[str, str]) -> None:
        """Compare the service's desired state with the existing tasks. A node is "ready", "unknown" or "down"."""

    def create_task(self, slot: int) -> None:
        """Add a task with the service's current image."""
        if type(slot) is not int or slot < 1:
            raise ValueError(f"a slot is an integer from 1, not {slot!r}")
        self._created.append(slot)
        self._handler_call.mark(slot)

    def stop_task(self, task: Task) -> None:
        """Stop a task permanently."""
        if type(task) is not Task:
            raise TypeError(f"stop_task() takes one of the tasks, not {task!r}")
        self._stopped.append(task.id)
        self._handler_call.mark(task.id)
