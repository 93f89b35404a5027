"""Translates the rules in `schema.py` and the settings of `x-sim` into JSON Schema, for editors.

The result is for the newest version of the format. It checks keys and types, and leaves the syntax of values to the
reader. An editor sees a file before variables are substituted, so a string with `$` may stand for any scalar.
"""

from collections.abc import Mapping
from typing import Any

from swarmsim.api.behaviour import SETTINGS
from .measured import COUNT_KEYS, DISCARDED_KEYS, MEASURED
from .schema import DEPRECATED, FILE, SERVICE, UNSUPPORTED, Either, Fields, ListOf, SchemaRule, Since

JsonSchema = dict[str, Any]

SERVICE_REFERENCE = "#/$defs/Service"
_JSON_TYPES = {"mapping": "object", "list": "array"}
_VARIABLE = {"type": "string", "pattern": r"\$"}


def section_schema(section: str) -> JsonSchema:
    """Return the schema of a top-level section. That of `services` refers to `SERVICE_REFERENCE`."""
    return _translate(FILE.keys[section], (section,))


def service_schema() -> JsonSchema:
    schema: JsonSchema = {"type": "object", **_keys(SERVICE, ("services",))}
    schema["properties"]["x-sim"] = {
        "description": "How the service's containers behave in the simulation. Docker ignores it.",
        "type": ["object", "null"],
        "properties": _with_variables(x_sim_keys()),
        "additionalProperties": False,
    }
    return schema


def _measured_schema() -> JsonSchema:
    times = {key: {**SETTINGS[key].schema, "description": f"The measured value of `{key}`."} for key in COUNT_KEYS}
    counts = {
        key: {"type": "integer", "minimum": 1, "description": f"The number of {key} that were measured."}
        for key in COUNT_KEYS.values()
    }
    for key, why in DISCARDED_KEYS.items():
        times[key] = {**SETTINGS["start"].schema, "description": f"A measured start that is not used, as it {why}."}
    with_stop = {"type": "boolean", "description": "The start also has the stop of the previous container."}
    return {
        "type": "object",
        "properties": {**times, **counts, "with_stop": with_stop},
        "additionalProperties": False,
        "description": "The values of `start`, `listen` and `stop` that were measured on a real swarm, with the number "
        "of tasks in `starts` and `stops`. `with_stop: true` means that the start also has the stop of the previous "
        "container. A `stop` beside this key replaces the measured stop, and a `start`, `listen` or `health` replaces "
        "the whole measured start. See docs/times.md.",
    }


def x_sim_keys() -> dict[str, JsonSchema]:
    return {
        **{key: {**setting.schema, "description": setting.description} for key, setting in SETTINGS.items()},
        MEASURED: _measured_schema(),
    }


def _with_variables(schema: Any) -> Any:
    """Return a copy in which every choice of values also allows a variable."""
    if isinstance(schema, list):
        return list(map(_with_variables, schema))
    if not isinstance(schema, Mapping):
        return schema
    copy = {key: _with_variables(value) for key, value in schema.items()}
    if "enum" in copy:
        copy["anyOf"] = [{"enum": list(copy.pop("enum"))}, _VARIABLE]
    return copy


def _translate(rule: SchemaRule, path: tuple[str, ...]) -> JsonSchema:
    """Return the schema of a rule. `path` has the fixed keys that lead to it, without names and indexes."""
    if rule is SERVICE:
        return {"$ref": SERVICE_REFERENCE}
    if isinstance(rule, Since):
        return _translate(rule.rule, path)
    if isinstance(rule, Either):
        return {"anyOf": [_translate(form, path) for form in rule.forms]}
    schema: JsonSchema = {"type": [_JSON_TYPES.get(name, name) for name in rule.types]}
    if isinstance(rule, ListOf):
        schema |= {"items": _translate(rule.item, path), "uniqueItems": rule.unique}
    elif isinstance(rule, Fields):
        schema |= _keys(rule, path)
    if "string" not in rule.types and {"integer", "number", "boolean"}.intersection(rule.types):
        return {"anyOf": [schema, _VARIABLE]}
    return schema


def _keys(rule: Fields, path: tuple[str, ...]) -> JsonSchema:
    keys = {
        key: {**_translate(child, (*path, key)), "description": _description((*path, key))}
        for key, child in rule.keys.items()
    }
    patterns: JsonSchema = {} if rule.extensions is None else {"^x-": {}}
    if rule.named is not None:
        # JSON Schema has no flags such as (?s), which the rules use only to allow every name.
        pattern = ".*" if rule.pattern.startswith("(?s)") else f"^{rule.pattern}$"
        patterns[pattern] = _translate(rule.named, path)
    parts = {"properties": keys, "patternProperties": patterns, "required": list(rule.required)}
    others = rule.open if rule.others is None else _translate(rule.others, path)
    return {**{name: part for name, part in parts.items() if part}, "additionalProperties": others}


