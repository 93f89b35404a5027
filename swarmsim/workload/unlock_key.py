"""`unlock_key`: as `docker swarm unlock-key` (docs/scenarios.md#steps). What it prints, `unlock_swarm` can use."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from ..api import messages
from ..errors import ClientError
from .base import CLIENT_TIMEOUT, Asking, Order, Step, call, find_cluster, first_up

if TYPE_CHECKING:
    from ..cluster import Cluster


class UnlockKey(Step):
    """Show the key that unlocks managers after a restart, or replace it with `rotate: true`."""

    verb: ClassVar[str] = "unlock_key"
    aims: ClassVar[dict[str, str]] = {"unlock_key": "cluster"}

    unlock_key: Literal["show", "rotate"]

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        if self.unlock_key == "rotate":
            found = yield from find_cluster(cluster, order)
            if not found.spec.autolock:
                raise ClientError("cannot rotate because autolock is not turned on")
            rotate = messages.UpdateCluster(found.version, found.spec, rotate_unlock_key=True)
            yield from call(cluster, order, rotate)
        yield from call(cluster, order, messages.ListObjects("cluster"))  # an engine that is no manager's says so
        via = order.via or first_up(cluster)
        identity = cluster.nodes[via].identity
        assert identity is not None, "a manager has a certificate"
        request = messages.GetUnlockKey(identity.node_id)
        key = yield from cluster.ask(via, request, CLIENT_TIMEOUT, order.cause, "ca")
        if not key.key:
            raise ClientError("no unlock key is set")
        order.book.printed[order.entry] = key.shown
