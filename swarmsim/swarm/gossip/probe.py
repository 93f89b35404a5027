"""The failure detector: pings one other member each second (memberlist state.go `probe`, `probeNode`; SWIM section 4).

Members take turns in a shuffled list. Without an ack within 500 ms, three *helpers* are asked to ping the member, and
TCP is tried as well. Without an answer by the end of the second, the member is suspected. If a node's probes fail while
those of others succeed, its probes take up to eight times as long (`awareness`).

Probing a healthy member changes nothing, so those probes are skipped unless `exact` is set. The timer is set only for
the next turn of a member that is suspected or *uncertain* (a fault may keep it from answering). In between, the list
advances as if every probe had been sent, and only members that need a probe are given positions in it. When probing
resumes after a pause, the current position in the list is drawn at random.
"""

from collections.abc import Sequence

from swarmsim.machine import DATAGRAM, REPLY, STREAM, Address, Outbox
from swarmsim.trace.events import PeerSuspected, ProbeRescued
from . import membership, spread
from .messages import Ack, IndirectPing, Nack, Ping, Statement, StreamAck, StreamPing, Suspect
from .state import ALIVE, SUSPECT, GossipMember, GossipState, IndirectProbe, Probe, Prober, record_aside, sample


# ---- choosing the next member --------------------------------------------------------------------------
def schedule(state: GossipState, out: Outbox) -> None:
    """Set the timer for the next member that needs a probe, or cancel it if there is none."""
    prober = state.prober
    if prober.current is not None:
        return  # probes run one at a time, and the end of this one schedules the next
    state.catch_up(out.now)
    _forget_dead(state)
    candidates = _members_to_probe(state)
    if not candidates:
        if prober.length:
            prober.length = 0
            out.cancel_timer("probe")
        return
    if not prober.length:  # probing was paused
        prober.tick = prober.next_unscored_tick
        _start_round(state, out.rng.randrange(len(state.live_others())))
    _advance(state, prober.next_unscored_tick)
    upcoming = []
    for name in candidates:
        if name not in prober.positions:
            _assign_position(prober, name, out)
        if prober.positions[name] >= prober.index:
            upcoming.append(prober.positions[name])
    next_position = min(upcoming, default=prober.length)  # the default is the start of the next round
    tick = prober.tick + next_position - prober.index
    out.set_timer("probe", max(0, state.probe_phase + tick * state.config.probe_interval - out.now))


def _needs_probe(state: GossipState, member: GossipMember) -> bool:
    """Return whether probing this member can change anything."""
    if member.state is SUSPECT:
        return True
    return member.state is ALIVE and (state.exact or state.is_uncertain(member.name))


def _members_to_probe(state: GossipState) -> Sequence[str]:
    if state.exact or state.uncertain is None:
        return state.live_others()
    names = dict.fromkeys((*state.not_alive, *state.uncertain))
    return [name for name in names if name in state.members and _needs_probe(state, state.members[name])]


def _advance(state: GossipState, tick: int) -> None:
    """Move past the turns before `tick`, whose probes were skipped."""
    prober = state.prober
    prober.index += tick - prober.tick
    prober.tick = tick
    if prober.index >= prober.length:
        _start_round(state, prober.index - prober.length)


def _start_round(state: GossipState, index: int) -> None:
    """Start a new round in a new order (state.go `resetNodes`). Positions are assigned only when needed."""
    prober = state.prober
    prober.length = max(1, len(state.live_others()))
    prober.index = index % prober.length
    prober.positions, prober.names_by_position = {}, {}


def _forget_dead(state: GossipState) -> None:
    """Remove dead members from the list, so that the following members move up."""
    prober = state.prober
    for name in [name for name in state.not_alive if name in prober.positions and not state.is_live(name)]:
        removed = prober.positions.pop(name)
        if removed >= prober.index:
            prober.length = max(1, prober.length - 1)
            prober.positions = {other: i - 1 if i > removed else i for other, i in prober.positions.items()}
        prober.names_by_position = {position: other for other, position in prober.positions.items()}


