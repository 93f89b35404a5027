"""A Raft member with microsecond timeouts instead of coarse ticks (a scenario's `raft: {tick: clock}`).

SwarmKit, like `raft_node`, ticks once a second. The experiments in the Raft papers use timeouts such as 150 to 155 ms
and microsecond timers (LogCabin's `startElectionAt`). The Raft core counts only ticks, so here a tick is a microsecond.
Most ticks only increment a counter. This class therefore sleeps until the next *active* tick (an election timeout, a
heartbeat or a quorum check), and adds the elapsed ticks before the core handles anything else.

The result is exact, and no tick is lost. A tick that falls due during a disk write runs when the write completes.
"""

from collections.abc import Callable, Mapping
from typing import Any

from swarmsim.machine import Handler, Micros, Outbox
from ..raft.raft import RawNode
from ..raft.state import LEADER
from .raft_node import RaftNode

#: raft.go declares the quorum lost after this many ticks without a leader, which is one election timeout.
ELECTION_TICKS = 10


class ClockedRaftNode(RaftNode):
    """A `RaftNode` that counts ticks lazily. While heartbeats are skipped, `_wake` does the counting instead."""

    _counted_until: Micros = 0  # the time up to which ticks have been added to the core
    _leader_seen_at: Micros = 0  # when this member last had a leader
    _timer_at: Micros = -1  # when the tick timer fires, or -1 if unknown

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        self._counted_until = out.now
        return super().on_start(saved, out)

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        self._timer_at = -1
        if self._processing_ready:
            self._tick_pending = True
            return None
        self._tick(out)
        self._process_ready(out)
        self._last_tick = out.now
        if self._can_skip_heartbeats(out):
            self._start_skipping(out)
        return None

    def election_deadline(self, next_tick: Micros | None) -> Micros | None:
        """Return the election deadline. `next_tick` is ignored, because the timer fires only for active ticks."""
        return super().election_deadline(self._counted_until + self.tick)

    # -- counting --
    def _idle_ticks(self) -> int:
        """Return the number of ticks before the next active tick."""
        raw = self.raw
        if raw.role is LEADER:
            until_heartbeat = raw.config.heartbeat_tick - raw.heartbeat_elapsed
            until_quorum_check = raw.config.election_tick - raw.election_elapsed
            return max(min(until_heartbeat, until_quorum_check) - 1, 0)
        return max(raw.randomized_election_timeout - raw.election_elapsed - 1, 0)

    def _next_active_tick(self) -> Micros:
        """Return the time of the next active tick, assuming that nothing happens before it."""
        return self._counted_until + (self._idle_ticks() + 1) * self.tick

    def _count_ticks(self, now: Micros) -> None:
        """Add the elapsed idle ticks to the core's counters. An active tick is left for `_tick` to run."""
        if self._skipping_since is not None:
            return
        ticks = min((now - self._counted_until) // self.tick, self._idle_ticks())
        self._counted_until = now
        raw = self.raw
        raw.election_elapsed += ticks
        if raw.role is LEADER:
            raw.heartbeat_elapsed += ticks
        if raw.leader_id:
            self._leader_seen_at = now
        # The proxy counts in SwarmKit's ticks, so convert to ticks of which ten make an election timeout.
        timeout = raw.config.election_tick * self.tick
        self.ticks_without_leader = (now - self._leader_seen_at) * ELECTION_TICKS // timeout

    def _tick(self, out: Outbox) -> None:
        if self._next_active_tick() <= out.now:
            self._count_ticks(out.now)
            super()._tick(out)

    # -- overrides that count the elapsed ticks before the core's counters are used --
    def _step(self, rpc: Any, out: Outbox) -> None:
        self._count_ticks(out.now)
        super()._step(rpc, out)

    def _call_core(self, stimulus: Callable[[RawNode], None], out: Outbox) -> None:
        self._count_ticks(out.now)
        super()._call_core(stimulus, out)

    def _after_persist(self, ready: Any, out: Outbox) -> None:
        self._count_ticks(out.now)
        super()._after_persist(ready, out)

    def _process_ready(self, out: Outbox) -> None:
        self._count_ticks(out.now)
        super()._process_ready(out)
        self._arm_timer(out)

    def _arm_timer(self, out: Outbox) -> None:
        """Make sure that the timer fires by the next active tick. Firing too early is harmless."""
        if self._skipping_since is not None:
            return
        if not self.raw.promotable() and self.raw.role is not LEADER:
            return  # this member can neither campaign nor send heartbeats
        due = max(self._next_active_tick(), out.now)
        if self._timer_at < out.now or due < self._timer_at:
            self._timer_at = due
            out.set_timer("tick", due - out.now)

    # -- skipping heartbeats: `_wake` counts the ticks since `_last_tick` --
    def _start_skipping(self, out: Outbox) -> None:
        self._count_ticks(out.now)
        self._last_tick = out.now
        super()._start_skipping(out)

    def _wake(self, out: Outbox) -> None:
        super()._wake(out)
        self._counted_until = out.now
        self._timer_at = -1
        self._arm_timer(out)
