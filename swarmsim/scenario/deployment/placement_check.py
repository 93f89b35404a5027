"""Checks before a run which nodes satisfy a service's constraints, and suggests a fix if no node does."""

import re
from collections.abc import Iterable, Sequence

from swarmsim.api.constraints import (
    Constraint,
    ConstraintError,
    NodeProperties,
    is_known_key,
    matches,
    parse_constraints,
)
from swarmsim.api.specs import PublishMode, ServiceSpec
from swarmsim.api.states import NodeRole
from swarmsim.text import shell_quote
from ..language.cluster_schema import HostConfig

NODE_LABEL_PREFIX, ENGINE_LABEL_PREFIX = "node.labels.", "engine.labels."
#: Common mistakes in constraint keys, and the keys that SwarmKit accepts.
_KEY_CORRECTIONS = {
    "node.name": "node.hostname",
    "node.host": "node.hostname",
    "node.os": "node.platform.os",
    "node.arch": "node.platform.arch",
}
_ARCH_CORRECTIONS = {"amd64": "x86_64", "x64": "x86_64", "arm64": "aarch64", "armhf": "armv7l"}


def unmet_constraint_warnings(
    services: Iterable[ServiceSpec], hosts: Sequence[HostConfig], options: bool = True
) -> list[str]:
    """Return a warning for each service whose constraints no host meets. Invalid constraints are left to the API.

    With `options`, the warnings suggest command-line options instead of changes to the scenario.
    """
    nodes = [_properties_of(host) for host in hosts]
    warnings = []
    for spec in services:
        constraints = constraints_of(spec)
        if constraints is not None and not any(matches(constraints, node) for node in nodes):
            texts = ", ".join(spec.task.placement.constraints if spec.task.placement else ())
            warnings.append(f"{spec.name} fits no node of this cluster: {texts}{_advice(constraints, hosts, options)}")
    return warnings


def constraints_of(spec: ServiceSpec) -> tuple[Constraint, ...] | None:
    """Return the service's parsed constraints, or None if one is invalid, which makes the API refuse the service."""
    try:
        return parse_constraints(spec.task.placement.constraints if spec.task.placement else ())
    except ConstraintError:
        return None


def satisfies(host: HostConfig, constraints: Sequence[Constraint]) -> bool:
    return matches(constraints, _properties_of(host))


def eligible(hosts: Iterable[HostConfig], constraints: Sequence[Constraint]) -> list[HostConfig]:
    """Return the hosts that satisfy the constraints and accept tasks."""
    return [host for host in hosts if host.availability == "active" and satisfies(host, constraints)]


def has_host_port(spec: ServiceSpec) -> bool:
    return any(port.publish_mode is PublishMode.HOST and port.published_port for port in spec.ports)


def tasks_per_node(spec: ServiceSpec) -> int:
    """Return how many tasks fit on a node, given host ports and `max_replicas_per_node`; 0 means unlimited."""
    if has_host_port(spec):
        return 1
    return spec.task.placement.max_replicas if spec.task.placement else 0


def _properties_of(host: HostConfig) -> NodeProperties:
    """Describe a host like `api.constraints.node_properties`. It has no address yet, and its name serves as its ID."""
    role = NodeRole.MANAGER if host.role == "manager" else NodeRole.WORKER
    platform = host.platform
    return NodeProperties(
        id=host.name,
        hostname=host.name,
        addr="",
        role=role,
        os=platform.os,
        arch=platform.architecture,
        labels=host.labels,
        engine_labels=host.engine_labels,
    )


def _impossible_constraint_hint(constraint: Constraint) -> str:
    """Return a hint if no node of any swarm can meet the constraint, and otherwise ""."""
    key, value = constraint.key, constraint.value
    if not is_known_key(key):
        if key.lower().startswith("node."):
            with_plural = re.sub("^node[.]label[.]", NODE_LABEL_PREFIX, key, flags=re.IGNORECASE)
            close = _KEY_CORRECTIONS.get(key.lower(), with_plural)
            suggestion = close if is_known_key(close) else f"{NODE_LABEL_PREFIX}{key[len('node.') :]}"
        else:
            suggestion = f"{NODE_LABEL_PREFIX}{key}"
        return f"`{key}` is not a node attribute; write {suggestion}"
    machine = _ARCH_CORRECTIONS.get(value.lower()) if key.lower() == "node.platform.arch" and constraint.equal else None
    return f"no engine reports its architecture as {value}; write {machine}" if machine else ""


def _contradictions(constraints: Sequence[Constraint]) -> list[str]:
    """Return a message for the first pair of constraints that contradict each other, if there is one."""
    required: dict[str, str] = {}
    for c in constraints:
        if c.equal:
            first_value = required.setdefault(c.key.lower(), c.value)
            if first_value.lower() != c.value.lower():
                return [f"a node cannot have two values for {c.key}, so remove one of these constraints"]
    conflicts = [c for c in constraints if not c.equal and required.get(c.key.lower(), "").lower() == c.value.lower()]
    return [f"these two constraints on {c.key} contradict each other, so remove one of them" for c in conflicts[:1]]


def _advice(constraints: Sequence[Constraint], hosts: Sequence[HostConfig], options: bool) -> str:
    """Return a suffix for the warning that names an impossible constraint or the labels to add, or ""."""
    errors = [hint for c in constraints if (hint := _impossible_constraint_hint(c))] or _contradictions(constraints)
    if errors:
        return f"; {'; '.join(errors)}"
    labels = [c for c in constraints if c.equal and c.key.lower().startswith(NODE_LABEL_PREFIX)]
    others = [c for c in constraints if c not in labels]
    fitting = [host for host in hosts if satisfies(host, others)]
    if not labels or not fitting:
        return ""
    node = next((host for host in fitting if host.role == "worker"), fitting[0])
    pairs = [(c.key[len(NODE_LABEL_PREFIX) :], c.value) for c in labels]
    if not options:
        return "; give one of them " + ", ".join(f"the label {label}: {value}" for label, value in pairs)
    return "; write " + " ".join("--label " + shell_quote(f"{node.name}:{label}={value}") for label, value in pairs)
