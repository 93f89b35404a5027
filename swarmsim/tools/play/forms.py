"""Describes the form for each action that a cluster offers, and parses the values typed into the forms."""

from collections.abc import Container, Iterator, Mapping
from itertools import count
from typing import Any, Literal, get_args, get_origin

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError

from swarmsim.api.specs import Replicated
from swarmsim.errors import SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.scenario.action import Topic
from swarmsim.scenario.faults import FAULTS, Fault
from swarmsim.scenario.files.writer import as_flow
from swarmsim.scenario.language.schema import as_list
from swarmsim.scenario.steps import STEPS, RaftStep, Step
from swarmsim.text import describe_value

#: Settings that are not parsed as YAML, so that `x: 1` or `1.10` remain strings.
_STRING_FIELDS = ("value", "image", "token")
#: The Compose settings in the forms of `create` and `update`, each with its path in a service definition and its help.
_COMPOSE_FIELDS = {
    "image": ("image", "The image and its tag."),
    "replicas": ("deploy.replicas", "How many tasks the service has."),
    "mode": ("deploy.mode", "A global service has one task on each node."),
    "ports": ("ports", "The published ports, separated by commas."),
    "constraints": ("deploy.placement.constraints", "What a node must satisfy to get a task, separated by commas."),
    "memory": ("deploy.resources.reservations.memory", "The memory that is reserved for each task."),
    "parallelism": ("deploy.update_config.parallelism", "How many tasks an update replaces at once."),
    "order": ("deploy.update_config.order", "Whether an update stops the old task before it starts the new one."),
}
_COMMON_COMPOSE_FIELDS = ("image", "replicas", "ports")
#: The help of the forms that differ from their timeline entries.
_FORM_HELP = {
    "create": "Create a service, as `docker service create` does.",
    "update": "Change a service, as `docker service update` does. Empty fields stay as they are.",
}
_LIST_FIELDS = ("ports", "constraints")
_CHOICES = {"mode": ["replicated", "global"], "order": ["stop-first", "start-first"]}
_EXAMPLES = {
    "for": "30s", "by": "50ms", "share": "30%", "peers": "m1, m2", "replicas": "3", "image": "nginx:1.28",
    "ports": "8080:80", "constraints": "node.role==worker", "memory": "512M", "parallelism": "2", "value": "x=1",
    "labels": "disk=ssd", "port": "7946", "left": "80ms", "apart": "40ms",
}  # fmt: skip


def verbs(raft: bool) -> list[dict[str, Any]]:
    """Describe the form of each verb that applies to a Raft-only cluster if `raft` is set, or else to a swarm."""
    faults = [fault for fault in FAULTS if fault.in_raft_viewer or not raft]
    steps = [step for step in STEPS if issubclass(step, RaftStep) == raft]
    kinds: list[type[Fault | Step]] = [*faults, *steps]
    return [_form(kind) for topic in Topic for kind in kinds if kind.topic() is topic]


def _form(kind: type[Fault] | type[Step]) -> dict[str, Any]:
    declared = {field["name"]: field for field in _declared_fields(kind)}
    target = declared.pop(kind.verb)
    fields = [field for name, field in declared.items() if name not in ("via", "refused", "retry", "content")]
    if kind.verb.startswith("create"):
        target["suggests"] = ""  # the name is new
    if kind.verb == "create":
        target |= {"help": "The name of the new service.", "example": "db"}
        fields = [_compose_field(name, required=name == "image") for name in _COMPOSE_FIELDS]
    elif kind.verb == "update":
        fields = [_compose_field(name) for name in _COMPOSE_FIELDS if name != "mode"]
        fields.append(declared["force"] | {"choices": ["true"]})
    return {
        "verb": kind.verb,
        "title": kind.title or kind.verb,
        "topic": kind.topic().value,
        "fault": issubclass(kind, Fault),
        "target": kind.selector_fields.get(kind.verb, ""),
        "target_field": target,
        "via": issubclass(kind, Step) and kind.takes_via,
        "help": _FORM_HELP.get(kind.verb) or _first_paragraph(kind.__doc__ or ""),
        "fields": fields,
    }


def _first_paragraph(text: str) -> str:
    return " ".join(text.strip().partition("\n\n")[0].split())


