"""Finds out who else writes the data of a well-known program on a real swarm, now or after a step."""

from collections.abc import Iterator, Mapping
from typing import Any

from swarmsim.advice.findings.finding import Basis, Cost, Fix
from swarmsim.advice.harm import missing_data, stopping_first
from swarmsim.api.present import Activity
from swarmsim.api.specs import Mount, Replicated, ServiceSpec
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.docker_import.task_endings import RealTask
from swarmsim.scenario.workload.facts import looks_like_network_path
from swarmsim.scenario.workload.images import program_folder
from swarmsim.scenario.workload.storage import data_mounts, mount_at
from swarmsim.text import join_and
from .diagnosis import Certainty, LiveFinding
from .swarm import ExaminedSwarm, data_files

WRITER_CODES = ("two-writers", "split-data")


def program_mount(spec: ServiceSpec) -> Mount | None:
    """Return the mount that has the data folder of a well-known program."""
    container = spec.task.container
    program = program_folder(container, is_database=True)
    return mount_at(data_mounts(container), program.path) if program else None


def is_shared_storage(mount: Mount) -> bool:
    return bool(mount.source) and (not mount.local_data or looks_like_network_path(mount))


def writer_problems(swarm: ExaminedSwarm, service: PresentService) -> Iterator[LiveFinding]:
    """Check the data folder of a well-known program. A volume that is named after the slot is meant for replicas."""
    mount, nodes = program_mount(service.spec), [task.node for task in _with_container(service)]
    if mount is None or ".Task." in mount.source or not nodes:
        return
    is_shared = is_shared_storage(mount)
    files = data_files(service.spec)
    users = (each for each in swarm.present.services.values() if _nodes_using(swarm, each, files))
    # Another kind of service, such as a backup, probably only reads.
    writers = [each for each in users if each is service or swarm.role_of(each).store]
    places = [node for each in writers for node in _nodes_using(swarm, each, files) if is_shared or node in nodes]
    copies = 1 if is_shared else len(set(nodes))
    costs = (missing_data(service.name, "with only one copy, or on another node"),)
    if len(places) > copies and swarm.role_of(service).needs_one_writer:
        cause = f"Several containers write the same data, which is mounted by {join_and([s.name for s in writers])}."
        outlook = "They can corrupt it, unless the first one locks the files. In that case the others fail."
        text = "Back up the data. Then run one container on each volume, and update it with the order stop-first."
        step = Fix(text, costs=(*costs, stopping_first(service.name)))
        yield LiveFinding("two-writers", Certainty.LIKELY, cause, outlook, steps=(step,))
    running_copies = min(copies, service.now.running)
    if running_copies > 1 and (role := swarm.role_of(service)).is_single_database and not role.is_clustered:
        verb, certainty = ("may be", Certainty.UNKNOWN) if role.may_replicate else ("is", Certainty.LIKELY)
        cause = f"It {verb} a separate database on each of {join_and(sorted(set(nodes)), 6)}, with its own volume."
        outlook = "Connections to its name are spread over the copies, which diverge unless the program replicates."
        text = "Unless you intend this, back up and merge the copies. Then run one replica, pinned to its node."
        yield LiveFinding("split-data", certainty, cause, outlook, steps=(Fix(text, costs=costs),))


def writer_costs(swarm: ExaminedSwarm, service: PresentService, entry: Mapping[str, Any]) -> Iterator[Cost]:
    """Yield the cost of a step that starts missing tasks, if their data then has a second writer."""
    spec = service.previous if "rollback" in entry else service.spec
    assert spec is not None, f"{service.name} has no spec to roll back to"
    mount, name = program_mount(spec), service.name
    replicas = entry.get("replicas", spec.mode.replicas) if isinstance(spec.mode, Replicated) else service.desired
    if mount is None or ".Task." in mount.source or service.now.running >= replicas:
        return
    role, files = swarm.role_of(service), data_files(spec)
    if replicas > 1 and role.is_single_database:
        text = f"{name} runs {replicas} replicas, which get separate copies of its data or corrupt one that they share"
        yield Cost("split-data", (name,), text, Basis.CATALOGUE)
    for other in swarm.present.services.values():
        nodes = _nodes_using(swarm, other, files)
        if nodes and other is not service and role.needs_one_writer and swarm.role_of(other).store:
            where = "on any node" if is_shared_storage(mount) else f"on {join_and(nodes, 6)}"
            text = f"if {name} starts {where}, it writes the same data as {other.name}"
            yield Cost("two-writers", (name, other.name), text, Basis.DOCKER)


def _nodes_using(swarm: ExaminedSwarm, service: PresentService, files: set[str]) -> list[str]:
    """Return the node of each container that uses these files. In an update, each task has its own mounts."""
    return [task.node for task in _with_container(service) if files & swarm.files_of(service)[task.spec]]


def _with_container(service: PresentService) -> Iterator[RealTask]:
    """Yield the tasks whose program runs, or keeps starting. A task that its node rejects never touches any data."""
    for state, task in service.holders:
        crashes = service.crashes.get(task.spec, ())
        keeps_starting = state.activity is Activity.FAILING and any(each.kind.is_in_program for each in crashes)
        if task.node and (state.activity is Activity.RUNNING or keeps_starting):
            yield task
