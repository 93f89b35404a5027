"""Checks that the store, the nodes' certificates and the Raft configuration agree on which nodes are managers.

This is part of the *convergence* check, and has two rules. First, every running node has a certificate for its desired
role. Second, the Raft members are exactly the managers: every member has a manager's node object, and every running
manager is a member. Neither holds while a node joins, is promoted or is demoted, so `bound` allows time for that.

A manager that is off, or has left by force, stays a member until it is demoted and removed. That is not a violation.
"""

from dataclasses import replace

from swarmsim.api.states import NodeRole
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers
from ..violation import Violation, violation

MANAGER, WORKER = NodeRole.MANAGER, NodeRole.WORKER

# Kinds of problem.
MEMBER_NOT_MANAGER = "member-not-manager"
WRONG_ROLE = "wrong-role"
MANAGER_NOT_MEMBER = "manager-not-member"


class RoleAgreement:
    """A listener that tracks nodes, certificates and Raft members. `problems()` returns their disagreements."""

    def __init__(self) -> None:
        self._nodes: dict[str, dict[str, events.NodeChanged]] = {}  # host -> its node objects, by id
        self._certificates: dict[str, tuple[str, NodeRole]] = {}  # host -> (its node id, its certificate's role)
        self._off: dict[str, None] = {}  # hosts on which no node runs
        self._members: frozenset[str] = frozenset()
        self._index = 0  # the log index of the latest membership change
        self._dirty: dict[str, Recorded] = {}  # hosts to re-evaluate, with the last event about each
        self._problems: dict[str, Violation] = {}
        self.handlers: Handlers = {
            events.SwarmReady: self._on_swarm_ready,
            events.NodeChanged: self._on_node_changed,
            events.RoleTaken: self._on_role_taken,
            events.MembershipChanged: self._on_membership_changed,
            events.HostCrashed: self._on_node_stopped,
            events.NodeLeft: self._on_node_stopped,
            events.NewClusterForced: self._on_new_cluster_forced,
            events.ManagerStopped: self._on_manager_stopped,
            events.HostStarted: self._on_node_started,
            events.NodeRegistered: self._on_node_started,
            events.RaftRestarted: self._on_node_started,
            events.DiskWiped: self._on_disk_wiped,
        }

    @property
    def may_have_changed(self) -> bool:
        return bool(self._dirty)

    @property
    def agreed(self) -> bool:
        self._evaluate_dirty()
        return not self._problems

    def problems(self) -> list[Violation]:
        self._evaluate_dirty()
        return [self._problems[host] for host in sorted(self._problems)]

    # -- event handlers --
    def _on_swarm_ready(self, recorded: Recorded) -> None:
        e: events.SwarmReady = recorded.event
        self._members = frozenset(e.managers)
        self._certificates = {name: (name, MANAGER) for name in e.managers}
        self._certificates |= {name: (name, WORKER) for name in e.workers}

    def _on_node_changed(self, recorded: Recorded) -> None:
        e: events.NodeChanged = recorded.event
        nodes = self._nodes.setdefault(e.node, {})
        previous = nodes.get(e.id)
        if e.action == "REMOVE":
            nodes.pop(e.id, None)
        else:
            nodes[e.id] = e
            if previous is not None and (previous.role, previous.desired_role) == (e.role, e.desired_role):
                return
        self._dirty[e.node] = recorded

    def _on_role_taken(self, recorded: Recorded) -> None:
        e: events.RoleTaken = recorded.event
        self._certificates[e.node] = (e.id, e.role)
        self._off.pop(e.node, None)
        self._dirty[e.node] = recorded

    def _on_membership_changed(self, recorded: Recorded) -> None:
        e: events.MembershipChanged = recorded.event
        if e.index <= self._index:
            return  # another member has already applied this change
        members = frozenset((*e.members, *e.outgoing))
        self._index = e.index
        self._dirty.update(dict.fromkeys(sorted(members ^ self._members), recorded))
        self._members = members

    def _on_new_cluster_forced(self, recorded: Recorded) -> None:
        """Reset to a single member. The new cluster's log may reuse earlier indexes."""
        self._dirty.update(dict.fromkeys((*sorted(self._members), recorded.event.node), recorded))
        self._members = frozenset((recorded.event.node,))
        self._index = 0

    def _on_node_stopped(self, recorded: Recorded) -> None:
        self._off[recorded.event.node] = None
        self._dirty[recorded.event.node] = recorded

    def _on_manager_stopped(self, recorded: Recorded) -> None:
        if recorded.event.with_node:
            self._on_node_stopped(recorded)

    def _on_node_started(self, recorded: Recorded) -> None:
        if recorded.event.node in self._off:
            del self._off[recorded.event.node]
            self._dirty[recorded.event.node] = recorded

    def _on_disk_wiped(self, recorded: Recorded) -> None:
        if "node" in recorded.event.machines:
            self._certificates.pop(recorded.event.node, None)
            self._dirty[recorded.event.node] = recorded

    # -- re-evaluating dirty hosts --
    def _evaluate_dirty(self) -> None:
        while self._dirty:
            host, recorded = self._dirty.popitem()
            problem = self._judge(host)
            if problem is not None:
                self._problems[host] = replace(problem, node=host, at=recorded.at, cause=recorded.seq)
            else:
                self._problems.pop(host, None)

    def _judge(self, host: str) -> Violation | None:
        nodes = self._nodes.get(host)
        if nodes is None:
            return None  # a Raft-only cluster has no node objects
        is_member = host in self._members
        if is_member and not any(node.role is MANAGER for node in nodes.values()):
            return violation(MEMBER_NOT_MANAGER, "{node} is a member of the Raft group but is not a manager")
        id, role = self._certificates.get(host, ("", WORKER))
        node = nodes.get(id)
        if node is None or host in self._off:
            return None
        if node.desired_role is not role:
            template = "{node} should be a {desired} but has a {role}'s certificate"
            facts = {"desired": node.desired_role.name.lower(), "role": role.name.lower()}
            return violation(WRONG_ROLE, template, variant=role.name, **facts)
        if role is MANAGER and not is_member:
            return violation(MANAGER_NOT_MEMBER, "{node} is a manager but is not a member of the Raft group")
        return None
