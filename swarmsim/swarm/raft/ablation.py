"""Disables individual rules of the Raft core, to show what each rule is for.

    from swarmsim.swarm.raft.ablation import RULES, node_class

    modified = node_class(["one-vote"])      # a subclass of RawNode without that rule
    print(RULES["one-vote"].protects)        # why the rule is needed

Each rule is one method of RawNode, and this module has a subclass that overrides it with naive behaviour, so the core
needs no flags. `RULES` lists the purpose of each rule, and the property that fails without it (most are from Figure 3
of the Raft paper). For each rule, `tests/swarm/raft/test_ablation.py` has a schedule that fails only if the rule is
disabled.

The rules of Figure 2 come first, then those of sections 5.4 to 8 and Ongaro's thesis, and then the liveness rules.
"""

from collections.abc import Iterable, Sequence
from functools import cache
from typing import NamedTuple

from .config import Config
from .membership import Changer, ConfChangeV2, ProgressById
from .messages import (
    NONE,
    AppendEntries,
    ConfState,
    Entry,
    HardState,
    Heartbeat,
    Message,
    PreVote,
    ReadIndex,
    RequestVote,
    Snapshot,
)
from .progress import Progress
from .quorum import VoteResult, majority_committed, majority_vote
from .raft import RawNode
from .state import FOLLOWER

EMPTY_HARD_STATE = HardState()


# -- Figure 2: persistent state and terms --
class ForgetsVote(RawNode):
    __slots__ = ()

    def __init__(
        self,
        config: Config,
        hard_state: HardState = EMPTY_HARD_STATE,
        snapshot: Snapshot | None = None,
        entries: Sequence[Entry] = (),
        applied: int = 0,
    ) -> None:
        super().__init__(config, hard_state._replace(voted_for=NONE), snapshot, entries, applied)


class ForgetsTerm(RawNode):
    """A server that loses its term and vote when it restarts, and starts in the term of its snapshot."""

    __slots__ = ()

    def __init__(
        self,
        config: Config,
        hard_state: HardState = EMPTY_HARD_STATE,
        snapshot: Snapshot | None = None,
        entries: Sequence[Entry] = (),
        applied: int = 0,
    ) -> None:
        term = snapshot.term if snapshot else 0
        super().__init__(config, hard_state._replace(current_term=term, voted_for=NONE), snapshot, entries, applied)


class ForgetsLog(RawNode):
    """A server that loses its log when it restarts, and keeps only its snapshot."""

    __slots__ = ()

    def __init__(
        self,
        config: Config,
        hard_state: HardState = EMPTY_HARD_STATE,
        snapshot: Snapshot | None = None,
        entries: Sequence[Entry] = (),
        applied: int = 0,
    ) -> None:
        commit = snapshot.index if snapshot else 0
        super().__init__(config, hard_state._replace(commit_index=commit), snapshot, (), applied)


class AnswersBeforeWriting(RawNode):
    __slots__ = ()

    def persists_before_sending(self) -> bool:
        return False


class KeepsRoleInHigherTerm(RawNode):
    """A server that adopts a higher term, but remains leader or candidate."""

    __slots__ = ()

    def step_down_on_higher_term(self, m: Message) -> None:
        if self.role is FOLLOWER:
            super().step_down_on_higher_term(m)
        else:
            self.current_term = m.term
            self.voted_for = NONE


class ObeysEarlierTerms(RawNode):
    __slots__ = ()

    def admit_earlier_term(self, m: Message) -> bool:
        return True


# -- Figure 2: RequestVote and AppendEntries --
class VotesRepeatedly(RawNode):
    __slots__ = ()

    def may_vote_for(self, m: RequestVote | PreVote) -> bool:
        return True


class VotesForAnyLog(RawNode):
    __slots__ = ()

    def log_is_up_to_date(self, m: RequestVote | PreVote) -> bool:
        return True


