"""The gossip state machine of one node. Its tables dispatch each message and timer to a rule in another file."""

from collections.abc import Callable, Mapping
from typing import Any

from swarmsim.machine import DATAGRAM, Address, Disturbed, Handler, Machine, Outbox
from swarmsim.trace.events import GossipStarted, IngressAwaited, IngressJoined
from . import addresses, bulk_sync, membership, network_db, probe, push_pull, repair, spread
from .config import GossipConfig
from .layered import EMPTY_TABLE, LayeredTable
from .messages import (
    Ack,
    AddEndpoint,
    Alive,
    BulkSync,
    BulkSyncRequest,
    Dead,
    DisableEndpoint,
    Incarnation,
    IndirectPing,
    JoinCluster,
    JoinNetwork,
    LeaveNetwork,
    Nack,
    NodeAddresses,
    Packet,
    Ping,
    RemoveEndpoint,
    StreamAck,
    StreamPing,
    Suspect,
    TableEvent,
)
from .remote_state import PushPull
from .state import Balancer, GossipState, NoBalancer, SharedGossipState, refresh_uncertain, sample


class Gossip(Machine):
    """A node's member of the gossip cluster, at the address `<node>/gossip`.

    If the machine starts at time zero, the cluster is pre-formed and `peers` are known to be alive. Otherwise it joins
    `peers`, or waits for `JoinCluster` if there are none. `bootstrap` lists the managers through which it can rejoin
    (default: `peers`). `exact` disables all shortcuts (`probes: exact` in a scenario). All nodes get the same `shared`.
    """

    def __init__(
        self,
        node: str,
        peers: tuple[str, ...],
        config: GossipConfig | None = None,
        exact: bool = False,
        balancer: Balancer | None = None,
        shared: SharedGossipState | None = None,
        bootstrap: tuple[str, ...] | None = None,
    ) -> None:
        self.state = GossipState(
            node, peers, shared or SharedGossipState(), config or GossipConfig(), exact, balancer or NoBalancer()
        )
        self.state.bootstrap = peers if bootstrap is None else bootstrap

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        """Start without saved state, because a restarted daemon is a new member at the old address."""
        state, config, rng = self.state, self.state.config, out.rng
        state.balancer.clear()
        state.incarnation = Incarnation(out.now, 1)
        state.probe_phase = out.now + rng.randrange(config.probe_interval)
        state.gossip_phase = out.now + rng.randrange(config.gossip_interval)
        # The nodes of a pre-formed cluster started 1 to 2 s before it was ready, so they sync at similar times.
        repair.start_clocks(state, out.now or state.probe_phase - config.formation_time, out)
        state.reconnect_phase = out.now + rng.randrange(config.reconnect_interval)
        if out.now == 0:
            state.members = LayeredTable(state.shared.members(state.peers))
            state.members.pop(state.node, None)
        else:
            out.emit(GossipStarted(state.node))
            state.repairs_until = out.now + config.repair_time
            state.queue.insert(state.node, Alive(state.node, state.incarnation))  # sent once it has peers
            push_pull.join(state, state.peers, out)
        out.set_timer("look", 1)  # call `_after_start` in 1 microsecond, when the other hosts have started too
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        """Dispatch the message, apply any statements attached to it, and set the timers that are now needed."""
        HANDLERS[type(message)](self.state, src, message, out)
        if getattr(message, "parts", ()):
            _apply_statements(self.state, message, out)
        _update_timers(self.state, out)
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        if isinstance(name, tuple):
            kind, key = name
            NAMED_TIMERS[kind](self.state, key, out)
        else:
            TIMERS[name](self.state, out)
        _update_timers(self.state, out)
        return None

    def on_stop(self, out: Outbox) -> None:
        """Announce a graceful leave to a few peers, which pass it on (memberlist `Leave`)."""
        state = self.state
        state.leaving = True
        farewell = Packet((Dead(state.node, state.incarnation, state.node),))
        for peer in sample(out.rng, state.live_others(), state.config.gossip_nodes):
            out.send(Address(peer, "gossip"), farewell, DATAGRAM)


class OwnEndpoints(Gossip):
    """A stand-in for runs that skip gossip. It has no peers, and handles only its own node's endpoints."""

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        HANDLERS[type(message)](self.state, src, message, out)
        return None


# ---- after each message or timer -----------------------------------------------------------------------
def _update_timers(state: GossipState, out: Outbox) -> None:
    if state.members_changed:
        state.members_changed = False
        probe.schedule(state, out)
        push_pull.ensure_reconnect(state, out)
        push_pull.ensure_rejoin(state, out)
    if state.planned and not state.is_stable():
        spread.cancel_plans(state, out)
    spread.ensure_tick(state, out)
    repair.ensure_sync(state, out)


def _apply_statements(state: GossipState, message: Packet | Ping | IndirectPing | Ack | Nack, out: Outbox) -> None:
    """Apply a packet's statements, each with the packet's cause."""
    cause = out.cause
    relay = message.relay if isinstance(message, Packet) else True
    for statement in message.parts:
        out.cause = cause
        if isinstance(statement, TableEvent):  # by far the most common
            network_db.apply_table_event(state, statement, out, relay)
        elif isinstance(statement, Alive):
            membership.alive_node(state, statement, out, relay)
        elif isinstance(statement, Suspect):
            membership.suspect_node(state, statement, out, relay)
        elif isinstance(statement, Dead):
            membership.dead_node(state, statement, out, relay)
        elif isinstance(statement, NodeAddresses):
            addresses.apply(state, statement, out)
        else:
            network_db.apply_network_event(state, statement, out, relay)
    if isinstance(message, Packet) and not relay and not message.complete:
        state.needs_sync = True


