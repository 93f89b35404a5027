"""Reads from the trace which setting of a service took a replica away, kept it away, or let a failed release stay."""

from __future__ import annotations

from swarmsim.api.states import TaskState, UpdateState
from swarmsim.api.values import Micros, format_duration
from swarmsim.text import format_length
from . import History
from .downtime import first_loss
from .outage_causes import event_behind
from .reasons import Status, View
from .step_function import Period


def restart_limit(history: History, status: Status) -> str:
    """Return the key of `restart_policy` because of which a task is not restarted, with its value, or ""."""
    task = history.tasks.by_id[status.event.event.task].last
    spec = history.replicas.versions.get((task.service, task.template))
    if spec is None:
        return ""
    if spec.condition == "none" or (spec.condition == "on-failure" and task.now is TaskState.COMPLETE):
        return f"condition: {spec.condition}"
    return f"max_attempts: {spec.max_attempts}" if 0 < spec.max_attempts < task.generation else ""


def stop_first_setting(history: History, name: str, outage: Period) -> str:
    """Return the setting if the outage began because an update stopped a task before its successor ran, or ""."""
    loss = first_loss(history, name, View.AVAILABLE, outage)
    if loss is None or event_behind(history, loss) is loss.event:
        return ""
    old = history.tasks.by_id[loss.event.event.task]
    stop = next(write for write in old.events if write.event.desired is TaskState.SHUTDOWN)
    others = (history.tasks.by_id[task] for task in history.services.by_name[name].tasks)
    if not any(task.last.name == old.last.name and task.events[0].event.index == stop.event.index for task in others):
        return ""  # only `stop-first` creates the new task in the write that stops the old one
    is_rollback = history.services.by_name[name].update.at(stop.at) is UpdateState.ROLLBACK_STARTED
    return f"deploy.{'rollback' if is_rollback else 'update'}_config.order: stop-first"


def explain_late_failure(history: History, name: str, at: Micros) -> list[str]:
    """Name `monitor` if an update has completed, and the first of its tasks to fail did so after that time."""
    service = history.services.by_name.get(name)
    if service is None or service.update.at(at) is not UpdateState.COMPLETED:
        return []
    spec = service.spec_at_time(at)
    tasks = (history.tasks.by_id[task] for task in service.tasks)
    writes = sorted(write for task in tasks if task.last.template == spec.template for write in task.events)
    failed = next((write for write in writes if write.event.now is TaskState.FAILED and write.at <= at), None)
    started = (
        w.at for w in writes if failed and w.event.task == failed.event.task and w.event.now is TaskState.RUNNING
    )
    if failed is None or (ran := failed.at - next(started, failed.at)) <= spec.monitor:
        return []
    setting = f"`deploy.update_config.monitor: {format_duration(spec.monitor)}`"
    return [
        f"{failed.event.name} failed after {format_length(ran)}, but an update watches each task only for {setting}."
    ]
