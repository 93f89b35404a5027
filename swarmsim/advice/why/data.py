"""Asks three questions about a service's data, whatever its symptom: where the data is, which version wrote it, and who
else writes it. The roles, the mounts and the versions are judged by `scenario/workload`, as they are for `plan`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarmsim.advice.findings.finding import Fix
from swarmsim.advice.harm import missing_data, stopping_first
from swarmsim.api.mounts import local_data
from swarmsim.api.present import Activity
from swarmsim.api.specs import Mount, Replicated, ServiceSpec
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.docker_import.task_endings import RealTask
from swarmsim.scenario.workload.facts import looks_like_network_path
from swarmsim.scenario.workload.images import program_folder
from swarmsim.scenario.workload.storage import data_mounts, files_at, label_of, mount_at, share_files
from swarmsim.scenario.workload.versions import minds_version, version_risk
from swarmsim.text import join_and
from .diagnosis import Certainty, LiveFinding
from .pending import make_available
from .swarm import ExaminedSwarm


def with_data(swarm: ExaminedSwarm, service: PresentService, problems: Sequence[LiveFinding]) -> list[LiveFinding]:
    """Add the answers to the worst problem. A second writer or a second copy is a problem of its own."""
    worst = [_with_place(swarm, service, _with_version(swarm, service, problem)) for problem in problems[:1]]
    return [*worst, *problems[1:], *_left_behind(swarm, service), *_writer_problems(swarm, service)]


def _with_place(swarm: ExaminedSwarm, service: PresentService, problem: LiveFinding) -> LiveFinding:
    """Say where the replicas that do not run have their data, and bring that node back before any other step."""
    stopped = [task for state, task in service.holders if state.activity is not Activity.RUNNING]
    if not stopped or not local_data(service.spec.task.container):
        return problem
    nodes = sorted({node for task in stopped for node in service.stored.copies_of(service.slot_of(task))})
    lacks_folder = problem.code == "mount" and service.may_move
    needs_its_node = bool(nodes) or lacks_folder
    if nodes:
        detail = f"Its data is on {swarm.describe_nodes(nodes)}."
        caution = f"Anywhere but on {join_and(nodes)}, {service.name} would start without its data."
        if service.may_move:
            caution = f"{caution} Nothing keeps it there, so pin it with a constraint."
    elif service.has_unlocated_data or lacks_folder:
        # A restart loop soon pushes the task of a drained node out of the history.
        nodes = [name for name, node in swarm.unavailable.items() if service.matches(node)]
        detail = "If it has run before, the dump no longer shows where."
        if nodes:
            detail += f" The likely place of its data is {swarm.describe_nodes(nodes)}."
        caution = "Find its data first, and pin it to that node. Elsewhere it starts empty."
    else:
        return problem
    if service.has_data_copies:
        caution = "It has written separate copies, so check which one you need. On any other node it would start empty."
    steps = []
    if needs_its_node and problem.code not in ("pending", "node-down", "finished"):  # the first two have such a step
        absent = (node for name, node in swarm.unavailable.items() if name in nodes)
        steps = [make_available(swarm, node)._replace(is_conditional=True) for node in absent]
    caution = f"{problem.caution} {caution}".strip()
    return replace(problem, details=(*problem.details, detail), steps=(*steps, *problem.steps), caution=caution)


def _with_version(swarm: ExaminedSwarm, service: PresentService, problem: LiveFinding) -> LiveFinding:
    """Name the version that wrote the data, if a version that crashes may be unable to open it."""
    for name, crashes in service.crashes.items():
        lasting = service.stored.lasting(service.slot_of(crashes[-1]))
        writer = service.specs[lasting[-1].spec] if lasting else service.previous
        if writer is None or not crashes[-1].kind.is_in_program:
            continue
        old, new = writer.task.container, service.specs[name].task.container
        risk = version_risk(old, new)
        if risk and share_files(data_mounts(old), new.mounts) and minds_version(swarm.role_of(service), new):
            cause = f"Its data was probably written by {old.image.partition('@')[0]}. {risk.reason}"
            if problem.code in ("exit", "unhealthy"):
                return problem.leading_to(problem.code, Certainty.LIKELY, cause)
            return replace(problem, details=(*problem.details, cause))
    return problem


def data_remarks(service: PresentService) -> Iterator[str]:
    """Say where a service has left data, by a move or by a change of its mounts. That may have been intended."""
    if move := _last_move(service):
        yield f"It has moved from {move[0]} to {move[1]}. What it had written to its local volumes stayed on {move[0]}."
    if service.previous is not None and (mount := _program_mount(service.previous)):
        old_files = _data_files(service.previous)
        if old_files and old_files.isdisjoint(_data_files(service.spec)):
            yield f"The previous spec kept its data in {label_of(mount)}. The present spec does not use those files."


def _last_move(service: PresentService) -> tuple[str, str] | None:
    """Return the former and the present node of a single replica that has moved away from its local volumes."""
    if service.spec.mode != Replicated(1) or not local_data(service.spec.task.container):
        return None
    slot = next((slot for slot in service.slots.values() if slot[-1].record.is_running), [])
    nodes = service.stored.copies_of(slot)
    return (nodes[-2], nodes[-1]) if len(nodes) > 1 else None


def _left_behind(swarm: ExaminedSwarm, service: PresentService) -> Iterator[LiveFinding]:
    """Report a move that nobody chose: the former node is away, or a well-known program is not pinned."""
    if not (move := _last_move(service)):
        return
    former, present = move
    text = "decide which copy to keep, and pin the service to that node."
    cause = f"It runs on {present}, but what it had written to its local volumes is on {former}"
    outlook = f"It stays on {present}, and writes to a second copy of its volumes."
    if former in (*swarm.present.down, *swarm.present.drained):
        cause += ", which is down" if former in swarm.present.down else ", which is drained"
        outlook = f"It stays on {present}, also when {former} is back, and writes to a second copy of its volumes."
        text = f"bring {former} back, {text}"
    else:
        mount = _program_mount(service.spec)
        if not service.may_move or mount is None or _is_shared(mount):
            return
    step = Fix(f"If the data matters, {text}", costs=(missing_data(service.name, "with only one of the copies"),))
    yield LiveFinding("data-left-behind", Certainty.LIKELY, f"{cause}.", outlook, steps=(step,))


def _program_mount(spec: ServiceSpec) -> Mount | None:
    """Return the mount that has the data folder of a well-known program."""
    container = spec.task.container
    program = program_folder(container, is_database=True)
    return mount_at(data_mounts(container), program.path) if program else None


def _is_shared(mount: Mount) -> bool:
    return bool(mount.source) and (not mount.local_data or looks_like_network_path(mount))


def _writer_problems(swarm: ExaminedSwarm, service: PresentService) -> Iterator[LiveFinding]:
    """Check the data folder of a well-known program. A volume that is named after the slot is meant for replicas."""
    mount, nodes = _program_mount(service.spec), [task.node for task in _with_container(service)]
    if mount is None or ".Task." in mount.source or not nodes:
        return
    is_shared = _is_shared(mount)
    files = _data_files(service.spec)
    users = (each for each in swarm.present.services.values() if _nodes_using(each, files))
    # Another kind of service, such as a backup, probably only reads.
    writers = [each for each in users if each is service or swarm.role_of(each).store]
    places = [node for each in writers for node in _nodes_using(each, files) if is_shared or node in nodes]
    copies = 1 if is_shared else len(set(nodes))
    costs = (missing_data(service.name, "with only one copy, or on another node"),)
    if len(places) > copies and swarm.role_of(service).needs_one_writer:
        cause = f"Several containers write the same data, which is mounted by {join_and([s.name for s in writers])}."
        outlook = "They can corrupt it, unless the first one locks the files. In that case the others fail."
        text = "Back up the data. Then run one container on each volume, and update it with the order stop-first."
        step = Fix(text, costs=(*costs, stopping_first(service.name)))
        yield LiveFinding("two-writers", Certainty.LIKELY, cause, outlook, steps=(step,))
    if min(copies, service.now.running) > 1 and swarm.role_of(service).is_single_database:
        cause = f"It is a separate database on each of {join_and(sorted(set(nodes)), 6)}, with its own volume."
        outlook = "Connections to its name are spread over the copies, which diverge. Swarm replicates no data."
        text = "Unless you intend this, back up and merge the copies. Then run one replica, pinned to its node."
        yield LiveFinding("split-data", Certainty.LIKELY, cause, outlook, steps=(Fix(text, costs=costs),))


def _data_files(spec: ServiceSpec) -> set[str]:
    """Return the storage behind a well-known program's data folder, or else that behind all mounts with data."""
    mounts = data_mounts(spec.task.container)
    if program := program_folder(spec.task.container, is_database=True):
        return files_at(mount_at(mounts, program.path), program.path)
    return {file for mount in mounts for file in files_at(mount, mount.target)}


def _nodes_using(service: PresentService, files: set[str]) -> list[str]:
    """Return the node of each container that uses these files. In an update, each task has its own mounts."""
    specs = {name for name, spec in service.specs.items() if files & _data_files(spec)}
    return [task.node for task in _with_container(service) if task.spec in specs]


def _with_container(service: PresentService) -> Iterator[RealTask]:
    """Yield the tasks whose program runs, or keeps starting. A task that its node rejects never touches any data."""
    for state, task in service.holders:
        crashes = service.crashes.get(task.spec, ())
        keeps_starting = state.activity is Activity.FAILING and any(each.kind.is_in_program for each in crashes)
        if task.node and (state.activity is Activity.RUNNING or keeps_starting):
            yield task
