"""The store changes that the dispatcher commits in batches (SwarmKit manager/dispatcher/dispatcher.go).

Each function returns a callback that makes the change in a transaction.
"""

from collections.abc import Callable
from typing import Any

from swarmsim.api.objects import Node, NodeDescription, NodeStatus, Task, TaskStatus, Volume
from swarmsim.api.records import dataclass
from swarmsim.api.states import NodeState, PublishState, TaskState

BatchCallback = Callable[[Any], None]

MOVED_TO_UNKNOWN = 'Node moved to "unknown" state due to leadership change in cluster'


@dataclass(slots=True)
class NodeUpdate:
    """A node's new state, and optionally its description and address, to be written with the next batch."""

    state: NodeState
    message: str
    cause: int
    description: NodeDescription | None = None
    addr: str = ""


def node_change(id: str, update: NodeUpdate) -> BatchCallback:
    def change(tx: Any) -> None:
        node: Node | None = tx.get(Node, id)
        if node is None:
            return
        status = NodeStatus(update.state, update.message, update.addr or node.status.addr)
        tx.update(node.evolve(status=status, description=update.description or node.description), cause=update.cause)

    return change


def unknown_change(node_id: str) -> BatchCallback:
    """Mark a node UNKNOWN after a change of leader, unless it is DOWN (`markNodesUnknown`)."""

    def change(tx: Any) -> None:
        node: Node | None = tx.get(Node, node_id)
        if node is not None and node.status.state != NodeState.DOWN:
            status = NodeStatus(NodeState.UNKNOWN, MOVED_TO_UNKNOWN, node.status.addr)
            tx.update(node.evolve(status=status))

    return change


def status_change(task_id: str, status: TaskStatus, cause: int, leader: str) -> BatchCallback:
    """Store a task's reported status, unless it is unchanged or has an earlier state than the stored one."""

    def change(tx: Any) -> None:
        task: Task | None = tx.get(Task, task_id)
        if task is None or status.state < task.status.state:
            return
        stored = task.status
        repeated = status.state == stored.state
        if repeated and status.evolve(applied_at=stored.applied_at, applied_by=stored.applied_by) == stored:
            return
        applied = status.evolve(applied_by=leader, applied_at=tx.now)
        tx.update(task.evolve(status=applied), cause=cause)

    return change


def unpublished_change(volume_id: str, nodes: tuple[str, ...]) -> BatchCallback:
    """Record that nodes have released a volume, so that the CSI manager can unpublish it (`processUpdates`)."""

    def change(tx: Any) -> None:
        volume: Volume | None = tx.get(Volume, volume_id)
        if volume is not None:
            released = PublishState.PENDING_UNPUBLISH
            statuses = [s.evolve(state=released) if s.node_id in nodes else s for s in volume.publish_status]
            tx.update(volume.evolve(publish_status=tuple(statuses)))

    return change


def orphaned_change(task_id: str) -> BatchCallback:
    """Set an active task's state to ORPHANED. Any other task is rewritten unchanged (`moveTasksToOrphaned`)."""

    def change(tx: Any) -> None:
        task: Task | None = tx.get(Task, task_id)
        if task is None:
            return
        if TaskState.ASSIGNED <= task.status.state <= TaskState.RUNNING:
            task = task.evolve(status=task.status.evolve(state=TaskState.ORPHANED))
        tx.update(task)

    return change
