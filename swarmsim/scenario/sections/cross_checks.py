"""Checks that the sections of a scenario fit together, such as a timeline entry and the cluster that it acts on."""

import re
from collections.abc import Iterator, Mapping
from math import inf
from typing import TYPE_CHECKING, Any, cast

from swarmsim.api.specs import Global, GlobalJob, Replicated, ServiceSpec
from swarmsim.text import count_of
from ..language import selectors
from ..language.cluster_schema import CSI, ClusterConfig, HostConfig
from ..language.event_needs import why_not_countable
from ..language.problems import ProblemCollector
from ..language.properties import LOG_KEYS
from ..language.resolved import EventCondition, Expectation, TimelineEntry
from ..language.schema import COMPOSE_KEYS, CommandConfig
from ..language.selectors import KnownNames
from ..language.vocabulary import VERBS
from ..steps import RaftStep

if TYPE_CHECKING:  # pydantic is slow to define these classes, and few scenarios use them
    from ..steps.push import Push
    from ..steps.volumes import CreateVolume

_MANAGER_NAME = re.compile(r"m-?\d+|(.*[-_])?(manager|mgr|master)([-_\d].*)?", re.IGNORECASE)


def check_verbs(cluster: ClusterConfig, timeline: list[TimelineEntry], problems: ProblemCollector) -> None:
    """Reject entries that need a swarm in a Raft-only cluster, and Raft's own steps in a swarm."""
    for entry in timeline:
        path = entry.path
        is_raft_step = isinstance(entry.action, RaftStep)
        is_swarm_step = not (entry.is_fault or entry.names_moment or is_raft_step)
        targets_tasks = "tasks" in entry.action.selector_fields.values()
        if cluster.only and (is_swarm_step or targets_tasks):
            raft_verbs = ", ".join(verb for verb, kind in VERBS.items() if issubclass(kind, RaftStep))
            hint = f"use {raft_verbs}, or faults of managers and links"
            problems.add(path, f"`{entry.verb}` needs a swarm, which `only: raft` does not have; {hint}")
        elif is_raft_step and not cluster.only:
            problems.add(path, f"`{entry.verb}` requires a Raft-only cluster; write only: raft under cluster:")


def check_raft_only(
    data: Mapping[Any, Any], cluster: ClusterConfig, expect: list[Expectation], problems: ProblemCollector
) -> None:
    """Reject the workers, services and expectations that a cluster with `only: raft` cannot have."""
    if cluster.workers:
        problems.add(("cluster", "workers"), "`only: raft` allows only managers; remove `workers`")
    for key in ("stack", "stacks", *COMPOSE_KEYS):
        if data.get(key):
            problems.add((key,), f"`only: raft` runs no services; remove `{key}`")
    for item in expect:
        if item.subject in ("service", "node") and not item.is_about_raft:
            hint = "use leader, leader_changes, or a node's Raft role, term, log, committed or caught_up"
            key = item.property if item.subject == "node" else item.subject
            written = f"role: {item.value}" if key == "role" else key
            text = f"`{written}` needs a swarm, which `only: raft` does not have; {hint}"
            problems.add(("expect", item.index), text)


def check_counted_events(cluster: ClusterConfig, expect: list[Expectation], problems: ProblemCollector) -> None:
    """Reject a count of an event that this kind of cluster cannot have, or that a run cannot record."""
    for item in expect:
        if item.subject == "event" and (reason := why_not_countable(item.target.event, bool(cluster.only))):
            problems.add(("expect", item.index, "event"), reason)


def check_counted_tasks(
    timeline: list[TimelineEntry],
    expect: list[Expectation],
    services: Mapping[str, ServiceSpec],
    may_scale: bool,
    problems: ProblemCollector,
) -> None:
    """Reject a selection of the events of a task that its service cannot have. With `may_scale`, any slot can exist."""
    may_scale = may_scale or any(entry.verb in ("scale", "update", "deploy", "create", "api") for entry in timeline)
    conditions = [*((("expect", e.index), e.target) for e in expect), *(((*e.path, "when"), e.when) for e in timeline)]
    for path, events in conditions:
        if not (isinstance(events, EventCondition) and events.is_about_tasks):
            continue
        for name in dict(events.accepted).get("name", ()):
            service, _, slot = name.partition(".")
            mode = services[service].mode if slot and service in services else None
            if isinstance(mode, Global | GlobalJob) and slot.isdigit():
                hint = f"the tasks of a global service are named after their nodes, as in {service}.NODE"
            elif isinstance(mode, Replicated) and not (
                slot.isdigit() and 0 < int(slot) <= (inf if may_scale else mode.replicas)
            ):
                hint = f"{service} has {count_of(mode.replicas, 'replica')}, so write {service}.1 or {service}"
            else:
                continue
            problems.add((*path, "name"), f"`name`: unknown task `{name}`; {hint}")


