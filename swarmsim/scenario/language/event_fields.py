"""Says what the fields of events hold, and how they are compared with the values in a file."""

import re
from enum import Enum, EnumType, auto
from functools import cache
from types import NoneType
from typing import Any, get_args, get_origin

from swarmsim.api.constraints import parse_constraint
from swarmsim.api.image_names import matches_reference
from swarmsim.api.objects import DOCKER_VERSION
from swarmsim.text import format_names, suggest
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.trace.events import EVENTS, EndlessLoopFound, TaskChanged
from swarmsim.trace.recorder import to_json_value
from swarmsim.world.sim.registry import pull_errors
from ..faults.base import Fault
from .vocabulary import VERBS

KINDS: dict[str, Any] = {kind.__name__: kind for kind in EVENTS}


class Holds(Enum):
    """The kind of a field, which decides how its values are written and compared."""

    NODE = auto()
    SERVICE = auto()
    TASK = auto()
    NETWORK = auto()
    OBJECT = auto()  # a network, secret, config, volume or service
    TARGET = auto()  # whatever a step can name
    IMAGE = auto()
    ENTRY = auto()
    PORT = auto()
    ADDRESS = auto()
    CONSTRAINT = auto()
    TIME = auto()
    MESSAGE = auto()
    VALUE = auto()  # a number, a flag or a word
    INTERNAL = auto()  # an ID or a table, which no file can name


#: The fields of each kind, by `field` or by `Event.field`. `holds` derives the others.
_FIELDS = {
    Holds.NODE: "node nodes peer peers leader manager managers workers hosts via src dst to callers former holder "
    "asked_by asked_last candidate voted_for members outgoing helper remaining not_tried declined hostname "
    "never_suitable NodeChanged.id RoleTaken.id",
    Holds.SERVICE: "service needs source proxy affected unmountable",
    Holds.TASK: "FaultStarted.tasks",
    Holds.NETWORK: "network",
    Holds.OBJECT: "name secrets sources",
    Holds.TARGET: "target ClientSaid.name",
    Holds.IMAGE: "image",
    Holds.ENTRY: "entry faults",
    Holds.PORT: "ports PortBlocked.port",
    Holds.ADDRESS: "addr address old new",
    Holds.CONSTRAINT: "constraints",
    Holds.TIME: "after delay duration grace heartbeat_period limit monitor per pull_delay refresh restart_delay "
    "run_time saved signalled_at silent start_time stop_grace takes timeout timer until update_delay wait within",
    Holds.MESSAGE: "changes detail error explanation lost message reason refused request text why",
    Holds.VALUE: "values ReadAsked.request ReadAnswered.request ContainerExited.why PullDenied.why",
    Holds.INTERNAL: "id replacement session task template given_terms",
}
_HOLDS = {key: kind for kind, keys in _FIELDS.items() for key in keys.split()}

