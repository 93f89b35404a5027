"""Determines how an update or rollback must end, given the failures of its new tasks (update/updater.go `Run`).

A failure counts if the task ends within the monitor period. The failure action is due when more than
`max_failure_ratio` of the outdated slots have failed. SwarmKit ignores failures from the time it takes the last slot
until all slots are done, and then measures the monitor period up to that later time. The trace records neither that
time nor the number of outdated slots, so each rule is checked with the bound that favors the updater.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

from swarmsim.api.objects import Service, Task
from swarmsim.api.specs import FailureAction, UpdateConfig, monitor_period
from swarmsim.api.states import UPDATE_IN_PROGRESS, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import FaultStarted, LeadershipGained, RestartScheduled, ServiceChanged
from ..checks.violation import Violation, violation
from .snapshot import RunSnapshot
from .time_limits import TIME_MARGIN
from .unsatisfiable import is_broken

FAILURE_IGNORED, FAILED_UPDATE_KEPT = "update-ignores-failure", "failed-update-kept"
#: SwarmKit compares ratios with single precision.
ROUNDING = 1e-6


@dataclass
class NewTask:
    name: str
    since: Micros | None = None  # when it ran, or ended without running
    ended: Micros | None = None
    ran: bool = False


@dataclass
class UpdateFailures:
    """The tasks that one update has created, and whether and when each one failed."""

    config: UpdateConfig
    slots: int  # the update has at most this many outdated slots
    tasks: dict[str, NewTask] = field(default_factory=dict)
    early: list[NewTask] = field(default_factory=list)  # the tasks that ended within the monitor period
    last_taken: Micros = 0  # when the updater last took a slot
    last_change: Micros = 0

    @property
    def last_monitor(self) -> Micros:
        """The monitor period after the last slot, which is always longer than the delay."""
        monitor, delay = monitor_period(self.config), self.config.delay
        return delay + TIME_MARGIN if delay >= monitor else monitor

    def add(self, task: Task) -> None:
        self.tasks[task.id] = NewTask(task.name)
        self.last_taken = max(self.last_taken, task.status.timestamp)

    def record_state(self, id: str, state: TaskState, now: Micros) -> None:
        task = self.tasks.get(id)
        if task is None or task.ended is not None or state < TaskState.RUNNING:
            return
        if task.since is None:
            task.since = self.last_change = now
            task.ran = state is TaskState.RUNNING
        if state > TaskState.RUNNING:
            task.ended = now
            if now - task.since < monitor_period(self.config):
                self.early.append(task)
                self.last_change = now

    def exceeds_ratio(self, count: int, slots: int) -> bool:
        """Return whether `count` failures among `slots` slots require the failure action."""
        ratio = self.config.max_failure_ratio
        is_watched = self.config.failure_action is not FailureAction.CONTINUE
        return is_watched and count > 0 and count / max(slots, 1) > ratio + ROUNDING

    @property
    def are_too_many(self) -> bool:
        return self.exceeds_ratio(len(self.early), self.slots)

    def certainly_counted(self, completed_at: Micros) -> list[NewTask]:
        """Return the early failures that an updater which completed at that time saw within their monitor period."""
        slots_done = completed_at - self.last_monitor  # the latest time at which the last slot can have been done
        counted = []
        for task in self.early:
            ended_before_last_slot = (task.ended or 0) < self.last_taken
            if ended_before_last_slot or slots_done - (task.since or 0) < self.last_monitor:
                counted.append(task)
        return counted

    def possibly_counted(self, is_timed: bool) -> int:
        """Count the ended tasks, except those that certainly ran for longer than their monitor period."""
        ended = [task for task in self.tasks.values() if task.ended is not None]
        limit = self.last_monitor + TIME_MARGIN
        too_late = [task for task in ended if task.ran and (task.ended or 0) - (task.since or 0) > limit]
        return len(ended) - len(too_late) if is_timed else len(ended)

    def unmonitored_task(self, completed_at: Micros) -> NewTask | None:
        """Return a task whose monitor period was not over when the update completed, or None."""
        since = completed_at - monitor_period(self.config)
        return next((t for t in self.tasks.values() if t.since is not None and t.since > since), None)


def check_failed_updates(final: RunSnapshot) -> Iterator[Violation]:
    """Yield the services that still have a broken spec at the end, although their update should have stopped.

    The variant gives the reason why SwarmKit would not have noticed either, and is empty if there is none.
    """
    for service in final.store.services.values():
        status = service.update_status
        config = service.spec.update or UpdateConfig()
        if status is None or status.state not in (UpdateState.UPDATING, UpdateState.COMPLETED):
            continue
        changes = [r for r in final.events(ServiceChanged) if r.event.id == service.id]
        started = [r.event.update for r in changes if r.event.update in UPDATE_IN_PROGRESS]
        if started[-1:] == [UpdateState.ROLLBACK_STARTED]:
            continue  # the new spec is gone. A failed rollback ends as COMPLETED if its failure action is `rollback`
        began = next(r for r in changes if r.event.spec_version == service.spec_version and r.event.update is not None)
        until = next((r.at for r in changes if r.seq > began.seq and r.event.update is UpdateState.COMPLETED), final.at)
        failures = _replay_failures(service, config, began.seq, until, final)
        current = (task for task in final.store.tasks_of_service(service.id) if task.spec == service.spec.task)
        if failures.are_too_many and any(is_broken(task, final) for task in current):
            template = "{service} keeps its new spec, though {name} failed and the failure action is {action}"
            facts = {"name": failures.early[-1].name, "action": config.failure_action.name.lower()}
            why = _why_unnoticed(failures, began.at, until, status.state, final)
            yield violation(FAILED_UPDATE_KEPT, template, service=service.name, at=until, variant=why, **facts)


def _replay_failures(
    service: Service, config: UpdateConfig, first: int, until: Micros, final: RunSnapshot
) -> UpdateFailures:
    """Rebuild from the trace the failures of the update that began at the event `first` and lasted to `until`."""
    changes = final.slot_changes(service.name, None)
    restarts = {r.event.replacement for r in final.events(RestartScheduled)}
    before = {r.event.task: r.event for r in changes if r.seq < first}
    failures = UpdateFailures(config, len({e.slot or e.node for e in before.values() if e.action != "REMOVE"}))
    for r in (r for r in changes if r.seq > first):
        e = r.event
        is_new = e.action == "CREATE" and e.desired is TaskState.READY and e.spec_version == service.spec_version
        if is_new and r.at <= until and e.task not in restarts:
            failures.tasks[e.task] = NewTask(e.name)
            failures.last_taken = r.at - TIME_MARGIN  # the updater took the slot before this commit
        failures.record_state(e.task, e.now, r.at)
    failures.slots = max(failures.slots, len(failures.tasks))
    return failures


def _why_unnoticed(
    failures: UpdateFailures, since: Micros, until: Micros, state: UpdateState, final: RunSnapshot
) -> str:
    """Return the reason why SwarmKit would have overlooked these failures, or "" if it must have seen them."""
    if any(since <= r.at <= until for r in final.events(LeadershipGained)):
        return "new-leader"
    if any(r.event.effect is Effect.SKEWS_CLOCK and r.at <= until for r in final.events(FaultStarted)):
        return "leader-delayed"
    counted = failures.certainly_counted(until)
    if state is UpdateState.UPDATING or not failures.exceeds_ratio(len(counted), failures.slots):
        return "last-slots"
    return ""
