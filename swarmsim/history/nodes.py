"""Tracks each node over time: whether it is on, its Raft role and its state in the store. Also tracks the leader.

Raft membership is tracked from each server's own point of view. A server is a member from its first message from a
leader until it applies a configuration that excludes it, or until its manager stops.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import StrEnum

from ..api.states import Availability, NodeRole, NodeState
from ..api.values import Micros
from ..trace.events import (
    BecameCandidate,
    BecameFollower,
    BecameLeader,
    ContainerExited,
    ContainerStarted,
    FaultEnded,
    FaultStarted,
    HostCrashed,
    HostsReady,
    HostStarted,
    ManagerStopped,
    MembershipChanged,
    NewClusterForced,
    NodeChanged,
    NodeLeft,
    NodeStopped,
    RaftRestarted,
    RoleTaken,
    SteppedDown,
    SwarmReady,
    VoteGranted,
)
from ..trace.recorder import Recorded
from .group import Group
from .step_function import StepFunction

Handler = Callable[[Recorded], None]


class Role(StrEnum):
    """A server's role in the Raft group. NONE means that the host is not a member or runs no manager."""

    LEADER = "leader"
    CANDIDATE = "candidate"
    FOLLOWER = "follower"
    NONE = ""


class Node:
    """The history of one host. `since` is its first appearance in the trace, which is 0 for the initial hosts."""

    def __init__(self, name: str, since: Micros = 0) -> None:
        self.name = name
        self.since = since
        self.on: StepFunction[bool] = StepFunction(True)
        self.member: StepFunction[bool] = StepFunction(False)  # of the Raft group
        self.role: StepFunction[Role] = StepFunction(Role.NONE)
        self.term: StepFunction[int] = StepFunction(0)  # 0 until an event reports it
        self.state: StepFunction[NodeState | None] = StepFunction(None)  # None while not in the store
        self.availability: StepFunction[Availability] = StepFunction(Availability.ACTIVE)
        self.disturbed: StepFunction[int] = StepFunction(0)  # the number of active faults on its links
        self.running: StepFunction[int] = StepFunction(0)  # containers
        self.event: NodeChanged | None = None  # the latest write; None while not in the store
        self.has_empty_log: StepFunction[bool] = StepFunction(False)  # its manager runs but knows no members
        self.was_away = False  # whether it was ever off, DOWN or drained

    @property
    def is_manager(self) -> bool:
        """True if the store lists the node as a manager or, without a node object, if it was ever a Raft member."""
        return self.event.role is NodeRole.MANAGER if self.event is not None else any(self.member.values)


