"""NetworkDB: tracks the nodes on each network, and each network's table of endpoints (libnetwork/networkdb).

Follows delegate.go `handleNetworkEvent` and `handleTableEvent`, and networkdb.go `CreateEntry` and `DeleteEntry`. For
each key, the row with the highest Lamport time wins. The rows and network memberships of a node that failed, left or
restarted are deleted. With `keeps_failed_entries`, those of a failed node are only hidden until it returns. If a node
leaves one network, others delete its rows without keeping tombstones, so they can learn them again if it rejoins
(moby#47728). The load balancer is updated whenever a row becomes visible or hidden.

`relay` is False for a *planned rumour*, which its origin sends to each node exactly once (`spread`). `ltime` is a
Lamport time, and `born` is the start time of a node's daemon.
"""

from swarmsim.machine import DATAGRAM, Address, Micros, Outbox
from swarmsim.trace.events import EndpointDropped, EndpointLearned, IngressAwaited, IngressJoined
from . import addresses
from .broadcast import ROW_OVERHEAD, ROW_PACKET_OVERHEAD
from .layered import LayeredTable
from .messages import EndpointRecord, NetworkEvent, Packet, TableEvent, size
from .state import Attachment, GossipState, OwnNetwork, TableRow, fingerprint


# ---- network membership --------------------------------------------------------------------------------
def peers(state: GossipState, network: str) -> list[str]:
    """Return the other live nodes on a network (`networkNodes` without failed nodes)."""
    attached = state.db.attachments.get(network)
    if attached is None:
        return []
    attachments = {**attached.common, **attached.overrides}  # much faster than asking `is_peer` about each node
    return [name for name in state.live_others() if (entry := attachments.get(name)) and not entry.leaving]


def join_network(state: GossipState, network: str, formed: tuple[str, ...]) -> None:
    """Join a network and announce it (networkdb.go `JoinNetwork`). The caller must then sync tables with peers."""
    db = state.db
    if network in db.joined:
        return
    db.left.pop(network, None)
    db.rows.setdefault(network, {})
    db.digests.setdefault(network, 0)
    if formed:  # the cluster is pre-formed, and these nodes already know each other
        db.joined[network] = OwnNetwork(0, in_sync=True)
        db.attachments[network] = LayeredTable(state.shared.attached(network, formed))
        db.attachments[network].pop(state.node, None)
        return
    db.network_clock += 1
    db.joined[network] = OwnNetwork(db.network_clock)
    _announce(state, network, db.network_clock, leaving=False)


def leave_network(state: GossipState, network: str, out: Outbox) -> None:
    """Drop other nodes' rows, and turn this node's rows into tombstones (networkdb.go `LeaveNetwork`).

    If the node rejoins before the others learn that it left, bulk syncs bring them these tombstones.
    """
    db = state.db
    if db.joined.pop(network, None) is None:
        return
    for early in db.early_rows.values():  # this node would miss the deletion of these rows
        early[:] = [event for event in early if event.network != network]
    rows = db.rows[network]
    for key, row in list(rows.items()):
        if row.event.owner != state.node:
            del rows[key]
            if is_visible(state, row):
                _on_visibility_change(state, network, row.event, None, out)
        elif not row.event.deleting:
            db.table_clock += 1
            tombstone = row.event._replace(ltime=db.table_clock, deleting=True)
            _put(state, tombstone._replace(residual=state.config.entry_reap_interval), out)
    assert not db.digests[network], f"{state.node} left {network}, but still sees rows there"
    db.network_clock += 1
    db.left[network] = db.network_clock
    _announce(state, network, db.network_clock, leaving=True)


def _announce(state: GossipState, network: str, ltime: int, leaving: bool) -> None:
    event = NetworkEvent(state.node, state.incarnation.born, network, ltime, leaving)
    state.network_events.insert((network, state.node), event)
    state.needs_sync = True


