"""Normalizes a validated stack file: short forms, lists of pairs and strings with units become one plain form.

Follows `LoadService` and related functions in docker/cli cli/compose/loader/loader.go. The result is the form in which
files are merged: a dict for each service with only the Compose keys that were written, and with `env_file` folded into
`environment`.
"""

import posixpath
import re
from collections.abc import Callable, Mapping
from dataclasses import field
from functools import partial
from typing import Any

from swarmsim.api import behaviour
from swarmsim.api.records import dataclass
from swarmsim.files import FileTooLarge
from swarmsim.scenario.catalogue import read_like
from . import env_file, short_forms, units
from .candidates import Keyword, format_candidates, with_candidates, x_sim_keywords
from .measured import MEASURED, TIMES_SECTION, read_measured
from .reader import KeyPath
from .schema import service_places
from .source import Source

Body = dict[str, Any]  # the keys of a service, or of another object in the file
SECTIONS = ("services", "networks", "volumes", "secrets", "configs")
_UINT32_MASK = 0xFFFF_FFFF  # Go's conversion to uint32 drops the higher bits


@dataclass
class ComposeConfig:
    """One decoded file, or several merged files. Each section maps names to their keys."""

    services: dict[str, Body] = field(default_factory=dict)
    networks: dict[str, Body] = field(default_factory=dict)
    volumes: dict[str, Body] = field(default_factory=dict)
    secrets: dict[str, Body] = field(default_factory=dict)
    configs: dict[str, Body] = field(default_factory=dict)


