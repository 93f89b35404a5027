"""Which nodes fit a service, worked out before the run, and a warning with what to write if none does."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from ..api.constraints import Constraint, ConstraintError, Subject, is_known, matches, parse_constraints
from ..api.specs import PublishMode, ServiceSpec
from ..api.states import NodeRole
from .schema import HostWords

LABEL, ENGINE_LABEL = "node.labels.", "engine.labels."
#: Names that people write, and the ones that SwarmKit knows.
_SLIPS = {
    "node.name": "node.hostname",
    "node.host": "node.hostname",
    "node.os": "node.platform.os",
    "node.arch": "node.platform.arch",
}
_MACHINES = {"amd64": "x86_64", "x64": "x86_64", "arm64": "aarch64", "armhf": "armv7l"}


def unmet(services: Iterable[ServiceSpec], hosts: Sequence[HostWords], options: bool = True) -> list[str]:
    """A warning for each service whose constraints no host meets. Constraints that are none are the API's to refuse.

    `options`: can the user describe the nodes on the command line?
    """
    subjects = [subject_of(host) for host in hosts]
    found = []
    for spec in services:
        constraints = constraints_of(spec)
        if constraints is not None and not any(matches(constraints, subject) for subject in subjects):
            texts = ", ".join(spec.task.placement.constraints if spec.task.placement else ())
            found.append(f"{spec.name} fits no node of this cluster: {texts}{_advice(constraints, hosts, options)}")
    return found


def constraints_of(spec: ServiceSpec) -> tuple[Constraint, ...] | None:
    """None if one of them is invalid, in which case the API refuses the service."""
    try:
        return parse_constraints(spec.task.placement.constraints if spec.task.placement else ())
    except ConstraintError:
        return None


def satisfies(host: HostWords, constraints: Sequence[Constraint]) -> bool:
    return matches(constraints, subject_of(host))


def eligible(hosts: Iterable[HostWords], constraints: Sequence[Constraint]) -> list[HostWords]:
    """The hosts that satisfy the constraints and accept tasks."""
    return [host for host in hosts if host.availability == "active" and satisfies(host, constraints)]


def has_host_port(spec: ServiceSpec) -> bool:
    ports = spec.endpoint.ports if spec.endpoint is not None else ()
    return any(port.publish_mode is PublishMode.HOST and port.published_port for port in ports)


def tasks_per_node(spec: ServiceSpec) -> int:
    """How many of its tasks fit on one node, given its host ports and `max_replicas_per_node`; 0 if unlimited."""
    return 1 if has_host_port(spec) else spec.task.placement.max_replicas if spec.task.placement else 0


def subject_of(host: HostWords) -> Subject:
    """As `api.constraints.of_node`; addresses, and ids other than names, are given when the cluster is built."""
    role = NodeRole.MANAGER if host.role == "manager" else NodeRole.WORKER
    platform = host.platform
    return Subject(host.name, host.name, "", role, platform.os, platform.architecture, host.labels, host.engine_labels)


def _never(constraint: Constraint) -> str:
    """What to write instead of a constraint that no node of any swarm can meet."""
    key, value = constraint.key, constraint.value
    if not is_known(key):
        if key.lower().startswith("node."):
            close = _SLIPS.get(key.lower()) or re.sub("^node[.]label[.]", LABEL, key, flags=re.IGNORECASE)
            instead = close if is_known(close) else f"{LABEL}{key[len('node.') :]}"
        else:
            instead = f"{LABEL}{key}"
        return f"`{key}` is not a node attribute; write {instead}"
    machine = _MACHINES.get(value.lower()) if key.lower() == "node.platform.arch" and constraint.equal else None
    return f"no engine reports its architecture as {value}; write {machine}" if machine else ""


def _opposed(constraints: Sequence[Constraint]) -> list[str]:
    """What no node can be at the same time."""
    wanted: dict[str, str] = {}
    for one in constraints:
        if one.equal and wanted.setdefault(one.key.lower(), one.value).lower() != one.value.lower():
            return [f"a node cannot have two values for {one.key}, so remove one of these constraints"]
    refused = [
        one for one in constraints if not one.equal and wanted.get(one.key.lower(), "").lower() == one.value.lower()
    ]
    return [f"these two constraints on {one.key} contradict each other, so remove one of them" for one in refused[:1]]


def _advice(constraints: Sequence[Constraint], hosts: Sequence[HostWords], options: bool) -> str:
    """What would make a node fit, where labels alone are missing; `options`: of the command line."""
    wrong = [said for c in constraints if (said := _never(c))] or _opposed(constraints)
    if wrong:
        return f"; {'; '.join(wrong)}"
    labels = [c for c in constraints if c.equal and c.key.lower().startswith(LABEL)]
    others = [c for c in constraints if c not in labels]
    fitting = [host for host in hosts if satisfies(host, others)]
    if not labels or not fitting:
        return ""
    node = next((host for host in fitting if host.role == "worker"), fitting[0])
    if not options:
        return "; give one of them " + ", ".join(f"the label {c.key[len(LABEL) :]}: {c.value}" for c in labels)
    return "; write " + " ".join(f"--label {node.name}:{c.key[len(LABEL) :]}={c.value}" for c in labels)
