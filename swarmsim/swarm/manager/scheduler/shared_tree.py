"""The part of the scheduler's decision tree that services share: each node's labels, filter result and load.

SwarmKit builds a tree for each group of tasks by checking every node (nodeset.go `tree`). Here one tree is shared by
all services with the same requirements, and is updated only for nodes that changed. `tree` adds the data of one
service.

The tree has a level for each spread preference, and nodes in its leaves. A *place* is a node's position in `NodeSet`. A
*verdict* is the index of the first filter that rejects a node, or `PASSED`.
"""

from bisect import bisect_left, insort
from collections.abc import Iterator

from swarmsim.api.objects import Node, Task
from .filters import FILTERS, TaskRequirements
from .node_info import NodeInfo
from .node_set import NodeSet
from .pipeline import PASSED, FilterPipeline

_NODE_LABEL = "node.labels."
_ENGINE_LABEL = "engine.labels."
NO_VERDICT = -1  # for a candidate that is listed neither as passing nor as refused

SpreadLevel = tuple[bool, str]  # (True for a node label and False for an engine label, the label's name)


def spread_levels(task: Task) -> tuple[SpreadLevel, ...]:
    """Return the task's spread preferences over node or engine labels. Others are ignored (nodeset.go)."""
    placement = task.spec.placement
    if placement is None or not placement.preferences:
        return ()
    preferences = []
    for descriptor in placement.preferences:
        for prefix in (_NODE_LABEL, _ENGINE_LABEL):
            if len(descriptor) > len(prefix) and descriptor[: len(prefix)].lower() == prefix:
                preferences.append((prefix is _NODE_LABEL, descriptor[len(prefix) :]))
    return tuple(preferences)


def _label(node: Node, level: SpreadLevel) -> str:
    """Return the node's value for a label, or "" if it does not have the label."""
    is_node_label, name = level
    if is_node_label:
        return node.spec.labels.get(name, "")
    return node.description.engine_labels.get(name, "") if node.description is not None else ""


def remove_sorted(sorted_places: list[int], place: int) -> None:
    """Remove a value from a sorted list, which must contain it."""
    del sorted_places[bisect_left(sorted_places, place)]


class Buckets:
    """Node places grouped by rank. `ranks` and each bucket are sorted."""

    __slots__ = ("buckets", "ranks")

    def __init__(self) -> None:
        self.ranks: list[int] = []
        self.buckets: dict[int, list[int]] = {}

    def add(self, rank: int, place: int) -> None:
        bucket = self.buckets.get(rank)
        if bucket is None:
            self.buckets[rank] = [place]
            insort(self.ranks, rank)
        else:
            insort(bucket, place)

    def remove(self, rank: int, place: int) -> None:
        bucket = self.buckets[rank]
        if len(bucket) == 1:
            del self.buckets[rank]
            remove_sorted(self.ranks, rank)
        else:
            remove_sorted(bucket, place)


class LabelBranch:
    """A subtree, which holds all nodes with particular label values."""

    __slots__ = ("children", "name", "parent", "places", "value")

    def __init__(self, parent: LabelBranch | None = None, label: str = "", value: str = "") -> None:
        self.parent = parent
        self.value = value
        self.name: str = ""
        if parent is not None:
            self.name = f"{parent.name}, {label}={value}" if parent.name else f"{label}={value}"
        self.children: dict[str, LabelBranch] = {}
        self.places: list[int] = []  # the sorted places of all nodes in the subtree

    def path_to_root(self) -> Iterator[LabelBranch]:
        branch: LabelBranch | None = self
        while branch is not None:
            yield branch
            branch = branch.parent

    def children_in_order(self, start: int) -> list[LabelBranch]:
        """Return the children in the order in which a walk over the nodes from place `start` reaches them."""
        children = list(self.children.values())
        if len(children) > 1:
            children.sort(key=lambda child: _walk_order_key(child.places, start))
        return children


def _walk_order_key(places: list[int], start: int) -> tuple[bool, int]:
    """Return whether a walk from `start` wraps around before it reaches one of the places, and which one it reaches."""
    i = bisect_left(places, start)
    return (False, places[i]) if i < len(places) else (True, places[0])


class Leaf(LabelBranch):
    """A branch at the last level. `passing` holds its nodes that pass the filters, by number of active tasks."""

    __slots__ = ("passing",)

    def __init__(self, parent: LabelBranch | None = None, label: str = "", value: str = "") -> None:
        super().__init__(parent, label, value)
        self.passing = Buckets()


class Candidate:
    """A node in a `SharedTree`: its leaf, its verdict, and its number of active tasks (`load`)."""

    __slots__ = ("info", "labels", "leaf", "load", "node", "node_verdict", "place", "verdict")

    def __init__(self, info: NodeInfo, leaf: Leaf, labels: tuple[str, ...], node_verdict: int) -> None:
        self.info = info
        self.place = info.place
        self.node = info.node  # the node object from which `labels` and `node_verdict` were computed
        self.leaf = leaf
        self.labels = labels  # the node's label value at each level
        self.node_verdict = node_verdict  # the verdict of the filters that read only the node object
        self.verdict = NO_VERDICT
        self.load = 0


