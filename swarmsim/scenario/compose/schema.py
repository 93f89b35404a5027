"""Validates the keys and types in a stack file, for Compose file versions 3.0 to 3.13.

Docker checks each file against the JSON schema of its `version` (docker/cli cli/compose/schema). The table at the end
of this module covers all versions, with `Since` marking the keys that were added later. The messages are Docker's,
followed by a suggested fix. Docker stops at the first error, but we report them all.

This module also lists the keys that Docker forbids, and those that it ignores with a warning.
"""

import math
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import field
from typing import Any

from swarmsim.api.behaviour import SETTINGS, is_misspelled_x_sim
from swarmsim.api.records import dataclass
from swarmsim.api.values import is_number
from swarmsim.text import closest_match, format_names, key_without_value, misspelled_names
from . import short_forms, units
from .reader import KeyPath, ProblemCallback
from .scalars import Timestamp

NEWEST_MINOR = 13

# ---- versions --------------------------------------------------------------------------------------------


def minor_version(data: Mapping[Any, Any], report: ProblemCallback) -> int | None:
    """Return N of a file's version 3.N, or None if it is not supported, in which case no schema applies.

    A missing or empty version, or "3", means the newest (docker/cli schema.go, `normalizeVersion`).
    """
    if "version" not in data:
        return NEWEST_MINOR
    declared = data["version"]
    text = units.format_value(declared)
    if text in ("", "3") or text in [f"3.{minor}" for minor in range(NEWEST_MINOR + 1)]:
        if not isinstance(declared, str):
            written = getattr(declared, "written", text)  # an unquoted 3.10 parses as 3.1, but keeps its spelling
            report(("version",), f'version must be a string; write version: "{written}"')
        return NEWEST_MINOR if text in ("", "3") else int(text[2:])
    hint = f'write version: "3.0" to "3.{NEWEST_MINOR}", or remove it'
    report(("version",), f"unsupported Compose file version: {text[:40]}; {hint}")
    return None


# ---- keys that Docker forbids or ignores -----------------------------------------------------------------

_LIMITS = "Set resource limits using deploy.resources"
FORBIDDEN = {
    "extends": "Support for `extends` is not implemented yet.",
    "volume_driver": (
        "Instead of setting the volume driver on the service, define a volume using the top-level `volumes` option "
        "and specify the driver there."
    ),
    "volumes_from": (
        "To share a volume between services, define it using the top-level `volumes` option and reference it from "
        "each service that shares it using the service-level `volumes` option."
    ),
    **dict.fromkeys(("cpu_quota", "cpu_shares", "cpuset", "mem_limit", "memswap_limit"), _LIMITS),
}
_FORBIDDEN_HINTS = {
    "extends": "share keys with an anchor: &name and <<: *name",
    "volume_driver": "write volumes: {data: {driver: NAME}} at the top",
    "volumes_from": "write volumes: {data: {}} at the top, and volumes: [data:/path] in each service",
    "cpu_quota": 'write deploy: {resources: {limits: {cpus: "0.5"}}}',
    "cpu_shares": 'write deploy: {resources: {reservations: {cpus: "0.5"}}}',
    "cpuset": 'write deploy: {resources: {limits: {cpus: "0.5"}}}',
    "mem_limit": "write deploy: {resources: {limits: {memory: 512M}}}",
    "memswap_limit": "write deploy: {resources: {limits: {memory: 512M}}}",
}

UNSUPPORTED = (
    "build",
    "cgroup_parent",
    "cgroupns_mode",
    "devices",
    "domainname",
    "external_links",
    "ipc",
    "links",
    "mac_address",
    "network_mode",
    "pid",
    "privileged",
    "restart",
    "security_opt",
    "shm_size",
    "userns_mode",
)
DEPRECATED = {
    "container_name": "Setting the container name is not supported.",
    "expose": (
        "Exposing ports is unnecessary - services on the same network can access each other's containers on any port."
    ),
}