def check_log_conditions(timeline: list[TimelineEntry], expect: list[Expectation], problems: ProblemCollector) -> None:
    """Reject `log` and `committed` in a swarm, whose entries are changes of the store and not proposed values."""
    conditions = [*((("expect", e.index), e) for e in expect), *(((*e.path, "when"), e.when) for e in timeline)]
    for path, condition in conditions:
        if isinstance(condition, Expectation) and (key := condition.property) in LOG_KEYS:
            problems.add((*path, key), f"`{key}` needs `only: raft`; in a swarm, write caught_up: true")


def check_crash_point(timeline: list[TimelineEntry], command: CommandConfig | None, problems: ProblemCollector) -> None:
    """Reject a second crash point, one from which the node does not return, and settings that cannot apply."""
    of_program = command.crash_point if command else None
    labels = {"", *(entry.label for entry in timeline)}
    for place, point in [(("command", "crash_point"), of_program), *((entry.path, entry.action) for entry in timeline)]:
        away_until = str(getattr(point, "away_until", ""))  # `update` takes any key, with any value
        if away_until not in labels:
            problems.add((*place, "away_until"), f"the timeline has no entry `{away_until}`")
        if (away_until or getattr(point, "after_write", "")) and not getattr(point, "crash_point", True):
            problems.add(place, "`after_write` and `away_until` need `crash_point: true`")
    for number, entry in enumerate(entry for entry in timeline if entry.is_crash_point):
        path = (*entry.path, "crash_point")
        if number or of_program:
            problems.add(path, "a run can have only one crash point; remove this one, or any repetition")
        elif not entry.has_end or entry.live:
            problems.add(path, "`crash_point` needs a planned entry from which the node returns; write for: 10s")


def nested_list_warnings(timeline: list[TimelineEntry]) -> Iterator[str]:
    """Warn about each fault of links whose nested lists look like groups, but count as one list."""
    for entry in timeline:
        if "peers" not in entry.action.selector_fields or "peers" in entry.targets or entry.action.has_groups:
            continue
        parts = getattr(entry.action, entry.verb)
        if len(parts) > 1 and any(isinstance(part, list | tuple) for part in parts) and not entry.repeats:
            yield (
                f"the nested lists of `{entry.label}` count as one list, not as groups; for the links between two "
                f"sides, write {entry.verb}: [{_joined(parts[0])}], peers: [{_joined(parts[1:])}]"
            )


def spared_raft_warnings(timeline: list[TimelineEntry], known: KnownNames) -> Iterator[str]:
    """Warn about `delay: managers` and the like, which look like a test of Raft but do not touch its links."""
    for entry in timeline:
        if entry.verb not in ("delay", "loss", "duplicate", "reorder") or "peers" in entry.targets or entry.repeats:
            continue
        if getattr(entry.action, entry.verb) == "managers" and len(known.managers) > 1 and known.workers:
            yield f"`{entry.label}` affects only links to workers; for those between managers, add peers: managers"


def join_role_warnings(timeline: list[TimelineEntry], known: KnownNames) -> Iterator[str]:
    """Warn about a host with a manager's name that joins as a worker only because no role is given."""
    promotions = (entry.targets["promote"] for entry in timeline if entry.verb == "promote")
    promoted = {name for selector in promotions for name in selectors.candidates(selector)}
    for entry in timeline:
        if entry.verb != "join" or entry.action.model_fields_set & {"role", "token"}:
            continue
        for name in selectors.candidates(entry.targets["join"]):
            if name not in promoted and (name in known.managers or _MANAGER_NAME.fullmatch(name)):
                yield f"{name} joins as a worker, whatever its name; write `as: manager`, or `as: worker` to keep that"


