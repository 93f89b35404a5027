"""Finds a stack's entry points, which are its published ports and proxy routes, and the services that each one needs.

A port in host mode needs no route, unless its service needs another that can run on a different node. Services that are
confined to the same node need no route to each other.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import product

from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.specs import PublishMode, Replicated, ServiceSpec
from swarmsim.trace.application import PathStep, RequestPath
from swarmsim.world.sim.registry import repository
from ..files.writer import as_flow
from ..loader import Scenario
from .dependencies import dependencies
from .facts import ServiceFacts
from .roles import roles
from .variable_mask import VariableMask

#: Proxies that are configured by their backends: the proxy's image, and the label or variable that defines a route.
_ROUTES = (
    ("traefik", r"traefik\.((http|tcp)\.routers\.[^.]+|([^.]+\.)?frontend)\.rule|traefik\.port"),
    ("caddy", r"caddy(_\d+)?"),
    ("docker-flow-proxy", r"com\.df\.service(Domain|Path)(\.\d+)?"),
    ("nginx-proxy", r"VIRTUAL_HOST"),
)
#: The host in a route such as "Host(`shop.example.com`)", "Host:shop.example.com" or "https://shop.example.com".
_ROUTE_HOST = re.compile(r"(?:Host\w*(?:\(\s*[`\"]|:)|^(?:https?://)?(?=[\w*.${}-]+(?:[,: ]|$)))([a-z*$][\w*.${}-]*)")
#: The path in a route such as "PathPrefix(`/api`)", "Path:/api" or "/api".
_ROUTE_PATH = re.compile(r"(?:Path\w*(?:\(\s*[`\"]|:)|^)(/(?:[\w/.-]|\$\{\w+\})+|\$\{\w+\}(?<=\})(?=[`\"]))")


class RequestPaths:
    """The entry points of one scenario. Their paths include both declared and assumed dependencies."""

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.dependencies = dependencies(scenario)
        self._needs = {name: [s for dep in deps for s in dep.services] for name, deps in self.dependencies.items()}
        self._declared = {name: dict(spec.task.container.behaviour.needs) for name, spec in scenario.services.items()}
        self.entry_points = with_unique_names(list(self.with_plain_names()))

    def behind(self, service: str) -> tuple[PathStep, ...]:
        """Return the service's direct and indirect dependencies."""
        names = (service, *all_dependencies(self._needs, service))
        needed = (
            dep.services for name in names for dep in self.dependencies.get(name, ()) if service not in dep.services
        )
        return tuple(dict.fromkeys(map(self.step, needed)))

    def guessed(self, service: str) -> tuple[PathStep, ...]:
        """Return the dependencies to which no chain of declared `needs` leads."""
        declared = all_dependencies(self._declared, service)
        return tuple(step for step in self.behind(service) if not set(step.services).issubset(declared))

    @cached_property
    def guessed_needs(self) -> dict[str, str]:
        """By caller: the value of `needs` that confirms its guesses. It has them all, because it replaces them all."""
        values = {}
        for caller, deps in self.dependencies.items():
            names: list[str] = []
            for step in (self.step(dep.services) for dep in deps if dep.evidence):
                # `needs` can list a cluster, but cannot say that any one of several other services is enough.
                can_be_listed = len(step.services) == 1 or roles(self.scenario)[step.services[0]].group
                names += map(self.scenario.stack.short_name, step.services) if can_be_listed else ["SERVICE"]
            if names:
                values[caller] = as_flow(dict.fromkeys(names, "fail"))  # with `exit`, the restarts make long runs slow
        return values

    def in_front(self, service: str) -> tuple[PathStep, ...]:
        """Return the proxies that forward to the service, because of its labels or of their own configuration."""
        proxies = []
        for entry in self.entry_points:
            front = self.scenario.services[entry.steps[0].services[0]]
            configs = {config.target.rpartition("/")[2] for config in front.task.container.configs}
            upstreams = (dep.services for dep in self.dependencies[front.name] if dep.evidence in configs)
            if entry.routed_service == service or any(service in services for services in upstreams):
                proxies.append(entry.steps[0])
        return tuple(proxies)

    @cached_property
    def unnamed_stores(self) -> list[str]:
        """The data stores that no service refers to, although their host names may be in an image or a secret."""
        scenario, role = self.scenario, roles(self.scenario)
        clients = (name for name, own in role.items() if not own.store and own.role is not WorkloadRole.JOB)
        if all(map(scenario.stack.declares_needs, clients)):
            return []
        named = {name for client in scenario.services for step in self.behind(client) for name in step.services}
        named |= {name for name, spec in scenario.services.items() if "prometheus" in spec.task.container.image}
        running = (name for name, spec in scenario.services.items() if spec.mode != Replicated(0))
        return [name for name in running if role[name].store and not role[name].is_standby and name not in named]

    def may_be_apart(self, service: str, path: Sequence[PathStep]) -> bool:
        """Return whether some service of the path can run on another node than `service`."""
        others = (name for step in path for name in step.services)
        return any(name not in self._nodes or len(self._nodes[service] | self._nodes[name]) > 1 for name in others)

    @cached_property
    def _nodes(self) -> dict[str, set[str]]:
        scenario = self.scenario
        return {name: {host.name for host in ServiceFacts(scenario, name).eligible} for name in scenario.services}

    @cached_property
    def routed(self) -> set[str]:
        """The services whose clients depend on routes. A data store has clients even if no service names it."""
        calls = [(name, step) for name in self.scenario.services for step in self.behind(name)]
        steps = [step for name, step in calls if self.may_be_apart(name, [step])]
        steps += [step for entry in self.entry_points if entry.needs_routes for step in entry.steps]
        named = {name for _, step in calls for name in step.services}
        stores = {name for name, role in roles(self.scenario).items() if role.store and name not in named}
        return stores | {name for step in steps for name in step.services}

    def step(self, services: tuple[str, ...]) -> PathStep:
        """Build a path step. A client that lists several members of a cluster needs that cluster's quorum."""
        if len(services) > 1 and len(group := roles(self.scenario)[services[0]].group) > 1:
            return PathStep(group, group.members_needed(len(group)))
        return PathStep(services)

    def with_plain_names(self) -> Iterator[RequestPath]:
        """Yield the entry points, of which several may have the same name."""
        specs = [spec for spec in self.scenario.services.values() if spec.mode != Replicated(0)]
        all_proxies: set[str] = set()
        mask = VariableMask.of(self.scenario, in_every_key=True)
        for spec in specs:
            for image, route in routes_of(spec, mask.apply):
                proxies = tuple(proxy.name for proxy in proxies_for(spec, image, specs))
                all_proxies.update(proxies)
                front = [PathStep(proxies)] if proxies else []
                path = tuple(dict.fromkeys((*front, PathStep((spec.name,)), *self.behind(spec.name))))
                name = route or self.scenario.stack.short_name(spec.name)
                yield self._completed(RequestPath(name, spec.name, path, has_outside_proxy=not proxies, route=name))
        for spec in specs:
            if spec.endpoint and spec.endpoint.ports and spec.name not in all_proxies:
                ports = dict.fromkeys(str(port.published_port or port.target_port) for port in spec.endpoint.ports)
                name = f"port {','.join(list(ports)[:2])}{'…' if len(ports) > 2 else ''}"
                yield self._completed(RequestPath(name, spec.name, (PathStep((spec.name,)), *self.behind(spec.name))))

    def _completed(self, entry: RequestPath) -> RequestPath:
        """Fill in the fields that follow from the entry point's steps."""
        front, *rest = entry.steps
        modes: dict[str, PublishMode] = {}
        for name in () if entry.has_outside_proxy else front.services:
            for port in self.scenario.services[name].ports:
                number = port.published_port or f"{name}:{port.target_port}"
                modes[f"{number}/{port.protocol}"] = port.publish_mode
        # A port in host mode needs no route to its own service. But a node to which others have no route has none to
        # them either, so that service cannot reach the rest of the path unless it is on the same node.
        uses_overlay = entry.has_outside_proxy or PublishMode.INGRESS in modes.values()
        return entry._replace(
            guessed=tuple(step for step in self.guessed(entry.service) if step != front),
            needs_routes=uses_overlay or any(self.may_be_apart(name, rest) for name in front.services),
            ports=tuple(modes),
        )


