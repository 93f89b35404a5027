"""Finds the data that a deploy loses, leaves behind or lets two containers write.

The scheduler knows nothing about volumes. A task that could move away from its data is therefore reported even if it
stayed with every seed.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from swarmsim.analysis.checks.verdict import format_seconds
from swarmsim.api.specs import UpdateOrder
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.findings import WorkloadRole
from swarmsim.scenario.workload.facts import ServiceFacts, data_mounts, stop_grace
from swarmsim.scenario.workload.mount_changes import label_of, mount_changes
from swarmsim.scenario.workload.roles import roles
from swarmsim.swarm.manager.orchestrator.restart import OLD_TASK_TIMEOUT
from swarmsim.text import join_and
from swarmsim.tools.diagnostics import excerpts
from swarmsim.tools.diagnostics.diagnostic import Diagnostic, Level, Suggestion
from .changes import Action
from .host_paths import folder_of, is_relative
from .locations import finding, quote, suggest
from .planner import Plan

_CONSTRAINTS = ("deploy", "placement", "constraints")


def data_findings(plan: Plan) -> Iterator[Diagnostic]:
    for name, change in plan.changes.items():
        if name in plan.running.services and roles(plan.before)[name].role is WorkloadRole.JOB:
            continue
        if change.action is Action.REMOVED:
            yield from _removed(plan, name)
        elif change.action is Action.CREATED:
            yield from _taken_over(plan, name)
        elif change.action in (Action.REPLACED, Action.UPDATED):
            old, new = ServiceFacts(plan.before, name), ServiceFacts(plan.after, name)
            if change.action is Action.REPLACED or new.replicas == 0 != old.replicas:
                yield from _lost_with_its_container(plan, old)
            yield from _unmounted(plan, old, new)
            if change.action is Action.REPLACED or old.replicas == 0 != new.replicas:
                yield from _left_behind(plan, old, new)
            yield from _second_copy(plan, old, new)
    yield from _two_writers(plan)


def _sources(plan: Plan, sources: list[str]) -> str:
    return plan.hide_variables(join_and([f"the {text}" if text.startswith("volume ") else text for text in sources]))


# ---- data that ends with its container ----------------------------------------------------------------------


def _lost_with_its_container(plan: Plan, old: ServiceFacts) -> Iterator[Diagnostic]:
    role, name = roles(plan.before)[old.name], plan.short_name(old.name)
    anonymous = [m.target for m in data_mounts(old.container) if not m.source or "{{.Task.ID}}" in m.source]
    is_database = role.store == "database" or (role.declared and role.role is WorkloadRole.STATEFUL)
    if old.replicas == 0 or (role.declared and role.role is WorkloadRole.STATELESS):
        return
    if anonymous:
        why = f"Its volume at {plan.hide_variables(join_and(anonymous))} has no name, so each task gets a new one."
    elif (is_database or role.store or role.embeds_database) and not old.has_volume:
        why = "It has no volume, so its data is in the container, which the deploy stops."
    else:
        return
    # A member that restarts while the others keep the quorum gets the data from them.
    recovers = bool(role.group) and not any(role.group in rollout.quorums for rollout in plan.rollouts)
    is_certain = not recovers and (is_database or (bool(anonymous) and role.role is not WorkloadRole.STATELESS))
    message = f"{name} loses its data" if is_certain else f"{name} starts without the data that it has written"
    if recovers:
        message = f"{name} starts empty, and must get its data from the other members"
    keys = [d.key for d in plan.changes[old.name].differences if d.restarts] or [()]
    quotes = [quote(plan, old.name, keys[0])] if old.name in plan.sent else []
    fix = "Back up the data first, mount a named volume, and restore the data after the deploy."
    if not is_certain:
        fix = "If it may start empty, write x-sim: {accept: empty-volume}. Otherwise back up its data first."
    yield finding(plan, "error" if is_certain else "warning", "empty-volume", message, [old.name], quotes, [why], fix)


# ---- data that the new spec no longer mounts ----------------------------------------------------------------


def _unmounted(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Diagnostic]:
    for mount, replacement, is_moved in mount_changes(old.container, new.container):
        name, source = plan.short_name(new.name), _sources(plan, [label_of(mount)])
        quotes = [quote(plan, new.name, ("volumes",))]
        fix: Suggestion | str = "Mount the data as before, or copy it to its new place before you deploy."
        if replacement is None:
            why = f"It no longer mounts {source}."
        elif is_moved:
            why = f"It mounts {source} at {replacement.target}, but its program still looks at {mount.target}."
        else:
            why = f"It mounts {_sources(plan, [label_of(replacement)])} instead of {source}, which keeps the data."
            if is_relative(replacement) and not is_relative(mount):
                why += f" A relative path starts from the folder of the stack file, {folder_of(plan.stack)}."
            if replacement.type == "volume" and replacement.source:
                path = ("volumes", origin.object_key(plan.stack, "volumes", replacement.source), "name")
                quotes += [excerpts.excerpt(plan.stack, path)] if excerpts.written(plan.stack, path) else []
                if replace(replacement, source=mount.source) == mount:
                    fix = _keep_volume_name(plan, mount.source, path)
        yield finding(plan, "error", "empty-volume", f"{name} starts without its data", [new.name], quotes, [why], fix)


def _keep_volume_name(plan: Plan, old_name: str, path: tuple[str, str, str]) -> Suggestion:
    """Return the fix for a volume that was only renamed: `name` lets the new key refer to the old volume."""
    is_guessed = plan.scenario.is_name_assumed and old_name.startswith(f"{plan.stack.name}_")
    if is_guessed or plan.hide_variables(old_name) != old_name:
        return Suggestion("Undo the rename, or set `name` to the old volume's name in `docker volume ls`.")
    version = origin.required_version(plan.stack, {"volumes": {path[1]: {"name": old_name}}})
    text = "Give the volume its old name." + (f' This needs version: "{version}".' if version else "")
    return Suggestion(text, excerpts.diff(plan.stack, [(path, old_name)]))


# ---- data that stays on its node ----------------------------------------------------------------------------


def _left_behind(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Diagnostic]:
    """Report a new task that runs, or could run, on a node that lacks the local data of the old one."""
    sources = [source for source in old.data_sources if source in new.data_sources]
    if not sources or new.replicas is None or old.replicas is None:  # a global service's tasks do not move
        return
    name, data = plan.short_name(new.name), _sources(plan, sources)
    possible = list(filter(None, plan.possible_nodes(old.name)))
    is_known = bool(old.container.behaviour.starts_on) or len(possible) <= max(1, old.replicas)
    lacks_path = new.container.behaviour.lacks_path
    candidates = [host.name for host in new.eligible if not any(lacks_path(host.name, path) for path in sources)]
    where = f"on {join_and(possible)}" if is_known else "on the node where it runs now"
    fix: Suggestion | str = "Pin each replica to the node that has its data, as a service of its own."
    moves = [move for rollout in plan.rollouts for move in rollout.moves if move[0] == new.name]
    if not candidates or not possible:
        return  # the update never finishes, or the service has never run
    if set(possible).isdisjoint(candidates):
        message = f"{name} moves to {' or '.join(candidates[:2])}, and its data stays {where}"
        why = f"Each node has its own copy of {data}, so the new task starts empty."
        fix = "Keep the service on its node, or copy the data to the new one before you deploy."
    elif len(candidates) > 1 and (moves or not is_known or set(candidates) - set(possible)):
        message = f"{name} can restart on another node, without its data"
        why = f"Each node has its own copy of {data}, and nothing keeps the new task {where}."
        if old.replicas == 1:
            fix = _pin(plan, new, possible[0] if is_known else "")
    else:
        return
    level: Level = "warning" if roles(plan.after)[new.name].role is WorkloadRole.STATELESS else "error"
    details = [why]
    if set(sources).isdisjoint(new.local_volumes):
        shared = plan.hide_variables(", ".join(source.removeprefix("volume ") for source in sources))
        details.append(f"If all nodes mount the same storage there, say so with x-sim: {{shared: [{shared}]}}.")
        level = "warning" if all(map(new.may_be_on_the_network, sources)) else level
    quotes = [quote(plan, new.name, _CONSTRAINTS if new.placement.constraints else ("volumes",))]
    yield finding(plan, level, "empty-volume", message, [new.name], quotes, details, fix)


def _pin(plan: Plan, new: ServiceFacts, node: str) -> Suggestion:
    text = "Pin the service to the node that has its data."
    if not node:
        text += f" `docker service ps {new.name}` shows which NODE that is."
    written = (origin.service_keys(plan.stack, new.name).get("deploy") or {}).get("placement") or {}
    constraints = [*map(plan.hide_variables, written.get("constraints") or ()), f"node.hostname == {node or 'NODE'}"]
    return suggest(plan, text, new.name, ".".join(_CONSTRAINTS), constraints)


# ---- services that are removed or renamed -------------------------------------------------------------------


def _successors(plan: Plan, old: ServiceFacts) -> list[ServiceFacts]:
    """Return the services of the new files that write to the data of this running service."""
    sources = {mount.source for mount in data_mounts(old.container)} - {""}
    services = (ServiceFacts(plan.after, name) for name in plan.sent)
    return [new for new in services if sources & {mount.source for mount in data_mounts(new.container)}]


def _removed(plan: Plan, name: str) -> Iterator[Diagnostic]:
    old = ServiceFacts(plan.before, name)
    yield from _lost_with_its_container(plan, old)
    sources = [label_of(mount) for mount in data_mounts(old.container) if mount.source]
    if not sources or _successors(plan, old):
        return
    created = (ServiceFacts(plan.after, other) for other in plan.with_action(Action.CREATED))
    heir = next((new for new in created if new.image == old.image and data_mounts(new.container)), None)
    why = f"Nothing uses {_sources(plan, sources)} any more. Docker does not delete the data."
    if heir is None:
        yield finding(
            plan, "warning", "empty-volume", f"{plan.short_name(name)} leaves its data behind", [name], (), [why]
        )
    else:
        message = f"{plan.short_name(heir.name)} replaces {plan.short_name(name)}, but starts without its data"
        quotes, fix = [quote(plan, heir.name, ("volumes",))], "Mount the old data in the new service."
        yield finding(plan, "error", "empty-volume", message, [heir.name], quotes, [why], fix)


def _taken_over(plan: Plan, name: str) -> Iterator[Diagnostic]:
    """Judge a new service that writes to the data of one that has left the file, as after a rename."""
    new = ServiceFacts(plan.after, name)
    for old in (ServiceFacts(plan.before, other) for other in plan.with_action(Action.REMOVED, Action.ORPHANED)):
        if all(successor.name != name for successor in _successors(plan, old)) or old.replicas == 0:
            continue
        yield from _left_behind(plan, old, new)
        may_meet = not old.data_sources or any(host.name in plan.possible_nodes(old.name) for host in new.eligible)
        if plan.changes[old.name].action is Action.ORPHANED and may_meet:
            names = plan.short_name(name), plan.short_name(old.name)
            message = f"{names[0]} and {names[1]} write the same data"
            why = f"{names[1]} is no longer in the file, but keeps running without --prune."
            fix = f"Remove it first, with `docker service rm {old.name}`, and wait until its container has stopped."
            quotes = [quote(plan, name, ("volumes",))]
            yield finding(plan, "error", "two-writers", message, [name], quotes, [why], fix)


# ---- two writers --------------------------------------------------------------------------------------------


def _second_copy(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Diagnostic]:
    role = roles(plan.after)[new.name]
    if old.replicas == 1 and (new.replicas or 0) > 1 and role.store == "database" and not role.group:
        message = f"{plan.short_name(new.name)} runs {new.replicas} separate databases under one name"
        why = "Replicas do not share their data. Each has a copy of its own, or several write to the same files."
        fix = suggest(plan, "Keep one replica.", new.name, "deploy.replicas", 1)
        quotes = [quote(plan, new.name, ("deploy", "replicas"))]
        yield finding(plan, "error", "two-writers", message, [new.name], quotes, [why], fix)


def _two_writers(plan: Plan) -> Iterator[Diagnostic]:
    overlaps = sorted((o for rollout in plan.rollouts for o in rollout.overlaps), key=lambda overlap: overlap.length)
    longest = {overlap.service: overlap for overlap in overlaps}
    for name in plan.with_action(Action.REPLACED, Action.UPDATED):
        new, role, overlap = ServiceFacts(plan.after, name), roles(plan.after)[name], longest.get(name)
        data = [label_of(mount) for mount in data_mounts(new.container) if mount.source]
        if role.may_run_twice or role.role is WorkloadRole.JOB or not data:
            continue
        is_replaced = plan.changes[name].action is Action.REPLACED
        level: Level = "error"
        if is_replaced and new.update.order is UpdateOrder.START_FIRST and (overlap or _may_overlap(plan, new)):
            key, why = "deploy.update_config.order", "With start-first, the old one still runs when the new one starts."
            fix: Suggestion | str = suggest(plan, "Stop the old container first.", name, key, "stop-first")
        elif overlap is not None and len(set(overlap.names)) > 1:
            if role.store == "database" and not role.group and ServiceFacts(plan.before, name).replicas == 1:
                continue  # reported as separate databases
            key, why = "deploy.replicas", f"Two replicas run on {overlap.nodes[0]}."
            fix = suggest(plan, "Allow one replica per node.", name, "deploy.placement.max_replicas_per_node", 1)
        elif overlap or (is_replaced and stop_grace(ServiceFacts(plan.before, name).container) > OLD_TASK_TIMEOUT):
            key, why = "stop_grace_period", "With stop-first, Docker waits only one minute for the old container."
            fix = "Scale the service to 0, and wait until its container has stopped, before you deploy."
            level = "error" if overlap else "warning"
        else:
            continue
        message = f"two containers of {plan.short_name(name)} write {_sources(plan, data)}"
        if level == "warning":
            message += ", if the old one is slow to stop"
        elif overlap is not None and len(set(overlap.names)) == 1:
            message += f" for {format_seconds(overlap.length)}"
        quotes = [quote(plan, name, tuple(key.split(".")))]
        yield finding(plan, level, "two-writers", message, [name], quotes, [why], fix)


def _may_overlap(plan: Plan, new: ServiceFacts) -> bool:
    """Return whether a new task could start on the node of the old one, although it did not with these seeds."""
    is_free = new.capacity is None and not plan.why_blocked(new.name)
    return new.replicas == 1 and is_free and any(host.name in plan.possible_nodes(new.name) for host in new.eligible)
