"""Merge rules: how a statement about a member changes this node's member list (memberlist state.go).

`alive_node`, `suspect_node`, `dead_node` and `refute` follow `aliveNode`, `suspectNode`, `deadNode` and `refute`, and
apply to both gossip and push/pull. `relay` says whether to pass the statement on. It is False for a *planned rumour*,
which its origin sends to all nodes directly (`spread`). `Incarnation.born` is the start time of a member's daemon.
"""

from swarmsim.machine import Outbox
from swarmsim.trace.events import (
    AccusationRefuted,
    PeerDeclaredDead,
    PeerRecovered,
    PeersListed,
    PeerSuspected,
    SuspicionListed,
)
from . import network_db
from .messages import Alive, Dead, Incarnation, Suspect
from .state import ALIVE, DEAD, LEFT, SUSPECT, GossipMember, GossipState, record_aside, refresh_uncertain
from .suspicion import Suspicion


def alive_node(state: GossipState, statement: Alive, out: Outbox, relay: bool = True) -> None:
    """Mark a member alive if the incarnation is newer. The same incarnation never revives a member."""
    if statement.node == state.node:
        if statement.incarnation > state.incarnation and not state.leaving:
            refute(state, statement.incarnation, out)
        return
    member = state.members.get(statement.node)
    if member is None:  # start from a placeholder that is older than any real incarnation
        member = state.set_member(GossipMember(statement.node, Incarnation(-1, 0), LEFT, out.now, out.now))
        state.db.missing_addresses[statement.node] = None
    elif statement.incarnation <= member.incarnation:
        # A reaped member counts as unknown, so any incarnation of the same daemon run readmits it.
        if not state.is_reaped(member, out.now) or statement.incarnation.born < member.incarnation.born:
            return
    _accept(state, member, statement, out)
    if relay:
        state.queue.insert(statement.node, statement)
        state.needs_sync = True


def _accept(state: GossipState, member: GossipMember, statement: Alive, out: Outbox) -> None:
    _end_suspicion(state, statement.node, out)
    state.members_changed = True
    now_alive = member._replace(incarnation=statement.incarnation, reported=False)
    if member.state is not ALIVE:
        now_alive = now_alive._replace(state=ALIVE, changed_at=out.now, alive_since=out.now)
    state.set_member(now_alive)
    if state.config.records_members and not member.live:
        record_listing(state, [member.name], out, is_alive=True)
    refresh_uncertain(state, out)
    if member.reported:
        out.emit(PeerRecovered(state.node, statement.node))
    if statement.incarnation.born > member.incarnation.born:  # its daemon has restarted
        network_db.forget_node(state, statement.node, out, was_live=member.live)
    elif not member.live and state.config.keeps_failed_entries:
        network_db.restore_node(state, statement.node, out, absence=out.now - member.changed_at)
    if statement.node in state.db.missing_addresses:
        state.start_repairs(out.now)
    network_db.apply_early_events(state, statement.node, out)


def suspect_node(state: GossipState, statement: Suspect, out: Outbox, relay: bool = True) -> bool:
    """Start or confirm a suspicion, and return whether that changed anything. Refute a suspicion of this node."""
    if statement.node == state.node:
        if statement.incarnation >= state.incarnation and not state.leaving:
            refute(state, statement.incarnation, out)
            record_aside(AccusationRefuted(state.node, "suspected", state.incarnation.number), out)
        return False
    member = state.find_member(statement.node, out.now)
    if member is None or statement.incarnation < member.incarnation:
        return False
    running = state.suspicions.get(statement.node)
    if running is not None:
        if not running.confirm(statement.accuser):
            return False
        out.set_timer(("suspect", statement.node), max(0, running.remaining(out.now)))
    elif member.state is not ALIVE:
        return False
    else:
        member_count = state.member_count(out.now)
        suspicion = Suspicion.begin(state.config, member_count, statement.accuser, out.now)
        state.suspicions[statement.node] = suspicion
        if not member.reported:  # a failed probe has recorded its own suspicion
            record_aside(PeerSuspected(state.node, statement.node, is_hearsay=True), out)
        state.set_member(
            member._replace(state=SUSPECT, incarnation=statement.incarnation, changed_at=out.now, reported=True)
        )
        state.members_changed = True
        out.set_timer(("suspect", statement.node), suspicion.timeout)
        if state.config.records_members:
            record_aside(SuspicionListed(state.node, statement.node, True), out)
    if relay:
        state.queue.insert(statement.node, statement)
    return True


def on_suspicion_timeout(state: GossipState, name: str, out: Outbox) -> None:
    """Declare a member dead that did not refute in time (the timeout function in state.go `suspectNode`)."""
    member = state.members[name]
    if name in state.suspicions and member.state is SUSPECT:
        dead_node(state, Dead(name, member.incarnation, state.node), out)


def dead_node(state: GossipState, statement: Dead, out: Outbox, relay: bool = True) -> None:
    """Mark a member dead, or as having left if the statement comes from the member itself."""
    if statement.node == state.node:
        if statement.incarnation >= state.incarnation and not state.leaving:
            refute(state, statement.incarnation, out)
            record_aside(AccusationRefuted(state.node, "dead", state.incarnation.number), out)
        return
    member = state.find_member(statement.node, out.now)
    if member is None or statement.incarnation < member.incarnation:
        return
    _end_suspicion(state, statement.node, out)
    if not member.live:
        return
    has_failed = statement.accuser != statement.node
    state.set_member(
        member._replace(
            incarnation=statement.incarnation,
            state=DEAD if has_failed else LEFT,
            changed_at=out.now,
            reported=has_failed or member.reported,
        )
    )
    state.members_changed = True
    if state.config.records_members:
        record_listing(state, [member.name], out, is_alive=False)
    if has_failed:
        out.emit(PeerDeclaredDead(state.node, statement.node))
    if has_failed and state.config.keeps_failed_entries:
        network_db.hide_node(state, statement.node, out)
    else:
        network_db.forget_node(state, statement.node, out, was_live=True)
    if relay:
        state.queue.insert(statement.node, statement)
        state.needs_sync = True


def record_listing(state: GossipState, peers: list[str], out: Outbox, *, is_alive: bool) -> None:
    """Record a change of the live members. Only some runs have this event, so it is the cause of no other."""
    record_aside(PeersListed(state.node, tuple(peers), is_alive), out)


def refute(state: GossipState, accused: Incarnation, out: Outbox) -> None:
    """Answer an accusation with a higher incarnation (state.go `refute`).

    The accusation may have had a reason, so this node's health score gets worse.
    """
    state.catch_up(out.now)
    state.awareness.change(+1)
    state.incarnation = Incarnation(state.incarnation.born, max(state.incarnation.number, accused.number) + 1)
    state.queue.insert(state.node, Alive(state.node, state.incarnation))
    state.needs_sync = True


def _end_suspicion(state: GossipState, name: str, out: Outbox) -> None:
    if state.suspicions.pop(name, None) is not None:
        out.cancel_timer(("suspect", name))
        if state.config.records_members:
            record_aside(SuspicionListed(state.node, name, False), out)
