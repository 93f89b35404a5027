"""Finds the containers that started without the data of their predecessor, because of what they mount.

The predecessor's data is *lost* if it was in the container or in an anonymous volume, and *left behind* if the new spec
mounts other storage in its place. `history.local_data` finds the data that is left behind because a task moved.
The trace has no mounts, so this module reads the spec from which each container was started.

A changed mount is not reported if its path suggests configuration, logs or a cache.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from swarmsim.api.specs import ContainerSpec, Mount, ServiceSpec
from swarmsim.scenario.workload.facts import ServiceFacts, data_mounts
from swarmsim.scenario.workload.mount_changes import driver_options, label_of, mount_changes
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
    from swarmsim.scenario.workload.roles import roles

    scenario = _defining(scenario, service)
    if scenario is None or (role := roles(scenario)[service]).role is WorkloadRole.JOB:
        return None
    for mount in data_mounts(container):
        if not mount.source or "{{.Task.ID}}" in mount.source.replace(" ", ""):
            place = label_of(mount) if mount.source else f"anonymous volume at {mount.target}"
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


# ---- data that a new spec no longer mounts ------------------------------------------------------------------


def _replaced_mounts(
    before: ContainerSpec, after: ContainerSpec, node: str, used: set[tuple[str, str]]
) -> Iterator[tuple[Mount, str]]:
    """Yield each mount of `before` whose data a container of `after` does not find on `node`, with the reason."""
    for old, new, is_moved in mount_changes(before, after):
        if new is None:
            yield old, f"{label_of(old)} is no longer mounted"
        elif is_moved:
            yield old, f"{label_of(old)} is now mounted at {new.target} instead of {old.target}"
        elif _is_created_by_stack(new) and _storage(after, new, node) not in used:
            yield old, f"it mounts an empty volume, {new.source}, instead of {label_of(old)}"
        else:
            yield old, f"it mounts {label_of(new)} instead of {label_of(old)}"


def _is_created_by_stack(mount: Mount) -> bool:
    """Return whether the volume is empty at first. An external volume, which has no labels, may have been filled."""
    is_whole_volume = not (driver_options(mount).get("device") or mount.options.get("subpath"))
    return bool(mount.local_data and mount.options.get("labels")) and is_whole_volume


def _storage(container: ContainerSpec, mount: Mount, node: str) -> tuple[str, str]:
    """Return the node that has the mount's data, or "" if it is shared, and the mount's label."""
    is_local = mount.local_data and not container.behaviour.is_shared(mount.source)
    return node if is_local else "", label_of(mount)
