"""Follows the attempts that the scheduler makes on a node that cannot start a task, although another node could.

The scheduler avoids such a node only after five failures of one version of the service (scheduler/nodeinfo.go), and a
new leader counts from zero. Until then the swarm is making progress, so it is neither late nor stuck.
"""

from collections import Counter

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers

MAX_ATTEMPTS = 5
#: A task waits this long for its node to get an address (`waitNodeAttachments` in Docker's adapter.go).
ATTACHMENT_TIMEOUT: Micros = 30_000_000


class FailedAttempts:
    """A listener that counts the failures of each slot on each node. A global service has no choice of node."""

    def __init__(self) -> None:
        #: One restart delay after the last failure that was among the first five of its slot and node. A task that is
        #: rejected during its delay is replaced only when that is over.
        self.until: Micros = 0
        self._counts: dict[str, Counter[tuple[str, str]]] = {}  # by service, and then by task name and node
        self.under_way: set[str] = set()  # the names of the tasks whose last failure was such a one
        self.on_broken_nodes: set[str] = set()  # the tasks that failed on a node that fails all tasks
        self._used_nodes: set[str] = set()
        self._without_address: set[str] = set()  # the nodes for which a network had no address left
        self._services: dict[str, events.ServiceChanged] = {}
        self.handlers: Handlers = {
            events.NodeFailedTask: self._on_failure,
            events.NodeNotAllocated: self._on_node_not_allocated,
            events.TaskChanged: self._on_task_changed,
            events.ServiceChanged: self._on_service_changed,
            events.LeadershipGained: lambda recorded: self._counts.clear(),
        }

    def _on_service_changed(self, recorded: Recorded) -> None:
        e: events.ServiceChanged = recorded.event
        if e.mode.startswith("global") or e.action == "REMOVE":
            self._services.pop(e.service, None)
            self._counts.pop(e.service, None)
            return
        if self._services.get(e.service, e).spec_version != e.spec_version:
            self._counts.pop(e.service, None)
        self._services[e.service] = e

    def _on_failure(self, recorded: Recorded) -> None:
        e: events.NodeFailedTask = recorded.event
        if e.is_broken:
            self.on_broken_nodes.add(e.task)
        self.under_way.discard(e.name)
        if e.can_start_elsewhere and self._count_attempt(e, recorded.at):
            self.under_way.add(e.name)

    def _on_node_not_allocated(self, recorded: Recorded) -> None:
        if self._used_nodes - {recorded.event.node, ""}:  # only a node that has had a task can have an address
            self._without_address.add(recorded.event.node)
            self.until = max(self.until, recorded.at + ATTACHMENT_TIMEOUT)

    def _on_task_changed(self, recorded: Recorded) -> None:
        """Count the rejection of a task whose node has no address. The next attempt may wait for one too."""
        e: events.TaskChanged = recorded.event
        self._used_nodes.add(e.node)
        if e.node in self._without_address and e.now is TaskState.REJECTED and e.was is not e.now:
            self._count_attempt(e, recorded.at + ATTACHMENT_TIMEOUT)

    def _count_attempt(self, e: events.NodeFailedTask | events.TaskChanged, at: Micros) -> bool:
        """Count a failure, and return whether it is among the first five of its slot and node."""
        if e.service not in self._services:
            return False
        counts = self._counts.setdefault(e.service, Counter())
        counts[e.name, e.node] += 1
        if counts[e.name, e.node] > MAX_ATTEMPTS:
            return False
        self.until = max(self.until, at + self._services[e.service].restart_delay)
        return True
