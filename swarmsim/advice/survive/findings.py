"""Runs one stack under all its failures (a *survey*), and groups the problems by cause, worst first.

A *trial* is one run with one failure and one seed. A *finding* is a cause, with a *symptom* for each affected service.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial

from swarmsim.advice.findings.finding import Rank
from swarmsim.advice.findings.kinds import is_timed
from swarmsim.advice.findings.ranking import rank_of
from swarmsim.advice.impact.services import Impact, deploy_error
from swarmsim.analysis.history.services import should_run
from swarmsim.analysis.judging.collect import convergence_verdict
from swarmsim.api.findings import Category, Cause, WorkloadRole
from swarmsim.api.grouping import group_by, group_pairs
from swarmsim.api.values import Micros
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.variables import Variables
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.survival.failure_cases import FailureCase, FailureGroup, Placement, kind_of
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.variable_mask import VariableMask
from .runs import judge, run_until_settled, try_all
from .trial import FailureTrials, Policy, ServiceProblem, SymptomKey, Trial, is_inevitable


@dataclass
class Symptom:
    """The effect of one cause on one service: its worst problem, and the names of all failures that showed it."""

    problem: ServiceProblem
    trial: Trial
    failures: dict[str, None] = field(default_factory=dict)
    fails: bool = False
    would_fail: bool = False  # it does not fail only because its shape does not count
    baseline: str = ""  # with `--baseline`: new, worse or unchanged
    is_unknown_to_baseline: bool = False  # its worst failure is of a kind that is newer than the baseline

    @property
    def key(self) -> SymptomKey:
        return self.problem.key

    @property
    def is_error(self) -> bool:
        return self.fails or self.would_fail

    @property
    def kind(self) -> str:
        """The kind of the worst failure."""
        return kind_of(self.trial.failure).prefix

    @property
    def impact(self) -> Impact:
        """The effect of the worst failure on the service."""
        if self.problem.cause is Cause.LONGER_OUTAGE:
            return self.trial.own_impact(self.problem.service)
        return self.trial.impacts.get(self.problem.service, Impact())

    @property
    def stays_down(self) -> bool:
        """Whether its worst failure leaves the service `down forever`, and that is not inevitable."""
        is_lasting = self.impact.ends_down and not is_inevitable(self.impact, self.trial)
        return is_lasting and is_timed(self.problem.cause) and bool(self.trial.failure)

    @property
    def is_out_of_reach(self) -> bool:
        """Whether the service lacked one that it needs, although that one was not down."""
        needed = self.trial.impacts.get(self.problem.subject, Impact())
        return self.problem.cause is Cause.DEPENDENCY and not needed.down

    @property
    def follows_a_release(self) -> bool:
        """Whether it only repeats the finding about the bad release of a service that this one needs."""
        return self.problem.cause is Cause.DEPENDENCY and kind_of(self.trial.failure).group is FailureGroup.RELEASE

    def is_measured_by(self, failure: str) -> bool:
        """Return whether a failure is like its worst one. A fix can move a task to any node, but not a release."""
        if kind_of(failure).group is FailureGroup.RELEASE:
            return failure == self.trial.failure
        return kind_of(failure).prefix == self.kind

    def rank_in(self, scenario: Scenario) -> Rank:
        is_lasting = self.problem.severe and kind_of(self.trial.failure).affects_exit_code
        return rank_of(scenario, self.problem.cause, [self.problem.service], is_lasting)

    @property
    def rank(self) -> tuple[bool, bool, tuple[Micros, ...]]:
        """A sort key; greater is worse.

        Failures that decide the exit code outrank the compound ones, which only make an outage longer.
        """
        decides = kind_of(self.trial.failure).affects_exit_code and not self.follows_a_release
        severity = self.problem.is_error, not self.problem.is_doubt, self.problem.severe, *self.problem.weight
        return self.problem in self.trial.failing, decides, severity


@dataclass
class SurveyFinding:
    """One cause, and the services that it affects, worst first."""

    cause: Cause
    symptoms: list[Symptom]

    @property
    def fails(self) -> bool:
        return any(symptom.fails for symptom in self.symptoms)


def collect_symptoms(trials: Iterable[Trial]) -> dict[SymptomKey, Symptom]:
    symptoms: dict[SymptomKey, Symptom] = {}
    for trial in trials:
        for problem in trial.problems:
            new = Symptom(problem, trial)
            symptom = symptoms.setdefault(new.key, new)
            if new.rank > symptom.rank:
                symptom.problem, symptom.trial = problem, trial
            symptom.failures[trial.failure] = None
            symptom.fails = symptom.fails or problem in trial.failing
    return symptoms


def group_by_cause(symptoms: Iterable[Symptom], scenario: Scenario) -> list[SurveyFinding]:
    worst_first = sorted(symptoms, key=lambda s: (s.is_error, s.baseline != "unchanged", s.rank), reverse=True)
    by_cause = group_by(worst_first, lambda symptom: symptom.problem.cause)
    findings = [SurveyFinding(cause, group) for cause, group in by_cause.items()]
    return sorted(findings, key=lambda f: (not f.fails, f.symptoms[0].rank_in(scenario), list(Cause).index(f.cause)))


@dataclass
class Survey:
    """The results of deploying a stack and trying failures on it. No failure is tried unless the stack comes up."""

    scenario: Scenario
    start: Trial  # the deployment without any failure
    ready_after: Micros | None  # None if the stack does not come up
    #: One for each failure.
    rows: list[FailureTrials] = field(default_factory=list)
    #: The problems that only the comparison with a baseline shows, if there are any.
    comparison: Trial | None = None

    def add_comparison(self, trial: Trial, symptoms: Mapping[SymptomKey, Symptom]) -> None:
        self.symptoms.update(symptoms)
        self.comparison = trial
        for cached in ("findings", "accepted"):
            vars(self).pop(cached, None)

    def pass_unless_failing(self, kinds: Collection[str] | None = None) -> None:
        """Pass the trials that failed only with symptoms which no longer fail, and those not of the given kinds."""
        for trial in (trial for trial in self.trials if trial.failing and trial is not self.comparison):
            counts = kinds is None or kind_of(trial.failure).prefix in kinds
            trial.failing = [problem for problem in trial.failing if counts and self.symptoms[problem.key].fails]
            if not trial.failing:
                trial.state, trial.reasons = "PASS", []
        self.findings[:] = group_by_cause(self.symptoms.values(), self.scenario)

    def rules_out(self, symptom: Symptom) -> bool:
        """Return whether a failure of another survey's symptom was tried, and did no such harm with any cause."""
        cause, service = symptom.key
        kinds = {kind_of(failure).prefix for failure in symptom.failures}
        trials = [trial for trial in (self.start, *self.trials) if kind_of(trial.failure).prefix in kinds]
        own = (p for trial in trials for p in trial.problems if p.service == service)
        is_similar = any(
            p.cause is cause or (p.cause.category is cause.category and p.severe >= symptom.problem.severe) for p in own
        )
        was_tried = self.ready_after is not None and bool(trials) and all(trial.is_judged for trial in trials)
        return was_tried and not is_similar

    def warn(self, text: str) -> None:
        """Add a warning. It comes before those about the stack file, of which a report may show only some."""
        self.scenario = self.scenario.copy_with(warnings=[text, *self.scenario.warnings])

    @property
    def fails(self) -> bool:
        return self.ready_after is None or any(symptom.fails for symptom in self.symptoms.values())

    @property
    def trials(self) -> list[Trial]:
        """All trials with a failure, or just the deployment if the stack does not come up."""
        if self.ready_after is None:
            return [self.start]
        return [*(trial for row in self.rows for trial in row.trials), *filter(None, [self.comparison])]

    @cached_property
    def symptoms(self) -> dict[SymptomKey, Symptom]:
        """The symptoms to report, without accepted ones and those that add nothing to the table of services."""
        unfiltered = collect_symptoms(self.trials)
        kept = {key: symptom for key, symptom in unfiltered.items() if not symptom.problem.accepted}
        return {key: symptom for key, symptom in kept.items() if symptom.fails or not self._is_noise(key, unfiltered)}

    def _is_noise(self, key: SymptomKey, symptoms: Mapping[SymptomKey, Symptom]) -> bool:
        """Return whether a warning is part of a worse finding, or is a short outage that the service's role implies."""
        cause, name = key
        if cause in (Cause.NO_ROOM, Cause.ONE_NODE, Cause.PINNED) and len(self.scenario.hosts) == 1:
            return not symptoms[key].problem.severe  # everything is down while the only node is
        if cause is Cause.SHORT_MONITOR:
            return (Cause.NO_ROLLBACK, name) in symptoms
        if cause in (Cause.ONE_REPLICA, Cause.STOP_FIRST):
            role = roles(self.scenario)[name]
            return role.role is WorkloadRole.SINGLETON and role.runs_alone
        if cause is not Cause.ONE_WRITER:
            return False
        facts, loss = ServiceFacts(self.scenario, name), symptoms.get((Cause.EMPTY_VOLUME, name))
        is_cache = roles(self.scenario)[name].store == "cache" and not facts.has_volume
        cannot_be_shortened = not facts.has_healthcheck and (is_cache or (Cause.PINNED, name) in symptoms)
        loses_data = loss is not None and loss.problem.is_error and not loss.problem.accepted
        return cannot_be_shortened or loses_data

    @cached_property
    def findings(self) -> list[SurveyFinding]:
        return group_by_cause(self.symptoms.values(), self.scenario)

    @cached_property
    def accepted(self) -> list[SurveyFinding]:
        symptoms = collect_symptoms(self.trials).values()
        return group_by_cause((symptom for symptom in symptoms if symptom.problem.accepted), self.scenario)

    @property
    def counts(self) -> dict[Category, int]:
        return {category: sum(finding.cause.category is category for finding in self.findings) for category in Category}


