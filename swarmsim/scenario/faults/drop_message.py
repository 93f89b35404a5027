"""The `drop_message` fault: drops one Raft or gossip message that is in flight.

SwarmKit's Raft transport loses messages in the same way when a peer's queue is full.
"""

from typing import TYPE_CHECKING, Annotated, ClassVar, Literal

from pydantic import Field, StrictInt

from swarmsim.api.messages import RaftEnvelope
from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Disturbs
from .base import Fault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.network import Packet


class DropMessage(Fault):
    """Drop one message that is in flight from the nodes to their peers.

    The message is not sent again. If there is no such message, the entry does not fire. `swarmsim play` records this
    fault when you drop a message.
    """

    verb: ClassVar[str] = "drop_message"
    title: ClassVar[str] = "Drop one message"
    disturbs: ClassVar[Disturbs] = Disturbs.LINKS
    example: ClassVar[str] = "drop_message: leader, peers: m2"
    selector_fields: ClassVar[dict[str, str]] = {"drop_message": "nodes", "peers": "nodes"}
    generated: ClassVar[bool] = False  # at a random time there is rarely a message to drop

    drop_message: RawSelector = Field(description="The senders.")
    peers: RawSelector = Field(None, description="The receivers. The default is all other nodes.")
    protocol: Literal["raft", "gossip"] = Field("raft", description="The kind of message.")
    position: Annotated[StrictInt, Field(ge=1)] = Field(
        1, description="Which message to drop, where 1 is the next to arrive."
    )

    def detail(self) -> str:
        return self.protocol

    def _in_flight(self, cluster: Cluster, injection: Injection) -> list[tuple[Micros, Packet]]:
        arrivals = cluster.network.in_flight(self.protocol, injection.nodes, injection.peers)
        is_gossip = self.protocol == "gossip"
        return [(due, packet) for due, packet in arrivals if is_gossip or type(packet.body) is RaftEnvelope]

    def why_not_applicable(self, cluster: Cluster, injection: Injection) -> str:
        if len(self._in_flight(cluster, injection)) >= self.position:
            return ""
        senders, receivers = ", ".join(injection.nodes), ", ".join(injection.peers)
        return f"no such {self.protocol} message is on its way from {senders} to {receivers}"

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        due, packet = self._in_flight(cluster, injection)[self.position - 1]
        cluster.network.discard(packet, due)
