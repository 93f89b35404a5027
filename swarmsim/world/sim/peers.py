"""Models how TCP and gRPC recover a connection between two managers that has gone down.

Each manager keeps one gRPC connection to each other member, for Raft messages, health checks and forwarded requests
(SwarmKit manager/state/raft/transport). It has no gRPC keep-alive, and a send that times out does not close it. If the
peer goes silent, nothing passes until Linux retransmits, which may be long after the peer is back. A connection that
was closed or reset is dialed again with gRPC's backoff. A working connection has no overhead here.

Simplifications: a message that has timed out is never delivered, and opening a new connection takes no time. On a
link that is only slow, all messages arrive, and only a leader treats its peer as inactive.

After a power loss or a partition, TCP retransmits about 0.4, 0.8, 1.6, 3, 7, 13, 27 and 53 s after the first lost
message. Then ARP fails, and the interval stays at 27 or 53 s. gRPC's pauses grow from 1 s to about 8 s. They apply
after an engine was stopped or killed, and after 30 s of a partition that lets the peer's own packets pass.

Agents do not have this delay: they open a new connection for each session, and at their start ask any manager that they
know. With `only: raft` or other Raft `rules`, no connection backs off.
"""

from collections import deque
from collections.abc import Callable, Collection, Generator
from random import Random
from typing import TYPE_CHECKING

import simpy

from swarmsim.api.heartbeat import replay_start
from swarmsim.machine import SECOND, STREAM, Call, Micros
from swarmsim.trace.events import ConnectionDelayed
from . import rng
from .links import RETRANSMIT_TIMEOUT, STALL_LIMIT, SYN_TIMES, TCP_GIVE_UP_TIMEOUT

if TYPE_CHECKING:
    from .network import Network, NetworkRule, Packet

# Linux with HZ=250: a JIFFY is one kernel tick, and MAX_RETRANSMIT_TIMEOUT is TCP_RTO_MAX. Each level of the kernel's
# timer wheel has WHEEL_SLOTS slots, and is WHEEL_STEP times coarser than the level before it.
JIFFY: Micros = 4_000
MAX_RETRANSMIT_TIMEOUT: Micros = 120 * SECOND
WHEEL_SLOTS, WHEEL_STEP = 63, 8
# ARP trusts an address for ARP_REACHABLE, waits for ARP_DELAY, sends a request at each of ARP_TIMES, and gives up
# ARP_LIMIT after the first request (net.ipv4.neigh).
ARP_REACHABLE = (15 * SECOND, 45 * SECOND)
ARP_DELAY: Micros = 5 * SECOND
ARP_TIMES = (0, SECOND, 2 * SECOND)
ARP_LIMIT: Micros = 3 * SECOND
# Go probes an idle connection every KEEP_ALIVE, and closes it after 9 unanswered probes, which is at IDLE_LIMIT.
KEEP_ALIVE: Micros = 15 * SECOND
IDLE_LIMIT: Micros = 10 * KEEP_ALIVE
#: A gRPC server sets TCP_USER_TIMEOUT, so it resets a connection whose data or probe is unanswered for this long.
SERVER_TIMEOUT: Micros = 20 * SECOND
# DIAL_LIMIT is gRPC's `minConnectTimeout`. The backoff is gRPC's default, except for MAX_BACKOFF, which is SwarmKit's
# (transport.go `dial`).
DIAL_LIMIT: Micros = 20 * SECOND
BACKOFF, MAX_BACKOFF, BACKOFF_FACTOR, BACKOFF_JITTER = SECOND, 8 * SECOND, 1.6, 0.2
#: The capacity of a peer's message queue (transport/peer.go `msgc`).
QUEUE_LIMIT = 4096

Steps = Generator[simpy.Event]


