"""The `change_address` fault: a host gets a new IP address, and the swarm goes on using the old one.

Simulated packets are addressed by host name, so the fault blocks the links that depend on the old address. Docker keeps
a node's address in three places, which are renewed at different times:

- Gossip and the overlay networks use the address that the engine found when it started the node. Only `swarm init`, or
  `--advertise-addr`, stores it for good (moby daemon/cluster/cluster.go `newNodeRunner`).
- The Raft member list has each manager's address, and the dispatcher passes it on to all agents. Only a join changes
  it, because SwarmKit has disabled raft.go `reportNewAddress`.
- Open connections have it as their source. An agent's heartbeat times out, but a manager has no such limit.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.states import NodeRole
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.trace.events import (
    AddressChanged,
    HostCrashed,
    HostStarted,
    MembershipChanged,
    NewClusterForced,
    NodeLeft,
    OldAddressUsed,
    RoleTaken,
    SessionFailed,
)
from swarmsim.trace.recorder import Recorded
from swarmsim.world.sim.links import PORT_CONTROL, PORT_GOSSIP
from .base import Fault, Injection, RawSelector
from .partition import PartitionRule

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

#: The events with which a node can learn or forget an address.
NodeEvent = HostCrashed | HostStarted | NodeLeft | NewClusterForced | RoleTaken | SessionFailed


class ChangeAddress(Fault):
    """Give the nodes new IP addresses for good, as a new DHCP lease does. The old addresses reach nothing.

    The swarm is assumed to be made in the usual way: `docker swarm init` on the first manager, and `docker swarm join`
    without `--advertise-addr` on the others. For a new address after a reboot, use this fault during a `crash`.

    - Any node loses gossip and overlay traffic until its engine restarts. A worker stays READY meanwhile, and its tasks
      stay RUNNING. A restart does not help the node that ran `init_swarm`, which must leave the swarm.
    - A manager cannot be reached by the other nodes, and no longer counts for the quorum. If there are other managers,
      it is DOWN, and often READY again after a restart. To repair it, demote it, let it leave, and join it again.
    - If it is the only manager, all workers become DOWN. They are READY again after they leave and join, but the
      manager then tells them its old address, so they are lost again with that session. A second manager that joins
      costs the quorum, and `force_new_cluster` keeps the old address. Only a new swarm repairs this.

    These outcomes were recorded on Docker 29.7.2, which differs in the following ways. A worker takes up to 10 s to
    open its new session. A node that joined with `--advertise-addr` behaves like the one that ran `init_swarm`. If such
    a node restarts and is not the only manager, its new tasks on overlay networks hang instead of running unreachable,
    and `docker swarm leave` can time out. Workers that join a manager with a stale address find no other node's gossip
    here, but sometimes find each other in Docker. The new addresses are 192.168.100.1 and up.
    """

    verb: ClassVar[str] = "change_address"
    title: ClassVar[str] = "Change the IP address of nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.LINKS
    effect: ClassVar[Effect] = Effect.CHANGES_ADDRESS
    example: ClassVar[str] = "change_address: w1"
    selector_fields: ClassVar[dict[str, str]] = {"change_address": "nodes"}
    generated: ClassVar[bool] = False  # the swarm does not recover from it without an operator
    is_permanent: ClassVar[bool] = True
    needs_swarm: ClassVar[bool] = True
    independent_of_gossip: ClassVar[bool] = True
    stops_containers: ClassVar[bool] = True  # a node that returns stops the tasks that have been replaced
    changes_eligible_nodes: ClassVar[bool] = True  # through constraints on `node.ip`

    change_address: RawSelector = Field(description="The nodes that get a new address.")

    @property
    def stops_traffic(self) -> bool:
        return True

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        for name in injection.nodes:
            node, count = cluster.nodes[name], len(list(cluster.trace.of(AddressChanged)))
            change = AddressChanged(name, node.host_addr, f"192.168.{100 + count // 250}.{count % 250 + 1}")
            seq = cluster.trace.record(change, cluster.env.now, injection.start_seq)
            OldAddress(cluster, injection, change).start()
            node.change_address(change.new, seq)


class OldAddress:
    """Follows the uses of one node's old address, and keeps the links blocked that depend on it."""

    def __init__(self, cluster: Cluster, injection: Injection, change: AddressChanged) -> None:
        self._cluster, self._injection, self._change = cluster, injection, change
        name, node = change.node, cluster.nodes[change.node]
        has_read_address = cluster.network.has_power(name) and node.host.starting is None
        self._is_stored = node.identity is not None and node.has_stored_address
        self._is_advertised = self._is_stored or (node.identity is not None and has_read_address)
        self._is_listed = node.is_manager  # in the Raft member list
        #: The managers to which it has connections from the old address.
        self._connected = [other for other in cluster.managers if other != name] if node.runs_manager else []
        #: The nodes that have been told the old address, or would be if it became a manager.
        self._callers = {other for other in cluster.names if cluster.nodes[other].identity is not None}
        self._rules: dict[tuple[int, str], PartitionRule] = {}  # by port and direction
        self._recorded: OldAddressUsed | None = None

    def start(self) -> None:
        self._cluster.trace.listeners.append(self._on_event)
        self._update()

    def _on_event(self, recorded: Recorded) -> None:
        e = recorded.event
        if type(e) is MembershipChanged:
            self._callers.update(name for name in e.members if self._cluster.nodes[name].is_joining)
        elif not isinstance(e, NodeEvent):
            return
        elif e.node == self._change.node:
            self._on_own_event(e)
        else:
            self._on_callers_event(e)
        self._cluster.env.timeout(0).callbacks.append(self._update)  # a listener must not record events

    def _has_left(self, e: NodeEvent) -> bool:
        """Return whether the event shows that its node has left the swarm, or has started with a wiped disk."""
        is_wiped = type(e) is HostStarted and not self._cluster.hosts[e.node].disk.peek("node")
        return is_wiped or type(e) is NodeLeft

    def _on_own_event(self, e: NodeEvent) -> None:
        if self._has_left(e):
            self._is_stored = self._is_advertised = self._is_listed = False
            self._connected = []
        elif type(e) is HostCrashed:
            self._connected = []
        elif type(e) is HostStarted:
            self._is_advertised = self._is_stored
            # A manager without a log joins the Raft group again.
            self._is_listed = self._is_listed and bool(self._cluster.hosts[e.node].disk.peek("raft"))
        elif type(e) is NewClusterForced:
            # The node has the new address, but the others would join its gossip at the listed one.
            self._is_stored, self._connected = self._is_advertised, []
        elif type(e) is RoleTaken and e.role is NodeRole.WORKER:
            self._is_listed, self._connected = False, []

    def _on_callers_event(self, e: NodeEvent) -> None:
        """A node that joins through the new address knows it until its first session ends."""
        node = self._cluster.nodes[e.node]
        joins_here = node.identity is not None and node.identity.managers == (self._change.node,)
        if self._has_left(e) or (type(e) is RoleTaken and node.is_joining and joins_here):
            self._callers.discard(e.node)
        elif node.identity is not None:
            self._callers.add(e.node)

    def _update(self, _: object = None) -> None:
        cluster, injection, name = self._cluster, self._injection, self._change.node
        others = [other for other in cluster.names if other != name]
        peers = tuple(others) if self._is_advertised else ()
        is_dialed = self._is_listed or self._is_stored
        callers = tuple(other for other in others if is_dialed and other in self._callers)
        links = peers, callers, tuple(self._connected)
        event = OldAddressUsed(name, self._change.old, *links, self._is_listed, self._is_stored)
        if event == self._recorded:
            return
        self._recorded = event
        seq = cluster.trace.record(event, cluster.env.now, injection.start_seq)
        self._block(PORT_GOSSIP, "both", event.peers, seq)
        self._block(PORT_CONTROL, "in", event.callers, seq)
        self._block(PORT_CONTROL, "out", event.managers, seq)

    def _block(self, port: int, direction: str, peers: tuple[str, ...], cause: int) -> None:
        """Replace a rule. The new one is installed first, so that no stalled message slips through."""
        network, old = self._cluster.network, self._rules.get((port, direction))
        if old is not None and old.peers == frozenset(peers):
            return
        self._rules.pop((port, direction), None)
        if peers:
            sides = replace(self._injection, nodes=(self._change.node,), peers=peers)
            self._rules[port, direction] = PartitionRule(sides, self._cluster.names, direction, port)
            network.install(self._rules[port, direction])
        if old is not None:
            network.remove(old, cause)
