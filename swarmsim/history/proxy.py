"""What a reverse proxy such as Traefik believes about the tasks of a service (docs/requests.md#behind-a-reverse-proxy).

Each container of the proxy asks the managers for the tasks that are RUNNING and meant to be: when it starts, and then
periodically. Between two refreshes it sends to the tasks on its list, whatever has become of them. A refresh that gets
no answer leaves the list as it is.
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import pairwise

from ..api.states import TaskState
from ..api.values import Micros
from ..trace.events import ProxyListsTasks, TaskChanged
from ..trace.recorder import Trace
from .step_function import StepFunction
from .traffic import TableStep, Traffic


class TaskLists:
    """Of one proxy and one service. `leader`: who leads when."""

    def __init__(self, trace: Trace, traffic: Traffic, leader: StepFunction[str], event: ProxyListsTasks) -> None:
        self.traffic = traffic
        self.leader = leader
        self.refresh = event.refresh
        self.since = next(recorded.at for recorded in trace.of(ProxyListsTasks) if recorded.event == event)
        self._changes: list[tuple[Micros, str, bool]] = []  # a task enters or leaves the managers' answer
        listed: set[str] = set()
        for recorded in trace.of(TaskChanged):
            e: TaskChanged = recorded.event
            runs = e.service == event.service and e.action != "REMOVE" and e.now is e.desired is TaskState.RUNNING
            if runs != (e.task in listed):
                listed ^= {e.task}
                self._changes.append((recorded.at, e.task, runs))

    def table(self, task: str) -> list[TableStep]:
        """How the list of the proxy's container changed. Only the first refresh after a change can differ.

        The list is taken to be current when the client starts, so that the first deployment loses no requests.
        """
        container = self.traffic.containers[task]
        moments = {container.started, *self.leader.times, *self.traffic.link_changes(), *(c[0] for c in self._changes)}
        rounds = {max(-(-(at - container.started) // self.refresh), 0) for at in moments}
        periodic = (container.started + n * self.refresh for n in rounds)
        refreshes = sorted({max(self.since, container.started), *periodic})
        answered = [at for at in refreshes if at < container.ended and self._is_answered(container.node, at)]
        done = [bisect_right(self._changes, at, key=lambda change: change[0]) for at in answered]
        return [
            TableStep(at, "learn" if runs else "drop", listed)
            for at, (first, last) in zip(answered, pairwise([0, *done]), strict=True)
            for _, listed, runs in self._changes[first:last]
        ]

    def _is_answered(self, node: str, at: Micros) -> bool:
        leader = self.leader.at(at)
        return bool(leader) and self.traffic.reaches_manager(node, leader, at)
