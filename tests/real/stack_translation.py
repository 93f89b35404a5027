"""Rewrites a stack file so that the lab can run it. A change between two files remains a change of the same kind.

Everything else stays as it was written, including variables and mistakes, because Docker's client has to judge it.
"""

import hashlib
import json
import posixpath
import re
import shlex
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError
from ruamel.yaml.nodes import MappingNode, SequenceNode

from swarmsim.scenario.compose.interpolation import substitute
from .engine import LabError

#: The entrypoint of every image. It ignores its arguments, and runs for `LAB_SECONDS` or until it is stopped.
IDLE = ("/bin/sh", "-c", "trap exit TERM; sleep ${LAB_SECONDS:-1000000} & wait", "idle")
#: Replaces the root of a host in bind mounts. Each host has its own /opt.
HOST_ROOT = "/opt/lab"
#: Docker creates these files in every container, so a folder cannot be mounted on them.
_FILE_TARGETS = ("/etc/hostname", "/etc/hosts", "/etc/resolv.conf")
_LOCAL_LOG_DRIVERS = ("json-file", "local", "none")


class Plain(str):
    """A scalar without quotes. It is written back as it is, because YAML parsers disagree about `0440` or `no`."""


@dataclass
class Translation:
    """A translated stack file, and what must exist before it is deployed."""

    text: str = ""
    services: list[str] = field(default_factory=list)
    #: The names under which the nodes need busybox.
    images: list[str] = field(default_factory=list)
    #: The sources of bind mounts, and whether each is a file. A relative path starts in the translated file's folder.
    binds: dict[str, bool] = field(default_factory=dict)
    #: The content of secrets, configs and `env_file`s, by their new names.
    files: dict[str, bytes] = field(default_factory=dict)
    #: The kind and the name of each external network, secret and config.
    externals: list[tuple[str, str]] = field(default_factory=list)
    #: The node labels that constraints ask for.
    node_labels: dict[str, str] = field(default_factory=dict)


def translate(text: str, env: Mapping[str, str], read: Callable[[str], bytes]) -> Translation:
    """`read` returns a file that the stack refers to, or raises `OSError`."""
    try:
        stack = _data(YAML(typ="base", pure=True).compose(text))
    except (YAMLError, RecursionError) as error:
        raise LabError(f"the stack file is not valid YAML: {error}") from None
    if not isinstance(stack, dict):
        raise LabError("the stack file is not a mapping")
    translator = _Translator(env, read)
    for name, service in _mapping(stack, "services").items():
        translator.result.services.append(str(name))
        translator.service(_mapping(service))
    for volume in _mapping(stack, "volumes").values():
        _use_local_driver(_mapping(volume))
    for kind in ("network", "secret", "config"):
        for name, definition in _mapping(stack, f"{kind}s").items():
            translator.definition(kind, name, _mapping(definition))
    translator.result.text = "\n".join(_lines(stack)) + "\n"
    return translator.result


