"""Infers which services a service needs, from the host names in its environment, command and proxy configuration.

These dependencies are assumptions: they are never simulated and never fail a run. `x-sim: {needs: ...}` replaces them.

Services of other images in `depends_on` count too. Mail, telemetry and replication between stores do not. Without
`--stack`, a name such as `prod_db` means the service `db`. Of several listed members of a cluster, the quorum is
needed.
"""

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from swarmsim.api.findings import WorkloadRole
from swarmsim.api.specs import Replicated, ServiceSpec
from swarmsim.world.sim.registry import repository
from ..loader import Scenario
from .facts import under_another_stack_name
from .roles import name_stem, roles

#: A setting with such a name holds an address, even if its value is a bare name.
_ADDRESS_KEY = re.compile(
    r"(hosts?|hostnames?|servers?|addr|address(es)?|_ip|urls?|uris?|endpoints?|brokers?|nodes|seeds?|connect|"
    r"upstreams?|backends?|contact_?points)(_?\d+)?$|^-h$",
    re.IGNORECASE,
)
#: In these settings, `redis` is a type of backend, not a host.
_KIND_KEY = re.compile(r"(cache|session|queue|db|database|storage|result)_?(backend|server_type)$", re.IGNORECASE)
#: Settings for mail, telemetry and similar services, which an application can run without.
_OPTIONAL_KEY = re.compile(
    r"smtp|(?<![a-z])e?mail|(?<![a-z])otel|otlp|jaeger|zipkin|tracing|statsd|sentry|apm|metrics|loki|syslog|logstash|"
    r"fluent|webhook|notify|listener|no_proxy|cors|origin|allowed|trusted|advertise|image$|virtual_host",
    re.IGNORECASE,
)
#: A name with an optional port: `db` or `db:5432`.
_ADDRESS = re.compile(r"(?<![\w.-])(?P<host>[A-Za-z][\w.-]*)(?P<port>:\d{2,5}(?![\w.-]))?")
#: The user and password in `postgres://user:pass@db` or in `user:pass@db`.
_CREDENTIALS = re.compile(r"(?<=//)[^/\s]*@|[^\s/=,]+:[^\s/]*(?=@)")
#: Text that a host name follows: `//`, `@` or `host=`.
_BEFORE_HOST = re.compile(r"(//|@|\b(host|server|data source)\s*=\s*)$", re.IGNORECASE)
#: A template that expands to the stack's name.
_STACK_NAME = re.compile(r"\{\{[^}]*com\.docker\.stack\.namespace[^}]*\}\}")
#: The lines with which nginx, HAProxy, Caddy and Apache forward requests.
_FORWARDS = re.compile(
    r"(?:^|(?<=[{;]))[ \t]*(?:set\s+\$(\w+)|\w+_pass|server(?:-template)?|reverse_proxy|proxy|php_fastcgi|"
    r"ProxyPass)[ \t]+(?!\{\s)([^#;\n]*)",
    re.MULTILINE,
)
#: The variable that an nginx `map` sets, and its default value.
_MAP_DEFAULT = re.compile(r"""\bmap\s+\S+\s+\$(\w+)\s*\{[^{}]{0,2000}?\bdefault\s+["']?([^\s;"']{1,200})""")
#: Programs that watch or route to other services, and keep serving without them.
_OBSERVER = re.compile(r"traefik|caddy-docker-proxy|prometheus|grafana|portainer")

#: For each name that Docker's DNS resolves, the networks on which it does, with the service behind it.
_DnsRecords = dict[str, list[tuple[str, str]]]


class Dependency(NamedTuple):
    """A dependency on one service, or on several interchangeable ones, such as a list of brokers."""

    services: tuple[str, ...]
    evidence: str  # a variable, a config, `command` or `depends_on`; "" if `x-sim` declares it


def dependencies(scenario: Scenario) -> dict[str, list[Dependency]]:
    """Return the declared and assumed dependencies of each service, keyed by its full name."""
    dns = _dns_records(scenario)
    return {name: _dependencies_of(scenario, spec, dns) for name, spec in scenario.services.items()}


