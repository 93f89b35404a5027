"""The check *convergence*: the swarm must match its spec within a bound after the last disturbance, and stay so.

A disturbance is the start or end of a timeline entry. The swarm has converged (docs/checks.md) when it has a leader,
the nodes' roles agree (`roles`), and every slot of every service has exactly one task. That task must be up to date, on
a READY node, and have a running container, and no other container of the slot may run on a READY node. A global service
has one slot per eligible node, and a job's tasks must have completed.

The check does not require anything that SwarmKit does not attempt. A global service's task on a paused node stays as it
is, even if it is outdated or excluded by the constraints (global.go `reconcileServicesOneNode`). A global job need not
run on a node that joined or came back after the service was last written, because its orchestrator ignores node events
(jobs/orchestrator.go `handleEvent`). If SwarmKit gives up on a user's request, the message says so.

`ConvergenceWatch` receives each event, and can report at any time whether the swarm has converged and why not. It only
re-evaluates the slots that an event affected, so the cost per event does not depend on the number of tasks. The runner
uses it during a run to detect `steady` and the end. The check `Convergence` uses it again on the finished trace.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from ..api import task_state
from ..api.constraints import ConstraintError, NodeProperties, matches, parse_constraints
from ..api.states import Availability, NodeState, UpdateState
from ..api.values import Micros
from ..history import History
from ..history.members import Members
from ..trace.events import (
    ContainerExited,
    ContainerStarted,
    EndlessLoopFound,
    NodeChanged,
    NodeNotAllocated,
    RestartRefused,
    ServiceChanged,
    TaskChanged,
    TaskNotAllocated,
    TaskNotPlaced,
    TaskPlaced,
)
from ..trace.recorder import Recorded
from . import related
from .bound import Bound
from .leadership import Leadership
from .limits import SWARMKIT, Limits
from .problems import MAX_REASONS, Problems, first_reasons
from .roles import Roles
from .slots import (
    ENDLESS_LOOP,
    EXCUSED,
    JOB_NOT_STARTED,
    LATE,
    LEFT_EMPTY,
    NO_CONTAINER,
    NO_LEADER,
    NO_TASK,
    NODE_EXCLUDED,
    NODE_NOT_READY,
    NOT_RUNNING,
    NOTHING,
    OK,
    OUTDATED,
    TOO_MANY,
    WRONG,
    Slot,
    Watched,
)
from .verdict import FAIL, PASS, UNKNOWN, Expectation, Handlers, State, Verdict, listen, seconds
from .violation import SlotKey, Violation, violation

#: If convergence took this long and ended with an old container stopping, the verdict names that container.
SLOW_STOP: Micros = 5_000_000

UNDER_WAY = (UpdateState.UPDATING, UpdateState.ROLLBACK_STARTED)


class ConvergenceWatch:
    """An incremental tracker of convergence. `converged` and `reasons()` describe the state after the last event."""

    def __init__(self) -> None:
        self.services: dict[str, Watched] = {}
        self.nodes: dict[str, NodeChanged] = {}  # by id; a host that left and joined again has two
        self._on_host: dict[str, str] = {}  # host -> the id of its most recent READY node
        self.leadership = Leadership()
        self.roles = Roles()
        self.members = Members()
        self.unplaced: dict[str, str] = {}  # task id -> the scheduler's or allocator's explanation
        self._unaddressed: dict[str, str] = {}  # node -> why it got no address on a network
        self._problems = Problems(self.nodes, self.unplaced)
        self.ended: tuple[ContainerExited, Micros] | None = None  # the latest container exit and its time
        self._slots: dict[str, Slot] = {}  # task id -> its slot
        self._by_node: dict[str, dict[Slot, None]] = {}  # node -> slots with a task or container on it
        self._dirty: dict[Slot, None] = {}
        self._unsettled: dict[Slot, None] = {}  # dirty slots that the last answer did not need to evaluate
        self._wrong_slot: Slot | None = None  # a slot that proves that the swarm has not converged
        self._check: dict[Watched, None] = {}
        self._recount: dict[Watched, None] = {}  # services with a slot that was re-evaluated
        self._led = False
        self._wrong = 0  # the number of services that do not match their spec
        self.handlers: Handlers = {
            NodeChanged: self._node,
            ServiceChanged: self._service,
            TaskChanged: self._task,
            ContainerStarted: self._started,
            ContainerExited: self._exited,
            RestartRefused: self._refused,
            TaskNotPlaced: self._not_placed,
            TaskNotAllocated: self._not_placed,
            NodeNotAllocated: self._no_address,
            TaskPlaced: self._placed,
        }
        self._hears = listen([self, self.leadership, self.roles, self.members])

    def feed(self, recorded: Recorded) -> None:
        """Process the next event of the trace."""
        for handler in self._hears.get(type(recorded.event), ()):
            handler(recorded)

    @property
    def heeds(self) -> Iterable[type]:
        """The event classes that can change `converged`."""
        return self._hears

    @property
    def touched(self) -> bool:
        """True if `converged` may have changed since it was last read."""
        return bool(self._dirty or self._check) or self.roles.touched or self._led is not (self.leadership.leader != "")

    @property
    def converged(self) -> bool:
        """True if there is a leader, every service matches its spec, and all roles agree."""
        self._led = self.leadership.leader != ""
        self._unsettled.update(self._dirty)
        self._dirty.clear()
        if not self._check and self._is_still_wrong():
            return False
        self._settle()
        return not self._wrong and self._led and self.roles.agreed

    def fine_services(self) -> dict[str, bool]:
        """Return, for each service, whether it matches its spec now."""
        self._settle()
        return {service.name: service.fine for service in self.services.values()}

    def problems(self, tolerated: bool = False) -> list[Violation]:
        """Return every reason why the swarm has not converged.

        With `tolerated`, also include the under-replication that the check allows: slots that their restart policy left
        empty, and the slots of services whose containers are meant to exit.
        """
        self._settle()
        problems = []
        if not self.leadership.leader:
            gone, change = self.members.said(), self.leadership.changed
            template = "no manager leads; {gone}" if gone else "no manager leads"
            problems.append(violation(NO_LEADER, template, gone=gone, at=change[0], cause=change[1]))
        for service in self.services.values():
            if tolerated or not service.fine:
                problems += self._problems.of(service, tolerated)
        return problems + self.roles.problems()

    def reasons(self) -> list[str]:
        """Return the problems as text, at most a few for each service."""
        return first_reasons(self.problems())

    def notes(self) -> list[str]:
        """Return remarks that do not fail the check: slots left empty, exempt services and blocked updates."""
        self._settle()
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
            if service.fine and (awaited := self._problems.awaited(service)):
                notes.append(f"{service.name}: its update {awaited}")
        return notes

    def update_waits(self, service: str) -> str:
        """Return a text such as `waits indefinitely for web.1, …` if the service's update is blocked, or else ""."""
        return self._problems.awaited(self.services[service]) if service in self.services else ""

    # -- event handlers --
    def _node(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        previous = self.nodes.get(e.id)
        if e.action == "REMOVE":
            self.nodes.pop(e.id, None)
        else:
            self.nodes[e.id] = e
            if e.state is NodeState.READY:
                self._on_host[e.node] = e.id
            if previous is not None and _same(previous, e):
                return
        for name in dict.fromkeys((e.id, e.node)):
            self._dirty.update(self._by_node.get(name, {}))
        for service in self.services.values():
            if service.event is not None and service.mode.startswith("global"):
                slot = self._slot(service, e.id)
                slot.owed = slot.owed and self._demands(e.id, service.event)
                self._dirty[slot] = None

    def _service(self, recorded: Recorded) -> None:
        e: ServiceChanged = recorded.event
        service = self.services.get(e.service)
        if service is None:
            service = self.services[e.service] = Watched(e.service)
        previous = service.event
        service.event = None if e.action == "REMOVE" else e
        if previous is None or previous.spec_version != e.spec_version:
            service.lost = ""
        if previous is None or previous.spec_version != e.spec_version or service.event is None:
            service.changed = recorded
        # An update that changes nothing clears the status, while the previous update continues (updater.go `Update`).
        continues = service.updating and e.update is None and previous is not None and previous.template == e.template
        service.updating = e.update in UNDER_WAY or continues
        self._check[service] = None
        if service.mode == "global-job":
            for node in self.nodes:
                self._slot(service, node).owed = self._demands(node, e)
        elif previous is not None and service.event is not None and _same_wants(previous, e):
            return
        elif service.mode == "global":
            for node in self.nodes:
                self._slot(service, node)
        self._dirty.update(dict.fromkeys(service.slots.values()))

    def _slot(self, service: Watched, key: SlotKey) -> Slot:
        slot = service.slots.get(key)
        if slot is None:
            slot = service.slots[key] = Slot(service, key)
            service.counts[NOTHING] += 1
        return slot

    def _task(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        slot = self._slots.get(e.task)
        if slot is None:
            service = self.services.get(e.service)
            if service is None:
                service = self.services[e.service] = Watched(e.service)
            is_per_node = service.mode.startswith("global") or (not service.mode and not e.slot)
            slot = self._slots[e.task] = self._slot(service, e.node if is_per_node else e.slot)
            slot.refused, slot.removed = "", False
        slot.changed = recorded
        if e.desired is task_state.REMOVE and e.task in slot.tasks:
            slot.removed = True
        if e.now is not e.was:
            self.unplaced.pop(e.task, None)
            if e.now is task_state.RUNNING:
                slot.service.interrupted.pop(slot, None)
            elif e.now is task_state.REJECTED:
                slot.service.interrupted[slot] = None
            elif e.now is task_state.PREPARING and e.node in self._unaddressed:
                self.unplaced[e.task] = self._unaddressed[e.node]
        if e.now > task_state.RUNNING:
            slot.left = True
            if e.error:
                slot.failure = f"{e.now.name}: {e.error}"
            if e.now is task_state.COMPLETE and e.iteration is not None:
                slot.done = max(e.iteration, slot.done or 0)  # a task of an earlier iteration may be reported late
        if e.action == "REMOVE" and e.now < task_state.RUNNING and e.desired <= task_state.RUNNING:
            slot.service.lost = e.name
        if e.action != "REMOVE" and e.now < task_state.RUNNING and e.desired >= task_state.SHUTDOWN:
            slot.service.unheard[e.task] = e
        else:
            slot.service.unheard.pop(e.task, None)
        if e.action == "REMOVE" or e.desired >= task_state.SHUTDOWN:
            slot.tasks.pop(e.task, None)
            self.unplaced.pop(e.task, None)
        else:
            slot.tasks[e.task] = e
        if e.node:
            self._by_node.setdefault(e.node, {})[slot] = None
        self._dirty[slot] = None

    def _started(self, recorded: Recorded) -> None:
        e: ContainerStarted = recorded.event
        slot = self._slots.get(e.task)
        if slot is not None:
            slot.containers[e.task, e.node] = None
            slot.changed = recorded
            self._by_node.setdefault(e.node, {})[slot] = None
            self._dirty[slot] = None

    def _exited(self, recorded: Recorded) -> None:
        self.ended = recorded.event, recorded.at
        slot = self._slots.get(recorded.event.task)
        if slot is not None and (recorded.event.task, recorded.event.node) in slot.containers:
            del slot.containers[recorded.event.task, recorded.event.node]
            slot.changed = recorded
            self._dirty[slot] = None
            if recorded.event.why == "exited":
                slot.service.interrupted.pop(slot, None)
            elif not slot.containers:
                slot.service.interrupted[slot] = None

    def _refused(self, recorded: Recorded) -> None:
        slot = self._slots.get(recorded.event.task)
        if slot is not None:
            slot.refused = recorded.event.reason or "its restart policy"
            self._dirty[slot] = None

    def _not_placed(self, recorded: Recorded) -> None:
        e: TaskNotPlaced | TaskNotAllocated = recorded.event
        held = e.holder_explanation if type(e) is TaskNotPlaced else ""
        self.unplaced[e.task] = f"{e.explanation}; {held}" if held else e.explanation
        slot = self._slots.get(e.task)
        if slot is not None:
            self._dirty[slot] = slot.service.interrupted[slot] = None

    def _no_address(self, recorded: Recorded) -> None:
        self._unaddressed[recorded.event.node] = recorded.event.explanation

    def _placed(self, recorded: Recorded) -> None:
        self.unplaced.pop(recorded.event.task, None)

    # -- re-evaluating dirty slots --
    def _is_still_wrong(self) -> bool:
        """Evaluate slots until one has a problem. While thousands of tasks start, the others can wait until later."""
        if self._wrong_slot is not None and self._wrong_slot not in self._unsettled:
            return True
        self._wrong_slot = None
        while self._unsettled and self._wrong_slot is None:
            self._settle_slot(self._unsettled.popitem()[0])
        return self._wrong_slot is not None

    def _settle_slot(self, slot: Slot) -> None:
        service = slot.service
        state, why, extra = self._judge(slot)
        service.extra += extra - slot.extra
        service.counts[slot.state] -= 1
        service.counts[state] += 1
        slot.state, slot.why, slot.extra = state, why, extra
        self._recount[service] = None
        if state == WRONG and service.event is not None and not service.event.ends_alone:
            self._wrong_slot = slot

    def _settle(self) -> None:
        self._wrong_slot = None
        for slots in (self._unsettled, self._dirty):
            while slots:
                self._settle_slot(slots.popitem()[0])
        self._recount.update(self._check)
        self._check.clear()
        while self._recount:
            service, _ = self._recount.popitem()
            is_converged = _fine(service)
            self._wrong += service.fine - is_converged
            service.fine = is_converged

    def _judge(self, slot: Slot) -> tuple[int, str, int]:
        """Return the slot's state, the kind of its problem, and its number of surplus containers on READY nodes."""
        service = slot.service.event
        tasks = list(slot.tasks.values())
        if len(tasks) > 1 and service is not None and service.mode == "global" and self._is_paused(slot.key):
            # global.go `reconcileServices` skips a paused node, so the task of an abandoned update stays PENDING there.
            tasks = [t for t in tasks if t.now >= task_state.ASSIGNED or t.template == service.template] or tasks
        # A job's slot keeps the completed tasks of its earlier runs.
        current = [task for task in tasks if service is not None and task.iteration == service.iteration]
        expected = self._container_of(current[0]) if len(current) == 1 else None
        extra = sum(
            container != expected and self._ready(self._on_host.get(container[1], container[1]))
            for container in slot.containers
        )
        if service is None:
            return NOTHING, "", extra
        if service.mode.endswith("job"):
            return (*self._judge_job(slot, service, tasks), extra)
        if not tasks:
            return (*self._judge_empty(slot, service), extra)
        if len(tasks) > 1:
            return WRONG, TOO_MANY, extra
        why = self._why_not(slot, service, tasks[0])
        return (WRONG if why else OK), why, extra

    def _judge_empty(self, slot: Slot, service: ServiceChanged) -> tuple[int, str]:
        if slot.refused or (service.condition == "none" and slot.left and not slot.removed):
            return EXCUSED, LEFT_EMPTY
        if service.mode == "global" and self._demands(slot.key, service):
            return WRONG, NO_TASK
        return NOTHING, ""

    def _judge_job(self, slot: Slot, service: ServiceChanged, tasks: list[TaskChanged]) -> tuple[int, str]:
        if slot.done is not None and slot.done == service.iteration:
            return OK, ""
        current = [t for t in tasks if t.iteration == service.iteration]
        if current and (slot.owed or service.mode != "global-job"):
            return WRONG, NOT_RUNNING
        if slot.refused:
            return EXCUSED, LEFT_EMPTY
        if slot.owed:
            return WRONG, JOB_NOT_STARTED
        return NOTHING, ""

    def _why_not(self, slot: Slot, service: ServiceChanged, task: TaskChanged) -> str:
        """Return the kind of problem that a slot's only task has, or "" if it has none."""
        paused = service.mode == "global" and self._is_paused(slot.key)
        if paused and task.now < task_state.ASSIGNED:
            return ""  # no task can start on a paused node
        if task.now is not task_state.RUNNING:
            return NOT_RUNNING
        if task.template != service.template and not paused:
            return OUTDATED
        if not self._ready(task.node):
            return NODE_NOT_READY
        if service.mode == "global" and not self._allowed(slot.key, service):
            return NODE_EXCLUDED
        if self._container_of(task) not in slot.containers:
            return NO_CONTAINER
        return ""

    # -- nodes --
    def _container_of(self, task: TaskChanged) -> tuple[str, str]:
        node = self.nodes.get(task.node)
        return task.task, task.node if node is None else node.node

    def _ready(self, node: str) -> bool:
        stored = self.nodes.get(node)
        return stored is not None and stored.state is NodeState.READY

    def _demands(self, key: SlotKey, service: ServiceChanged) -> bool:
        """Return whether a global service must have a task on this node."""
        node = self.nodes.get(str(key))
        if node is None or node.state is not NodeState.READY or node.availability is not Availability.ACTIVE:
            return False
        return _suits(service.constraints, node)

    def _allowed(self, key: SlotKey, service: ServiceChanged) -> bool:
        """Return whether a global service may have a task on this node. A paused node keeps its tasks."""
        node = self.nodes.get(str(key))
        if node is None or node.availability is Availability.DRAIN:
            return False
        return node.availability is Availability.PAUSE or _suits(service.constraints, node)

    def _is_paused(self, key: SlotKey) -> bool:
        node = self.nodes.get(str(key))
        return node is not None and node.availability is Availability.PAUSE


def _same(a: NodeChanged, b: NodeChanged) -> bool:
    return (a.state, a.availability, a.labels, a.role, a.addr) == (b.state, b.availability, b.labels, b.role, b.addr)


def _same_wants(a: ServiceChanged, b: ServiceChanged) -> bool:
    """Return whether two versions of a service require the same of each slot."""
    return (a.mode, a.spec_version, a.template, a.constraints, a.condition, a.iteration, a.ends_alone) == (
        b.mode,
        b.spec_version,
        b.template,
        b.constraints,
        b.condition,
        b.iteration,
        b.ends_alone,
    )


def _suits(constraints: tuple[str, ...], node: NodeChanged) -> bool:
    if not constraints:
        return True
    try:
        parsed = parse_constraints(constraints)
    except ConstraintError:
        return True  # like the global orchestrator, ignore constraints that cannot be parsed
    labels, engine = dict(node.labels), dict(node.engine_labels)
    return matches(
        parsed, NodeProperties(node.id, node.hostname, node.addr, node.role, node.os, node.arch, labels, engine)
    )


def _fine(service: Watched) -> bool:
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


def loop_said(loop: EndlessLoopFound) -> str:
    return f"{loop.name} was replaced {loop.times} times within {seconds(loop.within)}, and never ran"


class Convergence:
    """Every service matches its spec within the bound after the last disturbance, and until the run ends."""

    name = "convergence"

    def __init__(self, expectation: Expectation | None = None, limits: Limits = SWARMKIT) -> None:
        self.wanted = expectation
        self.watch = ConvergenceWatch()
        self.bound = Bound(limits)
        self.since: Micros | None = None  # None while not converged
        self.loop: EndlessLoopFound | None = None
        self._awaited = ""  # the old task whose container stopped at the time of convergence
        self._at: Micros = 0
        self._last_service = ""  # the service of the event with which the swarm converged
        self._service = ""  # the service of the latest event
        self._fine_since: dict[str, Micros | None] = {}  # kept only if the scenario sets its own bound
        self._late: list[Violation] = []
        self._hears = listen([self.watch, self.watch.leadership, self.watch.roles, self.watch.members, self.bound])
        self.handlers: Handlers = {**dict.fromkeys(self._hears, self._heard), EndlessLoopFound: self._loop_found}

    def _heard(self, recorded: Recorded) -> None:
        if recorded.at != self._at:
            self._look()
            self._at = recorded.at
        self._service = getattr(recorded.event, "service", "")
        for handler in self._hears[type(recorded.event)]:
            handler(recorded)

    def _loop_found(self, recorded: Recorded) -> None:
        self.loop = recorded.event

    def _look(self) -> None:
        """Record whether the swarm is converged at the end of the current microsecond."""
        if self.wanted is not None and self.wanted.bound is not None:
            for name, is_converged in self.watch.fine_services().items():
                if not is_converged:
                    self._fine_since[name] = None
                elif self._fine_since.get(name) is None:
                    self._fine_since[name] = self._at
        if not self.watch.converged:
            self.since = None
        elif self.since is None:
            self.since, self._last_service = self._at, self._service
            exited, at = self.watch.ended or (None, 0)
            stopped = exited is not None and exited.why == "stopped" and at == self._at
            self._awaited = f"{exited.name} on {exited.node}" if exited is not None and stopped else ""

    def time_each_service(self, history: History) -> None:
        """Apply the scenario's own bound to each service, counted from the last entry that is related to the service.

        Otherwise any later entry would restart the bound. A service that no entry disturbed is not timed.
        """
        self._look()
        first_entry = min((action.at for action in history.entries.acts), default=0)
        for name, since in self._fine_since.items():
            if since is None or since < first_entry:
                continue
            last = related.last_related(history, partial(related.to_service, name), -1, history.end)
            took = since - (last.over_at if last else 0)
            if took > self.limit:
                template = "{service} converged too late, {took} after {last}, bound {bound}"
                facts = {"took": seconds(took), "last": str(last or "the start"), "bound": seconds(self.limit)}
                self._late.append(violation(LATE, template, service=name, at=since, **facts))

    def verdict(self, end: Micros) -> Verdict:
        self._look()
        expectation = self.wanted
        name = expectation.text if expectation and expectation.text else self.name
        line = expectation.line if expectation else 0
        state, seen = self._seen(end)
        details = tuple(self.watch.notes())
        violations = tuple(self._violations(end))
        listed = set(violations)
        tolerated = tuple(problem for problem in self.watch.problems(tolerated=True) if problem not in listed)
        verdict = Verdict(name, state, seen, line, details, always=True, violations=violations, tolerated=tolerated)
        if expectation is not None and expectation.waived:
            return replace(verdict, state=PASS, seen=f"waived by the scenario; {seen}")
        if state is not PASS:
            return replace(verdict, details=(*self.watch.reasons()[1:], *details, self._bound_said()))
        return verdict

    def _violations(self, end: Micros) -> list[Violation]:
        """Return the problems that remain at the end of the run, or a violation for converging too late."""
        if self.loop is not None:
            service = self.loop.name.rpartition(".")[0]
            return [
                violation(ENDLESS_LOOP, "{loop}: an endless loop", service=service, loop=loop_said(self.loop), at=end)
            ]
        if self._late:
            return [*self._late, *self.watch.problems()]
        if self.since is not None and self.since - self.bound.last > self.limit:
            template = "the swarm took {took} to recover after the last disturbance, bound {bound}"
            took, bound = seconds(self.since - self.bound.last), seconds(self.limit)
            return [violation(LATE, template, took=took, bound=bound, at=self.since, service=self._last_service)]
        return self.watch.problems()

    @property
    def limit(self) -> Micros:
        custom = self.wanted.bound if self.wanted is not None else None
        return self.bound.total if custom is None else custom

    def _bound_said(self) -> str:
        custom = self.wanted.bound if self.wanted is not None else None
        return f"bound {seconds(custom)}, set by the scenario" if custom is not None else self.bound.said()

    def _seen(self, end: Micros) -> tuple[State, str]:
        last, limit = self.bound.last, self.limit
        bound = f"bound {seconds(limit)}"
        if self.loop is not None:
            return FAIL, f"{loop_said(self.loop)}: an endless loop"
        if self._late:
            return FAIL, self._late[0].message
        after = "after the last disturbance" if self.bound.disturbed else "after the start"
        if self.since is None:
            reasons = self.watch.reasons()
            why = reasons[0] if reasons else "not converged"
            if end < last + limit:
                return UNKNOWN, f"the run ended {seconds(end - last)} {after}, {bound}: {why}"
            return FAIL, f"not converged {seconds(end - last)} {after}, {bound}: {why}"
        took = max(0, self.since - last)
        if took > limit:
            return FAIL, f"converged too late, {seconds(took)} {after}, {bound}"
        stable_for = end - max(self.since, last)
        if stable_for < self.bound.quiet:
            return (
                UNKNOWN,
                f"the run ended {seconds(stable_for)} after convergence, which must last {seconds(self.bound.quiet)}",
            )
        old = f", when the old {self._awaited} had stopped" if self._awaited and took >= SLOW_STOP else ""
        return PASS, f"{seconds(took)} {after}{old}, {bound}"
