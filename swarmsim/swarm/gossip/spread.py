"""The gossip tick: sends queued statements to three peers every 200 ms (memberlist state.go `gossip`).

Statements about members go to the whole cluster, with one fetch from the queue per recipient. Endpoint rows go to the
peers on their network, with one fetch for all recipients (networkdb cluster.go `gossip`).

While the cluster is *stable*, no packet can be lost and no node can change how a rumour spreads, so the rumour is
*planned*. Its origin simulates the epidemic without messages (`infect`), and sends each node a single packet at the
time when the first one would have arrived. That takes n - 1 messages instead of about 3 n log n, even if a hundred
nodes observe the same fact, because a rumour that will reach all nodes is not planned again
(`SharedGossipState.rumours`). If the cluster stops being stable, undelivered rumours are queued normally. With `exact`,
nothing is planned.
"""

from collections.abc import Hashable, Sequence
from heapq import heappop, heappush
from random import Random

from swarmsim.machine import DATAGRAM, Address, Micros, Outbox
from . import network_db
from .broadcast import ROW_OVERHEAD, ROW_PACKET_OVERHEAD, Queue, retransmit_limit
from .messages import Dead, NetworkEvent, NodeAddresses, Packet, Statement, TableEvent
from .state import DEAD, GossipState, sample, until_tick

#: Overheads in bytes: per statement about a member, per network event, and per packet of memberlist's.
MEMBER_OVERHEAD, EVENT_OVERHEAD, PACKET_OVERHEAD = 2, 3, 2


def fetch(state: GossipState, room: int, now: Micros) -> tuple[Statement, ...]:
    """Fill a packet with memberlist's own statements first, and then with NetworkDB's network events."""
    if not state.queue.items and not state.network_events.items:
        return ()
    limit = retransmit_limit(state.config.retransmit_mult, state.member_count(now))
    about_members, room = state.queue.fetch(MEMBER_OVERHEAD, room, limit)
    about_networks, _ = state.network_events.fetch(EVENT_OVERHEAD, room, limit)
    return (*about_members, *about_networks)


# ---- the tick ------------------------------------------------------------------------------------------
def ensure_tick(state: GossipState, out: Outbox) -> None:
    """Set the gossip timer if a statement is queued and has a recipient."""
    if state.gossip_timer_set or not _has_pending(state, out.now):
        return
    state.gossip_timer_set = True
    out.set_timer("gossip", until_tick(out.now, state.gossip_phase, state.config.gossip_interval))


def _has_pending(state: GossipState, now: Micros) -> bool:
    for own in state.db.joined.values():  # runs after every message and timer, so avoid function calls
        if own.written.items or own.relayed.items:
            return True
    return bool(state.queue.items or state.network_events.items) and bool(_recipients(state, now))


def _recipients(state: GossipState, now: Micros) -> Sequence[str]:
    """Return the live and the recently dead members. The dead are included so that they can refute."""
    limit = state.config.gossip_to_the_dead_time
    return state.others(lambda member: member.live or (member.state is DEAD and now - member.changed_at <= limit))


def tick(state: GossipState, out: Outbox) -> None:
    state.gossip_timer_set = False
    if not state.exact and state.is_stable():
        _plan_all(state, out)
    else:
        _gossip_members(state, out)
        for network in state.db.joined:
            _gossip_rows(state, network, out)


def _gossip_members(state: GossipState, out: Outbox) -> None:
    if not state.queue.items and not state.network_events.items:
        return
    for peer in sample(out.rng, _recipients(state, out.now), state.config.gossip_nodes):
        parts = fetch(state, state.config.packet_size - PACKET_OVERHEAD, out.now)
        if not parts:
            return
        out.send(Address(peer, "gossip"), Packet(parts), DATAGRAM)


def _gossip_rows(state: GossipState, network: str, out: Outbox) -> None:
    own = state.db.joined[network]
    if not own.written and not own.relayed:
        return
    peers = network_db.peers(state, network)
    limit = retransmit_limit(state.config.retransmit_mult, len(peers) + 1)
    written, room = own.written.fetch(ROW_OVERHEAD, state.config.packet_size - ROW_PACKET_OVERHEAD, limit)
    relayed, _ = own.relayed.fetch(ROW_OVERHEAD, room, limit)
    packet = Packet((*written, *relayed))
    for peer in sample(out.rng, peers, state.config.gossip_nodes):
        out.send(Address(peer, "gossip"), packet, DATAGRAM)


# ---- planned rumours -----------------------------------------------------------------------------------
def _plan_all(state: GossipState, out: Outbox) -> None:
    members = state.live_others()
    limit = retransmit_limit(state.config.retransmit_mult, state.member_count(out.now))
    if members:
        _plan(state, [(state.queue, MEMBER_OVERHEAD), (state.network_events, EVENT_OVERHEAD)], members, limit, out)
    else:
        _gossip_members(state, out)  # only dead members are left to notify
    for network, own in state.db.joined.items():
        if own.relayed:  # only the nodes that lack these rows pass them on, so their spread cannot be planned
            _gossip_rows(state, network, out)
        elif own.written:
            peers = network_db.peers(state, network)
            limit = retransmit_limit(state.config.retransmit_mult, len(peers) + 1)
            _plan(state, [(own.written, ROW_OVERHEAD)], peers, limit, out, rows=True)
    _set_rumour_timer(state, out)


