"""Push/pull: two nodes exchange their full member lists (memberlist state.go `pushPullNode`, `mergeState`).

It has three purposes: joining (a starting node contacts its bootstrap peers), reconnecting (one failed peer is tried
each second; networkdb cluster.go `reconnectNode`), and repairing what gossip missed (see `repair`).
"""

from swarmsim.machine import REPLY, STREAM, Address, Micros, Outbox
from . import bulk_sync, membership, network_db
from .config import GossipConfig
from .layered import EMPTY_TABLE, LayeredTable
from .messages import Alive, Dead, Suspect
from .remote_state import PushPull, RemoteState
from .state import DEAD, GossipMember, GossipState, fingerprint, sample, until_tick

#: The number of reap periods after which a failed node is forgotten.
MAX_REAP_PERIODS = 12


# ---- the local state -----------------------------------------------------------------------------------
def digest(state: GossipState) -> int:
    """Hash the live members and their networks. Nodes with equal digests have nothing to exchange."""
    joined = [(network, own.ltime) for network, own in state.db.joined.items()]
    attachments = [(network, attached.version) for network, attached in state.db.attachments.items()]
    inputs = state.incarnation, state.members.version, joined, attachments
    last_inputs, result = state.last_digest
    if inputs != last_inputs:
        result = _compute_digest(state)
        state.last_digest = inputs, result
    return result


def _compute_digest(state: GossipState) -> int:
    """Adjust the digest of the common table, in time proportional to the number of differences."""
    db, members = state.db, state.members
    result = members.common.digest ^ fingerprint(state.node, *state.incarnation)
    for name, member in members.overrides.items():
        before = members.common.get(name)
        if before is not None:
            result ^= fingerprint(name, *before.incarnation)
        if member is not None and member.live:
            result ^= fingerprint(name, *member.incarnation)
    for network, own in db.joined.items():
        result ^= fingerprint(state.node, network, own.ltime)
    for network, attached in db.attachments.items():
        result ^= attached.common.digest
        for name in {**attached.overrides, **members.overrides}:
            shared, attachment = attached.common.get(name), attached.find(name)
            if shared is not None:
                result ^= fingerprint(name, network, shared.ltime)
            if attachment is not None and not attachment.leaving and state.is_live(name):
                result ^= fingerprint(name, network, attachment.ltime)
    return result


def make_message(state: GossipState, out: Outbox, reply: bool, join: bool) -> PushPull:
    db = state.db
    members = state.members.copy()
    for name in state.not_alive:
        if state.is_reaped(members[name], out.now):
            del members[name]
    attachments = {network: attached.copy() for network, attached in db.attachments.items()}
    joined = {network: own.ltime for network, own in db.joined.items()}
    remote_state = RemoteState(state.node, state.incarnation, members, joined, dict(db.left), attachments)
    return PushPull(digest(state), remote_state, reply, join)


def request(state: GossipState, peer: str, out: Outbox, join: bool = True) -> None:
    out.send(Address(peer, "gossip"), make_message(state, out, reply=False, join=join), STREAM)


# ---- the exchange --------------------------------------------------------------------------------------
def on_push_pull(state: GossipState, src: Address, message: PushPull, out: Outbox) -> None:
    """Reply with the state from before the merge, and merge the peer's state."""
    in_sync = message.digest == digest(state)
    if not message.reply:
        out.send(src, make_message(state, out, reply=True, join=message.join), REPLY)
    if in_sync and message.reply:
        state.agreed = (src.node, message.digest)
    if not in_sync:
        _merge(state, message, out)
    if message.reply and state.dialing is not None and state.dialing.name == src.node:
        _finish_reconnecting(state, state.dialing, message.remote_state, out)
    if state.joining:  # this node now knows the others, whichever side started the exchange
        state.joining = False
        state.rejoin_timer_set = False
        state.members_changed = True
        out.cancel_timer("rejoin")
        # Ask for the networks' rows only if this is a timely reply to the first join.
        if message.reply and out.now - state.join_started < state.config.rejoin_interval:
            bulk_sync.request_missing(state, out)
        else:  # the first join failed, so Docker has joined the networks without any peer to ask
            for own in state.db.joined.values():
                own.in_sync = True


