"""Defines the base class of the experiments, which compare simulated results with published ones.

An experiment consists of *curves*: sets of runs that differ only in their seed. Most curves vary a scenario file in
`scenarios/experiments` with `Scenario.but`. If the scenario language cannot express a curve, it is a function of the
seed instead. `samples` returns the measurements for each curve, for both tables and figures. `table` compares them with
the published values.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Executor
from contextlib import nullcontext
from dataclasses import dataclass
from functools import cache, cached_property, partial
from textwrap import wrap
from typing import Any, NamedTuple

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.files import shipped
from swarmsim.scenario.loader import Scenario, load
from swarmsim.text import align_table
from ..sweep.seeds import Factory, Progress, map_seeds, sweep, workers_pool

#: The scenario files that the experiments vary.
FOLDER = shipped.FOLDER / "scenarios" / "experiments"
WIDTH = 100

#: Each curve gets its own range of seeds, so that the curves' random errors are independent.
SEEDS_PER_CURVE = 1_000_000

Samples = Mapping[str, Sequence[Any]]  # by curve name: the measurement of each run
CurveProgress = Callable[[str, int, int], None]  # called with the curve's name, finished runs and total runs


class Criterion(NamedTuple):
    """A condition that must hold for the experiment to count as reproduced."""

    text: str
    held: bool


@dataclass(frozen=True)
class ComparisonTable:
    """Simulated and published results side by side. `notes` lists caveats, such as which numbers were fitted."""

    title: str
    head: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    demands: tuple[Criterion, ...]
    notes: tuple[str, ...] = ()

    @property
    def held(self) -> bool:
        return all(demand.held for demand in self.demands)

    def __str__(self) -> str:
        rule = ["-" * max(map(len, column)) for column in zip(self.head, *self.rows, strict=True)]
        lines = [self.title, "", *align_table([self.head, rule, *self.rows], right=True)]
        lines += ["", *(f"{'PASS' if d.held else 'FAIL'}  {d.text}" for d in self.demands)]
        for note in self.notes:
            lines += wrap(note, WIDTH, initial_indent="note: ", subsequent_indent="      ")
        return "\n".join(lines)


class Curve(NamedTuple):
    """A set of runs, given by a scenario and a measure."""

    name: str
    scenario: Scenario
    measure: Factory[Any]
    run_fraction: float = 1.0  # the fraction of the requested runs to do; some published curves have fewer trials

    def sample(self, seeds: Sequence[int], pool: Executor | None, progress: Progress | None) -> list[Any]:
        return sweep(self.scenario, seeds, self.measure, pool=pool, jobs=1, progress=progress)


class FunctionCurve(NamedTuple):
    """A set of runs that no scenario can describe. `run` returns the measurement for a seed."""

    name: str
    run: Callable[[int], Any]
    run_fraction: float = 1.0

    def sample(self, seeds: Sequence[int], pool: Executor | None, progress: Progress | None) -> list[Any]:
        return map_seeds(partial(_run_seeds, self.run), seeds, pool=pool, jobs=1, progress=progress)


def _run_seeds(run: Callable[[int], Any], seeds: Sequence[int]) -> list[Any]:
    return [run(seed) for seed in seeds]


class Experiment(ABC):
    """One published experiment. `runs` is the default number of runs per curve."""

    id: str
    title: str
    source: str
    runs: int

    @abstractmethod
    def _curves(self) -> Sequence[Curve | FunctionCurve]: ...

    @cached_property
    def curves(self) -> Sequence[Curve | FunctionCurve]:
        return self._curves()

    @abstractmethod
    def table(self, samples: Samples) -> ComparisonTable:
        """Compare the samples with the published results."""

    def samples(
        self,
        runs: int | None = None,
        *,
        only: Sequence[str] = (),
        jobs: int | None = None,
        progress: CurveProgress | None = None,
    ) -> dict[str, list[Any]]:
        """Run the curves, or just those named in `only`, and return their measurements in seed order.

        `jobs` is the number of processes, as in `sweep`.
        """
        samples: dict[str, list[Any]] = {}
        with nullcontext() if jobs == 1 else workers_pool(jobs) as pool:
            for i, curve in enumerate(self.curves):
                if only and curve.name not in only:
                    continue
                first_seed = 1 + i * SEEDS_PER_CURVE
                count = max(1, round((runs or self.runs) * curve.run_fraction))
                on_progress = None if progress is None else partial(progress, curve.name)
                samples[curve.name] = curve.sample(range(first_seed, first_seed + count), pool, on_progress)
        return samples


@cache
def template(name: str) -> Scenario:
    """Load a scenario from `scenarios/experiments`."""
    path = FOLDER / f"{name}.yaml"
    if not path.exists():
        raise SwarmsimError(f"{path}: no such file; it is available only in a clone of the project")
    return load(path)


def format_deviation(measured: float, published: float) -> str:
    """Format the relative difference, such as `+1.2%`."""
    return f"{measured / published - 1:+.1%}"