class AppendsAnywhere(RawNode):
    """A server that skips the log matching check, and rejects only entries that would leave a gap."""

    __slots__ = ()

    def log_matches(self, prev_log_index: int, prev_log_term: int) -> bool:
        return prev_log_index <= self.log.last_index


class AlwaysTruncates(RawNode):
    """A server that misreads AppendEntries rule 3: it truncates its log after every message, even a delayed one."""

    __slots__ = ()

    def entries_to_append(self, m: AppendEntries) -> Sequence[Entry]:
        return [entry for entry in m.entries if entry.index > self.log.commit_index]


class CommitsWhatLeaderCommits(RawNode):
    """A server that commits up to min(leaderCommit, its last index), assuming that its whole log matches."""

    __slots__ = ()

    def commit_after_append(self, m: AppendEntries, last_new: int) -> int:
        return min(m.leader_commit, self.log.last_index)


class HeartbeatsWithAnyCommit(RawNode):
    """A server whose heartbeats carry the full commit index, which followers accept up to the end of their logs."""

    __slots__ = ()

    def heartbeat_commit(self, record: Progress) -> int:
        return self.log.commit_index

    def handle_heartbeat(self, m: Heartbeat) -> None:
        super().handle_heartbeat(m._replace(leader_commit=min(m.leader_commit, self.log.last_index)))


# -- Raft sections 5.4.2 to 8 --
class CommitsOldTerms(RawNode):
    __slots__ = ()

    def may_commit(self, index: int) -> bool:
        return True


class CountsNewMajority(RawNode):
    """A server that needs only a majority of C_new in a joint configuration."""

    __slots__ = ()

    def election_result(self) -> VoteResult:
        return majority_vote(self.conf.voters, self.votes)

    def quorum_committed(self) -> int:
        matches = {id: record.match_index for id, record in self.progress.items()}
        return majority_committed(self.conf.voters, matches)


class UnrestrictedChanger(Changer):
    __slots__ = ()

    def changes_one_voter(self, before: set[int], after: set[int]) -> bool:
        return True


class SkipsJointConsensus(RawNode):
    """A server that goes from C_old to C_new in one step, regardless of how many voters change."""

    __slots__ = ()

    def next_configuration(self, change: ConfChangeV2) -> tuple[ConfState, ProgressById]:
        changer = UnrestrictedChanger(self.conf, self.progress, self.new_progress, self.log.last_index)
        return changer.simple(change.changes)


class OverlappingChanges(RawNode):
    __slots__ = ()

    def change_is_pending(self) -> bool:
        return False


class ChangesRightAfterElection(RawNode):
    __slots__ = ()

    def first_pending_conf_index(self) -> int:
        return 0


class CampaignsBeforeApplying(RawNode):
    __slots__ = ()

    def has_unapplied_conf_change(self) -> bool:
        return False


class TakesAnySnapshot(RawNode):
    __slots__ = ()

    def is_news(self, snapshot: Snapshot) -> bool:
        return True


class ReadsWithoutQuorum(RawNode):
    __slots__ = ()

    def begin_read(self, m: ReadIndex) -> None:
        self.answer_read(m, self.log.commit_index)


class ReadsBeforeOwnCommit(RawNode):
    __slots__ = ()

    def committed_in_own_term(self) -> bool:
        return True


# -- liveness --
class FixedTimeouts(RawNode):
    __slots__ = ()

    def draw_election_timeout(self) -> int:
        return self.config.election_tick


class SkipsEmptyEntry(RawNode):
    __slots__ = ()

    def open_term(self) -> None:
        """Do not append an empty entry. The term has no entry until a client proposes one."""


class NeverChecksQuorum(RawNode):
    __slots__ = ()

    def quorum_is_active(self) -> bool:
        return True


class SkipsPreVote(RawNode):
    __slots__ = ()

    def pre_campaign(self) -> None:
        self.campaign_for_real()


class VotesInLease(RawNode):
    __slots__ = ()

    def in_lease(self) -> bool:
        return False