class Decoder:
    """A decoder for one source that has passed the schema check. With `stand_in`, missing env files count as empty."""

    def __init__(self, source: Source, env: Mapping[str, str], stand_in: bool) -> None:
        self.source = source
        self.env = env
        self.stand_in = stand_in
        self.warnings: list[str] = []
        self.missing_files: list[str] = []

    def config(self, data: Mapping[str, Any]) -> ComposeConfig:
        """Decode the whole file."""
        config = ComposeConfig()
        for name, body in (data.get("services") or {}).items():
            config.services[name] = self.service(body, ("services", name))
        for section in SECTIONS[1:]:
            decoded = getattr(config, section)
            for name, body in (data.get(section) or {}).items():
                decoded[name] = self.top_level_object(section, name, body or {})
        return config

    def times(self, data: Mapping[str, Any]) -> dict[str, Body]:
        """Decode the measured times that the file has beside its services."""
        section = data.get(TIMES_SECTION) or {}
        if not isinstance(section, Mapping):
            self.report((TIMES_SECTION,), f"`{TIMES_SECTION}` must be a mapping; write it with `swarmsim times`")
            return {}
        times = {}
        for name, value in section.items():
            try:
                times[str(name)] = read_measured(value)
            except ValueError as error:
                self.report((TIMES_SECTION, name), f"`{TIMES_SECTION}`: `{name}`: {error}")
        return times

    def report(self, path: KeyPath, text: str) -> None:
        self.source.report(path, text)

    def report_x_sim(self, settings: Any, path: KeyPath, text: str) -> None:
        """Report a mistake in `x-sim`. An unknown key gets candidates, and so does `false` where `never` is a value."""
        key, offer = str(path[-1]), ""
        value = settings.get(key) if isinstance(settings, Mapping) else None
        keywords = x_sim_keywords()
        if text.startswith("unknown key") and ":" not in key:
            keywords += [Keyword(key, "", place=place) for place in service_places(key) if "`x-sim`" not in place]
            command = "`swarmsim docs scenario-keys` lists the keys of `x-sim`."
            text, offer = with_candidates(text, key, value, keywords, command)
        elif value is False:
            offer = format_candidates(key, value, [w for w in keywords if w.key == key and "never" in w.values])
        self.source.report(path, text, offer)

    # -- services --
    def service(self, data: Mapping[str, Any], path: KeyPath) -> Body:
        body: Body = {}
        for key, value in data.items():
            decode = _SERVICE_DECODERS.get(key)
            if decode is not None:
                decoded = self.try_decode(decode, value, (*path, key))
                if decoded is not None:
                    body[key] = decoded
            elif key == "x-sim":
                readers = {MEASURED: read_measured, "like": read_like}
                body[key] = behaviour.parse_settings(value, (*path, key), partial(self.report_x_sim, value), **readers)
            elif not key.startswith("x-"):
                body[key] = value
        self.environment(data, body, path)
        return body

    def try_decode(self, decode: Callable[[Decoder, Any, KeyPath], Any], value: Any, path: KeyPath) -> Any:
        """Return the decoded value. If it is invalid, report the problem at `path` and return None."""
        try:
            return decode(self, value, path)
        except ValueError as error:
            self.report(path, _with_hint(str(error)))
            return None

    def environment(self, data: Mapping[str, Any], body: Body, path: KeyPath) -> None:
        """Set `environment` in `body` to the variables of `env_file`, overridden by those of `environment`.

        Follows `resolveEnvironment` in loader.go.
        """
        if "env_file" not in data and "environment" not in data:
            return
        variables: dict[str, str | None] = {}
        files = data.get("env_file", [])
        names = [files] if isinstance(files, str) else files
        for index, name in enumerate(names):
            file_path = (*path, "env_file") if isinstance(files, str) else (*path, "env_file", index)
            variables |= self.from_env(self.env_file(name, file_path))
        variables |= self.from_env(body.get("environment") or {})
        body.pop("env_file", None)
        body["environment"] = variables

    def from_env(self, variables: Mapping[str, str | None]) -> dict[str, str | None]:
        """Fill in missing and empty values from the client's environment, if it has them."""
        return {name: value or self.env.get(name, value) for name, value in variables.items()}

    def env_file(self, name: str, path: KeyPath) -> dict[str, str | None]:
        if self.source.base is None:
            return {}
        file = self.source.base / name
        try:
            return env_file.parse(env_file.read_side_file(file), self.env)
        except FileNotFoundError as error:
            self.missing_files.append(name)
            if not self.stand_in:
                self.report(path, f"{error}; {env_file.MISSING_FILE_HINT}")
        except FileTooLarge as error:
            self.report(path, str(error))
        except ValueError as error:
            self.report(path, f"invalid env file ({file}): {error}; write NAME=VALUE lines")
        return {}

    # -- networks, volumes, secrets, configs --
    def top_level_object(self, section: str, name: str, data: Mapping[str, Any]) -> Body:
        path = (section, name)
        body: Body = {key: value for key, value in data.items() if not key.startswith("x-")}
        body["base"] = self.source.base  # the folder that `file` is relative to
        for key in ("labels", "driver_opts"):
            if key in body:
                body[key] = self.try_decode(_PAIRS if key == "labels" else _options, body[key] or {}, (*path, key))
        external = body.pop("external", False)
        if external is not False and external is not None:
            body["external"] = True
            self.external(section, name, external, body)
        elif section == "secrets" and body.get("driver") and body.get("file"):
            text = f"secret {name}: secret.driver and secret.file conflict; only use secret.driver"
            self.report((*path, "file"), text)
        return body

    def external(self, section: str, name: str, external: Any, body: Body) -> None:
        """Set the name of an external object, and report the keys that conflict with `external`."""
        noun, path = section.removesuffix("s"), (section, name)
        if section == "volumes":
            for key in ("driver", "driver_opts", "labels"):
                if body.get(key):
                    text = f'conflicting parameters "external" and "{key}" specified for volume "{name}"'
                    self.report((*path, key), f"{text}; remove {key}")
        old_style_name = external.get("name", "") if isinstance(external, Mapping) else ""  # external: {name: NAME}
        deprecated_since = 4 if section == "volumes" else 5  # the minor version of the file format
        if old_style_name and body.get("name"):
            text = f"{noun} {name}: {noun}.external.name and {noun}.name conflict; only use {noun}.name"
            self.report((*path, "external"), text)
        elif old_style_name and (self.source.minor or 0) >= deprecated_since:
            self.warnings.append(f"{noun} {name}: {noun}.external.name is deprecated in favor of {noun}.name")
        body["name"] = old_style_name or body.get("name") or name


