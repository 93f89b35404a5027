"""Tests fixes: applies them together, runs the failures again, and tries the next fix for each remaining symptom.

A *symptom* is the effect of one cause on one service. A fix that creates a new symptom is withdrawn, unless it declares
that symptom as a trade-off. So is one that leaves its symptom, or is no better over several seeds. One that is unsafe
to deploy becomes a manual fix. Normally only the kind of each symptom's worst failure is run again, with the first
seed. With `thorough`, the search ends with all failures and all seeds.

Fixes are always tested on this machine, even with `--dask`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory

from swarmsim.analysis.checks.verdict import format_seconds
from swarmsim.api.behaviour import all_dependencies
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.findings import Category, Cause
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import FailureCase, Placement, default_cases, kind_of
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.tools.impact.services import Impact
from swarmsim.tools.plan.comparison import Options
from swarmsim.tools.plan.planner import Plan
from .experiment import FixExperiment
from .findings import Survey, Surveyor, Symptom
from .fixes import Fix, proposals
from .fixes.fix import as_manual
from .override import Setting, as_text
from .remedies import MIN_SEEDS, Remedy, as_advice, may_be_luck, mean_time_down, measure_remedy, problems_in, with_means
from .safety import changes_tasks, describe_deploy, merge_effects, plan_deploy, unsafe_fixes
from .sensitivity import if_slow, starting_slowly
from .trial import ServiceProblem, SymptomKey, Trial

#: With `thorough`, `ROUNDS` rounds of fixes are tested on selected kinds of failure, then `THOROUGH_ROUNDS` on all.
ROUNDS, THOROUGH_ROUNDS = 4, 2
#: Without `thorough` there are `QUICK_ROUNDS` rounds, or only one for a stack with more than `MANY_SERVICES`.
QUICK_ROUNDS, MANY_SERVICES = 2, 20

#: Loads the stack with an override file and node labels (`NODE:KEY=VALUE`) added. Must be picklable.
LoadFixed = Callable[[str, tuple[str, ...]], Scenario]

#: Causes in a service's own settings. A fix can reveal them by moving tasks, but cannot create them.
_LATENT = (
    Cause.RESTART_POLICY, Cause.RESTART_DELAY, Cause.KILLED, Cause.NO_HEALTHCHECK, Cause.EMPTY_VOLUME,
    Cause.NO_ROLLBACK, Cause.SHORT_MONITOR, Cause.CLEAN_EXIT, Cause.PORT_MOVES, Cause.SHARED_STORAGE,
)  # fmt: skip

#: Causes that keep a service from starting.
_STARTUP_CAUSES = (Cause.NO_ADDRESS, Cause.START_PERIOD)


@dataclass
class Repair:
    """The result of the search for fixes."""

    remedies: dict[SymptomKey, list[Remedy]] = field(default_factory=dict)
    written: list[Fix] = field(default_factory=list)  # the fixes that go into the override file
    after: Survey | None = None  # the survey with those fixes; set only if `thorough` and the stack comes up
    unexpected: list[Symptom] = field(default_factory=list)  # new symptoms in `after`, except trade-offs
    uncovered: set[SymptomKey] = field(default_factory=set)  # new symptoms that the fixed ones had been hiding
    accepted: list[SymptomKey] = field(default_factory=list)  # the trade-offs that the override records
    runs: int = 0
    deploy: str = ""  # a sentence on what deploying the override restarts; set together with `after`
    error: str = ""  # why the fixes could not be tested


def labels_of(fixes: Sequence[Fix]) -> tuple[str, ...]:
    """Return the node labels that the fixes need, with each label on only one node."""
    nodes = {label: node for node, label in (fix.label for fix in fixes if fix.label is not None)}
    return tuple(f"{node}:{label}=true" for label, node in nodes.items())


def repair(before: Survey, surveyor: Surveyor, load: LoadFixed, thorough: bool) -> Repair:
    with TemporaryDirectory(prefix="swarmsim-") as folder:
        try:
            return _FixSearch(before, surveyor, load, str(Path(folder) / "override.yml"), thorough).run()
        except SwarmsimError as error:
            if thorough:
                raise SwarmsimError(f"--fix: the stack cannot be loaded with the fixes: {error}") from None
            untested = {key: _untested(symptom, before.scenario) for key, symptom in before.symptoms.items()}
            return Repair(untested, error=str(error))


def _untested(symptom: Symptom, scenario: Scenario) -> list[Remedy]:
    return [Remedy((fix,), symptom.problem.effect) for fix in islice(proposals(symptom.problem, scenario, scenario), 1)]


class _FixSearch:
    def __init__(self, before: Survey, surveyor: Surveyor, load: LoadFixed, path: str, thorough: bool) -> None:
        self.thorough = thorough
        self.before = before
        self.surveyor = surveyor
        self.load = load
        self.path = path
        self.known = dict(before.symptoms)  # the symptoms that no fix has caused
        self.uncovered: set[SymptomKey] = set()  # latent symptoms that the fixes revealed; they get fixed too
        self.unfixed = before  # the survey that `known` comes from
        self.latest = before  # the most recent runs of each kind of failure
        self.applied: list[Fix] = []
        self.tried: set[tuple[str, str]] = set()  # the service and the change of each fix that was ever applied
        self.unsafe: dict[tuple[str, str], str] = {}  # the fixes that are unsafe to deploy -> what to confirm first
        self.runs = 0
        self._last_plan: tuple[list[Setting], tuple[str, ...], Plan] | None = None  # after its settings and labels

    def run(self) -> Repair:
        thorough = self.thorough
        quick_rounds = 1 if len(self.before.scenario.services) > MANY_SERVICES else QUICK_ROUNDS
        self._improve(ROUNDS if thorough else quick_rounds, everything=False)
        if thorough and self.before.ready_after is None and self.latest.ready_after is not None:
            # The stack comes up only with the fixes, so no failure has been tried yet.
            self.latest = self.unfixed = self._survey(None)
            self.known |= self.latest.symptoms
            self._improve(ROUNDS, everything=False)
        if thorough and self.applied:
            self.latest = self._survey(None)
            self._improve(THOROUGH_ROUNDS, everything=True)
        remedies = self._helpful_written_remedies()
        self._add_manual(remedies)
        self._note_instant_starts(remedies)
        if not thorough or self.latest.ready_after is None:
            return Repair(remedies, self.applied, runs=self.runs)
        accepted = self._to_accept()
        for key in self.latest.symptoms.keys() & accepted:
            self.latest.symptoms[key].fails = False
        deploy = describe_deploy(self._plan(self._settings))
        unexpected = self._unexpected()
        return Repair(remedies, self.applied, self.latest, unexpected, self.uncovered, accepted, self.runs, deploy)

    def _to_accept(self) -> list[SymptomKey]:
        """Return the trade-offs of the applied fixes, which the override marks as accepted.

        The trade-off of pinning is known even if no node failure was tried. Data loss is never accepted.
        """
        pinned = [fix.service for fix in self.applied if fix.pins]
        services = self.before.scenario.services
        needs = {name: dict(spec.task.container.behaviour.needs) for name, spec in services.items()}
        keys = [(Cause.PINNED, name) for name in pinned]
        keys += [(Cause.DEPENDENCY, name) for name in needs if set(all_dependencies(needs, name)) & set(pinned)]
        for key, symptom in self.latest.symptoms.items():
            previous, cause = self.known.get(key), symptom.problem.cause
            is_side_effect = previous is None and cause not in _LATENT
            failed_before = previous is not None and previous.fails
            newly_fails = symptom.fails and not failed_before and cause is not Cause.EMPTY_VOLUME
            if key in self._trade_offs and (is_side_effect or newly_fails):
                keys.append(key)
        # Naming a service in the override just to accept a finding must not change that service.
        keys = [key for key in keys if key[1] not in self._merged or self._applied_to(key[1])]
        return [key for key in dict.fromkeys(keys) if not (key in self.known and self.known[key].fails)]

    # -- the fixes of the override --
    def _improve(self, rounds: int, everything: bool) -> None:
        """Withdraw harmful fixes or apply new ones, then run the relevant failures (or `everything`) again."""
        kinds: set[str] = set()
        for remaining in range(rounds, -1, -1):
            self.uncovered |= {symptom.key for symptom in self._unexpected() if symptom.problem.cause in _LATENT}
            harmful = self._harmful()
            if harmful:
                self.applied = [fix for fix in self.applied if fix not in harmful]
            else:  # the extra last round only withdraws fixes
                kinds = self._apply_next() if remaining else set()
                if not kinds:
                    return
            self._withhold_unsafe()
            survey = self._survey(None if everything else kinds)
            if not everything and self.latest is not self.unfixed:
                kept = [row for row in self.latest.rows if kind_of(row.failure.name).prefix not in kinds]
                survey = replace(survey, rows=kept + survey.rows)
            self.latest = survey

    def _withhold_unsafe(self) -> None:
        """Withdraw the fixes whose deploy would do harm. From then on they are proposed as manual fixes."""
        if self.before.ready_after is None and not self.thorough:
            return  # nothing is written, and the fixes concern only services that have never run
        while any(changes_tasks(fix, self._merged) for fix in self.applied):
            unsafe = list(unsafe_fixes(self._plan(self._settings), self.applied, self._merged))
            if not unsafe:
                return
            for fix, condition in unsafe:
                self.unsafe.setdefault((fix.service, fix.change), condition)
            self.applied = [fix for fix in self.applied if (fix.service, fix.change) not in self.unsafe]

    @cached_property
    def _merged(self) -> dict[str, list[str]]:
        """The services that any override changes, with the keys that it changes. A scenario has no override file."""
        stack = self.before.scenario.stack.part_defining("")
        named: list[Setting] = [(("services", stack.short_name(spec.name)), {}) for spec in stack.services]
        return merge_effects(self._plan(named)) if stack.name else {}

    @property
    def _settings(self) -> list[Setting]:
        return [setting for fix in self.applied for setting in fix.settings]

    def _plan(self, settings: Sequence[Setting]) -> Plan:
        """Plan the deploy of an override with these settings over the original stack."""
        self._write_override(settings)
        inputs = list(settings), labels_of(self.applied)
        if self._last_plan is None or self._last_plan[:2] != inputs:
            seeds = Options().seeds if self.thorough else self.surveyor.seeds[:1]
            plan = plan_deploy(self.before.scenario, self.load(self.path, labels_of(self.applied)), seeds)
            self._last_plan = (*inputs, plan)
        return self._last_plan[2]

    def _write_override(self, settings: Sequence[Setting]) -> None:
        Path(self.path).write_text(as_text(settings, origin.version(self.before.scenario.stack)), encoding="utf-8")

    def _proposals(self, problem: ServiceProblem) -> Iterator[Fix]:
        for fix in proposals(problem, self.before.scenario, self.latest.scenario):
            condition = self.unsafe.get((fix.service, fix.change))
            fix = self._with_cost_of_pinning(fix) if fix.pins else fix
            yield as_manual(fix, condition) if condition and fix.is_written else fix

    def _with_cost_of_pinning(self, fix: Fix) -> Fix:
        """Add the outages before and after. A pinned service cannot come back without its node."""
        impacts = (trial.impacts.get(fix.service, Impact()) for trial in self._lost_nodes)
        down = max((impact.down for impact in impacts if not impact.ends_down), default=0)
        if not down:
            return fix
        name = self.before.scenario.stack.short_name(fix.service)
        cost = f"if that node is lost, {name} is down forever instead of for {format_seconds(down)}"
        first, separator, rest = fix.trade_off.partition("; ")
        return replace(fix, trade_off=f"{first}: {cost}{separator}{rest}")

    @cached_property
    def _lost_nodes(self) -> list[Trial]:
        """The trials in which the stack without fixes loses a node."""
        tried = sum(row.failure.prefix == "gone" for row in self.before.rows)
        is_complete = not self.surveyor.policy.all_kinds_decide or tried == len(self.before.scenario.hosts)
        survey = self.before if is_complete else self._survey({"gone"}, is_fixed=False)
        return [trial for trial in survey.trials if kind_of(trial.failure).prefix == "gone"]

    def _apply_next(self) -> set[str]:
        """Apply the next fix for each remaining symptom. Return the kinds of failure that test these fixes."""
        kinds: set[str] = set()
        new: set[tuple[str, str]] = set()  # the fixes of this round, identified as in `tried`
        to_fix = {*self.known, *self.uncovered, *self._trade_offs}
        if self.unfixed.ready_after is None and self.latest.ready_after is None:
            to_fix |= set(self.latest.symptoms)  # one reason for not starting can hide the next
        for symptom in (symptom for key, symptom in self.latest.symptoms.items() if key in to_fix):
            for fix in self._proposals(symptom.problem):
                if not fix.is_written:
                    if symptom.key in self.known:  # the report offers this manual fix instead
                        break
                    continue
                identity = (fix.service, fix.change)
                if identity not in self.tried:
                    self.applied.append(fix)
                    new.add(identity)
                    self.tried.add(identity)
                if identity in new:
                    kinds.add(symptom.kind)
                    break
        rolls_back = any(fix.cause is Cause.NO_ROLLBACK and (fix.service, fix.change) in new for fix in self.applied)
        if self.thorough and rolls_back:  # `monitor` matters once rollbacks are on
            kinds |= {row.failure.name for row in self.unfixed.rows} & {"late-crash"}
        if kinds:  # a fix for one service also helps those that need it
            kinds |= {symptom.kind for (cause, _), symptom in self.latest.symptoms.items() if cause is Cause.DEPENDENCY}
        return kinds

    @property
    def _trade_offs(self) -> set[SymptomKey]:
        return {(cause, fix.service) for fix in self.applied for cause in fix.introduces}

    def _unexpected(self) -> list[Symptom]:
        """Return the new symptoms that are not trade-offs. If the user named the failures, only those count."""
        expected = {*self.known, *self._trade_offs}
        new = [symptom for key, symptom in self.latest.symptoms.items() if key not in expected]
        if not self.surveyor.policy.all_kinds_decide:
            return new
        named = {"", *(row.failure.name for row in self.unfixed.rows)}  # "" is the deployment itself
        return [symptom for symptom in new if not named.isdisjoint(symptom.failures)]

    def _harmful(self) -> list[Fix]:
        """Return the fixes that may have caused the unexpected symptoms."""
        if self.unfixed.ready_after is None:
            return []
        suspects: list[Fix] = []
        for symptom in self._unexpected():
            if symptom.key in self.uncovered:
                continue
            service_fixes = list(filter(changes_placement, self._applied_to(symptom.problem.service)))
            adding_fixes = [fix for fix in self.applied if _adds_containers(fix)]
            if symptom.problem.cause in (Cause.NO_ROOM, Cause.NO_START, Cause.NO_ADDRESS, Cause.UPDATE_STUCK):
                suspects += [fix for fix in adding_fixes if fix in service_fixes] or service_fixes[-1:] or adding_fixes
            else:
                suspects += service_fixes[-1:]
        return suspects

    def _applied_to(self, service: str) -> list[Fix]:
        return [fix for fix in self.applied if fix.service == service]

    def _survey(
        self,
        kinds: Collection[str] | None,
        experiment: FixExperiment | None = None,
        seeds: Sequence[int] = (),
        is_fixed: bool = True,
    ) -> Survey:
        """Survey the stack with the applied fixes, using the failures of these kinds, or all if `kinds` is None."""

        def choose(scenario: Scenario, placement: Placement) -> list[FailureCase]:
            chosen = self.surveyor.choose(scenario, placement)
            if all(failure.name != "clean-exit" for failure in chosen):  # the default cases omit it once it is fixed
                chosen += [row.failure for row in self.unfixed.rows if row.failure.name == "clean-exit"]
            # The default nodes of `fail-tasks` depend on `max_attempts`, which a fix removes.
            broken = {row.failure.name for row in self.unfixed.rows if row.failure.prefix == "fail-tasks"}
            chosen += [case for case in kind_of("fail-tasks").generate(scenario) if case.name in broken]
            chosen = list({failure.name: failure for failure in chosen}.values())
            if kinds is None:
                return chosen
            # Even if the user has named a node, a fix may have moved the service to another.
            chosen += [failure for failure in default_cases(scenario, placement) if failure not in chosen]
            return [failure for failure in chosen if kind_of(failure.name).prefix in kinds]

        self._write_override(self._settings if is_fixed else [])
        load = partial(_load, self.load, self.path, labels_of(self.applied if is_fixed else []), experiment)
        surveyor = replace(self.surveyor, choose=choose)
        if kinds is not None:
            surveyor = replace(surveyor, seeds=seeds or surveyor.seeds[:1], all_seeds=True)
        survey = surveyor.survey(load)
        self.runs += len(survey.trials)
        return survey

    def _helpful_written_remedies(self) -> dict[SymptomKey, list[Remedy]]:
        """Return the remedy or the advice for each symptom, and withdraw the fixes that remove no symptom."""
        symptoms = self.before.symptoms
        measured = {key: remedy for key, symptom in symptoms.items() for remedy in self._written_remedies(symptom)}
        measured = self._over_several_seeds(measured, self.latest, None)
        useless = {(f.service, f.settings[0][0]) for r in measured.values() if r.leaves_finding for f in r.fixes}
        useless -= {(f.service, f.settings[0][0]) for r in measured.values() if not r.leaves_finding for f in r.fixes}
        if useless and self.before.ready_after is not None:
            self.applied = [fix for fix in self.applied if (fix.service, fix.settings[0][0]) not in useless]
            if self.thorough:
                self.latest = self._survey(None)
        return {key: self._offered(measured.get(key), symptom) for key, symptom in symptoms.items()}

    def _offered(self, remedy: Remedy | None, symptom: Symptom) -> list[Remedy]:
        if remedy is not None and remedy.leaves_finding:
            remedy = as_advice(remedy, symptom)
        return [] if remedy is None else [remedy]

    def _over_several_seeds(
        self, remedies: dict[SymptomKey, Remedy], survey: Survey, experiment: FixExperiment | None
    ) -> dict[SymptomKey, Remedy]:
        """Compare the mean outages of the remedies whose gain in `survey` may be luck."""
        symptoms = [self.before.symptoms[key] for key in remedies]
        symptoms = [symptom for symptom in symptoms if may_be_luck(remedies[symptom.key], symptom)]
        if not symptoms:
            return remedies
        kinds, seeds = {symptom.kind for symptom in symptoms}, list(self.surveyor.seeds)
        seeds += range(max(seeds) + 1, max(seeds) + 1 + MIN_SEEDS - len(seeds))

        def has_all_seeds(survey: Survey) -> bool:
            return all(len(row.trials) == len(seeds) for row in survey.rows if row.failure.prefix in kinds)

        before = self.before if has_all_seeds(self.before) else self._survey(kinds, seeds=seeds, is_fixed=False)
        after = survey if has_all_seeds(survey) else self._survey(kinds, experiment, seeds)
        means = {s.key: (mean_time_down(before, s), mean_time_down(after, s)) for s in symptoms}
        return remedies | {key: with_means(remedies[key], *times) for key, times in means.items()}

    def _written_remedies(self, symptom: Symptom) -> list[Remedy]:
        fixes = (fix for root in self._root_causes(symptom) for fix in self._applied_for(root))
        named = tuple(self._with_service_name(fix, symptom) for fix in fixes)
        return [measure_remedy(named, symptom, self.latest)] if named else []

    def _root_causes(self, symptom: Symptom, seen: tuple[SymptomKey, ...] = ()) -> list[Symptom]:
        """Trace a dependency symptom to those that take the needed service down. Any other symptom is its own root."""
        if symptom.problem.cause is not Cause.DEPENDENCY:
            return [symptom]
        needed = (other for (_, service), other in self.before.symptoms.items() if service == symptom.problem.subject)
        outages = (other for other in needed if other.problem.cause.category is Category.OUTAGE)
        causes = (other for other in outages if symptom.trial.failure in other.failures and other.key not in seen)
        return [root for other in causes for root in self._root_causes(other, (*seen, symptom.key))]

    def _with_service_name(self, fix: Fix, symptom: Symptom) -> Fix:
        """Add the service's name to a fix that changes a different service from the symptom's."""
        if fix.service in ("", symptom.problem.service):
            return fix
        return replace(fix, change=f"{fix.change} for {self.before.scenario.stack.short_name(fix.service)}")

    def _applied_for(self, symptom: Symptom) -> list[Fix]:
        """Return the applied fixes for this symptom, and for the symptoms that those fixes introduced."""
        cause, service = symptom.key
        applied = self._applied_to(service)
        proposed = {fix.change for fix in proposals(symptom.problem, self.before.scenario, self.before.scenario)}
        direct = [fix for fix in applied if fix.cause is cause] or [fix for fix in applied if fix.change in proposed]
        related = {other for fix in direct for other in fix.introduces if other.category is cause.category}
        if not symptom.trial.failure and symptom.problem.severe:
            related.update(_STARTUP_CAUSES)  # include every fix that was needed to start the service
        introduced = {other for other in related if (other, service) not in self.known}
        fixes = direct + [fix for fix in applied if fix.cause in introduced and fix not in direct]
        # Keep the last fix for each setting: `replicas: 3` replaces `replicas: 2`.
        return list({tuple(path for path, _ in fix.settings): fix for fix in fixes}.values())

    # -- the fixes that are left to the user --
    def _add_manual(self, remedies: dict[SymptomKey, list[Remedy]]) -> None:
        """Add the first manual fix or advice for each remaining symptom. The manual fixes are tested together."""
        manual: dict[SymptomKey, Fix] = {}
        for key, symptom in self.before.symptoms.items():
            removed = any(remedy.removes for remedy in remedies[key])
            remaining = self._successor(symptom) if removed else symptom
            if remaining is None:
                continue
            candidates = self._proposals(remaining.problem)
            fix = next((fix for fix in candidates if not fix.is_written), None)
            if fix is not None and (fix.experiment is not None or not removed):
                manual[key] = fix
        # A service that is down because of a dependency gets the testable fix of that dependency.
        for key, symptom in self.before.symptoms.items():
            root_fixes = (manual[root.key] for root in self._root_causes(symptom) if root.key in manual)
            testable = next((fix for fix in root_fixes if fix.experiment), None)
            if key in manual and testable:
                manual[key] = self._with_service_name(testable, symptom)
        experiments = {key: fix.experiment for key, fix in manual.items() if fix.experiment is not None}
        kinds = {self.before.symptoms[key].kind for key in experiments}
        combined = FixExperiment.combine(experiments.values())
        survey = self._survey(kinds, combined) if experiments else self.latest
        tested = {key: measure_remedy((manual[key],), self.before.symptoms[key], survey) for key in experiments}
        tested = self._over_several_seeds(tested, survey, combined)
        for key, fix in manual.items():
            symptom = self.before.symptoms[key]
            offered = self._offered(tested.get(key, Remedy((fix,), symptom.problem.effect)), symptom)
            remedies[key] += offered or ([] if remedies[key] else self._advice(symptom))

    def _advice(self, symptom: Symptom) -> list[Remedy]:
        untested = (fix for fix in self._proposals(symptom.problem) if not fix.settings and fix.experiment is None)
        return [Remedy((fix,), symptom.problem.effect) for fix in islice(untested, 1)]

    def _note_instant_starts(self, remedies: dict[SymptomKey, list[Remedy]]) -> None:
        """Mark start-first fixes that assume an instant start because the service has no health check."""
        slow_start_impacts: dict[str, Impact] | None = None
        for (cause, service), group in remedies.items():
            for i, remedy in enumerate(group):
                settings = [setting for fix in remedy.fixes if fix.service == service for setting in fix.settings]
                if not _starts_first(settings) or ServiceFacts(self.before.scenario, service).has_healthcheck:
                    continue
                if slow_start_impacts is None and cause is Cause.STOP_FIRST:
                    slow_start_impacts = starting_slowly(self._all_starting_first(remedies), self.surveyor.seeds[0])
                impact = (slow_start_impacts or {}).get(service) if cause is Cause.STOP_FIRST else None
                if not ServiceFacts(self.before.scenario, service).startup:
                    note = f" ({if_slow(impact)})" if impact else ""
                    group[i] = remedy._replace(assumes=f"this assumes an instant start and needs a healthcheck{note}")

    def _all_starting_first(self, remedies: dict[SymptomKey, list[Remedy]]) -> Scenario:
        """Return the stack with the written fixes, plus the manual ones that set start-first."""
        fixes = (fix for group in remedies.values() for remedy in group for fix in remedy.fixes)
        manual = (fix.experiment for fix in fixes if fix.experiment and _starts_first(fix.settings))
        return FixExperiment.combine(manual).apply(self.latest.scenario)

    def _successor(self, symptom: Symptom) -> Symptom | None:
        """Return a symptom that a fix revealed, if it keeps the same service down in the same kind of failure."""
        if symptom.problem.cause.category is not Category.OUTAGE:
            return None
        revealed = problems_in(self.latest, symptom.kind) - problems_in(self.before, symptom.kind)
        for (cause, service), other in self.latest.symptoms.items():
            if (
                service == symptom.problem.service
                and cause.category is Category.OUTAGE
                and (cause, service) in revealed
            ):
                return other
        return None


def _starts_first(settings: Sequence[Setting]) -> bool:
    return any("update_config" in path and value == "start-first" for path, value in settings)


def _adds_containers(fix: Fix) -> bool:
    return any(path[-1] == "replicas" or value == "start-first" for path, value in fix.settings)


def changes_placement(fix: Fix) -> bool:
    """Return whether a fix changes how many containers run, or where. Only such fixes can do harm."""
    return any("placement" in path or path[-1] in ("replicas", "order") for path, _ in fix.settings)


def _load(load: LoadFixed, path: str, labels: tuple[str, ...], experiment: FixExperiment | None) -> Scenario:
    scenario = load(path, labels)
    return scenario if experiment is None else experiment.apply(scenario)
