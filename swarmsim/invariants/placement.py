"""What a scheduler owes: a task goes where it fits, and waits only if it fits nowhere.

All is counted anew from the store, so a mistake in the scheduler's own books shows.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from typing import Any, cast

from ..api.constraints import node_matches
from ..api.objects import Node, Task
from ..api.specs import Placement, PublishMode
from ..api.states import Availability, NodeState, TaskState
from ..checks.violation import Violation, violation
from ..manager.orchestrator.task import constraints_of
from ..manager.scheduler import generic_resources as generic
from ..manager.scheduler.filters import check_platforms, check_plugins, platforms, plugins
from ..manager.scheduler.node_info import NodeInfo, reservations
from ..manager.scheduler.volumes import cluster_mounts
from ..store import MemoryStore
from ..trace.events import ServiceChanged
from .conduct import FAILURES
from .monitor import Monitor
from .result import Result
from .stored import Stored
from .volumes import has_volumes

ANYWHERE = Placement()

# Situations.
RESERVES = "a task with a reservation is placed"
HOST_PORT = "a task with a host port is placed"
LIMITED = "a task with a limit of replicas per node is placed"
NODE_CLOSED = "a task is placed while a node is paused or drained"


class Placements(Monitor):
    """`spreads`: the strategy is SwarmKit's."""

    situations = (RESERVES, HOST_PORT, LIMITED, NODE_CLOSED)

    def __init__(self, stored: Stored, spreads: bool) -> None:
        super().__init__()
        self._stored = stored
        self._spreads = spreads
        self._failures: Counter[tuple[str, str]] = Counter()  # of a service on a node
        stored.watchers[Task].append(self._task)

    def _task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or old.state is task.state:
            return
        stored = self._stored
        if task.state in (TaskState.FAILED, TaskState.REJECTED):
            self._failures[task.service_id, task.node_id] += 1
        if task.state is not TaskState.ASSIGNED or (node := stored.nodes.get(task.node_id)) is None:
            return
        seen = stored.written[task.id]  # up to here the scheduler knew the store, at least
        self.reach(RESERVES, when=reservations(task).nano_cpus or reservations(task).memory_bytes)
        self.reach(HOST_PORT, when=_host_ports(task))
        self.reach(LIMITED, when=(task.spec.placement or ANYWHERE).max_replicas)
        self.reach(NODE_CLOSED, when=any(n.spec.availability is not Availability.ACTIVE for n in stored.nodes.values()))
        template = "{name} was placed on {node}, {why}"
        if why := _no_room(task, node, stored.on_node[node.id].values()):
            self.report("placed-on-full-node", template, task, node=node.hostname, why=why)
        elif stored.written[node.id] <= seen and (why := _unsuited(task, node)):
            self.report("placed-on-unsuitable-node", template, task, node=node.hostname, why=why)
        elif self._spreads and not old.node_id and seen == stored.last_index and (why := self._crowded(task, node)):
            self.report("placed-on-crowded-node", template, task, node=node.hostname, why=why)

    def _crowded(self, task: Task, chosen: Node) -> str:
        """The first task of a batch goes where its service has the fewest (scheduler.go `nodeLess`)."""
        if not _is_plain(task) or task.volumes or (task.spec.placement or ANYWHERE).preferences:
            return ""
        if task.spec.container.behaviour.starts_on[task.slot - 1 : task.slot] == (chosen.id,):
            return ""  # the scenario chose this node
        has = _replicas(task, self._stored.on_node[chosen.id].values())
        for node in self._stored.nodes.values() if has else ():
            there = self._stored.on_node[node.id].values()
            fails = self._failures[task.service_id, node.id] >= FAILURES
            if _replicas(task, there) < has and not (fails or _unsuited(task, node) or _no_room(task, node, there)):
                return f"though {node.hostname} has fewer tasks of its service"
        return ""


