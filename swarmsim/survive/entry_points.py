"""Can users reach the site? Each published port and proxy route, and how long any service on its path was down."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from ..api.behaviour import reachable
from ..api.specs import Replicated, ServiceSpec
from ..api.values import Micros
from ..history.starts import FOREVER
from ..scenario.loader import Scenario
from ..sim.registry import repository
from .dependencies import dependencies
from .impact import Impact
from .roles import roles

#: For each proxy that is configured by the services behind it: its image, and the label or variable with a route.
_ROUTES = (
    ("traefik", r"traefik\.((http|tcp)\.routers\.[^.]+|([^.]+\.)?frontend)\.rule|traefik\.port"),
    ("caddy", r"caddy(_\d+)?"),
    ("docker-flow-proxy", r"com\.df\.service(Domain|Path)(\.\d+)?"),
    ("nginx-proxy", r"VIRTUAL_HOST"),
)


class Step(NamedTuple):
    """One service on a path, or several of which `needed` must serve."""

    services: tuple[str, ...]
    needed: int = 1


class EntryPoint(NamedTuple):
    name: str  # `shop.example.com/api` or `port 8080`
    path: tuple[Step, ...]
    has_outside_proxy: bool = False  # its proxy is not among the services, and is assumed to serve


class Paths:
    """Of one scenario. A path has the declared and the assumed dependencies."""

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.dependencies = dependencies(scenario)
        self._needs = {name: [s for one in found for s in one.services] for name, found in self.dependencies.items()}
        self.entry_points = list(self._entry_points())

    def behind(self, service: str) -> tuple[Step, ...]:
        """What the service needs, directly or through others."""
        found = (one for name in (service, *reachable(self._needs, service)) for one in self.dependencies[name])
        return tuple(dict.fromkeys(self._step(one.services) for one in found if service not in one.services))

    def _step(self, services: tuple[str, ...]) -> Step:
        """A client that lists several members of a cluster needs the cluster's quorum."""
        group = roles(self.scenario)[services[0]].group
        return Step(group, len(group) // 2 + 1) if len(services) > 1 and len(group) > 1 else Step(services)

    def _entry_points(self) -> Iterator[EntryPoint]:
        specs = [spec for spec in self.scenario.services.values() if spec.mode != Replicated(0)]
        fronts: set[str] = set()
        for spec in specs:
            for image, name in _routes(spec):
                proxies = tuple(one.name for one in specs if _is_proxy_for(one, image, spec))
                fronts.update(proxies)
                path = (*[Step(proxies)] * bool(proxies), Step((spec.name,)), *self.behind(spec.name))
                yield EntryPoint(name or self.scenario.stack.short(spec.name), tuple(dict.fromkeys(path)), not proxies)
        for spec in specs:
            if spec.endpoint and spec.endpoint.ports and spec.name not in fronts:
                ports = dict.fromkeys(str(port.published_port or port.target_port) for port in spec.endpoint.ports)
                name = f"port {','.join(list(ports)[:2])}{'…' * (len(ports) > 2)}"
                yield EntryPoint(name, (Step((spec.name,)), *self.behind(spec.name)))


def _routes(spec: ServiceSpec) -> Iterator[tuple[str, str]]:
    """For each kind of proxy that routes to the service: its image, and the first route's host and path."""
    container = spec.task.container
    settings = {**dict(text.partition("=")[::2] for text in container.env), **container.labels, **spec.labels}
    for image, pattern in _ROUTES:
        rules = [value for key, value in settings.items() if re.fullmatch(pattern, key)]
        if rules and settings.get(f"{image}.enable", "").lower() != "false":
            host = re.search(
                r"(?:Host\w*(?:\(\s*[`\"]|:)|^(?:https?://)?(?=[\w*.-]+(?:[,: ]|$)))([a-z*][\w*.-]*)", rules[0]
            )
            path = re.search(r"(?:Path\w*(?:\(\s*[`\"]|:)|^)(/[\w/.-]+)", rules[0])
            yield image, "".join(found[1] for found in (host, path) if found)


def _is_proxy_for(proxy: ServiceSpec, image: str, service: ServiceSpec) -> bool:
    """Of two such services, the one without ports only prepares the other's configuration."""
    networks = {network.target for network in proxy.task.networks}
    name = repository(proxy.task.container.image).rpartition("/")[2]
    listens = bool(proxy.endpoint and proxy.endpoint.ports) or "host" in networks
    is_connected = any(network.target in networks for network in service.task.networks)
    return image in name and is_connected and (listens or name == image) and "init" not in proxy.name


def path_impact(path: Sequence[Step], impacts: Mapping[str, Impact]) -> Impact:
    """The longest uninterrupted time in which some step of the path was down."""
    periods: list[tuple[Micros, Micros]] = []
    longest, crashing = 0, False
    for step in path:
        own = [impacts.get(name, Impact()) for name in step.services]
        too_many = len(own) - step.needed + 1
        periods += _overlaps([period for impact in own for period in _down_periods(impact)], too_many)
        crashing = crashing or sum(impact.crashing for impact in own) >= too_many
        longest = max(longest, own[0].down * (len(own) == 1))  # includes a restart delay that outlasted the run
    merged = _overlaps(periods, 1)
    if merged and merged[-1][1] == FOREVER:
        return Impact(down=longest, recovered=False, ends_down=True)
    return Impact(down=max([longest, *(until - since for since, until in merged)]), crashing=crashing)


def _down_periods(impact: Impact) -> list[tuple[Micros, Micros]]:
    periods = list(impact.down_periods)
    return [*periods[:-1], (periods[-1][0], FOREVER)] if impact.ends_down else periods


def _overlaps(periods: Sequence[tuple[Micros, Micros]], count: int) -> list[tuple[Micros, Micros]]:
    """When at least `count` of the periods overlap."""
    edges = sorted((at, is_end) for period in periods for is_end, at in enumerate(period))
    found, open_now, since = [], 0, 0
    for at, is_end in edges:
        open_now += -1 if is_end else 1
        if not is_end and open_now == count:
            since = at
        elif is_end and open_now == count - 1 and at > since:
            found.append((since, at))
    return found
