"""`RaftNode`, the top layer of a manager's Raft member: handles its messages, calls, timers and proposals.

`self.raw` is the Raft core. While no fault is active (`out.quiet`), members skip their heartbeats to save time
(see `ticks`).
"""

from collections.abc import Callable, Generator, Mapping
from contextlib import suppress
from typing import Any

from swarmsim.api.messages import (
    Forwarded,
    JoinRequest,
    KeepAlive,
    LeaveRequest,
    MemberRemoved,
    RaftEnvelope,
    Received,
    ResolveAddress,
    ResumeHeartbeats,
    RotateLogKey,
    SkipHeartbeats,
    TransferLeadership,
)
from swarmsim.api.states import Component
from swarmsim.errors import ApiError, LeadershipLost
from swarmsim.machine import OUT_OF_BAND, REPLY, SECOND, Address, Call, Disturbed, Handler, Micros, Outbox
from swarmsim.swarm.raft.membership import ConfChange
from swarmsim.swarm.raft.messages import NONE, Propose, RaftError, RequestVote
from swarmsim.swarm.store.actions import Proposal
from swarmsim.trace.events import LogRepaired, RaftRestarted, SnapshotBroken
from .applying import entry_kinds, proposed_values
from .experiments import EXPERIMENT_REQUESTS
from .formation import initial_snapshot
from .ready import ReadyLoop
from .state import recover
from .storage import Recovered

HEALTH_CHECK_TIMEOUT: Micros = 2 * SECOND


