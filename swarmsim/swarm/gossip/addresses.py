"""Tracks whose overlay addresses a node knows (libnetwork's `overlay_peer_table`).

Containers on two nodes can talk only while each node has the other's addresses. Docker keeps a row for each container
and network. These rows are lost and synced together, so swarmsim keeps a single fact for each peer. It arrives with
any news that the peer gossips about a common network, or in a bulk sync.
"""

from collections.abc import Collection, Iterable, Iterator

from swarmsim.machine import Outbox
from swarmsim.trace.events import AddressesDropped, AddressesLearned
from .messages import NodeAddresses
from .state import GossipState, record_aside


def learn(state: GossipState, peer: str, out: Outbox) -> bool:
    """Note that this node has the addresses of a live peer, and return whether they are new."""
    if peer not in state.db.missing_addresses or not state.is_live(peer):
        return False
    del state.db.missing_addresses[peer]
    record_aside(AddressesLearned(state.node, peer), out)
    return True


def drop(state: GossipState, peer: str, out: Outbox) -> None:
    if peer not in state.db.missing_addresses:
        state.db.missing_addresses[peer] = None
        record_aside(AddressesDropped(state.node, peer), out)


def wanted(state: GossipState) -> tuple[str, ...]:
    """Return the live members whose addresses this node lacks."""
    return tuple(filter(state.is_live, state.db.missing_addresses))


def rows(state: GossipState, owners: Iterable[str], networks: Collection[str]) -> Iterator[NodeAddresses]:
    """Yield the addresses of `owners` that this node has on these networks."""
    for owner in owners:
        if owner == state.node:
            yield from (NodeAddresses(owner, state.incarnation.born, network) for network in networks)
        elif owner not in state.db.missing_addresses:
            for network in networks:
                if state.is_peer(network, owner):
                    yield NodeAddresses(owner, state.members[owner].incarnation.born, network)


def apply(state: GossipState, row: NodeAddresses, out: Outbox) -> None:
    """Accept and pass on the addresses of an owner that is known to be on the network, as for any other row."""
    own = state.db.joined.get(row.network)
    if own is None or not state.is_peer(row.network, row.owner):
        return
    if state.members[row.owner].incarnation.born == row.born and learn(state, row.owner, out) and own.in_sync:
        own.relayed.insert(("addresses", row.owner), row)
