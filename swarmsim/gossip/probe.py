"""The failure detector: each second one other member is pinged (memberlist state.go `probe`, `probeNode`;
SWIM section 4).

Members are taken from a shuffled list in turn. No ack within 500 ms: three others are asked to ping in our
stead, and TCP is tried beside; nothing by the end of the second: the member is suspected. A node whose probes fail
where others' succeed doubts itself: its probes last up to eight times as long (`awareness`).

A probe of a healthy member changes nothing, so it is skipped: the timer is set for the next turn of a member
that is *uncertain* (`out.quiet` does not vouch for it) or suspected, and for none when there is no such
member. The list goes on in between as if every second had been used, and only those whose turn matters have
been given their places in it. When probing begins again after a pause, the place in the list is drawn anew,
which is what an observer who comes at random finds.
`exact` sends every probe.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..machine import DATAGRAM, REPLY, STREAM, Address, Outbox
from ..trace.events import PeerSuspected
from . import membership, spread
from .messages import Ack, IndirectPing, Nack, Ping, Statement, StreamAck, StreamPing, Suspect
from .state import ALIVE, SUSPECT, Helping, Member, Probe, Prober, State, sample


# ---- whose turn it is ----------------------------------------------------------------------------------
def schedule(state: State, out: Outbox) -> None:
    """Set the timer for the next turn that matters, or none."""
    prober = state.prober
    if prober.current is not None:
        return  # it is serial: the end of that probe plans the next
    state.catch_up(out.now)
    _forget_dead(state)
    wanted = _who_matters(state)
    if not wanted:
        if prober.length:
            prober.length = 0
            out.cancel_timer("probe")
        return
    interval, coming = state.config.probe_interval, prober.counted
    if not prober.length:
        prober.tick = coming
        _begin_list(state, out.rng.randrange(len(state.live_others())))
    _advance(state, coming)
    for name in wanted:
        if name not in prober.places:
            _give_place(prober, name, out)
    ahead = min((prober.places[name] for name in wanted if prober.places[name] >= prober.index), default=prober.length)
    turn = prober.tick + ahead - prober.index
    out.set_timer("probe", max(0, state.probe_phase + turn * interval - out.now))


def _matters(state: State, member: Member) -> bool:
    """May a probe of this member change anything?"""
    if member.state is SUSPECT:
        return True
    return member.state is ALIVE and (state.exact or state.doubts(member.name))


def _who_matters(state: State) -> Sequence[str]:
    if state.exact or state.uncertain is None:
        return state.live_others()
    names = dict.fromkeys((*state.odd, *state.uncertain))
    return [name for name in names if name in state.members and _matters(state, state.members[name])]


def _advance(state: State, tick: int) -> None:
    """Use the turns before `tick`, whose probes were skipped."""
    prober = state.prober
    prober.index += tick - prober.tick
    prober.tick = tick
    if prober.index >= prober.length:
        _begin_list(state, prober.index - prober.length)


def _begin_list(state: State, index: int) -> None:
    """state.go `resetNodes`: all live members in a new order, in which only those that matter get their places."""
    prober = state.prober
    prober.length = max(1, len(state.live_others()))
    prober.index = index % prober.length
    prober.places, prober.taken = {}, {}


def _forget_dead(state: State) -> None:
    """Their turns go to whoever is next in the list."""
    prober = state.prober
    for name in [name for name in state.odd if name in prober.places and not state.live(name)]:
        gone = prober.places.pop(name)
        if gone >= prober.index:
            prober.length = max(1, prober.length - 1)
            prober.places = {other: place - (place > gone) for other, place in prober.places.items()}
        prober.taken = {place: other for other, place in prober.places.items()}


def _give_place(prober: Prober, name: str, out: Outbox) -> None:
    """Any that is free. Who has joined since the list began makes it longer."""
    if len(prober.taken) == prober.length:
        prober.length += 1
    place = out.rng.randrange(prober.length)
    while place in prober.taken:
        place = out.rng.randrange(prober.length)
    prober.places[name], prober.taken[place] = place, name


# ---- the prober ----------------------------------------------------------------------------------------
def rang(state: State, out: Outbox) -> None:
    """The one timer of the prober: a turn, the time for help, or the end of a probe."""
    current = state.prober.current
    if current is None:
        _turn(state, out)
    elif not current.indirect:
        _ask_others(state, current, out)
    else:
        if not current.stream_answered:
            _fail(state, current, out)
        _end(state, out, -1 if current.stream_answered else 0)
        _turn(state, out)  # the end of a failed probe is a tick


def _end(state: State, out: Outbox, health: int) -> None:
    """No other probe has begun meanwhile, however long this one took."""
    prober = state.prober
    prober.current = None
    prober.tick = prober.counted = max(prober.tick, state.coming_probe(out.now))
    state.awareness.change(health)


def _turn(state: State, out: Outbox) -> None:
    prober = state.prober
    state.catch_up(out.now)
    _forget_dead(state)
    since = out.now - state.probe_phase
    if prober.length and since % state.config.probe_interval == 0:
        _advance(state, since // state.config.probe_interval)
        target = state.members.find(prober.taken.get(prober.index, ""))
        if target is not None and _matters(state, target):
            prober.index += 1
            prober.tick += 1
            prober.counted = prober.tick
            _ping(state, target, out)
            return
    schedule(state, out)


def _ping(state: State, target: Member, out: Outbox) -> None:
    """A suspected member is told so, that it may refute at once (Lifeguard's buddy system)."""
    config = state.config
    deadline = out.now + state.awareness.stretch(config.probe_interval)
    probe = Probe(state.seq(), target.name, target.incarnation, deadline)
    state.prober.current = probe
    told: tuple[Statement, ...]
    if target.state is SUSPECT and config.tell_suspects:
        told = (Suspect(target.name, target.incarnation, state.node),)
    else:
        told = piggyback(state, out)
    ping = Ping(probe.seq, target.name, target.incarnation.born, told)
    out.send(Address(target.name, "gossip"), ping, DATAGRAM)
    out.set_timer("probe", config.probe_timeout, awaits=target.name)


def _ask_others(state: State, probe: Probe, out: Outbox) -> None:
    """SWIM's ping-req, and memberlist's TCP ping beside it."""
    probe.indirect = True
    alive = state.others(lambda member: member.state is ALIVE, but=probe.target)
    in_time = probe.deadline - out.now > state.config.probe_timeout
    helpers = sample(out.rng, alive, state.config.indirect_checks)
    probe.helpers = len(helpers)
    for helper in helpers:
        asked = IndirectPing(probe.seq, probe.target, probe.incarnation.born, in_time, piggyback(state, out))
        out.send(Address(helper, "gossip"), asked, DATAGRAM)
    if state.config.stream_pings:
        ping = StreamPing(probe.seq, probe.target, probe.incarnation.born)
        out.send(Address(probe.target, "gossip"), ping, STREAM)
    out.set_timer("probe", probe.deadline - out.now, awaits=probe.target)


def _fail(state: State, probe: Probe, out: Outbox) -> None:
    """Each helper that has not even sent a nack is a reason to doubt oneself; so is to have had none."""
    state.awareness.change(probe.helpers - probe.nacks if probe.helpers else 1)
    member = state.members[probe.target]
    if not member.live:
        return
    accusation = Suspect(probe.target, probe.incarnation, state.node)
    if probe.incarnation >= member.incarnation and not member.reported:
        out.blame(probe.target, member.alive_since)
        state.believe(member._replace(reported=True))
        out.emit(PeerSuspected(state.node, probe.target))
    membership.suspect_node(state, accusation, out)


def on_ack(state: State, seq: int, out: Outbox) -> None:
    """Any ack before the deadline ends the probe: the target's own, or one that a helper relays."""
    helping = state.prober.helping.pop(seq, None)
    if helping is not None:
        out.cancel_timer(("help", seq))
        if out.now <= helping.until:
            ack = Ack(helping.seq, piggyback(state, out))
            out.send(Address(helping.requester, "gossip"), ack, DATAGRAM)
        return
    current = state.prober.current
    if current is not None and current.seq == seq and out.now < current.deadline:
        _end(state, out, -1)
        out.cancel_timer("probe")
        schedule(state, out)


def on_nack(state: State, src: Address, message: Nack, out: Outbox) -> None:
    """Says nothing of the target, which may still answer."""
    current = state.prober.current
    if current is not None and current.seq == message.seq:
        current.nacks += 1


def on_stream_ack(state: State, src: Address, message: StreamAck, out: Outbox) -> None:
    """Counts at the deadline only (state.go `probeNode`: the fallback's result is looked at last)."""
    current = state.prober.current
    if current is not None and current.seq == message.seq:
        current.stream_answered = True


# ---- the probed, and the helper ------------------------------------------------------------------------
def on_ping(state: State, src: Address, message: Ping, out: Outbox) -> None:
    """Answer, unless another run of this daemon is meant (net.go `handlePing`: a wrong name is ignored)."""
    if message.target == state.node and message.born == state.me.born:
        out.send(src, Ack(message.seq, piggyback(state, out)), DATAGRAM)


def on_stream_ping(state: State, src: Address, message: StreamPing, out: Outbox) -> None:
    if message.target == state.node and message.born == state.me.born:
        out.send(src, StreamAck(message.seq), REPLY)


def on_indirect_ping(state: State, src: Address, message: IndirectPing, out: Outbox) -> None:
    """Ping in another's stead (net.go `handleIndirectPing`)."""
    _forget_old(state.prober, out)
    seq = state.seq()
    state.prober.helping[seq] = Helping(src.node, message.seq, out.now + state.config.probe_timeout)
    ping = Ping(seq, message.target, message.born, piggyback(state, out))
    out.send(Address(message.target, "gossip"), ping, DATAGRAM)
    if message.nack:
        out.set_timer(("help", seq), state.config.probe_timeout)


def help_failed(state: State, seq: int, out: Outbox) -> None:
    """Whoever asked must know that it was not for its own sake."""
    helping = state.prober.helping.pop(seq, None)
    if helping is not None:
        out.send(Address(helping.requester, "gossip"), Nack(helping.seq, piggyback(state, out)), DATAGRAM)


def _forget_old(prober: Prober, out: Outbox) -> None:
    for seq in [seq for seq, helping in prober.helping.items() if helping.until < out.now]:
        del prober.helping[seq]


def piggyback(state: State, out: Outbox) -> tuple[Statement, ...]:
    """Statements that ride on a probe's packet, of memberlist's queue first (state.go `sendMsg`)."""
    return spread.fetch(state, state.config.packet_size - 90, out.now)
