"""*convergence*: within a bound after the last disturbance, and from then to the end, all is as it shall be.

docs/checks.md: there is a leader, the managers are who they shall be (`roles`), and each service has in every slot (on
every eligible node; for jobs, completed) exactly one task, up to date, on a READY node, its container really running,
and no other container of it on READY nodes.

Nothing is demanded that SwarmKit leaves alone: what a global service has on a paused node stays as it is, outdated or
excluded by the constraints (global.go `reconcileServicesOneNode`); a global job owes nothing to a node that came, or
came back, after its service was last written, for its orchestrator hears of no nodes (jobs/orchestrator.go
`handleEvent`). Where SwarmKit gives up what its user asked for, the reason says so.

`ConvergenceWatch` is told each event and answers at any time whether that holds and, if not, why not. It keeps a note
for each slot and looks again only at those that an event touched, so an event costs the same however many tasks there
are. The runner asks it as the run goes (`steady`, the end); the check `Convergence` asks it again, offline.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from ..api import task_state
from ..api.constraints import ConstraintError, Subject, matches, parse_constraints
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

#: What takes longer to stop is named: new tasks may have been there all the while.
SLOW_STOP: Micros = 5_000_000

UNDER_WAY = (UpdateState.UPDATING, UpdateState.ROLLBACK_STARTED)


class ConvergenceWatch:
    """Feed it the events of a run; `converged` and `reasons()` say how things are after the last one."""

    def __init__(self) -> None:
        self.services: dict[str, Watched] = {}
        self.nodes: dict[str, NodeChanged] = {}  # by id: a host that left and joined again has two
        self._on_host: dict[str, str] = {}  # the node that a host is, or was last
        self.leadership = Leadership()
        self.roles = Roles()
        self.members = Members()
        self.unplaced: dict[str, str] = {}  # task id -> what the scheduler or the allocator says of it
        self._unaddressed: dict[str, str] = {}  # node -> why it got no address on a network
        self._problems = Problems(self.nodes, self.unplaced)
        self.ended: tuple[ContainerExited, Micros] | None = None  # the latest container that ended, and when
        self._slots: dict[str, Slot] = {}  # task id -> its slot
        self._by_node: dict[str, dict[Slot, None]] = {}  # slots that have something on a node
        self._dirty: dict[Slot, None] = {}
        self._unsettled: dict[Slot, None] = {}  # touched before the last answer, which did not depend on them
        self._wrong_slot: Slot | None = None  # one that keeps its service from being fine
        self._check: dict[Watched, None] = {}
        self._recount: dict[Watched, None] = {}  # services of which a slot was judged anew
        self._led = False
        self._wrong = 0  # services that are not as they shall be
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
        """Hear one event of the trace, in order."""
        for handler in self._hears.get(type(recorded.event), ()):
            handler(recorded)

    @property
    def heeds(self) -> Iterable[type]:
        """The classes of events that may change the answer."""
        return self._hears

    @property
    def touched(self) -> bool:
        """May the answer be another than when it was last asked for?"""
        return bool(self._dirty or self._check) or self.roles.touched or self._led is not (self.leadership.leader != "")

    @property
    def converged(self) -> bool:
        """Is all as it shall be now?"""
        self._led = self.leadership.leader != ""
        self._unsettled.update(self._dirty)
        self._dirty.clear()
        if not self._check and self._is_still_wrong():
            return False
        self._settle()
        return not self._wrong and self._led and self.roles.agreed

    def fine_services(self) -> dict[str, bool]:
        """Whether each service matches its spec now."""
        self._settle()
        return {service.name: service.fine for service in self.services.values()}

    def problems(self, tolerated: bool = False) -> list[Violation]:
        """Every reason why the swarm has not converged.

        `tolerated` adds what the check allows although a service is under-replicated: slots that their restart policy
        left empty, and the slots of services whose containers exit by themselves.
        """
        self._settle()
        found = []
        if not self.leadership.leader:
            gone, lost = self.members.said(), self.leadership.changed
            template = "no manager leads; {gone}" if gone else "no manager leads"
            found.append(violation(NO_LEADER, template, gone=gone, at=lost[0], cause=lost[1]))
        for service in self.services.values():
            if tolerated or not service.fine:
                found += self._problems.of(service, tolerated)
        return found + self.roles.problems()

    def reasons(self) -> list[str]:
        """The problems as text, at most a few for each service."""
        return first_reasons(self.problems())

    def notes(self) -> list[str]:
        """What passes and deserves a word: slots that their restart policy leaves empty, services that owe nothing."""
        self._settle()
        out = []
        for service in self.services.values():
            if service.is_exempt:
                out.append(f"{service.name} is not required to keep running: its containers exit by themselves")
            elif service.counts[EXCUSED]:
                left = [s for s in service.slots.values() if s.state == EXCUSED]
                names = ", ".join(f"{service.name}.{s.key}" for s in left[:MAX_REASONS]) + (
                    ", ..." if len(left) > MAX_REASONS else ""
                )
                out.append(f"{names} left empty: {self._problems.refusal(left[0])}")
            if service.fine and (awaited := self._problems.awaited(service)):
                out.append(f"{service.name}: its update {awaited}")
        return out

    def update_waits(self, service: str) -> str:
        """`waits, without limit, for web.1, …`: what keeps the service's update from its end; "" if nothing does."""
        return self._problems.awaited(self.services[service]) if service in self.services else ""

    # -- what happens --
    def _node(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        was = self.nodes.get(e.id)
        if e.action == "REMOVE":
            self.nodes.pop(e.id, None)
        else:
            self.nodes[e.id] = e
            if e.state is NodeState.READY:
                self._on_host[e.node] = e.id
            if was is not None and _same(was, e):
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
        was = service.event
        service.event = None if e.action == "REMOVE" else e
        if was is None or was.spec_version != e.spec_version:
            service.lost = ""
        if was is None or was.spec_version != e.spec_version or service.event is None:
            service.changed = recorded
        # An update that changes nothing clears the status, and the one before it goes on (updater.go `Update`).
        goes_on = service.updating and e.update is None and was is not None and was.template == e.template
        service.updating = e.update in UNDER_WAY or goes_on
        self._check[service] = None
        if service.mode == "global-job":
            for node in self.nodes:
                self._slot(service, node).owed = self._demands(node, e)
        elif was is not None and service.event is not None and _same_wants(was, e):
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
            bound = service.mode.startswith("global") or (not service.mode and not e.slot)
            slot = self._slots[e.task] = self._slot(service, e.node if bound else e.slot)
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
        held = e.held if type(e) is TaskNotPlaced else ""
        self.unplaced[e.task] = f"{e.explanation}; {held}" if held else e.explanation
        slot = self._slots.get(e.task)
        if slot is not None:
            self._dirty[slot] = slot.service.interrupted[slot] = None

    def _no_address(self, recorded: Recorded) -> None:
        self._unaddressed[recorded.event.node] = recorded.event.explanation

    def _placed(self, recorded: Recorded) -> None:
        self.unplaced.pop(recorded.event.task, None)

    # -- looking again at what was touched --
    def _is_still_wrong(self) -> bool:
        """One wrong slot is answer enough: while thousands of tasks start, the others can be judged later."""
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
            fine = _fine(service)
            self._wrong += service.fine - fine
            service.fine = fine

    def _judge(self, slot: Slot) -> tuple[int, str, int]:
        """The state of the slot, the kind of its problem, and its unwanted containers on READY nodes."""
        service = slot.service.event
        wanted = list(slot.tasks.values())
        if len(wanted) > 1 and service is not None and service.mode == "global" and self._is_paused(slot.key):
            # global.go `reconcileServices` skips a paused node, so the task of an abandoned update stays PENDING there.
            wanted = [t for t in wanted if t.now >= task_state.ASSIGNED or t.template == service.template] or wanted
        # A job's slot keeps the completed tasks of its earlier runs.
        current = [task for task in wanted if service is not None and task.iteration == service.iteration]
        meant = self._container_of(current[0]) if len(current) == 1 else None
        extra = sum(one != meant and self._ready(self._on_host.get(one[1], one[1])) for one in slot.containers)
        if service is None:
            return NOTHING, "", extra
        if service.mode.endswith("job"):
            return (*self._judge_job(slot, service, wanted), extra)
        if not wanted:
            return (*self._judge_empty(slot, service), extra)
        if len(wanted) > 1:
            return WRONG, TOO_MANY, extra
        why = self._why_not(slot, service, wanted[0])
        return (WRONG if why else OK), why, extra

    def _judge_empty(self, slot: Slot, service: ServiceChanged) -> tuple[int, str]:
        if slot.refused or (service.condition == "none" and slot.left and not slot.removed):
            return EXCUSED, LEFT_EMPTY
        if service.mode == "global" and self._demands(slot.key, service):
            return WRONG, NO_TASK
        return NOTHING, ""

    def _judge_job(self, slot: Slot, service: ServiceChanged, wanted: list[TaskChanged]) -> tuple[int, str]:
        if slot.done is not None and slot.done == service.iteration:
            return OK, ""
        current = [t for t in wanted if t.iteration == service.iteration]
        if current and (slot.owed or service.mode != "global-job"):
            return WRONG, NOT_RUNNING
        if slot.refused:
            return EXCUSED, LEFT_EMPTY
        if slot.owed:
            return WRONG, JOB_NOT_STARTED
        return NOTHING, ""

    def _why_not(self, slot: Slot, service: ServiceChanged, task: TaskChanged) -> str:
        """The kind of problem that the only task of a slot has; "" if it has none."""
        paused = service.mode == "global" and self._is_paused(slot.key)
        if paused and task.now < task_state.ASSIGNED:
            return ""  # no task starts there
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
        known = self.nodes.get(task.node)
        return task.task, task.node if known is None else known.node

    def _ready(self, node: str) -> bool:
        known = self.nodes.get(node)
        return known is not None and known.state is NodeState.READY

    def _demands(self, key: SlotKey, service: ServiceChanged) -> bool:
        """Must a global service have a task there?"""
        node = self.nodes.get(str(key))
        if node is None or node.state is not NodeState.READY or node.availability is not Availability.ACTIVE:
            return False
        return _suits(service.constraints, node)

    def _allowed(self, key: SlotKey, service: ServiceChanged) -> bool:
        """May a global service have a task there? A paused node keeps what it has."""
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
    """Do both want the same of each slot?"""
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
        return True  # as the global orchestrator: what cannot be parsed counts as none
    labels, of_engine = dict(node.labels), dict(node.engine_labels)
    return matches(parsed, Subject(node.id, node.hostname, node.addr, node.role, node.os, node.arch, labels, of_engine))


def _fine(service: Watched) -> bool:
    """Is the service as it shall be?"""
    event = service.event
    if event is None:
        return service.extra == 0
    if service.is_exempt:
        return True
    ok, excused, _, wrong = service.counts
    if wrong or service.extra:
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

    def __init__(self, wanted: Expectation | None = None, limits: Limits = SWARMKIT) -> None:
        self.wanted = wanted
        self.watch = ConvergenceWatch()
        self.bound = Bound(limits)
        self.since: Micros | None = None  # converged ever since
        self.loop: EndlessLoopFound | None = None
        self._awaited = ""  # the old task whose container was the last thing to be as it shall be
        self._at: Micros = 0
        self._last_service = ""  # the service of the event with which the swarm converged
        self._service = ""  # and of the latest event
        self._fine_since: dict[str, Micros | None] = {}  # by service; kept only with a scenario's own bound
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
        """After the whole microsecond."""
        if self.wanted is not None and self.wanted.bound is not None:
            for name, is_fine in self.watch.fine_services().items():
                before = self._fine_since.get(name)
                self._fine_since[name] = None if not is_fine else self._at if before is None else before
        if not self.watch.converged:
            self.since = None
        elif self.since is None:
            self.since, self._last_service = self._at, self._service
            exited, at = self.watch.ended or (None, 0)
            stopped = exited is not None and exited.why == "stopped" and at == self._at
            self._awaited = f"{exited.name} on {exited.node}" if exited is not None and stopped else ""

    def time_each_service(self, history: History) -> None:
        """Count a scenario's own bound for each service from the last entry that is related to it.

        Otherwise any later entry would restart the bound. A service that no entry unsettled is not timed.
        """
        self._look()
        first_entry = min((act.at for act in history.entries.acts), default=0)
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
        wanted = self.wanted
        name = wanted.text if wanted and wanted.text else self.name
        line = wanted.line if wanted else 0
        state, seen = self._seen(end)
        details = tuple(self.watch.notes())
        found = tuple(self._violations(end))
        listed = set(found)
        tolerated = tuple(problem for problem in self.watch.problems(tolerated=True) if problem not in listed)
        verdict = Verdict(name, state, seen, line, details, always=True, violations=found, tolerated=tolerated)
        if wanted is not None and wanted.waived:
            return replace(verdict, state=PASS, seen=f"waived by the scenario; {seen}")
        if state is not PASS:
            return replace(verdict, details=(*self.watch.reasons()[1:], *details, self._bound_said()))
        return verdict

    def _violations(self, end: Micros) -> list[Violation]:
        """Everything that keeps the swarm from matching its spec at the end, or that it got there too late."""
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
        own = self.wanted.bound if self.wanted is not None else None
        return self.bound.total if own is None else own

    def _bound_said(self) -> str:
        own = self.wanted.bound if self.wanted is not None else None
        return f"bound {seconds(own)}, set by the scenario" if own is not None else self.bound.said()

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
        kept = end - max(self.since, last)
        if kept < self.bound.quiet:
            return (
                UNKNOWN,
                f"the run ended {seconds(kept)} after convergence, which must last {seconds(self.bound.quiet)}",
            )
        old = f", when the old {self._awaited} had stopped" if self._awaited and took >= SLOW_STOP else ""
        return PASS, f"{seconds(took)} {after}{old}, {bound}"
