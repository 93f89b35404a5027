"""Follows the events of a run, and can report at any time whether the swarm has converged and why not.

The swarm has converged when it has a leader (`leadership`), the nodes' roles agree (`roles`), and every service matches
its spec (`slot_rules`). An event only marks the slots that it affects as *dirty*, and a question evaluates only those.
So the cost per event does not depend on the number of tasks.

The runner uses `ConvergenceWatch` during a run to detect the anchor `steady` and the end.
"""

from collections import Counter
from collections.abc import Container, Iterable
from operator import attrgetter

from swarmsim.analysis.history.members import GoneMembers
from swarmsim.api.states import UPDATE_IN_PROGRESS, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers, merge_handlers
from ..violation import SlotKey, Violation
from .leadership import LeaderTracker
from .problems import ProblemDescriber, first_reasons, no_leader
from .roles import RoleAgreement
from .slot_rules import SlotRules, is_running_job, matches_spec
from .slots import EXCUSED, FAILING, UNUSED, SlotVersion, TrackedService, TrackedSlot

#: Returns the fields of a `ServiceChanged` that determine what is required of each slot.
_requirements = attrgetter("mode", "spec_version", "template", "constraints", "condition", "iteration", "ends_alone")
_OWN_ENDS = (TaskState.COMPLETE, TaskState.FAILED, TaskState.REJECTED)


