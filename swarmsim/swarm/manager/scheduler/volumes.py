"""The scheduler's view of cluster (CSI) volumes: where they are in use, and which ones a task can get.

Follows SwarmKit's manager/scheduler/volumes.go (`volumeSet`) and topology.go. A volume is tracked once its driver has
created it. It is *usable* on a node if it is ACTIVE, its access mode allows another user, and the node is in its
topology. A task's volumes are reserved here immediately, and the commit that assigns the task also requests publishing
them on the node (`publish_on`). Each scheduling pass frees volumes on nodes that no longer use them.

Unlike SwarmKit, this chooses the first usable volume of a group instead of an arbitrary one. It also avoids two
SwarmKit bugs. SwarmKit does not reserve the volumes of preassigned tasks (global services), so it unpublishes them
while they are in use. It also notices a change in a volume's availability only after a change of leader.
"""

from collections.abc import Sequence
from dataclasses import field
from typing import NamedTuple

from swarmsim.api.objects import Node, Task, Volume, VolumeAttachment, VolumePublishStatus
from swarmsim.api.records import dataclass
from swarmsim.api.specs import Mount, Topology, VolumeScope, VolumeSharing
from swarmsim.api.states import Availability, PublishState

GROUP_PREFIX = "group:"


class VolumeRequest(NamedTuple):
    """The relevant part of a mount. `source` is a volume's name, or `group:NAME` for any volume in a group."""

    source: str
    read_only: bool


class Usage(NamedTuple):
    node_id: str
    read_only: bool


class MissingVolumeError(Exception):
    def __init__(self, source: str) -> None:
        self.text = f"cannot find volume to satisfy mount with source {source}"
        super().__init__(self.text)


def cluster_mounts(task: Task) -> list[Mount]:
    mounts = task.spec.container.mounts
    return [m for m in mounts if m.type == "cluster"] if mounts else []


@dataclass(slots=True, eq=False)
class TrackedVolume:
    volume: Volume
    tasks: dict[str, Usage] = field(default_factory=dict)  # the tasks that use it, by ID

    def is_used_on(self, node_id: str) -> bool:
        return any(usage.node_id == node_id for usage in self.tasks.values())


