"""Writes settings as a Compose file that `docker stack deploy -c stack.yml -c FILE` merges over the stack."""

from __future__ import annotations

import copy
import io
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ruamel.yaml import YAML

from ..compose.source import KeyPath
from ..errors import printable
from ..scenario.stamp import Stamp

#: A key of a Compose file, by its path from the top, and its value.
Setting = tuple[KeyPath, Any]

FIRST_LINE = "# Written by `swarmsim survive --fix`."


def as_mapping(settings: Iterable[Setting], over: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """A later setting replaces an earlier one with the same path."""
    data: dict[Any, Any] = copy.deepcopy(dict(over or {}))
    for path, value in settings:
        part = data
        for key in path[:-1]:
            part = part.setdefault(key, {})
        part[path[-1]] = value
    return data


def as_text(settings: Iterable[Setting], version: str | None, comments: Sequence[str] = ()) -> str:
    """Docker merges only files of the same `version`."""
    data = {**({} if version is None else {"version": version}), "services": {}, **as_mapping(settings)}
    yaml, out = YAML(pure=True), io.StringIO()
    yaml.version = (1, 1)  # as Docker reads it: a service called `on` is quoted
    yaml.indent(mapping=2, sequence=4, offset=2)
    yaml.representer.ignore_aliases = lambda data: True
    yaml.dump(_plain(data), out)
    comments = [*comments, Stamp("override").comment]
    head = [FIRST_LINE, *(f"# {' '.join(printable(line).splitlines())}".rstrip() for line in comments)]
    return "\n".join([*head, out.getvalue().removeprefix("%YAML 1.1\n---\n")])


def _plain(value: Any) -> Any:
    """Without the subclasses that the reader uses to remember how a value was written."""
    if isinstance(value, dict):
        return {str(key): _plain(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_plain(item) for item in value]
    return next((kind(value) for kind in (bool, int, float, str) if isinstance(value, kind)), value)
