"""Selects the events that get a line in the printed timeline, and turns them into notes.

A note is one fact that the reader of an incident report would want to know. Notes can go on one line if they have the
same key and the same root, the event at the start of their chain of causes. Messages, sessions and the
placement of tasks during an update are left out on purpose; only their effects are reported.
"""

from bisect import bisect_right
from collections.abc import Callable, Sequence
from typing import Any

from swarmsim.analysis.checks import dispatch_events
from swarmsim.analysis.checks.verdict import FAIL, Verdict
from swarmsim.analysis.history import History
from swarmsim.analysis.history.tasks import with_readable_name
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.grouping import group_by
from swarmsim.api.states import NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ...data.lost_data import MissingData
from ..sentences import SENTENCES, predicate
from . import notes as kinds
from . import text_applications
from .gossip_notes import GossipNote
from .notes import ANY_ROOT, Note
from .raft_notes import leader_backoff, raft_notes
from .task_notes import (
    container_notes,
    first_created_tasks,
    has_ended_itself,
    is_initial_start,
    stage_notes,
    waits_for_old_task,
)

#: If more objects than this are created at 0 s, they are summarized in one line.
MAX_SEPARATE_CREATES = 4
#: An answer to a command that takes longer than this gets its own line.
SLOW_ANSWER_TIME: Micros = 2_000_000
#: A connection that backs off for at least an election timeout gets a line.
LONG_BACKOFF: Micros = 10_000_000
INITIAL_CREATE_KEY = "create at 0 s"  # the note key for objects that are created before the timeline starts


def collect_notes(history: History, missing_data: Sequence[MissingData] = ()) -> list[Note[Any]]:
    """Return the notes for a run, from its trace and from the history derived from it."""
    collector = NoteCollector(history)
    dispatch_events(history.trace, [collector])
    collector.notes += raft_notes(history)
    for data in history.data.left_behind:
        collector.add_note(data.recorded, data, data.old_node)
    for missing in missing_data:
        collector.add_note(missing.recorded, missing, f"{service_of(missing.name)} {missing.reason}", any_root=True)
    for wait in history.expired_waits:
        collector.add_note(wait.recorded, wait, service_of(wait.name))
    return [*container_notes(history), *stage_notes(history, collector.staged_tasks), *collector.notes]


def verdict_notes(history: History, verdicts: Sequence[Verdict]) -> list[Note[Any]]:
    """Return a note for each missed deadline, and for the first violation of each property."""
    notes: list[Note[Any]] = []
    violations = sorted(violation for verdict in verdicts for violation in verdict.broken)
    for first, *later in group_by(violations, lambda violation: violation.property).values():
        text = f"{first.text}; {len(later)} more listed below" if later else first.text
        notes.append(Note(first.at, first.seq, first._replace(text=text), key=first.property))
    for verdict in verdicts:
        if verdict.state == FAIL and verdict.deadline is not None and verdict.deadline <= history.end:
            held_until = verdict.explanation.held_until if verdict.explanation else None
            at = held_until or verdict.deadline
            seq = bisect_right(history.trace.events, at, key=lambda recorded: recorded.at)
            fact = kinds.MissedDeadline(verdict.name, verdict.line, was_met=bool(held_until))
            notes.append(Note(at, seq, fact, key=verdict.name))
    return notes


def counted_notes(history: History, verdicts: Sequence[Verdict], others: Sequence[Note[Any]]) -> list[Note[Any]]:
    """Return a note for each event that an expectation counts, unless one of the `others` is about it."""
    counted = {seq for verdict in verdicts for seq in verdict.counted}
    if counted:
        counted -= {seq for note in others for seq in _reported_by(note, history)}
    notes: list[Note[Any]] = []
    for recorded in (history.trace[seq] for seq in sorted(counted)):
        event, action = recorded.event, history.actions.get(recorded.seq)
        kind: Any = type(event)
        has_plural = action is not None or "<" in SENTENCES.get(kind, "")
        node = "" if has_plural else getattr(event, "node", "")
        key = f"{predicate(kind, action)} {node} {getattr(event, 'peer', '')}"
        notes.append(Note(recorded.at, recorded.seq, kinds.CountedEvent(), key=key))
    return notes


