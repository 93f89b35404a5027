"""Quotes the keys of a stack file, and shows a change to them as a diff, without revealing a secret.

The text is built from the parsed data before variables are substituted. A raw line could have a password in a comment,
or in another key on the same line. A value is shown only if its key is listed as harmless, and is `…` otherwise.
"""

import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from swarmsim.blocks import Excerpt
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.loader import Stack
from swarmsim.scenario.compose.reader import STANDARD_INPUT, KeyPath
from swarmsim.scenario.compose.scalars import resolve_in_stack
from swarmsim.text import without_secrets
from .finding import Setting

HIDDEN = "…"
MAX_LENGTH = 90
#: The keys of a service, network, volume, secret or config whose values are shown, apart from `_FREE_TEXT` below them.
_HARMLESS = frozenset((
    "attachable", "cap_add", "cap_drop", "configs", "container_name", "depends_on", "deploy", "dns", "dns_search",
    "driver", "env_file", "expose", "external", "file", "healthcheck", "hostname", "image", "init", "internal", "ipam",
    "isolation", "logging", "name", "network_mode", "networks", "oom_score_adj", "ports", "privileged", "read_only",
    "restart", "secrets", "shm_size", "stdin_open", "stop_grace_period", "stop_signal", "template_driver", "tmpfs",
    "tty", "ulimits", "user", "volumes", "working_dir", "x-sim",
))  # fmt: skip
_FREE_TEXT = ("labels", "test", "options", "driver_opts")
_SECTIONS = ("services", "networks", "volumes", "secrets", "configs")
#: The mappings that may also be written as a list of `NAME=VALUE`. Their names are shown.
_PAIRS = ("environment", "labels", "sysctls")
_NAME_AND_VALUE = re.compile(r"([\w.-]+)=(.*)", re.DOTALL)
#: Matches a value that is one variable, with or without a default.
_ONE_VARIABLE = re.compile(r"\$\{(\w+)(:?[-?][^}]*)?\}")
#: Matches text that needs no quotes. Inside `[...]` or `{...}`, a variable still does; see `_in_flow`.
_PLAIN = re.compile(r"(?!.*(: | #))[\w/.~$…]([\w/.~$…:=!@+* -]|(?<=\$)\{[^{},]*\})*(?<![ :])")
_ABSENT: Any = object()


def excerpt(stack: Stack, path: KeyPath) -> Excerpt:
    """Quote the key at `path`, or else name its closest parent. A name under `environment` or `labels` is a key too."""
    path = _as_in_file(stack, path)
    where = origin.locate(stack, path)
    name = where.name if os.path.isabs(where.file) or where.file == STANDARD_INPUT else where.file
    existing = next((path[:n] for n in range(len(path), 0, -1) if _value_at(stack, path[:n]) is not _ABSENT), ())
    if not existing:
        return Excerpt(where.file, where.line, "", name)
    value = _value_at(stack, existing)
    text = format_value(existing, value)
    key = "-" if isinstance(existing[-1], int) else f"{existing[-1]}:"
    is_service = existing[0] == "services" and len(existing) <= 2
    is_block = isinstance(value, Mapping) and key != "-" and (existing != path or len(text) > MAX_LENGTH - len(key))
    if value is None or is_service or is_block:
        return Excerpt(where.file, where.line, key, name)
    return Excerpt(where.file, where.line, _shorten(f"{key} {text}"), name)


def written(stack: Stack, path: KeyPath) -> str | None:
    """Return the value at `path` on one line, as the last file that sets it has it. Return None if no file does."""
    actual = _as_in_file(stack, path)
    value = _value_at(stack, actual)
    if value is _ABSENT:
        return None
    return _shorten(format_value(path, value if actual == path else value.partition("=")[2]))