def _plan(
    state: GossipState,
    queues: list[tuple[Queue, int]],  # each with the overhead of its statements
    peers: Sequence[str],
    limit: int,
    out: Outbox,
    rows: bool = False,
) -> None:
    """Plan when each peer first receives the queued statements, which may need several packets.

    The origin sends the first packet now, and one more at each following tick. `limit` is the retransmit limit.
    """
    config = state.config
    room = config.packet_size - (ROW_PACKET_OVERHEAD if rows else PACKET_OVERHEAD)
    per_recipient = not rows
    bucket, interval = config.rumour_bucket, config.gossip_interval
    start = out.now
    # The indexes of the peers that are off, computed when first needed.
    offline: list[int] | None = None
    while any(queue for queue, _ in queues):
        parts: list[Statement] = []
        room_left = room
        for queue, overhead in queues:
            taken, room_left = queue.fetch(overhead, room_left, limit=1)
            parts += (statement for statement in taken if _rumour_key(statement) not in state.shared.rumours)
        assert room_left < room, "a queued statement fits no packet"
        if not parts:
            continue
        if offline is None:
            offline = [i for i, peer in enumerate(peers) if state.is_uncertain(peer)] if state.uncertain else []
        arrivals = infect(out.rng, len(peers), limit, config.gossip_nodes, interval, per_recipient, offline)
        packet = Packet(tuple(parts), relay=False, complete=None not in arrivals)
        if packet.complete:
            state.shared.rumours.update((_rumour_key(statement), None) for statement in parts)
        else:
            state.needs_sync = True
        for peer, delay in zip(peers, arrivals, strict=True):
            if delay is not None:
                at = start + (delay + bucket // 2) // bucket * bucket  # rounded to the nearest bucket
                heappush(state.planned, (at, state.next_order, peer, packet))
                state.next_order += 1
        start += interval


def _rumour_key(statement: Statement) -> Statement:
    """Return the statement without its accuser if it reports a death, so that all such reports compare equal."""
    if isinstance(statement, Dead) and statement.accuser != statement.node:
        return statement._replace(accuser="")
    return statement


def infect(
    rng: Random, count: int, limit: int, fanout: int, interval: Micros, per_recipient: bool, offline: Sequence[int] = ()
) -> list[Micros | None]:
    """Simulate how one packet spreads to `count` peers. Return the time when each gets it, or None for never.

    Each node ticks with its own phase and sends to `fanout` others per tick, until it has used `limit` transmits. A
    transmit is counted per recipient (`per_recipient`, as in memberlist) or per tick (as for NetworkDB's rows). The
    peers in `offline` are sent the packet but do not pass it on.
    """
    offline_nodes = {i + 1 for i in offline}  # node 0 is the origin, and node i + 1 is peer i
    arrivals: list[Micros | None] = [None] * (count + 1)
    arrivals[0] = 0
    missing = count
    heap = [(0, 0, limit)]  # (time of the next tick, node, remaining transmits)
    while heap and missing:
        at, node, budget = heappop(heap)
        k = min(fanout, count, budget) if per_recipient else min(fanout, count)
        for other in rng.sample(range(count), k):
            target = other + 1 if other >= node else other  # a node does not send to itself
            if arrivals[target] is None:
                arrivals[target] = at
                missing -= 1
                if target not in offline_nodes:
                    heappush(heap, (at + 1 + int(rng.random() * interval), target, limit))
        budget -= k if per_recipient else 1
        if budget > 0:
            heappush(heap, (at + interval, node, budget))
    return arrivals[1:]


def _set_rumour_timer(state: GossipState, out: Outbox) -> None:
    if state.planned:
        next_due, _, _, _ = state.planned[0]
        out.set_timer("rumour", max(0, next_due - out.now))


def deliver(state: GossipState, out: Outbox) -> None:
    """Send the planned packets that are due."""
    while state.planned and state.planned[0][0] <= out.now:
        _, _, peer, packet = heappop(state.planned)
        out.send(Address(peer, "gossip"), packet, DATAGRAM)
    _set_rumour_timer(state, out)


def cancel_plans(state: GossipState, out: Outbox) -> None:
    """Queue the undelivered rumours for normal gossip, because the cluster is no longer stable."""
    statements = [statement for _, _, _, packet in sorted(state.planned) for statement in packet.parts]
    state.planned = []
    out.cancel_timer("rumour")
    for statement in dict.fromkeys(statements):
        _requeue(state, statement)


def _requeue(state: GossipState, statement: Statement) -> None:
    queue: Queue
    key: Hashable
    if isinstance(statement, TableEvent):
        own = state.db.joined.get(statement.network)
        if own is None:
            return
        queue, key = own.written, statement.key
    elif isinstance(statement, NetworkEvent):
        queue, key = state.network_events, (statement.network, statement.node)
    else:
        assert not isinstance(statement, NodeAddresses), "addresses are only relayed, and never planned"
        queue, key = state.queue, statement.node
    if key not in queue:
        queue.insert(key, statement)
