"""Passes each event of a run to the built-in monitors and to the user's own invariants.

The first violation that a built-in monitor finds ends the run.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from swarmsim.api.values import Micros
from swarmsim.components.invariant import Invariant
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.events import StepSent
from swarmsim.trace.recorder import Recorded, Trace
from swarmsim.world.cluster import Cluster
from ..checks import RaftSafety, TaskTransitions
from ..checks.verdict import Verdict, merge_handlers
from ..checks.violation import Violation
from .active_faults import ActiveFaults
from .idle_leader import IdleLeader
from .last_pause import MIN_PAUSE
from .monitors.agents import AgentMonitor
from .monitors.allocation import AllocationMonitor
from .monitors.attempts import RestartAttemptsMonitor
from .monitors.backlog import BacklogMonitor
from .monitors.base import Monitor, ObservedRun
from .monitors.capacity import CapacityMonitor
from .monitors.churn import ChurnMonitor
from .monitors.commands import CommandMonitor
from .monitors.containers import ContainerMonitor
from .monitors.elections import ElectionMonitor
from .monitors.history import HistoryMonitor
from .monitors.orchestration import OrchestrationMonitor
from .monitors.pace import PaceMonitor
from .monitors.placement import PlacementMonitor
from .monitors.recovery import DeadNodeMonitor
from .monitors.refusals import RefusalMonitor
from .monitors.restarts import RestartMonitor
from .monitors.roles import RoleMonitor
from .monitors.spread import CROWDED, SpreadMonitor
from .monitors.stability import StabilityMonitor
from .monitors.stop_reasons import StopReasonMonitor
from .monitors.stops import StoppedReplicasMonitor
from .monitors.timers import TimerMonitor
from .monitors.updates import UpdateMonitor
from .monitors.volumes import VolumeMonitor
from .scope import Scope
from .store_view import StoreView
from .user_invariants import UserInvariantRunner

#: The monitors of a swarm, in the order in which they report.
_MONITORS = (
    OrchestrationMonitor, RoleMonitor, TimerMonitor, DeadNodeMonitor, UpdateMonitor, RestartMonitor, ChurnMonitor,
    AllocationMonitor, VolumeMonitor, CapacityMonitor, StoppedReplicasMonitor, RefusalMonitor, StabilityMonitor,
    BacklogMonitor, StopReasonMonitor, RestartAttemptsMonitor, ElectionMonitor, PlacementMonitor, ContainerMonitor,
    SpreadMonitor, HistoryMonitor, PaceMonitor, AgentMonitor,
)  # fmt: skip


class InvariantObserver:
    """The dispatcher of events to all invariants of one run."""

    def __init__(self, scenario: Scenario, cluster: Cluster) -> None:
        # The violations found at the first event that had any.
        self.violations: list[Violation] = []
        # The most recent command that followed a long pause, and a copy of the store from just before it.
        self.last_pause: tuple[Recorded, MemoryStore] | None = None
        self._cluster = cluster
        # The time of the latest command.
        self._last_step = 0
        self._event_count = 0
        self._user_invariants = [
            UserInvariantRunner(kind, scenario, cluster) for kind in scenario.components if issubclass(kind, Invariant)
        ]
        self._monitors: list[Monitor] = []
        self._checks: list[RaftSafety | TaskTransitions] = []
        self._handlers: Mapping[type, list[Callable[[Recorded], None]]] = {}
        self._scope = Scope.of(scenario)
        if scenario.by_invariants:
            self._add_monitors(scenario, self._scope)
        self._violation_lists = [listener.violations for listener in self._monitors]
        self._violation_lists += [check.violations for check in self._checks]

    def _add_monitors(self, scenario: Scenario, scope: Scope) -> None:
        cluster = self._cluster
        faults = ActiveFaults()
        view = StoreView(cluster.store_recorder)
        idle = IdleLeader(cluster, view, faults)
        run = ObservedRun(scenario, cluster, scope, view, faults, idle)
        is_needed = {SpreadMonitor: scope.checks(CROWDED), StoppedReplicasMonitor: bool(scope.writers)}
        kinds = (ElectionMonitor,) if scenario.cluster.only else _MONITORS
        self._monitors = [kind(run) for kind in kinds if is_needed.get(kind, True)]
        if cluster.store_recorder.orchestrators and not scenario.cluster.only:
            self._monitors.insert(0, CommandMonitor(cluster.trace, cluster.store_recorder, scenario.components))
        self._checks = [RaftSafety(), TaskTransitions()]
        self._handlers = merge_handlers([view, *self._monitors, *self._checks, idle, faults])

    def on_event(self, recorded: Recorded) -> bool:
        """Process one event, and return whether an invariant has been violated."""
        self._event_count += 1
        kind = type(recorded.event)
        handlers = self._handlers.get(kind, ())
        for handler in handlers:
            handler(recorded)
        for invariant in self._user_invariants:
            invariant.on_event(recorded)
        if kind is StepSent:
            self._on_step_sent(recorded)
        if handlers and not self.violations and any(self._violation_lists):
            self._collect(recorded)
        return bool(self.violations)

    def finish(self, at: Micros) -> None:
        for invariant in self._user_invariants:
            invariant.finish(at, is_complete=not self.violations)

    def verdicts(self) -> list[Verdict]:
        """Return the verdicts of the user's own invariants."""
        return [invariant.verdict() for invariant in self._user_invariants]

    def why_untested(self, kind: type) -> str:
        """Return the reason why the run has not tested this invariant of the user's, or "" if it has."""
        return next(invariant.why_untested() for invariant in self._user_invariants if invariant.kind is kind)

    def finished_checks(self, trace: Trace) -> list[RaftSafety | TaskTransitions]:
        """Return the standard checks that have seen the whole trace. A run that is stopped early has further events."""
        missed = (type(recorded.event) for recorded in trace.events[self._event_count :])
        return [] if any(kind in self._handlers for kind in missed) else self._checks

    def situations(self) -> dict[str, int]:
        """Return how often the run has reached each situation that its invariants declare, including zeros."""
        counts = {name: monitor.reached[name] for monitor in self._monitors for name in monitor.situations}
        for invariant in self._user_invariants:
            counts |= invariant.situations()
        return counts

    def _on_step_sent(self, recorded: Recorded) -> None:
        if recorded.at - self._last_step >= MIN_PAUSE:
            store = MemoryStore()
            store.restore(self._cluster.store().save())
            self.last_pause = recorded, store
        self._last_step = recorded.at

    def _collect(self, recorded: Recorded) -> None:
        """Add the new violations to `violations`. A monitor's violations get the time and seq of this event."""
        self.violations += [check.violations[0] for check in self._checks if check.violations]
        for monitor in self._monitors:
            unwaived = (p for p in monitor.violations if self._scope.checks(p.kind, p.signature))
            self.violations += [replace(problem, at=recorded.at, cause=recorded.seq) for problem in unwaived]
            monitor.violations.clear()
