"""Defines the tested cause of a failure as data. `runner.causes` finds it (docs/checks.md#the-cause-of-a-failure).

The search removes entries by these rules:

- The other entries keep their random choices, but selectors such as `leader` are resolved again.
- An entry that waited for a removed one keeps its time.
- An entry that began after the verdict was certain is named only if removing earlier ones does not help. If it cannot
  take place after a removal, such as a `rollback`, it is removed too. So is a `recover` or `heal` with its fault.
- An entry that the expectation names is never removed. A runbook or a repeated entry counts as one entry.
- With more than four entries, not all sets are tried, so that the work grows only linearly.
"""

from typing import NamedTuple

from swarmsim.api.values import Micros


class WrittenEntry(NamedTuple):
    """An item of `timeline`. A runbook or a repeated entry is one item."""

    position: int  # its index in `timeline`
    name: str
    line: int


class Removal(NamedTuple):
    """Entries without which a verdict passes, and what else happens in that run."""

    entries: tuple[WrittenEntry, ...]
    kept_times: tuple[tuple[str, Micros], ...] = ()  # the entries whose times depended on them, by label
    repairs: tuple[str, ...] = ()  # the entries that went too, because they end their faults or cannot take place
    caveat: str = ""
    new_failures: tuple[str, ...] = ()  # the names of the verdicts that fail only without the entries
    not_passed: tuple[str, ...] = ()  # the other verdicts that do not pass in that run
    fails_with: tuple[int, ...] = ()  # the seeds with which the removal does not help
    expectations: tuple[str, ...] = ()  # those that name a removed entry, and were removed too
    duration: Micros | None = None  # set if the edited file ends too early to decide the verdict
    error: str = ""  # set if the edited file does not load


class Cause(NamedTuple):
    """The timeline entries that make a verdict fail, found by repeating the run without them."""

    #: Removals that help, and from which no entry can be dropped. Any one will do. None if the cause was not tested.
    removals: tuple[Removal, ...] | None = None
    seeds: tuple[int, ...] = ()  # the failing seeds with which the removals were tried, starting with the run's own
    premises: tuple[WrittenEntry, ...] = ()  # the entries that the expectation names, which are never removed
    passing_seed: int | None = None  # a seed with which the verdict passes although nothing is removed
    other_choices: tuple[str, ...] = ()  # how the timeline's choices differ with that seed
    error: str = ""  # the exception that a repetition raised. Otherwise, a cause that was not tested is too much work
    not_passed: tuple[str, ...] = ()  # the other verdicts that do not pass with `passing_seed`
    lucky: tuple[Removal, ...] = ()  # single entries whose removal helps only with the run's own seed
    undecided: tuple[WrittenEntry, ...] = ()  # the run without each decides nothing
    has_tried_all_sets: bool = True

    @property
    def passes_without(self) -> list[list[str]] | None:
        """The alternatives, each as a list of entries' names. Empty if no removal helps, and None if unknown."""
        if self.removals is None or (self.undecided and not self.removals):
            return None
        return [[entry.name for entry in removal.entries] for removal in self.removals]
