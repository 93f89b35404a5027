"""The `remove` step: `docker service rm` (docs/scenarios.md#steps)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from swarmsim.api.messages import RemoveService
from .base import ApiCalls, ServiceName, Step, StepContext, call, find_service

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Remove(Step):
    """Remove a service and its tasks."""

    verb: ClassVar[str] = "remove"
    selector_fields: ClassVar[dict[str, str]] = {"remove": "service"}
    stops_containers: ClassVar[bool] = True

    remove: ServiceName

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        service = yield from find_service(cluster, context)
        yield from call(cluster, context, RemoveService(service.id))
