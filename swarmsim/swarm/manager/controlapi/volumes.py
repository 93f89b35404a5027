"""Serves the control API's requests for cluster (CSI) volumes. Follows SwarmKit's manager/controlapi/volume.go.

Creating a volume only stores it. Tasks can use it after the driver has created it (`manager.csi`). Removing a volume
only marks it, so that the driver can delete it first. With `force`, the object is deleted without calling the driver.
"""

from dataclasses import replace
from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.ids import new_id
from swarmsim.api.objects import Secret, Volume
from swarmsim.api.specs import VolumeSpec
from swarmsim.errors import ApiError
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from .lookup import PendingResponse, RequestHandlers, find, invalid_argument, refetch

#: The fields that cannot be updated and their names in error messages, in the order in which they are checked.
IMMUTABLE_FIELDS = {
    "name": "Name",
    "group": "Group",
    "accessibility": "AccessibilityRequirements",
    "driver": "Driver",
    "access_mode": "AccessMode",
    "secrets": "Secrets",
    "capacity_range": "CapacityRange",
}


class VolumesApi:
    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.serve: RequestHandlers = {
            m.CreateVolume: self.create,
            m.UpdateVolume: self.update,
            m.RemoveVolume: self.remove,
            m.GetVolume: self.get,
        }

    def create(self, request: m.CreateVolume, out: Outbox) -> PendingResponse:
        spec = check_volume_spec(request.spec)
        id = new_id(out.rng)

        def change(tx: Any) -> Any:
            missing = [s.secret for s in spec.secrets if tx.get(Secret, s.secret) is None]
            if missing:
                noun = "secret" if len(missing) == 1 else "secrets"
                raise invalid_argument(f"{noun} not found: {', '.join(missing)}")
            return tx.create(Volume(id, spec))

        return (yield out.update(change))

    def update(self, request: m.UpdateVolume, out: Outbox) -> PendingResponse:
        spec, version = request.spec, request.version
        if not request.volume_id or version is None or spec is None:
            raise invalid_argument()
        existing = find(self.store, Volume, request.volume_id)

        def change(tx: Any) -> Any:
            volume = refetch(tx, Volume, existing.id, request.volume_id)
            for name, api_name in IMMUTABLE_FIELDS.items():
                if getattr(spec, name) != getattr(volume.spec, name):
                    raise invalid_argument(f"{api_name} cannot be updated")
            new = replace(volume.spec, labels=spec.labels, availability=spec.availability)
            return tx.update(volume.evolve(spec=new, version=version))

        return (yield out.update(change))

    def remove(self, request: m.RemoveVolume, out: Outbox) -> PendingResponse:
        existing = find(self.store, Volume, request.volume_id)

        def change(tx: Any) -> None:
            volume = refetch(tx, Volume, existing.id, request.volume_id)
            if request.force:
                tx.delete(Volume, volume.id)
            elif volume.publish_status:
                raise ApiError("FailedPrecondition", "volume is still in use")
            else:
                tx.update(volume.evolve(pending_delete=True))

        return (yield out.update(change))

    def get(self, request: m.GetVolume, out: Outbox) -> Volume:
        return find(self.store, Volume, request.volume)


def check_volume_spec(spec: VolumeSpec | None) -> VolumeSpec:
    """Check that the required fields are set, in the same order as volume.go `CreateVolume`."""
    if spec is None:
        raise invalid_argument("spec must not be nil")
    if spec.driver is None:
        raise invalid_argument("driver must be specified")
    if not spec.name:
        raise invalid_argument("meta: name must be provided")
    if spec.access_mode is None:
        raise invalid_argument("AccessMode must not be nil")
    if spec.access_mode.access not in ("mount", "block"):
        raise invalid_argument("Volume AccessMode must specify either Mount or Block access type")
    return spec
