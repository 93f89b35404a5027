"""The network: carries messages between hosts and applies link faults, without looking at their content.

Each message is one `Packet` and costs one SimPy event. *Streams* (gRPC over mutual TLS on TCP port 2377) arrive in
order, are retransmitted when lost, stall while blocked, and are reset when the other end's process dies. *Datagrams*
(gossip, UDP 7946) are simply lost. Service traffic (VXLAN, UDP 4789) is not simulated packet by packet.

A stream needs packets in both directions, because TCP stalls without acknowledgements. It also has a direction: a rule
for a port blocks the connections that are opened *to* that port, including their replies. Connections between managers
may stay down after a fault has ended; see `peers`.

Faults install *rules*, which are applied in the order of their installation. The first rule that drops a packet
decides. Otherwise delays add up and losses combine, because faults can overlap.

While the network is *quiet* (no fault can affect an exchange), machines skip heartbeats and probes to save time.
"""

from collections.abc import Callable, Collection, Generator, Iterable, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Protocol

import simpy

from swarmsim.api.heartbeat import FIRST_HOUR
from swarmsim.api.values import Micros
from swarmsim.machine import OUT_OF_BAND, REPLY, STREAM, Address, Disturbed, Transport
from swarmsim.trace.events import MessageDropped
from swarmsim.trace.recorder import Trace
from . import rng
from .clock import LightEvent, SimClock
from .links import PORT_CONTROL, PORT_GOSSIP, RESEND_TIMES, SYN_TIMES, Latency, LinkOverride, NetworkLink, Normal
from .peers import Peers

if TYPE_CHECKING:
    from .host import Host


#: A stream that is late by less than this has no effect, because heartbeats are further apart.
HARMLESS_DELAY: Micros = 1_000_000
#: The round trips before a connection's first request: one for TCP's handshake and one for TLS 1.3.
HANDSHAKE_ROUND_TRIPS = 2
#: A caller that waits for longer than this has set no deadline, and waits until TCP gives up.
LONGEST_DEADLINE: Micros = 60_000_000


class NetworkRule(Protocol):
    """The effect of a fault on packets. `cause` is the seq of its FaultStarted event."""

    entry: str
    cause: int
    port: int  # the destination port that the rule applies to, or 0 for all ports
    protocol: str  # of that port: tcp, udp, or "" for both
    effect_count: int  # the number of packets that it has dropped, delayed or duplicated

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        """Decide what happens to one packet. This may draw random numbers, so call it once per packet.

        Return None to pass it, or ("drop", reason), ("delay", micros), ("duplicate", micros) or ("lose", probability).
        A duplicate arrives that long after the first copy, and TCP discards it.
        """

    def blocks(self, src: str, dst: str) -> bool:
        """Return whether the rule drops every packet from `src` to `dst`. This draws no random numbers."""

    def affects(self, nodes: Collection[str]) -> bool:
        """Return whether the rule can affect a packet between any two of `nodes`."""

    def isolated(self, hosts: Collection[str]) -> Collection[str]:
        """Return the nodes that the rule cuts off completely from the other `hosts`, if that is all it does."""


class ConnectionGuard(Protocol):
    """The TLS and authorization checks that keep hosts apart even though packets can pass between them."""

    def refusal(self, packet: Packet) -> Exception | None:
        """Return the error with which the packet's call is refused, or None."""

    def must_dial(self, packet: Packet) -> bool:
        """Return whether the packet's call must open a connection first."""

    def connect(self, name: str, cause: int) -> None:
        """Connect the manager on host `name` to the other managers."""

    def connect_error(self, src: str, dst: str, cause: int) -> Any:
        """Return the reason why two managers cannot connect now, or None."""

    def peer(self, src: str, dst: str) -> object:
        """Identify the member on `dst` to which the manager on `src` keeps a connection, or return None."""

    def forget(self, name: str) -> None:
        """Forget the connections of the manager on host `name`, which has stopped."""

    def reconnect(self, src: str, dst: str, cause: int) -> None:
        """Reestablish the connection on a link that is no longer blocked."""