@dataclass(frozen=True)
class Surveyor:
    """Runs surveys with fixed settings. `choose` picks the failures once the stack's tasks have been placed."""

    seeds: Sequence[int]
    policy: Policy
    choose: Callable[[Scenario, Placement], list[FailureCase]]
    progress: Callable[..., None] = lambda done, total, phase: None
    jobs: int | None = None
    all_seeds: bool = True  # if False, failures that can only cause warnings get just the first seed
    phase: str = "failure cases"  # for `progress`

    def survey(
        self,
        load: Callable[[], Scenario],
        spec_of: Callable[[str], RunSpec] | None = None,
        scenario: Scenario | None = None,
    ) -> Survey:
        """Deploy the stack, then try the chosen failures.

        `load` must be picklable. Pass `scenario` if it is already loaded. `spec_of` returns the `RunSpec` for a
        failure; without it, the trials have no command that repeats them.
        """
        scenario = _with_masked_warnings(scenario or load())
        in_memory = RunSpec(scenario.file, keys=scenario.data)
        spec_of = spec_of or (lambda failure: in_memory.adding(failure=failure or None))
        deployment = run_until_settled(scenario, self.seeds[0])
        start = Trial(spec_of(""), self.seeds[0])
        judge(start, deployment, Policy())
        steady_at = deployment.history.entries.steady_at
        if deploy_error(deployment) or steady_at is None or start.failing or _has_unfinished_job(deployment):
            start.state = "FAIL"
            start.reasons = list(map(VariableMask.of(scenario).apply, _why_not_up(start, deployment)))
            return Survey(scenario, start, None)
        failures = self.choose(scenario, _placement(deployment))
        only_warn = {failure.name for failure in failures if not kind_of(failure.name).affects_exit_code}
        first_seed_only = () if self.all_seeds else only_warn
        progress = partial(self.progress, phase=self.phase)
        runs = try_all(
            load, failures, self.seeds, spec_of, self.policy, progress, jobs=self.jobs, single_seed=first_seed_only
        )
        rows = list(runs) if failures else []
        serving = (times[0].since for times in deployment.history.services.served.values())
        survey = Survey(scenario, start, max(steady_at, *serving, 0), rows)
        if full := next((trial for trial in (start, *survey.trials) if trial.overcommitted), None):
            when = f"with {full.failure}, " if full.failure else ""
            survey.warn(f"{when}{full.overcommitted}")
        return survey


