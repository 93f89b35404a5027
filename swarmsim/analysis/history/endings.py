"""Decides whether a service's tasks have finished their work. Measures and the check *harm* ask here.

At the end of a run, the tasks keep running, have finished as meant, or have ended although they should not have. Tasks
that the swarm always restarts keep running, even if one is missing at that moment.

Only jobs and *one-off tasks* are meant to finish. A one-off task is not always restarted, and either has the role of a
job, or has had a `run` time in every version.
"""

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, RestartRefused, ServiceChanged
from .reasons import View
from .services import ServiceHistory, should_run

if TYPE_CHECKING:
    from . import History

MIN_PERIODIC_DELAY: Micros = 60_000_000


class Ending(Enum):
    RUNS = auto()
    FINISHED = auto()
    ENDED = auto()


class Work(NamedTuple):
    """How far a service does its work at the end of the run."""

    ending: Ending
    done: int  # the replicas that are available or have finished as meant; for a job, its completed tasks
    needed: int
    lost_on: str = ""  # for a global job: a node whose task was shut down before it completed

    @property
    def is_short(self) -> bool:
        return self.done < self.needed


def finishes_with_code_0(spec: ServiceChanged) -> bool:
    """Return whether a container of this version still counts as available after it has exited with code 0."""
    rests = spec.condition != "any" or spec.restart_delay >= MIN_PERIODIC_DELAY
    return spec.mode.endswith("job") or (rests and not spec.ports and not spec.has_host_port)


def is_meant_to_finish(service: ServiceHistory) -> bool:
    return service.event is not None and service.event.condition != "any" and not service.used_to_keep_running


def work_at_end(history: History, name: str) -> Work:
    service, record = history.services.by_name[name], history.replicas.of(name)
    if service.is_job and not service.removed:
        return _work_of_job(history, service)
    available, desired = record.counts[View.AVAILABLE].at(history.end), service.desired.now
    if service.event is None or service.event.condition == "any" or service.running.now >= desired:
        return Work(Ending.RUNS, available, desired)
    if not service.event.ends_alone and name in history.application.jobs:
        # Its `run` time is unknown, so it is enough that it has started, or had finished before the run.
        current = ((task, e) for task in record.tasks if (e := task.stored) and e.template == service.event.template)
        if len({task.name for task, e in current if task.has_answered or e.now is TaskState.COMPLETE}) >= desired:
            return Work(Ending.FINISHED, desired, desired)
    elif is_meant_to_finish(service) or name in history.application.jobs:
        if name in history.application.jobs:  # one with a published port is not available once it has finished
            newest = (replica.newest.stored for replica in record.replicas.values() if replica.newest)
            available = max(available, sum(e is not None and e.now is TaskState.COMPLETE for e in newest))
        return Work(Ending.FINISHED if available >= desired else Ending.ENDED, available, desired)
    return Work(Ending.ENDED, min(available, service.running.now), desired)


def has_finished(history: History, name: str) -> bool:
    """Return whether a service that is no job ends with all its tasks finished, and none running."""
    service = history.services.by_name[name]
    is_idle = service.desired.now > 0 and not (service.is_job or service.removed or service.running.now)
    return is_idle and work_at_end(history, name).ending is Ending.FINISHED


def exits_as_meant(history: History, name: str) -> bool:
    """Return whether a one-off task has finished, or a service that is no server is restarted after each clean exit."""
    service = history.services.by_name[name]
    spec = service.event
    if spec is None or spec.condition != "any":
        return work_at_end(history, name).ending is Ending.FINISHED
    if not spec.ends_alone or spec.ports or spec.has_host_port or service.used_to_keep_running:
        return False
    if name in history.application.servers and not finishes_with_code_0(spec):
        return False
    exits = (task.latest.get(ContainerExited) for task in history.replicas.of(name).tasks)
    last_exits = {ended.event.name: ended.event for ended in exits if ended is not None}
    return bool(last_exits) and all(last.why == "exited" and last.code == 0 for last in last_exits.values())


def _work_of_job(history: History, job: ServiceHistory) -> Work:
    """Judge the job's current iteration. It needs no more tasks for as long as it may still reach its completions."""
    assert job.event is not None
    newest, done = {}, job.completed.now
    for task in history.replicas.of(job.name).tasks:
        if task.stored is not None and task.stored.iteration == job.event.iteration:
            newest[task.name] = task
    given_up = sum(RestartRefused in task.latest for task in newest.values())
    stored = [task.stored for task in newest.values() if task.stored and RestartRefused not in task.latest]
    needed, lost = job.event.completions, []
    if job.mode == "global-job":
        lost = [e.node for e in stored if not should_run(e) and e.now is not TaskState.COMPLETE]
        needed = done + given_up + len(lost)
    if any(should_run(e) and e.now <= TaskState.RUNNING for e in stored) or (done < needed and not (given_up or lost)):
        return Work(Ending.RUNS, done, done)
    return Work(Ending.FINISHED if done >= needed else Ending.ENDED, done, needed, min(lost, default=""))
