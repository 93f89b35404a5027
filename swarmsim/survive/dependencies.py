"""Which services a service probably needs, from the host names in its environment, command and proxy configuration.

These are assumptions. They are never simulated and never fail a run; `x-sim: {needs: ...}` replaces them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from ..api.specs import ServiceSpec
from ..compose.findings import Role
from ..scenario.loader import Scenario
from ..sim.registry import repository
from .roles import name_stem, roles

#: A setting with such a name holds an address, even if its value is only a name.
_ADDRESS_KEY = re.compile(
    r"(hosts?|hostnames?|servers?|addr|address(es)?|_ip|urls?|uris?|endpoints?|brokers?|nodes|seeds?|connect|"
    r"upstreams?|backends?|contact_?points)(_?\d+)?$|^-h$",
    re.IGNORECASE,
)
#: Here `redis` is a kind of backend, not a host.
_KIND_KEY = re.compile(r"(cache|session|queue|db|database|storage|result)_?(backend|server_type)$", re.IGNORECASE)
#: Settings for mail, telemetry and the like. An application serves without these.
_OPTIONAL_KEY = re.compile(
    r"smtp|(?<![a-z])e?mail|(?<![a-z])otel|otlp|jaeger|zipkin|tracing|statsd|sentry|apm|metrics|loki|syslog|logstash|"
    r"fluent|webhook|notify|listener|no_proxy|cors|origin|allowed|trusted|advertise|image$|virtual_host",
    re.IGNORECASE,
)
_ADDRESS = re.compile(r"(?<![\w.-])(?P<host>[A-Za-z][\w.-]*)(?P<port>:\d{2,5}(?![\w.-]))?")
_CREDENTIALS = re.compile(r"(?<=//)[^/\s]*@|[^\s/=,]+:[^\s/]*(?=@)")
_BEFORE_HOST = re.compile(r"(//|@|\b(host|server|data source)\s*=\s*)$", re.IGNORECASE)
_STACK_NAME = re.compile(r"\{\{[^}]*com\.docker\.stack\.namespace[^}]*\}\}")
#: The lines with which nginx, HAProxy, Caddy and Apache forward requests.
_FORWARDS = re.compile(r"^\s*(?:\w+_pass|server|reverse_proxy|proxy|php_fastcgi|ProxyPass)\s+([^#\n]*)", re.MULTILINE)
#: Programs that watch or route to other services, and keep serving without them.
_OBSERVER = re.compile(r"traefik|caddy-docker-proxy|prometheus|grafana|portainer")


class Dependency(NamedTuple):
    """`services` has several names if they stand in for each other, as in a list of brokers."""

    services: tuple[str, ...]
    evidence: str  # a variable, a config, `command` or `depends_on`; "" if `x-sim` declares it


def dependencies(scenario: Scenario) -> dict[str, list[Dependency]]:
    """By the full name of each service: those that it declares, and the assumed ones."""
    return {name: _of(scenario, spec) for name, spec in scenario.services.items()}


def _of(scenario: Scenario, spec: ServiceSpec) -> list[Dependency]:
    found = [Dependency((name,), "") for name, _ in spec.task.container.behaviour.needs]
    role = roles(scenario)
    if scenario.stack.declares_needs(spec.name) or role[spec.name].role is Role.JOB:
        return found
    for one in (*_named(scenario, spec), *_awaited(scenario, spec)):
        if spec.name in one.services or not _applies(scenario, spec, one):
            continue
        others = tuple(name for name in one.services if role[name].role is not Role.JOB)
        if others and not any(name in known.services for name in others for known in found):
            found.append(one._replace(services=others))
    return found


def _applies(scenario: Scenario, spec: ServiceSpec, dependency: Dependency) -> bool:
    """Stacks often give all services the same variables, but a data store or a proxy reads only its own."""
    role, image = roles(scenario)[spec.name], _image(scenario, spec.name).rpartition("/")[2]
    if dependency.services[0] in role.group:
        return False
    other = roles(scenario)[dependency.services[0]]
    if role.family and role.family == other.family and {role.role, other.role} <= {Role.STATEFUL, Role.MEMBER}:
        return False  # a standby serves without its primary, and Redis without its sentinels
    if not role.store and not _OBSERVER.fullmatch(image):
        return True
    if image == "grafana":
        return dependency.evidence.startswith("GF_DATABASE")
    is_own = dependency.evidence.lower().partition("_")[0] in image.split("-")
    return bool(role.store) and is_own and _image(scenario, dependency.services[0]) != _image(scenario, spec.name)


def _image(scenario: Scenario, service: str) -> str:
    return repository(scenario.services[service].task.container.image)


def _awaited(scenario: Scenario, spec: ServiceSpec) -> Iterator[Dependency]:
    """Between the parts of one application, `depends_on` usually only orders their start."""
    stack = scenario.stack.of(spec.name)
    listed = [other for name, other in stack.ignored_depends_on() if name == stack.short(spec.name)]
    services = [one.name for one in stack.services if stack.short(one.name) in listed] if listed else []
    others = [name for name in services if _image(scenario, name) != _image(scenario, spec.name)]
    yield from _grouped(scenario, others, "depends_on")


def _named(scenario: Scenario, spec: ServiceSpec) -> Iterator[Dependency]:
    names = _resolvable(scenario, spec)
    for evidence, key, value in _settings(scenario, spec):
        if not _OPTIONAL_KEY.search(key):
            yield from _grouped(scenario, [names[host] for host in _hosts(key, value) if host in names], evidence)


def _grouped(scenario: Scenario, services: list[str], evidence: str) -> Iterator[Dependency]:
    """Services stand in for each other if they have one image, and their names differ only in a number or letter."""
    alike: dict[tuple[str, ...], dict[str, None]] = {}
    for name in services:
        key = roles(scenario)[name].group or (_image(scenario, name), name_stem(name))
        alike.setdefault(key, {})[name] = None
    return (Dependency(tuple(names), evidence) for names in alike.values())


def _resolvable(scenario: Scenario, spec: ServiceSpec) -> dict[str, str]:
    """The names that Docker's DNS resolves for its containers, each with the service."""
    own = {network.target for network in spec.task.networks} - {"host"}
    found: dict[str, str] = {}
    for other in scenario.services.values():
        for network in (one for one in other.task.networks if one.target in own):
            for name in filter(None, (other.name, *network.aliases, other.task.container.hostname)):
                found |= dict.fromkeys((name, f"tasks.{name}", f"{name}.{network.target}"), other.name)
    return {name.lower(): service for name, service in found.items()}


