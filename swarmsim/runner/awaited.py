"""What a run without `duration` waits for although the managers see nothing wrong: engines and programs that
are still starting, connections between managers that back off, and the first crash of a new version whose containers
are known to fail later.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ..api.values import Micros
from ..trace.events import ConnectionDelayed, ContainerBoots, ContainerStarted, EngineStarting, ServiceChanged
from ..trace.recorder import Recorded

if TYPE_CHECKING:
    from ..checks import Bound
    from ..cluster import Cluster

#: How long the run goes on after what it has waited for.
AFTERWARDS: Micros = 1_000_001


class Awaited:
    """Only containers that start within the bound of convergence count, so a crash loop cannot hold a run forever."""

    def __init__(self, cluster: Cluster, bound: Bound) -> None:
        self.listening: Micros = 0  # when the last program accepts connections
        self._other: Micros = 0  # when the last of the other things happens
        self._cluster = cluster
        self._bound = bound
        self._long_running: set[str] = set()  # services that have had a version which does not exit by itself
        self._watched: set[tuple[str, str]] = set()  # slots and images whose first crash is awaited
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            ServiceChanged: self._service,
            ContainerBoots: self._boots,
            ContainerStarted: self._started,
            EngineStarting: self._engine,
            ConnectionDelayed: self._connection,
        }

    @property
    def until(self) -> Micros:
        latest = max(self.listening, self._other)
        return latest and latest + AFTERWARDS

    def _service(self, recorded: Recorded) -> None:
        e: ServiceChanged = recorded.event
        if not e.ends_alone:
            self._long_running.add(e.service)
        elif e.action == "CREATE":  # convergence does not wait for containers that exit by themselves
            self._other = max(self._other, recorded.at + e.start_time)

    def _boots(self, recorded: Recorded) -> None:
        listens = recorded.at + recorded.event.takes
        if listens > self.listening and recorded.at <= self._bound.last + self._bound.total:
            self.listening = listens

    def _engine(self, recorded: Recorded) -> None:
        self._other = max(self._other, recorded.at + recorded.event.takes + self._bound.quiet - AFTERWARDS)

    def _connection(self, recorded: Recorded) -> None:
        """Its first messages may depose the leader."""
        self._other = max(self._other, recorded.at + recorded.event.wait)

    def _started(self, recorded: Recorded) -> None:
        e: ContainerStarted = recorded.event
        spec = self._bound.services.get(e.service)
        if spec is None or not spec.ends_alone or e.service not in self._long_running:
            return
        container = self._cluster.engines[e.node].containers[e.task].spec.spec.container
        run = container.behaviour.run
        if run is not None and container.behaviour.exit and (e.name, container.image) not in self._watched:
            self._watched.add((e.name, container.image))
            self._other = max(self._other, recorded.at + run[1])