def with_unique_names(entries: Sequence[RequestPath]) -> list[RequestPath]:
    """Add the service to each name that several entry points have."""
    uses = Counter(entry.name for entry in entries)
    return [each._replace(name=f"{each.name} ({each.service})") if uses[each.name] > 1 else each for each in entries]


def routes_of(spec: ServiceSpec, hide_variables: Callable[[str], str] = str) -> Iterator[tuple[str, str]]:
    """Yield the image of each kind of proxy that routes to the service, with the first route's host and path."""
    for image, rules in rules_in(settings_of(spec)).items():
        addresses = [address for rule in rules for address in addresses_in(hide_variables(rule))]
        yield image, "".join(next((address for address in addresses if address[0]), addresses[0]))


def settings_of(spec: ServiceSpec) -> dict[str, str]:
    """Return the variables and labels in which a proxy may find a route."""
    container = spec.task.container
    env = {key: value for key, _, value in (text.partition("=") for text in container.env)}
    return {**env, **container.labels, **spec.labels}


def rules_in(settings: Mapping[str, str]) -> dict[str, list[str]]:
    """Return the rules of the routes, by the image of their proxy."""
    enabled = ((image, pattern) for image, pattern in _ROUTES if settings.get(f"{image}.enable", "").lower() != "false")
    by_image = {image: [settings[key] for key in settings if re.fullmatch(pattern, key)] for image, pattern in enabled}
    return {image: rules for image, rules in by_image.items() if rules}


def addresses_in(rule: str) -> list[tuple[str, str]]:
    """Return each host of a rule with each of its paths. Either is "" if the rule has none."""
    return list(product(_ROUTE_HOST.findall(rule) or [""], _ROUTE_PATH.findall(rule) or [""]))


def proxies_for(service: ServiceSpec, image: str, specs: Iterable[ServiceSpec]) -> list[ServiceSpec]:
    """Return the proxies of the kind `image` among `specs` that can route to the service."""
    return [proxy for proxy in specs if proxy.mode != Replicated(0) and _is_proxy_for(proxy, image, service)]


def _is_proxy_for(proxy: ServiceSpec, image: str, service: ServiceSpec) -> bool:
    """Return whether `proxy` runs a proxy of the kind `image` that routes to `service`."""
    networks = {network.target for network in proxy.task.networks}
    name = repository(proxy.task.container.image).rpartition("/")[2]
    listens = bool(proxy.endpoint and proxy.endpoint.ports) or "host" in networks
    # A helper only prepares the real proxy's configuration. It has a similar image and no ports, or is named `init`.
    is_helper = (name != image and not listens) or "init" in proxy.name
    is_connected = any(network.target in networks for network in service.task.networks)
    return image in name and is_connected and not is_helper
