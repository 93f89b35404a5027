"""Spreads a group of identical tasks over the nodes that pass the filters: first over labels, then over nodes.

Follows SwarmKit's manager/scheduler/scheduler.go (`scheduleNTasksOnSubtree`, `scheduleNTasksOnNodes`) and
decision_tree.go (`orderedNodes`). The decision tree (`tree`) has one level for each spread preference, and nodes in its
leaves. A lower *rank* is a better node, and a *verdict* is the index of the first filter that rejects a node, or
`PASSED`. To *place* a task is to assign it to a node, whereas a *node place* is a node's sort key in `NodeSet`. Two
surprising results are the same as in SwarmKit:

* Unequal loads are not evened out. A group moves to the next node only when that node is strictly better, and returns
  to an earlier node only after it has reached the last one. Adding four tasks to loads of 0/1/3 gives 2/3/3.
* A branch of a nested tree can get one task more than its fair share.
"""

from bisect import bisect_left, insort
from collections.abc import Callable, Iterator, Sequence
from heapq import heappush, heapreplace
from itertools import islice
from random import Random
from typing import Any, NamedTuple

from swarmsim.api.objects import Task
from .node_info import NodeInfo
from .node_set import GO_MAP_GROUP
from .pipeline import PASSED, RefusalCounts, explanation, zero_counts
from .shared_tree import Candidate, LabelBranch, Leaf
from .tree import DecisionTree, Rank, pack_rank, unpack_rank
from .volumes import cluster_mounts

#: (penalized failures, tasks of the service, all tasks, number of nodes with this rank)
RankSummary = tuple[int, int, int, int]
MAX_TRACED_RANKS = 3
INFINITE_RANK: Rank = 1 << 128  # worse than any real rank

AssignTask = Callable[[Task, NodeInfo], Task]  # assigns a task to a node, and returns the updated task


class Choice(NamedTuple):
    """The node that was chosen for a task, with the numbers that explain the choice in the trace."""

    old: Task
    new: Task
    info: NodeInfo
    tied: int  # the number of equally good nodes
    service_tasks: int  # the node's tasks of the service, before this one
    reason: str
    ranks: tuple[RankSummary, ...]


def map_order[T](items: Sequence[T], rng: Random) -> list[T]:
    """Return the items in the order of Go's `range` over a small map: insertion order, from a random offset.

    As in Go, the offset is drawn from at least 8 values, and an offset past the end counts as 0. With fewer than 8
    items, the first item therefore comes first most often.
    """
    start = _random_offset(len(items), rng)
    return [*items[start:], *items[:start]] if start else [*items]


def _random_offset(n: int, rng: Random) -> int:
    if n < 2:
        return 0
    start = rng.randrange(max(n, GO_MAP_GROUP))
    return start if start < n else 0


class RankedNode:
    """A node that a group of tasks may use. While the group is placed, only its own assignments change the node."""

    __slots__ = ("candidate", "failures", "info", "rank", "verdict")

    def __init__(self, candidate: Candidate, rank: Rank) -> None:
        self.candidate = candidate
        self.info = candidate.info
        self.rank = rank
        self.failures, _, _ = unpack_rank(rank)
        self.verdict = PASSED


