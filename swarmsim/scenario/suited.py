"""Builds a default cluster on which a stack's services can be placed, for a stack file without a scenario.

`name_nodes` starts with three managers and three workers, and names them to match `node.hostname ==` constraints.
`fit_cluster` then adds labels, platforms, generic resources, plugins, CPUs and memory, until each service fits as many
nodes as its replicas need, plus a spare. It adds workers if the services' constraints conflict. All assumptions are
returned as command-line options, which the user can copy and edit.

The user's own settings are never changed. If the user puts a label on any node, it is not assumed for any other.

A service with one replica, local data and a label constraint is *pinned* to the node that has its data. Its label is
assumed on only one node, unless another service needs the label on more nodes to place its replicas.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count
from typing import Any

from ..api.constraints import Constraint
from ..api.mounts import local_data
from ..api.objects import BUILT_IN_PLUGINS, LINUX
from ..api.specs import GenericResource, Global, NetworkSpec, Platform, Replicated, ServiceSpec
from .placeable import ENGINE_LABEL, LABEL, constraints_of, eligible, satisfies, tasks_per_node
from .schema import MAX_MANAGERS, HostWords
from .words import check_host

#: The default number of nodes of each role, and the number of nodes over which a large service is spread.
PLAIN, SPREAD = 3, 3
#: No workers are added beyond this number. A stack that needs more should come with a description of its cluster.
MAX_WORKERS = 50
#: The platforms as engines report them in `docker info`. No engine reports amd64 or arm64.
SYSTEMS = ("linux", "windows")
MACHINES = ("x86_64", "aarch64", "armv7l", "armv6l", "i686", "ppc64le", "s390x", "riscv64")

_HOSTNAME, _ROLE, _OS, _ARCH = "node.hostname", "node.role", "node.platform.os", "node.platform.arch"


@dataclass(frozen=True)
class Said:
    """The managers and workers that the user specified, as a count or as names. None means unspecified."""

    managers: int | Sequence[str] | None = None
    workers: int | Sequence[str] | None = None


@dataclass
class Assumed:
    """The nodes on which a stack can be placed, and the assumptions about them as command-line options."""

    managers: list[str]
    workers: list[str]
    nodes: dict[str, dict[str, Any]] = field(default_factory=dict)  # in the format of `cluster: {nodes: …}`
    options: list[str] = field(default_factory=list)


# ---- requirements of services ----------------------------------------------------------------------------


@dataclass(frozen=True)
class Wish:
    """The requirements that a service places on the cluster's nodes."""

    spec: ServiceSpec
    constraints: tuple[Constraint, ...]
    #: The number of nodes that should satisfy the constraints.
    spread: int
    #: With fewer matching nodes than this, tasks stay pending.
    least: int

    def equal(self, key: str) -> str:
        """Return the value that an `==` constraint requires for this key, or ""."""
        return next((c.value for c in self.constraints if c.equal and c.key.lower() == key), "")

    @property
    def movable(self) -> bool:
        """True if the service's tasks can move to another node."""
        return not isinstance(self.spec.mode, Global) and not self.equal(_HOSTNAME) and not self.pins

    @property
    def labels(self) -> frozenset[tuple[str, str]]:
        """The node labels and engine labels that the service requires."""
        required = (c for c in self.constraints if c.equal and c.key.lower().startswith((LABEL, ENGINE_LABEL)))
        return frozenset((c.key, c.value.lower()) for c in required)

    @property
    def pins(self) -> bool:
        """True if labels tie the service's only replica to the node that has its data."""
        return self.spec.mode == Replicated(1) and bool(self.labels) and bool(local_data(self.spec.task.container))

    @property
    def for_managers(self) -> bool:
        return any(c.key.lower() == _ROLE and c.equal == (c.value.lower() == "manager") for c in self.constraints)


def wishes(services: Sequence[ServiceSpec]) -> list[Wish]:
    """Return the services' requirements, most restrictive first: by hostname, role, and number of constraints."""
    unsorted = [_wish(spec, constraints) for spec in services if (constraints := constraints_of(spec)) is not None]
    return sorted(unsorted, key=lambda r: (not r.equal(_HOSTNAME), not r.for_managers, -len(r.constraints)))


