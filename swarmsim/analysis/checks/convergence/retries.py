"""Follows the retries that a restart policy with `max_attempts` grants to a slot whose tasks keep failing.

Until they are used up, the swarm is doing what it was asked to do. Without that limit, it would never converge.

A task that is lost during its restart delay is replaced only when that delay is over (restart.go `waitRestart`), so its
slot waits twice.
"""

from collections import Counter

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers

#: A higher `max_attempts` counts as no limit, so that a run without a duration ends soon.
MAX_RETRIES = 100


class Retries:
    """A listener that counts the failures of each slot since the last disturbance."""

    def __init__(self) -> None:
        self.until: Micros = 0  # one restart delay after the last failure that the policy allows for
        self.failures: Counter[str] = Counter()  # by task name
        self.delayed_twice: set[str] = set()  # the services with a slot that waited twice since the last disturbance
        self.waiting: dict[str, events.RestartScheduled] = {}  # by replacement, until that runs or is shut down
        self.disturbed: set[str] = set()  # those that were waiting at the last disturbance
        self._limited: dict[str, events.ServiceChanged] = {}  # the services whose attempts are limited
        self.handlers: Handlers = {
            events.ServiceChanged: self._on_service_changed,
            events.RestartScheduled: self._on_restart_scheduled,
            events.TaskChanged: self._on_task_changed,
        }

    def on_disturbance(self) -> None:
        self.failures.clear()
        self.delayed_twice.clear()
        self.disturbed = set(self.waiting)

    def _on_restart_scheduled(self, recorded: Recorded) -> None:
        self.waiting[recorded.event.replacement] = recorded.event

    def _on_service_changed(self, recorded: Recorded) -> None:
        e: events.ServiceChanged = recorded.event
        if 0 < e.max_attempts <= MAX_RETRIES and e.condition != "none":
            self._limited[e.service] = e
        else:
            self._limited.pop(e.service, None)

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: events.TaskChanged = recorded.event
        if e.task in self.waiting and (e.now is TaskState.RUNNING or e.desired >= TaskState.SHUTDOWN):
            del self.waiting[e.task]
            # A later task may be placed on a node whose loss is not yet noticed. If it fails by itself, it is not lost.
            if e.desired is TaskState.SHUTDOWN and (e.task in self.disturbed or e.now < TaskState.RUNNING):
                self.delayed_twice.add(e.service)
        if e.service not in self._limited or e.now is e.was or e.now not in (TaskState.FAILED, TaskState.REJECTED):
            return
        spec = self._limited[e.service]
        self.failures[e.name] += 1
        if e.was is TaskState.RUNNING and e.iteration is None and (spec.ends_alone or self.failures[e.name] == 1):
            return  # convergence does not wait for such a service, and the bound always allows for one restart
        if self.failures[e.name] <= spec.max_attempts + 1:
            self.until = max(self.until, recorded.at + spec.restart_delay)
