"""Checks that a task gets only cluster volumes that it may use, keeps them while it runs, and then releases them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.objects import Node, Task, Volume
from swarmsim.api.specs import Mount, VolumeScope, VolumeSharing
from swarmsim.api.states import Availability, PublishState, TaskState
from swarmsim.swarm.manager.scheduler.volumes import cluster_mounts
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.events import TaskPlaced
from swarmsim.trace.recorder import Recorded
from ..store_view import StoreView
from .base import Monitor

# The values of `Monitor.situations`.
SHARED = "a task gets a volume that another task is using"
TOPOLOGY = "a task gets a volume that has a topology"
CLOSED = "a volume is paused or drained while it is in use"


class VolumeMonitor(Monitor):
    situations = (SHARED, TOPOLOGY, CLOSED)

    def __init__(self, view: StoreView) -> None:
        super().__init__()
        self._view = view
        view.watchers[Task].append(self._on_task)
        view.watchers[Volume].append(self._on_volume)
        self.handlers = {TaskPlaced: self._on_task_placed}

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or not task.volumes or old.volumes:
            return
        view = self._view
        node = view.nodes.get(task.node_id)
        for attachment, mount in zip(task.volumes, cluster_mounts(task), strict=True):
            volume = view.volumes[attachment.id]
            self.reach(SHARED, when=_users(volume, view.tasks.values()))
            self.reach(TOPOLOGY, when=volume.info is not None and volume.info.topologies)
            if node is not None and (why := _why_unusable(volume, mount, node, view.tasks.values())):
                template = "{name} on {node} was given the volume {volume}, {why}"
                self.report("unusable-volume", template, task, node=node.hostname, volume=volume.name, why=why)

    def _on_task_placed(self, recorded: Recorded) -> None:
        """Check that a task's volumes are marked for publishing in the same commit that places the task."""
        view = self._view
        task = view.tasks.get(recorded.event.task)
        if task is not None and view.write_index[task.id] == view.index:
            for volume in (view.volumes.get(attachment.id) for attachment in task.volumes):
                if volume is not None and state_on(volume, task.node_id) is None:
                    template = "{name} was placed, but its volume {volume} was not marked to be published"
                    self.report("volume-not-published", template, task, volume=volume.name)

    def _on_volume(self, old: Volume | None, volume: Volume | None) -> None:
        if old is None or volume is None:
            return
        for task in _users(volume, self._view.tasks.values()):
            self.reach(CLOSED, when=old.spec.availability is Availability.ACTIVE is not volume.spec.availability)
            change = state_on(old, task.node_id), state_on(volume, task.node_id)
            if change == (PublishState.PUBLISHED, PublishState.PENDING_NODE_UNPUBLISH):
                self.report(
                    "volume-taken-away", "the volume {volume} was taken away from {name}", task, volume=volume.name
                )


def state_on(volume: Volume, node_id: str) -> PublishState | None:
    return next((status.state for status in volume.publish_status if status.node_id == node_id), None)


def has_volumes(task: Task, node: Node, store: MemoryStore) -> bool:
    """Return whether each of the task's cluster mounts has a volume that the task may use on this node."""
    created = [volume for volume in store.volumes.values() if volume.info is not None]
    return all(
        any(
            mount.source in (volume.name, f"group:{volume.spec.group}")
            and not _why_unusable(volume, mount, node, store.tasks.values())
            for volume in created
        )
        for mount in cluster_mounts(task)
    )


def check_volumes_released(store: MemoryStore, exempt: Collection[str]) -> Iterator[Violation]:
    """Yield the volumes that should have been unpublished from a node, or lost their tasks, by the end of a run."""
    recent_nodes = {task.node_id for id in exempt if (task := store.tasks.get(id)) is not None and task.volumes}
    for volume in store.volumes.values():
        users = _users(volume, store.tasks.values())
        needed = recent_nodes | {task.node_id for task in users}
        for status in volume.publish_status:
            if status.state is PublishState.PUBLISHED and status.node_id not in needed:
                template = "the volume {volume} stays published on {node}, where no task uses it"
                yield violation("volume-not-released", template, node=status.node_id, volume=volume.name)
        for task in users if volume.spec.availability is Availability.DRAIN else ():
            if task.desired_state is TaskState.RUNNING:
                template = "{name} still uses the volume {volume}, which is drained"
                yield violation("drained-volume-in-use", template, task, volume=volume.name)


def _users(volume: Volume, tasks: Iterable[Task]) -> list[Task]:
    return [task for task in tasks if task.state <= TaskState.RUNNING and any(v.id == volume.id for v in task.volumes)]


def _why_unusable(volume: Volume, mount: Mount, node: Node, tasks: Iterable[Task]) -> str:
    mode, users = volume.spec.access_mode, _users(volume, tasks)
    if mode is None or volume.spec.availability is not Availability.ACTIVE:
        return "which takes no tasks"
    if mode.scope is VolumeScope.SINGLE_NODE and any(task.node_id != node.id for task in users):
        return "which another node has"
    mounted = (pair for task in users for pair in zip(task.volumes, cluster_mounts(task), strict=True))
    has_writer = any(attachment.id == volume.id and not other.read_only for attachment, other in mounted)
    forbidden = {
        VolumeSharing.NONE: bool(users),
        VolumeSharing.READ_ONLY: not mount.read_only,
        VolumeSharing.ONE_WRITER: has_writer and not mount.read_only,
    }
    if forbidden.get(mode.sharing):
        return "which cannot be shared in that way"
    return "" if _can_reach(node, volume) else "which cannot be reached from there"


def _can_reach(node: Node, volume: Volume) -> bool:
    """Return whether the node is in the volume's topology. One without a topology is (scheduler/topology.go)."""
    if node.description is None or volume.info is None or volume.spec.driver is None or not volume.info.topologies:
        return True
    topology = next((csi.topology for csi in node.description.csi if csi.plugin == volume.spec.driver.name), None)
    return topology is None or any(segments.items() <= topology.items() for segments in volume.info.topologies)
