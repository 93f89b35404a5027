"""Checks that the scheduler places a task only where it fits, and leaves it waiting only if it fits nowhere.

Everything is recomputed from the store, so that a mistake in the scheduler's own bookkeeping is detected.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.constraints import node_matches
from swarmsim.api.objects import Node, Task
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.orchestrator.task import constraints_of
from swarmsim.swarm.manager.scheduler.node_info import reservations
from swarmsim.trace.events import ServiceChanged
from ..fit import DEFAULT_PLACEMENT, count_replicas, has_simple_needs, host_ports, why_ineligible, why_no_room
from ..result import FinishedRun
from ..store_view import StoreView
from .base import Monitor
from .orchestration import MAX_FAILURES

# The situations that exercise this monitor. `reach` counts them, to show what a run has covered.
RESERVES = "a task with a reservation is placed"
HOST_PORT = "a task with a host port is placed"
LIMITED = "a task with a limit of replicas per node is placed"
NODE_CLOSED = "a task is placed while a node is paused or drained"


class PlacementMonitor(Monitor):
    """A monitor of task assignments. `default_spread` is true if the placement strategy is SwarmKit's."""

    situations = (RESERVES, HOST_PORT, LIMITED, NODE_CLOSED)

    def __init__(self, view: StoreView, default_spread: bool) -> None:
        super().__init__()
        self._view = view
        self._default_spread = default_spread
        self._failures: Counter[tuple[str, str]] = Counter()  # by service and node
        view.watchers[Task].append(self._on_task)

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or old.state is task.state:
            return
        view = self._view
        if task.state in (TaskState.FAILED, TaskState.REJECTED):
            self._failures[task.service_id, task.node_id] += 1
        if task.state is not TaskState.ASSIGNED or (node := view.nodes.get(task.node_id)) is None:
            return
        seen_index = view.write_index[task.id]  # the scheduler knew the store at least up to this index
        self.reach(RESERVES, when=reservations(task).nano_cpus or reservations(task).memory_bytes)
        self.reach(HOST_PORT, when=host_ports(task))
        self.reach(LIMITED, when=(task.spec.placement or DEFAULT_PLACEMENT).max_replicas)
        self.reach(NODE_CLOSED, when=any(n.spec.availability is not Availability.ACTIVE for n in view.nodes.values()))
        template = "{name} was placed on {node}, {why}"
        if why := why_no_room(task, node, view.on_node[node.id].values()):
            self.report("placed-on-full-node", template, task, node=node.hostname, why=why)
        elif view.write_index[node.id] <= seen_index and (why := why_ineligible(task, node)):
            self.report("placed-on-unsuitable-node", template, task, node=node.hostname, why=why)
        elif self._default_spread and not old.node_id and seen_index == view.previous_index:
            if why := self._why_too_crowded(task, node):
                self.report("placed-on-crowded-node", template, task, node=node.hostname, why=why)

    def _why_too_crowded(self, task: Task, chosen: Node) -> str:
        """Return why `chosen` is too crowded, or "".

        The first task of a batch must go to a node with the fewest tasks of its service (scheduler.go `nodeLess`).
        """
        if not has_simple_needs(task) or task.volumes or (task.spec.placement or DEFAULT_PLACEMENT).preferences:
            return ""
        # The slice is the slot's entry in `starts_on`, or empty if it has none.
        if task.spec.container.behaviour.starts_on[task.slot - 1 : task.slot] == (chosen.id,):
            return ""  # the scenario chose this node
        count = count_replicas(task, self._view.on_node[chosen.id].values())
        for node in self._view.nodes.values() if count else ():
            tasks = self._view.on_node[node.id].values()
            is_failing = self._failures[task.service_id, node.id] >= MAX_FAILURES
            if count_replicas(task, tasks) >= count or is_failing:
                continue
            if not why_ineligible(task, node) and not why_no_room(task, node, tasks):
                return f"though {node.hostname} has fewer tasks of its service"
        return ""


def check_final_placement(result: FinishedRun, exempt: Collection[str]) -> Iterator[Violation]:
    """Yield the tasks that should have left their node by the end of a run, or are PENDING without a reason."""
    store = result.cluster.store()
    newest: Counter[str] = Counter()  # spec version, by service
    for e in (r.event for r in result.trace.of(ServiceChanged)):
        newest[e.id] = max(newest[e.id], e.spec_version)
    for task in store.tasks.values():
        node, service = store.nodes.get(task.node_id), store.services.get(task.service_id)
        if service is None or task.desired_state is not TaskState.RUNNING or task.id in exempt:
            continue
        is_current = newest[service.id] <= (task.spec_version or 0)  # `noSuitableNode` drops tasks of older specs
        if task.state is TaskState.PENDING and is_current and not task.node_id and not task.status.err:
            yield violation("pending-without-reason", "{name} is PENDING, and the scheduler does not say why", task)
        if node is None or task.state is not TaskState.RUNNING:
            continue
        if node.spec.availability is Availability.DRAIN:
            yield violation("task-on-drained-node", "{name} still runs on {node}, which is drained", task)
        elif node.spec.availability is Availability.ACTIVE:
            # The enforcer runs when a node changes, and only checks the tasks that are on it by then.
            is_enforced = node.updated_at > max(task.updated_at, service.updated_at)
            if is_enforced and not node_matches(constraints_of(service.spec.task.placement), node):
                template = "{name} still runs on {node}, which its constraints exclude"
                yield violation("constraints-not-enforced", template, task)
