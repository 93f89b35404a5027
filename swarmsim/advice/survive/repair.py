"""Builds the override of `--fix`: applies the fixes together, runs the failures again, and goes on with what is left.

A *symptom* is the effect of one cause on one service. A fix that creates a new symptom on either shape is withdrawn,
unless it declares that symptom as a trade-off. So is one that is unsafe to deploy. The search ends with all failures
and all seeds. `remedy_search.py` has already tested the fixes one by one.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from swarmsim.advice.plan.comparison import Options
from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.scenario.survival.failure_cases import kind_of
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from .bench import LACK_OF_ROOM, LATENT, Bench
from .findings import Survey, Symptom
from .fixes import Candidate, proposals
from .fixes.fix import as_manual
from .remedies import Remedy
from .safety import changes_tasks, describe_deploy, unsafe_fixes
from .trial import ServiceProblem, SymptomKey

#: `ROUNDS` rounds of fixes are tested on selected kinds of failure, and then `THOROUGH_ROUNDS` on all.
ROUNDS, THOROUGH_ROUNDS = 4, 2


@dataclass
class Repair:
    """The results of the search for fixes."""

    remedies: dict[SymptomKey, list[Remedy]] = field(default_factory=dict)  # of the symptoms that were asked for
    written: list[Candidate] = field(default_factory=list)  # the fixes that go into the override file
    after: Survey | None = None  # the survey with those fixes; set only with `--fix`, and if the stack comes up
    unexpected: list[Symptom] = field(default_factory=list)  # new symptoms in `after`, except trade-offs
    uncovered: set[SymptomKey] = field(default_factory=set)  # new symptoms that the fixed ones had been hiding
    accepted: list[SymptomKey] = field(default_factory=list)  # the trade-offs that the override records
    runs: int = 0
    deploy: str = ""  # a sentence on what deploying the override restarts; set together with `after`
    error: str = ""  # why the fixes could not be tested

    def writes(self, remedy: Remedy) -> bool:
        """Return whether the override has the remedy's changes. Without an override, return whether it could."""
        if self.after is None:
            return remedy.is_written and bool(remedy.after)
        # A fix that is unsafe alone can be safe together with the others, and the reverse.
        written = [setting for fix in self.written for setting in fix.settings]
        return all(fix.settings and all(setting in written for setting in fix.settings) for fix in remedy.fixes)


