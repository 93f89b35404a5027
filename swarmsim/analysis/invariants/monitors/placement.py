"""Checks that the scheduler places a task only where it fits, and leaves it waiting only if it fits nowhere.

Everything is recomputed from the store, so that a mistake in the scheduler's own bookkeeping is detected.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from typing import ClassVar

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.constraints import node_matches
from swarmsim.api.objects import Node, Task
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.orchestrator.task import constraints_of
from swarmsim.swarm.manager.scheduler.node_info import reservations
from swarmsim.trace.events import ServiceChanged
from ..fit import DEFAULT_PLACEMENT, generic_units, host_ports, why_ineligible, why_no_room
from ..result import FinishedRun
from .base import ObservedRun, RunMonitor

RESERVES = "a task with a reservation is placed"
HOST_PORT = "a task with a host port is placed"
LIMITED = "a task with a limit of replicas per node is placed"
NODE_CLOSED = "a task is placed while a node is paused or drained"


class PlacementMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "placed-on-full-node": "A task goes to a full node, or lacks or shares the generic resources that it reserves.",
        "placed-on-unsuitable-node": "A task goes to a node that it may not use, such as a paused or excluded one.",
    }

    situations = (RESERVES, HOST_PORT, LIMITED, NODE_CLOSED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        # The sets of host ports that the tasks of each service and spec version have had.
        self._ports: defaultdict[tuple[str, int | None], set[frozenset[tuple[str, int]]]] = defaultdict(set)
        run.view.watchers[Task].append(self._on_task)

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or old.status.state is task.status.state:
            return
        view = self._view
        if task.status.state is TaskState.PENDING:
            self._ports[task.service_id, task.spec_version].add(frozenset(host_ports(task)))
        if task.status.state is not TaskState.ASSIGNED or (node := view.nodes.get(task.node_id)) is None:
            return
        seen_index = view.write_index[task.id]  # the scheduler knew the store at least up to this index
        reserved = reservations(task)
        self.reach(RESERVES, when=reserved.nano_cpus or reserved.memory_bytes)
        self.reach(HOST_PORT, when=host_ports(task))
        self.reach(LIMITED, when=(task.spec.placement or DEFAULT_PLACEMENT).max_replicas)
        self.reach(NODE_CLOSED, when={n.spec.availability for n in view.nodes.values()} != {Availability.ACTIVE})
        template = "{name} was placed on {node}, {why}"
        checked = task.evolve(endpoint=None) if self._may_share_ports(task) else task
        if why := why_no_room(checked, node, view.on_node[node.id].values()):
            self.report("placed-on-full-node", template, task, node=node.hostname, why=why)
        elif view.write_index[node.id] <= seen_index and (why := why_ineligible(task, node)):
            self.report("placed-on-unsuitable-node", template, task, node=node.hostname, why=why)
        elif reserved.generic and (why := _why_generic_is_wrong(task, node, view.on_node[node.id].values())):
            self.report("placed-on-full-node", template, task, node=node.hostname, why=why, variant="generic")

    def _may_share_ports(self, task: Task) -> bool:
        """Return whether SwarmKit's scheduler may overlook that the task's host port is in use.

        A task gets the ports that its service has when it is allocated, but `scheduleTaskGroup` checks only one task of
        each spec version. If two tasks then share a port, it counts as free once either ends (nodeinfo.go).
        """
        ports, unchecked = host_ports(task), self._view.unchecked_ports[task.node_id]
        if len(self._ports[task.service_id, task.spec_version]) > 1:
            unchecked |= ports
        return not ports.isdisjoint(unchecked)


def _why_generic_is_wrong(task: Task, node: Node, others: Collection[Task]) -> str:
    """Return why the task does not hold the generic resources that it reserves, or holds those of another task."""
    offered = node.description.resources.generic if node.description is not None else ()
    held = [resource for other in (task, *others) for resource in other.assigned_generic]
    for request in reservations(task).generic:
        if generic_units(task.assigned_generic, request.kind).total() < request.count:
            return f"without the {request.kind} that it reserves"
        if request.count and generic_units(held, request.kind) - generic_units(offered, request.kind):
            return f"which does not have enough {request.kind} left"
    return ""


def check_final_placement(result: FinishedRun, exempt: Collection[str]) -> Iterator[Violation]:
    """Yield the tasks that should have left their node by the end of a run, or are PENDING without a reason."""
    store = result.cluster.store()
    # The highest spec version that each service has had. The store does not show it, because a rollback lowers it.
    newest: Counter[str] = Counter()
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
