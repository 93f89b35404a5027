"""Decides whether a task fits a node, from the store alone.

This repeats the scheduler's filters on purpose, so that a mistake in the scheduler's own bookkeeping is detected.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from typing import Any, cast

from swarmsim.api.constraints import node_matches
from swarmsim.api.objects import NETWORK_DRIVERS, Network, Node, Task, Volume
from swarmsim.api.specs import GenericResource, Mount, Placement, PublishMode, VolumeScope, VolumeSharing
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.swarm.manager.orchestrator.task import constraints_of
from swarmsim.swarm.manager.scheduler.filters import check_platforms, check_plugins, platforms, plugins
from swarmsim.swarm.manager.scheduler.node_info import NodeInfo, reservations
from swarmsim.swarm.manager.scheduler.volumes import cluster_mounts
from swarmsim.swarm.store import MemoryStore

DEFAULT_PLACEMENT = Placement()


def nodes_that_fit(task: Task, store: MemoryStore, among: Collection[Node] | None = None) -> list[Node]:
    """Return the nodes that could take the task now, computed from the store and not from the scheduler's state."""
    fitting = []
    nodes = store.nodes.values() if among is None else among
    for node in (node for node in nodes if task.node_id in ("", node.id)):
        tasks = [t for t in store.tasks_on_node(node.id) if TaskState.ASSIGNED <= t.state <= TaskState.RUNNING]
        if why_ineligible(task, node) or why_no_room(task, node, tasks) or not _has_features(task, node, tasks, store):
            continue
        if has_volumes(task, node, store):
            fitting.append(node)
    return fitting


def surely_fits(task: Task, node: Node, tasks: Collection[Task], networks: Mapping[str, Network]) -> bool:
    """Return whether the task certainly fits the node. The result is False if it has needs that are not checked here.

    Replicas that are stopping count toward the limit, because the scheduler only retries once they have ended.
    """
    if not has_simple_needs(task, networks) or cluster_mounts(task):
        return False
    if why_ineligible(task, node) or why_no_room(task, node, tasks):
        return False
    limit = (task.spec.placement or DEFAULT_PLACEMENT).max_replicas
    return not limit or sum(other.service_id == task.service_id for other in tasks) < limit


def _has_features(task: Task, node: Node, tasks: Collection[Task], store: MemoryStore) -> bool:
    """Return whether the node has the platform, the plugins and the generic resources that the task needs."""
    info = NodeInfo(node)
    for required, check in ((platforms(task, store), check_platforms), (plugins(task, store), check_plugins)):
        if required is not None and not check(cast(Any, required))(info):
            return False
    offered = node.description.resources.generic if node.description is not None else ()
    held = [resource for other in tasks for resource in other.assigned_generic]
    return all(
        not request.names
        and (generic_units(offered, request.kind) - generic_units(held, request.kind)).total() >= max(request.count, 1)
        for request in reservations(task).generic
    )


def generic_units(resources: Collection[GenericResource], kind: str) -> Counter[str]:
    """Count the resources of one kind by name. Those that are only a number have the name ""."""
    return sum((Counter(r.names or {"": r.count}) for r in resources if r.kind == kind), Counter())


def has_simple_needs(task: Task, networks: Mapping[str, Network]) -> bool:
    """Return whether the task needs no platform, plugin or generic resource, and at most one cluster volume."""
    spec = task.spec
    has_platforms = (spec.placement or DEFAULT_PLACEMENT).platforms
    needs_plugins = any(mount.volume_driver for mount in spec.container.mounts) or spec.log_driver
    drivers = {networks[each.network_id].spec.driver for each in task.networks if each.network_id in networks}
    needs_network_plugins = not drivers <= {"", *NETWORK_DRIVERS}
    needs_features = has_platforms or needs_plugins or needs_network_plugins or reservations(task).generic
    return not needs_features and len(cluster_mounts(task)) <= 1


def takes_tasks(node: Node | None) -> bool:
    return node is not None and node.status.state is NodeState.READY and node.spec.availability is Availability.ACTIVE


def why_ineligible(task: Task, node: Node) -> str:
    """Return why the node's state or the constraints exclude the task, as a clause to follow its name, or ""."""
    if not takes_tasks(node):
        return "which takes no tasks"
    return "" if node_matches(constraints_of(task.spec.placement), node) else "which its constraints exclude"


def why_no_room(task: Task, node: Node, tasks: Collection[Task]) -> str:
    needed = reservations(task)
    for resource, field in (("processors", "nano_cpus"), ("memory", "memory_bytes")):
        if getattr(needed, field) and node.description is not None:
            reserved = sum(getattr(reservations(other), field) for other in (task, *tasks))
            if reserved > getattr(node.description.resources, field):
                return f"which does not have enough {resource} left"
    ports = host_ports(task)
    if ports and any(ports & host_ports(other) for other in tasks):
        return "where its port is in use"
    if 0 < (task.spec.placement or DEFAULT_PLACEMENT).max_replicas <= count_replicas(task, tasks):
        return "which has as many replicas as its service allows"
    return ""


def host_ports(task: Task) -> set[tuple[str, int]]:
    ports = task.endpoint.ports if task.endpoint else ()
    return {(p.protocol, p.published_port) for p in ports if p.publish_mode is PublishMode.HOST and p.published_port}


def count_replicas(task: Task, tasks: Collection[Task]) -> int:
    return len([t for t in tasks if t.service_id == task.service_id and t.desired_state <= TaskState.COMPLETE])


def has_volumes(task: Task, node: Node, store: MemoryStore) -> bool:
    """Return whether each of the task's cluster mounts has a volume that the task may use on this node."""
    created = [volume for volume in store.volumes.values() if volume.info is not None]
    return all(
        any(
            mount.source in (volume.name, f"group:{volume.spec.group}")
            and not why_unusable(volume, mount, node, store.tasks.values())
            for volume in created
        )
        for mount in cluster_mounts(task)
    )


def volume_users(volume: Volume, tasks: Iterable[Task]) -> list[Task]:
    return [task for task in tasks if task.state <= TaskState.RUNNING and any(v.id == volume.id for v in task.volumes)]


def why_unusable(volume: Volume, mount: Mount, node: Node, tasks: Iterable[Task]) -> str:
    mode = volume.spec.access_mode
    users = volume_users(volume, tasks)
    if mode is None or volume.spec.availability is not Availability.ACTIVE:
        return "which takes no tasks"
    if mode.scope is VolumeScope.SINGLE_NODE and any(task.node_id != node.id for task in users):
        return "which another node has"
    mounted = (pair for task in users for pair in zip(task.volumes, cluster_mounts(task), strict=True))
    has_writer = any(attachment.id == volume.id and not other.read_only for attachment, other in mounted)
    forbidden = {
        VolumeSharing.NONE: bool(users),
        VolumeSharing.READ_ONLY: not mount.read_only,
        VolumeSharing.ONE_WRITER: has_writer and not mount.read_only,
    }
    if forbidden.get(mode.sharing):
        return "which cannot be shared in that way"
    return "" if _can_reach(node, volume) else "which cannot be reached from there"


def _can_reach(node: Node, volume: Volume) -> bool:
    """Return whether the node is in the volume's topology. A node without one always is (scheduler/topology.go)."""
    if node.description is None or volume.info is None or volume.spec.driver is None or not volume.info.topologies:
        return True
    topology = next((csi.topology for csi in node.description.csi if csi.plugin == volume.spec.driver.name), None)
    return topology is None or any(segments.items() <= topology.items() for segments in volume.info.topologies)
