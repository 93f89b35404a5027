"""Reports the data that a deploy loses or leaves behind, as the modules of `workload` decide."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from swarmsim.advice.findings import excerpts
from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level
from swarmsim.api.findings import WorkloadRole
from swarmsim.blocks import Excerpt
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.convert import STAND_IN
from swarmsim.scenario.workload.data_layout import data_layout, expanded
from swarmsim.scenario.workload.data_risks import (
    DataRisk,
    RiskKind,
    advice,
    data_risks,
    finds_its_data,
    first_mounts,
    masked_reason,
    offer_to_share,
    sparing_minorities,
)
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.first_start import ignored_variables
from swarmsim.scenario.workload.images import COMMAND, WORKING_DIR, known_image
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import files_at, label_of, mount_at, share_files
from swarmsim.scenario.workload.versions import RESTORE_A_DUMP, TAKE_A_DUMP, VersionRisk
from swarmsim.text import Predicate, capitalize_first, join_and
from .changes import Action
from .data_use import (
    later_losses,
    misses_old_files,
    mount_hint,
    other_version,
    read_only,
    restart_losses,
    risk_of_version,
)
from .host_paths import folder_of, is_relative
from .locations import CONSTRAINTS, about, finding, quote, restart_key, suggest
from .planner import Plan
from .sick_start import has_written_nothing, stops_a_container

#: The constraint that a fix prints if the node with the data is not known.
UNKNOWN_NODE = "node.hostname == NODE"
_ACCEPT = "write x-sim: {accept: empty-volume} for this deploy."
_CHOOSE_A_COPY = (
    "It has written separate copies on several nodes, so back them all up, and check which one you need. Once the new "
    f"node has that copy, {_ACCEPT}"
)
_OLD_PATH = f"Mount the data as before. If the program's settings and the links in its data use the new path, {_ACCEPT}"
_EITHER_PATH = (
    "If the program or the links in its data use the old path, keep that path. If the old path was a mistake, the data "
    f"is in the running container: back it up first, restore it to the volume, and {_ACCEPT}"
)
_RESTORE = f"Back it up before this deploy, restore it to a new, empty volume, and {_ACCEPT}"
_KEPT_FROM_NOW_ON = f"The new file keeps the data from now on. {_RESTORE}"
_MAY_BE_KEPT = f"Check in the program's manual that the new file mounts the folder that has the data. {_RESTORE}"


def data_findings(plan: Plan) -> Iterator[Finding]:
    predecessors = {name: _predecessor(plan, name) for name in plan.changes}
    risks = {name: _risks(plan, old, name) for name, old in predecessors.items() if old}
    affected = {
        predecessors[name]: ServiceFacts(plan.with_data, predecessors[name]).size
        for name, own in risks.items()
        if any(risk.is_certain for risk in own)
    }
    for name, own in risks.items():
        old = ServiceFacts(plan.with_data, predecessors[name])
        reported = sparing_minorities(plan.with_data, old.name, own, affected)
        is_removed = plan.changes[name].action is Action.REMOVED
        if not is_removed and (name == old.name or name in plan.successors(old.name)):
            yield from _with_old_data(plan, old, ServiceFacts(plan.after, name), reported)
        else:
            yield from _describe_risks(plan, old, name, reported)
        if is_removed:
            yield from _removed(plan, old, has_successor=list(predecessors.values()).count(name) > 1)
        if plan.changes[name].action is Action.REPLACED:
            yield from _first_mounts(plan, old)
            if not own:
                yield from _emptied_cache(plan, old)


def _with_old_data(plan: Plan, old: ServiceFacts, new: ServiceFacts, risks: list[DataRisk]) -> Iterator[Finding]:
    """Yield the findings on a service that is meant to go on with the data of `old`.

    A new version that cannot open the old files may also look in another folder, as PostgreSQL 18 does. That is one
    error. If the file accepts it, the folder gets its own finding again, so that accepting one does not hide the other.
    """
    version = other_version(plan, old, new)
    other_risks = [risk for risk in risks if not risk.is_due_to_image]
    if version is not None and version.level == "error" and other_risks != risks:
        moved = "The new version also looks for its data in another folder."
        version, risks = replace(version, details=(*version.details, moved, *mount_hint(plan, new.name))), other_risks
    losses = list(_describe_risks(plan, old, new.name, risks))
    yield from losses
    yield from read_only(plan, old, new)
    if version is not None:
        yield version
    are_accepted = all(each.level == "note" for each in (*losses, version) if each is not None)
    if losses and are_accepted:
        yield from later_losses(plan, old, new, risks)
        yield from _left_on_old_storage(plan, new, risks)
        yield from _accepted_earlier(plan, old, new, risks)
    yield from _first_start(plan, old, new)


def describe_sources(plan: Plan, sources: list[str]) -> str:
    return plan.hide_variables(join_and([f"the {text}" if text.startswith("volume ") else text for text in sources]))


def _predecessor(plan: Plan, name: str) -> str:
    """Return the running service whose data is at stake when the deploy changes this one, or ""."""
    action = plan.changes[name].action
    if action is Action.CREATED:  # it may have been renamed
        dropped = plan.with_action(Action.REMOVED, Action.ORPHANED)
        new = data_layout(plan.after, name)
        same_data = (old for old in dropped if name in plan.successors(old))
        alike = (
            old for old in dropped if not plan.successors(old) and new.may_succeed(data_layout(plan.with_data, old))
        )
        return next(same_data, "") or next(alike, "")
    if action in (Action.UNCHANGED, Action.ORPHANED) or roles(plan.with_data)[name].role is WorkloadRole.JOB:
        return ""
    return name


def _risks(plan: Plan, old_name: str, name: str) -> list[DataRisk]:
    """Return the risks that the deploy takes: those of containers that it stops, and those of the ones it starts."""
    action, old = plan.changes[name].action, ServiceFacts(plan.with_data, old_name)
    holders, is_known = plan.data_nodes(old_name)
    has_moved = any(move[0] == name for rollout in plan.rollouts for move in rollout.moves)
    before = data_layout(plan.with_data, old_name)
    before = before.with_data_on(*holders, is_known=is_known and not (has_moved and len(holders) > 1))
    if action is Action.REMOVED:
        return restart_losses(before) if old.replicas != 0 else []
    new = ServiceFacts(plan.after, name)
    if action is Action.UPDATED:
        stops = new.replicas == 0 or bool(plan.excluded_nodes(name))
        starts = new.replicas is None or (old.replicas == 0 and new.replicas != 0)
    else:
        assert action in (Action.CREATED, Action.REPLACED), f"{name} is {action}, so none of its data is at stake"
        stops, starts = action is Action.REPLACED and stops_a_container(plan, name), True
    risks = []
    for risk in data_risks(before, data_layout(plan.after, name)):
        if risk.kind.ends_with_container:
            applies = stops and old.replicas != 0
        elif risk.kind is RiskKind.REDEFINED:
            applies = starts and risk.is_certain  # otherwise the finding `ignored` says the same
        else:
            applies = starts or not risk.kind.is_about_nodes
        if applies and risk.old and risk.old.local_data and has_written_nothing(plan, old_name):
            doubt = "The dump shows no container that has written there."
            risks.append(risk._replace(doubt=doubt) if risk.is_harm else risk)
        elif applies:
            risks.append(risk)
    return risks


def _describe_risks(plan: Plan, old: ServiceFacts, name: str, risks: list[DataRisk]) -> Iterator[Finding]:
    """Yield one finding for each kind of risk. The first risk of a kind is its most certain one."""
    for kind in dict.fromkeys(risk.kind for risk in risks):
        first = next(risk for risk in risks if risk.kind is kind)
        same = [risk for risk in risks if (risk.kind, risk.is_certain) == (kind, first.is_certain)]
        details = [f"{capitalize_first(masked_reason(risk, plan.hide_variables))}." for risk in same[:3]]
        if name != old.name:
            details.insert(0, f"It seems to replace {plan.short_name(old.name)}.")
        details += [*filter(None, [first.doubt]), *_remarks(plan, first)]
        fix = _fix(plan, old, name, first)
        if name in plan.sent and misses_old_files(plan, old, first):
            details += mount_hint(plan, name)
            if version := risk_of_version(plan, old, name):
                details.append(version.reason)
                fix = _fix_for_other_version(version, kind)
        level: Level = "error"
        if not first.is_harm:
            level = "note" if first.is_minor else "warning"
        report = partial(finding, plan, level, "empty-volume", subject=kind, basis=Basis(first.basis))
        report = partial(report, is_doubt=first.is_harm and not first.is_certain)
        yield report(
            first.predicate, [name], _quotes(plan, name, first), details=map(plan.hide_variables, details), fix=fix
        )


def _remarks(plan: Plan, risk: DataRisk) -> Iterator[str]:
    if risk.old is None:
        return
    if risk.kind is RiskKind.OTHER_STORAGE and risk.new and is_relative(risk.new) and not is_relative(risk.old):
        yield f"A relative path starts from the folder of the stack file, {folder_of(plan.stack)}."
    if risk.kind.is_about_nodes and risk.is_certain and (offer := offer_to_share(risk.old)):
        yield offer


def _quotes(plan: Plan, name: str, risk: DataRisk) -> Iterator[Excerpt]:
    if name not in plan.sent:
        return
    if risk.kind.ends_with_container:
        yield quote(plan, name, restart_key(plan, name))
    elif risk.setting in ("image", "hostname", WORKING_DIR):
        yield quote(plan, name, (risk.setting,))
    elif risk.setting:
        is_in_command = risk.setting.startswith("-") or risk.setting == COMMAND
        yield quote(plan, name, ("command",) if is_in_command else ("environment", risk.setting))
    elif risk.kind.is_about_nodes and ServiceFacts(plan.after, name).placement.constraints:
        yield quote(plan, name, CONSTRAINTS)
    else:
        yield quote(plan, name, ("volumes",))
        if (path := _volume_name_path(plan, risk)) and excerpts.written(plan.stack, path):
            yield excerpts.excerpt(plan.stack, path)


def _volume_name_path(plan: Plan, risk: DataRisk) -> tuple[str, str, str] | None:
    if risk.kind is not RiskKind.OTHER_STORAGE or risk.new is None or risk.new.type != "volume" or not risk.new.source:
        return None
    key = origin.object_key(plan.stack, "volumes", risk.new.source)
    is_declared = excerpts.written(plan.stack, ("volumes", key)) is not None  # a name with a template is not found
    return ("volumes", key, "name") if is_declared else None


def _fix(plan: Plan, old: ServiceFacts, name: str, risk: DataRisk) -> Fix | str:
    path = _volume_name_path(plan, risk)
    if risk.is_due_to_image:
        return RESTORE_A_DUMP
    if risk.kind in (RiskKind.NO_VOLUME, RiskKind.ANONYMOUS) and name in plan.sent:
        new = data_layout(plan.after, name)
        if ServiceFacts(plan.after, name).data_mounts and not restart_losses(new):
            has_same_folder = risk.old and files_at(mount_at(new.container.mounts, risk.old.target), risk.old.target)
            return _KEPT_FROM_NOW_ON if has_same_folder or (new.program and new.is_program_certain) else _MAY_BE_KEPT
    if path and risk.old and risk.new and replace(risk.new, source=risk.old.source) == risk.old:
        return _keep_volume_name(plan, risk.old.source, path)
    if risk.kind is RiskKind.OTHER_STORAGE and risk.old and not risk.new:
        mounts = data_layout(plan.after, name).container.mounts
        if share_files([risk.old], (mount for mount in mounts if mount.target != risk.old.target)):
            return _OLD_PATH if risk.is_certain else _EITHER_PATH  # it has the same files, so there is nothing to copy
    has_copies = old.name in plan.running.services and plan.running.services[old.name].has_data_copies
    if risk.kind is RiskKind.OTHER_NODE and has_copies:
        return _CHOOSE_A_COPY
    if risk.kind is RiskKind.ANY_NODE and old.size <= 1:
        holders, is_known = plan.data_nodes(old.name)
        is_real = is_known and not plan.scenario.is_size_assumed and not has_copies
        return _pin(plan, old.name, name, holders[0] if is_real else "")
    return plan.hide_variables(f"{capitalize_first(advice(risk, old))}.")


def _fix_for_other_version(version: VersionRisk, kind: RiskKind) -> str:
    """Return the fix for data that a new version could not open, even if the files were copied."""
    if not version.can_use_dump:
        return "Change the version and the place of the data in separate deploys, and plan each of them."
    if kind.ends_with_container:  # keeping the image would not save it
        return f"{capitalize_first(TAKE_A_DUMP)}."
    return RESTORE_A_DUMP


def _keep_volume_name(plan: Plan, old_name: str, path: tuple[str, str, str]) -> Fix:
    """Return the fix for a volume that was only renamed: `name` lets the new key refer to the old volume."""
    is_guessed = plan.scenario.is_name_assumed and old_name.startswith(f"{plan.stack.name}_")
    if is_guessed or plan.hide_variables(old_name) != old_name:
        return Fix("Undo the rename, or set `name` to the old volume's name in `docker volume ls`.")
    version = origin.required_version(plan.stack, {"volumes": {path[1]: {"name": old_name}}})
    text = "Give the volume its old name." + (f' This needs version: "{version}".' if version else "")
    return Fix(text, excerpts.diff(plan.stack, [(path, old_name)]), settings=((path, old_name),))


def _pin(plan: Plan, old_name: str, name: str, node: str) -> Fix:
    text = "Pin the service to the node that has its data."
    if not node:
        text += f" `docker service ps {old_name}` shows which NODE that is."
    written = (origin.service_keys(plan.stack, name).get("deploy") or {}).get("placement") or {}
    kept = [*written.get("constraints", ()), f"node.hostname == {node}" if node else UNKNOWN_NODE]
    return suggest(plan, text, name, CONSTRAINTS, list(map(plan.hide_variables, kept)))


# ---- other harm to data -------------------------------------------------------------------------------------


def _emptied_cache(plan: Plan, old: ServiceFacts) -> Iterator[Finding]:
    """Note a cache that keeps no files. It is meant to start empty, but may hold sessions or queued work."""
    role = roles(plan.with_data)[old.name]
    if role.store == "cache" and not (old.has_volume or role.group or role.role is WorkloadRole.STATELESS):
        message, why = Predicate("starts", "start", "empty"), "It is a cache without a volume."
        fix = "If it may start empty, write x-sim: {accept: empty-volume}."
        report = partial(about, plan, old.name, subject="cache", basis=Basis.DOCKER)
        yield report("note", "empty-volume", message, why, key=restart_key(plan, old.name), fix=fix)


def _first_mounts(plan: Plan, old: ServiceFacts) -> Iterator[Finding]:
    """Warn about files that may be in the old container. A volume that is already in use is meant to provide files."""
    role = roles(plan.with_data)[old.name]
    if role.store or old.replicas == 0 or (role.declared and role.role is WorkloadRole.STATELESS):
        return
    running = plan.with_data.services.items()
    in_use = {expanded(mount, name).source for name, spec in running for mount in spec.task.container.mounts}
    mounts = first_mounts(data_layout(plan.with_data, old.name), data_layout(plan.after, old.name))
    if paths := [mount.target for mount in mounts if mount.source not in in_use]:
        shown = plan.hide_variables(join_and(paths, 3))
        message = Predicate("may start without its", "may start without their", f"files in {shown}")
        why = "The old container has no volume there, and Docker does not copy its files to the new one."
        fix = (
            "If it has written files there, stop its writes, and copy them out with `docker cp` before the deploy, and "
            "then into the volume. For a database, take a dump instead. Scaling to 0 would remove the container."
        )
        report = partial(about, plan, old.name, subject="first-mount", basis=Basis.NOT_KNOWN)
        yield report("warning", "empty-volume", message, why, key="volumes", fix=fix)


def _left_on_old_storage(plan: Plan, new: ServiceFacts, risks: list[DataRisk]) -> Iterator[Finding]:
    """Warn about a service, such as one that makes backups, that keeps the storage which another one leaves."""
    mounts = (risk.old for risk in risks if risk.kind is RiskKind.OTHER_STORAGE and risk.old is not None)
    left = [mount for mount in mounts if not share_files([mount], new.container.mounts)]
    if not left:
        return
    for name in (name for name in plan.sent if name in plan.with_data.services):
        own = ServiceFacts(plan.after, name).container.mounts
        if kept := [label_of(mount) for mount in left if share_files([mount], own)]:
            message = Predicate("still mounts", "still mount", describe_sources(plan, kept))
            why = f"{plan.short_name(new.name)} no longer writes there."
            fix = "If it needs the current data, change its mount too."
            report = partial(about, plan, name, subject=new.name, basis=Basis.DOCKER)
            yield report("warning", "empty-volume", message, why, key="volumes", fix=fix)


def _accepted_earlier(plan: Plan, old: ServiceFacts, new: ServiceFacts, risks: list[DataRisk]) -> Iterator[Finding]:
    """Warn if data moves in this deploy, but the `accept` that hides it may be left over from an earlier one."""
    moves = (RiskKind.OTHER_STORAGE, RiskKind.OTHER_FOLDER, RiskKind.OTHER_NODE)
    risk = next((risk for risk in risks if risk.is_certain and risk.kind in moves), None)
    if risk is None or plan.running.files is None:  # a real swarm does not keep `x-sim`
        return
    if "empty-volume" in origin.x_sim_settings(plan.running.files, old.name).get("accept", ()):
        why = f"{capitalize_first(masked_reason(risk, plan.hide_variables))}."
        fix = "The old file accepts empty-volume too. If that was meant for an earlier deploy, remove it."
        report = partial(finding, plan, "warning", "unused-volume", subject="accepted", basis=Basis(risk.basis))
        yield report(risk.predicate, [new.name], _quotes(plan, new.name, risk), details=[why], fix=fix)


def _first_start(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Finding]:
    secrets = {secret.name: secret.data for secret in plan.stack.secrets if secret.data not in (STAND_IN, b"")}
    variables = ignored_variables(old.container, new.container, roles(plan.after)[new.name], secrets)
    if not variables or not finds_its_data(data_layout(plan.with_data, old.name), data_layout(plan.after, new.name)):
        return
    message = Predicate("ignores", "ignore", f"the change of {join_and(variables, 4)}")
    why = "The image reads such a variable only if its data folder is empty. Clients that need the new value fail."
    fix = "If the value differs, make the same change in the running program with its own tools when you deploy."
    basis = Basis.CATALOGUE if known_image(new.container).first_start else Basis.NOT_KNOWN
    key = ("environment", variables[0])
    yield about(plan, new.name, "warning", "first-start", message, why, key=key, fix=fix, basis=basis)


def _removed(plan: Plan, old: ServiceFacts, has_successor: bool) -> Iterator[Finding]:
    if old.data_mounts and not has_successor:
        sources = describe_sources(plan, list(map(label_of, old.data_mounts)))
        message = Predicate("leaves its", "leave their", "data behind")
        why = f"Nothing uses {sources} any more. Docker does not delete the data."
        yield about(plan, old.name, "warning", "empty-volume", message, why, subject="removed", basis=Basis.DOCKER)
