"""Defines the tested cause of a failure as data. `runner.causes` finds it (docs/checks.md#the-cause-of-a-failure)."""

from __future__ import annotations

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
    repairs: tuple[str, ...] = ()  # the entries that only end their faults, and were removed too
    caveat: str = ""
    new_failures: tuple[str, ...] = ()  # the names of the verdicts that fail only without the entries


class Cause(NamedTuple):
    """The timeline entries that make a verdict fail, found by repeating the run without them."""

    #: The smallest removals that help, of which any one will do. None if the cause was not tested.
    removals: tuple[Removal, ...] | None = None
    seeds: tuple[int, ...] = ()  # the failing seeds with which every removal was tried, starting with the run's own
    premises: tuple[WrittenEntry, ...] = ()  # the entries that the expectation names, which are never removed
    passing_seed: int | None = None  # a seed with which the verdict passes although nothing is removed
    other_choices: tuple[str, ...] = ()  # how the timeline's choices differ with that seed
    error: str = ""  # the exception that a repetition raised. Otherwise, a cause that was not tested is too much work

    @property
    def passes_without(self) -> list[list[str]] | None:
        """The alternatives, each as a list of entries' names. Empty if no removal helps, and None if not tested."""
        if self.removals is None:
            return None
        return [[entry.name for entry in removal.entries] for removal in self.removals]
