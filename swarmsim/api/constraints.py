"""Parses and evaluates placement constraints, such as `node.labels.zone == a` or `node.role != manager`.

Follows SwarmKit's manager/constraint/constraint.go. Values are plain text, without wildcards or special characters.
Used by the control API (to validate), the scheduler, the global and job orchestrators, the constraint enforcer, the
test for outdated tasks, and the convergence check.
"""

import ipaddress
import re
from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache
from typing import NamedTuple

from .ids import docker_id
from .objects import Node
from .states import NodeRole

_KEY = re.compile(r"[a-z_][a-z0-9\-_.]+", re.IGNORECASE | re.ASCII)
_VALUE = re.compile(r"[a-z0-9:\-_ \t\n\f\r.*()?+\[\]\\^$|/]+", re.IGNORECASE | re.ASCII)
_NODE_LABEL = "node.labels."
_ENGINE_LABEL = "engine.labels."

Ip = ipaddress.IPv4Address | ipaddress.IPv6Address
Subnet = ipaddress.IPv4Network | ipaddress.IPv6Network


class ConstraintError(ValueError):
    """The error for an invalid constraint, with SwarmKit's message."""


class Constraint(NamedTuple):
    key: str
    equal: bool  # True for `==`, and False for `!=`
    value: str

    @property
    def text(self) -> str:
        return f"{self.key} {'==' if self.equal else '!='} {self.value}"

    def matches(self, *candidates: str) -> bool:
        """Return whether the value equals one of the candidates (none of them, for `!=`), ignoring case."""
        value = self.value.lower()
        return any(candidate.lower() == value for candidate in candidates) == self.equal

    def contradicts(self, other: Constraint) -> bool:
        """Return whether the two constraints demand different things of one property, so that no node meets both."""
        if _normal_key(self.key) != _normal_key(other.key):
            return False
        if self.value.lower() == other.value.lower():
            return self.equal != other.equal
        may_overlap = self.key.lower() == "node.ip" and "/" in self.value + other.value  # subnets
        return self.equal and other.equal and not may_overlap


def _normal_key(key: str) -> str:
    """Return the key in lower case, except for the name of a label, whose case matters."""
    for prefix in (_NODE_LABEL, _ENGINE_LABEL):
        if key.lower().startswith(prefix):
            return prefix + key[len(prefix) :]
    return key.lower()


class NodeProperties(NamedTuple):
    """The node properties that constraints can test. They come from a node object or, in checks, from the trace."""

    id: str
    hostname: str
    addr: str
    role: NodeRole
    os: str
    arch: str
    labels: Mapping[str, str]
    engine_labels: Mapping[str, str]


# -- parsing --
def parse_constraint(text: str) -> Constraint:
    """Parse one constraint; raises `ConstraintError` with SwarmKit's text."""
    equal = "==" in text
    operator = "==" if equal else "!="
    key, separator, value = text.partition(operator)
    if not separator:
        raise ConstraintError("constraint expected one operator from ==, !=")
    key, value = key.strip(), value.strip()
    if not _KEY.fullmatch(key):
        raise ConstraintError(f"key '{key}' is invalid")
    if not _VALUE.fullmatch(value):
        raise ConstraintError(f"value '{value}' is invalid")
    return Constraint(key, equal, value)


@lru_cache(maxsize=4096)
def parse_constraints(texts: tuple[str, ...]) -> tuple[Constraint, ...]:
    """Parse all constraints, or raise `ConstraintError` for the first invalid one."""
    return tuple(map(parse_constraint, texts))


# -- matching --
def node_properties(node: Node) -> NodeProperties:
    description = node.description
    return NodeProperties(
        node.id,
        description.hostname if description else "",
        node.status.addr,
        node.role,
        description.platform.os if description else "",
        description.platform.architecture if description else "",
        node.spec.labels,
        description.engine_labels if description else {},
    )


def matches(constraints: Iterable[Constraint], properties: NodeProperties) -> bool:
    """Return whether all constraints hold. A missing property equals no value, and an unknown key never matches."""
    return all(_predicate(c)(properties) for c in constraints)


