"""Finds the cause of a failure by experiment: it repeats the run without each timeline entry.

A removal helps if the verdict then passes or no longer applies, and the other entries still take place. It is a cause
if it helps with the run's own seed and with another failing one, because a removal also shifts the timing.

The entries that began before the verdict was certain are tried first, and the later ones only if that finds nothing.
Each cause is then confirmed with the file as a user would edit it, which also shows what else she would see.

The work is limited by the number of simulated events, so that the answer is the same on every computer. If a
long run failed early, each repetition is first tried with a short `duration`, and run whole unless it fails for good.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, combinations
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from swarmsim.analysis.checks.applications import LASTING_FAILURES
from swarmsim.analysis.checks.cause import Cause, Removal, WrittenEntry
from swarmsim.analysis.checks.result import RunResult
from swarmsim.analysis.checks.verdict import FAIL, PASS, PINS, UNKNOWN, State, Verdict
from swarmsim.analysis.history.entries import EntryHistory
from swarmsim.api.values import Micros
from swarmsim.errors import ScenarioError
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.loader import Scenario
from swarmsim.text import join_and
from swarmsim.trace.events import DrawMade
from .gc_tuning import collect_finished_run
from .removal import as_edited, premises, with_their_repairs, without, without_condition, written_entries

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

#: The SimPy events of all repetitions of a run: 25 runs of six nodes for four minutes. `why` may take 40 times as many.
MAX_EVENTS = 260_000
MAX_EVENTS_OF_WHY = 40 * MAX_EVENTS
#: The events that are left for a file's failures after the first. Many of them need no repetition of their own.
MAX_FURTHER_EVENTS = MAX_EVENTS // 6
#: A cause is tested with this many failing seeds, which are the run's own and some of the next `SEEDS_TRIED`.
SEEDS_WANTED, SEEDS_TRIED = 3, 10
#: If the verdict passes with one of those seeds, a removal is more likely to help by luck.
SEEDS_WANTED_IF_FLAKY = 5
#: Up to this many entries, all their sets are tried. With more, the search removes all, and puts back what it can.
MAX_FOR_ALL_SETS = 4
#: A short repetition lasts this much longer than twice the time after which the run's own failures were certain.
MARGIN: Micros = 120_000_000

Chosen = tuple[WrittenEntry, ...]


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
    ended_at: Micros
    choices: dict[tuple[str, str], str]  # (an entry's label, `target` or the key of a range) -> the value in this run

    @classmethod
    def of(cls, result: RunResult) -> Trial:
        entries = result.history.entries
        choices = {(label, "target"): join_and(nodes) for label, nodes in entries.affected_nodes.items()}
        for recorded in result.trace.of(DrawMade):
            label, key, value = recorded.event
            choices[label, key] = value
        verdicts = [v for v in result.verdicts if not v.is_untested]  # removing a fault always leaves some untested
        return cls(result.seed, result.scenario, verdicts, entries, result.ended_at, choices)

    def state_of(self, name: str) -> State:
        """Return PASS also if the run has no such verdict."""
        states = {verdict.state for verdict in self.verdicts if verdict.name == name}
        return next((state for state in (FAIL, UNKNOWN) if state in states), PASS)

    def not_passed(self, other_than: str) -> tuple[str, ...]:
        return tuple(dict.fromkeys(v.name for v in self.verdicts if not v.passed and v.name not in (other_than, PINS)))

    def later_than(self, name: str) -> frozenset[int]:
        """Return the positions of the entries that had not begun when the verdict was certain."""
        verdict = next(verdict for verdict in self.verdicts if verdict.name == name and verdict.state is FAIL)
        at, began = verdict.certain_at, self.entries.began
        early = {e.index for e in self.scenario.timeline if e.label in began and (at is None or began[e.label] <= at)}
        return frozenset(entry.index for entry in self.scenario.timeline) - early

    def settled_at(self, names: Sequence[str]) -> Micros:
        """Return when these verdicts had failed for good, and all entries had taken place, or else the end."""
        failed = {v.name: v.certain_at for v in self.verdicts if v.state is FAIL}
        failed |= {v.name: p.at for v in self.verdicts for p in v.violations if p.kind in LASTING_FAILURES}
        times = [failed.get(name) for name in names]
        for entry in self.scenario.timeline:
            times.append((self.entries.ended if entry.duration_range else self.entries.began).get(entry.label))
        return max((self.ended_at if at is None else at for at in times), default=self.ended_at)

    def took_place(self) -> set[str]:
        return self.entries.began.keys() - {action.label for action in self.entries.actions if action.error}


#: Repetitions and the events that each took, by the seed, the change to the scenario, and the `duration`.
KnownTrials = dict[tuple[int, Hashable, Micros | None], tuple[Trial, int]]


class CauseSearch:
    """The repetitions of one run, which all its failures share. `progress` is called with their number."""

    def __init__(
        self, result: RepeatableRun, max_events: int = MAX_EVENTS, progress: Callable[[int], None] = lambda runs: None
    ) -> None:
        self.result = result
        self.events_left = max_events
        self.runs = 0
        self._progress = progress
        self._known: KnownTrials = {}
        own = Trial.of(result)
        self._trials: dict[tuple[int, Hashable], Trial] = {(own.seed, None): own}  # by the seed and the change
        self._failures = [verdict.name for verdict in own.verdicts if verdict.state is FAIL]
        self._short_duration = 2 * own.settled_at(self._failures) + MARGIN

    def causes_of(self, names: Sequence[str], known: KnownTrials) -> dict[str, Cause]:
        """Return the causes of these failures. The searches for several seeds of one scenario can share `known`.

        A known repetition counts towards the limit as if it were run again, so that sharing never changes an answer.
        """
        for key in [key for key in known if key[0] < self.result.seed]:  # a search never needs an earlier seed
            del known[key]
        self._known = known
        causes = {}
        for name in names:
            causes[name] = self.cause_of(name)
            self.events_left = min(self.events_left, MAX_FURTHER_EVENTS)
        return causes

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
        started = {entry.index for entry in own.scenario.timeline if entry.label in own.entries.began}
        started -= {entry.index for entry in own.scenario.timeline if entry.names_moment}
        entries = [entry for entry in written_entries(own.scenario) if entry.position in started]
        candidates = [entry for entry in entries if entry.position not in named]
        states: dict[Chosen, list[State]] = {}  # of the verdict with each failing seed, as far as they were tried

        def is_cause(chosen: Chosen) -> bool:
            states[chosen] = [self._state_without(name, own, chosen, named)]
            if states[chosen] != [PASS]:
                return False
            others = [self._state_without(name, whole, chosen, named) for whole in failing[1:]]
            states[chosen] += others
            return PASS in others or FAIL not in others

        removals: list[Removal] = []
        later = own.later_than(name)
        early = [entry for entry in candidates if entry.position not in later]
        for sets in chain(_causes_by_size(early, is_cause), _causes_by_size(candidates, is_cause)):
            for chosen in sets:
                seeds = (whole.seed for whole, state in zip(failing, states[chosen], strict=True) if state is FAIL)
                if removal := self._confirm(name, own, chosen):
                    removals.append(removal._replace(fails_with=tuple(seeds)))
            if removals:
                break
        singles = [
            (chosen[0], own_state, others) for chosen, (own_state, *others) in states.items() if len(chosen) == 1
        ]
        lucky = (entry for entry, _, others in singles if FAIL in others and PASS not in others)
        cause = Cause(
            removals=tuple(removals),
            seeds=tuple(trial.seed for trial in failing),
            premises=tuple(entry for entry in entries if entry.position in named),
            lucky=tuple(filter(None, (self._confirm(name, own, (entry,)) for entry in lucky))),
            undecided=tuple(entry for entry, own_state, _ in singles if own_state is UNKNOWN),
            has_tried_all_sets=len(candidates) <= MAX_FOR_ALL_SETS,
        )
        if passing is None:
            return cause
        choices = tuple(_other_choices(own, passing))
        return cause._replace(passing_seed=passing.seed, other_choices=choices, not_passed=passing.not_passed(name))

    def _try_seeds(self, name: str) -> tuple[list[Trial], Trial | None]:
        """Return the runs of the whole scenario in which the verdict fails, and the first in which it passes."""
        failing, passing = [], None
        for seed in range(self.result.seed, self.result.seed + SEEDS_TRIED + 1):
            whole = self._trial(seed, None, lambda: self.result.scenario)
            if whole.state_of(name) is FAIL:
                failing.append(whole)
            elif passing is None and whole.state_of(name) is PASS:
                passing = whole
            if len(failing) == (SEEDS_WANTED if passing is None else SEEDS_WANTED_IF_FLAKY):
                break
        return failing, passing

    def _state_without(self, name: str, whole: Trial, chosen: Chosen, named: set[int]) -> State:
        """Return the verdict's state without the entries, or UNKNOWN if others would be missing too."""
        reduced = self._without(name, whole, chosen)
        if not named <= {entry.index for entry in reduced.scenario.timeline}:
            return FAIL  # the expectation names a repair of the fault
        state = reduced.state_of(name)
        return UNKNOWN if state is PASS and _left_out(whole, reduced) else state

    def _without(self, name: str, whole: Trial, chosen: Chosen) -> Trial:
        """Run without these entries, and without the later ones that then cannot take place.

        An earlier entry whose `when` no longer fires gets the time that it had. A moment that no longer comes is
        removed, unless the verdict needs it.
        """
        later, positions = whole.later_than(name), {entry.position for entry in chosen}
        named = {p for e in whole.scenario.expect if e.text == name for p in premises(whole.scenario, e)}
        fixed: list[str] = []
        while True:
            trial = self._repeat(whole, positions, fixed)
            lost = _left_out(whole, trial)
            if trial.state_of(name) is UNKNOWN:
                lost += (entry for entry in trial.scenario.timeline if entry.label in trial.entries.not_fired)
            moments = {entry.index for entry in lost if entry.names_moment} - named
            lost = [entry for entry in lost if not entry.names_moment]
            waiting = [e.label for e in lost if e.when and e.index not in later and e.label in trial.entries.not_fired]
            if moments:
                positions |= moments
            elif waiting := [label for label in waiting if label in whole.entries.began and label not in fixed]:
                fixed.append(min(waiting, key=whole.entries.began.__getitem__))
            elif further := later.intersection(entry.index for entry in lost):
                positions |= further
            else:
                return trial

    def _repeat(self, whole: Trial, positions: set[int], fixed: list[str]) -> Trial:
        def reduced() -> Scenario:
            removed = with_their_repairs(whole.scenario, whole.entries, positions)
            scenario = without(whole.scenario, whole.entries, removed)
            for entry in [entry for entry in scenario.timeline if entry.label in fixed]:
                scenario = without_condition(scenario, whole.entries, entry)
            return scenario.copy_with(earliest_end=whole.ended_at)

        return self._trial(whole.seed, ("without", frozenset(positions), tuple(fixed), whole.ended_at), reduced)

    def _confirm(self, name: str, whole: Trial, chosen: Chosen) -> Removal | None:
        """Describe the run of the file as a user would edit it. Return None if the verdict fails there."""
        reduced, positions = self._without(name, whole, chosen), {entry.position for entry in chosen}
        written, remaining = whole.scenario.timeline, {entry.label: entry for entry in reduced.scenario.timeline}
        moved = [e for e in written if e.label in remaining and not e.is_drawn and remaining[e.label].at != e.at]
        kept_times = [(e, reduced.entries.began[e.label]) for e in moved if e.label in reduced.entries.began]
        left = {entry.index for entry in remaining.values()}
        gone = (entry for entry in written_entries(whole.scenario) if entry.position not in left)
        dropped = {e.index for e in whole.scenario.expect} - {e.index for e in reduced.scenario.expect}
        times = tuple((entry.label, at) for entry, at in kept_times)
        error = ""
        try:
            change = "edited", frozenset(left), frozenset(dropped), times
            edited = self._trial(whole.seed, change, lambda: as_edited(whole.scenario, reduced.scenario, kept_times))
        except ScenarioError as refusal:
            edited, error = reduced, refusal.problems[0].message
        if edited.state_of(name) is FAIL:
            return None
        is_undecided = edited.state_of(name) is UNKNOWN
        judged = reduced if is_undecided else edited
        others = judged.not_passed(name)
        new_failures = tuple(n for n in others if judged.state_of(n) is FAIL and whole.state_of(n) is not FAIL)
        return Removal(
            entries=chosen,
            kept_times=times,
            repairs=tuple(entry.name for entry in gone if entry.position not in positions),
            caveat=next((verdict.caveat for verdict in judged.verdicts if verdict.name == name), ""),
            new_failures=new_failures,
            not_passed=tuple(other for other in others if other not in new_failures),
            expectations=tuple(e.text for e in whole.scenario.expect if e.index in dropped),
            duration=reduced.ended_at if is_undecided else None,
            error=error,
        )

    def _trial(self, seed: int, change: Hashable, changed: Callable[[], Scenario]) -> Trial:
        """Return the run of the scenario that `changed` builds and `change` identifies. Each is run only once."""
        if (seed, change) not in self._trials:
            self._trials[seed, change] = self._shortest_run(changed(), seed, change)
        return self._trials[seed, change]

    def _shortest_run(self, scenario: Scenario, seed: int, change: Hashable) -> Trial:
        """Return a short run if it has all the failures for good, and otherwise the whole one."""
        duration, events_left = scenario.duration or 0, self.events_left
        may_act_late = scenario.has_rates or scenario.has_rounds or scenario.components
        if duration > 4 * self._short_duration and not may_act_late:
            short = self._judged_run(scenario.copy_with(duration=self._short_duration), seed, change)
            if short.settled_at(self._failures) < short.ended_at:
                return short._replace(scenario=short.scenario.copy_with(duration=duration), ended_at=duration)
            self.events_left = events_left  # a vain attempt must not make the search give up sooner
        runs_to_come = SEEDS_WANTED + 1 - len(self._trials)  # a search needs its seeds, and at least one removal
        if runs_to_come * self.result.sim_events > 2 * self.events_left:
            raise TooMuchWork
        return self._judged_run(scenario, seed, change)

    def _judged_run(self, scenario: Scenario, seed: int, change: Hashable) -> Trial:
        """Run a scenario, and judge it as the original run was judged, but without the blame of components."""
        original, events_left, key = self.result, self.events_left, (seed, change, scenario.duration)
        if original.sim_events > 2 * self.events_left:
            raise TooMuchWork  # it would hardly finish, even without gossip
        if key in self._known and self._known[key][1] <= events_left:
            trial, events = self._known[key]
            self.events_left -= events
            return trial
        collect_finished_run()
        result = self._run(scenario, seed, gossip=original.is_strict)  # only gossip shows some caveats
        trial = Trial.of(replace(result, strict=original.strict, further_judge=original.further_judge))
        self._known[key] = trial, events_left - self.events_left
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


def _causes_by_size(entries: list[WrittenEntry], is_cause: Callable[[Chosen], bool]) -> Iterator[list[Chosen]]:
    """Yield the sets that are causes, smallest first. The work grows only linearly with many entries."""
    has_many = len(entries) > MAX_FOR_ALL_SETS
    for size in [1] if has_many else range(1, len(entries) + 1):
        yield list(filter(is_cause, combinations(entries, size)))
    needed = tuple(entries)
    if has_many and is_cause(needed):
        for entry in reversed(entries):
            fewer = tuple(other for other in needed if other != entry)
            if is_cause(fewer):
                needed = fewer
        yield [needed]


def _left_out(whole: Trial, reduced: Trial) -> list[TimelineEntry]:
    """Return the remaining entries that no longer take place. How often a fault with a rate strikes may change."""
    labels = whole.took_place() - reduced.took_place()
    return [entry for entry in reduced.scenario.timeline if entry.label in labels and entry.rate is None]


def _other_choices(failing: Trial, passing: Trial) -> Iterator[str]:
    for (label, key), value in passing.choices.items():
        own = failing.choices.get((label, key), value)
        if own != value:
            yield f"`{label}` {'hits' if key == 'target' else f'has `{key}`'} {value} instead of {own}"