def check_forbidden(data: Mapping[Any, Any], report: ProblemCallback) -> None:
    """Report forbidden keys. This runs first, before variables are substituted (loader.go, `validateForbidden`)."""
    services = data.get("services")
    if not isinstance(services, Mapping):
        return
    for name, service in services.items():
        if not isinstance(service, Mapping):
            continue
        for key in service:
            if key in FORBIDDEN:
                text = f"Compose file contains unsupported options: {key}: {FORBIDDEN[key]}"
                report(("services", name, key), f"{text.removesuffix('.')}; {_FORBIDDEN_HINTS[key]}")


# ---- rules -----------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Scalar:
    """A rule for a string, number, boolean or null. `check` raises `ValueError` for an invalid value."""

    types: tuple[str, ...]
    check: Callable[[Any], None] | None = None


@dataclass(frozen=True)
class ListOf:
    item: SchemaRule
    unique: bool = False
    types: tuple[str, ...] = ("list",)


@dataclass(frozen=True)
class Fields:
    """A rule for a mapping. A key is rejected unless `keys`, `named`, `extensions`, `open` or `others` allows it."""

    keys: Mapping[str, SchemaRule] = field(default_factory=dict)  # the fixed keys and their rules
    #: The rule for user-chosen keys, which must match `pattern`.
    named: SchemaRule | None = None
    pattern: str = r"[a-zA-Z0-9._-]+"
    extensions: int | None = None  # the first minor version that allows `x-…` keys
    open: bool = False  # accept any other key without checking it
    others: SchemaRule | None = None  # the rule for all other keys
    #: The JSON types that the value may have, in the order in which Docker's message lists them.
    types: tuple[str, ...] = ("mapping",)
    required: tuple[str, ...] = ()


@dataclass(frozen=True)
class Either:
    """A choice of rules. The first that accepts the value's type applies. If none does, errors cite `forms[0]`."""

    forms: tuple[SchemaRule, ...]

    @property
    def types(self) -> tuple[str, ...]:
        return tuple(t for form in self.forms for t in form.types)


@dataclass(frozen=True)
class Since:
    """A rule that applies since version 3.`minor`. In earlier versions, `old` applies, or the key is unknown."""

    minor: int
    rule: SchemaRule
    old: SchemaRule | None = None

    @property
    def types(self) -> tuple[str, ...]:
        return self.rule.types


SchemaRule = Scalar | ListOf | Fields | Either | Since


def check(data: Any, minor: int, report: ProblemCallback) -> None:
    """Report every schema violation in a file of version 3.`minor`."""
    _SchemaChecker(minor, report).value(FILE, data, ())