def node_matches(constraints: tuple[Constraint, ...], node: Node) -> bool:
    return not constraints or matches(constraints, node_properties(node))


def compile_constraints(constraints: tuple[Constraint, ...]) -> Callable[[Node], bool]:
    """Return a predicate like `node_matches` that is faster for testing many nodes."""
    predicates = [_predicate(c) for c in constraints]

    def matches_node(node: Node) -> bool:
        properties = node_properties(node)
        return all(predicate(properties) for predicate in predicates)

    return matches_node


#: The keys that have a single value, which is compared ignoring case. `node.platform.arch` has no aliases.
_PROPERTIES: dict[str, Callable[[NodeProperties], str]] = {
    "node.id": lambda s: s.id,
    "node.hostname": lambda s: s.hostname,
    "node.role": lambda s: s.role.name,
    "node.platform.os": lambda s: s.os,
    "node.platform.arch": lambda s: s.arch,
}


def is_known_key(key: str) -> bool:
    """Return whether `key` names a node property. SwarmKit accepts other keys, but no node ever matches them."""
    key = key.lower()
    is_label = any(key.startswith(prefix) and len(key) > len(prefix) for prefix in (_NODE_LABEL, _ENGINE_LABEL))
    return key in _PROPERTIES or key == "node.ip" or is_label


@lru_cache(maxsize=4096)
def _predicate(c: Constraint) -> Callable[[NodeProperties], bool]:
    """Return the predicate for one constraint (constraint.go `NodeMatches`)."""
    key = c.key.lower()
    if key == "node.ip":
        return _ip_predicate(c)
    if key == "node.id":
        return lambda s: c.matches(s.id, docker_id(s.id))
    if key in _PROPERTIES:
        read = _PROPERTIES[key]
        return lambda s: c.matches(read(s))
    if key.startswith(_NODE_LABEL) and len(key) > len(_NODE_LABEL):
        label = c.key[len(_NODE_LABEL) :]  # label names are case-sensitive
        return lambda s: c.matches(s.labels.get(label, ""))
    if key.startswith(_ENGINE_LABEL) and len(key) > len(_ENGINE_LABEL):
        label = c.key[len(_ENGINE_LABEL) :]
        return lambda s: c.matches(s.engine_labels.get(label, ""))
    return lambda s: False


def _ip_predicate(c: Constraint) -> Callable[[NodeProperties], bool]:
    """Return the predicate for an address or subnet. An invalid node address equals no address and is in no subnet."""
    address = _parse_ip(c.value)
    if address is not None:
        return lambda s: (_parse_ip(s.addr) == address) == c.equal
    subnet = _parse_subnet(c.value)
    if subnet is None:
        return lambda s: False
    return lambda s: _is_within(_parse_ip(s.addr), subnet) == c.equal


def _is_within(ip: Ip | None, subnet: Subnet) -> bool:
    return ip is not None and ip.version == subnet.version and ip in subnet


def _parse_ip(text: str) -> Ip | None:
    """Parse an address like Go's `net.ParseIP`: reject zones, and convert IPv4-mapped addresses to IPv4."""
    try:
        ip = ipaddress.ip_address(text)
    except ValueError:
        return None
    if isinstance(ip, ipaddress.IPv4Address):
        return ip
    return (ip.ipv4_mapped or ip) if ip.scope_id is None else None


def _parse_subnet(text: str) -> Subnet | None:
    """Parse a subnet like Go's `net.ParseCIDR`: require a prefix length instead of a mask, and allow host bits."""
    address, slash, length = text.partition("/")
    if not slash or not length.isdigit():
        return None
    try:
        subnet = ipaddress.ip_network(text, strict=False)
    except ValueError:
        return None
    mapped = ipaddress.ip_address(address)  # `::ffff:10.0.0.0/104` means `10.0.0.0/8`
    if isinstance(mapped, ipaddress.IPv6Address) and mapped.ipv4_mapped is not None and subnet.prefixlen >= 96:
        return ipaddress.ip_network(f"{mapped.ipv4_mapped}/{subnet.prefixlen - 96}", strict=False)
    return subnet
