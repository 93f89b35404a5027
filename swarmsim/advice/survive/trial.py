"""Defines the raw results of `survive`. A `Trial` is one failure with one seed; `FailureTrials` has all seeds."""

import statistics
from collections.abc import Collection, Container, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from swarmsim.advice.findings.finding import Basis
from swarmsim.advice.findings.kinds import Trait, has_trait
from swarmsim.advice.impact.entry_points import path_unreachable
from swarmsim.advice.impact.services import Impact
from swarmsim.analysis.history.downtime import MIN_UPTIME
from swarmsim.api.findings import Category, Cause
from swarmsim.api.values import Micros
from swarmsim.runner.batch.record import RunRecord
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import FailureCase, kind_of
from swarmsim.scenario.workload.data_risks import DataRisk, RiskKind
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import Predicate
from swarmsim.trace.application import PathStep

#: Identifies a symptom, the effect of one cause on one service, by that cause and service.
SymptomKey = tuple[Cause, str]
#: The summary shows the time unreachable only if it exceeds the time down by this much. Most partitions add a second.
NOTABLE: Micros = 2_000_000


class ServiceProblem(NamedTuple):
    """A problem of one service in one trial. `service` is "" for a problem of the cluster itself."""

    cause: Cause
    service: str
    effect: str  # a short description with the time, such as `down 20.1 s`
    weight: tuple[Micros, ...]  # orders the problems of one cause; greater is worse
    severe: bool = False  # never recovered, stuck, or beyond `--within`
    detail: str = ""
    #: Selects among the fixes, if the spec alone does not: a needed service, a node label or a phase of the outage.
    subject: str = ""
    accepted: bool = False  # listed in the service's `x-sim: {accept: ...}`
    #: Why a serious harm only warns, and the option or key that would settle it. Complete sentences, or "".
    doubt: str = ""
    is_harm: bool = False  # by the rules of lasting harm. With a `doubt`, it makes the verdict UNKNOWN.
    risk: DataRisk | None = None  # for a problem with data
    advice: str = ""  # for a flaw of the file, which no run has to show: what to do
    predicate: Predicate | None = None  # the `effect` as the sentence of a finding, if that needs no failure or time
    keys: str = ""  # the keys to blame, if they are not those of the cause's `FindingKind`
    path: str = ""  # for a broken call, as in `Harm.path`

    @classmethod
    def stating(cls, cause: Cause, service: str, predicate: Predicate, **fields: Any) -> ServiceProblem:
        """Return a problem whose sentence needs no failure or time."""
        return cls(cause, service, predicate.form(), (), predicate=predicate, **fields)

    def with_acceptance(self, scenario: Scenario) -> ServiceProblem:
        return self._replace(
            accepted=self.accepted or (bool(self.service) and ServiceFacts(scenario, self.service).accepts(self.cause))
        )

    @property
    def is_error(self) -> bool:
        """Whether it is lasting harm, or otherwise serious and certain from the user's own files and nodes."""
        return self.is_harm or (self.severe and not self.doubt)

    @property
    def is_doubt(self) -> bool:
        return self.is_harm and bool(self.doubt)

    @property
    def basis(self) -> Basis:
        """What the sentence of its finding rests on."""
        if self.risk is not None and self.risk.kind.is_about_nodes:
            return Basis.DOCKER  # it says that the task can move
        if self.doubt and (self.risk or self.cause in (Cause.DATA_MOVED, Cause.NO_START, Cause.NO_ROUTE)):
            return Basis.NOT_KNOWN  # it says "may"
        if self.risk is not None:
            return Basis.DOCKER if self.risk.kind is RiskKind.ANONYMOUS else Basis.CATALOGUE
        if has_trait(self.cause, Trait.FROM_CATALOGUE) or self.subject in ("major-version", "refused"):
            return Basis.CATALOGUE
        # Of the others, those that no run has to show have no weight.
        is_seen = self.weight or self.cause in (Cause.EMPTY_VOLUME, Cause.QUORUM_LOST, Cause.ROLLED_BACK)
        return Basis.SIMULATED if is_seen and self.cause is not Cause.QUORUM_IN_ZONE else Basis.DOCKER

    @property
    def key(self) -> SymptomKey:
        return self.cause, self.service


class Policy(NamedTuple):
    """The rules for which problems make a trial fail."""

    within: Micros | None = None  # the longest acceptable recovery time
    #: The categories that fail a trial. If None, any severe problem fails it, if its kind of failure decides the
    #: verdict.
    fail_on: Collection[Category] | None = None
    all_kinds_decide: bool = False  # set if the user has named the failures

    @property
    def is_default(self) -> bool:
        """Whether the user has named neither the failures nor the categories that fail."""
        return self.fail_on is None and not self.all_kinds_decide

    def fails(self, problem: ServiceProblem, kind_decides: bool) -> bool:
        if problem.accepted:
            return False
        if self.fail_on is not None:
            return problem.cause.category in self.fail_on
        return problem.is_error and (kind_decides or self.all_kinds_decide)


