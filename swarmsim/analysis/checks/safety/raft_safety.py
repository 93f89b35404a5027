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

from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import RAFT_PROPERTIES
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers, Verdict, event_violation, verdict_from_violations
from ..violation import Violation

#: The number of violations that are kept, besides the first of each property. The first one is usually the root cause.
MAX_VIOLATIONS = 10


class LinkedEntry:
    """A log entry that links to its predecessor, and so identifies the whole log up to its index."""

    __slots__ = ("index", "leader_applied", "previous", "term")

    def __init__(self, previous: LinkedEntry | None, index: int, term: int) -> None:
        self.previous = previous
        self.index = index
        self.term = term
        self.leader_applied: int | None = None  # the leader's applied index when it wrote this entry, if known


class DurableLog:
    """A member's durable log. `entries[i]` has the index `base.index + 1 + i`, and is None if it is unknown."""

    __slots__ = ("base", "entries")

    def __init__(self, base: LinkedEntry) -> None:
        self.base = base
        self.entries: list[LinkedEntry | None] = []

    @property
    def last(self) -> int:
        return self.base.index + len(self.entries)

    def at(self, index: int) -> LinkedEntry | None:
        """Return the entry at `index`, or None if it is unknown, compacted or beyond `last`."""
        offset = index - self.base.index
        if offset == 0:
            return self.base
        return self.entries[offset - 1] if 0 < offset <= len(self.entries) else None

    def truncate(self, index: int) -> None:
        """Drop everything after `index`."""
        del self.entries[max(0, index - self.base.index) :]

    def may_contain(self, entry: LinkedEntry) -> bool:
        """Return whether the log contains the entry. An unknown entry at its index counts as a match."""
        if entry.index > self.last:
            return False
        stored = self.at(entry.index)
        return stored is None or stored is entry or not stored.term  # term 0: the log of a pre-formed cluster

    def last_before_term(self, term: int) -> tuple[int, int] | None:
        """Return (term, index) of the last entry of an earlier term, or None if it is unknown."""
        entry = self.at(self.last)
        while entry is not None and entry.term >= term:
            entry = entry.previous
        return None if entry is None else (entry.term, entry.index)


class VoterSet(NamedTuple):
    """A Raft configuration. While it is a joint one (Raft section 6), `outgoing` has the members of C_old."""

    members: tuple[str, ...]
    outgoing: tuple[str, ...] = ()

    def missing_majority(self, predicate: Callable[[str], bool]) -> str:
        """Return a text such as "1 of 3" if `predicate` holds for no majority of either half, or else ""."""
        for half in (self.members, self.outgoing):
            count = sum(map(predicate, half))
            if half and count < len(half) // 2 + 1:
                return f"{count} of {len(half)}"
        return ""

    def all_members(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys((*self.members, *self.outgoing)))

    def __str__(self) -> str:
        old = f" jointly with {', '.join(self.outgoing)}" if self.outgoing else ""
        return ", ".join(self.members) + old


class ServerRecord:
    """The state of one Raft member, as far as the trace shows it."""

    __slots__ = (
        "adopted",
        "applied",
        "campaign_log_end",
        "campaign_term",
        "durable_term",
        "group",
        "leader_term",
        "log",
        "max_applied",
        "old_quorum_index",
        "snapshot_config_index",
        "term",
        "votes",
    )  # fmt: skip

    def __init__(self, log: DurableLog, group: VoterSet) -> None:
        self.log = log
        self.group = group
        self.adopted: VoterSet | None = None  # with `membership: appended`, this is in force instead of `group`
        # Its log up to this index was durable on a majority of an earlier configuration when that was still in force.
        self.old_quorum_index: int = 0
        self.term = 0
        self.durable_term = 0
        self.leader_term: int | None = None  # the term in which it leads
        self.applied: int | None = None  # None if unknown since its last restart
        self.max_applied = 0  # the highest index applied, across restarts
        self.snapshot_config_index = 0  # up to this index, a snapshot may have given it a newer configuration
        self.votes: dict[int, str] = {}  # term -> candidate
        self.campaign_term = 0  # the term of its latest candidacy
        self.campaign_log_end: tuple[int, int] | None = None  # (term, index) of its last entry in that candidacy


