"""Tracks each node over time: whether it is on, its Raft role and its state in the store. Also tracks the leader.

Raft membership is tracked from each server's own point of view. A server is a member from its first message from a
leader until it applies a configuration that excludes it, or until its manager stops.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable
from enum import StrEnum
from operator import attrgetter
from typing import NamedTuple

from swarmsim.api.states import Availability, NodeRole, NodeState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from .member_ids import RaftMemberIds
from .step_function import FOREVER, StepFunction

Handler = Callable[[Recorded], None]


class RaftRole(StrEnum):
    """A server's role in the Raft group. NONE means that the host is not a member or runs no manager."""

    LEADER = "leader"
    CANDIDATE = "candidate"
    FOLLOWER = "follower"
    NONE = ""


class OffPeriod(NamedTuple):
    """A period in which a host's engine does not run."""

    crash: Recorded  # the `HostCrashed` with which it began
    until: Micros = FOREVER

    @property
    def since(self) -> Micros:
        return self.crash.at

    @property
    def has_power(self) -> bool:
        """True if only the engine is off, so that the kernel still responds and carries overlay traffic."""
        return bool(self.crash.event.how != "power")

    @property
    def is_shut_down(self) -> bool:
        """True if the engine stopped gracefully. One that is killed leaves its containers and kernel rules behind."""
        return bool(self.crash.event.how == "stopped")


class OffPeriods:
    """The one record of when each host or its engine is off. It reads `HostCrashed` and `HostStarted`."""

    def __init__(self, recorded_events: Iterable[Recorded] = ()) -> None:
        self.by_node: dict[str, list[OffPeriod]] = {}  # in order
        for recorded in recorded_events:
            self.on_event(recorded)

    def on_event(self, recorded: Recorded) -> None:
        periods = self.by_node.setdefault(recorded.event.node, [])
        if periods and periods[-1].until == FOREVER:
            periods[-1] = periods[-1]._replace(until=recorded.at)
        if type(recorded.event) is events.HostCrashed:
            periods.append(OffPeriod(recorded))

    def at(self, node: str, at: Micros) -> OffPeriod | None:
        """Return the period that contains the time, or None if the engine runs."""
        periods = self.by_node.get(node)
        if not periods:
            return None
        count = bisect_right(periods, at, key=attrgetter("crash.at"))
        return periods[count - 1] if count and at < periods[count - 1].until else None

    def has_power(self, node: str, at: Micros) -> bool:
        period = self.at(node, at)
        return period is None or period.has_power

    def without_power(self, node: str) -> list[OffPeriod]:
        return [period for period in self.by_node.get(node, ()) if not period.has_power]


class LabelChange(NamedTuple):
    """A write that added a node to the store, changed its labels, or removed it. Then `labels` is None."""

    at: Micros
    seq: int
    id: str
    node: str  # its host, which has several IDs if it has joined again
    labels: tuple[tuple[str, str], ...] | None


class NodeHistory:
    """The history of one host. `since` is its first appearance in the trace, which is 0 for the initial hosts."""

    def __init__(self, name: str, since: Micros = 0) -> None:
        self.name = name
        self.since = since
        self.on: StepFunction[bool] = StepFunction(True)  # whether its engine runs; `OffPeriods` has the details
        self.member: StepFunction[bool] = StepFunction(False)  # whether it is in the Raft group
        self.has_manager_status: StepFunction[bool] = StepFunction(False)  # its stored node is a Raft member
        self.role: StepFunction[RaftRole] = StepFunction(RaftRole.NONE)
        self.term: StepFunction[int] = StepFunction(0)  # 0 until an event reports it
        self.state: StepFunction[NodeState | None] = StepFunction(None)  # None while not in the store
        self.availability: StepFunction[Availability] = StepFunction(Availability.ACTIVE)
        self.link_fault_count: StepFunction[int] = StepFunction(0)  # the number of active faults on its links
        self.running: StepFunction[int] = StepFunction(0)  # the number of its containers
        self.event: events.NodeChanged | None = None  # the latest write; None while not in the store
        self.events: list[Recorded] = []  # the writes of its current node object at each time
        self.has_empty_log: StepFunction[bool] = StepFunction(False)  # its manager runs but knows no members
        self.last_unavailable_at: Micros = -1  # when it last went off, or was written as DOWN or drained

    @property
    def is_manager(self) -> bool:
        """True if the store lists the node as a manager or, without a node object, if it was ever a Raft member."""
        return self.event.role is NodeRole.MANAGER if self.event is not None else any(self.member.values)


