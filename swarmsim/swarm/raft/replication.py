"""Implements log replication (Raft section 5.3): proposals, AppendEntries, its responses and the commit rule.

Follows Figure 2 of the Raft paper (AppendEntries RPC; Rules for Servers, Leaders) and etcd's raft.go:
`maybeSendAppend`, `handleAppendEntries`, and `stepLeader` for MsgProp, MsgAppResp, MsgHeartbeatResp and MsgUnreachable.
A `record` is the leader's `Progress` for one peer, which controls how fast entries are sent (`progress.py`).
"""

from collections.abc import Sequence

from .heartbeat import Heartbeats
from .messages import (
    NONE,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    HeartbeatResponse,
    ProposalDropped,
    Propose,
    TimeoutNow,
    Unreachable,
    payload_size,
)
from .progress import PROBE, REPLICATE, Progress


class Replication(Heartbeats):
    __slots__ = ()

    # -- proposals --
    def handle_propose(self, m: Propose) -> None:
        """Follow Figure 2, Leaders: "command received from client: append entry to local log"."""
        assert m.entries, "a proposal without entries"
        if self.id not in self.progress:
            raise ProposalDropped("this leader has been removed from the configuration")
        if self.lead_transferee != NONE:
            raise ProposalDropped(f"leadership is being transferred to {self.lead_transferee}")
        first = self.log.last_index + 1
        admitted = [self.admit(entry, index) for index, entry in enumerate(m.entries, first)]
        if not self.append_as_leader(admitted):
            raise ProposalDropped("too much is uncommitted already")
        self.broadcast_append()

    def forward_proposal(self, m: Propose) -> None:
        """Forward a proposal from a follower to the leader (Raft section 5.1)."""
        if self.leader_id == NONE:
            raise ProposalDropped("no leader is known")
        if self.config.disable_proposal_forwarding:
            raise ProposalDropped("this server does not forward proposals")
        self.send(m._replace(src=m.src or self.id, dst=self.leader_id))

    def refuse_proposal(self, m: Propose) -> None:
        """Drop a proposal, because a candidate does not know a leader."""
        raise ProposalDropped("there is no leader, an election is going on")

    def exceeds_uncommitted_limit(self, size: int) -> bool:
        """Return whether `size` more bytes would exceed the limit (etcd: `increaseUncommittedSize`).

        Empty entries are always allowed, and so is a large proposal if nothing else is uncommitted.
        """
        limit = self.config.max_uncommitted_size
        return limit > 0 and self.uncommitted_size > 0 and size > 0 and self.uncommitted_size + size > limit

    def append_as_leader(self, proposed: Sequence[Entry]) -> bool:
        """Give the entries their term and indexes and append them, or return False if too much is uncommitted.

        The leader acknowledges its own entries only when they are durable.
        """
        size = payload_size(proposed)
        if self.exceeds_uncommitted_limit(size):
            return False
        self.uncommitted_size += size
        term, index = self.current_term, self.log.last_index
        entries = []
        for entry in proposed:
            index += 1
            entries.append(Entry(term, index, entry.type, entry.data, entry.size))
        self.log.append(entries)
        self.send_after_append(AppendEntriesResponse(self.id, self.id, term, index))
        return True

    # -- the leader sends entries --
    def broadcast_append(self) -> None:
        """Send AppendEntries to every peer, even without entries, because the message carries the commit index."""
        for peer, record in self.peers:
            self.send_append(peer, record)

    def send_append(self, dst: int, record: Progress, even_if_empty: bool = True) -> bool:
        """Send the missing entries if flow control allows; return whether a message was sent (`maybeSendAppend`)."""
        if record.is_paused():
            return False
        log = self.log
        prev_index = record.next_index - 1
        prev_term = log.term(prev_index)
        if prev_term is None:
            return self.send_snapshot(dst, record)  # the needed entries are compacted
        entries: list[Entry] = []
        # If the window is full, send an empty message, which reveals whether all in-flight messages were lost.
        if prev_index < log.last_index:
            must_be_empty = record.inflights.full() if record.state is REPLICATE else self.config.empty_probes
            if not must_be_empty:
                entries = log.entries_from(prev_index + 1, self.config.max_size_per_msg)
        if not entries and not even_if_empty:
            return False
        term = self.current_term
        self.send(AppendEntries(self.id, dst, term, prev_index, prev_term, tuple(entries), log.commit_index))
        record.sent_entries(len(entries), payload_size(entries))
        record.sent_commit = log.commit_index
        return True

    # -- the follower receives entries --
    def log_matches(self, prev_log_index: int, prev_log_term: int) -> bool:
        """Return whether the log contains the preceding entry (AppendEntries rule 2; Raft section 5.3)."""
        return self.log.matches(prev_log_index, prev_log_term)

    def handle_append_entries(self, m: AppendEntries) -> None:
        """Handle AppendEntries as in Figure 2. Rule 1, the term check, is `pass_term_gate` in `raft.py`."""
        self.election_elapsed = 0
        self.leader_id = m.src
        term = self.current_term
        if m.prev_log_index < self.log.commit_index:
            # The message is old. Committed entries are known to match, so report the commit index.
            response = AppendEntriesResponse(self.id, m.src, term, self.log.commit_index)
        elif self.log_matches(m.prev_log_index, m.prev_log_term):
            last_new = self.append_as_follower(m)
            response = AppendEntriesResponse(self.id, m.src, term, last_new)
        else:
            hint = min(m.prev_log_index, self.log.last_index)
            hint, hint_term = self.log.find_conflict_by_term(hint, m.prev_log_term)
            response = AppendEntriesResponse(self.id, m.src, term, m.prev_log_index, False, hint, hint_term)
        self.send_after_append(response)

    def append_as_follower(self, m: AppendEntries) -> int:
        """Apply AppendEntries rules 3 to 5, and return the index of the last new entry."""
        new = self.entries_to_append(m)
        if new:
            self.log.append(new)
        last_new = m.prev_log_index + len(m.entries)
        self.log.commit_to(self.commit_after_append(m, last_new))
        return last_new

    def entries_to_append(self, m: AppendEntries) -> Sequence[Entry]:
        """Return the entries starting with the first one that is new or conflicts (AppendEntries rules 3 and 4).

        A log that already has all the entries must not be truncated: the message may be delayed, and later entries may
        have been acknowledged since.
        """
        return m.entries[self.log.first_new(m.entries) :]

    def commit_after_append(self, m: AppendEntries, last_new: int) -> int:
        """Return min(leaderCommit, index of last new entry), because later entries may not match (rule 5)."""
        return min(m.leader_commit, last_new)

    # -- the leader receives responses --
    def handle_append_response(self, m: AppendEntriesResponse) -> None:
        """Update nextIndex and matchIndex on success, or decrement nextIndex and retry on failure (Figure 2)."""
        record = self.progress.get(m.src)
        if record is None:
            return
        record.recent_active = True
        if m.success:
            has_advanced = record.maybe_update(m.index)
            # A probe that only confirms `match_index` has still found where the logs agree.
            if has_advanced or (record.state is PROBE and m.index == record.match_index):
                self.advance_peer(m, record)
        elif record.maybe_decrement(m.index, self.probe_hint(m)):
            if record.state is REPLICATE:
                record.become_probe()
            self.send_append(m.src, record)

    def probe_hint(self, m: AppendEntriesResponse) -> int:
        """Return the highest index at which the logs can match, given the follower's hint (Raft section 5.3)."""
        if m.log_term > 0:
            return self.log.find_conflict_by_term(m.reject_hint, m.log_term)[0]
        return m.reject_hint

    def advance_peer(self, m: AppendEntriesResponse, record: Progress) -> None:
        """Handle a peer's progress: resume streaming, try to commit, and send more entries (etcd: MsgAppResp)."""
        if record.state is REPLICATE:
            record.inflights.free_up_to(m.index)
        elif record.state is PROBE:
            record.become_replicate()
        elif record.match_index + 1 >= self.log.first_index:
            # Leave SNAPSHOT as soon as the peer can catch up from our log, regardless of which snapshot it got.
            record.become_probe()
            record.become_replicate()
        if self.maybe_commit():
            self.release_postponed_reads()
            self.broadcast_append()
        elif m.src != self.id and record.can_bump_commit(self.log.commit_index):
            self.send_append(m.src, record)
        if m.src == self.id:
            return
        while self.send_append(m.src, record, even_if_empty=False):
            pass
        if m.src == self.lead_transferee and record.match_index == self.log.last_index:
            self.send(TimeoutNow(self.id, m.src, self.current_term))

    def may_commit(self, index: int) -> bool:
        """Return whether counting replicas may commit the entry: only in its own term (section 5.4.2, Figure 8)."""
        return self.log.term(index) == self.current_term

    def maybe_commit(self) -> bool:
        """Commit the highest current-term index that a majority has; return whether it is new (Figure 2, Leaders)."""
        index = self.quorum_committed()
        if index <= self.log.commit_index or not self.may_commit(index):
            return False
        self.log.commit_to(index)
        return True

    def handle_heartbeat_response(self, m: HeartbeatResponse) -> None:
        """Mark the peer as active, resume sending to it, and confirm pending reads."""
        record = self.progress.get(m.src)
        if record is None:
            return
        record.recent_active = True
        record.paused = False
        if record.match_index < self.log.last_index or record.state is PROBE:
            self.send_append(m.src, record)
        if m.context:
            self.acknowledge_reads(m)

    def handle_unreachable(self, m: Unreachable) -> None:
        """Go back to probing, because the messages after a lost one may have been lost too."""
        record = self.progress.get(m.src)
        if record is not None and record.state is REPLICATE:
            record.become_probe()