class RaftNode(ReadyLoop):
    # -- start --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        """Restore the core from disk and start ticking. `saved` is unused, because `storage` has already read it."""
        self._out = out
        self.now = out.now
        recovered = self.storage.recovered
        self._record_damage(recovered, out)
        if not self.storage.segments:
            out.save(self.storage.create(self.id))
        if recovered.snapshot is None and (self.spec.raft.starts_empty or self.spec.raft.latest_configuration):
            # No entry names the first members, so a spare server or one with a new disk is configured with them.
            initial = initial_snapshot([member.host for member in self.group.members.values()], self.store, self.spec)
            self.group.restore(initial.data[1])
            if self.spec.raft.starts_empty:
                recovered = recovered._replace(snapshot=initial)
        self.raw = self.formed or recover(recovered, self.id, out.rng, self.spec, self.differences)
        if recovered.snapshot is not None:
            self._restore_snapshot(recovered.snapshot)
        elif self.first and recovered.is_empty:
            self.raw.bootstrap(list(self.group.members.items()))
        self._last_observed = self._role_term_leader()
        hard_state = recovered.hard_state
        voted_host = self._host_of_candidate(hard_state.voted_for)
        self._last_traced_vote = hard_state.current_term, hard_state.voted_for  # `RaftRestarted` reports this vote
        log = self.raw.log
        # A snapshot is always committed, even if a crash prevented the commit index from being written after it.
        commit = max(hard_state.commit_index, recovered.snapshot.index if recovered.snapshot is not None else 0)
        event = RaftRestarted(self.node, hard_state.current_term, voted_host, commit, log.last_index, log.last_term())
        entries = log.slice(log.first_index, log.last_index + 1)
        term_ends = tuple({entry.term: entry.index for entry in entries}.items())
        event = event._replace(values=proposed_values(entries), kinds=entry_kinds(entries), term_ends=term_ends)
        given_terms = self.spec.raft.logs.get(self.node, ()) if self.formed else ()
        out.emit(event._replace(first_index=log.first_index, given_terms=given_terms))
        # Start the ticker at a random phase.
        out.set_timer("tick", 1 + int(out.rng.random() * self.tick))
        if self.formed is not None:
            self._last_contact = dict.fromkeys(self.raw.progress, out.now)
            self.store.index = self.raw.commit_index
            if self.is_raft_leader:
                self.leadership_signaled = True
                self.proposer.on_leadership_gained()
        if self.storage.keys.pending:  # the node stopped in the middle of a key rotation
            self._rotation_index = log.last_index
        self._process_ready(out)
        return None

    def on_stop(self, out: Outbox) -> None:
        """Closing the log syncs it (etcd `WAL.Close`), so only a kill or a power loss loses the latest commit index."""
        if self._unsynced_state is not None:
            out.save(self.storage.save(None, (), self._unsynced_state, 0))

    def _record_damage(self, recovered: Recovered, out: Outbox) -> None:
        for index in recovered.broken:
            out.emit(SnapshotBroken(self.node, index))
        if recovered.torn:
            out.emit(LogRepaired(self.node, recovered.torn))

    # -- incoming events --
    def on_timer(self, name: Any, out: Outbox) -> Handler:
        if self._processing_ready:
            self._tick_pending = True
        else:
            self._tick(out)
            self._process_ready(out)
        self._last_tick = out.now
        if self._can_skip_heartbeats(out):
            self._start_skipping(out)
        else:
            out.set_timer("tick", self.tick)
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        if type(message) is Disturbed:
            self._disturbed_at = out.now
            is_skipping = self._skipping_since is not None
            if is_skipping and (message.node in self._absent.values() or not out.quiet(*self.members())):
                self._wake(out)
            return None
        if type(message) is SkipHeartbeats:
            self._on_skip_request(src, message, out)
            return None
        if type(message) is ResumeHeartbeats:
            if self._skipping_since is not None:
                self._wake(out)
            return None
        if type(message) is MemberRemoved:
            self._on_removed(out)
            return None
        if type(message) is Received:
            self._record_contact(self.group.find(src.node), out)
            return None
        rpc = message.message
        if rpc.src in self.group.removed:  # regardless of the recipient (raft.go `ProcessRaftMessage`)
            out.send(src, MemberRemoved(), REPLY)
            return None
        if rpc.dst != self.id:  # addressed to the Raft ID that this host had before it lost its disk
            out.count("raft message for another member")
            return None
        out.accept(rpc.src, self.id)
        self._record_contact(rpc.src, out)
        # This member does not know the sender's address, so Raft's response may never be sent.
        if rpc.src not in self.group.members:
            out.acknowledge(src, Received())
        kind = type(rpc)
        if kind is RequestVote and self.checks_candidates:
            if rpc.src in self.group.members:
                out.start(self._check_candidate(src, rpc, out))
            return None
        if kind is not Propose:  # SwarmKit drops proposals that a follower forwards
            self._step(rpc, out)
        return None

    def _record_contact(self, id: int, out: Outbox) -> None:
        self.now = self._last_contact[id] = out.now
        if self._disconnected:
            self._disconnected.pop(id, None)

    def _step(self, rpc: Any, out: Outbox) -> None:
        term = self.raw.current_term
        try:
            self.raw.step(rpc)
        except RaftError:
            out.count("raft message refused")
        if self.raw.current_term != term:
            self._term_raised_by = rpc
        self._process_ready(out)

    def _check_candidate(self, src: Address, rpc: Any, out: Outbox) -> Generator[Any, Any]:
        """Handle a vote request only if its sender passes a health check in 2 s (raft.go `ProcessRaftMessage`)."""
        cause = out.cause
        try:
            yield out.call(src, KeepAlive(), HEALTH_CHECK_TIMEOUT)
        except ApiError:
            self._dropped_requests.append((src.node, rpc.term))
            return
        self.now = out.now
        out.cause = max(cause, out.cause)
        self._step(rpc, out)

    def on_lost(self, node: str, out: Outbox) -> Handler:
        """Report a peer as unreachable to the core, because its connection was reset (transport/peer.go).

        The peer's host may be healthy but run no manager, so heartbeats must be sent until the peer responds again. A
        host that is not a member is ignored, because waking for it would leave this member waiting for heartbeats that
        the leader still skips.
        """
        id = self.group.find(node)
        if id not in (NONE, self.id):
            if self._skipping_since is not None:
                self._wake(out)
                leader = self.group.host(self.raw.leader_id)
                # Wake the leader too, because a delayed connection reset may have reached only this follower.
                if leader not in ("", self.node):
                    out.send(Address(leader, "raft"), ResumeHeartbeats(), OUT_OF_BAND)
            self._disconnected[id] = out.now
            self.raw.report_unreachable(id)
        self._process_ready(out)
        return None

    def on_call(self, call: Call, out: Outbox) -> Handler:
        request = call.request.request if type(call.request) is Forwarded else call.request
        if type(request) is KeepAlive:
            out.reply(call, True)
        elif type(request) is RaftEnvelope:  # a snapshot, whose sender needs an acknowledgment
            self.on_message(call.src, request, out)
            out.reply(call, True)
        elif type(request) in (JoinRequest, LeaveRequest, TransferLeadership):
            self.now = out.now
            self.group.serve(call, request, out)
        elif type(request) is RotateLogKey:
            self.rotate_key(request.pending, out)
            out.reply(call, True)
        elif type(request) is ResolveAddress:
            self._resolve(call, request, out)
        elif type(request) in EXPERIMENT_REQUESTS:
            try:
                self._serve_experiment(call, request, out)
            except ApiError as error:
                out.fail(call, error)
        else:
            out.fail(call, ApiError("Unimplemented", f"unknown method {type(request).__name__}"))
        return None

    def _resolve(self, call: Call, request: ResolveAddress, out: Outbox) -> None:
        host = self.group.host(request.raft_id)
        if host:
            out.reply(call, host)
        else:
            out.fail(call, ApiError("NotFound", "member unknown"))

    # -- proposals --
    def _propose(self, proposal: Proposal, cause: int, on_commit: Callable[[int], None]) -> None:
        """Pass a proposal to the core. The proposer calls this on behalf of the machine that holds the store's lock."""
        out = self._out
        self.now = out.now = max(self.now, proposal.actions[0].new.updated_at)
        self._pending_proposals[id(proposal)] = (proposal, on_commit)
        if self.raw.lead_transferee != NONE and proposal.component is not Component.CONTROL_API:
            # Hold the proposal until the transfer ends. An error would stop the component, although this member may
            # remain the leader.
            self._deferred_proposal = proposal
            return
        previous_cause, out.cause = out.cause, cause
        try:
            self.raw.propose(proposal, size=proposal.size)
        except RaftError:
            del self._pending_proposals[id(proposal)]
            raise LeadershipLost from None
        if self._processing_ready:
            self._next_cause = cause
        else:
            self._process_ready(out)
        out.cause = previous_cause

    def _tick(self, out: Outbox) -> None:
        super()._tick(out)
        proposal = self._deferred_proposal
        if proposal is not None and self.is_raft_leader and self.raw.lead_transferee == NONE:
            with suppress(RaftError):  # this member was removed, and is about to step down
                self.raw.propose(proposal, size=proposal.size)
                self._deferred_proposal = None

    # -- membership --
    def propose_change(self, change: ConfChange, out: Outbox) -> None:
        self.now = out.now
        try:
            self.raw.propose_conf_change(change, size=64)
        except RaftError:
            raise LeadershipLost from None
        self._process_ready(out)

    def transfer(self, to: int, out: Outbox) -> None:
        self._call_core(lambda raw: raw.transfer_leader(to), out)
