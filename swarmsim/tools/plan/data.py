"""Finds the data that a deploy loses or leaves behind.

The scheduler knows nothing about volumes. A task that could move away from its data is therefore reported even if it
stayed with every seed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from swarmsim.api.specs import Mount
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.findings import WorkloadRole
from swarmsim.scenario.workload.facts import ServiceFacts, data_mounts
from swarmsim.scenario.workload.mount_changes import label_of, mount_changes, paths_of
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import join_and
from swarmsim.tools.diagnostics import excerpts
from swarmsim.tools.diagnostics.diagnostic import Diagnostic, Level, Suggestion
from .changes import Action
from .host_paths import folder_of, is_relative
from .locations import finding, quote, suggest
from .planner import Plan

_DATA_FOLDER = re.compile(r"(?<!\S)(PGDATA|ETCD_DATA_DIR|path\.data|--data-?dir|--dbpath)[= ](/\S*)")
_POSTGRES_MAJOR = re.compile(r"(?:postgres|postgis/postgis):(\d+)")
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
            yield from _other_data_folder(plan, old, new)
            if change.action is Action.REPLACED or old.replicas == 0 != new.replicas:
                yield from _left_behind(plan, old, new)


def describe_sources(plan: Plan, sources: list[str]) -> str:
    return plan.hide_variables(join_and([f"the {text}" if text.startswith("volume ") else text for text in sources]))


# ---- data that ends with its container ----------------------------------------------------------------------


def _lost_with_its_container(plan: Plan, old: ServiceFacts) -> Iterator[Diagnostic]:
    role, name = roles(plan.before)[old.name], plan.short_name(old.name)
    anonymous = [m.target for m in data_mounts(old.container) if not m.source or "{{.Task.ID}}" in m.source]
    is_database = role.store == "database" or (role.declared and role.role is WorkloadRole.STATEFUL)
    is_database = is_database or "appendonly yes" in " ".join(old.container.args)  # Redis is told to keep its data
    if old.replicas == 0 or (role.declared and role.role is WorkloadRole.STATELESS):
        return
    if anonymous:
        targets = plan.hide_variables(join_and(anonymous))
        why = f"Its volume at {targets} belongs to one task, so the next task gets an empty one."
    elif (is_database or role.store or role.embeds_database) and not old.has_volume:
        why = "It has no volume, so its data is in the container, which the deploy stops."
    elif old.names_its_data_folder_by_container:
        why = "RabbitMQ names its data folder after its hostname, and the file does not fix one."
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
    fix = "Back up the data first, mount a volume with a fixed name, and restore the data after the deploy."
    if old.has_volume and not anonymous:
        fix = "Set `hostname` to the name that the running container has."
    elif not is_certain:
        fix = "If it may start empty, write x-sim: {accept: empty-volume}. Otherwise back up its data first."
    yield finding(plan, "error" if is_certain else "warning", "empty-volume", message, [old.name], quotes, [why], fix)


# ---- data that the new spec no longer mounts ----------------------------------------------------------------


def _unmounted(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Diagnostic]:
    for mount, replacement, is_moved in mount_changes(old.container, new.container):
        name, source = plan.short_name(new.name), describe_sources(plan, [label_of(mount)])
        quotes = [quote(plan, new.name, ("volumes",))]
        fix: Suggestion | str = "Mount the data as before, or copy it to its new place before you deploy."
        if replacement is None:
            why = f"It no longer mounts {source}."
        elif is_moved:
            why = f"It mounts {source} at {replacement.target}, but its program still looks at {mount.target}."
        else:
            new_source = describe_sources(plan, [label_of(replacement)])
            why = f"It mounts {new_source} instead of {source}. Docker does not copy the data there."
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


def _other_data_folder(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Diagnostic]:
    """Report a database that keeps its volume, but is told to use another folder or cannot use the old files."""
    mounts, name = data_mounts(old.container), plan.short_name(new.name)
    if not mounts or roles(plan.before)[old.name].store != "database":
        return
    before, after = _data_folders(old), _data_folders(new)
    # Without a setting, the program uses the folder at which its volume is mounted.
    folders = [set(settings.values()) or {m.target.rstrip("/") for m in mounts} for settings in (before, after)]
    if old.container.mounts == new.container.mounts and folders[0].isdisjoint(folders[1]):
        setting = next(iter(after or before))
        quotes = [quote(plan, new.name, ("command",) if setting.startswith("-") else ("environment", setting))]
        why = f"{setting} changes, so it looks for its data in another folder."
        fix = "Keep the setting as it is, or move the files while the service is stopped."
        yield finding(plan, "error", "empty-volume", f"{name} starts without its data", [new.name], quotes, [why], fix)
    if not new.has_volume and any(replace(mount, read_only=True) in new.container.mounts for mount in mounts):
        quotes, why = [quote(plan, new.name, ("volumes",))], "The deploy makes its data read-only."
        yield finding(
            plan, "error", "no-start", f"{name} cannot write its data", [new.name], quotes, [why], "Remove :ro."
        )
    majors = [_POSTGRES_MAJOR.match(facts.container.image) for facts in (old, new)]
    if majors[0] and majors[1] and majors[0][1] != majors[1][1] and old.replicas != 0:
        message, quotes = f"{name} does not start on its old data", [quote(plan, new.name, ("image",))]
        why = "PostgreSQL cannot open the files of another major version."
        fix = "Scale the service to 0 first, and convert the data with pg_upgrade or with a dump and a restore."
        yield finding(plan, "error", "no-start", message, [new.name], quotes, [why], fix)


def _data_folders(facts: ServiceFacts) -> dict[str, str]:
    """Return the variables and flags that tell a database where its data is, with their values."""
    settings = " ".join((*facts.container.env, *facts.container.command, *facts.container.args))
    return {name: folder.rstrip("/") for name, folder in _DATA_FOLDER.findall(settings)}


# ---- data that stays on its node ----------------------------------------------------------------------------


def _left_behind(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Diagnostic]:
    """Report a new task that runs, or could run, on a node that lacks the data of the old one."""
    redefined = _redefined_volumes(old, new)
    sources = redefined or [source for source in old.data_sources if source in new.data_sources]
    if not sources or new.replicas is None or old.replicas is None:  # a global service's tasks do not move
        return
    name, data = plan.short_name(new.name), describe_sources(plan, sources)
    holders, is_known = plan.data_nodes(old.name)
    lacks_path = new.container.behaviour.lacks_path
    candidates = [host.name for host in new.eligible if not any(lacks_path(host.name, path) for path in sources)]
    if not candidates or not holders:
        return  # the update never finishes, or the service has never run
    where = f"on {join_and(holders)}" if is_known else "on the node where it runs now"
    has_moved = any(move[0] == new.name for rollout in plan.rollouts for move in rollout.moves)
    fix: Suggestion | str
    if set(holders).isdisjoint(candidates):
        message = f"{name} moves to {' or '.join(candidates[:2])}, and its data stays {where}"
        why = f"Each node has its own copy of {data}, so the new task starts empty."
        fix = "Keep the service on its node, or copy the data to the new one before you deploy."
    elif len(candidates) > 1 and (has_moved or not is_known or set(candidates) - set(holders)):
        message = f"{name} can restart on another node, without its data"
        why = f"Each node has its own copy of {data}, and nothing keeps the new task {where}."
        fix = "Pin each replica to the node that has its data, as a service of its own."
        if old.replicas <= 1:
            fix = _pin(plan, old, new, holders[0] if is_known else "")
    else:
        return
    level: Level = "warning" if roles(plan.after)[new.name].role is WorkloadRole.STATELESS else "error"
    details = [why]
    if redefined:
        details = [f"A node that has {data} keeps its old settings, and any other node gets the new storage."]
        fix = "Copy the data to the new storage, and give the volume a new name, so that all nodes use that."
    elif set(sources).isdisjoint(new.local_volumes):
        shared = plan.hide_variables(", ".join(source.removeprefix("volume ") for source in sources))
        details.append(f"If all nodes mount the same storage there, say so with x-sim: {{shared: [{shared}]}}.")
        level = "warning" if all(map(new.may_be_on_the_network, sources)) else level
    quotes = [quote(plan, new.name, _CONSTRAINTS if new.placement.constraints else ("volumes",))]
    yield finding(plan, level, "empty-volume", message, [new.name], quotes, details, fix)


def _redefined_volumes(old: ServiceFacts, new: ServiceFacts) -> list[str]:
    """Return the volumes that keep their name, but whose settings now name other storage."""

    def storage(mount: Mount) -> tuple[object, ...]:
        return mount.volume_driver or "local", *sorted(paths_of(mount))

    # An external volume has no labels, and the spec does not say what is behind it.
    before = {m.source: storage(m) for m in data_mounts(old.container) if m.type == "volume" and "labels" in m.options}
    declared = (m for m in new.container.mounts if m.source in before and "labels" in m.options)
    return [label_of(mount) for mount in declared if storage(mount) != before[mount.source]]


def _pin(plan: Plan, old: ServiceFacts, new: ServiceFacts, node: str) -> Suggestion:
    text = "Pin the service to the node that has its data."
    if not node:
        text += f" `docker service ps {old.name}` shows which NODE that is."
    written = (origin.service_keys(plan.stack, new.name).get("deploy") or {}).get("placement") or {}
    constraints = [*map(plan.hide_variables, written.get("constraints") or ()), f"node.hostname == {node or 'NODE'}"]
    return suggest(plan, text, new.name, ".".join(_CONSTRAINTS), constraints)


# ---- services that are removed or renamed -------------------------------------------------------------------


def _removed(plan: Plan, name: str) -> Iterator[Diagnostic]:
    old = ServiceFacts(plan.before, name)
    yield from _lost_with_its_container(plan, old)
    sources = [label_of(mount) for mount in data_mounts(old.container) if mount.source]
    if not sources or plan.successors(name):
        return
    created = (ServiceFacts(plan.after, other) for other in plan.with_action(Action.CREATED))
    heir = next((new for new in created if new.image == old.image and data_mounts(new.container)), None)
    why = f"Nothing uses {describe_sources(plan, sources)} any more. Docker does not delete the data."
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
    for dropped in plan.with_action(Action.REMOVED, Action.ORPHANED):
        if name in plan.successors(dropped):
            yield from _left_behind(plan, ServiceFacts(plan.before, dropped), ServiceFacts(plan.after, name))
