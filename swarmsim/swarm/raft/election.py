"""Implements leader election (Raft section 5.2), the election restriction (5.4.1) and extensions for stable leaders.

Follows Figure 2 of the Raft paper (RequestVote RPC; Rules for Servers). The extensions are from Ongaro's thesis:
PreVote (9.6), CheckQuorum and its lease (4.2.3 and 6.2), and leadership transfer (3.10). In etcd's raft.go, see
`becomeFollower` and the other role changes, `hup`, `campaign`, `poll`, MsgVote in `Step`, `tickElection` and
`tickHeartbeat`. Unlike in the paper, a candidate's own vote is a message to itself, which counts only once it is
durable. Read next: `replication.py`.
"""

from .config import ReadOnly
from .messages import (
    NONE,
    AppendEntries,
    Entry,
    EntryType,
    ForgetLeader,
    Heartbeat,
    InstallSnapshot,
    PreVote,
    PreVoteResponse,
    RequestVote,
    RequestVoteResponse,
    TimeoutNow,
    TransferLeader,
)
from .quorum import VoteResult, joint_vote
from .replication import Replication
from .state import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE, Refusal, Role


class Election(Replication):
    __slots__ = ()

    # -- roles (Figure 4) --
    def _enter(self, role: Role) -> None:
        self.role = role
        self.handlers = self.HANDLERS[role]

    def reset(self, term: int) -> None:
        """Reset the volatile state for `term`. The vote is kept if the term does not change."""
        if term != self.current_term:
            self.current_term = term
            self.voted_for = NONE
        self.leader_id = NONE
        self.lead_transferee = NONE
        self.election_elapsed = 0
        self.heartbeat_elapsed = 0
        self.randomized_election_timeout = self.draw_election_timeout()
        self.votes = {}
        last = self.log.last_index
        for id, record in self.progress.items():
            record.restart(last if id == self.id else 0, last + 1)
            record.recent_active = False
        self.pending_conf_index = 0
        self.uncommitted_size = 0
        self.pending_reads.clear()
        self.read_acks.clear()

    def draw_election_timeout(self) -> int:
        """Return a random election timeout, which makes split votes rare (Raft section 5.2)."""
        shortest, longest = self.election_ticks()
        return shortest + self.config.rng.randrange(longest - shortest + 1)

    def election_ticks(self) -> tuple[int, int]:
        """Return the inclusive range of election timeouts. The default is etcd's range."""
        config = self.config
        return config.election_tick, config.election_tick_most or 2 * config.election_tick - 1

    def become_follower(self, term: int, leader_id: int) -> None:
        self.reset(term)
        self.leader_id = leader_id
        self._enter(FOLLOWER)

    def become_pre_candidate(self) -> None:
        """Become a pre-candidate, without changing the term, the vote or the timer (thesis 9.6)."""
        assert self.role is not LEADER, "a leader cannot become pre-candidate"
        self.votes = {}
        self.leader_id = NONE
        self.pre_vote_rounds += 1
        self._enter(PRE_CANDIDATE)

    def become_candidate(self) -> None:
        """Increment currentTerm, vote for self and reset the election timer (Figure 2, Candidates)."""
        assert self.role is not LEADER, "a leader cannot become candidate"
        self.reset(self.current_term + 1)
        self.voted_for = self.id
        self._enter(CANDIDATE)

    def become_leader(self) -> None:
        """Become the leader. nextIndex[] and matchIndex[] are "reinitialized after election" (Figure 2)."""
        assert self.role is not FOLLOWER, "a follower cannot become leader"
        self.reset(self.current_term)
        self.leader_id = self.id
        self._enter(LEADER)
        if own_progress := self.progress.get(self.id):  # a removed server has none (see `paper.py`)
            own_progress.become_replicate()
            own_progress.recent_active = True
        self.pending_conf_index = self.first_pending_conf_index()
        self.open_term()

    def open_term(self) -> None:
        """Append an empty entry, so that entries from earlier terms can be committed (Raft section 8; thesis 6.4)."""
        appended = self.append_as_leader((Entry(),))
        assert appended, "an empty entry cannot be too large"

    # -- time --
    def tick(self) -> None:
        """Advance the clock by one tick, which may trigger an election or heartbeats."""
        self.election_elapsed += 1
        if self.role is LEADER:
            self._tick_leader()
        elif self.election_elapsed >= self.randomized_election_timeout and self.promotable():
            self.election_elapsed = 0
            self.hup(transfer=False)

    def _tick_leader(self) -> None:
        """Check the quorum once per election timeout, and send heartbeats when they are due (etcd: `tickHeartbeat`)."""
        self.heartbeat_elapsed += 1
        if self.election_elapsed >= self.config.election_tick:
            self.election_elapsed = 0
            if self.config.check_quorum:
                self.handle_check_quorum()
            if self.role is not LEADER:
                return
            self.lead_transferee = NONE  # abandon a transfer that takes a whole election timeout
        if self.heartbeat_elapsed >= self.config.heartbeat_tick:
            self.heartbeat_elapsed = 0
            self.broadcast_heartbeat()

    # -- campaigning --
    def promotable(self) -> bool:
        """Return whether this server can become leader: it must be a voter, and have no unwritten snapshot."""
        own_progress = self.progress.get(self.id)
        return own_progress is not None and not own_progress.is_learner and self.log.unstable_snapshot is None

    def has_unapplied_conf_change(self) -> bool:
        """Return whether a committed membership change has not been applied yet (etcd: `hasUnappliedConfChanges`)."""
        log = self.log
        if log.last_applied >= log.commit_index:
            return False
        first = max(log.last_applied + 1, log.first_index)
        return any(e.type is not EntryType.NORMAL for e in log.slice(first, log.commit_index + 1))

    def hup(self, transfer: bool) -> None:
        """Start an election if this server is eligible (etcd: MsgHup). A leadership transfer skips the pre-vote."""
        if self.role is LEADER or not self.promotable() or self.has_unapplied_conf_change():
            return
        if self.config.pre_vote and not transfer:
            self.pre_campaign()
        else:
            self.campaign_for_real(transfer)

    def voter_ids(self) -> list[int]:
        """Return the sorted ids of all incoming and outgoing voters."""
        return sorted({*self.conf.voters, *self.conf.voters_outgoing})

    def pre_campaign(self) -> None:
        """Request pre-votes for the next term, without starting that term (thesis 9.6)."""
        self.become_pre_candidate()
        term = self.current_term + 1
        last_index, last_term = self.log.last_index, self.log.last_term()
        for voter in self.voter_ids():
            if voter == self.id:
                self.send_after_append(PreVoteResponse(voter, voter, term, True))
            else:
                self.send(PreVote(self.id, voter, term, last_index, last_term))

    def campaign_for_real(self, transfer: bool = False) -> None:
        """Vote for self, and send RequestVote RPCs to all other servers (Figure 2, Candidates)."""
        self.become_candidate()
        term = self.current_term
        last_index, last_term = self.log.last_index, self.log.last_term()
        for voter in self.voter_ids():
            if voter == self.id:
                self.send_after_append(RequestVoteResponse(voter, voter, term, True))
            else:
                self.send(RequestVote(self.id, voter, term, last_index, last_term, transfer))

    # -- voting --
    def in_lease(self) -> bool:
        """Return whether a recently active leader forbids votes (Raft section 6; thesis 4.2.3; etcd: `inLease`)."""
        return self.config.check_quorum and self.leader_id != NONE and self.election_elapsed < self.config.election_tick

    def may_vote_for(self, m: RequestVote | PreVote) -> bool:
        """Allow one vote per term (RequestVote rule 2, first half). etcd also requires that no leader is known."""
        if self.voted_for == m.src or (self.voted_for == NONE and self.leader_id == NONE):
            return True
        return type(m) is PreVote and m.term > self.current_term

    def log_is_up_to_date(self, m: RequestVote | PreVote) -> bool:
        """Return whether the candidate's log is at least as up-to-date as the voter's (Raft section 5.4.1).

        This is the second half of RequestVote rule 2.
        """
        last_term = self.log.last_term()
        return m.last_log_term > last_term or (m.last_log_term == last_term and m.last_log_index >= self.log.last_index)

    def handle_request_vote(self, m: RequestVote) -> None:
        """Handle RequestVote as in Figure 2. Learners also vote, because they may not know that they were promoted."""
        if self.may_vote_for(m) and self.log_is_up_to_date(m):
            self.send_after_append(RequestVoteResponse(self.id, m.src, m.term, True))
            self.election_elapsed = 0
            self.voted_for = m.src
        elif self.voted_for not in (NONE, m.src):
            self.refuse_vote(m.src, Refusal.VOTED)
        else:
            self.refuse_vote(m.src, Refusal.HAS_LEADER if self.log_is_up_to_date(m) else Refusal.OLDER_LOG)

    def refuse_vote(self, candidate: int, rule: Refusal) -> None:
        """Answer no. The message has no reason, so the rule and the server's own vote are kept for the trace."""
        self.refusals[candidate] = rule, self.voted_for
        self.send_after_append(RequestVoteResponse(self.id, candidate, self.current_term, False))

    def handle_pre_vote(self, m: PreVote) -> None:
        """Answer a pre-vote by the same rules as a vote, but without recording it (thesis 9.6)."""
        granted = self.may_vote_for(m) and self.log_is_up_to_date(m)
        term = m.term if granted else self.current_term
        self.send_after_append(PreVoteResponse(self.id, m.src, term, granted))

    # -- counting votes --
    def poll(self, voter: int, granted: bool) -> VoteResult:
        """Record a vote and return the election's result. Only a server's first response counts."""
        self.votes.setdefault(voter, granted)
        return self.election_result()

    def election_result(self) -> VoteResult:
        """Count the votes (Raft section 5.2). A joint configuration needs both of its majorities (section 6)."""
        return joint_vote(self.conf.voters, self.conf.voters_outgoing, self.votes)

    def handle_vote_response(self, m: RequestVoteResponse) -> None:
        """Follow Figure 2, Candidates: "if votes received from majority of servers: become leader"."""
        result = self.poll(m.src, m.vote_granted)
        if result is VoteResult.WON:
            self.become_leader()
            self.broadcast_append()
        elif result is VoteResult.LOST:
            self.become_follower(self.current_term, NONE)

    def handle_pre_vote_response(self, m: PreVoteResponse) -> None:
        result = self.poll(m.src, m.vote_granted)
        if result is VoteResult.WON:
            self.campaign_for_real()
        elif result is VoteResult.LOST:
            self.become_follower(self.current_term, NONE)

    def concede(self, m: AppendEntries | Heartbeat | InstallSnapshot) -> None:
        """Follow Figure 2, Candidates: "if AppendEntries RPC received from new leader: convert to follower"."""
        self.become_follower(m.term, m.src)
        self.handlers[type(m)](self, m)

    # -- CheckQuorum --
    def quorum_is_active(self) -> bool:
        """Return whether a quorum has responded since the last check (etcd tracker.go, `QuorumActive`)."""
        active = {id: r.recent_active for id, r in self.progress.items() if not r.is_learner}
        return joint_vote(self.conf.voters, self.conf.voters_outgoing, active) is VoteResult.WON

    def handle_check_quorum(self) -> None:
        """Step down if no quorum has responded for an election timeout (thesis 6.2; etcd: CheckQuorum)."""
        if not self.quorum_is_active():
            self.become_follower(self.current_term, NONE)
        for _, record in self.peers:
            record.recent_active = False

    # -- leadership transfer --
    def handle_transfer_leader(self, m: TransferLeader) -> None:
        """Bring the successor's log up to date, and then make it start an election immediately (thesis 3.10)."""
        record = self.progress.get(m.src)
        if record is None or record.is_learner or self.lead_transferee == m.src:
            return
        self.lead_transferee = NONE
        if m.src == self.id:
            return
        self.election_elapsed = 0
        self.lead_transferee = m.src
        if record.match_index == self.log.last_index:
            self.send(TimeoutNow(self.id, m.src, self.current_term))
        else:
            self.send_append(m.src, record)

    def forward_transfer(self, m: TransferLeader) -> None:
        """Forward a transfer request to the leader, or drop it if no leader is known."""
        if self.leader_id != NONE:
            self.send(m._replace(src=m.src or self.id, dst=self.leader_id, term=self.current_term))

    def handle_timeout_now(self, m: TimeoutNow) -> None:
        """Start an election at the leader's request. The voters ignore the leader's lease in this election."""
        self.hup(transfer=True)

    def handle_forget_leader(self, m: ForgetLeader) -> None:
        """Forget the leader until its next message, so that this follower can grant votes."""
        if self.config.read_only is not ReadOnly.LEASE_BASED:
            self.leader_id = NONE
