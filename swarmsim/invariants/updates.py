"""What a rolling update owes its `update_config`: parallelism, delay, order, and the action on a failure.

One is judged from the write that starts it, as long as its spec and the leader stay the same.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from math import inf

from ..api.objects import Node, Service, Task
from ..api.specs import FailureAction, UpdateConfig, UpdateOrder, monitor_period
from ..api.states import Availability, NodeState, TaskState, UpdateState
from ..api.values import Micros
from ..checks.limits import LONGEST_WAIT
from ..checks.violation import Violation, violation
from ..store.memory_store import SlotKey, slot_key
from ..trace.events import LeadershipGained, TaskChanged
from .conduct import UPDATES, WAITS
from .monitor import Monitor
from .result import Result
from .snapshot import MOVING
from .stored import Stored
from .troubles import Troubles

ACTIONS = {UpdateState.PAUSED: FailureAction.PAUSE, UpdateState.ROLLBACK_STARTED: FailureAction.ROLLBACK}
#: An update does not end as a rollback does, nor the other way round.
WRONG_ENDS = {
    UpdateState.UPDATING: (UpdateState.ROLLBACK_PAUSED, UpdateState.ROLLBACK_COMPLETED),
    UpdateState.ROLLBACK_STARTED: (UpdateState.PAUSED, UpdateState.COMPLETED),
}


@dataclass
class Update:
    config: UpdateConfig
    version: int  # of the spec
    index: int  # at which that was written: from then on news of a node replaces its global task at once
    started: dict[str, float] = field(default_factory=dict)  # its tasks, and when they ran or ended
    busy: list[str] = field(default_factory=list)  # those of them that may keep it from another slot
    replaces: dict[str, str] = field(default_factory=dict)  # new task -> old one
    replaced_by: dict[str, str] = field(default_factory=dict)
    failed: str = ""  # the name of the task that should end it
    ended: set[str] = field(default_factory=set)  # its tasks that have failed or finished
    under_way: int = 0  # so many more may have been decided before that


class Updates(Monitor):
    """`is_moved` tells whether an orchestrator of the user's has created a task, as opposed to the updater."""

    def __init__(self, stored: Stored, troubles: Troubles, is_moved: Callable[[Task], bool]) -> None:
        super().__init__()
        self._is_moved = is_moved
        self._moved: dict[SlotKey, int] = {}  # at which index a component last moved the task of a slot
        self._stored = stored
        self._troubles = troubles
        self._updates: dict[str, Update] = {}  # by service
        self._asked: dict[str, int] = {}  # at which index the spec of each service was written
        self._wanted: defaultdict[SlotKey, dict[str, None]] = defaultdict(dict)
        self._shut_down: dict[SlotKey, int] = {}  # at which index the last task was
        self.handlers = {LeadershipGained: lambda recorded: self._updates.clear()}
        stored.watchers[Service].append(self._service)
        stored.watchers[Task].append(self._task)

    def _service(self, old: Service | None, new: Service | None) -> None:
        if old is None or new is None or (old.update_status, old.spec_version) == (new.update_status, new.spec_version):
            return
        if old.spec_version != new.spec_version:
            self._asked[new.id] = self._stored.index
        ended, status = self._updates.pop(new.id, None), new.update_status
        if status is None:
            return
        if (was := old.update_status) is not None and status.state in WRONG_ENDS.get(was.state, ()):
            template = "the update of {service} went from {was} to {now}"
            self.report("wrong-update-status", template, service=new.name, was=was.state.name, now=status.state.name)
        blamed = status.message.rpartition(" ")[2]
        if ended is not None and status.state in ACTIONS and blamed in ended.started:
            self._gives_up(ended, ACTIONS[status.state], blamed)
        if ended is not None and status.state is UpdateState.COMPLETED:
            self._completes(ended)
        goes_on = old.spec == new.spec and old.spec_version != new.spec_version  # the updater at work, at its own pace
        if status.state in UPDATES and not goes_on:
            config = new.spec.update if status.state is UpdateState.UPDATING else new.spec.rollback
            self._updates[new.id] = Update(config or UpdateConfig(), new.spec_version, self._asked.get(new.id, 0))

    def _completes(self, update: Update) -> None:
        tasks = self._stored.tasks
        for new, old in update.replaces.items():
            both = [tasks[id] for id in (new, old) if id in tasks and tasks[id].state is TaskState.RUNNING]
            if [task.desired_state for task in both] == [TaskState.RUNNING] * 2:
                template = "an update is complete, and the old {name} runs beside the new one"
                self.report("old-task-after-update", template, tasks[old])

    def _gives_up(self, update: Update, action: FailureAction, blamed: str) -> None:
        task = self._stored.tasks.get(blamed)
        if task is None:
            return
        did = "the update of {service} was " + ("paused" if action is FailureAction.PAUSE else "rolled back")
        is_next = self._stored.written[blamed] == self._stored.index - 1 and task.status.applied_at == task.updated_at
        if task.state <= TaskState.RUNNING:
            self.report("update-stopped-without-failure", did + ", though {name} has not failed", task)
        elif action is not update.config.failure_action:
            wanted = update.config.failure_action.name.lower()
            self.report("wrong-failure-action", did + ", though its failure action is {action}", task, action=wanted)
        elif is_next and task.slot and task.desired_state is TaskState.RUNNING and update.ended == {blamed}:
            # An updater that still has earlier failures to judge is awake already, and writes first.
            self.report("update-stopped-before-restart", did + " before {name}, which failed, was restarted", task)

    def _task(self, old: Task | None, new: Task | None) -> None:
        task = new or old
        assert task is not None
        slot, update = slot_key(task), self._updates.get(task.service_id)
        if update is not None and new is not None:
            if old is not None:
                self._changed(update, old, new)
            elif self._is_moved(new):
                self._moved[slot] = self._stored.index
            elif self._shut_down.get(slot) != self._stored.index:  # a restart shuts the old task down first
                self._created(update, new)
        if new is not None and new.desired_state <= TaskState.RUNNING:
            self._wanted[slot][task.id] = None
        elif task.id in self._wanted[slot]:
            del self._wanted[slot][task.id]
            self._shut_down[slot] = self._stored.index

    def _created(self, update: Update, task: Task) -> None:
        if task.desired_state is not TaskState.READY or task.spec_version != update.version:
            return
        config = update.config
        if config.parallelism:
            update.busy = [id for id in update.busy if update.started[id] + config.delay > self._stored.now]
        if 0 < config.parallelism <= len(update.busy):
            self.report("update-too-fast", "{name} was updated sooner than parallelism and delay allow", task)
        update.under_way -= 1
        if update.failed and config.parallelism and update.under_way < 0:
            template = "{name} was updated, though the new {failed} had failed"
            self.report("update-ignores-failure", template, task, failed=update.failed)
        update.started[task.id] = inf
        update.busy.append(task.id)
        if len(before := self._wanted[slot_key(task)]) == 1:
            (old,) = before
            if self._stored.tasks[old].spec_version != update.version:  # else it came since, and the updater misses it
                update.replaces[task.id], update.replaced_by[old] = old, task.id

    def _changed(self, update: Update, old: Task, task: Task) -> None:
        config, now, tasks = update.config, self._stored.now, self._stored.tasks
        if task.id in update.started and task.state >= TaskState.RUNNING:
            since = update.started[task.id] = min(update.started[task.id], now)
            update.ended |= {task.id} if task.state > TaskState.RUNNING else set()
            if task.state > TaskState.RUNNING and not update.failed and self._must_stop(config, now - int(since)):
                update.failed, update.under_way = task.name, config.parallelism
        if old.desired_state is task.desired_state or self._moved.get(slot_key(task)) == self._stored.index:
            return
        if config.order is UpdateOrder.STOP_FIRST and task.desired_state is TaskState.RUNNING:
            before = tasks.get(update.replaces.get(task.id, ""))
            if before is not None and self._runs_well(before, update) and now - task.created_at < WAITS:
                template = "the new {name} was started while the old one ran, despite stop-first"
                self.report("stop-first-ignored", template, task)
        elif config.order is UpdateOrder.START_FIRST and task.desired_state is TaskState.SHUTDOWN:
            after = tasks.get(update.replaced_by.get(task.id, ""))
            if after is not None and after.state < TaskState.RUNNING and self._runs_well(task, update):
                template = "the old {name} was stopped before the new one ran, despite start-first"
                self.report("start-first-ignored", template, task)

    def _must_stop(self, config: UpdateConfig, ran: Micros) -> bool:
        tolerant = config.failure_action is FailureAction.CONTINUE or config.max_failure_ratio > 0
        return ran < monitor_period(config) and not (tolerant or self._troubles.cuts)

    def _runs_well(self, task: Task, update: Update) -> bool:
        """On a node to which nothing has happened since the update was asked for?"""
        runs = task.state is TaskState.RUNNING and _is_in_use(self._stored.nodes.get(task.node_id))
        return runs and self._stored.written[task.node_id] <= update.index