def _reported_by(note: Note[Any], history: History) -> list[int]:
    """Return the `seq` of each event that a note reports. A decision about a task includes the write that stores it."""
    fact = note.fact
    if isinstance(fact, GossipNote):
        return [step.recorded.seq for step in fact.steps]
    reported = [note.seq] if note.is_about_its_event(history.trace) else []
    if isinstance(fact, ev.RestartScheduled | ev.TaskPlaced | ev.TaskNotPlaced):
        task = history.tasks.by_id.get(getattr(fact, "replacement", fact.task))
        reported += [write.seq for write in task.events if write.at == note.at] if task else []
    return reported


class NoteCollector:
    """A visitor that receives the events in order and records a note for each relevant one."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.notes: list[Note[Any]] = []
        self._draws: dict[str, list[ev.DrawMade]] = {}
        self._nodes: dict[str, ev.NodeChanged] = {}
        self._joining: dict[str, None] = {}  # nodes that are in the store but have never been READY
        self._pending_reasons: dict[str, str] = {}  # task name -> last reported reason why it is not placed
        self._updates: dict[str, Any] = {}  # service -> last reported state of its update
        self._dead: dict[str, set[bool]] = {}  # node -> whether those that declared it dead were cut off
        self.staged_tasks = first_created_tasks(history)
        trace = history.trace
        self._initial_step_count = len([r for r in trace.of(ev.StepSent) if not r.event.entry])
        self._answers = {history.roots[r.seq]: r for r in trace.of(ev.StepAnswered)}  # by the `seq` of the command
        self._instant_failures = text_applications.instant_failures(history)
        self._won_elections = {(r.event.node, r.event.term) for r in trace.of(ev.BecameLeader)}
        self.handlers: dict[type, Callable[[Recorded], Any]] = {
            ev.SwarmReady: self._add_event,
            ev.ClientStarted: self._add_event,
            ev.HostsReady: self._add_event,
            ev.SteadyReached: self._add_event,
            ev.EndlessLoopFound: self._add_event,
            ev.RunEnded: self._add_event,
            ev.DrawMade: self._on_draw,
            ev.EntryNotFired: self._on_not_fired,
            ev.MomentReached: lambda recorded: self.add_note(recorded, recorded.event, recorded.event.entry),
            ev.StepSent: self._on_step,
            ev.ComponentCommand: self._add_event,
            ev.StepAnswered: self._on_answer,
            ev.FaultStarted: self._on_fault,
            ev.FaultEnded: self._add_event,
            ev.PeerDeclaredDead: self._on_declared_dead,
            ev.PeerRecovered: lambda recorded: self._dead.pop(recorded.event.peer, None),
            ev.GossipStarted: lambda recorded: self._dead.pop(recorded.event.node, None),
            ev.RoleTaken: lambda recorded: self.add_note(recorded, recorded.event, recorded.event.role.name),
            ev.ContainerHealthChanged: self._on_health_changed,
            ev.NodeChanged: self._on_node_changed,
            ev.BecameCandidate: self._on_candidate,
            ev.BecameLeader: self._add_for_node,
            ev.SteppedDown: self._on_stepped_down,
            ev.StoreWedged: self._add_for_node,
            ev.LeaderUnknown: self._add_for_node,
            ev.ProcessPanicked: self._on_process_ended,
            ev.ManagerStopped: self._on_process_ended,
            ev.NodeStopped: self._on_node_stopped,
            ev.NewClusterForced: self._add_event,
            ev.ConnectionDelayed: self._on_backoff,
            ev.ConnectionRefused: self._on_connection_refused,
            ev.GossipKeysOutdated: self._add_event,
            ev.GossipKeysRenewed: self._add_event,
            ev.LogRepaired: self._add_for_node,
            ev.SnapshotBroken: self._add_for_node,
            ev.TicksDiffer: self._add_event,
            ev.RestartScheduled: self._on_restart,
            ev.RestartRefused: self._on_restart_refused,
            ev.TaskPlaced: self._on_placed,
            ev.TaskNotPlaced: self._on_not_placed,
            ev.TaskNotAllocated: self._on_not_placed,
            ev.ContainerExited: self._on_exit,
            ev.ServiceChanged: self._on_service_changed,
            ev.TaskChanged: self._on_task_changed,
            **dict.fromkeys(text_applications.FORMATTERS, self._on_application_event),
        }
        if any(trace.of(ev.ClientStarted)):
            self.handlers[ev.IngressAwaited] = self.handlers[ev.IngressJoined] = self._add_event
        if history.is_raft_only:  # in a swarm, logs and membership change too often to report
            del self.handlers[ev.SteadyReached]
            self.handlers[ev.MembershipChanged] = self._on_membership
            for committed in history.logs.committed:
                self.add_note(committed.recorded, committed, f"{committed.node} {committed.recorded.event.terms[-1]}")

    def add_note(self, recorded: Recorded, fact: object, key: str = "", any_root: bool = False) -> None:
        """Record a note. With `any_root`, it can share a line with notes that have other causes."""
        root = ANY_ROOT if any_root else self.history.roots[recorded.seq]
        self.notes.append(Note(recorded.at, recorded.seq, with_readable_name(fact, self.history), root, key))

    def _add_event(self, recorded: Recorded) -> None:
        """Record an event that needs no further context as its own note."""
        self.add_note(recorded, recorded.event)

    def _add_for_node(self, recorded: Recorded) -> None:
        self.add_note(recorded, recorded.event, recorded.event.node)

    # -- timeline entries --
    def _on_draw(self, recorded: Recorded) -> None:
        self._draws.setdefault(recorded.event.entry, []).append(recorded.event)

    def _take_draws(self, entry: str) -> tuple[ev.DrawMade, ...]:
        return tuple(self._draws.pop(entry, ()))

    def _on_not_fired(self, recorded: Recorded) -> None:
        event: ev.EntryNotFired = recorded.event
        self.add_note(recorded, kinds.NotFired(event, self._take_draws(event.entry)), event.entry)

    def _on_step(self, recorded: Recorded) -> None:
        event: ev.StepSent = recorded.event
        answer = self._answers.get(recorded.seq)
        fact = kinds.StepNote(event, recorded.at, answer, self._take_draws(event.entry))
        is_refused = answer is not None and answer.event.error
        if event.entry or is_refused or self._initial_step_count <= MAX_SEPARATE_CREATES:
            self.add_note(recorded, fact, event.target)
        else:
            self.add_note(recorded, fact, INITIAL_CREATE_KEY, any_root=True)

    def _on_answer(self, recorded: Recorded) -> None:
        sent = self.history.root(recorded.seq)
        if type(sent.event) is ev.StepSent and (recorded.event.error or recorded.at - sent.at > SLOW_ANSWER_TIME):
            self.add_note(recorded, kinds.AnswerNote(recorded.event, sent), recorded.event.target)

    def _on_fault(self, recorded: Recorded) -> None:
        self.add_note(recorded, kinds.FaultNote(recorded.event, self._take_draws(recorded.event.entry)))

    # -- nodes and leaders --
    def _on_declared_dead(self, recorded: Recorded) -> None:
        """Note the first node that declares a peer dead. The two sides of a partition get different rows."""
        event: ev.PeerDeclaredDead = recorded.event
        is_cut_off = event.node in self.history.partitions.at(recorded.at).cut_off
        if is_cut_off not in self._dead.setdefault(event.peer, set()):
            self._dead[event.peer].add(is_cut_off)
            peer = self.history.nodes.by_name.get(event.peer)
            is_mistaken = peer is not None and peer.on.at(recorded.at)
            self.add_note(recorded, event, event.node if is_mistaken else "", any_root=True)

    def _on_node_stopped(self, recorded: Recorded) -> None:
        """Note that a node is on but inactive, unless the answer to `docker swarm join` already gives the reason."""
        event: ev.NodeStopped = recorded.event
        answer = self._answers.get(self.history.roots[recorded.seq])
        if answer is None or event.why not in answer.event.error:
            self.add_note(recorded, event, event.why, any_root=True)

    def _on_node_changed(self, recorded: Recorded) -> None:
        event: ev.NodeChanged = recorded.event
        previous = self._nodes.get(event.id)
        self._nodes[event.id] = event
        if event.action == "REMOVE":
            self.add_note(recorded, kinds.NodeRemoved(event))
        elif previous is None:
            if recorded.at > 0:
                self._joining[event.id] = None
            if getattr(self.history.root(recorded.seq).event, "verb", "") == "join":
                self.add_note(recorded, event, event.role.name)
        elif event.role is not previous.role:
            self.add_note(recorded, kinds.NodeRoleChanged(event), event.role.name)
        if previous is not None and event.state is not previous.state:
            self._add_node_state(recorded, previous.state)

    def _add_node_state(self, recorded: Recorded, old_state: NodeState) -> None:
        event: ev.NodeChanged = recorded.event
        fact = _NODE_STATE_NOTES[event.state](event)
        if event.state is NodeState.DOWN and recorded.seq in self.history.nodes.former_writes:
            fact = kinds.OldEntryDown(event)
        if event.id in self._joining:
            del self._joining[event.id]
            self.add_note(recorded, fact, "first")
            return
        key = old_state.name if event.state is NodeState.READY else ""
        # After a new leader marks nodes UNKNOWN, their registrations have different roots but belong on one line.
        self.add_note(recorded, fact, key, any_root=NodeState.UNKNOWN in (event.state, old_state))

    def _on_candidate(self, recorded: Recorded) -> None:
        if (recorded.event.node, recorded.event.term) not in self._won_elections:
            self._add_for_node(recorded)

    def _on_stepped_down(self, recorded: Recorded) -> None:
        self.add_note(recorded, recorded.event, f"{recorded.event.node} {recorded.event.why}")

    def _on_process_ended(self, recorded: Recorded) -> None:
        """Note a failed process. Repeated failures for the same reason are reported on one line."""
        self.add_note(recorded, recorded.event, f"{recorded.event.node} {recorded.event.why}", any_root=True)

    def _on_backoff(self, recorded: Recorded) -> None:
        if fact := leader_backoff(recorded, self.history):
            self.add_note(recorded, fact)
        elif recorded.event.wait >= LONG_BACKOFF:
            self._add_event(recorded)

    def _on_connection_refused(self, recorded: Recorded) -> None:
        """Note a refused certificate. All peers that refuse the same certificate are reported on one line."""
        self.add_note(recorded, recorded.event, f"{recorded.event.holder} {recorded.event.why}", any_root=True)

    def _on_membership(self, recorded: Recorded) -> None:
        self.add_note(recorded, recorded.event, str(recorded.event.index))

    # -- tasks --
    def _on_restart(self, recorded: Recorded) -> None:
        event: ev.RestartScheduled = recorded.event
        if has_ended_itself(event):
            self.add_note(recorded, event, f"{event.delay} {service_of(event.name)} {event.reason}", any_root=True)
        else:
            waits = not event.delay and waits_for_old_task(event, recorded.at, self.history)
            self.add_note(recorded, event, f"{event.delay} {waits}")

    def _on_restart_refused(self, recorded: Recorded) -> None:
        event: ev.RestartRefused = recorded.event
        self.add_note(recorded, event, f"{service_of(event.name)} {event.reason}", any_root=True)

    def _on_placed(self, recorded: Recorded) -> None:
        """Note the placement of a task that had to wait, or that a fault or a command displaced."""
        event: ev.TaskPlaced = recorded.event
        had_to_wait = self._pending_reasons.pop(event.name, None)
        cause = self.history.root(recorded.seq).event
        is_from_timeline = type(cause) in (ev.StepSent, ev.ComponentCommand, ev.FaultStarted, ev.FaultEnded)
        is_deployed = isinstance(cause, ev.StepSent | ev.ComponentCommand) and (cause.updates or cause.verb == "create")
        service = self.history.services.by_name.get(service_of(event.name))
        spec = service.spec_at(recorded.seq) if service else None
        is_global = spec is not None and spec.mode.startswith("global")  # its node was not a choice
        is_looping = spec is not None and spec.ends_alone and not spec.mode.endswith("job")
        is_routine = is_deployed or is_global or is_looping
        if had_to_wait or event.task in self.staged_tasks or (is_from_timeline and not is_routine):
            restart = self.history.tasks.restarts.get(event.task)
            self.add_note(recorded, event, any_root=restart is not None and has_ended_itself(restart))

    def _on_not_placed(self, recorded: Recorded) -> None:
        event: ev.TaskNotPlaced | ev.TaskNotAllocated = recorded.event
        if self._pending_reasons.get(event.name) != event.explanation:
            self._pending_reasons[event.name] = event.explanation
            self.add_note(recorded, event, event.explanation, any_root=True)

    def _on_exit(self, recorded: Recorded) -> None:
        event: ev.ContainerExited = recorded.event
        is_successful_job = self.history.services.by_name[event.service].is_job and not event.code
        if event.why == "exited" and not is_successful_job:
            self.add_note(recorded, event, f"{event.service} {event.code}", any_root=True)

    def _on_health_changed(self, recorded: Recorded) -> None:
        event: ev.ContainerHealthChanged = recorded.event
        if event.health == "unhealthy":
            self.add_note(recorded, event, event.service, any_root=True)
        elif event.health == "healthy" and not is_initial_start(self.history, recorded):
            self.add_note(recorded, event, any_root=True)

    def _on_application_event(self, recorded: Recorded) -> None:
        key = text_applications.line_key(recorded.event)
        if recorded.seq not in self._instant_failures:
            self.add_note(recorded, recorded.event, key, any_root=True)

    # -- updates and jobs --
    def _on_service_changed(self, recorded: Recorded) -> None:
        event: ev.ServiceChanged = recorded.event
        is_outcome = event.update not in (None, UpdateState.UPDATING)
        if is_outcome and event.update != self._updates.get(event.service):
            self.add_note(recorded, kinds.UpdateChanged(event), f"{event.service} {event.update}")
        self._updates[event.service] = event.update

    def _on_task_changed(self, recorded: Recorded) -> None:
        event: ev.TaskChanged = recorded.event
        service = self.history.services.by_name[event.service]
        if event.now is TaskState.COMPLETE and event.was is not event.now and service.is_job:
            self.add_note(recorded, kinds.TaskCompleted(with_readable_name(event, self.history)), event.service)
        elif event.was is not event.now and TaskState.RUNNING in (event.was, event.now):
            listed = max(service.listed.at(recorded.at - 1), service.listed.at(recorded.at))
            if listed > service.at(recorded.at).desired > 0 and not service.is_updating(recorded.seq):
                self.add_note(recorded, kinds.ListedCount(), event.now.name)


_NODE_STATE_NOTES: dict[NodeState, type[kinds.NodeNote]] = {
    NodeState.DOWN: kinds.NodeDown,
    NodeState.UNKNOWN: kinds.NodeUnknown,
    NodeState.READY: kinds.NodeReady,
    NodeState.DISCONNECTED: kinds.NodeDisconnected,
}
