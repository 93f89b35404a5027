"""Clients for a generated scenario with `checks: compare`, so that there are lost requests to compare."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from ..api.specs import Global, Replicated, ResolutionMode, ServiceSpec
from ..errors import ScenarioError
from ..invariants import PROBE
from ..scenario.loader import Scenario
from .begin import Words

RATE = "10/s"
#: A service that publishes no port gets one from here on.
FIRST_PORT = 18_080


def with_clients(words: Words, file: str) -> Words:
    """Adds a client for each service that runs continuously and has, or can get, a published port."""
    if "only" in words["cluster"]:
        return words
    scenario = Scenario.of_words(words, file)
    for i, (full_name, spec) in enumerate(scenario.services.items()):
        name = scenario.stack.short(full_name)
        if name == PROBE or not isinstance(spec.mode, Replicated | Global):
            continue
        tried = words if spec.endpoint and spec.endpoint.ports else _published(words, name, spec, FIRST_PORT + i)
        created = next((entry.get("at") for entry in words["timeline"] if entry.get("create") == name), None)
        *entries, probe = words["timeline"]
        client = {"at": created or "1s", "request": name, "rate": RATE}
        tried = {**tried, "timeline": [*entries, client, probe]}
        with suppress(ScenarioError):  # it cannot be reached from outside, or does not exist at that time
            Scenario.of_words(tried, file)
            words = tried
    return words


def _published(words: Words, name: str, spec: ServiceSpec, port: int) -> Words:
    is_dnsrr = spec.endpoint is not None and spec.endpoint.mode is ResolutionMode.DNSRR
    if is_dnsrr or any(network.target == "host" for network in spec.task.networks):
        return words  # the routing mesh cannot serve it
    ports, services = [f"{port}:80"], words["services"]
    if name in services or "stack" not in words:
        return {**words, "services": {**services, name: {**services.get(name, {}), "ports": ports}}}
    stack = words["stack"] if isinstance(words["stack"], Mapping) else {"file": words["stack"]}
    return {**words, "stack": {**stack, "set": {**stack.get("set", {}), f"services.{name}.ports": ports}}}
