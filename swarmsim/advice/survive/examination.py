"""Runs `survive` from the stack file to the report: on the given nodes, or else on each shape of swarm."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice, takewhile

from swarmsim.advice.findings.finding import Fix
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.compose.reader import read_yaml
from swarmsim.scenario.files.file_kinds import is_stack
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.survival.failure_cases import (
    FailureCase,
    Placement,
    cases_by_name,
    default_cases,
    kind_of,
    names_nodes,
    one_release_at_a_time,
)
from swarmsim.scenario.workload.shapes import MAIN_SHAPES, Shape, guess_shape, one_node_options
from .baseline import add_comparison
from .bench import Bench
from .blocks import MAX_FIXED, is_repeated, symptoms_with_fixes, with_same_fixes
from .changes import Change
from .findings import Survey, Surveyor, Symptom
from .fixes import proposals
from .limits import doubts_about_limit
from .remedies import Remedy
from .remedy_search import RemedySearch
from .repair import OverrideSearch, Repair
from .report import Report

#: Beyond the fixes that the shortened report shows, a stack with more services than this tests several in each run.
FEW_SERVICES = 5


def select_failures(names: Sequence[str], scenario: Scenario, placement: Placement) -> list[FailureCase]:
    if names:
        return one_release_at_a_time(scenario, cases_by_name(scenario, names))
    return default_cases(scenario, placement)


class Examination:
    """One call of `survive`. `spec` has the resolved path, and `typed` the file's name as the commands print it.

    `failures` are the names from `--failure`. Call `survey`, compare the report with any baseline, and call `fold`.
    """

    def __init__(self, spec: RunSpec, typed: RunSpec, surveyor: Surveyor, failures: Sequence[str] = ()) -> None:
        self._spec, self._typed, self._surveyor, self._failures = spec, typed, surveyor, failures
        self._benches: list[Bench] = []  # in the order of `Report.all_shapes`
        self._searches: list[RemedySearch] = []

    def survey(self, scenario: Scenario) -> Report:
        """Try the failures, and return the report on the likely shape."""
        guess = None if names_nodes(self._failures) else guess_shape(scenario, self._spec.overrides)
        self._benches = [self._bench(self._surveyor, scenario)]
        if guess is not None and guess.one_node is not None:
            one_node = self._smaller_bench(Shape.ONE_NODE, **one_node_options(guess.one_node))
            self._benches.insert(0 if guess.likely is Shape.ONE_NODE else 1, one_node)
        if guess is not None and guess.one_manager is not None:
            self._benches.append(self._smaller_bench(Shape.ONE_MANAGER, managers="1"))
        for bench in self._benches:
            self._searches.append(RemedySearch(bench, [other for other in self._benches if other is not bench]))
        reports = [
            Report(bench.before, self._surveyor.seeds, self._surveyor.policy, guess=guess) for bench in self._benches
        ]
        for own in reports[1:]:
            if own.shape is not Shape.SEVERAL and own.survey.ready_after is not None:
                wanted = {case.prefix for case in self._surveyor.choose(own.survey.scenario, {})}
                if wanted - {row.failure.prefix for row in own.survey.rows}:
                    own.untried = f"node failures on {own.where} (use --managers 1 --workers {len(own.nodes) - 1})"
        return _linked(*reports)

    def check_limit(self, report: Report, has_baseline: bool) -> None:
        """Add the doubts about `--within`. A baseline has no use for them, since it fails only for changes."""
        for own, bench in zip(report.all_shapes, self._benches, strict=True):
            if own is report.largest and not has_baseline:
                add_comparison(own, doubts_about_limit(own, bench), state="")

    @property
    def likely_bench(self) -> Bench:
        return self._benches[0]

    def spec_of(self, failure: str, **nodes: str) -> RunSpec:
        """Return the spec that repeats a failure, or the run without one if `failure` is "".

        That run uses the resolved path if `swarmsim run` would take the typed name for a shipped scenario.
        """
        typed = self._typed.adding(**nodes)
        if failure:
            return typed.adding(failure=failure)
        return typed if typed.path == self._spec.file else self._spec.adding(**nodes)

    def _bench(self, surveyor: Surveyor, scenario: Scenario | None, **nodes: str) -> Bench:
        spec = self._spec.adding(**nodes)
        return Bench(
            surveyor.survey(spec.load, partial(self.spec_of, **nodes), scenario), surveyor, partial(_load_fixed, spec)
        )

    def _smaller_bench(self, shape: Shape, **nodes: str) -> Bench:
        choose = partial(_keeping_nodes, self._surveyor)
        bench = self._bench(replace(self._surveyor, choose=choose, phase=f"failure cases on {shape}"), None, **nodes)
        for trial in (bench.before.start, *bench.before.trials):
            trial.shape = shape
        return bench

    # -- fixes --
    def find_remedies(self, report: Report, everything: bool) -> None:
        """Find the remedies that the shortened report shows, or all. The former are the same in both cases."""
        shown = symptoms_with_fixes(report)
        for own, search in zip(report.all_shapes, self._searches, strict=True):
            findings = [symptoms for symptoms in shown if own.has(symptoms[0])]
            ordered = [*(each[0] for each in findings), *(symptom for each in findings for symptom in each[1:])]
            self._search(own, search, ordered, alone=len(findings), shortened=() if everything else findings)
        for own, search in zip(report.all_shapes, self._searches, strict=True):
            rest = list(own.survey.symptoms.values()) if everything else []
            if own.linked and own.shape is Shape.ONE_MANAGER:
                rest = [symptom for symptom in rest if not is_repeated(own, symptom)]
            self._search(own, search, rest, alone=len(rest) if len(own.services) <= FEW_SERVICES else 0)
        report.repair.runs = sum(bench.runs for bench in self._benches)

    def remedies_to_rank(self, report: Report) -> list[Remedy]:
        """Return those of all findings on the likely shape. Call `find_remedies` first. The report stays as it is.

        Fixes that concern only updates may be untested, because the ranking neither measures nor advises them.
        """
        own = replace(report, other=None, repair=Repair(remedies=dict(report.repair.remedies)))
        scenario, symptoms, untested = own.survey.scenario, [], []
        for key, symptom in own.survey.symptoms.items():
            fixes = tuple(f for f in proposals(symptom.problem, scenario, scenario) if f.settings or f.experiment)
            if key not in own.repair.remedies and Change(Fix(""), fixes).concerns_only_updates:
                untested.append(Remedy(fixes[:1], symptom.problem.effect))
            else:
                symptoms.append(symptom)
        self._search(own, self._searches[0], symptoms, alone=len(symptoms) if len(own.services) <= FEW_SERVICES else 0)
        return [remedy for symptom in symptoms for remedy in own.remedies(symptom) if remedy.after] + untested

    def _search(
        self,
        report: Report,
        search: RemedySearch,
        symptoms: Iterable[Symptom],
        alone: int,
        shortened: Sequence[Sequence[Symptom]] = (),
    ) -> None:
        """Find the remedies of the symptoms. Of the `shortened` findings, only the fixes that fit are needed."""
        remedies = report.repair.remedies

        def is_needed(symptom: Symptom) -> bool:
            finding = next((each for each in shortened if any(other is symptom for other in each)), ())
            groups = with_same_fixes(report, takewhile(lambda other: other.key in remedies, finding))
            shown = [group[0] for group in groups[:MAX_FIXED] if report.remedies(group[0])]
            return len(shown) < MAX_FIXED or search.first_fix(symptom) in map(search.first_fix, shown)

        wanted = [symptom for symptom in symptoms if symptom.key not in remedies]
        try:
            for key, own in search.search(wanted, alone, is_needed):
                remedies[key] = own
                if report.other is not None and own and own[0].elsewhere and not own[0].elsewhere.leaves_finding:
                    report.other.repair.remedies.setdefault(key, [own[0].elsewhere._replace(assumes=own[0].assumes)])
        except SwarmsimError as error:
            report.repair.error = str(error)
            for symptom in wanted:
                first = islice(proposals(symptom.problem, report.survey.scenario, report.survey.scenario), 1)
                remedies.setdefault(symptom.key, [Remedy((fix,), symptom.problem.effect) for fix in first])

    def write_override(self, report: Report, path: str) -> None:
        """Find the fixes for `--fix`, and survey each shape with them. Call `find_remedies` for everything first."""
        pairs = sorted(zip(report.all_shapes, self._benches, strict=True), key=lambda pair: -len(pair[0].nodes))
        (main, bench), others = pairs[0], pairs[1:]
        # The search runs on several nodes, so it has to be given the fixes for what happens only on one.
        keys = [(own, key) for own, _ in others for key in own.survey.symptoms if key not in main.survey.symptoms]
        remedies = (remedy for own, key in keys for remedy in own.repair.remedies.get(key, ()))
        first = [fix for remedy in remedies if remedy.after and remedy.is_written for fix in remedy.fixes]
        rejected = {identity for search in self._searches for identity in search.rejected}
        promised = {key for key, own in main.repair.remedies.items() if any(r.is_written and r.removes for r in own)}
        try:
            repair = OverrideSearch(bench, [other for _, other in others], first, rejected, promised).run()
            surveys = [repair.after, *(repair.after and other.survey(repair.written, None) for _, other in others)]
        except SwarmsimError as error:
            raise SwarmsimError(f"--fix: the stack cannot be loaded with the fixes: {error}") from None
        runs = sum(each.runs for each in self._benches)
        for (own, _), after in zip(pairs, surveys, strict=True):
            own.override, own.repair = path, replace(repair, remedies=own.repair.remedies, after=after, runs=runs)
            if after is not None:
                _finish(after, own.survey, own.repair)
        if repair.after is not None:
            fixed = (replace(own, survey=_after(own), repair=Repair(), override="") for own in report.all_shapes)
            report.with_override = _linked(*fixed)
            fold(report.with_override)


def _after(report: Report) -> Survey:
    assert report.repair.after is not None
    return report.repair.after


def _finish(after: Survey, before: Survey, repair: Repair) -> None:
    """Apply to the survey with the override what its runs cannot show."""
    for key in after.symptoms.keys() & repair.accepted:
        after.symptoms[key].fails = False
    if before.comparison is not None and after is not before:  # the override does not bring moved data back
        moved = {key: symptom for key, symptom in before.symptoms.items() if symptom.trial is before.comparison}
        after.add_comparison(before.comparison, moved)


def _linked(*reports: Report) -> Report:
    if len(reports) > 1:
        for report in reports:
            report.linked = reports
        if reports[1].shape in MAIN_SHAPES:
            reports[0].other, reports[1].other = reports[1], reports[0]
    return reports[0]


def fold(report: Report) -> None:
    """Keep the errors on the shapes that do not count from failing the command."""
    for own in report.linked:
        if not own.counts:
            _never_fail(own.survey, report.deciding)


def _never_fail(survey: Survey, judged: Sequence[Report]) -> None:
    """Fold every error. No baseline is compared with this survey, so it follows the comparison of the `judged`."""
    for key, symptom in survey.symptoms.items():
        same = [report.survey.symptoms[key] for report in judged if key in report.survey.symptoms]
        if any(other.baseline == "unchanged" for other in same):
            symptom.baseline = "unchanged"
        symptom.fails, symptom.would_fail = False, symptom.is_error and not symptom.baseline
    survey.pass_unless_failing()


def _keeping_nodes(surveyor: Surveyor, scenario: Scenario, placement: Placement) -> list[FailureCase]:
    """Leave out the failures of nodes, since no stack can do without its only manager. `power` stands for them."""
    cases = (case for case in surveyor.choose(scenario, placement) if not kind_of(case.name).needs_other_nodes)
    # No stack on one node can meet a limit while that node fails every task.
    return [case for case in cases if not kind_of(case.name).fails_new_tasks or surveyor.policy.within is None]


def _load_fixed(spec: RunSpec, path: str, labels: tuple[str, ...]) -> Scenario:
    """Load the stack with an override. An assumed cluster gets the labels that the override needs automatically."""
    if not is_stack(spec.file):
        return _with_override(spec.load(), path, labels)
    return spec.adding(over=path, label=None if spec.overrides.nodes is None else labels).load()


def _with_override(scenario: Scenario, path: str, labels: tuple[str, ...]) -> Scenario:
    """Apply an override to a scenario. As with `-c`, its constraints are added to those of the service."""
    override = {key: value for key, value in read_yaml(path, version="1.1")[0].items() if key != "version"}
    for name, body in override["services"].items():
        placement = body.get("deploy", {}).get("placement", {})
        original = scenario.data.get("services", {}).get(name, {}).get("deploy", {}).get("placement", {})
        if "constraints" in placement:
            placement["constraints"] = [*original.get("constraints", ()), *placement["constraints"]]
    return scenario.but(cluster={"nodes": Overrides(label=labels).node_keys()}, **override)
