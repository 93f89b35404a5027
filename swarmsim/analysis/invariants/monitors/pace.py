"""Checks that a restart or an update waits no longer than its settings say, and that new settings apply at once.

Only plain cases are timed: a slot with one old and one new task, and an update of replicas in which nothing fails.

A global service's update is not timed. Deadlines count only from the time at which the leader is idle.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import ClassVar

from swarmsim.analysis.checks.convergence.limits import MAX_COMPONENT_WAIT
from swarmsim.api.objects import Service, Task
from swarmsim.api.specs import DEFAULT_RESTART_DELAY, Replicated, UpdateConfig
from swarmsim.api.states import UPDATE_IN_PROGRESS, Availability, NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.swarm.store.memory_store import SlotKey, slot_key
from swarmsim.trace.events import DelayChosen, LeadershipGained, RestartRefused, RestartScheduled
from swarmsim.trace.recorder import Recorded
from ..update_failures import UpdateFailures
from .base import ObservedRun
from .deadlines import Deadline, DeadlineMonitor

_NOT_RELEASED = "started-too-late", "{name} was held back for {seconds:.0f} s, though the task before it is gone"
_NO_NEXT_SLOT = (
    "update-too-slow",
    "the update of {service} took no slot for {seconds:.0f} s, though it had room for one",
)
_NOT_STARTED = "update-too-slow", "the update of {service} has not started after {seconds:.0f} s"
_NOT_COMPLETED = "update-too-slow", "the update of {service} is not complete {seconds:.0f} s after its last task ran"


@dataclass
class PlainUpdate:
    service: Service
    config: UpdateConfig
    since: Micros
    outdated: set[int]  # the slots that it has not taken yet
    starting: set[str] = field(default_factory=set)  # its tasks that do not run yet
    has_waited: bool = False  # whether a slot is done, so that a delay may be running

    @property
    def final_wait(self) -> Micros:
        """The time from the start of the last task to completion (update/updater.go `worker`, `Run`)."""
        return self.config.delay + UpdateFailures(self.config, 0).last_monitor


class PaceMonitor(DeadlineMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "started-too-late": "A replacement is held back after its delay, although the old task is gone.",
        "update-too-slow": "An update waits longer than its settings say.",
    }

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        # The tasks that were not seen to end. One that is deleted first stays here, so its slot is no longer timed.
        self._alive: defaultdict[SlotKey, set[str]] = defaultdict(set)
        self._waiting: dict[SlotKey, tuple[Task, Micros]] = {}  # a task that waits for an old one, and its delay
        self._updates: dict[str, PlainUpdate] = {}  # by service
        self.handlers = {
            RestartScheduled: self._on_restart,
            RestartRefused: self._on_restart,
            DelayChosen: self._on_delay,
            LeadershipGained: self._on_new_leader,
        }
        run.view.watchers[Task].append(self._on_task)
        run.view.watchers[Service].append(self._on_service)

    def _on_delay(self, recorded: Recorded) -> None:
        for update in self._updates.values():
            if update.service.name == recorded.event.service and not recorded.event.task:
                self._expect_progress(update)

    # -- replacements --
    def _on_new_leader(self, recorded: Recorded) -> None:
        """A new leader gives every waiting task its restart delay, even after a drain (taskinit/init.go)."""
        self._waiting = {slot: (task, _restart_delay(task)) for slot, (task, _) in self._waiting.items()}

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        task = new or old
        assert task is not None
        if not _has_stable_slot_key(task):
            return
        if self._view.is_by_component and (new is None or old is None or old.desired_state is not new.desired_state):
            self._forget_update(task.service_id)
        elif task.service_id in self._updates:
            self._follow_update(self._updates[task.service_id], old, task, is_deleted=new is None)
        if old is None:
            slot = slot_key(task)
            self._stop_timing(slot)
            if task.desired_state is TaskState.READY and len(self._alive[slot]) == 1 and not self._view.is_by_component:
                self._waiting[slot] = task, 0  # `_on_restart` or `_on_new_leader` may add a delay
            self._alive[slot].add(task.id)
            return
        if old.desired_state is TaskState.READY and (new is None or new.desired_state is not TaskState.READY):
            self._stop_timing(slot_key(task))
        if old.status.state <= TaskState.RUNNING < task.status.state:
            slot = slot_key(task)
            self._alive[slot].discard(task.id)
            waiting, delay = self._waiting.pop(slot, (None, 0))
            if waiting is not None and waiting.id != task.id:
                delay = max(delay, self._view.chosen_delays[waiting.id])  # a component may have chosen a longer one
                self.deadlines[slot] = Deadline(_NOT_RELEASED, waiting, delay, self._view.now)

    def _stop_timing(self, slot: SlotKey) -> None:
        self._waiting.pop(slot, None)
        self.deadlines.pop(slot, None)

    def _on_restart(self, recorded: Recorded) -> None:
        view = self._view
        if (old := view.tasks.get(recorded.event.task)) is None:
            return
        self._forget_update(old.service_id)
        new = view.tasks.get(getattr(recorded.event, "replacement", ""))
        if new is None or new.desired_state is not TaskState.READY or not _has_stable_slot_key(new):
            return
        slot, node = slot_key(new), view.nodes.get(old.node_id)
        self._stop_timing(slot)
        if not self._alive[slot] <= {old.id, new.id}:
            return
        delay = view.chosen_delays.get(new.id, _restart_delay(old))
        if node is not None and node.spec.availability is Availability.DRAIN:
            delay = 0
        if old.state > TaskState.RUNNING or (node is not None and node.status.state is NodeState.DOWN):
            self.deadlines[slot] = Deadline(_NOT_RELEASED, new, delay, recorded.at)
        else:
            self._waiting[slot] = new, delay

    # -- updates --
    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if old is None:
            return
        state = new.update_status.state if new is not None and new.update_status is not None else None
        is_same_spec = new is not None and old.spec_version == new.spec_version
        if is_same_spec and state in (None, *UPDATE_IN_PROGRESS):
            if state is not None and old.id not in self._updates:
                self.deadlines.pop(old.id, None)  # it has started
            return
        self._forget_update(old.id)
        if state not in (None, *UPDATE_IN_PROGRESS):
            return  # only the control API resets the status, and a paused update stays paused
        if new is not None and old.spec != new.spec and (outdated := self._outdated_slots(new)):
            config = (new.spec.rollback if state is UpdateState.ROLLBACK_STARTED else new.spec.update) or UpdateConfig()
            self._updates[new.id] = PlainUpdate(new, config, self._view.now, outdated)
            self._expect_progress(self._updates[new.id])
        elif new is not None and old.spec != new.spec and state is None and self._is_all_outdated(new):
            self.deadlines[new.id] = Deadline(_NOT_STARTED, new, 0, self._view.now)

    def _is_all_outdated(self, service: Service) -> bool:
        """Return whether an update is needed, whichever replicas a change of their number keeps."""
        mode, image = service.spec.mode, service.spec.task.container.image
        tasks = [task for task in self._view.tasks.values() if task.service_id == service.id]
        is_settled = self._view.services[service.id].updated_at <= self._idle.idle_at
        runs = any(task.state is task.desired_state is TaskState.RUNNING for task in tasks)
        keeps_some = isinstance(mode, Replicated) and mode.replicas > 0
        return is_settled and runs and keeps_some and all(task.spec.container.image != image for task in tasks)

    def _outdated_slots(self, service: Service) -> set[int]:
        """Return the slots that need a new container, or none unless each slot has one task that has not ended."""
        mode, spec = service.spec.mode, service.spec.task
        own = (task for task in self._view.tasks.values() if task.service_id == service.id)
        kept = [task for task in own if task.desired_state < TaskState.REMOVE]
        tasks = [task for task in kept if task.desired_state <= TaskState.RUNNING]
        counts = {len(tasks), len({task.slot for task in tasks}), len({task.slot for task in kept})}
        if not isinstance(mode, Replicated) or counts != {mode.replicas}:
            return set()
        outdated = set()
        for task in tasks:
            if task.state > TaskState.RUNNING:
                return set()
            if (task.spec.container.image, task.spec.force_update) != (spec.container.image, spec.force_update):
                outdated.add(task.slot)
            elif (task.spec, task.endpoint_spec) != (spec, service.spec.endpoint):
                return set()
        return outdated

    def _follow_update(self, update: PlainUpdate, old: Task | None, task: Task, is_deleted: bool) -> None:
        if old is None and task.slot in update.outdated and task.spec_version == update.service.spec_version:
            update.outdated.remove(task.slot)
            update.starting.add(task.id)
            self._expect_progress(update)
        elif (
            old is None
            or task.desired_state is TaskState.REMOVE
            or (task.desired_state <= TaskState.RUNNING and (is_deleted or task.state > TaskState.RUNNING))
        ):
            self._forget_update(task.service_id)
        elif task.id in update.starting and task.state is TaskState.RUNNING:
            update.starting.remove(task.id)
            update.has_waited = True
            self._expect_progress(update)

    def _expect_progress(self, update: PlainUpdate) -> None:
        service, config = update.service, update.config
        self.deadlines.pop(service.id, None)
        if update.since <= self._idle.last_disruption:
            return
        if update.outdated and not 0 < config.parallelism <= len(update.starting):
            chosen = min(self._view.chosen_delays[service.name], config.delay + MAX_COMPONENT_WAIT)
            delay = max(config.delay, chosen) if update.has_waited else 0
            self.deadlines[service.id] = Deadline(_NO_NEXT_SLOT, service, delay, self._view.now)
        elif not update.starting:
            self.deadlines[service.id] = Deadline(_NOT_COMPLETED, service, update.final_wait, self._view.now)

    def _forget_update(self, service_id: str) -> None:
        self.deadlines.pop(service_id, None)
        self._updates.pop(service_id, None)


def _has_stable_slot_key(task: Task) -> bool:
    """Return False for slot 0 of a job, whose `slot_key` changes when it gets a node."""
    return bool(task.slot) or task.job_iteration is None


def _restart_delay(task: Task) -> Micros:
    policy = task.spec.restart
    return DEFAULT_RESTART_DELAY if policy is None or policy.delay is None else policy.delay
