"""Builds a default cluster on which a stack's services can be placed, for a stack file without a scenario.

`name_nodes` starts with three managers and three workers, and names them to match `node.hostname ==` constraints.
`fit_cluster` then adds labels, platforms, generic resources, plugins, CPUs and memory, until each service fits as many
nodes as its replicas need, plus a spare. It adds workers if the services' constraints conflict. All assumptions are
returned as command-line options, which the user can copy and edit.

The user's own settings are never changed. If the user puts a label on any node, it is not assumed for any other.

A service with one replica, local data and a label constraint is *pinned* to the node that has its data. Its label is
assumed on only one node, unless another service needs the label on more nodes to place its replicas.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count
from math import ceil
from typing import Any

from swarmsim.api.constraints import Constraint
from swarmsim.api.grouping import group_pairs
from swarmsim.api.mounts import local_data
from swarmsim.api.objects import BUILT_IN_PLUGINS, LINUX
from swarmsim.api.specs import GenericResource, Global, NetworkSpec, Platform, Replicated, ServiceSpec
from swarmsim.errors import SwarmsimError
from swarmsim.text import shell_quote
from ..deployment.placement_check import (
    ENGINE_LABEL_PREFIX,
    NODE_LABEL_PREFIX,
    constraints_of,
    eligible,
    satisfies,
    tasks_per_node,
)
from ..language.cluster_schema import MAX_MANAGERS, ClusterConfig, HostConfig
from ..language.problems import ProblemCollector
from ..language.selectors import KnownNames
from ..language.vocabulary import check_host
from ..options.settings import merged
from .hosts import resolve_hosts

#: NODES_PER_ROLE is the default number of managers, and of workers. A service asks for one node per replica, up to
#: MAX_SPREAD nodes, unless its replicas cannot be placed on so few.
NODES_PER_ROLE, MAX_SPREAD = 3, 3
#: No workers are added beyond this number. A stack that needs more should come with a description of its cluster.
MAX_WORKERS = 50
#: The platforms as engines report them in `docker info`. No engine reports amd64 or arm64.
SYSTEMS = ("linux", "windows")
ARCHITECTURES = ("x86_64", "aarch64", "armv7l", "armv6l", "i686", "ppc64le", "s390x", "riscv64")

_HOSTNAME, _ROLE, _OS, _ARCH = "node.hostname", "node.role", "node.platform.os", "node.platform.arch"


@dataclass(frozen=True)
class ClusterSize:
    """The managers and workers that the user specified, as a count or as names. None means unspecified."""

    managers: int | Sequence[str] | None = None
    workers: int | Sequence[str] | None = None


@dataclass
class AssumedCluster:
    """The nodes on which a stack can be placed, and the assumptions about them as command-line options."""

    managers: list[str]
    workers: list[str]
    nodes: dict[str, dict[str, Any]] = field(default_factory=dict)  # in the format of `cluster: {nodes: …}`
    options: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class UserKeys:
    """The keys that the user has set on any node. Nothing is assumed about them."""

    properties: set[str]  # such as `cpus` or `platform`
    labels: set[str]
    engine_labels: set[str]


def assume_cluster(
    stacks: Sequence[Any], sizes: ClusterSize, nodes: Mapping[str, Any]
) -> tuple[dict[str, Any], tuple[str, ...]]:
    """Return `cluster:` keys on which the stacks can be placed, and the assumptions as command-line options.

    `nodes` has the user's own node settings. If they or `sizes` are invalid, return them for the loader to report.
    """
    services = [spec for stack in stacks for spec in stack.services]
    networks = [spec for stack in stacks for spec in stack.networks]
    assumed = name_nodes(services, sizes)
    data = {"managers": assumed.managers, "workers": assumed.workers, "nodes": dict(nodes)}
    problems = ProblemCollector("")
    cluster = problems.validate(ClusterConfig, data, ("cluster",), "`cluster`")
    hosts = resolve_hosts(cluster, problems) if cluster else []
    if problems.collected:
        return data, ()
    _check_label_conflicts(cluster, KnownNames(cluster.managers, cluster.workers))
    configs = cluster.nodes.values()
    user_keys = UserKeys(
        properties={key for config in configs for key in config.model_fields_set},
        labels={label for config in configs for label in config.labels or ()},
        engine_labels={label for config in configs for label in config.engine_labels or ()},
    )
    assumed = fit_cluster(assumed, hosts, user_keys, sizes, services, networks)
    # The user's own node settings come first, and no assumption contradicts them.
    data = {"managers": assumed.managers, "workers": assumed.workers, "nodes": merged(nodes, assumed.nodes)}
    return data, tuple(assumed.options)


def _check_label_conflicts(cluster: ClusterConfig, known: KnownNames) -> None:
    """Raise if two options give different values to the same label of a node."""
    seen: dict[tuple[str, str], str] = {}
    for selector, config in cluster.nodes.items():
        for name in known.name_or_range(selector):
            for label, value in (config.labels or {}).items():
                previous = seen.setdefault((name, label), value)
                if previous != value:
                    text = f"{name} is given both {label}={previous} and {label}={value}"
                    raise SwarmsimError(f"--label: {text}; keep only one")


# ---- requirements of services ----------------------------------------------------------------------------


@dataclass(frozen=True)
class Requirement:
    """The requirements that a service places on the cluster's nodes."""

    spec: ServiceSpec
    constraints: tuple[Constraint, ...]
    #: The number of nodes that should satisfy the constraints.
    desired_nodes: int
    #: With fewer matching nodes than this, tasks stay pending.
    min_nodes: int

    def required_value(self, key: str) -> str:
        """Return the value that an `==` constraint requires for this key, or ""."""
        return next((c.value for c in self.constraints if c.equal and c.key.lower() == key), "")

    @property
    def is_movable(self) -> bool:
        """True if the service's tasks can move to another node."""
        return not isinstance(self.spec.mode, Global) and not self.required_value(_HOSTNAME) and not self.is_pinned

    @property
    def labels(self) -> frozenset[tuple[str, str]]:
        """The node labels and engine labels that the service requires."""
        prefixes = (NODE_LABEL_PREFIX, ENGINE_LABEL_PREFIX)
        required = [c for c in self.constraints if c.equal and c.key.lower().startswith(prefixes)]
        return frozenset((c.key, c.value.lower()) for c in required)

    @property
    def is_pinned(self) -> bool:
        """True if labels tie the service's only replica to the node that has its data."""
        return self.spec.mode == Replicated(1) and bool(self.labels) and bool(local_data(self.spec.task.container))

    @property
    def needs_manager(self) -> bool:
        """True if a constraint is `node.role == manager` or `node.role != worker`."""
        return any(c.key.lower() == _ROLE and c.equal == (c.value.lower() == "manager") for c in self.constraints)


