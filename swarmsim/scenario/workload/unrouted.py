"""Finds the services that ask Traefik for a route and get none, although all their tasks run."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from swarmsim.api.specs import ContainerSpec, Replicated, ServiceSpec, TaskSpec
from swarmsim.text import Predicate
from ..loader import Scenario
from ..steps.proxy import listing_period
from ..steps.traefik import Mistake, is_exposed, possible_routes
from .entry_points import proxies_for
from .flaws import Flaw
from .variable_mask import variable_uses

#: Stands for a Traefik that is not among the known services. Its version is unknown.
OUTSIDE_TRAEFIK = ServiceSpec("traefik", TaskSpec(ContainerSpec("traefik")))
_ADVICE = {
    # Every version since 2.0 reads `traefik.docker.*`, so this is also right if the version is not known.
    Mistake.BOTH_FAMILIES: "keep one family of labels: rename each traefik.swarm.* label to traefik.docker.*",
    Mistake.NO_VIRTUAL_IP: "remove the label that asks for the virtual IP",
    Mistake.NOT_A_BOOLEAN: "remove the lbswarm label, or correct its value",
}
_GETS_NO_ROUTE = Predicate("gets", "get", "no route from Traefik")
_MAY_GET_NO_ROUTE = Predicate("may get", "may get", "no route from Traefik")
_UNKNOWN_VERSION = "That depends on the version of Traefik, which is not known."
_UNKNOWN_VALUE = "Its labels use a variable, which may have another value in the real deploy."


def unrouted(scenario: Scenario, other_services: Sequence[ServiceSpec] = ()) -> Iterator[tuple[str, Flaw]]:
    """Yield the services that Traefik skips. The proxy may be among `other_services`, which are not checked."""
    specs = [*scenario.services.values(), *other_services]
    for service in scenario.services.values():
        if flaw := missing_route(service, specs, partial(_labels_use_variables, scenario)):
            yield service.name, flaw


def missing_route(
    service: ServiceSpec, specs: Sequence[ServiceSpec], uses_variables: Callable[[str], bool] = lambda name: False
) -> Flaw | None:
    """Return why the Traefik among `specs`, or one outside them, skips the service."""
    if service.mode == Replicated(0) or not is_exposed(service):
        return None
    proxies = (proxy for proxy in traefiks_for(service, specs) if listing_period(proxy, service))
    routes = [route for proxy in proxies for route in possible_routes(proxy.task.container.image, service)]
    mistake = next((route.mistake for route in routes if route.mistake), None)
    if mistake is None:
        return None
    doubt = "" if all(route.mistake for route in routes) else _UNKNOWN_VERSION
    if mistake is Mistake.NOT_A_BOOLEAN and uses_variables(service.name):
        doubt = _UNKNOWN_VALUE
    return Flaw(_MAY_GET_NO_ROUTE if doubt else _GETS_NO_ROUTE, mistake.value, _ADVICE[mistake], doubt)


def traefiks_for(service: ServiceSpec, specs: Sequence[ServiceSpec]) -> list[ServiceSpec]:
    """Return the Traefiks among `specs` that share a network with the service, or else `OUTSIDE_TRAEFIK`."""
    return proxies_for(service, "traefik", specs) or [OUTSIDE_TRAEFIK]


def _labels_use_variables(scenario: Scenario, service: str) -> bool:
    stack = scenario.stack.part_defining(service)
    labels = ("services", stack.short_name(service), "deploy", "labels")
    return any(use.path[: len(labels)] == labels for use in variable_uses(stack))
