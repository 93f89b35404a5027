"""Finds the *broken releases*, and the paused updates that a scenario expects.

A release is broken if its update or rollback is paused at the end of the run, and the new tasks of a slot keep failing
or have used up their attempts. They keep failing if a container has reached the end of its `run` time, as all others
will, or if the slot's last two tasks have failed since the last disturbance and the next one does not work yet. One
such failure is enough in a service whose containers exit by themselves, because a run does not wait for those.

An exit with code 0 is a failure only if the service used to keep running.
"""

from collections.abc import Iterator, Sequence
from itertools import takewhile

from swarmsim.analysis.history import History
from swarmsim.analysis.history.crash_loops import has_reached_run_time
from swarmsim.analysis.history.reasons import Reason, TaskRecord, View
from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.grouping import group_by
from swarmsim.api.states import UPDATE_PAUSED, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, RestartRefused, StepSent, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..consent import LastState, services_accepted
from ..verdict import BoundExpectation
from ..violation import Violation, violation
from .slots import BROKEN_RELEASE, LEFT_EMPTY, NOT_RUNNING

_TEMPLATE = "{service}: the new {failure}, and the update stays {state}"
_NOT_FAILING = (*View.AVAILABLE.value, Reason.PENDING, Reason.NO_ADDRESS)


def expected_pauses(history: History, expectations: Sequence[BoundExpectation]) -> set[str]:
    """Return the services whose update is paused at the end of the run, as the scenario expects."""
    accepted = services_accepted(history, expectations, LastState.PAUSED)
    return accepted & {service.name for service in _paused_services(history)}


def new_tasks(history: History, name: str) -> list[TaskRecord]:
    """Return the tasks that have the service's last spec, oldest first."""
    spec = history.services.by_name[name].event
    return [t for t in history.replicas.of(name).tasks if t.stored and spec and t.stored.template == spec.template]


def broken_releases(history: History, last_disturbance: Micros) -> Iterator[Violation]:
    for service in _paused_services(history):
        assert service.update.now is not None
        for recorded, failure, variant in _lasting_failures(history, service, last_disturbance):
            facts = {"service": service.name, "failure": failure, "state": service.update.now.name.lower()}
            yield violation(BROKEN_RELEASE, _TEMPLATE, at=recorded.at, cause=recorded.seq, variant=variant, **facts)
            break


def _paused_services(history: History) -> Iterator[ServiceHistory]:
    for service in history.services.by_name.values():
        if service.update.now in UPDATE_PAUSED and not service.removed and not service.is_job:
            yield service


def _lasting_failures(history: History, service: ServiceHistory, since: Micros) -> Iterator[tuple[Recorded, str, str]]:
    """Yield the events that show a broken release, each with a text that completes "the new", and a variant."""
    tasks, replicas = new_tasks(history, service.name), history.replicas.of(service.name).replicas
    for task in tasks:
        exited = task.latest.get(ContainerExited)
        if exited and has_reached_run_time(exited, history.trace):
            if exited.event.code or service.used_to_keep_running:
                yield exited, f"containers exit with code {exited.event.code}", ""
    for name, own in group_by(tasks, lambda task: task.name).items():
        newest = own[-1]
        if replicas[name].newest is not newest or replicas[name].status.now is None:
            continue  # the slot has been scaled down, or has gone back to an old task
        if RestartRefused in newest.latest and _state(newest) is not TaskState.COMPLETE:
            yield newest.latest[RestartRefused], f"{name} has failed and is not restarted", LEFT_EMPTY
        status = newest.status.now
        if _state(newest) <= TaskState.RUNNING and status and status.reason not in _NOT_FAILING:
            own.pop()  # the next attempt is under way
        failed = list(takewhile(lambda task: _state(task) in (TaskState.FAILED, TaskState.REJECTED), reversed(own)))
        recent = [task for task in failed[:2] if history.tasks.by_id[task.id].status_since >= since]
        if len(recent) == 2 or (recent and _is_only_attempt(history, service, recent[0])):
            has_run = any(write.event.now is TaskState.RUNNING for write in history.tasks.by_id[recent[0].id].events)
            yield recent[-1].latest[TaskChanged], f"tasks of {name} keep failing", "" if has_run else NOT_RUNNING


def _is_only_attempt(history: History, service: ServiceHistory, task: TaskRecord) -> bool:
    """Return whether no fault explains the failure, and the run does not wait for a second one."""
    life = Period(history.tasks.by_id[task.id].created_at, history.end)
    faults = (action for action in history.entries.actions if not isinstance(action.event, StepSent))
    return bool(service.event and service.event.ends_alone) and not any(fault.is_active_in(life) for fault in faults)


def _state(task: TaskRecord) -> TaskState:
    assert task.stored is not None, f"task {task.id} is not in the store"
    return task.stored.now
