"""Checks that a rolling update follows its `update_config`: parallelism, delay, order and failure action.

An update is checked from the write that starts it, for as long as its spec and the leader stay the same.

A task counts as failed if the update created it and it ended within `monitor` of its start. Too many have failed if
they exceed `max_failure_ratio` of the outdated slots. `monitor` is not judged if a node was frozen or had a wrong
clock.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from math import inf
from typing import ClassVar

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.objects import Service, Task
from swarmsim.api.specs import FailureAction, Replicated, UpdateConfig, UpdateOrder, monitor_period
from swarmsim.api.states import UPDATE_IN_PROGRESS, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.task import is_task_dirty
from swarmsim.swarm.store.memory_store import SlotKey, slot_key
from swarmsim.trace.events import LeadershipGained
from ..active_faults import Disturbance
from ..fit import takes_tasks
from ..snapshot import TRANSITION_TIME, RunSnapshot
from ..time_limits import MAX_WRITE_DELAY, OLD_TASK_TIMEOUT
from ..update_failures import FAILURE_IGNORED, UpdateFailures
from .base import ObservedRun, RunMonitor

#: The failure actions that lead to each status. A rollback is never rolled back.
ACTIONS_BY_STATE = {
    UpdateState.PAUSED: (FailureAction.PAUSE,),
    UpdateState.ROLLBACK_STARTED: (FailureAction.ROLLBACK,),
    UpdateState.ROLLBACK_PAUSED: (FailureAction.PAUSE, FailureAction.ROLLBACK),
}
#: An update must not end with the status of a rollback, or the reverse.
INVALID_END_STATES = {
    UpdateState.UPDATING: (UpdateState.ROLLBACK_PAUSED, UpdateState.ROLLBACK_COMPLETED),
    UpdateState.ROLLBACK_STARTED: (UpdateState.PAUSED, UpdateState.COMPLETED),
}

STOPPED_TOO_SOON = "update-stopped-too-soon"

FAILS_LAST = "a task fails after its update has taken the last slot"
TOLERATED = "an update completes with failures within its max_failure_ratio"
EXCEEDED = "the failures of an update exceed a max_failure_ratio above 0"
FAILS_LATE = "a task of an update in progress fails after its monitor period"
ROLLED_BACK = "a rollback follows a failed task"
ROLLBACK_FAILS = "a task of a rollback fails"
RECONFIGURED = "the settings of an update change while it is in progress"


@dataclass
class TrackedUpdate:
    config: UpdateConfig
    version: int  # the spec's version
    index: int  # the spec's Raft index; any later write of a node replaces its global task immediately
    failures: UpdateFailures
    is_rollback: bool
    since: Micros
    started: dict[str, float] = field(default_factory=dict)  # its tasks -> when they ran or ended; inf until then
    busy: list[str] = field(default_factory=list)  # those tasks that may still count against `parallelism`
    replaces: dict[str, str] = field(default_factory=dict)  # new task -> old one
    replaced_by: dict[str, str] = field(default_factory=dict)  # old task -> new one
    failed: str = ""  # the name of the task whose failure should end the update
    ended: set[str] = field(default_factory=set)  # its tasks that have failed or finished
    in_flight: int = 0  # how many more tasks may follow `failed`, having been decided before it failed


class UpdateMonitor(RunMonitor):
    """A monitor of rolling updates."""

    kinds: ClassVar[dict[str, str]] = {
        "update-too-fast": "An update ignores its `parallelism` or `delay`.",
        "start-first-ignored": "The old task is stopped before the new one runs, despite `start-first`.",
        "stop-first-ignored": "The new task starts while the old one runs, despite `stop-first`.",
        "update-not-cancelled": "An update goes on with a spec or settings that were replaced.",
        "update-ignores-failure": "An update or rollback goes on or completes although too many tasks failed.",
        "update-stopped-too-soon": "An update is paused or rolled back although too few tasks failed.",
        "update-stopped-without-failure": "An update is paused or rolled back for a task that has not failed.",
        "wrong-failure-action": "An update does not follow its `failure_action`.",
        "update-not-monitored": "An update completes before `monitor` is over.",
        "wrong-update-status": "A rollback ends with the status of an update, or the reverse.",
        "old-task-after-update": "An old task runs beside the new one after the update has completed.",
    }

    situations = (FAILS_LAST, TOLERATED, EXCEEDED, FAILS_LATE, ROLLED_BACK, ROLLBACK_FAILS, RECONFIGURED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._superseded: dict[str, tuple[int, Micros]] = {}  # service -> its previous spec version, and since when
        self._updates: dict[str, TrackedUpdate] = {}  # by service
        self._live_tasks: defaultdict[SlotKey, dict[str, None]] = defaultdict(dict)
        self._shut_down: dict[SlotKey, int] = {}  # slot -> the index at which its last task was shut down
        self._outdated_when_written: dict[str, set[SlotKey]] = {}  # by service
        self.handlers = {LeadershipGained: lambda recorded: self._updates.clear()}
        run.view.watchers[Service].append(self._on_service)
        run.view.watchers[Task].append(self._on_task)

    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if old is None or new is None or (old.update_status, old.spec_version) == (new.update_status, new.spec_version):
            return
        if old.spec_version != new.spec_version:
            self._outdated_when_written[new.id] = self._outdated_slots(new)
            self._superseded.pop(new.id, None)
            if old.spec != new.spec:
                self._superseded[new.id] = old.spec_version, self._view.now
                self.reach(RECONFIGURED, new.id in self._updates and old.spec.update != new.spec.update)
        previous_update = self._updates.pop(new.id, None)
        status = new.update_status
        if status is None:
            return
        if (before := old.update_status) is not None and status.state in INVALID_END_STATES.get(before.state, ()):
            template = "the update of {service} went from {was} to {now}"
            self.report("wrong-update-status", template, service=new.name, was=before.state.name, now=status.state.name)
        blamed = status.message.rpartition(" ")[2]  # after a failure, the message ends with the task's id
        if previous_update is not None and status.state in ACTIONS_BY_STATE and blamed in previous_update.started:
            self._check_failure_action(previous_update, old, status.state, blamed)
        if previous_update is not None and status.state is UpdateState.COMPLETED:
            self._check_old_tasks_stopped(previous_update)
        if previous_update is not None and status.state in (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED):
            self._check_completion(previous_update, new)
        # If the same spec is written again, the running updater continues at its own pace.
        continues = old.spec == new.spec and old.spec_version != new.spec_version
        if status.state in UPDATE_IN_PROGRESS and not continues:
            is_rollback = status.state is UpdateState.ROLLBACK_STARTED
            config = (new.spec.rollback if is_rollback else new.spec.update) or UpdateConfig()
            slots = len(self._outdated_when_written.get(new.id, set()) | self._outdated_slots(new))
            failures = UpdateFailures(config, slots)
            index = self._view.spec_index[new.id]
            self._updates[new.id] = TrackedUpdate(
                config, new.spec_version, index, failures, is_rollback, self._view.now
            )

    def _outdated_slots(self, service: Service) -> set[SlotKey]:
        """Return the slots that an updater may consider outdated: all but those with a single, up-to-date task."""
        by_slot: dict[SlotKey, list[Task]] = {}
        for task in self._view.tasks.values():
            if task.service_id == service.id and task.desired_state < TaskState.REMOVE:
                live = by_slot.setdefault(slot_key(task), [])
                if task.desired_state <= TaskState.RUNNING:
                    live.append(task)
        return {slot for slot, tasks in by_slot.items() if len(tasks) != 1 or self._is_outdated(tasks[0], service)}

    def _is_outdated(self, task: Task, service: Service) -> bool:
        return is_task_dirty(service, task, self._view.nodes.get(task.node_id))

    def _min_slot_count(self, update: TrackedUpdate, service: Service) -> int:
        """Count the slots that the update has replaced, plus those that have been outdated since it was requested."""
        tasks = [task for task in self._view.tasks.values() if task.service_id == service.id]
        unchanged = (task for task in tasks if self._view.write_index[task.id] <= update.index)
        old = [task for task in unchanged if task.desired_state is TaskState.RUNNING]
        remaining = {slot_key(t) for t in old if self._runs_undisturbed(t, update) and self._is_outdated(t, service)}
        remaining -= {slot_key(task) for task in tasks if task.id in update.started}
        count = len(update.started) + len(remaining)
        return min(count, service.spec.mode.replicas) if isinstance(service.spec.mode, Replicated) else count

    def _check_completion(self, update: TrackedUpdate, service: Service) -> None:
        failures = update.failures
        now = self._view.now
        if not self._faults.is_quiet(Disturbance.WRONG_CLOCK, update.since):
            return
        subject = {"service": service.name, "what": "rollback" if update.is_rollback else "update"}
        # SwarmKit also waits for the delay after the last slot, and then monitors for longer than that delay.
        extra = update.config.delay + failures.last_monitor - monitor_period(update.config)
        if not self._scope.checks("update-too-slow") or service.name in self._view.chosen_delays:
            extra = 0
        counted = failures.certainly_counted(now)
        self.reach(TOLERATED, counted and update.config.failure_action is not FailureAction.CONTINUE)
        if failures.exceeds_ratio(len(counted), failures.slots):
            template = "the {what} of {service} completed, though {count} of {slots} new tasks failed "
            template += "and its failure action is {action}"
            facts = {"count": len(counted), "slots": failures.slots, "action": _action(update)}
            self.report(FAILURE_IGNORED, template, variant="completed", **subject, **facts)
        elif task := failures.unmonitored_task(now - extra):
            template = "the {what} of {service} completed before the monitor period of {name} was over"
            self.report("update-not-monitored", template, name=task.name, **subject)

    def _check_not_stalled(self, update: TrackedUpdate, task: Task) -> None:
        """Check that an update with too many failures and no task to wait for ends within `delay` plus `monitor`."""
        failures = update.failures
        service = self._view.services.get(task.service_id)
        allowed = OLD_TASK_TIMEOUT + MAX_WRITE_DELAY + update.config.delay + failures.last_monitor
        due = max(failures.last_change, self._faults.last(Disturbance.ANY_FAULT)) + allowed
        waits_for_task = inf in update.started.values()
        if self._view.now <= due or self._faults.has_active_fault or waits_for_task or service is None:
            return
        # Without a previous spec the rollback fails and nothing is written, so the update stays in progress.
        if service.previous_spec is not None or update.is_rollback:
            template = "the update of {service} is still in progress, though {failed} failed long ago "
            template += "and its failure action is {action}"
            facts = {"failed": update.failed, "action": _action(update)}
            self.report(FAILURE_IGNORED, template, service=service.name, variant="in-progress", **facts)

    def _check_old_tasks_stopped(self, update: TrackedUpdate) -> None:
        tasks = self._view.tasks
        for new, old in update.replaces.items():
            both = [tasks[id] for id in (new, old) if id in tasks and tasks[id].state is TaskState.RUNNING]
            if [task.desired_state for task in both] == [TaskState.RUNNING] * 2:
                template = "an update is complete, and the old {name} runs beside the new one"
                self.report("old-task-after-update", template, tasks[old])

    def _check_failure_action(self, update: TrackedUpdate, service: Service, state: UpdateState, blamed: str) -> None:
        task = self._view.tasks.get(blamed)
        if task is None:
            return
        prefix = "the rollback of {service} was " if update.is_rollback else "the update of {service} was "
        prefix += "rolled back" if state is UpdateState.ROLLBACK_STARTED else "paused"
        self.reach(ROLLED_BACK, state is UpdateState.ROLLBACK_STARTED)
        count = update.failures.possibly_counted(is_timed=self._faults.is_quiet(Disturbance.WRONG_CLOCK, update.since))
        slots = self._min_slot_count(update, service)
        ratio = update.config.max_failure_ratio
        if task.state <= TaskState.RUNNING:
            self.report("update-stopped-without-failure", prefix + ", though {name} has not failed", task)
        elif update.config.failure_action not in ACTIONS_BY_STATE[state]:
            template = prefix + ", though its failure action is {action}"
            self.report("wrong-failure-action", template, task, action=_action(update))
        elif not count:
            template = prefix + ", though {name} failed after its monitor period"
            self.report(STOPPED_TOO_SOON, template, task, variant="monitor")
        elif count / max(slots, 1) <= ratio:
            template = prefix + " after {count} of {slots} tasks had failed, though its max_failure_ratio is {ratio:g}"
            self.report(STOPPED_TOO_SOON, template, task, count=count, slots=slots, ratio=ratio, variant="ratio")

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        task = new or old
        assert task is not None
        slot = slot_key(task)
        if old is None and task.service_id in self._superseded:
            self._check_spec_is_current(task)
        update = self._updates.get(task.service_id)
        if update is not None and new is not None:
            if old is not None:
                self._on_task_updated(update, old, new)
            elif self._shut_down.get(slot) != self._view.index:  # a restart shuts the old task down first
                self._on_task_created(update, new)
            if update.failed:
                self._check_not_stalled(update, new)
        if new is not None and new.desired_state <= TaskState.RUNNING:
            self._live_tasks[slot][task.id] = None
        elif task.id in self._live_tasks[slot]:
            del self._live_tasks[slot][task.id]
            self._shut_down[slot] = self._view.index

    def _check_spec_is_current(self, task: Task) -> None:
        """Check that a new spec has cancelled the previous update, even if only the update's settings differ."""
        version, since = self._superseded[task.service_id]
        # A global service's updater is not cancelled if the new spec leaves no slot to update.
        if (
            task.slot
            and task.spec_version == version
            and since <= self._idle.idle_at
            and not self._view.is_by_component
        ):
            self.report("update-not-cancelled", "{name} was created from a spec that its service no longer has", task)

    def _on_task_created(self, update: TrackedUpdate, task: Task) -> None:
        if (
            task.desired_state is not TaskState.READY
            or task.spec_version != update.version
            or self._view.is_by_component
        ):
            return
        config = update.config
        if config.parallelism:
            update.busy = [id for id in update.busy if update.started[id] + config.delay > self._view.now]
        if 0 < config.parallelism <= len(update.busy):
            self.report("update-too-fast", "{name} was updated sooner than parallelism and delay allow", task)
        update.in_flight -= 1
        if update.failed and config.parallelism and update.in_flight < 0:
            template = "{name} was updated, though the new {failed} had failed"
            self.report(FAILURE_IGNORED, template, task, failed=update.failed)
        update.started[task.id] = inf
        update.failures.add(task)
        update.failures.slots = max(update.failures.slots, len(update.started))
        update.busy.append(task.id)
        if len(live_ids := self._live_tasks[slot_key(task)]) == 1:
            (old,) = live_ids
            # The updater replaces the tasks that it saw at its start, and may not know one that was created later.
            if self._view.tasks[old].spec_version != update.version and self._view.created[old][0] < update.index:
                update.replaces[task.id] = old
                update.replaced_by[old] = task.id

    def _on_task_updated(self, update: TrackedUpdate, old: Task, task: Task) -> None:
        config, now, tasks = update.config, self._view.now, self._view.tasks
        if task.id in update.started and task.state >= TaskState.RUNNING:
            update.started[task.id] = min(update.started[task.id], now)
            update.failures.record_state(task.id, task.state, now)
            if task.state > TaskState.RUNNING and task.id not in update.ended:
                self._on_task_failed(update, task)
        if old.desired_state is task.desired_state or self._view.is_by_component:
            return
        if config.order is UpdateOrder.STOP_FIRST and task.desired_state is TaskState.RUNNING:
            old_task = tasks.get(update.replaces.get(task.id, ""))
            must_wait = now - task.created_at < OLD_TASK_TIMEOUT
            if old_task is not None and must_wait and self._runs_undisturbed(old_task, update):
                template = "the new {name} was started while the old one ran, despite stop-first"
                self.report("stop-first-ignored", template, task)
        elif config.order is UpdateOrder.START_FIRST and task.desired_state is TaskState.SHUTDOWN:
            new_task = tasks.get(update.replaced_by.get(task.id, ""))
            if new_task is not None and new_task.state < TaskState.RUNNING and self._runs_undisturbed(task, update):
                template = "the old {name} was stopped before the new one ran, despite start-first"
                self.report("start-first-ignored", template, task)

    def _on_task_failed(self, update: TrackedUpdate, task: Task) -> None:
        config, failures = update.config, update.failures
        update.ended.add(task.id)
        if config.failure_action is FailureAction.CONTINUE:
            return
        is_early = failures.early[-1:] == [failures.tasks[task.id]]  # it ended within the monitor period
        self.reach(FAILS_LATE, not is_early)
        self.reach(FAILS_LAST, is_early and len(update.started) == failures.slots)
        self.reach(ROLLBACK_FAILS, is_early and update.is_rollback)
        if is_early and not update.failed and failures.are_too_many and not self._faults.has_active_fault:
            self.reach(EXCEEDED, config.max_failure_ratio > 0)
            update.failed = task.name
            update.in_flight = config.parallelism

    def _runs_undisturbed(self, task: Task, update: TrackedUpdate) -> bool:
        """Return whether the task runs on a node that has not changed since the update was requested."""
        is_running = task.state is TaskState.RUNNING and takes_tasks(self._view.nodes.get(task.node_id))
        return is_running and self._view.write_index[task.node_id] <= update.index


