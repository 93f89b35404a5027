"""Says what the fields of events hold, and how a count in `expect` compares them with the values in the file."""

from __future__ import annotations

import re
from enum import Enum, EnumType
from functools import cache
from types import NoneType, UnionType
from typing import Any, cast, get_args, get_origin

from swarmsim.text import closest_match, format_names, suggest
from swarmsim.trace.events import EVENTS, EndlessLoopFound
from swarmsim.trace.recorder import to_json_value
from ..faults.base import Fault
from .vocabulary import VERBS

KINDS: dict[str, Any] = {kind.__name__: kind for kind in EVENTS}

NODE_FIELDS = (
    "node", "nodes", "peer", "peers", "leader", "manager", "managers", "workers", "hosts", "via", "src", "dst", "to",
    "callers", "former", "holder", "asked_by", "asked_last", "candidate", "voted_for", "members", "outgoing", "helper",
    "remaining", "not_tried", "declined",
)  # fmt: skip
SERVICE_FIELDS = ("service", "needs", "source", "proxy", "affected")
ID_FIELDS = ("task", "tasks", "replacement", "id", "never_suitable")

_WAYS_OFF = ("power", "process", "engine", "stopped")
_OBJECTS = ("network", "secret", "config", "volume")
_REPAIRS = ("recover", "heal")
#: The values of the text fields that have only a few, by `field` or by `Event.field`.
_TEXT_VALUES = {
    "action": ("CREATE", "UPDATE", "REMOVE"),
    "claim": ("suspected", "dead"),
    "condition": ("any", "on-failure", "none"),
    "direction": ("both", "in", "out"),
    "disk_problem": ("full", "corrupt"),
    "health": ("starting", "healthy", "unhealthy"),
    "mode": ("replicated", "global", "replicated-job", "global-job"),
    "off": _WAYS_OFF,
    "reaction": ("exit", "unhealthy", "fail"),
    "rule": ("voted", "older log", "has leader", "old term", "deposed"),
    "scope": ("limit", "node"),
    "ClientSaid.kind": ("service", *_OBJECTS),
    "ConnectionDelayed.how": ("retransmits", "dials again"),
    "ContainerExited.why": ("exited", "killed", "stopped", "crash"),
    "HostCrashed.how": _WAYS_OFF,
    "ObjectChanged.kind": _OBJECTS,
    "PullDenied.why": ("no credentials", "expired credentials"),
    "RepairMade.kind": _REPAIRS,
}


def text_values(kind: Any, key: str) -> tuple[str, ...]:
    """Return the values of a text field that has only a few, and otherwise ()."""
    values = _TEXT_VALUES.get(f"{kind.__name__}.{key}") or _TEXT_VALUES.get(key, ())
    return values or (_verbs(of_faults=key == "kind") if key in ("kind", "verb") else ())


@cache
def _verbs(of_faults: bool) -> tuple[str, ...]:
    """Return the verbs of the faults or of the steps. That imports all of them, so it is done only on demand."""
    verbs = (verb for verb, kind in VERBS.items() if issubclass(kind, Fault) == of_faults)
    return tuple(verb for verb in verbs if verb not in (*_REPAIRS, "request"))


def names_task(kind: Any) -> bool:
    """Return whether the event's `name` is that of a task."""
    return kind is EndlessLoopFound or {"task", "name"} <= {*kind._fields}


def keys_of(kind: Any) -> tuple[str, ...]:
    """Return the keys that select events of this kind: its fields, and `service` if it names a task."""
    return tuple(dict.fromkeys([*kind._fields, *(["service"] if names_task(kind) else [])]))


def why_no_field(kind: Any, key: Any) -> str:
    keys = keys_of(kind)
    listed = f"its fields are {format_names(keys, len(keys))}" if keys else "it has none"
    hint = suggest(str(key), (*keys, "count"), listed)
    return "" if key in keys else f"`{kind.__name__}` has no field `{key}`; {hint}"


def member_type(kind: Any, key: str) -> Any:
    """Return the type of a field or, for a list, of its members. Of proposed `values`, only the texts are compared."""
    field_type = str if key == "values" else kind.__annotations__.get(key, str)
    return get_args(field_type)[0] if get_origin(field_type) is tuple else field_type


def impossible_value(field_type: Any, value: str) -> str:
    """Return an error if an event's field of this type can never have the value, and otherwise ""."""
    allowed: list[str] = []
    alternatives = get_args(field_type) if isinstance(field_type, UnionType) else (field_type,)
    for kind in alternatives:
        if kind is int and re.fullmatch(r"-?\d+", value):
            return ""
        if kind is bool or kind is NoneType:
            allowed += ["True", "False"] if kind is bool else ["None"]
        elif isinstance(kind, EnumType):
            allowed += [str(to_json_value(member)) for member in cast(type[Enum], kind)]
        elif kind is not int:
            return ""  # a text or a list can have any value
    if value in allowed:
        return ""
    close = closest_match(value, allowed) or closest_match(value.upper(), allowed)
    hint = f"did you mean `{close}`?" if close else f"write {format_names(allowed) or 'an integer'}"
    return f"`{value}` never occurs in this field; {hint}"


def has_one_of(event: Any, key: str, values: tuple[str, ...]) -> bool:
    """Return whether the field, or one of its members, matches one of the values of a count."""
    kind = type(event)
    actual = getattr(event, key) if key in kind._fields else event.name.partition(".")[0]  # the `service` of a task
    if key == "values":
        return any(text in values for _, text in actual)
    if key == "name" and names_task(kind):
        return _without_join_number(actual) in values or actual.partition(".")[0] in values
    texts = [str(to_json_value(member)) for member in (actual if isinstance(actual, tuple) else [actual])]
    if key in NODE_FIELDS:
        return any(_without_join_number(text) in values for text in texts)
    if key in (*SERVICE_FIELDS, "entry") or text_values(kind, key) or member_type(kind, key) is not str:
        return any(text in values for text in texts)
    return any(_is_part(value, text) for value in values for text in texts)


def _without_join_number(name: str) -> str:
    """A host that has joined again is the node `w1~2` in the store."""
    return name.partition("~")[0]


def _is_part(part: str, text: str) -> bool:
    """Ignore case, and do not split a number, so that `web:1` is no part of `web:10`. "" matches only itself."""
    start, end = (r"(?<!\d)" if part[:1].isdigit() else ""), (r"(?!\d)" if part[-1:].isdigit() else "")
    return bool(re.search(start + re.escape(part) + end, text, re.IGNORECASE)) if part else not text
