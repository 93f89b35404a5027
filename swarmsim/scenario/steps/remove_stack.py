"""The `remove_stack` step: `docker stack rm`.

Follows docker/cli cli/command/stack/swarm/remove.go. The client lists the stack's objects, and then removes services
(in name order), secrets, configs and networks, one request each, continuing after failures. A network whose tasks have
not yet been asked to stop is still in use, so its removal fails and it remains.
"""

from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import Field

from swarmsim.api.messages import RemoveConfig, RemoveNetwork, RemoveSecret, RemoveService
from swarmsim.errors import ClientError
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, Step, StepContext
from .deploy import StackClient, StackName, remove_all

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

_LISTING_ORDER = ("service", "network", "secret", "config")
_REMOVAL_ORDER: tuple[tuple[str, Any], ...] = (
    ("service", RemoveService),
    ("secret", RemoveSecret),
    ("config", RemoveConfig),
    ("network", RemoveNetwork),
)


class RemoveStack(Step):
    """Remove a stack's services, secrets, configs and networks.

    After an error, the step continues with the remaining objects.
    """

    verb: ClassVar[str] = "remove_stack"
    title: ClassVar[str] = "Remove a stack"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    docker_command: ClassVar[str] = "docker stack rm"
    example: ClassVar[str] = "remove_stack: shop"
    selector_fields: ClassVar[dict[str, str]] = {"remove_stack": "stack"}
    stops_containers: ClassVar[bool] = True

    remove_stack: StackName = Field(description="The stack's name.")

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        client = StackClient(cluster, context)
        objects = {}
        for kind in _LISTING_ORDER:
            objects[kind] = yield from client.list_stack_objects(kind)
        if not any(objects.values()):
            client.print_line(f"Nothing found in stack: {client.stack}")
            return
        failed = False
        for kind, request in _REMOVAL_ORDER:
            failed |= yield from remove_all(client, kind, objects[kind], request)
        if failed:
            raise ClientError(f"failed to remove some resources from stack: {client.stack}")
