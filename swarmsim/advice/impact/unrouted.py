"""Finds the services that ask Traefik for a route and get none, although all their tasks run."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from swarmsim.api.specs import ContainerSpec, Replicated, ServiceSpec, TaskSpec
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps.proxy import listing_period
from swarmsim.scenario.steps.traefik import Mistake, is_exposed, possible_routes
from swarmsim.scenario.workload.entry_points import proxies_for
from swarmsim.scenario.workload.flaws import Flaw
from swarmsim.scenario.workload.variable_mask import variable_uses
from swarmsim.text import Predicate

#: Stands for a Traefik that is not among the known services. Its version is unknown.
OUTSIDE_TRAEFIK = ServiceSpec("traefik", TaskSpec(ContainerSpec("traefik")))
_ADVICE = {
    # Every version since 2.0 reads `traefik.docker.*`, so this is also right if the version is not known.
    Mistake.BOTH_FAMILIES: "keep one family of labels: rename each traefik.swarm.* label to traefik.docker.*",
    Mistake.NO_VIRTUAL_IP: "remove the label that asks for the virtual IP",
    Mistake.NOT_A_BOOLEAN: "remove the lbswarm label, or correct its value",
}
_UNKNOWN_VERSION = "That depends on the version of Traefik, which is not known."
_UNKNOWN_VALUE = "Its labels use a variable, which may have another value in the real deploy."


def unrouted(scenario: Scenario, other_services: Sequence[ServiceSpec] = ()) -> Iterator[tuple[str, Flaw]]:
    """Yield the services that Traefik skips. The proxy may be among `other_services`, which are not checked."""
    specs = [*scenario.services.values(), *other_services]
    for service in scenario.services.values():
        if service.mode == Replicated(0) or not is_exposed(service):
            continue
        proxies = (proxy for proxy in traefiks_for(service, specs) if listing_period(proxy, service))
        routes = [route for proxy in proxies for route in possible_routes(proxy.task.container.image, service)]
        mistake = next((route.mistake for route in routes if route.mistake), None)
        if mistake is None:
            continue
        doubt = "" if all(route.mistake for route in routes) else _UNKNOWN_VERSION
        if mistake is Mistake.NOT_A_BOOLEAN and _labels_use_variables(scenario, service.name):
            doubt = _UNKNOWN_VALUE
        singular, plural = ("may get", "may get") if doubt else ("gets", "get")
        predicate = Predicate(singular, plural, "no route from Traefik")
        yield service.name, Flaw(predicate, mistake.value, _ADVICE[mistake], doubt)


def traefiks_for(service: ServiceSpec, specs: Sequence[ServiceSpec]) -> list[ServiceSpec]:
    """Return the Traefiks among `specs` that share a network with the service, or else `OUTSIDE_TRAEFIK`."""
    return proxies_for(service, "traefik", specs) or [OUTSIDE_TRAEFIK]


def _labels_use_variables(scenario: Scenario, service: str) -> bool:
    stack = scenario.stack.part_defining(service)
    labels = ("services", stack.short_name(service), "deploy", "labels")
    return any(use.path[: len(labels)] == labels for use in variable_uses(stack))
