"""Records where each service's data is, so that `survive --baseline` notices when a deploy would look elsewhere.

The record gets committed. It therefore names variables instead of their values, and has no options of a volume's
driver. Places are compared by their digests, which cover those values.

`data-moved` is reported if one of these changes:

- the volume or host path behind a data folder, including the stack's name in it, and its driver, server or device;
- the folder at which the data is mounted, or the mount is removed;
- the nodes to which constraints confine local data. If the nodes are assumed, the constraints are compared instead.

Removing a service, or pinning one for the first time, is no finding.
"""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from swarmsim.api.constraints import Constraint
from swarmsim.api.specs import Mount, is_within
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.findings import Cause, WorkloadRole
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.placement_check import constraints_of
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import join_and
from .trial import ServiceProblem

#: The options of a volume's driver that select the storage. Others, such as a password, can change without moving it.
_STORAGE_OPTIONS = ("device", "mountpoint", "path", "remote", "share", "sshcmd")
#: The keys of the constraints that select particular nodes.
_SPECIFIC_KEY = re.compile(r"node\.(hostname|id)|(node|engine)\.labels\..+", re.IGNORECASE)
#: A shorter value is not a secret, and would also match parts of names.
_MIN_MASKED_LENGTH = 3


class MountPlace(NamedTuple):
    target: str
    source: str  # such as `volume shop_db` or `/srv/db`
    digest: str  # of the target and the source
    storage: str  # the digest of the driver and its device; "" for an external volume, whose driver is unknown


class DataPlace(NamedTuple):
    """The place of one service's data."""

    image: str  # recognizes the service after it was renamed
    mounts: list[MountPlace]
    pins: dict[str, str]  # the constraints that select the nodes with its local data, by their digests
    nodes: list[str] | None  # the nodes that its constraints allow; None without pins, or if the nodes are assumed
    fills_nodes: bool  # it has a replica for each of those nodes


class DataPlaces(NamedTuple):
    stack: str
    is_name_assumed: bool
    services: dict[str, DataPlace]  # by short name

    def as_json(self) -> dict[str, Any]:
        services = {
            name: place._asdict() | {"mounts": [mount._asdict() for mount in place.mounts]}
            for name, place in self.services.items()
        }
        return self._asdict() | {"services": services}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> DataPlaces:
        """Read the result of `as_json`. Other data raises `LookupError`, `TypeError` or a similar error."""
        services = {
            name: DataPlace(
                str(keys["image"]),
                [MountPlace(*(str(mount[field]) for field in MountPlace._fields)) for mount in keys["mounts"]],
                {digest: str(text) for digest, text in keys["pins"].items()},
                None if keys["nodes"] is None else list(map(str, keys["nodes"])),
                bool(keys["fills_nodes"]),
            )
            for name, keys in data["services"].items()
        }
        return cls(str(data["stack"]), bool(data["is_name_assumed"]), services)


def data_places(scenario: Scenario) -> DataPlaces:
    stack = scenario.stack
    services = {stack.short_name(name): _Locator(scenario, name, stack.name).place for name in scenario.services}
    return DataPlaces(stack.name, scenario.is_name_assumed, services)


def moved_data(scenario: Scenario, baseline: DataPlaces) -> Iterator[ServiceProblem]:
    """Yield a problem for each service that would not find its data where the baseline has it."""
    stack = scenario.stack
    # A name that was taken from the file's name says nothing about the name of the real stack.
    stack_name = baseline.stack if baseline.is_name_assumed and scenario.is_name_assumed else stack.name
    current = set(map(stack.short_name, scenario.services))
    gone = {name: place for name, place in baseline.services.items() if name not in current}
    for name in scenario.services:
        new, old_name = _Locator(scenario, name, stack_name), stack.short_name(name)
        if old_name not in baseline.services:
            old_name = _renamed_from(new.place, gone)
        if not old_name:
            continue
        old = baseline.services[old_name]
        subject, changes = "volumes", list(_changed_mounts(old, new))
        if changes and stack_name != baseline.stack and any(f" {baseline.stack}_" in m.source for m in old.mounts):
            changes.append(f"the stack was called {baseline.stack}, and its name is part of each volume's name")
        if not changes and new.data_sources:
            subject, changes = "nodes", list(_changed_nodes(old, new.place))
        if changes:
            changes += [f"the service was called {old_name}"] if old_name in gone else []
            accepted = origin.accepted_findings(stack.part_defining(name), name)
            is_accepted = Cause.DATA_MOVED in accepted or Cause.DATA_MOVED.category in accepted
            effect = "would not find its data after the next deploy"
            yield ServiceProblem(Cause.DATA_MOVED, name, effect, (), True, "; ".join(changes), subject, is_accepted)


def _renamed_from(new: DataPlace, gone: Mapping[str, DataPlace]) -> str:
    """Return the removed service that a new one replaces: it had the same storage, or the same image and folder."""
    sources, targets = {mount.source for mount in new.mounts}, {mount.target for mount in new.mounts}
    by_source = (name for name, old in gone.items() if any(mount.source in sources for mount in old.mounts))
    same_image = {name: old for name, old in gone.items() if old.image == new.image}
    by_target = (name for name, old in same_image.items() if any(mount.target in targets for mount in old.mounts))
    return next(by_source, "") or next(by_target, "")


