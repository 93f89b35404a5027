"""Passes each event of a run to the built-in monitors and to the user's own invariants.

The first violation that a built-in monitor finds ends the run.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from ..api.objects import Task
from ..api.values import Micros
from ..checks import RaftSafety, TaskTransitions
from ..checks.limits import LONGEST_WAIT
from ..checks.verdict import Verdict, listen
from ..checks.violation import Violation
from ..cluster import Cluster
from ..components.invariant import Invariant
from ..manager.dispatcher import Dispatcher
from ..manager.orchestrator.beside import Orchestrator
from ..scenario.loader import Scenario
from ..store import MemoryStore
from ..trace.events import StepSent
from ..trace.recorder import Recorded
from .allocation import Allocation
from .attempts import Attempts
from .backlog import Backlog
from .capacity import Capacity
from .conduct import Conduct
from .elections import Elections
from .monitor import Monitor
from .own import OwnInvariant
from .placement import Placements
from .reasons import StopReasons
from .recovery import Recovery
from .refusals import Refusals
from .rest import REST
from .restarts import Restarts
from .restless import Restless
from .roles import Roles
from .scope import Scope, changes_of
from .stability import Stability
from .stops import Stops
from .stored import Stored
from .timers import Timers
from .troubles import Troubles
from .updates import Updates
from .volumes import Volumes


class Observer:
    """The dispatcher of events to all invariants of one run."""

    def __init__(self, scenario: Scenario, cluster: Cluster) -> None:
        # Those of the first event that had any.
        self.violations: list[Violation] = []
        # The most recent command that followed a long pause, and a copy of the store from just before it.
        self.last_pause: tuple[Recorded, MemoryStore] | None = None
        self._cluster = cluster
        self._last_step = 0
        self._own = [
            OwnInvariant(kind, scenario, cluster) for kind in scenario.components if issubclass(kind, Invariant)
        ]
        self._monitors: list[Monitor] = []
        self._checks: list[RaftSafety | TaskTransitions] = []
        self._hears: Mapping[type, list[Callable[[Recorded], None]]] = {}
        self._scope = Scope.of(scenario)
        if scenario.by_invariants:
            self._add_monitors(scenario, self._scope)
        self._found = [*(monitor.found for monitor in self._monitors), *(check.violations for check in self._checks)]

    def _add_monitors(self, scenario: Scenario, scope: Scope) -> None:
        faults, view = Troubles(), Stored(self._cluster.store_recorder)
        self._monitors = [Elections(scenario.cluster)]
        if not scenario.cluster.only:
            self._monitors.append(Placements(view, scope.spreads))
            self._monitors[:0] = [
                Conduct(faults, view, scope.moves, scope.ranks, scope.limits),
                Roles(faults),
                Timers(faults),
                Recovery(view, faults, scope.limits, self._own_grace),
                Updates(view, faults, self._is_moved),
                Restarts(view, scope.by_policy, scope.moves),
                Restless(view, faults),
                Allocation(view),
                Volumes(view),
                Capacity(view, faults, scope.limits, scope.places, scope.starts),
                *([Stops(view, faults, scope.moves, self._is_moved)] if changes_of(scenario) else ()),
                Refusals(scope.spreads and "unlevelled-batches" not in scenario.without),
                Stability(view),
                Backlog(self._cluster, view, faults, scope.spreads),
                *([] if scope.moves else [StopReasons(view)]),
                *([Attempts(view)] if scope.by_policy and not scope.moves else []),
            ]
        self._checks = [RaftSafety(), TaskTransitions()]
        self._hears = listen([view, *self._monitors, *self._checks, faults])

    def hear(self, recorded: Recorded) -> bool:
        """Process one event, and return whether an invariant has been violated."""
        kind = type(recorded.event)
        handlers = self._hears.get(kind, ())
        for handler in handlers:
            handler(recorded)
        for invariant in self._own:
            invariant.hear(recorded)
        if kind is StepSent:
            self._step(recorded)
        if handlers and not self.violations and any(self._found):
            self._collect(recorded)
        return bool(self.violations)

    def finish(self, at: Micros) -> None:
        for invariant in self._own:
            invariant.finish(at, is_complete=not self.violations)

    def verdicts(self) -> list[Verdict]:
        """Return the verdicts of the user's own invariants."""
        return [invariant.verdict() for invariant in self._own]

    def situations(self) -> dict[str, int]:
        """Return how often the run has reached each situation that its invariants declare, including zeros."""
        counts = {name: monitor.reached[name] for monitor in self._monitors for name in monitor.situations}
        return counts | {name: count for invariant in self._own for name, count in invariant.situations().items()}

    def _is_moved(self, task: Task) -> bool:
        """Return whether a user's orchestrator created the task. Its own restart supervisor then holds the task."""
        hosts = self._cluster.hosts.values() if self._scope.moves else ()
        machines = (driver.machine for host in hosts for driver in host.drivers.values())
        return any(isinstance(machine, Orchestrator) and task.id in machine.restarts.delays for machine in machines)

    def _own_grace(self) -> Micros:
        leader = self._cluster.leader() if self._scope.limits.grace is not None else None
        driver = None if leader is None else self._cluster.hosts[leader].drivers.get("dispatcher")
        if driver is None or not isinstance(driver.machine, Dispatcher):
            return 0
        return max((s.grace for s in driver.machine.sessions.values() if s.grace <= LONGEST_WAIT), default=0)

    def _step(self, recorded: Recorded) -> None:
        if recorded.at - self._last_step >= REST:
            store = MemoryStore()
            store.restore(self._cluster.store().save())
            self.last_pause = recorded, store
        self._last_step = recorded.at

    def _collect(self, recorded: Recorded) -> None:
        self.violations += [check.violations[0].violation(check.name) for check in self._checks if check.violations]
        for monitor in self._monitors:
            unwaived = (problem for problem in monitor.found if problem.kind not in self._scope.waived)
            self.violations += [replace(problem, at=recorded.at, cause=recorded.seq) for problem in unwaived]
            monitor.found.clear()


__all__ = ["Observer"]