class RaftRule(NamedTuple):
    """A rule of Raft that can be disabled."""

    override: type[RawNode]  # the subclass that lacks the rule
    where: str  # the rule's source in the paper, the thesis or etcd
    protects: str  # why the rule is needed
    breaks: str  # the property that fails without the rule


ELECTION_SAFETY = "election safety"
LOG_MATCHING = "log matching"
LEADER_COMPLETENESS = "leader completeness"
STATE_MACHINE_SAFETY = "state-machine safety"
MONOTONIC_STATE = "monotonic state"
LINEARIZABLE_READS = "linearizable reads"
PROGRESS = "progress"
STABILITY = "stable leadership"

#: Every rule that can be disabled, by name.
RULES: dict[str, RaftRule] = {
    "persist-vote": RaftRule(
        ForgetsVote,
        "Figure 2, Persistent state",
        "a server that restarts must not vote a second time in the same term",
        ELECTION_SAFETY,
    ),
    "persist-term": RaftRule(
        ForgetsTerm,
        "Figure 2, Persistent state",
        "a server that restarts must not return to an earlier term",
        ELECTION_SAFETY,
    ),
    "persist-log": RaftRule(
        ForgetsLog,
        "Figure 2, Persistent state",
        "an acknowledged entry may already count toward a commit, so it must survive a restart",
        LEADER_COMPLETENESS,
    ),
    "persist-before-answer": RaftRule(
        AnswersBeforeWriting,
        "Figure 2, Persistent state; etcd: Ready",
        "state must be on disk before a server responds, so that a crash cannot undo the response",
        LEADER_COMPLETENESS,
    ),
    "higher-term": RaftRule(
        KeepsRoleInHigherTerm,
        "Figure 2, All servers; Raft section 5.1",
        "a leader must step down when it sees a higher term",
        ELECTION_SAFETY,
    ),
    "earlier-term": RaftRule(
        ObeysEarlierTerms,
        "Figure 2, AppendEntries and RequestVote rule 1",
        "votes and entries from earlier terms must be ignored",
        ELECTION_SAFETY,
    ),
    "one-vote": RaftRule(
        VotesRepeatedly,
        "Figure 2, RequestVote rule 2; Raft section 5.2",
        "any two majorities overlap, so one vote per server and term allows only one leader",
        ELECTION_SAFETY,
    ),
    "up-to-date": RaftRule(
        VotesForAnyLog,
        "Figure 2, RequestVote rule 2; Raft section 5.4.1",
        "a new leader must already have every committed entry",
        LEADER_COMPLETENESS,
    ),
    "log-matching": RaftRule(
        AppendsAnywhere,
        "Figure 2, AppendEntries rule 2; Raft section 5.3",
        "a follower accepts an entry only if the preceding entry matches the leader's log",
        LOG_MATCHING,
    ),
    "cut-conflicts-only": RaftRule(
        AlwaysTruncates,
        "Figure 2, AppendEntries rule 3; Raft section 5.3",
        "a delayed message must not remove entries that were acknowledged after it was sent",
        LEADER_COMPLETENESS,
    ),
    "commit-new-only": RaftRule(
        CommitsWhatLeaderCommits,
        "Figure 2, AppendEntries rule 5",
        "a follower must not commit leftover entries from an earlier leader",
        STATE_MACHINE_SAFETY,
    ),
    "commit-matched-only": RaftRule(
        HeartbeatsWithAnyCommit,
        "Figure 2, AppendEntries rule 5; etcd: sendHeartbeat",
        "a heartbeat has no consistency check, so it must not commit entries that were never matched",
        STATE_MACHINE_SAFETY,
    ),
    "commit-own-term": RaftRule(
        CommitsOldTerms,
        "Raft section 5.4.2, Figure 8",
        "an entry from an earlier term can still be overwritten, even when a majority has it",
        LEADER_COMPLETENESS,
    ),
    "joint-majorities": RaftRule(
        CountsNewMajority,
        "Raft section 6",
        "until C_new is committed, C_old may still elect a leader of its own",
        ELECTION_SAFETY,
    ),
    "joint-consensus": RaftRule(
        SkipsJointConsensus,
        "Raft section 6, Figure 10; thesis 4.1",
        "servers switch configurations at different times, and majorities of C_old and C_new may not overlap",
        ELECTION_SAFETY,
    ),
    "one-change": RaftRule(
        OverlappingChanges,
        "thesis 4.1; etcd: pendingConfIndex",
        "two pending changes would change two voters at once",
        ELECTION_SAFETY,
    ),
    "own-commit-before-change": RaftRule(
        ChangesRightAfterElection,
        "Ongaro's correction of 2015 to thesis 4.1",
        "a membership change from an earlier leader may still be in progress",
        LEADER_COMPLETENESS,
    ),
    "apply-change-before-campaign": RaftRule(
        CampaignsBeforeApplying,
        "etcd: hasUnappliedConfChanges",
        "a change takes effect when applied, so a server that has not applied it would count an old majority",
        LEADER_COMPLETENESS,
    ),
    "newer-snapshot-only": RaftRule(
        TakesAnySnapshot,
        "Raft section 7, Figure 13",
        "an old snapshot must not undo entries that were committed after it",
        MONOTONIC_STATE,
    ),
    "read-quorum": RaftRule(
        ReadsWithoutQuorum,
        "Raft section 8; thesis 6.4",
        "a leader that does not yet know that it was deposed must not answer reads",
        LINEARIZABLE_READS,
    ),
    "read-after-own-commit": RaftRule(
        ReadsBeforeOwnCommit,
        "Raft section 8; thesis 6.4",
        "a new leader does not know yet which of its entries are committed",
        LINEARIZABLE_READS,
    ),
    "random-timeouts": RaftRule(
        FixedTimeouts,
        "Raft section 5.2",
        "servers that time out together split the vote, again and again",
        PROGRESS,
    ),
    "empty-entry": RaftRule(
        SkipsEmptyEntry,
        "Raft section 8; thesis 6.4",
        "entries from earlier terms commit only together with an entry of the leader's own term",
        PROGRESS,
    ),
    "check-quorum": RaftRule(
        NeverChecksQuorum,
        "thesis 6.2; etcd: CheckQuorum",
        "a leader without a majority must not keep its clients waiting",
        PROGRESS,
    ),
    "lease": RaftRule(
        VotesInLease,
        "Raft section 6; thesis 4.2.3; etcd: CheckQuorum",
        "a partitioned or removed server must not depose a leader that all other servers can reach",
        STABILITY,
    ),
    "pre-vote": RaftRule(
        SkipsPreVote,
        "thesis 9.6; etcd: PreVote, which SwarmKit leaves off",
        "a server that cannot win must not raise the term",
        STABILITY,
    ),
}

#: A difference from RawNode: the name of a disabled rule, or a subclass.
Difference = str | type[RawNode]


def node_class(differences: Iterable[Difference] = ()) -> type[RawNode]:
    """Return a subclass of RawNode that combines these differences, or RawNode itself if there are none."""
    classes = tuple(dict.fromkeys(difference for difference in differences if not isinstance(difference, str)))
    names = tuple(sorted({difference for difference in differences if isinstance(difference, str)}))
    unknown = [name for name in names if name not in RULES]
    if unknown:
        raise ValueError(f"no rule named {unknown[0]!r}; choose from {', '.join(RULES)}")
    return _node_class(classes, names)  # type: ignore[arg-type]  # mypy takes a tuple of classes for unhashable


@cache
def _node_class(classes: tuple[type[RawNode], ...], names: tuple[str, ...]) -> type[RawNode]:
    bases = (*classes, *(RULES[name].override for name in names))
    if not names and len(classes) <= 1:  # there is nothing to combine
        return classes[0] if classes else RawNode
    return type(f"RawNodeWithout[{', '.join(names)}]", bases, {"__slots__": (), "__doc__": None})