class _Translator:
    def __init__(self, env: Mapping[str, str], read: Callable[[str], bytes]) -> None:
        self._env, self._read = env, read
        self.result = Translation()

    def _value(self, text: object) -> str:
        with suppress(ValueError):
            return substitute(str(text), self._env, lambda _: None)
        return str(text)

    def service(self, service: dict[str, Any]) -> None:
        if "image" in service:
            image = self._value(service["image"])
            if "@" in image:  # only a registry can give an image a digest
                service["image"] = image = f"lab:{_digest(image.encode())}"
            self.result.images.append(image)
        if entrypoint := service.get("entrypoint"):
            idle, is_list = [word.replace("$", "$$") for word in IDLE], isinstance(entrypoint, list)
            service["entrypoint"] = [*idle, *entrypoint] if is_list else f"{shlex.join(idle)} {entrypoint}"
        if test := _mapping(service, "healthcheck").get("test"):
            service["healthcheck"]["test"] = _passing(test)
        if files := service.get("env_file"):
            service["env_file"] = list(map(self._file, files)) if isinstance(files, list) else self._file(files)
        if isinstance(service.get("volumes"), list):
            service["volumes"] = list(map(self._mount, service["volumes"]))
        for constraint in _mapping(service, "deploy", "placement").get("constraints") or ():
            if label := re.fullmatch(r"(?i)node\.labels\.(\S+?)\s*==\s*(.+)", self._value(constraint).strip()):
                self.result.node_labels[label[1]] = label[2]
        self._move_to_labels(service)

    def _move_to_labels(self, service: dict[str, Any]) -> None:
        """A change of a container label replaces the tasks, as a change of these settings does."""
        limits = _mapping(service, "deploy", "resources", "limits")
        with suppress(KeyError, ValueError):
            _add_label(service, "cpus", float(self._value(limits["cpus"])))
            del limits["cpus"]
        if not re.fullmatch(r"[\d:]*", user := self._value(service.get("user", ""))):
            _add_label(service, "user", user)
            del service["user"]
        if self._value(_mapping(service, "logging").get("driver", "none")) not in _LOCAL_LOG_DRIVERS:
            _add_label(service, "logging", service.pop("logging"))

    def _mount(self, mount: Any) -> Any:
        if isinstance(mount, dict):
            if mount.get("type") == "bind" and "source" in mount:
                mount["source"] = self._bind(self._value(mount["source"]), self._value(mount.get("target")))
            return mount
        source, *rest = self._value(mount).split(":")
        if not rest or not source.startswith((".", "/", "~")):
            return mount
        return ":".join([self._bind(source, rest[0]), *rest])

    def _bind(self, source: str, target: str) -> str:
        if source.startswith(("/", "~")) or ".." in source.split("/"):
            source = f"{HOST_ROOT}/{source.removeprefix('/').replace('..', 'parent')}"
        self.result.binds[source] = target in _FILE_TARGETS
        return source.replace("$", "$$")

    def _file(self, path: Any) -> Any:
        """Name the file after its content, so that its old and its new version can be in one folder."""
        try:
            content = self._read(self._value(path))
        except OSError:
            return path
        name = f"{_digest(content)}-{posixpath.basename(self._value(path))}"
        self.result.files[name] = content
        return f"./{name}"

    def definition(self, kind: str, name: str, definition: dict[str, Any]) -> None:
        if "file" in definition:
            definition["file"] = self._file(definition["file"])
        external = definition.get("external", "false")
        if isinstance(external, dict) or self._value(external).lower() in ("true", "yes", "on", "y"):
            name = self._value(_mapping(external).get("name") or definition.get("name") or name)
            if kind != "network" or name not in ("host", "bridge", "none"):
                self.result.externals.append((kind, name))


def _passing(test: Any) -> Any:
    """Return a health test that passes the original one to `true`."""
    if isinstance(test, str):
        return f"true {shlex.quote(test)}"
    match test:
        case ["CMD", *words]:
            return ["CMD", "true", *words]
        case ["CMD-SHELL", str(script), *words]:
            return ["CMD-SHELL", _passing(script), *words]
    return test


def _use_local_driver(volume: dict[str, Any]) -> None:
    """The lab has no plugins and no file servers. A volume's labels are part of each mount, as its driver is."""
    if volume.get("driver", "local") != "local":
        _add_label(volume, "driver", volume.pop("driver"))
    if (options := _mapping(volume, "driver_opts")) and options.get("type") != "tmpfs":
        _add_label(volume, "driver_opts", volume.pop("driver_opts"))


def _add_label(owner: dict[str, Any], name: str, setting: object) -> None:
    value = _digest(json.dumps(setting, sort_keys=True).encode())
    if isinstance(owner.get("labels"), list):
        owner["labels"].append(f"lab.{name}={value}")
    else:
        owner["labels"] = {**_mapping(owner, "labels"), f"lab.{name}": value}


def _digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:8]


def _mapping(data: Any, *keys: str) -> dict[str, Any]:
    """Return the mapping under the keys, or an empty one if there is none."""
    for key in keys:
        data = _mapping(data).get(key)
    return data if isinstance(data, dict) else {}


def _data(node: Any) -> Any:
    """Convert a YAML node to dicts, lists and strings. Each alias becomes a copy, so that it is translated once."""
    if isinstance(node, SequenceNode):
        return [_data(item) for item in node.value]
    if isinstance(node, MappingNode):
        own = {_data(key): _data(value) for key, value in node.value}
        bases = own.pop("<<", [])
        for base in bases if isinstance(bases, list) else [bases]:
            own |= {key: value for key, value in _mapping(base).items() if key not in own}
        return own
    return node and (node.value if node.style or "\n" in node.value else Plain(node.value))


def _lines(data: dict[str, Any] | list[Any]) -> Iterator[str]:
    is_list = isinstance(data, list)
    for key in data:
        head, value = ("-", key) if is_list else (f"{_scalar(key)}:", _mapping(data)[key])
        if value and isinstance(value, dict | list):
            yield head
            yield from (f"  {line}" for line in _lines(value))
        else:
            yield f"{head} {_scalar(value)}".rstrip()


def _scalar(value: object) -> str:
    return value if isinstance(value, Plain) else json.dumps(value, ensure_ascii=False)
