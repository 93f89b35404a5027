"""The `remove` step: `docker service rm` (docs/scenarios.md#steps)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..api.messages import RemoveService
from .base import Asking, Order, ServiceName, Step, call, find_service

if TYPE_CHECKING:
    from ..cluster import Cluster


class Remove(Step):
    """Remove a service and its tasks."""

    verb: ClassVar[str] = "remove"
    aims: ClassVar[dict[str, str]] = {"remove": "service"}
    stops: ClassVar[bool] = True

    remove: ServiceName

    def ask(self, cluster: Cluster, context: Order) -> Asking:
        service = yield from find_service(cluster, context)
        yield from call(cluster, context, RemoveService(service.id))
