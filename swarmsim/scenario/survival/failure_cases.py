"""Defines the failures that `swarmsim survive` tries one at a time.

Each kind of failure is an item of `KINDS`. It generates failure cases for a scenario that has no faults of its own,
often one case per node. A case is a few timeline entries, written as in a scenario file, and has a name such as
`gone:w1` with which `run --failure` repeats it.

To add a kind, write a function that yields its cases, and add it to `_MAIN_KINDS` or `_ADVISORY_KINDS`.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import StrEnum
from functools import cache, partial
from math import ceil
from typing import Any, NamedTuple

from swarmsim.api.health import first_verdict, health_check
from swarmsim.api.mounts import local_data, remote_mounts, shared_data
from swarmsim.api.specs import ContainerSpec, GlobalJob, Replicated, ReplicatedJob, RestartCondition, ServiceSpec
from swarmsim.api.values import Micros, format_duration
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_names, suggest
from swarmsim.world.sim.registry import repository
from ..deployment.placement_check import unmet_constraint_warnings
from ..loader import Scenario, is_starting_state
from .broken_node import nodes_to_break, timelines

DEFAULT_START = "steady + 5s"
#: The length of a temporary failure. DURATION is written in scenarios, and DURATION_TEXT in reports.
DURATION, DURATION_TEXT = "30s", "30 s"
#: How long the containers of `late-crash` run before they exit, in seconds.
LATE_CRASH_SECONDS = 60
#: The tags of the releases that the cases deploy. Each stands for a new build of the version that the file has.
MADE_UP_TAGS = (":next", ":misspelt", ":broken", ":unstable")
#: In a large cluster, only this many nodes are crashed, plus the essential ones: those that hold a service's data or
#: all its tasks.
MAX_SAMPLED_NODES = 20
#: Drains, isolations and refused pulls are tried on this many of the busiest nodes, plus those same essential nodes.
MAX_BUSY_NODES = 3
#: Matches node labels that describe a location. Labels over which a service is spread count as locations too.
LOCATION_LABEL = re.compile(
    r"(?:^|[._-])(zone|az|region|dc|datacenter|data-center|site|room|rack|row)s?(?:$|[._-])", re.IGNORECASE
)

EntryData = dict[str, Any]
#: For each service, the nodes on which its tasks run before the failure.
Placement = Mapping[str, Sequence[str]]


class FailureGroup(StrEnum):
    """A category of failure kinds. The summary of `survive` has a column for each."""

    NODE = "node failure"
    MAINTENANCE = "maintenance"
    UPDATE = "update"
    RELEASE = "bad release"
    OTHER = "other"


class FailureCase(NamedTuple):
    """A concrete failure: its name for `--failure`, its description, and the timeline entries that cause it."""

    name: str
    description: str
    entries: tuple[EntryData, ...]

    @property
    def prefix(self) -> str:
        return self.name.partition(":")[0]

    @property
    def subject(self) -> str:
        """The node, zone or service in the name, such as `w1` in `gone:w1`; "" if there is none."""
        return self.name.partition(":")[2]


class FailureKind(NamedTuple):
    """A kind of failure, with the function that generates its cases."""

    #: The start of its cases' names, such as `gone` in `gone:w1`.
    prefix: str
    description: str
    generate: Callable[[Scenario], Iterator[FailureCase]]
    group: FailureGroup = FailureGroup.OTHER
    #: True if its cases can make `survive` exit with 1 by default.
    affects_exit_code: bool = True
    #: What follows the colon in its cases' names, such as `NODE`; "" if it has only one case.
    subject: str = ""
    #: It asks how the swarm does without some of its nodes, which has no answer on one node.
    needs_other_nodes: bool = False
    #: Several unrelated nodes fail, which no placement of replicas can be expected to survive.
    is_unavoidable: bool = False
    #: Every service is down meanwhile, so no limit on the recovery applies.
    stops_all_nodes: bool = False
    #: The nodes that fail are those with one value of a label.
    stops_a_zone: bool = False
    #: The node never comes back.
    loses_node: bool = False
    #: The managers give up on a node whose containers keep running.
    isolates_node: bool = False
    #: A node stays Ready, but every task that starts there fails.
    fails_new_tasks: bool = False
    #: Shared storage is away for a while.
    removes_storage: bool = False
    #: One container of every service fails, all at the same time.
    hits_every_service: bool = False
    #: Those containers keep running without an answer.
    hangs: bool = False
    #: Those containers exit with 0.
    exits_cleanly: bool = False
    #: Every container is replaced by one that works.
    replaces_containers: bool = False
    #: The containers of a new image work at first, and crash after `LATE_CRASH_SECONDS`.
    crashes_late: bool = False

    @property
    def pattern(self) -> str:
        return f"{self.prefix}:{self.subject}" if self.subject else self.prefix


def kind_of(name: str) -> FailureKind:
    """Return the kind of the named case. A case that the caller defined gets a new kind."""
    prefix = name.partition(":")[0]
    return _KINDS_BY_PREFIX.get(prefix) or FailureKind(prefix, prefix, lambda scenario: iter(()))


def start_time(scenario: Scenario, later: Micros = 0) -> str:
    """Return when failures start: 5 s after all tasks run, plus the time until services listen and jobs are done.

    `later` is added to that.
    """
    slowest = max((_startup_after_steady(spec.task.container) for spec in scenario.services.values()), default=0)
    slowest = max(slowest, time_of_jobs(scenario.services.values()))
    if scenario.down_at_start and not scenario.restores_state:  # they are marked DOWN after 3 heartbeat periods
        slowest += 4 * scenario.cluster.swarm.dispatcher_heartbeat
    return f"steady + {format_duration(5_000_000 + slowest + later)}" if slowest or later else DEFAULT_START


def time_of_jobs(services: Iterable[ServiceSpec]) -> Micros:
    """Return how long after `steady` the jobs among the services may still be running."""
    longest = 0
    for spec in services:
        behaviour = spec.task.container.behaviour
        if not isinstance(spec.mode, ReplicatedJob | GlobalJob) or behaviour.run is None:
            continue
        rounds = 1
        if isinstance(spec.mode, ReplicatedJob):
            rounds = ceil(spec.mode.total_completions / max(spec.mode.max_concurrent, 1))
        start = max(behaviour.pull) + max(behaviour.start) + 500_000
        longest = max(longest, rounds * max(behaviour.run) + (rounds - 1) * start)
    return longest


def names_nodes(failures: Sequence[str]) -> bool:
    """Return whether any of these values of `--failure` names a node or zone, or needs several nodes."""
    return any((":" in name and kind_of(name).subject) or kind_of(name).needs_other_nodes for name in failures)


def check_starting_state(scenario: Scenario) -> None:
    """Raise unless the scenario only describes a cluster and its services, like those from `swarmsim import`."""
    keys: list[str] = [key for key in ("expect", "duration", "stop_at") if key in scenario.data]
    if not all(is_starting_state(entry) or "request" in entry for entry in scenario.data.get("timeline") or ()):
        keys.append("timeline")
    if keys or not scenario.services:
        reason = f"its own `{keys[0]}`" if keys else "no services"
        raise SwarmsimError(
            f"{scenario.file}: this scenario has {reason}, so use `run` or `test`; the failures of `survive` are for "
            "stack files, and for scenarios that only describe a cluster and its services"
        )


def _startup_after_steady(container: ContainerSpec) -> Micros:
    """Return how long after `steady` the container may still be starting.

    `steady` waits for health checks, but not for a program to listen, and not for containers that have a `run` time.
    """
    behaviour, check = container.behaviour, health_check(container)
    _, listens_by = behaviour.listen
    if check is None:
        return listens_by
    if behaviour.run is not None:
        _, healthy_by = behaviour.health or behaviour.listen
        return max(listens_by, first_verdict(check, healthy_by).after)
    return 0 if behaviour.health is None else listens_by


# ---- nodes -----------------------------------------------------------------------------------------------


def _off(scenario: Scenario) -> Iterator[FailureCase]:
    at = start_time(scenario)
    for node in scenario.nodes:
        entry = {"at": at, "crash": node, "for": DURATION}
        yield FailureCase(f"off:{node}", f"{node} off for {DURATION_TEXT}", (entry,))


def _gone(scenario: Scenario) -> Iterator[FailureCase]:
    at = start_time(scenario)
    for node in scenario.nodes:
        yield FailureCase(f"gone:{node}", f"{node} lost permanently", ({"at": at, "crash": node},))


def _zone(scenario: Scenario) -> Iterator[FailureCase]:
    """Crash each zone, which is a value of a location label that has several values."""
    placements = [spec.task.placement for spec in scenario.services.values() if spec.task.placement]
    spread = [text for placement in placements for text in placement.preferences]
    labels = dict.fromkeys(label for host in scenario.hosts for label in host.labels)
    for label in labels:
        values = dict.fromkeys(host.labels[label] for host in scenario.hosts if label in host.labels)
        if len(values) > 1 and (LOCATION_LABEL.search(label) or f"node.labels.{label}" in spread):
            for value in values:
                nodes = [host.name for host in scenario.hosts if host.labels.get(label) == value]
                entry = {"at": start_time(scenario), "crash": nodes, "for": DURATION}
                yield FailureCase(f"zone:{label}={value}", f"{label}={value} off for {DURATION_TEXT}", (entry,))


def _reboots(scenario: Scenario) -> Iterator[FailureCase]:
    """Reboot the workers, then the managers, with the leader last. Wait 30 s after each node is back."""
    down = scenario.down_at_start
    order = [node for node in (*scenario.workers, *reversed(scenario.managers)) if node not in down]
    entries: list[EntryData] = []
    for i, node in enumerate(order, 1):
        at = f"reboot-{i - 1}.end + 30s" if entries else start_time(scenario)
        entries.append({"at": at, "name": f"reboot-{i}", "stop_engine": node, "for": DURATION})
    yield FailureCase("reboots", "every node rebooted, in turn", tuple(entries))


def _drain(scenario: Scenario) -> Iterator[FailureCase]:
    at = start_time(scenario)
    for node in scenario.nodes:
        entries = ({"at": at, "name": "drain-1", "drain": node}, {"at": "drain-1 + 1m", "activate": node})
        yield FailureCase(f"drain:{node}", f"{node} drained for 1 min", entries)


def _isolate(scenario: Scenario) -> Iterator[FailureCase]:
    at = start_time(scenario)
    if len(scenario.nodes) <= 1:
        return
    for node in scenario.nodes:
        entry = {"at": at, "partition": node, "for": "1m"}
        yield FailureCase(f"isolate:{node}", f"{node} partitioned for 1 min", (entry,))


def _registry(scenario: Scenario) -> Iterator[FailureCase]:
    yield from _without_registry(scenario, "registry", "unreachable", "no registry")


def _credentials(scenario: Scenario) -> Iterator[FailureCase]:
    yield from _without_registry(scenario, "credentials", "unauthorized", "pulls refused")


def _without_registry(scenario: Scenario, prefix: str, state: str, description: str) -> Iterator[FailureCase]:
    at = start_time(scenario)
    for node in scenario.nodes:
        entries = (
            {"at": at, "registry": "nodes", "is": state, "for": "2m"},
            {"at": at, "crash": node, "for": DURATION},
        )
        yield FailureCase(f"{prefix}:{node}", f"{node} off for {DURATION_TEXT}, {description} for 2 min", entries)


def _fail_tasks(scenario: Scenario) -> Iterator[FailureCase]:
    down, at = scenario.down_at_start, cache(partial(start_time, scenario))
    for node, timed in timelines(scenario, down).items():
        entries = tuple({"at": at(offset), **entry} for offset, entry in timed)
        yield FailureCase(f"fail-tasks:{node}", f"{node} Ready, but its new tasks fail", entries)


def _memory(scenario: Scenario) -> Iterator[FailureCase]:
    at = start_time(scenario)
    for node in scenario.nodes:
        entry = {"at": at, "memory": node, "for": DURATION}
        yield FailureCase(f"memory:{node}", f"{node} out of memory for {DURATION_TEXT}", (entry,))


def _storage(scenario: Scenario) -> Iterator[FailureCase]:
    """Remove shared storage for longer than Docker's default health check takes to fail."""
    if any(remote_mounts(spec.task.container) for spec in scenario.services.values()):
        entry = {"at": start_time(scenario), "storage": "nodes", "for": "2m"}
        yield FailureCase("storage", "shared storage away for 2 min", (entry,))


