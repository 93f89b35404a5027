"""The network: carries messages between hosts, asks its rules first, knows nothing of what it carries.

A message costs one event, which is its packet. Streams (gRPC over mutual TLS on TCP port 2377) arrive in
order, are resent when lost, stall while a rule swallows their packets, and are reset when the other end's process dies.
Datagrams (gossip, UDP 7946) are just lost. Service traffic (VXLAN, UDP 4789) is not simulated packet by packet.

A stream is a TCP connection. It needs packets in both directions, because nothing is sent on without acknowledgements.
It also has a direction: a rule for a port blocks the connections that are opened *to* that port, with their replies.
The connections between managers outlast a fault, and may stay down after it: see `peers`.

*Rules* (installed by faults) are asked in the order of their installation. The first that drops a packet has the last
word on it; of those that let it pass, delays add up and losses combine, for faults overlap freely.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Iterable, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Protocol

import simpy

from ..api.values import Micros
from ..machine import ASIDE, REPLY, STREAM, Address, Disturbed, Transport
from ..trace.events import MessageDropped
from ..trace.recorder import Trace
from . import rng
from .clock import Clock, Happening
from .links import PORT_CONTROL, PORT_GOSSIP, RESEND_TIMES, SYN_TIMES, Latency, Link, Normal, Way
from .peers import Peers

if TYPE_CHECKING:
    from .host import Host


#: A stream that is late by less than this changes nothing: heartbeats are further apart.
LATE: Micros = 1_000_000
#: Before the first request of a connection can be sent: one for TCP's handshake and one for that of TLS 1.3.
HANDSHAKE_ROUND_TRIPS = 2


class Rule(Protocol):
    """What a fault installs. `cause`: the seq of its FaultStarted event."""

    entry: str
    cause: int
    port: int  # it concerns packets to this port only; 0: to all
    protocol: str  # of that port: tcp, udp, or "" for both
    hits: int  # how many packets it has dropped, held up or copied

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        """Of one packet: None (pass), ("drop", why), ("delay", micros), ("duplicate", micros), ("lose", share).

        May throw dice, so it is asked once for each packet. A duplicate comes that much later than the first copy;
        TCP throws it away.
        """

    def blocks(self, src: str, dst: str) -> bool:
        """Would it drop whatever goes that way? Throws no dice."""

    def touches(self, nodes: Collection[str]) -> bool:
        """Could it befall a packet from one of these to another?"""


class Guard(Protocol):
    """What keeps apart who may not speak to one another, though packets pass between them."""

    def refusal(self, packet: Packet) -> Exception | None:
        """Why the call in it is not served."""

    def dials(self, packet: Packet) -> bool:
        """Does the call in it have to open a connection first?"""

    def connect(self, name: str, cause: int) -> None:
        """The manager of that host connects with the others."""

    def parted(self, src: str, dst: str, cause: int) -> Any:
        """Why two managers cannot connect now; None: they can."""

    def peer(self, src: str, dst: str) -> object:
        """Identifies the member on `dst` to which the manager on `src` keeps a connection; None if it keeps none."""

    def forget(self, name: str) -> None:
        """The manager of that host has ended."""

    def reconnect(self, src: str, dst: str, cause: int) -> None:
        """A way that was closed is open again: what stood on it is made anew."""


class Ciphers(Protocol):
    """Who has no key to read whose gossip."""

    def reads(self, src: str, dst: str) -> bool:
        """Can `dst` read what `src` sends?"""

    def strangers(self, name: str) -> dict[str, None]:
        """With whom it cannot talk."""


class Observer(Protocol):
    """Is told of packets, and changes nothing."""

    def sent(self, packet: Packet, delay: Micros, arrives: bool) -> None:
        """A packet leaves now. If it `arrives`, it does so after `delay`."""

    def discarded(self, packet: Packet, due: Micros) -> None:
        """A packet that would have arrived at `due` is destroyed on its way."""


class Packet(Happening):
    """Its arrival is an event of the simulation."""

    __slots__ = ("body", "cause", "dst", "kind", "src")

    def __init__(self, src: Address, dst: Address, kind: int, body: Any, cause: int) -> None:
        self.src = src
        self.dst = dst
        self.kind = kind  # MESSAGE, CALL, ANSWER, REFUSED
        self.body = body
        self.cause = cause

    def copy(self) -> Packet:
        return Packet(self.src, self.dst, self.kind, self.body, self.cause)


MESSAGE, CALL, ANSWER, REFUSED = range(4)
#: Who speaks over a connection that stands between two managers.
PEERS = "raft"
#: Where a session's stream ends: at the agent, or at the manager that relays it.
SESSION_ENDS = ("agent", "api")


def port_of(machine: str) -> int:
    """Where it is heard, and hears others."""
    return PORT_GOSSIP if machine == "gossip" else PORT_CONTROL


def _is_for_peer(packet: Packet) -> bool:
    """Does it use the connection that its manager keeps to another: from Raft to Raft, or a forwarded request?"""
    if packet.src.machine == PEERS:
        return packet.dst.machine == PEERS and packet.kind in (MESSAGE, CALL)
    return packet.src.machine == "api" and packet.kind == CALL


def _concerns(rule: Rule, port: int, stream: bool = True) -> bool:
    return not rule.port or (rule.port == port and rule.protocol in ("", "tcp" if stream else "udp"))


class Network:
    """All hosts, the links between them (made when first used), the rules in force."""

    def __init__(
        self,
        env: Clock,
        trace: Trace,
        seed: int,
        latency: Latency = (200, 1_000),
        loss: float = 0.0,
        ways: Sequence[Way] = (),
    ) -> None:
        self.env = env
        self.trace = trace
        self.seed = seed
        self.latency = latency
        self.loss = loss
        self.ways = ways  # where latency or loss differ; later ones win
        self.lossy = bool(loss) or any(way.loss for way in ways)
        self.hosts: dict[str, Host] = {}
        self.exact = False  # nothing is skipped: every heartbeat and probe is sent
        #: All disks keep their promises, and all rules are in force: software that panics shows a bug of ours.
        self.trusted = True
        #: Streams need packets in both directions. False for a Raft group by itself, whose messages travel one way.
        self.acknowledged = True
        self.rules: list[Rule] = []
        self._arrival: list[Callable[[Any], None]] = [self._arrive]  # the callbacks of all packets
        self.guard: Guard | None = None
        self.backs_off = False  # a blocked connection waits for TCP and gRPC, and not only for the fault's end
        self.peers = Peers(self)
        self.observer: Observer | None = None
        self.ciphers: Ciphers | None = None  # only while some cannot read others' gossip
        self.apart: dict[tuple[str, str], Any] = {}  # managers that cannot connect -> the error
        self.sleepers: dict[Address, None] = {}  # machines to wake when the network changes
        #: Hosts that are off, do not serve, or have a troubled disk. Replaced, not changed: nodes keep what they saw.
        self.unwell: dict[str, None] = {}
        self._late_until: Micros = 0  # by when all that faults have held up has arrived
        self._links: dict[tuple[str, str, int], Link] = {}  # by port: gossip moves, blocks and loses nothing else
        self._gossip: dict[str, Random] = {}  # sender -> latencies of its gossip
        self._unaware: dict[tuple[str, str], int] = {}  # who was cut off when the connections to a node were reset
        self._silences: dict[str, list[tuple[Micros, int, str | None, int]]] = {}  # node -> (at, seq, heard by, port)

    def link(self, src: str, dst: str, port: int = PORT_CONTROL) -> Link:
        found = self._links.get((src, dst, port))
        if found is None:
            latency, loss = self._way(src, dst)
            gossip = port == PORT_GOSSIP
            found = self._links[src, dst, port] = Link(
                src,
                dst,
                self._gossip_dice(src) if gossip else rng.stream(self.seed, "latency", src, dst),
                partial(rng.stream, self.seed, "loss of gossip" if gossip else "loss", src, dst),
                latency,
                loss,
                port,
            )
        return found

    def _way(self, src: str, dst: str) -> tuple[Latency, float]:
        """Latency and loss from host to host."""
        latency, loss = self.latency, self.loss
        for way in self.ways:
            if way.concerns(src, dst):
                latency = latency if way.latency is None else way.latency
                loss = loss if way.loss is None else way.loss
        return latency, loss

    # -- carrying --
    def carry(self, packet: Packet, transport: Transport, connected: bool = False) -> None:
        """Take a packet on its way (or lose it). `connected`: the handshake that it had to wait for is done."""
        src, dst = packet.src.node, packet.dst.node
        if src == dst:
            self._bring(packet, 0)
            return
        gossip = packet.dst.machine == "gossip"
        if gossip and self.ciphers is not None and not self.ciphers.reads(src, dst):
            return  # the receiver drops what no key of its opens
        if gossip and not self.rules and not self.lossy:
            self._bring(packet, self._draw_for_gossip(src, dst))
            return
        port = PORT_GOSSIP if gossip else PORT_CONTROL
        link = self._links.get((src, dst, port)) or self.link(src, dst, port)
        delay = link.low + int(link.rng.random() * link.high) if link.normal is None else link.draw()
        stream = transport is STREAM or transport is REPLY
        if transport is STREAM and self.backs_off and _is_for_peer(packet) and self.peers.holds(packet):
            self._count_held(link, packet, delay)
            return
        if (self.rules or self.lossy) and transport is not ASIDE:
            if packet.kind == CALL and not connected and self._waits_for_handshake(link, packet):
                return
            extra = self._judge(link, packet, REPLY if packet.kind in (ANSWER, REFUSED) else transport, delay)
            if extra is None:
                if self.observer is not None:
                    self.observer.sent(packet, delay, arrives=False)
                return
            delay += extra
        if stream and not gossip:  # there each exchange is a connection of its own
            delay = link.in_order(self.env.now, delay)
        self._bring(packet, delay)

    def _count_held(self, link: Link, packet: Packet, delay: Micros) -> None:
        """A packet waits for a connection between managers. If a rule blocks that, the rule has hit it."""
        for rule in self.peers.blocking(link.src, link.dst)[:1]:
            rule.hits += self.has_power(link.dst)
            self._close(link, rule, rule.entry)
        if self.observer is not None:
            self.observer.sent(packet, delay, arrives=False)

    def refuse(self, packet: Packet) -> None:
        """There is no connection for it: a call fails at once, and a message is lost."""
        if packet.kind == CALL:
            cause = self.silenced(packet.dst.node, packet.src.node, self.env.now) or packet.cause
            refusal = Packet(packet.dst, packet.src, REFUSED, packet.body.id, cause)
            refusal.callbacks = self._arrival
            self.env.post(refusal, 0)

    def _gossip_dice(self, src: str) -> Random:
        """One stream for each sender, for gossip goes from all to all; and it moves no other packet."""
        dice = self._gossip.get(src)
        if dice is None:
            dice = self._gossip[src] = rng.stream(self.seed, "latency of gossip", src)
        return dice

    def _draw_for_gossip(self, src: str, dst: str) -> Micros:
        """As the link would, which is not made while nothing can happen to a packet."""
        latency = self._way(src, dst)[0] if self.ways else self.latency
        if isinstance(latency, Normal):
            return latency.draw(self._gossip_dice(src))
        return latency[0] + int(self._gossip_dice(src).random() * (latency[1] - latency[0] + 1))

    def _bring(self, packet: Packet, delay: Micros) -> None:
        packet.callbacks = self._arrival
        self.env.post(packet, delay)
        if self.observer is not None:
            self.observer.sent(packet, delay, arrives=True)

    def in_flight(self, machine: str, nodes: Iterable[str], peers: Iterable[str]) -> list[tuple[Micros, Packet]]:
        """The packets from `machine` on the nodes to `machine` on the peers, with their times of arrival, in order."""
        srcs, dsts = ({Address(node, machine) for node in side} for side in (nodes, peers))
        packets = ((due, event) for due, event in self.env.pending() if type(event) is Packet and event.callbacks)
        return [(due, packet) for due, packet in packets if packet.src in srcs and packet.dst in dsts]

    def discard(self, packet: Packet, due: Micros) -> None:
        """Destroy one of the packets that are `in_flight`."""
        packet.callbacks = []
        if self.observer is not None:
            self.observer.discarded(packet, due)

    def _waits_for_handshake(self, link: Link, packet: Packet) -> bool:
        """Hold back a call that opens a connection while loss and delay, in either direction, slow its handshake.

        It is never sent if its caller gives up or ends before that.
        """
        if self.guard is None or not self.guard.dials(packet) or self._blocked(link, STREAM):
            return False
        ways = (link, self.link(link.dst, link.src)) * HANDSHAKE_ROUND_TRIPS
        wait = sum(self._hold_up(way) for way in ways)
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

    def _hold_up(self, link: Link) -> Micros:
        """How much later than usual one TCP segment arrives, on a connection that no rule blocks."""
        loss, extra, losing = link.loss, 0, []
        for rule in self.rules:
            if not _concerns(rule, link.port):
                continue
            what, value = rule.verdict(link.src, link.dst, True, self.env.now) or ("", 0)
            if what == "delay":
                extra += value
                rule.hits += bool(value)
            elif what == "lose":
                loss = 1 - (1 - loss) * (1 - value)
                if value:
                    losing.append(rule)
        return extra + _resends(link, loss, losing) if loss else extra

    def blocks(self, rule: Rule, src: str, dst: str, port: int = PORT_CONTROL, transport: Transport = STREAM) -> bool:
        """Does this rule block the connection that a stream's message from `src` to `dst` uses?"""
        if not _concerns(rule, port):
            return False
        if rule.port:
            return rule.blocks(dst, src) if transport is REPLY else rule.blocks(src, dst)
        return rule.blocks(src, dst) or (self.acknowledged and rule.blocks(dst, src))

    def _blocked(self, link: Link, transport: Transport) -> bool:
        return any(self.blocks(rule, link.src, link.dst, link.port, transport) for rule in self.rules)

    def _judge(self, link: Link, packet: Packet, transport: Transport, delay: Micros) -> Micros | None:
        """Extra delay by rules and loss, or None when the packet does not arrive (now)."""
        stream = transport is STREAM or transport is REPLY
        loss, extra, copies, losing = link.loss, 0, [], []
        if stream and self.lossy and (loss >= 1 or (self.acknowledged and self._way(link.dst, link.src)[1] >= 1)):
            return None  # the network is like that for the whole run, so there is nothing to wait for
        for rule in self.rules:
            if not _concerns(rule, link.port, stream):
                continue
            src, dst = (link.dst, link.src) if rule.port and transport is REPLY else (link.src, link.dst)
            verdict = rule.verdict(src, dst, stream, self.env.now)
            if verdict is None and stream and self.acknowledged and not rule.port and rule.blocks(dst, src):
                verdict = rule.verdict(dst, src, stream, self.env.now)  # no acknowledgement comes back
            if verdict is None:
                continue
            what, value = verdict
            if what == "drop":
                rule.hits += self.has_power(link.dst)
                self._close(link, rule, value)
                if self._is_call_to_manager(link, packet):
                    self.env.process(self._call_again(link, packet))
                elif stream:
                    pushed = packet.kind == MESSAGE and packet.dst.machine in SESSION_ENDS
                    link.stall(self.env.now, (packet, transport), pushed)
                return None
            if what == "delay":
                extra += value
                rule.hits += bool(value) and self.has_power(link.dst)
            elif what == "lose":
                loss = 1 - (1 - loss) * (1 - value)
                if value and self.has_power(link.dst):
                    losing.append(rule)
            elif what == "duplicate" and not stream:
                rule.hits += self.has_power(link.dst)
                copies.append(value)
        link.blocked = link.blocked and self._closed(link)  # for another protocol, or for other connections
        if loss and stream:
            return extra + _resends(link, loss, losing)
        for later in copies:  # each copy is lost or not for itself
            if not loss or link.passes(loss):
                self._bring(packet.copy(), delay + extra + later)
        if loss and not link.passes(loss):
            for rule in losing:
                rule.hits += 1
            self.trace.note("datagram lost", self.env.now, link.src, link.dst)
            return None
        return extra

    def _is_call_to_manager(self, link: Link, packet: Packet) -> bool:
        return self.backs_off and packet.kind == CALL and link.port == PORT_CONTROL and not _is_for_peer(packet)

    def _call_again(self, link: Link, packet: Packet) -> Generator[simpy.Event, Any, None]:
        """A blocked call passes with the first retransmission that finds the way open, if its caller still waits."""
        assert self.guard is not None, "a call to a manager without a swarm"
        began = self.env.now
        for after in SYN_TIMES[1:] if self.guard.dials(packet) else RESEND_TIMES:
            yield simpy.Timeout(self.env, began + after - self.env.now)
            caller = self.hosts[link.src].drivers.get(packet.src.machine)
            if caller is None or not caller.awaits(packet.body.id) or self.env.now >= packet.body.deadline:
                return
            if not self._blocked(link, STREAM):
                self.carry(packet, STREAM)
                return

    def has_power(self, node: str) -> bool:
        """A packet for a host without power is lost with or without a rule."""
        host = self.hosts[node]
        return host.up or host.refuses

    def _close(self, link: Link, rule: Rule, why: str) -> None:
        if not link.blocked:
            link.blocked = True
            seq = rule.cause
            if link.port != PORT_GOSSIP:
                seq = self.trace.record(MessageDropped(link.src, link.dst, why), self.env.now, rule.cause)
            self.silence(link.src, seq, link.dst, link.port)

    def _arrive(self, packet: Packet) -> None:
        host = self.hosts[packet.dst.node]
        if host.up:
            host.receive(packet)
        elif host.refuses and packet.kind == CALL:  # the machine is there, the process is not: connection refused
            port = port_of(packet.dst.machine)
            cause = self.silenced(packet.dst.node, packet.src.node, self.env.now, port) or packet.cause
            back = Packet(packet.dst, packet.src, REFUSED, packet.body.id, cause)
            self.carry(back, STREAM)

    # -- rules, and who must know that something changed --
    def install(self, rule: Rule) -> None:
        self.rules.append(rule)
        self.peers.installed[rule] = self.env.now
        self.disturb("", rule.cause)

    def remove(self, rule: Rule, cause: int = 0) -> None:
        """`cause`: the seq of the event that ended it."""
        self.rules.remove(rule)
        del self.peers.installed[rule]
        unaware, self._unaware = self._unaware, {}
        for (name, node), reset in unaware.items():
            if self.hosts[name].up and (self.hosts[node].up or self.hosts[node].refuses):
                self._reset(name, node, reset)
        self._release(cause or rule.cause)
        self.peers.record_delays(cause or rule.cause)
        self.held_up(max((link.stream_free_at for link in self._links.values()), default=0))
        self.disturb("", cause or rule.cause)

    def held_up(self, until: Micros) -> None:
        """A fault is over, and some messages are late until then: what is healthy can still fail."""
        self._late_until = max(self._late_until, until - LATE)

    def _release(self, cause: int) -> None:
        """Streams that stalled go on: the sender's retransmission timer finds the way open."""
        for link in [link for link in self._links.values() if link.blocked]:
            link.blocked = self._closed(link)
            if not link.blocked and self.guard is not None and link.port == PORT_CONTROL:
                self.guard.reconnect(link.src, link.dst, cause)
            for packet, transport in link.release(self.env.now, partial(self._still_blocked, link)):
                self.carry(packet, transport)

    def _still_blocked(self, link: Link, stalled: tuple[Packet, Transport]) -> bool:
        return self._blocked(link, stalled[1])

    def separates(self, packet: Packet) -> bool:
        """Would it need a connection that does not stand?"""
        if packet.dst.machine != PEERS or self.guard is None:
            return False
        return self.guard.parted(packet.src.node, packet.dst.node, packet.cause) is not None

    def open(self, src: str, dst: str) -> bool:
        """Are both hosts on, and can `src` connect to the managers' port of `dst`?"""
        blocked = (
            rule.blocks(src, dst) or (not rule.port and rule.blocks(dst, src))
            for rule in self.rules
            if _concerns(rule, PORT_CONTROL)
        )
        return self.hosts[src].up and self.hosts[dst].up and not any(blocked)

    def _closed(self, link: Link) -> bool:
        """Does a rule block anything on that link: datagrams, requests or replies?"""
        if any(rule.blocks(link.src, link.dst) for rule in self.rules if rule.port in (0, link.port)):
            return True
        return self._blocked(link, STREAM) or self._blocked(link, REPLY)

    def disturb(self, node: str, cause: int = 0) -> None:
        """A rule or a host changed, by event `cause`: wake the machines that sleep while all is quiet."""
        for address in list(self.sleepers):
            host = self.hosts[address.node]
            if host.up:
                host.wake(address.machine, Disturbed(node), cause)

    def quiet(self, *nodes: str) -> bool:
        """Must every healthy exchange among `nodes` succeed? (The dice of rules are not asked.)"""
        if self.apart or self.env.now < self._late_until or self._disturbed(nodes, PORT_CONTROL):
            return False
        if self.peers.down and self.peers.waits_among(nodes):
            return False
        unwell = self.unwell
        return not unwell or all(node not in unwell for node in nodes)

    def _disturbed(self, nodes: Collection[str], port: int) -> bool:
        """May a packet to that port get lost or late between two of them that are on?"""
        if self.lossy or self.exact:
            return True
        return bool(self.rules) and any(rule.port in (0, port) and rule.touches(nodes) for rule in self.rules)

    def unwell_in_gossip(self, node: str) -> Collection[str] | None:
        """Who cannot take part in gossip, as `node` finds; None: no exchange of its own is sure."""
        if node in self.unwell or self._disturbed(self.hosts, PORT_GOSSIP):
            return None
        return self.unwell if self.ciphers is None else {**self.unwell, **self.ciphers.strangers(node)}

    def condition(self, node: str, well: bool) -> None:
        """A host went on or off, its software takes part or not, its disk is troubled or not."""
        if well == (node in self.unwell):
            others = (name for name in self.unwell if name != node)
            self.unwell = dict.fromkeys(others if well else (*others, node))

    # -- who fell silent, for causes --
    def silence(self, node: str, seq: int, heard_by: str | None = None, port: int = 0) -> None:
        """`node` cannot be heard (by `heard_by`, or by anyone) because of event `seq`; on that port, or on all."""
        self._silences.setdefault(node, []).append((self.env.now, seq, heard_by, port))

    def silenced(self, node: str, by: str, since: Micros, port: int = PORT_CONTROL) -> int:
        """The event that silenced `node` (on its way to `by`, or altogether) at or after `since`; 0 if none.

        A silence that began earlier counts while it lasts: the node is off, or its way to `by` is closed. Where neither
        is found, an event that silenced it towards somebody else does, for that may be who stands in between.
        """
        best = 0
        host = self.hosts[node]
        link = self._links.get((node, by, port))
        off, closed = not (host.up and host.serves), link is not None and link.blocked
        for at, seq, heard_by, closed_port in reversed(self._silences.get(node, ())):
            if closed_port not in (0, port):
                continue
            if at < since and not off and not closed:
                break
            if heard_by is None and (off or at >= since):
                return seq
            if heard_by == by and (closed or at >= since):
                return seq
            if at >= since:
                best = best or seq
        return best

    # -- hosts --
    def hang_up(self, node: str) -> None:
        """A host went off: what its streams would have sent again, and what was on its way to it, is gone."""
        if self.guard is not None:
            self.guard.forget(node)
        if not self.has_power(node):
            self.peers.power_lost[node] = self.env.now
        for link in self._links.values():
            if node in (link.src, link.dst):
                link.hang_up()

    def reset_connections(self, node: str, cause: int) -> None:
        """A process died, or came back after a loss of power: nobody's connection to it is good any more.

        Every host that can be reached learns it, after all that its streams brought before; the others when they can.
        """
        for name, host in self.hosts.items():
            if name != node and host.up:
                self._reset(name, node, cause)

    def _reset(self, name: str, node: str, cause: int) -> None:
        """A reset is a single packet that is not acknowledged. A firewall stops it only if it allows no connection."""
        link = self.link(node, name)
        extra = 0
        for rule in self.rules:
            if not _concerns(rule, link.port) or (rule.port and not self._blocked(link, REPLY)):
                continue
            what, value = rule.verdict(node, name, True, self.env.now) or ("", 0)
            if what == "drop":
                rule.hits += 1
                self._unaware[name, node] = cause
                return
            extra += value if what == "delay" else 0
        self.peers.closed.add((name, node))
        delay = link.in_order(self.env.now, link.draw() + extra)
        timeout = simpy.Timeout(self.env, delay, (self.hosts[name], node, cause))
        timeout.callbacks.append(_lost)


def _resends(link: Link, loss: float, losing: Sequence[Rule]) -> Micros:
    """The extra time of a stream's message, counted as a hit of the rules that lose packets."""
    extra = link.resends(loss)
    for rule in losing:
        rule.hits += bool(extra)
    return extra


def _lost(event: Any) -> None:
    host, node, cause = event.value
    if host.up:
        host.lost(node, cause)
