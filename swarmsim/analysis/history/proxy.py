"""Models the list of tasks that a reverse proxy such as Traefik keeps (docs/requests.md#behind-a-reverse-proxy).

Each container of the proxy asks the managers for the tasks whose observed and desired states are RUNNING: first when it
starts, and then periodically. Between two refreshes it sends requests to the tasks on its list, even if they have
stopped. If a refresh gets no answer, the list stays unchanged.

Whether the proxy uses the virtual IP instead is decided once, when the client starts. Its list is up to date then.
"""

from bisect import bisect_right
from typing import NamedTuple

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ProxyListsTasks, TaskChanged
from swarmsim.trace.recorder import Trace
from .step_function import StepFunction
from .traffic import TableStep, Traffic


class ListChange(NamedTuple):
    """A time from which the managers list a task as running, or no longer do."""

    at: Micros
    task: str
    is_listed: bool


class ProxyTaskLists:
    """The task lists that the containers of one proxy keep for one service."""

    def __init__(self, trace: Trace, traffic: Traffic, leader: StepFunction[str], event: ProxyListsTasks) -> None:
        self.traffic = traffic
        self.leader = leader  # the leader's name over time
        self.refresh = event.refresh  # the time between two refreshes
        self.since = next(recorded.at for recorded in trace.of(ProxyListsTasks) if recorded.event == event)
        self._changes: list[ListChange] = []
        listed: set[str] = set()
        for recorded in trace.of(TaskChanged):
            e: TaskChanged = recorded.event
            is_running = e.service == event.service and e.action != "REMOVE" and e.now is e.desired is TaskState.RUNNING
            if is_running != (e.task in listed):
                # Add the task if it is absent, or else remove it.
                listed ^= {e.task}
                self._changes.append(ListChange(recorded.at, e.task, is_running))

    def list_changes(self, proxy_task: str) -> list[TableStep]:
        """Return the additions to and removals from the list that one container of the proxy keeps.

        Only the first refresh after a change can give a new result, so the others are skipped. The list is assumed to
        be current when the client starts, so that the first deployment loses no requests.
        """
        container = self.traffic.containers[proxy_task]
        change_times = {*self.leader.times, *self.traffic.link_changes(), *(change.at for change in self._changes)}
        refreshes = {container.started, max(self.since, container.started)}
        for at in change_times:
            if at > container.started:
                time_to_next_refresh = (container.started - at) % self.refresh
                refreshes.add(at + time_to_next_refresh)
        steps = []
        seen_count = 0  # the number of changes that earlier refreshes have seen
        for at in sorted(refreshes):
            if at < container.ended and self._is_answered(container.node, at):
                count = bisect_right(self._changes, at, key=lambda change: change.at)
                for change in self._changes[seen_count:count]:
                    steps.append(TableStep(at, "learn" if change.is_listed else "drop", change.task))
                seen_count = count
        return steps

    def _is_answered(self, node: str, at: Micros) -> bool:
        leader = self.leader.at(at)
        return bool(leader) and self.traffic.reaches_manager(node, leader, at)
