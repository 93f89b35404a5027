"""The `create_network` and `remove_network` steps: `docker network create` and `rm`."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api import messages
from swarmsim.api.specs import NetworkSpec
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, Name, Step, StepContext, call

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class CreateNetwork(Step):
    """Create an overlay network, or recreate one of the file's networks after it was removed.

    A network of the file gets its settings back, and recreating `ingress` restores the routing mesh.
    """

    verb: ClassVar[str] = "create_network"
    title: ClassVar[str] = "Create a network"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker network create --driver overlay"
    example: ClassVar[str] = "create_network: backend"
    selector_fields: ClassVar[dict[str, str]] = {"create_network": "network"}

    create_network: Name = Field(description="The network's full name.")

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        name = context.targets[0]
        default = NetworkSpec(name, driver="overlay", ingress=name == "ingress")
        declared = context.sent_specs.networks(name)
        yield from call(cluster, context, messages.CreateNetwork(declared[0] if declared else default))


class RemoveNetwork(Step):
    """Remove a network that no service or task uses."""

    verb: ClassVar[str] = "remove_network"
    title: ClassVar[str] = "Remove a network"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker network rm"
    example: ClassVar[str] = "remove_network: ingress"
    selector_fields: ClassVar[dict[str, str]] = {"remove_network": "network"}

    remove_network: Name = Field(description="The network's full name.")

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        yield from call(cluster, context, messages.RemoveNetwork(context.targets[0]))
