"""Tracks the nodes on which a global service needs a task. They are its replicas, as slots are for a replicated one.

A node is *eligible* while the store has it as active, not DOWN and meeting the service's constraints. The service needs
a task on every eligible node, whether or not its restart policy still allows one. It also needs every task that is
meant to run on another node, such as a paused one. The managers desire a task on exactly these nodes.

A needed node that is marked DOWN, or is paused and without its task, is *vacant*. The managers desire no task there,
but the service has lost a replica, so the node is still needed. That ends only with a command: the node is drained or
removed, leaves the swarm, or no longer meets the constraints. If its host joins again, the new node takes its place.
A node that a command gives back to the service is vacant at once if it is still DOWN.
"""

from collections import Counter
from collections.abc import Iterable
from itertools import takewhile

from swarmsim.api.constraints import ConstraintError, NodeProperties, matches, parse_constraints
from swarmsim.api.states import Availability, NodeState
from swarmsim.api.values import Micros
from swarmsim.trace.events import NodeChanged
from .step_function import StepFunction


class NeededNodes:
    """The needed nodes of one global service over time. Nodes are identified by their IDs."""

    def __init__(self, desired_only: bool = False) -> None:
        self.count: StepFunction[int] = StepFunction(0)
        self.by_node: dict[str, StepFunction[bool]] = {}
        self.had_vacancy = False
        self._desired_only = desired_only  # if set, vacant nodes are not needed
        self._eligible: set[str] = set()
        self._wanted: set[str] = set()  # the nodes that no command has taken from the service
        self._active: set[str] = set()  # those of them that are not paused
        self._once_needed: set[str] = set()
        self._ids: dict[str, dict[str, None]] = {}  # by host: the IDs that it has had, oldest first
        self._former: set[str] = set()  # the IDs whose host has left the swarm, or has joined again
        self._tasks: Counter[str] = Counter()  # by node: the number of tasks that are meant to run

    def includes(self, node: str, at: Micros) -> bool:
        return node in self.by_node and self.by_node[node].at(at)

    def check_node(self, node: NodeChanged, constraints: tuple[str, ...], at: Micros) -> None:
        """Decide again whether the node is eligible, after a change of the node or of the constraints."""
        is_wanted = _is_wanted(node, constraints)
        is_active = is_wanted and node.availability is Availability.ACTIVE
        is_eligible = is_active and node.state is not NodeState.DOWN
        for nodes, is_member in ((self._wanted, is_wanted), (self._active, is_active), (self._eligible, is_eligible)):
            if is_member:
                nodes.add(node.id)
            else:
                nodes.discard(node.id)
        self._update(node.id, at)
        self._ids.setdefault(node.node, {})[node.id] = None
        if is_eligible or node.availability is Availability.DRAIN:
            self.release(takewhile(lambda id: id != node.id, self.ids_of(node.node)), at)

    def ids_of(self, host: str) -> Iterable[str]:
        return self._ids.get(host, ())

    def release(self, ids: Iterable[str], at: Micros) -> None:
        """Let these nodes count only while the managers desire a task on them."""
        for id in ids:
            self._former.add(id)
            self._update(id, at)

    def drop_vacancies(self, at: Micros) -> None:
        self._once_needed.clear()
        for node in self.by_node:
            self._set(node, self._is_desired(node), at)

    def count_task(self, node: str, change: int, at: Micros) -> None:
        self._tasks[node] = max(0, self._tasks[node] + change)
        self._update(node, at)

    def clear(self, at: Micros) -> None:
        self._eligible.clear()
        self._tasks.clear()
        self.drop_vacancies(at)

    def _is_desired(self, node: str) -> bool:
        return node in self._eligible or self._tasks[node] > 0

    def _update(self, node: str, at: Micros) -> None:
        is_needed = self._is_desired(node)
        may_be_vacant = not self._desired_only and node in self._wanted and node not in self._former
        if not is_needed and may_be_vacant and node in self._once_needed:
            is_needed = node in self._active or self.includes(node, at)
            self.had_vacancy |= is_needed
        self._set(node, is_needed, at)

    def _set(self, node: str, is_needed: bool, at: Micros) -> None:
        if is_needed:
            self._once_needed.add(node)
        steps = self.by_node.setdefault(node, StepFunction(False))
        if is_needed != steps.now:
            steps.put(at, is_needed)
            self.count.put(at, self.count.now + (1 if is_needed else -1))


def _is_wanted(node: NodeChanged, constraints: tuple[str, ...]) -> bool:
    # A node that is joining has no hostname until its agent registers.
    if node.action == "REMOVE" or not node.hostname or node.availability is Availability.DRAIN:
        return False
    try:
        return meets(node, constraints)
    except ConstraintError:
        return True  # the global orchestrator ignores constraints that it cannot parse


def meets(node: NodeChanged, constraints: tuple[str, ...]) -> bool:
    """Return whether the node meets all the constraints. Raise `ConstraintError` if one cannot be parsed."""
    return not constraints or matches(parse_constraints(constraints), properties_of(node))


def properties_of(node: NodeChanged) -> NodeProperties:
    labels = dict(node.labels), dict(node.engine_labels)
    return NodeProperties(node.id, node.hostname, node.addr, node.role, node.os, node.arch, *labels)
