"""Removes hidden values and other secrets from the requests of a saved session.

To change a service, a client reads its spec and sends all of it back, including the values of `--env`. The session is
saved with placeholders, so its requests must have the spec that the stack has with those placeholders.

A session that is saved after a failure has placeholders for all other values too. Its stack files still have the real
ones, so a variable that a client only sent back refers to them. Otherwise the replay would replace the service's tasks.
"""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from swarmsim.api.docker_json.services import service_spec_to_json
from swarmsim.scenario.files.hidden_values import with_placeholders
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.saved_failures import without_variables
from swarmsim.scenario.steps.api_request import variables_by_reference, with_variables
from swarmsim.swarm.manager.validation import MAX_SECRET_SIZE

#: A JSON key, and the value under that key or one item of that value, as JSON text.
_Place = tuple[str, str]
_SECRET_SIZE = 8


def without_echoed_values(data: dict[str, Any], scenario: Scenario) -> dict[str, Any]:
    """Return the session's data with placeholders wherever a request repeats a hidden value of a spec."""
    written = with_placeholders(scenario.data)
    if not data.get("timeline") or all(
        written.get(key) == scenario.data.get(key) for key in ("env", "stack", "services")
    ):
        return data
    replayed = Scenario.from_data(written, scenario.file)
    return _with_replaced(data, _specs(scenario), _specs(replayed))


def without_sent_values(data: dict[str, Any], scenario: Scenario) -> dict[str, Any]:
    """Return the session's data without any value of a variable, the content of a config or the size of a secret."""
    replayed = Scenario.from_data(with_placeholders(without_variables(scenario.data, scenario.file)), scenario.file)
    # The scenario's specs get the same placeholders as the requests that repeat them.
    specs, entries = [{"api": "", "body": spec} for spec in _specs(scenario)], data.get("timeline", ())
    data = without_variables({**data, "timeline": [*specs, *entries]}, scenario.file)
    specs, hidden = data["timeline"][: len(specs)], data["timeline"][len(specs) :]
    secrets: dict[tuple[int, int], int] = {}
    timeline = [_with_same_outcome(*pair, secrets) for pair in zip(entries, hidden, strict=True)]
    written = _specs(replayed, has_references=True)
    return _with_replaced({**data, "timeline": timeline}, [entry["body"] for entry in specs], written)


def _with_same_outcome(real: Any, hidden: Any, secrets: dict[tuple[int, int], int]) -> Any:
    """Return an entry with placeholders that the swarm treats like the real one. `secrets` numbers their contents."""
    request, refusal = real.get("api", ""), real.get("refused") or ""
    if request.startswith("POST /nodes/"):  # its labels decide placement
        return real
    if 0 < real.get("secret_size", 0) < MAX_SECRET_SIZE:  # any other size is refused
        number = secrets.setdefault((real["secret_size"], real.get("secret_number", 0)), len(secrets))
        hidden |= {"secret_size": _SECRET_SIZE, "secret_number": number}
    if request.startswith("POST /configs/") and "/update" in request and not refusal:
        hidden.get("body", {}).pop("Data", None)  # it was unchanged
    if "code = InvalidArgument" in refusal and hidden.get("body") != real.get("body"):
        hidden["not_sent"] = True  # a value may have been the reason
    return hidden


def _with_replaced(data: dict[str, Any], old_specs: list[Any], new_specs: list[Any]) -> dict[str, Any]:
    replacements = dict(_differences("", old_specs, new_specs))
    timeline = [
        {**entry, "body": _replaced("", entry["body"], replacements)} if "body" in entry else entry
        for entry in data["timeline"]
    ]
    return {**data, "timeline": timeline}


def _specs(scenario: Scenario, has_references: bool = False) -> list[Any]:
    stacks = (scenario.stack, *scenario.deploys.values())
    specs = json.loads(json.dumps([service_spec_to_json(spec) for stack in stacks for spec in stack.services]))
    references = {text: reference for reference, text in reversed(variables_by_reference(stacks).items())}
    return with_variables(specs, references if has_references else {})  # type: ignore[no-any-return]


def _differences(key: str, real: Any, written: Any) -> Iterator[tuple[_Place, Any]]:
    """Yield each smallest part of `real` that differs from `written`, with the part that replaces it."""
    if isinstance(real, Mapping) and isinstance(written, Mapping) and real.keys() == written.keys():
        for name in real:
            yield from _differences(name, real[name], written[name])
    elif isinstance(real, list) and isinstance(written, list) and len(real) == len(written):
        for pair in zip(real, written, strict=True):
            yield from _differences(key, *pair)
    elif real != written:
        yield (key, json.dumps(real, sort_keys=True)), written


def _replaced(key: str, value: Any, replacements: Mapping[_Place, Any]) -> Any:
    if (place := (key, json.dumps(value, sort_keys=True))) in replacements:
        return replacements[place]
    if isinstance(value, Mapping):
        return {name: _replaced(name, item, replacements) for name, item in value.items()}
    return [_replaced(key, item, replacements) for item in value] if isinstance(value, list) else value
