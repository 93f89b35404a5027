"""Defines the base class of the monitors, which check invariants while a run is in progress."""

from collections import Counter
from typing import Any, ClassVar, NamedTuple

from swarmsim.analysis.checks.verdict import Handlers
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.objects import Task
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import TaskChanged
from swarmsim.world.cluster import Cluster
from ..active_faults import ActiveFaults
from ..idle_leader import IdleLeader
from ..scope import Scope
from ..store_view import StoreView


class ObservedRun(NamedTuple):
    """The state that the monitors of a run share."""

    scenario: Scenario
    cluster: Cluster
    scope: Scope
    view: StoreView
    faults: ActiveFaults
    idle: IdleLeader


class Monitor:
    """A listener that checks the events in its `handlers`. The observer adds the time and cause to its violations."""

    #: The meaning of each kind of violation that it reports. The reference shows these below the module's docstring.
    kinds: ClassVar[dict[str, str]] = {}
    #: The situations that exercise this invariant, each as a short clause. `explore` lists those that no run reached.
    #: An instance leaves out the situations that it does not check.
    situations: tuple[str, ...] = ()

    def __init__(self) -> None:
        self.violations: list[Violation] = []
        self.handlers: Handlers = {}
        self.reached: Counter[str] = Counter()

    def reach(self, situation: str, when: object = True) -> None:
        """Count an occurrence of one of the `situations`, if `when` is true."""
        if when:
            assert situation in self.situations, f"{type(self).__name__}.situations lacks {situation!r}"
            self.reached[situation] += 1

    def report(self, kind: str, template: str, subject: Task | TaskChanged | None = None, /, **values: Any) -> None:
        """Record a violation. The arguments are those of `violation`."""
        self.violations.append(violation(kind, template, subject, **values))


class RunMonitor(Monitor):
    """A monitor that needs the shared state, and can therefore not be given a finished trace."""

    def __init__(self, run: ObservedRun) -> None:
        super().__init__()
        _, self._cluster, self._scope, self._view, self._faults, self._idle = run