@dataclass
class _SchemaChecker:
    """A recursive schema check of one file, whose version is 3.`minor`."""

    minor: int
    report: ProblemCallback

    def value(self, rule: SchemaRule, value: Any, path: KeyPath) -> None:
        active = self.at_version(rule)
        assert active is not None, "`fields` rejects the keys that this version lacks"
        if isinstance(active, Either):
            active = next((form for form in active.forms if _accepts_type(form, value)), active.forms[0])
        if not _accepts_type(active, value):
            hint = _pair_hint(path, value) or _type_hint(active, value)
            self.report(path, f"{dotted(path)} must be a {_join_with_or(active.types)}; {hint}")
        elif isinstance(active, Fields) and isinstance(value, Mapping):
            self.fields(active, value, path)
        elif isinstance(active, ListOf) and value is not None:
            self.items(active, value, path)
        elif isinstance(active, Scalar):
            self.scalar(active, value, path)

    def at_version(self, rule: SchemaRule) -> SchemaRule | None:
        """Return the rule that applies in this file's version, or None if the key does not exist in it."""
        while isinstance(rule, Since):
            if self.minor >= rule.minor:
                rule = rule.rule
            elif rule.old is None:
                return None
            else:
                rule = rule.old
        return rule

    def scalar(self, rule: Scalar, value: Any, path: KeyPath) -> None:
        if isinstance(value, float) and not math.isfinite(value):
            text = f"json: unsupported value: {units.format_scalar(value)}"
            self.report(path, f"{text}; put it in quotes if you mean a string")
        elif isinstance(value, Timestamp) and "number" not in rule.types and "extra_hosts" not in path:
            text = "expected type 'string', got unconvertible type 'time.Time'"
            self.report(path, f"{dotted(path)} {text}; put the date in quotes")
        elif rule.check is not None:
            try:
                rule.check(value)
            except ValueError as error:
                self.report(path, f"{dotted(path)} {error}")

    def items(self, rule: ListOf, value: list[Any], path: KeyPath) -> None:
        seen: dict[Any, int] = {}
        for index, item in enumerate(value):
            first = seen.setdefault(_frozen(item), index) if rule.unique else index
            if first != index:
                text = f"{dotted(path)} array items[{first},{index}] must be unique; write it once"
                self.report((*path, index), text)
            else:
                self.value(rule.item, item, (*path, index))

    def fields(self, rule: Fields, value: Mapping[Any, Any], path: KeyPath) -> None:
        for key, child in value.items():
            if not isinstance(key, str):
                shown = "null" if key is None else units.format_scalar(key)
                text = "json: unsupported type: map[interface {}]interface {}"
                self.report((*path, key), f'{text}; the key {shown} is not a string, so write "{shown}"')
                continue
            known = rule.keys.get(key)
            child_rule = self.at_version(known) if known is not None else None
            if child_rule is not None:
                self.value(child_rule, child, (*path, key))
            elif rule.named is not None and re.fullmatch(rule.pattern, key):
                self.value(rule.named, child, (*path, key))
            elif rule.others is not None:
                self.value(rule.others, child, (*path, key))
            elif not rule.open and not self.is_allowed_extension(rule, key):
                self.report_unknown(rule, key, child, path)
            elif not rule.open and _is_ignored_x_sim(key, child, path):
                hint = "did you mean `x-sim`?" if path[0] == "services" else "write `x-sim` in a service"
                self.report((*path, key), f"{dotted(path)}: nothing reads `{key}`; {hint}")
            else:
                self.plain_data(child, (*path, key))
        for key in rule.required:
            if key not in value:
                self.report(path, f"{dotted(path)} {key} is required; write {key}: …")

    def is_allowed_extension(self, rule: Fields, key: str) -> bool:
        return rule.extensions is not None and self.minor >= rule.extensions and key.startswith("x-")

    def plain_data(self, value: Any, path: KeyPath) -> None:
        """Check that a value without a rule can still be encoded as JSON."""
        if isinstance(value, Mapping):
            self.fields(_ANYTHING, value, path)
        elif isinstance(value, list):
            for index, item in enumerate(value):
                self.plain_data(item, (*path, index))
        elif isinstance(value, float):
            self.scalar(_NUMBER, value, path)

    def report_unknown(self, rule: Fields, key: str, child: Any, path: KeyPath) -> None:
        text = f"{dotted(path)} Additional property {key_without_value(key)[:60]} is not allowed"
        self.report((*path, key), f"{text}; {self._unknown_key_hint(rule, key, child, path)}")

    def _unknown_key_hint(self, rule: Fields, key: str, child: Any, path: KeyPath) -> str:
        newer_rule = rule.keys.get(key)
        if isinstance(newer_rule, Since):
            return f'write version: "3.{newer_rule.minor}" or later, or remove the version'
        if key == "x-sim" and rule is not SERVICE:
            return "move it up to the service, beside `image`"
        if key.startswith("x-") and rule.extensions is not None:
            return f'write version: "3.{rule.extensions}" or later, or remove the version'
        if key == "host_ip" and "ports" in path:
            return "docker stack does not support it; if you remove it, the port is open on every address of every node"
        if re.match(r"\w+ [{\[]", key):  # such as `deploy {replicas`
            return f"a colon is missing after {key.partition(' ')[0]}"
        if ":" in key and key.partition(":")[0] in rule.keys:
            return "a space is missing after the colon"
        if rule.named is not None and not rule.keys:
            return "names may contain only letters a to z, digits, . _ and -"
        known = [*rule.keys, "x-sim"] if rule is SERVICE else rule.keys
        if close := misspelled_names(key, known):
            return f"did you mean {' or '.join(close)}?"
        if rule is FILE and key in _TOP_LEVEL_HINTS:
            return _TOP_LEVEL_HINTS[key]
        is_service = isinstance(child, Mapping) and ("image" in child or isinstance(child.get("build"), str))
        if rule is FILE and is_service:
            return "write services: above the services, and indent them"
        if hint := _misplaced_key_hint(rule, key, child, path):
            return hint
        close = [name for name in known if name.startswith(key)] or [closest_match(key, known, cutoff=0.7)]
        return (
            f"did you mean {' or '.join(close[:3])}?" if close[0] else "docker stack does not support it, so remove it"
        )