def _declared_fields(kind: type[Fault] | type[Step]) -> Iterator[dict[str, Any]]:
    """Describe each field of a verb. One that is optional is `rare`, unless it is in the verb's example."""
    example = _load("{" + kind.example + "}")
    for key, field in kind.model_fields.items():
        name = field.alias or key
        value = example.get(name, "")
        yield {
            "name": name,
            "required": field.is_required(),
            "choices": _choices(field.annotation),
            "example": _EXAMPLES.get(name) or (as_flow(value) if isinstance(value, dict) else str(value)),
            "help": field.description or "",
            "suggests": kind.selector_fields.get(key, ""),  # a key of `suggestions`
            "rare": not (field.is_required() or name in example or name in ("for", "peers", "by")),
        }


def _compose_field(name: str, required: bool = False) -> dict[str, Any]:
    return {
        "name": name,
        "required": required,
        "choices": _CHOICES.get(name, []),
        "example": _EXAMPLES.get(name, ""),
        "help": _COMPOSE_FIELDS[name][1],
        "suggests": "",
        "rare": name not in _COMMON_COMPOSE_FIELDS,
    }


def suggestions(simulation: Simulation) -> dict[str, list[str]]:
    """Return what a field may name now, by the kind of object that it selects."""
    known, store = simulation.known, simulation.cluster.store()
    specs = [service.spec for service in store.services.values()]
    tasks = [f"{spec.name}.1" for spec in specs if isinstance(spec.mode, Replicated)]
    groups = ["leader", "managers", *(["workers"] if known.workers else [])]
    return {
        "nodes": [*known.names, *groups],
        "host": [_unused_name(letter, simulation.cluster.names) for letter in "wm"],
        "service": [spec.name for spec in specs],
        "tasks": [*tasks, *(f"one of {spec.name}" for spec in specs)],
        "stack": list(known.stacks),
        "image": list(known.images),
        "network": [network.spec.name for network in store.networks.values() if not network.predefined],
        "volume": [volume.spec.name for volume in store.volumes.values()],
    }


def _unused_name(letter: str, names: Container[str]) -> str:
    return next(name for number in count(1) if (name := f"{letter}{number}") not in names)


def _choices(annotation: Any) -> list[str]:
    if annotation is bool:
        return ["true", "false"]
    if get_origin(annotation) is Literal:
        return [str(value) for value in get_args(annotation)]
    return [choice for part in get_args(annotation) for choice in _choices(part)]


def read_form(verb: str, texts: Mapping[str, str]) -> dict[str, Any]:
    """Convert a submitted form to an action. The field for the target is named after the verb."""
    action: dict[str, Any] = {verb: None}
    for name, text in texts.items():
        text = text.strip()
        if not text:
            continue
        value: Any = text if name in _STRING_FIELDS else read_value(name, text)
        if name == "labels" and any(not isinstance(part, dict) and "=" not in str(part) for part in as_list(value)):
            raise SwarmsimError(f"A label needs a name and a value, such as {_EXAMPLES[name]}.")
        if verb not in ("create", "update") or name not in _COMPOSE_FIELDS:
            action[name] = value
            continue
        *path, key = ["service"] * (verb == "create") + _COMPOSE_FIELDS[name][0].split(".")
        parent = action
        for part in path:
            parent = parent.setdefault(part, {})
        parent[key] = [part.strip() for part in text.split(",")] if name in _LIST_FIELDS else value
    return action


def read_value(name: str, text: str) -> Any:
    """Parse one YAML value, or a comma-separated list of values."""
    try:
        values = _load(f"[{text}]")
    except YAMLError:
        advice = "separate several values with commas"
        raise SwarmsimError(f"{name}: {describe_value(text)} is no YAML value; {advice}") from None
    return values[0] if len(values) == 1 else values or None


def _load(text: str) -> Any:
    yaml = YAML(typ="safe", pure=True)
    yaml.constructor.yaml_constructors = {  # keep dates as strings, for JSON and for saved scenarios
        **yaml.constructor.yaml_constructors,
        "tag:yaml.org,2002:timestamp": lambda constructor, node: constructor.construct_scalar(node),
    }
    return yaml.load(text)