#: For each step that takes a token or a key: its field, the prefix of a real value, and the step that prints one.
_CREDENTIALS = {
    "join": ("token", "SWMTKN-", "join_token: worker"),
    "unlock_swarm": ("key", "SWMKEY-", "unlock_key: show"),
}


def literal_token_warnings(timeline: list[TimelineEntry]) -> Iterator[str]:
    """Warn about a `token` or `key` that neither looks like one, nor names an earlier entry that prints one."""
    for entry in timeline:
        if entry.verb not in _CREDENTIALS or entry.repeats:
            continue
        key, prefix, step = _CREDENTIALS[entry.verb]
        word = getattr(entry.action, key)
        if word is None or word.startswith(prefix):
            continue
        sources = (other for other in timeline if other.label == word and other.verb == step.partition(":")[0])
        is_timed = entry.when is None
        if all(is_timed and other.at.anchor == entry.at.anchor and other.at.low > entry.at.high for other in sources):
            yield (
                f"`{key}: {word}` is sent as it is written, and is not a valid {key}; for an earlier {key}, "
                f"add an entry such as {{at: 5s, {step}, name: {word}}} before it is rotated"
            )


def _joined(selector: Any) -> str:
    return ", ".join(map(_joined, selector)) if isinstance(selector, list | tuple) else str(selector)


def check_disk_faults(timeline: list[TimelineEntry], known: KnownNames, problems: ProblemCollector) -> None:
    """Reject a slow or stalled disk on workers. Only managers sync their disks, so it would have no effect."""
    if any(entry.action.can_add_managers for entry in timeline):
        return
    for entry in timeline:
        selector = entry.targets.get("disk")  # absent if an earlier problem kept the selectors from being parsed
        names = selectors.candidates(selector) if selector is not None else ()
        if names and not set(names) & set(known.managers) and getattr(entry.action, "is_", "") != "full":
            text = f"`disk`: `{names[0]}` is a worker, and only a manager writes a log to its disk"
            problems.add((*entry.path, "disk"), f"{text}; write disk: {known.managers[-1]}")


def check_volume_plugins(timeline: list[TimelineEntry], hosts: list[HostConfig], problems: ProblemCollector) -> None:
    """Reject a volume whose CSI plugin no manager has, because the leader would silently retry forever."""
    if not hosts:  # the cluster is invalid
        return
    installed = {plugin for host in hosts if host.role == "manager" for plugin in host.plugins}
    for entry in timeline:
        if entry.verb != "create_volume":
            continue
        driver = cast("CreateVolume", entry.action).driver
        if (CSI, driver) not in installed:
            text = f'no manager has the plugin `{driver}`; write defaults: {{plugins: ["csi:{driver}"]}} under cluster:'
            problems.add((*entry.path, "driver"), f"`driver`: {text}")


def check_platforms_declared(
    cluster: ClusterConfig | None,
    timeline: list[TimelineEntry],
    expect: list[Expectation],
    services: Mapping[str, ServiceSpec],
    problems: ProblemCollector,
) -> None:
    """Reject an expectation of "unsupported platform" if no image declares platforms, since it could never hold."""
    if cluster and any(cluster.images.values()):
        return
    if any(entry.verb == "push" and cast("Push", entry.action).platforms for entry in timeline):
        return
    for expectation in expect:
        minimum, _ = expectation.counts or (0, None)
        if "unsupported platform" in expectation.error and minimum > 0:
            spec = services.get(expectation.target)
            image = spec.task.container.image if spec is not None else "web:1"
            text = "the image's platforms are not specified, so it is assumed to run on all of them"
            hint = f'write cluster: {{images: {{"{image}": linux/amd64}}}}'
            problems.add(("expect", expectation.index, "error"), f"`error`: {text}; {hint}")


def check_x_sim_nodes(services: Mapping[str, ServiceSpec], known: KnownNames, problems: ProblemCollector) -> None:
    """Check the node names in the `x-sim` keys `paths`, `missing` and `starts_on`."""
    for name, spec in services.items():
        behaviour = spec.task.container.behaviour
        for key in ("paths", "missing"):
            for node, _ in getattr(behaviour, key):
                problems.check(("services", name, "x-sim", key, node), known.node, node, key=key)
        for node in dict.fromkeys(behaviour.starts_on):
            problems.check_key(("services", name, "x-sim", "starts_on"), known.node, node)