class Ciphers(Protocol):
    """The gossip encryption keys, which determine the hosts that can read each other's gossip."""

    def can_decrypt(self, src: str, dst: str) -> bool:
        """Return whether `dst` can decrypt the gossip that `src` sends."""

    def incompatible_hosts(self, name: str) -> dict[str, None]:
        """Return the hosts with which `name` cannot gossip."""


class PacketObserver(Protocol):
    """A listener that is notified of packets and does not affect them."""

    def sent(self, packet: Packet, delay: Micros, arrives: bool) -> None:
        """Handle a packet that is sent now. If `arrives` is true, it arrives after `delay`."""

    def discarded(self, packet: Packet, due: Micros) -> None:
        """Handle the loss of an in-flight packet that would have arrived at `due`."""


class Packet(LightEvent):
    """A message in flight. The packet itself is the simulation event of its arrival."""

    __slots__ = ("body", "cause", "dst", "kind", "src")

    def __init__(self, src: Address, dst: Address, kind: int, body: Any, cause: int) -> None:
        self.src = src
        self.dst = dst
        self.kind = kind  # MESSAGE, CALL, ANSWER, REFUSED, BROKEN
        self.body = body
        self.cause = cause

    def copy(self) -> Packet:
        return Packet(self.src, self.dst, self.kind, self.body, self.cause)


MESSAGE, CALL, ANSWER, REFUSED, BROKEN = range(5)
#: The machine that uses the persistent connections between managers.
PEER_MACHINE = "raft"
#: The machines at which a session's stream ends: the agent, or the manager that relays the session.
SESSION_ENDS = ("agent", "api")


def port_of(machine: str) -> int:
    """Return the port on which a machine communicates."""
    return PORT_GOSSIP if machine == "gossip" else PORT_CONTROL


def _is_for_peer(packet: Packet) -> bool:
    """Return whether the packet uses a connection between managers: Raft to Raft, or a forwarded request."""
    if packet.src.machine == PEER_MACHINE:
        return packet.dst.machine == PEER_MACHINE and packet.kind in (MESSAGE, CALL)
    return packet.src.machine == "api" and packet.kind == CALL


def _matches_port(rule: NetworkRule, port: int, stream: bool = True) -> bool:
    return not rule.port or (rule.port == port and rule.protocol in ("", "tcp" if stream else "udp"))


