"""Finds the periods in which a client on another node had no route to a node's tasks (docs/measures.md#unreachable).

The client is on the node that faults have left alone for the longest time. It has a route to another node while each
of the two has the other's overlay addresses, and no partition blocks the overlay traffic between them.

That node is never the task's own, and among equals it is the cluster's last node. If a fault cuts a node's links to
most others, the client is among those; a cut to only a few does not count. While no other node is up and connected,
nothing is added to the time down. There is no route

- after gossip has declared one of the two nodes failed, which takes about 6 s of silence, until the fault ends or one
  to three periodic syncs later. They are 30 s apart;
- after the only manager, or all managers, have restarted, until a sync up to about 90 s later. Other restarted nodes
  have their routes before their tasks run;
- while a `partition` blocks the link or port 4789 between the two nodes.

The timers of 30 and 60 s count from each engine's start, just before `0s`, so the result also depends on when the fault
begins. Routes are tracked per pair of nodes, not per network, and all traffic is taken to use port 4789, even on an
encrypted network. A single task whose announcement is lost, as when only `7946/udp` is blocked, shows only in requests.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import Enum
from itertools import chain, islice
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded, Trace
from .reachability import GOSSIP
from .starts import FOREVER
from .traffic import OVERLAY_PORTS

#: The events with which gossip changes routes.
ROUTE_EVENTS = (events.GossipStarted, events.AddressesLearned, events.AddressesDropped)


class Obstacle(Enum):
    """The reasons why there is no route. Each value is a template for reports."""

    BLOCKED = "the overlay traffic between {client} and {node} was blocked"
    DROPPED = "gossip between {client} and {node} had failed, which deletes the routes between them until a later sync"
    NOT_SYNCED = "after a restart or a join, {client} and {node} had not yet exchanged their routes by gossip"
    GOSSIP_BLOCKED = "the gossip between {client} and {node} was blocked, so they had no routes to each other"


class NoRoute(NamedTuple):
    """A period without a route from `client` to `node`, with the seqs of the events that began and ended it."""

    node: str
    client: str
    obstacle: Obstacle
    start_seq: int
    since: Micros
    end_seq: int = 0
    until: Micros = FOREVER

    @property
    def reason(self) -> str:
        return self.obstacle.value.format(client=self.client, node=self.node)


class Routes:
    """The periods without a route to each node. To follow a run further, pass each new event to `on_event`."""

    def __init__(self, trace: Trace) -> None:
        self.periods: dict[str, list[NoRoute]] = {}
        self.missing: dict[str, NoRoute] = {}  # the periods that have not ended, by node
        self._started: dict[str, int] = {}  # node -> the number of the event that started its gossip, or 0
        self._addresses: dict[tuple[str, str], tuple[int, bool]] = {}  # (node, peer) -> (event number, is known)
        self._event_count = 0
        self._candidates: dict[str, None] = {}  # the nodes that are up, longest undisturbed first
        self._affected: dict[str, set[str]] = {}  # the nodes of each active fault, by entry
        self._cuts: dict[str, tuple[set[str], set[str], str]] = {}  # the smaller side, larger side and port, by entry
        self._clients: list[str] = []  # the second one sends the requests for tasks on the first
        #: Each handler returns the nodes whose routes may have changed.
        self._handlers: dict[type, Callable[[Any], Iterable[str]]] = {
            events.SwarmReady: self._on_swarm_ready,
            events.GossipStarted: self._on_gossip_started,
            events.HostCrashed: self._on_node_gone,
            events.NodeLeft: self._on_node_gone,
            events.AddressesLearned: self._on_addresses,
            events.AddressesDropped: self._on_addresses,
            events.FaultStarted: self._on_fault_started,
            events.PortBlocked: self._on_port_blocked,
            events.FaultEnded: self._on_fault_ended,
        }
        for recorded in trace.of(*self._handlers):
            self.on_event(recorded)
        for recorded in trace.of(events.RouteExpected):
            self._end_period(recorded.event.node, recorded.seq, recorded.at + recorded.event.after)

    def on_event(self, recorded: Recorded) -> None:
        handler = self._handlers.get(type(recorded.event))
        self._event_count += 1
        for node in handler(recorded.event) if handler else ():
            client = next((name for name in self._clients if name != node), "")
            obstacle = self._obstacle(client, node) if client else None
            current = self.missing.get(node)
            if current is None or (current.client, current.obstacle) != (client, obstacle):
                self._end_period(node, recorded.seq, recorded.at)
                if obstacle is not None:
                    self.missing[node] = NoRoute(node, client, obstacle, recorded.seq, recorded.at)
                    self.periods.setdefault(node, []).append(self.missing[node])

    def awaits_gossip(self, node: str) -> bool:
        return node in self.missing and self.missing[node].obstacle is not Obstacle.BLOCKED

    def _end_period(self, node: str, seq: int, at: Micros) -> None:
        if period := self.missing.pop(node, None):
            self.periods[node][-1] = period._replace(end_seq=seq, until=at)

    def _obstacle(self, client: str, node: str) -> Obstacle | None:
        pair = {client, node}
        ports = [port for near, far, port in self._cuts.values() if pair & near and pair & far]
        if "" in ports or OVERLAY_PORTS[False] in ports:
            return Obstacle.BLOCKED
        started = max(self._started[client], self._started.get(node, 0))
        facts = [self._addresses.get(way, (0, True)) for way in ((client, node), (node, client))]
        is_synced = all(number >= started for number, _ in facts)
        if is_synced and all(is_known for _, is_known in facts):
            return None
        if any(port.startswith(GOSSIP) for port in ports):
            return Obstacle.GOSSIP_BLOCKED
        return Obstacle.DROPPED if is_synced else Obstacle.NOT_SYNCED

    def _choose_clients(self, *changed: str) -> Iterable[str]:
        """Prefer nodes without an active fault, and never take one that is on the smaller side of a partition."""
        cut_off = [near for near, _, port in self._cuts.values() if not port]

        def is_affected(name: str) -> bool:
            return any(name in nodes for nodes in self._affected.values())

        healthy = (name for name in self._candidates if not is_affected(name))
        others = (name for name in self._candidates if is_affected(name) and not any(name in side for side in cut_off))
        before, self._clients = self._clients, list(islice(chain(healthy, others), 2))
        return changed if before == self._clients else self._started

    def _move_to_end(self, nodes: set[str]) -> None:
        self._candidates = dict.fromkeys(sorted(self._candidates, key=nodes.__contains__))

    def _on_swarm_ready(self, e: events.SwarmReady) -> Iterable[str]:
        self._started = dict.fromkeys((*e.managers, *e.workers), 0)
        self._candidates = dict.fromkeys(reversed(self._started))
        self._choose_clients()
        return ()

    def _on_gossip_started(self, e: events.GossipStarted) -> Iterable[str]:
        self._started[e.node], self._candidates[e.node] = self._event_count, None
        return self._choose_clients(e.node)

    def _on_node_gone(self, e: events.HostCrashed | events.NodeLeft) -> Iterable[str]:
        self._candidates.pop(e.node, None)
        return self._choose_clients()

    def _on_addresses(self, e: events.AddressesLearned | events.AddressesDropped) -> Iterable[str]:
        is_known = type(e) is events.AddressesLearned
        number, _ = self._addresses.get((e.node, e.peer), (0, True))
        # A drop keeps the old number, because it may concern the addresses from before the peer's restart.
        self._addresses[e.node, e.peer] = self._event_count if is_known else number, is_known
        return (e.node, e.peer) if e.node in self._clients or e.peer in self._clients else ()

    def _on_fault_started(self, e: events.FaultStarted) -> Iterable[str]:
        if e.at_once or e.tasks or e.off:
            return ()
        near, far = sorted(({*e.nodes}, {*e.peers}), key=len) if e.peers else ({*e.nodes}, set[str]())
        self._affected[e.entry] = near
        # The client shares the fate of most other nodes.
        bystanders = self._candidates.keys() - near - far
        self._move_to_end(near | (bystanders if len(far) > len(bystanders) else far))
        if e.is_partition:
            self._cuts[e.entry] = near, far, ""
        return self._choose_clients(*self._started)

    def _on_port_blocked(self, e: events.PortBlocked) -> Iterable[str]:
        near, far, _ = self._cuts[e.entry]
        self._cuts[e.entry] = near, far, e.port
        return self._choose_clients(*self._started)

    def _on_fault_ended(self, e: events.FaultEnded) -> Iterable[str]:
        if e.entry not in self._affected:
            return ()
        self._cuts.pop(e.entry, None)
        self._move_to_end(self._affected.pop(e.entry))
        return self._choose_clients(*self._started)
