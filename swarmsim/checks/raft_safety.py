"""The check *raft safety*: verifies the properties in Figure 3 of the Raft paper, and related ones, at every event.

Figure 3 lists election safety, leader append-only, log matching, leader completeness and state machine safety. The
related properties follow LogInv, QuorumLogInv, ElectionSafetyInv and CommittedIsDurableInv in etcd-io/raft
tla/etcdraft.tla:

- A server votes once per term, and only for a log that is up to date (Raft section 5.4.1).
- Votes and all other durable state survive a crash, and terms never decrease.
- A leader has a majority of the votes, and every entry of its own term.
- Entries are applied in order, and only once they are durable on a majority.
- Members change one at a time.

MoreUpToDateCorrectInv is left out on purpose, because it holds for the three servers of etcd's model but not for five.
Suppose S3 has an old entry of term 2 at index 1. S1, the leader of term 3, replicates its entry of term 1 at index 1 to
S2, S4 and S5, and commits it by replicating an entry of term 3 to S4 and S5. S2 now knows that index 1 is committed,
while S3's log is more up to date than S2's and lacks that entry. This is still safe. The invariant's purpose, that only
up-to-date logs get votes, is checked at each vote instead.

There is one `LinkedEntry` for each (index, term), and it links to its predecessor. Two logs that hold the same object
are equal up to that index, so each property compares two references and takes constant time per entry.

After a crash, a disk may hold an entry that the trace never reported, because it was written just as the host crashed.
Entries that the trace cannot confirm after a restart are unknown (None), and never cause a violation.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable
from typing import NamedTuple

from ..api.values import Micros
from ..trace.events import (
    BecameCandidate,
    BecameFollower,
    BecameLeader,
    DiskWiped,
    EntriesAppended,
    EntriesApplied,
    HostCrashed,
    ManagerStopped,
    MembershipChanged,
    NewClusterForced,
    NodeLeft,
    RaftRestarted,
    ReadAnswered,
    ReadAsked,
    SnapshotInstalled,
    SteppedDown,
    SwarmReady,
    VoteGranted,
)
from ..trace.recorder import Recorded
from .verdict import Broken, Handlers, Verdict, judged

#: The number of violations that are kept. The first one is usually the root cause.
MAX_VIOLATIONS = 10


class Item:
    """A log entry that links to its predecessor, and so identifies the whole log up to its index."""

    __slots__ = ("applied", "before", "index", "term")

    def __init__(self, before: Item | None, index: int, term: int) -> None:
        self.before = before
        self.index = index
        self.term = term
        # How far the leader had applied its log when it wrote this entry, if known.
        self.applied: int | None = None


class Log:
    """A member's durable log. `entries[i]` has the index `base.index + 1 + i`, and is None if it is unknown."""

    __slots__ = ("base", "items")

    def __init__(self, base: Item) -> None:
        self.base = base
        self.items: list[Item | None] = []

    @property
    def last(self) -> int:
        return self.base.index + len(self.items)

    def at(self, index: int) -> Item | None:
        """Return the entry at `index`, or None if it is unknown, compacted or beyond `last`."""
        offset = index - self.base.index
        if offset == 0:
            return self.base
        return self.items[offset - 1] if 0 < offset <= len(self.items) else None

    def cut(self, index: int) -> None:
        """Drop everything after `index`."""
        del self.items[max(0, index - self.base.index) :]

    def holds(self, entry: Item) -> bool:
        """Return whether the log contains the entry. An unknown entry at its index counts as a match."""
        if entry.index > self.last:
            return False
        stored = self.at(entry.index)
        return stored is None or stored is entry or not stored.term  # term 0: the log of a pre-formed cluster

    def end_before(self, term: int) -> tuple[int, int] | None:
        """Return (term, index) of the last entry of an earlier term, or None if it is unknown."""
        entry = self.at(self.last)
        while entry is not None and entry.term >= term:
            entry = entry.before
        return None if entry is None else (entry.term, entry.index)


