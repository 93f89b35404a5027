"""The `leave` step: `docker swarm leave`, run on the node's own engine.

Follows moby daemon/cluster/swarm.go `Leave`. A worker can always leave. Without `force: true`, a manager gets an error
that depends on the state of the Raft group.
"""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field, StrictBool

from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, DirectStep, RawSelector, StepContext

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Leave(DirectStep):
    """Make nodes leave the swarm without notifying the managers; a manager requires `force: true`.

    The node stays READY until its heartbeats are missed, and stays listed until `remove_node`. A manager remains a Raft
    member and still counts towards the quorum, so `demote` it first. `join` brings the host back as a new node.
    """

    verb: ClassVar[str] = "leave"
    title: ClassVar[str] = "Make nodes leave"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker swarm leave"
    example: ClassVar[str] = "leave: w1"
    selector_fields: ClassVar[dict[str, str]] = {"leave": "nodes"}
    stops_containers: ClassVar[bool] = True

    leave: RawSelector = Field(description="The nodes.")
    force: StrictBool = Field(False, description="Leave even if the node is a manager.")

    def detail(self, context: StepContext) -> str:
        return "force" if self.force else ""

    @property
    def variant(self) -> str:
        return "force" if self.force else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        from .daemon.rules import Daemon

        for name in context.each_target():
            yield from Daemon(cluster, name, context.cause).leave(self.force)
