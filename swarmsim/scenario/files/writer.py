"""Writes a scenario's `data` as a YAML file that loads as the same scenario."""

import json
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from swarmsim.errors import relative_path
from swarmsim.text import printable
from ..compose.reader import STANDARD_INPUT
from ..steps.deploy import FOLDER_END
from .hidden_values import with_placeholders
from .stamp import Stamp

ScenarioData = dict[str, Any]

#: Strings that need no quotes, even in a list or mapping: names, durations (`1s..2s`) and times (`crash + 5s`).
_PLAIN = re.compile(r"[A-Za-z][\w./-]*|(\d+(us|ms|s|m|h|d))+(\.\.(\d+(us|ms|s|m|h|d))+)?|[a-z][\w.-]*( \+ \w+)+")
_NOT_PLAIN = frozenset(["true", "false", "null", "yes", "no", "on", "off", "y", "n"])
#: Characters that JSON leaves as they are, but that YAML rejects or reads as line breaks.
_ESCAPED = re.compile("[\x7f-\x9f\u2028\u2029\ud800-\udfff\ufeff\ufffe\uffff]")


def as_file(data: ScenarioData, comments: Sequence[str], stamp: Stamp | None = None) -> str:
    """Format the data as a scenario file, with one line for each entry, expectation and service."""
    data = with_placeholders(data)
    comments = [*comments, (stamp or Stamp()).comment]
    lines = [f"# {line}" for comment in comments for line in printable(comment).split("\n")]
    for key, value in data.items():
        if isinstance(value, list) and value and isinstance(value[0], dict):
            lines += [f"{key}:", *(line for item in value for line in _item_lines(item))]
        elif key == "stack" and isinstance(value, dict):
            lines += _block_lines({key: value}, depth=4)
        elif key != "cluster" and isinstance(value, dict) and value:
            lines += [f"{key}:", *(f"  {as_flow(name)}: {as_flow(item)}" for name, item in value.items())]
        elif key == "cluster" or value not in ([], {}, None):
            lines.append(f"{key}: {as_flow(value)}")
    return "\n".join(lines) + "\n"


def _item_lines(item: Any) -> list[str]:
    if not isinstance(item, Mapping) or "content" not in item:
        return [f"  - {as_flow(item)}"]
    first, *others = _block_lines(item, depth=3)
    return [f"  - {first}", *(f"    {line}" for line in others)]


def _block_lines(mapping: Mapping[str, Any], depth: int, is_expanded: bool = False) -> list[str]:
    """Give each key a line. Within `stack` and its `content`, so do the keys below, down to each service."""
    lines = []
    for key, value in mapping.items():
        if depth > 1 and isinstance(value, Mapping) and value and (is_expanded or key in ("stack", "content")):
            below = _block_lines(value, depth - 1, is_expanded or key == "content")
            lines += [f"{as_flow(key)}:", *(f"  {line}" for line in below)]
        else:
            lines.append(f"{as_flow(key)}: {as_flow(value)}")
    return lines


def with_recorded_command(data: ScenarioData, command: Sequence[str] | None, **other_keys: Any) -> ScenarioData:
    """Return the data with a record of the user's command under `command.run`, if there is a command."""
    return {**data, "command": {**data.get("command", {}), "run": list(command), **other_keys}} if command else data


def as_flow(value: Any) -> str:
    """Format a value as one line of YAML."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{as_flow(k)}: {as_flow(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(as_flow, value)) + "]"
    if isinstance(value, type):
        from swarmsim.components.loader import name_of

        value = name_of(value)
    if isinstance(value, str) and _PLAIN.fullmatch(value) and value.lower() not in _NOT_PLAIN:
        return value
    return _ESCAPED.sub(lambda match: f"\\u{ord(match[0]):04x}", json.dumps(value, ensure_ascii=False))


def relocate_paths(data: ScenarioData, source: str, target: str | None, same_digest: bool = False) -> ScenarioData:
    """Rewrite the relative paths in the data of the file `source`, so that they work from the file `target`.

    The trace, and therefore the digest, contains the paths of stack files as written. With `same_digest`, these paths
    become `FOLDER/./PATH`, of which the trace records only `PATH`. Without a `target`, paths become absolute, so that
    the file can be saved anywhere.
    """
    relocator = _Relocator(os.path.dirname(source), target, same_digest)

    result = dict(data)
    if "stack" in result:
        result["stack"] = relocator.relocate_stack(result["stack"])
    for key, relocate_item in (
        ("stacks", relocator.relocate_stack),
        ("timeline", relocator.relocate_entry),
        ("components", relocator.relocate_component),
    ):
        if result.get(key):
            result[key] = [relocate_item(item) for item in result[key]]
    for section, key in (("services", "env_file"), ("secrets", "file"), ("configs", "file")):
        if result.get(section):
            result[section] = {name: relocator.relocate_key(key, body) for name, body in result[section].items()}
    return result


class _Relocator:
    """Rewrites paths that are relative to `folder`, with a method for each kind of value that can hold one."""

    def __init__(self, folder: str, target: str | None, same_digest: bool) -> None:
        self.folder, self.target, self.same_digest = folder, target, same_digest

    def from_target(self, path: str) -> str:
        if self.target is None:
            return Path(os.path.abspath(path)).as_posix()
        return relative_path(path, os.path.realpath(Path(self.target).parent))

    def relocate(self, value: Any, in_trace: bool) -> Any:
        """Rewrite a path or a list of paths. With `in_trace`, the part that the trace records stays the same."""
        if isinstance(value, list):
            return [self.relocate(item, in_trace) for item in value]
        if not isinstance(value, str) or value == STANDARD_INPUT or os.path.isabs(value) or value.startswith("$"):
            return value
        if not in_trace:
            return self.from_target(os.path.join(self.folder, value))
        # The path may have been relocated before, and then already has the form FOLDER/./PATH.
        old_prefix, _, traced_path = value.partition(FOLDER_END) if FOLDER_END in value else ("", "", value)
        prefix = self.from_target(os.path.realpath(os.path.join(self.folder, old_prefix)))
        # The trace drops everything up to the first `/./`, so a path that has its own `/./` needs even the prefix ".".
        return traced_path if prefix == "." and FOLDER_END not in traced_path else f"{prefix}{FOLDER_END}{traced_path}"

    def relocate_key(self, key: str, body: Any, in_trace: bool = False) -> Any:
        if not isinstance(body, Mapping) or key not in body or "content" in body:
            return body
        return {**body, key: self.relocate(body[key], in_trace)}

    def relocate_stack(self, item: Any) -> Any:
        # `relocate` handles an item that is a path, and `relocate_key` handles one that is a mapping with `file`.
        return self.relocate_key("file", self.relocate(item, self.same_digest), self.same_digest)

    def relocate_entry(self, item: Any) -> Any:
        if "do" in item:
            return {**item, "do": [self.relocate_entry(step) for step in item["do"]]}
        item = self.relocate_key("deploy", item, self.same_digest)
        return {**item, "service": self.relocate_key("env_file", item["service"])} if "service" in item else item

    def relocate_component(self, name: Any) -> Any:
        """Put the folder before a module that the new file would not find beside it or in the working directory."""
        from swarmsim.components.modules import find_homes

        if not isinstance(name, str):
            return name
        prefix, _, plain = name.rpartition("/")
        home = next(iter(find_homes(plain.partition(":")[0], os.path.join(self.folder, "file"), prefix)), None)
        if home is None or (Path(home) == Path.cwd() and not prefix):
            return plain
        return f"{self.from_target(home)}/{plain}".removeprefix("./")
