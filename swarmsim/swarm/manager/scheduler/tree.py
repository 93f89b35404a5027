"""The decision tree of one service: how its tasks are spread, and how the nodes rank for its next task.

Follows SwarmKit's manager/scheduler/nodeset.go (`tree`) and decision_tree.go. Most nodes run no task of the service, so
the `SharedTree` already describes them. This tree overlays only the *service nodes*, which run tasks of the service or
are penalized for its failures. It is updated incrementally, so placing a task costs the same with any number of nodes.

A *place* is a node's position in `NodeSet`, and a *walk* visits the nodes in that order from a random start. A
*verdict* is the index of the first filter that rejects a node, or `PASSED`.
"""

from bisect import bisect_left, insort
from collections.abc import Iterator
from functools import lru_cache
from itertools import chain, islice
from typing import Any, NamedTuple

from swarmsim.api.objects import Task
from swarmsim.api.values import Micros
from swarmsim.swarm.store import MemoryStore
from .filters import FILTERS, FilterInput, TaskRequirements, requirements_of, shared_requirements
from .node_info import MAX_FAILURES, NodeInfo
from .node_set import NodeSet
from .pipeline import PASSED, RefusalCounts, build_checks, explanation, first_refusing
from .shared_tree import Buckets, Candidate, LabelBranch, Leaf, SharedTree, SpreadLevel, remove_sorted, spread_levels

#: A node's rank for a task; lower is better (scheduler.go `nodeLess`). It packs three numbers, most significant first:
#: recent failures (0 below `MAX_FAILURES`), active tasks of the service, and all active tasks.
Rank = int
_FAILURES_SHIFT, _SERVICE_SHIFT, _FIELD_MASK = 64, 32, (1 << 32) - 1


def pack_rank(failures: int, service_tasks: int, tasks: int) -> Rank:
    return (failures << _FAILURES_SHIFT) + (service_tasks << _SERVICE_SHIFT) + tasks


@lru_cache(maxsize=1024)
def unpack_rank(rank: Rank) -> tuple[int, int, int]:
    return rank >> _FAILURES_SHIFT, rank >> _SERVICE_SHIFT & _FIELD_MASK, rank & _FIELD_MASK


#: (filter name, number of nodes that it rejects, hostnames of the first few)
Refusal = tuple[str, int, tuple[str, ...]]
Refusals = tuple[Refusal, ...]

MAX_TRACED_NAMES = 8


class ServiceNode:
    """A node with tasks of the service or too many failures. It is a worse choice than any node that has neither."""

    __slots__ = ("leaf", "load", "rank", "shared_verdict", "tasks", "verdict")

    def __init__(self, candidate: Candidate, rank: Rank, tasks: int, verdict: int) -> None:
        self.leaf = candidate.leaf
        self.load = candidate.load  # the number of active tasks of all services
        self.shared_verdict = candidate.verdict  # the verdict without the filters that depend on the service
        self.rank = rank
        self.tasks = tasks
        self.verdict = verdict


class LeafOverlay:
    """The service nodes of one leaf, which override the shared leaf's entries for these nodes."""

    __slots__ = ("hidden", "passing")

    def __init__(self) -> None:
        self.passing = Buckets()  # those that pass all filters, by rank
        self.hidden: dict[int, int] = {}  # load -> how many nodes to leave out of the shared leaf's bucket

    def is_empty(self) -> bool:
        return not self.hidden and not self.passing.ranks


