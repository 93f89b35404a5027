"""The ticker of a Raft member, and an optimization that skips heartbeats whose outcome is certain.

While no fault affects the managers (`out.quiet`), every heartbeat is answered and nothing changes. The leader then
tells its followers to sleep (`SkipHeartbeats`), and stops its own ticker. It wakes them when it loses leadership or the
membership changes, and any network change wakes all members. A member that wakes advances its Raft core (`self.raw`) as
if all the skipped ticks had happened.

In a long run, a leader also skips heartbeats while a minority of the members is off or cut off (`out.absent`), once it
has found them inactive. It then excuses them, so that its followers and the agents can skip their heartbeats too.
"""

from collections.abc import Collection

from swarmsim.api.heartbeat import FIRST_HOUR
from swarmsim.api.messages import ResumeHeartbeats, SkipHeartbeats
from swarmsim.machine import OUT_OF_BAND, Address, Micros, Outbox
from swarmsim.swarm.raft.messages import NONE
from swarmsim.swarm.raft.quorum import VoteResult, joint_vote
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.raft.state import LEADER
from .state import RaftNodeState


class TickingLayer(RaftNodeState):
    def _can_skip_heartbeats(self, out: Outbox) -> bool:
        is_idle_leader = not self._processing_ready and self.is_raft_leader and self.leadership_signaled
        if not is_idle_leader:
            return False
        absent = self.absent_members(out)
        if not self._all_caught_up(absent):
            return False
        if self.proposer.is_locked:
            return False  # ticks are needed to detect a lock that is never released
        members = self.members()  # a removed leader keeps leading, but the others ignore it
        if absent:
            if not self.has_quorum_without(absent) or any(map(self.is_active, absent)):
                return False
            for host in absent.values():
                out.excuse(host)
        return self.node in members and out.quiet(*members)

    def absent_members(self, out: Outbox) -> dict[int, str]:
        if out.now < FIRST_HOUR:
            return {}  # saves a question about each member at each tick
        return {id: member.host for id, member in self.group.members.items() if out.absent(member.host)}

    def has_quorum_without(self, absent: Collection[int]) -> bool:
        conf = self.raw.conf
        votes = {id: id not in absent for id in self.raw.progress}
        return joint_vote(conf.voters, conf.voters_outgoing, votes) is VoteResult.WON

    def _start_skipping(self, out: Outbox) -> None:
        self._skipping_since = self._last_tick
        self._absent = self.absent_members(out)
        out.cancel_timer("tick")
        if self.is_raft_leader:
            self._sleeping_followers = tuple(host for host in self.members() if host != self.node)
            message = SkipHeartbeats(self.raw.current_term, self.raw.commit_index, out.now)
            for host in self._sleeping_followers:
                out.send(Address(host, "raft"), message, OUT_OF_BAND)

    def _on_skip_request(self, src: Address, message: SkipHeartbeats, out: Outbox) -> None:
        """Sleep if this follower has the same leader, term and commit index. Otherwise, wake the leader."""
        if self._skipping_since is not None:
            return
        if not self.raw.leader_id and out.absent(src.node):
            return  # this message is the simulator's, so it crosses a partition
        leader, raw = self.group.find(src.node), self.raw
        in_sync = (raw.leader_id, raw.current_term, raw.commit_index) == (leader, message.term, message.commit)
        if in_sync and message.at > self._disturbed_at and not self._processing_ready and out.quiet(*self.members()):
            self._last_contact[leader] = out.now
            self._start_skipping(out)
        else:
            out.send(src, ResumeHeartbeats(), OUT_OF_BAND)

    def _all_caught_up(self, absent: Collection[int]) -> bool:
        """Return whether every member that is not `absent` is connected and has the whole log."""
        last_index = self.raw.log.last_index
        return all(
            id in absent or (record.match_index == last_index and id not in self._disconnected)
            for id, record in self.raw.progress.items()
        )

    def _wake(self, out: Outbox) -> None:
        """Resume ticking, and advance the core as if every skipped tick and heartbeat had happened."""
        assert self._skipping_since is not None, "awake already"
        since, self._skipping_since = self._skipping_since, None
        self._woke_at = out.now
        for host in self._sleeping_followers:
            out.send(Address(host, "raft"), ResumeHeartbeats(), OUT_OF_BAND)
        self._sleeping_followers = ()
        tick = self.tick
        skipped = (out.now - since) // tick
        leader = self.raw.leader_id
        interval = tick * self.spec.heartbeat_tick
        if leader == self.id:
            skip_healthy_ticks(self.raw, skipped, since_heartbeat=0, absent=self._absent)
            last_heartbeat = since + (skipped * tick // interval) * interval
            for id in self.raw.progress:
                if id not in self._absent:
                    self._last_contact[id] = max(self._last_contact.get(id, 0), last_heartbeat)
        elif leader:
            skipped_heartbeats = (out.now - self._last_contact[leader]) // interval
            self._last_contact[leader] += skipped_heartbeats * interval
            ticks_before_heartbeat = max(self._last_contact[leader] - since, 0) // tick
            skip_healthy_ticks(self.raw, skipped, since_heartbeat=skipped - ticks_before_heartbeat)
        out.set_timer("tick", since + (skipped + 1) * tick - out.now)

    @property
    def skips_heartbeats(self) -> bool:
        return self._skipping_since is not None

    def election_deadline(self, next_tick: Micros | None) -> Micros | None:
        """Return when this member starts an election unless a leader contacts it, or None if no timer is running."""
        raw = self.raw
        if next_tick is None or raw.role is LEADER or self.skips_heartbeats or not raw.promotable():
            return None
        return next_tick + max(raw.randomized_election_timeout - raw.election_elapsed - 1, 0) * self.tick

    def _tick(self, out: Outbox) -> None:
        self.now = out.now
        leader = self.raw.leader_id
        self.ticks_without_leader = 0 if leader else self.ticks_without_leader + 1
        self.raw.tick()
        if leader and leader not in (self.id, self.raw.leader_id):
            # The election timeout expired. In the trace, its cause is the event that silenced the leader.
            host = self.group.host(leader)
            if host:  # a leader that was removed has no host, and no fault is to blame
                out.blame(host, self._last_contact.get(leader, 0))
        elif leader == self.id and not self.is_raft_leader:
            self._blame_lost_majority(out)

    def _blame_lost_majority(self, out: Outbox) -> None:
        """Make the cause of a step-down the event that silenced the last follower that a majority needed."""
        contacts = {id: self._last_contact.get(id, 0) for id in self.raw.progress if id != self.id}
        latest_first = sorted(contacts, key=lambda id: -contacts[id])
        needed = latest_first[: len(self.raw.progress) // 2]
        # If the follower has not answered since this leader woke, the ticks already have that event as their cause.
        if needed and contacts[needed[-1]] > self._woke_at and (host := self.group.host(needed[-1])):
            out.blame(host, contacts[needed[-1]])


def skip_healthy_ticks(raw: RawNode, ticks: int, since_heartbeat: int, absent: Collection[int] = ()) -> None:
    """Advance a core by `ticks` ticks during which every heartbeat was answered, except by the `absent` members.

    `since_heartbeat` is how many of these ticks came after the last heartbeat that a follower received.
    """
    if raw.role is LEADER:
        raw.heartbeat_elapsed = (raw.heartbeat_elapsed + ticks) % raw.config.heartbeat_tick
        quorum_checks, raw.election_elapsed = divmod(raw.election_elapsed + ticks, raw.config.election_tick)
        for id, record in raw.progress.items():
            # CheckQuorum clears this flag, and the next heartbeat response sets it again.
            if id not in absent:
                record.recent_active = record.recent_active or ticks > 0
            elif quorum_checks:
                record.recent_active = False
        if quorum_checks:
            raw.lead_transferee = NONE
    elif since_heartbeat < ticks:
        raw.election_elapsed = since_heartbeat
    else:
        raw.election_elapsed += ticks
