"""Reads the network faults of a run, and answers whether a packet gets from one node to another on a port.

This is the only reader of those faults. Its rules are those of `world.sim.network`:

- A partition without a port drops all packets in its direction. TCP needs packets both ways, so even a one-way
  partition blocks connections in both directions. UDP, and the messages of a Raft-only cluster, are blocked one way.
- A partition with a port blocks only traffic to that port, in its direction. Replies come from the port and pass.
- A loss of 100% is a partition. Lower loss, delays, refused certificates and outdated keys block nothing.
- A node's old address blocks single ports for as long as it is used (`OldAddressUsed`), so it cuts no node off.

Two nodes are in one *group* if they can exchange packets both ways, directly or through other nodes, which need not be
on. The *main group* is the one with more than half of the nodes. If there is none, it is the group with the most
managers, then the largest, then the one with the cluster's first node. A node is *cut off* while partitions without a
port keep it outside the main group. So only the blocked links matter, and not the entries that describe them.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from typing import NamedTuple

from swarmsim.api.states import NodeRole
from swarmsim.api.values import Micros
from .events import (
    ALL_PACKETS,
    FaultEnded,
    FaultStarted,
    HostsReady,
    NodeLeft,
    OldAddressUsed,
    PortBlocked,
    RoleTaken,
    SwarmReady,
)
from .recorder import Recorded, Trace

CONTROL, GOSSIP, VXLAN, ESP = "2377", "7946", "4789", "esp"
_TCP_PORTS = (CONTROL, GOSSIP, "7946/tcp")


class FaultyLinks(NamedTuple):
    """The links that one fault affects. `port` is empty if it covers all ports."""

    seq: int  # of its `FaultStarted` event
    nodes: frozenset[str]
    peers: frozenset[str]
    inward: bool  # it affects packets from `peers` to `nodes`
    outward: bool  # it affects packets from `nodes` to `peers`
    share: float  # the fraction of these packets that it drops
    port: str = ""
    old_address: str = ""  # the address that its only node no longer has, if that is why the links fail

    def affects(self, src: str, dst: str) -> bool:
        if self.inward and src in self.peers and dst in self.nodes:
            return src != dst
        return self.outward and src in self.nodes and dst in self.peers and src != dst

    def lies_between(self, a: str, b: str) -> bool:
        return self.affects(a, b) or self.affects(b, a)

    def covers(self, port: str) -> bool:
        return not self.port or port.startswith(self.port) or self.port.startswith(port)


class NetworkState:
    """The active network faults at one time. `blocks` has those that drop all packets, in the order of their start."""

    def __init__(self, faults: Sequence[FaultyLinks], hosts: Sequence[str], managers: Iterable[str]) -> None:
        self.faults = tuple(faults)
        self.blocks = tuple(fault for fault in faults if fault.share == 1)
        self._hosts = hosts
        self._managers = frozenset(managers)

    def drops(self, src: str, dst: str, port: str) -> bool:
        """Return whether every packet from `src` to that port of `dst` is dropped."""
        return any(block.covers(port) and block.affects(src, dst) for block in self.blocks)

    def is_blocked(self, src: str, dst: str, port: str) -> bool:
        """Return whether `src` cannot reach the port on `dst`. On a TCP port, that needs the replies too."""
        if self.drops(src, dst, port):
            return True
        return port in _TCP_PORTS and any(not block.port and block.affects(dst, src) for block in self.blocks)

    def block_between(self, a: str, b: str, port: str) -> FaultyLinks | None:
        """Return the newest fault that blocks the port in either direction, so that no request gets its answer."""
        for block in reversed(self.blocks):
            if block.covers(port) and block.lies_between(a, b):
                return block
        return None

    def sides(self, hosts: Iterable[str]) -> list[list[str]]:
        """Group the hosts so that the members of a group are on the same side of every block."""
        return _by_sides(hosts, self.blocks)

    @cached_property
    def cut_off(self) -> dict[str, FaultyLinks]:
        """The nodes that are cut off, each with a partition that separates it from the main group."""
        return self.outside_main_group(lambda fault: fault.share == 1 and not fault.port)

    def outside_main_group(
        self, is_counted: Callable[[FaultyLinks], bool], hosts: Sequence[str] | None = None
    ) -> dict[str, FaultyLinks]:
        """Return the `hosts` that would be cut off if the selected faults were partitions, each with one of those."""
        faults, hosts = list(filter(is_counted, self.faults)), self._hosts if hosts is None else hosts
        if not faults or not hosts:
            return {}

        def rank(group: Sequence[str]) -> tuple[bool, int, int]:
            return 2 * len(group) > len(hosts), len(self._managers.intersection(group)), len(group)

        main = max(_connected_groups(hosts, faults), key=rank)
        members = set(main)
        outside = {}
        for name in hosts:
            if name not in members:
                outside[name] = next(fault for fault in reversed(faults) if fault.lies_between(name, main[0]))
        return outside


def _by_sides(hosts: Iterable[str], faults: Sequence[FaultyLinks]) -> list[list[str]]:
    groups: dict[str | tuple[tuple[bool, bool], ...], list[str]] = {}
    for name in hosts:
        ends = tuple((name in fault.nodes, name in fault.peers) for fault in faults)
        is_alone = (True, True) in ends  # a fault within a group separates each member from the others
        groups.setdefault(name if is_alone else ends, []).append(name)
    return list(groups.values())


def _connected_groups(hosts: Sequence[str], faults: Sequence[FaultyLinks]) -> list[list[str]]:
    """Return the groups in the order of their first hosts. To save time, one host represents each side."""
    unvisited = _by_sides(hosts, faults)
    groups = []
    while unvisited:
        reached = [unvisited.pop(0)]
        for side in reached:  # the list grows during the loop
            linked = [other for other in unvisited if not any(f.lies_between(side[0], other[0]) for f in faults)]
            reached += linked
            unvisited = [other for other in unvisited if other not in linked]
        groups.append([name for side in reached for name in side])
    return groups


class Partitions:
    """The network faults over time. To follow a run further, pass each new event to `on_event`."""

    EVENTS = (SwarmReady, HostsReady, RoleTaken, NodeLeft, FaultStarted, PortBlocked, OldAddressUsed, FaultEnded)

    def __init__(self, trace: Trace | None = None) -> None:
        self.now = NetworkState((), (), ())
        self.changes: list[tuple[Micros, NetworkState]] = [(0, self.now)]
        self._active: dict[str, list[FaultyLinks]] = {}  # by timeline entry, or by the use of an old address
        self._hosts: dict[str, None] = {}
        self._managers: set[str] = set()
        if trace is not None:
            for recorded in trace.of(*self.EVENTS):
                self.on_event(recorded)

    def at(self, time: Micros) -> NetworkState:
        """Return the state at the end of the microsecond `time`."""
        return self.changes[self._index(time)][1]

    def during(self, first: Micros, last: Micros) -> list[tuple[Micros, NetworkState]]:
        """Return the states from `first` to `last` inclusive, each with the time at which it began."""
        return self.changes[self._index(first) : self._index(last) + 1]

    def _index(self, time: Micros) -> int:
        return max(0, bisect_right(self.changes, time, key=lambda change: change[0]) - 1)

    def on_event(self, recorded: Recorded) -> None:
        e = recorded.event
        if type(e) is SwarmReady:
            self._hosts |= dict.fromkeys((*e.managers, *e.workers))
            self._managers.update(e.managers)
        elif type(e) is HostsReady:
            self._hosts |= dict.fromkeys(e.hosts)
        elif type(e) is RoleTaken and e.role is NodeRole.MANAGER:
            self._hosts[e.node] = None
            self._managers.add(e.node)
        elif type(e) in (RoleTaken, NodeLeft):
            self._hosts[e.node] = None
            self._managers.discard(e.node)
        elif type(e) is FaultStarted and e.disturbs_links and not e.at_once:
            self._hosts |= dict.fromkeys((*e.nodes, *e.peers))
            self._active[e.entry] = _links_of(e, recorded.seq)
            self._record_change(recorded.at)
        elif type(e) is PortBlocked:
            self._active[e.entry] = [links._replace(port=e.port) for links in self._active[e.entry]]
            self._record_change(recorded.at)
        elif type(e) is OldAddressUsed:
            self._on_old_address_used(e, recorded.cause)
            self._record_change(recorded.at)
        elif type(e) is FaultEnded and e.entry in self._active:
            del self._active[e.entry]
            self._record_change(recorded.at)

    def _on_old_address_used(self, e: OldAddressUsed, seq: int) -> None:
        uses = [(port, e.peers, True, True) for port in (GOSSIP, VXLAN, ESP)]
        uses += [(CONTROL, e.callers, True, False), (CONTROL, e.managers, False, True)]
        for index, (port, peers, inward, outward) in enumerate(uses):
            key, nodes = f"{e.address} {index}", frozenset((e.node,))
            if peers:
                links = FaultyLinks(
                    seq=seq,
                    nodes=nodes,
                    peers=frozenset(peers),
                    inward=inward,
                    outward=outward,
                    share=1.0,
                    port=port,
                    old_address=e.address,
                )
                self._active[key] = [links]
            else:
                self._active.pop(key, None)

    def _record_change(self, at: Micros) -> None:
        faults = [links for of_entry in self._active.values() for links in of_entry]
        self.now = NetworkState(faults, list(self._hosts), self._managers)
        if self.changes[-1][0] == at:
            self.changes.pop()
        self.changes.append((at, self.now))


def _links_of(e: FaultStarted, seq: int) -> list[FaultyLinks]:
    inward, outward, share = e.direction != "out", e.direction != "in", e.share_ppm / ALL_PACKETS
    return [FaultyLinks(seq, frozenset(nodes), frozenset(peers), inward, outward, share) for nodes, peers in e.sides]
