"""What the invariants need of a finished run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from ..api.values import Micros
from ..checks.verdict import Verdict
from ..cluster import Cluster
from ..history import History
from ..scenario.loader import Scenario
from ..trace.recorder import Trace


class Result(Protocol):
    """A part of `swarmsim.Result`."""

    scenario: Scenario
    trace: Trace
    cluster: Cluster
    ended_at: Micros
    misconduct: tuple[str, ...]
    wrong_event: int

    @property
    def history(self) -> History: ...

    @property
    def differences(self) -> tuple[str, ...]: ...

    @property
    def standard_verdicts(self) -> Sequence[Verdict]: ...