def requirements_of(services: Sequence[ServiceSpec]) -> list[Requirement]:
    """Return the services' requirements, most restrictive first: by hostname, role, and number of constraints."""
    parsed = [(spec, constraints_of(spec)) for spec in services]
    unsorted = [_requirement_of(spec, constraints) for spec, constraints in parsed if constraints is not None]
    return sorted(unsorted, key=lambda r: (not r.required_value(_HOSTNAME), not r.needs_manager, -len(r.constraints)))


def _replicas(spec: ServiceSpec) -> int:
    return spec.mode.replicas if isinstance(spec.mode, Replicated) else 1


def _requirement_of(spec: ServiceSpec, constraints: tuple[Constraint, ...]) -> Requirement:
    replicas = _replicas(spec)
    per_node = tasks_per_node(spec)
    min_nodes = ceil(replicas / per_node) if per_node else 0
    # Even a service that is scaled to zero gets a node, unless it sets `max_replicas_per_node`.
    if not (spec.task.placement and spec.task.placement.max_replicas):
        min_nodes = max(min_nodes, 1)
    desired_nodes = max(min_nodes, min(replicas, MAX_SPREAD))
    if isinstance(spec.mode, Global):
        desired_nodes = 2
    if any(c.equal and c.key.lower() == _HOSTNAME for c in constraints):
        desired_nodes = min_nodes = 1
    return Requirement(spec, constraints, desired_nodes, min_nodes)