class SharedTree:
    """The tree of all nodes, for tasks with the same requirements and the same spread preferences."""

    def __init__(self, nodes: NodeSet, requirements: TaskRequirements, levels: tuple[SpreadLevel, ...]) -> None:
        self.nodes = nodes
        self.pipeline = FilterPipeline(requirements)
        self.changes = 0  # incremented whenever `refused` changes
        self._levels = levels
        # `_stamp` is the node set's clock at the last refresh, and `_removals` counts the nodes removed until then.
        self._stamp = self._removals = 0
        self._rebuild()

    # -- updating the tree --
    def _rebuild(self) -> None:
        self.root: LabelBranch = LabelBranch() if self._levels else Leaf()
        self.candidates: dict[int, Candidate] = {}  # by place
        self.refused: list[list[int]] = [[] for _ in FILTERS]  # for each filter, the sorted places that it rejects
        for info in self.nodes.order:
            self._add(info)
        self._layout = self.nodes.layout
        self._mark_up_to_date()

    def _mark_up_to_date(self) -> None:
        self._stamp, self._removals = self.nodes.clock, len(self.nodes.removed)

    def refresh(self) -> None:
        """Apply the changes to the node set since the last refresh."""
        nodes = self.nodes
        if self._stamp == nodes.clock:
            return
        if self._layout != nodes.layout:
            self._rebuild()
            return
        for place in nodes.removed[self._removals :]:
            if place in self.candidates:
                self._remove(self.candidates.pop(place))
        for info in nodes.changed_since(self._stamp):
            self._update_node(info)
        self._mark_up_to_date()

    def _update_node(self, info: NodeInfo) -> None:
        candidate = self.candidates.get(info.place)
        if candidate is None:
            self._add(info)
            return
        if candidate.node is not info.node:
            self._on_new_node_object(candidate)
        self._evaluate(candidate)

    def _add(self, info: NodeInfo) -> None:
        values = self._label_values(info.node)
        candidate = Candidate(info, self._leaf(values), values, self.pipeline.node_verdict(info))
        self.candidates[info.place] = candidate
        self._attach(candidate)
        self._evaluate(candidate)

    def _remove(self, candidate: Candidate) -> None:
        self._withdraw(candidate)
        for branch in candidate.leaf.path_to_root():
            remove_sorted(branch.places, candidate.place)
            if not branch.places and branch.parent is not None:
                del branch.parent.children[branch.value]

    def _on_new_node_object(self, candidate: Candidate) -> None:
        """Recheck a node whose object has changed, and move it to another leaf if its labels require that."""
        candidate.node = candidate.info.node
        candidate.node_verdict = self.pipeline.node_verdict(candidate.info)
        values = self._label_values(candidate.node)
        if values != candidate.labels:
            self._remove(candidate)
            candidate.labels, candidate.leaf = values, self._leaf(values)
            self._attach(candidate)

    # -- finding a node's leaf --
    def _label_values(self, node: Node) -> tuple[str, ...]:
        return tuple([_label(node, level) for level in self._levels]) if self._levels else ()

    def _leaf(self, values: tuple[str, ...]) -> Leaf:
        """Return the leaf for these label values, creating any missing branches."""
        branch = self.root
        for depth, ((_, label), value) in enumerate(zip(self._levels, values, strict=True), 1):
            child = branch.children.get(value)
            if child is None:
                kind = Leaf if depth == len(self._levels) else LabelBranch
                child = branch.children[value] = kind(branch, label, value)
            branch = child
        assert isinstance(branch, Leaf)
        return branch

    def _attach(self, candidate: Candidate) -> None:
        for branch in candidate.leaf.path_to_root():
            insort(branch.places, candidate.place)

    # -- verdicts and loads --
    def _evaluate(self, candidate: Candidate) -> None:
        """Recompute the node's verdict and load, and move it to the matching list."""
        info = candidate.info
        verdict, load = self.pipeline.verdict(info, candidate.node_verdict), info.active
        if verdict == candidate.verdict and (load == candidate.load or verdict != PASSED):
            candidate.load = load
            return  # it stays in its list, because only passing nodes are grouped by load
        self._withdraw(candidate)
        candidate.verdict, candidate.load = verdict, load
        if verdict == PASSED:
            candidate.leaf.passing.add(load, candidate.place)
        else:
            insort(self.refused[verdict], candidate.place)
            self.changes += 1

    def _withdraw(self, candidate: Candidate) -> None:
        """Remove the node from the list of passing or refused nodes that holds it."""
        if candidate.verdict == PASSED:
            candidate.leaf.passing.remove(candidate.load, candidate.place)
        elif candidate.verdict != NO_VERDICT:
            remove_sorted(self.refused[candidate.verdict], candidate.place)
            self.changes += 1
        candidate.verdict = NO_VERDICT
