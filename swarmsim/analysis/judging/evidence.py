"""Counts how often a problem occurs with the user's components, and how often without them.

A component shifts the timing of a run, so it can meet a race that unmodified SwarmKit misses with the same seed. One
pair of runs therefore proves little. *Similar runs* have other seeds, and their faults start a little earlier or later.

Nine of the ten runs are varied in this way, by up to 2 s. `explore` counts them for the minimal scenario of each
failure.
"""

from __future__ import annotations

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
from ..checks.outcome import Finding, Outcome
from ..invariants.result import FinishedRun

#: The number of runs on each side: the run itself, and similar runs.
RUNS = 10
#: A problem is clearly more frequent with a component if it occurs in at least this many more runs.
CLEAR_DIFFERENCE = 6
MAX_SHIFT: Micros = 2_000_000
#: Similar runs have the same seeds for all runs of a scenario, so that a batch of seeds simulates them only once.
FIRST_SEED = 1_000_001

Problems = frozenset[tuple[str, str]]
_similar_runs: WeakKeyDictionary[Scenario, dict[bool, list[Problems]]] = WeakKeyDictionary()


class Counts(NamedTuple):
    """The numbers of runs, out of `RUNS`, that have a problem."""

    modified: int
    unmodified: int

    @property
    def is_clear(self) -> bool:
        return self.modified - self.unmodified >= CLEAR_DIFFERENCE

    @property
    def text(self) -> str:
        return f"seen in {self.modified} of {RUNS} similar runs with the component, and in {self.unmodified} without it"


class Evidence:
    """The problems of a run and of its similar runs, which are simulated when they are first needed."""

    def __init__(self, result: FinishedRun, findings_of: Callable[[FinishedRun], list[Finding]]) -> None:
        self._findings_of = findings_of
        self._result = result
        self._known = _similar_runs.setdefault(result.scenario, {})

    def counts(self, finding: Finding) -> Counts:
        key = _key(finding)
        return Counts(1 + self._count(key, is_modified=True), (key in self._same_seed) + self._count(key, False))

    def is_caused_by_component(self, finding: Finding) -> bool:
        """Return whether SwarmKit lacks the problem with the same seed, and has it clearly less often."""
        key = _key(finding)
        is_possible = key not in self._same_seed and 1 + self._count(key, is_modified=True) >= CLEAR_DIFFERENCE
        return is_possible and self.counts(finding).is_clear

    @cached_property
    def _same_seed(self) -> Problems:
        return self._problems(_unmodified(self._result.scenario), self._result.seed)

    def _count(self, key: tuple[str, str], is_modified: bool) -> int:
        if is_modified not in self._known:
            scenario = self._result.scenario if is_modified else _unmodified(self._result.scenario)
            seeds = range(FIRST_SEED, FIRST_SEED + RUNS - 1)
            self._known[is_modified] = [self._problems(_shifted(scenario, seed), seed) for seed in seeds]
        return sum(key in problems for problems in self._known[is_modified])

    def _problems(self, scenario: Scenario, seed: int) -> Problems:
        try:
            return frozenset(map(_key, self._findings_of(self._result.run_variant(scenario, seed))))
        except SwarmsimError as error:  # an exception in the component is a different problem
            if isinstance(error.__cause__, TimeoutError):
                raise
            return frozenset()


def _key(finding: Finding) -> tuple[str, str]:
    problem = finding.problem
    return problem.signature if finding.outcome is Outcome.VIOLATION else finding.name, problem.service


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
