"""Repairs the tasks that the previous leader left behind, when an orchestrator starts on a new leader.

Follows SwarmKit's manager/orchestrator/taskinit/init.go. It deletes the tasks of deleted services, lets each service
mode fix its own tasks, resumes interrupted restart delays, and rebuilds the restart history.
"""

from typing import Protocol

from swarmsim.api.objects import Service, Task
from swarmsim.api.states import TaskState
from swarmsim.machine import Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from ..hook_durations import ask_duration
from .restart import RestartSupervisor, start_now, trace_own_delay
from .signals import Work
from .slot import SlotTuple, slot_tuple
from .task import StoreChange, commit_changes, delete_task, restart_delay, task_time


class InitHandler(Protocol):
    """The part of the startup check that depends on the service mode."""

    def is_related(self, service: Service) -> bool: ...

    def fix_task(self, task: Task, out: Outbox) -> StoreChange | None:
        """Handle any events that the task missed, by returning a change or by queuing a restart."""


def check_tasks(store: MemoryStore, handler: InitHandler, restarts: RestartSupervisor, out: Outbox) -> Work:
    """Check and repair all tasks that `handler` is responsible for (init.go `CheckTasks`)."""
    changes: list[StoreChange] = []
    slots: dict[tuple[str, SlotTuple], tuple[Service, list[Task]]] = {}  # by service ID and slot
    for task in store.tasks.values():
        if not task.service_id:
            continue
        service = store.services.get(task.service_id)
        if service is None:
            changes.append(delete_task(task.id, out.cause))
        elif handler.is_related(service):
            _, slot_tasks = slots.setdefault((service.id, slot_tuple(service, task)), (service, []))
            slot_tasks.append(task)
            fix = handler.fix_task(task, out)
            if fix is not None:
                changes.append(fix)
            if task.desired_state is TaskState.READY and task.status.state <= TaskState.COMPLETE:
                changes.append(_resume_delayed_start(task, restarts, out))
    yield from commit_changes(changes, out.cause, out)
    for (_, slot), (service, tasks) in slots.items():
        _rebuild_history(service, slot, tasks, restarts)


def _resume_delayed_start(task: Task, restarts: RestartSupervisor, out: Outbox) -> StoreChange:
    """Return a change that releases the task after the rest of its delay, without waiting for an old task."""
    # The rest of the delay, but at most the whole delay.
    whole = ask_duration(restarts.delay_of, task, restart_delay(task))
    delay = min(whole, task_time(task) + whole - out.now)
    if delay <= 0:
        return start_now(task.id)
    trace_own_delay(restarts, task, delay, out)
    cause = out.cause

    def change(tx: Transaction) -> None:
        current: Task | None = tx.get(Task, task.id)
        if current is not None and current.desired_state is TaskState.READY:
            restarts.delay_start(None, task.id, delay, tx.now, cause, out)

    return change


def _rebuild_history(service: Service, key: SlotTuple, tasks: list[Task], restarts: RestartSupervisor) -> None:
    """Record a restart for each task with the slot's highest spec version, except the oldest one."""
    versions = [task.spec_version for task in tasks if task.spec_version is not None]
    newest = max(versions, default=0)
    newest_tasks = sorted((t for t in tasks if t.spec_version == newest), key=lambda t: t.created_at)
    for task in newest_tasks[1:]:
        restarts.record(service, key, task, task.created_at)
