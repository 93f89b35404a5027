"""Selects the events that get a line in the printed timeline, and turns them into notes.

A note is one fact that the reader of an incident report would want to know. Messages, sessions, gossip and the
placement of tasks during a service's creation or update are left out on purpose; only their effects are reported.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from swarmsim.analysis.checks.verdict import Broken
from swarmsim.analysis.history import History
from swarmsim.analysis.history.local_data import LeftBehind
from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.states import NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.trace.events import (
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
from swarmsim.trace.recorder import Recorded
from . import notes as kinds
from .levels import level_notes
from .notes import Note
from .text_applications import FORMATTERS as APPLICATION_WORDS
from .text_applications import instant_failures, line_key

Handler = Callable[[Recorded], None]

#: If more objects than this are created at 0 s, they are summarized in one line.
MAX_SEPARATE_CREATES = 4
#: An answer to a command that takes longer than this gets its own line.
SLOW_ANSWER_TIME: Micros = 2_000_000
#: A connection that backs off for at least an election timeout gets a line.
LONG_BACKOFF: Micros = 10_000_000
INITIAL_CREATE_KEY = "create at 0 s"  # the note key for objects that are created before the timeline starts


def collect_notes(history: History) -> list[Note[Any]]:
    """Return the notes for a run, from its trace and from the history derived from it."""
    collector = NoteCollector(history)
    for recorded in history.trace:
        handler = collector.handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)
    for data in history.data.left_behind:
        collector.add_left_behind(data)
    for service in history.services.by_name.values():
        collector.notes += level_notes(history, service)
    return collector.notes


def violation_notes(violations: Sequence[Broken]) -> list[Note[Any]]:
    """Return a note for each violation that a check found, keyed by the violated property."""
    return [Note(violation.at, violation.seq, violation, 0, violation.property) for violation in violations]


class NoteCollector:
    """A visitor that receives the events in order and records a note for each relevant one."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.notes: list[Note[Any]] = []
        self._draws: dict[str, list[DrawMade]] = {}
        self._nodes: dict[str, NodeChanged] = {}
        self._joining: dict[str, None] = {}  # nodes that are in the store but have never been READY
        self._pending_reasons: dict[str, str] = {}  # task name -> last reported reason why it is not placed
        self._updates: dict[str, Any] = {}  # service -> last reported state of its update
        self._up_to_date: dict[str, dict[str, None]] = {}  # service -> slots that run its new spec
        trace = history.trace
        self._initial_step_count = len([r for r in trace.of(StepSent) if not r.event.entry])
        self._answers = {history.roots[r.seq]: r for r in trace.of(StepAnswered)}
        self._instant_failures = instant_failures(history)
        self._won_elections = {(r.event.node, r.event.term) for r in trace.of(BecameLeader)}
        self.handlers: dict[type, Handler] = {
            SwarmReady: self._add_event,
            ClientStarted: self._add_event,
            HostsReady: self._add_event,
            SteadyReached: self._add_event,
            EndlessLoopFound: self._add_event,
            RunEnded: self._add_event,
            DrawMade: self._on_draw,
            EntryNotFired: self._on_not_fired,
            StepSent: self._on_step,
            StepAnswered: self._on_answer,
            FaultStarted: self._on_fault,
            FaultEnded: self._add_event,
            HostCrashed: self._on_crash,
            NodeChanged: self._on_node_changed,
            BecameCandidate: self._on_candidate,
            BecameLeader: self._add_event,
            SteppedDown: self._add_event,
            StoreWedged: self._add_event,
            LeaderUnknown: self._add_event,
            ProcessPanicked: self._on_process_ended,
            ManagerStopped: self._on_process_ended,
            NodeStopped: self._on_node_stopped,
            NewClusterForced: self._add_event,
            ConnectionDelayed: self._on_backoff,
            ConnectionRefused: self._on_connection_refused,
            GossipKeysOutdated: self._add_event,
            GossipKeysRenewed: self._add_event,
            LogRepaired: self._add_event,
            SnapshotBroken: self._add_event,
            TicksDiffer: self._add_event,
            RestartScheduled: self._on_restart,
            RestartRefused: self._on_restart_refused,
            TaskPlaced: self._on_placed,
            TaskNotPlaced: self._on_not_placed,
            TaskNotAllocated: self._on_not_placed,
            ContainerExited: self._on_exit,
            ServiceChanged: self._on_service_changed,
            TaskChanged: self._on_task_changed,
            **dict.fromkeys(APPLICATION_WORDS, self._on_application_event),
        }
        if history.is_raft_only:  # in a swarm, logs and membership change too often to report
            del self.handlers[SteadyReached]
            self.handlers[MembershipChanged] = self._on_membership
            for overwrite in history.logs.overwritten:
                self._add_note(overwrite.recorded, overwrite, f"{overwrite.first} {overwrite.before} {overwrite.terms}")
            for committed in history.logs.committed:
                self._add_note(committed.recorded, committed, committed.node)

    def _add_note(self, recorded: Recorded, fact: object, key: str = "", root: int | None = None) -> None:
        root = self.history.roots[recorded.seq] if root is None else root
        self.notes.append(Note(recorded.at, recorded.seq, fact, root, key))

    def add_left_behind(self, data: LeftBehind) -> None:
        self._add_note(data.recorded, data, data.old_node)

    def _add_event(self, recorded: Recorded) -> None:
        """Record an event that needs no further context as its own note."""
        self._add_note(recorded, recorded.event)

    # -- timeline entries --
    def _on_draw(self, recorded: Recorded) -> None:
        self._draws.setdefault(recorded.event.entry, []).append(recorded.event)

    def _take_draws(self, entry: str) -> tuple[DrawMade, ...]:
        return tuple(self._draws.pop(entry, ()))

    def _on_not_fired(self, recorded: Recorded) -> None:
        event: EntryNotFired = recorded.event
        self._add_note(recorded, kinds.NotFired(event, self._take_draws(event.entry)), event.entry)

    def _on_step(self, recorded: Recorded) -> None:
        event: StepSent = recorded.event
        answer = self._answers.get(recorded.seq)
        fact = kinds.StepNote(event, recorded.at, answer, self._take_draws(event.entry))
        summarize = (
            not event.entry
            and self._initial_step_count > MAX_SEPARATE_CREATES
            and not (answer is not None and answer.event.error)
        )
        self._add_note(recorded, fact, INITIAL_CREATE_KEY if summarize else event.target, root=0 if summarize else None)

    def _on_answer(self, recorded: Recorded) -> None:
        sent = self.history.root(recorded.seq)
        if type(sent.event) is StepSent and recorded.at - sent.at > SLOW_ANSWER_TIME:
            self._add_note(recorded, kinds.LateAnswer(recorded.event, sent), recorded.event.target)

    def _on_fault(self, recorded: Recorded) -> None:
        self._add_note(recorded, kinds.FaultNote(recorded.event, self._take_draws(recorded.event.entry)))

    # -- nodes and leaders --
    def _on_crash(self, recorded: Recorded) -> None:
        leader = self.history.nodes.leader
        if leader.at(recorded.at) == "" and leader.at(recorded.at - 1) == recorded.event.node:
            self._add_note(recorded, kinds.Leaderless(recorded.event.node))

    def _on_node_stopped(self, recorded: Recorded) -> None:
        """Note that a node is on but inactive, unless the answer to `docker swarm join` already gives the reason."""
        event: NodeStopped = recorded.event
        answer = self._answers.get(self.history.roots[recorded.seq])
        if answer is None or event.why not in answer.event.error:
            self._add_note(recorded, event, event.why, root=0)

    def _on_node_changed(self, recorded: Recorded) -> None:
        event: NodeChanged = recorded.event
        previous = self._nodes.get(event.id)
        self._nodes[event.id] = event
        if event.action == "REMOVE":
            self._add_note(recorded, kinds.NodeRemoved(event))
        elif previous is None:
            if recorded.at:
                self._joining[event.id] = None
        elif event.role is not previous.role:
            self._add_note(recorded, kinds.NodeRoleChanged(event), event.role.name)
        if previous is not None and event.state is not previous.state:
            self._add_node_state(recorded, previous.state)

    def _add_node_state(self, recorded: Recorded, old_state: NodeState) -> None:
        event: NodeChanged = recorded.event
        key = old_state.name if event.state is NodeState.READY else ""
        # Nodes that a new leader marked UNKNOWN register independently. Dropping the root puts them on one line.
        root = 0 if NodeState.UNKNOWN in (event.state, old_state) else None
        if event.id in self._joining:
            del self._joining[event.id]
            key, root = "first", None
        self._add_note(recorded, _NODE_STATE_NOTES[event.state](event), key, root=root)

    def _on_candidate(self, recorded: Recorded) -> None:
        if (recorded.event.node, recorded.event.term) not in self._won_elections:
            self._add_event(recorded)

    def _on_process_ended(self, recorded: Recorded) -> None:
        """Note a failed process. Repeated failures for the same reason are reported on one line."""
        self._add_note(recorded, recorded.event, f"{recorded.event.node} {recorded.event.why}", root=0)

    def _on_backoff(self, recorded: Recorded) -> None:
        if recorded.event.wait >= LONG_BACKOFF:
            self._add_event(recorded)

    def _on_connection_refused(self, recorded: Recorded) -> None:
        """Note a refused certificate. All peers that refuse the same certificate are reported on one line."""
        self._add_note(recorded, recorded.event, recorded.event.holder, root=0)

    def _on_membership(self, recorded: Recorded) -> None:
        self._add_note(recorded, recorded.event, str(recorded.event.index))

    # -- tasks --
    def _on_restart(self, recorded: Recorded) -> None:
        event: RestartScheduled = recorded.event
        # One word is the task's final state (`failed`). A longer reason is about its node (`w1 is down`).
        end_state = event.reason if " " not in event.reason else ""
        key = f"{event.delay} {service_of(event.name)} {end_state}" if end_state else f"{event.delay}"
        self._add_note(recorded, event, key, root=0 if end_state else None)

    def _on_restart_refused(self, recorded: Recorded) -> None:
        event: RestartRefused = recorded.event
        self._add_note(recorded, event, f"{service_of(event.name)} {event.reason}", root=0)

    def _on_placed(self, recorded: Recorded) -> None:
        """Note the placement of a task that was lost or had to wait, but not of one just created or updated."""
        event: TaskPlaced = recorded.event
        waited = self._pending_reasons.pop(event.name, None)
        root_event = self.history.root(recorded.seq).event
        is_new = type(root_event) is StepSent and (root_event.updates or root_event.verb == "create")
        is_global = event.name.endswith(f".{event.node}")
        known_cause = type(root_event) in (StepSent, FaultStarted, FaultEnded)
        if waited or not (is_new or self._exits_on_its_own(event.name) or is_global or not known_cause):
            self._add_event(recorded)

    def _exits_on_its_own(self, name: str) -> bool:
        """Return whether the task's service has containers that are expected to exit on their own."""
        service = self.history.services.by_name.get(service_of(name))
        return service is not None and service.event is not None and service.event.ends_alone

    def _on_not_placed(self, recorded: Recorded) -> None:
        event: TaskNotPlaced | TaskNotAllocated = recorded.event
        if self._pending_reasons.get(event.name) != event.explanation:
            self._pending_reasons[event.name] = event.explanation
            self._add_note(recorded, event, event.explanation, root=0)

    def _on_exit(self, recorded: Recorded) -> None:
        event: ContainerExited = recorded.event
        service = self.history.services.by_name[event.service]
        if event.why == "exited" and not (service.is_job and not event.code):
            self._add_note(recorded, event, f"{event.service} {event.code}", root=0)

    def _on_application_event(self, recorded: Recorded) -> None:
        key = line_key(recorded.event)
        if key is not None and recorded.seq not in self._instant_failures:
            self._add_note(recorded, recorded.event, key, root=0)

    # -- updates and jobs --
    def _on_service_changed(self, recorded: Recorded) -> None:
        event: ServiceChanged = recorded.event
        if event.action == "CREATE" or event.update is None:
            self._up_to_date.pop(event.service, None)
        if event.update not in (None, UpdateState.UPDATING, self._updates.get(event.service)):
            self._add_note(recorded, kinds.UpdateChanged(event), event.service)
        self._updates[event.service] = event.update

    def _on_task_changed(self, recorded: Recorded) -> None:
        event: TaskChanged = recorded.event
        service = self.history.services.by_name[event.service]
        if event.now is TaskState.COMPLETE and event.was is not event.now and service.is_job:
            self._add_note(recorded, kinds.TaskCompleted(event), event.service)
        elif event.now is TaskState.RUNNING and event.was is not event.now and service.is_updating(recorded.seq):
            self._add_update_progress(recorded, service)

    def _add_update_progress(self, recorded: Recorded, service: ServiceHistory) -> None:
        """Note how many slots run the new spec so far during an update."""
        event: TaskChanged = recorded.event
        spec = [r.event for r in service.events if r.seq < recorded.seq][-1]
        if event.template == spec.template:
            updated_slots = self._up_to_date.setdefault(event.service, {})
            updated_slots[event.name] = None
            self._add_note(recorded, kinds.UpdateProgress(event, len(updated_slots), spec), event.service)


_NODE_STATE_NOTES: dict[NodeState, type[kinds.NodeNote]] = {
    NodeState.DOWN: kinds.NodeDown,
    NodeState.UNKNOWN: kinds.NodeUnknown,
    NodeState.READY: kinds.NodeReady,
    NodeState.DISCONNECTED: kinds.NodeDisconnected,
}
