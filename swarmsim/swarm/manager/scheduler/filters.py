"""The filters that decide which nodes can run a task. Follows SwarmKit's manager/scheduler/filter.go.

A filter has two functions. `requirement` extracts a hashable value from a task, or None if the filter does not apply to
it. Tasks with equal requirements pass the same nodes. `check` turns a requirement into a predicate on nodes. The
filters run in the order of `FILTERS`, and a rejected node is counted against the first filter that rejects it.
"""

from collections.abc import Callable, Hashable
from enum import Enum
from typing import Any, NamedTuple

from swarmsim.api.constraints import ConstraintError, compile_constraints, parse_constraints
from swarmsim.api.objects import Task
from swarmsim.api.specs import Mount, Platform
from swarmsim.swarm.store import MemoryStore
from . import generic_resources as generic
from .node_info import NodeInfo, host_ports, reservations
from .volumes import VolumeRequest, cluster_mounts

Check = Callable[[NodeInfo], bool]
TaskRequirements = tuple[Hashable, ...]  # one for each filter; None if the filter does not apply


class FilterInput(Enum):
    """The data that a filter reads, which determines when its result can change."""

    NODE = "the node object"
    TASKS = "what runs there, and what is used of the cluster volumes"
    SERVICE = "the tasks of the same service there"


class Filter(NamedTuple):
    """A node filter. `singular` and `plural` are its messages for one rejected node and for `{n}` of them."""

    name: str
    reads: FilterInput
    requirement: Callable[[Task, MemoryStore], Hashable]
    check: Callable[[Any], Check]
    singular: str
    plural: str

    def explain(self, nodes: int) -> str:
        return self.singular if nodes == 1 else self.plural.format(n=nodes)


# -- ReadyFilter: status READY and availability ACTIVE --
def ready(task: Task, store: MemoryStore) -> Hashable:
    return True


def check_ready(required: bool) -> Check:
    return lambda info: info.ready


# -- ResourceFilter: the task's reservations fit in the node's free resources --
def resources(task: Task, store: MemoryStore) -> Hashable:
    if task.spec.resources is None:
        return None
    required = reservations(task)
    if not required.nano_cpus and not required.memory_bytes and not required.generic:
        return None
    return required.nano_cpus, required.memory_bytes, required.generic


def check_resources(required: tuple[int, int, generic.HeldResources]) -> Check:
    cpus, memory, generic_requests = required
    if not generic_requests:
        return lambda info: cpus <= info.nano_cpus and memory <= info.memory_bytes
    return lambda info: (
        cpus <= info.nano_cpus
        and memory <= info.memory_bytes
        and all(generic.has_enough(info.generic, request) for request in generic_requests)
    )


# -- PluginFilter: the drivers of the task's volumes, networks and log are installed --
def plugins(task: Task, store: MemoryStore) -> Hashable:
    """Return the required volume and network plugins, and the log driver. The log driver `none` needs no plugin."""
    mounts, log = task.spec.container.mounts, task.spec.log_driver
    volumes = [m.volume_driver for m in mounts if _needs_volume_plugin(m)] if mounts else []
    if not volumes and not task.networks and log is None:
        return None
    required = [("Volume", name) for name in volumes]
    for attachment in task.networks:
        network = store.networks.get(attachment.network_id)
        if network is not None and network.spec.driver:
            required.append(("Network", network.spec.driver))
    return tuple(required), "" if log is None or log.name == "none" else log.name


def _needs_volume_plugin(mount: Mount) -> bool:
    return mount.type == "volume" and mount.volume_driver not in ("", "local")


def check_plugins(required: tuple[tuple[tuple[str, str], ...], str]) -> Check:
    """Check for the plugins. A node without a description passes. A node that lists no log driver accepts all."""
    drivers, log = required

    def check(info: NodeInfo) -> bool:
        description = info.node.description
        if description is None:
            return True
        installed = description.plugins
        if not all(_installed(kind, name, installed) for kind, name in drivers):
            return False
        if not log or _installed("Log", log, installed):
            return True
        return not any(kind == "Log" for kind, _ in installed)

    return check


def _installed(kind: str, name: str, plugins: tuple[tuple[str, str], ...]) -> bool:
    return (kind, name) in plugins or (kind, f"{name}:latest") in plugins


