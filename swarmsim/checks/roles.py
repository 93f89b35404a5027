"""Checks that the store, the nodes' certificates and the Raft configuration agree on which nodes are managers.

This is part of the *convergence* check, and has two rules. First, every running node has a certificate for its desired
role. Second, the Raft members are exactly the managers: every member has a manager's node object, and every running
manager is a member. Neither holds while a node joins, is promoted or is demoted, so `bound` allows time for that.

A manager that is off, or has left by force, stays a member until it is demoted and removed. That is not a violation.
"""

from __future__ import annotations

from dataclasses import replace

from ..api.states import NodeRole
from ..trace.events import (
    DiskWiped,
    HostCrashed,
    HostStarted,
    ManagerStopped,
    MembershipChanged,
    NewClusterForced,
    NodeChanged,
    NodeLeft,
    NodeRegistered,
    RaftRestarted,
    RoleTaken,
    SwarmReady,
)
from ..trace.recorder import Recorded
from .verdict import Handlers
from .violation import Violation, violation

MANAGER, WORKER = NodeRole.MANAGER, NodeRole.WORKER

# Kinds of problem.
MEMBER_NOT_MANAGER = "member-not-manager"
WRONG_ROLE = "wrong-role"
MANAGER_NOT_MEMBER = "manager-not-member"


class Roles:
    """A listener that tracks nodes, certificates and Raft members. `problems()` returns their disagreements."""

    def __init__(self) -> None:
        self._nodes: dict[str, dict[str, NodeChanged]] = {}  # host -> its node objects, by id
        self._has: dict[str, tuple[str, NodeRole]] = {}  # host -> (its node id, its certificate's role)
        self._off: dict[str, None] = {}  # hosts on which no node runs
        self._members: frozenset[str] = frozenset()
        self._index = 0  # of the latest membership change
        self._look: dict[str, Recorded] = {}  # hosts to re-evaluate, with the last event about each
        self._wrong: dict[str, Violation] = {}
        self.handlers: Handlers = {
            SwarmReady: self._ready,
            NodeChanged: self._node,
            RoleTaken: self._taken,
            MembershipChanged: self._membership,
            HostCrashed: self._stopped,
            NodeLeft: self._stopped,
            NewClusterForced: self._forced,
            ManagerStopped: self._manager_stopped,
            HostStarted: self._started,
            NodeRegistered: self._started,
            RaftRestarted: self._started,
            DiskWiped: self._wiped,
        }

    @property
    def touched(self) -> bool:
        return bool(self._look)

    @property
    def agreed(self) -> bool:
        self._settle()
        return not self._wrong

    def problems(self) -> list[Violation]:
        self._settle()
        return [self._wrong[host] for host in sorted(self._wrong)]

    # -- event handlers --
    def _ready(self, recorded: Recorded) -> None:
        e: SwarmReady = recorded.event
        self._members = frozenset(e.managers)
        self._has = {name: (name, MANAGER) for name in e.managers} | {name: (name, WORKER) for name in e.workers}

    def _node(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        nodes = self._nodes.setdefault(e.node, {})
        previous = nodes.get(e.id)
        if e.action == "REMOVE":
            nodes.pop(e.id, None)
        else:
            nodes[e.id] = e
            if previous is not None and (previous.role, previous.desired_role) == (e.role, e.desired_role):
                return
        self._look[e.node] = recorded

    def _taken(self, recorded: Recorded) -> None:
        e: RoleTaken = recorded.event
        self._has[e.node] = (e.id, e.role)
        self._off.pop(e.node, None)
        self._look[e.node] = recorded

    def _membership(self, recorded: Recorded) -> None:
        e: MembershipChanged = recorded.event
        if e.index <= self._index:
            return  # another member has already applied this change
        members = frozenset((*e.members, *e.outgoing))
        self._index = e.index
        self._look.update(dict.fromkeys(sorted(members ^ self._members), recorded))
        self._members = members

    def _forced(self, recorded: Recorded) -> None:
        """Reset to a single member. The new cluster's log may reuse earlier indexes."""
        self._look.update(dict.fromkeys((*sorted(self._members), recorded.event.node), recorded))
        self._members, self._index = frozenset((recorded.event.node,)), 0

    def _stopped(self, recorded: Recorded) -> None:
        self._off[recorded.event.node] = None
        self._look[recorded.event.node] = recorded

    def _manager_stopped(self, recorded: Recorded) -> None:
        if recorded.event.with_node:
            self._stopped(recorded)

    def _started(self, recorded: Recorded) -> None:
        if recorded.event.node in self._off:
            del self._off[recorded.event.node]
            self._look[recorded.event.node] = recorded

    def _wiped(self, recorded: Recorded) -> None:
        if "node" in recorded.event.machines:
            self._has.pop(recorded.event.node, None)
            self._look[recorded.event.node] = recorded

    # -- re-evaluating dirty hosts --
    def _settle(self) -> None:
        while self._look:
            host, recorded = self._look.popitem()
            problem = self._judge(host)
            if problem is not None:
                self._wrong[host] = replace(problem, node=host, at=recorded.at, cause=recorded.seq)
            else:
                self._wrong.pop(host, None)

    def _judge(self, host: str) -> Violation | None:
        nodes = self._nodes.get(host)
        if nodes is None:
            return None  # a Raft-only cluster has no node objects
        member = host in self._members
        if member and not any(node.role is MANAGER for node in nodes.values()):
            return violation(MEMBER_NOT_MANAGER, "{node} is a member of the Raft group but is not a manager")
        id, role = self._has.get(host, ("", WORKER))
        node = nodes.get(id)
        if node is None or host in self._off:
            return None
        if node.desired_role is not role:
            template = "{node} should be a {desired} but has a {role}'s certificate"
            return violation(
                WRONG_ROLE, template, desired=_said(node.desired_role), role=_said(role), variant=role.name
            )
        if role is MANAGER and not member:
            return violation(MANAGER_NOT_MEMBER, "{node} is a manager but is not a member of the Raft group")
        return None


def _said(role: NodeRole) -> str:
    return role.name.lower()
