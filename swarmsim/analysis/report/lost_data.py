"""Finds the containers that started without the data of their predecessor, because of what they mount.

The predecessor's data is *lost* if it was in the container or in an anonymous volume, and *left behind* if the new spec
mounts other storage in its place. `history.local_data` finds the data that is left behind because a task moved.
The trace has no mounts, so this module reads the spec from which each container was started.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from swarmsim.api.specs import ContainerSpec, Mount, ServiceSpec, is_within
from swarmsim.trace.events import ContainerStarted
from swarmsim.trace.recorder import Recorded
from ..checks.result import RunResult


class MissingData(NamedTuple):
    """The task `name` started with the event `recorded`, without the data that was in `place` on `old_node`."""

    recorded: Recorded
    name: str
    old_node: str  # "" for shared storage
    place: str  # such as `volume data`, `/srv/db` or `no volume`
    reason: str
    is_lost: bool  # otherwise the data still exists in `place`


def find_missing_data(result: RunResult) -> list[MissingData]:
    specs = result.container_specs
    previous: dict[str, ContainerStarted] = {}  # by the task's name
    used: set[tuple[str, str]] = set()  # (node or "", label) for all storage that has been mounted
    losses: dict[tuple[str, int], tuple[str, str] | None] = {}  # by service and spec, because roles are slow to infer
    missing: list[MissingData] = []
    for recorded in (r for r in result.trace.of(ContainerStarted) if r.event.task in specs):
        new: ContainerStarted = recorded.event
        old, previous[new.name] = previous.get(new.name), new
        if old is not None:
            before, after = specs[old.task], specs[new.task]
            key = new.service, id(before)
            if key not in losses:
                losses[key] = _why_lost(result.scenario, new.service, before)
            if loss := losses[key]:
                missing.append(MissingData(recorded, new.name, old.node, *loss, is_lost=True))
            for mount, reason in _replaced_mounts(before, after, new.node, used):
                node, label = _storage(before, mount, old.node)
                missing.append(MissingData(recorded, new.name, node, label, reason, is_lost=False))
        used.update(_storage(specs[new.task], mount, new.node) for mount in specs[new.task].mounts)
    return missing


# ---- data that ends with its container ----------------------------------------------------------------------


def _why_lost(scenario: Any, service: str, container: ContainerSpec) -> tuple[str, str] | None:
    """Return (place, reason) if the data of a container with this spec does not outlive it."""
    from swarmsim.scenario.compose.findings import WorkloadRole
    from swarmsim.scenario.workload.facts import ServiceFacts
    from swarmsim.scenario.workload.roles import roles

    scenario = _defining(scenario, service)
    if scenario is None or (role := roles(scenario)[service]).role is WorkloadRole.JOB:
        return None
    for mount in _data_mounts(container):
        if not mount.source or "{{.Task.ID}}" in mount.source.replace(" ", ""):
            place = _label(mount) if mount.source else f"anonymous volume at {mount.target}"
            return place, f"every task gets a new, empty volume at {mount.target}"
    spec: ServiceSpec = scenario.services[service]
    spec = replace(spec, task=replace(spec.task, container=container))
    has_volume = ServiceFacts(scenario.copy_with(services={service: spec}), service).has_volume
    keeps_data = role.store == "database" or role.embeds_database or role.declared
    if keeps_data and role.role in (WorkloadRole.STATEFUL, WorkloadRole.MEMBER) and not has_volume:
        return "no volume", "it has no volume, so the data was lost with the old container"
    return None


def _defining(scenario: Any, service: str) -> Any:
    """Return a scenario whose own stack defines the service, or None if only an API request does."""
    if service in scenario.services:
        return scenario
    for stack in scenario.deploys.values():
        services = {spec.name: spec for spec in stack.services}
        if service in services:
            return scenario.copy_with(stack=stack, services=services)
    return None


def _data_mounts(container: ContainerSpec) -> list[Mount]:
    """Return the writable volumes and host paths that seem to hold data, whether they are local or shared."""
    from swarmsim.scenario.workload.facts import data_mounts

    return data_mounts(container)


# ---- data that a new spec no longer mounts ------------------------------------------------------------------


def _replaced_mounts(
    before: ContainerSpec, after: ContainerSpec, node: str, used: set[tuple[str, str]]
) -> Iterator[tuple[Mount, str]]:
    """Yield each mount of `before` whose data a container of `after` does not find on `node`, with the reason."""
    if before.mounts == after.mounts:
        return
    # A program that is started in another way may have been told the new path of its data.
    is_same_program = _program(before) == _program(after)
    for old in _data_mounts(before):
        covering = (mount for mount in after.mounts if is_within(old.target, [mount.target]))
        new = max(covering, key=lambda mount: len(mount.target), default=None)
        if not old.source or (new is not None and _shows(new, old)):
            continue
        inner = (mount for mount in after.mounts if is_within(mount.target, [old.target]))
        if any(_shows(old, mount) for mount in inner if mount is not new):
            continue  # the mount was narrowed to a folder within it
        moved = next((mount for mount in after.mounts if _shows(mount, replace(old, target=mount.target))), None)
        if moved is not None:
            if is_same_program:
                yield old, f"{_label(old)} is now mounted at {moved.target} instead of {old.target}"
        elif new is None:
            yield old, f"{_label(old)} is no longer mounted"
        elif _is_created_by_stack(new) and _storage(after, new, node) not in used:
            yield old, f"it mounts an empty volume, {new.source}, instead of {_label(old)}"
        else:
            yield old, f"it mounts {_label(new)} instead of {_label(old)}"


def _program(container: ContainerSpec) -> tuple[object, ...]:
    return container.image, container.command, container.args, container.env, container.configs


def _shows(outer: Mount, inner: Mount) -> bool:
    """Return whether `outer` has the files of `inner` at the path where `inner` mounts them."""
    below = posixpath.relpath(posixpath.join("/", inner.target), posixpath.join("/", outer.target))
    return not _paths(outer, below).isdisjoint(_paths(inner, "."))


def _paths(mount: Mount, below: str) -> set[str]:
    """Return the names of a folder in a mount: by its source, and by the path or export behind a volume."""
    options = _driver_options(mount)
    servers = [option for option in str(options.get("o", "")).split(",") if option.startswith("addr=")]
    roots = [mount.source, "".join([*servers, str(options["device"])]) if options.get("device") else ""]
    subpath = mount.options.get("subpath", "")
    return {posixpath.normpath(posixpath.join(root, subpath, below)) for root in roots if root}


def _driver_options(mount: Mount) -> dict[str, Any]:
    return dict(mount.options.get("driver_opts") or {})


def _is_created_by_stack(mount: Mount) -> bool:
    """Return whether the volume is empty at first. An external volume, which has no labels, may have been filled."""
    is_whole_volume = not (_driver_options(mount).get("device") or mount.options.get("subpath"))
    return bool(mount.local_data and mount.options.get("labels")) and is_whole_volume


def _storage(container: ContainerSpec, mount: Mount, node: str) -> tuple[str, str]:
    """Return the node that has the mount's data, or "" if it is shared, and the mount's label."""
    is_local = mount.local_data and not container.behaviour.is_shared(mount.source)
    return node if is_local else "", _label(mount)


def _label(mount: Mount) -> str:
    if mount.is_in_memory or not mount.source:
        return "a tmpfs" if mount.is_in_memory else "an anonymous volume"
    source = posixpath.join(mount.source, mount.options["subpath"]) if mount.options.get("subpath") else mount.source
    return source if mount.type == "bind" else f"volume {source}"
