"""Checks that a task does not wait for long while a node has room for it, even if it runs in the end.

A wait is reported when it ends. One that lasts until the end of the run is left to the convergence check.

Capacity is judged while there is a leader with a quorum, and no fault other than nodes that are off. Pending tasks that
need a platform, a plugin, a generic resource or a cluster volume are judged only at the end.
"""

from typing import ClassVar

from swarmsim.analysis.checks.convergence.limits import MAX_COMPONENT_WAIT
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.states import NodeRole, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.task import restart_delay
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from ..fit import surely_fits
from ..time_limits import OLD_TASK_TIMEOUT, TIME_MARGIN
from .base import ObservedRun, RunMonitor

CAPACITY_UNUSED = "capacity-unused"
#: A scheduler that can write decides within a second, and a leader that cannot write steps down within 25 s.
MAX_PENDING_TIME: Micros = 30_000_000

PENDING_TASK_PLACED = "a task that fitted no node gets room"

#: These restart all waiting times, because the leader may have been unable to write.
_DISTURBANCES = Disturbance.FAULT | Disturbance.NODE_OFF | Disturbance.ELECTION


class CapacityMonitor(RunMonitor):
    """A monitor of tasks that wait for a node, and of placed tasks that wait to start."""

    kinds: ClassVar[dict[str, str]] = {
        "capacity-unused": "A task is pending for more than 30 s while one node has room for it, or is ready and not "
        "started for 30 s longer than both its restart delay and one minute.",
    }

    situations = (PENDING_TASK_PLACED,)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._delays: dict[str, Micros] = {}  # the longest restart delay that each service has had
        self._pending: dict[str, dict[str, Micros]] = {}  # task -> node with room -> since when
        self._held: dict[str, Micros] = {}  # placed task whose desired state is still READY -> since when
        self._last_change_at: Micros = 0  # the time of the last write or fault
        self._last_scan_at: Micros = 0  # when `_scan_nodes` last examined the nodes
        self.handlers = dict.fromkeys((events.FaultStarted, events.FaultEnded), self._on_fault)
        self.handlers[events.StoreTurnedBack] = self._forget_tasks
        run.view.watchers[Task].append(self._on_task)
        run.view.progress_watchers.append(self._on_task)
        for kind in (Service, Node):
            run.view.watchers[kind].append(lambda old, new: self._scan_nodes(run.view.now))

    def _forget_tasks(self, recorded: Recorded) -> None:
        """The view no longer reports changes once the store has gone back to an older state."""
        self._pending.clear()
        self._held.clear()

    def _on_fault(self, recorded: Recorded) -> None:
        self._scan_nodes(recorded.at)
        for id in (*self._pending, *self._held):
            self._check_wait(self._view.tasks[id], recorded.at)

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        now = self._view.now
        task = new or old
        self._scan_nodes(now)
        assert task is not None
        if old is None:
            self._delays[task.service_id] = max(self._delays.get(task.service_id, 0), restart_delay(task))
        should_run = new is not None and new.desired_state <= TaskState.COMPLETE
        is_pending = should_run and task.status.state is TaskState.PENDING
        is_held = should_run and task.status.state is task.desired_state is TaskState.READY
        was_waiting = task.id in self._pending or task.id in self._held
        if old is not None and was_waiting and not is_pending and not is_held:
            self._check_wait(old, now)
            if task.id in self._pending:
                del self._pending[task.id]
                # A pending task has an error in its status if the scheduler has found no node for it.
                self.reach(PENDING_TASK_PLACED, when=old.status.err and task.state is TaskState.ASSIGNED)
            self._held.pop(task.id, None)
        if is_pending:
            self._pending.setdefault(task.id, {})
        elif is_held:
            self._held.setdefault(task.id, now)

    def _scan_nodes(self, now: Micros) -> None:
        """Record which nodes have room for each pending task, at most once a second.

        This is called before a change is applied, so the state that it sees has lasted since the previous change.
        """
        since = self._last_change_at
        self._last_change_at = now
        if not self._pending or now - self._last_scan_at < TIME_MARGIN or now == since:
            return
        self._last_scan_at = now
        view = self._view
        can_write = self._can_write()
        fitting: dict[tuple[str, int | None, str], list[str]] = {}  # the same for all tasks of one spec
        for id, previous in self._pending.items():
            task = view.tasks[id]
            key = task.service_id, task.spec_version, task.node_id
            is_outdated = (task.spec_version or 0) < view.newest[task.service_id]
            if not can_write or is_outdated:  # the scheduler does not retry a task of an older spec
                fitting[key] = []
            elif key not in fitting:
                nodes = (node for node in view.nodes.values() if task.node_id in ("", node.id))
                fitting[key] = [
                    node.id for node in nodes if surely_fits(task, node, view.on_node[node.id].values(), view.networks)
                ]
            if previous.keys() - fitting[key]:  # a node no longer has room, which ends that wait
                self._check_wait(task, since)
            self._pending[id] = {node: previous.get(node, since) for node in fitting[key]}

    def _can_write(self) -> bool:
        managers = [node.hostname for node in self._view.nodes.values() if node.role is NodeRole.MANAGER]
        off = self._faults.off_nodes
        has_quorum = 2 * sum(name in off for name in managers) < len(managers)
        return has_quorum and not self._faults.has_active_fault and self._cluster.leader() is not None

    def _check_wait(self, task: Task, until: Micros) -> None:
        """Report the task if its wait, up to `until`, was longer than allowed."""
        if task.service_id not in self._view.services:
            return
        if task.id in self._held:
            since, node = self._held[task.id], task.node_id
            variant = "delayed"
            chosen = min(self._view.chosen_delays[task.id], MAX_COMPONENT_WAIT)
            allowed = max(self._delays.get(task.service_id, 0), chosen, OLD_TASK_TIMEOUT) + MAX_PENDING_TIME
            template = "{name} was ready on {node} for {seconds:.0f} s, and was not started"
        else:
            since, node = min(((at, node) for node, at in self._pending[task.id].items()), default=(until, ""))
            variant = "pending"
            allowed = MAX_PENDING_TIME
            template = "{name} was left pending for {seconds:.0f} s while {node} had room for it"
        since = max(since, self._faults.last(_DISTURBANCES))
        if until - since > allowed and self._can_write():
            self.report(CAPACITY_UNUSED, template, task, node=node, seconds=(until - since) / 1e6, variant=variant)