def _misplaced_key_hint(rule: Fields, key: str, child: Any, path: KeyPath) -> str:
    """Say where else the key can stand, or return ""."""
    is_in_service = path[:1] == ("services",)
    if is_in_service and key in _SERVICE_KEY_HINTS and (rule is SERVICE or not service_places(key)):
        return _SERVICE_KEY_HINTS[key]
    if is_in_service and path[2:3] == ("networks",) and key in _NETWORK.keys:
        return "it belongs in the network's definition, under the top-level networks"
    if is_in_service and (hint := _NESTED_KEY_HINTS.get((str(path[-1]), key))):
        return hint
    if (is_in_service or rule is FILE) and (places := service_places(key, path[2:])):
        if _is_only_indented_wrongly(key, child, path[2:]):
            return f"it belongs {' or '.join(places)}"
        return f"the keys here are {format_names(list(rule.keys))}; a key of this name exists {' and '.join(places)}"
    if is_in_service and key in FILE.keys:
        return "it belongs at the top level"
    return ""


def _is_only_indented_wrongly(key: str, value: Any, here: KeyPath) -> bool:
    """Return whether the key of a service means the same at a place below `here`, or as a whole section above it."""
    if len(here) == 0 or here == ("deploy",):
        return key not in _NETWORK.keys
    for *parents, name in _key_paths(SERVICE):
        is_below, is_above = tuple(parents[: len(here)]) == here, tuple(parents) == here[: len(parents)]
        if name == key and (is_below or (is_above and isinstance(value, Mapping))):
            return True
    return False


def service_places(key: str, here: KeyPath = ()) -> list[str]:
    """Name up to three places in a service where the key has an effect, those nearest to the path `here` first."""
    paths = [*_key_paths(SERVICE), *(("x-sim", name) for name in SETTINGS)]
    paths = [path for path in paths if path[0] not in (*UNSUPPORTED, *DEPRECATED)]
    matches = [path for path in paths if path[-1] == key] or [
        path for path in paths if misspelled_names(key, path[-1:])
    ]
    matches.sort(
        key=lambda path: (-len(set(path).intersection(here)), not {"x-sim", "rollback_config"}.isdisjoint(path))
    )
    places = []
    for *parents, name in matches[:3]:
        place = f"under the service's `{'.'.join(parents)}`" if parents else "directly under the service"
        places.append(place if name == key else f"{place} as `{name}`")
    return places


def _key_paths(rule: SchemaRule) -> Iterator[tuple[str, ...]]:
    """Yield the path of each fixed key at or below a rule."""
    match rule:
        case Fields():
            for key, child in rule.keys.items():
                yield from ((key, *rest) for rest in [(), *_key_paths(child)])
        case Since(rule=inner) | ListOf(item=inner) | Either(forms=[*_, inner]):
            yield from _key_paths(inner)


def dotted(path: KeyPath) -> str:
    """Format a path as Docker does, such as `services.web.ports.0`, or `(root)` for the whole file."""
    return ".".join(str(step) for step in path) or "(root)"


def _json_types(value: Any) -> tuple[str, ...]:
    """Return the JSON Schema types that a value has."""
    if value is None:
        return ("null",)
    if isinstance(value, bool):
        return ("boolean",)
    if isinstance(value, int):
        return ("integer", "number")
    if isinstance(value, float):
        return ("integer", "number") if value.is_integer() else ("number",)
    if isinstance(value, Mapping):
        return ("mapping",)
    return ("list",) if isinstance(value, list) else ("string",)


