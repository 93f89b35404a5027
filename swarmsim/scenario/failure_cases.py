"""The failures that `swarmsim survive` tries, one at a time: each kind is one entry of `KINDS`.

A kind makes its failures for a scenario that nothing happens in: one for each node, say. A failure is a few entries of
a timeline, in the words of a scenario file, and has a name (`gone:w1`) by which `run --failure` does it again.

To add a kind, write a function that yields failures, and an entry of `KINDS`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import StrEnum
from typing import Any, NamedTuple

from ..api.health import first_verdict, health_check
from ..api.mounts import local_data, remote_mounts, shared_data
from ..api.specs import ContainerSpec, GlobalJob, Replicated, ReplicatedJob, RestartCondition
from ..api.values import Micros, format_duration
from ..errors import SwarmsimError
from ..sim.registry import repository
from .loader import Scenario
from .placeable import unmet
from .words import did_you_mean, listed

#: When a failure begins if no service is slow to start, and how long one lasts that ends.
AT, FOR, FOR_SAID = "steady + 5s", "30s", "30 s"
#: How long the containers of `late-crash` run before they exit, in seconds.
LATE_CRASH = 60
#: Of a large cluster so many nodes are lost, one by one, and in addition all that are needed to hit every service
#: whose tasks are on a single node.
MAX_TRIED = 20
#: The same limit for the kinds that only matter on a node with tasks.
MAX_BUSY = 3
#: What of a node's labels says where it stands, beside those over which a service is spread.
PLACES = re.compile(
    r"(?:^|[._-])(zone|az|region|dc|datacenter|data-center|site|room|rack|row)s?(?:$|[._-])", re.IGNORECASE
)

Words = dict[str, Any]


#: For each service, the nodes on which its tasks run before the failure.
Placement = Mapping[str, Sequence[str]]


class Group(StrEnum):
    """What kinds of failure have in common; the summary has a column for each group."""

    NODE = "node failure"
    MAINTENANCE = "maintenance"
    UPDATE = "update"
    RELEASE = "bad release"
    OTHER = "other"


class Failure(NamedTuple):
    """One failure: `name` repeats it, `said` tells it, `entries` do it."""

    name: str
    said: str
    entries: tuple[Words, ...]


class Kind(NamedTuple):
    """`word` begins the names of its failures. `decides`: by default they can make `survive` exit with 1."""

    word: str
    said: str
    make: Callable[[Scenario], Iterator[Failure]]
    group: Group = Group.OTHER
    decides: bool = True


def kind_of(name: str) -> Kind:
    """The kind of the failure with this name; a failure of the caller's own is of a kind of its own."""
    word = name.partition(":")[0]
    return next((kind for kind in KINDS if kind.word == word), Kind(word, word, lambda scenario: iter(())))


def start(scenario: Scenario) -> str:
    """When failures begin: 5 s after all tasks run, plus the time that the slowest service needs to start listening."""
    slowest = max((_after_steady(spec.task.container) for spec in scenario.services.values()), default=0)
    if down_at_start(scenario):  # until the swarm has marked them DOWN
        slowest += 4 * scenario.cluster.swarm.dispatcher_heartbeat
    return f"steady + {format_duration(5_000_000 + slowest)}" if slowest else AT


def is_starting_state(entry: Words) -> bool:
    """Does this entry of a timeline only set up the swarm: a node that is down, or a service with special options?"""
    return entry.get("at") == "0s" and ("crash" in entry or "create" in entry) and not {"for", "when"} & set(entry)


def check_starting_state(scenario: Scenario) -> None:
    """Failures can be added to a scenario that only describes a swarm, as those of `swarmsim import` do."""
    keys: list[str] = [key for key in ("expect", "duration", "stop_at") if key in scenario.words]
    if not all(is_starting_state(entry) or "request" in entry for entry in scenario.words.get("timeline") or ()):
        keys.append("timeline")
    if keys or not scenario.services:
        has = f"its own `{keys[0]}`" if keys else "no services"
        raise SwarmsimError(
            f"{scenario.file}: this scenario has {has}, so use `run` or `test`; the failures of `survive` are for "
            "stack files, and for scenarios that only describe a cluster and its services"
        )


def down_at_start(scenario: Scenario) -> set[str]:
    """The nodes that the scenario crashes by name at 0s."""
    entries = [entry for entry in scenario.words.get("timeline") or () if is_starting_state(entry) and "crash" in entry]
    targets = [entry["crash"] if isinstance(entry["crash"], list) else [entry["crash"]] for entry in entries]
    return {name for names in targets for name in names if name in scenario.nodes}


