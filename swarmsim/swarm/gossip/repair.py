"""The periodic syncs that repair what gossip missed (memberlist `pushPullTrigger`, networkdb `bulkSyncTables`).

A bulk sync of the rows runs every 30 s from the start of the node's gossip. A push/pull of the members and their
networks runs as often, or less often in a large cluster, and first 30 to 60 s after that start. A node rejects the rows
of a peer whose networks it does not know, so a full repair needs a push/pull and then a bulk sync.

For `repair_time` after a member has joined or returned, or a row was too large for a packet, the partners are random,
as in Docker. Otherwise the partner is the node's *neighbour*, the next live name in a ring. If no node differs from its
neighbour, the whole cluster agrees, and the timer can stop until something changes.
"""

from bisect import bisect_right
from collections.abc import Callable
from functools import partial
from itertools import islice

from swarmsim.machine import Micros, Outbox
from . import bulk_sync, network_db, push_pull
from .state import ALIVE, GossipState, sample, until_tick


def start_clocks(state: GossipState, started: Micros, out: Outbox) -> None:
    interval = state.config.push_pull_interval
    state.bulk_sync_phase = started + interval
    state.sync_phase = started + interval + out.rng.randrange(interval)
    state.sync_timer_set = False


def ensure_sync(state: GossipState, out: Outbox) -> None:
    """Set the timers for one round, which has one sync of each kind."""
    if state.sync_timer_set or not state.needs_sync or not state.members:
        return
    state.sync_timer_set = True
    for timer, phase in (("sync", state.sync_phase), ("bulk sync", state.bulk_sync_phase)):
        out.set_timer(timer, max(phase - out.now, until_tick(out.now, phase, state.config.push_pull_interval)))


def sync_members(state: GossipState, out: Outbox) -> None:
    if out.now < state.repairs_until:
        partners = sample(out.rng, state.others(lambda member: member.state is ALIVE), 1)
    else:
        partners = _neighbour_to_compare(state)
    if partners and _is_members_turn(state, out.now):
        push_pull.request(state, partners[0], out, join=False)


def _neighbour_to_compare(state: GossipState) -> list[str]:
    """Return the neighbour, unless nothing has changed since its members were found to be the same."""
    partner = neighbour(state, state.is_live)
    return [partner] if partner is not None and state.agreed != (partner, push_pull.digest(state)) else []


def sync_rows(state: GossipState, out: Outbox) -> None:
    """Compare the rows of each network with one peer, and decide whether another round is needed."""
    is_repairing = out.now < state.repairs_until
    state.sync_timer_set = False
    state.needs_sync = is_repairing or not state.is_stable() or bool(_neighbour_to_compare(state))
    (_sync_with_random_peers if is_repairing else _sync_with_neighbours)(state, out)


def _sync_with_random_peers(state: GossipState, out: Outbox) -> None:
    done: list[str] = []
    for network in sample(out.rng, list(state.db.joined), len(state.db.joined)):
        if network not in done and (peers := network_db.peers(state, network)):
            done += bulk_sync.request_common(state, out.rng.choice(peers), out)


def _sync_with_neighbours(state: GossipState, out: Outbox) -> None:
    networks_by_peer: dict[str, list[str]] = {}
    for network, own in state.db.joined.items():
        is_peer = partial(state.is_peer, network)
        partner = neighbour(state, is_peer)
        lacks_addresses = any(map(is_peer, state.db.missing_addresses))
        if partner is not None and (lacks_addresses or own.agreed != (partner, state.db.digests[network])):
            networks_by_peer.setdefault(partner, []).append(network)
    for peer, networks in networks_by_peer.items():
        state.needs_sync = True
        bulk_sync.request(state, peer, networks, out)


def interval_scale(n: int) -> int:
    """Return the factor by which a cluster of n nodes lengthens the interval (memberlist util.go `pushPullScale`).

    It is ceil(log2 n - 5) + 1 above 32 nodes, computed without floating point.
    """
    return max(1, (n - 1).bit_length() - 4)


def neighbour(state: GossipState, accept: Callable[[str], bool]) -> str | None:
    """Return the next name after this node's, in the ring of sorted names, that satisfies `accept`."""
    node, ring = state.node, state.members.common.ring
    start = bisect_right(ring, node)
    following = (ring[position % len(ring)] for position in range(start, start + len(ring)))
    # The ring has only the common table's names. Its first match competes with all names that were added later.
    candidates = [name for name in state.members.added() if accept(name)]
    candidates += islice((name for name in following if name != node and accept(name)), 1)
    # False sorts first, so the names greater than this node's come before those reached by wrapping around.
    return min(candidates, key=lambda name: (name < node, name), default=None)


def _is_members_turn(state: GossipState, now: Micros) -> bool:
    """Return whether this sync includes members. Every `interval_scale`-th sync does, offset by the node's phase."""
    turn = (now - state.sync_phase) // state.config.push_pull_interval + state.sync_phase
    return turn % interval_scale(state.member_count(now)) == 0
