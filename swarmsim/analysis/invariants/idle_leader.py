"""Recognizes the periods in which the leader could write but does not, so that it cannot have work in its queues."""

from __future__ import annotations

from collections.abc import Callable

from swarmsim.api.values import Micros
from swarmsim.scenario.faults import BY_VERB
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from swarmsim.world.cluster import Cluster
from ..checks.verdict import Handlers
from .active_faults import ActiveFaults
from .store_view import StoreView
from .time_limits import SETTLE_TIME, TIME_MARGIN

#: Twice the batching delay of the task reaper, which is the slowest part of a leader.
MIN_IDLE_TIME: Micros = 500_000
#: A commit takes fewer than this many consecutive packets and disk syncs.
MAX_COMMIT_HOPS = 6

#: After any of these the leader may be unable to write.
_DISRUPTIVE_EVENTS = (
    events.BecameCandidate,
    events.HostCrashed,
    events.LeadershipEnded,
    events.LeadershipGained,
    events.ManagerStopped,
    events.MembershipChanged,
    events.NodeLeft,
    events.RoleTaken,
)


class IdleLeader:
    """The monitors get each event first, so they see the state before that event."""

    def __init__(self, cluster: Cluster, view: StoreView, faults: ActiveFaults) -> None:
        self.last_disruption: Micros = -TIME_MARGIN
        self.idle_at: Micros = -1  # the latest time at which the leader certainly had nothing to write
        self.watchers: list[Callable[[], None]] = []  # called when `idle_at` has advanced
        network = cluster.network
        self.commit_time = MAX_COMMIT_HOPS * max(*network.latency, *cluster.spec.fsync)
        self._cluster = cluster
        self._view = view
        self._faults = faults
        self._disabled = bool(network.lossy or network.overrides)
        self.handlers: Handlers = {
            events.FaultStarted: self._on_fault_started,
            events.FaultEnded: self._on_fault_ended,
            events.NewClusterForced: self._disable,
            **dict.fromkeys(_DISRUPTIVE_EVENTS, self._on_disruption),
        }
        view.before_commit = self.advance

    def is_idle(self, now: Micros) -> bool:
        """Return whether there is a leader that has not written for a while, although it can.

        A leader can write if it has written since the last disruption, or if all nodes have been on for a minute.
        """
        last_write = self._view.now
        if now < last_write + MIN_IDLE_TIME + self.commit_time or self._disabled or self._faults.disruptions:
            return False
        has_written = self.last_disruption + TIME_MARGIN + self.commit_time <= last_write
        has_settled = self.last_disruption + SETTLE_TIME <= now and not self._faults.off_nodes
        return (has_written or has_settled) and self._cluster.leader() is not None

    def advance(self, now: Micros) -> None:
        """Note that nothing has been written until now."""
        if self.is_idle(now):
            self.idle_at = now - MIN_IDLE_TIME - self.commit_time
            for watcher in self.watchers:
                watcher()

    def _on_disruption(self, recorded: Recorded) -> None:
        self.last_disruption = recorded.at

    def _disable(self, recorded: Recorded) -> None:
        self._disabled = True

    def _on_fault_started(self, recorded: Recorded) -> None:
        self.advance(recorded.at)
        fault = BY_VERB[recorded.event.kind]
        self._disabled = self._disabled or fault.holds_messages or fault.delays_work
        if not recorded.event.tasks:
            self._on_disruption(recorded)

    def _on_fault_ended(self, recorded: Recorded) -> None:
        self.advance(recorded.at)
        self._on_disruption(recorded)
