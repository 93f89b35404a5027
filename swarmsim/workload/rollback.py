"""The `rollback` step: `docker service rollback` (docs/scenarios.md#steps)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..api.messages import UpdateService
from .base import Asking, Order, ServiceName, Step, call, find_service

if TYPE_CHECKING:
    from ..cluster import Cluster


class Rollback(Step):
    """Roll a service back to its previous spec."""

    verb: ClassVar[str] = "rollback"
    aims: ClassVar[dict[str, str]] = {"rollback": "service"}

    rollback: ServiceName

    def ask(self, cluster: Cluster, context: Order) -> Asking:
        service = yield from find_service(cluster, context)
        yield from call(cluster, context, UpdateService(service.id, service.version, None, rollback=True))
