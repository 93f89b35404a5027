"""Checks that the in-memory state of an idle leader's scheduler and allocator matches the store.

An incorrect record only causes harm when a node or a subnet is nearly full, which most runs never reach.
"""

from collections import Counter
from collections.abc import Iterator

from swarmsim.api.specs import NO_RESOURCES, PublishMode
from swarmsim.api.states import TaskState
from swarmsim.swarm.manager.allocator.allocator import Allocator
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.scheduler.node_info import reservations
from swarmsim.swarm.store import MemoryStore
from ..checks.violation import Violation, violation
from .fit import host_ports
from .ingress import displaced
from .store_view import StoreView


def check_scheduler_cache(scheduler: Scheduler, store: MemoryStore, view: StoreView) -> Iterator[Violation]:
    for id in sorted(scheduler.nodes.infos.keys() - store.nodes.keys()):
        yield violation("wrong-node-record", "the scheduler still counts on {node}, which was removed", node=id)
    for node in store.nodes.values():
        info = scheduler.nodes.infos.get(node.id)
        if info is None:
            yield violation("wrong-node-record", "the scheduler does not know {node}", node=node.hostname)
            continue
        tasks = [t for t in store.tasks_on_node(node.id) if TaskState.ASSIGNED <= t.status.state <= TaskState.RUNNING]
        total = node.description.resources if node.description is not None else NO_RESOURCES
        active = Counter(task.service_id for task in tasks if task.desired_state <= TaskState.COMPLETE)
        taken = {port for task in tasks for port in host_ports(task)}
        reserved = [reservations(task) for task in tasks]
        matches = {
            "settings": (info.node.spec, info.node.status.state) == (node.spec, node.status.state),
            "tasks": info.tasks.keys() == {task.id for task in tasks},
            "replicas": info.active_by_service == dict(active) and info.active == active.total(),
            "free processors": info.nano_cpus == total.nano_cpus - sum(r.nano_cpus for r in reserved),
            "free memory": info.memory_bytes == total.memory_bytes - sum(r.memory_bytes for r in reserved),
            "host ports": taken - view.unchecked_ports[node.id] <= info.host_ports <= taken,
        }
        if wrong_aspects := [aspect for aspect, is_right in matches.items() if not is_right]:
            template = "the scheduler's record of the {what} of {node} differs from the store"
            yield violation("wrong-node-record", template, node=node.hostname, what=wrong_aspects[0])


def check_scheduler_queue(scheduler: Scheduler, store: MemoryStore, newest: Counter[str]) -> Iterator[Violation]:
    """Check that PENDING tasks will be tried again, unless they are older than their service's `newest` spec."""
    for task in store.tasks.values():
        waits = task.status.state is TaskState.PENDING and task.desired_state <= TaskState.COMPLETE
        if waits and (task.spec_version or 0) >= newest[task.service_id]:
            if task.id not in scheduler.unassigned and task.id not in scheduler.pending_preassigned:
                yield violation("task-not-scheduled", "{name} is PENDING, and the scheduler has forgotten it", task)


def check_allocator_cache(allocator: Allocator, store: MemoryStore) -> Iterator[Violation]:
    """Check that the allocator has recorded every address and port in the store, and nothing else.

    An unrecorded address could be allocated twice, and a surplus record is a leak. The first of each kind is reported.
    Every NEW task must also be queued for another attempt.
    """
    for task in store.tasks.values():
        if task.status.state is TaskState.NEW and task.id not in allocator.unallocated_tasks:
            yield violation("task-not-allocated", "{name} is NEW, and the allocator will not try it again", task)
    attached = [
        ("task", task.id, task.networks) for task in store.tasks.values() if task.status.state <= TaskState.RUNNING
    ]
    attached += [("node", node.id, node.attachments) for node in store.nodes.values()]
    stored = Counter((item.network_id, kind, id) for kind, id, items in attached for item in items if item.addresses)
    ports = set()
    for service in store.services.values():
        if (endpoint := service.endpoint) is not None:
            stored.update((network, "service", service.id) for network, address in endpoint.virtual_ips if address)
            ports |= {(p.protocol, p.published_port) for p in endpoint.ports if p.publish_mode is PublishMode.INGRESS}
    recorded: Counter[tuple[str, str, str]] = Counter()
    for id, subnets in allocator.networks.networks.items():
        if subnets:  # a node-local network has none
            recorded.update((id, *owner) for pool in subnets.pools for owner in pool.owners())
    for id, kind, _ in sorted(recorded - stored)[:1]:
        template = "an address on {network} is still allocated to a {owner} that does not have it"
        yield violation("address-leaked", template, network=_name(id, store), owner=kind, variant=kind)
    # A new leader cannot restore a network whose subnet or VXLAN id clashes with that of the ingress network.
    restored = store.networks.keys() - {network.id for network in displaced(store.networks.values())}
    for id, kind, _ in sorted(key for key in stored - recorded if key[0] in restored)[:1]:
        template = "the allocator considers an address on {network} unused, though a {owner} has it"
        yield violation("address-not-recorded", template, network=_name(id, store), owner=kind, variant=kind)
    recorded_ports = allocator.networks.ports.owners().keys()
    for protocol, port in sorted(recorded_ports - ports)[:1]:
        template = "port {port}/{protocol} is still allocated, though no service publishes it"
        yield violation("port-leaked", template, port=port, protocol=protocol)
    for protocol, port in sorted(ports - recorded_ports)[:1]:
        template = "the allocator considers port {port}/{protocol} unused, though a service publishes it"
        yield violation("port-not-recorded", template, port=port, protocol=protocol)


def _name(network_id: str, store: MemoryStore) -> str:
    network = store.networks.get(network_id)
    return "a network that was removed" if network is None else network.name