class RankCounts:
    """The number of passing nodes with each rank in a leaf. It reads `ranked`, best rank first, only as needed."""

    __slots__ = ("_read_to", "_unread", "counts", "ranks", "total")

    def __init__(self, ranked: Iterator[tuple[Rank, int, Any, Any]]) -> None:
        self._unread = ranked
        self._read_to: Rank = -1  # all ranks up to this one have been read
        self.counts: dict[Rank, int] = {}
        self.ranks: list[Rank] = []  # in ascending order
        self.total = 0

    def best_ranks(self) -> tuple[RankSummary, ...]:
        while len(self.ranks) < MAX_TRACED_RANKS and self._read():
            pass
        counts = self.counts
        return tuple([(*unpack_rank(rank), counts[rank]) for rank in self.ranks[:MAX_TRACED_RANKS]])

    def has_single_node(self) -> bool:
        """Return whether exactly one node passes. This is valid only after a call to `best_ranks`."""
        return self.total == 1

    def tied(self, rank: Rank) -> int:
        while self._read_to < rank and self._read():
            pass
        return self.counts[rank]

    def remove(self, rank: Rank) -> None:
        self.total -= 1
        if self.counts[rank] == 1:
            del self.counts[rank], self.ranks[bisect_left(self.ranks, rank)]
        else:
            self.counts[rank] -= 1

    def add(self, rank: Rank) -> None:
        while self._read_to < rank and self._read():
            pass
        self._add(rank, 1)

    def _read(self) -> bool:
        entry = next(self._unread, None)
        if entry is None:
            self._read_to = INFINITE_RANK
            return False
        rank, count, _, _ = entry
        self._read_to = rank
        self._add(rank, count)
        return True

    def _add(self, rank: Rank, count: int) -> None:
        self.total += count
        if rank in self.counts:
            self.counts[rank] += count
        else:
            self.counts[rank] = count
            insort(self.ranks, rank)


