"""Counts, for each node that gossip had doubts about, how many of the other running nodes believed what.

Unlike `node_views.beliefs`, this needs no `PeersListed` events, and counts as it goes. A node whose gossip starts while
the peer is off has no belief about it.
"""

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from .leaderless import stalls_by_node
from .step_function import period_at

if TYPE_CHECKING:
    from . import History

_BELIEFS = {ev.PeerSuspected: "suspected", ev.PeerDeclaredDead: "dead", ev.PeerRecovered: "alive"}
#: The events that can change which nodes run gossip.
_NODE_EVENTS = (ev.GossipStarted, ev.HostCrashed, ev.NodeLeft, ev.FaultStarted, ev.FaultEnded)


class Tally(NamedTuple):
    """The number of nodes with each belief about one peer, after an event."""

    recorded: Recorded
    alive: int
    suspected: int
    dead: int


def read_beliefs(history: History) -> dict[str, list[Tally]]:
    """Return the tallies of each peer that joined, or was suspected, lost or saved by an indirect probe."""
    trace, counter = history.trace, _Counter(history)
    for recorded in trace.of(ev.PeerSuspected, ev.PeerDeclaredDead, ev.ProbeRescued):
        counter.tallies.setdefault(recorded.event.peer, [])
    for listed in trace.of(ev.PeersListed):
        counter.tallies.update({peer: [] for peer in listed.event.peers if not listed.event.is_alive})
    counter.tallies.update({peer: [] for peer in counter.newcomers})
    for recorded in trace.of(ev.SwarmReady, ev.PeersListed, ev.SuspicionListed, *_BELIEFS, *_NODE_EVENTS):
        for peer in counter.apply(recorded):
            counter.count(recorded, peer)
    return counter.tallies


class _Counter:
    def __init__(self, history: History) -> None:
        self.tallies: dict[str, list[Tally]] = {}
        listed = (peer for recorded in history.trace.of(ev.PeersListed) for peer in recorded.event.peers)
        founders = history.nodes.founders()
        #: The nodes that joined during the run, if the trace shows when each of the others heard of them.
        self.newcomers = dict.fromkeys(peer for peer in listed if peer not in founders)
        self._freezes = stalls_by_node(history, with_disks=False)
        self._running: set[str] = set()
        #: By peer and belief: the running nodes that hold it. All the others believe that the peer is alive.
        self._holders: dict[str, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))

    def apply(self, recorded: Recorded) -> list[str]:
        """Apply an event, and return the peers whose tallies it may have changed."""
        e = recorded.event
        if type(e) in _BELIEFS:
            return self._believe(e.node, [e.peer], _BELIEFS[type(e)])
        if type(e) is ev.SuspicionListed:
            if not e.is_suspected and e.node not in self._holders[e.peer]["suspected"]:
                return []  # it has already declared the peer dead
            return self._believe(e.node, [e.peer], "suspected" if e.is_suspected else "alive")
        if type(e) is ev.PeersListed:
            return self._believe(e.node, list(e.peers), "alive" if e.is_alive else "dead")
        if type(e) is ev.SwarmReady:
            self._running.update(e.managers, e.workers)
            for peer in self.newcomers:
                self._holders[peer]["none"].update(self._running)
        elif type(e) is ev.GossipStarted:
            self._running.add(e.node)
            if e.node not in self.newcomers:
                self._holders[e.node]["none"].clear()
            self._believe(e.node, list(self.tallies), "alive")
            self._believe(e.node, [peer for peer in self.tallies if peer not in self._running], "none")
        elif type(e) in (ev.HostCrashed, ev.NodeLeft):
            self._running.discard(e.node)
            self._believe(e.node, list(self.tallies), "alive")
        return list(self.tallies)

    def _believe(self, node: str, peers: list[str], belief: str) -> list[str]:
        peers = [peer for peer in peers if peer in self.tallies]
        for peer in peers:
            for holders in self._holders[peer].values():
                holders.discard(node)
            if belief != "alive" and node in self._running:
                self._holders[peer][belief].add(node)
        return peers

    def count(self, recorded: Recorded, peer: str) -> None:
        absent = {peer, *(node for node, periods in self._freezes.items() if period_at(periods, recorded.at))}
        groups = (self._running, *(self._holders[peer][belief] for belief in ("none", "suspected", "dead")))
        running, unaware, suspected, dead = (len(group) - len(group & absent) for group in groups)
        tally, earlier = Tally(recorded, running - unaware - suspected - dead, suspected, dead), self.tallies[peer]
        if not earlier or earlier[-1][1:] != tally[1:] or type(recorded.event) in _BELIEFS:
            earlier.append(tally)