def _with_hint(text: str) -> str:
    """Append a generic hint to a message that has none, because every problem must suggest a fix."""
    return text if ";" in text else f"{text}; compare it with Docker's reference"


def _go_field_name(path: KeyPath) -> str:
    """Format a path as Docker's decoder does, such as `Deploy.restart_policy.max_attempts` or `Ports[0].Target`."""
    text = ""
    for step in path[2:]:
        if isinstance(step, int):
            text += f"[{step}]"
        elif step == "healthcheck":
            text += ".HealthCheck"
        else:
            text += f".{step}" if "_" in step or step == "memory" else f".{step.capitalize()}"
    return text.removeprefix(".")


# ---- decoders of values, which all take the same arguments so that the tables below can list them --------


def _command(decoder: Decoder, value: Any, path: KeyPath) -> list[str]:
    if isinstance(value, list):
        return list(value)
    try:
        return units.split_command(value)
    except ValueError as error:
        name = "Command" if path[-1] == "command" else "Entrypoint"
        hint = "close the quotation mark" if "quote" in str(error) else "write \\\\ for a backslash"
        raise ValueError(f"error decoding '{name}': {error}; {hint}, or write a list") from None


def _pairs(default: str | None) -> Callable[[Decoder, Any, KeyPath], dict[str, str | None]]:
    """Return a decoder for a mapping or a list of NAME=VALUE. A name without a value gets `default`."""

    def decode(decoder: Decoder, value: Any, path: KeyPath) -> dict[str, str | None]:
        if isinstance(value, Mapping):
            return {key: default if item is None else units.format_scalar(item) for key, item in value.items()}
        split = [item.partition("=") for item in value]
        return {name: rest if equals else default for name, equals, rest in split}

    return decode


_PAIRS = _pairs(default="")
_VARIABLES = _pairs(default=None)


def _options(decoder: Decoder, value: Any, path: KeyPath) -> dict[str, str]:
    return {key: "" if item is None else units.format_scalar(item) for key, item in value.items()}


def _texts(decoder: Decoder, value: Any, path: KeyPath) -> list[str]:
    return [value] if isinstance(value, str) else list(value)


def _hosts(decoder: Decoder, value: Any, path: KeyPath) -> list[str]:
    """Decode `extra_hosts` to a list of `name:address`. `=` may replace the colon, and a mapping is sorted.

    Quirk: an address in a mapping is formatted with Go's `%s`, even if it is a number.
    """
    if not isinstance(value, Mapping):
        return [item.replace("=", ":", 1) for item in value]
    return sorted(name if address is None else f"{name}:{_as_text(address)}" for name, address in value.items())


def _as_text(value: Any) -> str:
    if isinstance(value, str):
        return value
    return f"%!s({'float64' if isinstance(value, float) else 'int'}={units.format_scalar(value)})"


def _duration(decoder: Decoder, value: Any, path: KeyPath) -> int:
    try:
        return units.duration(value)
    except ValueError as error:
        hint = "write a number with its unit, as 10s"
        raise ValueError(f"error decoding '{_go_field_name(path)}': {error}; {hint}") from None


def _size(decoder: Decoder, value: Any, path: KeyPath) -> int:
    try:
        return units.size(value)
    except ValueError as error:
        raise ValueError(f"error decoding '{_go_field_name(path)}': {error}; write 512M or 2G") from None


def _shared_memory(decoder: Decoder, value: Any, path: KeyPath) -> Any:
    """Reject a number for `shm_size`. Quirk: the schema allows it, but the client cannot decode it as a string."""
    if isinstance(value, str):
        return value
    kind = "float64" if isinstance(value, float) else "int"
    text = f"'shm_size' expected type 'string', got unconvertible type '{kind}', value: '{units.format_scalar(value)}'"
    raise ValueError(f'{text}; write "64M"')


def _unsigned(decoder: Decoder, value: Any, path: KeyPath) -> int:
    """Decode a number that Docker stores as an unsigned integer."""
    if value < 0:
        text = f"cannot parse '{_go_field_name(path)}', {units.format_scalar(value)} overflows uint"
        raise ValueError(f"{text}; write a number that is not negative")
    return int(value)


#: A host has no more ports than this.
_MAX_PORTS = 65_535


