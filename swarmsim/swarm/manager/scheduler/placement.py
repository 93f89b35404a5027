"""Lets a user's `Placement` class choose the node for each task, instead of the default spread strategy.

This is not part of SwarmKit; see docs/components.md. The filters still apply, so every node offered can run the task.
"""

from collections.abc import Sequence
from random import Random

from swarmsim.api.objects import Task
from swarmsim.errors import ComponentError
from swarmsim.text import natural_key
from .node_info import NodeInfo
from .pipeline import PASSED, explanation, zero_counts
from .spread import AssignTask, Choice, map_order
from .tree import DecisionTree


class Placement:
    """A strategy that chooses the node for each task. Without a subclass, the scheduler spreads tasks."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        """Return one of `nodes`, which all pass the filters, or None to leave the task pending until the next pass."""
        raise NotImplementedError


class CustomPlacer:
    """Places a group of identical tasks by calling a `Placement` for each. It has the same interface as `Spread`."""

    def __init__(self, placement: Placement, group: list[Task], tree: DecisionTree, rng: Random) -> None:
        self.choices: list[Choice] = []
        self._placement = placement
        self._name = type(placement).__name__
        self._group = group
        self._tree = tree
        self._candidates = [tree.shared.candidates[place] for place in map_order(tree.nodes.places, rng)]
        self._last_refusal = ""
        self.declined: dict[str, tuple[str, ...]] = {}  # by task ID: the suitable nodes, of which it chose none

    def place(self, assign: AssignTask) -> list[Task]:
        """Assign each task to the node that the placement chooses, and return the tasks that got no node."""
        unplaced = []
        for task in self._group:
            node = self._node_for(task)
            if node is None:
                unplaced.append(task)
                continue
            service_tasks = node.active_by_service.get(task.service_id, 0)
            new = assign(task, node)
            self.choices.append(Choice(task, new, node, 1, service_tasks, f"chosen by {self._name}", ()))
        return unplaced

    def explain(self) -> str:
        """Return the reason why the last unplaced task got no node."""
        return self._last_refusal

    def _node_for(self, task: Task) -> NodeInfo | None:
        refused = zero_counts()
        suitable = []
        for candidate in self._candidates:
            verdict = self._tree.current_verdict(candidate)
            if verdict == PASSED:
                suitable.append(candidate.info)
            else:
                refused[verdict] += 1
        if not suitable:
            self._last_refusal = explanation(refused)
            return None
        node = self._placement.choose(task, suitable)
        if node is None:
            self._last_refusal = f"{self._name} chose none of {len(suitable)} that suit"
            self.declined[task.id] = tuple(sorted((info.node.hostname for info in suitable), key=natural_key))
        elif not any(node is offered for offered in suitable):
            text = f"`choose` gave {self._describe(node, task)}; return one of `nodes`, or None"
            raise ComponentError.at(self._placement.choose, text)
        return node

    def _describe(self, node: object, task: Task) -> str:
        """Say why the result of `choose` is not among the nodes that it was offered."""
        if not isinstance(node, NodeInfo):
            return repr(node)
        known = (each for each in self._candidates if each.info.node.id == node.node.id)
        verdict, refused = next(map(self._tree.current_verdict, known), PASSED), zero_counts()
        why = "that object is from an earlier call"
        if verdict != PASSED:
            refused[verdict] += 1
            why = f"it does not suit the task ({explanation(refused)})"
        return f"{node.node.hostname} for the task {task.name}, but {why}"
