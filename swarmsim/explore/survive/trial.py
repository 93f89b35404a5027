"""Results before they are grouped: a `Trial` is one failure under one seed, a `Row` under all seeds."""

from __future__ import annotations

import statistics
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import NamedTuple

from ...api.values import Micros
from ...compose.findings import Category, Cause
from ...scenario.failure_cases import Failure
from ..suite import Outcome
from .impact import Impact


class Problem(NamedTuple):
    """One service's share in a finding, as one trial shows it. `service` is "" for the cluster itself."""

    cause: Cause
    service: str
    effect: str  # in a few words, with the figure: `down 20.1 s`
    weight: tuple[Micros, ...]  # orders the problems of one cause; greater is worse
    severe: bool = False  # never recovered, stuck, or beyond `--within`
    detail: str = ""
    subject: str = (
        ""  # what a fix has to change, where the spec does not tell: a network, a label, a part of the outage
    )
    accepted: bool = False


class Policy(NamedTuple):
    """Which problems make a trial fail."""

    within: Micros | None = None
    fail_on: Collection[Category] | None = None  # None: the severe problems of the kinds that decide
    all_kinds_decide: bool = False  # the user has named the failures

    def fails(self, problem: Problem, kind_decides: bool) -> bool:
        if problem.accepted:
            return False
        if self.fail_on is not None:
            return problem.cause.category in self.fail_on
        return problem.severe and (kind_decides or self.all_kinds_decide)


@dataclass
class Trial(Outcome):
    """One failure under one seed. `short` is the longest outage of the service that was hit worst, in seconds."""

    failure: str = ""  # "" for the deployment by itself
    command: str = ""  # that repeats it
    service: str = ""  # the one that it hit worst
    lowest: int = 0
    wanted: int = 0
    back: bool = True
    why: str = ""  # it is not back
    stuck: str = ""  # an update that never ends, and why
    left: list[str] = field(default_factory=list)  # data that stayed on a node when its task moved
    sent: int = 0  # requests of clients
    lost: int = 0
    misdirected: int = 0  # requests sent to a node that had failed; they are not counted as lost
    impacts: dict[str, Impact] = field(default_factory=dict)  # by full name, of the services that were affected
    problems: list[Problem] = field(default_factory=list)
    failing: list[Problem] = field(default_factory=list)  # those that make it fail

    @property
    def test(self) -> str:
        return f"{self.failure or 'start'}, seed {self.seed}"

    def again(self) -> list[str]:
        return [f"again: {self.command}"] if self.state != "PASS" else []

    @property
    def is_judged(self) -> bool:
        return self.state in ("PASS", "FAIL")

    @property
    def rank(self) -> tuple[bool, bool, float]:
        """Greater is worse."""
        return not self.back or self.stuck != "", self.lowest == 0 and self.short is not None, self.short or 0.0


@dataclass
class Row:
    """One failure under all its seeds."""

    failure: Failure
    trials: list[Trial] = field(default_factory=list)

    @property
    def worst(self) -> Trial:
        return max(self.trials, key=lambda trial: trial.rank)

    def worst_for(self, service: str) -> tuple[Impact, Trial]:
        """The worst impact on a service, and the trial that had it."""
        pairs = ((trial.impacts.get(service, Impact()), trial) for trial in self.trials)
        return max(pairs, key=lambda pair: pair[0].rank)

    @property
    def median(self) -> float:
        """Of the longest outages, in seconds; infinite where the stack does not come back."""
        return statistics.median_high([(trial.short or 0.0) if trial.back else float("inf") for trial in self.trials])

    @property
    def problems(self) -> list[Problem]:
        """Of all seeds, one for each cause and service."""
        return list({(one.cause, one.service): one for trial in self.trials for one in trial.problems}.values())

    def data_risks(self, service: str) -> list[str]:
        """What happens to the data of a service under any seed: `empty volume`, `two writers`."""
        causes = (one.cause for one in self.problems if one.service == service)
        return [cause.replace("-", " ") for cause in causes if cause.category is Category.DATA]

    @property
    def left(self) -> list[str]:
        """Data that was left behind under any seed."""
        return list(dict.fromkeys(one for trial in self.trials for one in trial.left))

    @property
    def lossy(self) -> Trial:
        """The one that lost the greatest part of its requests."""
        return max(self.trials, key=lambda trial: trial.lost / max(1, trial.sent))

    @property
    def passed(self) -> bool:
        return all(trial.state == "PASS" for trial in self.trials)
