"""Implements heartbeats, and the linearizable reads that they confirm (Raft section 5.2; Ongaro's thesis 6.4).

Follows `bcastHeartbeat` and `handleHeartbeat` in etcd's raft.go, and read_only.go as of v3.7. Reads are numbered, and
each heartbeat carries the newest number. A read is confirmed when a quorum has echoed its number or a later one. (v3.6
compares the callers' contexts instead, and can confirm a retried read too early.) SwarmKit does not use these reads.

The leader handles heartbeat responses in `replication.py`, because a response may resume replication.
"""

from .config import ReadOnly
from .messages import NONE, Heartbeat, HeartbeatResponse, ReadIndex, ReadIndexResponse, ReadState
from .progress import Progress
from .quorum import joint_committed
from .snapshot import Snapshots
from .state import PendingRead


class Heartbeats(Snapshots):
    __slots__ = ()

    # -- heartbeats --
    def broadcast_heartbeat(self) -> None:
        """Send each peer a heartbeat with its commit index (etcd raft.go, `bcastHeartbeat`)."""
        context = self.pending_reads[-1].number if self.pending_reads else 0
        id, term, messages = self.id, self.current_term, self.messages
        for peer, record in self.peers:
            commit = self.heartbeat_commit(record)
            messages.append(Heartbeat(id, peer, term, commit, context))
            record.sent_commit = commit

    def heartbeat_commit(self, record: Progress) -> int:
        """Return the commit index for a peer, capped at the index where its log is known to match (`sendHeartbeat`)."""
        match, committed = record.match_index, self.log.commit_index
        return match if match < committed else committed

    def handle_heartbeat(self, m: Heartbeat) -> None:
        """Reset the election timer, advance the commit index and respond."""
        self.election_elapsed = 0
        self.leader_id = m.src
        if m.leader_commit > self.log.commit_index:
            self.log.commit_to(m.leader_commit)
        self.messages.append(HeartbeatResponse(self.id, m.src, self.current_term, m.context))

    # -- reads --
    def committed_in_own_term(self) -> bool:
        """Return whether an entry of this term is committed, without which commitIndex may be stale (thesis 6.4)."""
        return self.log.term(self.log.commit_index) == self.current_term

    def handle_read_index(self, m: ReadIndex) -> None:
        """Start a read on the leader, or postpone it until an entry of this term is committed (thesis 6.4, step 1)."""
        if self.committed_in_own_term():
            self.begin_read(m)
        else:
            self.postponed_reads.append(m)

    def begin_read(self, m: ReadIndex) -> None:
        """Save the commit index, and send heartbeats to confirm that there is no newer leader (steps 2 and 3)."""
        is_only_voter = self.conf.voters == (self.id,) and not self.conf.voters_outgoing
        if is_only_voter or self.config.read_only is ReadOnly.LEASE_BASED:
            self.answer_read(m, self.log.commit_index)
            return
        self.read_number += 1
        self.pending_reads.append(PendingRead(self.read_number, self.log.commit_index, m))
        self.read_acks[self.id] = self.read_number
        self.broadcast_heartbeat()

    def acknowledge_reads(self, m: HeartbeatResponse) -> None:
        """Record the read number that a peer echoed, and answer the reads that a quorum has now confirmed."""
        self.read_acks[m.src] = max(self.read_acks.get(m.src, 0), m.context)
        confirmed = joint_committed(self.conf.voters, self.conf.voters_outgoing, self.read_acks)
        while self.pending_reads and self.pending_reads[0].number <= confirmed:
            read = self.pending_reads.pop(0)
            self.answer_read(read.message, read.index)

    def release_postponed_reads(self) -> None:
        """Start the postponed reads, if an entry of this term has now been committed."""
        if self.postponed_reads and self.committed_in_own_term():
            waiting, self.postponed_reads = self.postponed_reads, []
            for m in waiting:
                self.begin_read(m)

    def answer_read(self, m: ReadIndex, index: int) -> None:
        """Answer a local read in the next Ready, or a forwarded read with a message."""
        if m.src in (NONE, self.id):
            self.read_states.append(ReadState(index, m.request))
        else:
            self.send(ReadIndexResponse(self.id, m.src, self.current_term, index, m.request))

    def handle_read_index_response(self, m: ReadIndexResponse) -> None:
        """Deliver the leader's answer to a read that this follower forwarded."""
        self.read_states.append(ReadState(m.index, m.request))

    def forward_read_index(self, m: ReadIndex) -> None:
        """Forward a read to the leader, or drop it if no leader is known."""
        if self.leader_id != NONE:
            self.send(m._replace(src=m.src or self.id, dst=self.leader_id))
