"""Derives from a program's writes the situations in which `explore` runs it (docs/reference/programs.md#situations)."""

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from itertools import cycle, islice
from typing import Any, NamedTuple

from swarmsim.api.specs import DEFAULT_MONITOR, IMAGE_LABEL, NodeSpec, ServiceSpec
from swarmsim.api.states import Availability
from swarmsim.api.values import UNITS, Micros, format_duration
from swarmsim.errors import ScenarioError
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.settings import merged
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.times import ContainerTimes
from swarmsim.scenario.workload.variable_mask import VariableMask
from swarmsim.text import join_and
from swarmsim.tools.scripts.records import CommandRun
from swarmsim.tools.scripts.safety_rules import tag
from swarmsim.tools.serve.write_log import SentWrite
from swarmsim.world.sim.registry import repository
from ..budget import YamlDict

#: The name of the entry after which a script starts, if its situation has to come about first.
_READY = "situation-is-ready"
#: When a controller gets a change to react to, after `steady`. The situations have come about by then.
_CHANGE_AT = "steady + 60s"
#: A script must have waited this long before a write for another client to deploy in between.
_MIN_WINDOW = 15 * UNITS["s"]


class Situation(NamedTuple):
    name: str
    sentence: str  # follows "when"
    data: YamlDict  # the whole scenario


def situation(base: Scenario, name: str, sentence: str, *entries: YamlDict, **changes: Any) -> Iterator[Situation]:
    """Yield the base scenario with these entries and changes, unless they do not fit it."""
    named = ({"name": f"{name}-{number}", **entry} for number, entry in enumerate(entries, 1))
    changes["timeline"] = [*(base.data.get("timeline") or ()), *named] or None
    changes["command"] = {"generated": True, "situation": name, **changes.get("command", {})}
    with suppress(ScenarioError):
        yield Situation(name, sentence, open_ended(base.but(**changes)))


def open_ended(scenario: Scenario) -> YamlDict:
    """Return the scenario's data without the `duration` that would leave a controller no time to recover."""
    return merged(scenario.data, {"duration": None} if scenario.has_controller and not scenario.has_rates else {})


def changes_to_react_to(base: Scenario) -> Iterator[Situation]:
    """Yield the changes that may make a controller write, the likeliest first."""
    changes: dict[str, YamlDict] = {}
    for worker in base.workers[-1:]:
        changes |= {f"{worker} is drained": {"drain": worker}, f"{worker} is lost": {"crash": worker}}
    for name in islice(map(base.stack.short_name, base.services), 3):
        changes[f"the load of {name} rises"] = {"update": name, "deploy": {"labels": {"x-sim.load": "16"}}}
    changes["a worker joins"] = {"join": "new-worker"}
    for sentence, entry in changes.items():
        yield from situation(base, "change", sentence, {"at": _CHANGE_AT, **entry})


def situations(base: Scenario, run: CommandRun) -> Iterator[Situation]:
    writes = [write for write in run.writes if not write.error]
    updates = [write for write in writes if isinstance(write.old, ServiceSpec) and write.name in base.services]
    drains = (w for w in writes if isinstance(w.new, NodeSpec) and w.new.availability is Availability.DRAIN)
    drained = list(dict.fromkeys(write.name for write in drains))
    releases = _releases(base, writes)
    yield from _bad_releases(base, releases)
    yield from _full(base, updates, drained)
    yield from _slow(base, releases, drained)
    yield from _neighbours(base, updates)
    yield from _unavailable_node(base, drained or (base.workers if base.has_controller else []))
    yield from _other_client(base, updates, run.started_at)
    for write in (updates or writes)[:1]:
        crash = {"at": format_duration(write.at + UNITS["s"]), "crash": "leader", "for": "30s"}
        yield from situation(base, "leader", f"the leader crashes for 30 s, 1 s after its request to {write}", crash)
    if base.has_controller:
        restart = {"at": format_duration(run.started_at + UNITS["s"]), "crash": base.nodes[0], "how": "process"}
        yield from situation(base, "restart", f"the engine of {base.nodes[0]} restarts", restart | {"for": "3s"})


def _releases(base: Scenario, writes: list[SentWrite]) -> dict[str, ServiceSpec]:
    """Return the spec of each new image: those of the program's updates, or else those of the services it creates."""
    known = {tag(spec.task.container.image) for spec in base.services.values()}
    specs = [(write.old, write.new) for write in writes if isinstance(write.new, ServiceSpec)]
    new = [(old, spec) for old, spec in specs if tag(spec.task.container.image) not in known]
    return {tag(spec.task.container.image): spec for _, spec in [each for each in new if each[0]] or new}


def _bad_releases(base: Scenario, releases: dict[str, ServiceSpec]) -> Iterator[Situation]:
    if not releases:
        return
    images, missing = join_and(list(releases), 3), dict.fromkeys(releases, "missing")
    yield from situation(base, "missing", f"the registry lacks {images}", cluster={"images": missing})
    crashing = {image: {"run": format_duration(_after_monitor(spec)), "exit": 1} for image, spec in releases.items()}
    sentence = f"the containers of {images} crash 10 s after `monitor` has ended"
    yield from situation(base, "late-crash", sentence, command={"images": crashing})
    spec = next((spec for spec in releases.values() if spec.name in base.services), None)
    if spec is not None and not (base.timeline or base.has_controller):
        name, broken = base.stack.short_name(spec.name), _with_tag(spec, "broken")
        pausing = {"update_config": {"failure_action": "pause"}}
        yield from situation(
            base,
            "paused",
            f"an earlier update of {name} to {broken} has failed and is paused, and the registry lacks {images}",
            {"at": "steady + 1s", "update": name, "image": broken, "deploy": pausing},
            {"when": {"service": name, "update": "paused"}, "name": _READY},
            cluster={"images": {**missing, broken: "missing"}},
            command={"after": _READY},
        )