# ---- names -----------------------------------------------------------------------------------------------


def name_nodes(services: Sequence[ServiceSpec], sizes: ClusterSize) -> AssumedCluster:
    """Name the nodes. Unless the user named them, some get the hostnames that constraints require."""
    required_hosts: dict[str, bool] = {}  # hostname -> whether it must be a manager
    for requirement in requirements_of(services):
        name = requirement.required_value(_HOSTNAME)
        if name and is_valid_hostname(name) and name.lower() not in [known.lower() for known in required_hosts]:
            required_hosts[name] = requirement.needs_manager
    managers, workers = _default_names(sizes.managers, "m"), _default_names(sizes.workers, "w")
    existing = {name.lower() for name in (*managers, *workers)}
    for for_managers, names, size in ((True, managers, sizes.managers), (False, workers, sizes.workers)):
        same_role = [name for name, is_manager in required_hosts.items() if is_manager == for_managers]
        # A sequence means that the user named the nodes.
        if not isinstance(size, Sequence):
            _assign_names(names, [name for name in same_role if name.lower() not in existing], fixed=size is not None)
    assumed = AssumedCluster(managers, workers)
    if managers != _default_names(sizes.managers, "m"):
        assumed.options.append(f"--managers {','.join(managers)}")
    return assumed


def _default_names(size: int | Sequence[str] | None, letter: str) -> list[str]:
    if isinstance(size, Sequence):
        return list(size)
    count = NODES_PER_ROLE if size is None else size
    return [f"{letter}{i + 1}" for i in range(count)]


def _assign_names(names: list[str], missing: Sequence[str], *, fixed: bool) -> None:
    """Give the `missing` names to the last nodes, so that w1 stays w1. Add nodes if needed, unless `fixed`."""
    capacity = len(names) if fixed else max(len(names), min(len(missing), MAX_MANAGERS))
    for i, name in enumerate(missing[:capacity]):
        index = len(names) - min(len(missing), len(names)) + i
        names[index : index + 1] = [name]


def is_valid_hostname(name: str) -> bool:
    try:
        return bool(check_host(name))
    except ValueError:
        return False


# ---- properties of nodes ---------------------------------------------------------------------------------