def apply_network_event(
    state: GossipState, event: NetworkEvent, out: Outbox, relay: bool, by_sync: bool = False
) -> None:
    """Apply a join or leave (delegate.go `handleNetworkEvent`). A leave deletes rows (`deleteNodeNetworkEntries`)."""
    db, node = state.db, event.node
    if node == state.node:
        return
    db.network_clock = max(db.network_clock, event.ltime + 1)
    member = state.members.find(node)
    if member is None or member.incarnation.born != event.born:
        if not relay and not by_sync and (member is None or member.incarnation.born < event.born):
            # A planned rumour is never repeated, so keep the event until the node is known.
            db.early_events.setdefault(node, []).append(event)
        return
    attached = db.attachments.get(event.network)
    if attached is None:
        attached = db.attachments[event.network] = LayeredTable()
    known = attached.find(node)
    if known is None and (event.leaving or not member.live):
        return
    if known is not None and known.ltime >= event.ltime:
        return
    attached[node] = Attachment(event.ltime, event.leaving)
    if event.leaving:
        _delete_rows(state, node, [event.network], out, was_live=member.live)
    elif by_sync:
        db.early_rows.pop(node, None)  # Docker has rejected these rows, and gets them only in a bulk sync
        db.synced_at[event.network, node] = out.now
    else:
        if event.network in db.joined:
            addresses.learn(state, node, out)
            state.needs_sync |= known is not None  # after a rejoin, rows may be missing, or old ones may return
        for early in db.early_rows.pop(node, ()):
            apply_table_event(state, early, out, relay=False)
    if relay:
        state.network_events.insert((event.network, node), event)
    state.needs_sync |= relay or by_sync


def apply_early_events(state: GossipState, node: str, out: Outbox) -> None:
    """Apply the network events that arrived before the node was known."""
    for event in state.db.early_events.pop(node, ()):
        apply_network_event(state, event, out, relay=False)


# ---- rows ----------------------------------------------------------------------------------------------
def apply_table_event(
    state: GossipState, event: TableEvent, out: Outbox, relay: bool = True, by_sync: bool = False
) -> None:
    """Accept a row that is newer and whose owner is known to be on the network (delegate.go `handleTableEvent`)."""
    db = state.db
    own = db.joined.get(event.network)
    if event.owner == state.node or own is None:
        return
    if event.ltime >= db.table_clock:
        db.table_clock = event.ltime + 1
    if not _owner_attached(state, event):
        if not relay and not by_sync:
            # A planned rumour is never repeated, so keep the row until the owner is known.
            db.early_rows.setdefault(event.owner, []).append(event)
        return
    before = db.rows[event.network].get(event.key)
    if before is not None and before.event.ltime >= event.ltime:
        return
    if before is None:
        _add(state, event, out)
        if event.owner in db.missing_addresses and not (by_sync or event.deleting):
            addresses.learn(state, event.owner, out)
    else:
        _put(state, event, out)
    if by_sync and not _fits_packet(state, event):
        _leave_to_syncs(state, event, out)
    elif relay and own.in_sync and _worth_relaying(state, own, event, before is None, by_sync):
        own.relayed.insert(event.key, event)
        state.needs_sync = True


def apply_early_rows(state: GossipState, out: Outbox) -> None:
    """Retry the rows that arrived before their owners were known to be on the network."""
    for owner in list(state.db.early_rows):
        for early in state.db.early_rows.pop(owner):
            apply_table_event(state, early, out, relay=False)


def _owner_attached(state: GossipState, event: TableEvent) -> bool:
    member = state.members.find(event.owner)
    if member is None or member.incarnation.born != event.born:
        return False
    attached = state.db.attachments.get(event.network)
    attachment = None if attached is None else attached.find(event.owner)
    return attachment is not None and not attachment.leaving


def _worth_relaying(state: GossipState, own: OwnNetwork, event: TableEvent, is_new: bool, by_sync: bool) -> bool:
    """Return whether to pass a row on. A deletion of an unknown row is passed on only if recent and from a sync."""
    if by_sync and len(own.relayed) > state.config.relay_cap:
        return False
    if event.deleting and is_new:
        # The tombstone counts as recent while more than a sixth of its lifetime remains.
        return by_sync and event.residual > state.config.entry_reap_interval // 6
    return True