# ---- from the host -------------------------------------------------------------------------------------
def _on_disturbed(state: GossipState, src: Address, message: Disturbed, out: Outbox) -> None:
    """Recheck which hosts may not answer, after a fault or a host has changed."""
    if message.node and not _is_known(state, message.node):
        return  # while many nodes join concurrently, most do not know each other yet
    refresh_uncertain(state, out)
    push_pull.greet_lone_manager(state, message.node, out)
    # The nodes that planned these rumours may be off now, so other nodes must be able to plan them again.
    state.shared.rumours.clear()
    state.members_changed = True
    is_any_host_uncertain = state.uncertain is None or bool(state.uncertain)
    if is_any_host_uncertain or not state.is_stable():
        state.needs_sync = True
    if state.alone_since is not None:  # stop slowing down the reconnection attempts
        state.alone_since = None
        state.reconnect_timer_set = False


def _is_known(state: GossipState, node: str) -> bool:
    """Return whether `node` is this node, a member, or a bootstrap peer."""
    return node == state.node or node in state.members or node in state.bootstrap


def _after_start(state: GossipState, out: Outbox) -> None:
    if state.members.common is not EMPTY_TABLE:  # in a pre-formed cluster, all nodes know each network's members
        for network, attached in state.shared.networks.items():
            state.db.attachments.setdefault(network, LayeredTable(attached))
    _on_disturbed(state, out.address, Disturbed(""), out)


def _join_cluster(state: GossipState, src: Address, message: JoinCluster, out: Outbox) -> None:
    refresh_uncertain(state, out)
    repair.start_clocks(state, out.now, out)  # Docker starts NetworkDB only now
    state.start_repairs(out.now)
    push_pull.join(state, message.managers, out)


def _join_network(state: GossipState, src: Address, message: JoinNetwork, out: Outbox) -> None:
    network_db.join_network(state, message.network_id, message.formed)
    bulk_sync.request_missing(state, out)


def _leave_network(state: GossipState, src: Address, message: LeaveNetwork, out: Outbox) -> None:
    network_db.leave_network(state, message.network_id, out)


def _add_endpoint(state: GossipState, src: Address, message: AddEndpoint, out: Outbox) -> None:
    network_db.write(state, message.endpoint._replace(disabled=False), out)


def _disable_endpoint(state: GossipState, src: Address, message: DisableEndpoint, out: Outbox) -> None:
    value = network_db.visible_row(state, message.network_id, message.task_id)
    if value is not None and not value.disabled:
        network_db.write(state, value._replace(disabled=True), out)


def _remove_endpoint(state: GossipState, src: Address, message: RemoveEndpoint, out: Outbox) -> None:
    value = network_db.visible_row(state, message.network_id, message.task_id)
    if value is not None:
        network_db.write(state, value, out, deleting=True)


def _packet(state: GossipState, src: Address, message: Packet, out: Outbox) -> None:
    """Start the syncs if the packet is empty. `on_message` applies the statements of any other."""
    if not message.parts:
        state.start_repairs(out.now)


def _ack(state: GossipState, src: Address, message: Ack, out: Outbox) -> None:
    probe.on_ack(state, src.node, message.seq, out)


HANDLERS: Mapping[type, Callable[[GossipState, Address, Any, Outbox], None]] = {
    Packet: _packet,
    Ping: probe.on_ping,
    IndirectPing: probe.on_indirect_ping,
    Ack: _ack,
    Nack: probe.on_nack,
    StreamPing: probe.on_stream_ping,
    StreamAck: probe.on_stream_ack,
    PushPull: push_pull.on_push_pull,
    BulkSyncRequest: bulk_sync.on_request,
    BulkSync: bulk_sync.on_rows,
    Disturbed: _on_disturbed,
    **dict.fromkeys((IngressAwaited, IngressJoined), network_db.on_ingress_changed),
    JoinCluster: _join_cluster,
    JoinNetwork: _join_network,
    LeaveNetwork: _leave_network,
    AddEndpoint: _add_endpoint,
    DisableEndpoint: _disable_endpoint,
    RemoveEndpoint: _remove_endpoint,
}

#: Timers named (kind, key): for a suspected member, a probe that this node helps with, or a reconnected peer.
NAMED_TIMERS: Mapping[str, Callable[[GossipState, Any, Outbox], object]] = {
    "suspect": membership.on_suspicion_timeout,
    "help": probe.on_help_timeout,
    "reconnected": bulk_sync.request_common,
}

TIMERS: Mapping[str, Callable[[GossipState, Outbox], None]] = {
    "look": _after_start,
    "probe": probe.on_timer,
    "gossip": spread.tick,
    "rumour": spread.deliver,
    "sync": repair.sync_members,
    "bulk sync": repair.sync_rows,
    "reconnect": push_pull.reconnect,
    "rejoin": push_pull.rejoin,
}