def _settings(scenario: Scenario, spec: ServiceSpec) -> Iterator[tuple[str, str, str]]:
    """Where each value is written, the name of its variable or flag, and the value."""
    container = spec.task.container
    for key, _, value in (one.partition("=") for one in container.env):
        yield key, key, _STACK_NAME.sub(f"//{scenario.stack.of(spec.name).name}", value)
    words = [word.strip("'\";") for text in (*container.command, *container.args) for word in text.split()]
    for before, word in pairwise(["", *words]):
        flag, has_value, value = word.partition("=")
        if has_value and "://" not in flag:
            yield "command", flag, value
        else:
            yield "command", before if before.startswith("-") else "", word
    mounted = {reference.name: reference.target.rpartition("/")[2] for reference in container.configs}
    for config in (one for one in scenario.stack.configs if one.name in mounted):
        yield mounted[config.name], "", " ".join(_FORWARDS.findall(config.data.decode(errors="replace")))


def _hosts(key: str, value: str) -> Iterator[str]:
    """A name counts after `//`, before a port, or in a setting that holds addresses. A user `postgres` does not."""
    value = _CREDENTIALS.sub("", value)
    is_plain_list = bool(_ADDRESS_KEY.search(key)) and not _KIND_KEY.search(key) and "/" not in value
    for match in _ADDRESS.finditer(value):
        if match["port"] or is_plain_list or _BEFORE_HOST.search(value[max(0, match.start() - 20) : match.start()]):
            yield match["host"].lower().rstrip(".")