class DecisionTree:
    """The tree for tasks with the same service, spec version and requirements."""

    def __init__(self, shared: SharedTree, task: Task, requirements: TaskRequirements) -> None:
        self.nodes = shared.nodes
        self.shared = shared
        self._service = task.service_id
        self._versioned = (task.service_id, task.spec_version)
        self._checks = build_checks(requirements, FilterInput.SERVICE)
        self._now: Micros = 0
        self._root: LabelBranch | None = None
        # `_stamp` is the node set's clock at the last refresh, and `_removals` counts the nodes removed until then.
        self._stamp = self._removals = 0
        self._clear()

    def _clear(self) -> None:
        self._service_nodes: dict[int, ServiceNode] = {}  # by place
        self._overlays: dict[Leaf, LeafOverlay] = {}
        self._tasks: dict[LabelBranch, int] = {}  # the number of the service's active tasks in each subtree
        self._blocked: dict[int, list[int]] = {}  # filter -> the places that it rejects for this service only
        self._blocked_changes = 0
        self._counts: RefusalCounts = []
        self._refusals: tuple[str, Refusals] = "", ()
        self._refusals_at: tuple[int, int] | None = None  # the change counters when `_refusals` was computed

    # -- updating the tree --
    def refresh(self, now: Micros) -> None:
        """Apply the changes since the last refresh, or rebuild from the service's nodes if that is less work."""
        self.shared.refresh()
        self._now = now
        nodes = self.nodes
        if self._root is not self.shared.root or nodes.clock - self._stamp > nodes.count_of(self._service):
            if self._service_nodes:
                self._clear()
            self._root = self.shared.root
            for info in nodes.of_service(self._service):
                self._update_node(info)
        else:
            for place in nodes.removed[self._removals :]:
                self._forget(place)
            for info in nodes.changed_since(self._stamp):
                self._update_node(info)
        for info in nodes.failing(self._versioned):
            self._update_node(info)
        self._stamp, self._removals = nodes.clock, len(nodes.removed)

    def _update_node(self, info: NodeInfo) -> None:
        tasks = info.active_by_service.get(self._service, 0)
        failures = self._failures(info) if info.recent_failures else 0
        self._forget(info.place)
        if tasks or failures:
            candidate = self.shared.candidates[info.place]
            rank = pack_rank(failures, tasks, info.active)
            verdict = first_refusing(self._checks, info, candidate.verdict)
            self._remember(info.place, ServiceNode(candidate, rank, tasks, verdict))

    def _failures(self, info: NodeInfo) -> int:
        """Return the node's number of recent failures, or 0 if that is below `MAX_FAILURES`."""
        failures = info.count_recent_failures(self._versioned, self._now)
        return failures if failures >= MAX_FAILURES else 0

    def _remember(self, place: int, entry: ServiceNode) -> None:
        """Add a service node to the task counts, its leaf's overlay and the blocked nodes. `_forget` undoes this."""
        self._service_nodes[place] = entry
        self._count(entry.leaf, entry.tasks)
        if entry.shared_verdict == PASSED:
            overlay = self._overlays.get(entry.leaf)
            if overlay is None:
                overlay = self._overlays[entry.leaf] = LeafOverlay()
            overlay.hidden[entry.load] = overlay.hidden.get(entry.load, 0) + 1
            if entry.verdict == PASSED:
                overlay.passing.add(entry.rank, place)
        if entry.verdict != entry.shared_verdict:
            insort(self._blocked.setdefault(entry.verdict, []), place)
            self._blocked_changes += 1

    def _forget(self, place: int) -> None:
        entry = self._service_nodes.pop(place, None)
        if entry is None:
            return
        self._count(entry.leaf, -entry.tasks)
        if entry.shared_verdict == PASSED:
            overlay = self._overlays[entry.leaf]
            if overlay.hidden[entry.load] == 1:
                del overlay.hidden[entry.load]
            else:
                overlay.hidden[entry.load] -= 1
            if entry.verdict == PASSED:
                overlay.passing.remove(entry.rank, place)
            if overlay.is_empty():
                del self._overlays[entry.leaf]
        if entry.verdict != entry.shared_verdict:
            remove_sorted(self._blocked[entry.verdict], place)
            if not self._blocked[entry.verdict]:
                del self._blocked[entry.verdict]
            self._blocked_changes += 1

    def _count(self, leaf: Leaf, tasks: int) -> None:
        """Add `tasks`, which may be negative, to the counts of the leaf and of all branches above it."""
        if tasks and leaf.parent is not None:
            for branch in leaf.path_to_root():
                total = self._tasks.pop(branch, 0) + tasks
                if total:
                    self._tasks[branch] = total

    # -- queries --
    def tasks_below(self, branch: LabelBranch) -> int:
        """Count the service's active tasks in a subtree, even on rejected nodes. Return 0 if the root is a leaf."""
        return self._tasks.get(branch, 0)

    def verdict(self, place: int) -> int:
        entry = self._service_nodes.get(place)
        return entry.verdict if entry is not None else self.shared.candidates[place].verdict

    def rank(self, place: int) -> Rank:
        entry = self._service_nodes.get(place)
        return entry.rank if entry is not None else self.shared.candidates[place].load

    def current_verdict(self, candidate: Candidate) -> int:
        """Run the filters on the node's current state, even if the tree has not been refreshed."""
        info = candidate.info
        return first_refusing(self._checks, info, self.shared.pipeline.verdict(info, candidate.node_verdict))

    def ranked(self, leaf: Leaf) -> Iterator[tuple[Rank, int, list[int], bool]]:
        """Yield (rank, node count, places, `skip`) for the leaf's passing nodes, best rank first.

        `skip` is true if the places include service nodes, which have a different rank and must be skipped.
        """
        overlay = self._overlays.get(leaf)
        hidden = overlay.hidden if overlay is not None else {}
        for load in leaf.passing.ranks:
            bucket = leaf.passing.buckets[load]
            skipped = hidden.get(load, 0)
            if len(bucket) > skipped:
                yield load, len(bucket) - skipped, bucket, skipped > 0
        if overlay is not None:
            for rank in overlay.passing.ranks:
                bucket = overlay.passing.buckets[rank]
                yield rank, len(bucket), bucket, False

    def best(self, leaf: Leaf, k: int, start: int) -> list[int]:
        """Return the places of the `k` best nodes, with ties in walk order (the node heap of nodeset.go)."""
        best: list[int] = []
        for _, count, bucket, skip in self.ranked(leaf):
            room = k - len(best)
            if count <= room:
                best += self._in_walk_order(bucket, start, count, skip)
            elif best:  # the tied nodes do not all fit, and compete with better nodes for the heap
                best += _surviving_ties(self._in_walk_order(bucket, start, k, skip), best, room, start)
            else:
                best += self._in_walk_order(bucket, start, room, skip)
            if len(best) == k:
                break
        return best

    def first(self, bucket: list[int], start: int, skip: bool) -> int:
        """Return the first place in the bucket that a walk from `start` reaches."""
        if skip:
            return self._in_walk_order(bucket, start, 1, skip)[0]
        i = bisect_left(bucket, start)
        return bucket[i if i < len(bucket) else 0]

    def _in_walk_order(self, bucket: list[int], start: int, limit: int, skip: bool) -> list[int]:
        """Return the bucket's first `limit` places in a walk from `start`. With `skip`, leave out service nodes."""
        i = bisect_left(bucket, start)
        if not skip:
            wrapped = max(0, i + limit - len(bucket))  # how far the walk continues after it wraps around
            return bucket[i : i + limit] + bucket[: min(i, wrapped)]
        service_nodes = self._service_nodes
        return list(islice((p for p in chain(bucket[i:], bucket[:i]) if p not in service_nodes), limit))

    # -- refusals --
    def refusals(self) -> tuple[str, Refusals]:
        """Return the current rejections as a message, and by filter with some hostnames."""
        version = (self.shared.changes, self._blocked_changes)
        if version != self._refusals_at:
            self._refusals_at = version
            by_filter = [self._refusal(i, self._refused(i)) for i in range(len(FILTERS))]
            self._counts = [n for _, n, _ in by_filter]
            self._refusals = explanation(self._counts), tuple([(name, n, hosts) for name, n, hosts in by_filter if n])
        return self._refusals

    def counts(self) -> RefusalCounts:
        """Return the number of nodes that each filter currently rejects."""
        self.refusals()
        return list(self._counts)

    def _refused(self, index: int) -> list[int]:
        """Return the places of the nodes that the filter at `index` rejects."""
        refused = self.shared.refused[index]
        if not self._blocked or index < min(self._blocked):
            return refused
        blocked = self._blocked.get(index, [])
        return sorted([p for p in refused if self.verdict(p) == index] + blocked) if refused else blocked

    def _refusal(self, index: int, places: list[int]) -> Refusal:
        candidates = self.shared.candidates
        names = [candidates[place].node.hostname for place in places[:MAX_TRACED_NAMES]]
        return FILTERS[index].name, len(places), tuple(sorted(names))


