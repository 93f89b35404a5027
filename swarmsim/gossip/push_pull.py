"""Push/pull: two nodes tell each other all they know of members (memberlist state.go `pushPullNode`,
`mergeState`).

It serves three purposes: joining (a node that starts contacts its bootstrap peers), reconnecting (networkdb
cluster.go `reconnectNode`: once a second a failed peer is tried), and repair of what gossip missed, every 30
s, in a large cluster less often.

The periodic one is with a neighbour, the next live name in a ring, not with anybody: when each node has
found no difference with its neighbour, there is none in the cluster, and the timer may stop until something
changes. The rate at which a node is compared with others (twice in an interval) is that of random partners.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable
from functools import partial
from itertools import islice

from ..machine import REPLY, STREAM, Address, Micros, Outbox
from . import bulk_sync, membership, network_db
from .config import GossipConfig
from .layered import NOTHING, Layered
from .messages import Alive, Dead, Suspect
from .state import DEAD, Member, State, fingerprint, sample, until_tick
from .told import PushPull, Told

#: Reap periods.
FORGOTTEN_AFTER = 12


# ---- what is told --------------------------------------------------------------------------------------
def digest(state: State) -> int:
    """The live members and their networks: those whose digests are equal have nothing to tell each other.

    Taken from the common digest and what is believed otherwise, so it costs as much as there are differences.
    """
    db, members = state.db, state.members
    found = members.common.digest ^ fingerprint(state.node, *state.me)
    for name, member in members.own.items():
        before = members.common.get(name)
        if before is not None:
            found ^= fingerprint(name, *before.incarnation)
        if member is not None and member.live:
            found ^= fingerprint(name, *member.incarnation)
    for network, own in db.own.items():
        found ^= fingerprint(state.node, network, own.ltime)
    for network, on in db.attachments.items():
        found ^= on.common.digest
        for name in {**on.own, **members.own}:
            formerly, attachment = on.common.get(name), on.find(name)
            if formerly is not None:
                found ^= fingerprint(name, network, formerly.ltime)
            if attachment is not None and not attachment.leaving and state.live(name):
                found ^= fingerprint(name, network, attachment.ltime)
    return found


def everything(state: State, out: Outbox, reply: bool, join: bool) -> PushPull:
    db, members = state.db, state.members.copy()
    for name in state.odd:
        if state.reaped(members[name], out.now):
            del members[name]
    on = {network: attached.copy() for network, attached in db.attachments.items()}
    own = {network: own.ltime for network, own in db.own.items()}
    return PushPull(digest(state), Told(state.node, state.me, members, own, dict(db.left), on), reply, join)


# ---- the exchange --------------------------------------------------------------------------------------
def on_push_pull(state: State, src: Address, message: PushPull, out: Outbox) -> None:
    """The responder answers with its state as it was before the merge."""
    same = message.digest == digest(state)
    if not message.reply:
        out.send(src, everything(state, out, reply=True, join=message.join), REPLY)
    if same and message.reply:
        state.agreed = (src.node, message.digest)
    if not same:
        before = state.members.find(src.node)
        _merge(state, message, out)
        if message.reply and message.join and _has_recovered(state, before):
            bulk_sync.request(state, src.node, list(state.db.own), out)
    if state.joining:  # whoever of us has asked: now it knows the others
        state.joining = state.rejoining = False
        state.touched = True
        out.cancel_timer("rejoin")
        if message.reply and out.now - state.join_started < state.config.rejoin_interval:
            bulk_sync.request_missing(state, out)
        else:  # its first join failed, so Docker has joined the networks without any peer to ask
            for own in state.db.own.values():
                own.in_sync = True


def _has_recovered(state: State, before: Member | None) -> bool:
    """`reconnectNode` asks for the failed peer's rows by its NodeID, which a restarted engine no longer has."""
    if before is None or before.state is not DEAD:
        return False
    return state.live(before.name) and state.members[before.name].incarnation.born == before.incarnation.born


