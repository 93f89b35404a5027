"""`join_token`: as `docker swarm join-token` (docs/scenarios.md#steps). What it prints, a later `join` can use."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import StrictBool

from ..api.messages import UpdateCluster
from .base import Asking, Order, Step, call, find_cluster

if TYPE_CHECKING:
    from ..cluster import Cluster


class JoinToken(Step):
    """Show the join token of a role; `rotate: true` replaces it and invalidates the old token."""

    verb: ClassVar[str] = "join_token"
    aims: ClassVar[dict[str, str]] = {"join_token": "cluster"}

    join_token: Literal["worker", "manager"]
    rotate: StrictBool = False

    def detail(self, order: Order) -> str:
        return "rotate" if self.rotate else ""

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        found = yield from find_cluster(cluster, order)
        worker = self.join_token == "worker"
        if self.rotate:
            request = UpdateCluster(found.version, found.spec, worker, not worker)
            found = yield from call(cluster, order, request)
        order.book.printed[order.entry] = found.join_token_worker if worker else found.join_token_manager