def _surviving_ties(tied: list[int], better: list[int], room: int, start: int) -> list[int]:
    """Return the `tied` nodes that SwarmKit's heap of k nodes would keep. It holds all `better` nodes and `room` more.

    `tied` lists, in walk order, the first k nodes of the worst rank that is kept. The walk first fills the heap. Each
    better node that it reaches later replaces the earliest tied node.
    """
    k = room + len(better)
    initial_heap = sorted(better + tied, key=lambda place: (place < start, place))[:k]  # the first k in walk order
    initially_tied = k - len(set(initial_heap).intersection(better))
    return tied[:initially_tied][-room:]


class TreeKey(NamedTuple):
    """Tasks with equal keys share a tree."""

    service: str
    spec_version: int | None
    requirements: TaskRequirements
    levels: tuple[SpreadLevel, ...]


class TreeCache:
    """A cache of the most recently used trees. It is bounded, because a tree's size grows with the cluster."""

    MAX_CANDIDATES = 200_000
    MAX_TREES = 1_000

    def __init__(self, nodes: NodeSet, store: MemoryStore) -> None:
        self._nodes = nodes
        self._store = store
        self._shared_trees: dict[tuple[TaskRequirements, tuple[SpreadLevel, ...]], SharedTree] = {}
        self._trees: dict[TreeKey, DecisionTree] = {}  # least recently used first
        self._last_task: Task | None = None  # the last request, which `_last_tree` answered
        self._last_tree: DecisionTree | None = None

    def tree(self, task: Task, now: Micros) -> DecisionTree:
        """Return the up-to-date tree for tasks like this one."""
        tree = self._last_tree
        if tree is None or self._last_task is None or not _have_same_key(self._last_task, task):
            tree = self._find(task)
        self._last_task, self._last_tree = task, tree
        tree.refresh(now)
        return tree

    def _find(self, task: Task) -> DecisionTree:
        key = TreeKey(task.service_id, task.spec_version, requirements_of(task, self._store), spread_levels(task))
        tree = self._trees.pop(key, None)
        if tree is None:
            tree = DecisionTree(self._shared_tree_for(key), task, key.requirements)
        self._trees[key] = tree
        self._evict_oldest(self._trees)
        return tree

    def _shared_tree_for(self, key: TreeKey) -> SharedTree:
        shared_key = shared_requirements(key.requirements), key.levels
        shared = self._shared_trees.pop(shared_key, None) or SharedTree(self._nodes, *shared_key)
        self._shared_trees[shared_key] = shared
        self._evict_oldest(self._shared_trees)
        return shared

    def _evict_oldest(self, cache: dict[Any, Any]) -> None:
        """Evict the oldest entries until the cache is within its limit, but always keep the newest."""
        capacity = min(self.MAX_TREES, self.MAX_CANDIDATES // max(1, len(self._nodes)))
        while len(cache) > max(1, capacity):
            del cache[next(iter(cache))]


def _have_same_key(a: Task, b: Task) -> bool:
    """Return True if the tasks certainly have the same key. With networks, the key also depends on the store."""
    if a.networks or b.networks:
        return False
    same_version = a.service_id == b.service_id and a.spec_version == b.spec_version
    return same_version and a.spec is b.spec and a.endpoint is b.endpoint
