"""Tracks the nodes on which a global service needs a task. They are its replicas, as slots are for a replicated one.

A node is *eligible* while the store has it as active, not DOWN and meeting the service's constraints. The service needs
a task on every eligible node, whether or not its restart policy still allows one. It also needs every task that is
meant to run on another node, such as a paused one.
"""

from __future__ import annotations

from collections import Counter

from swarmsim.api.constraints import ConstraintError, NodeProperties, matches, parse_constraints
from swarmsim.api.states import Availability, NodeState
from swarmsim.api.values import Micros
from swarmsim.trace.events import NodeChanged
from .step_function import StepFunction


class NeededNodes:
    """The needed nodes of one global service over time. Nodes are identified by their IDs."""

    def __init__(self) -> None:
        self.count: StepFunction[int] = StepFunction(0)
        self.by_node: dict[str, StepFunction[bool]] = {}
        self._eligible: set[str] = set()
        self._tasks: Counter[str] = Counter()  # by node: the number of tasks that are meant to run

    def includes(self, node: str, at: Micros) -> bool:
        return node in self.by_node and self.by_node[node].at(at)

    def check_node(self, node: NodeChanged, constraints: tuple[str, ...], at: Micros) -> None:
        """Decide again whether the node is eligible, after a change of the node or of the constraints."""
        if _is_eligible(node, constraints):
            self._eligible.add(node.id)
        else:
            self._eligible.discard(node.id)
        self._update(node.id, at)

    def count_task(self, node: str, change: int, at: Micros) -> None:
        self._tasks[node] = max(0, self._tasks[node] + change)
        self._update(node, at)

    def clear(self, at: Micros) -> None:
        self._eligible.clear()
        self._tasks.clear()
        for node in self.by_node:
            self._update(node, at)

    def _update(self, node: str, at: Micros) -> None:
        is_needed = node in self._eligible or self._tasks[node] > 0
        steps = self.by_node.setdefault(node, StepFunction(False))
        if is_needed != steps.now:
            steps.put(at, is_needed)
            self.count.put(at, self.count.now + (1 if is_needed else -1))


def _is_eligible(node: NodeChanged, constraints: tuple[str, ...]) -> bool:
    # A node that is joining has no hostname until its agent registers.
    if node.action == "REMOVE" or not node.hostname:
        return False
    if node.state is NodeState.DOWN or node.availability is not Availability.ACTIVE:
        return False
    try:
        return meets(node, constraints)
    except ConstraintError:
        return True  # the global orchestrator ignores constraints that it cannot parse


def meets(node: NodeChanged, constraints: tuple[str, ...]) -> bool:
    """Return whether the node meets all the constraints. Raise `ConstraintError` if one cannot be parsed."""
    if not constraints:
        return True
    labels = dict(node.labels), dict(node.engine_labels)
    properties = NodeProperties(node.id, node.hostname, node.addr, node.role, node.os, node.arch, *labels)
    return matches(parse_constraints(constraints), properties)
