"""Models the list of tasks that a reverse proxy such as Traefik keeps (docs/requests.md#behind-a-reverse-proxy).

Each container of the proxy asks the managers for the tasks whose observed and desired states are RUNNING: first when it
starts, and then periodically. Between two refreshes it sends requests to the tasks on its list, even if they have
stopped. If a refresh gets no answer, the list stays unchanged.
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import pairwise

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ProxyListsTasks, TaskChanged
from swarmsim.trace.recorder import Trace
from .step_function import StepFunction
from .traffic import TableStep, Traffic


class ProxyTaskLists:
    """The task lists that the containers of one proxy keep for one service."""

    def __init__(self, trace: Trace, traffic: Traffic, leader: StepFunction[str], event: ProxyListsTasks) -> None:
        self.traffic = traffic
        # The leader's name over time.
        self.leader = leader
        self.refresh = event.refresh
        self.since = next(recorded.at for recorded in trace.of(ProxyListsTasks) if recorded.event == event)
        self._changes: list[tuple[Micros, str, bool]] = []  # (time, task, whether the managers list it from then on)
        listed: set[str] = set()
        for recorded in trace.of(TaskChanged):
            e: TaskChanged = recorded.event
            is_running = e.service == event.service and e.action != "REMOVE" and e.now is e.desired is TaskState.RUNNING
            if is_running != (e.task in listed):
                listed ^= {e.task}
                self._changes.append((recorded.at, e.task, is_running))

    def table(self, task: str) -> list[TableStep]:
        """Return the changes to the list that the proxy's task `task` keeps.

        Only the first refresh after a change can give a new result, so the others are skipped. The list is assumed to
        be current when the client starts, so that the first deployment loses no requests.
        """
        container = self.traffic.containers[task]
        times = {container.started, *self.leader.times, *self.traffic.link_changes(), *(c[0] for c in self._changes)}
        rounds = {max(-(-(at - container.started) // self.refresh), 0) for at in times}
        periodic = (container.started + n * self.refresh for n in rounds)
        refreshes = sorted({max(self.since, container.started), *periodic})
        answered = [at for at in refreshes if at < container.ended and self._is_answered(container.node, at)]
        changes_seen = [bisect_right(self._changes, at, key=lambda change: change[0]) for at in answered]
        return [
            TableStep(at, "learn" if is_running else "drop", listed_task)
            for at, (first, last) in zip(answered, pairwise([0, *changes_seen]), strict=True)
            for _, listed_task, is_running in self._changes[first:last]
        ]

    def _is_answered(self, node: str, at: Micros) -> bool:
        leader = self.leader.at(at)
        return bool(leader) and self.traffic.reaches_manager(node, leader, at)