def _accepts_type(rule: SchemaRule, value: Any) -> bool:
    return any(kind in rule.types for kind in _json_types(value))


def _is_ignored_x_sim(key: str, value: Any, path: KeyPath) -> bool:
    """Return True for a misspelled or misplaced `x-sim`. Top-level extensions are exempt, as they hold anchors."""
    is_correct = key == "x-sim" and len(path) == 2 and path[0] == "services"
    return bool(path) and not is_correct and is_misspelled_x_sim(key, value)


def _frozen(value: Any) -> Any:
    """Return a hashable form of a value, which is equal for values that are equal in JSON."""
    if isinstance(value, Mapping):
        return "mapping", tuple(sorted((repr(key), repr(_frozen(item))) for key, item in value.items()))
    return ("list", tuple(map(_frozen, value))) if isinstance(value, list) else (_json_types(value), value)


def _join_with_or(types: tuple[str, ...]) -> str:
    return types[0] if len(types) == 1 else f"{', '.join(types[:-1])} or {types[-1]}"


def _pair_hint(path: KeyPath, value: Any) -> str:
    """Return a hint if a list item was written as `- TZ: UTC` instead of `- TZ=UTC`, and otherwise ""."""
    if len(path) < 2 or path[-2] not in ("environment", "labels", "args") or not isinstance(path[-1], int):
        return ""
    if not isinstance(value, Mapping) or len(value) != 1:
        return ""
    name, text = next(iter(value.items()))
    if text is None or not re.fullmatch(r"[\w.-]+", str(name)):  # the key is a part of a value, perhaps of a password
        return "write NAME=VALUE, in quotes if it contains a colon or a brace"
    return f"write {name}=… with an equals sign instead of the colon"


def _type_hint(rule: SchemaRule, value: Any) -> str:
    """Return a hint for a value of the wrong type."""
    expected = rule.types[0]
    if value is None and "mapping" not in rule.types and "list" not in rule.types:
        return "write a value, or remove the key"
    if expected == "string":
        if not isinstance(value, int | float):
            return "write a text"
        if rule is _DURATION and is_number(value):
            return f"write {units.format_scalar(value)}s"
        return f'write "{getattr(value, "written", units.format_scalar(value))}"'
    if expected in ("integer", "number"):
        number = isinstance(value, str) and re.fullmatch(r"-?\d{1,18}", value, re.ASCII)
        return f"write {value} without quotes" if number else "write a number"
    if expected == "boolean":
        return "write true or false"
    if expected == "list":
        names = [value] if isinstance(value, str) else ["…"]
        if isinstance(value, Mapping):
            names = list(value)
        return f"write [{', '.join(str(name)[:40] for name in names[:5])}]"
    if isinstance(value, str) and re.match(r"[\w.-]+:\S", value):
        return "a space is missing after the colon"
    return "write key: value lines under it, or remove it" if value is None else "write key: value lines under it"


# ---- the table -------------------------------------------------------------------------------------------


def _duration(text: Any) -> None:
    try:
        units.duration(text)
    except ValueError:
        raise ValueError("Does not match format 'duration'; write a number with its unit: 10s, 1m30s, 500ms") from None


def _port(value: Any) -> None:
    try:
        short_forms.check_ports(units.format_scalar(int(value) if isinstance(value, float) else value))
    except ValueError as error:
        raise ValueError(f'Does not match format \'ports\'; {error}: write "8080:80" or "8080:80/udp"') from None


def _order(text: Any) -> None:
    if text not in ("start-first", "stop-first"):
        raise ValueError('must be one of the following: "start-first", "stop-first"; write one of them')


def _not_negative(value: Any) -> None:
    if value < 0:
        raise ValueError("Must be greater than or equal to 0; write a number of bytes")