def _after_steady(container: ContainerSpec) -> Micros:
    """`steady` waits for health checks, but not for listening, nor for containers that exit by themselves."""
    behaviour, check = container.behaviour, health_check(container)
    if check is None:
        return behaviour.listen[1]
    if behaviour.run is not None:
        return max(behaviour.listen[1], first_verdict(check, (behaviour.health or behaviour.listen)[1]).after)
    return 0 if behaviour.health is None else behaviour.listen[1]


# ---- nodes -----------------------------------------------------------------------------------------------


def _off(scenario: Scenario) -> Iterator[Failure]:
    at = start(scenario)
    for node in scenario.nodes:
        yield Failure(f"off:{node}", f"{node} off for {FOR_SAID}", ({"at": at, "crash": node, "for": FOR},))


def _gone(scenario: Scenario) -> Iterator[Failure]:
    at = start(scenario)
    for node in scenario.nodes:
        yield Failure(f"gone:{node}", f"{node} lost permanently", ({"at": at, "crash": node},))


def _zone(scenario: Scenario) -> Iterator[Failure]:
    """Labels that several values divide the nodes by, and that say where a node stands."""
    spread = [
        text for spec in scenario.services.values() if spec.task.placement for text in spec.task.placement.preferences
    ]
    labels = dict.fromkeys(label for host in scenario.hosts for label in host.labels)
    for label in labels:
        values = dict.fromkeys(host.labels[label] for host in scenario.hosts if label in host.labels)
        if len(values) > 1 and (PLACES.search(label) or f"node.labels.{label}" in spread):
            for value in values:
                nodes = [host.name for host in scenario.hosts if host.labels.get(label) == value]
                entry = {"at": start(scenario), "crash": nodes, "for": FOR}
                yield Failure(f"zone:{label}={value}", f"{label}={value} off for {FOR_SAID}", (entry,))


def _reboots(scenario: Scenario) -> Iterator[Failure]:
    """Workers first, the leader last, as one does it; the next begins when the one before has been back for a while."""
    down = down_at_start(scenario)
    order = [node for node in (*scenario.workers, *reversed(scenario.managers)) if node not in down]
    entries: list[Words] = []
    for i, node in enumerate(order, 1):
        at = f"reboot-{i - 1}.end + 30s" if entries else start(scenario)
        entries.append({"at": at, "name": f"reboot-{i}", "stop_engine": node, "for": FOR})
    yield Failure("reboots", "every node rebooted, in turn", tuple(entries))


def _drain(scenario: Scenario) -> Iterator[Failure]:
    at = start(scenario)
    for node in scenario.nodes:
        entries = ({"at": at, "name": "drain-1", "drain": node}, {"at": "drain-1 + 1m", "activate": node})
        yield Failure(f"drain:{node}", f"{node} drained for 1 min", entries)


def _isolate(scenario: Scenario) -> Iterator[Failure]:
    at = start(scenario)
    for node in scenario.nodes if len(scenario.nodes) > 1 else ():
        entry = {"at": at, "partition": node, "for": "1m"}
        yield Failure(f"isolate:{node}", f"{node} partitioned for 1 min", (entry,))


def _registry(scenario: Scenario) -> Iterator[Failure]:
    yield from _without_registry(scenario, "registry", "unreachable", "no registry")


def _credentials(scenario: Scenario) -> Iterator[Failure]:
    yield from _without_registry(scenario, "credentials", "unauthorized", "pulls refused")


def _without_registry(scenario: Scenario, word: str, trouble: str, said: str) -> Iterator[Failure]:
    at = start(scenario)
    for node in scenario.nodes:
        entries = ({"at": at, "registry": "nodes", "is": trouble, "for": "2m"}, {"at": at, "crash": node, "for": FOR})
        yield Failure(f"{word}:{node}", f"{node} off for {FOR_SAID}, {said} for 2 min", entries)


def _memory(scenario: Scenario) -> Iterator[Failure]:
    at = start(scenario)
    for node in scenario.nodes:
        entry = {"at": at, "memory": node, "for": FOR}
        yield Failure(f"memory:{node}", f"{node} out of memory for {FOR_SAID}", (entry,))


def _storage(scenario: Scenario) -> Iterator[Failure]:
    """For longer than Docker's default health check takes to give up."""
    if any(remote_mounts(spec.task.container) for spec in scenario.services.values()):
        entry = {"at": start(scenario), "storage": "nodes", "for": "2m"}
        yield Failure("storage", "shared storage away for 2 min", (entry,))


def _power(scenario: Scenario) -> Iterator[Failure]:
    yield Failure("power", f"all nodes off for {FOR_SAID}", ({"at": start(scenario), "crash": "nodes", "for": FOR},))


# ---- containers ------------------------------------------------------------------------------------------