def _merge(state: State, message: PushPull, out: Outbox) -> None:
    """A remote "dead" accuses only, in my name; a remote "left" is believed (state.go `mergeState`)."""
    told = message.told
    _adopt(state, told, out)
    for said in list(told.of_members(state.members)):
        if isinstance(said, Alive):
            membership.alive_node(state, said, out)
        elif isinstance(said, Dead) and said.accuser == said.node:
            membership.dead_node(state, said, out)
        elif isinstance(said, Dead | Suspect):
            membership.suspect_node(state, Suspect(said.node, said.incarnation, state.node), out)
    for event in list(told.of_networks(state.db.attachments)):
        network_db.apply_network_event(state, event, out, relay=True)


def _adopt(state: State, told: Told, out: Outbox) -> None:
    """Take over common tables that a newcomer has not got, without those of whom either believes something else.

    These it hears of one by one, and passes on.
    """
    db = state.db
    if state.members.common is NOTHING:
        otherwise = dict.fromkeys((*told.members.own, state.node))
        state.members = Layered(told.members.common, {**otherwise, **state.members.own})
    for network, on in told.attachments.items():
        known = db.attachments.get(network, Layered())
        if known.common is NOTHING and on.common is not NOTHING:
            otherwise = dict.fromkeys((*told.members.own, *state.members.own, *on.own))
            db.attachments[network] = Layered(on.common, {**otherwise, **known.own})
            network_db.apply_early_rows(state, out)


# ---- joining -------------------------------------------------------------------------------------------
def join(state: State, bootstrap: tuple[str, ...], out: Outbox) -> None:
    """Contact each bootstrap peer once (networkdb cluster.go `clusterJoin`). If none answers, only `rejoin` retries."""
    peers = [peer for peer in bootstrap if peer != state.node]
    state.bootstrap, state.joining, state.join_started = bootstrap, bool(peers), out.now
    state.touched = True
    for peer in peers:
        out.send(Address(peer, "gossip"), everything(state, out, reply=False, join=True), STREAM)


# ---- reconnecting --------------------------------------------------------------------------------------
def ensure_reconnect(state: State, out: Outbox) -> None:
    if state.reconnecting or not _candidates(state, out.now):
        return
    state.reconnecting = True
    interval = state.config.reconnect_interval
    out.set_timer("reconnect", until_tick(out.now, state.reconnect_phase, interval))


def reconnect(state: State, out: Outbox) -> None:
    """Try one failed peer. A node that is alone for long tries more seldom (ours; a change wakes it)."""
    state.reconnecting = False
    state.touched = True  # look again afterwards
    candidates = _candidates(state, out.now)
    if not candidates:
        return
    (peer,) = sample(out.rng, candidates, 1)
    out.send(Address(peer, "gossip"), everything(state, out, reply=False, join=True), STREAM)
    if state.live_others():
        state.alone_since = None
    elif state.alone_since is None:
        state.alone_since = out.now
    elif out.now - state.alone_since > state.config.rejoin_interval:
        state.reconnecting = True
        out.set_timer("reconnect", state.config.rejoin_interval)


def _candidates(state: State, now: Micros) -> list[str]:
    """Failed peers that might answer, and are not forgotten.

    A peer that alone is out of order while every other is in order is off: it need not be tried, its return
    is told.
    """
    if not any(_is_tried(state, state.members[name], now) for name in state.odd):
        return []
    failed = [name for name in state.members.in_order(state.odd) if _is_tried(state, state.members[name], now)]
    if state.uncertain is None or any(name != state.node and state.live(name) for name in state.uncertain):
        return failed
    return [name for name in failed if name not in state.uncertain]


def _is_tried(state: State, member: Member, now: Micros) -> bool:
    """A failed node is tried for 22 to 24 hours (networkdb cluster.go `reapDeadNode`)."""
    if member.state is not DEAD:
        return False
    period, born = state.config.node_reap_period, state.me.born
    return (now - born) // period - (member.changed_at - born) // period < FORGOTTEN_AFTER


# ---- finding the managers again ------------------------------------------------------------------------
def ensure_rejoin(state: State, out: Outbox) -> None:
    if not state.rejoining and _lost(state, out.now):
        state.rejoining = True
        out.set_timer("rejoin", _until_rejoin(state.config, out.now - state.join_started))


