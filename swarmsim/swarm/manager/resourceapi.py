"""The resource API, which attaches a standalone container (one that is not a task) to an attachable network.

Follows SwarmKit's manager/resourceapi/allocator.go. The attachment is stored as a task that is bound to the caller's
node from the start. Like any task, it is then allocated, confirmed by the scheduler, and sent to the node. SwarmKit has
a separate gRPC service for this, but here the control API's machine serves it. Unlike the control API, it accepts calls
from workers.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import Any

from swarmsim.api.ids import new_id
from swarmsim.api.messages import AttachNetwork, DetachNetwork
from swarmsim.api.objects import Network, Task, TaskStatus
from swarmsim.api.specs import NO_CONTAINER, NetworkAttachmentConfig, NetworkAttachmentSpec, TaskSpec
from swarmsim.api.states import TaskState
from swarmsim.errors import ApiError
from swarmsim.machine import Outbox
from ..store.memory_store import MemoryStore

PendingResponse = Generator[Any, Any, Any]


class ResourceAllocator:
    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.serve: dict[type, Callable[..., Any]] = {AttachNetwork: self.attach, DetachNetwork: self.detach}

    def attach(self, request: AttachNetwork, out: Outbox) -> PendingResponse:
        """Create an attachment task and return its ID, which is also the attachment's ID."""
        reference = request.network
        network: Network | None = self.store.networks.get(reference) or self.store.by_name(Network, reference)
        if network is None:
            raise ApiError("NotFound", f"network {reference} not found")
        if not network.spec.attachable:
            raise ApiError("PermissionDenied", f"network {reference} not manually attachable")
        id = new_id(out.rng)

        def change(tx: Any) -> str:
            tx.create(_attachment(id, network.id, request, tx.now))
            return id

        return (yield out.update(change))

    def detach(self, request: DetachNetwork, out: Outbox) -> PendingResponse:
        id = request.attachment_id
        if not id:
            raise ApiError("InvalidArgument", "invalid argument")

        def change(tx: Any) -> None:
            task: Task | None = tx.get(Task, id)
            if task is None:
                raise ApiError("NotFound", f"attachment {id} not found")
            if task.node_id != request.node_id:
                raise ApiError("PermissionDenied", f"attachment {id} doesn't belong to this node")
            tx.delete(Task, id)

        return (yield out.update(change))


def _attachment(id: str, network_id: str, request: AttachNetwork, now: int) -> Task:
    runtime = NetworkAttachmentSpec(request.container_id)
    spec = TaskSpec(NO_CONTAINER, networks=(NetworkAttachmentConfig(network_id),), runtime=runtime)
    status = TaskStatus(TaskState.NEW, "created", timestamp=now)
    return Task(id, "", spec, status, TaskState.RUNNING, node_id=request.node_id)