def _dependencies_of(scenario: Scenario, spec: ServiceSpec, dns: _DnsRecords) -> list[Dependency]:
    result = list(dict.fromkeys(_declared(scenario, spec)))
    role = roles(scenario)
    if scenario.stack.declares_needs(spec.name) or role[spec.name].role is WorkloadRole.JOB:
        return result
    guesses = (*_from_uses(scenario, spec), *_from_host_names(scenario, spec, dns), *_from_depends_on(scenario, spec))
    for dependency in guesses:
        if spec.name in dependency.services or not _is_plausible(scenario, spec, dependency):
            continue
        others = tuple(name for name in dependency.services if role[name].role is not WorkloadRole.JOB)
        others = tuple(name for name in others if scenario.services[name].mode != Replicated(0))
        if others and not any(name in known.services for name in others for known in result):
            result.append(dependency._replace(services=others))
    return result


def _declared(scenario: Scenario, spec: ServiceSpec) -> Iterator[Dependency]:
    """Yield the dependency for each entry of `needs`. A client that lists a whole cluster needs its quorum."""
    needs, role = dict(spec.task.container.behaviour.needs), roles(scenario)
    for name in needs:
        group = role[name].group if name in role else ()
        is_whole_cluster = group and spec.name not in group and set(group).issubset(needs)
        yield Dependency(tuple(group) if is_whole_cluster else (name,), "")


def _is_plausible(scenario: Scenario, spec: ServiceSpec, dependency: Dependency) -> bool:
    """Rule out false dependencies. A store or proxy is often given all variables, but reads only its own."""
    role, other = roles(scenario)[spec.name], roles(scenario)[dependency.services[0]]
    if dependency.services[0] in role.group:
        return False
    both_keep_data = {role.role, other.role} <= {WorkloadRole.STATEFUL, WorkloadRole.MEMBER}
    if both_keep_data and role.family and role.family == other.family:
        return False  # a standby works without its primary, and Redis without its sentinels
    image = _image(scenario, spec.name).rpartition("/")[2]
    if not role.store and not _OBSERVER.fullmatch(image):
        return True
    if image == "grafana":
        return dependency.evidence.startswith("GF_DATABASE")
    is_own = dependency.evidence.lower().partition("_")[0] in image.split("-")  # such as KAFKA_... for `cp-kafka`
    return bool(role.store) and is_own and _image(scenario, dependency.services[0]) != _image(scenario, spec.name)


def _image(scenario: Scenario, service: str) -> str:
    return repository(scenario.services[service].task.container.image)


def _from_uses(scenario: Scenario, spec: ServiceSpec) -> Iterator[Dependency]:
    """Yield the dependencies that `swarmsim import` guessed while it had the values of the settings."""
    stack = scenario.stack.part_defining(spec.name).name
    by_evidence: dict[str, list[str]] = {}
    for name, evidence in spec.task.container.behaviour.uses:
        known = [full_name for full_name in (name, f"{stack}_{name}") if full_name in scenario.services]
        by_evidence.setdefault(evidence, []).extend(known[:1])
    for evidence, services in by_evidence.items():
        yield from _group_interchangeable(scenario, services, evidence)


def _from_depends_on(scenario: Scenario, spec: ServiceSpec) -> Iterator[Dependency]:
    """Yield dependencies from `depends_on`, except within one image, where it usually only sets the start order."""
    stack = scenario.stack.part_defining(spec.name)
    listed = [other for name, other in stack.ignored_depends_on() if name == stack.short_name(spec.name)]
    services = [service.name for service in stack.services if listed and stack.short_name(service.name) in listed]
    services = [name for name in services if name in scenario.services]  # a plan's old stack lacks the new ones
    others = [name for name in services if _image(scenario, name) != _image(scenario, spec.name)]
    yield from _group_interchangeable(scenario, others, "depends_on")