class Spread:
    """Places one group of identical tasks on the nodes of `tree`."""

    def __init__(self, group: list[Task], tree: DecisionTree, rng: Random) -> None:
        self._waiting = group[::-1]  # reversed, so that `pop` takes the first task
        self._size = len(group)
        self._tree = tree
        self._rng = rng
        self._service = group[0].service_id
        self._shares_volumes = bool(cluster_mounts(group[0]))  # if so, one assignment can disqualify any other node
        node_places = tree.nodes.places
        # The node place at which the walk over all nodes starts.
        self._start = node_places[_random_offset(len(node_places), rng)] if node_places else 0
        self._best_nodes: dict[Leaf, list[RankedNode]] = {}
        self._rank_counts: dict[Leaf, RankCounts] = {}
        root = tree.shared.root
        self._children: dict[LabelBranch, list[LabelBranch]] = {}
        # Branch -> the number of the service's tasks in it before this group.
        self._tasks: dict[LabelBranch, int] = {root: tree.tasks_below(root)}
        self._counts = zero_counts()  # rejections by filter, since a node last passed or the tree was built
        self._any_refused = False  # whether `_counts` has a nonzero entry
        self._any_passed = False  # whether a node has passed since the tree was built
        self.choices: list[Choice] = []

    def place(self, assign: AssignTask) -> list[Task]:
        """Assign as many tasks as possible by calling `assign`, and return the remaining tasks."""
        self._assign = assign
        root = self._tree.shared.root
        if self._size == 1 and isinstance(root, Leaf):
            self._place_one(root)
        else:
            self._place_on_branch(root, self._size)
        return self._waiting[::-1]

    def _place_one(self, leaf: Leaf) -> None:
        """Put a single task on the first of the best nodes. This fast path does not need to update the ranks."""
        tree = self._tree
        ranked = list(islice(tree.ranked(leaf), MAX_TRACED_RANKS))
        if not ranked:
            return
        _, tied, bucket, skip = ranked[0]
        info = tree.shared.candidates[tree.first(bucket, self._start, skip)].info
        ranks = tuple([(*unpack_rank(rank), count) for rank, count, _, _ in ranked])
        is_only_node = len(ranked) == 1 and tied == 1
        self._choose(info, tied, REASON_ONLY_NODE if is_only_node else REASON_SPREAD, ranks)

    def _choose(self, info: NodeInfo, tied: int, reason: str, ranks: tuple[RankSummary, ...]) -> None:
        """Assign the next task to the node, and record the numbers from just before the assignment."""
        service_tasks = info.active_by_service.get(self._service, 0)
        old = self._waiting.pop()
        new = self._assign(old, info)
        self.choices.append(Choice(old, new, info, tied, service_tasks, reason, ranks))

    def explain(self) -> str:
        """Explain why tasks are left, counting the nodes rejected since one last passed (pipeline.go `Explain`)."""
        if not self.choices:
            return explanation(self._tree.counts())
        if self._any_passed:
            return explanation(self._counts)
        return explanation([a + b for a, b in zip(self._refusals_while_building(), self._counts, strict=True)])

    def asked_last(self) -> str:
        """Return the last node that SwarmKit would add to the tree, or "" if no task was placed.

        The trace needs this node to check the rejection counts, which depend on it only after a task was placed.
        """
        if not self.choices:
            return ""
        node_places = self._tree.nodes.places
        return self._tree.shared.candidates[node_places[bisect_left(node_places, self._start) - 1]].info.node.hostname

    def _refusals_while_building(self) -> RefusalCounts:
        """Replay how SwarmKit builds the tree, and count the rejections after the last node that passed.

        A leaf runs the filters on a node only if it has room, or the node is better than its worst (nodeset.go `tree`).
        """
        tree, node_places = self._tree, self._tree.nodes.places
        start = bisect_left(node_places, self._start)
        kept_ranks: dict[Leaf, list[Rank]] = {}  # for each leaf, a heap of negated ranks, with the worst on top
        counts = zero_counts()
        for node_place in (*node_places[start:], *node_places[:start]):
            rank, heap = tree.rank(node_place), kept_ranks.setdefault(tree.shared.candidates[node_place].leaf, [])
            is_full = len(heap) == self._size
            if is_full and rank >= -heap[0]:
                continue
            verdict = tree.verdict(node_place)
            if verdict != PASSED:
                counts[verdict] += 1
                continue
            counts = zero_counts()
            if is_full:
                heapreplace(heap, -rank)
            else:
                heappush(heap, -rank)
        return counts

    # -- branches --
    def _place_on_branch(self, branch: LabelBranch, n: int) -> int:
        """Place up to `n` tasks below `branch`, balancing its children (`scheduleNTasksOnSubtree`)."""
        if isinstance(branch, Leaf):
            return self._place_on_leaf(branch, n)
        usable = dict.fromkeys(self._children_of(branch))
        existing = self._tasks[branch]
        placed = 0
        tried_any = True
        while placed != n and usable and tried_any:
            # Each usable child should end up with `desired` tasks, and `remainder` of them with one more.
            desired, remainder = _divide(existing + n - placed, len(usable))
            tried_any = False
            for child in map_order(list(usable), self._rng):
                current = self._tasks[child]
                if current > desired or (current == desired and remainder <= 0):
                    continue
                tried_any = True
                quota = desired - current + (1 if remainder > 0 else 0)
                accepted = self._place_on_branch(child, quota)
                placed += accepted
                if accepted < quota:
                    del usable[child]
                    existing -= current
                elif remainder > 0:
                    remainder -= 1
        return placed

    def _children_of(self, branch: LabelBranch) -> list[LabelBranch]:
        children = self._children.get(branch)
        if children is None:
            children = self._children[branch] = branch.children_in_order(self._start)
            self._tasks.update((child, self._tree.tasks_below(child)) for child in children)
        return children

    # -- leaves --
    def _nodes_of(self, leaf: Leaf) -> list[RankedNode]:
        """Return the leaf's best nodes, best first. Later calls drop the nodes that no longer pass (`orderedNodes`)."""
        nodes = self._best_nodes.get(leaf)
        if nodes is None:
            tree, candidates = self._tree, self._tree.shared.candidates
            nodes = [RankedNode(candidates[p], tree.rank(p)) for p in tree.best(leaf, self._size, self._start)]
            self._rank_counts[leaf] = RankCounts(tree.ranked(leaf))
        else:
            nodes = [node for node in nodes if self._passes(node)]
            nodes.sort(key=lambda node: node.rank)
        self._best_nodes[leaf] = nodes
        return nodes

    def _place_on_leaf(self, leaf: Leaf, n: int) -> int:
        """Place up to `n` tasks on a leaf's nodes (`scheduleNTasksOnNodes`)."""
        nodes = self._nodes_of(leaf)
        count = len(nodes)
        if not count:
            return 0
        skips: dict[int, int] = {}  # see `_next_passing`
        current = placed = 0  # `current` keeps growing when it wraps around the list
        reason = REASON_SPREAD
        while self._waiting:
            node = nodes[current % count]
            self._put_on(leaf, node, reason)
            placed += 1
            if placed == n:
                break
            # In the first round, move on only to a strictly better node. After that, take the nodes in turn.
            advance = current + 1 >= count or nodes[current + 1].rank < node.rank
            next_position = self._next_passing(nodes, current + 1 if advance else current, skips)
            if next_position is None:
                break
            if next_position >= count:
                reason = REASON_ROUND_ROBIN
            else:
                reason = REASON_NEXT_NOT_BETTER if next_position == current else REASON_SPREAD
            current = next_position
        return placed

    def _next_passing(self, nodes: list[RankedNode], start: int, skips: dict[int, int]) -> int | None:
        """Return the first position from `start` whose node still passes the filters, or None if no node does.

        A position keeps growing when it wraps around `nodes`, so its index is `position % len(nodes)`. A rejected node
        is not checked again: `skips` maps its index to the number of positions to jump ahead.
        """
        count = len(nodes)
        position = start
        while len(skips) < count:
            position = _follow_skips(position, count, skips) if skips else position
            index = position % count
            if self._passes(nodes[index]):
                return position
            skips[index] = 1
        return None

    def _passes(self, node: RankedNode) -> bool:
        """Return whether the node still passes the filters, and update the rejection counts (pipeline.go `Process`)."""
        if self._shares_volumes and node.verdict == PASSED:
            self._recheck(node)
        if node.verdict != PASSED:
            self._counts[node.verdict] += 1
            self._any_refused = True
            return False
        if self._any_refused:
            self._counts, self._any_refused = zero_counts(), False
        self._any_passed = True
        return True

    def _recheck(self, node: RankedNode) -> None:
        node.verdict = self._tree.current_verdict(node.candidate)
        if node.verdict != PASSED:
            self._rank_counts[node.candidate.leaf].remove(node.rank)

    def _put_on(self, leaf: Leaf, node: RankedNode, reason: str) -> None:
        """Assign the next task to the node, and update the node's rank and verdict."""
        info, rank_counts = node.info, self._rank_counts[leaf]
        ranks, tied = rank_counts.best_ranks(), rank_counts.tied(node.rank)
        if rank_counts.has_single_node():
            reason = REASON_ONLY_NODE
        self._choose(info, tied, f"{leaf.name}: {reason}" if leaf.name else reason, ranks)
        rank_counts.remove(node.rank)
        node.rank = pack_rank(node.failures, info.active_by_service.get(self._service, 0), info.active)
        node.verdict = self._tree.current_verdict(node.candidate)
        if node.verdict == PASSED:
            rank_counts.add(node.rank)


#: The reasons for choosing a node, as they appear in the trace.
REASON_ONLY_NODE = "the only node that fits"
REASON_SPREAD = "fewest tasks of the service, then fewest tasks"
REASON_NEXT_NOT_BETTER = "the next node is not better"
REASON_ROUND_ROBIN = "next in turn"


def _follow_skips(position: int, count: int, skips: dict[int, int]) -> int:
    """Follow `skips` from `position` to a node that was not rejected, and compress the path for the next call."""
    begin = position
    while (step := skips.get(position % count)) is not None:
        position += step
    while begin != position:
        step = skips[begin % count]
        skips[begin % count] = position - begin
        begin += step
    return position


def _divide(a: int, b: int) -> tuple[int, int]:
    """Divide like Go, rounding toward zero. `a` is negative if a branch took more tasks than its quota."""
    quotient = abs(a) // b
    return (quotient, a - quotient * b) if a >= 0 else (-quotient, a + quotient * b)
