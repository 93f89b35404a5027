"""Describes the form for each action that a cluster offers, and parses the values typed into the forms."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal, get_args, get_origin

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.faults import FAULTS, Fault
from swarmsim.scenario.steps import STEPS, RaftStep, Step
from swarmsim.scenario.steps.base import DirectStep
from swarmsim.text import describe_value

#: Settings that are not parsed as YAML, so that `x: 1` or `1.10` remain strings.
_STRING_FIELDS = ("value", "image", "token")
#: The Compose settings in the forms of `create` and `update`, each with its path in a service definition.
_COMPOSE_PATHS = {
    "image": ("image",),
    "replicas": ("deploy", "replicas"),
    "mode": ("deploy", "mode"),
    "ports": ("ports",),
    "constraints": ("deploy", "placement", "constraints"),
    "memory": ("deploy", "resources", "reservations", "memory"),
    "parallelism": ("deploy", "update_config", "parallelism"),
    "order": ("deploy", "update_config", "order"),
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
    return [*map(_form, faults), *map(_form, steps)]


def _form(kind: type[Fault] | type[Step]) -> dict[str, Any]:
    fields = []
    if kind.verb in ("create", "update"):
        names = [name for name in _COMPOSE_PATHS if (kind.verb, name) != ("update", "mode")]
        fields = [_field(name, False, _CHOICES.get(name, [])) for name in names]
        if kind.verb == "update":
            fields.append(_field("force", False, ["true"]))
    else:
        for key, field in kind.model_fields.items():
            name = field.alias or key
            if name not in (kind.verb, "via", "refused"):
                fields.append(_field(name, field.is_required(), _choices(field.annotation)))
    return {
        "verb": kind.verb,
        "fault": issubclass(kind, Fault),
        "target": kind.selector_fields.get(kind.verb, ""),
        "via": issubclass(kind, Step) and not issubclass(kind, DirectStep),
        "help": (kind.__doc__ or "").strip().split("\n")[0],
        "fields": fields,
    }


def _field(name: str, required: bool, choices: list[str]) -> dict[str, Any]:
    return {"name": name, "required": required, "choices": choices, "example": _EXAMPLES.get(name, "")}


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
        if verb not in ("create", "update") or name not in _COMPOSE_PATHS:
            action[name] = value
            continue
        *path, key = ("service", *_COMPOSE_PATHS[name]) if verb == "create" else _COMPOSE_PATHS[name]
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


def read_settings(text: str) -> dict[str, Any]:
    """Parse settings such as `for: 30s, how: process`, written as inside the braces of a timeline entry."""
    try:
        settings = _load("{" + text + "}")
    except YAMLError:
        settings = None
    if not isinstance(settings, dict):
        raise SwarmsimError(f"settings: {describe_value(text)} is no YAML; write for: 30s, how: process")
    return settings


def _load(text: str) -> Any:
    yaml = YAML(typ="safe", pure=True)
    yaml.constructor.yaml_constructors = {  # keep dates as strings, for JSON and for saved scenarios
        **yaml.constructor.yaml_constructors,
        "tag:yaml.org,2002:timestamp": lambda constructor, node: constructor.construct_scalar(node),
    }
    return yaml.load(text)