class VolumeSet:
    """All tracked volumes. `stamp` is incremented by each change, which invalidates cached filter results."""

    def __init__(self) -> None:
        self.stamp = 0
        self._volumes: dict[str, TrackedVolume] = {}
        self._by_name: dict[str, str] = {}
        self._by_group: dict[str, dict[str, None]] = {}

    # -- tracking volumes --
    def add_or_update(self, volume: Volume) -> bool:
        """Track a volume if its driver has created it, and return whether it is tracked."""
        if volume.info is None or not volume.info.volume_id:
            return False
        tracked = self._volumes.get(volume.id)
        if tracked is None:
            self._volumes[volume.id] = TrackedVolume(volume)
        else:
            tracked.volume = volume
        self._by_name[volume.name] = volume.id
        self._by_group.setdefault(volume.spec.group, {})[volume.id] = None
        self.stamp += 1
        return True

    def remove(self, volume: Volume) -> None:
        if self._volumes.pop(volume.id, None) is None:
            return
        del self._by_group[volume.spec.group][volume.id]
        if self._by_name.get(volume.name) == volume.id:
            del self._by_name[volume.name]
        self.stamp += 1

    # -- reservations --
    def reserve(self, volume_id: str, task_id: str, usage: Usage) -> None:
        tracked = self._volumes.get(volume_id)
        if tracked is not None:
            tracked.tasks[task_id] = usage
            self.stamp += 1

    def release(self, volume_id: str, task_id: str) -> None:
        tracked = self._volumes.get(volume_id)
        if tracked is not None and tracked.tasks.pop(task_id, None) is not None:
            self.stamp += 1

    def reserve_for_task(self, task: Task) -> None:
        """Reserve all volumes that were assigned to the task (`reserveTaskVolumes`)."""
        for attachment in task.volumes:
            for mount in task.spec.container.mounts:
                if (mount.source, mount.target) == (attachment.source, attachment.target):
                    self.reserve(attachment.id, task.id, Usage(task.node_id, mount.read_only))

    def release_for_task(self, task: Task) -> None:
        for attachment in task.volumes:
            self.release(attachment.id, task.id)

    # -- choosing volumes --
    def choose(self, task: Task, node: Node) -> tuple[VolumeAttachment, ...]:
        """Choose a volume for each cluster mount without reserving it (`chooseTaskVolumes`).

        Raise `MissingVolumeError` if a mount has no usable volume. Volumes are reserved temporarily during the choice,
        so that two mounts of one group get different volumes if these cannot be shared.
        """
        chosen: list[VolumeAttachment] = []
        try:
            for mount in cluster_mounts(task):
                id = self.find_usable(VolumeRequest(mount.source, mount.read_only), node)
                if not id:
                    raise MissingVolumeError(mount.source)
                self.reserve(id, task.id, Usage(node.id, mount.read_only))
                chosen.append(VolumeAttachment(id, mount.source, mount.target))
        finally:
            for attachment in chosen:
                self.release(attachment.id, task.id)
        return tuple(chosen)

    def find_usable(self, request: VolumeRequest, node: Node) -> str:
        """Return the ID of a volume that satisfies the mount on the node, or "" (`isVolumeAvailableOnNode`)."""
        if request.source.startswith(GROUP_PREFIX):
            ids: Sequence[str] = tuple(self._by_group.get(request.source.removeprefix(GROUP_PREFIX), ()))
        else:
            ids = (self._by_name[request.source],) if request.source in self._by_name else ()
        return next((id for id in ids if self.is_usable(id, node, request.read_only)), "")

    def is_usable(self, id: str, node: Node, read_only: bool) -> bool:
        """Return whether another task can use the volume on the node (volumes.go `checkVolume`)."""
        tracked = self._volumes[id]
        spec = tracked.volume.spec
        if spec.availability is not Availability.ACTIVE:
            return False
        assert spec.access_mode is not None, f"volume {id} has no access mode"
        if spec.access_mode.scope is VolumeScope.SINGLE_NODE:
            if any(usage.node_id != node.id for usage in tracked.tasks.values()):
                return False
        if not _may_share(spec.access_mode.sharing, tracked, read_only):
            return False
        info = tracked.volume.info
        return is_in_topology(_topology(node, tracked.volume), info.topologies if info is not None else ())

    # -- changes to write to the store --
    def unpublish_unused(self, volume: Volume) -> Volume | None:
        """Return the volume with PENDING_NODE_UNPUBLISH on each node that no longer uses it, or None if unchanged.

        Follows volumes.go `freeVolumes`.
        """
        tracked = self._volumes.get(volume.id)
        if tracked is None:
            return None
        statuses = tuple(_unpublish_if_unused(status, tracked) for status in volume.publish_status)
        return None if statuses == volume.publish_status else volume.evolve(publish_status=statuses)

    def ids(self) -> tuple[str, ...]:
        return tuple(self._volumes)


def _unpublish_if_unused(status: VolumePublishStatus, tracked: TrackedVolume) -> VolumePublishStatus:
    if status.state is not PublishState.PUBLISHED or tracked.is_used_on(status.node_id):
        return status
    return status.evolve(state=PublishState.PENDING_NODE_UNPUBLISH)


def _may_share(sharing: VolumeSharing, tracked: TrackedVolume, read_only: bool) -> bool:
    if sharing is VolumeSharing.NONE:
        return not tracked.tasks
    if sharing is VolumeSharing.ONE_WRITER:
        return read_only or all(usage.read_only for usage in tracked.tasks.values())
    return read_only or sharing is VolumeSharing.ALL


def _topology(node: Node, volume: Volume) -> Topology | None:
    """Return the node's topology, as reported by the volume's driver on that node."""
    plugins = node.description.csi if node.description is not None else ()
    driver = volume.spec.driver.name if volume.spec.driver is not None else ""
    return next((info.topology for info in plugins if info.plugin == driver), None)


def is_in_topology(node: Topology | None, accessible: Sequence[Topology]) -> bool:
    """Return whether the node matches all segments of one of the `accessible` topologies (topology.go).

    An empty list allows every node. A node without a topology, perhaps because it lacks the plugin, always matches.
    """
    if node is None or not accessible:
        return True
    return any(all(node.get(domain, "") == value for domain, value in option.items()) for option in accessible)


def publish_on(volume: Volume, node_id: str) -> Volume | None:
    """Return the volume with a request to publish it on the node, or None if it already has a status there."""
    if any(status.node_id == node_id for status in volume.publish_status):
        return None
    return volume.evolve(publish_status=(*volume.publish_status, VolumePublishStatus(node_id)))