class OverrideSearch:
    """The search on `bench`. It starts from the fixes in `first`, and never applies those in `rejected`.

    `promised` has the symptoms for which the report shows a fix that is not manual.
    """

    def __init__(
        self,
        bench: Bench,
        others: Sequence[Bench],
        first: Sequence[Candidate],
        rejected: Collection[tuple[str, str]],
        promised: Collection[SymptomKey] = (),
    ) -> None:
        self.bench, self.others, self.promised = bench, others, promised
        self.before = bench.before
        self.known = dict(self.before.symptoms)  # the symptoms that no fix has caused
        self.uncovered: set[SymptomKey] = set()  # latent symptoms that the fixes revealed; they get fixed too
        self.unfixed = self.before  # the survey that `known` comes from
        self.latest = self.before  # the most recent runs of each kind of failure
        self.applied = list({fix.identity: fix for fix in first}.values())
        #: The service and the change of each fix that was ever applied.
        self.tried = {*rejected, *(fix.identity for fix in first)}
        self.unsafe: dict[tuple[str, str], str] = {}  # the fixes that are unsafe to deploy -> what to confirm first

    def run(self) -> Repair:
        self._improve(ROUNDS, everything=False)
        if self.before.ready_after is None and self.latest.ready_after is not None:
            # The stack comes up only with the fixes, so no failure has been tried yet.
            self.latest = self.unfixed = self.bench.survey(self.applied, None)
            self.known |= self.latest.symptoms
            self._improve(ROUNDS, everything=False)
        if self.applied:
            self._withhold_unsafe()
            self.latest = self.bench.survey(self.applied, None)
            self._improve(THOROUGH_ROUNDS, everything=True)
        if partial := [fix for fix in self.applied if fix.pins and self._leaves_a_writer_free(fix.service)]:
            self.applied = [fix for fix in self.applied if fix not in partial]
            self.latest = self.bench.survey(self.applied, None)
        if self.latest.ready_after is None:
            return Repair(written=self.applied)
        accepted = self._to_accept()
        for key in self.latest.symptoms.keys() & accepted:
            self.latest.symptoms[key].fails = False
        return Repair(
            written=self.applied,
            after=self.latest,
            unexpected=self._unexpected(),
            uncovered=self.uncovered,
            accepted=accepted,
            deploy=describe_deploy(self.bench.plan(self.applied, Options().seeds)),
        )

    def _leaves_a_writer_free(self, service: str) -> bool:
        """Return whether another service can still take the same data elsewhere, so that a pin has only costs."""
        scenario = self.latest.scenario
        users = (each for each in ServiceFacts(scenario, service).data_group if each.name != service)
        writers = (
            each for each in users if each.data_sources and roles(scenario)[each.name].role is not WorkloadRole.JOB
        )
        return any(not (each.is_confined or each.accepts(Cause.EMPTY_VOLUME)) for each in writers)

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
            is_side_effect = previous is None and cause not in LATENT
            failed_before = previous is not None and previous.is_error
            newly_fails = symptom.fails and not failed_before and cause is not Cause.EMPTY_VOLUME
            if key in self._trade_offs and (is_side_effect or newly_fails) and cause is not Cause.TWO_WRITERS:
                keys.append(key)
        # Naming a service in the override just to accept a finding must not change that service.
        keys = [key for key in keys if key[1] not in self.bench.merged or self._applied_to(key[1])]
        return [key for key in dict.fromkeys(keys) if not (key in self.known and self.known[key].is_error)]

    def _improve(self, rounds: int, everything: bool) -> None:
        """Withdraw harmful fixes or apply new ones, then run the relevant failures (or `everything`) again."""
        kinds: set[str] = set()
        for remaining in range(rounds, -1, -1):
            self.uncovered |= {symptom.key for symptom in self._unexpected() if symptom.problem.cause in LATENT}
            harmful = self._suspects(s for s in self._unexpected() if s.key not in self.uncovered)
            if harmful and self.unfixed.ready_after is not None:
                self.applied = [fix for fix in self.applied if fix not in harmful]
            else:  # the extra last round only withdraws fixes
                kinds = self._apply_next() if remaining else set()
                if not kinds:
                    return
            self._withhold_unsafe()
            survey = self.bench.survey(self.applied, None if everything else kinds)
            if not everything and self.latest is not self.unfixed:
                kept = [row for row in self.latest.rows if kind_of(row.failure.name).prefix not in kinds]
                survey = replace(survey, rows=kept + survey.rows)
            self.latest = survey

    def _withhold_unsafe(self) -> None:
        """Withdraw the fixes whose deploy would do harm, and those that do harm on the other shape."""
        for bench in self.others:
            while any(fix.changes_placement for fix in self.applied):
                seed = bench.surveyor.seeds[0]
                harmful = self._suspects(bench.harm(self.applied, bench.survey(self.applied, {"update"}), seed))
                if not harmful:
                    break
                self.applied = [fix for fix in self.applied if fix not in harmful]
        for bench in (self.bench, *self.others):
            while any(changes_tasks(fix, bench.merged) for fix in self.applied):
                unsafe = list(unsafe_fixes(bench.plan(self.applied, Options().seeds), self.applied, bench.merged))
                if not unsafe:
                    break
                for each in unsafe:
                    self.unsafe.setdefault(each.fix.identity, each.condition)
                self.applied = [fix for fix in self.applied if fix.identity not in self.unsafe]

    def _proposals(self, problem: ServiceProblem) -> Iterator[Candidate]:
        for fix in proposals(problem, self.before.scenario, self.latest.scenario):
            condition = self.unsafe.get(fix.identity)
            fix = self.bench.with_cost_of_pinning(fix) if fix.pins else fix
            yield as_manual(fix, condition) if condition and fix.is_written else fix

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
                    if symptom.key in self.known and symptom.key not in self.promised:
                        break  # the report offers this manual fix instead
                    continue
                identity = fix.identity
                if identity not in self.tried:
                    self.applied.append(fix)
                    new.add(identity)
                    self.tried.add(identity)
                if identity in new:
                    kinds.add(symptom.kind)
                    break
        if any(fix.cause is Cause.NO_ROLLBACK and fix.identity in new for fix in self.applied):
            # `monitor` matters once rollbacks are on.
            kinds |= {row.failure.prefix for row in self.unfixed.rows} & {"late-crash"}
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
        if not self.bench.surveyor.policy.all_kinds_decide:
            return new
        named = {"", *(row.failure.name for row in self.unfixed.rows)}  # "" is the deployment itself
        return [symptom for symptom in new if not named.isdisjoint(symptom.failures)]

    def _suspects(self, symptoms: Iterable[Symptom]) -> list[Candidate]:
        """Return the fixes that may have caused these symptoms."""
        suspects: list[Candidate] = []
        for symptom in symptoms:
            service_fixes = [fix for fix in self._applied_to(symptom.problem.service) if fix.changes_placement]
            adding_fixes = [fix for fix in self.applied if fix.adds_containers]
            if symptom.problem.cause in LACK_OF_ROOM:
                suspects += [fix for fix in adding_fixes if fix in service_fixes] or service_fixes[-1:] or adding_fixes
            else:
                suspects += service_fixes[-1:]
        return suspects

    def _applied_to(self, service: str) -> list[Candidate]:
        return [fix for fix in self.applied if fix.service == service]
