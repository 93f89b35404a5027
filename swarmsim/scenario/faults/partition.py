"""The `partition` fault: drops packets between two sides, without resetting connections.

Encrypted networks carry the traffic between containers as ESP, a protocol without ports.
"""

from collections.abc import Collection
from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field, field_validator

from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import ALL_PACKETS, PortBlocked
from swarmsim.world.sim.links import PORT_DATA
from .base import Injection, LinkFault, LinkRule, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Partition(LinkFault):
    """Silently drop all packets between the nodes and their peers; connections are not reset.

    Two or more lists are groups: `partition: [[m1, w1], [m2, m3], [w2]]` cuts every link between different groups. A
    node in no group keeps its links, and no node can be in two. With `peers` or `direction`, or beside a plain name,
    nested lists count as one list.

    A TCP connection needs packets in both directions, so either `direction` stops it. Only datagrams (gossip, and data
    between containers) still pass the other way. A cluster with `only: raft` has no connections, so there a server can
    send without receiving (`in`), or receive without sending (`out`).

    With `port`, the fault acts as a firewall:

    - `2377` (managers): the node is DOWN or cannot join, but its containers keep serving. After 12 to 24 hours gossip
      fails too, because the node has missed the new gossip keys. Gossip then stays broken after the fault, until the
      next key rotation or a restart of the engine. This was read in Docker's source, not recorded.
    - `7946` (gossip): all nodes are READY, but a published port answers only on those that know where the tasks run.
    - `7946/udp`: nodes learn of new tasks late, in the full exchange of state every 30 s.
    - `7946/tcp`: a node that was away or has just joined does not learn what it missed.
    - `4789` (VXLAN): all nodes are READY, but requests that need another node time out.
    - `esp`: services on networks with `driver_opts: {encrypted: "true"}` cannot reach each other. Other networks and
      published ports still work.

    A firewall lets replies pass, so `direction` then says which side cannot open connections. For port 2377:

    - `in` on a worker only keeps it from becoming a manager, because the leader would have to connect to it.
    - `out` on a worker makes it DOWN, and keeps it from joining.
    - `in` on a manager blocks all messages from other managers, who ignore its elections. Workers move to another
      manager.
    - `out` on a manager lets it receive messages, but not answer them or forward requests. Its node is DOWN.
    """

    verb: ClassVar[str] = "partition"
    title: ClassVar[str] = "Cut nodes off"
    disturbs: ClassVar[Disturbs] = Disturbs.LINKS
    example: ClassVar[str] = "partition: w1, for: 30s"
    recovery_text: ClassVar[tuple[str, str]] = ("is reconnected", "are reconnected")
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"partition": "nodes", "peers": "nodes"}
    stops_containers: ClassVar[bool] = True  # a node that reconnects stops the tasks that have been replaced
    independent_of_gossip: ClassVar[bool] = True

    partition: RawSelector = Field(description="The nodes that are cut off, or a list of groups.")
    port: Literal[2377, "2377/tcp", 7946, "7946/tcp", "7946/udp", 4789, "4789/udp", "esp"] | None = Field(
        None, description="Drop only the packets to this port."
    )

    @field_validator("port")
    @classmethod
    def _without_needless_protocol(cls, port: object) -> object:
        return {"2377/tcp": 2377, "4789/udp": 4789}.get(str(port), port)

    @property
    def has_groups(self) -> bool:
        if self.peers is not None or "direction" in self.model_fields_set:
            return False
        parts = self.partition if isinstance(self.partition, list | tuple) else ()
        return len(parts) > 1 and all(isinstance(part, list | tuple) for part in parts)

    def detail(self) -> str:
        blocked = f"port {self.port}" if self.port else ""
        return self.with_direction("ESP" if self.port == "esp" else blocked, separator=", ")

    @property
    def share_ppm(self) -> int:
        return ALL_PACKETS

    @property
    def stops_traffic(self) -> bool:
        return self.port in (None, PORT_DATA, "esp")

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        if self.port == PORT_DATA and any(cluster.engines[name].started_specs for name in injection.nodes):
            return ""  # it makes their tasks unreachable
        reason = super().why_no_effect(cluster, injection)
        return "no container sent a request" if reason and injection.state.port == PORT_DATA else reason

    def begin(self, cluster: Cluster, injection: Injection) -> LinkRule:
        if self.port:
            event = PortBlocked(injection.entry, str(self.port))
            cluster.trace.record(event, int(cluster.env.now), injection.start_seq)
        return super().begin(cluster, injection)

    def make_rule(self, cluster: Cluster, injection: Injection) -> PartitionRule:
        port, _, protocol = str(self.port or 0).partition("/")
        port_number = PORT_DATA if port == "esp" else int(port)
        kind = GroupsRule if injection.groups else PartitionRule
        return kind(injection, cluster.names, self.direction, port_number, protocol)


class PartitionRule(LinkRule):
    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, str] | None:
        return ("drop", self.entry) if self.applies_to(src, dst) else None

    def blocks(self, src: str, dst: str) -> bool:
        return self.applies_to(src, dst)


class GroupsRule(PartitionRule):
    def __init__(self, injection: Injection, names: list[str], direction: str, port: int, protocol: str) -> None:
        super().__init__(injection, names, direction, port, protocol)
        self._group_of = {name: number for number, group in enumerate(injection.groups) for name in group}

    def applies_to(self, src: str, dst: str) -> bool:
        return self.affects((src, dst))

    def affects(self, nodes: Collection[str]) -> bool:
        return len({self._group_of[name] for name in nodes if name in self._group_of}) > 1
