"""Finds the changes in a stack file that `docker stack deploy` accepts, but does not apply."""

import re
from collections.abc import Iterator, Mapping
from ipaddress import ip_network
from typing import Any

from swarmsim.advice.findings import excerpts
from swarmsim.advice.findings.finding import Finding, Fix, Level
from swarmsim.advice.harm import judged, restart_of
from swarmsim.api.docker_json.networks import VXLAN_IDS
from swarmsim.api.specs import NetworkSpec, Replicated
from swarmsim.scenario.compose import Stack, origin
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import Predicate, join_and
from .changes import Action, changes_endpoint, has_manual_image
from .locations import about, finding, quote
from .planner import Plan
from .spec_diff import COMPOSE_KEYS, Key

#: The keys of a service that reach its spec.
_APPLIED_KEYS = {key.partition(".")[0] for key in COMPOSE_KEYS.values()} | {"dns_search", "env_file", "restart"}
#: Matches the address in `127.0.0.1:80:80`, unless it stands for all addresses.
_HOST_IP = re.compile(r"(?!0\.0\.0\.0|\[::\])((\d+\.){3}\d+|\[.*\]):")
#: Matches the `spread` preferences that the scheduler reads (`tree` in SwarmKit's scheduler/nodeset.go).
_LABEL = re.compile(r"(node|engine)\.labels\..", re.IGNORECASE)


def ignored_findings(plan: Plan) -> Iterator[Finding]:
    yield from _networks(plan)
    for name in (name for name in plan.sent if name in plan.running.services):
        yield from _kept_image(plan, name)
        yield from _volumes(plan, name)
        modes = plan.running.services[name].spec.mode, plan.sent[name].mode
        if plan.changes[name].action is not Action.REPLACED and Replicated(0) not in modes:  # it keeps its tasks
            yield from _host_ports(plan, name)
            yield from _edited_files(plan, name)
            yield from _kept_places(plan, name)
    yield from _unread_preferences(plan)
    yield from _unsupported_keys(plan)


def _ignored(
    plan: Plan, message: str | Predicate, name: str, key: str, why: str, fix: Fix | str = "", item: str = ""
) -> Finding:
    """Warn about a dotted key of a service. `item` tells apart the entries of a list."""
    return about(plan, name, "warning", "ignored", message, why, key=key, fix=fix, subject=f"{key} {item}")


def _networks(plan: Plan) -> Iterator[Finding]:
    stack = plan.stack
    for new in stack.networks:
        old, declared = plan.running.networks.get(new.name), origin.network_keys(stack, new.name)
        if old is not None and declared is not None and (keys := _changed_network_keys(old, new)):
            message = f"the network {declared[0]} keeps its old {join_and(keys)} setting{'s' * (len(keys) > 1)}"
            quotes = [excerpts.excerpt(stack, ("networks", declared[0], keys[0]))]
            fix = "Give the network a new name. That restarts the services that use it."
            why = "Docker never changes a network that exists."
            yield finding(plan, "warning", "ignored", message, [], quotes, details=[why], fix=fix, subject=new.name)


def _changed_network_keys(old: NetworkSpec, new: NetworkSpec) -> list[str]:
    """Return the Compose keys that differ. A real network also shows the subnet and the ID that it was given."""
    old_subnets, new_subnets = ({ip_network(p.subnet, strict=False) for p in s.ipam if p.subnet} for s in (old, new))
    is_changed = {
        "driver": (old.driver or "overlay") != new.driver,
        "driver_opts": {**old.driver_opts, VXLAN_IDS: ""} != {**new.driver_opts, VXLAN_IDS: ""},
        "internal": old.internal != new.internal,
        "attachable": old.attachable != new.attachable,
        "ipam": bool(new_subnets) and old_subnets != new_subnets,
        "labels": old.labels != new.labels,
    }
    return [key for key, differs in is_changed.items() if differs]


def _kept_image(plan: Plan, name: str) -> Iterator[Finding]:
    running = plan.running.services[name].spec
    image = running.task.container.image.partition("@")[0]
    in_file = plan.scenario.services[name].task.container.image.partition("@")[0]
    if has_manual_image(running) and plan.sent[name].task.container.image.startswith(image) and in_file != image:
        message = Predicate("keeps", "keep", f"the image {plan.hide_variables(image)}, which was set by hand")
        mode = plan.options.resolve_image
        why = (
            f"With --resolve-image {mode}, Docker keeps the running image while the file names the same one as before."
        )
        fix = "To go back to the file's image, deploy with --resolve-image always."
        yield _ignored(plan, message, name, "image", why, fix)


def _volumes(plan: Plan, name: str) -> Iterator[Finding]:
    old = {mount.source: mount for mount in plan.running.services[name].spec.task.container.mounts}
    for new in (m for m in plan.sent[name].task.container.mounts if m.type == "volume" and m.source in old):
        settings = [
            (m.volume_driver or "local", m.options.get("driver_opts"), m.options.get("labels"))
            for m in (old[new.source], new)
        ]
        if new.source and "labels" in new.options and settings[0] != settings[1]:  # an external volume has no labels
            message = f"the volume {plan.hide_variables(new.source)} keeps its old settings"
            why = "A node that already has a volume ignores its new driver, options and labels. Other nodes use them."
            yield _ignored(plan, message, name, "volumes", why, item=new.source)