def _unhealthy(scenario: Scenario) -> Iterator[Failure]:
    yield from _one_container_each(scenario, "unhealthy", "a container of each service hangs")


def _oom(scenario: Scenario) -> Iterator[Failure]:
    yield from _one_container_each(scenario, "oom", "a container of each service out of memory")


def _clean_exit(scenario: Scenario) -> Iterator[Failure]:
    for failure in _one_container_each(scenario, "exit", "a container of each service exits with 0"):
        yield failure._replace(name="clean-exit")


def _one_container_each(scenario: Scenario, fault: str, said: str) -> Iterator[Failure]:
    """Of the services that have containers which keep running."""
    at = start(scenario)
    entries: list[Words] = []
    for name, spec in scenario.services.items():
        has_tasks = spec.mode != Replicated(0) and not unmet([spec], scenario.hosts)
        if has_tasks and spec.task.container.behaviour.run is None:
            entries.append({"at": at, "name": f"{fault}-{len(entries) + 1}", fault: f"one of {name}"})
    if entries:
        yield Failure(fault, said, tuple(entries))


# ---- managers --------------------------------------------------------------------------------------------


def _leader(scenario: Scenario) -> Iterator[Failure]:
    if len(scenario.managers) > 1:
        yield Failure(
            "leader", f"the leader off for {FOR_SAID}", ({"at": start(scenario), "crash": "leader", "for": FOR},)
        )


