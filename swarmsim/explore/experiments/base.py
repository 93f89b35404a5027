"""What all published experiments share: a template, samples, and a table of ours beside theirs.

An experiment is a scenario file in `scenarios/experiments` whose words are varied in Python (`Scenario.but`), run under
many seeds; or, where the scenario language has no words for it, a function of the seed (`Trial`). `samples` gives what
was measured, curve by curve, for tables and figures alike; `table` sets it beside what was published and says which of
the demands hold.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from functools import cache, cached_property, partial
from textwrap import wrap
from typing import Any, NamedTuple

from ...errors import SwarmsimError
from ...report.columns import aligned
from ...scenario import shipped
from ...scenario.loader import Scenario, load
from ..sweep import Factory, Progress, spread, sweep, workers_pool

#: The templates.
FOLDER = shipped.FOLDER / "scenarios" / "experiments"
WIDTH = 100

#: Curve after curve gets seeds of its own, so that chance does not strike all of them alike.
SEEDS_APART = 1_000_000

Samples = Mapping[str, Sequence[Any]]  # curve -> what was measured in each run
Told = Callable[[str, int, int], None]  # curve, runs done, of how many


class Demand(NamedTuple):
    """What must hold for the experiment to count as reproduced."""

    text: str
    held: bool


@dataclass(frozen=True)
class Table:
    """Ours beside theirs. `notes`: what a reader must know to judge it, such as which numbers were fitted."""

    title: str
    head: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    demands: tuple[Demand, ...]
    notes: tuple[str, ...] = ()

    @property
    def held(self) -> bool:
        return all(demand.held for demand in self.demands)

    def __str__(self) -> str:
        rule = ["-" * max(map(len, column)) for column in zip(self.head, *self.rows, strict=True)]
        lines = [self.title, "", *aligned([self.head, rule, *self.rows], right=True)]
        lines += ["", *(f"{'PASS' if d.held else 'FAIL'}  {d.text}" for d in self.demands)]
        for note in self.notes:
            lines += wrap(note, WIDTH, initial_indent="note: ", subsequent_indent="      ")
        return "\n".join(lines)


class Curve(NamedTuple):
    """One set of runs: a scenario and what is measured of it."""

    name: str
    scenario: Scenario
    measure: Factory[Any]
    share: float = 1.0  # of the runs that are asked for: some curves were published with fewer trials

    def sample(self, seeds: Sequence[int], pool: Executor | None, progress: Progress | None) -> list[Any]:
        return sweep(self.scenario, seeds, self.measure, pool=pool, workers=1, progress=progress)


class Trial(NamedTuple):
    """One set of runs that no scenario can describe: `run` gives what is measured under a seed."""

    name: str
    run: Callable[[int], Any]
    share: float = 1.0

    def sample(self, seeds: Sequence[int], pool: Executor | None, progress: Progress | None) -> list[Any]:
        return spread(partial(_each, self.run), seeds, pool=pool, workers=1, progress=progress)


def _each(run: Callable[[int], Any], seeds: Sequence[int]) -> list[Any]:
    return [run(seed) for seed in seeds]


class Experiment(ABC):
    """One published experiment. `runs`: of each curve, unless the user says another number."""

    id: str
    title: str
    source: str
    runs: int

    @abstractmethod
    def _curves(self) -> Sequence[Curve | Trial]: ...

    @cached_property
    def curves(self) -> Sequence[Curve | Trial]:
        """What is run."""
        return self._curves()

    @abstractmethod
    def table(self, samples: Samples) -> Table:
        """Ours beside theirs."""

    def samples(
        self,
        runs: int | None = None,
        *,
        only: Sequence[str] = (),
        workers: int | None = None,
        told: Told | None = None,
    ) -> dict[str, list[Any]]:
        """What was measured, in the order of the seeds. `only`: names of curves. `workers`: processes, as `sweep`'s."""
        if workers == 1:
            return self._samples(runs, only, None, told)
        with workers_pool(workers) as pool:
            return self._samples(runs, only, pool, told)

    def _samples(
        self, runs: int | None, only: Sequence[str], pool: Executor | None, told: Told | None
    ) -> dict[str, list[Any]]:
        found: dict[str, list[Any]] = {}
        for i, curve in enumerate(self.curves):
            if only and curve.name not in only:
                continue
            first, number = 1 + i * SEEDS_APART, max(1, round((runs or self.runs) * curve.share))
            seeds = range(first, first + number)
            found[curve.name] = curve.sample(seeds, pool, _progress(curve.name, told))
        return found


def _progress(curve: str, told: Told | None) -> Callable[[int, int], None] | None:
    return None if told is None else lambda done, of: told(curve, done, of)


@cache
def template(name: str) -> Scenario:
    """A file of `scenarios/experiments`."""
    path = FOLDER / f"{name}.yaml"
    if not path.exists():
        raise SwarmsimError(f"{path}: no such file; it is available only in a clone of the project")
    return load(path)


def off_by(ours: float, theirs: float) -> str:
    """`+1.2%`."""
    return f"{ours / theirs - 1:+.1%}"


__all__ = ["Curve", "Demand", "Experiment", "Samples", "Table", "Trial", "off_by", "template"]