def _with_masked_warnings(scenario: Scenario) -> Scenario:
    """Hide the values of variables in the warnings, except in the one that lists the stand-in values."""
    if not scenario.data.get("env"):
        return scenario
    hide = VariableMask.of(scenario).apply
    about_variables = list(Variables(scenario.file, scenario.origin.overrides).warnings())
    return scenario.copy_with(warnings=[text if text in about_variables else hide(text) for text in scenario.warnings])


def _has_unfinished_job(deployment: Result) -> bool:
    jobs = {name for name, service in deployment.history.services.by_name.items() if service.is_job}
    return bool(jobs) and any(problem.service in jobs for problem in convergence_verdict(deployment).violations)


def _why_not_up(start: Trial, first: Result) -> list[str]:
    if deploy_error(first):
        return [f"the stack cannot be deployed, so no failure was tried: {deploy_error(first)}"]
    if any(problem.cause is Cause.ALREADY_BROKEN for problem in start.failing):
        return ["the swarm is already broken, so no failure was tried", *start.reasons]
    others = [str(verdict) for verdict in first.objections]  # a job that does not end, for example
    return ["the stack does not come up by itself, so no failure was tried", *(start.reasons or others)]


def _placement(result: Result) -> Placement:
    tasks = (task.last for task in result.history.tasks.by_id.values() if should_run(task.last))
    return group_pairs((t.service, t.node) for t in tasks if t.node and t.service in result.scenario.services)
