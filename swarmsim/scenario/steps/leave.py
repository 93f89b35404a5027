"""The `leave` step: `docker swarm leave`, run on the node's own engine (docs/scenarios.md#steps).

Follows moby daemon/cluster/swarm.go `Leave`. A worker can always leave. A manager needs `force: true`, and otherwise
gets an error that depends on the state of the Raft group. The managers are not notified: the node stays READY until its
heartbeats time out, and a manager remains an unreachable Raft member that counts toward the quorum.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from pydantic import StrictBool

from .base import ApiCalls, DirectStep, RawSelector, StepContext

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Leave(DirectStep):
    """Make nodes leave the swarm without notifying the managers; a manager requires `force: true`."""

    verb: ClassVar[str] = "leave"
    selector_fields: ClassVar[dict[str, str]] = {"leave": "nodes"}
    stops_containers: ClassVar[bool] = True

    leave: RawSelector
    force: StrictBool = False

    def detail(self, context: StepContext) -> str:
        return "force" if self.force else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        from .daemon.rules import Daemon

        for name in context.targets:
            yield from Daemon(cluster, name, context.cause).leave(self.force)
