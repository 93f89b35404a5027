"""Measures the time that containers with a long stop grace period may take to stop, for the convergence bound.

A long grace period alone does not raise the bound, because most containers exit at once. Only a container that is being
stopped does, and for no longer than its own grace period. A container that runs after that has leaked.
"""

from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers

#: The time before a container gets SIGTERM: 1 s for the agent, and 2 s for the load balancers.
SIGNAL_DELAY: Micros = 3_000_000
#: Docker's default grace period. A stop that takes no longer is not slow.
DEFAULT_GRACE: Micros = 10_000_000


class SlowStops:
    """A listener that follows the containers whose grace period is longer than the default."""

    def __init__(self) -> None:
        #: The long grace periods by service and template. An old task keeps its own when an update changes the period.
        self._graces: dict[tuple[str, str], Micros] = {}
        self._allowed: dict[str, Micros] = {}  # task -> the longest time that its stop may take
        self._running: dict[str, events.ContainerStarted] = {}  # the containers of those tasks
        self._stopping_since: dict[str, Micros] = {}  # by task
        self._longest: dict[str, Micros] = {}  # service -> its longest slow stop that is over
        self._unreachable: set[str] = set()  # nodes that are DOWN, and cannot be told to stop a container
        self._restoring: set[str] = set()  # tasks that a starting engine stops, even while its node is DOWN
        #: The global tasks that were shut down before their node got them, each with the event of that write.
        self._unassigned: dict[str, Recorded] = {}
        self._unassigned_for: dict[str, Micros] = {}  # service -> the longest time until a node got such a task
        self.handlers: Handlers = {
            events.ServiceChanged: self._on_service_changed,
            events.NodeChanged: self._on_node_changed,
            events.TaskChanged: self._on_task_changed,
            events.ContainerStarted: self._on_container_started,
            events.ContainerHealthChanged: self._on_health_changed,
            events.HostStarted: self._on_host_started,
            events.ContainerExited: self._on_container_exited,
        }

    def time_for(self, service: str) -> Micros:
        """Return the longest time that a slow stop of the service took or may still take, or 0 if it has had none."""
        if not self._stopping_since:
            return self._longest.get(service, 0)
        stopping = (self._running[task] for task in self._stopping_since)
        reached = (c for c in stopping if c.node not in self._unreachable or c.task in self._restoring)
        pending = (self._allowed[c.task] for c in reached if c.service == service)
        return max([self._longest.get(service, 0), *pending])

    def unassigned_wait(self, service: str, limit: Micros) -> Micros:
        """Return how long an update may wait for the stop of a task that no agent knows, up to the limit."""
        if any(recorded.event.service == service for recorded in self._unassigned.values()):
            return limit
        return min(self._unassigned_for.get(service, 0), limit)

    def _on_service_changed(self, recorded: Recorded) -> None:
        e: events.ServiceChanged = recorded.event
        if e.stop_grace > DEFAULT_GRACE:
            self._graces[e.service, e.template] = e.stop_grace

    def _on_node_changed(self, recorded: Recorded) -> None:
        if recorded.event.state is NodeState.DOWN:
            self._unreachable.add(recorded.event.node)
        else:
            self._unreachable.discard(recorded.event.node)

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: events.TaskChanged = recorded.event
        if e.now < TaskState.ASSIGNED:
            if e.desired is TaskState.SHUTDOWN and not e.slot:
                self._unassigned.setdefault(e.task, recorded)
        elif e.task in self._unassigned:
            waited = recorded.at - self._unassigned.pop(e.task).at
            self._unassigned_for[e.service] = max(self._unassigned_for.get(e.service, 0), waited)
        grace = self._graces.get((e.service, e.template))
        if grace is not None:
            self._allowed[e.task] = SIGNAL_DELAY + grace
            if e.desired >= TaskState.SHUTDOWN or e.action == "REMOVE":
                self._begin_stop(e.task, recorded.at)

    def _on_container_started(self, recorded: Recorded) -> None:
        if recorded.event.task in self._allowed:
            self._running[recorded.event.task] = recorded.event

    def _on_health_changed(self, recorded: Recorded) -> None:
        """The agent stops an unhealthy container before it tells the managers."""
        if recorded.event.health == "unhealthy":
            self._begin_stop(recorded.event.task, recorded.at)

    def _on_host_started(self, recorded: Recorded) -> None:
        """A starting engine stops the containers that it finds before its node rejoins the swarm."""
        for container in self._running.values():
            if container.node == recorded.event.node:
                self._restoring.add(container.task)
                self._begin_stop(container.task, recorded.at)

    def _begin_stop(self, task: str, at: Micros) -> None:
        if task in self._running:
            self._stopping_since.setdefault(task, at)

    def _on_container_exited(self, recorded: Recorded) -> None:
        e: events.ContainerExited = recorded.event
        self._running.pop(e.task, None)
        took = recorded.at - self._stopping_since.pop(e.task, recorded.at)
        if took > DEFAULT_GRACE:
            self._longest[e.service] = max(self._longest.get(e.service, 0), min(took, self._allowed[e.task]))