def write(state: GossipState, value: EndpointRecord, out: Outbox, deleting: bool = False) -> None:
    """Write a row that this node owns from now on (`CreateEntry`, `UpdateEntry`, `DeleteEntry`)."""
    db = state.db
    db.table_clock += 1
    residual = state.config.entry_reap_interval if deleting else 0
    key, network = value.task_id, value.network_id
    event = TableEvent(state.node, state.incarnation.born, db.table_clock, network, key, value, deleting, residual)
    db.rows.setdefault(network, {})
    db.digests.setdefault(network, 0)
    _put(state, event, out)
    own = db.joined.get(network)
    if own is None:
        return
    if _fits_packet(state, event):
        own.written.insert(key, event)
        return
    _leave_to_syncs(state, event, out)
    for peer in peers(state, network):  # in Docker, their syncs never stop
        out.send(Address(peer, "gossip"), Packet(()), DATAGRAM)


def _fits_packet(state: GossipState, event: TableEvent) -> bool:
    return size(event) + ROW_OVERHEAD + ROW_PACKET_OVERHEAD <= state.config.packet_size


def _leave_to_syncs(state: GossipState, event: TableEvent, out: Outbox) -> None:
    """Start the syncs for a row that fits no packet, as with more than about 100 published ports.

    memberlist keeps such a row queued, but never sends it (queue.go `GetBroadcasts`). It delays no other row. A bulk
    sync uses TCP and sends all rows, so this one and its deletion spread in rounds of 30 s.
    """
    state.db.large_rows[event.key, event.network] = out.now
    state.start_repairs(out.now)


def visible_row(state: GossipState, network: str, key: str) -> EndpointRecord | None:
    """Return the value of a visible row for a local update or deletion, or None."""
    row = state.db.rows.get(network, {}).get(key)
    return row.event.value if row is not None and is_visible(state, row) else None


def is_visible(state: GossipState, row: TableRow) -> bool:
    return not row.event.deleting and state.is_live(row.event.owner)


def _add(state: GossipState, event: TableEvent, out: Outbox) -> None:
    """Insert a row with a new key. This is a fast path of `_put`: it runs for each task on each node of a network."""
    owner, born, ltime, network, key, value, deleting, residual = event
    state.db.rows[network][key] = TableRow(event, out.now + residual)
    if not deleting and state.is_live(owner):
        state.db.digests[network] ^= fingerprint(key, owner, born, ltime)
        if not value.disabled and state.balancer.learn(value):
            _report(EndpointLearned, state, value, out)


def _put(state: GossipState, event: TableEvent, out: Outbox) -> None:
    rows = state.db.rows[event.network]
    before = rows.get(event.key)
    assert before is None or event.ltime >= before.event.ltime, f"{state.node}: {before.event} became {event}"
    after = rows[event.key] = TableRow(event, out.now + event.residual)
    old = before.event if before is not None and is_visible(state, before) else None
    new = event if is_visible(state, after) else None
    _on_visibility_change(state, event.network, old, new, out)


def _on_visibility_change(
    state: GossipState, network: str, old: TableEvent | None, new: TableEvent | None, out: Outbox
) -> None:
    """Update the digest and the load balancer after the visible state of a row has changed."""
    digests = state.db.digests
    if old is not None and network in state.db.joined:
        # Force a new comparison. Adding and then deleting a row restores the old digest, but the neighbour may have
        # seen only the addition.
        state.db.joined[network].agreed = None
    for event in (old, new):
        if event is not None:
            digests[network] ^= fingerprint(event.key, event.owner, event.born, event.ltime)
    _update_balancer(state, old.value if old else None, new.value if new else None, out)


# ---- the rows of nodes that fail, return or leave ------------------------------------------------------
def hide_node(state: GossipState, node: str, out: Outbox) -> None:
    """Hide a failed node's rows without deleting them (`suspendNodeTableEntries`)."""
    addresses.drop(state, node, out)
    for network, rows in state.db.rows.items():
        for row in rows.values():
            if row.event.owner == node and not row.event.deleting:
                _on_visibility_change(state, network, row.event, None, out)


