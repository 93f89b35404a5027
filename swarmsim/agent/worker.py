"""The worker: the tasks of one node, each carried by a handler of its own, kept over restarts of the engine.

SwarmKit agent/worker.go, agent/task.go, agent/storage.go. There is one operation a task at a time. A change of the task
cancels one that waits, and an operation that was cancelled is tried again after a second: so a running container that
is told to stop runs on for that second. A lower desired state than the known one is ignored. Nothing is restarted here:
a container that exits ends its task for good.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from dataclasses import dataclass
from typing import Any

from ..api import task_state
from ..api.objects import Task, TaskStatus
from ..machine import Micros, Outbox
from ..trace.events import TaskAccepted
from .controller import RETRY_DELAY, Binding, DeadlineExceeded, Operation, Step, do, fatal, has_binding, remove


@dataclass(slots=True)
class Managed:
    """One task with its own idea of its status. `epoch` grows when a change ends what was under way.

    `operation`: None while there is nothing to do, or a pause before the next try.
    """

    task: Task
    status: TaskStatus
    epoch: int = 0
    operation: Operation | None = None


Report = Callable[[str, TaskStatus, Outbox], None]


class Worker:
    def __init__(self, binding: Binding, report: Report) -> None:
        self.tasks: dict[str, Managed] = {}
        self._binding = binding
        self._report = report

    def restore(self, saved: Mapping[Any, Any], out: Outbox) -> None:
        """After a restart: assigned tasks go on with the saved status (agent/worker.go `Init`)."""
        for task, status in saved.values():
            managed = self.tasks[task.id] = Managed(task, status)
            out.start(self._run(managed, out))

    def replace(self, tasks: tuple[tuple[Task, int], ...], out: Outbox) -> None:
        """A complete assignment: tasks that are not listed are removed, after the others have begun (`reconcile`)."""
        listed = {task.id for task, _ in tasks}
        for task, cause in tasks:
            self.assign(task, cause, out)
        for id in [id for id in self.tasks if id not in listed]:
            self.remove(id, out)

    def assign(self, task: Task, cause: int, out: Outbox) -> None:
        out.cause = cause or out.cause
        managed = self.tasks.get(task.id)
        if managed is None:
            managed = self.tasks[task.id] = Managed(task, task.status)
        elif task.desired_state < managed.task.desired_state:
            return  # never goes back
        elif task.desired_state == managed.task.desired_state and task.spec == managed.task.spec:
            managed.task = task
            self._save(managed, out)
            return
        managed.task = task
        self._save(managed, out)
        self._changed(managed, out)

    def _changed(self, managed: Managed, out: Outbox) -> None:
        """Cancel an operation that waits; what is no wait goes to its end, and the step after it heeds the change."""
        operation = managed.operation
        if operation is None:
            out.start(self._run(managed, out))
        elif operation.error_if_cancelled is not None:
            operation.cancelled, managed.operation = True, None
            managed.epoch += 1
            self._took(managed, fatal(managed.status, operation.error_if_cancelled), out)
        elif operation.waits:
            operation.cancelled = True
            ends_well = managed.task.spec.container.behaviour.on_stop == "complete"
            out.start(self._run(managed, out, pause=0 if ends_well else RETRY_DELAY))

    def remove(self, task_id: str, out: Outbox) -> None:
        """The managers deleted the task: its container goes, and it is forgotten."""
        managed = self.tasks.pop(task_id, None)
        if managed is None:
            return
        managed.epoch += 1
        out.save({task_id: None})
        out.start(remove(managed.task, managed.status, self._binding, out))

    def _save(self, managed: Managed, out: Outbox) -> None:
        out.save({managed.task.id: (managed.task, managed.status)})

    def _run(self, managed: Managed, out: Outbox, pause: Micros = 0) -> Generator[Any, Any, None]:
        """Step after step until there is nothing to do, or a change begins another run."""
        managed.epoch += 1
        epoch = managed.epoch
        if pause:
            managed.operation = None
            yield out.sleep(pause)
        while managed.epoch == epoch:
            operation = managed.operation = Operation()
            try:
                step = yield from do(managed.task, managed.status, self._binding, operation, out)
            except DeadlineExceeded:
                if managed.epoch == epoch:
                    out.start(self._run(managed, out, RETRY_DELAY))
                return
            if managed.epoch != epoch:
                return
            if step is None:
                if not operation.waits:
                    managed.operation = None
                return
            self._took(managed, step, out)

    def _took(self, managed: Managed, step: Step, out: Outbox) -> None:
        """The task is in its next state: that is kept, and reported."""
        state = step.state
        managed.status = TaskStatus(state, step.message, step.err, out.now, step.exit_code)
        self._save(managed, out)
        if state == task_state.ACCEPTED:
            out.emit(TaskAccepted(out.address.node, managed.task.id, managed.task.name))
        elif state == task_state.RUNNING and has_binding(managed.task):
            self._binding.activate(managed.task, out)
        elif state > task_state.RUNNING and has_binding(managed.task):
            self._binding.remove(managed.task, out)
        self._report(managed.task.id, managed.status, out)