class Group(NamedTuple):
    """A Raft configuration. While it is a joint one (Raft section 6), `outgoing` has the members of C_old."""

    members: tuple[str, ...]
    outgoing: tuple[str, ...] = ()

    def lacks(self, predicate: Callable[[str], bool]) -> str:
        """Return a text such as "1 of 3" if `predicate` holds for no majority of either half, or else ""."""
        for half in (self.members, self.outgoing):
            count = sum(map(predicate, half))
            if half and count < len(half) // 2 + 1:
                return f"{count} of {len(half)}"
        return ""

    def everybody(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys((*self.members, *self.outgoing)))

    def __str__(self) -> str:
        old = f" jointly with {', '.join(self.outgoing)}" if self.outgoing else ""
        return ", ".join(self.members) + old


class Member:
    """The state of one Raft member, as far as the trace shows it."""

    __slots__ = (
        "ahead", "applied", "applied_ever", "before", "campaign", "durable_term", "group", "leads", "log", "term",
        "votes",
    )  # fmt: skip

    def __init__(self, log: Log, group: Group) -> None:
        self.log = log
        self.group = group
        # Its log up to this index was durable on a majority of an earlier configuration, while that one was in force.
        self.before: int = 0
        self.term = 0
        self.durable_term = 0
        self.leads: int | None = None  # the term in which it leads
        self.applied: int | None = None  # None if unknown since its last restart
        self.applied_ever = 0  # the highest index applied, across restarts
        self.ahead = 0  # up to this index, a snapshot may have given it a newer configuration
        self.votes: dict[int, str] = {}  # term -> candidate
        self.campaign: tuple[int, tuple[int, int] | None] = (0, None)  # its latest candidacy: (term, end of its log)


class Frontier:
    """The highest entry committed in each term, for looking up the highest one committed before a given term."""

    def __init__(self) -> None:
        self._terms: list[int] = []
        self._items: list[Item] = []  # in ascending order, like the terms

    def put(self, term: int, entry: Item) -> None:
        at = bisect_left(self._terms, term)
        if at and self._items[at - 1].index >= entry.index:
            return
        until = at
        while until < len(self._items) and (self._items[until].index <= entry.index or self._terms[until] == term):
            if self._items[until].index > entry.index:
                return
            until += 1
        self._terms[at:until] = [term]
        self._items[at:until] = [entry]

    def before(self, term: int) -> Item | None:
        at = bisect_left(self._terms, term)
        return self._items[at - 1] if at else None


