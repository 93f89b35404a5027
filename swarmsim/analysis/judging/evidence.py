"""Counts how often a problem occurs with the user's components, and how often without them.

A component shifts the timing of a run, so it can meet a race that unmodified SwarmKit misses with the same seed. One
pair of runs therefore proves little. *Similar runs* have other seeds, and their faults start a little earlier or later.

Nine of the ten runs are varied in this way, by up to 2 s. `explore` counts them for the minimal scenario of each
failure.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple
from weakref import WeakKeyDictionary

from swarmsim.api.values import Micros
from swarmsim.components.invariant import Invariant
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.world.sim import rng
from ..checks.expectations.evaluation import EXPECTATION
from ..checks.outcome import Finding, Outcome
from ..invariants.result import FinishedRun
from .collect import NOT_REQUIRED

#: The number of runs on each side: the run itself, and similar runs.
RUNS = 10
#: A problem is clearly more frequent with a component if it occurs in at least this many more runs.
CLEAR_DIFFERENCE = 6
MAX_SHIFT: Micros = 2_000_000
#: Similar runs have the same seeds for all runs of a scenario, so that a batch of seeds simulates them only once.
FIRST_SEED = 1_000_001

#: Identifies a problem across runs: see `_key`.
Key = tuple[str, str]


class SimilarRun(NamedTuple):
    problems: frozenset[Key]
    stopped_at: Micros | None = None  # when a violation ended the run, if one did


_similar_runs: WeakKeyDictionary[Scenario, dict[bool, list[SimilarRun]]] = WeakKeyDictionary()


class Counts(NamedTuple):
    """The numbers of runs, out of `RUNS`, that have a problem."""

    modified: int
    unmodified: int
    #: The unmodified runs that another violation ended too early to tell. Each of them might have had the problem.
    failed_earlier: int = 0

    @property
    def is_clear(self) -> bool:
        return self.modified - self.unmodified - self.failed_earlier >= CLEAR_DIFFERENCE

    @property
    def text(self) -> str:
        text = f"seen in {self.modified} of {RUNS} similar runs with the component, and in {self.unmodified} without it"
        if self.failed_earlier:
            text += f", but {self.failed_earlier} of the runs without it failed earlier in another way"
        return text


class Evidence:
    """The problems of a run and of its similar runs, which are simulated when they are first needed."""

    def __init__(self, result: FinishedRun, findings_of: Callable[[FinishedRun], list[Finding]]) -> None:
        self._findings_of = findings_of
        self._result = result
        self._known = _similar_runs.setdefault(result.scenario, {})

    def counts(self, finding: Finding) -> Counts:
        key = _key(finding)
        without_problem = [run for run in (self._same_seed, *self._runs(is_modified=False)) if key not in run.problems]
        end = self._result.ended_at + MAX_SHIFT
        failed_earlier = sum(run.stopped_at is not None and run.stopped_at <= end for run in without_problem)
        return Counts(self._count_modified(key), RUNS - len(without_problem), failed_earlier)

    def is_caused_by_component(self, finding: Finding) -> bool:
        """Return whether SwarmKit lacks the problem with the same seed, and has it clearly less often."""
        key = _key(finding)
        is_possible = key not in self._same_seed.problems and self._count_modified(key) >= CLEAR_DIFFERENCE
        return is_possible and self.counts(finding).is_clear

    @cached_property
    def _same_seed(self) -> SimilarRun:
        return self._run(_unmodified(self._result.scenario), self._result.seed)

    def _count_modified(self, key: Key) -> int:
        return 1 + sum(key in run.problems for run in self._runs(is_modified=True))

    def _runs(self, is_modified: bool) -> list[SimilarRun]:
        if is_modified not in self._known:
            scenario = self._result.scenario if is_modified else _unmodified(self._result.scenario)
            seeds = range(FIRST_SEED, FIRST_SEED + RUNS - 1)
            self._known[is_modified] = [self._run(_shifted(scenario, seed), seed) for seed in seeds]
        return self._known[is_modified]

    def _run(self, scenario: Scenario, seed: int) -> SimilarRun:
        try:
            result = self._result.run_variant(scenario, seed)
            problems = frozenset(map(_key, self._findings_of(result)))
        except SwarmsimError as error:  # an exception in the component is a different problem
            if isinstance(error.__cause__, TimeoutError):
                raise
            return SimilarRun(frozenset())
        was_stopped = result.observer is not None and bool(result.observer.violations)
        return SimilarRun(problems, result.ended_at if was_stopped else None)


def _key(finding: Finding) -> Key:
    """Return the broken rule, whichever task, node or service broke it. Each expectation is a rule of its own.

    A problem that only runs with a component are required to avoid is the same problem in a run without one.
    """
    problem = finding.problem
    if finding.outcome is Outcome.VIOLATION or finding.name == NOT_REQUIRED:
        return problem.signature, problem.facts["wanted"] if problem.kind == EXPECTATION else ""
    return finding.name, problem.service


def _unmodified(scenario: Scenario) -> Scenario:
    return scenario.copy_with(components=tuple(kind for kind in scenario.components if issubclass(kind, Invariant)))


def _shifted(scenario: Scenario, seed: int) -> Scenario:
    """Move the start of each fault by up to `MAX_SHIFT`, and by at most a quarter of the time since its anchor."""
    random_source = rng.stream(seed, "shift")
    timeline = []
    for entry in scenario.timeline:
        limit = min(MAX_SHIFT, entry.at.low // 4) if entry.is_fault and not entry.live else 0
        shift = random_source.randint(-limit, limit)
        timeline.append(replace(entry, at=replace(entry.at, low=entry.at.low + shift, high=entry.at.high + shift)))
    return scenario.copy_with(timeline=timeline)