def _host_ports(plan: Plan, name: str) -> Iterator[Finding]:
    if plan.changes[name].action is Action.UPDATED and changes_endpoint(plan.running.services[name], plan.sent[name]):
        message = f"the containers of {plan.short_name(name)} keep their old ports"
        why = "Docker does not replace a task for new ports if its placement changes too, and still fits its node."
        force = Fix(f"After the deploy, run `docker service update --force {name}`.")
        fix = judged(force, [restart_of(plan.after, name)], hide=plan.hide_variables)
        yield _ignored(plan, message, name, "ports", why, fix)


def _edited_files(plan: Plan, name: str) -> Iterator[Finding]:
    new = ServiceFacts(plan.after, name)
    own_data = new.data_sources if roles(plan.after)[name].store else ()
    sources = (mount.source for mount in plan.sent[name].task.container.mounts if mount.source not in own_data)
    if edited := [source for source in sources if source in (plan.running.edited_paths or ())]:
        message = Predicate("is", "are", f"not restarted for the change in {plan.hide_variables(join_and(edited))}")
        why = (
            "Docker neither compares the files behind a bind mount nor copies them to the nodes. A running container "
            "may keep the old content."
        )
        fix = "Use a config, and give it a new name with each change. Then a deploy restarts the service."
        yield _ignored(plan, message, name, "volumes", why, fix)


def _kept_places(plan: Plan, name: str) -> Iterator[Finding]:
    old, new = ServiceFacts(plan.before, name), ServiceFacts(plan.after, name)
    nodes = list(filter(None, plan.running.services[name].nodes))
    most = min(max(map(nodes.count, nodes), default=old.replicas or 0), new.size)  # on one node
    is_spread = any(map(_LABEL.match, new.placement.preferences))
    matters = {  # any other key always gets the warning
        "constraints": False,  # they do move the tasks that break them
        "max_replicas_per_node": 0 < new.placement.max_replicas < most,
        "preferences": is_spread and min(old.replicas or 0, len(new.eligible)) > 1,
    }
    for key in (difference.key for difference in plan.changes[name].differences):
        if key[:2] == ("deploy", "placement") and matters.get(key[2], True):
            message = Predicate("keeps its", "keep their", f"running tasks in place despite the new {key[2]}")
            yield _ignored(plan, message, name, ".".join(key), "Docker applies it only when it places a new task.")


def _unread_preferences(plan: Plan) -> Iterator[Finding]:
    for name in plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED):
        old = ServiceFacts(plan.before, name).placement.preferences if name in plan.before.services else ()
        new = ServiceFacts(plan.after, name).placement.preferences
        if unread := [text for text in new if text not in old and not _LABEL.match(text)]:
            message = Predicate("has", "have", f"a preference without effect: {plan.hide_variables(join_and(unread))}")
            why = "Docker never applies it, because `spread` works only with node.labels.* and engine.labels.*."
            yield _ignored(plan, message, name, "deploy.placement.preferences", why, item="spread")


def _addresses(stack: Stack | None, service: str) -> Iterator[tuple[Key, Any]]:
    """Yield the IP addresses that Docker drops from a service's networks and ports."""
    if stack is None:
        return
    for data in origin.file_contents(stack):
        keys = (data.get("services") or {}).get(service) or {}
        if isinstance(keys.get("networks"), Mapping):
            for name, own in keys["networks"].items():
                yield from ((("networks", name, key), own[key]) for key in own or () if key.endswith("_address"))
        yield from ((("ports",), match[0]) for port in keys.get("ports") or () if (match := _HOST_IP.match(str(port))))


def _unsupported_keys(plan: Plan) -> Iterator[Finding]:
    """Report the keys that never reach a swarm. A real swarm cannot tell whether they changed, so they are a note."""
    stack, old_stack = plan.stack, plan.running.files
    changed: list[tuple[str, Key]] = []
    for name in plan.sent:
        new = origin.service_keys(stack, name)
        old = origin.service_keys(old_stack, name) if old_stack else {}
        is_shadowed = "restart_policy" in (new.get("deploy") or {})
        keys = (key for key in new if key not in _APPLIED_KEYS or (key == "restart" and is_shadowed))
        changed += [
            (name, (key,)) for key in keys if not key.startswith("x-") and key != "at" and new[key] != old.get(key)
        ]
        before, after = (list(_addresses(each, plan.short_name(name))) for each in (old_stack, stack))
        changed += [(name, key) for key, value in after if (key, value) not in before]
    if changed:
        services = [name for name, _ in changed]
        keys_text = join_and(["the IP address in ports" if key == ("ports",) else key[-1] for _, key in changed], 8)
        message = f"docker stack deploy ignores {keys_text}, in {join_and(list(map(plan.short_name, services)))}"
        quotes = [quote(plan, name, key) for name, key in changed[:4]]
        level: Level = "warning" if old_stack else "note"
        yield finding(plan, level, "ignored", message, list(dict.fromkeys(services)), quotes)
