"""Finds the remedy for each symptom: the fixes that remove it, tested without any others.

A search tries the proposals of `fixes/` in turn. A fix that leaves the symptom is joined by the next one, and they are
then offered as one. A fix that changes the stack file is simulated and planned on every shape that is judged. It is
dropped if it causes a symptom that it does not declare as a trade-off, or if its deploy would do harm.

Each test repeats the kind of the symptom's worst failure with the seed of that run, and an update. To keep the time
linear, symptoms of unrelated services can share their runs. That changes the times as another seed would, so the
report marks a time from a shared run.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from swarmsim.api.findings import Category, Cause
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import kind_of
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.shapes import describe_nodes
from .bench import LACK_OF_ROOM, Bench
from .findings import Survey, Symptom
from .fixes import Candidate, proposals
from .fixes.fix import as_manual
from .remedies import MIN_SEEDS, Remedy, as_advice, may_be_luck, mean_time_down, measure_remedy, with_means
from .safety import changes_tasks, unsafe_fixes
from .sensitivity import if_slow, starting_slowly
from .trial import ServiceProblem, SymptomKey

#: The most sets of fixes that are tested for one symptom.
MAX_TESTS = 4


@dataclass
class _Attempt:
    """The state of the search for one symptom."""

    symptom: Symptom
    problems: list[ServiceProblem]  # what the next fix should remove: the symptom, or its root causes
    current: Scenario  # the stack with the `kept` fixes
    kept: list[Candidate] = field(default_factory=list)  # harmless, but not enough
    queue: list[list[Candidate]] = field(default_factory=list)  # the sets of fixes to test before any new proposal
    testing: list[Candidate] = field(default_factory=list)
    tried: set[tuple[str, str]] = field(default_factory=set)  # the service and the change of each fix
    remedy: Remedy | None = None
    fallback: Remedy | None = None  # advice, or a partial remedy, to offer if there is no other


class RemedySearch:
    """The search for the symptoms of `bench`. `others` has the benches of the other shapes that are judged."""

    def __init__(self, bench: Bench, others: Sequence[Bench] = ()) -> None:
        self.bench, self.others = bench, others
        #: The service and the change of each fix that did harm in a simulation, or was no better.
        self.rejected: set[tuple[str, str]] = set()

    def search(
        self, symptoms: Iterable[Symptom], alone: int, is_needed: Callable[[Symptom], bool]
    ) -> Iterator[tuple[SymptomKey, list[Remedy]]]:
        """Yield the remedies of each symptom. The first `alone` symptoms get runs of their own.

        A batch is skipped if none of its symptoms `is_needed` by then. That does not change the results of the others.
        """
        attempts = [_Attempt(s, self._root_causes(s), self.bench.before.scenario) for s in symptoms]
        for batch in [*([attempt] for attempt in attempts[:alone]), *self._batches(attempts[alone:])]:
            if not any(is_needed(attempt.symptom) for attempt in batch):
                continue
            for _ in range(MAX_TESTS):
                if testing := list(filter(self._choose_fixes, batch)):
                    self._test(testing)
            for attempt in batch:
                remedy = attempt.remedy or attempt.fallback or self._untested_advice(attempt)
                yield attempt.symptom.key, [] if remedy is None else [remedy]

    def first_fix(self, symptom: Symptom) -> list[tuple[str, str]]:
        """Return the change and the trade-off of the fix that the search begins with, if there is one."""
        attempt = _Attempt(symptom, self._root_causes(symptom), self.bench.before.scenario)
        self._choose_fixes(attempt)
        return [(fix.change, fix.trade_off) for fix in attempt.testing]

    def _batches(self, attempts: Sequence[_Attempt]) -> list[list[_Attempt]]:
        """Group the attempts that begin with the same change to the nodes, and those on unrelated services."""
        by_change: dict[str, list[_Attempt]] = {}
        unrelated: list[tuple[set[str], list[_Attempt]]] = []  # each with the services that it concerns
        for attempt in attempts:
            first = next(self._proposals(attempt), None)
            if first is None or (first.experiment is not None and first.experiment.changes_nodes):
                by_change.setdefault(repr(first and first.experiment), []).append(attempt)
                continue
            services = self._related_services(attempt)
            free = next((batch for batch in unrelated if batch[0].isdisjoint(services)), None)
            if free is None:
                unrelated.append((services, [attempt]))
            else:
                free[0].update(services)
                free[1].append(attempt)
        return [*by_change.values(), *(batch for _, batch in unrelated)]

    def _related_services(self, attempt: _Attempt) -> set[str]:
        """Return the services that the fixes may change, those that these need, and those that share their data."""
        scenario = self.bench.before.scenario
        related = set()
        for facts in (ServiceFacts(scenario, problem.service) for problem in attempt.problems if problem.service):
            related |= {facts.name, *dict(facts.container.behaviour.needs), *(other.name for other in facts.neighbours)}
        return related

    # -- what to try --
    def _root_causes(self, symptom: Symptom, seen: tuple[SymptomKey, ...] = ()) -> list[ServiceProblem]:
        """Return the problems that take down the service that this one needs, and then the symptom's own."""
        roots: list[ServiceProblem] = []
        if symptom.problem.cause is Cause.DEPENDENCY:
            for (cause, service), other in self.bench.before.symptoms.items():
                is_outage = cause.category in (Category.OUTAGE, Category.RELEASE)
                is_root = service == symptom.problem.subject and symptom.trial.failure in other.failures
                if is_root and is_outage and other.key not in seen:
                    roots += self._root_causes(other, (*seen, symptom.key))
        return [*roots, symptom.problem]

    def _proposals(self, attempt: _Attempt) -> Iterator[Candidate]:
        """Yield the fixes that can be tested. Advice ends the proposals for a problem."""
        for problem in attempt.problems:
            for fix in proposals(problem, self.bench.before.scenario, attempt.current):
                if not fix.is_written and fix.experiment is None:
                    break
                if fix.identity not in attempt.tried:
                    yield fix

    def _choose_fixes(self, attempt: _Attempt) -> bool:
        """Set the fixes that the attempt tests next. Return False if it has ended."""
        if attempt.queue:
            attempt.testing = attempt.queue.pop(0)
            return True
        fix = None if attempt.remedy else next(self._proposals(attempt), None)
        if fix is None:
            return False
        attempt.tried.add(fix.identity)
        paths = {path for path, _ in fix.settings}  # `replicas: 3` replaces `replicas: 2`
        kept = [other for other in attempt.kept if not paths or paths != {path for path, _ in other.settings}]
        attempt.testing = [*kept, self.bench.with_cost_of_pinning(fix) if fix.pins else fix]
        return True

    def _untested_advice(self, attempt: _Attempt) -> Remedy | None:
        problem, scenario = attempt.symptom.problem, self.bench.before.scenario
        advice = (fix for fix in proposals(problem, scenario, scenario) if not fix.settings and fix.experiment is None)
        return next((Remedy((fix,), problem.effect) for fix in advice), None)

    # -- testing --
    def _test(self, attempts: list[_Attempt]) -> None:
        for bench in (self.bench, *self.others):
            attempts = self._safe_to_deploy(bench, attempts)
        surveys: list[Survey] = []
        while attempts:
            surveys = [self._survey(bench, attempts) for bench in (self.bench, *self.others)]
            harmful = [attempt for attempt in attempts if self._does_harm(attempt, attempts, surveys)]
            self.rejected |= {attempt.testing[-1].identity for attempt in harmful}
            if not harmful:
                break
            attempts = [attempt for attempt in attempts if not any(attempt is other for other in harmful)]
        if attempts:
            remedies = [self._measure(attempt, attempts, surveys) for attempt in attempts]
            remedies = self._over_several_seeds(attempts, remedies)
            for attempt, remedy in zip(attempts, self._with_slow_starts(attempts, remedies, surveys[0]), strict=True):
                self._conclude(attempt, remedy, surveys[0])

    def _fixes(self, bench: Bench, attempts: Sequence[_Attempt]) -> list[Candidate]:
        """Return the fixes to test on a bench. One that changes the nodes is meant only for its own shape."""
        fixes = (fix for attempt in attempts for fix in attempt.testing)
        return [fix for fix in fixes if bench is self.bench or fix.diff_settings]

    def _safe_to_deploy(self, bench: Bench, attempts: list[_Attempt]) -> list[_Attempt]:
        """Plan the deploy of the fixes, and return the attempts whose fixes do no harm there."""
        while bench.before.ready_after is not None:
            fixes = [fix for fix in self._fixes(bench, attempts) if fix.diff_settings]
            merged = bench.merged if any(fix.is_written for fix in fixes) else {}
            if not any(changes_tasks(fix, merged) for fix in fixes):
                break
            unsafe = list(unsafe_fixes(bench.plan(fixes), fixes, merged))
            if not unsafe:
                break
            remaining = []
            for attempt in attempts:
                own = next((each for each in unsafe if each.fix in attempt.testing), None)
                if own is None:
                    remaining.append(attempt)
                elif own.is_due_to_merge:  # an edit of the stack file itself may be safe
                    attempt.testing = [as_manual(f, own.condition) if f.is_written else f for f in attempt.testing]
                    remaining.append(attempt)
                elif attempt.fallback is None:
                    where = "" if bench is self.bench else f"on {describe_nodes(bench.before.scenario, 'with')}, "
                    costs = tuple(cost._replace(text=where + cost.text) for cost in own.costs)
                    confirm = ", and that ".join(filter(None, (own.condition, own.fix.confirm)))
                    unsafe_fix = replace(own.fix, confirm=confirm, costs=costs)
                    attempt.fallback = Remedy((unsafe_fix,), attempt.symptom.problem.effect)
            attempts = remaining
        return attempts

    def _survey(self, bench: Bench, attempts: Sequence[_Attempt]) -> Survey:
        fixes = self._fixes(bench, attempts)
        if not fixes:
            return bench.before
        kinds = {"update"} if any(fix.diff_settings for fix in fixes) else set()
        for symptom in filter(None, (bench.before.symptoms.get(attempt.symptom.key) for attempt in attempts)):
            # "The quorum holds" would be read as a promise for every failure.
            failures = symptom.failures if symptom.problem.cause is Cause.CLUSTER_DOWN else [symptom.trial.failure]
            kinds |= {kind_of(failure).prefix for failure in failures}
        return bench.survey(fixes, kinds, [_seed(bench, attempts)])

    def _does_harm(self, attempt: _Attempt, attempts: Sequence[_Attempt], surveys: Sequence[Survey]) -> bool:
        for bench, survey in zip((self.bench, *self.others), surveys, strict=True):
            fixes = [fix for fix in self._fixes(bench, attempts) if fix.diff_settings]
            if survey is bench.before or not any(fix.diff_settings for fix in attempt.testing):
                continue
            harmed = bench.harm(fixes, survey, _seed(bench, attempts))
            own, fixed = {fix.service for fix in attempt.testing}, {fix.service for fix in fixes}
            if any(symptom.key[1] in own for symptom in harmed):
                return True
            # If no fixed service suffers itself, any that takes more room may be to blame.
            crowds = any(s.key[0] in LACK_OF_ROOM for s in harmed) and fixed.isdisjoint(s.key[1] for s in harmed)
            if crowds and any(fix.adds_containers for fix in attempt.testing):
                return True
        return False

    def _measure(self, attempt: _Attempt, attempts: Sequence[_Attempt], surveys: Sequence[Survey]) -> Remedy:
        """Measure the effect of one attempt's fixes on both main shapes, and record which runs showed it."""
        own = [(fix.settings, fix.experiment) for fix in attempt.testing]
        remedies = []
        for bench, survey in zip((self.bench, *self.others[:1]), surveys[:2], strict=True):
            if survey is not bench.before and (symptom := bench.before.symptoms.get(attempt.symptom.key)):
                is_shared = any((fix.settings, fix.experiment) not in own for fix in self._fixes(bench, attempts))
                remedy = measure_remedy(self._named(attempt), symptom, survey)
                remedies.append(remedy._replace(seed=_seed(bench, attempts), is_shared=is_shared))
        return remedies[0]._replace(elsewhere=remedies[1] if len(remedies) > 1 else None)

    def _named(self, attempt: _Attempt) -> tuple[Candidate, ...]:
        """Return the fixes, with the service's name in those that change another service than the symptom's."""
        short_name, own = self.bench.before.scenario.stack.short_name, ("", attempt.symptom.problem.service)
        return tuple(
            fix if fix.service in own else replace(fix, change=f"{fix.change} for {short_name(fix.service)}")
            for fix in attempt.testing
        )

    def _over_several_seeds(self, attempts: Sequence[_Attempt], remedies: Sequence[Remedy]) -> list[Remedy]:
        """Compare the mean outages of the remedies whose gain may be luck."""
        pairs = [(attempt.symptom, remedy) for attempt, remedy in zip(attempts, remedies, strict=True)]
        lucky = [symptom for symptom, remedy in pairs if may_be_luck(remedy, symptom)]
        if not lucky:
            return list(remedies)
        kinds, seeds = {symptom.kind for symptom in lucky}, list(self.bench.surveyor.seeds)
        seeds += range(max(seeds) + 1, max(seeds) + 1 + MIN_SEEDS - len(seeds))
        before = self.bench.unfixed(kinds, seeds)
        after = self.bench.survey(self._fixes(self.bench, attempts), kinds, seeds)
        means = {s.key: (mean_time_down(before, s), mean_time_down(after, s)) for s in lucky}
        return [with_means(remedy, *means[s.key]) if s.key in means else remedy for s, remedy in pairs]

    def _with_slow_starts(
        self, attempts: Sequence[_Attempt], remedies: Sequence[Remedy], after: Survey
    ) -> Iterator[Remedy]:
        """Mark the start-first fixes that assume an instant start, because the service has no health check."""
        slow_impacts = None
        for attempt, remedy in zip(attempts, remedies, strict=True):
            cause, service = attempt.symptom.key
            if not any(fix.service == service and fix.starts_first for fix in attempt.testing):
                yield remedy
                continue
            facts = ServiceFacts(after.scenario, service)
            if facts.has_healthcheck or facts.startup:
                yield remedy
                continue
            if slow_impacts is None and cause is Cause.STOP_FIRST:
                slow_impacts = starting_slowly(after.scenario, _seed(self.bench, attempts))
            impact = (slow_impacts or {}).get(service) if cause is Cause.STOP_FIRST else None
            note = f" ({if_slow(impact)})" if impact else ""
            yield remedy._replace(assumes=f"this assumes an instant start and needs a healthcheck{note}")

    def _conclude(self, attempt: _Attempt, remedy: Remedy, after: Survey) -> None:
        """Take the remedy if it works. Otherwise keep its fixes, and go on with what is left of the symptom."""
        last = attempt.testing[-1]
        revealed = self._revealed(attempt.symptom, after)
        if not remedy.leaves_finding:
            self.rejected -= {fix.identity for fix in attempt.testing}
        if not remedy.leaves_finding and (remedy.means is None or (not revealed and attempt.remedy is None)):
            attempt.queue = [[last]] if len(attempt.testing) > 1 else []  # the earlier fixes may not be needed
            attempt.remedy = remedy
            return
        if attempt.remedy is not None:
            return
        if remedy.leaves_finding:
            self.rejected.add(last.identity)
            attempt.fallback = attempt.fallback or as_advice(remedy, attempt.symptom)
        else:  # the outage is shorter, and a further fix may end it
            attempt.fallback = remedy
        if last.diff_settings:
            attempt.kept, attempt.current = attempt.testing, after.scenario
            same = after.symptoms.get(attempt.symptom.key)
            attempt.problems = [*attempt.problems[:-1], *revealed, same.problem if same else attempt.problems[-1]]

    def _revealed(self, symptom: Symptom, after: Survey) -> list[ServiceProblem]:
        """Return the service's new problems. One reason for not starting can hide the next, and all have to go."""
        cause, service = symptom.key
        own = (each.problem for (other, name), each in after.symptoms.items() if name == service and other is not cause)
        return [each for each in own if after.ready_after is None or each.key not in self.bench.before.symptoms]


def _seed(bench: Bench, attempts: Sequence[_Attempt]) -> int:
    """Return the seed of the first symptom's worst run, so that the command of its finding shows the effect."""
    symptom = bench.before.symptoms.get(attempts[0].symptom.key)
    return bench.surveyor.seeds[0] if symptom is None else symptom.trial.seed