def check_updates_ended(final: RunSnapshot) -> Iterator[Violation]:
    """Yield the updates that are still UPDATING at the end of a run, although they have long had nothing to do."""
    store = final.store
    for service in store.services.values():
        status = service.update_status
        config = service.spec.update or UpdateConfig()
        if status is None or status.state is not UpdateState.UPDATING or service.previous_spec is None:
            continue  # without a previous spec a rollback fails, and SwarmKit leaves the status as it is
        changes = final.slot_changes(service.name, None)
        states = {r.event.task: r.event.now for r in changes}  # an updater waits even for a task that was deleted
        tasks = [task for task in store.tasks_of_service(service.id) if task.desired_state <= TaskState.RUNNING]
        if not any(takes_tasks(store.nodes.get(t.node_id)) for t in tasks) or min(states.values()) < TaskState.RUNNING:
            continue
        last = max(service.updated_at, changes[-1].at, final.faults.last(Disturbance.NEW_LEADER))
        idle_for = final.at - max(last, final.delayed_until(service.name))
        if idle_for > monitor_period(config) + (len(states) + 1) * config.delay + TRANSITION_TIME:
            template = "the update of {service} waits for no task, and never ends"
            yield violation("update-never-ends", template, service=service.name, at=last)


def _action(update: TrackedUpdate) -> str:
    return update.config.failure_action.name.lower()