def _until_rejoin(config: GossipConfig, age: Micros) -> Micros:
    """Each full minute after the first join starts ten tries, one second apart (`retryJoin`)."""
    minutes, rest = divmod(age, config.rejoin_interval)
    if minutes and rest < config.rejoin_effort:
        return until_tick(rest, 0, config.reconnect_interval)
    return config.rejoin_interval - rest + config.reconnect_interval


def rejoin(state: State, out: Outbox) -> None:
    """networkdb cluster.go `rejoinClusterBootStrap`: a node that knows no live manager tries those of its start.

    Its first join may have failed, or the managers left in good order, so that nobody tries them as it tries the dead.
    """
    state.rejoining = False
    state.touched = True  # look again afterwards
    for peer in _lost(state, out.now):
        out.send(Address(peer, "gossip"), everything(state, out, reply=False, join=True), STREAM)


def greet_lone_manager(state: State, name: str, out: Outbox) -> None:
    """The only manager may have restarted between two probes, and knows nobody to join.

    In Docker it has a new name then, so probes of the old one fail and the others rejoin; here they ask at once.
    """
    if tuple(state.bootstrap) == (name,) and name != state.node and state.live(name) and not state.doubts(name):
        out.send(Address(name, "gossip"), everything(state, out, reply=False, join=True), STREAM)


def _lost(state: State, now: Micros) -> list[str]:
    """The managers to try, if none is alive: those that may be there, but for the failed that are tried each second."""
    if any(state.live(name) for name in state.bootstrap if name != state.node):
        return []
    return [
        name
        for name in state.bootstrap
        if name != state.node
        and (state.uncertain is None or name not in state.uncertain)
        and ((member := state.members.find(name)) is None or not _is_tried(state, member, now))
    ]


# ---- repair --------------------------------------------------------------------------------------------
def interval_scale(n: int) -> int:
    """memberlist util.go `pushPullScale`: how many times the interval a cluster of n waits.

    ceil(log2 n - 5) + 1 beyond 32 nodes, without floating point.
    """
    return max(1, (n - 1).bit_length() - 4)


def neighbour(state: State, wanted: Callable[[str], bool]) -> str | None:
    """The next name of those in the ring of the sorted names."""
    node, ring = state.node, state.members.common.ring
    start = bisect_right(ring, node)
    around = (ring[place % len(ring)] for place in range(start, start + len(ring)))
    found = [name for name in state.members.added() if wanted(name)]
    found += islice((name for name in around if name != node and wanted(name)), 1)
    return min(found, key=lambda name: (name < node, name), default=None)


def ensure_sync(state: State, out: Outbox) -> None:
    if state.syncing or not state.unsettled or not state.members:
        return
    state.syncing = True
    interval, first = state.config.push_pull_interval, state.sync_phase - out.now  # of a node that has just started
    out.set_timer("sync", first if first > 0 else until_tick(out.now, state.sync_phase, interval))


def sync(state: State, out: Outbox) -> None:
    """Compare with the neighbour what has not been compared; go on until there is no difference and all is
    calm. Rows may be compared each time, members only when it is their turn.
    """
    state.syncing = False
    state.unsettled = not state.calm()
    beside = neighbour(state, state.live)
    if beside is not None and state.agreed != (beside, digest(state)):
        state.unsettled = True
        if _members_turn(state, out.now):
            out.send(Address(beside, "gossip"), everything(state, out, reply=False, join=False), STREAM)
    wanted: dict[str, list[str]] = {}
    for network, own in state.db.own.items():
        beside = neighbour(state, partial(network_db.is_peer, state, network))
        if beside is not None and own.agreed != (beside, state.db.digests[network]):
            wanted.setdefault(beside, []).append(network)
    for peer, networks in wanted.items():
        state.unsettled = True
        bulk_sync.request(state, peer, networks, out)


def _members_turn(state: State, now: Micros) -> bool:
    """One in so many syncs; which of them is each node's own, by the microsecond of its phase."""
    turn = (now - state.sync_phase) // state.config.push_pull_interval + state.sync_phase
    return turn % interval_scale(state.count(now)) == 0
