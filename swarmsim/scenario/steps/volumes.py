"""The `create_volume`, `update_volume` and `remove_volume` steps (docs/scenarios.md#cluster-volumes)."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import StrictBool

from swarmsim.api import messages
from swarmsim.api.specs import Driver, TopologyRequirement, VolumeAccessMode, VolumeScope, VolumeSharing, VolumeSpec
from swarmsim.api.states import Availability
from .base import ApiCalls, Name, Step, StepContext, call

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

AvailabilityName = Literal["active", "pause", "drain"]
SCOPES = {"single": VolumeScope.SINGLE_NODE, "multi": VolumeScope.MULTI_NODE}
SHARINGS = {
    "none": VolumeSharing.NONE,
    "readonly": VolumeSharing.READ_ONLY,
    "onewriter": VolumeSharing.ONE_WRITER,
    "all": VolumeSharing.ALL,
}


class CreateVolume(Step):
    """Create a cluster (CSI) volume; tasks can use it once its driver has provisioned it."""

    verb: ClassVar[str] = "create_volume"
    selector_fields: ClassVar[dict[str, str]] = {"create_volume": "volume"}

    create_volume: Name
    driver: Name
    scope: Literal["single", "multi"] = "single"
    sharing: Literal["none", "readonly", "onewriter", "all"] = "none"
    availability: AvailabilityName = "active"
    group: Name = ""
    topology: dict[str, Name] | None = None

    def detail(self, context: StepContext) -> str:
        return f"{self.driver}, scope {self.scope}, sharing {self.sharing}"

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        spec = VolumeSpec(
            context.targets[0],
            Driver(self.driver),
            VolumeAccessMode(SCOPES[self.scope], SHARINGS[self.sharing]),
            group=self.group,
            accessibility=TopologyRequirement((self.topology,)) if self.topology else None,
            availability=Availability[self.availability.upper()],
        )
        yield from call(cluster, context, messages.CreateVolume(spec))


class UpdateVolume(Step):
    """Set the availability of a cluster volume; draining it stops the tasks that use it."""

    verb: ClassVar[str] = "update_volume"
    selector_fields: ClassVar[dict[str, str]] = {"update_volume": "volume"}
    stops_containers: ClassVar[bool] = True

    update_volume: Name
    availability: AvailabilityName

    def detail(self, context: StepContext) -> str:
        return self.availability

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        volume = yield from call(cluster, context, messages.GetVolume(context.targets[0]))
        spec = replace(volume.spec, availability=Availability[self.availability.upper()])
        yield from call(cluster, context, messages.UpdateVolume(volume.id, volume.version, spec))


class RemoveVolume(Step):
    """Remove a cluster volume; a volume that is still published on a node requires `force: true`."""

    verb: ClassVar[str] = "remove_volume"
    selector_fields: ClassVar[dict[str, str]] = {"remove_volume": "volume"}

    remove_volume: Name
    force: StrictBool = False

    def detail(self, context: StepContext) -> str:
        return "by force" if self.force else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        yield from call(cluster, context, messages.RemoveVolume(context.targets[0], self.force))
