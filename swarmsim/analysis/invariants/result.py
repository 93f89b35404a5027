"""Describes the parts of a finished run that the invariants use, as protocols, to avoid importing the runner."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from swarmsim.api.values import Micros
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.recorder import Recorded, Trace
from swarmsim.world.cluster import Cluster
from ..checks.limits import TimeLimits
from ..checks.outcome import Judgement
from ..checks.verdict import Verdict
from ..checks.violation import Violation
from ..history import History


class ObserverLike(Protocol):
    """The data that the `InvariantObserver` of a run has collected."""

    violations: list[Violation]
    last_pause: tuple[Recorded, MemoryStore] | None


class FinishedRun(Protocol):
    """The subset of `swarmsim.Result` that the invariants use."""

    scenario: Scenario
    seed: int
    trace: Trace
    cluster: Cluster
    ended_at: Micros

    @property
    def observer(self) -> ObserverLike | None: ...

    @property
    def history(self) -> History: ...

    @property
    def limits(self) -> TimeLimits: ...

    @property
    def judgement(self) -> Judgement: ...

    @property
    def standard_verdicts(self) -> Sequence[Verdict]: ...

    def compared(self) -> Sequence[Violation]: ...

    def without_components(self, seed: int) -> FinishedRun: ...
