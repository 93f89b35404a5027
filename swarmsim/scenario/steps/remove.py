"""The `remove` step: `docker service rm`."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.messages import RemoveService
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, ServiceName, Step, StepContext, call, find_service

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Remove(Step):
    """Remove a service and its tasks."""

    verb: ClassVar[str] = "remove"
    title: ClassVar[str] = "Remove a service"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    docker_command: ClassVar[str] = "docker service rm"
    example: ClassVar[str] = "remove: web"
    selector_fields: ClassVar[dict[str, str]] = {"remove": "service"}
    keeps_routes: ClassVar[bool] = True
    stops_containers: ClassVar[bool] = True

    remove: ServiceName = Field(description="The service.")

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        service = yield from find_service(cluster, context)
        yield from call(cluster, context, RemoveService(service.id))
