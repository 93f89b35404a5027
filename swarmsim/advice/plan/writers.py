"""Finds the data that a deploy lets two containers write at the same time."""

from collections.abc import Iterator
from functools import partial

from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level
from swarmsim.analysis.history.writers import TwoWriters
from swarmsim.api.specs import UpdateOrder
from swarmsim.scenario.compose.findings import Cause
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.flaws import blocks_its_updates
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import label_of
from swarmsim.scenario.workload.writers import (
    WriterCause,
    WriterRisk,
    can_have_two_writers,
    cause_of_overlap,
    minds_two_writers,
)
from swarmsim.swarm.manager.orchestrator.restart import OLD_TASK_TIMEOUT
from swarmsim.text import Predicate, format_length
from .changes import Action
from .data import describe_sources
from .data_use import risk_of_version
from .locations import ORDER, about, removing, suggest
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
        are_databases = roles(plan.before)[other].store == roles(plan.after)[new.name].store == "database"
        may_meet = not old.data_sources or any(host.name in plan.data_nodes(other)[0] for host in new.eligible)
        if not (is_dropped or are_databases) or not may_meet or 0 in (old.replicas, new.replicas):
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
        yield about(plan, new.name, "error", "two-writers", message, why, key="volumes", fix=fix, subject=other)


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
    details = _START_FIRST, WriterRisk(WriterCause.START_FIRST, roles(plan.after)[new.name]).doubt
    fix = suggest(plan, "Stop the old container first.", new.name, ORDER, "stop-first")
    yield about(plan, new.name, "warning", "two-writers", message, *details, key=ORDER, fix=fix, subject="later")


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
    overlaps = [overlap for rollout in plan.rollouts for overlap in rollout.overlaps]
    longest = {overlap.service: overlap for overlap in sorted(overlaps, key=_rank)}
    for name in plan.with_action(Action.REPLACED, Action.UPDATED):
        new, role, overlap = ServiceFacts(plan.after, name), roles(plan.after)[name], longest.get(name)
        # The old container writes only to what it has mounted itself.
        mounts = new.data_mounts if _are_replicas(overlap) else plan.kept_mounts(name)
        if not minds_two_writers(role) or not mounts:
            continue
        cause = _cause(plan, new, overlap)
        if cause is None:
            continue
        if cause is WriterCause.REPLICAS and gets_second_replica(plan, new):
            continue  # `_second_copy` reports it
        data = describe_sources(plan, list(map(label_of, mounts)))
        yield _describe(plan, new, WriterRisk(cause, role), overlap, data)


def _rank(overlap: TwoWriters) -> tuple[bool, int]:
    """Replicas come before the tasks of one slot, because they still overlap after the update."""
    return _are_replicas(overlap), overlap.length


def _are_replicas(overlap: TwoWriters | None) -> bool:
    return overlap is not None and len(set(overlap.names)) > 1


def _cause(plan: Plan, new: ServiceFacts, overlap: TwoWriters | None) -> WriterCause | None:
    """Return the cause of the overlap. Without one, return the cause that could lead to one in a real deploy."""
    is_replaced = plan.changes[new.name].action is Action.REPLACED
    starts_first = is_replaced and new.update.order is UpdateOrder.START_FIRST
    if _are_replicas(overlap) and new.size > len(new.eligible):
        return WriterCause.REPLICAS  # they share a node with any order
    if overlap is not None:
        # No node fails in a plan, so an old container can only remain because it is slow to stop.
        return cause_of_overlap(starts_first=starts_first, are_replicas=_are_replicas(overlap), outlasted_wait=True)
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

    details = [why, risk.doubt]
    if plan.is_locked_out(name):
        details += [f"{rollout.failed[name]}." for rollout in plan.rollouts if name in rollout.failed][:1]
        if plan.fails_on_its_lock(name):
            details += what_a_pipeline_sees(plan, name)[0]
    level: Level = "error" if risk.is_error else "warning"
    return about(plan, name, level, "two-writers", message, *details, key=key, fix=fix, basis=basis)


def _may_overlap(plan: Plan, new: ServiceFacts) -> bool:
    """Return whether a new task could start on the node of the old one, although it did not with these seeds."""
    is_free = new.capacity is None and not plan.why_blocked(new.name)
    return new.replicas == 1 and is_free and any(host.name in plan.possible_nodes(new.name) for host in new.eligible)
