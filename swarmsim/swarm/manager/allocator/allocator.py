"""The allocator's state machine: assigns addresses and ports, and moves tasks from NEW to PENDING.

Follows SwarmKit's manager/allocator/{allocator,network}.go. For each commit, changed networks, services and nodes are
allocated and written one at a time, using the latest object in the store. Tasks are written in one batch at the end.
Objects that cannot be allocated are retried after something is freed, or at the first commit that comes more than five
minutes after the last try. A `cause` is the number of the trace event that led to a change. During a retry, `trigger`
is the event that freed a resource, and the later of the two events counts as the cause.
"""

from collections.abc import Callable, Generator, Mapping
from typing import Any, NamedTuple

from swarmsim.api.ids import by_id
from swarmsim.api.messages import Committed
from swarmsim.api.objects import Endpoint, Network, NetworkAttachment, Node, Service, Task
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from swarmsim.swarm.store.actions import REMOVE, Change
from swarmsim.swarm.store.transaction import NotExistError
from swarmsim.trace.events import NodeNotAllocated, TaskNotAllocated
from .explanation import explain, explain_full
from .network import NetworkAllocator
from .ports import (
    AllocationError,
    host_publish_ports_need_update,
    is_ingress_needed,
    update_ports_in_host_publish_mode,
    without_clashing_ports,
)

RETRY_INTERVAL: Micros = 300_000_000  # network.go `retryInterval`
ALLOCATED_MESSAGE = "pending task scheduling"  # allocator.go `allocatedStatusMessage`

Work = Generator[Any, Any]
#: A part of a commit's handling that may write: (method, the object or node ID to pass to it, cause).
Step = tuple[Callable[[Any, int, Outbox], Work], Any, int]


class TaskAllocation(NamedTuple):
    """A task with the addresses that were reserved for it, before they are committed."""

    task: Task
    networks: tuple[NetworkAttachment, ...]
    endpoint: Endpoint | None
    cause: int


