"""Guesses whether a stack runs on one node or on several, unless the user gives the nodes (docs/survive.md).

About half of the public stacks that reveal their size run on one node, so that is the guess unless the files show a
sign of several. `plan` and `survive` judge both shapes, and lead with the likely one. A service that is tied
to managers has a single node in some swarms of several, so for such a stack they also try one manager with workers.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import Any, NamedTuple

from swarmsim.api.constraints import Constraint
from swarmsim.api.specs import PublishMode, Replicated, ServiceSpec
from swarmsim.text import count_of
from ..compose import Stack
from ..deployment.placement_check import constraints_of, tasks_per_node
from ..loader import Scenario
from ..options.overrides import Overrides
from ..sections.assumed_cluster import ClusterSize, assume_cluster, is_valid_hostname
from .facts import ServiceFacts

_CLUSTER_FILE_SYSTEM = re.compile(r"(?<![a-z])(ceph|gluster|moose|seaweed)(fs)?(?![a-z])", re.IGNORECASE)


class Shape(StrEnum):
    ONE_NODE = "one node"
    SEVERAL = "several nodes"
    ONE_MANAGER = "one manager with workers"  # never the likely shape, and its findings never fail a command

    @staticmethod
    def of(scenario: Scenario) -> Shape:
        if len(scenario.hosts) == 1:
            return Shape.ONE_NODE
        return Shape.ONE_MANAGER if len(scenario.managers) == 1 else Shape.SEVERAL


#: The shapes that `holds_on` can list in a JSON report.
MAIN_SHAPES = (Shape.ONE_NODE, Shape.SEVERAL)


class ShapeGuess(NamedTuple):
    likely: Shape
    reason: str  # a clause that follows "as"
    one_node: Scenario | None  # the stack on one node, or None if it cannot run there
    one_manager: Scenario | None = None  # the stack on one manager with workers, if that is worth trying

    def counts(self, shape: Shape) -> bool:
        """Return whether the errors on a shape decide the verdict: it is a main one, and the stack can be placed."""
        if shape is Shape.ONE_NODE and (node := self.one_node) is not None:
            has_place = all(ServiceFacts(node, name).matching for name in node.services)
            return shape is self.likely or (has_place and not any(_obstacles(node, node.stack.services)))
        return shape is Shape.SEVERAL

    def as_json(self) -> dict[str, Any]:
        judged = [Shape.SEVERAL] if self.one_node is None else MAIN_SHAPES
        why = "the files need no more" if self.likely is Shape.ONE_NODE else self.reason  # a released JSON value
        return {"assumed": str(self.likely), "why": why, "judged": list(map(str, judged))}


def describe_nodes(scenario: Scenario, conjunction: str = "and") -> str:
    if len(scenario.hosts) == 1:
        return "one node"
    return f"{count_of(len(scenario.managers), 'manager')} {conjunction} {count_of(len(scenario.workers), 'worker')}"


def guess_shape(scenario: Scenario, options: Overrides, running: Stack | None = None) -> ShapeGuess | None:
    """Return the guess for a scenario on the default cluster, or None if the user has said anything about the nodes.

    `running` is the version that is deployed now. The swarm can have one node if that version fits on one, whatever
    the new version needs.
    """
    describes_nodes = options.label or options.node or any(s.keys[0] == "cluster" for s in options.settings())
    if describes_nodes or len(scenario.assumed_roles) < 2:
        return None
    stacks = [scenario.stack] if running is None else [running, scenario.stack]
    deployed = running.services if running is not None and running.services else scenario.stack.services
    services = [spec for stack in stacks for spec in stack.services]
    obstacle = next(_obstacles(scenario, deployed), "") or next(_named_nodes(scenario, services), "")
    one_node = None if obstacle else _with_one_manager(scenario, stacks, deployed, workers=0)
    one_manager = None
    if any(map(_needs_manager, services)) and not any(_named_nodes(scenario, services)):
        fits = not any(_obstacles(scenario, list(filter(_needs_manager, deployed))))
        one_manager = _with_one_manager(scenario, stacks, deployed, workers=None) if fits else None
    sign = obstacle or next(_signs(scenario, services), "") or next(_obstacles(scenario, scenario.stack.services), "")
    if one_node is None:
        return ShapeGuess(Shape.SEVERAL, sign or "no node meets the constraints of all services", None, one_manager)
    if sign:
        return ShapeGuess(Shape.SEVERAL, sign, one_node, one_manager)
    return ShapeGuess(Shape.ONE_NODE, "the stack fits on one", one_node, one_manager)


def _constraints(spec: ServiceSpec) -> list[Constraint]:
    return [constraint._replace(key=constraint.key.lower()) for constraint in constraints_of(spec) or ()]


def _needs_manager(spec: ServiceSpec) -> bool:
    """Return whether the service may run on any of several managers, but on no worker."""
    constraints = _constraints(spec)
    has_own_node = any(c.key in ("node.hostname", "node.id") and c.equal for c in constraints)
    return not has_own_node and any(c.key == "node.role" and not c.matches("worker") for c in constraints)


def _obstacles(scenario: Scenario, services: Sequence[ServiceSpec]) -> Iterator[str]:
    """Yield the reasons why the services cannot all run on one node, which is a manager."""
    users: Counter[tuple[int, str]] = Counter()  # of each host port
    for spec in services:
        name, replicas = scenario.stack.short_name(spec.name), 1
        if isinstance(spec.mode, Replicated):
            replicas = spec.mode.replicas
        if any(c.key == "node.role" and not c.matches("manager") for c in _constraints(spec)):
            yield f"{name} must run on a worker"
        if 0 < tasks_per_node(spec) < replicas:
            yield f"the replicas of {name} do not fit on one"
        ports = spec.ports if replicas else ()
        users.update({(p.published_port, p.protocol) for p in ports if p.publish_mode is PublishMode.HOST})
    if any(port and count > 1 for (port, _), count in users.items()):
        yield "two services publish the same host port"


def _named_nodes(scenario: Scenario, services: Sequence[ServiceSpec]) -> Iterator[str]:
    for spec in services:
        behaviour = spec.task.container.behaviour
        if behaviour.starts_on or behaviour.paths or behaviour.missing:
            yield f"the x-sim of {scenario.stack.short_name(spec.name)} names nodes"


def _signs(scenario: Scenario, services: Sequence[ServiceSpec]) -> Iterator[str]:
    """Yield the settings that would work on one node, but that hardly anybody writes for one."""
    labels = set()
    for spec in services:
        if any(_CLUSTER_FILE_SYSTEM.search(mount.source) for mount in spec.task.container.mounts):
            yield f"{scenario.stack.short_name(spec.name)} uses a cluster file system"
        for constraint in _constraints(spec):
            if constraint.key in ("node.hostname", "node.id"):
                yield f"a constraint of {scenario.stack.short_name(spec.name)} names a host"
            elif ".labels." in constraint.key:
                labels.add((constraint.key, constraint.equal, constraint.value.lower()))
    if len(labels) > 1:
        yield "the constraints name different labels"


def _with_one_manager(
    scenario: Scenario, stacks: Sequence[Stack], deployed: Sequence[ServiceSpec], workers: int | None
) -> Scenario | None:
    """Return the scenario as with `--managers 1 --workers N`, or None if that leaves a service without its node."""
    hosts = (c.value for spec in deployed for c in _constraints(spec) if c.key == "node.hostname" and c.equal)
    managers = [next(filter(is_valid_hostname, hosts), "m1")] if workers == 0 else 1
    cluster, assumed = assume_cluster(stacks, ClusterSize(managers, workers), {})
    data = {**scenario.data, "cluster": {**scenario.data["cluster"], **cluster}}
    smaller = Scenario.from_parsed(data, scenario.file, stack=scenario.stack).copy_with(
        assumed=assumed, is_name_assumed=scenario.is_name_assumed, warnings=scenario.warnings
    )
    # The user would give her only node a new label, as she would one of several.
    relabelled = (spec for spec in scenario.stack.services if any(".labels." in c.key for c in _constraints(spec)))
    for spec in (*deployed, *relabelled):
        facts = [ServiceFacts(each.copy_with(services={spec.name: spec}), spec.name) for each in (scenario, smaller)]
        if facts[0].matching and not facts[1].matching:
            return None
    return smaller


def one_node_options(one_node: Scenario) -> dict[str, str]:
    """Return the values of `--managers` and `--workers` that give this node."""
    [name] = one_node.managers
    return {"managers": "1" if name == "m1" else name, "workers": "0"}
