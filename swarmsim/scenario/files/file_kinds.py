"""Decides whether a YAML file is a scenario, a stack file, or a file for another program.

A file is a scenario if it has a top-level key that only scenarios have, even a misspelled one. Any other mapping is
treated as a stack file, so that unknown keys get the error message of Docker's client.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Literal

from swarmsim.errors import ScenarioError
from swarmsim.files import decode_text, read_start
from swarmsim.text import closest_match
from ..compose.reader import Lines, parse_yaml, read_text
from ..language.schema import COMPOSE_KEYS

_RUN_KEYS = (
    "timeline", "expect", "checks", "strict", "without", "components", "budget", "duration", "stop_at", "seed", "name",
    "pins",
)  # fmt: skip
#: The top-level keys of a scenario.
TOP_KEYS = ("cluster", "stack", "stacks", "env", "depends_on", "command", "now", *COMPOSE_KEYS, *_RUN_KEYS)
#: The top-level keys of a `docker compose` file.
STACK_KEYS = ("version", "name", "include", "models", *COMPOSE_KEYS)
#: The top-level keys that only scenarios have.
SCENARIO_KEYS = tuple(key for key in TOP_KEYS if key not in STACK_KEYS)

#: A key at the start of a line, or the first one of a file in JSON style.
_TOP_KEY = re.compile(r"""^(?:\{\s*)?["']?([\w.-]+)["']?[ \t]*:""", re.MULTILINE)

FileKind = Literal["scenario", "stack", "other"]


def is_stack(path: str) -> bool:
    """Return True if the file is a stack file. Raise `ScenarioError` if it is not valid YAML."""
    return is_stack_data(parse_by_kind(read_text(path), path)[0])


def parse_by_kind(text: str, file: str) -> tuple[Any, Lines]:
    """Parse a text with Docker's YAML rules, unless it is no stack file and needs the rules of a scenario."""
    try:
        return parse_yaml(text, file=file, version="1.1")
    except ScenarioError:
        with suppress(ScenarioError):
            data, lines = parse_yaml(text, file=file)
            if not is_stack_data(data):
                return data, lines
        raise


def is_stack_data(data: Any) -> bool:
    if not isinstance(data, Mapping) or not data or describe_foreign_file(data):
        return False
    return not any(_closest_key(str(key)) in SCENARIO_KEYS for key in data)


def kind_of(path: str) -> FileKind:
    """Guess the intended kind of a file, even if it has mistakes. `other` is YAML for another program.

    Keys such as `env` and `components` are common elsewhere, so they indicate a scenario only together with `services`.
    """
    literal_keys = [key for key in _top_keys(path) if not key.startswith("x-")]
    keys = [_closest_key(key) for key in literal_keys]
    if "cluster" in literal_keys:
        return "scenario"
    if 2 * keys.count("") > len(keys):  # most keys resemble none that we know
        return "other"
    if any(key in ("cluster", "timeline", "expect", "stack", "stacks") for key in keys):
        return "scenario"
    if "services" not in keys:
        return "other"
    return "scenario" if any(key in SCENARIO_KEYS for key in keys) else "stack"


def _top_keys(path: str) -> list[str]:
    """Return the file's top-level keys. If it is not valid YAML, return everything that looks like one."""
    try:
        data, _ = parse_by_kind(read_text(path), path)
    except ScenarioError:
        try:
            return _TOP_KEY.findall(read_text(path))
        except ScenarioError:
            return _TOP_KEY.findall(_read_beginning(path))
    return [str(key) for key in data] if isinstance(data, Mapping) and not describe_foreign_file(data) else []


def _read_beginning(path: str) -> str:
    """Return the first MiB of a file that is too large or is not UTF-8."""
    try:
        return decode_text(read_start(path, 1 << 20), "replace")
    except OSError:
        return ""


def _closest_key(key: str) -> str:
    """Return the top-level key of a scenario or stack file that `key` equals or resembles, or ""."""
    if key.startswith("x-"):
        return ""
    return closest_match(key.lower(), [*SCENARIO_KEYS, *STACK_KEYS], cutoff=0.7)


def describe_foreign_file(data: Any) -> str:
    """Describe a Kubernetes or Chaos Mesh file and what to write instead. Return "" for any other data."""
    if not isinstance(data, Mapping):
        return ""
    kind, version = data.get("kind"), data.get("apiVersion")
    if not isinstance(kind, str) or not isinstance(version, str):
        return ""
    if version.startswith("chaos-mesh.org/"):
        hint = "write faults into the `timeline` of a scenario; `swarmsim list faults` shows them"
        return f"a Chaos Mesh experiment, {kind}; {hint}"
    return f"a Kubernetes manifest, {kind}; write its containers as `services` of a Compose file"
