"""The CSI manager: calls the storage drivers' controllers to create, publish and delete cluster volumes.

Follows SwarmKit's manager/csi/manager.go. These are the states of a volume, and the components that set them:

    created                  the driver created the volume                     this file
    PENDING_PUBLISH          a task that uses it was placed on a node          scheduler
    PUBLISHED                the node has access to it                         this file
    PENDING_NODE_UNPUBLISH   no task on the node uses it any longer            scheduler
    PENDING_UNPUBLISH        the node's agent has released it                  dispatcher
    (status removed)         the node no longer has access                     this file
    deleted                  the user removed it and the driver destroyed it   this file

Each changed volume is queued, and a new leader queues all volumes. They are processed one at a time, and failures are
retried with backoff. Calls to a driver identify a node by the driver's own ID for it, which the node reports.

Two quirks of SwarmKit are kept. Publish statuses are written from the copy that was read when processing started, so a
node that the scheduler added in the meantime is lost. An error message is stored only if another node succeeded.
"""

from collections.abc import Generator, Mapping
from typing import Any

from swarmsim.api.csi import ControllerPublish, ControllerUnpublish, CsiError, DestroyVolume, MakeVolume, Secrets
from swarmsim.api.messages import Committed
from swarmsim.api.objects import Node, Secret, Volume, VolumePublishStatus
from swarmsim.api.states import PublishState
from swarmsim.api.volume_queue import VolumeWork
from swarmsim.machine import Address, Handler, Machine, Outbox
from ..store.actions import REMOVE
from ..store.memory_store import MemoryStore

UNKNOWN_NODE = "rpc error: code = FailedPrecondition desc = CSI node ID not found for given Swarm node ID"

Work = Generator[Any, Any]


class CsiManager(Machine):
    def __init__(self, node: str, store: MemoryStore) -> None:
        self.node = node
        self.store = store
        self.queue = VolumeWork(self._handle)
        self._csi_node_ids: dict[str, dict[str, str]] = {}  # driver -> swarm node ID -> the driver's ID for the node

    # -- incoming events --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        for node in self.store.nodes.values():
            self._register_node(node)
        for id in self.store.volumes:
            self.queue.enqueue(id, 0, out.now)
        self.queue.process_due(out)
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert type(message) is Committed, f"the CSI manager got {message!r}"
        for change in message.changes:
            obj = change.new
            if type(obj) is Volume and change.kind is not REMOVE:
                self.queue.enqueue(obj.id, 0, out.now)
            elif type(obj) is Node and change.kind is REMOVE:
                for csi_ids in self._csi_node_ids.values():
                    csi_ids.pop(obj.id, None)
            elif type(obj) is Node:
                self._register_node(obj)
        self.queue.process_due(out)
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        self.queue.process_due(out)
        return None

    def _register_node(self, node: Node) -> None:
        """Record the node's ID for each driver. IDs of drivers that it no longer reports are kept (`handleNode`)."""
        if node.description is None:
            return
        for info in node.description.csi:
            self._csi_node_ids.setdefault(info.plugin, {})[node.id] = info.node_id

    # -- processing one volume --
    def _handle(self, id: str, out: Outbox) -> Work:
        """Take the volume's next step (`handleVolume`). Raise `CsiError` on failure, possibly after a partial write."""
        volume: Volume | None = self.store.volumes.get(id)
        if volume is None:
            return
        if volume.info is None:
            yield from self._create(volume, out)
        elif volume.pending_delete:
            yield from self._delete(volume, out)
        elif volume.publish_status:
            yield from self._publish(volume, out)

    def _create(self, volume: Volume, out: Outbox) -> Work:
        info = yield out.execute(MakeVolume(_driver(volume), volume, self._secrets(volume)))
        yield out.update(lambda tx: _update_volume(tx, volume.id, info=info))

    def _delete(self, volume: Volume, out: Outbox) -> Work:
        yield out.execute(DestroyVolume(_driver(volume), volume, self._secrets(volume)))

        def change(tx: Any) -> None:
            if tx.get(Volume, volume.id) is not None:
                tx.delete(Volume, volume.id)

        yield out.update(change)

    def _publish(self, volume: Volume, out: Outbox) -> Work:
        """Advance the volume's status on each node once. Store the successes together, then raise for any failure."""
        statuses: list[VolumePublishStatus] = []
        failed = []
        updated = False
        for status in volume.publish_status:
            try:
                new = yield from self._advance_status(volume, status, out)
                updated = updated or new is not status
            except CsiError as error:
                failed.append(status.node_id)
                new = status.evolve(message=f"error {_operation_name(status)} volume: {error.text}")
            if new is not None:
                statuses.append(new)
        if updated:
            yield out.update(lambda tx: _update_volume(tx, volume.id, publish_status=tuple(statuses)))
        if failed:
            raise CsiError(f"error publishing or unpublishing to some nodes: {failed}")

    def _advance_status(
        self, volume: Volume, status: VolumePublishStatus, out: Outbox
    ) -> Generator[Any, Any, VolumePublishStatus | None]:
        """Return the status after calling the driver, None once unpublished, or `status` if no call is due."""
        if status.state is PublishState.PENDING_PUBLISH:
            node = self._csi_node(volume, status.node_id)
            context = yield out.execute(ControllerPublish(_driver(volume), volume, node, self._secrets(volume)))
            return VolumePublishStatus(status.node_id, PublishState.PUBLISHED, "", context)
        if status.state is PublishState.PENDING_UNPUBLISH:
            node = self._csi_node(volume, status.node_id)
            yield out.execute(ControllerUnpublish(_driver(volume), volume, node, self._secrets(volume)))
            return None
        return status

    def _csi_node(self, volume: Volume, node_id: str) -> str:
        csi_id = self._csi_node_ids.get(_driver(volume), {}).get(node_id, "")
        if not csi_id:
            raise CsiError(UNKNOWN_NODE)
        return csi_id

    def _secrets(self, volume: Volume) -> Secrets:
        """Return the volume's secrets, skipping those that do not exist (manager/csi/secret.go)."""
        secrets = [(ref.key, self.store.secrets.get(ref.secret)) for ref in volume.spec.secrets]
        return tuple((key, secret.spec.data) for key, secret in secrets if isinstance(secret, Secret))


def _driver(volume: Volume) -> str:
    assert volume.spec.driver is not None, f"volume {volume.id} has no driver"
    return volume.spec.driver.name


def _operation_name(status: VolumePublishStatus) -> str:
    return "publishing" if status.state is PublishState.PENDING_PUBLISH else "unpublishing"


def _update_volume(tx: Any, id: str, **fields: Any) -> None:
    volume: Volume | None = tx.get(Volume, id)
    if volume is not None:
        tx.update(volume.evolve(**fields))