def misplaced(result: Result, moving: Collection[str]) -> Iterator[Violation]:
    """At the end of a run: tasks that should have left their node, or wait without an explanation."""
    store = result.cluster.store()
    newest: Counter[str] = Counter()  # spec version, by service
    for e in (r.event for r in result.trace.of(ServiceChanged)):
        newest[e.id] = max(newest[e.id], e.spec_version)
    for task in store.tasks.values():
        node, service = store.nodes.get(task.node_id), store.services.get(task.service_id)
        if service is None or task.desired_state is not TaskState.RUNNING or task.id in moving:
            continue
        is_tried = newest[service.id] <= (task.spec_version or 0)  # not one of an older spec (`noSuitableNode`)
        if task.state is TaskState.PENDING and is_tried and not (task.node_id or task.status.err):
            yield violation("pending-without-reason", "{name} is PENDING, and the scheduler does not say why", task)
        if node is None or task.state is not TaskState.RUNNING:
            continue
        if node.spec.availability is Availability.DRAIN:
            yield violation("task-on-drained-node", "{name} still runs on {node}, which is drained", task)
        elif node.spec.availability is Availability.ACTIVE:
            # The enforcer looks when a node changes, at the tasks that are there by then.
            looked = node.updated_at > max(task.updated_at, service.updated_at)
            if looked and not node_matches(constraints_of(service.spec.task.placement), node):
                template = "{name} still runs on {node}, which its constraints exclude"
                yield violation("constraints-not-enforced", template, task)


def nodes_that_fit(task: Task, store: MemoryStore, among: Collection[Node] | None = None) -> list[Node]:
    """The nodes that could take the task now, worked out from the store and not from the scheduler's own records."""
    fitting = []
    nodes = store.nodes.values() if among is None else among
    for node in (node for node in nodes if task.node_id in ("", node.id)):
        there = [one for one in store.tasks_on_node(node.id) if TaskState.ASSIGNED <= one.state <= TaskState.RUNNING]
        if _unsuited(task, node) or _no_room(task, node, there) or not _is_equipped(task, node, there, store):
            continue
        if has_volumes(task, node, store):
            fitting.append(node)
    return fitting


def surely_fits(task: Task, node: Node, there: Collection[Task]) -> bool:
    """False also if the task asks for something that is not looked at here.

    Replicas that are stopping count, because the scheduler tries again only when they have ended.
    """
    if not _is_plain(task) or cluster_mounts(task) or _unsuited(task, node) or _no_room(task, node, there):
        return False
    return not 0 < (task.spec.placement or ANYWHERE).max_replicas <= sum(t.service_id == task.service_id for t in there)


def _is_equipped(task: Task, node: Node, there: Collection[Task], store: MemoryStore) -> bool:
    """Does the node have the platform, the plugins and the generic resources that the task needs?"""
    info = NodeInfo(node)
    for wanted, check in ((platforms(task, store), check_platforms), (plugins(task, store), check_plugins)):
        if wanted is not None and not check(cast(Any, wanted))(info):
            return False
    free = generic.free(node.description.resources.generic if node.description is not None else ())
    for other in there:
        generic.consume(free, other.assigned_generic)
    return all(generic.has_enough(free, kind) for kind in reservations(task).generic)


def _is_plain(task: Task) -> bool:
    """Does it ask a node for no more than is looked at here?"""
    spec = task.spec
    drivers = any(mount.volume_driver for mount in spec.container.mounts) or len(cluster_mounts(task)) > 1
    return not ((spec.placement or ANYWHERE).platforms or drivers or spec.log_driver or reservations(task).generic)


def _unsuited(task: Task, node: Node) -> str:
    if node.status.state is not NodeState.READY or node.spec.availability is not Availability.ACTIVE:
        return "which takes no tasks"
    return "" if node_matches(constraints_of(task.spec.placement), node) else "which its constraints exclude"


def _no_room(task: Task, node: Node, there: Collection[Task]) -> str:
    for what, field in (("processors", "nano_cpus"), ("memory", "memory_bytes")):
        if getattr(reservations(task), field) and node.description is not None:
            reserved = sum(getattr(reservations(one), field) for one in (task, *there))
            if reserved > getattr(node.description.resources, field):
                return f"which does not have enough {what} left"
    ports = _host_ports(task)
    if ports and any(ports & _host_ports(one) for one in there):
        return "where its port is in use"
    if 0 < (task.spec.placement or ANYWHERE).max_replicas <= _replicas(task, there):
        return "which has as many replicas as its service allows"
    return ""


def _host_ports(task: Task) -> set[tuple[str, int]]:
    ports = task.endpoint.ports if task.endpoint else ()
    return {(p.protocol, p.published_port) for p in ports if p.publish_mode is PublishMode.HOST and p.published_port}


def _replicas(task: Task, there: Collection[Task]) -> int:
    return sum(one.service_id == task.service_id and one.desired_state <= TaskState.COMPLETE for one in there)


__all__ = ["Placements", "misplaced", "nodes_that_fit", "surely_fits"]
