"""The check *convergence*: the swarm must match its spec within a bound after the last disturbance, and stay so.

A disturbance is the start or end of a timeline entry, or a component's command. The swarm has converged
(docs/checks.md) when it has a leader, the nodes' roles agree (`roles`), and every slot of every service has exactly one
task. That task must be up to date, on a READY node, and have a running container, and no other container of the slot
may run on a READY node. A global service has one slot per eligible node, and a job's tasks must have completed.

The check does not require anything that SwarmKit does not attempt. A global service's task on a paused node stays as it
is, even if it is outdated or excluded by the constraints (global.go `reconcileServicesOneNode`). A global job need not
run on a node that joined or came back after the service was last written, because its orchestrator ignores node events
(jobs/orchestrator.go `handleEvent`). If SwarmKit gives up on a user's request, the message says so.

`ConvergenceWatch` receives each event, and can report at any time whether the swarm has converged and why not. It only
re-evaluates the slots that an event affected, so the cost per event does not depend on the number of tasks. The runner
uses it during a run to detect the anchor `steady` and the end. The check `Convergence` replays the finished trace.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from operator import attrgetter

from swarmsim.analysis.history import History
from swarmsim.analysis.history.entries import describe_command
from swarmsim.analysis.history.members import GoneMembers
from swarmsim.analysis.history.needed_nodes import properties_of
from swarmsim.api import task_state
from swarmsim.api.constraints import ConstraintError, matches, parse_constraints
from swarmsim.api.states import UPDATE_IN_PROGRESS, Availability, NodeState
from swarmsim.api.values import Micros
from swarmsim.text import format_length, format_seconds
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from .. import related
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation, Handlers, State, Verdict, merge_handlers
from ..violation import SlotKey, Violation, violation
from .activity import MAX_ACTIVE_TIME
from .bound import SECOND, ConvergenceBound
from .leadership import LeaderTracker
from .limits import MAX_COMPONENT_WAIT, SWARMKIT_LIMITS, TimeLimits
from .problems import MAX_REASONS, ProblemDescriber, first_reasons
from .roles import RoleAgreement
from .slots import (
    ENDLESS_LOOP,
    EXCUSED,
    FAILING,
    JOB_NOT_STARTED,
    LATE,
    LEFT_EMPTY,
    NEVER_RESTS,
    NO_CONTAINER,
    NO_LEADER,
    NO_TASK,
    NODE_EXCLUDED,
    NODE_NOT_READY,
    NOT_RUNNING,
    OK,
    OUTDATED,
    TOO_MANY,
    UNUSED,
    TrackedService,
    TrackedSlot,
)

#: If convergence took this long and ended with an old container stopping, the verdict names that container.
SLOW_STOP_THRESHOLD: Micros = 5_000_000

#: Returns the fields of a `ServiceChanged` that determine what is required of each slot.
_requirements = attrgetter("mode", "spec_version", "template", "constraints", "condition", "iteration", "ends_alone")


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
        self.restarts: Counter[tuple[TrackedSlot, int | None]] = Counter()
        self._created: Counter[tuple[TrackedSlot, int | None]] = Counter()  # the same for all tasks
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
        has_started = all(service.is_converged or _is_running_job(service) for service in self.services.values())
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
            gone = self.members.describe()
            at, cause = self.leadership.changed
            template = "no manager leads; {gone}" if gone else "no manager leads"
            problems.append(violation(NO_LEADER, template, gone=gone, at=at, cause=cause))
        for service in self.services.values():
            if tolerated or not service.is_converged:
                problems += self._problems.for_service(service, tolerated)
        return problems + self.roles.problems()

    def reasons(self) -> list[str]:
        """Return the problems as text, at most a few for each service."""
        return first_reasons(self.problems())

    def notes(self) -> list[str]:
        """Return remarks that do not fail the check: slots left empty, exempt services and blocked updates."""
        self._evaluate_all()
        notes = []
        for service in self.services.values():
            if service.is_exempt:
                notes.append(f"{service.name} is not required to keep running: its containers exit by themselves")
            elif service.counts[EXCUSED]:
                empty = [s for s in service.slots.values() if s.state == EXCUSED]
                names = ", ".join(f"{service.name}.{s.key}" for s in empty[:MAX_REASONS])
                if len(empty) > MAX_REASONS:
                    names += ", ..."
                notes.append(f"{names} left empty: {self._problems.refusal(empty[0])}")
            if service.is_converged and (awaited := self._problems.describe_update_wait(service)):
                notes.append(f"{service.name}: its update {awaited}")
        return notes

    def describe_update_wait(self, service: str) -> str:
        """Return a text such as `waits indefinitely for web.1, …` if the service's update is blocked, or else ""."""
        return self._problems.describe_update_wait(self.services[service]) if service in self.services else ""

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
                slot.must_run_job = slot.must_run_job and self._requires_task(e.id, service.event)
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
        if previous is None or previous.spec_version != e.spec_version or service.event is None:
            service.changed = recorded
        # An update that changes nothing clears the status, while the previous update continues (updater.go `Update`).
        continues = service.updating and e.update is None and previous is not None and previous.template == e.template
        service.updating = e.update in UPDATE_IN_PROGRESS or continues
        self._changed_services[service] = None
        if service.mode == "global-job":
            for node in self.nodes:
                self._slot(service, node).must_run_job = self._requires_task(node, e)
        elif previous is not None and service.event is not None and _requirements(previous) == _requirements(e):
            return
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
            slot.newest = e
            self._created[slot, e.spec_version] += 1
        elif slot.newest is not None and slot.newest.task == e.task:
            slot.newest = e
        slot.changed = recorded

        if e.now is not e.was:
            self.unplaced.pop(e.task, None)
            if e.now is task_state.RUNNING:
                slot.service.interrupted.pop(slot, None)
            elif e.now is task_state.REJECTED:
                slot.service.interrupted[slot] = None
            elif e.now is task_state.PREPARING and e.node in self._address_errors:
                self.unplaced[e.task] = self._address_errors[e.node]
        if e.now > task_state.RUNNING:
            self._on_task_ended(slot, recorded)

        if e.action == "REMOVE" or e.desired >= task_state.SHUTDOWN:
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
        is_stop_requested = e.desired > task_state.COMPLETE
        if e.now is not e.was and not is_stop_requested:
            self.last_incident = recorded.at
        if e.error:
            slot.failure = f"{e.now.name}: {e.error}"
        if e.now is task_state.COMPLETE and e.iteration is not None:
            # A task of an earlier iteration may be reported late.
            slot.completed_iteration = max(e.iteration, slot.completed_iteration or 0)

    def _on_task_unwanted(self, slot: TrackedSlot, e: events.TaskChanged) -> None:
        """Take a task out of its slot, because the managers have deleted it or told it to stop."""
        if e.desired is task_state.REMOVE and e.task in slot.tasks:
            slot.removed = True
        slot.tasks.pop(e.task, None)
        self.unplaced.pop(e.task, None)
        if e.now < task_state.ASSIGNED and e.desired is task_state.SHUTDOWN:
            slot.had_task_end = True  # no agent will ever report its end

        is_deleted = e.action == "REMOVE"
        has_not_started = e.now < task_state.RUNNING
        if has_not_started and is_deleted and e.desired <= task_state.RUNNING:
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
        self.last_exit = recorded.event, recorded.at
        slot = self._slots.get(recorded.event.task)
        if slot is not None and (recorded.event.task, recorded.event.node) in slot.containers:
            del slot.containers[recorded.event.task, recorded.event.node]
            slot.changed = recorded
            self._dirty[slot] = None
            if recorded.event.why == "exited":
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
        state, problem_kind, extra = self._judge(slot)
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
            is_converged = _matches_spec(service)
            if is_converged != service.is_converged:
                self._failing_count += -1 if is_converged else 1
            service.is_converged = is_converged

    def _judge(self, slot: TrackedSlot) -> tuple[int, str, int]:
        """Return the slot's state, the kind of its problem, and its number of surplus containers on READY nodes."""
        service = slot.service.event
        tasks = list(slot.tasks.values())
        if len(tasks) > 1 and service is not None and service.mode == "global" and self._is_paused(slot.key):
            # global.go `reconcileServices` skips a paused node, so the task of an abandoned update stays PENDING there.
            tasks = [t for t in tasks if t.now >= task_state.ASSIGNED or t.template == service.template] or tasks
        # A job's slot keeps the completed tasks of its earlier runs.
        current = [task for task in tasks if service is not None and task.iteration == service.iteration]
        expected = self._container_of(current[0]) if len(current) == 1 else None
        surplus_hosts = (host for task, host in slot.containers if (task, host) != expected)
        extra = sum(self._is_ready(self._node_ids.get(host, host)) for host in surplus_hosts)
        if service is None:
            return UNUSED, "", extra
        if service.mode.endswith("job"):
            return (*self._judge_job(slot, service, tasks), extra)
        if not tasks:
            return (*self._judge_empty(slot, service), extra)
        if len(tasks) > 1:
            return FAILING, TOO_MANY, extra
        if problem_kind := self._task_problem(slot, service, tasks[0]):
            return FAILING, problem_kind, extra
        return OK, "", extra

    def _judge_empty(self, slot: TrackedSlot, service: events.ServiceChanged) -> tuple[int, str]:
        """Return the state and the kind of problem of a slot that has no task."""
        is_never_restarted = service.condition == "none" and slot.had_task_end and not slot.removed
        is_needed = service.mode != "global" or self._requires_task(slot.key, service)
        if slot.refused or (is_never_restarted and is_needed):
            return EXCUSED, LEFT_EMPTY
        if service.mode != "global" or not is_needed:
            return UNUSED, ""
        # When a node returns, the policy is applied to its last task, with no event (global.go `reconcileOneNode`).
        last = slot.newest
        if last is not None and last.template == service.template:
            if service.condition == "on-failure" and last.now is task_state.COMPLETE:
                return EXCUSED, LEFT_EMPTY
            if 0 < service.max_attempts <= self.restarts[slot, last.spec_version]:
                return EXCUSED, NO_TASK
        return FAILING, NO_TASK

    def _judge_job(
        self, slot: TrackedSlot, service: events.ServiceChanged, tasks: list[events.TaskChanged]
    ) -> tuple[int, str]:
        """Return the state and the kind of problem of a job's slot."""
        if slot.completed_iteration is not None and slot.completed_iteration == service.iteration:
            return OK, ""
        current = [t for t in tasks if t.iteration == service.iteration]
        if current and (slot.must_run_job or service.mode != "global-job"):
            return FAILING, NOT_RUNNING
        if slot.refused:
            return EXCUSED, LEFT_EMPTY
        if slot.must_run_job:
            return FAILING, JOB_NOT_STARTED
        return UNUSED, ""

    def _task_problem(self, slot: TrackedSlot, service: events.ServiceChanged, task: events.TaskChanged) -> str:
        """Return the kind of problem that a slot's only task has, or "" if it has none."""
        paused = service.mode == "global" and self._is_paused(slot.key)
        if paused and task.now < task_state.ASSIGNED:
            return ""  # no task can start on a paused node
        if task.now is not task_state.RUNNING:
            return NOT_RUNNING
        if task.template != service.template and not paused:
            return OUTDATED
        if not self._is_ready(task.node):
            return NODE_NOT_READY
        if service.mode == "global" and not self._allows_task(slot.key, service):
            return NODE_EXCLUDED
        if self._container_of(task) not in slot.containers:
            return NO_CONTAINER
        return ""

    # -- nodes --
    def _container_of(self, task: events.TaskChanged) -> tuple[str, str]:
        """Return the key (task, host) that the task's container has in `TrackedSlot.containers`."""
        node = self.nodes.get(task.node)
        return task.task, task.node if node is None else node.node

    def _is_ready(self, node: str) -> bool:
        stored = self.nodes.get(node)
        return stored is not None and stored.state is NodeState.READY

    def _requires_task(self, key: SlotKey, service: events.ServiceChanged) -> bool:
        """Return whether a global service must have a task on this node."""
        node = self.nodes.get(str(key))
        if node is None or node.state is not NodeState.READY or node.availability is not Availability.ACTIVE:
            return False
        return _meets_constraints(service.constraints, node)

    def _allows_task(self, key: SlotKey, service: events.ServiceChanged) -> bool:
        """Return whether a global service may have a task on this node. A paused node keeps its tasks."""
        node = self.nodes.get(str(key))
        if node is None or node.availability is Availability.DRAIN:
            return False
        return node.availability is Availability.PAUSE or _meets_constraints(service.constraints, node)

    def _is_paused(self, key: SlotKey) -> bool:
        node = self.nodes.get(str(key))
        return node is not None and node.availability is Availability.PAUSE


