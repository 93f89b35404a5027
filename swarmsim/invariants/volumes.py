"""What is owed about cluster volumes: a task gets one that it may use, keeps it while it lives, and then frees it."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from ..api.objects import Node, Task, Volume
from ..api.specs import Mount, VolumeScope, VolumeSharing
from ..api.states import Availability, PublishState, TaskState
from ..checks.violation import Violation, violation
from ..manager.scheduler.volumes import cluster_mounts
from ..store import MemoryStore
from ..trace.events import TaskPlaced
from ..trace.recorder import Recorded
from .monitor import Monitor
from .stored import Stored

# Situations.
SHARED = "a task gets a volume that another task is using"
TOPOLOGY = "a task gets a volume that has a topology"
CLOSED = "a volume is paused or drained while it is in use"


class Volumes(Monitor):
    situations = (SHARED, TOPOLOGY, CLOSED)

    def __init__(self, stored: Stored) -> None:
        super().__init__()
        self._stored = stored
        stored.watchers[Task].append(self._task)
        stored.watchers[Volume].append(self._volume)
        self.handlers = {TaskPlaced: self._placed}

    def _task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or not task.volumes or old.volumes:
            return
        stored = self._stored
        node = stored.nodes.get(task.node_id)
        for given, mount in zip(task.volumes, cluster_mounts(task), strict=True):
            volume = stored.volumes[given.id]
            self.reach(SHARED, when=_users(volume, stored.tasks.values()))
            self.reach(TOPOLOGY, when=volume.info is not None and volume.info.topologies)
            if node is not None and (why := _unusable(volume, mount, node, stored.tasks.values())):
                template = "{name} on {node} was given the volume {volume}, {why}"
                self.report("unusable-volume", template, task, node=node.hostname, volume=volume.name, why=why)

    def _placed(self, recorded: Recorded) -> None:
        """Task and volume are written together."""
        stored = self._stored
        task = stored.tasks.get(recorded.event.task)
        if task is not None and stored.written[task.id] == stored.index:
            for volume in (stored.volumes.get(given.id) for given in task.volumes):
                if volume is not None and state_on(volume, task.node_id) is None:
                    template = "{name} was placed, but its volume {volume} was not marked to be published"
                    self.report("volume-not-published", template, task, volume=volume.name)

    def _volume(self, old: Volume | None, volume: Volume | None) -> None:
        if old is None or volume is None:
            return
        for task in _users(volume, self._stored.tasks.values()):
            self.reach(CLOSED, when=old.spec.availability is Availability.ACTIVE is not volume.spec.availability)
            change = state_on(old, task.node_id), state_on(volume, task.node_id)
            if change == (PublishState.PUBLISHED, PublishState.PENDING_NODE_UNPUBLISH):
                self.report(
                    "volume-taken-away", "the volume {volume} was taken away from {name}", task, volume=volume.name
                )


def state_on(volume: Volume, node_id: str) -> PublishState | None:
    return next((status.state for status in volume.publish_status if status.node_id == node_id), None)


def has_volumes(task: Task, node: Node, store: MemoryStore) -> bool:
    """Is there one for each of its mounts that it may use there?"""
    made = [volume for volume in store.volumes.values() if volume.info is not None]
    return all(
        any(
            mount.source in (volume.name, f"group:{volume.spec.group}")
            and not _unusable(volume, mount, node, store.tasks.values())
            for volume in made
        )
        for mount in cluster_mounts(task)
    )


def kept_volumes(store: MemoryStore, moving: Collection[str]) -> Iterator[Violation]:
    """At the end of a run: volumes that should have left a node, or lost their tasks."""
    lately = {task.node_id for id in moving if (task := store.tasks.get(id)) is not None and task.volumes}
    for volume in store.volumes.values():
        users = _users(volume, store.tasks.values())
        needed = lately | {task.node_id for task in users}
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


def _unusable(volume: Volume, mount: Mount, node: Node, tasks: Iterable[Task]) -> str:
    mode, users = volume.spec.access_mode, _users(volume, tasks)
    if mode is None or volume.spec.availability is not Availability.ACTIVE:
        return "which takes no tasks"
    if mode.scope is VolumeScope.SINGLE_NODE and any(task.node_id != node.id for task in users):
        return "which another node has"
    mounted = (pair for task in users for pair in zip(task.volumes, cluster_mounts(task), strict=True))
    written = any(given.id == volume.id and not other.read_only for given, other in mounted)
    forbidden = {
        VolumeSharing.NONE: bool(users),
        VolumeSharing.READ_ONLY: not mount.read_only,
        VolumeSharing.ONE_WRITER: written and not mount.read_only,
    }
    if forbidden.get(mode.sharing):
        return "which cannot be shared in that way"
    return "" if _reaches(node, volume) else "which cannot be reached from there"


def _reaches(node: Node, volume: Volume) -> bool:
    """A node that tells no topology reaches every volume (scheduler/topology.go)."""
    if node.description is None or volume.info is None or volume.spec.driver is None or not volume.info.topologies:
        return True
    own = next((about.topology for about in node.description.csi if about.plugin == volume.spec.driver.name), None)
    return own is None or any(place.items() <= own.items() for place in volume.info.topologies)


__all__ = ["Volumes", "has_volumes", "kept_volumes", "state_on"]
