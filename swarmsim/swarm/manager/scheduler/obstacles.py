"""Explains a pending task: every filter that each node fails, and what holds the resources or the port.

SwarmKit's error counts only the first filter that a node fails. So "insufficient resources on 3 nodes" can be about
nodes that a constraint excludes anyway. This runs the same filters, but all of them.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple

from swarmsim.api.constraints import Constraint, node_matches, node_properties
from swarmsim.api.objects import Node, Task
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.api.unmet_constraints import difference
from swarmsim.api.values import format_size
from swarmsim.swarm.store import MemoryStore
from swarmsim.swarm.store.memory_store import slot_key
from swarmsim.text import capitalize_first, count_of, join_and
from . import filters
from . import generic_resources as generic
from .node_info import NodeInfo, host_ports, reservations

MAX_GROUPS = 8


class Obstacle(NamedTuple):
    """One reason why a node cannot take a task."""

    filter: str  # the name of the scheduler's filter
    text: str  # a phrase such as `port 80/tcp is held by proxy`
    constraint: Constraint | None = None
    is_near_miss: bool = False  # the node has a label that was probably meant to meet the constraint
    holders: tuple[str, ...] = ()  # the services that hold the resources or the port


class NodeVerdict(NamedTuple):
    node: Node
    obstacles: tuple[Obstacle, ...]
    fits_without_old_task: bool  # only the old task of the same slot is in the way, as in a start-first update


def judge_nodes(task: Task, store: MemoryStore) -> list[NodeVerdict]:
    """Run all filters on each node that could get the task. Cluster volumes are not considered."""
    nodes = [store.nodes[task.node_id]] if task.node_id in store.nodes else list(store.nodes.values())
    verdicts = []
    for node in nodes:
        placed = [other for other in store.tasks_on_node(node.id) if _holds_resources(other) and other.id != task.id]
        if node.status.state is NodeState.DOWN:
            placed = []  # they are shut down when it comes back, so they are no second obstacle
        obstacles = tuple(_obstacles(task, _info(node, placed), store))
        others = [other for other in placed if slot_key(other) != slot_key(task)]
        has_old_task = bool(obstacles) and len(others) < len(placed)
        fits = has_old_task and not any(_obstacles(task, _info(node, others), store))
        verdicts.append(NodeVerdict(node, obstacles, fits))
    return verdicts


def describe_verdicts(verdicts: Sequence[NodeVerdict]) -> list[str]:
    """Return a sentence for each group of nodes with the same obstacles. Those with the fewest come first."""
    groups: dict[tuple[str, ...], list[str]] = {}
    for verdict in sorted(verdicts, key=lambda each: (len(each.obstacles), each.node.hostname)):
        groups.setdefault(tuple(obstacle.text for obstacle in verdict.obstacles), []).append(verdict.node.hostname)
    sentences = [
        f"On {join_and(nodes, 6)}: {'; '.join(texts) or 'nothing is in the way'}." for texts, nodes in groups.items()
    ]
    if hidden := sum(map(len, list(groups.values())[MAX_GROUPS:])):
        sentences[MAX_GROUPS:] = [capitalize_first(f"{count_of(hidden, 'more node')} cannot take it either.")]
    return sentences


def _holds_resources(task: Task) -> bool:
    return TaskState.PENDING < task.status.state <= TaskState.RUNNING


def _info(node: Node, tasks: Sequence[Task]) -> NodeInfo:
    """Return the scheduler's view of a node. The tasks of a dump do not say which user-defined resources they hold."""
    info = NodeInfo(node)
    for task in tasks:
        info.add_task(task.evolve(assigned_generic=generic.select(info.generic, reservations(task).generic)))
    return info