def _assign_position(prober: Prober, name: str, out: Outbox) -> None:
    """Assign a random free position. A member that joined during this round makes the list longer."""
    if len(prober.names_by_position) == prober.length:
        prober.length += 1
    position = out.rng.randrange(prober.length)
    while position in prober.names_by_position:
        position = out.rng.randrange(prober.length)
    prober.positions[name] = position
    prober.names_by_position[position] = name


# ---- the prober ----------------------------------------------------------------------------------------
def on_timer(state: GossipState, out: Outbox) -> None:
    """Handle the prober's timer: start a probe, ask helpers, or end the probe, depending on its stage."""
    current = state.prober.current
    if current is None:
        _take_turn(state, out)
    elif not current.asked_helpers:
        _send_indirect_pings(state, current, out)
    else:
        if current.stream_answered:
            record_aside(ProbeRescued(state.node, current.target, "", "TCP"), out)
        else:
            _fail(state, current, out)
        _end(state, out, health_delta=-1 if current.stream_answered else 0)
        _take_turn(state, out)  # the end of a failed probe coincides with a tick


def _end(state: GossipState, out: Outbox, health_delta: int) -> None:
    """End the current probe. The ticks that passed while it ran are skipped. A lower health score is better."""
    prober = state.prober
    prober.current = None
    prober.tick = prober.next_unscored_tick = max(prober.tick, state.next_probe_tick(out.now))
    state.awareness.change(health_delta)


def _take_turn(state: GossipState, out: Outbox) -> None:
    """Probe the member whose turn it is, if there is one and it needs a probe. Otherwise, set the timer again."""
    prober = state.prober
    state.catch_up(out.now)
    _forget_dead(state)
    tick, time_since_tick = divmod(out.now - state.probe_phase, state.config.probe_interval)
    if prober.length and time_since_tick == 0:
        _advance(state, tick)
        target = state.members.find(prober.names_by_position.get(prober.index, ""))
        if target is not None and _needs_probe(state, target):
            prober.index += 1
            prober.tick += 1
            prober.next_unscored_tick = prober.tick
            _ping(state, target, out)
            return
    schedule(state, out)


def _ping(state: GossipState, target: GossipMember, out: Outbox) -> None:
    """Start a probe. A suspect is sent the suspicion, so that it can refute it (Lifeguard's buddy system)."""
    config = state.config
    deadline = out.now + state.awareness.scale_timeout(config.probe_interval)
    probe = Probe(state.new_seq(), target.name, target.incarnation, deadline)
    state.prober.current = probe
    statements: tuple[Statement, ...]
    if target.state is SUSPECT and config.notify_suspects:
        statements = (Suspect(target.name, target.incarnation, state.node),)
    else:
        statements = piggyback(state, out)
    ping = Ping(probe.seq, target.name, target.incarnation.born, statements)
    out.send(Address(target.name, "gossip"), ping, DATAGRAM)
    out.set_timer("probe", config.probe_timeout, awaits=target.name)


def _send_indirect_pings(state: GossipState, probe: Probe, out: Outbox) -> None:
    """Send SWIM's ping-req to the helpers, and memberlist's TCP ping to the target."""
    probe.asked_helpers = True
    alive = state.others(lambda member: member.state is ALIVE, exclude=probe.target)
    wants_nack = probe.deadline - out.now > state.config.probe_timeout  # only if it can arrive before the deadline
    helpers = sample(out.rng, alive, state.config.indirect_checks)
    probe.helper_count = len(helpers)
    for helper in helpers:
        request = IndirectPing(probe.seq, probe.target, probe.incarnation.born, wants_nack, piggyback(state, out))
        out.send(Address(helper, "gossip"), request, DATAGRAM)
    if state.config.stream_pings:
        ping = StreamPing(probe.seq, probe.target, probe.incarnation.born)
        out.send(Address(probe.target, "gossip"), ping, STREAM)
    out.set_timer("probe", probe.deadline - out.now, awaits=probe.target)


