"""Checks that restart attempts are counted per slot and spec version, within the window, and across leaders."""

from collections import defaultdict
from typing import ClassVar

from swarmsim.api.objects import Task
from swarmsim.api.specs import RestartCondition, RestartPolicy
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.store.memory_store import SlotKey, slot_key
from swarmsim.trace.events import LeadershipGained, RestartRefused, RestartScheduled
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from ..time_limits import MAX_WRITE_DELAY
from .base import ObservedRun, RunMonitor

#: After any of these the order of tasks is unreliable, so only one leader's restarts without a window are counted.
_REORDERING = Disturbance.WRONG_CLOCK | Disturbance.FORCED_CLUSTER

INHERITED = "a task ends in a slot whose restart attempts an earlier leader counted"
WINDOW = "a task ends under a restart policy with a window"
GIVEN_UP = "a slot uses up its restart attempts"


class RestartAttemptsMonitor(RunMonitor):
    """A monitor of `max_attempts`. Jobs are left out, because SwarmKit does not count their attempts reliably."""

    kinds: ClassVar[dict[str, str]] = {
        "too-many-restarts": "A task is restarted more often than `max_attempts` allows.",
        "restart-refused": "A task is not restarted although attempts are left.",
        "restart-against-policy": "A task is restarted although its policy forbids that.",
    }

    situations = (INHERITED, WINDOW, GIVEN_UP)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._tasks: defaultdict[SlotKey, list[Task]] = defaultdict(list)  # every task of each slot, as it was created
        self._counted: dict[SlotKey, list[Task]] = {}  # the tasks that the leader must count as restarts
        self._inherited: set[str] = set()  # counted tasks that an earlier leader created
        self._successors: set[str] = set()  # tasks that a restart created
        self.handlers = {
            LeadershipGained: self._on_new_leader,
            RestartScheduled: self._on_restart_scheduled,
            RestartRefused: self._on_restart_refused,
        }
        run.view.watchers[Task].append(self._on_task)

    def _on_new_leader(self, recorded: Recorded) -> None:
        """Recount as taskinit/init.go does: all but the first task of a slot's newest spec version are restarts."""
        self._counted = {}
        for slot, tasks in self._tasks.items():
            kept = [task for task in tasks if task.id in self._view.tasks]
            newest = max((task.spec_version or 0 for task in kept), default=0)
            self._counted[slot] = [task for task in kept if task.spec_version == newest][1:]
        self._inherited = {task.id for tasks in self._counted.values() for task in tasks}

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        if old is None and new is not None and new.job_iteration is None:
            self._check_new_task(new)
            self._tasks[slot_key(new)].append(new)

    def _check_new_task(self, new: Task) -> None:
        """Check that only an update or a rollback adds a task to a slot whose restart condition forbids one."""
        view = self._view
        service = view.services.get(new.service_id)
        condition = (new.spec.restart or RestartPolicy()).condition
        if service is None or service.update_status is not None or view.is_by_component:
            return
        if condition is RestartCondition.ANY or not self._faults.is_quiet(_REORDERING):
            return
        earlier_tasks = [view.tasks[task.id] for task in self._tasks[slot_key(new)] if task.id in view.tasks]
        if len(earlier_tasks) != 1:
            return
        last = earlier_tasks[0]
        if (last.spec, last.endpoint_spec) != (new.spec, new.endpoint_spec):
            return
        is_never_restarted = last.state > TaskState.RUNNING and condition is RestartCondition.NONE
        is_final = last.state is TaskState.COMPLETE or is_never_restarted
        if is_final and last.desired_state is TaskState.SHUTDOWN and last.updated_at < view.now - MAX_WRITE_DELAY:
            if service.previous_spec is None or service.previous_spec.task == new.spec:
                self.report("restart-against-policy", "{name} was started again, against its restart condition", new)

    def _judged_task(self, recorded: Recorded) -> Task | None:
        task = self._view.shut_down.get(recorded.event.task)
        return task if task is not None and task.job_iteration is None else None

    def _on_restart_scheduled(self, recorded: Recorded) -> None:
        task = self._judged_task(recorded)
        successor = self._view.tasks.get(recorded.event.replacement)
        self._successors.add(recorded.event.replacement)
        if task is None or successor is None:
            return
        slot = slot_key(task)
        policy = task.spec.restart or RestartPolicy()
        counted = self._counted_restarts(task, self._counted.get(slot, []))
        if not self._faults.is_quiet(_REORDERING):
            counted = [other for other in counted if other.id not in self._inherited and not policy.window]
        if 0 < policy.max_attempts <= len(counted):
            self.report("too-many-restarts", "{name} was restarted more often than max_attempts allows", task)
        same_version = [other for other in self._counted.get(slot, []) if other.spec_version == successor.spec_version]
        self._counted[slot] = [*same_version, successor]

    def _on_restart_refused(self, recorded: Recorded) -> None:
        task = self._judged_task(recorded)
        if task is None or task.id in self._view.overruled or not self._faults.is_quiet(_REORDERING):
            return
        policy = task.spec.restart or RestartPolicy()
        is_final = task.state is TaskState.COMPLETE and policy.condition is RestartCondition.ON_FAILURE
        if is_final or policy.condition is RestartCondition.NONE:
            return
        self.reach(GIVEN_UP)
        self._counted_restarts(task, self._counted.get(slot_key(task), []))  # only to record the situations
        # Any task of this spec version may count as a restart, except a first task that no restart created.
        possible = [other for other in self._tasks[slot_key(task)] if other.spec_version == task.spec_version]
        possible = [other for i, other in enumerate(possible) if i > 0 or other.id in self._successors]
        if sum(_is_in_window(other.created_at, task) for other in possible) < policy.max_attempts:
            self.report("restart-refused", "{name} was not restarted, though its restart policy asks for it", task)

    def _counted_restarts(self, task: Task, restarts: list[Task]) -> list[Task]:
        """Return the restarts that count against the task. A new leader may miss those that the reaper deleted."""
        policy = task.spec.restart or RestartPolicy()
        if not policy.max_attempts:
            return []
        same_version = [other for other in restarts if other.spec_version == task.spec_version]
        self.reach(INHERITED, any(other.id in self._inherited for other in same_version))
        self.reach(WINDOW, policy.window)
        visible = [other for other in same_version if other.id not in self._inherited or other.id in self._view.tasks]
        return [other for other in visible if _is_in_window(other.created_at, task)]


def _is_in_window(restarted_at: Micros, task: Task) -> bool:
    """Return whether the time is in the window of the task's policy, which ends at the task's last status change."""
    window = (task.spec.restart or RestartPolicy()).window
    ended_at = task.status.applied_at or task.status.timestamp
    return not window or ended_at - window < restarted_at < ended_at