def as_mapping(settings: Iterable[Setting], over: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Merge settings into a nested dict, starting from a copy of `over`. Later settings replace earlier ones."""
    data: dict[Any, Any] = dict(over or {})
    for path, value in settings:
        part = data
        for key in path[:-1]:
            part[key] = dict(part[key]) if isinstance(part.get(key), Mapping) else {}
            part = part[key]
        part[path[-1]] = value
    return data


def diff(stack: Stack, settings: Iterable[Setting], *, appends: bool = False) -> tuple[str, ...]:
    """Show how to edit the file so that each path has its value. A value of None removes the key.

    With `appends`, a service's lists keep their existing items, as when Docker merges an override file.
    """
    changes = as_mapping(settings)
    services = changes.pop("services", {})
    return (*_diff(stack, ("services",), services, "", appends), *_diff(stack, (), changes, "", False))


def _diff(stack: Stack, parent: KeyPath, changes: Mapping[Any, Any], indent: str, appends: bool) -> Iterator[str]:
    for key, new in changes.items():
        path = (*parent, key)
        old = _value_at(stack, _as_in_file(stack, path))
        start = f"{indent}-" if isinstance(key, int) else f"{indent}{_format_scalar(key)}:"
        if isinstance(new, Mapping) and new:
            if below := list(_diff(stack, path, new, indent + "  ", appends)):
                yield from (f"{'+' if old is _ABSENT else ' '} {start}", *below)
            continue
        if appends and isinstance(old, list) and isinstance(new, list):
            new = [*old, *(item for item in new if item not in old)]
        if old is not _ABSENT and (old != new or new is None):
            yield f"- {start} {written(stack, path)}"
        if new is not None and old != new:
            yield f"+ {start} {format_value(path, new)}"


def _value_at(stack: Stack, path: KeyPath) -> Any:
    """Return the value in the last file that has the key, or `_ABSENT`."""
    for data in reversed(origin.file_contents(stack)):
        for key in path:
            is_item = isinstance(data, list) and isinstance(key, int) and 0 <= key < len(data)
            data = data[key] if is_item or (isinstance(data, Mapping) and key in data) else _ABSENT
        if data is not _ABSENT:
            return data
    return _ABSENT


def _as_in_file(stack: Stack, path: KeyPath) -> KeyPath:
    """Replace a name at the end of the path by its index, if the file has a list of `NAME=VALUE` there."""
    items = _value_at(stack, path[:-1]) if len(path) > 3 and path[-2] in _PAIRS else None
    names = [str(item).partition("=")[0] for item in items] if isinstance(items, list) else []
    return (*path[:-1], names.index(str(path[-1]))) if path and path[-1] in names else path


def format_value(path: KeyPath, value: Any) -> str:
    """Format a value as one line of YAML, and hide whatever could be a secret."""
    has_names = any(key in _PAIRS for key in path[2:][-1:])
    if not _is_harmless(path) and not has_names:
        is_pair = len(path) > 3 and path[-2] in _PAIRS and isinstance(path[-1], int)
        pair = _NAME_AND_VALUE.fullmatch(str(value)) if is_pair else None
        return f"{pair[1]}={_hide(pair[2])}" if pair else _hide(value)
    if isinstance(value, Mapping):
        pairs = (f"{key}: {_in_flow(format_value((*path, key), item))}" for key, item in value.items())
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(_in_flow(format_value((*path, index), item)) for index, item in enumerate(value)) + "]"
    if not _is_harmless(path):
        return HIDDEN
    return _format_scalar(without_secrets(value, value) if isinstance(value, str) else value)  # it may be misplaced


def _format_scalar(value: Any) -> str:
    is_plain = isinstance(value, str) and _PLAIN.fullmatch(value) and resolve_in_stack(value) == value
    return value if is_plain else json.dumps(value, ensure_ascii=False, default=str)


def _in_flow(text: str) -> str:
    """Quote a plain YAML value with `${NAME}`, whose braces are not allowed inside `[...]` or `{...}`."""
    is_plain = not text.startswith(('"', "[", "{"))
    return json.dumps(text, ensure_ascii=False) if is_plain and "{" in text else text


def _is_harmless(path: KeyPath) -> bool:
    """Return whether the value may be shown. For a mapping or a list, each item has to be checked as well."""
    if path[:1] == ("version",):
        return True
    if not path or path[0] not in _SECTIONS:
        return False
    below = path[3:]
    return len(path) < 3 or (path[2] in _HARMLESS and not any(k in _FREE_TEXT or str(k)[:2] == "x-" for k in below))


def _hide(value: Any) -> str:
    """Return `…`, or the name of the variable if the value consists of one."""
    variable = _ONE_VARIABLE.fullmatch(value) if isinstance(value, str) else None
    return f"${{{variable[1]}}}" if variable else HIDDEN


def _shorten(text: str) -> str:
    return text if len(text) <= MAX_LENGTH else f"{text[: MAX_LENGTH - 1]}…"