def _fail(state: GossipState, probe: Probe, out: Outbox) -> None:
    """Suspect the target. Each missing nack worsens this node's health score, and so does having no helpers."""
    state.awareness.change(probe.helper_count - probe.nacks if probe.helper_count else 1)
    member = state.members[probe.target]
    if not member.live:
        return
    accusation = Suspect(probe.target, probe.incarnation, state.node)
    if probe.incarnation >= member.incarnation:
        out.blame(probe.target, member.alive_since)
        if not member.reported:
            state.set_member(member._replace(reported=True))
            out.emit(PeerSuspected(state.node, probe.target))
    membership.suspect_node(state, accusation, out)


def on_ack(state: GossipState, sender: str, seq: int, out: Outbox) -> None:
    """End the probe on any ack before the deadline, from the target or a helper. As a helper, relay the ack."""
    request = state.prober.helping.pop(seq, None)
    if request is not None:
        out.cancel_timer(("help", seq))
        if out.now <= request.until:
            ack = Ack(request.seq, piggyback(state, out))
            out.send(Address(request.requester, "gossip"), ack, DATAGRAM)
        return
    current = state.prober.current
    if current is not None and current.seq == seq and out.now < current.deadline:
        if sender != current.target:
            record_aside(ProbeRescued(state.node, current.target, sender, ""), out)
        _end(state, out, health_delta=-1)
        out.cancel_timer("probe")
        schedule(state, out)


def on_nack(state: GossipState, src: Address, message: Nack, out: Outbox) -> None:
    """Count a helper's nack. The target may still answer."""
    current = state.prober.current
    if current is not None and current.seq == message.seq:
        current.nacks += 1


def on_stream_ack(state: GossipState, src: Address, message: StreamAck, out: Outbox) -> None:
    """Note a TCP ack. It counts only at the deadline, because state.go `probeNode` checks the fallback last."""
    current = state.prober.current
    if current is not None and current.seq == message.seq:
        current.stream_answered = True


# ---- answering probes and helping with them ------------------------------------------------------------
def on_ping(state: GossipState, src: Address, message: Ping, out: Outbox) -> None:
    """Answer, unless the ping is for another run of this daemon (net.go `handlePing` ignores other names)."""
    if message.target == state.node and message.born == state.incarnation.born:
        out.send(src, Ack(message.seq, piggyback(state, out)), DATAGRAM)


def on_stream_ping(state: GossipState, src: Address, message: StreamPing, out: Outbox) -> None:
    if message.target == state.node and message.born == state.incarnation.born:
        out.send(src, StreamAck(message.seq), REPLY)


def on_indirect_ping(state: GossipState, src: Address, message: IndirectPing, out: Outbox) -> None:
    """Ping the target on another node's behalf (net.go `handleIndirectPing`)."""
    _forget_expired_requests(state.prober, out)
    seq = state.new_seq()
    state.prober.helping[seq] = IndirectProbe(src.node, message.seq, out.now + state.config.probe_timeout)
    ping = Ping(seq, message.target, message.born, piggyback(state, out))
    out.send(Address(message.target, "gossip"), ping, DATAGRAM)
    if message.nack:
        out.set_timer(("help", seq), state.config.probe_timeout)


def on_help_timeout(state: GossipState, seq: int, out: Outbox) -> None:
    """Send a nack, so that the requester knows that the failure is not on its own side."""
    request = state.prober.helping.pop(seq, None)
    if request is not None:
        out.send(Address(request.requester, "gossip"), Nack(request.seq, piggyback(state, out)), DATAGRAM)


def _forget_expired_requests(prober: Prober, out: Outbox) -> None:
    for seq in [seq for seq, request in prober.helping.items() if request.until < out.now]:
        del prober.helping[seq]


def piggyback(state: GossipState, out: Outbox) -> tuple[Statement, ...]:
    """Take the statements to attach to a probe's packet, memberlist's own first (state.go `sendMsg`)."""
    return spread.fetch(state, state.config.packet_size - 90, out.now)  # leave room for the probe's own message
