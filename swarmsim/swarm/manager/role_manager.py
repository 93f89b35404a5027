"""The role manager: promotes and demotes nodes until their roles and the Raft group match the desired roles.

Follows SwarmKit's manager/role_manager.go. To promote a node, it writes the role, and the node then joins the Raft
group on its own. To demote a node, it first removes the node from the group, provided that a quorum remains. It writes
the role at a later event or retry. A demoted leader transfers leadership, and the next leader removes it.
"""

from collections.abc import Callable, Generator, Iterable, Mapping
from typing import Any

from swarmsim.api.messages import Committed, LeaveRequest, TransferLeadership
from swarmsim.api.objects import Node
from swarmsim.api.states import NodeRole
from swarmsim.errors import ApiError, LeadershipLost
from swarmsim.machine import SECOND, Address, Handler, Machine, Micros, Outbox
from ..store.actions import REMOVE
from ..store.memory_store import MemoryStore
from .membership import Member

RETRY_INTERVAL: Micros = 5 * SECOND
REMOVAL_TIMEOUT: Micros = 5 * SECOND


class RoleManager(Machine):
    """A leader-only machine that reconciles each node when it changes, and retries unfinished work every 5 s.

    `members()` returns the current Raft members. `can_remove(node_id)` returns whether a quorum would remain.
    """

    def __init__(
        self, node: str, store: MemoryStore, members: Callable[[], Iterable[Member]], can_remove: Callable[[str], bool]
    ) -> None:
        self.node = node
        self.store = store
        self.members = members
        self.can_remove = can_remove
        self._pending: dict[str, int] = {}  # node ID -> causing event, for nodes that lack their desired role
        self._removing: dict[str, int] = {}  # node ID -> causing event, for members whose node was deleted
        self._queue: list[tuple[str, int]] = []  # (node ID, causing event), for the nodes to reconcile next
        self._retry_scheduled = False

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        for member in self.members():
            if self.store.get(Node, member.node_id) is None:
                self._removing[member.node_id] = out.cause
        self._queue = [(node.id, out.cause) for node in self.store.nodes.values()]
        return self._process(list(self._removing), out)

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert type(message) is Committed, f"a role manager got {message!r}"
        deleted = []
        for change in message.changes:
            if type(change.new) is not Node:
                continue
            cause = change.cause or out.cause
            if change.kind is REMOVE:
                self._pending.pop(change.new.id, None)
                self._removing[change.new.id] = cause
                deleted.append(change.new.id)
            else:
                self._queue.append((change.new.id, cause))
        return self._process(deleted, out) if self._queue or deleted else None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        self._retry_scheduled = False
        self._queue += self._pending.items()
        return self._process(list(self._removing), out)

    def _process(self, deleted: list[str], out: Outbox) -> Generator[Any, Any]:
        """Remove the deleted nodes from the Raft group, then reconcile the roles of the queued nodes."""
        for id in deleted:
            out.cause = self._removing[id]
            is_removed = yield from self._remove_member(id, out)
            if is_removed:
                del self._removing[id]
        queue, self._queue = self._queue, []
        for id, cause in queue:
            out.cause = cause
            yield from self._reconcile(id, cause, out)
        if (self._pending or self._removing) and not self._retry_scheduled:
            self._retry_scheduled = True  # like a Go ticker, the timer is not postponed by later events
            out.set_timer("retry", RETRY_INTERVAL)

    def _reconcile(self, id: str, cause: int, out: Outbox) -> Generator[Any, Any]:
        node: Node | None = self.store.get(Node, id)
        if node is None or node.role is node.spec.desired_role:
            self._pending.pop(id, None)
            return
        self._pending.setdefault(id, cause)
        if node.spec.desired_role is NodeRole.WORKER and any(m.node_id == id for m in self.members()):
            # The role is written at a later event or retry, once the node has left the group.
            yield from self._remove_member(id, out)
            return
        try:
            yield out.update(lambda tx: _set_role(tx, id))
        except LeadershipLost:
            raise
        except ApiError:
            return  # the timer retries it
        self._pending.pop(id, None)

    def _remove_member(self, id: str, out: Outbox) -> Generator[Any, Any, bool]:
        """Try to remove a node from the Raft group, and return whether it is now outside the group.

        The leadership transfer and the removal share one timeout.
        """
        member = next((m for m in self.members() if m.node_id == id), None)
        if member is None:
            return True
        if not self.can_remove(id):
            return False
        deadline = out.now + REMOVAL_TIMEOUT
        raft = Address(self.node, "raft")
        if member.host == self.node:
            try:
                yield out.call(raft, TransferLeadership(), REMOVAL_TIMEOUT)
                return False  # the next leader's role manager removes this node
            except ApiError:
                if out.now >= deadline:
                    return False
        try:
            yield out.call(raft, LeaveRequest(id), deadline - out.now)
        except ApiError:
            return False
        return True


def _set_role(tx: Any, id: str) -> None:
    node: Node | None = tx.get(Node, id)
    if node is not None:
        tx.update(node.evolve(role=node.spec.desired_role))