def _description(path: tuple[str, ...]) -> str:
    if path[0] == "services" and path[1] in (*UNSUPPORTED, *DEPRECATED):
        return "`docker stack deploy` ignores this key."
    endings = (".".join(path[start:]) for start in range(len(path)))
    known = next((_DESCRIPTIONS[ending] for ending in endings if ending in _DESCRIPTIONS), None)
    return known or f"See `{'.'.join(path)}` in Docker's reference of Compose files."


#: The keys that matter in a simulation, by the end of their path. The longest match counts.
_DESCRIPTIONS = {
    "image": "The image of the service's containers, such as `nginx:1.27`.",
    "command": "Replaces the image's command. The simulation does not execute it.",
    "entrypoint": "Replaces the image's entrypoint. The simulation does not execute it.",
    "environment": "The containers' variables, as a mapping or a list of NAME=VALUE.",
    "env_file": "Files with more variables for the containers.",
    "depends_on": "A swarm ignores this key. See `needs` in `x-sim`.",
    "labels": "Labels, as a mapping or a list of NAME=VALUE.",
    "networks": "The networks to which the service is attached.",
    "aliases": "More names for the service on this network.",
    "ports": "The published ports, such as `8080:80`.",
    "ports.mode": "`ingress` publishes the port on all nodes, and `host` only where a task runs.",
    "ports.target": "The port in the container.",
    "published": "The port on the nodes.",
    "protocol": "`tcp`, `udp` or `sctp`.",
    "volumes": "The mounts, such as `data:/var/lib/data`.",
    "volumes.type": "The kind of mount, such as `volume`, `bind`, `tmpfs` or `cluster`.",
    "source": "The volume, host path, secret or config to mount.",
    "target": "The path in the container.",
    "read_only": "Forbids writing.",
    "secrets": "The secrets that the containers can read.",
    "configs": "The configs that the containers can read.",
    "stop_grace_period": "How long a container may take to stop before it is killed.",
    "healthcheck": "The check that decides whether a container is healthy. See also `health` in `x-sim`.",
    "test": "The command of the health check. The simulation does not execute it.",
    "disable": "Turns the image's health check off.",
    "interval": "The time between two health checks.",
    "timeout": "How long a health check may take.",
    "retries": "How many checks in a row must fail for a container to be unhealthy.",
    "start_period": "The time after a container's start in which failed checks do not count.",
    "start_interval": "The time between two health checks in the start period.",
    "deploy": "How the swarm places, restarts and updates the service's tasks.",
    "deploy.mode": "`replicated`, `global`, `replicated-job` or `global-job`.",
    "endpoint_mode": "`vip` gives the service one virtual IP, and `dnsrr` resolves its name to its tasks.",
    "replicas": "The number of tasks that should run.",
    "update_config": "How an update replaces the tasks.",
    "rollback_config": "How a rollback replaces the tasks.",
    "parallelism": "How many tasks are replaced at a time. `0` means all.",
    "delay": "The pause after a task has been replaced.",
    "failure_action": "What to do when too many new tasks fail: `pause`, `continue` or, in an update, `rollback`.",
    "monitor": "How long each new task is watched for a failure.",
    "max_failure_ratio": "The share of tasks, from 0 to 1, that may fail.",
    "order": "`stop-first` stops the old task before the new one starts, and `start-first` afterwards.",
    "resources": "The CPUs and memory of each task.",
    "limits": "The most that a container may use.",
    "reservations": "What a node must have free to get a task.",
    "cpus": "A number of CPUs, in quotes.",
    "memory": "A size, such as `512M`.",
    "generic_resources": "Other resources, such as GPUs.",
    "restart_policy": "Whether and when a task that has ended is replaced.",
    "condition": "`any`, `on-failure` or `none`.",
    "restart_policy.delay": "The wait before the replacement starts.",
    "max_attempts": "How often a task is replaced before the swarm gives up.",
    "window": "The period in which attempts are counted.",
    "placement": "The nodes on which tasks run.",
    "constraints": "Conditions that a node must meet, such as `node.role == worker`.",
    "preferences": "The labels over whose values the tasks are spread.",
    "spread": "A label, such as `node.labels.zone`.",
    "max_replicas_per_node": "The most tasks of the service that one node may have.",
    "name": "The name in the swarm, which gets no prefix from the stack.",
    "external": "The object exists already, so the stack does not create it.",
    "driver": "The name of the driver or plugin.",
    "driver_opts": "Options for the driver.",
    "file": "The file with the content.",
    "ipam": "The addresses of the network.",
    "subnet": "A range of addresses, such as `10.0.9.0/24`.",
}
