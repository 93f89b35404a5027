"""Runs the built-in monitors, which end a run at their first violation, and the user's own invariants."""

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
    """`violations` are those of the first event that had any. `last_pause`: see `rest`."""

    def __init__(self, scenario: Scenario, cluster: Cluster) -> None:
        self.violations: list[Violation] = []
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
        troubles, stored = Troubles(), Stored(self._cluster.chronicle)
        self._monitors = [Elections(scenario.cluster)]
        if not scenario.cluster.only:
            self._monitors.append(Placements(stored, scope.spreads))
            self._monitors[:0] = [
                Conduct(troubles, stored, scope.moves, scope.ranks, scope.limits),
                Roles(troubles),
                Timers(troubles),
                Recovery(stored, troubles, scope.limits, self._own_grace),
                Updates(stored, troubles, self._is_moved),
                Restarts(stored, scope.by_policy, scope.moves),
                Restless(stored, troubles),
                Allocation(stored),
                Volumes(stored),
                Capacity(stored, troubles, scope.limits, scope.places, scope.starts),
                *([Stops(stored, troubles, scope.moves, self._is_moved)] if changes_of(scenario) else ()),
                Refusals(scope.spreads and "unlevelled-batches" not in scenario.without),
                Stability(stored),
                Backlog(self._cluster, stored, troubles, scope.spreads),
                *([] if scope.moves else [StopReasons(stored)]),
                *([Attempts(stored)] if scope.by_policy and not scope.moves else []),
            ]
        self._checks = [RaftSafety(), TaskTransitions()]
        self._hears = listen([stored, *self._monitors, *self._checks, troubles])

    def hear(self, recorded: Recorded) -> bool:
        """Returns whether an invariant has been violated."""
        kind = type(recorded.event)
        handlers = self._hears.get(kind, ())
        for handler in handlers:
            handler(recorded)
        for own in self._own:
            own.hear(recorded)
        if kind is StepSent:
            self._step(recorded)
        if handlers and not self.violations and any(self._found):
            self._collect(recorded)
        return bool(self.violations)

    def finish(self, at: Micros) -> None:
        for own in self._own:
            own.finish(at, is_complete=not self.violations)

    def verdicts(self) -> list[Verdict]:
        """Of the user's own invariants."""
        return [own.verdict() for own in self._own]

    def situations(self) -> dict[str, int]:
        """How often the run has reached each situation that its invariants name; 0 for the others."""
        counts = {name: monitor.reached[name] for monitor in self._monitors for name in monitor.situations}
        return counts | {name: count for own in self._own for name, count in own.situations().items()}

    def _is_moved(self, task: Task) -> bool:
        """An orchestrator hands each task that it creates to its own restart supervisor, which starts it."""
        hosts = self._cluster.hosts.values() if self._scope.moves else ()
        machines = (driver.machine for host in hosts for driver in host.drivers.values())
        return any(isinstance(machine, Orchestrator) and task.id in machine.restarts.delays for machine in machines)

    def _own_grace(self) -> Micros:
        leader = self._cluster.leader() if self._scope.limits.grace is not None else None
        driver = None if leader is None else self._cluster.hosts[leader].drivers.get("dispatcher")
        if driver is None or not isinstance(driver.machine, Dispatcher):
            return 0
        return max((one.grace for one in driver.machine.sessions.values() if one.grace <= LONGEST_WAIT), default=0)

    def _step(self, recorded: Recorded) -> None:
        if recorded.at - self._last_step >= REST:
            store = MemoryStore()
            store.restore(self._cluster.store().save())
            self.last_pause = recorded, store
        self._last_step = recorded.at

    def _collect(self, recorded: Recorded) -> None:
        self.violations += [check.violations[0].violation(check.name) for check in self._checks if check.violations]
        for monitor in self._monitors:
            found = (one for one in monitor.found if one.kind not in self._scope.waived)
            self.violations += [replace(one, at=recorded.at, cause=recorded.seq) for one in found]
            monitor.found.clear()


__all__ = ["Observer"]
