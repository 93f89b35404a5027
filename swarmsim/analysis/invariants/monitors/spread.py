"""Checks that the scheduler spreads tasks: first over the labels of their preferences, and then over nodes.

A *batch* is the tasks of one spec that one commit places. It is judged only if it directly follows the write of its
first task, because the scheduler then knew the whole store. SwarmKit does not even out unequal loads within a batch
(scheduler.go `scheduleNTasksOnNodes`), so the tasks after the first are judged only in simple cases.
"""

from collections import Counter
from math import ceil
from typing import ClassVar, NamedTuple

from swarmsim.api.objects import Node, Task
from swarmsim.api.specs import NO_RESOURCES
from swarmsim.api.states import TaskState
from swarmsim.swarm.manager.scheduler.node_info import reservations
from ..fit import DEFAULT_PLACEMENT, count_replicas, has_simple_needs, host_ports, why_ineligible, why_no_room
from .base import ObservedRun, RunMonitor
from .orchestration import MAX_FAILURES

CROWDED = "placed-on-crowded-node"

PREFERENCE = "a task with a spread preference has a choice of label values"


class Batch(NamedTuple):
    key: tuple[int, str, int | None]  # Raft index, service and spec version
    loads: Counter[str]  # the number of the service's tasks, by node id or by the value of `preference`
    preference: str = ""
    share: int = 0  # with a preference, the most tasks that one value may have


class SpreadMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "placed-on-crowded-node": "A task goes to a more crowded node than necessary, or to a label value that "
        "already has its share.",
    }

    situations = (PREFERENCE,)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._failures: Counter[tuple[str, str]] = Counter()  # by service and node
        self._batch: Batch | None = None
        self._uncounted: set[str] = set()  # services with deleted tasks that may still be in the scheduler's queue
        run.view.watchers[Task].append(self._on_task)

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if old is not None and task is None and not old.node_id:
            self._uncounted.add(old.service_id)
        if old is None or task is None or old.status.state is task.status.state:
            return
        view = self._view
        if task.status.state in (TaskState.FAILED, TaskState.REJECTED):
            self._failures[task.service_id, task.node_id] += 1
        if old.node_id or (node := view.nodes.get(task.node_id)) is None:
            return
        key = view.index, task.service_id, task.spec_version
        if (
            view.write_index[task.id] == view.previous_index
            and has_simple_needs(task, view.networks)
            and not task.volumes
        ):
            # The slice is the slot's entry in `starts_on`, or empty if it has none.
            if task.spec.container.behaviour.starts_on[task.slot - 1 : task.slot] != (node.id,):
                self._check_first(task, node, key)
        if self._batch is not None and self._batch.key == key and not self.violations:
            self._check_in_batch(task, node, self._batch)

    def _check_first(self, task: Task, chosen: Node, key: tuple[int, str, int | None]) -> None:
        view = self._view
        placement = task.spec.placement or DEFAULT_PLACEMENT
        if placement.preferences and task.service_id in self._uncounted:
            return
        nodes = list(view.nodes.values())
        loads = {node.id: count_replicas(task, view.on_node[node.id].values()) for node in nodes}
        free = [
            n for n in nodes if not why_ineligible(task, n) and not why_no_room(task, n, view.on_node[n.id].values())
        ]
        waiting = [t for t in view.tasks.values() if not t.node_id and t.service_id == task.service_id]
        # A task that should stop is placed too, but does not count as load.
        is_plain = task.service_id not in self._uncounted and count_replicas(task, waiting) == len(waiting)
        is_plain = is_plain and reservations(task) == NO_RESOURCES and not (placement.max_replicas or host_ports(task))
        count = len(waiting)
        for preference in placement.preferences:
            value = _label(chosen, preference)
            totals: Counter[str] = Counter()
            for node in nodes:
                totals[_label(node, preference)] += loads[node.id]
            usable = {value, *(_label(node, preference) for node in free)}
            self.reach(PREFERENCE, len(usable) > 1)
            share = _largest_share(totals, usable, count)
            if totals[value] >= share:
                return self._report_preference(task, chosen, preference)
            if is_plain and len(placement.preferences) == 1 and usable == totals.keys():
                self._batch = Batch(key, totals, preference, share)
            count = share - totals[value]
            nodes = [node for node in nodes if _label(node, preference) == value]
            free = [node for node in free if _label(node, preference) == value]
        sound = [node for node in free if self._failures[task.service_id, node.id] < MAX_FAILURES]
        self._check_least_loaded(task, chosen, sound, loads)
        if is_plain and not placement.preferences and len(sound) == len(free) and len({loads[n.id] for n in free}) == 1:
            self._batch = Batch(key, Counter({node.id: loads[node.id] for node in free}))
        return None

    def _check_least_loaded(self, task: Task, chosen: Node, others: list[Node], loads: dict[str, int]) -> None:
        """Check for the fewest tasks of the service, and then the fewest tasks (scheduler.go `nodeLess`)."""

        def rank(node: Node) -> tuple[int, int]:
            tasks = self._view.on_node[node.id].values() if not self._uncounted else ()
            return loads[node.id], len([other for other in tasks if other.desired_state <= TaskState.COMPLETE])

        best = min(others, key=rank, default=chosen)
        if rank(best) < rank(chosen):
            self._report_node(task, chosen, best, "of its service" if loads[best.id] < loads[chosen.id] else "in all")

    def _check_in_batch(self, task: Task, chosen: Node, batch: Batch) -> None:
        place = _label(chosen, batch.preference) if batch.preference else chosen.id
        emptiest = min(batch.loads, key=batch.loads.__getitem__)
        if batch.preference and batch.loads[place] >= batch.share:
            self._report_preference(task, chosen, batch.preference)
        elif not batch.preference and batch.loads[place] > batch.loads[emptiest]:
            self._report_node(task, chosen, self._view.nodes[emptiest], "of its service")
        batch.loads[place] += 1

    def _report_node(self, task: Task, chosen: Node, better: Node, which: str) -> None:
        template = "{name} was placed on {node}, though {better} has fewer tasks {which}"
        self.report(CROWDED, template, task, node=chosen.hostname, better=better.hostname, which=which)

    def _report_preference(self, task: Task, chosen: Node, preference: str) -> None:
        template = "{name} was placed on {node}, though its value of {label} already has its share of the tasks"
        self.report(CROWDED, template, task, node=chosen.hostname, label=preference, variant="preference")


def _largest_share(totals: Counter[str], usable: set[str], count: int) -> int:
    """Return the average load of the label's values with `count` more tasks, rounded up (`scheduleNTasksOnSubtree`).

    A value without room counts until the scheduler has tried it, so take the combination with the highest average.
    """
    total = count + sum(totals[value] for value in usable)
    full = sorted((load for value, load in totals.items() if value not in usable), reverse=True)
    return max(ceil((total + sum(full[:n])) / (len(usable) + n)) for n in range(len(full) + 1))


def _label(node: Node, preference: str) -> str:
    """Return the node's value for a preference such as `node.labels.zone`. All nodes without one share the value ""."""
    engine_labels = node.description.engine_labels if node.description is not None else {}
    for prefix, labels in (("node.labels.", node.spec.labels), ("engine.labels.", engine_labels)):
        if preference.lower().startswith(prefix):
            return labels.get(preference[len(prefix) :], "")
    return ""