def _power(scenario: Scenario) -> Iterator[FailureCase]:
    entry = {"at": start_time(scenario), "crash": "nodes", "for": DURATION}
    yield FailureCase("power", f"all nodes off for {DURATION_TEXT}", (entry,))


# ---- containers ------------------------------------------------------------------------------------------


def _unhealthy(scenario: Scenario) -> Iterator[FailureCase]:
    yield from _one_container_each(scenario, "unhealthy", "a container of each service hangs")


def _oom(scenario: Scenario) -> Iterator[FailureCase]:
    yield from _one_container_each(scenario, "oom", "a container of each service out of memory")


def _clean_exit(scenario: Scenario) -> Iterator[FailureCase]:
    for failure in _one_container_each(scenario, "exit", "a container of each service exits with 0"):
        yield failure._replace(name="clean-exit")


def _one_container_each(scenario: Scenario, fault: str, description: str) -> Iterator[FailureCase]:
    """Apply the fault to one container of each long-running service."""
    at = start_time(scenario)
    entries: list[EntryData] = []
    for name, spec in scenario.services.items():
        has_tasks = spec.mode != Replicated(0) and not unmet_constraint_warnings([spec], scenario.hosts)
        if has_tasks and spec.task.container.behaviour.run is None:
            entries.append({"at": at, "name": f"{fault}-{len(entries) + 1}", fault: f"one of {name}"})
    if entries:
        yield FailureCase(fault, description, tuple(entries))