def _obstacles(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    for each, required in zip(filters.FILTERS, filters.requirements_of(task, store), strict=True):
        if each.name in _EXPLAINERS and required is not None and not each.check(required)(info):
            yield from _EXPLAINERS[each.name](task, info, store)


def _not_ready(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    node = info.node
    if node.status.state is not NodeState.READY:
        yield Obstacle("ready", f"the node is {node.status.state.name.lower()}")
    if node.spec.availability is not Availability.ACTIVE:
        yield Obstacle(
            "ready", f"the node is {'paused' if node.spec.availability is Availability.PAUSE else 'drained'}"
        )


def _holders(task: Task, amounts: Mapping[str, int], info: NodeInfo) -> tuple[str, tuple[str, ...]]:
    """Return a text that names the tasks with some amount, those with most first, and the names of their services."""
    holders = [info.tasks[id] for id, amount in amounts.items() if amount]
    holders.sort(key=lambda other: (-amounts[other.id], other.service_name))
    names = ["its own old task" if slot_key(other) == slot_key(task) else other.service_name for other in holders]
    return join_and(names), tuple(dict.fromkeys(other.service_name for other in holders))


def _lacks_resources(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    assert info.node.description is not None, f"{info.node.id} has resources, but no description"
    wanted, total = reservations(task), info.node.description.resources
    for field, unit, describe in (("memory_bytes", " of memory", _describe_size), ("nano_cpus", "", _describe_cpus)):
        asked, has, free = getattr(wanted, field), getattr(total, field), max(0, getattr(info, field))
        text = f"it reserves {describe(asked)}{unit}"
        if asked > has:
            yield Obstacle("resources", f"{text}, but the node has only {describe(has)} in all")
        elif asked > free:
            names, services = _holders(
                task, {other.id: getattr(reservations(other), field) for other in info.tasks.values()}, info
            )
            yield Obstacle("resources", f"{text}, but only {describe(free)} is free beside {names}", holders=services)
    for request in (request for request in wanted.generic if not generic.has_enough(info.generic, request)):
        yield Obstacle("resources", f"it reserves {request.count} of {request.kind}, which the node does not have free")


def _describe_size(size: int) -> str:
    return re.sub(r"(?<=\d)(?=[A-Z])", " ", format_size(size))


def _describe_cpus(nano_cpus: int) -> str:
    return f"{nano_cpus / 1e9:g} CPU"


def _lacks_plugins(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    required: object = filters.plugins(task, store)
    assert isinstance(required, tuple)
    drivers, log = required
    missing = [
        f"{kind.lower()} plugin {name}"
        for kind, name in drivers
        if not filters.check_plugins((((kind, name),), ""))(info)
    ]
    yield Obstacle("plugins", f"the node lacks the {join_and(missing or [f'log plugin {log}'])}")


def _unmet_constraints(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    constraints: object = filters.constraints(task, store)
    assert isinstance(constraints, tuple)
    for constraint in (each for each in constraints if not node_matches((each,), info.node)):
        remark, is_near_miss = difference(constraint, node_properties(info.node))
        text = f"`{constraint.text}` is not met"
        yield Obstacle("constraints", f"{text}, because {remark}" if remark else text, constraint, is_near_miss)


def _wrong_platform(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    assert task.spec.placement is not None
    platforms = join_and([str(each) for each in task.spec.placement.platforms if each.os != "unknown"], 4)
    own = info.node.description.platform if info.node.description else "unknown"
    yield Obstacle("platforms", f"the image is built for {platforms}, but the node is {own}")


def _ports_in_use(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    for port in (port for port in host_ports(task) if port in info.host_ports):
        names, services = _holders(task, {other.id: port in host_ports(other) for other in info.tasks.values()}, info)
        yield Obstacle("host_port", f"port {port[1]}/{port[0]} is held by {names}", holders=services)


def _too_many_replicas(task: Task, info: NodeInfo, store: MemoryStore) -> Iterator[Obstacle]:
    assert task.spec.placement is not None
    text = f"the node already has the {count_of(task.spec.placement.max_replicas, 'task')} of max_replicas_per_node"
    yield Obstacle("max_replicas", text, holders=(task.service_name,))


_EXPLAINERS: dict[str, Callable[[Task, NodeInfo, MemoryStore], Iterator[Obstacle]]] = {
    "ready": _not_ready,
    "resources": _lacks_resources,
    "plugins": _lacks_plugins,
    "constraints": _unmet_constraints,
    "platforms": _wrong_platform,
    "host_port": _ports_in_use,
    "max_replicas": _too_many_replicas,
}


def explain_pending(store: MemoryStore, service: str) -> list[str]:
    """Return the sentences for the first task of this service that the scheduler has refused, if there is one."""
    tasks = (task for task in store.tasks.values() if task.service_name == service and task.status.err)
    waiting = (
        task for task in tasks if task.status.state is TaskState.PENDING and task.desired_state <= TaskState.COMPLETE
    )
    task = next(waiting, None)
    verdicts = [] if task is None else judge_nodes(task, store)
    return describe_verdicts(verdicts) if all(verdict.obstacles for verdict in verdicts) else []
