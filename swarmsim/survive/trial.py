"""Results before they are grouped: a `Trial` is one failure under one seed, `FailureTrials` under all seeds."""

from __future__ import annotations

import statistics
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import NamedTuple

from ..api.values import Micros
from ..batch.record import RunRecord
from ..compose.findings import Category, Cause
from ..scenario.failure_cases import Failure
from .impact import Impact


class ServiceProblem(NamedTuple):
    """One service's part in a finding, as one trial shows it. `service` is "" for the cluster itself."""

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

    def fails(self, problem: ServiceProblem, kind_decides: bool) -> bool:
        if problem.accepted:
            return False
        if self.fail_on is not None:
            return problem.cause.category in self.fail_on
        return problem.severe and (kind_decides or self.all_kinds_decide)


@dataclass(kw_only=True)
class Trial(RunRecord):
    """One failure under one seed. Times are in seconds."""

    failure: str = ""  # "" for the deployment by itself
    outages: dict[str, float] = field(default_factory=dict)  # the longest of each affected service
    service: str = ""  # the one that was affected worst; the next five fields describe it
    longest_outage: float | None = None
    lowest: int = 0
    desired: int = 0
    recovered: bool = True
    why: str = ""  # it has not recovered
    stuck: str = ""  # an update that never ends, and why
    left: list[str] = field(default_factory=list)  # data that stayed on a node when its task moved
    sent: int = 0  # requests of clients
    lost: int = 0
    misdirected: int = 0  # requests sent to a node that had failed; they are not counted as lost
    impacts: dict[str, Impact] = field(default_factory=dict)  # by full name, of the services that were affected
    quorums: dict[str, Impact] = field(default_factory=dict)  # of those whose replicas form a cluster
    problems: list[ServiceProblem] = field(default_factory=list)
    failing: list[ServiceProblem] = field(default_factory=list)  # those that make it fail

    @property
    def file(self) -> str:
        return self.spec.path

    @property
    def name(self) -> str:
        return f"{self.failure or 'start'}, seed {self.seed}"

    @property
    def is_judged(self) -> bool:
        return self.state in ("PASS", "FAIL")

    @property
    def rank(self) -> tuple[bool, bool, float]:
        """Greater is worse."""
        is_down = self.lowest == 0 and self.longest_outage is not None
        return not self.recovered or self.stuck != "", is_down, self.longest_outage or 0.0


@dataclass
class FailureTrials:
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
        return statistics.median_high(
            [(trial.longest_outage or 0.0) if trial.recovered else float("inf") for trial in self.trials]
        )

    @property
    def problems(self) -> list[ServiceProblem]:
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