def _same_node_status(a: events.NodeChanged, b: events.NodeChanged) -> bool:
    return (a.state, a.availability, a.labels, a.role, a.addr) == (b.state, b.availability, b.labels, b.role, b.addr)


def _meets_constraints(constraints: tuple[str, ...], node: events.NodeChanged) -> bool:
    try:
        return not constraints or matches(parse_constraints(constraints), properties_of(node))
    except ConstraintError:
        return True  # like the global orchestrator, ignore constraints that cannot be parsed


def _matches_spec(service: TrackedService) -> bool:
    event = service.event
    if event is None:
        return service.extra == 0
    if service.is_exempt:
        return True
    ok, excused, _, failing = service.counts
    if failing or service.extra:
        return False
    if event.mode == "replicated":
        return ok <= event.replicas <= ok + excused
    if event.mode == "replicated-job":
        return ok >= event.completions or excused > 0
    return True


def _is_running_job(service: TrackedService) -> bool:
    """Return whether the service is a job that has unfinished tasks, all of which run."""
    if not service.mode.endswith("job") or not service.counts[FAILING]:
        return False
    unfinished = (slot for slot in service.slots.values() if slot.state == FAILING)
    return all(any(task.now is task_state.RUNNING for task in slot.tasks.values()) for slot in unfinished)


