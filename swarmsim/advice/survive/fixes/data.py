"""Proposes fixes for data that is left behind on a node, or that two containers write at the same time.

A function that is named after a `Cause` yields the fixes for that cause, in the order in which they are tried.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.api.values import format_duration
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.data_risks import RiskKind, advice, advice_for_replicas, as_shared
from swarmsim.scenario.workload.facts import SAFE_GRACE, ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import Worth
from swarmsim.scenario.workload.writers import are_rival_stores
from swarmsim.text import join_and
from ..experiment import FixExperiment
from .fix import Candidate, as_manual
from .fixer import STOP_FIRST_CAUSES, ServiceFixer

_ONE_WRITER = "two containers must not write its data at once. If so, write x-sim: {role: stateful}"
_ONE_REPLICA = "keep one replica, because Swarm does not replicate a database"
_MATTERS = "its data is worth the outage. If so, write x-sim: {role: stateful}"


def data_moved(fixer: ServiceFixer) -> Iterator[Candidate]:
    otherwise = "or move the data there first and run again with --update-baseline"
    if fixer.problem.subject == "major-version":
        restore = "or take a dump first, restore it to a new, empty volume, and run again with --update-baseline"
        yield fixer.advice(f"keep the major version and the place of its data, {restore}", "volumes")
    elif fixer.problem.subject == "nodes":
        yield fixer.advice(f"keep it on the node that has its data, {otherwise}", "deploy.placement.constraints")
    else:
        yield fixer.advice(f"mount the same storage as before, {otherwise}", "volumes")


def empty_volume(fixer: ServiceFixer) -> Iterator[Candidate]:
    experiment = FixExperiment(shared=tuple(member.name for member in fixer.current.data_group))
    risk = fixer.problem.risk
    if risk is not None and risk.kind.ends_with_container:
        text = advice(risk, fixer.current)
        if any(path[1:3] == ":/" for path in fixer.current.anonymous_volumes):
            text += " (Docker reads a name of one letter as a Windows drive)"
        yield fixer.advice(text, "volumes" if risk.kind is RiskKind.ANONYMOUS else "image")
        return
    if fixer.current.has_only_config_files:
        change = f"move {join_and(fixer.current.local_data, 2)} to configs (or add :ro if every node has a copy)"
        yield Candidate(change, fixer.locate("volumes"), (), experiment)
        return
    if risk is None and not fixer.current.depends_on_its_node:
        text = f"create {join_and(fixer.current.local_data) or 'it'} on every node"
        yield fixer.advice(f"{text}; if it may be lost, write x-sim: {{accept: empty-volume}}", "volumes")
        return
    if any(are_rival_stores(fixer.current, other) for other in fixer.current.neighbours):
        # On one node, or on shared storage, they would write the same files.
        yield fixer.advice("give each service a volume of its own, and pin it to the node that has its data", "volumes")
        return
    if fixer.current.seems_to_share_its_data:
        setting = shared_setting(fixer.current)
        change = f"{setting} if all nodes mount it; if it is on a local disk, pin the service"
        yield Candidate(change, fixer.locate("volumes"), (), experiment)
        return
    if fixer.current.size > 1 and fixer.role.needs_one_writer:
        yield fixer.advice(advice_for_replicas(fixer.current), "deploy.placement")
        return
    if fixer.role.group:
        yield fixer.advice("pin each member to the node that has its data", "deploy.placement")
        return
    trade_off = "its node becomes a single point of failure"
    if fixer.current.local_data:
        trade_off += "; a partition can leave a stale writer"
    for fix in _pin(fixer, trade_off, (*STOP_FIRST_CAUSES, Cause.NO_ROOM, Cause.STALE_WRITER)):
        yield fix if _data_matters(fixer) else as_manual(fix, fix.confirm or _MATTERS)
    many_writers = bool(fixer.current.local_data) and fixer.current.replicas != 1
    trade_off = "all replicas then write to the same folder" if many_writers else ""
    fix = Candidate("use shared storage", fixer.locate("volumes"), (), experiment, trade_off)
    confirm = "its replicas may write to the same files. That corrupts a database, even an embedded one"
    yield replace(fix, confirm=confirm) if many_writers else fix


def _data_matters(fixer: ServiceFixer) -> bool:
    """Return whether the service's data, or that of a service with which it shares a volume, is worth an outage."""
    layouts = (data_layout(member.scenario, member.name) for member in fixer.original.data_group)
    return any(folder.worth is Worth.IMPORTANT for layout in layouts for folder in layout.folders)


def _stop_within_the_wait(fixer: ServiceFixer) -> Iterator[Candidate]:
    """Propose a grace period that ends before Swarm starts the new task. Only the user knows if a kill is safe."""
    fix = fixer.set_key("stop_grace_period", format_duration(SAFE_GRACE), introduces=(Cause.KILLED,))
    yield as_manual(fix, "it stops in that time or survives a kill; if not, scale it to 0 and wait before each deploy")