class CommitFrontier:
    """The highest entry committed in each term, for looking up the highest one committed before a given term."""

    def __init__(self) -> None:
        self._terms: list[int] = []
        self._items: list[LinkedEntry] = []  # in ascending order, like the terms

    def put(self, term: int, entry: LinkedEntry) -> None:
        """Record a commit, unless this or an earlier term has a higher one. Drop the lower commits of later terms."""
        position = bisect_left(self._terms, term)
        if position and self._items[position - 1].index >= entry.index:
            return
        end = position
        while end < len(self._items) and (self._items[end].index <= entry.index or self._terms[end] == term):
            if self._items[end].index > entry.index:
                return
            end += 1
        self._terms[position:end] = [term]
        self._items[position:end] = [entry]

    def before(self, term: int) -> LinkedEntry | None:
        position = bisect_left(self._terms, term)
        return self._items[position - 1] if position else None


class RaftSafety:
    """The safety properties in Figure 3 of the Raft paper, and related ones, hold after every event.

    - A term has at most one leader, which has a majority of the votes. A server votes once per term, only for an
      up-to-date log, and remembers its vote after a crash.
    - A leader only appends to its log, and has every committed entry. Logs that share an entry are identical up to it.
    - Servers apply the same entries in the same order, and only once a majority has them on disk.
    - Terms never decrease, and only one membership change is in progress at a time.
    """

    name = "raft safety"

    def __init__(self) -> None:
        self.violations: list[Violation] = []
        self._ready: events.SwarmReady | None = None
        self._forced_member = ""  # the sole member of a forced new cluster, until it has started
        self._members: dict[str, ServerRecord] = {}
        self._entries: dict[tuple[int, int], LinkedEntry] = {}
        self._preformed: dict[int, LinkedEntry] = {}  # by index: the ends of the logs with which the cluster starts
        self._leaders: dict[int, str] = {}  # by term
        self._voters: dict[tuple[str, int], dict[str, None]] = {}  # (candidate, term) -> its voters
        self._applied: dict[int, LinkedEntry] = {}
        self._highest_applied = 0  # the highest index that any member has applied
        self._preformed_applied = 0  # the highest index applied before the run; a restart may apply it again
        self._committed = CommitFrontier()
        self._groups: dict[int, VoterSet] = {}  # log index -> the configuration that the entry sets
        self._changes: list[int] = []  # the keys of `_groups`, in ascending order
        self._removed: dict[str, None] = {}  # members that were removed and have not rejoined
        self._wiped: dict[str, None] = {}  # hosts that lost their log and have not rejoined
        self._reads: dict[tuple[str, int], int] = {}  # `_highest_applied` when each read was requested
        self.handlers: Handlers = {
            events.SwarmReady: self._on_swarm_ready,
            events.NewClusterForced: self._on_new_cluster_forced,
            events.RaftRestarted: self._on_restarted,
            events.BecameLeader: self._on_became_leader,
            events.BecameCandidate: self._on_became_candidate,
            events.BecameFollower: self._on_became_follower,
            events.SteppedDown: self._on_stepped_down,
            events.HostCrashed: self._on_stopped,
            events.ManagerStopped: self._on_stopped,
            events.NodeLeft: self._on_stopped,
            events.DiskWiped: self._on_disk_wiped,
            events.VoteGranted: self._on_vote_granted,
            events.EntriesAppended: self._on_entries_appended,
            events.EntriesApplied: self._on_entries_applied,
            events.SnapshotInstalled: self._on_snapshot_installed,
            events.MembershipChanged: self._on_membership_changed,
            events.ConfigurationAdopted: self._on_configuration_adopted,
            events.ReadAsked: self._on_read_requested,
            events.ReadAnswered: self._on_read_answered,
        }

    def verdict(self, end: Micros) -> Verdict:
        return verdict_from_violations(self.name, self.violations)

    def _report(self, recorded: Recorded, rule: str, text: str) -> None:
        assert rule in RAFT_PROPERTIES, f"scenario/language/properties.py must list `{rule}`"
        if len(self.violations) < MAX_VIOLATIONS or all(known.variant != rule for known in self.violations):
            self.violations.append(event_violation(self.name, recorded.at, recorded.seq, text, rule))

    # -- members --
    def _member(self, node: str) -> ServerRecord:
        member = self._members.get(node)
        if member is None:
            group = self._group_at(None) or VoterSet((node,))
            member = self._members[node] = ServerRecord(DurableLog(self._preformed_entry(0, 0)), group)
        return member

    def _group_at(self, index: int | None) -> VoterSet | None:
        """Return the configuration in force at `index`, or the latest known one if `index` is None."""
        position = len(self._changes) if index is None else bisect_right(self._changes, index)
        if position:
            return self._groups[self._changes[position - 1]]
        return VoterSet(tuple(sorted(self._ready.managers))) if self._ready else None

    def _preformed_entry(self, index: int, term: int) -> LinkedEntry:
        """Return the last entry of a pre-formed cluster's initial log. All members share this object."""
        entry = self._preformed.get(index)
        if entry is None:
            entry = self._preformed[index] = LinkedEntry(None, index, term)
            if term:
                self._entries[index, term] = entry
        return entry

    def _on_swarm_ready(self, recorded: Recorded) -> None:
        self._ready = recorded.event

    def _on_new_cluster_forced(self, recorded: Recorded) -> None:
        """Reset all state after `--force-new-cluster`. One member continues alone, and its log counts as committed."""
        kept = ("handlers", "violations")
        # Take every other attribute from a new instance.
        vars(self).update({name: value for name, value in vars(RaftSafety()).items() if name not in kept})
        self._ready = events.SwarmReady(recorded.event.node, (recorded.event.node,), ())
        self._forced_member = recorded.event.node

    def _on_disk_wiped(self, recorded: Recorded) -> None:
        """Record the loss of a Raft log. Raft assumes that this never happens, so it is not a violation."""
        if "raft" in recorded.event.machines:
            self._wiped[recorded.event.node] = None

    def _on_restarted(self, recorded: Recorded) -> None:
        """Reload a member's state from its disk, and check that nothing durable is missing (Raft Figure 2)."""
        e: events.RaftRestarted = recorded.event
        has_lost_membership = e.node in self._removed or e.node in self._wiped
        if has_lost_membership and not e.term and not e.last_index:
            self._removed.pop(e.node, None)  # it rejoins as a new member with the same name
            self._wiped.pop(e.node, None)
            self._members.pop(e.node, None)
        is_first_start = e.node not in self._members
        member = self._member(e.node)
        member.leader_term = member.applied = None
        if e.given_terms:
            self._on_entries_appended(recorded._replace(event=events.EntriesAppended(e.node, e.term, 1, e.given_terms)))
        elif is_first_start and recorded.at == 0:
            member.log = DurableLog(self._preformed_entry(e.last_index, e.last_term))
            member.applied = member.max_applied = e.commit
            self._preformed_applied = max(e.commit, self._preformed_applied)
            if self._ready is not None and self._ready.leader == e.node:
                self._leaders[e.term] = e.node
                member.leader_term = e.term
        elif is_first_start and e.node == self._forced_member:
            self._forced_member = ""
            member.log = DurableLog(self._preformed_entry(e.last_index, e.last_term))
            member.max_applied = self._preformed_applied = e.commit
        else:
            self._check_durable_state(recorded, e, member)
            if e.commit > member.log.last:  # a snapshot that reached the disk just as the host crashed
                member.max_applied = max(member.max_applied, e.commit)
            self._reconcile_log(e, member)
            # A change is in force only once the member knows it to be committed, so it may campaign in the older group.
            member.group = self._group_at(e.commit) or member.group
        if e.voted_for:  # a vote that reached the disk just as the host crashed appears only in this event
            member.votes[e.term] = e.voted_for
            self._voters.setdefault((e.voted_for, e.term), {})[e.node] = None
        member.term = member.durable_term = e.term

    def _check_durable_state(self, recorded: Recorded, e: events.RaftRestarted, member: ServerRecord) -> None:
        if e.term < member.durable_term:
            text = f"{e.node} restarted in term {e.term} after reaching term {member.durable_term}"
            self._report(recorded, "terms never go back", text)
        vote = member.votes.get(e.term, "")
        if vote and vote != e.voted_for:
            text = f"{e.node} voted for {vote} in term {e.term} and restarted with {e.voted_for or 'no vote'}"
            self._report(recorded, "a vote survives a crash", text)
        if member.max_applied > e.last_index:
            text = f"{e.node} had applied index {member.max_applied} and restarted with a log up to {e.last_index}"
            self._report(recorded, "committed is durable", text)
        elif self._lost_log_suffix(e, member.log):
            text = f"{e.node} had a durable log up to {member.log.last} and restarted with a log up to {e.last_index}"
            self._report(recorded, "what is durable survives a crash", text)
        if e.commit > e.last_index:
            text = f"{e.node} restarted with commit index {e.commit}, but its log ends at {e.last_index}"
            self._report(recorded, "committed is durable", text)

    def _lost_log_suffix(self, e: events.RaftRestarted, log: DurableLog) -> bool:
        """Return whether the log is now a proper prefix of the old one. An overwritten log ends in another term."""
        known = log.at(e.last_index)
        return e.last_index < log.last and known is not None and known.term == e.last_term

    def _reconcile_log(self, e: events.RaftRestarted, member: ServerRecord) -> None:
        """Update the tracked log after a restart, keeping only the entries that the member certainly has."""
        log = member.log
        known = log.at(e.last_index)
        may_be_same_term = not e.last_term or known is None or known.term == e.last_term
        if log.last == e.last_index and may_be_same_term:
            return
        entry = self._entries.get((e.last_index, e.last_term))
        keep = min(max(member.max_applied, log.base.index), e.last_index)
        log.truncate(keep)
        # Refill the log backwards from its last entry. Entries that the links do not reach are unknown.
        tail: list[LinkedEntry | None] = []
        while entry is not None and entry.index > log.last:
            tail.append(entry)
            entry = entry.previous
        tail += [None] * (e.last_index - log.last - len(tail))
        log.entries += reversed(tail)

    # -- elections --
    def _observe_term(self, recorded: Recorded, node: str, term: int) -> ServerRecord:
        member = self._member(node)
        if term < member.term:
            self._report(recorded, "terms never go back", f"{node} went from term {member.term} to {term}")
        member.term = term
        return member

    def _on_became_leader(self, recorded: Recorded) -> None:
        e: events.BecameLeader = recorded.event
        member = self._observe_term(recorded, e.node, e.term)
        member.leader_term = e.term
        other = self._leaders.setdefault(e.term, e.node)
        if other != e.node:
            self._report(recorded, "election safety", f"{other} and {e.node} both led in term {e.term}")
        self._check_majority(recorded, e, member)
        highest_committed = self._committed.before(e.term)
        if highest_committed is not None:
            self._check_completeness(recorded, e.node, member, highest_committed)

    def _check_majority(self, recorded: Recorded, e: events.BecameLeader, member: ServerRecord) -> None:
        voters = {**self._voters.get((e.node, e.term), {}), e.node: None}
        too_few_votes = (member.adopted or member.group).missing_majority(voters.__contains__)
        if too_few_votes:
            text = f"{e.node} became leader of term {e.term} with only {too_few_votes} votes"
            self._report(recorded, "a leader has a majority", text)

    def _check_completeness(self, recorded: Recorded, leader: str, member: ServerRecord, entry: LinkedEntry) -> None:
        """Check that a leader has an entry that was committed in an earlier term (Raft Figure 3)."""
        if not member.log.may_contain(entry):
            lacks = f"lacks the committed entry {_format_entry(entry)}"
            text = f"{leader} is the leader of term {member.leader_term} but {lacks}"
            self._report(recorded, "leader completeness", text)

    def _on_became_candidate(self, recorded: Recorded) -> None:
        e: events.BecameCandidate = recorded.event
        member = self._observe_term(recorded, e.node, e.term)
        member.leader_term = None
        member.campaign_term = e.term
        member.campaign_log_end = member.log.last_before_term(e.term)

    def _on_became_follower(self, recorded: Recorded) -> None:
        self._observe_term(recorded, recorded.event.node, recorded.event.term).leader_term = None

    def _on_stepped_down(self, recorded: Recorded) -> None:
        self._member(recorded.event.node).leader_term = None

    def _on_stopped(self, recorded: Recorded) -> None:
        member = self._members.get(recorded.event.node)
        if member is not None:
            member.leader_term = None

    def _on_vote_granted(self, recorded: Recorded) -> None:
        e: events.VoteGranted = recorded.event
        member = self._member(e.node)
        if e.term < member.durable_term:
            text = f"{e.node} voted in term {e.term} after reaching term {member.durable_term}"
            self._report(recorded, "terms never go back", text)
        member.durable_term = max(member.durable_term, e.term)
        self._voters.setdefault((e.candidate, e.term), {})[e.node] = None
        if e.node == e.candidate and member.campaign_term == e.term:  # its vote and all earlier writes are now durable
            member.campaign_log_end = member.log.last_before_term(e.term)
        first = member.votes.get(e.term)
        if first is None:
            member.votes[e.term] = e.candidate
            self._check_up_to_date(recorded, e, member)
        elif first != e.candidate:
            text = f"{e.node} voted for {first} and for {e.candidate} in term {e.term}"
            self._report(recorded, "one vote a term", text)

    def _check_up_to_date(self, recorded: Recorded, e: events.VoteGranted, member: ServerRecord) -> None:
        """Check that the candidate's log is at least as up to date as the voter's (Raft section 5.4.1).

        The later last term wins, and then the longer log. Entries that a new leader has sent since are ignored.
        """
        candidate = self._members.get(e.candidate)
        if candidate is None or candidate is member or candidate.campaign_term != e.term:
            return
        candidate_end, voter_end = candidate.campaign_log_end, member.log.last_before_term(e.term)
        if candidate_end is not None and voter_end is not None and candidate_end < voter_end:
            text = (
                f"{e.node}, whose log ends with {voter_end[1]} of term {voter_end[0]}, voted for {e.candidate}, "
                f"whose log ends with {candidate_end[1]} of term {candidate_end[0]}, in term {e.term}"
            )
            self._report(recorded, "voted for a log that is behind", text)

    # -- logs --
    def _on_entries_appended(self, recorded: Recorded) -> None:
        e: events.EntriesAppended = recorded.event
        member = self._member(e.node)
        log = member.log
        if member.leader_term is not None and e.first <= log.last:
            text = f"{e.node}, the leader of term {member.leader_term}, overwrote its own index {e.first}"
            self._report(recorded, "leader append-only", text)
        self._check_committed(recorded, e, member)
        if e.first + len(e.terms) <= log.last:
            self._check_truncation(recorded, e, member)
        if e.first > log.last + 1:
            text = f"{e.node} appended index {e.first} to a log that ends at {log.last}"
            self._report(recorded, "a log has no gaps", text)
            log.entries += [None] * (e.first - log.last - 1)
        log.truncate(e.first - 1)
        member.old_quorum_index = min(member.old_quorum_index, e.first - 1)
        if e.first <= log.base.index:
            log.base = self._preformed_entry(e.first - 1, 0)
            log.entries.clear()
        before = log.at(e.first - 1)
        for i, term in enumerate(e.terms):
            before = self._append(recorded, e, before, e.first + i, term)
            log.entries.append(before)
            if member.leader_term == term:
                before.leader_applied = member.applied
        member.durable_term = max(member.durable_term, e.terms[-1])
        self._check_origin(recorded, e, log)

    def _append(
        self, recorded: Recorded, e: events.EntriesAppended, before: LinkedEntry | None, index: int, term: int
    ) -> LinkedEntry:
        """Return the shared entry for (index, term), and check that it can follow `before`."""
        entry = self._entries.get((index, term))
        if entry is None:
            entry = self._entries[index, term] = LinkedEntry(before, index, term)
        elif entry.previous is None:
            entry.previous = before
        elif before is not None and entry.previous is not before:
            elsewhere, here = _format_entry(entry.previous), _format_entry(before)
            text = f"entry {_format_entry(entry)} follows {elsewhere} elsewhere and {here} on {e.node}"
            self._report(recorded, "log matching", text)
        if term > e.term or (before is not None and term < before.term):
            previous_term = before.term if before is not None else 0
            limit = e.term if term > e.term else previous_term
            text = f"{e.node} has entry {_format_entry(entry)} out of order with term {limit}"
            self._report(recorded, "terms in a log only grow", text)
        return entry

    def _check_truncation(self, recorded: Recorded, e: events.EntriesAppended, member: ServerRecord) -> None:
        """Check that a stale message without conflicting entries does not truncate the log (AppendEntries rule 3)."""
        existing = [member.log.at(e.first + i) for i in range(len(e.terms))]
        end = e.first + len(e.terms) - 1
        all_match = all(entry is not None and entry.term == term for entry, term in zip(existing, e.terms, strict=True))
        if member.leader_term is None and all_match:
            text = f"{e.node}, whose log reached index {member.log.last}, truncated it after {end} without a conflict"
            self._report(recorded, "a log is cut where entries differ", text)

    def _check_committed(self, recorded: Recorded, e: events.EntriesAppended, member: ServerRecord) -> None:
        """Check that an applied entry is never overwritten by a different one (LogInv)."""
        for index in range(e.first, min(e.first + len(e.terms), member.max_applied + 1)):
            applied, term = self._applied.get(index), e.terms[index - e.first]
            if applied is not None and applied.term != term:
                text = f"{e.node} overwrote the applied entry {_format_entry(applied)} with one of term {term}"
                self._report(recorded, "state machine safety", text)
                return

    def _check_origin(self, recorded: Recorded, e: events.EntriesAppended, log: DurableLog) -> None:
        """Check that no member has an entry of the current leader's term that the leader lacks (ElectionSafetyInv)."""
        term = e.terms[-1]
        leader = self._leaders.get(term, e.node)
        origin = self._members.get(leader)
        if leader != e.node and origin is not None and origin.leader_term == term and origin.log.last < log.last:
            text = f"{e.node} has index {log.last} of term {term}, but the log of the leader, {leader}, ends before it"
            self._report(recorded, "a leader has every entry of its term", text)

    def _on_entries_applied(self, recorded: Recorded) -> None:
        e: events.EntriesApplied = recorded.event
        member = self._member(e.node)
        if member.applied is not None and e.first != member.applied + 1:
            text = f"{e.node} applied index {e.first} after {member.applied}"
            self._report(recorded, "entries are applied in order", text)
        elif e.first > member.max_applied + 1:
            text = f"{e.node} applied index {e.first} after reaching {member.max_applied} before it restarted"
            self._report(recorded, "entries are applied in order", text)
        newly_committed: LinkedEntry | None = None
        for i, term in enumerate(e.terms):
            entry, is_new = self._apply(recorded, e, member, e.first + i, term)
            newly_committed = entry if is_new else newly_committed
        last = e.first + len(e.terms) - 1
        self._advance_applied(member, last)
        if last > member.log.last:
            text = f"{e.node} applied index {last}, but its durable log ends at {member.log.last}"
            self._report(recorded, "committed is durable", text)
        if newly_committed is not None:
            self._check_commit(recorded, e, member, newly_committed)

    def _advance_applied(self, member: ServerRecord, index: int) -> None:
        member.applied = index
        member.max_applied = max(index, member.max_applied)
        self._highest_applied = max(index, self._highest_applied)

    def _apply(
        self, recorded: Recorded, e: events.EntriesApplied, member: ServerRecord, index: int, term: int
    ) -> tuple[LinkedEntry, bool]:
        """Check and record one applied entry. Return the entry, and whether this member is the first to apply it."""
        entry = self._entries.get((index, term))
        if entry is None:
            entry = self._entries[index, term] = LinkedEntry(None, index, term)
        known = self._applied.get(index)
        if known is None:
            self._applied[index] = entry
        elif known is not entry:
            text = f"index {index} was applied with term {known.term} elsewhere and with term {term} on {e.node}"
            self._report(recorded, "state machine safety", text)
            return entry, False
        stored = member.log.at(index)
        if stored is not None and stored is not entry and stored.term:
            text = f"{e.node} applied entry {_format_entry(entry)}, but its log has {_format_entry(stored)}"
            self._report(recorded, "state machine safety", text)
        return entry, known is None and index > self._preformed_applied

    def _check_commit(
        self, recorded: Recorded, e: events.EntriesApplied, member: ServerRecord, entry: LinkedEntry
    ) -> None:
        """Check that a newly committed entry is durable on a majority (QuorumLogInv), and held by later leaders."""
        self._committed.put(e.term, entry)
        too_few_holders = self._missing_majority(member.adopted or member.group, entry)
        # Up to `old_quorum_index`, a majority of an earlier configuration had the entry, which is enough.
        if too_few_holders and entry.index > member.old_quorum_index:
            text = f"{e.node} applied entry {_format_entry(entry)}, which is durable on only {too_few_holders} members"
            self._report(recorded, "committed is on a majority", text)
        if member.leader_term is not None and entry.term < member.leader_term:
            leader = f"{e.node}, the leader of term {member.leader_term}"
            text = f"{leader}, committed entry {_format_entry(entry)} before any entry of its own term"
            self._report(recorded, "a leader commits by entries of its own term", text)
        members = self._members if member.adopted else member.group.all_members()
        for name in members:
            other = self._member(name)
            if other.leader_term is not None and other.leader_term > e.term:
                self._check_completeness(recorded, name, other, entry)

    def _missing_majority(self, group: VoterSet, entry: LinkedEntry) -> str:
        return group.missing_majority(lambda name: self._member(name).log.may_contain(entry))

    def _on_snapshot_installed(self, recorded: Recorded) -> None:
        e: events.SnapshotInstalled = recorded.event
        member = self._member(e.node)
        known = self._applied.get(e.index)
        if known is not None and known.term != e.term:
            elsewhere = _format_entry(known)
            text = f"{e.node} installed a snapshot of entry {e.index} of term {e.term}, elsewhere {elsewhere}"
            self._report(recorded, "state machine safety", text)
        if e.index > max(self._highest_applied, *self._preformed):
            text = f"{e.node} installed a snapshot of index {e.index}, which no member had applied"
            self._report(recorded, "state machine safety", text)
        if member.applied is not None and e.index < member.applied:
            text = f"{e.node} went from index {member.applied} back to a snapshot of {e.index}"
            self._report(recorded, "entries are applied in order", text)
        member.log = DurableLog(self._entries.setdefault((e.index, e.term), LinkedEntry(None, e.index, e.term)))
        member.group = self._group_at(e.index) or member.group
        member.snapshot_config_index = self._highest_applied
        self._advance_applied(member, e.index)

    # -- membership changes --
    def _note_old_quorum(self, member: ServerRecord, old: VoterSet, applied: int) -> None:
        """Before a member switches configurations, note how much of its log a majority of the old one has."""
        for index in range(max(applied, member.old_quorum_index) + 1, member.log.last + 1):
            entry = member.log.at(index)
            if entry is not None and self._missing_majority(old, entry):
                break
            member.old_quorum_index = index

    def _on_configuration_adopted(self, recorded: Recorded) -> None:
        e: events.ConfigurationAdopted = recorded.event
        member = self._member(e.node)
        self._note_old_quorum(member, member.adopted or member.group, member.max_applied)
        member.adopted = VoterSet(e.members, e.outgoing)

    def _on_membership_changed(self, recorded: Recorded) -> None:
        """Check that all members derive the same configuration from the same index.

        A member that caught up from a snapshot is exempt for a while. A snapshot carries the members at the time it was
        sent, which may be newer than its index (SwarmKit raft.go `Run`, MsgSnap). The log entries between that index
        and that time then change the members a second time.
        """
        e: events.MembershipChanged = recorded.event
        member = self._member(e.node)
        group = VoterSet(e.members, e.outgoing)
        if member.adopted is None:
            self._note_old_quorum(member, member.group, e.index)
        member.group = group
        known = self._groups.get(e.index)
        if known is None:
            before = self._group_at(e.index)
            self._groups[e.index] = group
            insort(self._changes, e.index)
            if before and e.index > self._preformed_applied:
                self._check_quorums_overlap(recorded, e.index, before, group)
                self._check_one_at_a_time(recorded, e.index)
        elif known != group and e.index > self._member(e.node).snapshot_config_index:
            text = f"index {e.index} set the members to {known} elsewhere, but to {group} on {e.node}"
            self._report(recorded, "state machine safety", text)

    def _check_quorums_overlap(self, recorded: Recorded, index: int, before: VoterSet, group: VoterSet) -> None:
        """Check that the majorities of two consecutive configurations overlap (Raft section 6, dissertation 4.1).

        They overlap if a single member is added or removed, or if a joint configuration separates C_old from C_new.
        """
        removed = [name for name in before.all_members() if name not in group.all_members()]
        added = [name for name in group.members if name not in before.members]
        self._removed.update(dict.fromkeys(removed))
        if before.outgoing:
            overlap = group == VoterSet(before.members)
        elif group.outgoing:
            overlap = group.outgoing == before.members
        else:
            overlap = len(removed) + len(added) <= 1
        if not overlap:
            text = f"index {index} changed the members from {before} to {group}"
            self._report(recorded, "members change one at a time", text)

    def _check_one_at_a_time(self, recorded: Recorded, index: int) -> None:
        """Check that a change waits until the previous one is applied (dissertation 4.1, etcd's pendingConfIndex)."""
        position = bisect_left(self._changes, index)
        entry = self._applied.get(index)
        if not position or entry is None or entry.leader_applied is None:
            return
        previous = self._changes[position - 1]
        if entry.leader_applied < previous:
            text = f"index {index} changes the members, "
            text += f"but was written before the change at index {previous} took effect"
            self._report(recorded, "members change one at a time", text)

    # -- reads --
    def _on_read_requested(self, recorded: Recorded) -> None:
        e: events.ReadAsked = recorded.event
        self._reads[e.node, e.request] = self._highest_applied

    def _on_read_answered(self, recorded: Recorded) -> None:
        """Check that a read sees everything that was committed before it was requested (Raft section 8)."""
        e: events.ReadAnswered = recorded.event
        required = self._reads.pop((e.node, e.request), 0)
        if e.index < required:
            text = f"{e.node} served a read at index {e.index}, "
            text += f"although index {required} had been applied when the read was requested"
            self._report(recorded, "linearizable reads", text)


def _format_entry(entry: LinkedEntry) -> str:
    """Return a text such as `12 of term 3`."""
    return f"{entry.index} of term {entry.term}" if entry.term else f"{entry.index}"
