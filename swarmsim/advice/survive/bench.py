"""Defines a `Bench`: one stack on one shape of swarm, on which fixes are tried.

Fixes are always tested on this machine, even with `--dask`, because their override is in a temporary file.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path
from tempfile import TemporaryDirectory

from swarmsim.advice.findings.finding import Setting
from swarmsim.advice.findings.kinds import is_timed
from swarmsim.advice.impact.services import Impact
from swarmsim.advice.plan.planner import Plan
from swarmsim.api.findings import Cause
from swarmsim.scenario.compose import origin
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import FailureCase, Placement, default_cases, kind_of
from swarmsim.text import format_length
from .experiment import FixExperiment
from .findings import Survey, Surveyor, Symptom
from .fixes import Candidate
from .override import as_text
from .safety import merge_effects, plan_deploy
from .trial import FailureTrials, Trial

#: Loads the stack with an override file and node labels (`NODE:KEY=VALUE`) added. Must be picklable.
LoadFixed = Callable[[str, tuple[str, ...]], Scenario]

#: Causes in a service's own settings. A fix can reveal them by moving tasks, but cannot create them.
LATENT = (
    Cause.RESTART_POLICY, Cause.RESTART_DELAY, Cause.KILLED, Cause.NO_HEALTHCHECK, Cause.EMPTY_VOLUME,
    Cause.NO_ROLLBACK, Cause.SHORT_MONITOR, Cause.CLEAN_EXIT, Cause.PORT_MOVES, Cause.SHARED_STORAGE,
)  # fmt: skip
#: The causes that a fix can bring upon other services, by taking their room.
LACK_OF_ROOM = (Cause.NO_ROOM, Cause.NO_START, Cause.NO_ADDRESS, Cause.UPDATE_STUCK)


@dataclass
class Bench:
    before: Survey  # without fixes
    surveyor: Surveyor
    load: LoadFixed
    runs: int = 0
    _unfixed: dict[tuple[str, int], list[FailureTrials]] = field(default_factory=dict)  # by the kind and the seed

    def survey(self, fixes: Sequence[Candidate], kinds: Collection[str] | None, seeds: Sequence[int] = ()) -> Survey:
        """Survey the stack with these fixes and no others, under the failures of these kinds, or else all."""
        surveyor = replace(self.surveyor, choose=partial(self._choose, kinds), phase="testing changes")
        if kinds is not None:
            surveyor = replace(surveyor, seeds=seeds or surveyor.seeds[:1], all_seeds=True)
        with self.loader(fixes) as load:
            survey = surveyor.survey(load)
        self.runs += len(survey.trials)
        return survey

    def unfixed(self, kinds: Collection[str], seeds: Sequence[int]) -> Survey:
        """Return what `survey` would give without fixes. Runs that were made already are not repeated."""
        rows: list[FailureTrials] = []
        for kind, seed in ((kind, seed) for kind in sorted(kinds) for seed in seeds if kind):
            own = (row for row in self.before.rows if row.failure.prefix == kind)
            known = [FailureTrials(row.failure, [t for t in row.trials if t.seed == seed]) for row in own]
            # The user may have named a node or a service.
            is_partial = self.surveyor.policy.all_kinds_decide and any(row.failure.subject for row in known)
            if is_partial or not known or not known[0].trials:
                if (kind, seed) not in self._unfixed:
                    self._unfixed[kind, seed] = self.survey([], {kind}, [seed]).rows
                known = self._unfixed[kind, seed]
            rows += known
        return Survey(self.before.scenario, self.before.start, self.before.ready_after, rows)

    def harm(self, fixes: Sequence[Candidate], after: Survey, seed: int) -> list[Symptom]:
        """Return the symptoms that the fixes have caused or made worse, other than their declared trade-offs."""
        if self.before.ready_after is None:
            return []
        if after.ready_after is None:
            return list(after.symptoms.values())
        same_runs = self.unfixed({row.failure.prefix for row in after.rows}, [seed])
        excused = {(cause, fix.service) for fix in fixes for cause in (*fix.introduces, *LATENT)}
        services = {fix.service for fix in fixes}
        # Another service's new symptom is a matter of where this seed placed it, unless it now lacks room.
        suspect = (s for s in after.symptoms.values() if s.key[1] in services or s.key[0] in LACK_OF_ROOM)
        return [s for s in suspect if s.key not in excused and _is_worse(s, [*self.before.trials, *same_runs.trials])]

    def plan(self, fixes: Sequence[Candidate], seeds: Sequence[int] = ()) -> Plan:
        """Plan the deploy of these fixes over the original stack."""
        with self.loader(fixes) as load:
            return plan_deploy(self.before.scenario, load(), seeds or self.surveyor.seeds[:1])

    @cached_property
    def merged(self) -> dict[str, list[str]]:
        """The services that any override changes, with the keys that it changes. A scenario has no override file."""
        stack = self.before.scenario.stack.part_defining("")
        named: list[Setting] = [(("services", stack.short_name(spec.name)), {}) for spec in stack.services]
        return merge_effects(self.plan([Candidate("", settings=tuple(named))])) if stack.name else {}

    def with_cost_of_pinning(self, fix: Candidate) -> Candidate:
        """Add the outages before and after. A pinned service cannot come back without its node."""
        seeds = self.surveyor.seeds[:1] if self.surveyor.policy.all_kinds_decide else self.surveyor.seeds
        impacts = (trial.impacts.get(fix.service, Impact()) for trial in self.unfixed({"gone"}, seeds).trials)
        down = max((impact.down for impact in impacts if not impact.ends_down), default=0)
        if not down:
            return fix
        name = self.before.scenario.stack.short_name(fix.service)
        cost = f"if that node is lost, {name} is down forever instead of for {format_length(down)}"
        first, separator, rest = fix.trade_off.partition("; ")
        return replace(fix, trade_off=f"{first}: {cost}{separator}{rest}")

    @contextmanager
    def loader(self, fixes: Sequence[Candidate]) -> Iterator[Callable[[], Scenario]]:
        """Yield a picklable function that loads the stack with these fixes."""
        scenario = self.before.scenario
        # A fix that was made for the other shape names one of its nodes.
        fixes = [fix if fix.label is None or fix.label[0] in scenario.nodes else _on(scenario, fix) for fix in fixes]
        written = [fix for fix in fixes if fix.is_written]
        labels = {label: node for node, label in (fix.label for fix in written if fix.label is not None)}
        experiments = [fix.experiment for fix in fixes if fix.experiment is not None]
        experiment = FixExperiment.combine(experiments) if experiments else None
        with TemporaryDirectory(prefix="swarmsim-") as folder:
            path = Path(folder) / "override.yml"
            settings = (setting for fix in written for setting in fix.settings)
            path.write_text(as_text(settings, origin.version(scenario.stack)), encoding="utf-8")
            options = tuple(f"{node}:{label}=true" for label, node in labels.items())
            yield partial(_load, self.load, str(path), options, experiment)

    def _choose(self, kinds: Collection[str] | None, scenario: Scenario, placement: Placement) -> list[FailureCase]:
        chosen = self.surveyor.choose(scenario, placement)
        # A fix can take `clean-exit` out of the default cases, and change their nodes for `fail-tasks`.
        tried = {row.failure.name for row in self.before.rows}
        for prefix in ("clean-exit", "fail-tasks"):
            if (kinds is None or prefix in kinds) and any(name.startswith(prefix) for name in tried):
                chosen += [case for case in kind_of(prefix).generate(scenario) if case.name in tried]
        if kinds is not None:
            # Even if the user has named a node, a fix may have moved the service to another.
            chosen += default_cases(scenario, placement) if self.surveyor.policy.all_kinds_decide else []
            chosen = [failure for failure in chosen if failure.prefix in kinds]
        return list({failure.name: failure for failure in chosen}.values())


def _is_worse(symptom: Symptom, before: Sequence[Trial]) -> bool:
    """Return whether a symptom is new or newly serious. An outage that only has another cause now is no worse."""
    same = [problem for trial in before for problem in trial.problems if problem.key == symptom.key]
    if same and symptom.problem.severe <= any(problem.severe for problem in same):
        return False
    cause, service = symptom.key
    impact = symptom.trial.impacts.get(service)
    if impact is None or not is_timed(cause):
        return True
    trials = (trial for trial in before if symptom.is_measured_by(trial.failure))
    return all(impact.rank > trial.impacts.get(service, Impact()).rank for trial in trials)


def _on(scenario: Scenario, fix: Candidate) -> Candidate:
    assert fix.label is not None
    label = scenario.nodes[0], fix.label[1]
    experiment = fix.experiment and replace(fix.experiment, labels=((*label, "true"),))
    return replace(fix, label=label, experiment=experiment)


def _load(load: LoadFixed, path: str, labels: tuple[str, ...], experiment: FixExperiment | None) -> Scenario:
    scenario = load(path, labels)
    return scenario if experiment is None else experiment.apply(scenario)
