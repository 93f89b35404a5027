"""Whether a service is a reverse proxy that keeps its own list of tasks (docs/requests.md#behind-a-reverse-proxy)."""

from __future__ import annotations

from contextlib import suppress
from itertools import pairwise

from ..api.specs import ServiceSpec
from ..api.values import UNITS, Micros, parse_duration
from ..sim.registry import repository

TRAEFIK_REFRESH: Micros = 15_000_000
#: The option in Traefik 3 and in Traefik 2, in lower case.
_OPTIONS = ("providers.swarm.refreshseconds", "providers.docker.swarmmoderefreshseconds")
#: Labels of a service that make Traefik 3, 2 or 1 use its virtual IP.
_VIRTUAL_IP = ("traefik.swarm.lbswarm", "traefik.docker.lbswarm", "traefik.backend.loadbalancer.swarm")


def refresh_period(proxy: ServiceSpec, service: ServiceSpec) -> Micros:
    """How often `proxy` refreshes its list of the tasks of `service`; 0 if it uses the service's virtual IP."""
    labels = {key.lower(): value.lower() for key, value in service.labels.items()}
    if any(labels.get(key) == "true" for key in _VIRTUAL_IP):
        return 0
    container = proxy.task.container
    if container.behaviour.proxy_refresh is not None:
        return container.behaviour.proxy_refresh
    if repository(container.image).rpartition("/")[2] != "traefik":
        return 0
    return _configured(proxy) or TRAEFIK_REFRESH


def _configured(proxy: ServiceSpec) -> Micros:
    """From Traefik's command line or environment: seconds, or a duration."""
    container = proxy.task.container
    words = [part.lower() for word in (*container.command, *container.args) for part in word.split("=", 1)]
    given = {key.removeprefix("--"): value for key, value in pairwise(words)}
    for variable in container.env:
        key, _, value = variable.lower().partition("=")
        given.setdefault(key.removeprefix("traefik_").replace("_", "."), value)
    for value in filter(None, map(given.get, _OPTIONS)):
        with suppress(ValueError):
            return int(value) * UNITS["s"] if value.isdigit() else parse_duration(value)
    return 0