# ---- managers --------------------------------------------------------------------------------------------


def _leader(scenario: Scenario) -> Iterator[FailureCase]:
    if len(scenario.managers) > 1:
        entry = {"at": start_time(scenario), "crash": "leader", "for": DURATION}
        yield FailureCase("leader", f"the leader off for {DURATION_TEXT}", (entry,))


def _majority(scenario: Scenario) -> Iterator[FailureCase]:
    managers = scenario.managers
    if len(managers) > 1:
        lost = managers[: len(managers) // 2 + 1]
        description = f"{len(lost)} of {len(managers)} managers off for {DURATION_TEXT}"
        yield FailureCase("majority", description, ({"at": start_time(scenario), "crash": lost, "for": DURATION},))


def _cut(scenario: Scenario) -> Iterator[FailureCase]:
    if len(scenario.managers) > 1:
        description = f"the leader partitioned for {DURATION_TEXT}"
        yield FailureCase("cut", description, ({"at": start_time(scenario), "partition": "leader", "for": DURATION},))


# ---- new versions ----------------------------------------------------------------------------------------


def _update(scenario: Scenario) -> Iterator[FailureCase]:
    yield from _new_images(scenario, "update", "new images, all good", "next", {})


def _missing_image(scenario: Scenario) -> Iterator[FailureCase]:
    description = "new images that do not exist"
    yield from _new_images(scenario, "missing-image", description, "misspelt", {"fail": "pull"})


def _broken_image(scenario: Scenario) -> Iterator[FailureCase]:
    description = "new images that exit at once"
    yield from _new_images(scenario, "broken-image", description, "broken", {"run": "200ms", "exit": 1})


def _late_crash(scenario: Scenario) -> Iterator[FailureCase]:
    description = f"new images that crash after {LATE_CRASH_SECONDS} s"
    behaviour = {"run": f"{LATE_CRASH_SECONDS}s", "exit": 1}
    yield from _new_images(scenario, "late-crash", description, "unstable", behaviour)


def _new_images(
    scenario: Scenario, name: str, description: str, tag: str, behaviour: EntryData
) -> Iterator[FailureCase]:
    """Yield a case that updates all services but jobs to the image `tag`, with `behaviour` as their `x-sim`."""
    entries: list[EntryData] = []
    at = start_time(scenario)
    for service, spec in scenario.services.items():
        if isinstance(spec.mode, ReplicatedJob | GlobalJob):
            continue
        image = f"{repository(spec.task.container.image)}:{tag}"
        x_sim = {"x-sim": behaviour} if behaviour else {}
        entries.append({"at": at, "name": f"update-{len(entries) + 1}", "update": service, "image": image, **x_sim})
    if entries:
        yield FailureCase(name, description, tuple(entries))


def one_release_at_a_time(scenario: Scenario, cases: Iterable[FailureCase]) -> list[FailureCase]:
    """Split each bad release in which one service needs another, so that neither is blamed for the other's image."""
    split: dict[str, FailureCase] = {}
    for case in cases:
        parts = _releases_by_service(scenario, case)
        needs = (needed for name in parts for needed, _ in scenario.services[name].task.container.behaviour.needs)
        split |= {each.name: each for each in (parts.values() if any(name in parts for name in needs) else [case])}
    return list(split.values())


def _releases_by_service(scenario: Scenario, case: FailureCase) -> dict[str, FailureCase]:
    """Return the parts of a bad release of all services, such as `broken-image:db`. Other cases have none."""
    if kind_of(case.name).group is not FailureGroup.RELEASE or case.subject:
        return {}
    parts = {}
    for entry in case.entries:
        name = scenario.stack.short_name(entry["update"])
        parts[entry["update"]] = FailureCase(f"{case.name}:{name}", f"{name}: {case.description}", (entry,))
    return parts


def _redeploy(scenario: Scenario) -> Iterator[FailureCase]:
    stack = scenario.data.get("stack")
    if isinstance(stack, dict):
        entry = {"at": start_time(scenario), "deploy": stack["file"]}
        yield FailureCase("deploy", "deployed again, unchanged", (entry,))


_MAIN_KINDS = (
    FailureKind(
        "off",
        f"a node loses power for {DURATION_TEXT}",
        _off,
        FailureGroup.NODE,
        subject="NODE",
        needs_other_nodes=True,
    ),
    FailureKind(
        "gone",
        "a node loses power and never comes back",
        _gone,
        FailureGroup.NODE,
        subject="NODE",
        needs_other_nodes=True,
        loses_node=True,
    ),
    FailureKind(
        "zone",
        f"all nodes of a zone, a rack or a label used in `spread` lose power for {DURATION_TEXT}",
        _zone,
        FailureGroup.NODE,
        subject="LABEL=VALUE",
        needs_other_nodes=True,
        stops_a_zone=True,
    ),
    FailureKind(
        "leader", f"the leader loses power for {DURATION_TEXT}", _leader, FailureGroup.NODE, needs_other_nodes=True
    ),
    FailureKind(
        "majority",
        f"a majority of the managers loses power for {DURATION_TEXT}",
        _majority,
        needs_other_nodes=True,
        is_unavoidable=True,
    ),
    FailureKind(
        "cut",
        f"the leader is partitioned from the other nodes for {DURATION_TEXT}",
        _cut,
        FailureGroup.NODE,
        needs_other_nodes=True,
    ),
    FailureKind(
        "reboots",
        "every node is rebooted gracefully, one after the other",
        _reboots,
        FailureGroup.MAINTENANCE,
        needs_other_nodes=True,
    ),
    FailureKind(
        "update", "every service gets a new image that works", _update, FailureGroup.UPDATE, replaces_containers=True
    ),
    FailureKind(
        "missing-image", "every service gets an image that does not exist", _missing_image, FailureGroup.RELEASE
    ),
    FailureKind(
        "broken-image", "every service gets an image whose containers exit at once", _broken_image, FailureGroup.RELEASE
    ),
    FailureKind("deploy", "the stack is deployed again, unchanged", _redeploy, FailureGroup.UPDATE),
    FailureKind(
        "fail-tasks",
        "a node stays Ready but cannot start containers, one container of every service dies, and Swarm prefers that "
        "node for the replacements; to imitate that, the other nodes are paused for up to five attempts",
        _fail_tasks,
        subject="NODE",
        fails_new_tasks=True,
    ),
)
#: These kinds do not affect the exit code by default.
_ADVISORY_KINDS = (
    FailureKind(
        "late-crash",
        f"every service gets an image that crashes after {LATE_CRASH_SECONDS} s",
        _late_crash,
        FailureGroup.RELEASE,
        crashes_late=True,
    ),
    FailureKind(
        "drain", "a node is drained for 1 min", _drain, FailureGroup.MAINTENANCE, subject="NODE", needs_other_nodes=True
    ),
    FailureKind(
        "isolate",
        "a node is partitioned for 1 min, while its containers keep running",
        _isolate,
        FailureGroup.NODE,
        subject="NODE",
        needs_other_nodes=True,
        isolates_node=True,
    ),
    FailureKind(
        "registry",
        f"a node is off for {DURATION_TEXT}, and the registry is down for 2 min",
        _registry,
        subject="NODE",
        needs_other_nodes=True,
    ),
    FailureKind(
        "credentials",
        f"a node is off for {DURATION_TEXT}, and pulls are refused for 2 min",
        _credentials,
        subject="NODE",
        needs_other_nodes=True,
    ),
    FailureKind(
        "memory", f"a node runs out of memory for {DURATION_TEXT}", _memory, subject="NODE", needs_other_nodes=True
    ),
    FailureKind("oom", "one container of every service runs out of memory", _oom, hits_every_service=True),
    FailureKind("unhealthy", "one container of every service hangs", _unhealthy, hits_every_service=True, hangs=True),
    FailureKind(
        "clean-exit",
        "one container of every service exits with 0; by default only if a service has `condition: on-failure`",
        _clean_exit,
        hits_every_service=True,
        exits_cleanly=True,
    ),
    FailureKind(
        "storage", "all nodes lose their shared storage for 2 min, if the stack has any", _storage, removes_storage=True
    ),
    FailureKind(
        "power", f"all nodes lose power for {DURATION_TEXT}", _power, is_unavoidable=True, stops_all_nodes=True
    ),
)
KINDS = (*_MAIN_KINDS, *(kind._replace(affects_exit_code=False) for kind in _ADVISORY_KINDS))
_KINDS_BY_PREFIX = {kind.prefix: kind for kind in KINDS}


def default_cases(scenario: Scenario, placement: Placement | None = None) -> list[FailureCase]:
    """Return the cases to try by default. In a large cluster, `placement` guides the sample of nodes."""
    first_by_config: dict[str, str] = {}  # one node for each distinct configuration
    for host in scenario.hosts:
        first_by_config.setdefault(repr(replace(host, name="")), host.name)
    essential, busy = _rank_nodes(scenario, placement)
    order = list(dict.fromkeys([*first_by_config.values(), *essential, *busy, *scenario.nodes]))
    # The nodes to try, for each kind that has one case per node. `registry` and `memory` resemble other kinds, so they
    # get only one node.
    sample = {
        **dict.fromkeys(("off", "gone"), frozenset([*order[:MAX_SAMPLED_NODES], *essential])),
        **dict.fromkeys(("drain", "isolate", "credentials"), frozenset([*essential, *busy[:MAX_BUSY_NODES]])),
        **dict.fromkeys(("registry", "memory"), frozenset([*essential, *busy][:1])),
        "fail-tasks": frozenset(nodes_to_break(scenario, scenario.down_at_start)),
    }
    policies = (spec.task.restart for spec in scenario.services.values())
    if not any(policy and policy.condition is RestartCondition.ON_FAILURE for policy in policies):
        sample["clean-exit"] = frozenset()  # skip this kind, which would only repeat `oom`
    cases = [case for case in _all_cases(scenario) if case.prefix not in sample or case.subject in sample[case.prefix]]
    return one_release_at_a_time(scenario, cases)


def _rank_nodes(scenario: Scenario, placement: Placement | None) -> tuple[list[str], list[str]]:
    """Return the essential nodes, and further nodes that together cover the remaining services.

    A node is essential if it runs all tasks of a service, or the first task of a service that writes data.
    """
    if placement is None:
        return [], scenario.nodes
    essential: dict[str, None] = {}
    for name, nodes in placement.items():
        container = scenario.services[name].task.container
        writes_data = local_data(container) or shared_data(container)
        if nodes and (len(set(nodes)) == 1 or writes_data):
            essential[nodes[0]] = None
    uncovered = [nodes for nodes in placement.values() if nodes and essential.keys().isdisjoint(nodes)]
    busy: list[str] = []
    while uncovered:
        service_counts = Counter(node for nodes in uncovered for node in dict.fromkeys(nodes))
        busiest = max(service_counts, key=lambda node: service_counts[node])
        busy.append(busiest)
        uncovered = [nodes for nodes in uncovered if busiest not in nodes]
    return list(essential), busy


def _all_cases(scenario: Scenario) -> list[FailureCase]:
    down = scenario.down_at_start
    return [case for kind in KINDS for case in kind.generate(scenario) if case.subject not in down]


def cases_by_name(scenario: Scenario, names: Sequence[str]) -> list[FailureCase]:
    """Return the named cases. A name is a case (`gone:w1`) or a kind (`gone`); others raise `SwarmsimError`."""
    known = _all_cases(scenario)
    parts = [part for case in known for part in _releases_by_service(scenario, case).values()]
    selected: list[FailureCase] = []
    for name in names:
        matches = [case for case in known if name in (case.name, case.prefix)]
        matches += [part for part in parts if part.name == name]
        if not matches:
            kinds = format_names(list(dict.fromkeys(case.prefix for case in known)))
            hint = suggest(name, [case.name for case in (*known, *parts)], f"there are {kinds}")
            if name == "storage":
                hint = "it has no shared storage; declare a mounted file server with x-sim: {shared: PATH}"
            raise SwarmsimError(f"--failure: there is no failure `{name}` of this stack; {hint}")
        selected += [case for case in matches if case not in selected]
    return selected
