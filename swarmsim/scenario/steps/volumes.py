"""The `create_volume`, `update_volume` and `remove_volume` steps."""

from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field, StrictBool

from swarmsim.api import messages
from swarmsim.api.specs import Driver, TopologyRequirement, VolumeAccessMode, VolumeScope, VolumeSharing, VolumeSpec
from swarmsim.api.states import Availability
from swarmsim.trace.disturbs import Disturbs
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
    """Create a cluster (CSI) volume; tasks can use it once its driver has provisioned it.

    A service mounts it with `volumes: [{type: cluster, source: data, target: /data}]`. A deploy does not create cluster
    volumes, so the tasks stay PENDING until this step has.

    Both the leader and the task's node need the plugin, as in `cluster: {defaults: {plugins: ["csi:ebs"]}}`. A task
    stays PREPARING on a node without it, and also if it is placed on a node from which its volume is being detached.

    A task on a dead node keeps its volume. With `scope: single`, its replacement waits until the node is back or
    removed, as `swarmsim run cluster-volume` shows.
    """

    verb: ClassVar[str] = "create_volume"
    title: ClassVar[str] = "Create a cluster volume"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker volume create"
    example: ClassVar[str] = "create_volume: data, driver: ebs"
    selector_fields: ClassVar[dict[str, str]] = {"create_volume": "volume"}

    create_volume: Name = Field(
        description="The full name: `data` in the stack `shop` is `shop_data`, unless it is external or has a `name`."
    )
    driver: Name = Field(description="The name of the CSI plugin.")
    scope: Literal["single", "multi"] = Field(
        "single", description="Whether one node or several can use the volume at once."
    )
    sharing: Literal["none", "readonly", "onewriter", "all"] = Field(
        "none", description="How tasks may share the volume."
    )
    availability: AvailabilityName = Field("active", description="Only an `active` volume is given to new tasks.")
    group: Name = Field("", description="A mount with `source: group:NAME` takes any volume of this group.")
    topology: dict[str, Name] | None = Field(
        None,
        description="The labels that a node must have had at `0s` to reach the volume, such as `{zone: a}`. A node "
        "without labels always matches.",
    )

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
    title: ClassVar[str] = "Pause or drain a cluster volume"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker volume update"
    example: ClassVar[str] = "update_volume: data, availability: drain"
    selector_fields: ClassVar[dict[str, str]] = {"update_volume": "volume"}
    stops_containers: ClassVar[bool] = True

    update_volume: Name = Field(description="The volume's full name.")
    availability: AvailabilityName = Field(description="The new availability.")

    def detail(self, context: StepContext) -> str:
        return self.availability

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        volume = yield from call(cluster, context, messages.GetVolume(context.targets[0]))
        spec = replace(volume.spec, availability=Availability[self.availability.upper()])
        yield from call(cluster, context, messages.UpdateVolume(volume.id, volume.version, spec))


class RemoveVolume(Step):
    """Remove a cluster volume; a volume that is still published on a node requires `force: true`."""

    verb: ClassVar[str] = "remove_volume"
    title: ClassVar[str] = "Remove a cluster volume"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker volume rm"
    example: ClassVar[str] = "remove_volume: data"
    selector_fields: ClassVar[dict[str, str]] = {"remove_volume": "volume"}

    remove_volume: Name = Field(description="The volume's full name.")
    force: StrictBool = Field(False, description="Remove the volume even if it is still published.")

    def detail(self, context: StepContext) -> str:
        return "by force" if self.force else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        yield from call(cluster, context, messages.RemoveVolume(context.targets[0], self.force))