def unfinished(result: Result) -> Iterator[Violation]:
    """At the end of a run: updates that have had nothing to do for long, and do not say so."""
    store = result.cluster.store()
    for service in store.services.values():
        status, config = service.update_status, service.spec.update or UpdateConfig()
        if status is None or status.state is not UpdateState.UPDATING or service.previous_spec is None:
            continue  # without a previous spec a rollback fails, and SwarmKit leaves the status as it is
        changes = [r for r in result.trace.of(TaskChanged) if r.event.service == service.name]
        states = {r.event.task: r.event.now for r in changes}  # an updater waits even for a task that was deleted
        wanted = [task for task in store.tasks_of_service(service.id) if task.desired_state <= TaskState.RUNNING]
        if not any(_is_in_use(store.nodes.get(t.node_id)) for t in wanted) or min(states.values()) < TaskState.RUNNING:
            continue
        last = max(service.updated_at, *(r.at for r in (changes[-1], *result.trace.of(LeadershipGained))))
        delay = LONGEST_WAIT if result.limits.own_update_delay else config.delay
        if result.ended_at - last > monitor_period(config) + (len(states) + 1) * delay + MOVING:
            template = "the update of {service} waits for no task, and never ends"
            yield violation("update-never-ends", template, service=service.name, at=last)


def _is_in_use(node: Node | None) -> bool:
    return node is not None and node.status.state is NodeState.READY and node.spec.availability is Availability.ACTIVE


__all__ = ["Updates", "unfinished"]