# -- ConstraintFilter: the task's own placement constraints hold --
def constraints(task: Task, store: MemoryStore) -> Hashable:
    """Return the parsed constraints. Invalid ones disable the filter, but the control API rejects them earlier."""
    placement = task.spec.placement
    if placement is None or not placement.constraints:
        return None
    try:
        return parse_constraints(placement.constraints)
    except ConstraintError:
        return None


def check_constraints(required: Any) -> Check:
    holds = compile_constraints(required)
    return lambda info: holds(info.node)


# -- PlatformFilter: the node's platform is one of those of the image; an empty part matches any --
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def platforms(task: Task, store: MemoryStore) -> Hashable:
    placement = task.spec.placement
    if placement is None or not placement.platforms:
        return None
    return tuple(map(_normalize, placement.platforms))


def _normalize(platform: Platform) -> tuple[str, str]:
    return platform.os, _ARCHITECTURES.get(platform.architecture, platform.architecture)


def check_platforms(required: tuple[tuple[str, str], ...]) -> Check:
    def check(info: NodeInfo) -> bool:
        if info.node.description is None or info.node.description.platform == Platform():
            return False  # an unknown platform matches nothing, not even an empty part
        node_os, node_arch = _normalize(info.node.description.platform)
        return any(os in ("", node_os) and arch in ("", node_arch) for os, arch in required)

    return check


# -- HostPortFilter: none of the task's host-mode ports is in use on the node --
def host_port(task: Task, store: MemoryStore) -> Hashable:
    return host_ports(task) or None


def check_host_port(required: tuple[tuple[str, int], ...]) -> Check:
    return lambda info: info.host_ports.isdisjoint(required)


# -- MaxReplicasFilter: the node has fewer active tasks of the service than the limit --
def max_replicas(task: Task, store: MemoryStore) -> Hashable:
    placement = task.spec.placement
    if placement is None or placement.max_replicas <= 0:
        return None
    return task.service_id, placement.max_replicas


def check_max_replicas(required: tuple[str, int]) -> Check:
    service, limit = required
    return lambda info: info.active_by_service.get(service, 0) < limit


# -- VolumesFilter: at least one of the task's cluster volumes is usable on the node (a SwarmKit quirk) --
def volumes(task: Task, store: MemoryStore) -> Hashable:
    mounts = cluster_mounts(task)
    return tuple(VolumeRequest(m.source, m.read_only) for m in mounts) if mounts else None


def check_volumes(required: tuple[VolumeRequest, ...]) -> Check:
    return lambda info: any(info.volumes.find_usable(mount, info.node) for mount in required)


def _on_nodes(text: str) -> tuple[str, str]:
    return f"{text} on 1 node", text + " on {n} nodes"


_NOT_AVAILABLE = "1 node not available for new tasks", "{n} nodes not available for new tasks"
_CONSTRAINTS = "scheduling constraints not satisfied"
_MAX_REPLICAS = "max replicas per node limit exceed"
_NO_VOLUME = "cannot fulfill requested CSI volume mounts"

#: pipeline.go `defaultFilters`, in order.
FILTERS: tuple[Filter, ...] = (
    Filter("ready", FilterInput.NODE, ready, check_ready, *_NOT_AVAILABLE),
    Filter("resources", FilterInput.TASKS, resources, check_resources, *_on_nodes("insufficient resources")),
    Filter("plugins", FilterInput.NODE, plugins, check_plugins, *_on_nodes("missing plugin")),
    Filter("constraints", FilterInput.NODE, constraints, check_constraints, *_on_nodes(_CONSTRAINTS)),
    Filter("platforms", FilterInput.NODE, platforms, check_platforms, *_on_nodes("unsupported platform")),
    Filter("host_port", FilterInput.TASKS, host_port, check_host_port, *_on_nodes("host-mode port already in use")),
    Filter("max_replicas", FilterInput.SERVICE, max_replicas, check_max_replicas, _MAX_REPLICAS, _MAX_REPLICAS),
    Filter("volumes", FilterInput.TASKS, volumes, check_volumes, *_on_nodes(_NO_VOLUME)),
)

_REQUIREMENT_FUNCTIONS = [f.requirement for f in FILTERS]


def requirements_of(task: Task, store: MemoryStore) -> TaskRequirements:
    """Return the task's requirement for each filter."""
    return tuple([extract(task, store) for extract in _REQUIREMENT_FUNCTIONS])


def shared_requirements(required: TaskRequirements) -> TaskRequirements:
    """Return the requirements without those that depend on the service."""
    return tuple([None if f.reads is FilterInput.SERVICE else r for f, r in zip(FILTERS, required, strict=True)])