def _ports(decoder: Decoder, value: Any, path: KeyPath) -> list[Body]:
    all_ports: list[Body] = []
    for index, item in enumerate(value):
        item_path = (*path, index)
        ports = decoder.try_decode(_port, item, item_path) or []
        all_ports += [{**port, "at": (decoder.source, item_path)} for port in ports]
        if len(all_ports) > _MAX_PORTS:
            raise ValueError(f"a service has more than {_MAX_PORTS} ports, which is the limit")
    return all_ports


def _port(decoder: Decoder, data: Any, path: KeyPath) -> list[Body]:
    if isinstance(data, Mapping):
        present = [key for key in ("target", "published") if key in data]
        numbers = {key: _unsigned(decoder, data[key], (*path, key)) & _UINT32_MASK for key in present}
        return [{"protocol": "", "mode": "", "published": 0, "target": 0, **data, **numbers}]
    if isinstance(data, float):
        raise ValueError("error decoding 'Ports': invalid type float64 for port; write an integer")
    text = units.format_scalar(data)
    decoder.warnings += short_forms.ignored_ip_warnings(text)
    return short_forms.parse_ports(text)


def _volumes(decoder: Decoder, value: Any, path: KeyPath) -> list[Body]:
    return _decode_items(decoder, _volume, value, path)


def _decode_items(
    decoder: Decoder, decode: Callable[[Decoder, Any, KeyPath], Body], value: Any, path: KeyPath
) -> list[Body]:
    """Decode each item of a list. Each result gets the key `at`, its source and path, for later error messages."""
    items: list[Body] = []
    for index, item in enumerate(value):
        item_path = (*path, index)
        body = decoder.try_decode(decode, item, item_path)
        if body is not None:
            items.append({**body, "at": (decoder.source, item_path)})
    return items


def _volume(decoder: Decoder, data: Any, path: KeyPath) -> Body:
    if isinstance(data, Mapping):
        volume = dict(data)
    else:
        try:
            volume = short_forms.parse_volume(data)
        except ValueError as error:
            message = f"error decoding 'Volumes[{path[-1]}]': {error}"
            raise ValueError(f"{message}; write data:/var/lib/data or ./folder:/etc/folder:ro") from None
    if volume["type"] != "bind":
        return volume
    if not volume.get("source"):
        text = 'invalid mount config for type "bind": field Source must not be empty'
        raise ValueError(f"{text}; write source: ./folder")
    return {**volume, "source": _bind_path(volume["source"], decoder.env)}


def _bind_path(text: str, env: Mapping[str, str]) -> str:
    """Normalize the host path of a bind mount.

    Docker makes it absolute. We keep it relative, so that a run does not depend on the folder (docs/scenarios.md).
    """
    if text.startswith("~") and "HOME" in env:
        text = text.replace("~", env["HOME"], 1)
    if text.startswith(("/", "~", "\\\\")) or re.match(r"[a-zA-Z]:[\\/]", text):  # absolute on Unix or Windows
        return text
    clean = posixpath.normpath(text)
    return clean if clean.startswith("../") or clean in (".", "..") else f"./{clean}"


def _networks(decoder: Decoder, value: Any, path: KeyPath) -> dict[str, Body | None]:
    """Decode a service's networks. None means an attachment without settings, which merges differently from {}."""
    if isinstance(value, list):
        return dict.fromkeys(value)
    return {k: None if body is None else _attachment(decoder, body, (*path, k)) for k, body in value.items()}


def _attachment(decoder: Decoder, data: Mapping[str, Any], path: KeyPath) -> Body:
    """Decode a network attachment. Like Docker, silently drop `ipv4_address` and `ipv6_address`."""
    attachment: Body = {}
    if "aliases" in data:
        attachment["aliases"] = list(data["aliases"])
    if "driver_opts" in data:
        attachment["driver_opts"] = _options(decoder, data["driver_opts"], path)
    return attachment


def _references(decoder: Decoder, value: Any, path: KeyPath) -> list[Body]:
    """Decode a service's `secrets` or `configs`."""
    return _decode_items(decoder, _reference, value, path)


