"""The Ready loop of a Raft member: persist, send, apply and advance. Follows SwarmKit's raft.go `Run`.

A Ready is a batch of work from the Raft core: entries to persist, messages to send and entries to apply. Messages that
arrive during a disk write go to the core immediately, and their effects join the next Ready. If ticks fall due during a
write, one of them runs afterward and the rest are dropped. `self.raw` is the core.
"""

from collections.abc import Generator
from functools import lru_cache
from typing import Any

from swarmsim.api.messages import LeadershipChanged, ManagerFailed, RaftEnvelope, ResolveAddress
from swarmsim.errors import ApiError
from swarmsim.machine import DATAGRAM, SECOND, Address, DiskFull, Micros, Outbox
from swarmsim.swarm.raft.messages import NONE, EntryType, InstallSnapshot, RequestVoteResponse, Snapshot
from swarmsim.swarm.raft.state import FOLLOWER, LEADER, Refusal
from swarmsim.trace.events import EntriesAppended, LeaderUnknown, StoreWedged, VoteGranted, VoteRefused
from .applying import entry_kinds, proposed_values
from .experiments import ExperimentsLayer

_REFUSALS = {
    Refusal.HAS_LEADER: "it already follows the leader of this term",
    Refusal.OLD_TERM: "the request is from an earlier term",
    Refusal.DEPOSED: "it was not a follower when the request arrived",
}
#: The minimum time between leadership transfers for a wedged store (raft.go `Run`, `transferLeadershipLimit`).
MIN_TRANSFER_INTERVAL: Micros = 60 * SECOND
#: A send fails if it makes no progress for this long (raft.go `SendTimeout`).
SEND_TIMEOUT: Micros = 2 * SECOND
#: Report `LeaderUnknown` after this many unsendable replies in a row. One or two are normal for a new member.
UNKNOWN_LEADER_THRESHOLD = 10


@lru_cache(maxsize=256)
def _raft_address(host: str) -> Address:
    return Address(host, "raft")