class Allocator(Machine):
    """A leader-only machine, which rebuilds its state from the store at startup."""

    def __init__(self, node: str, store: MemoryStore) -> None:
        self.node = node
        self.store = store
        self.networks = NetworkAllocator(store)
        self.unallocated_networks: dict[str, int] = {}  # ID -> causing event
        self.unallocated_services: dict[str, int] = {}
        self.unallocated_tasks: dict[str, int] = {}
        self.reasons: dict[str, str] = {}  # ID of an unallocated object -> SwarmKit's error message
        self._reported_missing: set[tuple[str, str]] = set()  # the (node, network) pairs reported to have no address
        self._explained: dict[str, str] = {}  # ID of a waiting task -> the last reason in the trace
        self._pending_tasks: dict[str, int] = {}  # ID -> causing event, for the tasks to allocate after this commit
        self._on_node: dict[str, tuple[str, tuple[str, ...]]] = {}  # live task ID -> (node, its networks)
        self._node_networks: dict[str, dict[str, int]] = {}  # node -> network -> number of live tasks
        self._freed_by: int | None = None  # the cause of the latest deallocation since the last retry
        self._last_retry: Micros = 0

    # -- incoming events --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        self.networks.rng = out.rng
        return self._init(out)

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert isinstance(message, Committed), f"the allocator got {message!r}"
        todo: list[Step] = []
        for change in message.changes:
            self._note_change(change, todo)
        if todo or self._pending_tasks or self._retry_is_due(out.now):
            return self._process_commit(todo, out)
        return None

    def _process_commit(self, todo: list[Step], out: Outbox) -> Work:
        for method, subject, cause in todo:
            out.cause = cause
            yield from method(subject, cause, out)
        yield from self._finish_commit(out)

    def _note_change(self, change: Change, todo: list[Step]) -> None:
        """Handle the parts of a change that need no write, and add the rest to `todo`."""
        kind, removed = type(change.new), change.kind is REMOVE
        if kind is Task:
            self._note_task(change.new, removed, change.cause, todo)
        elif kind is Service:
            todo.append((self._service_removed if removed else self._service_changed, change.new, change.cause))
        elif kind is Node:
            todo.append((self._node_removed if removed else self._node_changed, change.new.id, change.cause))
        elif kind is Network and removed:
            todo.append((self._network_removed, change.new, change.cause))
        elif kind is Network and change.old is None:
            todo.append((self._network_created, change.new, change.cause))

    # -- starting --
    def _init(self, out: Outbox) -> Work:
        """Allocate ingress, restore the existing allocations, then allocate everything else (`doNetworkInit`).

        Objects are processed in the order of their random IDs, which decides which one gets the last address or port.
        """
        self._last_retry = out.now
        ingress = next((n for n in self.store.networks.values() if n.spec.ingress), None)
        if ingress is not None:
            self.networks.ingress = ingress.id
            yield from self._network_created(ingress, out.cause, out)
        self._restore()
        yield from self._allocate_networks(dict.fromkeys(sorted(self.store.networks), out.cause), out)
        yield from self._allocate_nodes(sorted(self.store.nodes), out.cause, out)
        yield from self._allocate_services(dict.fromkeys(sorted(self.store.services), out.cause), out)
        for task in by_id(task for task in self.store.tasks.values() if task.status.state < TaskState.PENDING):
            self._pending_tasks[task.id] = out.cause
        yield from self._finish_commit(out)

    def _restore(self) -> None:
        """Reserve the resources that the store records for networks, nodes, services and live tasks."""
        for network in self.store.networks.values():
            if network.subnet and not self.networks.is_allocated(network.id):
                self._try_network(network)
        for node in self.store.nodes.values():
            self._restore_attachments(("node", node.id), node.attachments)
        for service in self.store.services.values():
            self.networks.restore_service(service)
        for task in self.store.tasks.values():
            if task.status.state <= TaskState.RUNNING:
                self._restore_attachments(("task", task.id), task.networks)
                self._add_to_node(task)

    def _restore_attachments(self, owner: tuple[str, str], attachments: tuple[NetworkAttachment, ...]) -> None:
        for attachment in attachments:
            for address in attachment.addresses[:1]:
                self.networks.restore_address(owner, attachment.network_id, address)

    # -- networks --
    def _network_created(self, network: Network, cause: int, out: Outbox) -> Work:
        yield from self._allocate_networks({network.id: cause}, out)

    def _allocate_networks(self, causes: Mapping[str, int], out: Outbox, trigger: int = 0) -> Work:
        """Allocate networks, and write them in one batch (`allocateNetworks`, `procUnallocatedNetworks`)."""
        to_write = []
        for id, cause in list(causes.items()):
            allocated = self._allocate_network(id, max(cause, trigger))
            if allocated is not None:
                to_write.append((allocated, max(cause, trigger)))
        if not to_write:
            return
        results = yield out.batch([_set_fields(Network, n.id, cause, **_allocated_fields(n)) for n, cause in to_write])
        for (allocated, _), error in zip(to_write, results, strict=True):
            if isinstance(error, NotExistError):
                self.networks.deallocate(allocated.id)

    def _allocate_network(self, id: str, cause: int) -> Network | None:
        """Try to allocate a network. Return the updated network, or None if there is nothing to write."""
        current: Network | None = self.store.networks.get(id)
        if current is None or self.networks.is_allocated(id):
            return None
        if current.spec.ingress and self.networks.ingress not in ("", id):
            self.reasons[id] = "another ingress network is already present"
            return None
        allocated = self._try_network(current)
        if allocated is None:
            self.unallocated_networks[id] = cause
            return None
        if current.spec.ingress:
            self.networks.ingress = id
        self.unallocated_networks.pop(id, None)
        return None if allocated is current else allocated

    def _try_network(self, network: Network) -> Network | None:
        try:
            allocated = self.networks.allocate(network)
        except AllocationError as error:
            self.reasons[network.id] = str(error)
            return None
        self.reasons.pop(network.id, None)
        return network if _allocated_fields(allocated) == _allocated_fields(network) else allocated

    def _network_removed(self, network: Network, cause: int, out: Outbox) -> Work:
        """Detach a deleted network from the nodes that have an address on it, then free its subnet."""
        if self.networks.ingress == network.id:
            self.networks.ingress = ""
        self.unallocated_networks.pop(network.id, None)
        for node in list(self.store.nodes.values()):
            if any(a.network_id == network.id for a in node.attachments):
                self._node_networks.get(node.id, {}).pop(network.id, None)
                yield from self._node_changed(node.id, cause, out)
        if self.networks.is_allocated(network.id):
            self.networks.deallocate(network.id)
            self._freed_by = cause

    # -- services --
    def _service_changed(self, service: Service, cause: int, out: Outbox) -> Work:
        yield from self._allocate_services({service.id: cause}, out)

    def _allocate_services(self, causes: Mapping[str, int], out: Outbox, trigger: int = 0) -> Work:
        """Allocate services, and write them in one batch (`allocateServices`, `procUnallocatedServices`)."""
        to_write = []
        for id, cause in list(causes.items()):
            endpoint = self._allocate_service(id, max(cause, trigger), is_retry=causes is self.unallocated_services)
            if endpoint is not None:
                to_write.append((id, endpoint, max(cause, trigger)))
        if not to_write:
            return
        results = yield out.batch([_set_fields(Service, id, cause, endpoint=new) for id, new, cause in to_write])
        for (id, _, _), error in zip(to_write, results, strict=True):
            if isinstance(error, NotExistError):
                self.networks.free_service(id)
            self._clear_service_error(id)

    def _allocate_service(self, id: str, cause: int, is_retry: bool) -> Endpoint | None:
        """Try to allocate a service. Return its new endpoint, or None if there is nothing to write.

        Follows SwarmKit's handling of `EventCreateService` and `EventUpdateService`.
        """
        current: Service | None = self.store.services.get(id)
        if current is None:
            return None
        if self.networks.is_service_allocated(current):
            if host_publish_ports_need_update(current):
                return update_ports_in_host_publish_mode(current)
            self._clear_service_error(id)
            return None
        endpoint = self._try_service(without_clashing_ports(current) if is_retry else current, cause)
        if endpoint is None:
            self.unallocated_services[id] = cause
        return endpoint

    def _try_service(self, service: Service, cause: int) -> Endpoint | None:
        frees_endpoint = service.spec.endpoint is None and service.endpoint is not None
        try:
            endpoint = self.networks.allocate_service(service)
        except AllocationError as error:
            self.reasons[service.id] = str(error)
            return None
        if frees_endpoint:
            self._freed_by = cause
        return endpoint

    def _clear_service_error(self, service_id: str) -> None:
        self.unallocated_services.pop(service_id, None)
        self.reasons.pop(service_id, None)

    def _service_removed(self, service: Service, cause: int, out: Outbox) -> Work:
        """Free a deleted service's resources. Like `_node_removed`, trigger a retry even if nothing was freed."""
        self.networks.free_service(service.id)
        self._freed_by = cause
        self._clear_service_error(service.id)
        # A `Step` must be a generator.
        yield from ()

    # -- nodes --
    def _node_changed(self, node_id: str, cause: int, out: Outbox) -> Work:
        yield from self._allocate_nodes([node_id], cause, out)

    def _allocate_nodes(self, node_ids: list[str], cause: int, out: Outbox) -> Work:
        """Allocate the nodes' addresses, and write them in one batch (`allocateNodes`)."""
        to_write = []
        for id in node_ids:
            attachments = self._allocate_node(id, cause)
            if id in self.reasons:
                self._explain_node(id, cause, out)
            if attachments is not None:
                to_write.append((id, attachments))
        if not to_write:
            return
        results = yield out.batch([_set_fields(Node, id, cause, attachments=new) for id, new in to_write])
        for (id, _), error in zip(to_write, results, strict=True):
            if isinstance(error, NotExistError):
                self.networks.release(("node", id))

    def _explain_node(self, node_id: str, cause: int, out: Outbox) -> None:
        """Report each network on which the node lacks an address, once."""
        node: Node | None = self.store.nodes.get(node_id)
        if node is None:
            return
        held = self.networks.held(("node", node_id))
        for network in self._networks_needed_by(node_id):
            if network in held or (node_id, network) in self._reported_missing:
                continue
            if problem := explain_full(network, self.networks):
                self._reported_missing.add((node_id, network))
                out.cause = cause
                text = f"{problem}, so none is left for the node's load balancer; give the network a larger subnet"
                out.emit(NodeNotAllocated(node.hostname, network, f"{text}, such as a /22 or a /16"))

    def _allocate_node(self, node_id: str, cause: int) -> tuple[NetworkAttachment, ...] | None:
        """Give the node's load balancer an address on ingress and on each network of the node's live tasks.

        Return the new attachments, or None if they are unchanged.
        """
        node: Node | None = self.store.nodes.get(node_id)
        if node is None:
            return None
        needed = self._networks_needed_by(node_id)
        owner = ("node", node_id)
        existing = [a for a in node.attachments if a.network_id in needed]
        attached = {a.network_id for a in existing}
        missing = [NetworkAttachment(network) for network in needed if network not in attached]
        results = [self._attach_node(node_id, attachment) for attachment in existing + missing]
        attachments = tuple(attachment for attachment in results if attachment is not None)
        freed = self.networks.release(owner, [n for n in self.networks.held(owner) if n not in needed])
        if freed:
            self._freed_by = cause
        return attachments if attachments != node.attachments else None

    def _networks_needed_by(self, node_id: str) -> list[str]:
        ingress = self.networks.ingress
        needed = [ingress] if ingress else []
        needed += [n for n in self._node_networks.get(node_id, ()) if n != ingress]
        return [n for n in needed if self.networks.is_global(n)]

    def _node_lacks_address(self, node_id: str) -> bool:
        """Return whether the node is missing an address. If so, each change to its tasks retries (`reallocateNode`)."""
        held = self.networks.held(("node", node_id))
        for network in (self.networks.ingress, *self._node_networks.get(node_id, ())):
            if network not in held and self.networks.is_global(network):
                return True
        return False

    def _attach_node(self, node_id: str, attachment: NetworkAttachment) -> NetworkAttachment | None:
        try:
            return self.networks.attach(("node", node_id), (attachment,))[0]
        except AllocationError as error:
            self.reasons[node_id] = str(error)
            return None

    def _node_removed(self, node_id: str, cause: int, out: Outbox) -> Work:
        self.networks.release(("node", node_id))
        self._freed_by = cause
        # A `Step` must be a generator.
        yield from ()

    # -- tasks --
    def _note_task(self, task: Task, removed: bool, cause: int, todo: list[Step]) -> None:
        """Track a change to a task, using the task's latest version (network.go `doTaskAlloc`)."""
        if not removed:
            latest = self.store.tasks.get(task.id)
            if latest is None:
                return
            task = latest
        if removed or task.status.state > TaskState.RUNNING:
            self._forget_task(task, cause)
            placement = self._on_node.pop(task.id, None)
            loses_network = placement is not None and self._remove_from_node(*placement)
            if loses_network or (task.node_id and self._node_lacks_address(task.node_id)):
                todo.append((self._node_changed, task.node_id, cause))
            return
        if task.node_id:
            gains_network = self._add_to_node(task)
            if gains_network or self._node_lacks_address(task.node_id):
                todo.append((self._node_changed, task.node_id, cause))
        if task.status.state >= TaskState.PENDING:
            self._pending_tasks.pop(task.id, None)
            self.unallocated_tasks.pop(task.id, None)
        else:
            self._pending_tasks[task.id] = cause

    def _forget_task(self, task: Task, cause: int) -> None:
        if self.networks.release(("task", task.id)):
            self._freed_by = cause
        self._pending_tasks.pop(task.id, None)
        self.unallocated_tasks.pop(task.id, None)
        self.reasons.pop(task.id, None)
        self._explained.pop(task.id, None)

    def _add_to_node(self, task: Task) -> bool:
        """Count a live task's networks on its node, and return whether the node needs a new network."""
        if not task.node_id or not task.networks or task.id in self._on_node:
            return False
        networks = tuple(a.network_id for a in task.networks)
        self._on_node[task.id] = (task.node_id, networks)
        counts = self._node_networks.setdefault(task.node_id, {})
        any_new = False
        for network in networks:
            any_new = any_new or network not in counts
            counts[network] = counts.get(network, 0) + 1
        return any_new

    def _remove_from_node(self, node_id: str, networks: tuple[str, ...]) -> bool:
        """Undo `_add_to_node`, and return whether the node no longer needs one of the networks."""
        counts = self._node_networks.get(node_id, {})
        any_unused = False
        for network in networks:
            remaining = counts.pop(network, 1) - 1
            if remaining:
                counts[network] = remaining
            else:
                any_unused = True
        return any_unused

    def _attachments(self, task: Task, service: Service | None) -> tuple[NetworkAttachment, ...]:
        """Return the task's networks: ingress if needed, then those in its spec (`taskCreateNetworkAttachments`)."""
        if task.networks:
            return task.networks
        attachments = []
        if self.networks.ingress and is_ingress_needed(service):
            attachments.append(NetworkAttachment(self.networks.ingress))
        for config in task.spec.networks:
            network = self.networks.find(config.target)
            if network is not None:
                attachments.append(NetworkAttachment(network.id, aliases=config.aliases))
        return tuple(attachments)

    def _try_task(self, task: Task, cause: int) -> TaskAllocation | None:
        """Reserve an address on each network, if the service and networks are allocated (network.go `allocateTask`)."""
        service: Service | None = self.store.services.get(task.service_id)
        try:
            attachments = self._attachments(task, service)
            self._check_task(task, service, attachments)
            networks = self.networks.attach(("task", task.id), attachments) if attachments else ()
        except AllocationError as error:
            self.reasons[task.id] = str(error)
            return None
        endpoint = service.endpoint if service is not None else None
        return TaskAllocation(task, networks, endpoint or task.endpoint, cause)

    def _check_task(self, task: Task, service: Service | None, attachments: tuple[NetworkAttachment, ...]) -> None:
        if task.service_id and service is None:
            raise AllocationError(f"could not find service {task.service_id}")
        if service is not None and not self.networks.is_service_allocated(service):
            raise AllocationError(f"service {service.id} to which task {task.id} belongs has pending allocations")
        for attachment in attachments:
            if not self.networks.is_allocated(attachment.network_id):
                raise AllocationError(f"network {attachment.network_id} attached to task {task.id} not allocated yet")

    # -- at the end of a commit --
    def _finish_commit(self, out: Outbox) -> Work:
        """Allocate the pending tasks, and retry the unallocated objects if a retry is due (`EventCommit`)."""
        yield from self._allocate_tasks(self._pending_tasks, out)
        if self._retry_is_due(out.now):
            trigger = self._freed_by or 0
            self._freed_by = None
            self._last_retry = out.now
            yield from self._allocate_networks(self.unallocated_networks, out, trigger)
            yield from self._allocate_services(self.unallocated_services, out, trigger)
            yield from self._allocate_tasks(self.unallocated_tasks, out, trigger)
        self.unallocated_tasks.update(self._pending_tasks)
        self._pending_tasks.clear()

    def _retry_is_due(self, now: Micros) -> bool:
        """Return whether anything was freed since the last retry, or `RETRY_INTERVAL` has passed."""
        return self._freed_by is not None or now - self._last_retry > RETRY_INTERVAL

    def _allocate_tasks(self, waiting: dict[str, int], out: Outbox, trigger: int = 0) -> Work:
        """Reserve addresses for the waiting tasks, and write them in one batch (`procTasksNetwork`)."""
        allocations = []
        for task_id, cause in list(waiting.items()):
            task = self.store.tasks.get(task_id)
            if task is None:
                del waiting[task_id]
                continue
            allocation = self._try_task(task, max(cause, trigger))
            if allocation is not None:
                allocations.append(allocation)
            elif self._explained.get(task_id) != self.reasons[task_id]:
                self._explain(task, max(cause, trigger), out)
        if not allocations:
            return
        results = yield out.batch([self._write_task(allocation, out) for allocation in allocations])
        for allocation, error in zip(allocations, results, strict=True):
            if error is None:
                waiting.pop(allocation.task.id, None)
                self.reasons.pop(allocation.task.id, None)
                self._explained.pop(allocation.task.id, None)
            elif isinstance(error, NotExistError):
                self._forget_task(allocation.task, allocation.cause)

    def _explain(self, task: Task, cause: int, out: Outbox) -> None:
        """Record in the trace why a task is waiting, and remember the reason so that it is not repeated."""
        self._explained[task.id] = self.reasons[task.id]
        attachments = self._attachments(task, self.store.services.get(task.service_id))
        out.cause = cause
        out.emit(TaskNotAllocated(task.id, task.name, explain(task, attachments, self.networks, self.reasons)))

    def _write_task(self, allocation: TaskAllocation, out: Outbox) -> Callable[[Transaction], None]:
        """Return a change that sets the allocator's fields on the task's latest version (`commitAllocatedTask`)."""

        def change(tx: Transaction) -> None:
            current: Task = _existing(tx, Task, allocation.task.id)
            status = current.status
            if status.state < TaskState.PENDING:
                status = status.evolve(state=TaskState.PENDING, message=ALLOCATED_MESSAGE, timestamp=out.now)
            new = current.evolve(networks=allocation.networks, endpoint=allocation.endpoint, status=status)
            tx.update(new, allocation.cause)

        return change


def _allocated_fields(network: Network) -> dict[str, Any]:
    return {name: getattr(network, name) for name in ("subnet", "gateway", "vni", "more_subnets")}


def _set_fields(kind: type, id: str, cause: int, **fields: Any) -> Callable[[Transaction], None]:
    """Return a change that sets the fields on the object's latest version, or raises `NotExistError`."""

    def change(tx: Transaction) -> None:
        tx.update(_existing(tx, kind, id).evolve(**fields), cause)

    return change


def _existing(tx: Transaction, kind: type, id: str) -> Any:
    obj = tx.get(kind, id)
    if obj is None:
        raise NotExistError
    return obj
