"""Finds the Compose keys in which two specs of a service differ.

The specs are compared in Docker's JSON format, which also has the fields that no Compose key can set. A difference
shows the old and the new value, unless the value could be a secret.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from swarmsim.advice.findings.excerpts import HIDDEN, format_value
from swarmsim.api.docker_json import service_spec_to_json
from swarmsim.api.specs import IMAGE_LABEL, Mount, ServiceSpec
from swarmsim.scenario.compose.export import service_keys

#: The path of a key below a service, such as `("deploy", "replicas")`.
Key = tuple[str, ...]

#: Matches the name of a variable, but hardly a line of Base64.
_NAME = re.compile(r"[A-Za-z0-9]{1,24}|[\w.-]*[_.-][\w.:\[\]-]*")
_CONTAINER_KEYS = {
    "Image": "image", "Labels": "labels", "Command": "entrypoint", "Args": "command", "Hostname": "hostname",
    "Env": "environment", "Dir": "working_dir", "User": "user", "Privileges.CredentialSpec": "credential_spec",
    "Init": "init", "StopSignal": "stop_signal", "TTY": "tty", "OpenStdin": "stdin_open", "ReadOnly": "read_only",
    "Mounts": "volumes", "StopGracePeriod": "stop_grace_period", "Healthcheck": "healthcheck", "Hosts": "extra_hosts",
    "DNSConfig": "dns", "Secrets": "secrets", "Configs": "configs",
    "Isolation": "isolation", "Sysctls": "sysctls", "CapabilityAdd": "cap_add", "CapabilityDrop": "cap_drop",
    "Ulimits": "ulimits", "OomScoreAdj": "oom_score_adj",
}  # fmt: skip
#: The Compose key that sets each field of a service spec.
COMPOSE_KEYS = {
    **{f"TaskTemplate.ContainerSpec.{field}": key for field, key in _CONTAINER_KEYS.items()},
    "TaskTemplate.Resources": "deploy.resources",
    "TaskTemplate.RestartPolicy": "deploy.restart_policy",
    "TaskTemplate.Placement.Constraints": "deploy.placement.constraints",
    "TaskTemplate.Placement.Preferences": "deploy.placement.preferences",
    "TaskTemplate.Placement.MaxReplicas": "deploy.placement.max_replicas_per_node",
    "TaskTemplate.Networks": "networks",
    "TaskTemplate.LogDriver": "logging",
    "Mode": "deploy",
    "Labels": "deploy.labels",
    "UpdateConfig": "deploy.update_config",
    "RollbackConfig": "deploy.rollback_config",
    "EndpointSpec.Mode": "deploy.endpoint_mode",
    "EndpointSpec.Ports": "ports",
}


class Difference(NamedTuple):
    """A key that differs. If `old` and `new` are equal, it differs only in its order, its options or a hidden value."""

    key: Key  # for a field that no Compose key sets, Docker's name
    old: str | None  # None if it is not set or has its default; for a list, the items that the other one lacks
    new: str | None
    restarts: bool  # the change replaces every task


def differences(old: ServiceSpec, new: ServiceSpec, insert_defaults: bool = True) -> list[Difference]:
    """Compare two specs. Without `insert_defaults`, an unset field differs from one that is set to its default."""
    old_json, new_json = _comparable(old, insert_defaults), _comparable(new, insert_defaults)
    if old_json == new_json:
        return []
    old_keys, new_keys = _keys(old), _keys(new)
    result = []
    for field in _changed_fields(old_json, new_json):
        restarts = field.startswith(("TaskTemplate", "EndpointSpec")) and not field.startswith("TaskTemplate.Placement")
        if field not in COMPOSE_KEYS:
            name = field.removeprefix("TaskTemplate.").removeprefix("ContainerSpec.")
            result.append(Difference((name,), HIDDEN, None, restarts))
            continue
        key = tuple(COMPOSE_KEYS[field].split("."))
        values = [_mode(keys) if field == "Mode" else _value_at(keys, key) for keys in (old_keys, new_keys)]
        changed = list(_changed_values(key, *values))
        if key == ("dns",):  # one field has both keys
            changed += _changed_values(("dns_search",), old_keys.get("dns_search"), new_keys.get("dns_search"))
        unseen = None if values == [None, None] else "its order or options"
        if key == ("volumes",) and _sorted_mounts(old) == _sorted_mounts(new):
            unseen = "only the order; Docker sorts the volumes of a service that an override file names"
        result += [Difference(*change, restarts) for change in changed or [(key, unseen, unseen)]]
    return result


def _sorted_mounts(spec: ServiceSpec) -> list[Mount]:
    return sorted(spec.task.container.mounts, key=lambda mount: mount.target)


def _comparable(spec: ServiceSpec, insert_defaults: bool) -> dict[str, Any]:
    """Return the spec's JSON without the fields that the client derives from the image."""
    data = service_spec_to_json(spec, insert_defaults=insert_defaults)
    data["Labels"].pop(IMAGE_LABEL, None)
    data["TaskTemplate"].setdefault("Placement", {}).pop("Platforms", None)
    data.setdefault("EndpointSpec", {"Mode": "vip"})
    return data


def _changed_fields(old: Mapping[str, Any], new: Mapping[str, Any], prefix: str = "") -> Iterator[str]:
    for name in dict.fromkeys([*new, *old]):
        field, values = prefix + name, (old.get(name), new.get(name))
        if values[0] == values[1]:
            continue
        is_struct = field not in COMPOSE_KEYS and all(value is None or isinstance(value, Mapping) for value in values)
        inner = list(_changed_fields(values[0] or {}, values[1] or {}, f"{field}.")) if is_struct else []
        yield from inner or [field]


def _keys(spec: ServiceSpec) -> dict[str, Any]:
    """Return the spec as Compose keys, in a form that compares variables by name and networks as a list."""
    keys = service_keys(spec)
    # A line of a key or certificate in an env file becomes a variable's name.
    variables = ((text.partition("=")[0], text) for text in spec.task.container.env)
    keys["environment"] = {name if _NAME.fullmatch(name) else HIDDEN: text for name, text in variables}
    keys["networks"] = [network.target for network in spec.task.networks]
    keys["image"] = _short_digest(keys["image"])
    keys.get("deploy", {}).get("labels", {}).pop(IMAGE_LABEL, None)
    return keys


def _short_digest(image: str) -> str:
    name, at_sign, digest = image.partition("@")
    return f"{name}@{digest[:19]}" if at_sign else name


def _mode(keys: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in keys["deploy"].items() if key in ("mode", "replicas")}


def _value_at(keys: Any, key: Key) -> Any:
    for name in key:
        keys = keys.get(name) if isinstance(keys, Mapping) else None
    return keys


def _changed_values(key: Key, old: Any, new: Any) -> Iterator[tuple[Key, str | None, str | None]]:
    """Yield each innermost key whose value differs, with the texts of the old and the new value."""
    if old == new:
        return
    if isinstance(old, Mapping) or isinstance(new, Mapping):
        old, new = old or {}, new or {}
        for name in dict.fromkeys([*new, *old]):
            yield from _changed_values((*key, name), old.get(name), new.get(name))
        return
    if isinstance(old, list) and isinstance(new, list) and _text(key, new) != HIDDEN:
        old, new = [item for item in old if item not in new] or None, [item for item in new if item not in old] or None
    if old is not None or new is not None:
        yield key, _text(key, old), _text(key, new)


def _text(key: Key, value: Any) -> str | None:
    return None if value is None else format_value(("services", "", *key), value)
