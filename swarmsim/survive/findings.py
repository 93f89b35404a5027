"""One stack under all its failures, and the problems of all trials grouped by cause, worst first."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from ..api.values import Micros
from ..compose.findings import Category, Cause, Role
from ..history.services import is_wanted
from ..runner.run import Result
from ..scenario.failure_cases import Failure, Placement, kind_of
from ..scenario.loader import Scenario
from ..scenario.run_spec import RunSpec
from .facts import Facts
from .impact import refusal
from .roles import roles
from .runs import judge, run_patiently, try_all
from .trial import FailureTrials, Policy, ServiceProblem, Trial

#: Identifies one service's part in a finding.
Key = tuple[Cause, str]


@dataclass
class Hit:
    """One service's part in a finding: its worst problem with that cause, and all failures that showed the cause."""

    problem: ServiceProblem
    trial: Trial
    failures: dict[str, None] = field(default_factory=dict)
    fails: bool = False
    baseline: str = ""  # with `--baseline`: new, worse or unchanged

    @property
    def key(self) -> Key:
        return self.problem.cause, self.problem.service

    @property
    def kind(self) -> str:
        """Of the worst failure."""
        return kind_of(self.trial.failure).word

    @property
    def rank(self) -> tuple[bool, bool, tuple[Micros, ...]]:
        """Greater is worse. The basic failures come before the compound ones, which only make an outage longer."""
        return self.problem in self.trial.failing, kind_of(self.trial.failure).decides, self.problem.weight


@dataclass
class SurveyFinding:
    """One cause, and the services that it affects, worst first."""

    cause: Cause
    hits: list[Hit]

    @property
    def fails(self) -> bool:
        return any(hit.fails for hit in self.hits)

    @property
    def is_generic(self) -> bool:
        """Is it about a default of Docker, which most services of most stacks have?"""
        return self.cause in (Cause.NO_HEALTHCHECK, Cause.NO_ROLLBACK, Cause.SHORT_MONITOR, Cause.CLEAN_EXIT)

    @property
    def order(self) -> tuple[bool, int, int]:
        """Failures come before warnings. Within each: data, lasting outages, quorum, outages that end, releases."""
        worst = self.hits[0]
        lasting = worst.problem.severe and kind_of(worst.trial.failure).decides
        tiers = {Category.DATA: 0, Category.OUTAGE: 1 if lasting else 3, Category.QUORUM: 2, Category.RELEASE: 4}
        return not self.fails, tiers[self.cause.category], list(Cause).index(self.cause)


def hits_of(trials: Iterable[Trial]) -> dict[Key, Hit]:
    hits: dict[Key, Hit] = {}
    for trial in trials:
        for problem in trial.problems:
            new = Hit(problem, trial)
            hit = hits.setdefault(new.key, new)
            if new.rank > hit.rank:
                hit.problem, hit.trial = problem, trial
            hit.failures[trial.failure] = None
            hit.fails = hit.fails or problem in trial.failing
    return hits


def grouped(hits: Iterable[Hit]) -> list[SurveyFinding]:
    by_cause: dict[Cause, list[Hit]] = {}
    for hit in sorted(hits, key=lambda hit: (hit.fails, hit.baseline != "unchanged", hit.rank), reverse=True):
        by_cause.setdefault(hit.problem.cause, []).append(hit)
    return sorted((SurveyFinding(cause, found) for cause, found in by_cause.items()), key=lambda finding: finding.order)