def _majority(scenario: Scenario) -> Iterator[Failure]:
    managers = scenario.managers
    if len(managers) > 1:
        lost = managers[: len(managers) // 2 + 1]
        said = f"{len(lost)} of {len(managers)} managers off for {FOR_SAID}"
        yield Failure("majority", said, ({"at": start(scenario), "crash": lost, "for": FOR},))


def _cut(scenario: Scenario) -> Iterator[Failure]:
    if len(scenario.managers) > 1:
        said = f"the leader partitioned for {FOR_SAID}"
        yield Failure("cut", said, ({"at": start(scenario), "partition": "leader", "for": FOR},))


# ---- new versions ----------------------------------------------------------------------------------------


def _update(scenario: Scenario) -> Iterator[Failure]:
    yield from _new_images(scenario, "update", "new images, all good", "next", {})


def _missing_image(scenario: Scenario) -> Iterator[Failure]:
    said = "new images that do not exist"
    yield from _new_images(scenario, "missing-image", said, "misspelt", {"fail": "pull"})


def _broken_image(scenario: Scenario) -> Iterator[Failure]:
    said = "new images that exit at once"
    yield from _new_images(scenario, "broken-image", said, "broken", {"run": "200ms", "exit": 1})


def _late_crash(scenario: Scenario) -> Iterator[Failure]:
    said = f"new images that crash after {LATE_CRASH} s"
    yield from _new_images(scenario, "late-crash", said, "unstable", {"run": f"{LATE_CRASH}s", "exit": 1})


def _new_images(scenario: Scenario, name: str, said: str, tag: str, behaviour: Words) -> Iterator[Failure]:
    entries: list[Words] = []
    at = start(scenario)
    for service, spec in scenario.services.items():
        if isinstance(spec.mode, ReplicatedJob | GlobalJob):
            continue
        image = f"{repository(spec.task.container.image)}:{tag}"
        more = {"x-sim": behaviour} if behaviour else {}
        entries.append({"at": at, "name": f"update-{len(entries) + 1}", "update": service, "image": image, **more})
    if entries:
        yield Failure(name, said, tuple(entries))


def _again(scenario: Scenario) -> Iterator[Failure]:
    words = scenario.words.get("stack")
    if isinstance(words, dict):
        yield Failure("deploy", "deployed again, unchanged", ({"at": start(scenario), "deploy": words["file"]},))


KINDS: tuple[Kind, ...] = (
    Kind("off", "a node loses power for a while", _off, Group.NODE),
    Kind("gone", "a node loses power and never comes back", _gone, Group.NODE),
    Kind("zone", "all nodes of a zone or rack lose power for a while", _zone, Group.NODE),
    Kind("leader", "the leader loses power for a while", _leader, Group.NODE),
    Kind("majority", "a majority of the managers loses power for a while", _majority),
    Kind("cut", "the leader is partitioned from the other nodes for a while", _cut, Group.NODE),
    Kind("reboots", "every node is rebooted gracefully, one after the other", _reboots, Group.MAINTENANCE),
    Kind("update", "every service gets a new image", _update, Group.UPDATE),
    Kind("missing-image", "every service gets an image that does not exist", _missing_image, Group.RELEASE),
    Kind("broken-image", "every service gets an image whose containers exit at once", _broken_image, Group.RELEASE),
    Kind("deploy", "the stack is deployed again, unchanged", _again, Group.UPDATE),
    Kind("late-crash", "every service gets an image that crashes after a while", _late_crash, Group.RELEASE, False),
    Kind("drain", "a node is drained, and activated again", _drain, Group.MAINTENANCE, False),
    Kind("isolate", "a node is partitioned from all others while its containers run on", _isolate, Group.NODE, False),
    Kind("registry", "a node loses power while the registry is down", _registry, decides=False),
    Kind("credentials", "the same while the registry refuses the nodes' credentials", _credentials, decides=False),
    Kind("memory", "a node runs out of memory for a while", _memory, decides=False),
    Kind("oom", "one container of every service runs out of memory", _oom, decides=False),
    Kind("unhealthy", "one container of every service hangs", _unhealthy, decides=False),
    Kind("clean-exit", "one container of every service exits with 0", _clean_exit, decides=False),
    Kind("storage", "all nodes lose their shared storage for a while", _storage, decides=False),
    Kind("power", "all nodes lose power for a while", _power, decides=False),
)
#: The kinds that have one failure for each node: those that are tried on any node, those that need tasks on it, and
#: those that resemble one of the others so much that one node is enough.
_ANY_NODE, _BUSY_NODE, _ONE_NODE = ("off", "gone"), ("drain", "isolate", "credentials"), ("registry", "memory")


def failures(scenario: Scenario, placement: Placement | None = None) -> list[Failure]:
    """The failures that are tried by default. Of many nodes a sample is taken, which depends on the `placement`."""
    sorts: dict[str, str] = {}
    for host in scenario.hosts:
        sorts.setdefault(repr(replace(host, name="")), host.name)
    essential, busy = _by_importance(scenario, placement)
    order = list(dict.fromkeys([*sorts.values(), *essential, *busy, *scenario.nodes]))
    samples = {
        _ANY_NODE: {*order[:MAX_TRIED], *essential},
        _BUSY_NODE: {*essential, *busy[:MAX_BUSY]},
        _ONE_NODE: set([*essential, *busy][:1]),
    }
    sample = {word: nodes for words, nodes in samples.items() for word in words}
    policies = (spec.task.restart for spec in scenario.services.values())
    if not any(policy and policy.condition is RestartCondition.ON_FAILURE for policy in policies):
        sample["clean-exit"] = set()  # it would only repeat `oom`
    named = ((failure, *failure.name.partition(":")) for failure in _all(scenario))
    return [failure for failure, word, _, node in named if word not in sample or node in sample[word]]


def _by_importance(scenario: Scenario, placement: Placement | None) -> tuple[list[str], list[str]]:
    """The nodes that must be tried, and further nodes that each hit a service which the earlier ones did not.

    A node must be tried if it runs all tasks of a service, or the first task of one that writes data.
    """
    if placement is None:
        return [], scenario.nodes
    essential: dict[str, None] = {}
    for name, nodes in placement.items():
        container = scenario.services[name].task.container
        if nodes and (len(set(nodes)) == 1 or local_data(container) or shared_data(container)):
            essential[nodes[0]] = None
    missed = [nodes for nodes in placement.values() if nodes and essential.keys().isdisjoint(nodes)]
    busy: list[str] = []
    while missed:
        busy.append(Counter(node for nodes in missed for node in dict.fromkeys(nodes)).most_common(1)[0][0])
        missed = [nodes for nodes in missed if busy[-1] not in nodes]
    return list(essential), busy


def _all(scenario: Scenario) -> list[Failure]:
    down = down_at_start(scenario)
    return [failure for kind in KINDS for failure in kind.make(scenario) if failure.name.partition(":")[2] not in down]


def chosen(scenario: Scenario, names: Sequence[str]) -> list[Failure]:
    """Those of these names: `gone:w1`, or `gone` for all of a kind. Raises `SwarmsimError` for others."""
    known = _all(scenario)
    found: list[Failure] = []
    for name in names:
        some = [one for one in known if name in (one.name, one.name.partition(":")[0])]
        if not some:
            close = did_you_mean(name, [one.name for one in known])
            kinds = listed(list(dict.fromkeys(one.name.partition(":")[0] for one in known)))
            instead = f"did you mean `{close}`?" if close else f"there are {kinds}"
            if name == "storage":
                instead = "it has no shared storage; declare a mounted file server with x-sim: {shared: PATH}"
            raise SwarmsimError(f"--failure: there is no failure `{name}` of this stack; {instead}")
        found += [one for one in some if one not in found]
    return found


__all__ = ["KINDS", "Failure", "Group", "Kind", "chosen", "failures", "kind_of"]