def two_writers(fixer: ServiceFixer) -> Iterator[Candidate]:
    if fixer.problem.subject == "slow-stop":
        yield from _stop_within_the_wait(fixer)
        return
    if fixer.problem.subject == "services":
        yield fixer.advice("give each service a volume of its own", "volumes")
        return
    if fixer.problem.subject == "replicas" and fixer.role.is_single_database:
        yield fixer.advice(_ONE_REPLICA, "deploy.replicas")
        return
    for fix in fixer.use_stop_first():
        yield fix if fixer.role.needs_one_writer else as_manual(fix, _ONE_WRITER)
    if fixer.problem.subject == "replicas":
        yield from fixer.one_per_node(spare=0)
    yield fixer.advice("give each replica a volume or a node of its own", "volumes")


def two_instances(fixer: ServiceFixer) -> Iterator[Candidate]:
    """Propose stop-first. It overrules the stack file, so it is manual unless the user declared the role."""
    if fixer.problem.subject == "slow-stop":
        yield from _stop_within_the_wait(fixer)
        return
    fixes = fixer.use_stop_first()
    yield from fixes if fixer.role.declared else (as_manual(fix, "it must not run twice") for fix in fixes)


def stale_writer(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield fixer.advice("let the application lock its data, then add x-sim: {accept: stale-writer}", "volumes")


def shared_setting(facts: ServiceFacts) -> str:
    """Return the setting which declares that all nodes mount the service's data."""
    sources = facts.data_sources or sorted(facts.local_storage)
    return as_shared(*(source.removeprefix("volume ") for source in sources))


def _pin(fixer: ServiceFixer, trade_off: str, introduces: tuple[Cause, ...] = ()) -> Iterator[Candidate]:
    """Pin the service to one node, together with the services that use the same local data."""
    current, group = fixer.current, fixer.current.data_group
    nodes = [host for host in current.eligible if all(host in member.eligible for member in group)]
    if current.is_confined or not nodes or any(member.replicas != 1 for member in group):
        return
    label, confirm = None, ""
    volumes = [source for member in group for source in member.data_sources if source in member.local_volumes]
    sources = current.data_sources or current.local_data or sorted(current.local_storage)
    if sources and set(current.local_volumes).isdisjoint(volumes):
        where = join_and(sources, 2)
        confirm = f"{where} is on a local disk; if all nodes mount it, write {shared_setting(current)} instead"
    pinned = next((member for member in fixer.original.data_group if member.is_confined), None)
    if pinned is not None:  # follow the service that is already pinned
        constraints = [text for text in pinned.placement.constraints if text not in current.placement.constraints]
        if extra_data := [source for source in current.data_sources if source not in pinned.local_storage]:
            confirm = confirm or f"that node has {join_and(extra_data)}"
    else:  # label a node, preferring a worker with few labels
        name = next(iter(volumes), group[0].name).removeprefix("volume ")
        node = min(nodes, key=lambda host: (host.role == "manager", len(host.labels))).name
        key = "data." + re.sub(r"[^\w.-]+", "-", name, flags=re.ASCII)
        label, constraints = (node, key), [f"node.labels.{key} == true"]
        if volumes and not any(set(volumes) <= member.local_storage for member in group):
            confirm = confirm or f"one node has {join_and(volumes, 4)}"
    fix = fixer.set_key("deploy.placement.constraints", constraints, trade_off, introduces)
    fix = replace(fix, change=f"constraints: [{', '.join(constraints)}]", label=label, owner=_owner(fixer, volumes))
    # On one node, start-first puts two writers on the volume. That is nothing new if another service writes it too.
    has_other_writer = any(set(other.data_sources) & set(current.data_sources) for other in current.neighbours)
    if has_other_writer and current.starts_first and not fixer.role.needs_one_writer:
        trade_off += "; in an update, its old and new container write the same files"
        fix = replace(fix, trade_off=trade_off, introduces=(*introduces, Cause.TWO_WRITERS))
    elif current.is_single_writer:
        for order in fixer.use_stop_first():
            fix = replace(fix.together_with(order), trade_off=f"{trade_off}; updates stop it first")
            confirm = confirm or ("" if fixer.role.needs_one_writer else _ONE_WRITER)
    yield as_manual(fix, confirm) if confirm else fix


def _owner(fixer: ServiceFixer, volumes: list[str]) -> str:
    """Name the services whose node has these volumes. Prefer stores, and avoid jobs, which only prepare data."""
    role = roles(fixer.original.scenario)
    writers = [member.name for member in fixer.current.data_group if set(member.data_sources) & set(volumes)]
    writers = [name for name in writers if role[name].role is not WorkloadRole.JOB] or writers
    stores = [name for name in writers if role[name].store]
    names = [fixer.stack.short_name(name) for name in stores or writers]
    warning = "; if they run on different nodes, merge their copies first" if len(names) > 1 else ""
    return join_and(names, 10) + warning