_WAYS_OFF = ("power", "process", "engine", "stopped")
_OBJECTS = ("network", "secret", "config", "volume")
_REPAIRS = ("recover", "heal")
#: The values of the text fields that have only a few, by `field` or by `Event.field`.
_TEXT_VALUES = {
    "action": ("CREATE", "UPDATE", "REMOVE"),
    "claim": ("suspected", "dead"),
    "condition": ("any", "on-failure", "none"),
    "declared": tuple(Disturbs),
    "declared_effect": tuple(filter(None, Effect)),
    "direction": ("both", "in", "out"),
    "disk_problem": ("full", "corrupt"),
    "engine": (DOCKER_VERSION,),
    "fallback": ("TCP",),
    "health": ("starting", "healthy", "unhealthy"),
    "is_": ("slow", "stalled", "full", "unreachable", "unauthorized", "endless", "failed", "rejected"),
    "machines": ("raft", "node", "agent"),
    "mode": ("replicated", "global", "replicated-job", "global-job"),
    "off": _WAYS_OFF,
    "reaction": ("exit", "unhealthy", "fail"),
    "rule": ("voted", "older log", "has leader", "old term", "deposed"),
    "scope": ("limit", "node"),
    "variant": ("force", "remove", "network", "secret", "config"),
    "ClientSaid.kind": ("service", "image", *_OBJECTS),
    "ConnectionDelayed.how": ("retransmits", "dials again"),
    "ContainerExited.why": ("exited", "killed", "stopped", "crash"),
    "HostCrashed.how": _WAYS_OFF,
    "ObjectChanged.kind": _OBJECTS,
    "PullDenied.why": ("no credentials", "expired credentials"),
    "RepairMade.kind": _REPAIRS,
    "SteppedDown.why": ("higher term", "no quorum heard in an election timeout", "no longer a member"),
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


def selectable_keys(kind: Any) -> list[str]:
    return [key for key in keys_of(kind) if holds(kind, key) is not Holds.INTERNAL]


def why_no_field(kind: Any, key: Any) -> str:
    keys = selectable_keys(kind)
    listed = f"its fields are {format_names(keys, len(keys))}" if keys else "it has none"
    hint = suggest(str(key), (*keys, "count"), listed)
    return "" if key in keys_of(kind) else f"`{kind.__name__}` has no field `{key}`; {hint}"


@cache
def holds(kind: Any, key: str) -> Holds:
    if key == "name" and names_task(kind):
        return Holds.TASK
    default = Holds.INTERNAL if is_table(kind, key) else Holds.VALUE
    return _HOLDS.get(f"{kind.__name__}.{key}") or _HOLDS.get(key, default)


def is_table(kind: Any, key: str) -> bool:
    return any(get_origin(each) is tuple for each in _member_types(kind, key))


def names_nodes(key: str) -> bool:
    return _HOLDS.get(key) in (Holds.NODE, Holds.TARGET)


def is_list(kind: Any, key: str) -> bool:
    hint = kind.__annotations__.get(key)
    return any(get_origin(each) is tuple for each in (hint, *get_args(hint)))


def _member_types(kind: Any, key: str) -> list[Any]:
    """Return the types that a field or, for a list, its members can have. Proposed `values` are their texts."""
    hint = str if key == "values" else kind.__annotations__.get(key, str)
    types = (hint,) if get_origin(hint) in (tuple, None) else get_args(hint)
    return [get_args(each)[0] if get_origin(each) is tuple else each for each in types]


def has_type(kind: Any, key: str, member_type: type) -> bool:
    return member_type in _member_types(kind, key)


def fixed_values(kind: Any, key: str) -> list[str]:
    """Return the words that a field can have. It can also have any integer or, if it has no words, any text."""
    values = [*map(str, text_values(kind, key))]
    for each in _member_types(kind, key):
        members = each if isinstance(each, EnumType) else {bool: (True, False), NoneType: (None,)}.get(each, ())
        values += [str(to_json_value(member)) for member in members]
    return values


def field_matches(event: Any, key: str, values: tuple[str, ...], as_whole: bool) -> bool:
    """Return whether a member of the field is one of the values or, with `as_whole`, whether the lists are equal."""
    event_type: Any = type(event)
    kind = holds(event_type, key)
    actual = getattr(event, key) if key in event._fields else event.name.partition(".")[0]  # the `service` of a task
    members = [text for _, text in actual] if key == "values" else actual if isinstance(actual, tuple) else [actual]
    texts = [str(to_json_value(member)) for member in members]
    # Earlier releases reported every failed pull with this error, and their scenarios may wait for it.
    is_old_error = key == "error" and event_type is TaskChanged and f"No such image: {event.image}" in values
    if is_old_error and actual in pull_errors(event.image):
        return True
    if not as_whole:
        return any(is_match(kind, value, text) for value in values for text in texts)
    if key in ("terms", "values", "rollback_pace"):  # the other lists have no order
        return texts == list(values)
    has_all = all(any(is_match(kind, value, text) for text in texts) for value in values)
    return has_all and all(any(is_match(kind, value, text) for value in values) for text in texts)


def is_match(kind: Holds, value: str, text: str) -> bool:
    """Return whether a text in a field of this kind is what the parsed value names."""
    match kind:
        case Holds.NODE:  # a host that has joined again is the node `w1~2` in the store
            return value in (text, text.partition("~")[0])
        case Holds.TASK:  # events name the task in slot 0 of a job after its node
            service, _, slot = text.partition(".")
            return value in (text, text.partition("~")[0], service, f"{service}.{slot if slot.isdigit() else 0}")
        case Holds.OBJECT:
            return value == text.removeprefix("volume ")
        case Holds.TARGET:
            return value in (text, *text.split(", "))
        case Holds.IMAGE:
            return value == text or matches_reference(text, value)
        case Holds.PORT:  # `7946/tcp`, or `*:8080->80/tcp`, whose published port is 8080
            return value in (text, *re.findall(r"\d+", text)[:1])
        case Holds.CONSTRAINT:
            return value == parse_constraint(text).text.lower()
        case Holds.MESSAGE:
            return _is_part(value, text)
    return value == text


def _is_part(part: str, text: str) -> bool:
    """Ignore case, and do not split a number, so that `web:1` is no part of `web:10`. "" matches only itself."""
    start, end = (r"(?<!\d)" if part[:1].isdigit() else ""), (r"(?!\d)" if part[-1:].isdigit() else "")
    return bool(re.search(start + re.escape(part) + end, text, re.IGNORECASE)) if part else not text
