"""What a YAML file is: a scenario, a stack file, or something that only looks like one of them.

A file with a word that only scenarios have is a scenario, also where the word is misspelt. Every other mapping is a
stack file, whatever else stands at its top: Docker's client has its own words for a key that it does not know.
"""

from __future__ import annotations

import difflib
from collections.abc import Mapping
from typing import Any

from ..compose.reader import read_yaml
from .schema import COMPOSE_KEYS

_RUN = ("timeline", "expect", "checks", "without", "components", "budget", "duration", "stop_at", "seed", "name")
#: Keys at the top of a scenario.
TOP_KEYS = ("cluster", "stack", "stacks", "env", "depends_on", *COMPOSE_KEYS, *_RUN)
#: Keys that stand at the top of files for `docker compose`.
STACK_KEYS = ("version", "name", "include", "models", *COMPOSE_KEYS)
#: Keys at the top that no stack file has.
SCENARIO_KEYS = tuple(key for key in TOP_KEYS if key not in STACK_KEYS)


def is_stack(path: str) -> bool:
    """Is it a stack file? Raises `ScenarioError` where it is no YAML."""
    data, _ = read_yaml(path, version="1.1")
    if not isinstance(data, Mapping) or not data or foreign(data):
        return False
    keys = [str(key) for key in data if not str(key).startswith("x-")]
    return not any(map(_of_scenarios, keys))


def _of_scenarios(key: str) -> bool:
    if key in STACK_KEYS:
        return False
    known = [*SCENARIO_KEYS, *STACK_KEYS]
    close = difflib.get_close_matches(key.lower(), known, n=1, cutoff=0.7)
    return bool(close) and close[0] in SCENARIO_KEYS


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


__all__ = ["TOP_KEYS", "foreign", "is_stack"]