def _after_monitor(spec: ServiceSpec) -> Micros:
    watched = max(spec.update.monitor or DEFAULT_MONITOR, spec.update.delay) if spec.update else DEFAULT_MONITOR
    return max(ContainerTimes({}, spec.task.container).start) + watched + 10 * UNITS["s"]


def _with_tag(spec: ServiceSpec, new_tag: str) -> str:
    return f"{repository(spec.task.container.image)}:{new_tag}"


def _full(base: Scenario, updates: list[SentWrite], drained: list[str]) -> Iterator[Situation]:
    """Give each replica a generic resource of which no node has a spare one. That leaves other services alone."""
    names = [write.name for write in updates if write.starts_tasks] + (list(base.services) if drained else [])
    services = (ServiceFacts(base, name) for name in names)
    facts = next((each for each in services if each.replicas and len(each.eligible) > bool(drained)), None)
    if facts is None or any(host.generic_resources for host in base.hosts):
        return
    nodes = sorted((host.name for host in facts.eligible), key=[*drained, *base.nodes].index)
    rooms = {
        node: {"generic_resources": [f"room={n}"]} for node, n in Counter(islice(cycle(nodes), facts.size)).items()
    }
    reservation = {"generic_resources": [{"discrete_resource_spec": {"kind": "room", "value": 1}}]}
    deploy = {"resources": {"reservations": reservation}, "update_config": {"order": "start-first"}}
    name = base.stack.short_name(facts.name)
    sentence = f"{name} is changed to use start-first, and no node has room for one more of its tasks"
    yield from situation(base, "full", sentence, services={name: {"deploy": deploy}}, cluster={"nodes": rooms})


def _slow(base: Scenario, releases: dict[str, ServiceSpec], drained: list[str]) -> Iterator[Situation]:
    """A slow pull is used, because no health check gives up on it."""
    services = (ServiceFacts(base, name) for name in base.services)
    moved = next((each for each in services if (each.replicas or 0) > 1 and len(each.eligible) > 1), None)
    if releases:
        sentence = f"a task of {join_and(list(releases), 3)} needs a minute to start"
        yield from situation(base, "slow", sentence, command={"images": {image: {"pull": "1m"} for image in releases}})
    elif moved is not None and len(drained) > 1:
        name, keys = base.stack.short_name(moved.name), {"pull": "1m", "starts_on": drained[: moved.size]}
        sentence = f"a task of {name} needs a minute to start, and its replicas are on the nodes that are drained"
        yield from situation(base, "slow", sentence, services={name: {"x-sim": keys}})


def _neighbours(base: Scenario, updates: list[SentWrite]) -> Iterator[Situation]:
    for write in updates[:1]:
        name, hide = base.stack.short_name(write.name), VariableMask.of(base, in_every_key=True).apply
        labels = base.services[write.name].labels.items()
        same = {key: value for key, value in labels if not key.startswith("com.docker.") and hide(value) == value}
        twin = {"image": "neighbour:1", "deploy": {"mode": "global", "labels": same}}
        sentence = f"there is also a global service {name}-agent, with the labels of {name}"
        yield from situation(base, "neighbour", sentence, services={f"{name}-agent": twin})


def _unavailable_node(base: Scenario, nodes: list[str]) -> Iterator[Situation]:
    for node in nodes[:1]:
        drained = {"nodes": {node: {"availability": "drain"}}}
        yield from situation(base, "drained", f"{node} was drained before the program started", cluster=drained)
        crash = {"at": "steady + 1s", "crash": node}
        if base.has_controller:
            yield from situation(base, "down", f"{node} is down", crash)
        elif node != base.nodes[0] and not base.timeline:
            ready = {"when": {"node": node, "state": "down"}, "name": _READY}
            yield from situation(base, "down", f"{node} is down", crash, ready, command={"after": _READY})


def _other_client(base: Scenario, updates: list[SentWrite], started_at: Micros) -> Iterator[Situation]:
    """`docker stack deploy` is meant to replace the whole spec, and any deploy to replace the image."""
    for write in updates:
        old, new = write.old, write.new
        assert isinstance(old, ServiceSpec) and isinstance(new, ServiceSpec), f"{write} updates no service"
        is_stack_deploy = new.labels.get(IMAGE_LABEL) != old.labels.get(IMAGE_LABEL)
        if write.at - started_at >= (UNITS["s"] * 3 if base.has_controller else _MIN_WINDOW) and not is_stack_deploy:
            name = base.stack.short_name(write.name)
            deploy = {"at": format_duration(started_at + 2 * UNITS["s"]), "update": name, "environment": {"NEW": "1"}}
            if tag(old.task.container.image) == tag(new.task.container.image):
                deploy["image"] = _with_tag(old, "other")
            yield from situation(base, "other-client", f"another client deploys {name} while the program runs", deploy)
            return
