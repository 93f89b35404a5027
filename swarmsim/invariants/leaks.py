"""What must have been given back when all has healed: old tasks, addresses, subnets and ports."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from ..api.specs import Global, Replicated
from ..api.states import TaskState
from ..checks.violation import Violation, violation
from ..manager.allocator.allocator import Allocator
from ..trace.events import LeadershipGained, NodeChanged, ObjectChanged, ServiceChanged, StepSent
from .result import Result
from .snapshot import MOVING


def leaks(result: Result, moving: set[str]) -> list[Violation]:
    """`moving`: tasks that have just changed."""
    return [*_leftovers(result, moving), *_history(result, moving), *_bookings(result, moving)]


def _leftovers(result: Result, moving: set[str]) -> Iterator[Violation]:
    """Tasks that were removed and have ended, and addresses of nodes on networks where they have no task."""
    store = result.cluster.store()
    for task in store.tasks.values():
        if task.desired_state is TaskState.REMOVE and task.state > TaskState.RUNNING and task.id not in moving:
            yield violation("task-not-deleted", "{name} was removed and has ended, but is still in the store", task)
    for node in store.nodes.values():
        tasks = [t for t in store.tasks_on_node(node.id) if t.state <= TaskState.RUNNING or t.id in moving]
        used = {one.network_id for task in tasks for one in task.networks}
        for network in (store.networks.get(one.network_id) for one in node.attachments):
            if network is not None and not network.spec.ingress and network.id not in used:
                template = "{node} keeps its address on {network}, where it has no task"
                yield violation("node-address-leaked", template, node=node.hostname, network=network.name)


def _history(result: Result, moving: set[str]) -> Iterator[Violation]:
    """Tasks that ended stay in the store as long as the swarm's limit allows (orchestrator/taskreaper)."""
    store = result.cluster.store()
    if store.cluster is None or any(r.event.verb == "update_swarm" for r in result.trace.of(StepSent)):
        return  # a new limit counts for what ends from then on
    kept = Counter(
        (task.service_id, task.slot or task.node_id)
        for task in store.tasks.values()
        if task.service_id in store.services and task.state > TaskState.RUNNING and task.id not in moving
    )
    # The reaper looks at a slot when a task is created there; not for a new leader, nor for a new limit.
    led_since = max((r.at for r in result.trace.of(LeadershipGained)), default=0)
    for (name, slot), count in kept.items():
        service = store.services[name]
        if all(task.created_at < max(led_since, service.updated_at) for task in store.tasks_in_slot((name, slot))):
            continue
        attempts = service.spec.task.restart.max_attempts if service.spec.task.restart else 0
        limit = attempts + 1 if attempts else store.cluster.spec.task_history_limit
        if isinstance(service.spec.mode, Replicated | Global) and 0 <= limit < count:
            template = "{name} has {count} ended tasks in the store, and the limit is {limit}"
            about = {"service": service.name, "slot": slot, "name": f"{service.name}.{slot}"}
            yield violation("history-too-long", template, count=count, limit=limit, **about)


def _bookings(result: Result, moving: set[str]) -> Iterator[Violation]:
    """The leader's allocator is asked: the store would show a leak only when nothing is left."""
    cluster, store = result.cluster, result.cluster.store()
    driver = cluster.hosts[cluster.leader() or ""].drivers.get("allocator")
    if driver is None or not isinstance(driver.machine, Allocator):
        return
    booked = driver.machine.networks
    changes = result.trace.of(ServiceChanged, NodeChanged, ObjectChanged)
    lately = [r.event.id for r in changes if r.at >= result.ended_at - MOVING]
    tasks = [task.id for task in store.tasks.values() if task.state <= TaskState.RUNNING]
    there = {*store.services, *store.nodes, *store.networks, *tasks, *lately, *moving}
    for id, subnets in booked.networks.items():
        for pool in subnets.pools if subnets is not None else ():
            if id not in there:
                template = "the subnet {subnet} is still allocated to a network that was removed"
                yield violation("subnet-leaked", template, subnet=pool.subnet)
            for kind in sorted({kind for kind, owner in pool.owners() if owner not in there}):
                template = "an address of {subnet} is still allocated to a {owner} that was removed"
                yield violation("address-leaked", template, subnet=pool.subnet, owner=kind, variant=kind)
    for (protocol, port), owner in booked.ports.owners().items():
        if owner not in there:
            template = "port {port}/{protocol} is still allocated to a service that was removed"
            yield violation("port-leaked", template, port=port, protocol=protocol)


__all__ = ["leaks"]