class Network:
    """All hosts, the links between them (created on first use), and the active rules."""

    def __init__(
        self,
        env: SimClock,
        trace: Trace,
        seed: int,
        latency: Latency = (200, 1_000),
        loss: float = 0.0,
        overrides: Sequence[LinkOverride] = (),
    ) -> None:
        self.env = env
        self.trace = trace
        self.seed = seed
        self.latency = latency
        self.loss = loss
        self.overrides = overrides  # links with their own latency or loss; later entries win
        self.lossy = bool(loss) or any(override.loss for override in overrides)
        self.hosts: dict[str, Host] = {}
        self.exact = False  # send every heartbeat and probe, even while the network is quiet
        #: Whether a panic is a bug. False once a disk was damaged, or if a rule of Raft or SwarmKit is disabled.
        self.panic_is_bug = True
        #: Streams need packets in both directions. False for a Raft-only cluster, whose messages travel one way.
        self.needs_acks = True
        self.rules: list[NetworkRule] = []
        self._arrival: list[Callable[[Any], None]] = [self._arrive]  # the callbacks of all packets
        self.guard: ConnectionGuard | None = None
        # If true, a blocked connection recovers on TCP's and gRPC's schedule, and not as soon as the fault ends.
        self.backs_off = False
        self.peers = Peers(self)
        self.observer: PacketObserver | None = None
        self.ciphers: Ciphers | None = None  # set only while some hosts cannot read others' gossip
        self.refused_pairs: dict[tuple[str, str], Any] = {}  # managers that cannot connect -> the error
        self.sleepers: dict[Address, None] = {}  # machines to wake when the network changes
        self.on_change: list[Callable[[str, int], None]] = []  # each is called with the arguments of `wake_sleepers`
        #: Hosts that are off, unresponsive or have a disk fault. Replaced on change, because gossip keeps the old dict.
        self.disturbed_hosts: dict[str, None] = {}
        #: Absent managers that a leader with a quorum has found inactive. `is_quiet` ignores them.
        self.excused: set[str] = set()
        #: For each host in a standstill, the hosts that do not answer it (see node/standstill).
        self.standstill: dict[str, set[str]] = {}
        #: While a partition is being skipped, each host -> the hosts that are not on its side. Otherwise empty.
        self.out_of_reach: dict[str, dict[str, None]] = {}
        # The network is not quiet before this time, because messages that faults delayed are still in flight.
        self._late_until: Micros = 0
        self._links: dict[tuple[str, str, int], NetworkLink] = {}  # by port, so gossip never affects other traffic
        self._gossip_streams: dict[str, Random] = {}  # sender -> the random stream for its gossip latencies
        self._blocked_resets: dict[tuple[str, str], int] = {}  # (receiver, sender) -> the cause of a blocked reset
        # Node -> the events that cut it off, as (time, seq, receiver or None for all, port or 0 for all).
        self._silences: dict[str, list[tuple[Micros, int, str | None, int]]] = {}

    def link(self, src: str, dst: str, port: int = PORT_CONTROL) -> NetworkLink:
        link = self._links.get((src, dst, port))
        if link is None:
            latency, loss = self._link_settings(src, dst)
            gossip = port == PORT_GOSSIP
            latency_rng = self._gossip_stream(src) if gossip else rng.stream(self.seed, "latency", src, dst)
            make_loss_rng = partial(rng.stream, self.seed, "loss of gossip" if gossip else "loss", src, dst)
            link = self._links[src, dst, port] = NetworkLink(src, dst, latency_rng, make_loss_rng, latency, loss, port)
        return link

    def _link_settings(self, src: str, dst: str) -> tuple[Latency, float]:
        """Return the latency and loss from `src` to `dst`."""
        latency, loss = self.latency, self.loss
        for override in self.overrides:
            if override.applies_to(src, dst):
                latency = latency if override.latency is None else override.latency
                loss = loss if override.loss is None else override.loss
        return latency, loss

    # -- sending --
    def carry(self, packet: Packet, transport: Transport, connected: bool = False) -> None:
        """Send a packet, which may be lost. `connected` means that it has already waited for its handshake."""
        src, dst = packet.src.node, packet.dst.node
        if src == dst:
            self._schedule_arrival(packet, 0)
            return
        gossip = packet.dst.machine == "gossip"
        if gossip and self.ciphers is not None and not self.ciphers.can_decrypt(src, dst):
            return  # the receiver drops gossip that it cannot decrypt
        if gossip and not self.rules and not self.lossy:
            self._schedule_arrival(packet, self._draw_gossip_latency(src, dst))
            return
        port = PORT_GOSSIP if gossip else PORT_CONTROL
        link = self._links.get((src, dst, port)) or self.link(src, dst, port)
        if link.normal is None:  # `draw_latency`, inlined for speed
            delay = link.latency_min + int(link.rng.random() * link.latency_span)
        else:
            delay = link.draw_latency()
        stream = transport is STREAM or transport is REPLY
        uses_peer_connection = transport is STREAM and self.backs_off and _is_for_peer(packet)
        if uses_peer_connection and self.peers.hold_if_down(packet):
            self._count_held(link, packet, delay)
            return
        if (self.rules or self.lossy) and transport is not OUT_OF_BAND:
            if packet.kind == CALL and not connected and self._waits_for_handshake(link, packet):
                return
            extra = self._apply_rules(link, packet, REPLY if packet.kind in (ANSWER, REFUSED) else transport, delay)
            if extra is None:
                if self.observer is not None:
                    self.observer.sent(packet, delay, arrives=False)
                return
            delay += extra
        if stream and not gossip:  # each gossip exchange has its own connection
            delay = link.ordered_delay(self.env.now, delay)
        if uses_peer_connection and (delay > HARMLESS_DELAY or self.peers.delays or self.peers.slowdowns):
            self.peers.note_delay(src, dst, delay)
        self._schedule_arrival(packet, delay)

    def _count_held(self, link: NetworkLink, packet: Packet, delay: Micros) -> None:
        """Account for a packet that waits for a connection between managers, and credit the rule that blocks it."""
        if rules := self.peers.blocking_rules(link.src, link.dst):
            rules[0].effect_count += 1 if self.has_power(link.dst) else 0
            self._mark_blocked(link, rules[0], rules[0].entry)
        if self.observer is not None:
            self.observer.sent(packet, delay, arrives=False)

    def refuse(self, packet: Packet, was_sent: bool = False) -> None:
        """Reject a packet that has no connection: a call fails immediately, and a message is lost."""
        if packet.kind == CALL:
            cause = self.silence_cause(packet.dst.node, packet.src.node, self.env.now) or packet.cause
            refusal = Packet(packet.dst, packet.src, BROKEN if was_sent else REFUSED, packet.body.id, cause)
            refusal.callbacks = self._arrival
            self.env.post(refusal, 0)

    def _gossip_stream(self, src: str) -> Random:
        """Return the sender's random stream for gossip latencies. A stream per link would be too many."""
        stream = self._gossip_streams.get(src)
        if stream is None:
            stream = self._gossip_streams[src] = rng.stream(self.seed, "latency of gossip", src)
        return stream

    def _draw_gossip_latency(self, src: str, dst: str) -> Micros:
        """Draw a gossip packet's latency without creating a link, which only rules and loss need."""
        latency = self._link_settings(src, dst)[0] if self.overrides else self.latency
        if isinstance(latency, Normal):
            return latency.draw(self._gossip_stream(src))
        low, high = latency
        return low + int(self._gossip_stream(src).random() * (high - low + 1))

    def _schedule_arrival(self, packet: Packet, delay: Micros) -> None:
        packet.callbacks = self._arrival
        self.env.post(packet, delay)
        if self.observer is not None:
            self.observer.sent(packet, delay, arrives=True)

    def in_flight(self, machine: str, nodes: Iterable[str], peers: Iterable[str]) -> list[tuple[Micros, Packet]]:
        """Return (arrival time, packet) for `machine`'s packets from `nodes` to `peers`, in order of arrival."""
        srcs, dsts = ({Address(node, machine) for node in side} for side in (nodes, peers))
        packets = ((due, event) for due, event in self.env.pending() if type(event) is Packet and event.callbacks)
        return [(due, packet) for due, packet in packets if packet.src in srcs and packet.dst in dsts]

    def discard(self, packet: Packet, due: Micros) -> None:
        """Drop a packet that `in_flight` returned."""
        packet.callbacks = []
        if self.observer is not None:
            self.observer.discarded(packet, due)

    def _waits_for_handshake(self, link: NetworkLink, packet: Packet) -> bool:
        """Delay a call whose connection handshake is slowed by loss or delay in either direction.

        Return whether the call was held back. It is never sent if its caller times out or stops first.
        """
        if self.guard is None or not self.guard.must_dial(packet) or self._is_blocked(link, STREAM):
            return False
        # Each round trip is one segment in each direction.
        links = (link, self.link(link.dst, link.src)) * HANDSHAKE_ROUND_TRIPS
        wait = sum(self._draw_segment_delay(direction) for direction in links)
        if not wait:
            return False
        host = self.hosts[link.src]
        caller = host.drivers.get(packet.src.machine)

        def send(_: simpy.Event) -> None:
            if host.drivers.get(packet.src.machine) is caller:
                self.carry(packet, STREAM, connected=True)

        if self.env.now + wait < packet.body.deadline:
            simpy.Timeout(self.env, wait).callbacks.append(send)
        return True

    def _draw_segment_delay(self, link: NetworkLink) -> Micros:
        """Draw the extra delay of one TCP segment on a connection that no rule blocks."""
        loss, extra = link.loss, 0
        loss_rules = []
        for rule in self.rules:
            if not _matches_port(rule, link.port):
                continue
            action, value = rule.verdict(link.src, link.dst, True, self.env.now) or ("", 0)
            if action == "delay" and value:
                extra += value
                rule.effect_count += 1
            elif action == "lose":
                loss = 1 - (1 - loss) * (1 - value)
                if value:
                    loss_rules.append(rule)
        return extra + _retransmit_delay(link, loss, loss_rules) if loss else extra

    def blocks(
        self, rule: NetworkRule, src: str, dst: str, port: int = PORT_CONTROL, transport: Transport = STREAM
    ) -> bool:
        """Return whether the rule blocks the connection that a stream message from `src` to `dst` uses."""
        if not _matches_port(rule, port):
            return False
        if rule.port:
            return rule.blocks(dst, src) if transport is REPLY else rule.blocks(src, dst)
        return rule.blocks(src, dst) or (self.needs_acks and rule.blocks(dst, src))

    def _is_blocked(self, link: NetworkLink, transport: Transport) -> bool:
        return any(self.blocks(rule, link.src, link.dst, link.port, transport) for rule in self.rules)

    def _apply_rules(self, link: NetworkLink, packet: Packet, transport: Transport, delay: Micros) -> Micros | None:
        """Apply rules and loss to a packet. Return its extra delay, or None if it is lost or stalled."""
        stream = transport is STREAM or transport is REPLY
        loss, extra = link.loss, 0
        copy_delays, loss_rules = [], []
        if stream and self.lossy:
            loses_all_acks = self.needs_acks and self._link_settings(link.dst, link.src)[1] >= 1
            if loss >= 1 or loses_all_acks:
                return None  # this loss lasts for the whole run, so there is no point in stalling the message
        for rule in self.rules:
            verdict = self._verdict_of(rule, link, transport, stream)
            if verdict is None:
                continue
            action, value = verdict
            is_noticed = self.has_power(link.dst)  # a host without power would not get the packet anyway
            if action == "drop":
                rule.effect_count += 1 if is_noticed else 0
                self._mark_blocked(link, rule, value)
                self._retry_blocked(link, packet, transport, stream)
                return None
            if action == "delay":
                extra += value
                rule.effect_count += 1 if value and is_noticed else 0
            elif action == "lose":
                loss = 1 - (1 - loss) * (1 - value)
                if value and is_noticed:
                    loss_rules.append(rule)
            elif action == "duplicate" and not stream:
                rule.effect_count += 1 if is_noticed else 0
                copy_delays.append(value)
        if link.blocked:  # this packet passed, but another protocol or connection may still be blocked
            link.blocked = self._blocks_any_traffic(link)
        if loss and stream:
            return extra + _retransmit_delay(link, loss, loss_rules)
        if copy_delays:
            self._send_copies(link, packet, delay + extra, copy_delays, loss)
        if loss and not link.passes(loss):
            self._record_lost_datagram(link, loss_rules)
            return None
        return extra

    def _verdict_of(
        self, rule: NetworkRule, link: NetworkLink, transport: Transport, stream: bool
    ) -> tuple[str, Any] | None:
        """Return what one rule does to a packet on this link, or None if it lets the packet pass."""
        src, dst = link.src, link.dst
        if rule.port:
            if not _matches_port(rule, link.port, stream):
                return None
            if transport is REPLY:  # a rule for a port applies to the direction in which the connection was opened
                src, dst = dst, src
            return rule.verdict(src, dst, stream, self.env.now)
        verdict = rule.verdict(src, dst, stream, self.env.now)
        if verdict is None and stream and self.needs_acks and rule.blocks(dst, src):
            return rule.verdict(dst, src, stream, self.env.now)  # no acknowledgement comes back
        return verdict

    def _retry_blocked(self, link: NetworkLink, packet: Packet, transport: Transport, stream: bool) -> None:
        """Arrange for a dropped packet to be sent again, if TCP would do that."""
        if self._is_call_to_manager(link, packet):
            self.env.process(self._retransmit_call(link, packet))
        elif stream and link.port != PORT_GOSSIP:  # gossip repeats a blocked attempt by itself
            link.stall(self.env.now, (packet, transport), pushed=self._has_no_deadline(packet))

    def _has_no_deadline(self, packet: Packet) -> bool:
        """Return whether the packet belongs to an agent's session, and is useful however late it arrives."""
        if packet.dst.machine not in SESSION_ENDS:
            return False
        if packet.kind != ANSWER:
            return packet.kind == MESSAGE
        call_id, _ = packet.body
        caller = self.hosts[packet.dst.node].drivers.get(packet.dst.machine)
        deadline = caller.deadline(call_id) if caller else None
        return deadline is not None and deadline - self.env.now > LONGEST_DEADLINE

    def _send_copies(
        self, link: NetworkLink, packet: Packet, delay: Micros, copy_delays: list[Micros], loss: float
    ) -> None:
        """Send the duplicates of a datagram. Each copy is lost independently."""
        for copy_delay in copy_delays:
            if not loss or link.passes(loss):
                self._schedule_arrival(packet.copy(), delay + copy_delay)

    def _record_lost_datagram(self, link: NetworkLink, loss_rules: list[NetworkRule]) -> None:
        for rule in loss_rules:
            rule.effect_count += 1
        self.trace.note("datagram lost", self.env.now, link.src, link.dst)

    def _is_call_to_manager(self, link: NetworkLink, packet: Packet) -> bool:
        return self.backs_off and packet.kind == CALL and link.port == PORT_CONTROL and not _is_for_peer(packet)

    def _retransmit_call(self, link: NetworkLink, packet: Packet) -> Generator[simpy.Event, Any]:
        """Resend a blocked call at the first retransmission that gets through, if its caller is still waiting."""
        assert self.guard is not None, "a call to a manager without a swarm"
        first_sent_at = self.env.now
        offsets = SYN_TIMES[1:] if self.guard.must_dial(packet) else RESEND_TIMES
        for offset in offsets:
            yield simpy.Timeout(self.env, first_sent_at + offset - self.env.now)
            caller = self.hosts[link.src].drivers.get(packet.src.machine)
            if caller is None or not caller.is_awaiting(packet.body.id) or self.env.now >= packet.body.deadline:
                return
            if not self._is_blocked(link, STREAM):
                self.carry(packet, STREAM)
                return

    def has_power(self, node: str) -> bool:
        """Return whether the host has power. If not, its packets are lost regardless of any rule."""
        host = self.hosts[node]
        return host.up or host.refuses_connections

    def _mark_blocked(self, link: NetworkLink, rule: NetworkRule, reason: str) -> None:
        """Mark a link as blocked. For its first dropped packet, record the cause of the silence that follows."""
        if not link.blocked:
            link.blocked = True
            seq = rule.cause
            if link.port != PORT_GOSSIP:
                seq = self.trace.record(MessageDropped(link.src, link.dst, reason), self.env.now, rule.cause)
            self.record_silence(link.src, seq, link.dst, link.port)

    def _arrive(self, packet: Packet) -> None:
        host = self.hosts[packet.dst.node]
        if host.up:
            host.receive(packet)
        elif host.refuses_connections and packet.kind == CALL:  # the kernel is up but the engine is not
            port = port_of(packet.dst.machine)
            cause = self.silence_cause(packet.dst.node, packet.src.node, self.env.now, port) or packet.cause
            refusal = Packet(packet.dst, packet.src, REFUSED, packet.body.id, cause)
            self.carry(refusal, STREAM)

    # -- rules, and notifying machines of changes --
    def install(self, rule: NetworkRule) -> None:
        self.rules.append(rule)
        self.peers.installed[rule] = self.env.now
        self.wake_sleepers("", rule.cause)

    def remove(self, rule: NetworkRule, cause: int = 0) -> None:
        """Remove a rule. `cause` is the seq of the event that ended the fault."""
        self.rules.remove(rule)
        del self.peers.installed[rule]
        blocked_resets, self._blocked_resets = self._blocked_resets, {}
        for (name, node), reset_cause in blocked_resets.items():
            if self.hosts[name].up and self.has_power(node):
                self._reset(name, node, reset_cause)
        self._release(cause or rule.cause)
        self.peers.record_delays(cause or rule.cause)
        self.note_delayed_until(max((link.stream_free_at for link in self._links.values()), default=0))
        self.wake_sleepers("", cause or rule.cause)

    def note_delayed_until(self, until: Micros) -> None:
        """Record that an ended fault still delays messages until `until`, so healthy exchanges can still fail."""
        self._late_until = max(self._late_until, until - HARMLESS_DELAY)

    def _release(self, cause: int) -> None:
        """Resume the stalled streams that are no longer blocked, as the sender's retransmission would."""
        for link in [link for link in self._links.values() if link.blocked]:
            link.blocked = self._blocks_any_traffic(link)
            if not link.blocked and self.guard is not None and link.port == PORT_CONTROL:
                self.guard.reconnect(link.src, link.dst, cause)
            for packet, transport in link.release(self.env.now, partial(self._still_blocked, link)):
                self.carry(packet, transport)

    def _still_blocked(self, link: NetworkLink, stalled: tuple[Packet, Transport]) -> bool:
        _, transport = stalled
        return self._is_blocked(link, transport)

    def is_refused(self, packet: Packet) -> bool:
        """Return whether the packet needs a connection between two managers that cannot connect."""
        if packet.dst.machine != PEER_MACHINE or self.guard is None:
            return False
        return self.guard.connect_error(packet.src.node, packet.dst.node, packet.cause) is not None

    def can_connect(self, src: str, dst: str) -> bool:
        """Return whether both hosts are up and `src` can connect to the manager port of `dst`."""
        blocked = (
            rule.blocks(src, dst) or (not rule.port and rule.blocks(dst, src))
            for rule in self.rules
            if _matches_port(rule, PORT_CONTROL)
        )
        return self.hosts[src].up and self.hosts[dst].up and not any(blocked)

    def _blocks_any_traffic(self, link: NetworkLink) -> bool:
        """Return whether a rule blocks any traffic on the link: datagrams, requests or replies."""
        if any(rule.blocks(link.src, link.dst) for rule in self.rules if rule.port in (0, link.port)):
            return True
        return self._is_blocked(link, STREAM) or self._is_blocked(link, REPLY)

    def wake_sleepers(self, node: str, cause: int = 0) -> None:
        """Wake the machines that skip heartbeats or probes, because the host `node` changed, or a rule if it is ""."""
        for callback in self.on_change:
            callback(node, cause)
        self.disturb(node, cause)

    def disturb(self, node: str, cause: int) -> None:
        """Wake the machines and connections that skip their work, without calling `on_change`."""
        self.peers.wake(cause)
        for address in list(self.sleepers):
            host = self.hosts[address.node]
            if host.up:
                host.wake(address.machine, Disturbed(node), cause)

    def is_quiet(self, *nodes: str) -> bool:
        """Return whether every exchange among `nodes` is certain to succeed. This draws no random numbers."""
        if self.out_of_reach:
            nodes = tuple(node for node in nodes if not (node in self.excused and self.is_absent(node, nodes[0])))
        if self.refused_pairs or self.env.now < self._late_until or self._is_unreliable(nodes, PORT_CONTROL):
            return False
        if self.peers.down and self.peers.has_outage_among(nodes):
            return False
        disturbed = self.disturbed_hosts
        return not disturbed or all(node not in disturbed or node in self.excused for node in nodes)

    def is_absent(self, node: str, sender: str) -> bool:
        """Return whether `node` is off or out of reach in a long run, and nothing else affects `sender`'s packets."""
        if self.out_of_reach and node in self.out_of_reach[sender]:
            return True
        if self.env.now < FIRST_HOUR or self.hosts[node].up:
            return False
        return not self._is_unreliable((sender, node), PORT_CONTROL)

    def _is_unreliable(self, nodes: Collection[str], port: int) -> bool:
        """Return whether a packet to `port` can be lost or delayed between two of `nodes` that are up."""
        if self.lossy or self.exact:
            return True
        return bool(self.rules) and any(rule.port in (0, port) and rule.affects(nodes) for rule in self.rules)

    def disturbed_for_gossip(self, node: str) -> Collection[str] | None:
        """Return the hosts that cannot gossip with `node`, or None if any of its exchanges could fail."""
        disturbed = self.disturbed_hosts
        if node in disturbed:
            return None
        if self.out_of_reach:
            disturbed = disturbed | self.out_of_reach[node]
        elif self._is_unreliable(self.hosts, PORT_GOSSIP):
            return None
        if self.ciphers is None:
            return disturbed
        return {**disturbed, **self.ciphers.incompatible_hosts(node)}

    def set_health(self, node: str, healthy: bool) -> None:
        """Record whether a host is healthy: up, responsive and without a disk fault."""
        was_healthy = node not in self.disturbed_hosts
        if healthy != was_healthy:
            others = (name for name in self.disturbed_hosts if name != node)
            self.disturbed_hosts = dict.fromkeys(others if healthy else (*others, node))

    # -- finding the cause of a timeout --
    def record_silence(self, node: str, seq: int, receiver: str | None = None, port: int = 0) -> None:
        """Record that event `seq` cut `node` off from `receiver` (default: all hosts) on `port` (default: all)."""
        self._silences.setdefault(node, []).append((self.env.now, seq, receiver, port))

    def silence_cause(self, node: str, by: str, since: Micros, port: int = PORT_CONTROL) -> int:
        """Return the seq of the event that cut `node` off from the host `by` at or after `since`, or 0 if none did.

        An event before `since` also counts while its effect lasts: the node is still off, or the link is still blocked.
        As a last resort, return an event that cut the node off from a third host, because that host may be a relay.
        """
        fallback = 0
        host = self.hosts[node]
        link = self._links.get((node, by, port))
        is_off = not (host.up and host.serves)
        is_blocked = link is not None and link.blocked
        for at, seq, receiver, silenced_port in reversed(self._silences.get(node, ())):
            if silenced_port not in (0, port):
                continue
            is_recent = at >= since
            if not (is_recent or is_off or is_blocked):
                break
            if receiver is None and (is_off or is_recent):
                return seq
            if receiver == by and (is_blocked or is_recent):
                return seq
            if is_recent:
                fallback = fallback or seq
        return fallback

    # -- hosts --
    def close_connections(self, node: str) -> None:
        """Drop the stalled stream messages to and from a host that went off."""
        if self.guard is not None:
            self.guard.forget(node)
        if not self.has_power(node):
            self.peers.power_lost[node] = self.env.now
        for link in self._links.values():
            if node in (link.src, link.dst):
                link.close_connections()

    def reset_connections(self, node: str, cause: int) -> None:
        """Reset all connections to a node whose engine died or is starting after a power loss.

        A reachable host sees the reset after the node's earlier messages. Other hosts see it once they are reachable.
        """
        self.peers.wake(cause)
        for name, host in self.hosts.items():
            if name != node and host.up:
                self._reset(name, node, cause)

    def _reset(self, name: str, node: str, cause: int) -> None:
        """Send a reset from `node` to `name`. A rule for a port stops it only if the rule also blocks replies."""
        link = self.link(node, name)
        extra = 0
        for rule in self.rules:
            if not _matches_port(rule, link.port) or (rule.port and not self._is_blocked(link, REPLY)):
                continue
            action, value = rule.verdict(node, name, True, self.env.now) or ("", 0)
            if action == "drop":
                rule.effect_count += 1
                self._blocked_resets[name, node] = cause
                return
            extra += value if action == "delay" else 0
        self.peers.closed.add((name, node))
        delay = link.ordered_delay(self.env.now, link.draw_latency() + extra)
        timeout = simpy.Timeout(self.env, delay, (self.hosts[name], node, cause))
        timeout.callbacks.append(_deliver_reset)


def _retransmit_delay(link: NetworkLink, loss: float, loss_rules: Sequence[NetworkRule]) -> Micros:
    """Draw a stream message's retransmission delay, and credit it to the rules that lose packets."""
    extra = link.draw_retransmit_delay(loss)
    if extra:
        for rule in loss_rules:
            rule.effect_count += 1
    return extra


def _deliver_reset(event: Any) -> None:
    host, node, cause = event.value
    if host.up:
        host.on_connection_reset(node, cause)
