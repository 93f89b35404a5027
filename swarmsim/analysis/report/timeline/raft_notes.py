"""Creates the timeline's notes about Raft's rare events. `history.replication` decides which writes are ordinary.

A swarm's timeline leaves out ordinary commits. Every timeline shows failed elections, step-downs, followers that catch
up, and changes of members. It also shows writes that are not committed in their own term or within 5 s (1 s with `only:
raft`), and backoffs of 5 s or more.
"""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import pairwise
from typing import Any, NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.elections import failed_pre_votes
from swarmsim.analysis.history.members import CONFIGURATION_EVENTS, LatestMembership
from swarmsim.analysis.history.nodes import RaftRole
from swarmsim.analysis.history.replication import Replication, Write
from swarmsim.api.grouping import group_by, group_pairs
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..columns import GAP, OFF, format_cell
from .lines import NoteGroup
from .notes import ANY_ROOT, Note

#: A backoff between the leader and another manager gets a row if it lasts at least this long.
NOTICEABLE_BACKOFF: Micros = 5_000_000


class WriteStalled(NamedTuple):
    write: Write


class CommittedLate(NamedTuple):
    write: Write


class GroupChanged(NamedTuple):
    """A swarm's Raft group got or lost a member."""

    event: ev.MembershipChanged
    removed: list[str]
    added: list[str]


class LeaderBackoff(NamedTuple):
    """A connection from or to the leader backs off."""

    event: ev.ConnectionDelayed
    leader: str


class NewRoles(NamedTuple):
    """The roles and terms that servers have taken since the row before."""

    nodes: dict[tuple[RaftRole, int], list[str]]  # by role and term


def raft_notes(history: History) -> Iterator[Note[Any]]:
    """Yield the notes. A Raft-only cluster has a row for every commit and change of members anyway."""
    replication = history.derived(Replication)
    for write in filter(replication.has_stalled, replication.writes):
        yield _note(write.appended, WriteStalled(write), f"{write.term} {sorted(write.stored_by)}")
        if write.committed and not history.is_raft_only:
            yield _note(write.committed, CommittedLate(write), f"{write.term} {write.committed.event.node}")
    for catch_up in replication.catch_ups:
        yield _note(catch_up.recorded, catch_up, f"{catch_up.recorded.event.node} {catch_up.leader}")
    # An overwrite is the same event as the catch-up that causes it, and notes of one event keep this order.
    for overwrite in history.logs.overwritten if replication.has_overwrites or history.is_raft_only else ():
        if overwrite.lost or history.is_raft_only:
            yield _note(overwrite.recorded, overwrite, f"{overwrite.first} {overwrite.lost}")
    for recorded in failed_pre_votes(history.trace):
        yield _note(recorded, recorded.event, str(recorded.event.term))
    if not history.is_raft_only:
        yield from _group_changes(history)


def _group_changes(history: History) -> Iterator[Note[Any]]:
    """Yield each change of the members once. A forced new cluster removes the others before it has a leader."""
    membership, is_forcing = LatestMembership(), False
    for recorded in history.trace.of(*CONFIGURATION_EVENTS, ev.BecameLeader):
        event = recorded.event
        if type(event) is not ev.MembershipChanged:
            is_forcing = type(event) is ev.NewClusterForced
        removed, added = ([], []) if type(event) is ev.BecameLeader else membership.apply(event)
        if type(event) is ev.MembershipChanged and (removed or added) and not is_forcing:
            yield _note(recorded, GroupChanged(event, removed, added), str(recorded.seq))


def role_rows(rows: Sequence[NoteGroup[Any]], history: History) -> Iterator[NoteGroup[NewRoles]]:
    """Yield a row for the changes of the servers' columns that would otherwise appear on a later, unrelated row."""
    events = history.trace.of(ev.BecameFollower, ev.BecameCandidate, ev.RaftRestarted)
    cell, nodes = partial(format_cell, history), history.nodes.by_name
    changes = (r for r in events if r.event.node in nodes and cell(r.event.node, r.at) != cell(r.event.node, r.at - 1))
    by_row = group_by(changes, lambda recorded: bisect_right(rows, recorded.at, key=lambda row: row.at))
    too_late = _causes_within_rows(rows, history)  # their rows would follow their effects
    for position, (before, after) in enumerate(pairwise(rows), 1):
        won = after.first.term if after.kind is ev.BecameLeader else None  # that row has the election's changes
        for last in [r for r in by_row.get(position, ()) if r.event.term != won and r.seq not in too_late][-1:]:
            new = (node for name, node in nodes.items() if cell(name, last.at) not in (cell(name, before.at), OFF, GAP))
            if roles := group_pairs(((node.role.at(last.at), node.term.at(last.at)), node.name) for node in new):
                yield NoteGroup([_note(last, NewRoles(roles), "")])


def _causes_within_rows(rows: Sequence[NoteGroup[Any]], history: History) -> set[int]:
    """Return the events without a row that come after the first note of a row, and lead to one of its later notes."""
    causes: set[int] = set()
    for row in rows:
        for note in row.all_notes:
            seq = note.seq
            while seq > row.seq and seq not in causes:
                causes.add(seq)
                seq = history.trace[seq].cause
    return causes - {note.seq for row in rows for note in row.all_notes}


def leader_backoff(recorded: Recorded, history: History) -> LeaderBackoff | None:
    """Return the note for a `ConnectionDelayed` that keeps a manager and the leader apart for a noticeable time."""
    event, leader = recorded.event, history.nodes.leader.at(recorded.at)
    is_noticeable = event.wait >= NOTICEABLE_BACKOFF and leader in (event.node, event.peer)
    return LeaderBackoff(event, leader) if is_noticeable else None


def _note(recorded: Recorded, fact: object, key: str) -> Note[Any]:
    return Note(recorded.at, recorded.seq, fact, ANY_ROOT, key)
