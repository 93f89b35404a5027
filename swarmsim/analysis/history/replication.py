"""Finds the rare events of log replication: writes that stall, and followers that catch up (Raft sections 5.3 and 7).

A write *stalls* if it is not committed promptly, or not in its own term. A follower *catches up* if it appends entries
that are old, or that were written while it was off or cut off. Ordinary commits are neither.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.partitions import CONTROL
from swarmsim.trace.recorder import Recorded
from . import History
from .members import CONFIGURATION_EVENTS, LatestMembership

#: Replication that takes less than this is prompt. A Raft-only cluster has shorter timeouts than a swarm.
PROMPT_IN_SWARM: Micros = 5_000_000
PROMPT_IN_RAFT_ONLY: Micros = 1_000_000


@dataclass(eq=False, slots=True)
class Write:
    """An entry that the leader of `term` created."""

    appended: Recorded  # the first `EntriesAppended` with it, which is a follower's if the leader's disk is slow
    leader: str
    index: int
    term: int
    stored_by: list[str] = field(default_factory=list)  # the servers that stored it promptly, in its own term
    committed: Recorded | None = None  # the first `EntriesApplied` with it
    is_replaced: bool = False  # some log lost it before it was committed


class CatchUp(NamedTuple):
    """A follower got missed entries or a snapshot from `leader`."""

    recorded: Recorded
    leader: str
    is_new: bool  # it has just joined the group
    replaced: tuple[Write, ...] = ()  # the follower's uncommitted entries that a snapshot replaced


class Replication:
    """The writes and the catch-ups of a run."""

    def __init__(self, history: History) -> None:
        self.writes: list[Write] = []
        self.catch_ups: list[CatchUp] = []
        self.has_overwrites = False
        self._history = history
        self._prompt = PROMPT_IN_RAFT_ONLY if history.is_raft_only else PROMPT_IN_SWARM
        self._by_position: dict[tuple[int, int], Write] = {}  # by index and term
        self._logs: dict[str, dict[int, Write]] = {}  # by server and index, in the order of the indexes
        self._leaders: dict[int, str] = {}  # by term, without the initial leader
        self._initial_leader = history.nodes.leader.at(0)
        self._initial_end = 0  # the last index that was written before the trace began
        self._membership = LatestMembership()
        self._joined: set[str] = set()  # the members that have appended nothing since they were added
        handlers = {
            **dict.fromkeys(CONFIGURATION_EVENTS, self._on_configuration),
            ev.EntriesAppended: self._on_appended,
            ev.EntriesApplied: self._on_applied,
            ev.SnapshotInstalled: self._on_snapshot,
            ev.BecameLeader: self._on_leader,
            ev.RaftRestarted: self._on_restarted,
        }
        for recorded in history.trace.of(*handlers):
            handlers[type(recorded.event)](recorded)

    def has_stalled(self, write: Write) -> bool:
        commit = write.committed
        if commit is None:
            return write.is_replaced or self._history.end - write.appended.at >= self._prompt
        return commit.event.term != write.term or commit.at - write.appended.at >= self._prompt

    def _on_leader(self, recorded: Recorded) -> None:
        self._leaders[recorded.event.term] = recorded.event.node

    def _on_configuration(self, recorded: Recorded) -> None:
        _, added = self._membership.apply(recorded.event)
        if type(recorded.event) is ev.MembershipChanged:
            self._joined.update(added)
        else:
            self._by_position.clear()  # a new cluster may use the same positions again

    def _on_restarted(self, recorded: Recorded) -> None:
        if not recorded.at:
            self._initial_end = max(self._initial_end, recorded.event.last_index)

    def _on_appended(self, recorded: Recorded) -> None:
        e: ev.EntriesAppended = recorded.event
        leader = self._leaders.get(e.term, self._initial_leader)
        if e.node != leader and self._was_missed(recorded):
            self.catch_ups.append(CatchUp(recorded, leader, self._is_new(e.node)))
        elif not self.writes:
            self._initial_end = max(self._initial_end, e.first - 1)
        self._joined.discard(e.node)
        log = self._logs.setdefault(e.node, {})
        self.has_overwrites |= e.first <= next(reversed(log), self._initial_end)
        while log and next(reversed(log)) >= e.first:
            log.popitem()[1].is_replaced = True
        for index, term in enumerate(e.terms, e.first):
            write = self._by_position.get((index, term))
            if write is None:
                if term != e.term or (index <= self._initial_end and e.node != leader):
                    continue  # it is older than the trace
                write = self._by_position[index, term] = Write(recorded, leader, index, term)
                self.writes.append(write)
            log[index] = write
            if term == e.term and recorded.at - write.appended.at < self._prompt:
                write.stored_by.append(e.node)

    def _was_missed(self, recorded: Recorded) -> bool:
        """Return whether the follower gets the first of these entries later than a connected follower would."""
        e: ev.EntriesAppended = recorded.event
        write = self._by_position.get((e.first, e.terms[0]))
        if write is None:
            return e.first <= self._initial_end
        at, history = write.appended.at, self._history
        if recorded.at - at >= self._prompt or history.nodes.off.at(e.node, at):
            return True
        return history.partitions.at(at).block_between(write.leader, e.node, CONTROL) is not None

    def _on_applied(self, recorded: Recorded) -> None:
        for position in enumerate(recorded.event.terms, recorded.event.first):
            write = self._by_position.get(position)
            if write is not None and write.committed is None:
                write.committed = recorded

    def _on_snapshot(self, recorded: Recorded) -> None:
        e: ev.SnapshotInstalled = recorded.event
        term = self._history.nodes.by_name[e.node].term.at(recorded.at)
        leader, is_new = self._leaders.get(term, self._initial_leader), self._is_new(e.node)
        replaced = tuple(write for write in self._logs.get(e.node, {}).values() if write.committed is None)
        self._logs[e.node] = {}
        self.catch_ups.append(CatchUp(recorded, leader, is_new, replaced))

    def _is_new(self, node: str) -> bool:
        was_member = node in self._logs or self._history.nodes.by_name[node].member.at(0)
        return node in self._joined or not was_member
