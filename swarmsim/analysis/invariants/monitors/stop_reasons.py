"""Checks that a task is stopped or evicted only for a reason, and that a scale-down removes the right tasks.

A write may have been decided long before it is committed, so a reason counts if it has held at any time since the task
was created. The reasons are computed here, independently of the code that acts on them.
"""

from collections import Counter, defaultdict
from dataclasses import replace
from typing import ClassVar

from swarmsim.api.constraints import node_matches
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.specs import NO_RESOURCES, Replicated, UpdateOrder
from swarmsim.api.states import Availability, Component, NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.task import constraints_of
from swarmsim.swarm.manager.scheduler.node_info import reservations
from swarmsim.swarm.store.memory_store import SlotKey, slot_key
from swarmsim.trace.events import LeadershipGained, NodeChanged, RestartRefused, RestartScheduled, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..time_limits import MAX_WRITE_DELAY
from .base import ObservedRun, RunMonitor

STOPPED = "a task that has not ended is told to stop"
EVICTED = "a task is evicted from a node that no longer suits it"
PLACEMENT_CHANGED = "an update changes only the placement of a task whose node still suits it"
SCALED_DOWN = "a scale-down chooses among tasks on several nodes"
SCALED_DOWN_EARLY = "a scale-down chooses between running tasks and others"
NEVER_RAN = "the new task of a start-first update fails before it runs"

_COMPLETED_STATES = (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED)


class StopReasonMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "stopped-without-reason": "A task is stopped although it is up to date and may stay on its node.",
        "evicted-without-reason": "A task is evicted from a node that it still fits.",
        "wrong-task-scaled-down": "A scale-down removes a task that is needed more than one that it keeps.",
        "created-for-unavailable-node": "A global service gets a task for a drained, paused, DOWN or removed node.",
        "start-first-ignored": "The old task is stopped before the new one runs, despite `start-first`.",
    }

    situations = (STOPPED, EVICTED, PLACEMENT_CHANGED, SCALED_DOWN, SCALED_DOWN_EARLY, NEVER_RAN)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._live_tasks: defaultdict[str, dict[str, Task]] = defaultdict(dict)  # by service: the tasks that should run
        self._in_slot: defaultdict[SlotKey, set[str]] = defaultdict(set)  # the same tasks, by slot
        self._tasks_by_node: defaultdict[str, dict[str, Task]] = defaultdict(dict)  # by node: those that have not ended
        self._may_stop: set[str] = set()  # tasks that have had a reason to be stopped
        self._may_evict: set[str] = set()  # tasks that have had a reason to be evicted
        self._changed_at: dict[str, Micros] = {}  # when a service's spec or a node's state last changed
        self._scaled_down_ids: set[str] = set()  # services that have been scaled down, or were given a surplus slot
        self._scaling: dict[str, list[Task]] = {}  # service -> the tasks removed so far by a scale-down in progress
        self._before_write: Task | None = None  # the task's previous version, if the current write changed its state
        self._bound: Task | None = None  # the task that the current write creates for a given node
        self._unstarted: dict[SlotKey, Task] = {}  # new tasks of start-first updates that have not run
        self._overtaken: set[SlotKey] = set()  # slots whose outdated task was replaced before the updater reached it
        self._unavailable_seq: dict[str, int] = {}  # node -> the last event in which it was drained, DOWN or removed
        self._given_up: set[str] = set()  # tasks that were not restarted, or that a component may have stopped
        self.handlers = {TaskChanged: self._on_task_event, LeadershipGained: lambda recorded: self._unstarted.clear()}
        self.handlers |= {NodeChanged: self._on_node_event, RestartScheduled: self._on_restart}
        self.handlers[RestartRefused] = lambda recorded: self._given_up.add(recorded.event.task)
        run.view.watchers[Service].append(self._on_service)
        run.view.watchers[Node].append(self._on_node_written)
        run.view.watchers[Task].append(self._on_task)

    def _on_restart(self, recorded: Recorded) -> None:
        """The updater does not wait for a task that a restart has created."""
        self._unstarted = {slot: t for slot, t in self._unstarted.items() if t.id != recorded.event.replacement}

    def _on_node_event(self, recorded: Recorded) -> None:
        if _is_unavailable(self._view.nodes.get(recorded.event.id)):
            self._unavailable_seq[recorded.event.id] = recorded.seq

    def _on_task_event(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        # global.go `Run` handles events in order. It can create a task for one event, and empty the node for the next.
        if e.action == "CREATE" and recorded.cause < self._unavailable_seq.get(e.node, 0):
            self._may_stop.add(e.task)
        elif self._bound is not None:
            self._check_bound_node(self._bound, self._view.nodes.get(e.node))
        self._bound = None
        self._check_eviction(recorded)

    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if new is not None and not _is_still_updating(old, new):  # the next updater may use any task that is current
            self._unstarted = {slot: task for slot, task in self._unstarted.items() if task.service_id != new.id}
        if new is not None and new.update_status is not None and new.update_status.state in _COMPLETED_STATES:
            self._overtaken -= {slot_key(task) for task in self._live_tasks[new.id].values()}
        if old is None or (new is not None and (old.spec, old.job_iteration) == (new.spec, new.job_iteration)):
            return
        self._changed_at[old.id] = self._view.now
        self._scaling.pop(old.id, None)
        tasks = self._live_tasks[old.id]
        # The updater also lists a global service's empty slots, which any write of their node fills before it does.
        self._overtaken.update((old.id, id) for id in self._view.nodes if self._in_slot.get((old.id, id)) == set())
        if new is not None and _replicas(new) < _replicas(old):
            self._scaled_down_ids.add(new.id)
            # A slot whose task was not restarted takes part in the choice, which the live tasks then do not explain.
            given_up = (self._view.tasks[id] for id in self._given_up & self._view.tasks.keys())
            if all(self._in_slot[slot_key(task)] for task in given_up if task.service_id == new.id):
                self._scaling[new.id] = []
        for task in tasks.values():
            self._note_reasons(task, new, self._view.nodes.get(task.node_id))

    def _on_node_written(self, old: Node | None, new: Node | None) -> None:
        if old is None:
            return
        if new is None or (old.spec.availability, old.status.state) != (new.spec.availability, new.status.state):
            self._changed_at[old.id] = self._view.now
        tasks = self._tasks_by_node[old.id]
        if new is not None and old.description != new.description:
            self._may_evict.update(tasks)
        for task in tasks.values():
            self._note_reasons(task, self._view.services.get(task.service_id), new)

    def _note_reasons(self, task: Task, service: Service | None, node: Node | None) -> None:
        """Add the task to `_may_evict` and `_may_stop` if this service and node give a reason to evict or stop it."""
        placement = (task.spec if service is None else service.spec.task).placement
        matches = node is not None and node_matches(constraints_of(placement), node)
        if task.node_id and not matches:
            self._may_evict.add(task.id)
        has_unsuitable_node = task.node_id and (_is_unavailable(node) or not matches)
        if service is None or has_unsuitable_node:
            self._may_stop.add(task.id)
            return
        is_outdated = service.spec.task != task.spec
        if is_outdated and matches and replace(service.spec.task, placement=task.spec.placement) == task.spec:
            self.reach(PLACEMENT_CHANGED)
            is_outdated = False
        is_of_earlier_run = task.job_iteration is not None and task.job_iteration != service.job_iteration
        if is_outdated or is_of_earlier_run or service.spec.endpoint != task.endpoint_spec:
            self._may_stop.add(task.id)

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        task = new or old
        assert task is not None
        live = self._live_tasks[task.service_id]
        slot = self._in_slot[slot_key(task)]
        self._before_write = (
            old if old is not None and new is not None and old.status.state is not new.status.state else None
        )
        if self._view.is_by_component:
            self._accept_component_write(old, new, task)
        else:
            self._check_start_first(old, task)
        if (
            new is not None
            and new.node_id
            and new.status.state < TaskState.COMPLETE
            and new.desired_state <= TaskState.COMPLETE
        ):
            self._tasks_by_node[task.node_id][task.id] = new
        else:
            self._tasks_by_node[task.node_id].pop(task.id, None)
        if new is not None and new.desired_state <= TaskState.COMPLETE:
            live[task.id] = new
            slot.add(task.id)
            self._scaling.pop(task.service_id, None)
            if old is None or old.node_id != new.node_id:
                self._on_task_added(new, slot, is_created=old is None)
        elif old is not None and task.id in live:
            del live[task.id]
            slot.discard(task.id)
            self._on_task_stopped(old, new)
            service = self._view.services.get(old.service_id)
            if not slot and service is not None and not _has_spec(old, service):
                self._overtaken.add(slot_key(old))
        elif new is None or new.desired_state is TaskState.REMOVE:
            self._scaling.pop(task.service_id, None)  # a slot whose task was not restarted also affects the choice

    def _accept_component_write(self, old: Task | None, new: Task | None, task: Task) -> None:
        """A component may stop or add tasks, and SwarmKit may then stop those that are surplus or outdated."""
        if old is not None and new is not None and (old.desired_state, old.spec) == (new.desired_state, new.spec):
            return
        slot = self._in_slot[slot_key(task)]
        self._may_stop.update(slot, [task.id])
        self._given_up.add(task.id)
        self._unstarted.pop(slot_key(task), None)
        self._scaling.pop(task.service_id, None)
        if old is None and not slot:
            self._scaled_down_ids.add(task.service_id)

    def _check_start_first(self, old: Task | None, task: Task) -> None:
        """Check that the old task stays if the new one fails without having run (updater.go `updateTask`)."""
        service = self._view.services.get(task.service_id)
        if service is None or service.spec.update is None or service.spec.update.order is not UpdateOrder.START_FIRST:
            return
        slot = slot_key(task)
        new_task = self._unstarted.get(slot)
        if old is None:
            is_updating = service.update_status is not None and service.update_status.state is UpdateState.UPDATING
            is_current = task.spec_version == service.spec_version
            if new_task is None and is_updating and len(self._in_slot[slot]) == 1 and is_current:
                self._unstarted[slot] = task
        elif new_task is not None and task.id == new_task.id:
            self.reach(NEVER_RAN, old.state < TaskState.RUNNING < task.state)
            if task.state is TaskState.RUNNING:
                del self._unstarted[slot]
        elif (
            new_task is not None and task.state is old.desired_state is TaskState.RUNNING and task.spec != new_task.spec
        ):
            stored = self._view.tasks.get(new_task.id)
            has_failed = stored is not None and stored.state > TaskState.RUNNING
            if task.desired_state is TaskState.SHUTDOWN and has_failed and self._must_stay(task, new_task, service):
                template = "the old {name} was stopped, though the new one failed to start, despite start-first"
                self.report("start-first-ignored", template, task)

    def _must_stay(self, task: Task, new_task: Task, service: Service) -> bool:
        """Return whether nothing but the start of `new_task` is a reason to stop the running `task`."""
        node = self._view.nodes.get(task.node_id)
        if task.slot or node is None:
            changed_at = self._changed_at.get(task.node_id, -MAX_WRITE_DELAY)
        else:  # any write of a node makes the global orchestrator replace the outdated tasks on it
            changed_at = node.updated_at
        if _is_unavailable(node) or changed_at >= new_task.created_at - MAX_WRITE_DELAY:
            return False
        if service.spec.task != new_task.spec:  # a rollback keeps the only task that is current
            others = (self._view.tasks[id] for id in self._in_slot[slot_key(task)] - {task.id})
            return _has_spec(task, service) and all(other.spec != task.spec for other in others)
        # With another version, another updater has taken over, and keeps the replacement that has the right spec.
        return service.spec_version == new_task.spec_version

    def _on_task_added(self, task: Task, slot: set[str], is_created: bool) -> None:
        """Note the reasons to stop a newly created or assigned task. It may still have the previous spec."""
        view = self._view
        spec_age = view.now - self._changed_at.get(task.service_id, -MAX_WRITE_DELAY)
        if is_created and (len(slot) > 1 or spec_age < MAX_WRITE_DELAY):
            # If the new task is READY, as an updater's is, the task that it replaces needs a reason of its own.
            self._may_stop.update([task.id] if task.desired_state is TaskState.READY else slot)
        if is_created and len(slot) > 1 and slot_key(task) in self._overtaken:
            # updater.go `Run` lists its slots once, so it adds a second current task. Its next run keeps either one.
            self._overtaken.remove(slot_key(task))
            self._may_stop.update(id for id in slot - {task.id} if view.tasks[id].spec == task.spec)
        if is_created and len(slot) > 1 and not task.slot and task.desired_state is TaskState.RUNNING:
            self._overtaken.add(slot_key(task))  # a write of its node made the global orchestrator replace the old task
        node = view.nodes.get(task.node_id)
        on_node = self._tasks_by_node[task.node_id]
        if is_created and task.node_id and task.desired_state is not TaskState.READY and not view.is_by_component:
            self._bound = task
        if node is not None and task.spec.resources is not None and _is_overcommitted(node, list(on_node.values())):
            self._may_evict.update(on_node)  # the enforcer also counts global tasks that the scheduler has not accepted
        self._note_reasons(task, view.services.get(task.service_id), node)

    def _check_bound_node(self, task: Task, node: Node | None) -> None:
        """Check that a changed global service gets no task on a node that became unavailable well before the change."""
        service = self._view.services.get(task.service_id)
        is_known = service is not None and self._changed_at.get(task.node_id, 0) < service.updated_at - MAX_WRITE_DELAY
        if is_known and (node is None or _is_unavailable(node) or node.spec.availability is Availability.PAUSE):
            template = "{name} was created for {node}, which is drained, paused, DOWN or removed"
            self.report("created-for-unavailable-node", template, task)

    def _on_task_stopped(self, old: Task, new: Task | None) -> None:
        self.reach(STOPPED, old.state <= TaskState.RUNNING)
        is_removed = new is not None and new.desired_state is TaskState.REMOVE
        is_surplus = is_removed and old.service_id in self._scaled_down_ids
        if old.state <= TaskState.RUNNING and old.id not in self._may_stop and not is_surplus:
            template = "{name} was stopped, though it is up to date and its node suits it"
            self.report("stopped-without-reason", template, old)
        removed = self._scaling.get(old.service_id)
        if removed is None or not is_removed:
            self._scaling.pop(old.service_id, None)
            return
        removed.append(old)
        if len(self._live_tasks[old.service_id]) == _replicas(self._view.services[old.service_id]):
            del self._scaling[old.service_id]
            kept = list(self._live_tasks[old.service_id].values())
            if len({task.slot for task in (*kept, *removed)}) == len(kept) + len(removed):
                self._check_scale_down(kept, removed)

    def _check_scale_down(self, kept: list[Task], removed: list[Task]) -> None:
        """Check the order in which a scale-down removes tasks (replicated/services.go `reconcile`).

        Tasks without a node go first, then those on the most crowded nodes. Next, a task that is not running goes
        before one that is. Within a node, the highest slot number goes first.
        """
        self.reach(SCALED_DOWN, kept and len({task.node_id for task in (*kept, *removed)}) > 1)
        self.reach(SCALED_DOWN_EARLY, kept and len({task.state is TaskState.RUNNING for task in (*kept, *removed)}) > 1)
        on_node: Counter[str] = Counter()
        rank = {}  # by task; the highest rank must be removed first
        for task in sorted((*kept, *removed), key=lambda task: (task.state is not TaskState.RUNNING, task.slot)):
            if task.node_id:
                on_node[task.node_id] += 1
            rank[task.id] = not task.node_id, on_node[task.node_id], task.state is not TaskState.RUNNING
        best_removed = min(removed, key=lambda task: rank[task.id])
        worst_kept = max(kept, key=lambda task: rank[task.id], default=best_removed)
        if rank[worst_kept.id] > rank[best_removed.id]:
            template = "a scale-down removed {name} and kept {other}, which should have gone first"
            self.report("wrong-task-scaled-down", template, best_removed, other=worst_kept.name)

    def _check_eviction(self, recorded: Recorded) -> None:
        task = self._before_write
        self._before_write = None
        if task is None or recorded.event.component is not Component.ENFORCER or task.volumes:
            return
        self.reach(EVICTED)
        if task.id not in self._may_evict:
            template = "{name} was evicted from {node}, which meets its constraints and has room for it"
            self.report("evicted-without-reason", template, task)


def _is_still_updating(old: Service | None, new: Service) -> bool:
    """Return whether the same update as before is still in progress, is paused, or has just started to roll back."""
    state = new.update_status.state if new.update_status is not None else None
    if old is not None and state is UpdateState.ROLLBACK_STARTED:
        return old.update_status is not None and old.update_status.state is UpdateState.UPDATING
    return old is not None and old.spec == new.spec and state in (UpdateState.UPDATING, UpdateState.PAUSED)


def _has_spec(task: Task, service: Service) -> bool:
    return (task.spec, task.endpoint_spec) == (service.spec.task, service.spec.endpoint)


def _replicas(service: Service) -> int:
    return service.spec.mode.replicas if isinstance(service.spec.mode, Replicated) else 0


def _is_unavailable(node: Node | None) -> bool:
    return node is None or node.status.state is NodeState.DOWN or node.spec.availability is Availability.DRAIN


def _is_overcommitted(node: Node, tasks: list[Task]) -> bool:
    total = node.description.resources if node.description is not None else NO_RESOURCES
    reserved = [reservations(task) for task in tasks]
    lacks_cpus = sum(r.nano_cpus for r in reserved) > total.nano_cpus
    return lacks_cpus or sum(r.memory_bytes for r in reserved) > total.memory_bytes