class Peers:
    """All connections between managers."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.down: dict[tuple[str, str], ConnectionOutage] = {}
        self.closed: set[tuple[str, str]] = set()  # the next message on these connections must dial first
        self.installed: dict[NetworkRule, Micros] = {}  # the time at which each rule was installed
        self.power_lost: dict[str, Micros] = {}  # the time of each host's last power loss
        self._streams: dict[tuple[str, str], Random] = {}
        self.delays: dict[tuple[str, str], Micros] = {}  # of each connection's last message, once any has been late
        self.slowdowns: dict[str, Micros] = {}  # how long each slow host took over its last message
        self.accepted_at: dict[tuple[int, int], Micros] = {}  # by the Raft IDs of the sender and the receiver
        self.on_slow: Callable[[], None] = lambda: None
        self._times_out_at: dict[frozenset[str], Micros] = {}  # for each slow pair, when its first message fails

    def note_delay(self, src: str, dst: str, delay: Micros) -> None:
        """Time a message. Its sender waits only `STALL_LIMIT` for the answer (transport/peer.go)."""
        self.delays[src, dst] = delay + self.slowdowns.get(dst, 0)
        pair = frozenset((src, dst))
        if self.delays[src, dst] + self.delays.get((dst, src), 0) > STALL_LIMIT:
            self._times_out_at.setdefault(pair, self.network.env.now + STALL_LIMIT)
            self.on_slow()
        else:
            self._times_out_at.pop(pair, None)

    def is_slow(self, src: str, dst: str) -> bool:
        times_out_at = self._times_out_at.get(frozenset((src, dst)))
        return times_out_at is not None and self.network.env.now >= times_out_at

    def hold_if_down(self, packet: Packet) -> bool:
        """If the packet's connection is down, keep the packet to send or fail it later, and return True."""
        pair = src, dst = packet.src.node, packet.dst.node
        outage = self._outage(pair) if pair in self.down else None
        if outage is None:
            if self.can_connect(src, dst):
                self.closed.discard(pair)
                return False
            peer = self.peer(*pair)
            if peer is None:
                return False
            if pair not in self._streams:
                self._streams[pair] = rng.stream(self.network.seed, "connection", *pair)
            outage = self.down[pair] = ConnectionOutage(self, *pair, peer, self._streams[pair])
        outage.add(packet)
        return True

    def peer(self, src: str, dst: str) -> object:
        guard = self.network.guard
        return None if guard is None else guard.peer(src, dst)

    def _outage(self, pair: tuple[str, str]) -> ConnectionOutage | None:
        """Return the connection's outage, if any. A restarted manager or rejoined member gets a new connection."""
        outage = self.down.get(pair)
        if outage is not None and outage.peer != self.peer(*pair):
            del self.down[pair]
            self.closed.add(pair)
            return None
        return outage

    def is_current(self, outage: ConnectionOutage) -> bool:
        return self._outage((outage.src, outage.dst)) is outage

    def is_listening(self, node: str) -> bool:
        host = self.network.hosts[node]
        return host.up and host.proxy is not None

    def blocking_rules(self, src: str, dst: str) -> list[NetworkRule]:
        return [rule for rule in self.network.rules if self.network.blocks(rule, src, dst)]

    def can_connect(self, src: str, dst: str) -> bool:
        return self.is_listening(dst) and not (self.network.rules and self.blocking_rules(src, dst))

    def has_failed(self, src: str, dst: str) -> bool:
        """Return whether the last message failed, in which case the transport considers the peer inactive."""
        outage = self._outage((src, dst)) if self.down else None
        return outage is not None and self.network.env.now >= outage.fails_at

    def has_outage_among(self, nodes: Collection[str]) -> bool:
        """Return whether a connection between two of `nodes` is still down although its peer is listening."""
        pairs = [(src, dst) for src, dst in self.down if src in nodes and dst in nodes and self.is_listening(dst)]
        return any(self._outage(pair) is not None for pair in pairs)

    def record_delays(self, cause: int) -> None:
        """Record the remaining delay of each outage, after a rule has ended or a manager is listening again."""
        for outage in list(self.down.values()):
            outage.record_delay(cause)

    def wake(self, cause: int) -> None:
        """Resume the dials that are being skipped, because a host or a rule has changed."""
        for outage in self.down.values():
            outage.wake(cause)

    def on_manager_start(self, node: str, other: str) -> None:
        """Update the connections between `other` and a starting manager. Each side dials the other."""
        for pair in ((node, other), (other, node)):
            if self.can_connect(*pair):
                self.closed.discard(pair)
            elif pair == (node, other):
                self.closed.add(pair)