class RaftSafety:
    """The safety properties in Figure 3 of the Raft paper, and related ones, hold after every event."""

    name = "raft safety"

    def __init__(self) -> None:
        self.violations: list[Broken] = []
        self._ready: SwarmReady | None = None
        self._alone = ""  # the sole member of a forced new cluster, until it has started
        self._members: dict[str, Member] = {}
        self._items: dict[tuple[int, int], Item] = {}
        # The ends of pre-formed logs, by index.
        self._formed: dict[int, Item] = {}
        self._leaders: dict[int, str] = {}
        # (candidate, term) -> its voters.
        self._polls: dict[tuple[str, int], dict[str, None]] = {}
        self._applied: dict[int, Item] = {}
        self._furthest = 0  # the highest index that any member has applied
        self._handed_over = 0  # applied by the pre-formed cluster; may be applied again after a restart
        self._committed = Frontier()
        self._groups: dict[int, Group] = {}
        self._changes: list[int] = []  # the keys of `_groups`, in ascending order
        self._removed: dict[str, None] = {}  # members that were removed and have not rejoined
        self._wiped: dict[str, None] = {}  # hosts that lost their log and have not rejoined
        self._reads: dict[tuple[str, int], int] = {}  # `_highest_applied` when each read was requested
        self.handlers: Handlers = {
            SwarmReady: self._swarm_ready,
            NewClusterForced: self._forced,
            RaftRestarted: self._restarted,
            BecameLeader: self._became_leader,
            BecameCandidate: self._became_candidate,
            BecameFollower: self._became_other,
            SteppedDown: self._stepped_down,
            HostCrashed: self._crashed,
            ManagerStopped: self._crashed,
            NodeLeft: self._crashed,
            DiskWiped: self._disk_wiped,
            VoteGranted: self._vote_granted,
            EntriesAppended: self._entries_appended,
            EntriesApplied: self._entries_applied,
            SnapshotInstalled: self._snapshot_installed,
            MembershipChanged: self._membership_changed,
            ReadAsked: self._read_asked,
            ReadAnswered: self._read_answered,
        }

    def verdict(self, end: Micros) -> Verdict:
        return judged(self.name, self.violations)

    def _violated(self, recorded: Recorded, rule: str, text: str) -> None:
        if len(self.violations) < MAX_VIOLATIONS:
            self.violations.append(Broken(recorded.at, recorded.seq, rule, text))

    # -- members --
    def _member(self, node: str) -> Member:
        member = self._members.get(node)
        if member is None:
            group = self._group_at(None) or Group((node,))
            member = self._members[node] = Member(Log(self._formed_item(0, 0)), group)
        return member

    def _group_at(self, index: int | None) -> Group | None:
        """Return the configuration in force at `index`, or the latest known one if `index` is None."""
        at = len(self._changes) if index is None else bisect_right(self._changes, index)
        if at:
            return self._groups[self._changes[at - 1]]
        return Group(tuple(sorted(self._ready.managers))) if self._ready else None

    def _formed_item(self, index: int, term: int) -> Item:
        """Return the last entry of a pre-formed cluster's initial log. All members share this object."""
        entry = self._formed.get(index)
        if entry is None:
            entry = self._formed[index] = Item(None, index, term)
            if term:
                self._items[index, term] = entry
        return entry

    def _swarm_ready(self, recorded: Recorded) -> None:
        self._ready = recorded.event

    def _forced(self, recorded: Recorded) -> None:
        """Reset all state after `--force-new-cluster`. One member continues alone, and its log counts as committed."""
        kept = ("handlers", "violations")
        vars(self).update({name: value for name, value in vars(RaftSafety()).items() if name not in kept})
        self._ready = SwarmReady(recorded.event.node, (recorded.event.node,), ())
        self._alone = recorded.event.node

    def _disk_wiped(self, recorded: Recorded) -> None:
        """Record the loss of a Raft log. That breaks Raft's assumptions and not its rules, so it is no violation."""
        if "raft" in recorded.event.machines:
            self._wiped[recorded.event.node] = None

    def _restarted(self, recorded: Recorded) -> None:
        """Reload a member's state from its disk, and check that nothing durable is missing (Raft Figure 2)."""
        e: RaftRestarted = recorded.event
        if (e.node in self._removed or e.node in self._wiped) and not (e.term or e.last_index):
            self._removed.pop(e.node, None)  # it rejoins as a new member with the same name
            self._wiped.pop(e.node, None)
            self._members.pop(e.node, None)
        is_first_start = e.node not in self._members
        member = self._member(e.node)
        member.leads = member.applied = None
        if is_first_start and recorded.at == 0:
            member.log = Log(self._formed_item(e.last_index, e.last_term))
            member.applied = member.applied_ever = e.commit
            self._handed_over = max(e.commit, self._handed_over)
            if self._ready is not None and self._ready.leader == e.node:
                self._leaders[e.term] = e.node
                member.leads = e.term
        elif is_first_start and e.node == self._alone:
            self._alone = ""
            member.log = Log(self._formed_item(e.last_index, e.last_term))
            member.applied_ever = self._handed_over = e.commit
        else:
            self._remembers(recorded, e, member)
            if e.commit > member.log.last:  # a snapshot that reached the disk just as the host crashed
                member.applied_ever = max(member.applied_ever, e.commit)
            self._revise(e, member)
            # A change that it does not know to be committed is not in force yet, so it may campaign in the older group.
            member.group = self._group_at(e.commit) or member.group
        if e.voted_for:  # a vote that reached the disk just as the host crashed appears only in this event
            member.votes[e.term] = e.voted_for
            self._polls.setdefault((e.voted_for, e.term), {})[e.node] = None
        member.term = member.durable_term = e.term

    def _remembers(self, recorded: Recorded, e: RaftRestarted, member: Member) -> None:
        if e.term < member.durable_term:
            text = f"{e.node} restarted in term {e.term} after reaching term {member.durable_term}"
            self._violated(recorded, "terms never go back", text)
        vote = member.votes.get(e.term, "")
        if vote and vote != e.voted_for:
            text = f"{e.node} voted for {vote} in term {e.term} and restarted with {e.voted_for or 'no vote'}"
            self._violated(recorded, "a vote survives a crash", text)
        if member.applied_ever > e.last_index:
            text = f"{e.node} had applied index {member.applied_ever} and restarted with a log up to {e.last_index}"
            self._violated(recorded, "committed is durable", text)
        elif self._lost_its_end(e, member.log):
            text = f"{e.node} had a durable log up to {member.log.last} and restarted with a log up to {e.last_index}"
            self._violated(recorded, "what is durable survives a crash", text)
        if e.commit > e.last_index:
            text = f"{e.node} restarted with commit index {e.commit}, but its log ends at {e.last_index}"
            self._violated(recorded, "committed is durable", text)

    def _lost_its_end(self, e: RaftRestarted, log: Log) -> bool:
        """Return whether the log is now a proper prefix of the old one. An overwritten log ends in another term."""
        known = log.at(e.last_index)
        return e.last_index < log.last and known is not None and known.term == e.last_term

    def _revise(self, e: RaftRestarted, member: Member) -> None:
        """Update the tracked log after a restart, keeping only the entries that the member certainly has."""
        log = member.log
        known = log.at(e.last_index)
        if log.last == e.last_index and (not e.last_term or known is None or known.term == e.last_term):
            return
        entry = self._items.get((e.last_index, e.last_term))
        keep = min(max(member.applied_ever, log.base.index), e.last_index)
        log.cut(keep)
        tail: list[Item | None] = []
        while entry is not None and entry.index > log.last:
            tail.append(entry)
            entry = entry.before
        tail += [None] * (e.last_index - log.last - len(tail))
        log.items += reversed(tail)

    # -- elections --
    def _sees_term(self, recorded: Recorded, node: str, term: int) -> Member:
        member = self._member(node)
        if term < member.term:
            self._violated(recorded, "terms never go back", f"{node} went from term {member.term} to {term}")
        member.term = term
        return member

    def _became_leader(self, recorded: Recorded) -> None:
        e: BecameLeader = recorded.event
        member = self._sees_term(recorded, e.node, e.term)
        member.leads = e.term
        other = self._leaders.setdefault(e.term, e.node)
        if other != e.node:
            self._violated(recorded, "election safety", f"{other} and {e.node} both led in term {e.term}")
        self._check_majority(recorded, e, member)
        highest_committed = self._committed.before(e.term)
        if highest_committed is not None:
            self._check_completeness(recorded, e.node, member, highest_committed)

    def _check_majority(self, recorded: Recorded, e: BecameLeader, member: Member) -> None:
        voters = {**self._polls.get((e.node, e.term), {}), e.node: None}
        votes = member.group.lacks(voters.__contains__)
        if votes:
            text = f"{e.node} became leader of term {e.term} with only {votes} votes"
            self._violated(recorded, "a leader has a majority", text)

    def _check_completeness(self, recorded: Recorded, leader: str, member: Member, entry: Item) -> None:
        """Check that a leader has an entry that was committed in an earlier term (Raft Figure 3)."""
        if not member.log.holds(entry):
            text = f"{leader} is the leader of term {member.leads} but lacks the committed entry {_named(entry)}"
            self._violated(recorded, "leader completeness", text)

    def _became_candidate(self, recorded: Recorded) -> None:
        e: BecameCandidate = recorded.event
        member = self._sees_term(recorded, e.node, e.term)
        member.leads = None
        member.campaign = e.term, member.log.end_before(e.term)

    def _became_other(self, recorded: Recorded) -> None:
        self._sees_term(recorded, recorded.event.node, recorded.event.term).leads = None

    def _stepped_down(self, recorded: Recorded) -> None:
        self._member(recorded.event.node).leads = None

    def _crashed(self, recorded: Recorded) -> None:
        member = self._members.get(recorded.event.node)
        if member is not None:
            member.leads = None

    def _vote_granted(self, recorded: Recorded) -> None:
        e: VoteGranted = recorded.event
        member = self._member(e.node)
        if e.term < member.durable_term:
            text = f"{e.node} voted in term {e.term} after reaching term {member.durable_term}"
            self._violated(recorded, "terms never go back", text)
        member.durable_term = max(member.durable_term, e.term)
        self._polls.setdefault((e.candidate, e.term), {})[e.node] = None
        if e.node == e.candidate and member.campaign[0] == e.term:  # its vote is durable, and so are all earlier writes
            member.campaign = e.term, member.log.end_before(e.term)
        first = member.votes.get(e.term)
        if first is None:
            member.votes[e.term] = e.candidate
            self._check_up_to_date(recorded, e, member)
        elif first != e.candidate:
            text = f"{e.node} voted for {first} and for {e.candidate} in term {e.term}"
            self._violated(recorded, "one vote a term", text)

    def _check_up_to_date(self, recorded: Recorded, e: VoteGranted, member: Member) -> None:
        """Check that the candidate's log is at least as up to date as the voter's (Raft section 5.4.1).

        The later last term wins, and then the longer log. Entries that a new leader has sent since are ignored.
        """
        candidate = self._members.get(e.candidate)
        if candidate is None or candidate is member or candidate.campaign[0] != e.term:
            return
        candidate_end, voter_end = candidate.campaign[1], member.log.end_before(e.term)
        if candidate_end is not None and voter_end is not None and candidate_end < voter_end:
            text = (
                f"{e.node}, whose log ends with {voter_end[1]} of term {voter_end[0]}, voted for {e.candidate}, "
                f"whose log ends with {candidate_end[1]} of term {candidate_end[0]}, in term {e.term}"
            )
            self._violated(recorded, "voted for a log that is behind", text)

    # -- logs --
    def _entries_appended(self, recorded: Recorded) -> None:
        e: EntriesAppended = recorded.event
        member = self._member(e.node)
        log = member.log
        if member.leads is not None and e.first <= log.last:
            text = f"{e.node}, the leader of term {member.leads}, overwrote its own index {e.first}"
            self._violated(recorded, "leader append-only", text)
        self._check_committed(recorded, e, member)
        if e.first + len(e.terms) <= log.last:
            self._check_cut(recorded, e, member)
        if e.first > log.last + 1:
            text = f"{e.node} appended index {e.first} to a log that ends at {log.last}"
            self._violated(recorded, "a log has no gaps", text)
            log.items += [None] * (e.first - log.last - 1)
        log.cut(e.first - 1)
        member.before = min(member.before, e.first - 1)
        if e.first <= log.base.index:
            log.base = self._formed_item(e.first - 1, 0)
            log.items.clear()
        before = log.at(e.first - 1)
        for i, term in enumerate(e.terms):
            before = self._append(recorded, e, before, e.first + i, term)
            log.items.append(before)
            if member.leads == term:
                before.applied = member.applied
        member.durable_term = max(member.durable_term, e.terms[-1])
        self._check_origin(recorded, e, log)

    def _append(self, recorded: Recorded, e: EntriesAppended, before: Item | None, index: int, term: int) -> Item:
        entry = self._items.get((index, term))
        if entry is None:
            entry = self._items[index, term] = Item(before, index, term)
        elif entry.before is None:
            entry.before = before
        elif before is not None and entry.before is not before:
            elsewhere, here = _named(entry.before), _named(before)
            text = f"entry {_named(entry)} follows {elsewhere} elsewhere and {here} on {e.node}"
            self._violated(recorded, "log matching", text)
        if term > e.term or (before is not None and term < before.term):
            limit = e.term if term > e.term else before.term if before is not None else 0
            text = f"{e.node} has entry {_named(entry)} out of order with term {limit}"
            self._violated(recorded, "terms in a log only grow", text)
        return entry

    def _check_cut(self, recorded: Recorded, e: EntriesAppended, member: Member) -> None:
        """Check that a stale message without conflicting entries does not truncate the log (AppendEntries rule 3)."""
        existing = [member.log.at(e.first + i) for i in range(len(e.terms))]
        end = e.first + len(e.terms) - 1
        all_match = all(entry is not None and entry.term == term for entry, term in zip(existing, e.terms, strict=True))
        if member.leads is None and all_match:
            text = f"{e.node}, whose log reached index {member.log.last}, truncated it after {end} without a conflict"
            self._violated(recorded, "a log is cut where entries differ", text)

    def _check_committed(self, recorded: Recorded, e: EntriesAppended, member: Member) -> None:
        """Check that an applied entry is never overwritten by a different one (LogInv)."""
        for index in range(e.first, min(e.first + len(e.terms), member.applied_ever + 1)):
            applied, term = self._applied.get(index), e.terms[index - e.first]
            if applied is not None and applied.term != term:
                text = f"{e.node} overwrote the applied entry {_named(applied)} with one of term {term}"
                self._violated(recorded, "state machine safety", text)
                return

    def _check_origin(self, recorded: Recorded, e: EntriesAppended, log: Log) -> None:
        """Check that no member has an entry of the current leader's term that the leader lacks (ElectionSafetyInv)."""
        term = e.terms[-1]
        leader = self._leaders.get(term, e.node)
        origin = self._members.get(leader)
        if leader != e.node and origin is not None and origin.leads == term and origin.log.last < log.last:
            text = f"{e.node} has index {log.last} of term {term}, but the log of the leader, {leader}, ends before it"
            self._violated(recorded, "a leader has every entry of its term", text)

    def _entries_applied(self, recorded: Recorded) -> None:
        e: EntriesApplied = recorded.event
        member = self._member(e.node)
        if member.applied is not None and e.first != member.applied + 1:
            text = f"{e.node} applied index {e.first} after {member.applied}"
            self._violated(recorded, "entries are applied in order", text)
        elif e.first > member.applied_ever + 1:
            text = f"{e.node} applied index {e.first} after reaching {member.applied_ever} before it restarted"
            self._violated(recorded, "entries are applied in order", text)
        newly_committed: Item | None = None
        for i, term in enumerate(e.terms):
            entry, is_new = self._apply(recorded, e, member, e.first + i, term)
            newly_committed = entry if is_new else newly_committed
        last = e.first + len(e.terms) - 1
        self._applies(member, last)
        if last > member.log.last:
            text = f"{e.node} applied index {last}, but its durable log ends at {member.log.last}"
            self._violated(recorded, "committed is durable", text)
        if newly_committed is not None:
            self._first_applied(recorded, e, member, newly_committed)

    def _applies(self, member: Member, index: int) -> None:
        member.applied = index
        member.applied_ever = max(index, member.applied_ever)
        self._furthest = max(index, self._furthest)

    def _apply(self, recorded: Recorded, e: EntriesApplied, member: Member, index: int, term: int) -> tuple[Item, bool]:
        entry = self._items.get((index, term))
        if entry is None:
            entry = self._items[index, term] = Item(None, index, term)
        known = self._applied.get(index)
        if known is None:
            self._applied[index] = entry
        elif known is not entry:
            text = f"index {index} was applied with term {known.term} elsewhere and with term {term} on {e.node}"
            self._violated(recorded, "state machine safety", text)
            return entry, False
        stored = member.log.at(index)
        if stored is not None and stored is not entry and stored.term:
            text = f"{e.node} applied entry {_named(entry)}, but its log has {_named(stored)}"
            self._violated(recorded, "state machine safety", text)
        return entry, known is None and index > self._handed_over

    def _first_applied(self, recorded: Recorded, e: EntriesApplied, member: Member, entry: Item) -> None:
        """Check that a newly committed entry is durable on a majority (QuorumLogInv), and held by later leaders."""
        self._committed.put(e.term, entry)
        holders = self._too_few(member.group, entry)
        if holders and entry.index > member.before:  # otherwise an earlier configuration had committed it
            text = f"{e.node} applied entry {_named(entry)}, which is durable on only {holders} members"
            self._violated(recorded, "committed is on a majority", text)
        if member.leads is not None and entry.term < member.leads:
            text = (
                f"{e.node}, the leader of term {member.leads}, committed entry {_named(entry)} before any "
                "entry of its own term"
            )
            self._violated(recorded, "a leader commits by entries of its own term", text)
        for name in member.group.everybody():
            other = self._member(name)
            if other.leads is not None and other.leads > e.term:
                self._check_completeness(recorded, name, other, entry)

    def _too_few(self, group: Group, entry: Item) -> str:
        return group.lacks(lambda name: self._member(name).log.holds(entry))

    def _snapshot_installed(self, recorded: Recorded) -> None:
        e: SnapshotInstalled = recorded.event
        member = self._member(e.node)
        known = self._applied.get(e.index)
        if known is not None and known.term != e.term:
            text = f"{e.node} installed a snapshot of entry {e.index} of term {e.term}, elsewhere {_named(known)}"
            self._violated(recorded, "state machine safety", text)
        if e.index > max(self._furthest, *self._formed):
            text = f"{e.node} installed a snapshot of index {e.index}, which no member had applied"
            self._violated(recorded, "state machine safety", text)
        if member.applied is not None and e.index < member.applied:
            text = f"{e.node} went from index {member.applied} back to a snapshot of {e.index}"
            self._violated(recorded, "entries are applied in order", text)
        member.log = Log(self._items.setdefault((e.index, e.term), Item(None, e.index, e.term)))
        member.group = self._group_at(e.index) or member.group
        member.ahead = self._furthest
        self._applies(member, e.index)

    # -- membership changes --
    def _membership_changed(self, recorded: Recorded) -> None:
        """Check that all members derive the same configuration from the same index.

        A member that caught up from a snapshot is exempt for a while. A snapshot carries the members at the time it was
        sent, which may be newer than its index (SwarmKit raft.go `Run`, MsgSnap). The log entries between that index
        and that time then change the members a second time.
        """
        e: MembershipChanged = recorded.event
        member, group = self._member(e.node), Group(e.members, e.outgoing)
        for index in range(max(e.index, member.before) + 1, member.log.last + 1):
            entry = member.log.at(index)
            if entry is not None and self._too_few(member.group, entry):
                break
            member.before = index
        member.group = group
        known = self._groups.get(e.index)
        if known is None:
            before = self._group_at(e.index)
            self._groups[e.index] = group
            insort(self._changes, e.index)
            if before and e.index > self._handed_over:
                self._check_step(recorded, e.index, before, group)
                self._check_one_at_a_time(recorded, e.index)
        elif known != group and e.index > self._member(e.node).ahead:
            text = f"index {e.index} set the members to {known} elsewhere, but to {group} on {e.node}"
            self._violated(recorded, "state machine safety", text)

    def _check_step(self, recorded: Recorded, index: int, before: Group, group: Group) -> None:
        """Check that the majorities of two consecutive configurations overlap (Raft section 6, dissertation 4.1).

        They overlap if a single member is added or removed, or if a joint configuration separates C_old from C_new.
        """
        removed = [name for name in before.everybody() if name not in group.everybody()]
        added = [name for name in group.members if name not in before.members]
        self._removed.update(dict.fromkeys(removed))
        if before.outgoing:
            overlap = group == Group(before.members)
        elif group.outgoing:
            overlap = group.outgoing == before.members
        else:
            overlap = len(removed) + len(added) <= 1
        if not overlap:
            text = f"index {index} changed the members from {before} to {group}"
            self._violated(recorded, "members change one at a time", text)

    def _check_one_at_a_time(self, recorded: Recorded, index: int) -> None:
        """Check that a change was written only after the previous one took effect.

        See dissertation 4.1, and pendingConfIndex in etcd.
        """
        at = bisect_left(self._changes, index)
        entry = self._applied.get(index)
        if at and entry is not None and entry.applied is not None and entry.applied < self._changes[at - 1]:
            text = (
                f"index {index} changes the members, but was written before the change at index "
                f"{self._changes[at - 1]} took effect"
            )
            self._violated(recorded, "members change one at a time", text)

    # -- reads --
    def _read_asked(self, recorded: Recorded) -> None:
        e: ReadAsked = recorded.event
        self._reads[e.node, e.request] = self._furthest

    def _read_answered(self, recorded: Recorded) -> None:
        """Check that a read sees everything that was committed before it was requested (Raft section 8)."""
        e: ReadAnswered = recorded.event
        required = self._reads.pop((e.node, e.request), 0)
        if e.index < required:
            text = (
                f"{e.node} served a read at index {e.index}, although index {required} had been applied when "
                "the read was requested"
            )
            self._violated(recorded, "linearizable reads", text)


def _named(entry: Item) -> str:
    """Return a text such as `12 of term 3`."""
    return f"{entry.index} of term {entry.term}" if entry.term else f"{entry.index}"