def restore_node(state: GossipState, node: str, out: Outbox, absence: Micros) -> None:
    """Show the rows of a node that returned without a restart, unless they have been reaped in the meantime."""
    if absence > state.config.entry_reap_interval:
        _delete_rows(state, node, list(state.db.rows), out, was_live=False)
        return
    addresses.learn(state, node, out)
    for network, rows in state.db.rows.items():
        for row in rows.values():
            if row.event.owner == node and not row.event.deleting:
                _on_visibility_change(state, network, None, row.event, out)


def forget_node(state: GossipState, node: str, out: Outbox, was_live: bool) -> None:
    """Delete the attachments and rows of a node that failed, left or restarted (nodemgmt.go `changeNodeState`)."""
    addresses.drop(state, node, out)
    for attached in state.db.attachments.values():
        attached.pop(node, None)
    _delete_rows(state, node, list(state.db.rows), out, was_live)


def _delete_rows(state: GossipState, node: str, networks: list[str], out: Outbox, was_live: bool) -> None:
    for network in networks:
        rows = state.db.rows.get(network, {})
        for key in [key for key, row in rows.items() if row.event.owner == node]:
            removed = rows.pop(key)
            if was_live and not removed.event.deleting:
                _on_visibility_change(state, network, removed.event, None, out)


def rows_to_sync(state: GossipState, network: str, now: Micros) -> list[TableEvent]:
    """Return the rows that a bulk sync sends: those of live nodes, including tombstones with their remaining time."""
    rows = state.db.rows.get(network, {})
    for key in [key for key, row in rows.items() if row.event.deleting and row.until <= now]:
        del rows[key]
    events = []
    for row in rows.values():
        event = row.event
        if state.is_live(event.owner):
            events.append(event._replace(residual=row.until - now) if event.deleting else event)
    return events


# ---- the load balancer ---------------------------------------------------------------------------------
def _update_balancer(state: GossipState, old: EndpointRecord | None, new: EndpointRecord | None, out: Outbox) -> None:
    """Apply a change of a row to the load balancer (libnetwork agent.go `handleEpTableEvent`).

    A record that differs in more than `disabled` replaces the old one. A service is removed with its last record.
    """
    balancer = state.balancer  # each of its methods makes a change, and returns whether that affects the traffic
    if old is not None and new is not None and old._replace(disabled=new.disabled) == new:
        if new.disabled and not old.disabled and balancer.disable(new):
            _report(EndpointDropped, state, new, out)
        elif old.disabled and not new.disabled and balancer.learn(new):
            _report(EndpointLearned, state, new, out)
        return
    if old is not None and balancer.drop(old):
        _report(EndpointDropped, state, old, out)
    if new is not None and not new.disabled and balancer.learn(new):
        _report(EndpointLearned, state, new, out)


def _report(
    kind: type[EndpointLearned | EndpointDropped], state: GossipState, row: EndpointRecord, out: Outbox
) -> None:
    """Emit an event but keep the current cause, so that all rows lost with one node have its failure as their cause."""
    cause, event = out.cause, kind(state.node, row.task_id, row.name, row.network_id)
    if state.db.withheld is None or not row.ingress_ports:
        out.emit(event)
    elif isinstance(event, EndpointLearned):
        state.db.withheld[event.task] = event
    else:
        state.db.withheld.pop(event.task, None)
    out.cause = cause


def on_ingress_changed(state: GossipState, src: Address, event: IngressAwaited | IngressJoined, out: Outbox) -> None:
    """Keep the ingress load balancer empty while the join waits (libnetwork controller.go `NewNetwork`).

    The engine creates it only after `joinCluster` has returned. `world/node/overlays` decides how long that takes.
    """
    cause = out.emit(event)
    for learned in (state.db.withheld or {}).values():
        out.cause = cause
        out.emit(learned)
    state.db.withheld = {} if isinstance(event, IngressAwaited) else None