class ReadyLoop(ExperimentsLayer):
    def _process_ready(self, out: Outbox) -> None:
        """Process the core's Readys. A disk write continues in `_flush`, so that messages are still handled.

        Proposals that result from applying an entry join the next Ready.
        """
        if self._processing_ready:
            return
        self._record_role_change(out)
        raw = self.raw
        while raw.has_ready():
            if self._next_cause:
                out.cause, self._next_cause = self._next_cause, 0
            self._processing_ready = True
            ready = raw.ready()
            writes = self._disk_writes(ready)
            if writes:
                if not raw.persists_before_sending():
                    self._send(ready, out)
                out.start(self._flush(ready, writes, out))
                return
            self._transfer_if_wedged(out)
            self._send(ready, out)
            self._after_persist(ready, out)
            self._processing_ready = False
        if self._campaign_when_able:
            self._campaign_if_alone(out)

    def _campaign_if_alone(self, out: Outbox) -> None:
        """Start an election without waiting for a timeout if this is the only member at startup (raft.go `Run`)."""
        raw = self.raw
        alone = list(raw.progress) == [self.id] and raw.leader_id == NONE
        if alone and raw.last_applied >= raw.commit_index:
            self._campaign_when_able = False
            raw.campaign()
            self._process_ready(out)

    def _flush(self, ready: Any, writes: dict[Any, Any], out: Outbox) -> Generator[Any, Any]:
        """Write a Ready to disk, finish processing it, and then continue the Ready loop."""
        try:
            yield out.persist(writes)
        except DiskFull as error:
            # The loop ends and the manager stops (raft.go `Run`, manager.go), so this Ready's messages are not sent.
            out.send_local("node", ManagerFailed(f"failed to save entries to storage: {error}", disk_problem="full"))
            return
        self.now = out.now
        self._record_persisted(ready, out)
        self._transfer_if_wedged(out)
        if self.raw.persists_before_sending():
            self._send(ready, out)
        self._after_persist(ready, out)
        self._processing_ready = False
        if self._tick_pending:
            self._tick_pending = False
            self._tick(out)
        self._process_ready(out)

    def _disk_writes(self, ready: Any) -> dict[Any, Any]:
        """Return the disk writes for a Ready. A new commit index alone does not need a flush (etcd `MustSync`)."""
        self._unsynced_state = ready.hard_state or self._unsynced_state
        if not (ready.entries or ready.snapshot is not None or ready.must_sync):
            return {}
        hard_state, self._unsynced_state = self._unsynced_state, None
        keep = self.settings().keep_old_snapshots if ready.snapshot is not None else 0
        return self.storage.save(ready.snapshot, ready.entries, hard_state, keep)

    def _record_persisted(self, ready: Any, out: Outbox) -> None:
        """Record the votes and entries that are now durable in the trace."""
        hard_state = ready.hard_state
        traced_term, _ = self._last_traced_vote
        if hard_state is not None and hard_state.current_term != traced_term:
            for m in ready.messages:  # only the latest term is on disk, so earlier votes show only in messages
                if type(m) is RequestVoteResponse and m.vote_granted and m.term < hard_state.current_term:
                    self._record_vote(m.term, m.dst, out)
        if ready.snapshot is None:  # with a snapshot, `_after_persist` records the entries
            self._record_entries(ready, out)
        if hard_state is not None and hard_state.voted_for:
            self._record_vote(hard_state.current_term, hard_state.voted_for, out)

    def _record_entries(self, ready: Any, out: Outbox) -> None:
        if ready.entries:
            terms = tuple([entry.term for entry in ready.entries])
            values, kinds = proposed_values(ready.entries), entry_kinds(ready.entries)
            out.emit(EntriesAppended(self.node, self.raw.current_term, ready.entries[0].index, terms, values, kinds))

    def _record_vote(self, term: int, candidate: int, out: Outbox) -> None:
        if (term, candidate) != self._last_traced_vote:
            self._last_traced_vote = (term, candidate)
            out.emit(VoteGranted(self.node, term, self._host_of_candidate(candidate)))

    def _send(self, ready: Any, out: Outbox) -> None:
        for rpc in ready.messages:
            host = self.group.host(rpc.dst)
            if not host:
                out.start(self._send_to_unknown(rpc, out))
                continue
            if type(rpc) is RequestVoteResponse and not rpc.vote_granted:
                self._record_refusal(rpc, host, out)
            if self.raw.role is not FOLLOWER and self._called_at.get(rpc.dst, -1) <= out.accepted_at(self.id, rpc.dst):
                self._called_at[rpc.dst] = out.now
            if type(rpc) is InstallSnapshot:
                out.start(self._send_snapshot(_raft_address(host), rpc, out))
            else:
                out.send(_raft_address(host), RaftEnvelope(rpc), self.transport)

    def _send_to_unknown(self, rpc: Any, out: Outbox) -> Generator[Any, Any]:
        """Ask a peer for the address of a recipient that is not yet in this member's log, then send the message.

        Without this, a member could never answer a leader that joined later (transport/transport.go
        `sendUnknownMessage`).
        """
        peers = [id for id in self.raw.progress if id in self._last_contact and id not in self._disconnected]
        others = [host for host in map(self.group.host, peers) if host and host != self.node]
        if not others:
            self._unanswered[rpc.term, self.store.index] += 1
            if self._unanswered[rpc.term, self.store.index] == UNKNOWN_LEADER_THRESHOLD:
                out.emit(LeaderUnknown(self.node, rpc.term))
            return
        try:
            peer = Address(out.rng.choice(others), "raft")
            host: str = yield out.call(peer, ResolveAddress(rpc.dst), SEND_TIMEOUT)
        except ApiError:
            return
        out.send(_raft_address(host), RaftEnvelope(rpc), self.transport)

    def _record_refusal(self, rpc: RequestVoteResponse, candidate: str, out: Outbox) -> None:
        raw = self.raw
        rule, choice = raw.refusals.pop(rpc.dst, (None, raw.voted_for))  # a lab's own code gives no rule
        if rpc.term != raw.current_term:
            return  # the term has advanced, so the refusal no longer matters
        if rule in _REFUSALS:
            why = _REFUSALS[rule]
        elif choice not in (NONE, rpc.dst):
            why = f"voted for {'itself' if choice == self.id else self._host_of_candidate(choice)}"
        else:
            why = f"its log ends with index {raw.log.last_index} of term {raw.log.last_term()}"
        out.emit(VoteRefused(self.node, rpc.term, candidate, why, str(rule or "")))

    def _send_snapshot(self, dst: Address, rpc: InstallSnapshot, out: Outbox) -> Generator[Any, Any]:
        """Send a snapshot and report the outcome to the core, which would otherwise wait forever for a lost one.

        Follows transport/peer.go `sendProcessMessage`. A datagram is not acknowledged, so it counts as lost unless the
        follower's Raft response arrives first.
        """
        envelope = RaftEnvelope(self._with_current_config(rpc))
        arrived = False
        if self.transport is DATAGRAM:
            out.send(dst, envelope, DATAGRAM)
            yield out.sleep(SEND_TIMEOUT)
        else:
            try:
                yield out.call(dst, envelope, SEND_TIMEOUT)
                arrived = True
            except ApiError:
                pass
        self.now = out.now
        self.raw.report_snapshot(rpc.dst, arrived)
        self._process_ready(out)

    def _after_persist(self, ready: Any, out: Outbox) -> None:
        """Apply a persisted Ready's snapshot and entries, advance the core, and handle a change of leadership."""
        if ready.snapshot is not None:
            self._install(ready.snapshot, out)
            self._record_entries(ready, out)
        soft = ready.soft_state
        if self.leadership_signaled and soft is not None and soft.role is not LEADER:
            self._lose_leadership(out)
        newer_snapshot = self.raw.log.unstable_snapshot  # if it arrived during the write, it may supersede the entries
        entries = ready.committed_entries
        if entries and (newer_snapshot is None or newer_snapshot.index < entries[-1].index):
            self._apply(entries, out)
            self._compact(out)
        if ready.read_states:
            self._answer_reads(ready.read_states, out)
        if not self._ticks_compared:
            self._compare_ticks(out)
        self.raw.advance()
        self._record_role_change(out)
        # A new leader starts to lead the swarm only after it has applied its whole log.
        if not self.leadership_signaled and self.is_raft_leader and self.store.index >= self.raw.log.last_index:
            self.leadership_signaled = True
            self.recorder.on_leadership(out, self.store)
            self.proposer.on_leadership_gained()
            out.send(Address(self.node, "manager"), LeadershipChanged(True, self.raw.current_term))

    def _with_current_config(self, rpc: InstallSnapshot) -> InstallSnapshot:
        """Put the current configuration in a snapshot, so that a new member finds itself in it (raft.go `Run`).

        If the log has a joint change after the snapshot, the recipient would apply it twice and panic. In that case the
        whole snapshot is rebuilt, as etcd's server always does (server.go `createMergedSnapshotMessage`).
        """
        snapshot, applied = rpc.snapshot, self.raw.last_applied
        if self.spec.raft.latest_configuration:  # the recipient takes later configurations from the log
            return rpc
        outdated = snapshot.index + 1 < self.raw.log.first_index  # the log was compacted while the message waited
        later_entries = [] if outdated else self.raw.log.slice(snapshot.index + 1, applied + 1)
        if outdated or any(entry.type is EntryType.CONF_CHANGE_V2 for entry in later_entries):
            term = self.raw.log.term(applied)
            snapshot = Snapshot(applied, term or 0, self.raw.conf, (self.store.save(), self.group.save()))
        return rpc._replace(snapshot=snapshot._replace(conf_state=self.raw.conf))

    def _transfer_if_wedged(self, out: Outbox) -> None:
        """Transfer leadership if one transaction has held the store's lock for too long (raft.go `Run`).

        This is tried at most once a minute, and an attempt counts even if there is no active peer.
        """
        if self.raw.role is not LEADER or not self.proposer.is_wedged(out.now) or out.now < self._next_transfer_at:
            return
        self._next_transfer_at = out.now + MIN_TRANSFER_INTERVAL
        peer = self.group.pick_active(out)
        host = self.group.host(peer)
        out.emit(StoreWedged(self.node, self.raw.current_term, host))
        if host:
            self.raw.transfer_leader(peer)

    def _lose_leadership(self, out: Outbox) -> None:
        """Cancel all waiting proposals before committed entries are applied. The proposals may still commit."""
        self.leadership_signaled = False
        self._pending_proposals.clear()
        self._deferred_proposal = None
        self.group.on_leadership_lost(out)
        self.proposer.on_leadership_lost()
        out.send(Address(self.node, "manager"), LeadershipChanged(False, self.raw.current_term))
