"""Tracks which nodes are on each overlay network, and decides how long a node takes to join one.

Follows `JoinNetwork` and `bulkSyncNode` in moby daemon/libnetwork/networkdb. The joining node syncs with each member in
turn: it connects to TCP port 7946 and sends its tables, and the member answers on a connection of its own.

    the member                                               the sync takes
    answers                                                  no time: its milliseconds are part of `x-sim: start`
    has an engine that is down, on a host that is up         no time, because the connection is refused
    has no power, or the connection to it is blocked         10 s, or until a repeated SYN gets a response
    is frozen, or its connection for the answer is blocked   30 s, or until it answers
    has been declared dead when its turn comes               no time, because it is skipped
    is the node itself, under its name before a crash        30 s

A node learns its old name if it is back before gossip suspects it. `purgeReincarnation` takes that name for the newer.
Until its join of ingress is complete, a node has no load balancer for published ports.

Gossip usually declares a member dead after 5 to 9 s, so two members that die together cost 10 s and not 20 s. It never
does while probes get through, as when only TCP is blocked. Such a member delays every join.

A run must have the same result whether or not it simulates gossip, so this module reads no gossip state. It estimates
the time of that verdict from the faults and memberlist's timeouts. The `PeerDeclaredDead` event of the same run may be
a few seconds earlier or later. Other differences from Docker:

- Delay, `slow` and the loss of only some packets do not prolong a sync.
- A node knows at once that a member has left a network or has returned, even if their gossip is disturbed.
- A node whose gossip starts after a member has fallen silent never hears of that member.
"""

from bisect import bisect_right
from collections.abc import Generator, Iterator
from itertools import pairwise
from operator import attrgetter
from typing import Any, NamedTuple

from swarmsim.machine import SECOND, Micros
from swarmsim.swarm.agent.overlays import INGRESS, POLL_INTERVAL, Membership, Overlays, Stall
from swarmsim.swarm.gossip import GossipConfig
from swarmsim.swarm.gossip.suspicion import Suspicion, estimate_detection
from swarmsim.trace.events import IngressAwaited, IngressJoined
from ..sim import rng
from ..sim.links import PORT_GOSSIP, SYN_TIMES
from ..sim.network import Network, NetworkRule

DIAL_TIMEOUT: Micros = 10 * SECOND  # memberlist's `TCPTimeout`
ANSWER_TIMEOUT: Micros = 30 * SECOND
#: The times between the SYNs of one connection attempt, and from the last of them to the timeout.
_DIAL_STEPS = tuple(b - a for a, b in pairwise((*(at for at in SYN_TIMES if at < DIAL_TIMEOUT), DIAL_TIMEOUT)))
#: When the gossip of a pre-formed cluster started.
LONG_AGO: Micros = -3_600 * SECOND


class OldName(NamedTuple):
    """The member that a node was until its engine died. `cause` is the seq of that crash."""

    networks: list[str]
    witnesses: dict[str, Membership]  # the other members at that time
    suspected_at: Micros
    dead_at: Micros
    cause: int


class GossipFaults:
    """The faults that can keep gossip from working, from `since` until the next change."""

    def __init__(self, since: Micros, rules: list[NetworkRule], silent: dict[str, int]) -> None:
        self.since = since
        self.rules = rules
        self.silent = silent  # the hosts that are off or frozen, each with the seq of the cause
        self.udp_peers: dict[str, set[str]] = {}  # a cache, by host

    def blocking(self, src: str, dst: str, protocol: str) -> NetworkRule | None:
        """Return a rule that keeps `src` from sending a datagram to `dst`, or from opening a connection to it."""
        for rule in self.rules:
            if rule.port and rule.protocol not in ("", protocol):
                continue
            if rule.blocks(src, dst) or (protocol == "tcp" and not rule.port and rule.blocks(dst, src)):
                return rule
        return None


