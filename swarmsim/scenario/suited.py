"""A cluster that suits a stack: made of what its services ask of their nodes, where the user has said nothing.

`names` finds the nodes: three managers and three workers, called as `node.hostname ==` asks. `suit` gives them labels,
platforms, generic resources, plugins, cpus and memory, so that each service fits as many nodes as its replicas need,
and one more that takes over when a node is lost; where services exclude each other, workers are added. What it assumed
comes back as command-line options, to be copied and changed. What the user has said is never changed: a label that she
gives to any node is hers on all of them.

One replica with local data and a label constraint is how data is pinned to a node. Such a label is assumed on one node
only, unless another service needs it on more nodes to place its replicas.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count
from typing import Any

from ..api.constraints import Constraint
from ..api.mounts import local_data
from ..api.objects import BUILT_IN, LINUX
from ..api.specs import GenericResource, Global, NetworkSpec, Platform, Replicated, ServiceSpec
from .placeable import ENGINE_LABEL, LABEL, constraints_of, eligible, satisfies, tasks_per_node
from .schema import MAX_MANAGERS, HostWords
from .words import check_host

#: How many nodes of each role a plain cluster has, and how many a service with many replicas is spread over.
PLAIN, SPREAD = 3, 3
#: More workers than this are not added: a file that needs them is a description of a real cluster.
MAX_WORKERS = 50
#: What engines say of their machine (`docker info`): no node is ever called amd64 or arm64.
SYSTEMS = ("linux", "windows")
MACHINES = ("x86_64", "aarch64", "armv7l", "armv6l", "i686", "ppc64le", "s390x", "riscv64")

_HOSTNAME, _ROLE, _OS, _ARCH = "node.hostname", "node.role", "node.platform.os", "node.platform.arch"


@dataclass(frozen=True)
class Said:
    """What the user has said: the names of managers and workers, or their number; None: nothing."""

    managers: int | Sequence[str] | None = None
    workers: int | Sequence[str] | None = None


@dataclass
class Assumed:
    """Nodes that suit a stack, and what of it was assumed, as options of the command line."""

    managers: list[str]
    workers: list[str]
    nodes: dict[str, dict[str, Any]] = field(default_factory=dict)  # in the words of `cluster: {nodes: …}`
    options: list[str] = field(default_factory=list)


# ---- what services ask -----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Wish:
    """What one service asks of its nodes. `spread`: so many shall fit; `least`: with fewer, tasks stay pending."""

    spec: ServiceSpec
    constraints: tuple[Constraint, ...]
    spread: int
    least: int

    def equal(self, key: str) -> str:
        """The value that it asks of a property, or ""."""
        return next((c.value for c in self.constraints if c.equal and c.key.lower() == key), "")

    @property
    def movable(self) -> bool:
        """Could a task of it go on elsewhere?"""
        return not isinstance(self.spec.mode, Global) and not self.equal(_HOSTNAME) and not self.pins

    @property
    def labels(self) -> frozenset[tuple[str, str]]:
        """The node labels and engine labels that it requires."""
        required = (c for c in self.constraints if c.equal and c.key.lower().startswith((LABEL, ENGINE_LABEL)))
        return frozenset((c.key, c.value.lower()) for c in required)

    @property
    def pins(self) -> bool:
        """Do its labels tie its only replica to the node that has its data?"""
        return self.spec.mode == Replicated(1) and bool(self.labels) and bool(local_data(self.spec.task.container))

    @property
    def for_managers(self) -> bool:
        return any(c.key.lower() == _ROLE and c.equal == (c.value.lower() == "manager") for c in self.constraints)


def wishes(services: Sequence[ServiceSpec]) -> list[Wish]:
    """Those that leave least choice first: a hostname, then a role, then more constraints."""
    found = [_wish(spec, constraints) for spec in services if (constraints := constraints_of(spec)) is not None]
    return sorted(found, key=lambda w: (not w.equal(_HOSTNAME), not w.for_managers, -len(w.constraints)))


def _wish(spec: ServiceSpec, constraints: tuple[Constraint, ...]) -> Wish:
    replicas = spec.mode.replicas if isinstance(spec.mode, Replicated) else 1
    per_node = tasks_per_node(spec)
    # A service that is scaled to zero needs no node only if it sets `max_replicas_per_node`.
    is_limited = bool(spec.task.placement and spec.task.placement.max_replicas)
    least = max(-(-replicas // per_node) if per_node else 0, 0 if is_limited else 1)
    spread = max(least, min(replicas, SPREAD))
    if isinstance(spec.mode, Global):
        spread = 2
    if any(c.equal and c.key.lower() == _HOSTNAME for c in constraints):
        spread = least = 1
    return Wish(spec, constraints, spread, least)


# ---- names -----------------------------------------------------------------------------------------------


def names(services: Sequence[ServiceSpec], said: Said) -> Assumed:
    """The nodes: as the user says; else three of each role, some of them called as the stack asks."""
    wanted: dict[str, bool] = {}
    for wish in wishes(services):
        name = wish.equal(_HOSTNAME)
        if name and _can_name(name) and name.lower() not in [known.lower() for known in wanted]:
            wanted[name] = wish.for_managers
    managers, workers = _plain(said.managers, "m"), _plain(said.workers, "w")
    free = {"m": not isinstance(said.managers, Sequence), "w": not isinstance(said.workers, Sequence)}
    there = {name.lower() for name in (*managers, *workers)}
    for letter, names, given in (("m", managers, said.managers), ("w", workers, said.workers)):
        missing = [name for name, leads in wanted.items() if leads == (letter == "m") and name.lower() not in there]
        if free[letter]:
            _call(names, missing, fixed=given is not None)
    assumed = Assumed(managers, workers)
    if free["m"] and managers != _plain(said.managers, "m"):
        assumed.options.append(f"--managers {','.join(managers)}")
    return assumed


def _plain(said: int | Sequence[str] | None, letter: str) -> list[str]:
    if isinstance(said, Sequence):
        return list(said)
    return [f"{letter}{i + 1}" for i in range(PLAIN if said is None else said)]


def _call(names: list[str], missing: Sequence[str], *, fixed: bool) -> None:
    """The last nodes get the names, so that w1 stays w1; where there are more names than nodes, nodes are added."""
    room = len(names) if fixed else max(len(names), min(len(missing), MAX_MANAGERS))
    for i, name in enumerate(missing[:room]):
        at = len(names) - min(len(missing), len(names)) + i
        names[at : at + 1] = [name]


def _can_name(name: str) -> bool:
    try:
        return bool(check_host(name))
    except ValueError:
        return False


# ---- what nodes have -------------------------------------------------------------------------------------


class Suiting:
    """One search: hosts change until each wish fits as many as it needs, or nothing can be changed any more."""

    def __init__(self, hosts: Sequence[HostWords], given: Mapping[str, Any], grows: bool) -> None:
        self.pinning: list[Wish] = []  # services whose labels mark the one node that has their data
        self.hosts = {host.name: host for host in hosts}
        self.known = {host.name: host for host in hosts}  # as they were
        self.given = given  # what the user has said: `labels` and `engine_labels` by key, other words by name
        self.grows = grows
        self.relied: dict[str, list[tuple[Constraint, ...]]] = {name: [] for name in self.hosts}

    def fits(self, wish: Wish) -> list[str]:
        return [host.name for host in eligible(self.hosts.values(), wish.constraints)]

    def fulfil(self, wish: Wish) -> None:
        fitting = self.fits(wish)
        while len(fitting) < wish.spread:
            changed = self._changed(wish, fitting)
            if changed is None and self.grows and self._add(wish):
                continue
            if changed is None:
                break
            self.hosts[changed.name] = changed
            fitting.append(changed.name)
        for name in fitting[: max(wish.spread, 1)]:
            self.relied[name].append(wish.constraints)

    def spare(self, wish: Wish) -> None:
        """One node more than it needs, if need be a manager: so the loss of one is no loss of the service."""
        fitting = self.fits(wish)
        beside_data = any(pinned.labels <= wish.labels for pinned in self.pinning)
        if len(fitting) == wish.least and wish.movable and not beside_data:
            changed = self._changed(wish, fitting, managers=True)
            if changed is None and self.grows and self._add(wish):
                changed = self._changed(wish, fitting)
            if changed is not None:
                self.hosts[changed.name] = changed
                self.relied[changed.name].append(wish.constraints)
                fitting.append(changed.name)
        self._generic(wish, fitting)

    def _changed(self, wish: Wish, fitting: Sequence[str], managers: bool = False) -> HostWords | None:
        """The host that takes least to fit: a worker before a manager, one with few labels before one with many."""
        best: tuple[tuple[bool, int], HostWords] | None = None
        for name, host in self.hosts.items():
            manager = host.role == "manager" and not wish.for_managers
            if name in fitting or not _takes(host) or (manager and self.grows and not managers):
                continue
            changed = self._extended(host, wish.constraints)
            if changed is not None:
                cost = (manager, len(host.labels) + len(host.engine_labels) + (host.platform != LINUX))
                if best is None or cost < best[0]:
                    best = cost, changed
        return best[1] if best else None

    def _extended(self, host: HostWords, constraints: Sequence[Constraint]) -> HostWords | None:
        """With what these ask; None where the host cannot have it, or where it would fail those who rely on it."""
        before = host
        for c in constraints:
            if satisfies(host, (c,)):
                continue
            changed = self._with(host, before, c) if c.equal else None
            if changed is None:
                return None
            host = changed
        others = self.relied[host.name]
        fits = satisfies(host, constraints) and all(satisfies(host, one) for one in others)
        return host if fits else None

    def _with(self, host: HostWords, before: HostWords, c: Constraint) -> HostWords | None:
        key = c.key.lower()
        if key.startswith(LABEL):
            label = c.key[len(LABEL) :]
            free = label not in host.labels and label not in self.given["labels"]
            return replace(host, labels={**host.labels, label: c.value}) if free else None
        if key.startswith(ENGINE_LABEL):
            label = c.key[len(ENGINE_LABEL) :]
            free = label not in host.engine_labels and label not in self.given["engine_labels"]
            return replace(host, engine_labels={**host.engine_labels, label: c.value}) if free else None
        if key in (_OS, _ARCH) and "platform" not in self.given and before.platform == LINUX:
            platform = host.platform
            if key == _OS and c.value.lower() in SYSTEMS:
                return replace(host, platform=Platform(c.value.lower(), platform.architecture))
            if key == _ARCH and c.value.lower() in MACHINES:
                return replace(host, platform=Platform(platform.os, c.value.lower()))
        return None

    def _add(self, wish: Wish) -> bool:
        """One more worker, if a new one could take the service."""
        name = next(f"w{i}" for i in count(1) if f"w{i}" not in self.hosts)
        new = HostWords(name, "worker")
        workers = [host for host in self.hosts.values() if host.role == "worker"]
        self.relied[name] = []
        if len(workers) >= MAX_WORKERS or self._extended(new, wish.constraints) is None:
            return False
        self.hosts[name] = new
        return True

    def _generic(self, wish: Wish, fitting: Sequence[str]) -> None:
        resources = wish.spec.task.resources
        kinds = resources.reservations.generic if resources else ()
        if not kinds or "generic_resources" in self.given:
            return
        replicas = wish.spec.mode.replicas if isinstance(wish.spec.mode, Replicated) else 1
        wanted = max(wish.spread, wish.least + wish.movable)
        chosen = sorted(fitting, key=lambda name: self.hosts[name].role == "manager")[:wanted]
        for name in chosen:
            has = {one.kind: one.count for one in self.hosts[name].generic_resources}
            for kind in kinds:
                each = -(-replicas // max(1, len(chosen) - wish.movable))
                has[kind.kind] = has.get(kind.kind, 0) + kind.count * each
            generic = tuple(GenericResource(kind, number) for kind, number in has.items())
            self.hosts[name] = replace(self.hosts[name], generic_resources=generic)

    # -- what all nodes get --
    def zones(self, services: Sequence[ServiceSpec]) -> None:
        """Labels over which tasks shall be spread, and that no node has: three values, over managers and workers."""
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
        wanted = [("Network", network.driver) for network in networks]
        for spec in services:
            mounts = spec.task.container.mounts
            wanted += [("Volume", m.volume_driver) for m in mounts if m.type == "volume" and m.volume_driver]
            log = spec.task.log_driver
            wanted += [("Log", log.name)] if log is not None and log.name not in ("", "none") else []
        new = tuple(dict.fromkeys(one for one in wanted if one not in BUILT_IN and one[1] not in ("", "default")))
        for name, host in self.hosts.items() if new else ():
            self.hosts[name] = replace(host, plugins=new)

    def room(self, found: Sequence[Wish]) -> None:
        """As many cpus and as much memory as the reservations need, even with one node less and during an update."""
        limit = 0.0  # an engine rejects a limit of more CPUs than it has
        cpus, memory = dict.fromkeys(self.hosts, 0.0), dict.fromkeys(self.hosts, 0)
        for wish in found:
            resources = wish.spec.task.resources
            fitting = self.fits(wish)
            if resources is None or not fitting:
                continue
            limit = max(limit, resources.limits.nano_cpus / 1e9)
            replicas = wish.spec.mode.replicas if isinstance(wish.spec.mode, Replicated) else 1
            each = -(-replicas // max(1, len(fitting) - 1)) + 1
            for name in fitting:
                cpus[name] += each * resources.reservations.nano_cpus / 1e9
                memory[name] += each * resources.reservations.memory_bytes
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
    given: Mapping[str, Any],
    said: Said,
    services: Sequence[ServiceSpec],
    networks: Sequence[NetworkSpec],
) -> Assumed:
    """`hosts` are those of `assumed`, with what the user has said of them, `given`."""
    search = Suiting(hosts, given, grows=said.workers is None)
    found = wishes(services)
    search.pinning = [wish for wish in found if wish.pins]
    for wish in found:
        search.fulfil(wish)
    for wish in found:
        search.spare(wish)
    search.zones(services)
    search.plugins(services, networks)
    search.room(found)
    workers = [host.name for host in search.hosts.values() if host.role == "worker"]
    options = list(assumed.options)
    if workers != _plain(said.workers, "w") and not isinstance(said.workers, Sequence):
        plain = workers == _plain(len(workers), "w")
        options.append(f"--workers {len(workers) if plain else ','.join(workers)}")
    nodes = {name: _new(search.known.get(name, HostWords(name, "worker")), host) for name, host in search.hosts.items()}
    return Assumed(assumed.managers, workers, {k: v for k, v in nodes.items() if v}, [*options, *_options(nodes)])


def _new(before: HostWords, host: HostWords) -> dict[str, Any]:
    """What of a host was not there before, in the words of `cluster: {nodes: …}`."""
    words: dict[str, Any] = {}
    for key in ("labels", "engine_labels"):
        old = getattr(before, key)
        new = {label: value for label, value in getattr(host, key).items() if label not in old}
        words |= {key: new} if new else {}
    if host.platform != before.platform:
        words["platform"] = str(host.platform)
    if host.generic_resources != before.generic_resources:
        words["generic_resources"] = [f"{one.kind}={one.count}" for one in host.generic_resources]
    if host.plugins != before.plugins:
        words["plugins"] = [f"{kind.lower()}:{name}" for kind, name in host.plugins]
    if host.cpus != before.cpus:
        words["cpus"] = host.cpus
    if host.memory != before.memory:
        words["memory"] = f"{host.memory >> 30}GiB"
    return words


# ---- as options ------------------------------------------------------------------------------------------


def _options(nodes: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Each property with the nodes that have it, as ranges."""
    holders: dict[tuple[str, str], list[str]] = {}
    for name, words in nodes.items():
        for one in _pairs(words):
            holders.setdefault(one, []).append(name)
    order = list(nodes)
    return [
        f"--{option} {_quoted(f'{where}:{text}')}"
        for (option, text), names in holders.items()
        for where in ranges(names, order)
    ]


def _pairs(words: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """(option, KEY=VALUE) for each word of a node."""
    for key, value in words.items():
        if key == "labels":
            yield from (("label", f"{label}={text}") for label, text in value.items())
        elif key == "engine_labels":
            yield from (("node", f"engine_labels.{label}={text}") for label, text in value.items())
        elif isinstance(value, list):
            yield "node", f"{key}={','.join(value)}"
        else:
            yield "node", f"{key}={value:g}" if isinstance(value, float) else f"{key}={value}"


def _quoted(text: str) -> str:
    import shlex

    return shlex.quote(text)


def ranges(names: Sequence[str], order: Sequence[str]) -> list[str]:
    """`w1..w3` for neighbours in the cluster's order."""
    runs: list[list[str]] = []
    for name in names:
        if runs and order.index(runs[-1][-1]) + 1 == order.index(name):
            runs[-1].append(name)
        else:
            runs.append([name])
    return [run[0] if len(run) == 1 else f"{run[0]}..{run[-1]}" for run in runs]


__all__ = ["Assumed", "Said", "names", "ranges", "suit"]
