"""Bulk sync: two nodes compare digests of their endpoint tables, and exchange the rows of those that differ.

Follows networkdb cluster.go `bulkSyncNode` and delegate.go `handleBulkSync`. It runs when a node joins a network, when
it reconnects to a failed peer that has not restarted, and every 30 s while rows may be missing (`repair`).
"""

from swarmsim.machine import STREAM, Address, Outbox
from . import addresses, network_db
from .messages import BulkSync, BulkSyncRequest, TableEvent
from .state import GossipState, sample


def request(state: GossipState, peer: str, networks: list[str], out: Outbox) -> None:
    """Ask a peer to compare these networks.

    Docker sends all its rows with every request, and the peer answers on a separate connection. Those rows matter only
    if a firewall blocks the answer, so we send them only during a network fault, after an unanswered request.
    """
    digests = {network: state.db.digests[network] for network in networks}
    if not digests:
        return
    unanswered = tuple(network for network in networks if state.db.joined[network].unanswered)
    # `disturbed_hosts` returns None while any of this node's exchanges could fail.
    rows = _rows(state, unanswered, out) if unanswered and out.disturbed_hosts() is None else ()
    for network in networks:
        state.db.joined[network].unanswered = True
    own_addresses = tuple(addresses.rows(state, [state.node], networks))
    message = BulkSyncRequest(_next_clock(state), digests, rows, addresses.wanted(state), own_addresses)
    out.send(Address(peer, "gossip"), message, STREAM)


def request_common(state: GossipState, peer: str, out: Outbox) -> list[str]:
    """Compare all networks that the peer is known to be on (`findCommonNetworks`), and return them."""
    networks = [network for network in state.db.joined if state.is_peer(network, peer)]
    request(state, peer, networks, out)
    return networks


def request_missing(state: GossipState, out: Outbox) -> None:
    """Ask a few peers for the rows of each network that is not yet in sync (networkdb.go `JoinNetwork`)."""
    for network, own in state.db.joined.items():
        if own.in_sync or state.joining:
            continue
        peers = network_db.peers(state, network)
        own.in_sync = not peers
        for peer in sample(out.rng, peers, state.config.sync_contacts):
            request(state, peer, [network], out)


def on_request(state: GossipState, src: Address, message: BulkSyncRequest, out: Outbox) -> None:
    """Reply with the digests of the networks that both nodes are on, and the rows of those that differ."""
    _apply(state, message, out)
    common = {network: state.db.digests[network] for network in message.digests if network in state.db.joined}
    differing = tuple(network for network, digest in common.items() if message.digests[network] != digest)
    rows, addrs = _rows(state, differing, out), tuple(addresses.rows(state, message.wanted, common))
    out.send(src, BulkSync(_next_clock(state), common, rows, differing, addresses.wanted(state), addrs), STREAM)


def on_rows(state: GossipState, src: Address, message: BulkSync, out: Outbox) -> None:
    """Apply the received rows, note which digests agree, and send back the rows that the peer lacks."""
    _apply(state, message, out)
    for network, digest in message.digests.items():
        own = state.db.joined.get(network)
        if own is None:
            continue
        own.in_sync, own.unanswered = True, False
        if state.db.digests[network] == digest:
            own.agreed = (src.node, digest)
    requested = tuple(network for network in message.answer if network in state.db.joined)
    differing = tuple(network for network in requested if state.db.digests[network] != message.digests[network])
    rows = _rows(state, differing, out)
    addrs = tuple(addresses.rows(state, message.wanted, message.digests))
    if rows or addrs:
        out.send(src, BulkSync(_next_clock(state), {}, rows, (), addresses=addrs), STREAM)


def _rows(state: GossipState, networks: tuple[str, ...], out: Outbox) -> tuple[TableEvent, ...]:
    return tuple(row for network in networks for row in network_db.rows_to_sync(state, network, out.now))


def _next_clock(state: GossipState) -> int:
    state.db.table_clock += 1
    return state.db.table_clock


def _apply(state: GossipState, message: BulkSyncRequest | BulkSync, out: Outbox) -> None:
    """Advance the tables' Lamport clock past the peer's clock, and apply the peer's rows."""
    state.db.table_clock = max(state.db.table_clock, message.clock + 1)
    for row in message.rows:
        network_db.apply_table_event(state, row, out, by_sync=True)
    for item in message.addresses:
        addresses.apply(state, item, out)
