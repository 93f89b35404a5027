"""Checks that a user's component stops no more healthy replicas of a service at a time than an update would.

A replica counts until its replacement runs or fails, or the service is complete. All that leave one node because the
component drained or relabeled it count as one. Replicas that SwarmKit or an operator stops do not count, nor do those
of a component's scale-down or update. During a network or disk fault, and within a second of a change to the service or
node, only the stops made with `move` count.

A component may not scale a service to zero while a client sends it requests, unless that client has only just begun.
"""

from typing import ClassVar

from swarmsim.analysis.checks.convergence.activity import STOPPED_UNDER_LOAD
from swarmsim.api.constraints import node_matches
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.specs import Replicated, UpdateConfig
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.task import constraints_of, is_task_dirty
from swarmsim.swarm.store.memory_store import SlotKey, slot_key
from swarmsim.trace.events import LeadershipGained
from swarmsim.trace.load import current_load
from ..active_faults import Disturbance
from ..snapshot import TRANSITION_TIME
from ..time_limits import MAX_WRITE_DELAY, TIME_MARGIN
from .base import ObservedRun, RunMonitor

TOO_MANY_STOPPED = "too-many-stopped"

STOPS_ONE = "a component stops a healthy replica of a service that has more than it may stop"


class StoppedReplicasMonitor(RunMonitor):
    """A monitor that compares the number of stopped slots of a service with its update `parallelism`."""

    kinds: ClassVar[dict[str, str]] = {
        "too-many-stopped": "More replicas are stopped than the update `parallelism`, where 0 means no limit.",
        "stopped-under-load": "A component scales a service to zero while it gets requests, or leaves it there.",
    }

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self.situations = (STOPS_ONE,) if self._cluster.store_recorder.orchestrators else ()
        self._stopped: dict[str, dict[SlotKey, SlotKey | str]] = {}  # service -> slot -> its unit (slot or node)
        self._changed_by_component: set[str] = set()  # nodes whose availability or labels a component changed last
        self._changed_at: dict[str, Micros] = {}  # by node or service: when a command last gave SwarmKit a reason
        self.handlers = {LeadershipGained: lambda recorded: self._stopped.clear()}  # its component has no state
        run.view.watchers[Node].append(self._on_node)
        run.view.watchers[Service].append(self._on_service)
        run.view.watchers[Task].append(self._on_task)

    def _on_node(self, old: Node | None, new: Node | None) -> None:
        if old is None or new is None:
            return
        is_edited = (old.spec.availability, old.spec.labels) != (new.spec.availability, new.spec.labels)
        if is_edited and self._view.is_by_component:
            self._changed_by_component.add(new.id)
        elif is_edited:
            self._changed_by_component.discard(new.id)
            self._changed_at[new.id] = self._view.now

    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if old is not None and new is not None and old.spec_version != new.spec_version:
            self._changed_at[new.id] = self._view.now
            if self._view.is_by_component and old.spec.mode != new.spec.mode == Replicated(0):
                now = self._view.now
                if current_load(self._cluster.trace, new.name, now, started_by=now - TRANSITION_TIME):
                    template = "{service} was scaled to zero while it was getting requests"
                    self.report(STOPPED_UNDER_LOAD, template, service=new.name)

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        if old is None or old.job_iteration is not None or old.desired_state > TaskState.RUNNING:
            return
        is_stopping = new is None or new.desired_state > TaskState.RUNNING
        is_rejected = new is not None and new.state is TaskState.REJECTED
        if old.state < TaskState.RUNNING:
            if is_stopping or (new is not None and new.state >= TaskState.RUNNING):
                self._stopped.get(old.service_id, {}).pop(slot_key(old), None)
        elif _is_running(old) and (is_stopping or is_rejected):
            service = self._view.services.get(old.service_id)
            if service is not None and (unit := self._unit(old, service, is_rejected=not is_stopping)):
                self._count_stop(old, service, unit)

    def _unit(self, task: Task, service: Service, is_rejected: bool) -> SlotKey | str:
        """Return the slot or node that the stop counts for, or "" if SwarmKit itself may have had a reason for it."""
        node = self._view.nodes.get(task.node_id)
        now = self._view.now
        if node is None or node.status.state is not NodeState.READY or node.hostname in self._faults.off_nodes:
            return ""
        is_recent = any(now - self._changed_at.get(id, -MAX_WRITE_DELAY) <= TIME_MARGIN for id in (node.id, service.id))
        is_recent = is_recent or not self._faults.is_quiet(Disturbance.NODE_STATE, now - TIME_MARGIN, node.id)
        may_be_late = is_recent or not self._faults.is_quiet(Disturbance.FAULT, now - MAX_WRITE_DELAY)
        is_eligible = node_matches(constraints_of(service.spec.task.placement), node)
        has_other_reason = may_be_late or is_task_dirty(service, task, node)
        if node.spec.availability is Availability.DRAIN or not is_eligible:
            return node.id if node.id in self._changed_by_component and not has_other_reason else ""
        slot = slot_key(task)
        moved = (self._view.tasks[id] for id in self._view.created_by_component & self._view.tasks.keys())
        if any(slot_key(other) == slot and other.desired_state is TaskState.READY for other in moved):
            return slot
        return "" if has_other_reason or is_rejected or self._view.writer not in self._scope.writers else slot

    def _count_stop(self, task: Task, service: Service, unit: SlotKey | str) -> None:
        """Record the stop of a healthy task, and report it if more units are now stopped than `parallelism` allows."""
        others = (t for t in self._view.tasks.values() if t.service_id == service.id and t.id != task.id)
        running = {slot_key(other) for other in others if _is_running(other)}
        stopped = self._stopped.setdefault(service.id, {})
        if isinstance(service.spec.mode, Replicated):
            missing = service.spec.mode.replicas - len(running)
        else:
            missing = len(self._view.nodes)
        # At most this replica is missing, so earlier stops are over.
        if missing <= 1:
            stopped.clear()
        if missing <= 0 or slot_key(task) in running:
            return
        stopped[slot_key(task)] = unit
        units = {key for slot, key in stopped.items() if slot not in running and self._still_counts(slot, key, task)}
        limit = (service.spec.update or UpdateConfig()).parallelism
        if self.situations:
            self.reach(STOPS_ONE, 0 < limit <= len(running))
        if 0 < limit < min(len(units), missing):
            template = "{count} healthy replicas of {service} were stopped at once; its update parallelism is {limit}"
            self.report(TOO_MANY_STOPPED, template, task, count=min(len(stopped), missing), limit=limit)

    def _still_counts(self, slot: SlotKey, unit: SlotKey | str, task: Task) -> bool:
        """Return whether a stop still counts. For a global service, another node counts only while it is drained."""
        if task.slot or unit == slot:
            return True
        node = self._view.nodes.get(str(unit))
        return node is not None and (node.id == task.node_id or node.spec.availability is Availability.DRAIN)


def _is_running(task: Task) -> bool:
    return task.state is TaskState.RUNNING and task.desired_state is TaskState.RUNNING
