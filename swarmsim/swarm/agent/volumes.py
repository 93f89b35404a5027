"""Publishes and unpublishes cluster volumes on one node, as assigned by the managers.

Follows SwarmKit's agent/csi/volumes.go. Assignments are queued and processed one at a time, and failures are retried
with a growing delay. A task stays in PREPARING until its volumes are published. The node reports each volume that it
has unpublished, and only then may the storage driver's controller detach the volume.
"""

from collections.abc import Callable, Generator, Iterable, Mapping
from typing import Any, NamedTuple

from swarmsim.api.csi import NodePublish, NodeUnpublish, Secrets, VolumeAssignment
from swarmsim.api.objects import Secret, Task
from swarmsim.api.volume_queue import VolumeWork
from swarmsim.machine import Outbox


class AssignedVolume(NamedTuple):
    volume: VolumeAssignment
    publish: bool  # False if the volume must be unpublished


class NodeVolumes:
    """The cluster volumes of one node.

    `secrets()` returns the node's secrets, and `on_unpublished` is called for each volume that has been unpublished.
    """

    def __init__(
        self, secrets: Callable[[], Mapping[str, Secret]], on_unpublished: Callable[[str, Outbox], None]
    ) -> None:
        self._secrets = secrets
        self._on_unpublished = on_unpublished
        self._assigned: dict[str, AssignedVolume] = {}
        self._published: dict[str, None] = {}
        self._queue = VolumeWork(self._handle)
        self.process_due = self._queue.process_due

    def ready_for(self, task: Task) -> bool:
        return all(volume.id in self._published for volume in task.volumes)

    # -- assignments from the managers --
    def replace(self, volumes: Iterable[VolumeAssignment], removed: Iterable[VolumeAssignment], out: Outbox) -> None:
        """Apply a complete set of assignments. Unlisted volumes are forgotten, as they were already unpublished."""
        listed = {volume.id: volume for volume in (*volumes, *removed)}
        for id in [id for id in self._assigned if id not in listed]:
            del self._assigned[id]
            self._published.pop(id, None)
        self.update(volumes, removed, out)

    def update(self, volumes: Iterable[VolumeAssignment], removed: Iterable[VolumeAssignment], out: Outbox) -> None:
        for volume in volumes:
            self._assigned[volume.id] = AssignedVolume(volume, True)
            self._queue.enqueue(volume.id, 0, out.now)
        for volume in removed:
            self._assigned[volume.id] = AssignedVolume(volume, False)
            self._queue.enqueue(volume.id, 0, out.now)
        self.process_due(out)

    # -- processing one volume --
    def _handle(self, id: str, out: Outbox) -> Generator[Any, Any]:
        assigned = self._assigned.get(id)
        if assigned is None:
            return
        if assigned.publish:
            if id not in self._published:
                yield out.execute(NodePublish(assigned.volume, self._secret_values(assigned.volume)))
                self._published[id] = None
            return
        self._published.pop(id, None)
        yield out.execute(NodeUnpublish(assigned.volume))
        if self._assigned.get(id) is assigned:
            del self._assigned[id]
        self._on_unpublished(id, out)

    def _secret_values(self, volume: VolumeAssignment) -> Secrets:
        secrets = self._secrets()
        return tuple((key, secrets[id].spec.data) for key, id in volume.secrets if id in secrets)
