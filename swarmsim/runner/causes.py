"""Finds the cause of a failure by experiment: it repeats the run without each timeline entry.

Single entries are tried first, and larger sets only if none helps. A removal helps if the verdict then passes or no
longer applies, and every other entry still takes place. That must hold with up to three seeds with which the whole
scenario fails, because a removal also shifts the timing, and can pass by chance.

The work is limited by the number of simulated events, so that the answer is the same on every computer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from swarmsim.analysis.checks.cause import Cause, Removal, WrittenEntry
from swarmsim.analysis.checks.result import RunResult
from swarmsim.analysis.checks.verdict import FAIL, Verdict
from swarmsim.analysis.history.entries import EntryHistory
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.loader import Scenario
from swarmsim.text import join_and
from swarmsim.trace.events import DrawMade
from .gc_tuning import collect_finished_run
from .removal import premises, with_their_repairs, without, without_condition, written_entries

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

#: The SimPy events of all repetitions of a run: 25 runs of six nodes for four minutes. `why` may take 40 times as many.
MAX_EVENTS = 260_000
MAX_EVENTS_OF_WHY = 40 * MAX_EVENTS
#: A cause is tested with this many failing seeds, which are the run's own and some of the next `SEEDS_TRIED`.
SEEDS_WANTED, SEEDS_TRIED = 3, 10


class RepeatableRun(RunResult, Protocol):
    """The part of `Result` that is needed to repeat it."""

    strict: bool

    @property
    def runner(self) -> Callable[..., Any] | None: ...  # returns a `Result`

    @property
    def further_judge(self) -> object: ...

    @property
    def is_strict(self) -> bool: ...

    @property
    def sim_events(self) -> int: ...


class TooMuchWork(Exception):
    """The repetitions have used up their events."""


class Trial(NamedTuple):
    """What the search needs to know about one run."""

    seed: int
    scenario: Scenario
    verdicts: Sequence[Verdict]
    entries: EntryHistory
    choices: dict[tuple[str, str], str]  # (an entry's label, `target` or the key of a range) -> the value in this run

    @classmethod
    def of(cls, result: RunResult) -> Trial:
        entries = result.history.entries
        choices = {(label, "target"): join_and(nodes) for label, nodes in entries.affected_nodes.items()}
        for recorded in result.trace.of(DrawMade):
            label, key, value = recorded.event
            choices[label, key] = value
        return cls(result.seed, result.scenario, result.verdicts, entries, choices)

    def fails(self, name: str) -> bool:
        return any(verdict.name == name and verdict.state is FAIL for verdict in self.verdicts)

    def passes(self, name: str) -> bool:
        """Return True also if the run has no such verdict."""
        return all(verdict.passed for verdict in self.verdicts if verdict.name == name)

    def took_place(self) -> set[str]:
        return self.entries.began.keys() - {action.label for action in self.entries.actions if action.error}


class CauseSearch:
    """The repetitions of one run, which all its failures share. `progress` is called with their number."""

    def __init__(
        self, result: RepeatableRun, max_events: int = MAX_EVENTS, progress: Callable[[int], None] = lambda runs: None
    ) -> None:
        self.result = result
        self.events_left = max_events
        self.runs = 0
        self._progress = progress
        self._whole = {result.seed: Trial.of(result)}
        self._reduced: dict[tuple[int, tuple[str, ...]], Trial] = {}  # by the seed and the removed entries' labels

    def cause_of(self, name: str) -> Cause:
        """Return the cause of the failed verdict with this name."""
        try:
            return self._search(name)
        except TooMuchWork:
            return Cause()
        except Exception as error:  # the run's own verdicts are still valid, and must be reported
            return Cause(error=str(error).partition("\n")[0] or type(error).__name__)

    def with_invariants(self) -> Any:
        """Repeat the run with `checks: all`. This and judging the result can raise `TooMuchWork`."""
        scenario = self.result.scenario.copy_with(by_invariants=True, keeps_standard_checks=True)
        return self._run(scenario, self.result.seed, gossip=False)

    def _search(self, name: str) -> Cause:
        failing, passing = self._try_seeds(name)
        own = failing[0]
        named = {position for e in own.scenario.expect if e.text == name for position in premises(own.scenario, e)}
        entries = written_entries(own.scenario, own.entries)
        candidates = [entry for entry in entries if entry.position not in named]
        removals: list[Removal] = []
        for size in range(1, len(candidates) + 1):
            for chosen in combinations(candidates, size):
                if all(self._helps(name, whole, chosen, named) for whole in failing):
                    removals.append(self._describe(name, own, chosen))
            if removals:
                break
        seeds = tuple(trial.seed for trial in failing)
        cause = Cause(tuple(removals), seeds, tuple(entry for entry in entries if entry.position in named))
        if passing is None:
            return cause
        return cause._replace(passing_seed=passing.seed, other_choices=tuple(_other_choices(own, passing)))

    def _try_seeds(self, name: str) -> tuple[list[Trial], Trial | None]:
        """Return the runs of the whole scenario in which the verdict fails, and the first in which it passes."""
        failing, passing = [], None
        for seed in range(self.result.seed, self.result.seed + SEEDS_TRIED + 1):
            if seed not in self._whole:
                self._whole[seed] = self._trial(self.result.scenario, seed)
            if self._whole[seed].fails(name):
                failing.append(self._whole[seed])
            elif passing is None and self._whole[seed].passes(name):
                passing = self._whole[seed]
            if len(failing) == SEEDS_WANTED:
                break
        return failing, passing

    def _helps(self, name: str, whole: Trial, chosen: Sequence[WrittenEntry], named: set[int]) -> bool:
        removed = _entries_to_remove(whole, chosen)
        if any(entry.index in named for entry in removed):
            return False  # the expectation names a repair of the fault
        reduced = self._without(whole, removed)
        return reduced.passes(name) and not _left_out(whole, reduced)

    def _without(self, whole: Trial, removed: Sequence[TimelineEntry]) -> Trial:
        """Run without these entries. If a `when` then no longer fires, run again with the time that its entry had."""
        key = whole.seed, tuple(entry.label for entry in removed)
        if key not in self._reduced:
            trial = self._trial(without(whole.scenario, whole.entries, removed), whole.seed)
            while waiting := [e for e in _left_out(whole, trial) if e.when and e.label not in trial.entries.began]:
                first = min(waiting, key=lambda entry: whole.entries.began[entry.label])
                trial = self._trial(without_condition(trial.scenario, whole.entries, first), whole.seed)
            self._reduced[key] = trial
        return self._reduced[key]

    def _describe(self, name: str, whole: Trial, chosen: Sequence[WrittenEntry]) -> Removal:
        removed, positions = _entries_to_remove(whole, chosen), {entry.position for entry in chosen}
        reduced = self._without(whole, removed)
        written = {entry.label: entry for entry in whole.scenario.timeline}
        changed = [e.label for e in reduced.scenario.timeline if not e.is_drawn and e is not written[e.label]]
        return Removal(
            entries=tuple(chosen),
            kept_times=tuple((label, at) for label, at in reduced.entries.began.items() if label in changed),
            repairs=tuple(entry.label for entry in removed if entry.index not in positions),
            caveat=next((verdict.caveat for verdict in reduced.verdicts if verdict.name == name), ""),
            new_failures=tuple(v.name for v in reduced.verdicts if v.state is FAIL and not whole.fails(v.name)),
        )

    def _trial(self, scenario: Scenario, seed: int) -> Trial:
        """Run a scenario, and judge it as the original run was judged, but without the blame of components."""
        original = self.result
        if original.sim_events > 2 * self.events_left:
            raise TooMuchWork  # it would hardly finish, even without gossip
        collect_finished_run()
        result = self._run(scenario, seed, gossip=original.is_strict)  # only gossip shows that some faults hit
        trial = Trial.of(replace(result, strict=original.strict, further_judge=original.further_judge))
        self.runs += 1
        self._progress(self.runs)
        return trial

    def _run(self, scenario: Scenario, seed: int, **options: Any) -> Any:
        """Run within the limit. The runs that judging the result needs come here too."""
        assert self.result.runner is not None, "the run cannot be repeated"
        clusters: list[Cluster] = []

        def is_over_limit(_: object) -> bool:
            return clusters[0].env.count_scheduled() > self.events_left

        result = self.result.runner(scenario, seed, observe=clusters.append, until=is_over_limit, **options)
        self.events_left -= result.sim_events
        if self.events_left < 0:
            raise TooMuchWork
        return replace(result, runner=self._run, counts_similar_runs=False)


def _entries_to_remove(whole: Trial, chosen: Sequence[WrittenEntry]) -> list[TimelineEntry]:
    return with_their_repairs(whole.scenario, whole.entries, [entry.position for entry in chosen])


def _left_out(whole: Trial, reduced: Trial) -> list[TimelineEntry]:
    """Return the remaining entries that no longer take place. How often a fault with a rate strikes may change."""
    labels = whole.took_place() - reduced.took_place()
    return [entry for entry in reduced.scenario.timeline if entry.label in labels and entry.rate is None]


def _other_choices(failing: Trial, passing: Trial) -> Iterator[str]:
    for (label, key), value in passing.choices.items():
        own = failing.choices.get((label, key), value)
        if own != value:
            yield f"`{label}` {'hits' if key == 'target' else f'has `{key}`'} {value} instead of {own}"