class ClusterFitter:
    """A greedy search that changes hosts until each requirement matches enough of them, or no change helps."""

    def __init__(self, hosts: Sequence[HostConfig], user_keys: UserKeys, can_add_workers: bool) -> None:
        self.pinned: list[Requirement] = []  # services whose labels mark the one node that has their data
        self.hosts = {host.name: host for host in hosts}
        self.original_hosts = dict(self.hosts)
        # The properties that the user set: a set of keys for `labels` and `engine_labels`, and True for others.
        self.user_keys = user_keys
        self.can_add_workers = can_add_workers
        # For each host, the constraints that it must continue to satisfy.
        self.commitments: dict[str, list[tuple[Constraint, ...]]] = {name: [] for name in self.hosts}

    def matching_hosts(self, requirement: Requirement) -> list[str]:
        return [host.name for host in eligible(self.hosts.values(), requirement.constraints)]

    def satisfy(self, requirement: Requirement) -> None:
        """Change or add hosts until the desired number of them satisfies the requirement."""
        fitting = self.matching_hosts(requirement)
        while len(fitting) < requirement.desired_nodes:
            changed = self._cheapest_change(requirement, fitting)
            if changed is None and self.can_add_workers and self._add_worker(requirement):
                continue
            if changed is None:
                break
            self.hosts[changed.name] = changed
            fitting.append(changed.name)
        for name in fitting[: max(requirement.desired_nodes, 1)]:
            self.commitments[name].append(requirement.constraints)

    def add_spare(self, requirement: Requirement) -> None:
        """Make one extra node fit, a manager if necessary, so that the service survives the loss of a node."""
        fitting = self.matching_hosts(requirement)
        follows_pinned_data = any(pinned.labels <= requirement.labels for pinned in self.pinned)
        if len(fitting) == requirement.min_nodes and requirement.is_movable and not follows_pinned_data:
            changed = self._cheapest_change(requirement, fitting, allow_managers=True)
            if changed is None and self.can_add_workers and self._add_worker(requirement):
                changed = self._cheapest_change(requirement, fitting)
            if changed is not None:
                self.hosts[changed.name] = changed
                self.commitments[changed.name].append(requirement.constraints)
                fitting.append(changed.name)
        self._add_generic_resources(requirement, fitting)

    def _cheapest_change(
        self, requirement: Requirement, fitting: Sequence[str], allow_managers: bool = False
    ) -> HostConfig | None:
        """Return the host that is easiest to adapt, already adapted. Prefer workers, then hosts with few labels."""
        skips_managers = self.can_add_workers and not allow_managers  # a new worker is the better choice
        candidates: list[tuple[tuple[bool, int], HostConfig]] = []
        for name, host in self.hosts.items():
            is_needless_manager = host.role == "manager" and not requirement.needs_manager
            if name in fitting or host.availability != "active":
                continue
            if is_needless_manager and skips_managers:
                continue
            changed = self._adapt_host(host, requirement.constraints)
            if changed is not None:
                property_count = len(host.labels) + len(host.engine_labels) + (0 if host.platform == LINUX else 1)
                candidates.append(((is_needless_manager, property_count), changed))
        _, cheapest = min(candidates, key=lambda candidate: candidate[0], default=(None, None))
        return cheapest

    def _adapt_host(self, host: HostConfig, constraints: Sequence[Constraint]) -> HostConfig | None:
        """Return the host changed to satisfy the constraints, or None if that is impossible or breaks earlier ones."""
        before = host
        for c in constraints:
            if satisfies(host, (c,)):
                continue
            changed = self._with_property(host, before, c) if c.equal else None
            if changed is None:
                return None
            host = changed
        others = self.commitments[host.name]
        fits = satisfies(host, constraints) and all(satisfies(host, earlier) for earlier in others)
        return host if fits else None

    def _with_property(self, host: HostConfig, before: HostConfig, c: Constraint) -> HostConfig | None:
        """Return the host with the label or platform that the constraint requires, or None if that is not allowed.

        `before` is the host before any constraint of this service was applied. Only a default platform may be changed.
        """
        key = c.key.lower()
        if key.startswith(NODE_LABEL_PREFIX):
            label = c.key[len(NODE_LABEL_PREFIX) :]
            is_unset = label not in host.labels and label not in self.user_keys.labels
            return replace(host, labels={**host.labels, label: c.value}) if is_unset else None
        if key.startswith(ENGINE_LABEL_PREFIX):
            label = c.key[len(ENGINE_LABEL_PREFIX) :]
            is_unset = label not in host.engine_labels and label not in self.user_keys.engine_labels
            return replace(host, engine_labels={**host.engine_labels, label: c.value}) if is_unset else None
        if key in (_OS, _ARCH) and "platform" not in self.user_keys.properties and before.platform == LINUX:
            platform = host.platform
            if key == _OS and c.value.lower() in SYSTEMS:
                return replace(host, platform=Platform(c.value.lower(), platform.architecture))
            if key == _ARCH and c.value.lower() in ARCHITECTURES:
                return replace(host, platform=Platform(platform.os, c.value.lower()))
        return None

    def _add_worker(self, requirement: Requirement) -> bool:
        """Add a worker if a new one could run the service, and return True if one was added."""
        name = next(f"w{i}" for i in count(1) if f"w{i}" not in self.hosts)
        new = HostConfig(name, "worker")
        workers = [host for host in self.hosts.values() if host.role == "worker"]
        self.commitments[name] = []
        if len(workers) >= MAX_WORKERS or self._adapt_host(new, requirement.constraints) is None:
            return False
        self.hosts[name] = new
        return True

    def _add_generic_resources(self, requirement: Requirement, fitting: Sequence[str]) -> None:
        resources = requirement.spec.task.resources
        reserved = resources.reservations.generic if resources else ()
        if not reserved or "generic_resources" in self.user_keys.properties:
            return
        spares = 1 if requirement.is_movable else 0
        node_count = max(requirement.desired_nodes, requirement.min_nodes + spares)
        chosen = sorted(fitting, key=lambda name: self.hosts[name].role == "manager")[:node_count]
        per_node = ceil(_replicas(requirement.spec) / max(1, len(chosen) - spares))
        for name in chosen:
            counts = {resource.kind: resource.count for resource in self.hosts[name].generic_resources}
            for reservation in reserved:
                counts[reservation.kind] = counts.get(reservation.kind, 0) + reservation.count * per_node
            generic = tuple(GenericResource(kind, number) for kind, number in counts.items())
            self.hosts[name] = replace(self.hosts[name], generic_resources=generic)

    # -- properties that all nodes get --
    def add_spread_labels(self, services: Sequence[ServiceSpec]) -> None:
        """Add each label that a placement preference uses and no node has, with three values in each role."""
        placements = [spec.task.placement for spec in services if spec.task.placement]
        for text in dict.fromkeys(text for placement in placements for text in placement.preferences):
            label = text[len(NODE_LABEL_PREFIX) :] if text.lower().startswith(NODE_LABEL_PREFIX) else ""
            if not label or label in self.user_keys.labels or any(label in h.labels for h in self.hosts.values()):
                continue
            seen = {"manager": 0, "worker": 0}
            for name, host in self.hosts.items():
                value = "abc"[seen[host.role] % 3]
                seen[host.role] += 1
                self.hosts[name] = replace(host, labels={**host.labels, label: value})

    def add_plugins(self, services: Sequence[ServiceSpec], networks: Sequence[NetworkSpec]) -> None:
        if "plugins" in self.user_keys.properties:
            return
        required = [("Network", network.driver) for network in networks]
        for spec in services:
            mounts = spec.task.container.mounts
            required += [("Volume", m.volume_driver) for m in mounts if m.type == "volume" and m.volume_driver]
            log = spec.task.log_driver
            if log is not None and log.name != "none":
                required.append(("Log", log.name))
        named = [(kind, name) for kind, name in required if name not in ("", "default")]
        missing = tuple(dict.fromkeys(plugin for plugin in named if plugin not in BUILT_IN_PLUGINS))
        if missing:
            self.hosts = {name: replace(host, plugins=missing) for name, host in self.hosts.items()}

    def add_capacity(self, requirements: Sequence[Requirement]) -> None:
        """Give the nodes enough CPUs and memory for the reservations, even during an update with one node lost."""
        cpu_limit = 0.0  # the highest of any service; an engine rejects a limit of more CPUs than it has
        cpus, memory = dict.fromkeys(self.hosts, 0.0), dict.fromkeys(self.hosts, 0)
        for requirement in requirements:
            resources = requirement.spec.task.resources
            fitting = self.matching_hosts(requirement)
            if resources is None or not fitting:
                continue
            cpu_limit = max(cpu_limit, resources.limits.nano_cpus / 1e9)
            surviving_nodes = max(1, len(fitting) - 1)
            per_node = ceil(_replicas(requirement.spec) / surviving_nodes) + 1  # an update can start one extra task
            for name in fitting:
                cpus[name] += per_node * resources.reservations.nano_cpus / 1e9
                memory[name] += per_node * resources.reservations.memory_bytes
        for name, host in self.hosts.items():
            if "cpus" not in self.user_keys.properties:
                host = replace(host, cpus=_double_until(host.cpus, max(cpu_limit, *cpus.values())))
            if "memory" not in self.user_keys.properties:
                host = replace(host, memory=int(_double_until(host.memory, max(memory.values()))))
            self.hosts[name] = host


