"""Puts the docker CLI's wait for a service, as in `docker service update` without `--detach`, on simulated time.

The CLI polls the service and its up-to-date tasks every 200 ms (docker/cli service/progress/progress.go). It exits when
the update has stopped, or when all tasks have run for the service's `monitor` period, measured on its own clock. We
therefore delay its read of the service until the next poll that could change its decision. We also replace `monitor` in
the response, so that the period ends on the CLI's clock when it ends in the simulation.
"""

import json
import time
from collections.abc import Hashable

from swarmsim.api.messages import GetService
from swarmsim.api.objects import Service
from swarmsim.api.specs import Global, Replicated
from swarmsim.api.states import UPDATE_PAUSED, NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError
from swarmsim.scenario.steps.daemon.rules import Daemon, LeaderView
from swarmsim.swarm.manager.orchestrator.task import is_task_dirty
from .pacer import Pacer

POLL_INTERVAL: Micros = 200_000
DEFAULT_MONITOR: Micros = 5_000_000
#: Each poll takes 200 ms of real time. After this many, the CLI is no longer shown tasks that keep restarting.
MAX_POLLS = 8
#: Until the `monitor` period is over in the simulation, at least this much of it is left on the CLI's clock when we
#: respond. The CLI rounds it up to the 5 seconds that it usually prints.
MIN_REMAINING: Micros = 4_800_000


class CliWait:
    """One CLI process's wait for one service to converge."""

    def __init__(self, pacer: Pacer, daemon: Daemon, service: str) -> None:
        self.pacer, self.daemon, self.service = pacer, daemon, service
        self._view_version: object = None
        self._update_state: UpdateState | None = None
        self._task_ids: Hashable = None  # the converged tasks; None while the CLI cannot see the service as converged
        self._tasks_changed_at = pacer.simulation.now
        self._monitor = DEFAULT_MONITOR
        self._poll_count = 0
        #: The real time, in nanoseconds, since which every poll has shown converged tasks.
        self._converged_at: int | None = None
        self._refresh()
        self._monitor_for_cli()  # the poll that is under way may already show converged tasks

    async def await_next_poll(self) -> None:
        """Wait for the next multiple of `POLL_INTERVAL` at which the CLI could see a change that matters."""
        simulation, initial_state, initial_tasks = self.pacer.simulation, self._update_state, self._task_ids
        started_at = simulation.now
        self._poll_count += 1
        await self.pacer.sleep(POLL_INTERVAL)
        while self._refresh():
            if self._is_stable or self._update_state != initial_state or initial_state in UPDATE_PAUSED:
                break
            is_complete = initial_state is UpdateState.COMPLETED
            shows_task_changes = is_complete or self._poll_count < MAX_POLLS
            if (is_complete and initial_tasks is None) or (shows_task_changes and initial_tasks != self._task_ids):
                break
            await self._await_change()
        # Round the wait up to a whole number of polls.
        if remainder := (started_at - simulation.now) % POLL_INTERVAL:
            await self.pacer.sleep(remainder)
        self._refresh()

    async def _await_change(self) -> None:
        """Wait until the update's state or the converged tasks change, or until the `monitor` period is over."""
        previous = self._update_state, self._task_ids
        stable_at = float("inf") if self._task_ids is None else self._tasks_changed_at + self._monitor

        def has_changed() -> bool:
            return not self._refresh() or (self._update_state, self._task_ids) != previous

        await self.pacer.wait_until(has_changed, stable_at - self.pacer.simulation.now)

    @property
    def _is_stable(self) -> bool:
        """True if the same converged tasks have run for the whole `monitor` period."""
        return self._task_ids is not None and self.pacer.simulation.now >= self._tasks_changed_at + self._monitor

    def rewrite_monitor(self, body: bytes) -> bytes:
        service = json.loads(body)
        settings = service["Spec"].get("UpdateConfig") or {}
        service["Spec"]["UpdateConfig"] = {**settings, "Monitor": self._monitor_for_cli()}
        return json.dumps(service).encode()

    def _monitor_for_cli(self) -> int:
        """Return a period in nanoseconds. The CLI subtracts its real waiting time from it, and prints the rest."""
        if self._task_ids is None:
            self._converged_at = None
            return 10**18  # never expires, and is not printed without converged tasks
        if self._is_stable:
            return 1
        now = time.monotonic_ns()
        self._converged_at = self._converged_at or now
        remaining = self._tasks_changed_at + self._monitor - self.pacer.simulation.now
        return now - self._converged_at + max(remaining - POLL_INTERVAL, MIN_REMAINING) * 1000

    def _refresh(self) -> bool:
        """Read the service's state again. Return False if the CLI's next request would fail or block."""
        try:
            view = None if self.daemon.frozen else self.daemon.view()
            if view is not None and view.version != self._view_version:
                service: Service = view.read(GetService(self.service))
                status, settings, tasks = service.update_status, service.spec.update, _converged_tasks(view, service)
                self._view_version = view.version
                self._monitor = (settings and settings.monitor) or DEFAULT_MONITOR
                self._update_state = status.state if status else UpdateState.UPDATING
                if tasks != self._task_ids:
                    self._task_ids, self._tasks_changed_at = tasks, self.pacer.simulation.now
        except ApiError:
            return False
        return view is not None


def _converged_tasks(view: LeaderView, service: Service) -> Hashable:
    """Return the IDs of the running tasks if there are enough of them (for a job, the completed tasks), or None."""
    nodes = {node.id: node for node in view.all("node") if node.status.state is not NodeState.DOWN}
    tasks = [
        task
        for task in view.all("task")
        if task.service_id == service.id and (task.node_id in nodes or not task.node_id)
        if not is_task_dirty(service, task, nodes.get(task.node_id))
    ]
    mode = service.spec.mode
    if not isinstance(mode, Replicated | Global):
        return frozenset(task.id for task in tasks if task.state is TaskState.COMPLETE) or None
    desired = [task for task in tasks if task.desired_state <= TaskState.RUNNING]
    running = frozenset(task.id for task in desired if task.state is TaskState.RUNNING)
    required = mode.replicas if isinstance(mode, Replicated) else max(len(desired), 1)
    return running if len(running) >= required else None
