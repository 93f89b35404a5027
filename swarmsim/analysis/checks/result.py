"""Describes a finished run as a protocol, so that reports, figures and invariants need not import the runner."""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from swarmsim.api.specs import ContainerSpec
from swarmsim.api.values import Micros
from swarmsim.trace.recorder import Trace
from ..history import History
from .cause import Cause
from .harms import Harm
from .outcome import Judgement


class RunResult(Protocol):
    """The part of `swarmsim.Result` that does not need the simulated cluster."""

    scenario: Any
    seed: int
    trace: Trace
    ended_at: Micros
    took: float  # wall-clock seconds
    command_verdict: Any
    restarts: int | None  # of the user's controller, if there is one
    tested_causes: dict[str, Cause]

    @property
    def history(self) -> History: ...

    @property
    def container_specs(self) -> Mapping[str, ContainerSpec]: ...  # of the containers that were started, by task ID

    @property
    def harms(self) -> Sequence[Harm]: ...

    @property
    def stored_specs(self) -> Any: ...  # see `data.stored_specs`

    @property
    def successions(self) -> Sequence[Any]: ...  # see `data.successions`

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
