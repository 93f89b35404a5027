"""Explains why the allocator leaves a task in the state NEW, so that a user can fix it. SwarmKit only logs this."""

from collections.abc import Mapping, Sequence

from swarmsim.api.objects import NetworkAttachment, Service, Task
from swarmsim.swarm.store import MemoryStore
from .network import OWNER_KINDS, AddressPool, NetworkAllocator, Owner

#: Up to this many users of a network are listed by name, for each kind of user.
MAX_NAMED_USERS = 4


def explain(
    task: Task, attachments: Sequence[NetworkAttachment], allocator: NetworkAllocator, reasons: Mapping[str, str]
) -> str:
    """Return why a task is unallocated. `reasons` maps the IDs of unallocated objects to SwarmKit's errors."""
    for attachment in attachments:
        network = allocator.store.networks.get(attachment.network_id)
        name = network.spec.name if network is not None else attachment.network_id
        if not allocator.is_allocated(attachment.network_id):
            return f"network {name} is not set up: {reasons.get(attachment.network_id, 'it waits for its turn')}"
        if message := explain_full(attachment.network_id, allocator):
            return message
    return reasons.get(task.service_id) or reasons[task.id]


def explain_full(network_id: str, allocator: NetworkAllocator) -> str:
    """Return a message that lists the users of a full network, or "" if the network has a free address."""
    pools = allocator.networks.get(network_id)
    if pools is None or any(pool.has_room() for pool in pools.pools):
        return ""
    subnets = ", ".join(str(pool.subnet) for pool in pools.pools)
    users = _format_users(allocator.store, pools.pools)
    network = allocator.store.networks.get(network_id)
    name = network.spec.name if network is not None else network_id
    return f"network {name} ({subnets}) has no address left: its gateway{users}"


def _format_users(store: MemoryStore, pools: Sequence[AddressPool]) -> str:
    """Return the end of a sentence that lists the owners of addresses, such as ` and service echo use them`."""
    parts = []
    for kind in OWNER_KINDS:
        count = sum(len(pool.owners_of(kind)) for pool in pools)
        if count > MAX_NAMED_USERS:
            parts.append(f"{count} {kind}s")
        elif count:
            names = ", ".join(_owner_name(store, owner) for pool in pools for owner in pool.owners_of(kind))
            parts.append(f"{kind if count == 1 else kind + 's'} {names}")
    if not parts:
        return " uses it"
    return "".join(f", {part}" for part in parts[:-1]) + f" and {parts[-1]} use them"


def _owner_name(store: MemoryStore, owner: Owner) -> str:
    kind, id = owner
    if kind == "service":
        service: Service | None = store.services.get(id)
        return id if service is None else service.spec.name
    if kind == "task":
        task: Task | None = store.tasks.get(id)
        return id if task is None else task.name
    node = store.nodes.get(id)
    return id if node is None else node.hostname
