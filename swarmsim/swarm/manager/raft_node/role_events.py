"""The layer of `RaftNode` that records changes of Raft role, term and leader in the trace."""

from typing import Any

from swarmsim.machine import Outbox
from swarmsim.swarm.raft.messages import ConfState, TimeoutNow
from swarmsim.swarm.raft.state import FOLLOWER, LEADER, PRE_CANDIDATE
from swarmsim.trace.events import (
    BecameCandidate,
    BecameFollower,
    BecameLeader,
    BecamePreCandidate,
    ConfigurationAdopted,
    SteppedDown,
)
from .state import FIRST_FAILURE_AFTER
from .ticks import TickingLayer


class RoleEventsLayer(TickingLayer):
    def _role_term_leader(self) -> tuple[Any, int, int]:
        raw = self.raw
        return (raw.role, raw.current_term, raw.leader_id)

    def skip_terms(self, count: int) -> None:
        """Account for `count` failed elections without recording them. The last one went like the last real one."""
        self.raw.current_term += count
        self._last_observed = self._role_term_leader()
        self._last_traced_vote = self.raw.current_term, self.raw.voted_for

    def _hosts_of(self, conf: ConfState) -> tuple[tuple[str, ...], tuple[str, ...]]:
        new, old = (tuple(sorted(map(self.group.host, half))) for half in (conf.voters, conf.voters_outgoing))
        return new, old

    def _record_role_change(self, out: Outbox) -> None:
        """Record an event for a new role, term, leader, round of pre-votes or adopted configuration."""
        raw = self.raw
        if self.spec.raft.latest_configuration and raw.conf != self._last_traced_conf:
            self._last_traced_conf = raw.conf
            out.emit(ConfigurationAdopted(self.node, *self._hosts_of(raw.conf)))
            if self._skipping_since is not None:
                self._wake(out)
        old_role, old_term, old_leader = self._last_observed
        is_new_round = raw.role is PRE_CANDIDATE and raw.pre_vote_rounds != self._last_traced_pre_vote
        if raw.role is old_role and raw.current_term == old_term and raw.leader_id == old_leader and not is_new_round:
            return
        self._last_observed = self._role_term_leader()
        if self._skipping_since is not None:
            self._wake(out)
        message, self._term_raised_by = self._term_raised_by, None
        sender = self.group.host(message.src) if message else ""
        if old_role is LEADER and raw.role is not LEADER:
            reason = "higher term" if raw.current_term > old_term else "no quorum heard in an election timeout"
            if self.spec.raft.latest_configuration and self.id not in raw.progress:
                reason = "no longer a member"
            out.emit(SteppedDown(self.node, old_term, reason, sender, message.term if message else 0))
        if old_role is FOLLOWER and raw.role is not FOLLOWER:
            self._assumes_active_until = out.now + FIRST_FAILURE_AFTER
        role_name = raw.role.name
        if role_name == "LEADER":
            out.emit(BecameLeader(self.node, raw.current_term))
        elif role_name == "CANDIDATE":
            asked_by = sender if type(message) is TimeoutNow else ""
            dropped, self._dropped_requests = tuple(self._dropped_requests), []
            out.emit(BecameCandidate(self.node, raw.current_term, asked_by, raw.config.check_quorum, dropped))
        elif role_name == "PRE_CANDIDATE":
            self._last_traced_pre_vote = raw.pre_vote_rounds
            out.emit(BecamePreCandidate(self.node, raw.current_term))
        elif role_name == "FOLLOWER":
            out.emit(BecameFollower(self.node, raw.current_term, self.group.host(raw.leader_id)))