@dataclass
class Survey:
    """A stack's deployment, and the failures that were tried on it. None is tried unless the stack comes up."""

    scenario: Scenario
    start: Trial
    ready_after: Micros | None  # None: the stack does not come up
    rows: list[FailureTrials] = field(default_factory=list)

    @property
    def trials(self) -> list[Trial]:
        """The deployment counts as a trial only if it fails."""
        return [trial for row in self.rows for trial in row.trials] if self.ready_after is not None else [self.start]

    @cached_property
    def hits(self) -> dict[Key, Hit]:
        """Without the accepted ones, and without those that say nothing beyond the table of services."""
        found = hits_of(self.trials)
        kept = (hit for hit in found.values() if not hit.problem.accepted)
        return {hit.key: hit for hit in kept if hit.fails or not self._is_noise(hit.key, found)}

    def _is_noise(self, key: Key, hits: Mapping[Key, Hit]) -> bool:
        """A warning that is part of a worse finding, or about a short outage that the service's role implies."""
        cause, name = key
        if cause is Cause.SHORT_MONITOR:
            return (Cause.NO_ROLLBACK, name) in hits
        if cause in (Cause.ONE_REPLICA, Cause.STOP_FIRST):
            role = roles(self.scenario)[name]
            return role.role is Role.SINGLETON and role.runs_alone
        if cause is not Cause.ONE_WRITER:
            return False
        facts, loss = Facts(self.scenario, name), hits.get((Cause.EMPTY_VOLUME, name))
        is_cache = roles(self.scenario)[name].store == "cache" and not facts.has_volume
        cannot_be_shortened = not facts.has_healthcheck and (is_cache or (Cause.PINNED, name) in hits)
        return cannot_be_shortened or (loss is not None and loss.problem.severe and not loss.problem.accepted)

    @cached_property
    def findings(self) -> list[SurveyFinding]:
        return grouped(self.hits.values())

    @cached_property
    def accepted(self) -> list[SurveyFinding]:
        return grouped(hit for hit in hits_of(self.trials).values() if hit.problem.accepted)

    @property
    def counts(self) -> dict[Category, int]:
        return {category: sum(one.cause.category is category for one in self.findings) for category in Category}


@dataclass(frozen=True)
class Surveyor:
    """How stacks are surveyed. `choose` picks the failures for a stack whose tasks have been placed."""

    seeds: Sequence[int]
    policy: Policy
    choose: Callable[[Scenario, Placement], list[Failure]]
    progress: Callable[[int, int], None] = lambda done, total: None
    jobs: int | None = None
    all_seeds: bool = True  # False: the kinds that only warn are tried with the first seed only

    def survey(
        self,
        load: Callable[[], Scenario],
        spec_of: Callable[[str], RunSpec] | None = None,
        scenario: Scenario | None = None,
    ) -> Survey:
        """`load` must be picklable; `scenario` is what it returns, if the caller has that already.

        `spec_of` gives the spec of the stack with a failure. Without it, the trials have no command that repeats them.
        """
        scenario = scenario or load()
        spec_of = spec_of or (
            lambda failure: RunSpec(scenario.file, keys=scenario.words).adding(failure=failure or None)
        )
        first = run_patiently(scenario, self.seeds[0])
        start = Trial(spec_of(""), self.seeds[0])
        judge(start, first, Policy())
        if refusal(first) or first.history.entries.steady_at is None or start.failing:
            start.state = "FAIL"
            start.lines = _why_not_up(start, first)
            return Survey(scenario, start, None)
        tried = self.choose(scenario, _placement(first))
        once = () if self.all_seeds else {one.name for one in tried if not kind_of(one.name).decides}
        runs = try_all(load, tried, self.seeds, spec_of, self.policy, self.progress, self.jobs, once)
        rows = list(runs) if tried else []
        serving = (times[0].since for times in first.history.services.served.values())
        return Survey(scenario, start, max(first.history.entries.steady_at, *serving, 0), rows)


def _why_not_up(start: Trial, first: Result) -> list[str]:
    if refusal(first):
        return [f"the stack cannot be deployed, so no failure was tried: {refusal(first)}"]
    others = [str(verdict) for verdict in first.verdicts if not verdict.passed]  # a job that does not end, for example
    return ["the stack does not come up by itself, so no failure was tried", *(start.lines or others)]


def _placement(result: Result) -> Placement:
    placement: dict[str, list[str]] = {}
    for task in result.history.tasks.by_id.values():
        if is_wanted(task.last) and task.last.node and task.last.service in result.scenario.services:
            placement.setdefault(task.last.service, []).append(task.last.node)
    return placement
