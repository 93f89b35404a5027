"""Checks that the scheduler places a task only where it fits, and leaves it waiting only if it fits nowhere.

Everything is recomputed from the store, so that a mistake in the scheduler's own bookkeeping is detected.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from typing import Any, cast

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.constraints import node_matches
from swarmsim.api.objects import Node, Task
from swarmsim.api.specs import Placement, PublishMode
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.swarm.manager.orchestrator.task import constraints_of
from swarmsim.swarm.manager.scheduler import generic_resources as generic
from swarmsim.swarm.manager.scheduler.filters import check_platforms, check_plugins, platforms, plugins
from swarmsim.swarm.manager.scheduler.node_info import NodeInfo, reservations
from swarmsim.swarm.manager.scheduler.volumes import cluster_mounts
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.events import ServiceChanged
from ..result import FinishedRun
from ..store_view import StoreView
from .base import Monitor
from .orchestration import MAX_FAILURES
from .volumes import has_volumes

DEFAULT_PLACEMENT = Placement()

# The values of `Monitor.situations`.
RESERVES = "a task with a reservation is placed"
HOST_PORT = "a task with a host port is placed"
LIMITED = "a task with a limit of replicas per node is placed"
NODE_CLOSED = "a task is placed while a node is paused or drained"


class PlacementMonitor(Monitor):
    """A monitor of task assignments. `default_spread` is true if the placement strategy is SwarmKit's."""

    situations = (RESERVES, HOST_PORT, LIMITED, NODE_CLOSED)

    def __init__(self, view: StoreView, default_spread: bool) -> None:
        super().__init__()
        self._view = view
        self._default_spread = default_spread
        self._failures: Counter[tuple[str, str]] = Counter()  # by service and node
        view.watchers[Task].append(self._on_task)

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or old.state is task.state:
            return
        view = self._view
        if task.state in (TaskState.FAILED, TaskState.REJECTED):
            self._failures[task.service_id, task.node_id] += 1
        if task.state is not TaskState.ASSIGNED or (node := view.nodes.get(task.node_id)) is None:
            return
        seen = view.write_index[task.id]  # the scheduler knew the store at least up to this index
        self.reach(RESERVES, when=reservations(task).nano_cpus or reservations(task).memory_bytes)
        self.reach(HOST_PORT, when=_host_ports(task))
        self.reach(LIMITED, when=(task.spec.placement or DEFAULT_PLACEMENT).max_replicas)
        self.reach(NODE_CLOSED, when=any(n.spec.availability is not Availability.ACTIVE for n in view.nodes.values()))
        template = "{name} was placed on {node}, {why}"
        if why := _why_no_room(task, node, view.on_node[node.id].values()):
            self.report("placed-on-full-node", template, task, node=node.hostname, why=why)
        elif view.write_index[node.id] <= seen and (why := _why_ineligible(task, node)):
            self.report("placed-on-unsuitable-node", template, task, node=node.hostname, why=why)
        elif (
            self._default_spread
            and not old.node_id
            and seen == view.previous_index
            and (why := self._why_too_crowded(task, node))
        ):
            self.report("placed-on-crowded-node", template, task, node=node.hostname, why=why)

    def _why_too_crowded(self, task: Task, chosen: Node) -> str:
        """Return why `chosen` is too crowded, or "".

        The first task of a batch must go to a node with the fewest tasks of its service (scheduler.go `nodeLess`).
        """
        if not _has_simple_needs(task) or task.volumes or (task.spec.placement or DEFAULT_PLACEMENT).preferences:
            return ""
        if task.spec.container.behaviour.starts_on[task.slot - 1 : task.slot] == (chosen.id,):
            return ""  # the scenario chose this node
        count = _count_replicas(task, self._view.on_node[chosen.id].values())
        for node in self._view.nodes.values() if count else ():
            tasks = self._view.on_node[node.id].values()
            failing = self._failures[task.service_id, node.id] >= MAX_FAILURES
            if _count_replicas(task, tasks) < count and not (
                failing or _why_ineligible(task, node) or _why_no_room(task, node, tasks)
            ):
                return f"though {node.hostname} has fewer tasks of its service"
        return ""