_TEXT = Scalar(("string",))
_FLAG = Scalar(("boolean",))
_INTEGER = Scalar(("integer",))
_NUMBER = Scalar(("number",))
_TEXT_OR_NUMBER = Scalar(("string", "number"))
_NUMBER_OR_TEXT = Scalar(("number", "string"))
_ANY_SCALAR = Scalar(("string", "number", "null"))
_DURATION = Scalar(("string",), _duration)
_TEXTS = ListOf(_TEXT, unique=True)
_TEXT_OR_TEXTS = Either((_TEXT, _TEXTS))
_COMMAND = Either((_TEXT, ListOf(_TEXT)))
_PAIRS = Either((Fields(named=_ANY_SCALAR, pattern=r"(?s).+"), _TEXTS))
_OPTIONS = Fields(named=_TEXT_OR_NUMBER, pattern=r"(?s).*")
_ANYTHING = Fields(open=True)
_MAPPING_OR_NULL = ("mapping", "null")

_BUILD_KEYS: dict[str, SchemaRule] = {
    "context": _TEXT,
    "dockerfile": _TEXT,
    "args": _PAIRS,
    "labels": Since(3, _PAIRS),
    "cache_from": Since(2, _TEXTS),
    "network": Since(4, _TEXT),
    "target": Since(4, _TEXT),
    "shm_size": Since(5, Scalar(("integer", "string"))),
    "extra_hosts": Since(9, _PAIRS),
}

_LONG_REFERENCE = Fields({"source": _TEXT, "target": _TEXT, "uid": _TEXT, "gid": _TEXT, "mode": _NUMBER}, open=True)
_FILE_REFERENCES = ListOf(Either((_TEXT, _LONG_REFERENCE)))

_LONG_PORT = Fields({"mode": _TEXT, "target": _INTEGER, "published": _INTEGER, "protocol": _TEXT})
_PORT = Since(
    2,
    Either((Scalar(("number",), _port), Scalar(("string",), _port), _LONG_PORT)),
    old=Scalar(("string", "number"), _port),
)

_LONG_VOLUME = Fields(
    {
        "type": _TEXT,
        "source": _TEXT,
        "target": _TEXT,
        "read_only": _FLAG,
        "consistency": _TEXT,
        "bind": Fields({"propagation": _TEXT}, open=True),
        "volume": Fields({"nocopy": _FLAG}, open=True),
        "tmpfs": Since(6, Fields({"size": Scalar(("integer",), _not_negative)}, open=True)),
    },
    required=("type",),
)
_VOLUME = Either((_TEXT, _LONG_VOLUME))

_ATTACHMENT = Fields(
    {"aliases": _TEXTS, "driver_opts": Since(13, _OPTIONS), "ipv4_address": _TEXT, "ipv6_address": _TEXT}
)
_SERVICE_NETWORK = Either((_ATTACHMENT, Scalar(("null",))))

_HEALTHCHECK_DURATION = Since(4, _DURATION, old=_TEXT)
_HEALTHCHECK = Fields(
    {
        "disable": _FLAG,
        "interval": _HEALTHCHECK_DURATION,
        "retries": _NUMBER,
        "test": _COMMAND,
        "timeout": _HEALTHCHECK_DURATION,
        "start_period": Since(4, _DURATION),
        "start_interval": Since(12, _DURATION),
    }
)


def _update_config(order_since: int) -> Fields:
    return Fields(
        {
            "parallelism": _INTEGER,
            "delay": _DURATION,
            "failure_action": _TEXT,
            "monitor": _DURATION,
            "max_failure_ratio": _NUMBER,
            "order": Since(order_since, Scalar(("string",), _order)),
        }
    )


_GENERIC = ListOf(Fields({"discrete_resource_spec": Fields({"kind": _TEXT, "value": _NUMBER})}))

_DEPLOY = Fields(
    {
        "mode": _TEXT,
        "endpoint_mode": Since(2, _TEXT),
        "replicas": _INTEGER,
        "labels": _PAIRS,
        "rollback_config": Since(7, _update_config(order_since=7)),
        "update_config": _update_config(order_since=4),
        "resources": Fields(
            {
                "limits": Fields({"cpus": _TEXT, "memory": _TEXT, "pids": Since(9, _INTEGER)}),
                "reservations": Fields({"cpus": _TEXT, "memory": _TEXT, "generic_resources": Since(5, _GENERIC)}),
            }
        ),
        "restart_policy": Fields(
            {"condition": _TEXT, "delay": _DURATION, "max_attempts": _INTEGER, "window": _DURATION}
        ),
        "placement": Fields(
            {
                "constraints": ListOf(_TEXT),
                "preferences": Since(3, ListOf(Fields({"spread": _TEXT}))),
                "max_replicas_per_node": Since(8, _INTEGER),
            }
        ),
    },
    types=_MAPPING_OR_NULL,
)