def _finish_reconnecting(state: GossipState, peer: GossipMember, remote: RemoteState, out: Outbox) -> None:
    """Ask the peer for its rows after this node has gossiped its own return, which takes about two ticks.

    A restarted peer is not asked, because `reconnectNode` addresses it by its NodeID, which a restart changes.
    """
    state.dialing = None
    if remote.incarnation.born == peer.incarnation.born:
        interval = state.config.gossip_interval
        out.set_timer(("reconnected", peer.name), until_tick(out.now, state.gossip_phase, interval) + interval)


def _merge(state: GossipState, message: PushPull, out: Outbox) -> None:
    """Merge a peer's state. A remote "dead" only starts a suspicion, but "left" is accepted (state.go `mergeState`)."""
    remote = message.remote_state
    _adopt(state, remote, out)
    for statement in list(remote.member_statements(state.members)):
        if isinstance(statement, Alive):
            membership.alive_node(state, statement, out)
        elif isinstance(statement, Dead) and statement.accuser == statement.node:
            membership.dead_node(state, statement, out)
        elif isinstance(statement, Dead | Suspect):
            membership.suspect_node(state, Suspect(statement.node, statement.incarnation, state.node), out)
    for event in list(remote.network_events(state.db.attachments)):  # `MergeRemoteState` does not pass these on
        network_db.apply_network_event(state, event, out, relay=False, by_sync=True)


def _adopt(state: GossipState, remote: RemoteState, out: Outbox) -> None:
    """Adopt the peer's common tables (see `layered`) if this node has none yet.

    Entries on which either node differs from the common table are left out. They are merged and relayed one by one.
    """
    db = state.db
    if state.members.common is EMPTY_TABLE:
        excluded = dict.fromkeys((*remote.members.overrides, state.node))
        adopted = [name for name in remote.members.common if name not in excluded and name not in state.members]
        db.missing_addresses.update(dict.fromkeys(adopted))
        if state.config.records_members and adopted:
            membership.record_listing(state, adopted, out, is_alive=True)
        state.members = LayeredTable(remote.members.common, {**excluded, **state.members.overrides})
    for network, attached in remote.attachments.items():
        known = db.attachments.get(network, LayeredTable())
        if known.common is EMPTY_TABLE and attached.common is not EMPTY_TABLE:
            excluded = dict.fromkeys((*remote.members.overrides, *state.members.overrides, *attached.overrides))
            db.attachments[network] = LayeredTable(attached.common, {**excluded, **known.overrides})
            network_db.apply_early_rows(state, out)


# ---- joining -------------------------------------------------------------------------------------------
def join(state: GossipState, bootstrap: tuple[str, ...], out: Outbox) -> None:
    """Contact each bootstrap peer once (networkdb cluster.go `clusterJoin`). If none answers, only `rejoin` retries."""
    peers = [peer for peer in bootstrap if peer != state.node]
    state.bootstrap = bootstrap
    state.joining = bool(peers)
    state.join_started = out.now
    state.members_changed = True
    for peer in peers:
        request(state, peer, out)


# ---- reconnecting --------------------------------------------------------------------------------------
def ensure_reconnect(state: GossipState, out: Outbox) -> None:
    if state.reconnect_timer_set or not _candidates(state, out.now):
        return
    state.reconnect_timer_set = True
    interval = state.config.reconnect_interval
    out.set_timer("reconnect", until_tick(out.now, state.reconnect_phase, interval))


