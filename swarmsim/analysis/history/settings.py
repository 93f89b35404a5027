"""Reads from the trace which setting of a service took a replica away, kept it away, or let a failed release stay."""

from swarmsim.api.states import TaskState, UpdateState
from swarmsim.trace.events import TaskNotPlaced
from . import History
from .downtime import first_loss
from .outage_causes import event_behind
from .reasons import Status, View
from .step_function import Period
from .unsuitable import matching_nodes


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
    """Return the setting if the outage began because an update stopped a task before its successor ran, or "".

    It is not named if the old task held what the new one needs, because the new one could not have started first.
    """
    loss = first_loss(history, name, View.AVAILABLE, outage)
    if loss is None or event_behind(history, loss) is loss.event:
        return ""
    old = history.tasks.by_id[loss.event.event.task]
    stop = next(write for write in old.events if write.event.desired is TaskState.SHUTDOWN)
    service = history.services.by_name[name]
    tasks = (history.tasks.by_id[task] for task in service.tasks)
    new = next((t for t in tasks if t.last.name == old.last.name and t.events[0].event.index == stop.event.index), None)
    if new is None:
        return ""  # only `stop-first` creates the new task in the write that stops the old one
    spec, record = service.spec_at_time(stop.at), history.replicas.tasks[new.last.task]
    had_to_wait = TaskNotPlaced in record.latest and any(write.event.now is TaskState.ASSIGNED for write in new.events)
    nodes = sum(steps.at(stop.at) is None for steps in history.derived(matching_nodes, spec.constraints).values())
    if had_to_wait or 0 < spec.max_per_node * nodes <= spec.replicas:
        return ""
    is_rollback = service.update.at(stop.at) is UpdateState.ROLLBACK_STARTED
    return f"deploy.{'rollback' if is_rollback else 'update'}_config.order: stop-first"
