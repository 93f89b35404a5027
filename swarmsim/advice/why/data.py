"""Asks three questions about a service's data, whatever its symptom: where the data is, which version wrote it, and who
else writes it. The roles, the mounts and the versions are judged by `scenario/workload`, as they are for `plan`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarmsim.advice.findings.finding import Fix
from swarmsim.advice.harm import missing_data
from swarmsim.api.mounts import local_data
from swarmsim.api.present import Activity
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.workload.facts import looks_like_network_path
from swarmsim.scenario.workload.images import program_folder
from swarmsim.scenario.workload.storage import data_mounts, mount_at, share_files
from swarmsim.scenario.workload.versions import minds_version, version_risk
from swarmsim.text import join_and
from .diagnosis import Certainty, LiveFinding
from .pending import make_available
from .swarm import ExaminedSwarm


def with_data(swarm: ExaminedSwarm, service: PresentService, problems: Sequence[LiveFinding]) -> list[LiveFinding]:
    """Add the answers to the worst problem. A second writer or a second database is a problem of its own."""
    worst = [_with_place(swarm, service, _with_version(swarm, service, problem)) for problem in problems[:1]]
    return [*worst, *problems[1:], *_writer_problems(swarm, service)]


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
        caution = f"Only a constraint keeps it on {join_and(nodes)}. Elsewhere it would start without its data."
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


def _writer_problems(swarm: ExaminedSwarm, service: PresentService) -> Iterator[LiveFinding]:
    """Check the data folder of a well-known program. A volume that is named after the slot is meant for replicas."""
    container, nodes = service.spec.task.container, _nodes_of(service)
    program = program_folder(container, is_database=True)
    mount = mount_at(data_mounts(container), program.path) if program else None
    if mount is None or ".Task." in mount.source or not nodes:
        return
    is_shared = bool(mount.source) and (not mount.local_data or looks_like_network_path(mount))
    users = (s for s in swarm.present.services.values() if share_files([mount], data_mounts(s.spec.task.container)))
    # Another kind of service, such as a backup, probably only reads.
    writers = [each for each in users if each is service or swarm.role_of(each).store]
    places = [node for each in writers for node in _nodes_of(each) if is_shared or node in nodes]
    copies = 1 if is_shared else len(set(nodes))
    costs = (missing_data(service.name, "with only one copy, or on another node"),)
    if len(places) > copies and swarm.role_of(service).needs_one_writer:
        cause = f"Several containers write the same data, which is mounted by {join_and([s.name for s in writers])}."
        outlook = "They can corrupt it, unless the first one locks the files. In that case the others fail."
        text = "Back up the data. Then run one container on each volume, and update it with the order stop-first."
        yield LiveFinding("two-writers", Certainty.LIKELY, cause, outlook, steps=(Fix(text, costs=costs),))
    if min(copies, service.now.running) > 1 and swarm.role_of(service).is_single_database:
        cause = f"It is a separate database on each of {join_and(sorted(set(nodes)), 6)}, with its own volume."
        outlook = "Connections to its name are spread over the copies, which diverge. Swarm replicates no data."
        text = "Unless you intend this, back up and merge the copies. Then run one replica, pinned to its node."
        yield LiveFinding("split-data", Certainty.LIKELY, cause, outlook, steps=(Fix(text, costs=costs),))


def _nodes_of(service: PresentService) -> list[str]:
    """Return the node of each task that runs, or that keeps trying to."""
    active = (task for state, task in service.holders if state.activity in (Activity.RUNNING, Activity.FAILING))
    return [task.node for task in active if task.node]
