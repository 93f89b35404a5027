"""`drop_message`: one Raft or gossip message that is on its way never arrives (docs/scenarios.md#faults).

This is what clicking a message in `swarmsim play` records. Nothing sends the message again: for Raft, it is as if the
transport had given up on it, which SwarmKit's does when a peer's queue is full.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, ClassVar, Literal

from pydantic import Field, StrictInt

from ..api.messages import RaftEnvelope
from ..api.values import Micros
from .base import Aim, Fault, Hit

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..sim.network import Packet


class DropMessage(Fault):
    """Drop one message that is in flight from the nodes to their peers."""

    verb: ClassVar[str] = "drop_message"
    aims: ClassVar[dict[str, str]] = {"drop_message": "nodes", "peers": "nodes"}
    generated: ClassVar[bool] = False  # at a random moment there is rarely a message to drop

    drop_message: Aim
    peers: Aim = None
    protocol: Literal["raft", "gossip"] = "raft"
    position: Annotated[StrictInt, Field(ge=1)] = 1  # in the order of arrival

    def detail(self) -> str:
        return self.protocol

    def _in_flight(self, cluster: Cluster, hit: Hit) -> list[tuple[Micros, Packet]]:
        found = cluster.network.in_flight(self.protocol, hit.nodes, hit.peers)
        return [one for one in found if self.protocol == "gossip" or type(one[1].body) is RaftEnvelope]

    def unfit(self, cluster: Cluster, hit: Hit) -> str:
        if len(self._in_flight(cluster, hit)) >= self.position:
            return ""
        return f"no such {self.protocol} message is on its way from {', '.join(hit.nodes)} to {', '.join(hit.peers)}"

    def begin(self, cluster: Cluster, hit: Hit) -> None:
        due, packet = self._in_flight(cluster, hit)[self.position - 1]
        cluster.network.discard(packet, due)
