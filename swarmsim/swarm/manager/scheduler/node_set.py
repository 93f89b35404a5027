"""The scheduler's set of nodes: the order in which they are visited, and which of them changed recently.

Follows SwarmKit's manager/scheduler/nodeset.go (`nodeSet`). Handling an event costs the same in a cluster of any size,
because the decision trees (`tree`) call `changed_since` to catch up only when they are next used.

SwarmKit keeps the nodes in a Go map, so each iteration visits them in a fixed order from a random start. Here each node
has a *place* in that order: a number that stays the same when other nodes are added or removed.
"""

from bisect import bisect_left
from collections.abc import Iterable
from random import Random

from swarmsim.api.grouping import discard_from_group
from swarmsim.api.objects import Node, Task
from swarmsim.api.values import Micros
from .node_info import NodeInfo, VersionedService
from .volumes import VolumeSet

PLACE_GAP = 1 << 40  # the distance between adjacent places, which leaves room for insertions
GO_MAP_GROUP = 8  # a Go map with at most this many items keeps their insertion order


class NodeSet:
    def __init__(self) -> None:
        self.infos: dict[str, NodeInfo] = {}
        self.order: list[NodeInfo] = []
        self.places: list[int] = []  # the places of the nodes in `order`, ascending
        self.removed: list[int] = []  # the places of removed nodes, in the order of removal
        self.clock = 0  # the number of changes so far; a node's `stamp` is the clock at its last change
        self.layout = 0  # the number of times that the places were renumbered
        self.volumes = VolumeSet()
        self._volumes_seen = 0  # the volumes' stamp at the last `follow_volumes`
        self._changed: dict[NodeInfo, None] = {}  # ordered by last change, oldest first
        self._of_service: dict[str, dict[NodeInfo, None]] = {}  # service ID -> the nodes with active tasks of it
        self._failing: dict[VersionedService, dict[NodeInfo, None]] = {}  # service version -> nodes where it failed

    def __len__(self) -> int:
        return len(self.order)

    # -- node changes --
    def create_or_update(self, node: Node, rng: Random) -> None:
        info = self.infos.get(node.id)
        if info is None:
            self.add(NodeInfo(node), rng)
        else:
            info.set_node(node)
            self._touch(info)

    def add(self, info: NodeInfo, rng: Random) -> None:
        """Add a node. Beyond eight nodes it gets a random place, because a Go map then loses its insertion order."""
        n = len(self.order)
        index = n if n < GO_MAP_GROUP else rng.randrange(n + 1)
        # The new place is halfway between its neighbors' places. At either end, a neighbor is made up.
        first = self.places[0] if n else 0
        before = self.places[index - 1] if index else first - 2 * PLACE_GAP
        after = self.places[index] if index < n else before + 2 * PLACE_GAP
        info.place = (before + after) // 2
        info.volumes = self.volumes
        self.infos[info.node.id] = info
        self.order.insert(index, info)
        self.places.insert(index, info.place)
        # There was no free place between the neighbors.
        if info.place == before:
            self._renumber()
        for service in info.active_by_service:
            self._of_service.setdefault(service, {})[info] = None
        self._touch(info)

    def _renumber(self) -> None:
        """Space all places evenly again, because there was no room left between two of them."""
        self.layout += 1
        for i, info in enumerate(self.order):
            info.place = self.places[i] = i * PLACE_GAP

    def remove(self, node_id: str) -> None:
        info = self.infos.pop(node_id, None)
        if info is None:
            return
        index = bisect_left(self.places, info.place)
        del self.places[index], self.order[index], self._changed[info]
        for service in info.active_by_service:
            discard_from_group(self._of_service, service, info)
        for versioned in info.recent_failures:
            discard_from_group(self._failing, versioned, info)
        self.removed.append(info.place)
        self.clock += 1

    # -- task changes --
    def add_task(self, task: Task) -> None:
        info = self.infos.get(task.node_id)
        if info is not None and info.add_task(task):
            self._on_tasks_changed(info, task.service_id)

    def remove_task(self, task: Task) -> bool:
        """Free the task's resources on its node, and return whether the node was tracking it."""
        info = self.infos.get(task.node_id)
        if info is None or not info.remove_task(task):
            return False
        self._on_tasks_changed(info, task.service_id)
        return True

    def task_failed(self, task: Task, now: Micros) -> None:
        info = self.infos.get(task.node_id)
        if info is not None:
            self._failing.setdefault(info.task_failed(task, now), {})[info] = None
            self._touch(info)

    def _on_tasks_changed(self, info: NodeInfo, service: str) -> None:
        """Update the indexes after a task of the service was added, removed or marked for shutdown."""
        if service in info.active_by_service:
            self._of_service.setdefault(service, {})[info] = None
        else:
            discard_from_group(self._of_service, service, info)
        self._touch(info)

    def follow_volumes(self) -> None:
        """Mark all nodes as changed if the cluster volumes or their use changed, so that the filters run again."""
        if self.volumes.stamp != self._volumes_seen:
            self._volumes_seen = self.volumes.stamp
            for info in self.order:
                self._touch(info)

    # -- queries --
    def of_service(self, service: str) -> Iterable[NodeInfo]:
        """Return the nodes with active tasks of the service."""
        return self._of_service.get(service, ())

    def count_of(self, service: str) -> int:
        return len(self._of_service.get(service, ()))

    def failing(self, versioned: VersionedService) -> list[NodeInfo]:
        """Return the nodes on which tasks of this service version have failed, not necessarily recently."""
        return list(self._failing.get(versioned, ()))

    def _touch(self, info: NodeInfo) -> None:
        """Record that the node has changed, so that `changed_since` returns it."""
        self.clock += 1
        info.stamp = self.clock
        self._changed.pop(info, None)
        self._changed[info] = None

    def changed_since(self, stamp: int) -> list[NodeInfo]:
        """Return each node that changed after `stamp`, once."""
        changed = []
        for info in reversed(self._changed):
            if info.stamp <= stamp:
                break
            changed.append(info)
        return changed
