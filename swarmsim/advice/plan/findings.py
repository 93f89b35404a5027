"""Turns a plan into its errors, warnings and notes. Any error makes `swarmsim plan` exit with 1."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from swarmsim.advice.findings import excerpts
from swarmsim.advice.findings.finding import LEVELS, Basis, Finding, Fix, Level, worst_first
from swarmsim.advice.findings.kinds import OF_PLAN
from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.present import CURRENT
from swarmsim.api.specs import NO_RESOURCES, FailureAction, Replicated, UpdateOrder, monitor_period
from swarmsim.api.values import format_duration
from swarmsim.blocks import Excerpt
from swarmsim.scenario.compose import origin
from swarmsim.scenario.workload.facts import ServiceFacts, doubt_about_nodes
from swarmsim.scenario.workload.flaws import blocks_its_updates
from swarmsim.scenario.workload.roles import FailoverGroup, MemberGroup, roles
from swarmsim.scenario.workload.shapes import MAIN_SHAPES, Shape, ShapeGuess, describe_nodes
from swarmsim.text import Predicate, capitalize_first, format_length, join_and, shell_quote
from .already_broken import as_dropped_task, as_repeated_failure, present_findings
from .broken_calls import call_findings
from .changes import Action
from .client import client_findings
from .data import data_findings
from .flaws import flaw_findings
from .harms import harm_findings
from .ignored import ignored_findings
from .locations import CONSTRAINTS, ORDER, about, finding, quote, removing, restart_key, suggest
from .losses import entry_point_findings, protection_findings
from .planner import Plan
from .requests import request_findings
from .rollout import Refusal
from .times import time_findings
from .versions import version_findings, what_a_pipeline_sees
from .writers import writer_findings


def all_findings(plan: Plan) -> list[Finding]:
    """Return all findings, worst first."""
    rules = [_refused, data_findings, writer_findings, _lost_quorums, _shrunk_clusters, _never_finishing, _one_offs]
    rules += [_downtime, version_findings, request_findings, _may_not_start, time_findings, _manual, _orphans]
    rules += [
        protection_findings,
        entry_point_findings,
        ignored_findings,
        call_findings,
        flaw_findings,
        present_findings,
    ]
    by_rule = {rule: list(rule(plan)) for rule in rules}
    if names := unable_to_start(plan, chain(*by_rule.values())):
        for rule in (_downtime, request_findings, time_findings, protection_findings):
            by_rule[rule] = list(rule(plan.with_crashing(names)))
    findings = chain(*by_rule.values())
    unsorted = list({(each.identity, each.message): each for each in findings}.values())
    unsorted += harm_findings(plan, [*unsorted])
    unsorted += client_findings(plan, [*unsorted])
    return worst_first(sorted(unsorted, key=lambda finding: OF_PLAN.index(finding.code)))


def unable_to_start(plan: Plan, findings: Iterable[Finding]) -> list[str]:
    """Return the services whose files show that the new containers fail, which the simulation does not know."""
    reported = {each.services for each in findings if (each.level, each.code) == ("error", "no-start")}
    names = (name for name in plan.with_action(Action.CREATED, Action.REPLACED) if (plan.short_name(name),) in reported)
    well = (name for name in names if plan.impact(name).recovers and not plan.impact(name).crashing)
    failed = {name for rollout in plan.rollouts for name in rollout.failed}
    return [name for name in well if name not in failed and ServiceFacts(plan.after, name).size > 0]


def on_all_shapes(plans: Sequence[Plan], by_shape: Sequence[list[Finding]], guess: ShapeGuess) -> list[Finding]:
    """Merge the findings on the likely shape, which is the first, with those that are new or worse on a later one.

    The latter are folded, except for an error on a shape that counts, which replaces the milder finding.
    """
    shapes = [Shape.of(plan.scenario) for plan in plans]
    nodes = [describe_nodes(plan.scenario, "with") for plan in plans]
    worst = [{each.identity: each.level for each in reversed(own)} for own in by_shape]
    merged = []
    for index, own in enumerate(by_shape):
        for each in own:
            levels = [known.get(each.identity) for known in worst]
            if any(level and LEVELS.index(level) <= LEVELS.index(each.level) for level in levels[:index]):
                continue
            fails = [level == "error" and guess.counts(shape) for shape, level in zip(shapes, levels, strict=True)]
            if any(fails) and not fails[index]:
                continue
            levels[index] = each.level
            affected = [shape for shape, level in zip(shapes, levels, strict=True) if level]
            holds_on = [shape for shape in MAIN_SHAPES if shape in affected and Shape.ONE_NODE in shapes]
            if index > 0:  # it is milder on the earlier shapes
                holds_on = [shape for shape in holds_on if shape is shapes[index]]
            tried_on = tuple(zip(nodes, levels, strict=True))
            is_folded = index > 0 and not (each.level == "error" and fails[index])
            merged.append(replace(each, shapes=tuple(holds_on), tried_on=tried_on, is_folded=is_folded))
    return worst_first(merged)


# ---- refusals -----------------------------------------------------------------------------------------------


def _refused(plan: Plan) -> Iterator[Finding]:
    for refusal in plan.refusals:
        details = [f"Docker's error: {plan.hide_variables(refusal.error)}", _already_applied(plan, refusal)]
        if not all(any(other.name == refusal.name for other in rollout.refusals) for rollout in plan.rollouts):
            details.append("In another order, Docker accepts this service.")
        fix: Fix | str | None
        if refusal.kind in ("service", "reference"):
            names, kind, key = [refusal.name], "service", plan.short_name(refusal.name)
            quoted, fix = _refused_service(plan, refusal)
        else:
            names, kind = [], refusal.kind
            key = origin.object_key(plan.stack, f"{refusal.kind}s", refusal.name)
            quoted, fix = _refused_object(plan, refusal)
        subject = f"{kind} {key}"
        message = f"Docker refuses the {subject}"
        yield finding(plan, "error", "refused", message, names, [quoted], details=details, fix=fix, subject=subject)


def _already_applied(plan: Plan, refusal: Refusal) -> str:
    """Say what the client has done by the time that it stops. It undoes nothing."""
    removed = join_and([*map(plan.short_name, plan.with_action(Action.REMOVED))], 6)
    pruned = f"It has already removed {removed}. " if removed else ""
    if refusal.kind != "service":
        return f"{pruned}The deploy stops before it creates or updates any service."
    others = [*map(plan.short_name, plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED))]
    if not others:
        return f"{pruned}No other service changes."
    return f"{pruned}Docker deploys services in random order, so {join_and(others, 6)} may already have changed."


def _refused_service(plan: Plan, refusal: Refusal) -> tuple[Excerpt, Fix | str | None]:
    name, running = refusal.name, plan.running.services.get(refusal.name)
    new = plan.sent[name]
    if refusal.kind == "reference":
        is_known = [file.name in plan.running.secrets for file in new.task.container.secrets]
        section = "configs" if all(is_known) else "secrets"
        return quote(plan, name, (section,)), f"Create it first, with `docker {section[:-1]} create`."
    if running is not None and type(running.spec.mode) is not type(new.mode):
        fix = f"Remove the service first, with `docker service rm {name}`. It is down until you deploy."
        if ServiceFacts(plan.before, name).data_sources:
            fix += " Its data stays on its nodes, so a task on any other node starts empty."
        return quote(plan, name, ("deploy", "mode")), removing(plan, fix, name)
    if holders := plan.port_holders(name):
        holder = plan.short_name(holders[0])
        if plan.changes[holders[0]].action is Action.ORPHANED:
            fix = f"Remove {holder} first, with `docker service rm {holders[0]}`."
            return quote(plan, name, ("ports",)), removing(plan, fix, holders[0])
        fix = f"Remove the port from {holder} in a deploy of its own. Otherwise the result depends on Docker's order."
        return quote(plan, name, ("ports",)), fix
    keys = [difference.key for difference in plan.requested[name].differences]
    return quote(plan, name, keys[0] if len(keys) == 1 else ()), None


def _refused_object(plan: Plan, refusal: Refusal) -> tuple[Excerpt, Fix | str | None]:
    stack, section = plan.stack, f"{refusal.kind}s"
    path = (section, origin.object_key(stack, section, refusal.name))
    if refusal.name in stack.external[refusal.kind]:
        return excerpts.excerpt(stack, path), f"Create it first, with `docker {refusal.kind} create`."
    if refusal.name not in getattr(plan.running, section):
        return excerpts.excerpt(stack, path), None
    if refusal.kind == "network":
        return excerpts.excerpt(stack, path), "To use the network that exists, declare it as external."
    name = plan.hide_variables(_next_version(refusal.name))
    version = origin.required_version(stack, {section: {"example": {"name": "example"}}})
    text = f"The content of a {refusal.kind} cannot change, so give it a new name. That restarts its services."
    text += f' This needs version: "{version}".' if version else ""
    settings = (((*path, "name"), name),)
    return excerpts.excerpt(stack, (*path, "file")), Fix(text, excerpts.diff(stack, settings), settings=settings)


def _next_version(name: str) -> str:
    stem = name.rstrip("0123456789")
    return f"{stem}{int(name[len(stem) :]) + 1}" if stem != name else f"{name}_v2"


# ---- the rollout --------------------------------------------------------------------------------------------


def _lost_quorums(plan: Plan) -> Iterator[Finding]:
    lost = [item for rollout in plan.rollouts for item in rollout.quorums.items()]
    worst = dict(sorted(lost, key=lambda item: item[1].rank))
    for group, impact in worst.items():
        message = _without_quorum(group, impact)
        fix: Fix | str | None = None
        if len(group) > 1:
            restarted = [name for name in group if plan.changes[name].action is Action.REPLACED] or group
            why = "Docker updates different services at the same time. Their update_config does not change that."
            fix = "Change one member per deploy, and wait until it has joined again."
            if len(restarted) == 1:
                why, fix = "Another member is down already.", "Bring that member back before you deploy."
            quotes = [quote(plan, name, restart_key(plan, name)) for name in restarted]
        else:
            why, quotes = "Too many replicas are down at once.", [quote(plan, group[0], ("deploy", "update_config"))]
            if ServiceFacts(plan.after, group[0]).update.parallelism != 1:
                fix = suggest(plan, "Replace one replica at a time.", group[0], "deploy.update_config.parallelism", 1)
        details = [why]
        if impact.ends_down:
            details.append(plan.describe_seeds(sum(other == group and each.ends_down for other, each in lost)))
        yield finding(plan, "error", "cluster-down", message, group, quotes, details=details, fix=fix)


def _without_quorum(group: MemberGroup, impact: Impact) -> Predicate:
    assert impact.down > 0, f"{group} has kept its quorum"
    time = "for good" if impact.ends_down else f"for {format_length(impact.down)}"
    if isinstance(group, FailoverGroup):
        return Predicate("is", "are all", f"down {time}, so no standby can take over")
    return Predicate("loses its", "lose their", f"quorum {time}")


def _shrunk_clusters(plan: Plan) -> Iterator[Finding]:
    """Report a cluster of which the deploy leaves no majority, for good or while another member restarts."""
    groups = (role.group for name, role in roles(plan.before).items() if role.group and name in plan.changes)
    for group in dict.fromkeys(groups):
        actions = {name: plan.changes[name].action for name in group}
        is_changed = {name: action in (Action.UPDATED, Action.REPLACED) for name, action in actions.items()}
        kept = [name for name in group if actions[name] is not Action.REMOVED]
        before = sum(ServiceFacts(plan.before, name).size for name in group)
        after = sum(ServiceFacts(plan.after if is_changed[name] else plan.before, name).size for name in kept)
        needed, names = group.members_needed(before), join_and([*map(plan.short_name, group)], 6)
        replaced = [name for name in kept if actions[name] is Action.REPLACED and ServiceFacts(plan.after, name).size]
        lowest = after - len(replaced)
        if len(group) == 1:
            impacts = (rollout.impacts.get(group[0]) for rollout in plan.rollouts if group not in rollout.quorums)
            lowest = min((impact.lowest for impact in impacts if impact and impact.degraded), default=after)
        if 0 < after < needed:
            message = f"only {after} of the {before} members of {names} remain"
            why = "The cluster still counts the members that are gone, so it has no quorum."
            fix = "Take one member at a time out of the cluster with its own tools, and then out of the file."
            quotes = [quote(plan, name, "deploy.replicas") for name in kept if is_changed[name]]
        elif after < before and replaced and lowest < needed:
            members = names if len(group) > 1 else f"the members of {names}"
            message = f"{members} lose their quorum while {join_and([*map(plan.short_name, replaced)])} restarts"
            why = "The deploy also takes members away, and the cluster still counts them."
            fix = "Remove a member and restart another in separate deploys."
            quotes = [quote(plan, replaced[0])]
        else:
            continue
        fix += " If they have left the cluster already, deploy once with x-sim: {accept: cluster-down}."
        yield finding(plan, "error", "cluster-down", message, group, quotes, details=[why], fix=fix, subject="size")


def _never_finishing(plan: Plan) -> Iterator[Finding]:
    for name in plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED):
        new = ServiceFacts(plan.after, name)
        failed = next((rollout.failed[name] for rollout in plan.rollouts if name in rollout.failed), "")
        running = plan.running.services.get(name)
        if running and running.state and running.state.is_wrong and plan.changes[name].action is Action.UPDATED:
            failed = ""  # it gets no new spec for its tasks, so `already_broken.py` reports it
        if plan.why_blocked(name):
            yield as_dropped_task(plan, name, _blocked(plan, new))
        elif plan.is_locked_out(name):
            continue  # `writers.py` reports it, with its cause
        elif failed:
            yield as_repeated_failure(plan, name, _failing(plan, name, failed))
        elif new.replicas is None and not new.matching:
            yield _without_nodes(plan, name)


def _failing(plan: Plan, name: str, how: str) -> Finding:
    seen, check = what_a_pipeline_sees(plan, name)
    message, why = f"the new tasks of {plan.short_name(name)} fail", plan.impact(name).why
    details = [f"{how}.", why and f"The reason: {why}.", *seen]
    return about(plan, name, "error", "no-start", message, *details, fix=check, basis=Basis.SIMULATED)


def _without_nodes(plan: Plan, name: str) -> Finding:
    level: Level = "error" if name in plan.running.services and plan.possible_nodes(name) else "warning"
    message = Predicate("runs", "run", "on no node")
    why = _unmet_constraint(plan, name) or "No node meets its constraints."
    return about(plan, name, level, "no-start", message, why, key=CONSTRAINTS, subject="node", basis=Basis.DOCKER)


def _one_offs(plan: Plan) -> Iterator[Finding]:
    """Report the tasks that are meant to end, although no job mode tells Docker so."""
    for name in plan.with_action(Action.REPLACED):
        if roles(plan.after)[name].role is not WorkloadRole.JOB:
            continue
        new, monitor = ServiceFacts(plan.after, name), monitor_period(plan.sent[name].update)
        has_failed = any(name in rollout.failed or name in rollout.blocked for rollout in plan.rollouts)
        is_tolerant = new.update.failure_action is FailureAction.CONTINUE or new.update.max_failure_ratio >= 1
        is_seen = plan.is_update_stopped(name)
        may_end_early = min(new.container.behaviour.run or [0]) <= monitor
        if new.is_job or has_failed or is_tolerant or not (is_seen or may_end_early):
            continue
        why = f"Even with exit code 0, a task that ends within `monitor` ({format_duration(monitor)}) counts as failed."
        level: Level = "warning"
        if new.update.failure_action is FailureAction.ROLLBACK:
            level, end = "error" if is_seen else "warning", "rolled back"
            then = "Docker then gives the service its old spec again, and runs the old task once more."
        else:
            end, then = "paused", "Docker then replaces no further replica, and a deploy with --detach=false can fail."
        message = f"the update of {plan.short_name(name)} {'is' if is_seen else 'may be'} {end} when its task exits"
        text = "Let the update go on, and check the task's exit code yourself."
        fix = suggest(plan, text, name, "deploy.update_config.failure_action", "continue")
        key, basis = restart_key(plan, name), Basis.SIMULATED if is_seen else Basis.NOT_KNOWN
        yield about(plan, name, level, "one-off-update", message, why, then, key=key, fix=fix, basis=basis)


def _unmet_constraint(plan: Plan, name: str) -> str:
    """Return a sentence about the constraint that leaves the service without a node, or ""."""
    reasons = (rollout.unmet[name] for rollout in plan.rollouts if name in rollout.unmet)
    return next((f"{capitalize_first(plan.hide_variables(reason))}." for reason in reasons), "")


def _blocked(plan: Plan, new: ServiceFacts) -> Finding:
    name, action = plan.short_name(new.name), plan.changes[new.name].action
    message: str | Predicate = Predicate("never gets all its tasks", "never get all their tasks")
    if action is Action.REPLACED:
        message = f"the update of {name} never finishes"
        if plan.impact(new.name).ends_down:
            message += ", and the service stays down"
    details = [f"A new task waits: {plan.why_blocked(new.name)}.", _unmet_constraint(plan, new.name)]
    count = sum(new.name in rollout.blocked for rollout in plan.rollouts)
    has_no_room = not new.eligible or blocks_its_updates(new) or (new.replicas or 0) > (new.capacity or math.inf)
    basis = Basis.DOCKER if has_no_room and count == len(plan.rollouts) else Basis.SIMULATED
    if basis is Basis.SIMULATED:
        details.append(plan.describe_seeds(count))

    fix: Fix | str | None = None
    key = ""  # the key to blame
    if not new.eligible:
        key, fix = CONSTRAINTS, "Correct the constraints, or change a node so that it meets them."
        if unavailable := join_and([host.name for host in new.matching]):
            fix = f"Make {unavailable} available again before you deploy."
    elif new.capacity is not None and (new.replicas or 0) > new.capacity:
        key = "deploy.replicas"
        details.append(f"The nodes have room for only {new.capacity} of its tasks.")
    elif _waits_for_old_task(plan, new):
        details.append("With start-first, the old task keeps its place until the new one runs.")
        # After this change, real Docker left a task that was already waiting pending in 3 of 9 tries.
        force = f"If it is already stuck, run `docker service update --force {shell_quote(new.name)}` afterwards."
        stop_first = suggest(plan, "Stop the old task first.", new.name, ORDER, "stop-first")
        key, fix = ORDER, stop_first._replace(caveats=(force,))
    elif new.has_host_port and (holders := _orphans_on_its_ports(plan, new.name)):
        names = join_and([*map(plan.short_name, holders)])
        details.append(f"The port is held by {names}, which keeps running although the file no longer has it.")
        key, fix = "ports", removing(plan, f"Deploy with --prune, which removes {names} first.", *holders)
    elif _reserves(new):
        key = "deploy.resources.reservations"
    elif new.has_host_port:
        key = "ports"

    level: Level = "error"
    if new.option_for_nodes and new.replicas is not None and new.eligible and key:
        level = "warning"
        details.append(doubt_about_nodes(new.option_for_nodes))
    return about(plan, new.name, level, "update-stuck", message, *details, key=key, fix=fix, basis=basis)


def _orphans_on_its_ports(plan: Plan, name: str) -> list[str]:
    return [other for other in plan.port_holders(name) if plan.changes[other].action is Action.ORPHANED]


def _waits_for_old_task(plan: Plan, new: ServiceFacts) -> bool:
    """Return whether a blocked task would fit in the place that its predecessor keeps."""
    if plan.changes[new.name].action is not Action.REPLACED or new.update.order is not UpdateOrder.START_FIRST:
        return False
    if new.capacity:
        return True
    old = plan.before.services[new.name]
    has_same_needs = (old.task.resources, old.mode) == (new.spec.task.resources, new.spec.mode)
    return has_same_needs and (_reserves(new) or new.has_host_port)


def _reserves(facts: ServiceFacts) -> bool:
    resources = facts.spec.task.resources
    return resources is not None and resources.reservations != NO_RESOURCES


def _downtime(plan: Plan) -> Iterator[Finding]:
    limit = plan.options.max_downtime
    if limit is None:
        return

    def is_too_long(impact: Impact) -> bool:
        return impact.down > limit and not impact.ends_down  # a service that stays down has a finding of its own

    above = f"which is more than the {format_duration(limit)} of --max-downtime"
    message: str | Predicate
    too_long = [name for name in plan.sent if is_too_long(plan.impact(name))]
    for name in too_long:
        new = ServiceFacts(plan.after, name)
        message = Predicate("is", "are", f"down for {format_length(plan.impact(name).down)}, {above}")
        fix = None
        has_room = new.capacity is None and not (new.uses_host_network or _reserves(new))
        if roles(plan.after)[name].may_run_twice and has_room and new.update.order is UpdateOrder.STOP_FIRST:
            fix = suggest(plan, "Start the new task before the old one stops.", name, ORDER, "start-first")
        yield about(plan, name, "error", "downtime", message, key=restart_key(plan, name), fix=fix)
    for name in (name for name in plan.with_action(Action.UNCHANGED) if plan.impact(name).ends_down):
        if plan.running.services[name].problem is None:  # otherwise `already_broken.py` reports it
            despite = "down for good, although the deploy does not change"
            message = Predicate(f"goes {despite} it", f"go {despite} them")
            seeds = plan.describe_seeds(sum(impact.ends_down for impact in plan.impacts_by_seed(name)))
            why = f"The reason: {plan.hide_variables(plan.impact(name).why)}. {seeds}"
            yield about(plan, name, "error", "downtime", message, why)
    for name in plan.with_action(Action.UPDATED):
        if plan.sent[name].mode == Replicated(0) != plan.running.services[name].spec.mode and not plan.lost_by(name):
            message = Predicate("is scaled to 0, and stays", "are scaled to 0, and stay", "down despite --max-downtime")
            yield about(plan, name, "error", "downtime", message, key="deploy.replicas", basis=Basis.DOCKER)
    for entry, impact in plan.entry_points:
        services = plan.down_behind(entry)
        if services and is_too_long(impact) and set(services).isdisjoint(too_long):
            message = f"{plan.hide_variables(entry.name)} is down for {format_length(impact.down)}, {above}"
            needs = "is assumed to need" if plan.guessed_behind(entry) else "needs"
            why = f"It {needs} {join_and([*map(plan.short_name, services)], 6)}, which the deploy restarts or creates."
            quotes = [quote(plan, services[0])]
            yield finding(plan, "error", "downtime", message, services, quotes, details=[why], subject=entry.name)


# ---- surprises ----------------------------------------------------------------------------------------------


def _may_not_start(plan: Plan) -> Iterator[Finding]:
    """Warn about the services whose new containers the simulation may be too hopeful about."""
    for name in (name for name in plan.running.services if plan.changes[name].action is Action.REPLACED):
        new = ServiceFacts(plan.after, name)
        if new.uses_host_network and new.update.order is UpdateOrder.START_FIRST:
            why = "On the host network, it cannot open a port that the old container on its node still has."
            fix: Fix | str = suggest(plan, "Stop the old task first.", name, ORDER, "stop-first")
            message = f"a new container of {plan.short_name(name)} may not start"
            yield about(plan, name, "warning", "no-start", message, why, key=ORDER, fix=fix, subject="port")
        # A path that holds data has a finding of its own.
        paths = [path for path in new.assumed_host_paths if path not in new.data_sources]
        if paths and new.replicas == 1:
            shown = plan.hide_variables(join_and(paths, 2))
            why = "Docker does not copy host paths, and a node rejects a task whose path it does not have."
            fix = "Pin the service, or use configs. If every node has the path, list it in x-sim: {shared: […]}."
            moves = Predicate("may move", "may move", f"to a node without {shown}")
            yield about(plan, name, "warning", "no-start", moves, why, key="volumes", fix=fix, subject="paths")


def _manual(plan: Plan) -> Iterator[Finding]:
    for name in plan.with_action(Action.UPDATED, Action.REPLACED):
        state = plan.running.services[name].state
        has_failed = state is not None and CURRENT in state.failures  # nobody wants to keep that change
        if (keys := plan.changes[name].manual_keys) and not has_failed:
            message = f"the deploy undoes a change to {plan.short_name(name)}: {join_and([*map('.'.join, keys)], 6)}"
            why = "It came from `docker service update` or `scale`, or from the last deploy, if that had another file."
            fix = "To keep the change, add it to the file."
            yield about(plan, name, "warning", "manual-change", message, why, key=keys[0], fix=fix)


def _orphans(plan: Plan) -> Iterator[Finding]:
    # For one whose data another service takes over, --prune is not enough. That has a finding of its own.
    if names := [name for name in plan.with_action(Action.ORPHANED) if not plan.successors(name)]:
        message = Predicate("is no longer in the file, but keeps", "are no longer in the file, but keep", "running")
        fix = f"To remove {'them' if len(names) > 1 else 'it'}, deploy with --prune."
        yield finding(plan, "warning", "orphaned", message, names, fix=removing(plan, fix, *names))