def _changed_mounts(old: DataPlace, new: _Locator) -> Iterator[str]:
    mounted = [new.describe(mount) for mount in new.container.mounts if mount.source and not mount.is_in_memory]
    for was in old.mounts:
        before = f"in the baseline, {was.target} is on {was.source}"
        if same := next((now for now in mounted if now.digest == was.digest), None):
            if same.storage and was.storage and same.storage != was.storage:
                yield f"{was.source} has another driver, server or device than in the baseline"
        elif other := next((now for now in mounted if now.target == was.target), None):
            yield f"{before}, and now " + ("its value differs" if other.source == was.source else f"on {other.source}")
        elif other := next((now for now in mounted if now.source == was.source), None):
            yield f"{before}, which is now mounted at {other.target}"
        else:
            yield f"{before}, and now nothing is stored there permanently"
    old_targets = [was.target for was in old.mounts]
    for now in new.place.mounts:
        if now.target not in old_targets and is_within(now.target, old_targets):
            yield f"{now.source} is new, and hides the data in {now.target}"


def _changed_nodes(old: DataPlace, new: DataPlace) -> Iterator[str]:
    if old.nodes and new.nodes:
        before, after = set(old.nodes), set(new.nodes)
        has_grown = before <= after and new.fills_nodes  # more replicas on more nodes
        if before.isdisjoint(after) or (old.fills_nodes and after - before and not has_grown):
            verb = "must" if before.isdisjoint(after) else "may"
            nodes = f"{join_and(old.nodes, 4)}, and now it {verb} run on {', '.join(new.nodes[:4])}"
            yield f"in the baseline, its data is on {nodes}{' or others' if len(after) > 4 else ''}"
    elif dropped := [text for digest, text in old.pins.items() if digest not in new.pins]:
        now = f"it needs {join_and(list(new.pins.values()))}" if new.pins else "nothing keeps it there"
        yield f"in the baseline, its data is on a node with {join_and(dropped)}, and now {now}"


class _Locator(ServiceFacts):
    """Describes the place of a service's data, as it would be in a stack called `stack_name`."""

    def __init__(self, scenario: Scenario, name: str, stack_name: str) -> None:
        super().__init__(scenario, name)
        self.stack_name = stack_name

    @property
    def place(self) -> DataPlace:
        is_job = roles(self.scenario)[self.name].role is WorkloadRole.JOB
        pins = [] if is_job or not self.data_sources else self._pins
        texts = [f"{pin.key} == {pin.value}" for pin in pins]
        nodes = self._known_nodes if pins else None
        return DataPlace(
            _masked(self.scenario, self.image),
            [] if is_job else [self.describe(mount) for mount in self.data_mounts],
            {_digest(text.lower()): _masked(self.scenario, text) for text in texts},
            nodes,
            nodes is not None and (self.replicas or 0) >= len(nodes),
        )

    def describe(self, mount: Mount) -> MountPlace:
        source = re.sub(r"\{\{\s*\.Service\.Name\s*\}\}", self.name, mount.source)
        prefix = f"{self.scenario.stack.name}_"
        is_external = mount.source in origin.external_volumes(self.scenario.stack.part_defining(self.name))
        if mount.type != "bind" and not is_external and source.startswith(prefix):
            source = f"{self.stack_name}_{source.removeprefix(prefix)}"
        source = posixpath.join(source, mount.options.get("subpath", "")).rstrip("/")
        source = source if mount.type == "bind" else f"volume {source}"
        target = posixpath.normpath(mount.target)
        texts = _masked(self.scenario, target), _masked(self.scenario, source)
        return MountPlace(*texts, _digest(target, source), "" if is_external else _storage_digest(mount))

    @property
    def _pins(self) -> list[Constraint]:
        """The constraints that select nodes by name or label, or else those that select them by role."""
        constraints = constraints_of(self.spec) or ()
        specific = [c for c in constraints if c.equal and _SPECIFIC_KEY.fullmatch(c.key)]
        by_role = ("manager" if c.matches("manager") else "worker" for c in constraints if c.key.lower() == "node.role")
        return specific or [Constraint("node.role", True, role) for role in by_role]

    @property
    def _known_nodes(self) -> list[str] | None:
        """The nodes that the constraints allow, or None if that depends on assumptions about the cluster."""
        scenario, keys = self.scenario, [pin.key for pin in self._pins]
        labels = [key.split(".", 2)[2] for key in keys if ".labels." in key.lower()]
        if "node.hostname" in map(str.lower, keys):
            is_assumed = False
        elif labels:
            is_assumed = any(f"{label}=" in option for label in labels for option in scenario.assumed)
        else:
            is_assumed = scenario.is_size_assumed or bool(scenario.assumed)
        return None if is_assumed else [host.name for host in self.matching]


def _storage_digest(mount: Mount) -> str:
    options = {key: str(value) for key, value in dict(mount.options.get("driver_opts") or {}).items()}
    devices = (options.get(key, "").rpartition("@")[2].rstrip("/") for key in _STORAGE_OPTIONS)  # without credentials
    return _digest(mount.volume_driver or "local", *devices, *re.findall(r"\baddr=([^,]*)", options.get("o", "")))


def _digest(*texts: str) -> str:
    return hashlib.sha256("\0".join(texts).encode(errors="replace")).hexdigest()[:12]


def _masked(scenario: Scenario, text: str) -> str:
    """Replace the value of each variable with its name."""
    variables = scenario.data.get("env") or {}
    names = {str(value).rstrip("/"): name for name, value in variables.items()}
    values = sorted((value for value in names if len(value) >= _MIN_MASKED_LENGTH), key=len, reverse=True)
    return re.sub("|".join(map(re.escape, values)), lambda match: f"${{{names[match[0]]}}}", text) if values else text
