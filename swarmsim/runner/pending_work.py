"""Tracks the events that a run without `duration` waits for, although `rest.py` sees no work under way.

These are programs that have yet to listen, and connections between managers that are backing off. A service whose
containers keep exiting never comes to rest, so the run waits only for its start, and for the first exit of a
version that is new or that soon crashes (`awaits_exit`).
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from swarmsim.analysis.history.crash_loops import MAX_LOOP_GAP
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros
from swarmsim.trace.events import (
    ConnectionDelayed,
    ContainerBoots,
    ContainerExited,
    ContainerStarted,
    HostStarted,
    NetworkSyncAwaited,
    ServiceChanged,
)
from swarmsim.trace.recorder import Recorded
from .rest import MAX_WORK_TIME

if TYPE_CHECKING:
    from swarmsim.analysis.checks import ConvergenceBound
    from swarmsim.world.cluster import Cluster

#: How long the run continues after the last awaited event.
GRACE_TIME: Micros = 1_000_001


class PendingWork:
    """The times of the awaited events, collected from the trace.

    Only containers that start within the convergence bound count, so that a crash loop cannot prolong a run forever.
    """

    def __init__(self, cluster: Cluster, bound: ConvergenceBound) -> None:
        self.listening_at: Micros = 0  # when the last program starts to accept connections
        self._others_done_at: Micros = 0  # the latest time of all other awaited events
        self._cluster = cluster
        self._bound = bound
        self._long_running: set[str] = set()  # services that have had a version that never exits on its own
        self._watched: dict[tuple[str, str, Micros], str] = {}  # by slot, image and `run` time: the awaited task
        self._exits: dict[tuple[str, Micros], Micros] = {}  # by service and `run` time: when the last of them is due
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            ServiceChanged: self._on_service_changed,
            ContainerBoots: self._on_container_boots,
            ContainerStarted: self._on_container_started,
            HostStarted: self._on_host_started,
            ConnectionDelayed: self._on_connection_delayed,
            NetworkSyncAwaited: self._on_network_sync,
        }

    @property
    def until(self) -> Micros:
        latest = max(self.listening_at, self._others_done_at)
        for (service, run_time), at in self._exits.items():
            if self.awaits_exit(service, run_time):
                latest = max(latest, at)
        return latest + GRACE_TIME if latest else 0

    def awaits_exit(self, service: str, run_time: Micros) -> bool:
        """Return whether to wait for the exit of a container with this `run` time.

        A long wait is pointless once another version has been deployed. One of over a week would take too long to
        simulate while a release is in a crash loop.
        """
        specs = self._bound.services
        if run_time > MAX_LOOP_GAP and specs[service].run_time != run_time:
            return False
        releases = (specs[name] for name, _ in self._exits)
        return run_time <= MAX_WORK_TIME or not any(map(_keeps_crashing, releases))

    def _wait_until(self, at: Micros) -> None:
        self._others_done_at = max(self._others_done_at, at)

    def _on_service_changed(self, recorded: Recorded) -> None:
        e: ServiceChanged = recorded.event
        if not e.ends_alone:
            self._long_running.add(e.service)
        elif e.action == "CREATE":  # convergence does not wait for containers that exit on their own
            self._wait_until(recorded.at + e.start_time)
        elif e.update is UpdateState.ROLLBACK_COMPLETED and e.action != "REMOVE":
            # If the rollback won its race, the failed task's replacement has yet to wait for the restart delay.
            self._wait_until(recorded.at + e.restart_delay + e.start_time)

    def _on_container_boots(self, recorded: Recorded) -> None:
        listens_at = recorded.at + recorded.event.takes
        if listens_at > self.listening_at and recorded.at <= self._bound.last_disturbance + self._bound.total:
            self.listening_at = listens_at

    def _on_host_started(self, recorded: Recorded) -> None:
        # An engine that has started needs the swarm's quiet period, not the `GRACE_TIME` that `until` will add.
        self._wait_until(recorded.at + self._bound.quiet_time - GRACE_TIME)

    def _on_connection_delayed(self, recorded: Recorded) -> None:
        """Wait for a delayed connection, because its first messages may depose the leader."""
        if recorded.at <= self._bound.last_disturbance + self._bound.total:
            self._wait_until(recorded.at + recorded.event.wait)

    def _on_network_sync(self, recorded: Recorded) -> None:
        """Wait for the delayed start of a container that exits on its own, because convergence does not."""
        spec = self._bound.services.get(service_of(recorded.event.name))
        if spec is not None and spec.ends_alone and recorded.at <= self._bound.last_disturbance + self._bound.total:
            self._wait_until(recorded.at + recorded.event.timeout + spec.start_time)

    def _on_container_started(self, recorded: Recorded) -> None:
        """Wait for the first exit in each slot of a version that soon crashes, or that no longer runs forever."""
        e: ContainerStarted = recorded.event
        spec = self._bound.services.get(e.service)
        if spec is None or not spec.ends_alone:
            return
        crashes_soon = spec.exit_code and spec.run_time <= MAX_LOOP_GAP and not spec.mode.endswith("job")
        if not crashes_soon and e.service not in self._long_running:
            return
        container = self._cluster.engines[e.node].containers[e.task].spec.spec.container
        run = container.behaviour.run
        if run is None:
            return
        earlier = self._watched.get((e.name, container.image, run[1]))
        if earlier is None or (crashes_soon and self._was_replaced_early(earlier, recorded.at)):
            self._watched[e.name, container.image, run[1]] = e.task
            self._exits[e.service, run[1]] = recorded.at + run[1]  # the longest time that it may run

    def _was_replaced_early(self, task: str, at: Micros) -> bool:
        """Return whether a disturbance has kept the task's container from exiting by itself."""
        exits = (recorded.event for recorded in self._cluster.trace.of(ContainerExited))
        is_in_bound = at <= self._bound.last_disturbance + self._bound.total
        return is_in_bound and not any(e.task == task and e.why == "exited" for e in exits)


def _keeps_crashing(spec: ServiceChanged) -> bool:
    return spec.ends_alone and spec.run_time <= MAX_LOOP_GAP and spec.condition != "none" and not spec.max_attempts
