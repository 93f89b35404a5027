"""Recognizes the periods in which the leader could write but does not, so that it cannot have work in its queues."""

from collections.abc import Callable

from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.world.cluster import Cluster
from ..checks.verdict import Handlers
from .active_faults import ActiveFaults, Disturbance
from .store_view import StoreView
from .time_limits import SETTLE_TIME, TIME_MARGIN

#: Twice the batching delay of the task reaper, which is the slowest part of a leader.
MIN_IDLE_TIME: Micros = 500_000
#: A commit takes fewer than this many consecutive packets and disk syncs.
MAX_COMMIT_HOPS = 6

_DISRUPTIONS = Disturbance.NODE_FAULT | Disturbance.ELECTION


class IdleLeader:
    """The monitors get each event first, so they see the state before that event."""

    def __init__(self, cluster: Cluster, view: StoreView, faults: ActiveFaults) -> None:
        self.idle_at: Micros = -1  # the latest time at which the leader certainly had nothing to write
        self.watchers: list[Callable[[], None]] = []  # called when `idle_at` has advanced
        network = cluster.network
        self.commit_time = MAX_COMMIT_HOPS * max(*network.latency, *cluster.spec.fsync)
        self._cluster = cluster
        self._view = view
        self._faults = faults
        self._is_lossy = bool(network.lossy or network.overrides)
        self.handlers: Handlers = dict.fromkeys((events.FaultStarted, events.FaultEnded), lambda r: self.advance(r.at))
        view.before_commit = self.advance

    @property
    def last_disruption(self) -> Micros:
        """The last time after which the leader may have been unable to write. It is negative if there was none."""
        return max(self._faults.last(_DISRUPTIONS), -TIME_MARGIN)

    def is_idle(self, now: Micros) -> bool:
        """Return whether there is a leader that has not written for a while, although it can.

        A leader can write if it has written since the last disruption, or if all nodes have been on for a minute.
        """
        last_write = self._view.now
        if now < last_write + MIN_IDLE_TIME + self.commit_time or self._is_lossy or self._faults.has_active_fault:
            return False
        if not self._faults.is_quiet(Disturbance.UNTIMED):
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