def describe_loop(loop: events.EndlessLoopFound) -> str:
    return f"{loop.name} was replaced {loop.times} times within {format_seconds(loop.within)}, and never ran"


class Convergence:
    """Every service matches its spec soon enough after the last fault or command, and until the run ends.

    There must be a leader, and each slot must have exactly one task that matches the spec, is on a READY node and has a
    running container. No other container of the slot may run on a READY node. A global service has a slot for each
    eligible node, and a job needs completed tasks. Every node that is up has a certificate for its desired role, and
    the Raft members are exactly the managers.

    - A slot that the restart policy leaves empty passes, and the report mentions it.
    - Containers that exit by themselves (`x-sim: run`) need not all run at once. A slot that loses its container for
      another reason must still be refilled if the restart policy says so.
    - A global service is not checked on paused nodes, and a global job need not run on nodes that joined later.
    - A task that fits no node fails, with the scheduler's reason. So does an outdated task whose update is paused, or
      waits for a task that cannot run. SwarmKit has no timeout for that wait.
    - A component's command counts like the operator's. A component fails if it keeps running commands for more than
      15 minutes, less than six minutes apart, while the load is constant and nothing else happens (`never-rests`).
      Only scaling down may take longer. If that is intended, write `waives = ["never-rests"]` in its class.
    - The verdict is UNKNOWN unless the swarm stays converged for the *quiet time*. After a fault, that is the time to
      detect a failed node plus 0.5 s. Otherwise it is 1 s.
    """

    name = "convergence"

    def __init__(self, expectation: BoundExpectation | None = None, limits: TimeLimits = SWARMKIT_LIMITS) -> None:
        self.expectation = expectation
        self.watch = ConvergenceWatch()
        self.bound = ConvergenceBound(limits)
        self.converged_since: Micros | None = None  # None while not converged
        self.loop: events.EndlessLoopFound | None = None
        self._last_stopped = ""  # the old task whose container stopped at the time of convergence
        self._at: Micros = 0  # the time of the latest event
        self._last_service = ""  # the service of the event with which the swarm converged
        self._event_service = ""  # the service of the latest event
        self._since_by_service: dict[str, Micros | None] = {}  # kept only if the scenario sets its own bound
        self._late: list[Violation] = []
        self._commands: list[Recorded] = []  # the components' commands that have started the time limit again
        self._outage_cause: Recorded | None = None  # a component's command for a node, if it ended the convergence
        self._churn: Violation | None = None
        watch = self.watch
        self._handlers = merge_handlers([watch, watch.leadership, watch.roles, watch.members, self.bound])
        self.handlers: Handlers = {
            **dict.fromkeys(self._handlers, self._on_event),
            events.EndlessLoopFound: self._on_loop_found,
            events.ComponentCommand: self._on_component_command,
        }

    def _on_event(self, recorded: Recorded) -> None:
        if recorded.at != self._at:
            self._sample()
            self._at = recorded.at
        self._event_service = getattr(recorded.event, "service", "")
        for handler in self._handlers[type(recorded.event)]:
            handler(recorded)

    def _on_loop_found(self, recorded: Recorded) -> None:
        self.loop = recorded.event

    def _on_component_command(self, recorded: Recorded) -> None:
        """Report a component that keeps running commands, unless it may be reacting to failing tasks or nodes."""
        last_disturbance = self.bound.last_disturbance
        self._on_event(recorded)
        self._check_own_outage(recorded, last_disturbance)
        activity = self.bound.activity
        if not activity.is_endless or self.bound.limits.may_never_rest:
            self._commands.append(recorded)
            return
        incident = self.watch.last_incident
        if self._churn is None and (incident < activity.since or recorded.at - incident > MAX_ACTIVE_TIME):
            e: events.ComponentCommand = recorded.event
            template = "{component} never stops: {count} commands in {took}, without a fault, command or change of load"
            self._churn = violation(
                NEVER_RESTS,
                template,
                component=e.component,
                count=activity.counts.total(),
                took=format_seconds(recorded.at - activity.since),
                service="" if e.nodes else e.target,
                node=e.target if e.nodes else "",
                at=recorded.at,
                cause=recorded.seq,
            )

    def _check_own_outage(self, command: Recorded, last_disturbance: Micros) -> None:
        """Report a long outage that a component caused by changing a node, before its next command can hide it."""
        cause = self._outage_cause
        if cause is None or self.converged_since is not None or last_disturbance != self._commands[-1].at:
            self._outage_cause = None  # the outage is over, or a timeline entry may have prolonged it
        elif command.event.nodes and command.at - cause.at > (limit := max(MAX_COMPONENT_WAIT, self.limit)):
            template = "the swarm had not recovered {took} after `{last}`, bound {bound}"
            facts = {"took": format_seconds(command.at - cause.at), "last": describe_command(cause.event)}
            self._late.append(
                violation(LATE, template, at=command.at, cause=cause.seq, bound=format_seconds(limit), **facts)
            )
            self._outage_cause = None

    def _sample(self) -> None:
        """Record whether the swarm is converged at the end of the current microsecond."""
        if self.expectation is not None and self.expectation.bound is not None:
            for name, is_converged in self.watch.converged_services().items():
                if not is_converged:
                    self._since_by_service[name] = None
                elif self._since_by_service.get(name) is None:
                    self._since_by_service[name] = self._at
        if not self.watch.converged:
            if self._commands and self.converged_since is not None:
                last = self._commands[-1]
                self._outage_cause = last if last.event.nodes and self._at - last.at <= SECOND else None
            self.converged_since = None
        elif self.converged_since is None:
            self.converged_since = self._at
            self._last_service = self._event_service
            self._last_stopped = self._container_stopped_now()

    def _container_stopped_now(self) -> str:
        """Return a text such as `web.1 on w2` if the latest container to exit was stopped just now, or else ""."""
        if self.watch.last_exit is None:
            return ""
        exited, at = self.watch.last_exit
        if exited.why == "stopped" and at == self._at:
            return f"{exited.name} on {exited.node}"
        return ""

    def time_each_service(self, history: History) -> None:
        """Apply the scenario's own bound to each service, counted from the last entry that is related to the service.

        Otherwise any later entry would restart the bound. A service that no entry disturbed is not timed.
        """
        assert self.own_bound is not None, "services are timed separately only against the scenario's own bound"
        self._sample()
        starts = [action.at for action in history.entries.actions] + [command.at for command in self._commands]
        first_entry = min(starts, default=0)
        for name, since in self._since_by_service.items():
            if since is None or since < first_entry:
                continue
            # The -1 makes the search include entries at 0 s.
            last = related.last_related(history, partial(related.to_service, name), -1, history.end)
            start, text = 0, "the start"
            if last is not None:
                start, text = last.ended_at, str(last)
            for command in self._commands:
                if start < command.at <= since and (command.event.nodes or command.event.target == name):
                    start, text = command.at, f"`{describe_command(command.event)}`"
            took = since - start
            if took > self.limit:
                template = "{service} converged too late, {took} after {last}, bound {bound}"
                took_text, bound = format_seconds(took), format_seconds(self.limit)
                facts = {"took": took_text, "last": text, "bound": bound}
                self._late.append(violation(LATE, template, service=name, at=since, **facts))

    def verdict(self, end: Micros) -> Verdict:
        self._sample()
        expectation = self.expectation or BoundExpectation("convergence")
        name, line = expectation.text or self.name, expectation.line
        state, seen = self._state_and_text(end)
        details = tuple(self.watch.notes())
        violations = tuple(self._violations(end))
        listed = set(violations)
        tolerated = tuple(problem for problem in self.watch.problems(tolerated=True) if problem not in listed)
        verdict = Verdict(name, state, seen, line, details, always=True, violations=violations, tolerated=tolerated)
        if expectation.waived_for is not None:
            problems = dict.fromkeys((*violations, *self.watch.problems()))  # an endless loop hides the others
            if unexcused := tuple(p for p in problems if p.service and p.service not in expectation.waived_for):
                first, *others = first_reasons(unexcused)
                return replace(verdict, seen=first, details=tuple(others), violations=unexcused)
        if expectation.waived:
            sentence = "the scenario waives the check `convergence`"
            return replace(verdict, state=PASS, seen=f"waived by the scenario; {seen}", sentence=sentence)
        if self.converged_since is None and not (self.loop or self._churn or self._late):
            last = "the last fault or command" if self.bound.disturbed else "the start"
            headline = f"the swarm had not converged {format_length(end - self.bound.last_disturbance)} after {last}"
            if state is UNKNOWN:
                headline += f", when the run ended; it may take {format_length(self.limit)}"
            verdict = replace(verdict, explanation=Explanation(headline))
        if state is not PASS:
            return replace(verdict, details=(*self.watch.reasons()[1:], *details, self._describe_bound()))
        return verdict

    def _violations(self, end: Micros) -> list[Violation]:
        """Return the problems that remain at the end of the run, or a violation for converging too late."""
        if self.loop is not None:
            service = self.loop.name.rpartition(".")[0]
            loop = describe_loop(self.loop)
            return [violation(ENDLESS_LOOP, "{loop}: an endless loop", service=service, loop=loop, at=end)]
        if self._churn is not None:
            return [self._churn]
        if self._late:
            return [*self._late, *self.watch.problems()]
        if self.converged_since is not None and self.converged_since - self.bound.last_disturbance > self.limit:
            template = "the swarm took {took} to recover after the last disturbance, bound {bound}"
            took = self.converged_since - self.bound.last_disturbance
            facts = {"took": format_seconds(took), "bound": format_seconds(self.limit)}
            return [violation(LATE, template, at=self.converged_since, service=self._last_service, **facts)]
        return self.watch.problems()

    @property
    def own_bound(self) -> Micros | None:
        """The bound that the scenario sets with `convergence: 90s`, if any."""
        return None if self.expectation is None else self.expectation.bound

    @property
    def limit(self) -> Micros:
        return self.bound.total if self.own_bound is None else self.own_bound

    def _describe_bound(self) -> str:
        if self.own_bound is None:
            return self.bound.describe()
        return f"bound {format_seconds(self.own_bound)}, set by the scenario"

    def _state_and_text(self, end: Micros) -> tuple[State, str]:
        last, limit = self.bound.last_disturbance, self.limit
        bound = f"bound {format_seconds(limit)}"
        if self.loop is not None:
            return FAIL, f"{describe_loop(self.loop)}: an endless loop"
        if self._churn is not None:
            return FAIL, self._churn.message
        if self._late:
            return FAIL, self._late[0].message
        after = "after the last disturbance" if self.bound.disturbed else "after the start"
        if self.converged_since is None:
            reasons = self.watch.reasons()
            why = reasons[0] if reasons else "not converged"
            if end < last + limit:
                return UNKNOWN, f"the run ended {format_seconds(end - last)} {after}, {bound}: {why}"
            return FAIL, f"not converged {format_seconds(end - last)} {after}, {bound}: {why}"
        took = max(0, self.converged_since - last)
        if took > limit:
            return FAIL, f"converged too late, {format_seconds(took)} {after}, {bound}"
        stable_for = end - max(self.converged_since, last)
        if stable_for < self.bound.quiet_time:
            text = f"the run ended {format_seconds(stable_for)} after convergence"
            return UNKNOWN, f"{text}, which must last {format_seconds(self.bound.quiet_time)}"
        stop_note = ""
        if self._last_stopped and took >= SLOW_STOP_THRESHOLD:
            stop_note = f", when the old {self._last_stopped} had stopped"
        return PASS, f"{format_seconds(took)} {after}{stop_note}, {bound}"