def check_final_placement(result: FinishedRun, exempt: Collection[str]) -> Iterator[Violation]:
    """Yield the tasks that should have left their node by the end of a run, or are PENDING without a reason."""
    store = result.cluster.store()
    newest: Counter[str] = Counter()  # spec version, by service
    for e in (r.event for r in result.trace.of(ServiceChanged)):
        newest[e.id] = max(newest[e.id], e.spec_version)
    for task in store.tasks.values():
        node, service = store.nodes.get(task.node_id), store.services.get(task.service_id)
        if service is None or task.desired_state is not TaskState.RUNNING or task.id in exempt:
            continue
        is_tried = newest[service.id] <= (task.spec_version or 0)  # `noSuitableNode` drops tasks of older specs
        if task.state is TaskState.PENDING and is_tried and not (task.node_id or task.status.err):
            yield violation("pending-without-reason", "{name} is PENDING, and the scheduler does not say why", task)
        if node is None or task.state is not TaskState.RUNNING:
            continue
        if node.spec.availability is Availability.DRAIN:
            yield violation("task-on-drained-node", "{name} still runs on {node}, which is drained", task)
        elif node.spec.availability is Availability.ACTIVE:
            # The enforcer runs when a node changes, and only checks the tasks that are on it by then.
            is_enforced = node.updated_at > max(task.updated_at, service.updated_at)
            if is_enforced and not node_matches(constraints_of(service.spec.task.placement), node):
                template = "{name} still runs on {node}, which its constraints exclude"
                yield violation("constraints-not-enforced", template, task)


def nodes_that_fit(task: Task, store: MemoryStore, among: Collection[Node] | None = None) -> list[Node]:
    """Return the nodes that could take the task now, computed from the store and not from the scheduler's state."""
    fitting = []
    nodes = store.nodes.values() if among is None else among
    for node in (node for node in nodes if task.node_id in ("", node.id)):
        tasks = [t for t in store.tasks_on_node(node.id) if TaskState.ASSIGNED <= t.state <= TaskState.RUNNING]
        if (
            _why_ineligible(task, node)
            or _why_no_room(task, node, tasks)
            or not _has_features(task, node, tasks, store)
        ):
            continue
        if has_volumes(task, node, store):
            fitting.append(node)
    return fitting


def surely_fits(task: Task, node: Node, tasks: Collection[Task]) -> bool:
    """Return whether the task certainly fits the node.

    The result is False if it has needs that are not checked here.

    Replicas that are stopping count toward the limit, because the scheduler only retries once they have ended.
    """
    if (
        not _has_simple_needs(task)
        or cluster_mounts(task)
        or _why_ineligible(task, node)
        or _why_no_room(task, node, tasks)
    ):
        return False
    return (
        not 0
        < (task.spec.placement or DEFAULT_PLACEMENT).max_replicas
        <= sum(t.service_id == task.service_id for t in tasks)
    )


def _has_features(task: Task, node: Node, tasks: Collection[Task], store: MemoryStore) -> bool:
    """Return whether the node has the platform, the plugins and the generic resources that the task needs."""
    info = NodeInfo(node)
    for required, check in ((platforms(task, store), check_platforms), (plugins(task, store), check_plugins)):
        if required is not None and not check(cast(Any, required))(info):
            return False
    free = generic.all_free(node.description.resources.generic if node.description is not None else ())
    for other in tasks:
        generic.consume(free, other.assigned_generic)
    return all(generic.has_enough(free, kind) for kind in reservations(task).generic)


def _has_simple_needs(task: Task) -> bool:
    """Return whether the task needs no platform, plugin or generic resource, and at most one cluster volume."""
    spec = task.spec
    drivers = any(mount.volume_driver for mount in spec.container.mounts) or len(cluster_mounts(task)) > 1
    return not (
        (spec.placement or DEFAULT_PLACEMENT).platforms or drivers or spec.log_driver or reservations(task).generic
    )


def _why_ineligible(task: Task, node: Node) -> str:
    if node.status.state is not NodeState.READY or node.spec.availability is not Availability.ACTIVE:
        return "which takes no tasks"
    return "" if node_matches(constraints_of(task.spec.placement), node) else "which its constraints exclude"


def _why_no_room(task: Task, node: Node, tasks: Collection[Task]) -> str:
    for resource, field in (("processors", "nano_cpus"), ("memory", "memory_bytes")):
        if getattr(reservations(task), field) and node.description is not None:
            reserved = sum(getattr(reservations(other), field) for other in (task, *tasks))
            if reserved > getattr(node.description.resources, field):
                return f"which does not have enough {resource} left"
    ports = _host_ports(task)
    if ports and any(ports & _host_ports(other) for other in tasks):
        return "where its port is in use"
    if 0 < (task.spec.placement or DEFAULT_PLACEMENT).max_replicas <= _count_replicas(task, tasks):
        return "which has as many replicas as its service allows"
    return ""


def _host_ports(task: Task) -> set[tuple[str, int]]:
    ports = task.endpoint.ports if task.endpoint else ()
    return {(p.protocol, p.published_port) for p in ports if p.publish_mode is PublishMode.HOST and p.published_port}


def _count_replicas(task: Task, tasks: Collection[Task]) -> int:
    return sum(other.service_id == task.service_id and other.desired_state <= TaskState.COMPLETE for other in tasks)