SERVICE = Fields(
    {
        "deploy": _DEPLOY,
        "build": Since(11, Either((_TEXT, Fields(_BUILD_KEYS, open=True))), old=Either((_TEXT, Fields(_BUILD_KEYS)))),
        "cap_add": _TEXTS,
        "cap_drop": _TEXTS,
        "cgroupns_mode": Since(9, _TEXT),
        "cgroup_parent": _TEXT,
        "command": _COMMAND,
        "configs": Since(3, _FILE_REFERENCES),
        "container_name": _TEXT,
        "credential_spec": Since(3, Fields({"config": Since(8, _TEXT), "file": _TEXT, "registry": _TEXT})),
        "depends_on": _TEXTS,
        "devices": _TEXTS,
        "dns": _TEXT_OR_TEXTS,
        "dns_search": _TEXT_OR_TEXTS,
        "domainname": _TEXT,
        "entrypoint": _COMMAND,
        "env_file": _TEXT_OR_TEXTS,
        "environment": _PAIRS,
        "expose": ListOf(_TEXT_OR_NUMBER, unique=True),
        "external_links": _TEXTS,
        "extra_hosts": _PAIRS,
        "healthcheck": _HEALTHCHECK,
        "hostname": _TEXT,
        "image": _TEXT,
        "init": Since(7, _FLAG),
        "ipc": _TEXT,
        "isolation": Since(5, _TEXT),
        "labels": _PAIRS,
        "links": _TEXTS,
        "logging": Fields({"driver": _TEXT, "options": Fields(named=_ANY_SCALAR, pattern=r"(?s).*")}),
        "mac_address": _TEXT,
        "network_mode": _TEXT,
        "networks": Either((_TEXTS, Fields(named=_SERVICE_NETWORK))),
        "oom_score_adj": Since(13, _INTEGER),
        "pid": Scalar(("string", "null")),
        "ports": ListOf(_PORT, unique=True),
        "privileged": _FLAG,
        "read_only": _FLAG,
        "restart": _TEXT,
        "secrets": Since(1, _FILE_REFERENCES),
        "security_opt": _TEXTS,
        "shm_size": _NUMBER_OR_TEXT,
        "stdin_open": _FLAG,
        "stop_grace_period": _DURATION,
        "stop_signal": _TEXT,
        "sysctls": _PAIRS,
        "tmpfs": _TEXT_OR_TEXTS,
        "tty": _FLAG,
        "ulimits": Fields(
            named=Either((_INTEGER, Fields({"hard": _INTEGER, "soft": _INTEGER}, required=("soft", "hard")))),
            pattern=r"(?s).*",
        ),
        "user": _TEXT,
        "userns_mode": _TEXT,
        "volumes": Since(2, ListOf(_VOLUME), old=_TEXTS),
        "working_dir": _TEXT,
    },
    extensions=7,
)

_EXTERNAL = Fields({"name": _TEXT}, types=("boolean", "mapping"))
_EXTERNAL_FILE = Fields({"name": _TEXT}, types=("boolean", "mapping"), open=True)

