"""Checks for churn: an undisturbed swarm must not keep stopping tasks that it has only just started.

Likewise, a user's orchestrator must not make the same change to a service or a node three times, or update a service's
tasks six times. The count starts again after a fault, an operator's command, an election, a change of load, the end of
a task, or six minutes without such a change.
"""

from collections import defaultdict
from typing import ClassVar

from swarmsim.analysis.checks.convergence.activity import MAX_REPEATS, MAX_UPDATES, ComponentActivity
from swarmsim.analysis.checks.convergence.limits import MAX_COMPONENT_WAIT
from swarmsim.analysis.checks.convergence.slots import NEVER_RESTS
from swarmsim.api.objects import Node, Service
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ClientStarted, ComponentCommand, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from .base import ObservedRun, RunMonitor

_CAUSES = Disturbance.ANY_FAULT | Disturbance.STEP | Disturbance.ANSWER
_CAUSES |= Disturbance.NEW_LEADER | Disturbance.NODE_STATE


class ChurnMonitor(RunMonitor):
    """A monitor that counts each service's running tasks that were created and stopped since the last disturbance.

    An update or a rebalancing replaces each slot only once, which is allowed. A failing task counts as a disturbance.
    """

    kinds: ClassVar[dict[str, str]] = {
        "never-rests": "Running tasks are replaced, or a component repeats a change, again and again without a cause.",
    }

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._created: dict[str, Micros] = {}  # by task
        self._stopped: defaultdict[str, list[Micros]] = defaultdict(list)  # by service: when those tasks were created
        self._changes: list[tuple[Micros, object]] = []  # those of components, since a task last ended by itself
        self._activity = ComponentActivity()  # knows when the load last changed, or the component last paused
        self.handlers = {TaskChanged: self._on_task_changed, ClientStarted: self._activity.on_client_started}
        self.handlers[ComponentCommand] = lambda recorded: self._activity.on_command(recorded, MAX_COMPONENT_WAIT)
        run.view.watchers[Node].append(self._on_write)
        run.view.watchers[Service].append(self._on_write)

    def _on_write(self, old: Node | Service | None, new: Node | Service | None) -> None:
        if not self._view.is_by_component or old is None or new is None or old.spec == new.spec:
            return
        is_update = isinstance(old, Service) and isinstance(new, Service) and old.spec.task != new.spec.task
        change = new.id if is_update else (new.id, old.spec, new.spec)
        self._changes.append((self._view.now, change))
        times = (at for at, other in self._changes if other == change and at >= self._activity.since)
        count = sum(self._faults.is_quiet(_CAUSES, at) for at in times)
        if count > (MAX_UPDATES if is_update else MAX_REPEATS):
            template = "{target} never stabilizes: a component repeated a change {count} times without a disturbance"
            field, name = ("service", new.name) if isinstance(new, Service) else ("node", new.hostname)
            self.report(NEVER_RESTS, template, target=name, count=count, **{field: name})

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        if e.action == "CREATE":
            self._created[e.task] = recorded.at
        elif e.now is not e.was and e.now > TaskState.RUNNING and e.desired <= TaskState.COMPLETE:
            self._changes.clear()
            if e.now in (TaskState.FAILED, TaskState.REJECTED):
                self._stopped[e.service].clear()
        elif e.task in self._created and e.now is TaskState.RUNNING and e.desired >= TaskState.SHUTDOWN:
            created_at = self._created.pop(e.task)
            if e.iteration is not None or (since := self._faults.quiet_since(_CAUSES | Disturbance.COMMAND)) is None:
                return
            stopped = self._stopped[e.service] = [at for at in (*self._stopped[e.service], created_at) if at >= since]
            if len(stopped) > 2 + self._count_slots(e.service):
                template = "{service} never stabilizes: {count} running tasks were replaced again without a disturbance"
                self.report(NEVER_RESTS, template, e, count=len(stopped))

    def _count_slots(self, service: str) -> int:
        tasks = (task for task in self._view.tasks.values() if task.service_name == service)
        return len({task.slot or task.node_id for task in tasks})
