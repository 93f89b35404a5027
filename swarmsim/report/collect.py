"""Which events of a run are worth a line: every fact that a reader of an incident would want to be told.

Left out on purpose: messages, sessions, gossip, and where tasks go when a service is first created or updated. What
they lead to is told.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from ..api.states import NodeState, TaskState, UpdateState
from ..api.values import Micros
from ..checks.verdict import Broken
from ..history import History
from ..history.data import LeftBehind
from ..history.services import Service
from ..history.traffic import service_of
from ..trace.events import (
    BecameCandidate,
    BecameLeader,
    ClientStarted,
    ConnectionDelayed,
    ConnectionRefused,
    ContainerExited,
    DrawMade,
    EndlessLoopFound,
    EntryNotFired,
    FaultEnded,
    FaultStarted,
    GossipKeysOutdated,
    GossipKeysRenewed,
    HostCrashed,
    HostsReady,
    LeaderUnknown,
    LogRepaired,
    ManagerStopped,
    MembershipChanged,
    NewClusterForced,
    NodeChanged,
    NodeStopped,
    ProcessPanicked,
    RestartRefused,
    RestartScheduled,
    RunEnded,
    ServiceChanged,
    SnapshotBroken,
    SteadyReached,
    StepAnswered,
    SteppedDown,
    StepSent,
    StoreWedged,
    SwarmReady,
    TaskChanged,
    TaskNotAllocated,
    TaskNotPlaced,
    TaskPlaced,
    TicksDiffer,
)
from ..trace.recorder import Recorded
from . import notes as kinds
from .levels import levels
from .notes import Note
from .words_applications import WORDS as APPLICATION_WORDS
from .words_applications import line_key, momentary

Handler = Callable[[Recorded], None]

#: At 0 s so many services are told one by one.
ONE_BY_ONE = 4
#: An answer that takes longer has a line of its own.
LATE: Micros = 2_000_000
#: A connection that stays down for an election timeout has a line, too.
LONG_BACKOFF: Micros = 10_000_000
FIRST = "create at 0 s"  # the key of what is created before all entries


def collect(history: History) -> list[Note[Any]]:
    """Everything worth a word, from the trace and from what was derived of it."""
    collector = Collector(history)
    for recorded in history.trace:
        handler = collector.handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)
    for left in history.data.left:
        collector.left_behind(left)
    for service in history.services.by_name.values():
        collector.found += levels(history, service)
    return collector.found


def broken(found: Sequence[Broken]) -> list[Note[Any]]:
    """What checks found wrong, where it happened: a line for each property."""
    return [Note(one.at, one.seq, one, 0, one.property) for one in found]


class Collector:
    """Hears the events in order and notes what a reader wants to know."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.found: list[Note[Any]] = []
        self._draws: dict[str, list[DrawMade]] = {}
        self._nodes: dict[str, NodeChanged] = {}
        self._joining: dict[str, None] = {}  # nodes that are in the store and were not READY yet
        self._explained: dict[str, str] = {}  # task's name -> why it was not placed, as told
        self._updates: dict[str, Any] = {}  # service -> the state of its update, as told
        self._up_to_date: dict[str, dict[str, None]] = {}  # service -> slots that run its new spec
        trace = history.trace
        self._at_first = len([r for r in trace.of(StepSent) if not r.event.entry])
        self._answers = {history.roots[r.seq]: r for r in trace.of(StepAnswered)}
        self._momentary = momentary(history)
        self._won = {(r.event.node, r.event.term) for r in trace.of(BecameLeader)}
        self.handlers: dict[type, Handler] = {
            SwarmReady: self._as_it_is,
            ClientStarted: self._as_it_is,
            HostsReady: self._as_it_is,
            SteadyReached: self._as_it_is,
            EndlessLoopFound: self._as_it_is,
            RunEnded: self._as_it_is,
            DrawMade: self._draw,
            EntryNotFired: self._not_fired,
            StepSent: self._step,
            StepAnswered: self._answered,
            FaultStarted: self._fault,
            FaultEnded: self._as_it_is,
            HostCrashed: self._crashed,
            NodeChanged: self._node,
            BecameCandidate: self._candidate,
            BecameLeader: self._as_it_is,
            SteppedDown: self._as_it_is,
            StoreWedged: self._as_it_is,
            LeaderUnknown: self._as_it_is,
            ProcessPanicked: self._ended,
            ManagerStopped: self._ended,
            NodeStopped: self._stopped,
            NewClusterForced: self._as_it_is,
            ConnectionDelayed: self._delayed,
            ConnectionRefused: self._apart,
            GossipKeysOutdated: self._as_it_is,
            GossipKeysRenewed: self._as_it_is,
            LogRepaired: self._as_it_is,
            SnapshotBroken: self._as_it_is,
            TicksDiffer: self._as_it_is,
            RestartScheduled: self._restart,
            RestartRefused: self._refused,
            TaskPlaced: self._placed,
            TaskNotPlaced: self._not_placed,
            TaskNotAllocated: self._not_placed,
            ContainerExited: self._exited,
            ServiceChanged: self._service,
            TaskChanged: self._task,
            **dict.fromkeys(APPLICATION_WORDS, self._application),
        }
        if history.only_raft:  # of a swarm's logs and members there is too much, and what they lead to is told
            del self.handlers[SteadyReached]
            self.handlers[MembershipChanged] = self._members
            for wrote in history.logs.overwritten:
                self._note(wrote.recorded, wrote, f"{wrote.first} {wrote.before} {wrote.terms}")
            for committed in history.logs.committed:
                self._note(committed.recorded, committed, committed.node)

    def _note(self, recorded: Recorded, what: object, key: str = "", root: int | None = None) -> None:
        root = self.history.roots[recorded.seq] if root is None else root
        self.found.append(Note(recorded.at, recorded.seq, what, root, key))

    def left_behind(self, left: LeftBehind) -> None:
        self._note(left.recorded, left, left.old)

    def _as_it_is(self, recorded: Recorded) -> None:
        """The event says all."""
        self._note(recorded, recorded.event)

    # -- entries --
    def _draw(self, recorded: Recorded) -> None:
        self._draws.setdefault(recorded.event.entry, []).append(recorded.event)

    def _drawn(self, entry: str) -> tuple[DrawMade, ...]:
        return tuple(self._draws.pop(entry, ()))

    def _not_fired(self, recorded: Recorded) -> None:
        e: EntryNotFired = recorded.event
        self._note(recorded, kinds.NotFired(e, self._drawn(e.entry)), e.entry)

    def _step(self, recorded: Recorded) -> None:
        e: StepSent = recorded.event
        answer = self._answers.get(recorded.seq)
        what = kinds.StepNote(e, recorded.at, answer, self._drawn(e.entry))
        many = not e.entry and self._at_first > ONE_BY_ONE and not (answer is not None and answer.event.error)
        self._note(recorded, what, FIRST if many else e.target, root=0 if many else None)

    def _answered(self, recorded: Recorded) -> None:
        sent = self.history.root(recorded.seq)
        if type(sent.event) is StepSent and recorded.at - sent.at > LATE:
            self._note(recorded, kinds.LateAnswer(recorded.event, sent), recorded.event.target)

    def _fault(self, recorded: Recorded) -> None:
        self._note(recorded, kinds.FaultNote(recorded.event, self._drawn(recorded.event.entry)))

    # -- nodes and leaders --
    def _crashed(self, recorded: Recorded) -> None:
        leader = self.history.nodes.leader
        if leader.at(recorded.at) == "" and leader.at(recorded.at - 1) == recorded.event.node:
            self._note(recorded, kinds.Leaderless(recorded.event.node))

    def _stopped(self, recorded: Recorded) -> None:
        """A node that is on and takes no part; what the answer to `docker swarm join` says is not said again."""
        e: NodeStopped = recorded.event
        answer = self._answers.get(self.history.roots[recorded.seq])
        if answer is None or e.why not in answer.event.error:
            self._note(recorded, e, e.why, root=0)

    def _node(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        known = self._nodes.get(e.id)
        self._nodes[e.id] = e
        if e.action == "REMOVE":
            self._note(recorded, kinds.NodeRemoved(e))
        elif known is None:
            if recorded.at:
                self._joining[e.id] = None
        elif e.role is not known.role:
            self._note(recorded, kinds.NodeRoleChanged(e), e.role.name)
        if known is not None and e.state is not known.state:
            self._state(recorded, known.state)

    def _state(self, recorded: Recorded, was: NodeState) -> None:
        e: NodeChanged = recorded.event
        key = was.name if e.state is NodeState.READY else ""
        # Nodes that are UNKNOWN to a new leader register one by one, of their own accord: one line tells of all.
        root = 0 if NodeState.UNKNOWN in (e.state, was) else None
        if e.id in self._joining:
            del self._joining[e.id]
            key, root = "first", None
        self._note(recorded, _STATES[e.state](e), key, root=root)

    def _candidate(self, recorded: Recorded) -> None:
        if (recorded.event.node, recorded.event.term) not in self._won:
            self._as_it_is(recorded)

    def _ended(self, recorded: Recorded) -> None:
        """What fails in the same way each time that it is started is told once."""
        self._note(recorded, recorded.event, f"{recorded.event.node} {recorded.event.why}", root=0)

    def _delayed(self, recorded: Recorded) -> None:
        if recorded.event.wait >= LONG_BACKOFF:
            self._as_it_is(recorded)

    def _apart(self, recorded: Recorded) -> None:
        """One line tells of all who do not take that certificate."""
        self._note(recorded, recorded.event, recorded.event.holder, root=0)

    def _members(self, recorded: Recorded) -> None:
        self._note(recorded, recorded.event, str(recorded.event.index))

    # -- tasks --
    def _restart(self, recorded: Recorded) -> None:
        e: RestartScheduled = recorded.event
        ended = e.reason if " " not in e.reason else ""  # `failed`; else what befell its node: `w1 is down`
        key = f"{e.delay} {service_of(e.name)} {ended}" if ended else f"{e.delay}"
        self._note(recorded, e, key, root=0 if ended else None)

    def _refused(self, recorded: Recorded) -> None:
        e: RestartRefused = recorded.event
        self._note(recorded, e, f"{service_of(e.name)} {e.reason}", root=0)

    def _placed(self, recorded: Recorded) -> None:
        """Where tasks go is told of what was lost or had to wait, not of what was just created or updated."""
        e: TaskPlaced = recorded.event
        waited = self._explained.pop(e.name, None)
        origin = self.history.root(recorded.seq).event
        first = type(origin) is StepSent and (origin.updates or origin.verb == "create")
        bound = e.name.endswith(f".{e.node}")
        known_cause = type(origin) in (StepSent, FaultStarted, FaultEnded)
        if waited or not (first or self._ends_alone(e.name) or bound or not known_cause):
            self._as_it_is(recorded)

    def _ends_alone(self, name: str) -> bool:
        """Is it one of those whose containers come and go by themselves?"""
        service = self.history.services.by_name.get(service_of(name))
        return service is not None and service.event is not None and service.event.ends_alone

    def _not_placed(self, recorded: Recorded) -> None:
        e: TaskNotPlaced | TaskNotAllocated = recorded.event
        if self._explained.get(e.name) != e.explanation:
            self._explained[e.name] = e.explanation
            self._note(recorded, e, e.explanation, root=0)

    def _exited(self, recorded: Recorded) -> None:
        e: ContainerExited = recorded.event
        service = self.history.services.by_name[e.service]
        if e.why == "exited" and not (service.is_job and not e.code):
            self._note(recorded, e, f"{e.service} {e.code}", root=0)

    def _application(self, recorded: Recorded) -> None:
        key = line_key(recorded.event)
        if key is not None and recorded.seq not in self._momentary:
            self._note(recorded, recorded.event, key, root=0)

    # -- updates and jobs --
    def _service(self, recorded: Recorded) -> None:
        e: ServiceChanged = recorded.event
        if e.action == "CREATE" or e.update is None:
            self._up_to_date.pop(e.service, None)
        if e.update not in (None, UpdateState.UPDATING, self._updates.get(e.service)):
            self._note(recorded, kinds.UpdateChanged(e), e.service)
        self._updates[e.service] = e.update

    def _task(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        service = self.history.services.by_name[e.service]
        if e.now is TaskState.COMPLETE and e.was is not e.now and service.is_job:
            self._note(recorded, kinds.TaskCompleted(e), e.service)
        elif e.now is TaskState.RUNNING and e.was is not e.now and service.updating(recorded.seq):
            self._runs_new(recorded, service)

    def _runs_new(self, recorded: Recorded, service: Service) -> None:
        """During an update: how many slots run the new spec by now."""
        e: TaskChanged = recorded.event
        spec = [r.event for r in service.events if r.seq < recorded.seq][-1]
        if e.template == spec.template:
            done = self._up_to_date.setdefault(e.service, {})
            done[e.name] = None
            self._note(recorded, kinds.UpdateProgress(e, len(done), spec), e.service)


_STATES: dict[NodeState, type[kinds.OfNode]] = {
    NodeState.DOWN: kinds.NodeDown,
    NodeState.UNKNOWN: kinds.NodeUnknown,
    NodeState.READY: kinds.NodeReady,
    NodeState.DISCONNECTED: kinds.NodeDisconnected,
}
