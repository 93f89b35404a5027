"""Finds the routes that a proxy has before a deploy, but not after it.

Traefik's swarm provider reads only the labels of services, and its docker provider only those of containers. If its
options name neither, the swarm provider is assumed.
"""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from swarmsim.api.specs import NAMESPACE_LABEL, Replicated, ServiceSpec
from swarmsim.scenario.steps.proxy import traefik_options
from swarmsim.scenario.workload.entry_points import addresses_in, proxies_for, rules_in, settings_of
from swarmsim.scenario.workload.unrouted import traefiks_for

_Specs = Mapping[str, ServiceSpec]
_UNREAD = "Traefik's swarm provider needs its labels in `deploy.labels`, and its docker provider in `labels`."
_NOT_ENABLED = "With exposedByDefault=false, the same labels must include traefik.enable=true."
_NO_NETWORK = "The service no longer shares a network with a running proxy that it had before."


class EndedRoute(NamedTuple):
    service: str
    rule: str  # as in the spec, so it may have the values of variables
    address: str  # such as `shop.example.com/api`; "" if the rule shows none
    obstacle: str = ""  # sentences on why it ends although the service still asks for it
    is_certain: bool = True


def ended_routes(before: _Specs, after: _Specs) -> Iterator[EndedRoute]:
    """Another service may take over the same address, and the service itself may get a rule that includes it."""
    left = [
        (name, *route)
        for name in after
        for route in _routes(name, after)
        if not _is_cut_off(name, route[0], before, after)
    ]
    for name in before:
        for image, rule, host, path in _routes(name, before):
            own = (_may_include(new_rule, host, path) for other, _, new_rule, *_ in left if other == name)
            if any(own) or any((h, p) == (host, path) != ("", "") for *_, h, p in left):
                continue
            route = EndedRoute(name, rule, host + path)
            if name in after and after[name].mode != Replicated(0) and rule in settings_of(after[name]).values():
                if _is_cut_off(name, image, before, after):
                    route = route._replace(obstacle=_NO_NETWORK, is_certain=False)
                elif image in rules_in(settings_of(after[name])):
                    _, obstacle, is_certain = _read_by_traefik(after[name], after)
                    route = route._replace(obstacle=obstacle, is_certain=is_certain)
            yield route


def _may_include(rule: str, host: str, path: str) -> bool:
    """The paths of a rule with alternatives or negations are not evaluated."""
    hosts, paths = zip(*addresses_in(rule), strict=True)
    has_host = hosts[0] == "" or host in (*hosts, *re.split(r"[`\",: ]", rule))
    return has_host and (path.startswith(paths) or "||" in rule or "!" in rule)


def _routes(name: str, specs: _Specs) -> Iterator[tuple[str, str, str, str]]:
    """Yield the proxy's image, the rule, the host and the path of each route that a proxy reads."""
    spec = specs[name]
    if spec.mode == Replicated(0):
        return
    for image, rules in rules_in(settings_of(spec)).items():
        read = rules_in(_read_by_traefik(spec, specs)[0]).get(image, []) if image == "traefik" else rules
        routes = [(image, rule, *address) for rule in read for address in addresses_in(rule)]
        yield from [route for route in routes if any(route[2:])] or routes[:1]


def _read_by_traefik(spec: ServiceSpec, specs: _Specs) -> tuple[dict[str, str], str, bool]:
    """Return the labels that Traefik reads, why it skips the others, and whether its options show its provider."""
    options = traefik_options(traefiks_for(spec, list(specs.values()))[0])
    used = [key for key, value in options.items() if value != "false" or key.endswith(".exposedbydefault")]
    is_swarm_mode = any(key.endswith("docker.swarmmode") for key in used)
    has_swarm = is_swarm_mode or any(key.startswith("providers.swarm") for key in used)
    has_docker = not is_swarm_mode and any(key.startswith("providers.docker") for key in used)
    labels = {
        **(spec.task.container.labels if has_docker else {}),
        **(spec.labels if has_swarm or not has_docker else {}),
    }
    needs_enable = any(key.endswith(".exposedbydefault") and options[key] == "false" for key in used)
    if needs_enable and "traefik.enable" not in labels and rules_in(labels):
        return {}, _NOT_ENABLED, True
    return labels, _UNREAD, has_swarm or has_docker


def _is_cut_off(name: str, image: str, before: _Specs, after: _Specs) -> bool:
    """Return whether the service loses its proxy. An unknown one is taken to be on an external network."""
    if name not in before or proxies_for(after[name], image, after.values()):
        return False
    own = f"{before[name].labels.get(NAMESPACE_LABEL)}_"
    old, new = (
        {n.target for n in specs[name].task.networks if not n.target.startswith(own)} for specs in (before, after)
    )
    return new <= old and bool((old and not new) or proxies_for(before[name], image, before.values()))
