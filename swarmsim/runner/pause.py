"""Stops the clock of the timeline while a crash point is under way (docs/crash-points.md).

The run is compared with one without the interruption, so the other entries must meet a working swarm, in their order
and as far apart as they were written. Entries begin later by the length of the pause, and faults and clients that are
active last that much longer. The pause ends when the node is back and follows a leader that has heard from every other
node or marked it DOWN.

A request that the interruption cuts off is sent again, unless it has been committed. No real client could know that,
but repeating it would change the result: a second rollback undoes the first.
"""

from collections.abc import Generator
from typing import TYPE_CHECKING, Any

import simpy

from swarmsim.api.messages import UpdateNode, UpdateService
from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError
from swarmsim.trace.events import ClientStarted, ClusterChanged, NodeChanged, ObjectChanged, ServiceChanged
from swarmsim.world.node.leader_components import custom_orchestrators

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

#: The timeline goes on this long after the interruption has ended, even if another fault keeps the swarm in disorder.
MAX_RECOVERY: Micros = 120_000_000
POLL_INTERVAL: Micros = 1_000_000
_WRITES = (ServiceChanged, NodeChanged, ObjectChanged, ClusterChanged)


class Pause:
    """The time in which the timeline stands still. `run` is the process that begins and ends it."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.env = cluster, cluster.env
        self.since: Micros | None = None
        self.until: Micros | None = None
        self._over = simpy.Event(self.env)
        self._objects_before: dict[str, Any] = {}

    def run(self, nodes: tuple[str, ...], length: Micros) -> Generator[simpy.Event, Any]:
        """Pause for an interruption of these nodes that begins now."""
        self.since, self._objects_before = self.env.now, self.cluster.store_recorder.objects()
        trace = self.cluster.trace
        clients = [r for r in trace.of(ClientStarted) if r.event.until is not None and r.event.until >= self.since]
        for client in clients:  # a component reads the load from the trace
            trace.amend(client.seq, client.event._replace(until=None))
        yield self.env.timeout(length + POLL_INTERVAL)
        while not self._is_in_order(nodes) and self.env.now < self.since + length + MAX_RECOVERY:
            yield self.env.timeout(POLL_INTERVAL)
        self.until = self.env.now
        for client in clients:
            assert client.event.until is not None, f"client {client.seq} has no end to postpone"
            trace.amend(client.seq, client.event._replace(until=client.event.until + self.until - self.since))
        self._over.succeed()

    def run_between(self, since: Micros, until: Micros) -> Generator[simpy.Event, Any]:
        """Pause while the user's program recovers from its interruption."""
        yield self.env.timeout(since - self.env.now)
        yield from self.run((), until - since)

    def keep_orchestrators_away(self, until: simpy.Event) -> Generator[simpy.Event, Any]:
        """Let no leader start the user's orchestrators before that event."""
        withheld = self.cluster.withheld_orchestrators
        withheld.update(custom_orchestrators(self.cluster.spec.differences))
        yield until
        yield self.env.timeout(POLL_INTERVAL)  # for the writes with which SwarmKit follows a command
        withheld.clear()
        for node in self.cluster.nodes.values():
            node.manager.start_withheld_orchestrators()

    def _has_started(self) -> bool:
        return self.since is not None

    def _is_in_order(self, names: tuple[str, ...]) -> bool:
        leader, nodes = self.cluster.leader(), self.cluster.nodes
        if leader is None or not nodes[leader].host.serves or "dispatcher" not in nodes[leader].host.drivers:
            return False
        rafts = [nodes[name].raft for name in (leader, *names) if nodes[name].is_manager]
        if any(raft is None for raft in rafts) or len({raft.store.index for raft in rafts if raft}) > 1:
            return False
        stored = self.cluster.store(leader).nodes.values()
        is_back = all(node.status.state is NodeState.READY for node in stored if node.hostname in names)
        return is_back and all(node.status.state is not NodeState.UNKNOWN for node in stored)

    def delay(self, since: Micros) -> Generator[simpy.Event, Any, Micros]:
        """Wait until any pause under way is over. Return how long the timeline has stood still since that time."""
        if self.since is None:
            return 0
        if self.until is None:
            yield self._over
        assert self.until is not None, "the pause is over, but has no end"
        return max(0, self.until - max(since, self.since))

    def send(self, via: str | None, request: Any, timeout: Micros, cause: int) -> Generator[simpy.Event, Any, Any]:
        """Send a request like `Cluster.send`, but not during the pause, and once more if the pause cuts it off."""
        if not self._has_started():
            events_before = len(self.cluster.trace)
            try:
                return (yield from self.cluster.send(via, request, timeout, cause))
            except ApiError:
                if not self._has_started():
                    raise
            yield from self.delay(0)
            for recorded in self.cluster.trace.events[events_before:]:
                if recorded.cause == cause and isinstance(recorded.event, _WRITES):
                    return self.cluster.store_recorder.objects().get(recorded.event.id)
        yield from self.delay(0)
        return (yield from self.cluster.send(via, self._with_new_version(request), timeout, cause))

    def _with_new_version(self, request: Any) -> Any:
        """Renew an update that was prepared before the pause, if only the status of its object has changed since."""
        if not isinstance(request, UpdateService | UpdateNode):
            return request
        id = request.service_id if isinstance(request, UpdateService) else request.node_id
        before = self._objects_before.get(id)
        now = self.cluster.store_recorder.last_recorded(type(before), id)
        if before is not None and now is not None and before.version == request.version and before.spec == now.spec:
            return request._replace(version=now.version)
        return request