@dataclass(kw_only=True)
class Trial(RunRecord):
    """The result of one failure with one seed. Times are in seconds."""

    failure: str = ""  # "" for the deployment without a failure
    shape: Shape | None = None  # set for the runs on the smaller shapes, if several are judged
    loses_leader: bool = False
    outages: dict[str, float] = field(default_factory=dict)  # the longest outage of each affected service
    service: str = ""  # the worst affected service; the next five fields describe it
    longest_outage: float | None = None
    lowest: int = 0  # the fewest replicas during an outage
    desired: int = 0
    recovered: bool = True
    why: str = ""  # the reason why it has not recovered
    stuck: str = ""  # describes an update that never ends
    left_behind: list[str] = field(default_factory=list)  # data that stayed on a node when its task moved
    overcommitted: str = ""  # the warning about a node with less memory than the limits of its containers
    sent: int = 0  # the number of client requests
    lost: int = 0
    misdirected: int = 0  # requests sent to a node that had failed; they are not counted as lost
    assumed_needs: list[str] = field(default_factory=list)  # the guessed needs on which `lost` rests
    impacts: dict[str, Impact] = field(default_factory=dict)  # by full name, for affected services only
    own: dict[str, Impact] = field(default_factory=dict)  # the part of an impact that is not inherited through `needs`
    quorums: dict[str, Impact] = field(default_factory=dict)  # the time without quorum of clustered services
    problems: list[ServiceProblem] = field(default_factory=list)
    failing: list[ServiceProblem] = field(default_factory=list)  # the problems that make the trial fail
    #: The services for which a missing route added to the time down. That depends on luck, so it is never a problem.
    unreachable: dict[str, Impact] = field(default_factory=dict)

    def own_impact(self, service: str) -> Impact:
        return self.own[service] if service in self.own else self.impacts.get(service, Impact())

    def seen_on(self, path: Sequence[PathStep], over_routes: Container[str] = ()) -> Impact:
        """Return the time in which requests along the path got no answer."""
        unreachable = {name: impact for name, impact in self.unreachable.items() if name in over_routes}
        return path_unreachable(path, self.impacts | self.quorums, unreachable)

    @property
    def file(self) -> str:
        return self.spec.path

    @property
    def name(self) -> str:
        return f"{self.failure or 'start'}, seed {self.seed}" + (f", on {self.shape}" if self.shape else "")

    @property
    def command(self) -> str:
        """As in `plan`, the command has no value of a variable. `--env NAME` takes it from the shell."""
        spec = replace(self.spec, overrides=self.spec.overrides.printable())
        return RunRecord(spec, self.seed).command

    @property
    def is_judged(self) -> bool:
        return self.state in ("PASS", "FAIL")

    @property
    def rank(self) -> tuple[bool, bool, float]:
        """A sort key; greater is worse."""
        is_down = self.lowest == 0 and self.longest_outage is not None
        return not self.recovered or self.stuck != "", is_down, self.longest_outage or 0.0


def is_inevitable(impact: Impact, trial: Trial) -> bool:
    """Return whether nearly every stack has an impact. The table of services shows it only if it lasts.

    Every service is down without power or its storage. Every container without a health check can hang forever, and
    none is replaced after a clean exit under `on-failure`. A note or a finding reports these cases instead.
    """
    kind = kind_of(trial.failure)
    if kind.stops_all_nodes or kind.removes_storage:
        return impact.recovers
    return (kind.hangs or kind.exits_cleanly) and not impact.recovers


def most_unreachable(service: str, trials: Iterable[Trial], by: Micros = MIN_UPTIME) -> Trial | None:
    """Return the worst of the trials in which the service was unreachable for longer than it was down."""
    longer = (t for t in trials if t.unreachable.get(service, Impact()).outlasts(t.impacts.get(service, Impact()), by))
    return max(longer, key=lambda trial: trial.unreachable[service].rank, default=None)


@dataclass
class FailureTrials:
    """The trials of one failure with all seeds."""

    failure: FailureCase
    trials: list[Trial] = field(default_factory=list)

    @property
    def worst(self) -> Trial:
        return max(self.trials, key=lambda trial: trial.rank)

    def worst_for(self, service: str) -> tuple[Impact, Trial]:
        """Return the worst impact on a service, and the trial that had it."""
        pairs = ((trial.impacts.get(service, Impact()), trial) for trial in self.trials)
        return max(pairs, key=lambda pair: pair[0].rank)

    def worst_own(self, service: str) -> tuple[Impact, Trial]:
        """Like `worst_for`, without what the service inherits."""
        return max(((trial.own_impact(service), trial) for trial in self.trials), key=lambda pair: pair[0].rank)

    @property
    def median(self) -> float:
        """The median of the trials' longest outages, in seconds. A trial that never recovers counts as infinite."""
        times = [(trial.longest_outage or 0.0) if trial.recovered else float("inf") for trial in self.trials]
        return statistics.median_high(times)

    @property
    def problems(self) -> list[ServiceProblem]:
        """The problems of all trials, one for each cause and service."""
        return list({problem.key: problem for trial in self.trials for problem in trial.problems}.values())

    def data_risks(self, service: str) -> list[str]:
        """Return the risks to a service's data in any trial, such as `empty volume` or `two writers`."""
        causes = (problem.cause for problem in self.problems if problem.service == service)
        return [cause.replace("-", " ") for cause in causes if cause.category is Category.DATA]

    @property
    def left_behind(self) -> list[str]:
        """The data that was left behind in any trial."""
        return list(dict.fromkeys(data for trial in self.trials for data in trial.left_behind))

    @property
    def lossiest(self) -> Trial:
        """The trial that lost the largest fraction of its requests."""
        return max(self.trials, key=lambda trial: trial.lost / max(1, trial.sent))

    @property
    def passed(self) -> bool:
        return all(trial.state == "PASS" for trial in self.trials)
