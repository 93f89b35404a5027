"""What a scheduler owes: a task goes where it fits, and waits only if it fits nowhere.

All is counted anew from the store, so a mistake in the scheduler's own books shows.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator

from ..api.constraints import node_matches
from ..api.objects import Node, Task
from ..api.specs import Placement, PublishMode
from ..api.states import Availability, NodeState, TaskState
from ..manager.orchestrator.task import constraints_of
from ..manager.scheduler.node_info import reservations
from ..manager.scheduler.placement import Placement as OwnPlacement
from ..manager.scheduler.volumes import cluster_mounts
from ..trace.events import ServiceChanged, TaskChanged
from .conduct import FAILURES
from .known import MOVING
from .result import Result
from .stored import Stored
from .volumes import has_volumes

ANYWHERE = Placement()


class Placements:
    """`spreads`: the strategy is SwarmKit's."""

    def __init__(self, stored: Stored, spreads: bool) -> None:
        self.found: list[str] = []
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
        why = _no_room(task, node, stored.on_node[node.id].values())
        why = why or (_unsuited(task, node) if stored.written[node.id] <= seen else "")
        if not why and self._spreads and not old.node_id and seen == stored.last_index:
            why = self._crowded(task, node)
        if why:
            self.found.append(f"{task.name} went to {node.hostname}, {why}")

    def _crowded(self, task: Task, chosen: Node) -> str:
        """The first task of a batch goes where its service has the fewest (scheduler.go `nodeLess`)."""
        if not _is_plain(task) or task.volumes or (task.spec.placement or ANYWHERE).preferences:
            return ""
        has = _replicas(task, self._stored.on_node[chosen.id].values())
        for node in self._stored.nodes.values() if has else ():
            there = self._stored.on_node[node.id].values()
            fails = self._failures[task.service_id, node.id] >= FAILURES
            if _replicas(task, there) < has and not (fails or _unsuited(task, node) or _no_room(task, node, there)):
                return f"though {node.hostname} has fewer tasks of its service"
        return ""


def misplaced(result: Result, moving: Collection[str]) -> Iterator[str]:
    """At the end of a run: tasks that should have left their node, or should have got one."""
    store = result.cluster.store()
    newest: Counter[str] = Counter()  # spec version, by service
    for e in (r.event for r in result.trace.of(ServiceChanged)):
        newest[e.id] = max(newest[e.id], e.spec_version)
    lately = (r.event for r in result.trace.of(TaskChanged) if r.at >= result.ended_at - MOVING)
    freed = {e.node for e in lately if max(e.now, e.desired) > TaskState.RUNNING}
    for task in store.tasks.values():
        node, service = store.nodes.get(task.node_id), store.services.get(task.service_id)
        if service is None or task.desired_state is not TaskState.RUNNING or task.id in moving:
            continue
        is_tried = newest[service.id] <= (task.spec_version or 0)  # not one of an older spec (`noSuitableNode`)
        if task.state is TaskState.PENDING and is_tried and (free := _free_for(task, result, freed)):
            yield f"{task.name} is PENDING, though it fits {free}"
        if task.state is TaskState.PENDING and is_tried and not (task.node_id or task.status.err):
            yield f"{task.name} is PENDING, and the scheduler does not say why"
        if node is None or task.state is not TaskState.RUNNING:
            continue
        if node.spec.availability is Availability.DRAIN:
            yield f"{task.name} still runs on {node.hostname}, which is drained"
        elif node.spec.availability is Availability.ACTIVE:
            # The enforcer looks when a node changes, at the tasks that are there by then.
            looked = node.updated_at > max(task.updated_at, service.updated_at)
            if looked and not node_matches(constraints_of(service.spec.task.placement), node):
                yield f"{task.name} still runs on {node.hostname}, which its constraints exclude"


def _free_for(task: Task, result: Result, freed: Collection[str]) -> str:
    """A node that has had room for a while. `freed`: those on which a task has just ended."""
    if not _is_plain(task) or any(issubclass(own, OwnPlacement) for own in result.scenario.components):
        return ""
    store = result.cluster.store()
    for node in (node for node in store.nodes.values() if task.node_id in ("", node.id)):
        there = [one for one in store.tasks_on_node(node.id) if TaskState.ASSIGNED <= one.state <= TaskState.RUNNING]
        fits = not (node.id in freed or _unsuited(task, node) or _no_room(task, node, there))
        if fits and has_volumes(task, node, store):
            return node.hostname
    return ""


def _is_plain(task: Task) -> bool:
    """Does it ask a node for no more than is looked at here?"""
    spec = task.spec
    platforms = (spec.placement or ANYWHERE).platforms
    drivers = any(mount.volume_driver for mount in spec.container.mounts) or len(cluster_mounts(task)) > 1
    return not (platforms or drivers or spec.log_driver or reservations(task).generic)


def _unsuited(task: Task, node: Node) -> str:
    if node.status.state is not NodeState.READY or node.spec.availability is not Availability.ACTIVE:
        return "which takes no tasks"
    return "" if node_matches(constraints_of(task.spec.placement), node) else "which its constraints exclude"


def _no_room(task: Task, node: Node, there: Collection[Task]) -> str:
    for what, field in (("processors", "nano_cpus"), ("memory", "memory_bytes")):
        if getattr(reservations(task), field) and node.description is not None:
            reserved = sum(getattr(reservations(one), field) for one in (task, *there))
            if reserved > getattr(node.description.resources, field):
                return f"which has not enough {what} left"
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


__all__ = ["Placements", "misplaced"]