class NodeHistories:
    """The history of all nodes by name, in the cluster's order, followed by nodes that joined later."""

    def __init__(self) -> None:
        self.by_name: dict[str, NodeHistory] = {}
        self.off = OffPeriods()
        self.former: dict[str, events.NodeChanged] = {}  # by id: the old node objects of hosts that joined again
        self.former_writes: set[int] = set()  # the `seq` of each write of such an object
        self.leader: StepFunction[str] = StepFunction("")  # the running leader with the highest term, or ""
        self.group = RaftMemberIds()  # the node ids of the Raft members
        self.elected: list[Micros] = []  # the times at which a server became leader
        self.label_changes: list[LabelChange] = []
        self._labels: dict[str, tuple[tuple[str, str], ...] | None] = {}  # by ID
        self._leading: dict[str, NodeHistory] = {}
        self._started_empty: set[str] = set()  # the initial members that had no log entry, as in the Raft paper
        self._ids: dict[str, str] = {}  # host -> the id of its current or most recent node
        self._link_faults: dict[str, tuple[NodeHistory, ...]] = {}  # entry -> the nodes whose links it disturbs
        self.handlers: dict[type, Handler] = {
            events.SwarmReady: self._on_swarm_ready,
            events.HostsReady: self._on_hosts_ready,
            events.HostCrashed: self._on_host_crashed,
            events.HostStarted: self._on_host_started,
            events.BecameLeader: self._role_handler(RaftRole.LEADER),
            events.BecameCandidate: self._role_handler(RaftRole.CANDIDATE),
            events.BecamePreCandidate: self._role_handler(RaftRole.FOLLOWER),
            events.BecameFollower: self._on_became_follower,
            events.SteppedDown: self._role_handler(RaftRole.FOLLOWER),
            events.VoteGranted: self._on_vote_granted,
            events.RaftRestarted: self._on_raft_restarted,
            events.MembershipChanged: self._on_membership_changed,
            events.RoleTaken: lambda recorded: self.group.set_node_id(recorded.event.node, recorded.event.id),
            events.ManagerStopped: self._on_manager_ended,
            events.NodeLeft: self._on_manager_ended,
            events.NodeStopped: self._on_manager_ended,
            events.NewClusterForced: self._on_new_cluster_forced,
            events.NodeChanged: self._on_node_changed,
            events.FaultStarted: self._on_fault_started,
            events.FaultEnded: self._on_fault_ended,
            events.ContainerStarted: self._container_handler(1),
            events.ContainerExited: self._container_handler(-1),
        }

    def founders(self) -> set[str]:
        """Return the names of the nodes that were in the swarm at the start."""
        return {name for name, node in self.by_name.items() if node.state.at(-1)}

    def hosts(self, at: Micros) -> list[str]:
        """Return the names of the hosts that exist at that time, whether they are on or off."""
        return [name for name, node in self.by_name.items() if node.since <= at]

    def managers(self) -> list[NodeHistory]:
        return [node for node in self.by_name.values() if node.is_manager]

    def get(self, name: str, at: Micros = 0) -> NodeHistory:
        """Return the node with this name. An unknown node is added, with `at` as the time of its first appearance."""
        node = self.by_name.get(name)
        if node is None:
            node = self.by_name[name] = NodeHistory(name, at)
        return node

    # -- hosts --
    def _on_hosts_ready(self, recorded: Recorded) -> None:
        for name in recorded.event.hosts:
            self.get(name)

    def _on_swarm_ready(self, recorded: Recorded) -> None:
        e: events.SwarmReady = recorded.event
        self._on_configuration_changed(recorded)
        for name in (*e.managers, *e.workers):
            self.get(name).state = StepFunction(NodeState.READY)
        for name in e.managers:
            self.by_name[name].member = StepFunction(True)
            self._set_role(self.by_name[name], RaftRole.LEADER if name == e.leader else RaftRole.FOLLOWER, 0)

    def _on_host_crashed(self, recorded: Recorded) -> None:
        node = self._update_on(recorded)
        node.last_unavailable_at = recorded.at
        node.has_empty_log.put(recorded.at, False)
        self._set_role(node, RaftRole.NONE, recorded.at)

    def _on_host_started(self, recorded: Recorded) -> None:
        """Mark the host as on. A manager's role is set by the `RaftRestarted` event in the same microsecond."""
        self._update_on(recorded)

    def _update_on(self, recorded: Recorded) -> NodeHistory:
        self.off.on_event(recorded)
        node = self.get(recorded.event.node, recorded.at)
        node.on.put(recorded.at, self.off.at(node.name, recorded.at) is None)
        return node

    # -- the Raft group --
    def _on_configuration_changed(self, recorded: Recorded) -> None:
        for name in self.group.on_configuration_changed(recorded.event):
            if (node := self.by_name.get(name)) and node.event:
                node.has_manager_status.put(recorded.at, node.event.id in self.group)

    def _set_role(self, node: NodeHistory, role: RaftRole, at: Micros) -> None:
        """Set the node's role from `at` on, and update `leader`. A follower that is not a member has no role."""
        if role is RaftRole.FOLLOWER and not node.member.now:
            role = RaftRole.NONE
        node.role.put(at, role)
        if role is RaftRole.LEADER:
            self._leading[node.name] = node
        elif node.name in self._leading:
            del self._leading[node.name]
        else:
            return
        self.leader.put(at, max(self._leading, key=lambda name: self._leading[name].term.now, default=""))

    def _role_handler(self, role: RaftRole) -> Handler:
        def handle(recorded: Recorded) -> None:
            node = self.get(recorded.event.node, recorded.at)
            node.term.put(recorded.at, recorded.event.term)
            if role is not RaftRole.FOLLOWER:
                node.member.put(recorded.at, True)
            self._set_role(node, role, recorded.at)
            if role is RaftRole.LEADER:
                self.elected.append(recorded.at)

        return handle

    def _on_became_follower(self, recorded: Recorded) -> None:
        e: events.BecameFollower = recorded.event
        node = self.get(e.node, recorded.at)
        node.term.put(recorded.at, e.term)
        if e.leader:
            node.member.put(recorded.at, True)
        self._set_role(node, RaftRole.FOLLOWER, recorded.at)

    def _on_vote_granted(self, recorded: Recorded) -> None:
        term = self.get(recorded.event.node, recorded.at).term
        term.put(recorded.at, max(term.now, recorded.event.term))  # it may have risen while the vote was being saved

    def _on_raft_restarted(self, recorded: Recorded) -> None:
        """Restore a server's term and membership. At 0 s the roles of the pre-formed cluster are already set."""
        e: events.RaftRestarted = recorded.event
        if recorded.at:
            node = self.get(e.node, recorded.at)
            awaits_membership = not e.last_index and e.node not in self._started_empty
            node.member.put(recorded.at, not awaits_membership)
            node.has_empty_log.put(recorded.at, awaits_membership)
            node.term.put(recorded.at, e.term)
            self._set_role(node, RaftRole.FOLLOWER, recorded.at)
        elif e.node in self.by_name:  # a spare server is not one of the initial nodes
            self.by_name[e.node].term.put(0, e.term)
            if not e.last_index and self.by_name[e.node].member.now:
                self._started_empty.add(e.node)

    def _on_membership_changed(self, recorded: Recorded) -> None:
        """Update a server's own membership from the configuration that it has applied."""
        e: events.MembershipChanged = recorded.event
        self._on_configuration_changed(recorded)
        node = self.get(e.node, recorded.at)
        node.has_empty_log.put(recorded.at, False)
        node.member.put(recorded.at, e.node in e.members or e.node in e.outgoing)
        if node.role.now in (RaftRole.FOLLOWER, RaftRole.NONE) and node.on.now:
            self._set_role(node, RaftRole.FOLLOWER, recorded.at)

    def _on_manager_ended(self, recorded: Recorded) -> None:
        """Remove the node's Raft role, because its manager has stopped or its engine has left the swarm."""
        self._leave_raft(self.get(recorded.event.node, recorded.at), recorded.at)

    def _on_new_cluster_forced(self, recorded: Recorded) -> None:
        self._on_configuration_changed(recorded)
        for name in recorded.event.former:
            self._leave_raft(self.get(name, recorded.at), recorded.at)

    def _leave_raft(self, node: NodeHistory, at: Micros) -> None:
        node.has_empty_log.put(at, False)
        node.member.put(at, False)
        self._set_role(node, RaftRole.NONE, at)

    # -- node objects in the store --
    def _on_node_changed(self, recorded: Recorded) -> None:
        e: events.NodeChanged = recorded.event
        self.group.on_node_changed(e)
        labels = None if e.action == "REMOVE" else e.labels
        # A host that joins again is known by an ID such as `w1~2` until it reports its name.
        if labels != self._labels.get(e.id) and "~" not in e.node:
            self._labels[e.id] = labels
            self.label_changes.append(LabelChange(recorded.at, recorded.seq, e.id, e.node, labels))
        if e.id != e.node:
            self._drop_id_placeholder(e)
        node = self.get(e.node, recorded.at)
        if self._ids.get(e.node, e.id) != e.id:  # the host has had more than one node id
            if e.state is not NodeState.READY and node.event is not None:
                self._update_former(e)  # the host's old node, from before it left or lost its disk
                self.former_writes.add(recorded.seq)
                return
            if node.event is not None:
                self.former[node.event.id] = node.event
        self._ids[e.node] = e.id
        self.former.pop(e.id, None)
        node.events.append(recorded)
        self._write(node, e, recorded.at)

    def _write(self, node: NodeHistory, e: events.NodeChanged, at: Micros) -> None:
        removed = e.action == "REMOVE"
        node.event = None if removed else e
        node.state.put(at, None if removed else e.state)
        node.has_manager_status.put(at, not removed and e.id in self.group)
        node.availability.put(at, e.availability)
        if e.state is NodeState.DOWN or e.availability is Availability.DRAIN:
            node.last_unavailable_at = at
        if e.role is NodeRole.WORKER and node.role.now is RaftRole.FOLLOWER:
            self._leave_raft(node, at)

    def _update_former(self, e: events.NodeChanged) -> None:
        """Update the record of a host's old node object, or forget it if the object was removed."""
        if e.action == "REMOVE":
            self.former.pop(e.id, None)
        else:
            self.former[e.id] = e

    def _drop_id_placeholder(self, e: events.NodeChanged) -> None:
        """Remove the record that a new node had under its id until it reported its host name."""
        placeholder = self.by_name.get(e.id)
        if placeholder is not None and placeholder.event is not None and placeholder.event.id == e.id:
            del self.by_name[e.id]

    # -- links and containers --
    def _on_fault_started(self, recorded: Recorded) -> None:
        e: events.FaultStarted = recorded.event
        if e.disturbs_links and not e.at_once:
            affected = self._link_faults[e.entry] = tuple(self.get(name, recorded.at) for name in e.nodes)
            for node in affected:
                node.link_fault_count.put(recorded.at, node.link_fault_count.now + 1)

    def _on_fault_ended(self, recorded: Recorded) -> None:
        for node in self._link_faults.pop(recorded.event.entry, ()):
            node.link_fault_count.put(recorded.at, node.link_fault_count.now - 1)

    def _container_handler(self, change: int) -> Handler:
        def handle(recorded: Recorded) -> None:
            running = self.get(recorded.event.node, recorded.at).running
            running.put(recorded.at, running.now + change)
            assert running.now >= 0, f"{recorded.event.node} runs {running.now} containers at {recorded.at}"

        return handle