def _wish(spec: ServiceSpec, constraints: tuple[Constraint, ...]) -> Wish:
    replicas = spec.mode.replicas if isinstance(spec.mode, Replicated) else 1
    per_node = tasks_per_node(spec)
    # A service that is scaled to zero needs no node only if it sets `max_replicas_per_node`.
    is_limited = bool(spec.task.placement and spec.task.placement.max_replicas)
    min_nodes = max(-(-replicas // per_node) if per_node else 0, 0 if is_limited else 1)
    desired_nodes = max(min_nodes, min(replicas, SPREAD))
    if isinstance(spec.mode, Global):
        desired_nodes = 2
    if any(c.equal and c.key.lower() == _HOSTNAME for c in constraints):
        desired_nodes = min_nodes = 1
    return Wish(spec, constraints, desired_nodes, min_nodes)


# ---- names -----------------------------------------------------------------------------------------------


def names(services: Sequence[ServiceSpec], sizes: Said) -> Assumed:
    """Name the nodes. Unless the user named them, some get the hostnames that constraints require."""
    required_hosts: dict[str, bool] = {}
    for requirement in wishes(services):
        name = requirement.equal(_HOSTNAME)
        if name and _can_name(name) and name.lower() not in [known.lower() for known in required_hosts]:
            required_hosts[name] = requirement.for_managers
    managers, workers = _plain(sizes.managers, "m"), _plain(sizes.workers, "w")
    can_rename = {"m": not isinstance(sizes.managers, Sequence), "w": not isinstance(sizes.workers, Sequence)}
    existing = {name.lower() for name in (*managers, *workers)}
    for letter, names, specified in (("m", managers, sizes.managers), ("w", workers, sizes.workers)):
        same_role = [name for name, is_manager in required_hosts.items() if is_manager == (letter == "m")]
        missing = [name for name in same_role if name.lower() not in existing]
        if can_rename[letter]:
            _call(names, missing, fixed=specified is not None)
    assumed = Assumed(managers, workers)
    if can_rename["m"] and managers != _plain(sizes.managers, "m"):
        assumed.options.append(f"--managers {','.join(managers)}")
    return assumed


def _plain(size: int | Sequence[str] | None, letter: str) -> list[str]:
    if isinstance(size, Sequence):
        return list(size)
    return [f"{letter}{i + 1}" for i in range(PLAIN if size is None else size)]


def _call(names: list[str], missing: Sequence[str], *, fixed: bool) -> None:
    """Give the `missing` names to the last nodes, so that w1 stays w1. Add nodes if needed, unless `fixed`."""
    capacity = len(names) if fixed else max(len(names), min(len(missing), MAX_MANAGERS))
    for i, name in enumerate(missing[:capacity]):
        index = len(names) - min(len(missing), len(names)) + i
        names[index : index + 1] = [name]


def _can_name(name: str) -> bool:
    try:
        return bool(check_host(name))
    except ValueError:
        return False


# ---- properties of nodes ---------------------------------------------------------------------------------


class Suiting:
    """A greedy search that changes hosts until each requirement matches enough of them, or no change helps."""

    def __init__(self, hosts: Sequence[HostWords], user_keys: Mapping[str, Any], grows: bool) -> None:
        self.pinning: list[Wish] = []  # services whose labels mark the one node that has their data
        self.hosts = {host.name: host for host in hosts}
        self.known = {host.name: host for host in hosts}  # the hosts before any change
        # The properties that the user set: a set of keys for `labels` and `engine_labels`, and True for others.
        self.given = user_keys
        self.grows = grows
        # For each host, the constraints that it must continue to satisfy.
        self.relied: dict[str, list[tuple[Constraint, ...]]] = {name: [] for name in self.hosts}

    def fits(self, requirement: Wish) -> list[str]:
        return [host.name for host in eligible(self.hosts.values(), requirement.constraints)]

    def fulfil(self, requirement: Wish) -> None:
        """Change or add hosts until the desired number of them satisfies the requirement."""
        fitting = self.fits(requirement)
        while len(fitting) < requirement.spread:
            changed = self._changed(requirement, fitting)
            if changed is None and self.grows and self._add(requirement):
                continue
            if changed is None:
                break
            self.hosts[changed.name] = changed
            fitting.append(changed.name)
        for name in fitting[: max(requirement.spread, 1)]:
            self.relied[name].append(requirement.constraints)

    def spare(self, requirement: Wish) -> None:
        """Make one extra node fit, a manager if necessary, so that the service survives the loss of a node."""
        fitting = self.fits(requirement)
        follows_pinned_data = any(pinned.labels <= requirement.labels for pinned in self.pinning)
        if len(fitting) == requirement.least and requirement.movable and not follows_pinned_data:
            changed = self._changed(requirement, fitting, managers=True)
            if changed is None and self.grows and self._add(requirement):
                changed = self._changed(requirement, fitting)
            if changed is not None:
                self.hosts[changed.name] = changed
                self.relied[changed.name].append(requirement.constraints)
                fitting.append(changed.name)
        self._generic(requirement, fitting)

    def _changed(self, requirement: Wish, fitting: Sequence[str], managers: bool = False) -> HostWords | None:
        """Return the host that is easiest to adapt, already adapted. Prefer workers, then hosts with few labels."""
        best: tuple[tuple[bool, int], HostWords] | None = None
        for name, host in self.hosts.items():
            manager = host.role == "manager" and not requirement.for_managers
            if name in fitting or not _takes(host) or (manager and self.grows and not managers):
                continue
            changed = self._extended(host, requirement.constraints)
            if changed is not None:
                cost = (manager, len(host.labels) + len(host.engine_labels) + (host.platform != LINUX))
                if best is None or cost < best[0]:
                    best = cost, changed
        return best[1] if best else None

    def _extended(self, host: HostWords, constraints: Sequence[Constraint]) -> HostWords | None:
        """Return the host changed to satisfy the constraints, or None if that is impossible or breaks earlier ones."""
        before = host
        for c in constraints:
            if satisfies(host, (c,)):
                continue
            changed = self._with(host, before, c) if c.equal else None
            if changed is None:
                return None
            host = changed
        others = self.relied[host.name]
        fits = satisfies(host, constraints) and all(satisfies(host, earlier) for earlier in others)
        return host if fits else None

    def _with(self, host: HostWords, before: HostWords, c: Constraint) -> HostWords | None:
        key = c.key.lower()
        if key.startswith(LABEL):
            label = c.key[len(LABEL) :]
            is_free = label not in host.labels and label not in self.given["labels"]
            return replace(host, labels={**host.labels, label: c.value}) if is_free else None
        if key.startswith(ENGINE_LABEL):
            label = c.key[len(ENGINE_LABEL) :]
            is_free = label not in host.engine_labels and label not in self.given["engine_labels"]
            return replace(host, engine_labels={**host.engine_labels, label: c.value}) if is_free else None
        if key in (_OS, _ARCH) and "platform" not in self.given and before.platform == LINUX:
            platform = host.platform
            if key == _OS and c.value.lower() in SYSTEMS:
                return replace(host, platform=Platform(c.value.lower(), platform.architecture))
            if key == _ARCH and c.value.lower() in MACHINES:
                return replace(host, platform=Platform(platform.os, c.value.lower()))
        return None

    def _add(self, requirement: Wish) -> bool:
        """Add a worker if a new one could run the service, and return True if one was added."""
        name = next(f"w{i}" for i in count(1) if f"w{i}" not in self.hosts)
        new = HostWords(name, "worker")
        workers = [host for host in self.hosts.values() if host.role == "worker"]
        self.relied[name] = []
        if len(workers) >= MAX_WORKERS or self._extended(new, requirement.constraints) is None:
            return False
        self.hosts[name] = new
        return True

    def _generic(self, requirement: Wish, fitting: Sequence[str]) -> None:
        resources = requirement.spec.task.resources
        kinds = resources.reservations.generic if resources else ()
        if not kinds or "generic_resources" in self.given:
            return
        replicas = requirement.spec.mode.replicas if isinstance(requirement.spec.mode, Replicated) else 1
        spares = 1 if requirement.movable else 0
        node_count = max(requirement.spread, requirement.least + spares)
        chosen = sorted(fitting, key=lambda name: self.hosts[name].role == "manager")[:node_count]
        for name in chosen:
            counts = {resource.kind: resource.count for resource in self.hosts[name].generic_resources}
            for kind in kinds:
                per_node = -(-replicas // max(1, len(chosen) - spares))
                counts[kind.kind] = counts.get(kind.kind, 0) + kind.count * per_node
            generic = tuple(GenericResource(kind, number) for kind, number in counts.items())
            self.hosts[name] = replace(self.hosts[name], generic_resources=generic)

    # -- properties that all nodes get --
    def zones(self, services: Sequence[ServiceSpec]) -> None:
        """Add each label that a placement preference uses and no node has, with three values in each role."""
        placements = [spec.task.placement for spec in services if spec.task.placement]
        for text in dict.fromkeys(text for placement in placements for text in placement.preferences):
            label = text[len(LABEL) :] if text.lower().startswith(LABEL) else ""
            if not label or label in self.given["labels"] or any(label in h.labels for h in self.hosts.values()):
                continue
            seen = {"manager": 0, "worker": 0}
            for name, host in self.hosts.items():
                value = "abc"[seen[host.role] % 3]
                seen[host.role] += 1
                self.hosts[name] = replace(host, labels={**host.labels, label: value})

    def plugins(self, services: Sequence[ServiceSpec], networks: Sequence[NetworkSpec]) -> None:
        if "plugins" in self.given:
            return
        required = [("Network", network.driver) for network in networks]
        for spec in services:
            mounts = spec.task.container.mounts
            required += [("Volume", m.volume_driver) for m in mounts if m.type == "volume" and m.volume_driver]
            log = spec.task.log_driver
            required += [("Log", log.name)] if log is not None and log.name not in ("", "none") else []
        new = tuple(
            dict.fromkeys(
                plugin for plugin in required if plugin not in BUILT_IN_PLUGINS and plugin[1] not in ("", "default")
            )
        )
        for name, host in self.hosts.items() if new else ():
            self.hosts[name] = replace(host, plugins=new)

    def room(self, requirements: Sequence[Wish]) -> None:
        """Give the nodes enough CPUs and memory for the reservations, even during an update with one node lost."""
        limit = 0.0  # an engine rejects a limit of more CPUs than it has
        cpus, memory = dict.fromkeys(self.hosts, 0.0), dict.fromkeys(self.hosts, 0)
        for requirement in requirements:
            resources = requirement.spec.task.resources
            fitting = self.fits(requirement)
            if resources is None or not fitting:
                continue
            limit = max(limit, resources.limits.nano_cpus / 1e9)
            replicas = requirement.spec.mode.replicas if isinstance(requirement.spec.mode, Replicated) else 1
            per_node = -(-replicas // max(1, len(fitting) - 1)) + 1
            for name in fitting:
                cpus[name] += per_node * resources.reservations.nano_cpus / 1e9
                memory[name] += per_node * resources.reservations.memory_bytes
        for name, host in self.hosts.items():
            if "cpus" not in self.given:
                host = replace(host, cpus=_doubled(host.cpus, max(limit, *cpus.values())))
            if "memory" not in self.given:
                host = replace(host, memory=int(_doubled(host.memory, max(memory.values()))))
            self.hosts[name] = host


def _doubled(value: float, until: float) -> float:
    while value < until:
        value *= 2
    return value


def _takes(host: HostWords) -> bool:
    return host.availability == "active"


def suit(
    assumed: Assumed,
    hosts: Sequence[HostWords],
    user_keys: Mapping[str, Any],
    sizes: Said,
    services: Sequence[ServiceSpec],
    networks: Sequence[NetworkSpec],
) -> Assumed:
    """Fit the cluster to the services. `hosts` are the nodes of `assumed`, with the user's settings applied."""
    fitter = Suiting(hosts, user_keys, grows=sizes.workers is None)
    all_requirements = wishes(services)
    fitter.pinning = [requirement for requirement in all_requirements if requirement.pins]
    for requirement in all_requirements:
        fitter.fulfil(requirement)
    for requirement in all_requirements:
        fitter.spare(requirement)
    fitter.zones(services)
    fitter.plugins(services, networks)
    fitter.room(all_requirements)
    workers = [host.name for host in fitter.hosts.values() if host.role == "worker"]
    options = list(assumed.options)
    if workers != _plain(sizes.workers, "w") and not isinstance(sizes.workers, Sequence):
        plain = workers == _plain(len(workers), "w")
        options.append(f"--workers {len(workers) if plain else ','.join(workers)}")
    nodes = {name: _new(fitter.known.get(name, HostWords(name, "worker")), host) for name, host in fitter.hosts.items()}
    return Assumed(assumed.managers, workers, {k: v for k, v in nodes.items() if v}, [*options, *_options(nodes)])


def _new(before: HostWords, host: HostWords) -> dict[str, Any]:
    """Return the properties in which `host` differs from `before`, in the format of `cluster: {nodes: …}`."""
    keys: dict[str, Any] = {}
    for key in ("labels", "engine_labels"):
        old = getattr(before, key)
        new = {label: value for label, value in getattr(host, key).items() if label not in old}
        keys |= {key: new} if new else {}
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
    holders: dict[tuple[str, str], list[str]] = {}
    for name, keys in nodes.items():
        for pair in _pairs(keys):
            holders.setdefault(pair, []).append(name)
    order = list(nodes)
    return [
        f"--{option} {shlex.quote(f'{selector}:{text}')}"
        for (option, text), names in holders.items()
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


__all__ = ["Assumed", "Said", "names", "ranges", "suit"]
