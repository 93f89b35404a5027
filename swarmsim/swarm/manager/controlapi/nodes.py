"""Serves the control API's requests to update and remove nodes. Follows SwarmKit's manager/controlapi/node.go."""

from collections.abc import Callable
from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.objects import Cluster, Node, TaskStatus
from swarmsim.api.states import NodeRole, NodeState, TaskState
from swarmsim.errors import ApiError
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from .clusters import without_expired
from .lookup import PendingResponse, RequestHandlers, find, invalid_argument, refetch

REMOVED_NODE = "Task belonged to a node that has been deleted"

Reachability = tuple[tuple[str, bool], ...]


class NodesApi:
    """The handlers for node requests.

    `members()` returns the node IDs of the Raft members. `can_remove(id)` returns whether a quorum would remain without
    that node. `reachable()` returns each member's node ID and whether this manager, the leader, can reach it.
    """

    def __init__(
        self,
        store: MemoryStore,
        members: Callable[[], tuple[str, ...]],
        can_remove: Callable[[str], bool],
        reachable: Callable[[], Reachability] = tuple,
    ) -> None:
        self.store = store
        self.members = members
        self.can_remove = can_remove
        self.serve: RequestHandlers = {
            m.UpdateNode: self.update,
            m.RemoveNode: self.remove,
            m.GetNode: self.get,
            m.ListManagers: lambda request, out: reachable(),
        }

    def get(self, request: m.GetNode, out: Outbox) -> Node:
        return find(self.store, Node, request.node)

    def update(self, request: m.UpdateNode, out: Outbox) -> PendingResponse:
        spec, version = request.spec, request.version
        if not request.node_id or version is None or spec is None:
            raise invalid_argument()
        existing = find(self.store, Node, request.node_id)

        def change(tx: Any) -> Any:
            node = refetch(tx, Node, existing.id, request.node_id)
            if node.spec.desired_role is NodeRole.MANAGER and spec.desired_role is NodeRole.WORKER:
                self._check_demotion(node, tx)
            return tx.update(node.evolve(spec=spec, version=version))

        return (yield out.update(change))

    def _check_demotion(self, node: Node, tx: Any) -> None:
        managers = [n for n in tx.all(Node) if n.role is NodeRole.MANAGER]
        if len(managers) == 1 and managers[0].id == node.id:
            raise ApiError("FailedPrecondition", "attempting to demote the last manager of the swarm")
        if node.id not in self.members():
            raise ApiError("NotFound", "can't find manager in raft memberlist")
        if not self.can_remove(node.id):
            text = "can't remove member from the raft: this would result in a loss of quorum"
            raise ApiError("FailedPrecondition", text)

    def remove(self, request: m.RemoveNode, out: Outbox) -> PendingResponse:
        """Blacklist the node's certificate, orphan its tasks and delete the node, all in one transaction."""
        existing = find(self.store, Node, request.node_id)

        def change(tx: Any) -> None:
            node = refetch(tx, Node, existing.id, request.node_id)
            self._check_removal(node, request.force)
            _blacklist(node, tx)
            _orphan_tasks(node, tx)
            tx.delete(Node, node.id)

        return (yield out.update(change))

    def _check_removal(self, node: Node, force: bool) -> None:
        if node.spec.desired_role is NodeRole.MANAGER and node.id in self.members():
            text = (
                f"node {node.id} is a cluster manager and is a member of the raft cluster. "
                "It must be demoted to worker before removal"
            )
            raise ApiError("FailedPrecondition", text)
        if not force and node.status.state is NodeState.READY:
            raise ApiError("FailedPrecondition", f"node {node.id} is not down and can't be removed")


def _blacklist(node: Node, tx: Any) -> None:
    for cluster in tx.all(Cluster):
        entry = (node.id, node.certificate.not_after)
        tx.update(without_expired(cluster.evolve(blacklisted=(*cluster.blacklisted, entry)), tx.now))


def _orphan_tasks(node: Node, tx: Any) -> None:
    for task in tx.tasks_on_node(node.id):
        if task.status.state < TaskState.COMPLETE:
            tx.update(task.evolve(status=TaskStatus(TaskState.ORPHANED, REMOVED_NODE, timestamp=tx.now)))