_NETWORK = Fields(
    {
        "name": Since(5, _TEXT),
        "driver": _TEXT,
        "driver_opts": _OPTIONS,
        "ipam": Fields({"driver": _TEXT, "config": ListOf(Fields({"subnet": _TEXT}))}),
        "external": _EXTERNAL,
        "internal": _FLAG,
        "attachable": Since(2, _FLAG),
        "labels": _PAIRS,
    },
    extensions=7,
    types=_MAPPING_OR_NULL,
)
_TEXT_OR_NULL = Scalar(("string", "null"))
_ANY_SUBNETS = ListOf(Fields({"subnet": _TEXT_OR_NULL}, open=True), types=("list", "null"))
#: The rule for a network whose name does not match the pattern. Docker's schema skips it, so only what Docker cannot
#: decode is refused.
_ANY_BODY = Fields(
    {
        "driver_opts": Fields(open=True, types=_MAPPING_OR_NULL),
        "ipam": Fields({"config": _ANY_SUBNETS}, open=True, types=_MAPPING_OR_NULL),
        "labels": Either((Fields(open=True, types=_MAPPING_OR_NULL), ListOf(_TEXT))),
    },
    open=True,
    types=_MAPPING_OR_NULL,
)

_SEGMENTS = ListOf(Fields({"segments": _PAIRS}, open=True))
_CLUSTER_VOLUME = Fields(
    {
        "group": _TEXT,
        "access_mode": Fields(
            {
                "scope": _TEXT,
                "sharing": _TEXT,
                "block_volume": _ANYTHING,
                "mount_volume": Fields({"fs_type": _TEXT, "mount_flags": ListOf(_TEXT)}, open=True),
            },
            open=True,
        ),
        "accessibility_requirements": Fields({"requisite": _SEGMENTS, "preferred": _SEGMENTS}, open=True),
        "capacity_range": Fields({"required_bytes": _TEXT, "limit_bytes": _TEXT}, open=True),
        "availability": _TEXT,
    },
    open=True,
)

_NAMED_VOLUME = Fields(
    {
        "name": Since(4, _TEXT),
        "driver": _TEXT,
        "driver_opts": _OPTIONS,
        "external": _EXTERNAL,
        "labels": _PAIRS,
        "x-cluster-spec": Since(10, _CLUSTER_VOLUME),
    },
    extensions=7,
    types=_MAPPING_OR_NULL,
)

_SECRET = Fields(
    {
        "name": Since(5, _TEXT),
        "file": _TEXT,
        "external": _EXTERNAL_FILE,
        "labels": _PAIRS,
        "driver": Since(8, _TEXT),
        "driver_opts": Since(8, _OPTIONS),
        "template_driver": Since(8, _TEXT),
    },
    extensions=7,
)

_CONFIG = Fields(
    {
        "name": Since(5, _TEXT),
        "file": _TEXT,
        "external": _EXTERNAL_FILE,
        "labels": _PAIRS,
        "template_driver": Since(8, _TEXT),
    },
    extensions=7,
)

FILE = Fields(
    {
        "version": Scalar(("string", "number", "boolean", "null", "mapping", "list")),  # checked by `minor_version`
        "services": Fields(named=SERVICE),
        "networks": Fields(named=_NETWORK, others=_ANY_BODY),
        "volumes": Fields(named=_NAMED_VOLUME),
        "secrets": Since(1, Fields(named=_SECRET)),
        "configs": Since(3, Fields(named=_CONFIG)),
    },
    extensions=4,
)

#: Hints for keys that `docker stack` rejects, at the top level and in a service. Most come from `docker compose`.
_TOP_LEVEL_HINTS = {
    "name": "remove this line, which `docker compose config` adds; set the stack's name with --stack NAME",
    "include": "remove it, and pass each file with -c FILE",
}
#: By the key's parent and the key.
_NESTED_KEY_HINTS = {
    ("restart_policy", "retries"): "did you mean max_attempts?",
    ("placement", "hostname"): "write constraints: [node.hostname == …]",
}
_SERVICE_KEY_HINTS = {
    "scale": "write deploy: {replicas: …}",
    "cpus": 'write deploy: {resources: {limits: {cpus: "0.5"}}}',
    "mem_reservation": "write deploy: {resources: {reservations: {memory: 512M}}}",
    "pids_limit": "write deploy: {resources: {limits: {pids: 100}}}",
    "gpus": "write deploy.resources.reservations.generic_resources",
    "platform": "write deploy: {placement: {constraints: [node.platform.arch == x86_64]}}",
    "profiles": "docker stack does not support it and deploys every service, so remove it",
}
