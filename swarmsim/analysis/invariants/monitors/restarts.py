"""Checks that restarts follow the restart policy, and that a job starts no more tasks than its spec allows."""

from collections import Counter, defaultdict
from typing import ClassVar

from swarmsim.api.objects import Task
from swarmsim.api.specs import ReplicatedJob, RestartCondition, RestartPolicy
from swarmsim.api.states import TaskState
from swarmsim.trace.events import LeadershipEnded, RestartRefused, RestartScheduled
from swarmsim.trace.recorder import Recorded
from .base import ObservedRun, RunMonitor

JOB_LIMITED = "a job has more to do than it may start at once"
CONDITION_FORBIDS = "a restart condition forbids a restart"
ATTEMPTS_USED = "a slot uses up its restart attempts"


class RestartMonitor(RunMonitor):
    """A monitor of restart conditions and job limits."""

    kinds: ClassVar[dict[str, str]] = {
        "restart-against-policy": "A task is restarted although its restart condition forbids that.",
        "restart-refused": "A task is not restarted although its policy asks for that.",
        "job-starts-too-many": "A job starts more tasks than it needs.",
        "job-too-concurrent": "A job runs more tasks at once than it may.",
    }

    situations = (JOB_LIMITED, CONDITION_FORBIDS, ATTEMPTS_USED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._created: Counter[tuple[str, int]] = Counter()  # by service and slot; slot 0 covers all nodes
        self._runs: defaultdict[tuple[str, int], dict[str, Task]] = defaultdict(dict)  # the tasks of a job's iteration
        # The iterations in which an eviction has overwritten a completion. The restart of that task may exceed the
        # limit, and `ReconcileService` in jobs/replicated/reconciler.go then underflows and starts all other tasks.
        self._overwritten: set[tuple[str, int | None]] = set()
        self._leadership_ended = False  # a re-elected leader runs two job orchestrators (moby#53632)
        self.handlers = {LeadershipEnded: self._on_leadership_ended}
        self.handlers |= {RestartScheduled: self._on_restart_scheduled, RestartRefused: self._on_restart_refused}
        run.view.watchers[Task].append(self._on_task)

    def _on_leadership_ended(self, recorded: Recorded) -> None:
        self._leadership_ended = True

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if task is None:
            return
        if old is None:
            self._created[task.service_id, task.slot] += 1
        elif old.state is TaskState.COMPLETE and task.state is TaskState.REJECTED:
            self._overwritten.add((task.service_id, task.job_iteration))
        if task.job_iteration is not None and not self._leadership_ended:
            run = self._runs[task.service_id, task.job_iteration]
            run[task.id] = task
            if task.desired_state > TaskState.COMPLETE or task.state > TaskState.COMPLETE:
                del run[task.id]
            elif old is None:
                self._check_job_limits(task, run)

    def _check_job_limits(self, task: Task, run: dict[str, Task]) -> None:
        job = self._view.services.get(task.service_id)
        if job is None or job.job_iteration != task.job_iteration or not isinstance(job.spec.mode, ReplicatedJob):
            return
        limit = job.spec.mode.max_concurrent
        self.reach(JOB_LIMITED, when=limit < job.spec.mode.total_completions)
        if len(run) > job.spec.mode.total_completions:
            self.report("job-starts-too-many", "{service} has started more tasks than it needs", task)
        elif len(run) > limit and sum(other.state < TaskState.COMPLETE for other in run.values()) > limit:
            if (job.id, job.job_iteration) not in self._overwritten:
                self.report("job-too-concurrent", "{service} has more tasks at once than it allows", task)

    def _on_restart_scheduled(self, recorded: Recorded) -> None:
        task = self._view.shut_down.get(recorded.event.task)
        if task is None or task.id in self._view.overruled:
            return
        if not _meets_condition(task):
            self.report("restart-against-policy", "{name} was restarted against its restart condition", task)

    def _on_restart_refused(self, recorded: Recorded) -> None:
        task = self._view.shut_down.get(recorded.event.task)
        self.reach(CONDITION_FORBIDS, when=task is not None and not _meets_condition(task))
        if task is None or not _meets_condition(task) or task.id in self._view.overruled:
            return
        self.reach(ATTEMPTS_USED)
        if not 0 < (task.spec.restart or RestartPolicy()).max_attempts < self._created[task.service_id, task.slot]:
            self.report("restart-refused", "{name} was not restarted, though its restart policy asks for it", task)


def _meets_condition(task: Task) -> bool:
    """Return whether the task's restart condition asks for a restart, given how the task ended."""
    condition = (task.spec.restart or RestartPolicy()).condition
    if task.state is TaskState.COMPLETE:
        return condition is RestartCondition.ANY and task.job_iteration is None
    return condition is not RestartCondition.NONE
