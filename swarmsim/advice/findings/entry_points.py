"""Compares the ports and routes at which two versions of a stack answer, for `plan` and `survive --baseline`."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import chain
from typing import Any, NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.specs import NAMESPACE_LABEL, Replicated, ServiceSpec
from swarmsim.scenario.workload.proxies import addresses_in, proxies_among, proxies_for, rules_in, settings_of
from swarmsim.scenario.workload.unrouted import Provider, traefiks_for
from swarmsim.text import Predicate, join_and

_UNREAD = "Traefik's swarm provider needs its labels in `deploy.labels`, and its docker provider in `labels`."
_NOT_ENABLED = "With exposedByDefault=false, the same labels must include traefik.enable=true."
_NO_NETWORK = "The service no longer shares a network with a running proxy that it had before."


class Address(NamedTuple):
    """A published port, or one host and path of a route."""

    service: str  # by its name in the file
    name: str  # as reports and `accept` have it, such as `port 80` or `route shop.example.com/api`
    host: str  # for a port, such as `80/tcp`, or `web:8000/tcp` if Docker chooses it; `80` in an old baseline
    path: str = ""
    proxy: str = ""  # the kind of proxy; "" for a port
    has_proxy: bool = False  # a known one shares a network with the service
    outside: tuple[str, ...] = ()  # the service's networks on which an unknown proxy may be

    def as_json(self, hide: Callable[[str], str]) -> dict[str, Any]:
        host, path = ("", "") if self.name == "route" else (hide(self.host), hide(self.path))
        return self._replace(host=host, path=path, outside=tuple(map(hide, self.outside)))._asdict()

    @classmethod
    def from_json(cls, keys: Mapping[str, Any]) -> Address:
        texts = (str(keys[key]) for key in ("service", "name", "host", "path", "proxy"))
        return cls._make((*texts, bool(keys["has_proxy"]), tuple(map(str, keys["outside"]))))


class LostAddresses(NamedTuple):
    """The addresses that one service loses for one reason."""

    service: str
    names: list[str]
    reason: str
    is_still_wanted: bool = False  # the service asks for these routes, but does not get them
    is_certain: bool = True

    @property
    def is_route(self) -> bool:
        return self.names[0].startswith("route")

    @property
    def predicate(self) -> Predicate:
        what = join_and(["a route" if name == "route" else name for name in self.names], 4)
        if self.is_certain:
            return Predicate("no longer serves", "no longer serve", what)
        return Predicate("may no longer serve", "may no longer serve", what)


class EntryPoints:
    """The addresses of one version of a swarm. `hide` masks the values of variables."""

    def __init__(
        self, specs: Iterable[ServiceSpec], short_name: Callable[[str], str], hide: Callable[[str], str]
    ) -> None:
        self._specs, self._hide = {short_name(spec.name): spec for spec in specs}, hide
        self._proxies = proxies_among(self._specs.values())
        running = [name for name, spec in self._specs.items() if spec.mode != Replicated(0)]
        self._rules = {name: dict(self._routes(name)) for name in running}
        self.addresses = [address for name in running for address in (*self._ports(name), *self._rules[name])]

    def _ports(self, service: str) -> Iterator[Address]:
        for port in self._specs[service].ports:
            number = port.published_port or port.target_port
            name = f"port {number}/{port.protocol}".removesuffix("/tcp")
            owner = "" if port.published_port else f"{service}:"
            yield Address(service, self._hide(name), f"{owner}{number}/{port.protocol}")

    def _routes(self, service: str) -> Iterator[tuple[Address, str]]:
        """Yield each route that a proxy reads, with its rule."""
        spec = self._specs[service]
        own = f"{spec.labels.get(NAMESPACE_LABEL)}_"
        outside = tuple(network.target for network in spec.task.networks if not network.target.startswith(own))
        for proxy, rules in rules_in(settings_of(spec)).items():
            read = rules_in(self._read_by_traefik(spec)[0]).get(proxy, []) if proxy == "traefik" else rules
            routes = [(rule, *address) for rule in read for address in addresses_in(rule)]
            has_proxy = bool(proxies_for(spec, self._proxies[proxy]))
            for rule, host, path in [route for route in routes if any(route[1:])] or routes[:1]:
                shown = self._hide(host + path)
                is_visible = shown in map("".join, addresses_in(self._hide(rule)))  # a variable may hold the rule
                name = f"route {shown}".strip() if is_visible else "route"
                yield Address(service, name, host, path, proxy, has_proxy, outside), rule

    def _read_by_traefik(self, spec: ServiceSpec) -> tuple[dict[str, str], str, bool]:
        """Return the labels that Traefik reads, why it skips the others, and whether its options show its provider."""
        provider = Provider.of(traefiks_for(spec, self._proxies["traefik"])[0])
        if provider.lacks_enable(spec) and rules_in(provider.labels_read(spec)):
            return {}, _NOT_ENABLED, True
        return provider.labels_read(spec), _UNREAD, provider.is_known

    def lost_since(self, old: list[Address]) -> list[LostAddresses]:
        """Another service may take over the same address, and the service itself may get a rule that includes it."""
        earlier = {(each.service, each.proxy): each for each in old}
        cut_off = {key for new in self.addresses if self._is_cut_off(earlier.get(key := (new.service, new.proxy)), new)}
        left = [new for new in self.addresses if (new.service, new.proxy) not in cut_off]
        taken = {(show(new.host), show(new.path)) for new in left for show in (str, self._hide)} - {("", "")}
        taken |= {(new.host.rpartition(":")[2].partition("/")[0], "") for new in left if not new.proxy}  # see `host`
        lost = []
        for each in (each for each in old if (each.host, each.path) not in taken):
            routes = self._rules.get(each.service, {}).items()
            rules = (rule for new, rule in routes if (new.service, new.proxy) not in cut_off)
            if not (each.proxy and self._includes(rules, each)):
                lost.append(((each.service, self._why_lost(each, (each.service, each.proxy) in cut_off)), each.name))
        return [LostAddresses(name, [*dict.fromkeys(names)], *why) for (name, why), names in group_pairs(lost).items()]

    def _is_cut_off(self, old: Address | None, new: Address) -> bool:
        """Return whether the service loses its proxy. An unknown one is taken to be on an external network."""
        if old is None or not new.proxy or new.has_proxy:
            return False
        has_no_new_network = all(name in old.outside or self._hide(name) in old.outside for name in new.outside)
        return has_no_new_network and (old.has_proxy or bool(old.outside and not new.outside))

    def _includes(self, rules: Iterable[str], old: Address) -> bool:
        """A baseline has the names of variables in place of their values. Any rule may include an unknown address."""
        texts = (text for rule in rules for text in (rule, self._hide(rule)))
        return any(not (old.host or old.path) or _may_include(text, old.host, old.path) for text in texts)

    def _why_lost(self, old: Address, is_cut_off: bool) -> tuple[str, bool, bool]:
        spec = self._specs.get(old.service)
        if spec is None or spec.mode == Replicated(0):
            return f"{old.service} is {'scaled to 0' if spec else 'no longer in the file'}.", False, True
        if not old.proxy:
            return "No service publishes that port any more.", False, True
        if not self._includes(chain(*rules_in(settings_of(spec)).values()), old):
            return "No running service asks for that route any more.", False, True
        _, reason, is_certain = self._read_by_traefik(spec)
        return (_NO_NETWORK, True, False) if is_cut_off else (reason, True, is_certain)


def _may_include(rule: str, host: str, path: str) -> bool:
    """The paths of a rule with alternatives or negations are not evaluated."""
    hosts, paths = zip(*addresses_in(rule), strict=True)
    has_host = hosts[0] == "" or host in (*hosts, *re.split(r"[`\",: ]", rule))
    return has_host and (path.startswith(paths) or "||" in rule or "!" in rule)