def _from_host_names(scenario: Scenario, spec: ServiceSpec, dns: _DnsRecords) -> Iterator[Dependency]:
    own_networks = {network.target for network in spec.task.networks} - {"host"}

    def resolve(host: str) -> str:
        return next((service for network, service in reversed(dns.get(host, ())) if network in own_networks), "")

    for evidence, key, value in _settings(scenario, spec):
        if not _OPTIONAL_KEY.search(key):
            named = (resolve(host) or under_another_stack_name(scenario, host) for host in _hosts(key, value))
            services = [name for name in named if resolve(name.lower())]
            yield from _group_interchangeable(scenario, services, evidence)


def _group_interchangeable(scenario: Scenario, services: list[str], evidence: str) -> Iterator[Dependency]:
    """Group interchangeable services: those with one image and names that differ only by a number or letter."""
    groups: dict[tuple[str, ...], dict[str, None]] = {}
    for name in services:
        key = roles(scenario)[name].group or (_image(scenario, name), name_stem(name))
        groups.setdefault(key, {})[name] = None
    return (Dependency(tuple(names), evidence) for names in groups.values())


def _dns_records(scenario: Scenario) -> _DnsRecords:
    records: _DnsRecords = {}
    for spec in scenario.services.values():
        for network in spec.task.networks:
            for name in filter(None, (spec.name, *network.aliases, spec.task.container.hostname)):
                for host in (name, f"tasks.{name}", f"{name}.{network.target}"):
                    records.setdefault(host.lower(), []).append((network.target, spec.name))
    return records


def _settings(scenario: Scenario, spec: ServiceSpec) -> Iterator[tuple[str, str, str]]:
    """Yield the source, the variable or flag name, and the value of each setting that may contain a host name."""
    container = spec.task.container
    for key, _, value in (variable.partition("=") for variable in container.env):
        yield key, key, _STACK_NAME.sub(f"//{scenario.stack.part_defining(spec.name).name}", value)
    tokens = [token.strip("'\";") for text in (*container.command, *container.args) for token in text.split()]
    for previous, word in pairwise(["", *tokens]):
        flag, has_value, value = word.partition("=")
        if has_value and "://" not in flag:
            yield "command", flag, value
        else:
            yield "command", previous if previous.startswith("-") else "", word
    mounted = {reference.name: reference.target.rpartition("/")[2] for reference in container.configs}
    for config in (candidate for candidate in scenario.stack.configs if candidate.name in mounted):
        yield mounted[config.name], "", " ".join(_upstreams(config.data.decode(errors="replace")))


def _upstreams(config: str) -> Iterator[str]:
    """Yield the addresses to which a proxy forwards. nginx looks a name up again only if it is `set` as a variable."""
    config = re.sub(r"(?m)(?<!\S)#.*", "", config)
    variables = dict(_MAP_DEFAULT.findall(config))
    for name, value in _FORWARDS.findall(config):
        value = re.sub(r"\$\{?(\w+)\}?", lambda match: variables.get(match[1], "/"), value)
        if name:
            variables[name] = value.strip(" \t\r\"'")[:200]
        else:
            yield value


def _hosts(key: str, value: str) -> Iterator[str]:
    """Yield the host names in a value: after `//`, before a port, or in an address setting. Skip user names."""
    value = _CREDENTIALS.sub("", value)
    is_plain_list = bool(_ADDRESS_KEY.search(key)) and not _KIND_KEY.search(key) and "/" not in value
    next_in_list = -1
    for match in _ADDRESS.finditer(value):
        follows_a_host = match.start() == next_in_list and not value.startswith((":/", "="), match.end())
        has_prefix = _BEFORE_HOST.search(value[max(0, match.start() - 20) : match.start()])
        if match["port"] or is_plain_list or has_prefix or follows_a_host:
            if "//" in value and value.startswith(",", match.end()):  # as in `mongodb://a,b,c/app`
                next_in_list = match.end() + 1
            yield match["host"].lower().rstrip(".")
