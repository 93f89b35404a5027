"""A user's component may stop only so many healthy replicas of a service at once: as many as an update would."""

from __future__ import annotations

from collections.abc import Callable

from ..api.constraints import node_matches
from ..api.objects import Service, Task
from ..api.specs import Replicated, UpdateConfig
from ..api.states import Availability, NodeState, TaskState
from ..api.values import Micros
from ..manager.orchestrator.task import constraints_of, is_task_dirty
from ..store.memory_store import SlotKey, slot_key
from ..trace.events import FaultEnded, LeadershipGained, NodeChanged, ServiceChanged, StepSent
from ..trace.recorder import Recorded
from .conduct import MOMENT, QUEUED
from .monitor import Monitor
from .stored import Stored
from .troubles import Troubles

TOO_MANY_STOPPED = "too-many-stopped"
STOPS_ONE = "a component stops a healthy replica of a service that has more than it may stop"


class Stops(Monitor):
    """A slot counts as stopped until its next task runs or is given up, or the service has all its replicas again.

    The tasks that leave a node because a component has drained or relabelled it count as one, as they do for an
    operator who works on one node at a time. `is_moved` tells whether `Orchestrator.move` has created a task.
    """

    def __init__(self, stored: Stored, troubles: Troubles, moves: bool, is_moved: Callable[[Task], bool]) -> None:
        super().__init__()
        self.situations = (STOPS_ONE,) if moves else ()
        self._stored = stored
        self._troubles = troubles
        self._is_moved = is_moved
        self._stopped: dict[str, dict[SlotKey, SlotKey | str]] = {}  # by service and slot: the slot, or its node
        self._steps: set[int] = set()
        self._nodes: dict[str, NodeChanged] = {}
        self._closed: set[str] = set()  # nodes whose availability or labels were last changed by a component
        self._versions: dict[str, int] = {}
        self._changed: dict[str, Micros] = {}  # when a command changed a node, its state changed, or a service's spec
        self._healed: Micros = -QUEUED
        self.handlers = {
            StepSent: lambda recorded: self._steps.add(recorded.seq),
            NodeChanged: self._node,
            ServiceChanged: self._service,
            FaultEnded: self._fault_ended,
            LeadershipGained: lambda recorded: self._stopped.clear(),  # the new leader's component starts afresh
        }
        stored.watchers[Task].append(self._task)

    def _fault_ended(self, recorded: Recorded) -> None:
        self._healed = self._healed if recorded.event.off else recorded.at

    def _node(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        was, self._nodes[e.id] = self._nodes.get(e.id, e), e
        if was.state is not e.state:
            self._changed[e.id] = recorded.at
        if (was.availability, was.labels) != (e.availability, e.labels):
            if recorded.cause in self._steps:
                self._changed[e.id] = recorded.at
                self._closed.discard(e.id)
            else:
                self._closed.add(e.id)

    def _service(self, recorded: Recorded) -> None:
        e: ServiceChanged = recorded.event
        if self._versions.setdefault(e.id, e.spec_version) != e.spec_version:
            self._versions[e.id], self._changed[e.id] = e.spec_version, recorded.at

    def _task(self, old: Task | None, new: Task | None) -> None:
        if old is None or old.job_iteration is not None or old.desired_state > TaskState.RUNNING:
            return
        goes = new is None or new.desired_state > TaskState.RUNNING
        if old.state < TaskState.RUNNING:
            if goes or (new is not None and new.state >= TaskState.RUNNING):
                self._stopped.get(old.service_id, {}).pop(slot_key(old), None)
        elif _runs(old) and (goes or (new is not None and new.state is TaskState.REJECTED)):
            service = self._stored.services.get(old.service_id)
            if service is not None and (unit := self._unit(old, service, is_rejected=not goes)):
                self._count(old, service, unit)

    def _unit(self, task: Task, service: Service, is_rejected: bool) -> SlotKey | str:
        """What the stop counts as; "" if SwarmKit may have a reason for it, or had one when it decided."""
        node, now = self._stored.nodes.get(task.node_id), self._stored.now
        if node is None or node.status.state is not NodeState.READY or node.hostname in self._troubles.off:
            return ""
        is_recent = any(now - self._changed.get(id, -QUEUED) <= MOMENT for id in (node.id, service.id))
        is_late = is_recent or self._troubles.cuts or now - self._healed < QUEUED
        is_suited = node_matches(constraints_of(service.spec.task.placement), node)
        is_outdated = is_task_dirty(service, task, node)
        if node.spec.availability is Availability.DRAIN or not is_suited:
            return node.id if node.id in self._closed and not (is_late or is_outdated) else ""
        is_moved = any(slot_key(one) == slot_key(task) and self._is_moved(one) for one in self._waiting(service))
        return slot_key(task) if is_moved or not (is_late or is_outdated or is_rejected) else ""

    def _waiting(self, service: Service) -> list[Task]:
        tasks = self._stored.tasks.values()
        return [task for task in tasks if task.service_id == service.id and task.desired_state is TaskState.READY]

    def _count(self, task: Task, service: Service, unit: SlotKey | str) -> None:
        others = (one for one in self._stored.tasks.values() if one.service_id == service.id and one.id != task.id)
        running = {slot_key(one) for one in others if _runs(one)}
        stopped = self._stopped.setdefault(service.id, {})
        if isinstance(service.spec.mode, Replicated):
            missing = service.spec.mode.replicas - len(running)
        else:
            missing = len(self._stored.nodes)
        if missing <= 1:
            stopped.clear()
        if missing <= 0 or slot_key(task) in running:
            return
        stopped[slot_key(task)] = unit
        units = {one for slot, one in stopped.items() if slot not in running and self._is_wanted(slot, one, task)}
        limit = (service.spec.update or UpdateConfig()).parallelism
        if self.situations:
            self.reach(STOPS_ONE, 0 < limit <= len(running))
        if 0 < limit < min(len(units), missing):
            template = "{count} healthy replicas of {service} were stopped at once; its update parallelism is {limit}"
            self.report(TOO_MANY_STOPPED, template, task, count=min(len(stopped), missing), limit=limit)

    def _is_wanted(self, slot: SlotKey, unit: SlotKey | str, task: Task) -> bool:
        """A global service gets no new task on a closed node, so that node counts only while it is drained."""
        if task.slot or unit == slot:
            return True
        node = self._stored.nodes.get(str(unit))
        return node is not None and (node.id == task.node_id or node.spec.availability is Availability.DRAIN)


def _runs(task: Task) -> bool:
    return task.state is TaskState.RUNNING and task.desired_state is TaskState.RUNNING