class Nodes:
    """The history of all nodes by name, in the cluster's order, followed by nodes that joined later."""

    def __init__(self) -> None:
        self.by_name: dict[str, Node] = {}
        self.former: dict[str, NodeChanged] = {}  # by id: the old node objects of hosts that joined again
        self.leader: StepFunction[str] = StepFunction("")  # the running leader with the highest term, or ""
        self.group = Group()  # the node ids of the Raft members
        self.elected: list[Micros] = []  # the times at which a server became leader
        self._leading: dict[str, Node] = {}
        self._ids: dict[str, str] = {}  # host -> the id of its current or most recent node
        self._link_faults: dict[str, tuple[Node, ...]] = {}  # entry -> the nodes whose links it disturbs
        self.handlers: dict[type, Handler] = {
            SwarmReady: self._ready,
            HostsReady: self._hosts_ready,
            HostCrashed: self._crashed,
            HostStarted: self._started,
            BecameLeader: self._took(Role.LEADER),
            BecameCandidate: self._took(Role.CANDIDATE),
            BecameFollower: self._followed,
            SteppedDown: self._took(Role.FOLLOWER),
            VoteGranted: self._voted,
            RaftRestarted: self._restarted,
            MembershipChanged: self._members_changed,
            RoleTaken: lambda recorded: self.group.certified(recorded.event.node, recorded.event.id),
            ManagerStopped: self._ended,
            NodeLeft: self._ended,
            NodeStopped: self._ended,
            NewClusterForced: self._forced,
            NodeChanged: self._changed,
            FaultStarted: self._fault_started,
            FaultEnded: self._fault_ended,
            ContainerStarted: self._container(1),
            ContainerExited: self._container(-1),
        }

    def managers(self) -> list[Node]:
        return [node for node in self.by_name.values() if node.is_manager]

    def get(self, name: str, at: Micros = 0) -> Node:
        """Return the node with this name. An unknown node is added, with `at` as the time of its first appearance."""
        node = self.by_name.get(name)
        if node is None:
            node = self.by_name[name] = Node(name, at)
        return node

    # -- hosts --
    def _hosts_ready(self, recorded: Recorded) -> None:
        for name in recorded.event.hosts:
            self.get(name)

    def _ready(self, recorded: Recorded) -> None:
        e: SwarmReady = recorded.event
        self.group.changed(e)
        for name in (*e.managers, *e.workers):
            self.get(name).state = StepFunction(NodeState.READY)
        for name in e.managers:
            self.by_name[name].member = StepFunction(True)
            self._take(self.by_name[name], Role.LEADER if name == e.leader else Role.FOLLOWER, 0)

    def _crashed(self, recorded: Recorded) -> None:
        node = self.get(recorded.event.node, recorded.at)
        node.on.put(recorded.at, False)
        node.was_away = True
        node.has_empty_log.put(recorded.at, False)
        self._take(node, Role.NONE, recorded.at)

    def _started(self, recorded: Recorded) -> None:
        """Mark the host as on. A manager's role is set by the `RaftRestarted` event in the same microsecond."""
        self.get(recorded.event.node, recorded.at).on.put(recorded.at, True)

    # -- the Raft group --
    def _take(self, node: Node, role: Role, at: Micros) -> None:
        """Set the node's role from `at` on, and update `leader`. A follower that is not a member has no role."""
        if role is Role.FOLLOWER and not node.member.now:
            role = Role.NONE
        node.role.put(at, role)
        if role is Role.LEADER:
            self._leading[node.name] = node
        elif self._leading.pop(node.name, None) is None:
            return
        self.leader.put(at, max(self._leading, key=lambda name: self._leading[name].term.now, default=""))

    def _took(self, role: Role) -> Handler:
        def handle(recorded: Recorded) -> None:
            e, node = recorded.event, self.get(recorded.event.node, recorded.at)
            node.term.put(recorded.at, e.term)
            if role is not Role.FOLLOWER:
                node.member.put(recorded.at, True)
            self._take(node, role, recorded.at)
            if role is Role.LEADER:
                self.elected.append(recorded.at)

        return handle

    def _followed(self, recorded: Recorded) -> None:
        e: BecameFollower = recorded.event
        node = self.get(e.node, recorded.at)
        node.term.put(recorded.at, e.term)
        if e.leader:
            node.member.put(recorded.at, True)
        self._take(node, Role.FOLLOWER, recorded.at)

    def _voted(self, recorded: Recorded) -> None:
        self.get(recorded.event.node, recorded.at).term.put(recorded.at, recorded.event.term)

    def _restarted(self, recorded: Recorded) -> None:
        """Restore a server's term and membership. At 0 s the roles of the pre-formed cluster are already set."""
        e: RaftRestarted = recorded.event
        if recorded.at:
            node = self.get(e.node, recorded.at)
            node.member.put(recorded.at, e.last_index > 0)  # with an empty log, it is still waiting to be added
            node.has_empty_log.put(recorded.at, not e.last_index)
            node.term.put(recorded.at, e.term)
            self._take(node, Role.FOLLOWER, recorded.at)
        elif e.node in self.by_name:  # a spare server is not one of the initial nodes
            self.by_name[e.node].term.put(0, e.term)

    def _members_changed(self, recorded: Recorded) -> None:
        """Update a server's own membership from the configuration that it has applied."""
        e: MembershipChanged = recorded.event
        self.group.changed(e)
        node = self.get(e.node, recorded.at)
        node.has_empty_log.put(recorded.at, False)
        node.member.put(recorded.at, e.node in e.members or e.node in e.outgoing)
        if node.role.now in (Role.FOLLOWER, Role.NONE) and node.on.now:
            self._take(node, Role.FOLLOWER, recorded.at)

    def _ended(self, recorded: Recorded) -> None:
        """Remove the node's Raft role, because its manager has stopped or its engine has left the swarm."""
        self._end(self.get(recorded.event.node, recorded.at), recorded.at)

    def _forced(self, recorded: Recorded) -> None:
        self.group.changed(recorded.event)
        for name in recorded.event.former:
            self._end(self.get(name, recorded.at), recorded.at)

    def _end(self, node: Node, at: Micros) -> None:
        node.has_empty_log.put(at, False)
        node.member.put(at, False)
        self._take(node, Role.NONE, at)

    # -- node objects in the store --
    def _changed(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        self.group.node_changed(e)
        if e.id != e.node:
            self._rename(e)
        node = self.get(e.node, recorded.at)
        if self._ids.get(e.node, e.id) != e.id:
            if e.state is not NodeState.READY and node.event is not None:
                self._forget_or_keep(e)  # the host's old node, from before it left or lost its disk
                return
            if node.event is not None:
                self.former[node.event.id] = node.event
        self._ids[e.node] = e.id
        self.former.pop(e.id, None)
        self._write(node, e, recorded.at)

    def _write(self, node: Node, e: NodeChanged, at: Micros) -> None:
        removed = e.action == "REMOVE"
        node.event = None if removed else e
        node.state.put(at, None if removed else e.state)
        node.availability.put(at, e.availability)
        node.was_away = node.was_away or e.state is NodeState.DOWN or e.availability is Availability.DRAIN
        if e.role is NodeRole.WORKER and node.role.now is Role.FOLLOWER:
            self._end(node, at)

    def _forget_or_keep(self, e: NodeChanged) -> None:
        if e.action == "REMOVE":
            self.former.pop(e.id, None)
        else:
            self.former[e.id] = e

    def _rename(self, e: NodeChanged) -> None:
        """Remove the record that a new node had under its id until it reported its host name."""
        placeholder = self.by_name.get(e.id)
        if placeholder is not None and placeholder.event is not None and placeholder.event.id == e.id:
            del self.by_name[e.id]

    # -- links and containers --
    def _fault_started(self, recorded: Recorded) -> None:
        e: FaultStarted = recorded.event
        if e.disturbs_links and not e.at_once:
            affected = self._link_faults[e.entry] = tuple(self.get(name, recorded.at) for name in e.nodes)
            for node in affected:
                node.disturbed.put(recorded.at, node.disturbed.now + 1)

    def _fault_ended(self, recorded: Recorded) -> None:
        for node in self._link_faults.pop(recorded.event.entry, ()):
            node.disturbed.put(recorded.at, node.disturbed.now - 1)

    def _container(self, change: int) -> Handler:
        def handle(recorded: Recorded) -> None:
            running = self.get(recorded.event.node, recorded.at).running
            running.put(recorded.at, running.now + change)
            assert running.now >= 0, f"{recorded.event.node} runs {running.now} containers at {recorded.at}"

        return handle