class OverlayMembers:
    """The members of all overlay networks. A host that dies stays a member until its gossip starts again."""

    def __init__(self, network: Network, config: GossipConfig) -> None:
        self._network = network
        self._env = network.env
        self._config = config
        self._members: dict[str, dict[str, Membership]] = {INGRESS: {}}  # by network and host, oldest first
        self._gossiping = self._members[INGRESS]
        self._faults = [GossipFaults(LONG_AGO, [], {})]  # oldest first
        self._old_names: dict[str, OldName] = {}  # by host
        self.timeout_callbacks = [lambda timeout: self._run(timeout.value)]  # the callbacks of all waits
        network.on_change.append(self._on_change)

    def start(self, node: str, is_preformed: bool) -> None:
        """Join the ingress network, because the node's gossip has its first keys. Later calls change nothing."""
        if is_preformed:
            self._gossiping[node] = Membership(LONG_AGO)
        else:
            self.join(node, INGRESS)

    def forget(self, node: str) -> None:
        """Remove a node from all networks, because it has said goodbye or has restarted."""
        for members in self._members.values():
            members.pop(node, None)

    def lose(self, node: str, cause: int) -> None:
        """Note that a node's engine has died without a goodbye, and estimate when the others notice."""
        witnesses = {other: membership for other, membership in self._gossiping.items() if other != node}
        if node not in self._gossiping or not witnesses:
            return
        stream = rng.stream(self._network.seed, "gossip suspicion", node, str(self._env.now))
        count, interval = len(self._gossiping), self._config.probe_interval
        # Each witness probes the node at a random time of its round, and suspects it one interval later.
        suspected_at = self._env.now + min(stream.randrange(count * interval) for _ in witnesses) + interval
        dead_at = suspected_at + Suspicion.begin(self._config, count, "", suspected_at).shortest
        networks = [network for network, members in self._members.items() if node in members]
        self._old_names[node] = OldName(networks, witnesses, suspected_at, dead_at, cause)

    def join(self, node: str, network: str) -> Membership:
        members = self._members.setdefault(network, {})
        if node not in members:
            membership = members[node] = Membership(self._env.now)
            faults = self._faults[-1]
            if faults.rules or faults.silent or node in self._old_names:
                peers = [peer for peer in members if faults.rules or peer in faults.silent]
                self._run(self._sync_with_each(node, network, peers, membership))
            if network == INGRESS and (stall := membership.stall):
                self._network.hosts[node].wake("gossip", IngressAwaited(node, stall.peer, stall.why), stall.cause)
        return members[node]

    def leave(self, node: str, network: str) -> None:
        self._members.get(network, {}).pop(node, None)

    def _on_change(self, node: str, cause: int) -> None:
        silent = self._faults[-1].silent
        if node:
            host = self._network.hosts[node]
            is_silent = not host.up or host.is_frozen
            if not is_silent and node not in silent:
                return
            silent = {name: seq for name, seq in silent.items() if name != node} | ({node: cause} if is_silent else {})
        rules = [rule for rule in self._network.rules if rule.port in (0, PORT_GOSSIP)]
        self._faults.append(GossipFaults(self._env.now, rules, silent))

    # -- the syncs, as generators of the times to wait --
    def _run(self, delays: Iterator[Micros]) -> None:
        """Run a generator. Unlike a process, it causes no event unless it waits."""
        delay = next(delays, None)
        if delay is not None:
            self._env.timeout(delay, delays).callbacks = self.timeout_callbacks

    def _sync_with_each(self, node: str, network: str, peers: list[str], own: Membership) -> Iterator[Micros]:
        if old := self._listed_old_name(node, network):
            own.stall = Stall(node, "gossip still lists under its old name", self._env.now + ANSWER_TIMEOUT, old.cause)
            yield ANSWER_TIMEOUT
        for peer in peers:
            if peer == node or not (self._dial_failure(node, peer) or self._answer_failure(node, peer)):
                continue
            if self._is_listed(node, network, peer) and (yield from self._dial(node, peer, own)):
                yield from self._await_answer(node, peer, own)
        if own.stall and self._gossiping.get(node) is own:
            self._network.hosts[node].wake("gossip", IngressJoined(node), own.stall.cause)
        own.stall = None

    def _dial(self, node: str, peer: str, own: Membership) -> Generator[Micros, Any, bool]:
        """Try to connect to the peer, and return whether a response came in time."""
        if failure := self._dial_failure(node, peer):
            own.stall = Stall(peer, failure[0], self._env.now + DIAL_TIMEOUT, failure[1])
        for delay in _DIAL_STEPS:
            if not self._dial_failure(node, peer):
                return True
            yield delay
        return False

    def _await_answer(self, node: str, peer: str, own: Membership) -> Iterator[Micros]:
        """Wait for the answer. A peer that is not frozen tries to connect only once, and one that dies never does."""
        failure = self._answer_failure(node, peer)
        if failure is None:
            return
        host, engine = self._network.hosts[peer], self._gossiping[peer]
        stall = own.stall = Stall(peer, failure[0], self._env.now + ANSWER_TIMEOUT, failure[1])
        while host.up and peer in self._faults[-1].silent and self._env.now < stall.until:
            yield POLL_INTERVAL
        for delay in _DIAL_STEPS:
            if not host.up or self._gossiping.get(peer) is not engine or self._env.now >= stall.until:
                break
            if not self._answer_failure(node, peer):
                return
            yield min(delay, stall.until - self._env.now)
        yield max(stall.until - self._env.now, 0)

    def _dial_failure(self, node: str, peer: str) -> tuple[str, int] | None:
        """Return why a SYN to the peer gets no response, and the seq of the cause. A refusal is a response."""
        faults = self._faults[-1]
        if not self._network.has_power(peer):
            return "is off", faults.silent[peer]
        if rule := faults.blocking(node, peer, "tcp"):
            return "cannot be reached on port 7946/tcp", rule.cause
        return None

    def _answer_failure(self, node: str, peer: str) -> tuple[str, int] | None:
        """Return why a peer that accepts the connection does not answer, and the seq of the cause."""
        faults = self._faults[-1]
        if not self._network.hosts[peer].up or peer not in self._gossiping:
            return None  # it refuses the connection
        if peer in faults.silent:
            return "is frozen", faults.silent[peer]
        if rule := faults.blocking(peer, node, "tcp"):
            return f"cannot reach {node} on port 7946/tcp", rule.cause
        return None

    # -- what the joining node believes --
    def _is_listed(self, node: str, network: str, peer: str) -> bool:
        """Return whether `node` takes the peer for a live member of the network."""
        membership, own = self._members[network].get(peer), self._gossiping.get(node)
        if membership is None or own is None or not self._has_found_cluster(node, own.since):
            return False
        announced_at = membership.since + self._config.gossip_interval
        silent_since = self._silent_since(node, peer)
        if silent_since is None:
            return announced_at <= self._env.now
        if max(announced_at, own.since) > silent_since:
            return False
        return self._env.now < silent_since + self._detection_time(node, peer, silent_since)

    def _listed_old_name(self, node: str, network: str) -> OldName | None:
        """Return the node's old name, if it has learned from another member that this name is alive on the network."""
        old, own = self._old_names.get(node), self._gossiping.get(node)
        if old is None or own is None or network not in old.networks:
            return None
        if own.since >= old.suspected_at or self._env.now >= old.dead_at:
            return None
        remaining = (other for other, membership in old.witnesses.items() if self._gossiping.get(other) is membership)
        faults = self._faults[-1]
        is_known = any(other not in faults.silent and not faults.blocking(node, other, "tcp") for other in remaining)
        return old if is_known else None

    def _has_found_cluster(self, node: str, started_at: Micros) -> bool:
        """Return whether the node could connect to any other since its gossip started, to get the member list."""
        return any(
            other != node and other not in faults.silent and not faults.blocking(node, other, "tcp")
            for faults in self._faults[self._index_at(started_at) :]
            for other in self._gossiping
        )

    def _silent_since(self, node: str, peer: str) -> Micros | None:
        """Return since when the node's probes of the peer have failed, or None if they succeed."""
        since = None
        for faults in reversed(self._faults):
            if self._probe_succeeds(node, peer, faults):
                break
            since = faults.since
        return since

    def _probe_succeeds(self, node: str, peer: str, faults: GossipFaults) -> bool:
        """Return whether a ping is answered over TCP, over UDP, or through a helper."""
        if peer in faults.silent:
            return False
        if not faults.blocking(node, peer, "tcp"):
            return True
        return not self._udp_peers(node, faults).isdisjoint(self._udp_peers(peer, faults))

    def _udp_peers(self, node: str, faults: GossipFaults) -> set[str]:
        """Return the hosts that can exchange datagrams with the node, including itself."""
        if node not in faults.udp_peers:
            running = (other for other in self._network.hosts if other not in faults.silent)
            faults.udp_peers[node] = {
                other
                for other in running
                if not faults.blocking(node, other, "udp") and not faults.blocking(other, node, "udp")
            }
        return faults.udp_peers[node]

    def _detection_time(self, node: str, peer: str, since: Micros) -> Micros:
        """Estimate how long the node and those that it hears take to declare the peer dead."""
        now, earlier = self._faults[-1], self._faults[self._index_at(since - self._config.gossip_to_the_dead_time)]
        probers = {node, *(other for other in self._gossiping if self._probe_succeeds(node, other, now))}
        # memberlist counts a dead member until it is reaped.
        counted = {peer, *probers, *(other for other in self._gossiping if self._probe_succeeds(node, other, earlier))}
        stream = rng.stream(self._network.seed, "gossip detection", peer, str(since))
        return estimate_detection(self._config, len(counted), len(probers), stream)

    def _index_at(self, at: Micros) -> int:
        return bisect_right(self._faults, at, key=attrgetter("since")) - 1


class HostOverlays(Overlays):
    """The overlay networks of one host, as its agent uses them."""

    def __init__(self, members: OverlayMembers, node: str) -> None:
        self._members = members
        self._node = node

    def join(self, network: str) -> Membership:
        return self._members.join(self._node, network)

    def leave(self, network: str) -> None:
        self._members.leave(self._node, network)
