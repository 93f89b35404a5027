"""The dispatcher: manages agents' sessions and heartbeats, sends them assignments, and stores their reports.

Follows SwarmKit's manager/dispatcher/dispatcher.go and nodes.go, and runs only on the leader. It is the only component
that marks a node DOWN, which it does after three periods without a heartbeat. Reports are collected for 100 ms and
written in one batch. The last report of a task wins, so brief states may never reach the store. A removed node keeps
its streams, and so still receives task updates, until its next heartbeat is rejected.

To save time, the simulation skips a session's heartbeats while no fault could affect them (`out.quiet`). To *wake* a
session is to stop skipping them.

Not modeled: log streams. A change to only a node's status is not sent to its agent, which would ignore it.
"""

from collections.abc import Callable, Generator, Mapping
from dataclasses import field
from typing import Any

from swarmsim.api.heartbeat import MAX_JITTER, Pulse, catch_up, first_pulse, random_period
from swarmsim.api.ids import new_id
from swarmsim.api.messages import (
    AssignmentsRequest,
    Committed,
    Forwarded,
    HeartbeatRequest,
    MembersChanged,
    SessionEnded,
    SessionMessage,
    SessionRequest,
    ToAgent,
    UpdateTaskStatusRequest,
    UpdateVolumeStatusRequest,
    WakeAgent,
)
from swarmsim.api.objects import Cluster, Node, Task, TaskStatus, Volume
from swarmsim.api.records import dataclass
from swarmsim.api.states import NodeState
from swarmsim.errors import ApiError
from swarmsim.machine import REPLY, Address, Call, Disturbed, Handler, Machine, Micros, Outbox
from swarmsim.swarm.ca.access import refuse_removed
from swarmsim.swarm.store.actions import CREATE, REMOVE, UPDATE, Change
from swarmsim.swarm.store.memory_store import MemoryStore
from swarmsim.trace.events import AssignmentsSent, GraceChosen, HeartbeatExpired, NodeRegistered, StatusOverwritten
from ..hook_durations import ask_duration
from ..secret_drivers import NO_DRIVERS, SecretDrivers
from .assignments import AssignmentSet
from .limits import BATCH_INTERVAL, GRACE_MULTIPLIER, MAX_BATCH_ITEMS, ORPHAN_AFTER, UNKNOWN_MULTIPLIER, RateLimit
from .writes import NodeUpdate, node_change, orphaned_change, status_change, unknown_change, unpublished_change

ASSIGNMENT_INTERVAL: Micros = 100_000
MAX_ASSIGNMENT_BATCH = 100
UNKNOWN_FAILURE = 'heartbeat failure for node in "unknown" state'
HEARTBEAT_FAILURE = "heartbeat failure"
NOT_REGISTERED = "node not registered"
STREAM_CANCELED = ApiError("Canceled", "context canceled")
NO_PULSE = Pulse(0, 0)


@dataclass(slots=True)
class AgentSession:
    """The dispatcher's record of one node."""

    node_id: str
    host: str  # empty if the node has never registered
    id: str = ""  # empty while the node is UNKNOWN, because it has not registered with this leader
    via: str = ""  # the manager that proxies for the agent, or empty if the agent is connected here
    pulse: Pulse = NO_PULSE  # the time of the last heartbeat, and the period chosen then
    grace: Micros = 0
    skips_heartbeats: bool = False  # heartbeats are being skipped, so no timer is running
    limit: RateLimit = field(default_factory=RateLimit)
    assignments: AssignmentSet | None = None
    stream: int = 0  # the number of the agent's latest stream; late requests for earlier streams are rejected


