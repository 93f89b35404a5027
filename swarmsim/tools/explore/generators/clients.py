"""Adds clients to a generated scenario with `checks: compare`, so that there are lost requests to compare.

Each replicated or global service gets 10 requests per second, and a published port if that is necessary and possible.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress

from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.api.specs import Global, Replicated, ResolutionMode, ServiceSpec
from swarmsim.errors import ScenarioError
from swarmsim.scenario.loader import Scenario
from .setup import YamlDict

RATE = "10/s"
#: Services that publish no port get one, starting at this number.
FIRST_PORT = 18_080


def _constant_client(service: str, created: str) -> list[YamlDict]:
    return [{"at": created, "request": service, "rate": RATE}]


def with_clients(
    data: YamlDict, file: str, clients: Callable[[str, str], list[YamlDict]] = _constant_client
) -> YamlDict:
    """Return the scenario with clients for each long-running service that has, or can get, a published port.

    `clients` returns the timeline entries for a service, given its name and the time from which it exists.
    """
    if "only" in data["cluster"]:
        return data
    scenario = Scenario.from_data(data, file)
    for i, (full_name, spec) in enumerate(scenario.services.items()):
        name = scenario.stack.short_name(full_name)
        if name == PROBE or not isinstance(spec.mode, Replicated | Global):
            continue
        candidate = data if spec.endpoint and spec.endpoint.ports else _with_port(data, name, spec, FIRST_PORT + i)
        created = next((entry.get("at") for entry in data["timeline"] if entry.get("create") == name), None)
        *entries, probe = data["timeline"]
        candidate = {**candidate, "timeline": [*entries, *clients(name, created or "1s"), probe]}
        with suppress(ScenarioError):  # the service is unreachable from outside, or does not exist at that time
            Scenario.from_data(candidate, file)
            data = candidate
    return data


def _with_port(data: YamlDict, name: str, spec: ServiceSpec, port: int) -> YamlDict:
    is_dnsrr = spec.endpoint is not None and spec.endpoint.mode is ResolutionMode.DNSRR
    if is_dnsrr or any(network.target == "host" for network in spec.task.networks):
        return data  # the routing mesh cannot serve it
    ports, services = [f"{port}:80"], data["services"]
    if name in services or "stack" not in data:
        return {**data, "services": {**services, name: {**services.get(name, {}), "ports": ports}}}
    stack = data["stack"] if isinstance(data["stack"], Mapping) else {"file": data["stack"]}
    return {**data, "stack": {**stack, "set": {**stack.get("set", {}), f"services.{name}.ports": ports}}}