def reconnect(state: GossipState, out: Outbox) -> None:
    """Try one failed peer. Unlike in Docker, a node that stays alone slows down until the network changes."""
    state.reconnect_timer_set = False
    state.members_changed = True  # recheck the timers afterwards
    if state.dialing is not None and state.is_live(state.dialing.name) and state.is_dial_blocked:
        # Gossip has brought the peer back meanwhile, but TCP still completes the connection that was waiting.
        state.is_dial_blocked = False
        request(state, state.dialing.name, out)
        return
    candidates = _candidates(state, out.now)
    if not candidates:
        return
    (peer,) = sample(out.rng, candidates, 1)
    state.dialing, state.is_dial_blocked = state.members[peer], state.uncertain is None
    request(state, peer, out)
    if state.live_others():
        state.alone_since = None
    elif state.alone_since is None:
        state.alone_since = out.now
    elif out.now - state.alone_since > state.config.rejoin_interval:
        state.reconnect_timer_set = True
        out.set_timer("reconnect", state.config.rejoin_interval)


def _candidates(state: GossipState, now: Micros) -> list[str]:
    """Return the failed peers that might answer and are not yet forgotten.

    A host is *uncertain* if a fault may keep it from answering. If only failed peers are uncertain, their hosts must be
    off or cut off. Those peers are skipped, because the simulator announces their return.
    """
    failed = [name for name in state.not_alive if _is_retried(state, state.members[name], now)]
    if not failed:
        return []
    if len(failed) > 1:
        failed = state.members.in_order(failed)
    if state.uncertain is None or any(name != state.node and state.is_live(name) for name in state.uncertain):
        return failed
    return [name for name in failed if name not in state.uncertain]


def _is_retried(state: GossipState, member: GossipMember, now: Micros) -> bool:
    """Return whether a failed node is still retried: for 22 to 24 hours (networkdb cluster.go `reapDeadNode`)."""
    if member.state is not DEAD:
        return False
    period, born = state.config.node_reap_period, state.incarnation.born
    elapsed_periods = (now - born) // period - (member.changed_at - born) // period  # periods start with this daemon
    return elapsed_periods < MAX_REAP_PERIODS


# ---- finding the managers again ------------------------------------------------------------------------
def ensure_rejoin(state: GossipState, out: Outbox) -> None:
    if not state.rejoin_timer_set and _managers_to_rejoin(state, out.now):
        state.rejoin_timer_set = True
        out.set_timer("rejoin", _until_rejoin(state.config, out.now - state.join_started))


def _until_rejoin(config: GossipConfig, age: Micros) -> Micros:
    """Return the time until the next attempt, `age` after the first join.

    From the second minute on, each minute starts with ten attempts that are 1 s apart (`retryJoin`).
    """
    minutes, rest = divmod(age, config.rejoin_interval)
    if minutes and rest < config.rejoin_effort:
        return until_tick(rest, 0, config.reconnect_interval)
    return config.rejoin_interval - rest + config.reconnect_interval


def rejoin(state: GossipState, out: Outbox) -> None:
    """Contact the bootstrap managers if none is known to be alive (networkdb cluster.go `rejoinClusterBootStrap`).

    The first join may have failed, or the managers may have left gracefully, in which case `reconnect` skips them.
    """
    state.rejoin_timer_set = False
    state.members_changed = True  # recheck the timers afterwards
    for peer in _managers_to_rejoin(state, out.now):
        request(state, peer, out)


def greet_lone_manager(state: GossipState, name: str, out: Outbox) -> None:
    """Contact the host `name` if it is the only manager. It may have restarted, and then knows no peer to join.

    In Docker, a restarted manager gets a new name, so probes of its old name fail and the other nodes rejoin. Here it
    keeps its name, so a restart between two probes would go unnoticed. The other nodes therefore rejoin immediately.
    """
    is_only_manager = name != state.node and tuple(state.bootstrap) == (name,)
    if is_only_manager and state.is_live(name) and not state.is_uncertain(name):
        request(state, name, out)


def _managers_to_rejoin(state: GossipState, now: Micros) -> list[str]:
    """Return the managers to rejoin if none is alive, except those that are off or that `reconnect` already tries."""
    if any(state.is_live(name) for name in state.bootstrap if name != state.node):
        return []
    managers = []
    for name in state.bootstrap:
        is_off = state.uncertain is not None and name in state.uncertain
        if name == state.node or is_off:
            continue
        member = state.members.find(name)
        if member is None or not _is_retried(state, member, now):
            managers.append(name)
    return managers