class Dispatcher(Machine):
    """The leader's side of all agent sessions. `members()` returns the hosts of the Raft members.

    In a pre-formed cluster, `formed` maps each node ID to its session ID and the manager that it is connected to.
    """

    def __init__(
        self,
        node: str,
        store: MemoryStore,
        members: Callable[[], tuple[str, ...]],
        formed: Mapping[str, tuple[str, str]] | None = None,
        drivers: SecretDrivers = NO_DRIVERS,
    ) -> None:
        self.node = node
        self.store = store
        self.members = members
        self.formed = formed
        self.drivers = drivers
        self.sessions: dict[str, AgentSession] = {}
        self.down: dict[str, None] = {}  # the IDs of the DOWN nodes whose tasks are not orphaned yet
        self._expired_sessions: dict[str, AgentSession] = {}  # streams of DOWN nodes; each ends at its next message
        self._statuses: dict[str, tuple[TaskStatus, int]] = {}  # task ID -> (unwritten status, causing event)
        self._node_updates: dict[str, NodeUpdate] = {}
        self._unpublished: dict[str, dict[str, None]] = {}  # volume ID -> the nodes that have released it
        self._registering: list[tuple[Call, SessionRequest]] = []  # registrations for the next batch
        self._in_batch: list[tuple[Call, SessionRequest]] = []  # registrations that are being committed
        self._flushing = False
        self._disturbed_at: Micros = -1  # when the last `Disturbed` message arrived, or -1
        self._batch_phase: Micros = 0  # the offset of the batch ticker within `BATCH_INTERVAL`
        self._period: Micros = 5_000_000  # the cluster's heartbeat period
        hooks = type(self).grace, type(self).unknown_period
        self._has_own_grace = hooks != (Dispatcher.grace, Dispatcher.unknown_period)
        self._longest_grace: Micros = 0  # the longest that was traced

    # -- start: a new leader has no sessions --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        self._batch_phase = int(out.rng.random() * BATCH_INTERVAL)
        cluster = self.store.cluster
        if cluster is not None and cluster.spec.heartbeat_period > 0:
            self._period = cluster.spec.heartbeat_period
        if self.formed is not None:
            self._adopt_sessions(out)
            return None
        return self._mark_unknown(out)

    def _adopt_sessions(self, out: Outbox) -> None:
        """Create the sessions of a pre-formed cluster, with a random heartbeat phase for each."""
        assert self.formed is not None
        for node in self.store.nodes.values():
            id, manager = self.formed[node.id]
            via = "" if manager == self.node else manager
            session = self.sessions[node.id] = AgentSession(node.id, node.hostname, id, via)
            session.assignments = AssignmentSet(self.store, node.id, self.drivers)
            # Discard the first message, because the agent counts as having received it.
            session.assignments.message(complete=True)
            session.pulse = first_pulse(session.id, out, self._period)
            session.skips_heartbeats = out.quiet(session.host, *self.members())
            if not session.skips_heartbeats:
                self._set_heartbeat_timer(session, out)

    def _mark_unknown(self, out: Outbox) -> Generator[Any, Any]:
        """Mark nodes UNKNOWN, except DOWN ones, whose 24 h orphan timer restarts (dispatcher.go `markNodesUnknown`)."""
        nodes = list(self.store.nodes.values())
        yield out.batch([unknown_change(node.id) for node in nodes if node.status.state != NodeState.DOWN])
        for node in nodes:
            if node.status.state == NodeState.DOWN:
                self._await_orphaning(node.id, _host(node), out)
                continue
            session = self.sessions.setdefault(node.id, AgentSession(node.id, _host(node)))
            period = ask_duration(self.unknown_period, random_period(self._period, out.rng))
            session.pulse = Pulse(out.now, period, self._period)
            self._set_heartbeat_timer(session, out)

    # -- requests --
    def on_call(self, call: Call, out: Outbox) -> Handler:
        request = call.request.request if type(call.request) is Forwarded else call.request
        try:
            refuse_removed(self.store.cluster, request.node_id)
            if type(request) is HeartbeatRequest:
                out.reply(call, self._on_heartbeat(request, out))
            elif type(request) is UpdateTaskStatusRequest:
                self._update_statuses(request, out)
                out.reply(call, None)
            elif type(request) is UpdateVolumeStatusRequest:
                self._update_volumes(request, out)
                out.reply(call, None)
            elif type(request) is AssignmentsRequest:
                out.reply(call, self._open_assignments(request, out))
            elif type(request) is SessionRequest:
                self._on_session_request(call, request, out)
            else:
                raise ApiError("Unimplemented", f"unknown method {type(request).__name__}")
        except ApiError as error:
            out.fail(call, error)
        return None

    def _require_session(self, node_id: str, session_id: str) -> AgentSession:
        session = self.sessions.get(node_id)
        if session is None:
            raise ApiError("NotFound", NOT_REGISTERED)
        if not session_id or session.id != session_id:
            raise ApiError("InvalidArgument", "session invalid")
        return session

    def _on_session_request(self, call: Call, request: SessionRequest, out: Outbox) -> None:
        """Queue a request to open or resume a session. It is answered after the node's READY state is committed."""
        session = self.sessions.get(request.node_id)
        resumes = session is not None and session.id and session.id == request.session_id
        if not resumes:
            if session is not None and not session.limit.allows(out.now):
                raise ApiError("Unavailable", f"node {request.node_id} exceeded rate limit count of registrations")
            if self.store.get(Node, request.node_id) is None:
                raise ApiError("NotFound", "node not found")
        self._registering.append((call, request))
        update = NodeUpdate(NodeState.READY, "", out.cause, request.description, request.addr)
        self._node_updates[request.node_id] = update
        self._schedule_flush(out)

    def _finish_registration(self, call: Call, request: SessionRequest, out: Outbox) -> None:
        """Answer a session request after its batch is committed. A resumed session keeps its heartbeat timer."""
        node: Node | None = self.store.get(Node, request.node_id)
        if node is None:
            return out.fail(call, ApiError("NotFound", "node not found"))
        pending = self._node_updates.get(node.id)
        if NodeState.DOWN in (node.status.state, pending.state if pending is not None else None):
            # The old session expired while this request waited. The node is DOWN, and must register again.
            return out.fail(call, ApiError("InvalidArgument", "session invalid"))
        self.down.pop(node.id, None)
        out.cancel_timer(("orphan", node.id))
        host, via = (call.request.origin, call.src.node) if type(call.request) is Forwarded else (call.src.node, "")
        session = self.sessions.get(node.id)
        if session is None:
            session = self.sessions[node.id] = AgentSession(node.id, host)
        if not session.id or session.id != request.session_id:
            # Wake an agent that still uses the replaced session, because only a real heartbeat tells it that the
            # session is invalid. This happens if a request arrives after the agent has given up on it, registered again
            # and started to skip heartbeats.
            self._wake_agent(session, out)
            session.id = new_id(out.rng)
            session.host = host
            out.emit(NodeRegistered(host, session.id, self.node))
            self._record_heartbeat(session, out)
        elif request.stream < session.stream:
            return out.fail(call, STREAM_CANCELED)
        session.host, session.via = host, via
        session.stream = request.stream
        session.assignments = None  # until the agent opens its assignments stream
        self._expired_sessions.pop(node.id, None)
        out.reply(call, self._session_message(session, node))
        return None

    def _session_message(self, session: AgentSession, node: Node) -> SessionMessage:
        cluster = self.store.cluster
        if cluster is None:
            return SessionMessage(session.id, node, self.members(), (), "", "")
        root = cluster.root.ca_cert.name
        return SessionMessage(session.id, node, self.members(), cluster.network_keys, cluster.ca_digest, root)

    def _on_heartbeat(self, request: HeartbeatRequest, out: Outbox) -> Pulse:
        session = self._require_session(request.node_id, request.session_id)
        if session.skips_heartbeats and request.at < session.pulse.at:
            return session.pulse  # it was overtaken by the heartbeat after which the agent began to skip them
        skipping = request.skipping and request.at > self._disturbed_at and out.quiet(session.host, *self.members())
        return self._record_heartbeat(session, out, skipping)

    def _record_heartbeat(self, session: AgentSession, out: Outbox, skipping: bool = False) -> Pulse:
        session.pulse = Pulse(out.now, random_period(self._period, out.rng), self._period, skipping)
        session.skips_heartbeats = skipping
        if skipping:
            out.cancel_timer(("node", session.node_id))
        else:
            self._set_heartbeat_timer(session, out)
        return session.pulse

    def grace(self, period: Micros) -> Micros | str:
        """Return how long to wait for a heartbeat that is due after `period` (nodes.go `AddOrUpdate`)."""
        return period * GRACE_MULTIPLIER

    def unknown_period(self, period: Micros) -> Micros | str:
        """Return the longer period for a node that has not yet registered with a new leader (nodes.go `AddUnknown`)."""
        return period * UNKNOWN_MULTIPLIER

    def _set_heartbeat_timer(self, session: AgentSession, out: Outbox) -> None:
        """Set the timer that marks the node DOWN at the end of the grace period after its last heartbeat."""
        session.grace = ask_duration(self.grace, session.pulse.period)
        if self._has_own_grace:
            self._trace_own_grace(session, out)
        remaining = max(session.pulse.at + session.grace - out.now, 0)
        out.set_timer(("node", session.node_id), remaining, awaits=session.host or None)

    def _trace_own_grace(self, session: AgentSession, out: Outbox) -> None:
        """Record a component's grace period if it is longer than SwarmKit's, so that the checks can allow for it."""
        period = session.pulse.period if session.id else UNKNOWN_MULTIPLIER * (self._period + MAX_JITTER)
        if session.grace > max(self._longest_grace, GRACE_MULTIPLIER * period):
            self._longest_grace = session.grace
            out.emit(GraceChosen(session.host or session.node_id, int(session.grace), not session.id))

    def _on_disturbed(self, node: str, out: Outbox) -> None:
        """Stop skipping heartbeats for the sessions that a fault on `node` may affect. "" means any node."""
        members = self.members()
        affects_all = not node or node in members
        for session in self.sessions.values():
            is_affected = affects_all or session.host == node
            if is_affected and session.skips_heartbeats and not out.quiet(session.host, *members):
                self._wake(session, out)

    def _wake(self, session: AgentSession, out: Outbox) -> None:
        """Stop skipping the session's heartbeats: account for the skipped ones, and restart its timer."""
        session.pulse = catch_up(session.pulse, session.id, out)
        session.skips_heartbeats = False
        self._set_heartbeat_timer(session, out)

    def _wake_agent(self, session: AgentSession, out: Outbox) -> None:
        """Make an agent that skips heartbeats send its next one, because the dispatcher's response has changed."""
        if session.skips_heartbeats:
            self._wake(session, out)
            self._push(session, WakeAgent(session.id), out)

    def _update_statuses(self, request: UpdateTaskStatusRequest, out: Outbox) -> None:
        """Collect the reports for the next batch (dispatcher.go `UpdateTaskStatus`).

        As in SwarmKit, the last report to arrive wins, even if it is the older one:
        1. A manager forwards STARTING to the leader, but their connection has stalled.
        2. The agent resumes its session through another manager, and reports RUNNING.
        3. TCP delivers STARTING. The session's ID is still valid, and gRPC's cancellation arrives after the request.
        """
        session = self._require_session(request.node_id, request.session_id)
        for task_id, status, _ in request.updates:
            task: Task | None = self.store.get(Task, task_id)
            if status is not None and task is not None and task.node_id != request.node_id:
                raise ApiError("PermissionDenied", "cannot update a task not assigned this node")
        for task_id, status, cause in request.updates:
            if status is not None and (task := self.store.get(Task, task_id)) is not None:
                pending, _ = self._statuses.get(task_id, (status, cause))
                if pending.state > max(status.state, task.state):
                    out.emit(StatusOverwritten(session.host, task_id, task.name, pending.state, status.state))
                self._statuses[task_id] = (status, cause)
        self._schedule_flush(out)

    def _update_volumes(self, request: UpdateVolumeStatusRequest, out: Outbox) -> None:
        self._require_session(request.node_id, request.session_id)
        for volume_id in request.unpublished:
            self._unpublished.setdefault(volume_id, {})[request.node_id] = None
        self._schedule_flush(out)

    def _open_assignments(self, request: AssignmentsRequest, out: Outbox) -> Any:
        session = self._require_session(request.node_id, request.session_id)
        if request.stream < session.stream:
            raise STREAM_CANCELED
        session.stream = request.stream
        session.assignments = AssignmentSet(self.store, request.node_id, self.drivers)
        for task in self.store.tasks_on_node(request.node_id):
            session.assignments.add_or_update(task, out.cause)
        for volume in self.store.volumes.values():
            session.assignments.update_volume(volume)
        return self._next_assignments(session, complete=True, out=out)

    # -- batching reports: a 100 ms ticker that runs only while there is something to write --
    def _schedule_flush(self, out: Outbox) -> None:
        if self._flushing:
            return
        if max(len(self._statuses), len(self._node_updates), len(self._unpublished)) >= MAX_BATCH_ITEMS:
            out.set_timer("batch", 0)
        else:
            out.set_timer("batch", BATCH_INTERVAL - (out.now - self._batch_phase) % BATCH_INTERVAL)

    def _flush(self, out: Outbox) -> Generator[Any, Any]:
        """Write the collected reports in one batch, then answer the registrations that waited for it."""
        self._flushing = True
        statuses, self._statuses = self._statuses, {}
        nodes, self._node_updates = self._node_updates, {}
        unpublished, self._unpublished = self._unpublished, {}
        self._in_batch, self._registering = self._registering, []
        changes = [status_change(id, status, cause, self.node) for id, (status, cause) in statuses.items()]
        changes += [node_change(id, update) for id, update in nodes.items()]
        changes += [unpublished_change(id, tuple(node_ids)) for id, node_ids in unpublished.items()]
        yield out.batch(changes)
        self._flushing = False
        self._batch_phase = out.now % BATCH_INTERVAL  # the ticker is reset after each batch
        cause = out.cause
        registered, self._in_batch = self._in_batch, []
        for call, request in registered:
            self._finish_registration(call, request, out)
            out.cause = cause
        if self._statuses or self._node_updates or self._unpublished or self._registering:
            self._schedule_flush(out)

    # -- timers --
    def on_timer(self, name: Any, out: Outbox) -> Handler:
        if name == "batch":
            if not self._flushing:
                out.start(self._flush(out))
            return None
        kind, node_id = name
        if kind == "node":
            self._on_heartbeat_expired(self.sessions.pop(node_id), out)
        elif kind == "assign":
            session = self.sessions.get(node_id)
            if session is not None and session.assignments is not None and session.assignments.modifications:
                self._push(session, self._next_assignments(session, complete=False, out=out), out)
        elif kind == "orphan":
            out.start(self._orphan(node_id, out))
        return None

    def _on_heartbeat_expired(self, session: AgentSession, out: Outbox) -> None:
        """Mark the node DOWN and invalidate its session (dispatcher.go `markNodeNotReady`)."""
        if session.id:
            self._expired_sessions[session.node_id] = session
        if self.store.get(Node, session.node_id) is None:
            return  # the node was removed in the meantime
        out.emit(HeartbeatExpired(session.host or session.node_id, out.now - session.pulse.at, session.grace))
        message = HEARTBEAT_FAILURE if session.id else UNKNOWN_FAILURE
        pending = self._node_updates.get(session.node_id)  # keep the description from a pending registration
        description = pending.description if pending is not None else None
        self._node_updates[session.node_id] = NodeUpdate(NodeState.DOWN, message, out.cause, description)
        self._await_orphaning(session.node_id, session.host, out)
        self._schedule_flush(out)

    def _await_orphaning(self, node_id: str, host: str, out: Outbox) -> None:
        self.down[node_id] = None
        out.set_timer(("orphan", node_id), ORPHAN_AFTER, awaits=host or None)

    def _orphan(self, node_id: str, out: Outbox) -> Generator[Any, Any]:
        """Mark the tasks of a node that has been DOWN for 24 h as orphaned (dispatcher.go `moveTasksToOrphaned`)."""
        self.down.pop(node_id, None)
        yield out.batch([orphaned_change(task.id) for task in self.store.tasks_on_node(node_id)])

    # -- reacting to commits --
    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        if type(message) is Committed:
            cause = out.cause
            for change in message.changes:
                out.cause = change.cause or cause
                self._on_change(change, out)
            out.cause = cause
        elif type(message) is Disturbed:
            self._disturbed_at = out.now
            self._on_disturbed(message.node, out)
        elif type(message) is MembersChanged:
            self._push_to_all(out)
        return None

    def _on_change(self, change: Change, out: Outbox) -> None:
        kind = type(change.new)
        if kind is Task and change.kind is not CREATE:
            self._task_changed(change, out)
        elif kind is Node and change.kind is REMOVE:
            session = self.sessions.get(change.new.id)
            if session is not None:  # the session ends when its next heartbeat is rejected
                self._wake_agent(session, out)
        elif kind is Node and change.kind is UPDATE:
            self._node_changed(change, out)
        elif kind is Volume and change.kind is UPDATE:
            self._volume_changed(change.new, out)
        elif kind is Cluster and change.old is not None:
            self._cluster_changed(change, out)

    def _task_changed(self, change: Change, out: Outbox) -> None:
        session = self.sessions.get(change.new.node_id)
        if session is None or session.assignments is None:
            return
        apply = session.assignments.remove if change.kind is REMOVE else session.assignments.add_or_update
        if apply(change.new, out.cause):
            self._schedule_assignments(session, session.assignments, out)

    def _volume_changed(self, volume: Volume, out: Outbox) -> None:
        for status in volume.publish_status:
            session = self.sessions.get(status.node_id)
            if session is not None and session.assignments is not None and session.assignments.update_volume(volume):
                self._schedule_assignments(session, session.assignments, out)

    def _schedule_assignments(self, session: AgentSession, assignments: AssignmentSet, out: Outbox) -> None:
        full = assignments.modifications >= MAX_ASSIGNMENT_BATCH
        out.set_timer(("assign", session.node_id), 0 if full else ASSIGNMENT_INTERVAL)

    def _node_changed(self, change: Change, out: Outbox) -> None:
        old, new = change.old, change.new
        session = self.sessions.get(new.id)
        if session is None or not session.id:
            self._end_stream(new.id, out)
            return
        same_settings = old.spec == new.spec and old.role == new.role
        if not same_settings or old.certificate != new.certificate or old.attachments != new.attachments:
            self._push(session, self._session_message(session, new), out)

    def _cluster_changed(self, change: Change, out: Outbox) -> None:
        old, new = change.old, change.new
        if new.spec.heartbeat_period > 0 and new.spec.heartbeat_period != self._period:
            self._period = new.spec.heartbeat_period  # takes effect at each session's next heartbeat
            for session in self.sessions.values():
                self._wake_agent(session, out)
        if old.network_keys != new.network_keys or old.ca_digest != new.ca_digest:
            self._push_to_all(out)

    def _end_stream(self, node_id: str, out: Outbox) -> None:
        """End the stream of a node that was marked DOWN. The stream notices this only when it has a message to send."""
        session = self._expired_sessions.pop(node_id, None)
        if session is not None:
            self._push(session, SessionEnded(session.id, NOT_REGISTERED), out)

    def _push_to_all(self, out: Outbox) -> None:
        for node_id in list(self._expired_sessions):
            self._end_stream(node_id, out)
        for session in self.sessions.values():
            node = self.store.get(Node, session.node_id)
            if session.id and node is not None:
                self._push(session, self._session_message(session, node), out)

    def _next_assignments(self, session: AgentSession, complete: bool, out: Outbox) -> Any:
        assert session.assignments is not None, "assignments without a stream"
        message = session.assignments.message(complete)._replace(session_id=session.id)
        if message.tasks or message.removed_tasks:
            out.cause = max([out.cause, *(cause for _, cause in message.tasks)])
            out.emit(AssignmentsSent(session.host, complete, len(message.tasks), len(message.removed_tasks)))
        return message

    def _push(self, session: AgentSession, message: Any, out: Outbox) -> None:
        """Send a message on the agent's stream, through the manager that the agent is connected to."""
        if session.via:
            out.send(Address(session.via, "api"), ToAgent(session.host, message), REPLY)
        else:
            out.send(Address(session.host, "agent"), message, REPLY)

    def on_stop(self, out: Outbox) -> None:
        """Fail the pending registrations, and end each stream after one last message, because leadership was lost."""
        for call, _ in (*self._in_batch, *self._registering):
            out.fail(call, ApiError("Aborted", "dispatcher is stopped"))
        self._push_to_all(out)
        for session in self.sessions.values():
            if session.id:
                self._push(session, SessionEnded(session.id, "node must disconnect"), out)


def _host(node: Node) -> str:
    return node.description.hostname if node.description is not None else ""
