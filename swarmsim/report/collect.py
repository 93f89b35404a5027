"""Selects the events that get a line in the printed timeline, and turns them into notes.

A note is one fact that the reader of an incident report would want to know. Messages, sessions, gossip and the
placement of tasks during a service's creation or update are left out on purpose; only their effects are reported.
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

#: If more objects than this are created at 0 s, they are summarized in one line.
ONE_BY_ONE = 4
#: An answer to a command that takes longer than this gets its own line.
LATE: Micros = 2_000_000
#: A connection that backs off for at least an election timeout gets a line.
LONG_BACKOFF: Micros = 10_000_000
FIRST = "create at 0 s"  # the note key for objects that are created before the timeline starts


def collect(history: History) -> list[Note[Any]]:
    """Return the notes for a run, from its trace and from the history derived from it."""
    collector = Collector(history)
    for recorded in history.trace:
        handler = collector.handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)
    for data in history.data.left:
        collector.left_behind(data)
    for service in history.services.by_name.values():
        collector.found += levels(history, service)
    return collector.found


def broken(violations: Sequence[Broken]) -> list[Note[Any]]:
    """Return a note for each violation that a check found, keyed by the violated property."""
    return [Note(violation.at, violation.seq, violation, 0, violation.property) for violation in violations]


class Collector:
    """A visitor that receives the events in order and records a note for each relevant one."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.found: list[Note[Any]] = []
        self._draws: dict[str, list[DrawMade]] = {}
        self._nodes: dict[str, NodeChanged] = {}
        self._joining: dict[str, None] = {}  # nodes that are in the store but have never been READY
        self._explained: dict[str, str] = {}  # task name -> last reported reason why it is not placed
        self._updates: dict[str, Any] = {}  # service -> last reported state of its update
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
        if history.only_raft:  # in a swarm, logs and membership change too often to report
            del self.handlers[SteadyReached]
            self.handlers[MembershipChanged] = self._members
            for overwrite in history.logs.overwritten:
                self._note(overwrite.recorded, overwrite, f"{overwrite.first} {overwrite.before} {overwrite.terms}")
            for committed in history.logs.committed:
                self._note(committed.recorded, committed, committed.node)

    def _note(self, recorded: Recorded, fact: object, key: str = "", root: int | None = None) -> None:
        root = self.history.roots[recorded.seq] if root is None else root
        self.found.append(Note(recorded.at, recorded.seq, fact, root, key))

    def left_behind(self, data: LeftBehind) -> None:
        self._note(data.recorded, data, data.old)

    def _as_it_is(self, recorded: Recorded) -> None:
        """Record an event that needs no further context as its own note."""
        self._note(recorded, recorded.event)

    # -- timeline entries --
    def _draw(self, recorded: Recorded) -> None:
        self._draws.setdefault(recorded.event.entry, []).append(recorded.event)

    def _drawn(self, entry: str) -> tuple[DrawMade, ...]:
        return tuple(self._draws.pop(entry, ()))

    def _not_fired(self, recorded: Recorded) -> None:
        event: EntryNotFired = recorded.event
        self._note(recorded, kinds.NotFired(event, self._drawn(event.entry)), event.entry)

    def _step(self, recorded: Recorded) -> None:
        event: StepSent = recorded.event
        answer = self._answers.get(recorded.seq)
        fact = kinds.StepNote(event, recorded.at, answer, self._drawn(event.entry))
        summarize = not event.entry and self._at_first > ONE_BY_ONE and not (answer is not None and answer.event.error)
        self._note(recorded, fact, FIRST if summarize else event.target, root=0 if summarize else None)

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
        """Note that a node is on but inactive, unless the answer to `docker swarm join` already gives the reason."""
        event: NodeStopped = recorded.event
        answer = self._answers.get(self.history.roots[recorded.seq])
        if answer is None or event.why not in answer.event.error:
            self._note(recorded, event, event.why, root=0)

    def _node(self, recorded: Recorded) -> None:
        event: NodeChanged = recorded.event
        previous = self._nodes.get(event.id)
        self._nodes[event.id] = event
        if event.action == "REMOVE":
            self._note(recorded, kinds.NodeRemoved(event))
        elif previous is None:
            if recorded.at:
                self._joining[event.id] = None
        elif event.role is not previous.role:
            self._note(recorded, kinds.NodeRoleChanged(event), event.role.name)
        if previous is not None and event.state is not previous.state:
            self._state(recorded, previous.state)

    def _state(self, recorded: Recorded, old_state: NodeState) -> None:
        event: NodeChanged = recorded.event
        key = old_state.name if event.state is NodeState.READY else ""
        # Nodes that a new leader marked UNKNOWN register independently. Dropping the root puts them on one line.
        root = 0 if NodeState.UNKNOWN in (event.state, old_state) else None
        if event.id in self._joining:
            del self._joining[event.id]
            key, root = "first", None
        self._note(recorded, _STATES[event.state](event), key, root=root)

    def _candidate(self, recorded: Recorded) -> None:
        if (recorded.event.node, recorded.event.term) not in self._won:
            self._as_it_is(recorded)

    def _ended(self, recorded: Recorded) -> None:
        """Note a failed process. Repeated failures for the same reason are reported on one line."""
        self._note(recorded, recorded.event, f"{recorded.event.node} {recorded.event.why}", root=0)

    def _delayed(self, recorded: Recorded) -> None:
        if recorded.event.wait >= LONG_BACKOFF:
            self._as_it_is(recorded)

    def _apart(self, recorded: Recorded) -> None:
        """Note a refused certificate. All peers that refuse the same certificate are reported on one line."""
        self._note(recorded, recorded.event, recorded.event.holder, root=0)

    def _members(self, recorded: Recorded) -> None:
        self._note(recorded, recorded.event, str(recorded.event.index))

    # -- tasks --
    def _restart(self, recorded: Recorded) -> None:
        event: RestartScheduled = recorded.event
        # One word is the task's final state (`failed`). A longer reason is about its node (`w1 is down`).
        end_state = event.reason if " " not in event.reason else ""
        key = f"{event.delay} {service_of(event.name)} {end_state}" if end_state else f"{event.delay}"
        self._note(recorded, event, key, root=0 if end_state else None)

    def _refused(self, recorded: Recorded) -> None:
        event: RestartRefused = recorded.event
        self._note(recorded, event, f"{service_of(event.name)} {event.reason}", root=0)

    def _placed(self, recorded: Recorded) -> None:
        """Note the placement of a task that was lost or had to wait, but not of one just created or updated."""
        event: TaskPlaced = recorded.event
        waited = self._explained.pop(event.name, None)
        root_event = self.history.root(recorded.seq).event
        is_new = type(root_event) is StepSent and (root_event.updates or root_event.verb == "create")
        is_global = event.name.endswith(f".{event.node}")
        known_cause = type(root_event) in (StepSent, FaultStarted, FaultEnded)
        if waited or not (is_new or self._ends_alone(event.name) or is_global or not known_cause):
            self._as_it_is(recorded)

    def _ends_alone(self, name: str) -> bool:
        """Return whether the task's service has containers that are expected to exit on their own."""
        service = self.history.services.by_name.get(service_of(name))
        return service is not None and service.event is not None and service.event.ends_alone

    def _not_placed(self, recorded: Recorded) -> None:
        event: TaskNotPlaced | TaskNotAllocated = recorded.event
        if self._explained.get(event.name) != event.explanation:
            self._explained[event.name] = event.explanation
            self._note(recorded, event, event.explanation, root=0)

    def _exited(self, recorded: Recorded) -> None:
        event: ContainerExited = recorded.event
        service = self.history.services.by_name[event.service]
        if event.why == "exited" and not (service.is_job and not event.code):
            self._note(recorded, event, f"{event.service} {event.code}", root=0)

    def _application(self, recorded: Recorded) -> None:
        key = line_key(recorded.event)
        if key is not None and recorded.seq not in self._momentary:
            self._note(recorded, recorded.event, key, root=0)

    # -- updates and jobs --
    def _service(self, recorded: Recorded) -> None:
        event: ServiceChanged = recorded.event
        if event.action == "CREATE" or event.update is None:
            self._up_to_date.pop(event.service, None)
        if event.update not in (None, UpdateState.UPDATING, self._updates.get(event.service)):
            self._note(recorded, kinds.UpdateChanged(event), event.service)
        self._updates[event.service] = event.update

    def _task(self, recorded: Recorded) -> None:
        event: TaskChanged = recorded.event
        service = self.history.services.by_name[event.service]
        if event.now is TaskState.COMPLETE and event.was is not event.now and service.is_job:
            self._note(recorded, kinds.TaskCompleted(event), event.service)
        elif event.now is TaskState.RUNNING and event.was is not event.now and service.updating(recorded.seq):
            self._runs_new(recorded, service)

    def _runs_new(self, recorded: Recorded, service: Service) -> None:
        """Note how many slots run the new spec so far during an update."""
        event: TaskChanged = recorded.event
        spec = [r.event for r in service.events if r.seq < recorded.seq][-1]
        if event.template == spec.template:
            updated_slots = self._up_to_date.setdefault(event.service, {})
            updated_slots[event.name] = None
            self._note(recorded, kinds.UpdateProgress(event, len(updated_slots), spec), event.service)


_STATES: dict[NodeState, type[kinds.OfNode]] = {
    NodeState.DOWN: kinds.NodeDown,
    NodeState.UNKNOWN: kinds.NodeUnknown,
    NodeState.READY: kinds.NodeReady,
    NodeState.DISCONNECTED: kinds.NodeDisconnected,
}
