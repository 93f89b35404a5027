"""The `drain`, `pause` and `activate` steps: `docker node update --availability`."""

from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.states import Availability
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, RawSelector, Step, StepContext, update_nodes

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class SetAvailability(Step):
    """Base class of the steps that set a node's availability."""

    keeps_routes: ClassVar[bool] = True
    availability: ClassVar[Availability]

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        yield from update_nodes(cluster, context, lambda spec: replace(spec, availability=self.availability))


class Drain(SetAvailability):
    """Drain nodes: they accept no new tasks, and their tasks are rescheduled on other nodes."""

    verb: ClassVar[str] = "drain"
    title: ClassVar[str] = "Drain nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker node update --availability drain"
    example: ClassVar[str] = "drain: w1"
    selector_fields: ClassVar[dict[str, str]] = {"drain": "nodes"}
    stops_containers: ClassVar[bool] = True
    availability: ClassVar[Availability] = Availability.DRAIN

    drain: RawSelector = Field(description="The nodes.")


class Pause(SetAvailability):
    """Set the availability of nodes to pause: they accept no new tasks, and their tasks keep running."""

    verb: ClassVar[str] = "pause"
    title: ClassVar[str] = "Pause nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker node update --availability pause"
    example: ClassVar[str] = "pause: w1"
    selector_fields: ClassVar[dict[str, str]] = {"pause": "nodes"}
    availability: ClassVar[Availability] = Availability.PAUSE

    pause: RawSelector = Field(description="The nodes.")


class Activate(SetAvailability):
    """Set the availability of nodes to active, so that they accept tasks again."""

    verb: ClassVar[str] = "activate"
    title: ClassVar[str] = "Activate nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker node update --availability active"
    example: ClassVar[str] = "activate: w1"
    selector_fields: ClassVar[dict[str, str]] = {"activate": "nodes"}
    availability: ClassVar[Availability] = Availability.ACTIVE

    activate: RawSelector = Field(description="The nodes.")