def _reference(decoder: Decoder, data: Any, path: KeyPath) -> Body:
    if isinstance(data, str):
        return {"source": data}
    reference = {key: data[key] for key in ("source", "target", "uid", "gid") if key in data}
    if "mode" in data:
        reference["mode"] = _unsigned(decoder, data["mode"], (*path, "mode")) & _UINT32_MASK
    return reference


def _healthcheck(decoder: Decoder, value: Any, path: KeyPath) -> Body:
    durations = dict.fromkeys(("interval", "timeout", "start_period", "start_interval"), _duration)
    check = _nested(decoder, value, path, {**durations, "retries": _unsigned})
    if "test" in check:
        check["test"] = ["CMD-SHELL", check["test"]] if isinstance(check["test"], str) else list(check["test"])
    return check


def _logging(decoder: Decoder, value: Any, path: KeyPath) -> Body:
    return _nested(decoder, value, path, {"options": _options})


def _ulimits(decoder: Decoder, value: Any, path: KeyPath) -> dict[str, Body]:
    limits = {}
    for name, body in value.items():
        if isinstance(body, float):
            raise ValueError(f"error decoding 'Ulimits[{name}]': invalid type float64 for ulimits; write {int(body)}")
        both = body if isinstance(body, Mapping) else {"soft": body, "hard": body}
        limits[name] = {"hard": int(both["hard"]), "soft": int(both["soft"])}
    return limits


def _deploy(decoder: Decoder, value: Any, path: KeyPath) -> Body:
    return _nested(decoder, value or {}, path, _DEPLOY)


def _nested(decoder: Decoder, data: Mapping[str, Any], path: KeyPath, rules: Mapping[str, Any]) -> Body:
    """Decode a mapping. `rules` has a decoder for each key, or further rules for a nested mapping."""
    body: Body = {}
    for key, value in data.items():
        rule = rules.get(key)
        if rule is None:
            body[key] = value
        elif isinstance(rule, Mapping):
            body[key] = _nested(decoder, value, (*path, key), rule)
        else:
            body[key] = decoder.try_decode(rule, value, (*path, key))
    return body


def _generic(decoder: Decoder, value: Any, path: KeyPath) -> list[Body]:
    """Decode generic resources to kinds and counts, dropping empty items."""
    specs = [item.get("discrete_resource_spec") or {} for item in value]
    counts = [{"kind": spec.get("kind", ""), "value": int(spec.get("value", 0))} for spec in specs]
    return [count for count in counts if count["kind"] or count["value"]]


def _signed(decoder: Decoder, value: Any, path: KeyPath) -> int:
    return int(value)


def _real(decoder: Decoder, value: Any, path: KeyPath) -> float:
    return float(value)


_UPDATE = {"parallelism": _unsigned, "delay": _duration, "monitor": _duration, "max_failure_ratio": _real}
_DEPLOY: dict[str, Any] = {
    "replicas": _unsigned,
    "labels": _PAIRS,
    "update_config": _UPDATE,
    "rollback_config": _UPDATE,
    "restart_policy": {"delay": _duration, "window": _duration, "max_attempts": _unsigned},
    "placement": {"max_replicas_per_node": _unsigned, "constraints": _texts},
    "resources": {
        "limits": {"memory": _size, "pids": _signed},
        "reservations": {"memory": _size, "generic_resources": _generic},
    },
}

#: The decoder for each key of a service that is not kept as written.
_SERVICE_DECODERS: dict[str, Callable[[Decoder, Any, KeyPath], Any]] = {
    "cap_add": _texts,
    "cap_drop": _texts,
    "command": _command,
    "configs": _references,
    "deploy": _deploy,
    "dns": _texts,
    "dns_search": _texts,
    "entrypoint": _command,
    "environment": _VARIABLES,
    "extra_hosts": _hosts,
    "healthcheck": _healthcheck,
    "labels": _PAIRS,
    "logging": _logging,
    "networks": _networks,
    "ports": _ports,
    "secrets": _references,
    "shm_size": _shared_memory,
    "stop_grace_period": _duration,
    "sysctls": _PAIRS,
    "ulimits": _ulimits,
    "volumes": _volumes,
}