def _double_until(value: float, until: float) -> float:
    while value < until:
        value *= 2
    return value


def fit_cluster(
    assumed: AssumedCluster,
    hosts: Sequence[HostConfig],
    user_keys: UserKeys,
    sizes: ClusterSize,
    services: Sequence[ServiceSpec],
    networks: Sequence[NetworkSpec],
) -> AssumedCluster:
    """Fit the cluster to the services. `hosts` are the nodes of `assumed`, with the user's settings applied."""
    fitter = ClusterFitter(hosts, user_keys, can_add_workers=sizes.workers is None)
    all_requirements = requirements_of(services)
    fitter.pinned = [requirement for requirement in all_requirements if requirement.is_pinned]
    for requirement in all_requirements:
        fitter.satisfy(requirement)
    for requirement in all_requirements:
        fitter.add_spare(requirement)
    fitter.add_spread_labels(services)
    fitter.add_plugins(services, networks)
    fitter.add_capacity(all_requirements)
    workers = [host.name for host in fitter.hosts.values() if host.role == "worker"]
    options = list(assumed.options)
    if workers != _default_names(sizes.workers, "w") and not isinstance(sizes.workers, Sequence):
        has_default_names = workers == _default_names(len(workers), "w")
        options.append(f"--workers {len(workers) if has_default_names else ','.join(workers)}")
    nodes = {
        name: _changed_keys(fitter.original_hosts.get(name, HostConfig(name, "worker")), host)
        for name, host in fitter.hosts.items()
    }
    changed_nodes = {name: keys for name, keys in nodes.items() if keys}
    return AssumedCluster(assumed.managers, workers, changed_nodes, [*options, *_options(nodes)])


