"""Measures how long tasks have waited for their nodes to join overlay networks, which deadlines must allow for."""

from collections import Counter
from typing import NamedTuple

from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.values import Micros
from swarmsim.trace.recorder import Recorded

#: Only this many tasks of a replica extend a deadline. Otherwise a crash loop whose tasks all wait would never be late.
MAX_TASKS = 5


class Wait(NamedTuple):
    """A task's wait for one member. `until` is the time of the timeout, unless the wait has ended before."""

    task: str
    name: str
    since: Micros
    until: Micros


class NetworkSyncs:
    """The waits so far, from the events `NetworkSyncAwaited` and `NetworkSyncEnded`."""

    def __init__(self) -> None:
        self.waits: list[Wait] = []  # oldest first
        self._open: dict[str, int] = {}  # by task: an index into `waits`

    def on_awaited(self, recorded: Recorded) -> None:
        self.on_ended(recorded)  # the task may have been waiting for another member
        e = recorded.event
        self._open[e.task] = len(self.waits)
        self.waits.append(Wait(e.task, e.name, recorded.at, recorded.at + e.timeout))

    def on_ended(self, recorded: Recorded) -> None:
        index = self._open.pop(recorded.event.task, None)
        if index is not None:
            wait = self.waits[index]
            self.waits[index] = wait._replace(until=min(wait.until, recorded.at))

    def time_after(self, start: Micros) -> Micros:
        """Return the time after `start` in which at least one task waits."""
        total, counted_until = 0, start
        tasks: set[str] = set()
        counts: Counter[str] = Counter()  # of those tasks, by replica
        for wait in self.waits:
            if wait.until <= start or (wait.task not in tasks and counts[wait.name] == MAX_TASKS):
                continue
            if wait.task not in tasks:
                tasks.add(wait.task)
                counts[wait.name] += 1
            total += max(wait.until - max(wait.since, counted_until), 0)
            counted_until = max(counted_until, wait.until)
        return total

    def longest_of(self, service: str, start: Micros) -> Micros:
        """Return the longest total wait of one task of the service, among the tasks that still wait after `start`."""
        waits = [wait for wait in self.waits if service_of(wait.name) == service]
        tasks = {wait.task for wait in waits if wait.until > start}
        totals = (sum(wait.until - wait.since for wait in waits if wait.task == task) for task in tasks)
        return max(totals, default=0)
