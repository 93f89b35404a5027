"""Describes a finished run as a protocol, so that reports, figures and invariants need not import the runner."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol

from swarmsim.api.values import Micros
from swarmsim.trace.recorder import Trace
from ..history import History
from .outcome import Judgement


class RunResult(Protocol):
    """The part of `swarmsim.Result` that does not need the simulated cluster."""

    scenario: Any
    seed: int
    trace: Trace
    ended_at: Micros
    took: float  # wall-clock seconds

    @property
    def history(self) -> History: ...

    @property
    def state(self) -> str: ...

    @property
    def verdicts(self) -> Sequence[Any]: ...

    @property
    def judgement(self) -> Judgement: ...

    @property
    def unused(self) -> Sequence[Any]: ...

    @property
    def digest(self) -> str: ...

    @property
    def again(self) -> str: ...  # the command that repeats the run
