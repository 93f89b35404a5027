"""Writes a scenario's `words` as a YAML file that loads as the same scenario."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ..compose.reader import STANDARD_INPUT
from ..errors import printable, relative
from ..workload.deploy import FOLDER_END
from .stamp import Stamp

Words = dict[str, Any]

#: Strings that YAML reads as themselves, also inside a list or mapping.
_PLAIN = re.compile(r"[A-Za-z][\w./-]*|(\d+(us|ms|s|m|h|d))+(\.\.(\d+(us|ms|s|m|h|d))+)?|[a-z][\w.-]*( \+ \w+)+")
_NOT_PLAIN = frozenset(["true", "false", "null", "yes", "no", "on", "off", "y", "n"])
#: Characters that JSON leaves as they are, but that YAML rejects or reads as line breaks.
_ESCAPED = re.compile("[\x7f-\x9f\u2028\u2029\ud800-\udfff\ufeff\ufffe\uffff]")


def as_file(words: Words, comments: Sequence[str], stamp: Stamp | None = None) -> str:
    """The words as a scenario file: one line for each entry, expectation and service."""
    comments = [*comments, (stamp or Stamp()).comment]
    lines = [f"# {line}" for comment in comments for line in printable(comment).split("\n")]
    for key, value in words.items():
        if isinstance(value, list) and value and isinstance(value[0], dict):
            lines += [f"{key}:", *(f"  - {as_flow(item)}" for item in value)]
        elif key != "cluster" and isinstance(value, dict) and value:
            lines += [f"{key}:", *(f"  {as_flow(name)}: {as_flow(item)}" for name, item in value.items())]
        elif key == "cluster" or value not in ([], {}, None):
            lines.append(f"{key}: {as_flow(value)}")
    return "\n".join(lines) + "\n"


def recording(words: Words, command: Sequence[str] | None, **more: Any) -> Words:
    """The keys of a scenario that failed with this command."""
    return {**words, "command": {**words.get("command", {}), "run": list(command), **more}} if command else words


def as_flow(value: Any) -> str:
    """One value on one line."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{as_flow(k)}: {as_flow(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(as_flow, value)) + "]"
    if isinstance(value, type):
        from ..components.named import name_of

        value = name_of(value)
    if isinstance(value, str) and _PLAIN.fullmatch(value) and value.lower() not in _NOT_PLAIN:
        return value
    return _ESCAPED.sub(lambda found: f"\\u{ord(found[0]):04x}", json.dumps(value, ensure_ascii=False))


def moved(words: Words, source: str, target: str | None, same_digest: bool = False) -> Words:
    """The words of the file `source` for saving as `target`: their relative paths lead to the same files from there.

    The trace, and so the digest, has the paths of stack files as they are written. With `same_digest`, they become
    `FOLDER/./PATH`, of which the trace has only `PATH`. Without a `target` the paths become absolute, for a file that
    may be saved anywhere.
    """
    folder = os.path.dirname(source)

    def from_target(path: str) -> str:
        if target is None:
            return Path(os.path.abspath(path)).as_posix()
        return relative(path, os.path.realpath(Path(target).parent))

    def paths(value: Any, in_trace: bool) -> Any:
        if isinstance(value, list):
            return [paths(one, in_trace) for one in value]
        if not isinstance(value, str) or value == STANDARD_INPUT or os.path.isabs(value) or value.startswith("$"):
            return value
        if not in_trace:
            return from_target(os.path.join(folder, value))
        before, _, written = value.partition(FOLDER_END) if FOLDER_END in value else ("", "", value)
        way = from_target(os.path.realpath(os.path.join(folder, before)))
        return written if way == "." and FOLDER_END not in written else f"{way}{FOLDER_END}{written}"

    def under(key: str, body: Any, in_trace: bool = False) -> Any:
        return {**body, key: paths(body[key], in_trace)} if isinstance(body, Mapping) and key in body else body

    def stack(item: Any) -> Any:
        return under("file", paths(item, same_digest), same_digest)

    def entry(item: Any) -> Any:
        item = under("deploy", item, same_digest)
        return {**item, "service": under("env_file", item["service"])} if "service" in item else item

    out = dict(words)
    if "stack" in out:
        out["stack"] = stack(out["stack"])
    for key, each in (("stacks", stack), ("timeline", entry)):
        if out.get(key):
            out[key] = [each(item) for item in out[key]]
    for section, key in (("services", "env_file"), ("secrets", "file"), ("configs", "file")):
        if out.get(section):
            out[section] = {name: under(key, body) for name, body in out[section].items()}
    return out


__all__ = ["as_file", "as_flow", "moved", "recording"]
