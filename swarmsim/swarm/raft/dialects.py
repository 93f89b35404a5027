"""Imitates Raft implementations other than etcd's, so that their published experiments can be reproduced.

    node_class = dialect("paper")                                    # a subclass of RawNode
    node_class = dialect("refloated", candidate_ticks=(23_000, 46_000), backoff=True)

All dialects obey Figure 2 of the Raft paper, except that a server also refuses its vote in a term whose leader it
knows. They differ only where the paper leaves a choice. Contested elections are sensitive to these choices, especially
to when the election timer is reset:

| situation                                   | etcd (`RawNode`)           | `PaperDialect`       | `RefloatedDialect` |
|---------------------------------------------|----------------------------|----------------------|--------------------|
| a follower sees a higher term               | resets its timer           | keeps its timer      | keeps its timer    |
| a candidate or leader sees a higher term    | resets its timer           | a candidate keeps it | resets its timer   |
| a vote request deposes a candidate          | may grant the vote         | may grant the vote   | refuses the vote   |
| a majority refuses a candidate              | steps down                 | keeps waiting        | keeps waiting      |
| a message has an earlier term               | usually ignored            | answered             | answered           |
| a pre-vote arrives while a leader is active | granted, except in a lease | refused              | refused            |

`PaperDialect` follows LogCabin and AvailSim (Ongaro's thesis, chapter 9 and section 9.6). `RefloatedDialect` follows
the simulator of Howard et al., "Raft Refloated" (OSR 49(1), 2015), including its optional timers for candidates.
"""

from functools import cache
from typing import Any, ClassVar

from .messages import (
    NONE,
    AppendEntries,
    AppendEntriesResponse,
    Heartbeat,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteResponse,
    RequestVote,
    RequestVoteResponse,
)
from .quorum import VoteResult
from .raft import RawNode
from .state import FOLLOWER, LEADER, Refusal

LEADER_MESSAGES = (AppendEntries, Heartbeat, InstallSnapshot)


class PaperDialect(RawNode):
    """Raft as described in Figure 2 and the thesis, and as implemented in LogCabin."""

    __slots__ = ()

    # -- the timer is reset only by a leader's message, by granting a vote, and by becoming a candidate --
    def keeps_timer(self) -> bool:
        """Return whether the election timer keeps running when the server sees a higher term. A leader has no timer."""
        return self.role is not LEADER

    def step_down_on_higher_term(self, m: Message) -> None:
        keeps_timer = self.keeps_timer()
        timer = (self.election_elapsed, self.randomized_election_timeout)
        super().step_down_on_higher_term(m)
        if keeps_timer and not isinstance(m, LEADER_MESSAGES):
            self.election_elapsed, self.randomized_election_timeout = timer

    def handle_request_vote(self, m: RequestVote) -> None:
        """Choose a new timeout after granting a vote (LogCabin RaftConsensus.cc, `handleRequestVote`)."""
        is_new_vote = self.voted_for != m.src
        super().handle_request_vote(m)
        if is_new_vote and self.voted_for == m.src:
            self.randomized_election_timeout = self.draw_election_timeout()

    # -- a candidate waits for its timeout, even if a majority refuses it --
    def handle_vote_response(self, m: RequestVoteResponse) -> None:
        if self.poll(m.src, m.vote_granted) is VoteResult.WON:
            self.become_leader()
            self.broadcast_append()

    def handle_pre_vote_response(self, m: PreVoteResponse) -> None:
        if self.poll(m.src, m.vote_granted) is VoteResult.WON:
            self.campaign_for_real()

    # -- other terms --
    def has_active_leader(self) -> bool:
        """Return whether a leader's message arrived within the minimum election timeout (thesis 9.6 and 4.2.3)."""
        return self.leader_id != NONE and self.election_elapsed < self.config.election_tick

    def admit_later_term(self, m: Message) -> bool:
        """Ignore pre-votes while a leader is active, with or without CheckQuorum (thesis 9.6)."""
        if type(m) is PreVote and self.has_active_leader():
            return False
        return super().admit_later_term(m)

    def answer_stale(self, m: Message) -> None:
        """Always "reply false if term < currentTerm", with our term (RequestVote and AppendEntries rule 1)."""
        kind = type(m)
        if kind is Heartbeat or kind is AppendEntries:
            self.send_after_append(AppendEntriesResponse(self.id, m.src, self.current_term, 0))
        elif kind is RequestVote:
            self.refuse_vote(m.src, Refusal.OLD_TERM)
        elif kind is PreVote:
            self.send_after_append(PreVoteResponse(self.id, m.src, self.current_term, False))


class RefloatedDialect(PaperDialect):
    """Raft as in the "Raft Refloated" simulator (github:heidi-ann/ocaml-raft, lib/{simulator,state,config}.ml)."""

    __slots__ = ("defeats",)

    #: The range of a candidate's timeout, or None to use the follower's range.
    CANDIDATE_TICKS: ClassVar[tuple[int, int] | None] = None
    #: Whether the timeout doubles for each consecutive election in which a majority refused the candidate.
    BACKOFF: ClassVar[bool] = False

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self.defeats = 0
        super().__init__(*args, **kwargs)

    def keeps_timer(self) -> bool:
        """Return True only for a follower. A candidate that steps down starts a new timer."""
        return self.role is FOLLOWER

    def become_follower(self, term: int, leader_id: int) -> None:
        super().become_follower(term, leader_id)
        self.defeats = 0

    def become_candidate(self) -> None:
        super().become_candidate()
        self.randomized_election_timeout = self.draw_candidate_timeout()

    def become_leader(self) -> None:
        super().become_leader()
        self.defeats = 0

    def draw_candidate_timeout(self) -> int:
        shortest, longest = self.CANDIDATE_TICKS or self.election_ticks()
        timeout = shortest + self.config.rng.randrange(longest - shortest + 1)
        return timeout << self.defeats if self.BACKOFF else timeout

    def admit_later_term(self, m: Message) -> bool:
        """Refuse a vote request that deposes this candidate or leader, because only followers grant votes."""
        deposed_by_request = type(m) is RequestVote and self.role is not FOLLOWER
        admitted = super().admit_later_term(m)
        if deposed_by_request and admitted:
            self.refuse_vote(m.src, Refusal.DEPOSED)
            return False
        return admitted

    def handle_vote_response(self, m: RequestVoteResponse) -> None:
        before = self.election_result()
        super().handle_vote_response(m)
        if before is VoteResult.PENDING and self.election_result() is VoteResult.LOST:
            self.defeats += 1


DIALECTS: dict[str, type[RawNode]] = {"swarmkit": RawNode, "paper": PaperDialect, "refloated": RefloatedDialect}
"""The dialects, by the names that scenarios use."""


@cache
def dialect(name: str, candidate_ticks: tuple[int, int] | None = None, backoff: bool = False) -> type[RawNode]:
    """Return the server class for a dialect. `candidate_ticks` and `backoff` are supported only by `refloated`."""
    if name not in DIALECTS:
        raise ValueError(f"no dialect named {name!r}; there are {', '.join(DIALECTS)}")
    base = DIALECTS[name]
    if candidate_ticks is None and not backoff:
        return base
    if base is not RefloatedDialect:
        raise ValueError(f"{name} knows no timers of candidates; refloated does")

    class Optimised(RefloatedDialect):
        __slots__ = ()
        CANDIDATE_TICKS = candidate_ticks
        BACKOFF = backoff

    return Optimised
