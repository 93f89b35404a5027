"""What a YAML file is: a scenario, a stack file, or something that only looks like one of them.

A file with a word that only scenarios have is a scenario, also where the word is misspelt. Every other mapping is a
stack file, whatever else stands at its top: Docker's client has its own words for a key that it does not know.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Mapping
from typing import Any, Literal

from ..compose.reader import read_text, read_yaml
from ..errors import ScenarioError
from .schema import COMPOSE_KEYS

_RUN = ("timeline", "expect", "checks", "without", "components", "budget", "duration", "stop_at", "seed", "name")
#: Keys at the top of a scenario.
TOP_KEYS = ("cluster", "stack", "stacks", "env", "depends_on", "command", *COMPOSE_KEYS, *_RUN)
#: Keys that stand at the top of files for `docker compose`.
STACK_KEYS = ("version", "name", "include", "models", *COMPOSE_KEYS)
#: Keys at the top that no stack file has.
SCENARIO_KEYS = tuple(key for key in TOP_KEYS if key not in STACK_KEYS)

#: A key at the start of a line, or the first one of a file in JSON style.
_TOP_KEY = re.compile(r"""^(?:\{\s*)?["']?([\w.-]+)["']?[ \t]*:""", re.MULTILINE)

Kind = Literal["scenario", "stack", "other"]


def is_stack(path: str) -> bool:
    """Is it a stack file? Raises `ScenarioError` where it is no YAML."""
    data, _ = read_yaml(path, version="1.1")
    if not isinstance(data, Mapping) or not data or foreign(data):
        return False
    return not any(_meant(str(key)) in SCENARIO_KEYS for key in data)


def kind_of(path: str) -> Kind:
    """What a file is meant to be, even if it has mistakes. `other` is for YAML that belongs to another program.

    Keys such as `env` and `components` are common in other files, so they make a scenario only beside `services`.
    """
    written = [key for key in _top_keys(path) if not key.startswith("x-")]
    keys = [_meant(key) for key in written]
    if "cluster" in written:
        return "scenario"
    if 2 * keys.count("") > len(keys):
        return "other"
    if any(key in ("cluster", "timeline", "expect", "stack", "stacks") for key in keys):
        return "scenario"
    if "services" not in keys:
        return "other"
    return "scenario" if any(key in SCENARIO_KEYS for key in keys) else "stack"


def _top_keys(path: str) -> list[str]:
    """Of a file that is not valid YAML, whatever looks like one."""
    try:
        data, _ = read_yaml(path, version="1.1")
    except ScenarioError:
        try:
            return _TOP_KEY.findall(read_text(path))
        except ScenarioError:
            return _TOP_KEY.findall(_beginning(path))
    return [str(key) for key in data] if isinstance(data, Mapping) and not foreign(data) else []


def _beginning(path: str) -> str:
    """Of a file that is too large or not UTF-8."""
    try:
        with open(path, encoding="utf-8-sig", errors="replace") as file:
            return file.read(1 << 20)
    except OSError:
        return ""


def _meant(key: str) -> str:
    """The key of a scenario or stack file that this one is or resembles; "" if there is none."""
    if key.startswith("x-"):
        return ""
    close = difflib.get_close_matches(key.lower(), [*SCENARIO_KEYS, *STACK_KEYS], n=1, cutoff=0.7)
    return close[0] if close else ""


def foreign(data: Any) -> str:
    """What a file for another program is, and what to write in its place; or ""."""
    if not isinstance(data, Mapping):
        return ""
    kind, version = data.get("kind"), data.get("apiVersion")
    if not isinstance(kind, str) or not isinstance(version, str):
        return ""
    if version.startswith("chaos-mesh.org/"):
        instead = "write faults into the `timeline` of a scenario; `swarmsim list faults` shows them"
        return f"a Chaos Mesh experiment, {kind}; {instead}"
    return f"a Kubernetes manifest, {kind}; write its containers as `services` of a Compose file"


__all__ = ["TOP_KEYS", "foreign", "is_stack", "kind_of"]