class ConnectionOutage:
    """An outage of the connection from `src` to `dst`, from the first blocked message until it recovers."""

    def __init__(self, peers: Peers, src: str, dst: str, peer: object, random_source: Random) -> None:
        self.peers = peers
        self.network = peers.network
        self.env = peers.network.env
        self.src, self.dst = src, dst
        self.peer = peer  # the result of `Peers.peer` when the outage began
        self.random_source = random_source
        # Without an open connection, the peer is inactive already.
        self.fails_at: Micros = self.env.now + (0 if (src, dst) in peers.closed else STALL_LIMIT)
        self._fails_fast = False  # gRPC's TRANSIENT_FAILURE: a dial has failed
        self._waiting: deque[tuple[Micros, Packet]] = deque()  # (deadline, packet)
        self._queue_free_at: Micros = 0  # the deadline of the last queued Raft message
        self._next_try: Micros = 0
        self._recorded: Micros = 0  # the last `_next_try` that was recorded in the trace
        self._phase = "retransmits"
        self._cause = 0
        self._wakeup: simpy.Event | None = None  # set while dials are being skipped
        self.env.process(self._run())

    def add(self, packet: Packet) -> None:
        """Queue a packet. Raft messages wait one at a time, 2 s each, so a leader's queue grows and arrives late."""
        now = self.env.now
        if self._fails_fast:
            self.network.refuse(packet)
            return
        while self._waiting and self._waiting[0][0] <= now:
            self._waiting.popleft()
        if type(packet.body) is Call:
            self._waiting.append((packet.body.deadline, packet))
        elif self._queue_free_at - now < QUEUE_LIMIT * STALL_LIMIT:
            self._queue_free_at = max(self._queue_free_at, now) + STALL_LIMIT
            self._waiting.append((self._queue_free_at, packet))

    def _run(self) -> Steps:
        pair = self.src, self.dst
        if pair not in self.peers.closed:
            yield from self._retransmit()
            if self.peers.is_current(self) and not self.peers.can_connect(*pair):
                self._fail_sent_calls()
        self._phase = "dials again"
        yield from self._dial()
        if self.peers.is_current(self):
            del self.peers.down[pair]
            self.peers.closed.discard(pair)
            for deadline, packet in self._waiting:
                if deadline > self.env.now:
                    self.network.carry(packet, STREAM)

    def _is_over(self) -> bool:
        """Return whether the peer's kernel responds (with an acknowledgement or a reset), or the outage is obsolete."""
        answers = self.network.has_power(self.dst) and not self.peers.blocking_rules(self.src, self.dst)
        return answers or not self.peers.is_current(self)

    def _receives_from_peer(self) -> bool:
        """Return whether the peer's packets arrive. A rule for a single port lets ARP and replies pass."""
        cut = any(not rule.port and rule.blocks(self.dst, self.src) for rule in self.network.rules)
        return self.network.has_power(self.dst) and not cut

    def _sleep_until(self, when: Micros) -> simpy.Event:
        self._next_try = when
        self.record_delay(self._cause)
        return simpy.Timeout(self.env, max(when - self.env.now, 0))

    def record_delay(self, cause: int) -> None:
        """Record the time until the next try, if that wait is all that keeps the connection down."""
        now = self.env.now
        is_new = self._next_try > now and self._next_try != self._recorded
        if is_new and self.peers.can_connect(self.src, self.dst) and self.peers.is_current(self):
            self._recorded, self._cause = self._next_try, cause
            delay = ConnectionDelayed(self.src, self.dst, self._next_try - now, self._phase)
            self.network.trace.record(delay, now, cause)

    # -- TCP --
    def _retransmit(self) -> Steps:
        """Wait until a retransmission is answered or the connection ends (net/ipv4/tcp_timer.c).

        The timeout doubles each time. Once ARP fails, the resulting ICMP error undoes the doubling (RFC 6069).
        """
        if self._is_over():
            return
        started_at, silent_since = self.env.now, self._silent_since()
        if started_at - silent_since >= IDLE_LIMIT:
            # The keep-alive probes have already closed the connection.
            return
        # Estimate when ARP fails. The first packet on a connection after an acknowledgement confirms the peer's
        # address. The last such packet is the keep-alive probe on the idle connection that the peer opened.
        trusted_for = self.random_source.randint(*ARP_REACHABLE)
        arp_fails_at = silent_since + KEEP_ALIVE + trusted_for + self._timer_slack(trusted_for) + ARP_DELAY + ARP_LIMIT
        reset_at = self._server_gives_up_at(silent_since)
        links = self.network.link(self.src, self.dst), self.network.link(self.dst, self.src)
        round_trip = sum(link.latency_min for link in links)
        timeout = RETRANSMIT_TIMEOUT + (round_trip // JIFFY + 1) * JIFFY
        due = started_at + timeout  # the tail loss probe, which does not count for the backoff
        while due - started_at < TCP_GIVE_UP_TIMEOUT:
            if reset_at is not None and reset_at < due:
                yield self._sleep_until(reset_at)
                peer_kept_power = self.peers.power_lost.get(self.dst, -1) < silent_since
                if peer_kept_power and self._receives_from_peer():
                    return  # the server's reset arrives
                reset_at = None
            yield self._sleep_until(due)
            if self._is_over():
                return
            if due >= arp_fails_at and not self._receives_from_peer():
                timeout = max(timeout // 2, RETRANSMIT_TIMEOUT)
            due += timeout + self._timer_slack(timeout)
            timeout = min(2 * timeout, MAX_RETRANSMIT_TIMEOUT)

    def _silent_since(self) -> Micros:
        """Return the earliest time at which a rule that is still active, or a power loss, cut the peer off."""
        times = [self.peers.installed[rule] for rule in self.peers.blocking_rules(self.src, self.dst)]
        if not self.network.has_power(self.dst):
            times.append(self.peers.power_lost.get(self.dst, self.env.now))
        return min(times)

    def _server_gives_up_at(self, silent_since: Micros) -> Micros | None:
        """Return the time at which the peer's server resets the connection, or None if the peer has no power.

        If our packets still arrive, the server times out on an unacknowledged response, or else at its second probe.
        """
        if not self.network.has_power(self.dst):
            return None
        reaches_peer = not any(
            rule.blocks(self.src, self.dst) for rule in self.peers.blocking_rules(self.src, self.dst)
        )
        last_segment = silent_since - JIFFY
        return self.env.now + SERVER_TIMEOUT if reaches_peer else last_segment + 2 * KEEP_ALIVE

    def _timer_slack(self, timeout: Micros) -> Micros:
        """Draw how late a kernel timer fires. Linux's timer wheel is coarser for longer timeouts."""
        resolution = JIFFY
        while timeout >= WHEEL_SLOTS * resolution:
            resolution *= WHEEL_STEP
        return self.random_source.randrange(resolution)

    # -- gRPC --
    def _dial(self) -> Steps:
        """Redial until the peer accepts a connection (grpc-go clientconn.go `resetTransportAndUnlock`)."""
        backoff, jitter = float(BACKOFF), 0.0
        started_at = self.env.now
        while True:
            needs_arp = started_at < self.env.now or not self._receives_from_peer()  # see `_skip_dials`
            times, limit = (ARP_TIMES, ARP_LIMIT) if needs_arp else (SYN_TIMES, DIAL_LIMIT)
            for offset in (*times, limit):
                if started_at + offset < self.env.now:
                    continue  # this packet was skipped
                if offset:
                    yield self._sleep_until(started_at + offset)
                if self._is_over():
                    break
            if not self.peers.is_current(self) or self.peers.can_connect(self.src, self.dst):
                return
            self._fail()
            started_at = self.env.now + int(backoff * (1 + jitter))
            if backoff == MAX_BACKOFF and self.network.is_absent(self.dst, self.src):
                started_at = yield from self._skip_dials(started_at)
            yield self._sleep_until(started_at)
            backoff = min(backoff * BACKOFF_FACTOR, MAX_BACKOFF)
            jitter = self.random_source.uniform(-BACKOFF_JITTER, BACKOFF_JITTER)

    def _skip_dials(self, started_at: Micros) -> Generator[simpy.Event, None, Micros]:
        """Wait for `wake`. Return the start of the next dial, or of an earlier one that is still waiting for ARP."""
        duration = 0 if self._receives_from_peer() else ARP_LIMIT
        self._wakeup = simpy.Event(self.env)
        yield self._wakeup
        started_at = replay_start(started_at, self.env.now, self.random_source)
        while started_at + duration < self.env.now:
            jitter = self.random_source.uniform(-BACKOFF_JITTER, BACKOFF_JITTER)
            started_at += duration + int(MAX_BACKOFF * (1 + jitter))
        return started_at

    def wake(self, cause: int) -> None:
        if self._wakeup is not None:
            self._wakeup.succeed()
            self._wakeup, self._cause = None, cause

    def _fail_sent_calls(self) -> None:
        """Fail the calls that were written to a connection which has ended. They do not wait for the next one."""
        for item in [item for item in self._waiting if type(item[1].body) is Call]:
            self._waiting.remove(item)
            self.network.refuse(item[1], was_sent=True)

    def _fail(self) -> None:
        self._fails_fast = True
        self.fails_at = min(self.fails_at, self.env.now)
        while self._waiting:
            _, packet = self._waiting.popleft()
            self.network.refuse(packet)
