"""The `partition` fault: drops packets between two sides, without resetting connections (docs/scenarios.md#faults).

With `port`, it acts as a firewall that blocks one of Docker's ports: 2377 for managers, 7946 for gossip, or 4789 for
traffic between containers (VXLAN). Encrypted networks carry that traffic as ESP, a protocol without ports.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from swarmsim.api.values import Micros
from swarmsim.trace.events import PortBlocked
from swarmsim.world.sim.links import PORT_DATA
from .base import Injection, LinkFault, LinkRule, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Partition(LinkFault):
    """Silently drop all packets between the nodes and their peers; connections are not reset."""

    verb: ClassVar[str] = "partition"
    recovery_text: ClassVar[tuple[str, str]] = ("is reconnected", "are reconnected")
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"partition": "nodes", "peers": "nodes"}
    stops_containers: ClassVar[bool] = True  # a node that reconnects stops the tasks that have been replaced
    makes_unreachable: ClassVar[bool] = True
    independent_of_gossip: ClassVar[bool] = True

    partition: RawSelector
    port: Literal[2377, 7946, "7946/tcp", "7946/udp", 4789, "esp"] | None = None

    def detail(self) -> str:
        blocked = f"port {self.port}" if self.port else ""
        return self.with_direction("ESP" if self.port == "esp" else blocked, separator=", ")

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
        return PartitionRule(injection, cluster.names, self.direction, port_number, protocol)


class PartitionRule(LinkRule):
    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, str] | None:
        return ("drop", self.entry) if self.applies_to(src, dst) else None

    def blocks(self, src: str, dst: str) -> bool:
        return self.applies_to(src, dst)
