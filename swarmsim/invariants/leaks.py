"""What must have been given back when all has healed: old tasks, addresses, subnets and ports."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from ..api.specs import Global, Replicated
from ..api.states import TaskState
from ..manager.allocator.allocator import Allocator
from ..trace.events import LeadershipGained, NodeChanged, ObjectChanged, ServiceChanged, StepSent
from .known import MOVING
from .result import Result


def leaks(result: Result, moving: set[str]) -> list[str]:
    """`moving`: tasks that have just changed."""
    return [*_leftovers(result, moving), *_history(result, moving), *_bookings(result, moving)]


def _leftovers(result: Result, moving: set[str]) -> Iterator[str]:
    """Tasks that were removed and have ended, and addresses of nodes on networks where they have no task."""
    store = result.cluster.store()
    for task in store.tasks.values():
        if task.desired_state is TaskState.REMOVE and task.state > TaskState.RUNNING and task.id not in moving:
            yield f"{task.name} was removed and has ended, and is still in the store"
    for node in store.nodes.values():
        tasks = [t for t in store.tasks_on_node(node.id) if t.state <= TaskState.RUNNING or t.id in moving]
        used = {one.network_id for task in tasks for one in task.networks}
        for network in (store.networks.get(one.network_id) for one in node.attachments):
            if network is not None and not network.spec.ingress and network.id not in used:
                yield f"{node.hostname} keeps its address on {network.name}, where it has no task"


def _history(result: Result, moving: set[str]) -> Iterator[str]:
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
            yield f"{service.spec.name}.{slot} has {count} ended tasks in the store, and {limit} are kept"


def _bookings(result: Result, moving: set[str]) -> Iterator[str]:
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
                yield f"the subnet {pool.subnet} is still booked for a network that is gone"
            for kind in sorted({kind for kind, owner in pool.owners() if owner not in there}):
                yield f"an address of {pool.subnet} is still booked for a {kind} that is gone"
    for (protocol, port), owner in booked.ports.owners().items():
        if owner not in there:
            yield f"port {port}/{protocol} is still booked for a service that is gone"


__all__ = ["leaks"]
