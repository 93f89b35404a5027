"""Checks that old tasks, addresses, subnets and ports have been released by the end of a run."""

from collections import Counter
from collections.abc import Iterator

from swarmsim.api.specs import Global, Replicated
from swarmsim.api.states import TaskState
from swarmsim.swarm.manager.allocator.allocator import Allocator
from swarmsim.trace.events import LeadershipGained, NodeChanged, ObjectChanged, ServiceChanged, StepSent
from ..checks.violation import Violation, violation
from .result import FinishedRun
from .snapshot import TRANSITION_TIME


def check_leftovers(result: FinishedRun, exempt: set[str]) -> Iterator[Violation]:
    """Check for removed tasks that have ended, and for node addresses on networks where the node has no task."""
    store = result.cluster.store()
    for task in store.tasks.values():
        if task.desired_state is TaskState.REMOVE and task.state > TaskState.RUNNING and task.id not in exempt:
            yield violation("task-not-deleted", "{name} was removed and has ended, but is still in the store", task)
    for node in store.nodes.values():
        tasks = [t for t in store.tasks_on_node(node.id) if t.state <= TaskState.RUNNING or t.id in exempt]
        used = {attachment.network_id for task in tasks for attachment in task.networks}
        for network in (store.networks.get(attachment.network_id) for attachment in node.attachments):
            if network is not None and not network.spec.ingress and network.id not in used:
                template = "{node} keeps its address on {network}, where it has no task"
                yield violation("node-address-leaked", template, node=node.hostname, network=network.name)


def check_task_history(result: FinishedRun, exempt: set[str]) -> Iterator[Violation]:
    """Check that no slot keeps more ended tasks than the task history limit allows (orchestrator/taskreaper)."""
    store = result.cluster.store()
    if store.cluster is None or any(r.event.verb == "update_swarm" for r in result.trace.of(StepSent)):
        return  # a new limit applies only to tasks that end later
    ended_counts = Counter(
        (task.service_id, task.slot or task.node_id)
        for task in store.tasks.values()
        if task.service_id in store.services and task.state > TaskState.RUNNING and task.id not in exempt
    )
    # The reaper only checks a slot when a task is created in it, not when the leader or the limit changes.
    led_since = max((r.at for r in result.trace.of(LeadershipGained)), default=0)
    for (name, slot), count in ended_counts.items():
        service = store.services[name]
        tasks = list(store.tasks_in_slot((name, slot)))
        if all(task.created_at < max(led_since, service.updated_at) for task in tasks):
            continue
        if len(tasks) == 1:
            continue  # a limit of 0 does not delete a task that was alive then, and was never replaced
        attempts = service.spec.task.restart.max_attempts if service.spec.task.restart else 0
        limit = attempts + 1 if attempts else store.cluster.spec.task_history_limit
        if isinstance(service.spec.mode, Replicated | Global) and 0 <= limit < count:
            template = "{name} has {count} ended tasks in the store, and the limit is {limit}"
            facts = {"service": service.name, "slot": slot, "name": f"{service.name}.{slot}"}
            yield violation("history-too-long", template, count=count, limit=limit, **facts)


def check_allocations(result: FinishedRun, exempt: set[str]) -> Iterator[Violation]:
    """Check the leader's allocator directly. The store would show a leak only once a pool is exhausted."""
    cluster, store = result.cluster, result.cluster.store()
    driver = cluster.hosts[cluster.leader() or ""].drivers.get("allocator")
    if driver is None or not isinstance(driver.machine, Allocator):
        return
    allocated = driver.machine.networks
    changes = result.trace.of(ServiceChanged, NodeChanged, ObjectChanged)
    recent = [r.event.id for r in changes if r.at >= result.ended_at - TRANSITION_TIME]
    tasks = [task.id for task in store.tasks.values() if task.state <= TaskState.RUNNING]
    live_ids = {*store.services, *store.nodes, *store.networks, *tasks, *recent, *exempt}
    for id, subnets in allocated.networks.items():
        if subnets is None:
            continue
        for pool in subnets.pools:
            if id not in live_ids:
                template = "the subnet {subnet} is still allocated to a network that was removed"
                yield violation("subnet-leaked", template, subnet=pool.subnet)
            for kind in sorted({kind for kind, owner in pool.owners() if owner not in live_ids}):
                template = "an address of {subnet} is still allocated to a {owner} that was removed"
                yield violation("address-leaked", template, subnet=pool.subnet, owner=kind, variant=kind)
    for (protocol, port), owner in allocated.ports.owners().items():
        if owner not in live_ids:
            template = "port {port}/{protocol} is still allocated to a service that was removed"
            yield violation("port-leaked", template, port=port, protocol=protocol)
