"""`leave`: as `docker swarm leave`, said to the node's own engine (docs/scenarios.md#steps).

moby daemon/cluster/swarm.go `Leave`. A worker goes without ado; a manager only with `force: true`, after words that
depend on what the leader says of the group. No manager is told: a node that has left stays READY until its heartbeats
are missed, and a manager that has left stays a member of the Raft group, unreachable, and counts for its quorum.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from pydantic import StrictBool

from .base import Aim, Asking, DirectStep, Order

if TYPE_CHECKING:
    from ..cluster import Cluster


class Leave(DirectStep):
    """Make nodes leave the swarm without notifying the managers; a manager requires `force: true`."""

    verb: ClassVar[str] = "leave"
    aims: ClassVar[dict[str, str]] = {"leave": "nodes"}
    stops: ClassVar[bool] = True

    leave: Aim
    force: StrictBool = False

    def detail(self, order: Order) -> str:
        return "force" if self.force else ""

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        from .daemon import Daemon

        for name in order.targets:
            yield from Daemon(cluster, name, order.cause).leave(self.force)
