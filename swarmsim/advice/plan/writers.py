"""Finds the data that a deploy lets two containers write at the same time."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level
from swarmsim.analysis.history.writers import TwoWriters
from swarmsim.analysis.judging.data_harm import Overlap
from swarmsim.api.findings import Cause
from swarmsim.api.specs import UpdateOrder
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.flaws import blocks_its_updates
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import label_of
from swarmsim.scenario.workload.writers import (
    WriterCause,
    WriterRisk,
    are_rival_stores,
    can_have_two_writers,
    minds_two_writers,
)
from swarmsim.swarm.manager.orchestrator.restart import OLD_TASK_TIMEOUT
from swarmsim.text import Predicate, format_length
from .changes import Action
from .data import describe_sources
from .data_use import risk_of_version
from .locations import LATER, ORDER, about, removing, suggest
from .planner import Plan
from .versions import what_a_pipeline_sees

_START_FIRST = "With start-first, the old one still runs when the new one starts."


def writer_findings(plan: Plan) -> Iterator[Finding]:
    for name in plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED):
        new = ServiceFacts(plan.after, name)
        if name in plan.running.services:
            yield from _second_copy(plan, ServiceFacts(plan.before, name), new)
        if minds_two_writers(roles(plan.after)[name]):
            yield from _second_service(plan, new)
            yield from _later_writers(plan, new)
    yield from _two_writers(plan)


def _second_service(plan: Plan, new: ServiceFacts) -> Iterator[Finding]:
    """Report a service that starts to write the data of its predecessor, or of another database, while that runs."""
    name = plan.short_name(new.name)
    for other in (other for other in plan.before.services if plan.takes_over_data(new.name, other)):
        old = ServiceFacts(plan.before, other)
        action = plan.changes[other].action if other in plan.changes else Action.UNCHANGED  # in another stack
        is_dropped = action in (Action.REMOVED, Action.ORPHANED)
        files, old_files = data_layout(plan.after, new.name).own_files, data_layout(plan.before, other).own_files
        are_rivals = are_rival_stores(old, new) and not files.keys().isdisjoint(old_files)
        may_meet = not old.data_sources or any(host.name in plan.data_nodes(other)[0] for host in new.eligible)
        if not (is_dropped or are_rivals) or not may_meet or 0 in (old.replicas, new.replicas):
            continue
        why = "Both mount the same volume or path."
        fix = Fix(
            f"Give {name} a volume of its own." + ("" if other in plan.changes else " Is --stack the right name?")
        )
        if is_dropped:
            why = f"{plan.short_name(other)} is no longer in the file, but keeps running without --prune."
            text = f"Remove it first, with `docker service rm {other}`, and wait until its container has stopped."
            fix = removing(plan, text, other)
            if risk_of_version(plan, old, new.name):
                fix = Fix("Change the service's name and its version in separate deploys.")
        if action is Action.REMOVED:
            why = f"--prune does not wait for {plan.short_name(other)} to stop before {name} starts."
        message = f"{name} and {plan.short_name(other)} write the same data"
        yield _finding(
            plan, WriterRisk(WriterCause.SECOND_SERVICE, new), message, why, key="volumes", fix=fix, subject=other
        )


def _later_writers(plan: Plan, new: ServiceFacts) -> Iterator[Finding]:
    """Warn about a change to start-first that does no harm now. The next update is then too late to notice it."""
    action = plan.changes[new.name].action
    is_harmless = action is Action.UPDATED or (action is Action.REPLACED and not plan.kept_mounts(new.name))
    if not is_harmless or not new.data_mounts or blocks_its_updates(new):
        return
    orders = ServiceFacts(plan.before, new.name).update.order, new.update.order
    if orders != (UpdateOrder.STOP_FIRST, UpdateOrder.START_FIRST) or new.replicas == 0:
        return
    data = describe_sources(plan, list(map(label_of, new.data_mounts)))
    message = f"two containers of {plan.short_name(new.name)} can write {data} in a later update"
    details = _START_FIRST, WriterRisk(WriterCause.START_FIRST, new).doubt
    fix = suggest(plan, "Stop the old container first.", new.name, ORDER, "stop-first")
    keys = {"subject": LATER, "basis": Basis.NOT_KNOWN if details[1] else Basis.DOCKER}
    yield about(plan, new.name, "warning", "two-writers", message, *details, key=ORDER, fix=fix, **keys)


def gets_second_replica(plan: Plan, new: ServiceFacts) -> bool:
    """Return whether the deploy scales up a database that has been a single server, unless its copies are intended."""
    if new.accepts(Cause.SPLIT_DATA) and not can_have_two_writers(new, roles(plan.after)[new.name]):
        return False
    was_single = new.name in plan.running.services and ServiceFacts(plan.before, new.name).replicas == 1
    is_database = roles(plan.after)[new.name].is_single_database and not new.has_data_per_slot
    return was_single and is_database and (new.replicas or 0) > 1


def _second_copy(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Finding]:
    role = roles(plan.after)[new.name]
    if old.replicas != 1 or (new.replicas or 0) < 2:
        return
    report = partial(about, plan, new.name, key="deploy.replicas", subject="replicas")
    message: str | Predicate
    if gets_second_replica(plan, new):
        message = Predicate("gets", "get", f"{new.replicas} replicas, but a database needs a single writer")
        why = (
            "Swarm does not replicate data. Replicas get diverging copies of a volume, or corrupt one that they share."
        )
        fix = suggest(plan, "Keep one replica.", new.name, "deploy.replicas", 1)
        yield report("error", "two-writers", message, why, fix=fix, basis=Basis.CATALOGUE)
    elif len(new.eligible) > 1 and not role.needs_one_writer:
        if (volumes := [source for source in old.data_sources if source in new.local_volumes]) and not role.group:
            message = f"the further replicas of {plan.short_name(new.name)} may not see its data"
            why = f"Each node has its own copy of {describe_sources(plan, volumes)}."
            advice = "Keep one replica, or use shared storage."
            yield report("warning", "empty-volume", message, why, fix=advice, basis=Basis.DOCKER)


def _two_writers(plan: Plan) -> Iterator[Finding]:
    harms = (harm for rollout in plan.rollouts for harm in rollout.harms if not harm.other)
    overlaps = sorted((harm.evidence for harm in harms if isinstance(harm.evidence, Overlap)), key=_rank)
    longest = {overlap.period.service: overlap for overlap in overlaps}
    for name in plan.with_action(Action.REPLACED, Action.UPDATED):
        new, role = ServiceFacts(plan.after, name), roles(plan.after)[name]
        overlap, cause = longest.get(name) or (None, _possible_cause(plan, new))
        # The old container writes only to what it has mounted itself.
        mounts = new.data_mounts if _are_replicas(overlap) else plan.kept_mounts(name)
        if not minds_two_writers(role) or not mounts or cause is None:
            continue
        if _are_replicas(overlap) and new.size > len(new.eligible):
            cause = WriterCause.REPLICAS  # they share a node with any order
        elif cause is WriterCause.STALE:  # no node fails in a plan
            cause = WriterCause.SLOW_STOP
        if cause is WriterCause.REPLICAS and gets_second_replica(plan, new):
            continue  # `_second_copy` reports it
        data = describe_sources(plan, list(map(label_of, mounts)))
        yield _describe(plan, new, WriterRisk(cause, new), overlap, data)


def _rank(overlap: Overlap) -> tuple[bool, int]:
    """Replicas come before the tasks of one slot, because they still overlap after the update."""
    return _are_replicas(overlap.period), overlap.period.length


def _are_replicas(overlap: TwoWriters | None) -> bool:
    return overlap is not None and len(set(overlap.names)) > 1


def _possible_cause(plan: Plan, new: ServiceFacts) -> WriterCause | None:
    """Return what could lead to two writers in a real deploy, although no seed has shown them."""
    is_replaced = plan.changes[new.name].action is Action.REPLACED
    starts_first = is_replaced and new.update.order is UpdateOrder.START_FIRST
    if starts_first and _may_overlap(plan, new):
        return WriterCause.START_FIRST
    if is_replaced and ServiceFacts(plan.before, new.name).container.stop_grace > OLD_TASK_TIMEOUT:
        return WriterCause.LONG_GRACE
    return None


def _describe(plan: Plan, new: ServiceFacts, risk: WriterRisk, overlap: TwoWriters | None, data: str) -> Finding:
    assert risk.cause is not WriterCause.STALE, f"{new.name} has a stale writer, although no node has failed"
    name = new.name
    fix: Fix | str
    if risk.cause is WriterCause.START_FIRST:
        key, why = ORDER, _START_FIRST
        fix = suggest(plan, "Stop the old container first.", name, key, "stop-first")
    elif risk.cause is WriterCause.REPLICAS:
        assert overlap is not None, f"no run has two replicas of {name} on one node"
        key, why = "deploy.replicas", f"Two replicas run on {overlap.nodes[0]}."
        fix = suggest(plan, "Allow one replica per node.", name, "deploy.placement.max_replicas_per_node", 1)
    else:
        key, why = "stop_grace_period", "With stop-first, Docker waits only one minute for the old container."
        fix = removing(plan, "Scale it to 0, and wait until its container has stopped, before you deploy.", name)

    message = f"two containers of {plan.short_name(name)} write {data}"
    basis = Basis.DOCKER if overlap is None else Basis.SIMULATED
    if risk.cause is WriterCause.LONG_GRACE:
        message, basis = f"{message}, if the old one is slow to stop", Basis.NOT_KNOWN
    elif risk.role.locks_data and new.local_volumes:
        message, basis = f"two containers of {plan.short_name(name)} need {data} at once", Basis.CATALOGUE
        why += " The second one fails, because the first has locked the files."
    elif overlap is not None and not _are_replicas(overlap):
        message += f" for {format_length(overlap.length)}"

    details = [why]
    if plan.is_locked_out(name):
        details += [f"{rollout.failed[name]}." for rollout in plan.rollouts if name in rollout.failed][:1]
        if plan.fails_on_its_lock(name):
            details += what_a_pipeline_sees(plan, name)[0]
    return _finding(plan, risk, message, *details, key=key, fix=fix, basis=basis)


def _finding(plan: Plan, risk: WriterRisk, message: str, why: str, *details: str, **keys: Any) -> Finding:
    level: Level = "error" if risk.is_harm else "warning"
    keys["is_doubt"] = risk.is_harm and bool(risk.doubt)
    return about(plan, risk.facts.name, level, "two-writers", message, why, risk.doubt, *details, **keys)


def _may_overlap(plan: Plan, new: ServiceFacts) -> bool:
    """Return whether a new task could start on the node of the old one, although it did not with these seeds."""
    is_free = new.capacity is None and not plan.why_blocked(new.name)
    return new.replicas == 1 and is_free and any(host.name in plan.possible_nodes(new.name) for host in new.eligible)