class ConvergenceWatch:
    """An incremental tracker of convergence. `converged` and `reasons()` describe the state after the last event."""

    def __init__(self) -> None:
        self.services: dict[str, TrackedService] = {}
        self.nodes: dict[str, events.NodeChanged] = {}  # by id; a host that left and joined again has two
        self._node_ids: dict[str, str] = {}  # host -> the id of its most recent READY node
        self.leadership = LeaderTracker()
        self.roles = RoleAgreement()
        self.members = GoneMembers()
        self.unplaced: dict[str, str] = {}  # task id -> the scheduler's or allocator's explanation
        self._address_errors: dict[str, str] = {}  # node -> why it got no address on a network
        self._problems = ProblemDescriber(self.nodes, self.unplaced)
        self.last_exit: tuple[events.ContainerExited, Micros] | None = None  # the latest container exit and its time
        self.last_incident: Micros = 0  # when a task last ended by itself, or a node's state changed
        self._slots: dict[str, TrackedSlot] = {}  # task id -> its slot
        #: The restarts that may count toward `max_attempts`, by slot and spec version. The trace has no `window`.
        self.restarts: Counter[SlotVersion] = Counter()
        self._created: Counter[SlotVersion] = Counter()  # the same for all tasks
        #: The services whose paused update is excused, and whether each one's release is broken. Set before any event.
        self.expected_pauses: dict[str, bool] = {}
        self._rules = SlotRules(self.nodes, self._node_ids, self.restarts)
        self._by_node: dict[str, dict[TrackedSlot, None]] = {}  # node -> slots with a task or container on it
        self._dirty: dict[TrackedSlot, None] = {}  # slots that events have affected since they were evaluated
        self._deferred: dict[TrackedSlot, None] = {}  # dirty slots that `converged` did not need to evaluate
        self._failing_slot: TrackedSlot | None = None  # a slot that proves that the swarm has not converged
        self._changed_services: dict[TrackedService, None] = {}
        self._recount: dict[TrackedService, None] = {}  # services with a slot that was re-evaluated
        self._had_leader = False
        self._has_jobs = False
        self._failing_count = 0  # the number of services that do not match their spec
        self.handlers: Handlers = {
            events.NodeChanged: self._on_node_changed,
            events.ServiceChanged: self._on_service_changed,
            events.TaskChanged: self._on_task_changed,
            events.ContainerStarted: self._on_container_started,
            events.ContainerExited: self._on_container_exited,
            events.RestartScheduled: self._on_restart_scheduled,
            events.LeadershipGained: self._on_new_leader,
            events.RestartRefused: self._on_restart_refused,
            events.TaskNotPlaced: self._on_task_not_placed,
            events.TaskNotAllocated: self._on_task_not_placed,
            events.NodeNotAllocated: self._on_node_not_allocated,
            events.TaskPlaced: self._on_task_placed,
        }
        self._handlers = merge_handlers([self, self.leadership, self.roles, self.members])

    def on_event(self, recorded: Recorded) -> None:
        """Process the next event of the trace."""
        for handler in self._handlers.get(type(recorded.event), ()):
            handler(recorded)

    @property
    def event_types(self) -> Iterable[type]:
        """The event classes that can change `converged`."""
        return self._handlers

    @property
    def may_have_changed(self) -> bool:
        """True if `converged` may have changed since it was last read."""
        leader_changed = self._had_leader is not (self.leadership.leader != "")
        return bool(self._dirty or self._changed_services) or self.roles.may_have_changed or leader_changed

    @property
    def converged(self) -> bool:
        """True if there is a leader, every service matches its spec, and all roles agree."""
        self._had_leader = self.leadership.leader != ""
        self._deferred.update(self._dirty)
        self._dirty.clear()
        if not self._changed_services and self._has_failing_slot():
            return False
        self._evaluate_all()
        return not self._failing_count and self._had_leader and self.roles.agreed

    @property
    def awaits_only_running_jobs(self) -> bool:
        """True if the swarm has jobs whose tasks run, and nothing else keeps it from having converged."""
        if not self._has_jobs:
            return False
        self._evaluate_all()
        has_started = all(service.is_converged or is_running_job(service) for service in self.services.values())
        return has_started and self.leadership.leader != "" and self.roles.agreed

    def converged_services(self) -> dict[str, bool]:
        """Return, for each service, whether it matches its spec now."""
        self._evaluate_all()
        failing = {service.name for service in self.services.values() if not service.is_converged}
        return {service.name: service.name not in failing for service in self.services.values()}

    def problems(self, tolerated: bool = False) -> list[Violation]:
        """Return every reason why the swarm has not converged.

        With `tolerated`, the under-replication that the check allows is included: slots that their restart policy left
        empty, and the slots of services whose containers are meant to exit. So is an update that has replaced every
        task, but still waits for one.
        """
        self._evaluate_all()
        problems = []
        if not self.leadership.leader:
            problems.append(no_leader(self.members.describe(), *self.leadership.changed))
        for service in self.services.values():
            if tolerated or not service.is_converged:
                problems += self._problems.for_service(service, tolerated)
        return problems + self.roles.problems()

    def reasons(self) -> list[str]:
        """Return the problems as text, at most a few for each service."""
        return first_reasons(self.problems())

    def notes(self, but: Container[str] = ()) -> list[str]:
        """Return remarks that do not fail the check: slots left empty, exempt services and blocked updates."""
        self._evaluate_all()
        return self._problems.notes(service for service in self.services.values() if service.name not in but)

    def describe_update_wait(self, service: str) -> str:
        """Return a text such as `waits indefinitely for web.1, …` if the service's update is blocked, or else ""."""
        return self._problems.describe_update_wait(self.services[service]) if service in self.services else ""

    # -- re-evaluating dirty slots --
    def _has_failing_slot(self) -> bool:
        """Evaluate slots until one has a problem. While thousands of tasks start, the others can wait until later."""
        if self._failing_slot is not None and self._failing_slot not in self._deferred:
            return True
        self._failing_slot = None
        while self._deferred and self._failing_slot is None:
            self._evaluate_slot(self._deferred.popitem()[0])
        return self._failing_slot is not None

    def _evaluate_slot(self, slot: TrackedSlot) -> None:
        service = slot.service
        state, problem_kind, extra = self._rules.judge(slot)
        is_broken = self.expected_pauses.get(service.name)
        if is_broken is not None and self._rules.is_due_to_pause(slot, self.unplaced, is_broken):
            state = EXCUSED if state == FAILING else state
            extra = min(extra, sum(task not in slot.tasks for task, _ in slot.containers))
        service.extra += extra - slot.extra
        service.counts[slot.state] -= 1
        service.counts[state] += 1
        slot.state, slot.problem_kind, slot.extra = state, problem_kind, extra
        self._recount[service] = None
        if state == FAILING and service.event is not None and not service.event.ends_alone:
            self._failing_slot = slot

    def _evaluate_all(self) -> None:
        self._failing_slot = None
        for slots in (self._deferred, self._dirty):
            while slots:
                self._evaluate_slot(slots.popitem()[0])
        self._recount.update(self._changed_services)
        self._changed_services.clear()
        while self._recount:
            service, _ = self._recount.popitem()
            is_converged = matches_spec(service)
            if is_converged != service.is_converged:
                self._failing_count += -1 if is_converged else 1
            service.is_converged = is_converged

    # -- event handlers --
    def _on_node_changed(self, recorded: Recorded) -> None:
        e: events.NodeChanged = recorded.event
        previous = self.nodes.get(e.id)
        if e.action == "REMOVE":
            self.nodes.pop(e.id, None)
        else:
            self.nodes[e.id] = e
            if e.state is NodeState.READY:
                self._node_ids[e.node] = e.id
            if previous is None or previous.state is not e.state:
                self.last_incident = recorded.at
            if previous is not None and _same_node_status(previous, e):
                return
        for name in dict.fromkeys((e.id, e.node)):
            self._dirty.update(self._by_node.get(name, {}))
        for service in self.services.values():
            if service.event is not None and service.mode.startswith("global"):
                slot = self._slot(service, e.id)
                slot.must_run_job = slot.must_run_job and self._rules.requires_task(e.id, service.event)
                self._dirty[slot] = None

    def _on_service_changed(self, recorded: Recorded) -> None:
        e: events.ServiceChanged = recorded.event
        if e.action == "CREATE" and e.service in self.services:
            # The new service inherits no slots, but the containers of the removed one must still stop.
            self.services[f"{e.service} before event {recorded.seq}"] = self.services.pop(e.service)
        service = self.services.get(e.service)
        if service is None:
            service = self.services[e.service] = TrackedService(e.service)
        self._has_jobs |= e.mode.endswith("job")

        previous = service.event
        service.event = None if e.action == "REMOVE" else e
        if previous is None or previous.spec_version != e.spec_version:
            service.deleted_task = ""
            service.changed = recorded
        # An update that changes nothing clears the status, while the previous update continues (updater.go `Update`).
        continues = service.updating and e.update is None and previous is not None and previous.template == e.template
        service.updating = e.update in UPDATE_IN_PROGRESS or continues
        self._changed_services[service] = None

        if service.mode == "global-job":
            for node in self.nodes:
                self._slot(service, node).must_run_job = self._rules.requires_task(node, e)
        elif previous is not None and service.event is not None and _requirements(previous) == _requirements(e):
            if e.service not in self.expected_pauses:
                return  # no slot is affected, for example by scaling
        elif service.mode == "global":
            for node in self.nodes:
                # Create the slot, so that a node without a task is noticed.
                self._slot(service, node)
        self._dirty.update(dict.fromkeys(service.slots.values()))

    def _slot(self, service: TrackedService, key: SlotKey) -> TrackedSlot:
        slot = service.slots.get(key)
        if slot is None:
            slot = service.slots[key] = TrackedSlot(service, key)
            service.counts[UNUSED] += 1
            service.interrupted[slot] = None  # until its first container runs
        return slot

    def _on_task_changed(self, recorded: Recorded) -> None:
        """Update the task's slot from this write, and mark the slot for evaluation."""
        e: events.TaskChanged = recorded.event
        slot = self._slots.get(e.task)
        if slot is None:  # the task is new
            service = self.services.get(e.service)
            if service is None:
                service = self.services[e.service] = TrackedService(e.service)
            is_per_node = service.mode.startswith("global") or (not service.mode and not e.slot)
            slot = self._slots[e.task] = self._slot(service, e.node if is_per_node else e.slot)
            slot.refused, slot.removed = "", False
            last = slot.newest
            slot.follows_failure = last is not None and last.template == e.template and last.now in _OWN_ENDS
            slot.newest = e
            self._created[slot, e.spec_version] += 1
        elif slot.newest is not None and slot.newest.task == e.task:
            slot.newest = e
        slot.changed = recorded

        if e.action == "CREATE" and e.now >= TaskState.RUNNING:  # it ran before the run began
            slot.service.interrupted.pop(slot, None)
        if e.now is not e.was:
            self.unplaced.pop(e.task, None)
            if e.now is TaskState.RUNNING:
                slot.service.interrupted.pop(slot, None)
            elif e.now is TaskState.REJECTED:
                slot.service.interrupted[slot] = None
            elif e.now is TaskState.PREPARING and e.node in self._address_errors:
                self.unplaced[e.task] = self._address_errors[e.node]
        if e.now > TaskState.RUNNING:
            self._on_task_ended(slot, recorded)

        if e.action == "REMOVE" or e.desired >= TaskState.SHUTDOWN:
            self._on_task_unwanted(slot, e)
        else:
            slot.tasks[e.task] = e
            slot.service.unconfirmed_stops.pop(e.task, None)
        if e.node:
            self._by_node.setdefault(e.node, {})[slot] = None
        self._dirty[slot] = None

    def _on_task_ended(self, slot: TrackedSlot, recorded: Recorded) -> None:
        """Record the result of a task that is in a final state. Such a task may be written several times."""
        e: events.TaskChanged = recorded.event
        slot.had_task_end = True
        is_stop_requested = e.desired > TaskState.COMPLETE
        if e.now is not e.was and not is_stop_requested:
            self.last_incident = recorded.at
        if e.error:
            slot.failure = f"{e.now.name}: {e.error}"
        if e.now is TaskState.COMPLETE and e.iteration is not None:
            # A task of an earlier iteration may be reported late.
            slot.completed_iteration = max(e.iteration, slot.completed_iteration or 0)

    def _on_task_unwanted(self, slot: TrackedSlot, e: events.TaskChanged) -> None:
        """Take a task out of its slot, because the managers have deleted it or told it to stop."""
        if e.desired is TaskState.REMOVE and e.task in slot.tasks:
            slot.removed = True
        slot.tasks.pop(e.task, None)
        self.unplaced.pop(e.task, None)
        if e.now < TaskState.ASSIGNED and e.desired is TaskState.SHUTDOWN:
            slot.had_task_end = True  # no agent will ever report its end

        is_deleted = e.action == "REMOVE"
        has_not_started = e.now < TaskState.RUNNING
        if has_not_started and is_deleted and e.desired <= TaskState.RUNNING:
            slot.service.deleted_task = e.name
        if has_not_started and not is_deleted:
            slot.service.unconfirmed_stops[e.task] = e
        else:
            slot.service.unconfirmed_stops.pop(e.task, None)

    def _on_container_started(self, recorded: Recorded) -> None:
        e: events.ContainerStarted = recorded.event
        slot = self._slots.get(e.task)
        if slot is not None:
            slot.containers[e.task, e.node] = None
            slot.changed = recorded
            self._by_node.setdefault(e.node, {})[slot] = None
            self._dirty[slot] = None

    def _on_container_exited(self, recorded: Recorded) -> None:
        e: events.ContainerExited = recorded.event
        self.last_exit = e, recorded.at
        slot = self._slots.get(e.task)
        if slot is not None and (e.task, e.node) in slot.containers:
            del slot.containers[e.task, e.node]
            slot.changed = recorded
            self._dirty[slot] = None
            if e.why == "exited":
                slot.service.interrupted.pop(slot, None)
            elif not slot.containers:
                slot.service.interrupted[slot] = None

    def _on_restart_scheduled(self, recorded: Recorded) -> None:
        slot = self._slots.get(recorded.event.task)
        if slot is not None and slot.newest is not None:
            self.restarts[slot, slot.newest.spec_version] += 1

    def _on_new_leader(self, recorded: Recorded) -> None:
        """A new leader counts all but the first task of a spec as restarts (init.go `CheckTasks`)."""
        for (slot, version), count in self._created.items():
            if count - 1 > self.restarts.get((slot, version), 0):
                self.restarts[slot, version] = count - 1
                self._dirty[slot] = None

    def _on_restart_refused(self, recorded: Recorded) -> None:
        slot = self._slots.get(recorded.event.task)
        if slot is not None:
            slot.refused = recorded.event.reason or "its restart policy"
            self._dirty[slot] = None

    def _on_task_not_placed(self, recorded: Recorded) -> None:
        e: events.TaskNotPlaced | events.TaskNotAllocated = recorded.event
        holder_note = e.holder_explanation if type(e) is events.TaskNotPlaced else ""
        self.unplaced[e.task] = f"{e.explanation}; {holder_note}" if holder_note else e.explanation
        slot = self._slots.get(e.task)
        if slot is not None:
            slot.service.interrupted[slot] = None
            self._dirty[slot] = None

    def _on_node_not_allocated(self, recorded: Recorded) -> None:
        self._address_errors[recorded.event.node] = recorded.event.explanation

    def _on_task_placed(self, recorded: Recorded) -> None:
        self.unplaced.pop(recorded.event.task, None)


def _same_node_status(a: events.NodeChanged, b: events.NodeChanged) -> bool:
    return (a.state, a.availability, a.labels, a.role, a.addr) == (b.state, b.availability, b.labels, b.role, b.addr)
