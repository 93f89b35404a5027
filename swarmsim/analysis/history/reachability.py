"""Computes which hosts can reach each other on a port at any time, as a directed networkx graph.

An edge from `a` to `b` means that `a` can reach the port on `b`, by the rules of `trace.partitions`.

networkx takes longer to import than most runs take, so it is imported only when a graph is built.
"""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.trace.partitions import CONTROL, ESP, GOSSIP, VXLAN, FaultyLinks, Partitions
from swarmsim.trace.recorder import Trace
from .members import Membership, read_membership
from .nodes import NodeHistories, RaftRole
from .step_function import StepFunction

if TYPE_CHECKING:
    import networkx

#: The ports that a partition can name, and their uses. `7946` covers both TCP and UDP.
PORTS = {
    CONTROL: "Raft and heartbeats",
    GOSSIP: "gossip",
    "7946/tcp": "gossip state sync",
    "7946/udp": "gossip probes",
    VXLAN: "overlay traffic",
    ESP: "encrypted overlay traffic",
}
_IN_KERNEL = (VXLAN, ESP)  # this traffic flows while the host has power, even if its engine is dead


class Split(NamedTuple):
    """The effect of the active partitions on one port. Hosts that are off are not listed."""

    port: str
    cut_off: tuple[str, ...]  # hosts without the quorum (on the control port), or outside the main group
    quorum: tuple[str, ...] = ()  # the managers that are part of a connected majority
    electable: tuple[str, ...] = ()  # the managers that are directly connected to a majority
    missing: tuple[tuple[str, str], ...] = ()  # pairs that are not cut off but have no direct link
    one_way: tuple[tuple[str, str], ...] = ()  # (from, to): blocked, while the opposite direction works


class Reachability:
    """The connectivity between hosts over time."""

    def __init__(self, trace: Trace, nodes: NodeHistories) -> None:
        self.partitions = Partitions(trace)
        self.blocks: StepFunction[tuple[FaultyLinks, ...]] = StepFunction(())  # the active partitions over time
        for at, state in self.partitions.changes:
            self.blocks.put(at, state.blocks)
        self.membership: StepFunction[Membership] = read_membership(trace)
        self.nodes = nodes
        self._is_raft_only = trace.is_raft_only()

    def is_up(self, name: str, at: Micros, port: str = CONTROL) -> bool:
        if port in _IN_KERNEL:
            return self.nodes.off.has_power(name, at)
        return self.nodes.by_name[name].on.at(at)

    def is_blocked(self, src: str, dst: str, at: Micros, port: str = CONTROL) -> bool:
        """Return whether a partition keeps `src` from reaching the port on `dst`, whether or not the hosts are on."""
        state = self.partitions.at(at)
        return state.drops(src, dst, port) if self._is_raft_only else state.is_blocked(src, dst, port)

    def graph(self, at: Micros, port: int | str = CONTROL, hosts: Iterable[str] | None = None) -> networkx.DiGraph[str]:
        """Return the graph of all hosts, or of the given ones. A host that is off has no edges.

        Each graph node has the attributes `up`, and `role`: leader, candidate, follower, or "" for all other hosts.
        """
        import networkx

        port = checked_port(port)
        graph: networkx.DiGraph[str] = networkx.DiGraph(at=at / 1e6, port=port)
        if hosts is None:
            hosts = self.nodes.hosts(at)
        for name in hosts:
            graph.add_node(name, up=self.is_up(name, at, port), role=self.nodes.by_name[name].role.at(at).value)
        groups = self.partitions.at(at).sides(name for name in graph if graph.nodes[name]["up"])
        for sources in groups:
            for targets in groups:
                if not self.is_blocked(sources[0], targets[0], at, port):
                    graph.add_edges_from((src, dst) for src in sources for dst in targets if src != dst)
        return graph

    def changes(self) -> list[Micros]:
        """Return the times at which the result of `splits` can change."""
        times = set(self.membership.times)
        for node in self.nodes.by_name.values():
            times.update(node.on.times, node.member.times, (node.since,))
        return sorted({at for at in times if self.blocks.at(at)} | set(self.blocks.times))

    def splits(self, at: Micros) -> list[Split]:
        """Return a split for each port that an active partition names. A full partition counts as the control port."""
        ports = {block.port or CONTROL for block in self.blocks.at(at)}
        return [self.split(at, port) for port in PORTS if port in ports]

    def split(self, at: Micros, port: str = CONTROL) -> Split:
        up = [name for name in self.nodes.hosts(at) if self.is_up(name, at, port)]
        if port == CONTROL and self.membership.at(at).members:
            return self._split_by_quorum(up, at)
        return self._split_by_main_group(up, at, port)

    def _split_by_quorum(self, up: Sequence[str], at: Micros) -> Split:
        """Find the hosts that are cut off from the quorum.

        Managers must connect in both directions, while a worker only needs to reach one manager. One worker represents
        its whole group, so that the cost does not grow with the square of the cluster's size.
        """
        membership = self.membership.at(at)
        members = {*membership.members, *membership.outgoing}
        nodes = self.nodes.by_name
        managers = [name for name in up if name in members and nodes[name].role.at(at) is not RaftRole.NONE]
        workers = self.partitions.at(at).sides(name for name in up if name not in managers)
        graph = self.graph(at, CONTROL, [*managers, *(group[0] for group in workers)])
        # `raft[name]` has the managers to which `name` is linked in both directions.
        raft = graph.subgraph(managers).to_undirected(reciprocal=True)
        electable = tuple(name for name in managers if membership.is_quorum([name, *raft[name]]))
        quorum = [name for name in managers if name in electable or any(peer in electable for peer in raft[name])]
        targets = quorum or managers  # a worker is connected if it reaches one of these
        connected = {name for group in workers if any(graph.has_edge(group[0], m) for m in targets) for name in group}
        connected.update(targets)
        cut_off = tuple(name for name in up if name not in connected) if managers else ()
        missing = _missing_links(raft, quorum)
        return Split(CONTROL, cut_off, tuple(quorum), electable, missing, _one_way_links(graph, managers))

    def _split_by_main_group(self, up: Sequence[str], at: Micros, port: str) -> Split:
        """Find the hosts that are outside the main group on this port. One host represents each side."""
        state = self.partitions.at(at)
        outside = state.outside_main_group(lambda fault: fault.share == 1 and fault.covers(port), up)
        representatives = [side[0] for side in state.sides(up)]
        graph = self.graph(at, port, representatives)
        inside = [name for name in representatives if name not in outside]
        missing = _missing_links(graph.to_undirected(reciprocal=True), inside)
        cut_off = tuple(outside)
        return Split(port, cut_off, missing=missing, one_way=_one_way_links(graph, representatives))


def checked_port(port: int | str) -> str:
    if str(port) not in PORTS:
        raise SwarmsimError(f"`{port}` is not a port that a swarm uses; expected one of {', '.join(PORTS)}")
    return str(port)


def _missing_links(links: networkx.Graph[str], names: Sequence[str]) -> tuple[tuple[str, str], ...]:
    return tuple((a, b) for i, a in enumerate(names) for b in names[i + 1 :] if not links.has_edge(a, b))


def _one_way_links(graph: networkx.DiGraph[str], names: Sequence[str]) -> tuple[tuple[str, str], ...]:
    return tuple((a, b) for a in names for b in names if graph.has_edge(b, a) and not graph.has_edge(a, b))
