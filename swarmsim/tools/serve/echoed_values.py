"""Removes hidden values from the requests of a saved session.

To change a service, a client reads its spec and sends all of it back, including the values of `--env`. The session is
saved with placeholders, so its requests must have the spec that the stack has with those placeholders.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any

from swarmsim.api.docker_json.services import service_spec_to_json
from swarmsim.scenario.files.hidden_values import with_placeholders
from swarmsim.scenario.loader import Scenario

#: A JSON key, and the value under that key or one item of that value, as JSON text.
_Place = tuple[str, str]


def without_echoed_values(data: dict[str, Any], scenario: Scenario) -> dict[str, Any]:
    """Return the session's data with placeholders wherever a request repeats a hidden value of a spec."""
    written = with_placeholders(scenario.data)
    if not data.get("timeline") or all(
        written.get(key) == scenario.data.get(key) for key in ("env", "stack", "services")
    ):
        return data
    replayed = Scenario.from_data(written, scenario.file)
    replacements = dict(_differences("", _specs(scenario), _specs(replayed)))
    timeline = [
        {**entry, "body": _replaced("", entry["body"], replacements)} if "body" in entry else entry
        for entry in data["timeline"]
    ]
    return {**data, "timeline": timeline}


def _specs(scenario: Scenario) -> list[Any]:
    stacks = (scenario.stack, *scenario.deploys.values())
    return json.loads(json.dumps([service_spec_to_json(spec) for stack in stacks for spec in stack.services]))  # type: ignore[no-any-return]


def _differences(key: str, real: Any, written: Any) -> Iterator[tuple[_Place, Any]]:
    """Yield each smallest part of `real` that differs from `written`, with the part that replaces it."""
    if isinstance(real, Mapping) and isinstance(written, Mapping):
        for name in real:
            yield from _differences(name, real[name], written.get(name))
    elif isinstance(real, list) and isinstance(written, list) and len(real) == len(written):
        for pair in zip(real, written, strict=True):
            yield from _differences(key, *pair)
    elif real != written:
        yield (key, json.dumps(real)), written


def _replaced(key: str, value: Any, replacements: Mapping[_Place, Any]) -> Any:
    if isinstance(value, Mapping):
        return {name: _replaced(name, item, replacements) for name, item in value.items()}
    if (key, json.dumps(value)) in replacements:
        return replacements[key, json.dumps(value)]
    return [_replaced(key, item, replacements) for item in value] if isinstance(value, list) else value
