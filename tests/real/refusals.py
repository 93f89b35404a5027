"""Finds the parts of a scenario that the lab cannot run. Any key that is not in the tables is refused."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields
from typing import Any

from swarmsim.api.specs import DEFAULT_BEHAVIOUR, Global, Replicated, ServiceSpec
from swarmsim.scenario.faults.partition import Partition
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps.update import Update, merged
from .translation import CLIENT

MAX_NODES = 20
MAX_DURATION = 3_600_000_000

#: The supported verbs and their settings. All steps also take `via` and `refused`.
VERBS: dict[str, tuple[str, ...]] = {
    "crash": ("for", "how"),
    "stop_engine": ("for",),
    "partition": ("for", "peers", "direction", "port"),
    "loss": ("for", "peers", "direction", "share"),
    "fail_tasks": ("for", "is", "error"),
    "unhealthy": ("for",),
    "unkillable": ("for",),
    "change_address": (),
    "promote": (),
    "demote": (),
    "drain": (),
    "pause": (),
    "activate": (),
    "join": ("as", "availability"),
    "leave": ("force",),
    "remove_node": ("force",),
    "create": (),
    "remove": (),
    "scale": ("replicas",),
    "update": ("force",),
    "rollback": (),
}
_FILE = ("cluster", "networks", "services", "env", "timeline", "expect", "checks", "budget", "duration", "seed", "name")
_CLUSTER = ("managers", "workers", "defaults", "nodes", "swarm", "probes")
_NODE = ("labels", "availability")
_SWARM = ("dispatcher_heartbeat", "task_history_limit")
_SERVICE = (
    "image", "command", "entrypoint", "environment", "labels", "healthcheck", "stop_grace_period", "networks", "deploy",
)  # fmt: skip
_DEPLOY = ("mode", "replicas", "labels", "placement", "restart_policy", "update_config", "rollback_config")
_X_SIM = ("pull", "start", "stop", "stop_exit", "run", "exit", "health", "listen", "fail")


def refusals(scenario: Scenario) -> list[str]:
    """Return the name and location of everything in the scenario that the lab does not support."""
    parts = [*_unsupported("", scenario.data, _FILE), *_cluster(scenario), *_networks(scenario)]
    for name, keys in (scenario.data.get("services") or {}).items():
        if name in scenario.services:
            parts += _service(f"services.{name}.", keys, scenario.services[name])
    patches: dict[str, dict[str, Any]] = {}
    for entry in scenario.timeline:
        parts += [f"{text} (line {entry.line})" if entry.line else text for text in _entry(scenario, entry, patches)]
    if (scenario.duration or 0) > MAX_DURATION:
        parts.append("a duration of more than 1h")
    return list(dict.fromkeys(parts))


def _unsupported(prefix: str, keys: Iterable[str] | None, supported: Iterable[str]) -> list[str]:
    return [f"{prefix}{key}" for key in keys or () if key not in supported and not key.startswith("x-")]


def _cluster(scenario: Scenario) -> Iterator[str]:
    cluster, names = scenario.data["cluster"], scenario.known.names
    yield from _unsupported("cluster.", cluster, _CLUSTER)
    yield from _unsupported("cluster.defaults.", cluster.get("defaults"), _NODE)
    for name, keys in (cluster.get("nodes") or {}).items():
        yield from _unsupported(f"cluster.nodes.{name}.", keys, _NODE)
    swarm = cluster.get("swarm")
    yield from ["cluster.swarm: none"] if isinstance(swarm, str) else _unsupported("cluster.swarm.", swarm, _SWARM)
    if len(names) > MAX_NODES:
        yield f"more than {MAX_NODES} nodes"
    if CLIENT in names:
        yield f"a node named {CLIENT}"
    if scenario.cluster.defaults.labels and len(names) > len(scenario.hosts):
        yield "cluster.defaults.labels for a new host that joins"


def _networks(scenario: Scenario) -> Iterator[str]:
    """The lab has one plain overlay network, which stands for the scenario's network."""
    declared = scenario.data.get("networks") or {}
    names = set(declared)
    for name, keys in declared.items():
        yield from _unsupported(f"networks.{name}.", keys, ("attachable", "driver"))
    for service, keys in (scenario.data.get("services") or {}).items():
        attached = keys.get("networks") or ()
        names.update(attached)
        for name in attached if isinstance(attached, Mapping) else ():
            yield from _unsupported(f"services.{service}.networks.{name}.", attached[name], ())
    if len(names) > 1:
        yield "more than one network"


def _service(prefix: str, keys: Mapping[str, Any], spec: ServiceSpec) -> Iterator[str]:
    yield from _unsupported(prefix, keys, _SERVICE)
    yield from _unsupported(f"{prefix}deploy.", keys.get("deploy"), _DEPLOY)
    if not isinstance(spec.mode, Replicated | Global):
        yield f"{prefix}deploy.mode of a job"
    container = spec.task.container
    if container.healthcheck and container.healthcheck.start_interval:
        yield f"{prefix}healthcheck.start_interval"
    behaviour = container.behaviour
    changed = [f.name for f in fields(behaviour) if getattr(behaviour, f.name) != getattr(DEFAULT_BEHAVIOUR, f.name)]
    yield from _unsupported(f"{prefix}x-sim.", changed, _X_SIM)
    if behaviour.fail == "pull":
        yield f"{prefix}x-sim.fail: pull"


def _entry(scenario: Scenario, entry: TimelineEntry, patches: dict[str, dict[str, Any]]) -> Iterator[str]:
    verb, action = entry.verb, entry.action
    if verb not in VERBS or entry.live:
        yield f"{verb} with live: true" if entry.live else verb
        return
    model = type(action).model_fields
    set_keys = [field.alias or name for name, field in model.items() if name in action.model_fields_set]
    yield from _unsupported(f"{verb} with ", set_keys, (verb, "via", "refused", *VERBS[verb]))
    if (how := getattr(action, "how", "power")) != "power":
        yield f"crash with how: {how}"
    if entry.when is not None:
        yield f"{verb} with when"
    if isinstance(action, Partition):
        if action.port == "esp":
            yield "partition with port: esp"
        # Gossip's datagrams have this port at both ends, so the switch cannot tell a reply from a request.
        if action.port in (7946, "7946/udp") and action.direction != "both":
            yield f"partition with port: {action.port} and direction: {action.direction}"
    if isinstance(action, Update) and action.patch and entry.targets[verb] in scenario.services:
        name = entry.targets[verb]
        before = scenario.stack.update(name, patches[name]) if name in patches else scenario.services[name]
        patches[name] = merged(patches.get(name, {}), action.patch)
        after = scenario.stack.update(name, patches[name])
        yield from _service("update with ", action.patch, after)
        if "networks" in action.patch:
            yield "update with networks"
        if "mode" in (action.patch.get("deploy") or {}):
            yield "update with deploy.mode"
        # The simulator keeps the tasks, but the lab would have to replace them to change their script.
        old, new = before.task.container, after.task.container
        if old == new and old.behaviour != new.behaviour and not action.force:
            yield "update of x-sim without a change of the container"