def _changed_keys(before: HostConfig, host: HostConfig) -> dict[str, Any]:
    """Return the properties in which `host` differs from `before`, in the format of `cluster: {nodes: …}`."""
    keys: dict[str, Any] = {}
    for key in ("labels", "engine_labels"):
        old = getattr(before, key)
        new = {label: value for label, value in getattr(host, key).items() if label not in old}
        if new:
            keys[key] = new
    if host.platform != before.platform:
        keys["platform"] = str(host.platform)
    if host.generic_resources != before.generic_resources:
        keys["generic_resources"] = [f"{resource.kind}={resource.count}" for resource in host.generic_resources]
    if host.plugins != before.plugins:
        keys["plugins"] = [f"{kind.lower()}:{name}" for kind, name in host.plugins]
    if host.cpus != before.cpus:
        keys["cpus"] = host.cpus
    if host.memory != before.memory:
        keys["memory"] = f"{host.memory >> 30}GiB"
    return keys


# ---- as options ------------------------------------------------------------------------------------------


def _options(nodes: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Format node properties as `--label` and `--node` options, with adjacent nodes joined into ranges."""
    nodes_by_option = group_pairs((pair, name) for name, keys in nodes.items() for pair in _pairs(keys))
    order = list(nodes)
    return [
        f"--{option} {shell_quote(f'{selector}:{text}')}"
        for (option, text), names in nodes_by_option.items()
        for selector in ranges(names, order)
    ]


def _pairs(keys: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield (option, KEY=VALUE) for each property of a node."""
    for key, value in keys.items():
        if key == "labels":
            yield from (("label", f"{label}={text}") for label, text in value.items())
        elif key == "engine_labels":
            yield from (("node", f"engine_labels.{label}={text}") for label, text in value.items())
        elif isinstance(value, list):
            yield "node", f"{key}={','.join(value)}"
        else:
            yield "node", f"{key}={value:g}" if isinstance(value, float) else f"{key}={value}"


def ranges(names: Sequence[str], order: Sequence[str]) -> list[str]:
    """Join names that are adjacent in `order` into ranges such as `w1..w3`."""
    runs: list[list[str]] = []
    for name in names:
        if runs and order.index(runs[-1][-1]) + 1 == order.index(name):
            runs[-1].append(name)
        else:
            runs.append([name])
    return [run[0] if len(run) == 1 else f"{run[0]}..{run[-1]}" for run in runs]
