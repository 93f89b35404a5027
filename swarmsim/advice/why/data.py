"""Asks three questions about a service's data, whatever its symptom: where the data is, which version wrote it, and who
else writes it. The roles, the mounts and the versions are judged by `scenario/workload`, as they are for `plan`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarmsim.advice.findings.finding import Cost, Fix
from swarmsim.advice.harm import missing_data, unreadable_files
from swarmsim.api.present import CURRENT, Activity
from swarmsim.api.specs import ContainerSpec, Replicated
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.docker_import.task_endings import RealTask
from swarmsim.scenario.workload.storage import data_mounts, data_on_node, label_of, share_files
from swarmsim.scenario.workload.versions import minds_version, version_risk
from swarmsim.text import join_and
from .diagnosis import Certainty, LiveFinding
from .pending import make_available
from .swarm import ExaminedSwarm, data_files
from .writers import is_shared_storage, program_mount, writer_problems


def with_data(swarm: ExaminedSwarm, service: PresentService, problems: Sequence[LiveFinding]) -> list[LiveFinding]:
    """Add the answers to the worst problem. A second writer or a second copy is a problem of its own."""
    worst = [_with_place(swarm, service, _with_version(swarm, service, problem)) for problem in problems[:1]]
    return [*worst, *problems[1:], *_left_behind(swarm, service), *writer_problems(swarm, service)]


def _with_place(swarm: ExaminedSwarm, service: PresentService, problem: LiveFinding) -> LiveFinding:
    """Say where the replicas that do not run have their data, and bring that node back before any other step."""
    stopped = [task for state, task in service.holders if state.activity is not Activity.RUNNING]
    if not stopped or not data_on_node(service.spec.task.container):
        return problem
    nodes = sorted({node for task in stopped for node in service.stored.copies_of(service.slot_of(task))})
    lacks_folder = problem.code == "mount" and service.may_move
    needs_its_node = bool(nodes) or lacks_folder
    if nodes:
        detail = f"Its data is on {swarm.describe_nodes(nodes)}."
        caution = f"Anywhere but on {join_and(nodes)}, {service.name} would start without its data."
        if service.may_move:
            caution = f"{caution} Nothing keeps it there, so pin it with a constraint."
    elif service.now.running and not service.stored.may_move:
        return problem  # all its data is on the node of the running tasks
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
        if not crashes[-1].kind.is_in_program:
            continue
        new = service.specs[name].task.container
        for old in _possible_writers(service, crashes[-1]):
            risk = version_risk(old, new)
            if risk and share_files(data_mounts(old), new.mounts) and minds_version(swarm.role_of(service), new):
                image = old.image.partition("@")[0]
                cause = f"Its data was probably written by {image}. {risk.reason}"
                if name == CURRENT:
                    cause += f" It then needs {image} again, or a backup that is restored to a new volume."
                if problem.code in ("exit", "unhealthy"):
                    return problem.leading_to(problem.code, Certainty.LIKELY, cause)
                return replace(problem, details=(*problem.details, cause))
    return problem


def _possible_writers(service: PresentService, crash: RealTask) -> Iterator[ContainerSpec]:
    """Yield the container of the slot's last lasting task, and then those that ran between that task and the crash."""
    slot = service.slot_of(crash)
    lasting = service.stored.lasting(slot)
    writer = service.specs[lasting[-1].spec] if lasting else service.previous
    if writer is not None:
        yield writer.task.container
    original = (writer or service.specs[crash.spec]).task.container
    first = slot.index(lasting[-1]) + 1 if lasting else 0
    for task in slot[first : slot.index(crash)]:
        container = service.specs[task.spec].task.container
        if task.had_container and not _refuses_files(container, original):
            yield container


def _refuses_files(container: ContainerSpec, writer: ContainerSpec) -> bool:
    """Return whether a version is known not to touch the files of `writer`.

    Any other version may convert them as soon as it starts, even if it then crashes at once.
    """
    risk = version_risk(writer, container)
    return risk is not None and risk.is_certain


def may_have_converted_data(service: PresentService) -> bool:
    """Return whether a container of the present spec may have changed the files of the previous one."""
    if service.previous is None or data_files(service.previous).isdisjoint(data_files(service.spec)):
        return False
    is_refused = _refuses_files(service.spec.task.container, service.previous.task.container)
    writers = service.stored.lasting(service.tasks) if is_refused else service.tasks
    return any(task.spec == CURRENT and task.had_container for task in writers)


def rollback_costs(swarm: ExaminedSwarm, service: PresentService) -> Iterator[Cost]:
    """Yield the cost of going back to the previous version, if the present one may have converted the files."""
    assert service.previous is not None, f"{service.name} has no spec to roll back to"
    target = service.previous.task.container
    risk = version_risk(service.spec.task.container, target)
    if risk and may_have_converted_data(service) and minds_version(swarm.role_of(service), target):
        yield unreadable_files(service.name, risk)


def data_remarks(service: PresentService) -> Iterator[str]:
    """Say where a service has left data, by a move or by a change of its mounts. That may have been intended."""
    if move := _last_move(service):
        yield f"It has moved from {move[0]} to {move[1]}. What it had written to its local volumes stayed on {move[0]}."
    if service.previous is not None and (mount := program_mount(service.previous)):
        old_files = data_files(service.previous)
        if old_files and old_files.isdisjoint(data_files(service.spec)):
            yield f"The previous spec had its data folder in {label_of(mount)}. The present spec uses other files."


def _last_move(service: PresentService) -> tuple[str, str] | None:
    """Return the former and the present node of a single replica that has moved away from its local volumes."""
    if service.spec.mode != Replicated(1) or not data_on_node(service.spec.task.container):
        return None
    slot = next((slot for slot in service.slots.values() if slot[-1].record.is_running), [])
    is_settled = bool(service.stored.lasting(slot[-1:]))  # a crash loop visits many nodes
    nodes = service.stored.possible_copies(slot) if is_settled else service.stored.copies_of(slot)
    return (nodes[-2], nodes[-1]) if len(nodes) > 1 else None


def _left_behind(swarm: ExaminedSwarm, service: PresentService) -> Iterator[LiveFinding]:
    """Report a move if the former node is away, or if a well-known program has moved without being told to."""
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
        mount = program_mount(service.spec)
        if _was_moved_by_update(service, former) or mount is None or is_shared_storage(mount):
            return
    step = Fix(f"If the data matters, {text}", costs=(missing_data(service.name, "with only one of the copies"),))
    yield LiveFinding("data-left-behind", Certainty.LIKELY, f"{cause}.", outlook, steps=(step,))


def _was_moved_by_update(service: PresentService, former: str) -> bool:
    """Return whether an update has pinned the service to its node. A label that has moved is no such decision."""
    specs_there = (service.specs[task.spec] for task in service.tasks if task.node == former)
    return not service.may_move and all(spec.task.placement != service.spec.task.placement for spec in specs_there)
