"""One scenario under many seeds, in parallel: a measure of each run, in the order of the seeds.

A worker process gets the scenario as its words and builds it once, then runs seed after seed; back comes what was
measured, never a trace. The result does not depend on how many workers there are.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from .measure import Measure

if TYPE_CHECKING:
    from concurrent.futures import Executor

    from ..batch.fingerprint import Load
    from ..scenario.loader import Scenario

T = TypeVar("T")
Factory = Callable[[], Measure[T]]
Progress = Callable[[int, int], None]  # runs done, of how many

#: Runs that a worker does at a stretch: enough to forget the cost of asking it, few enough to see progress.
CHUNK = 25


def sweep(
    scenario: Scenario,
    seeds: Sequence[int],
    measure: Factory[T],
    *,
    pool: Executor | None = None,
    workers: int | None = None,
    progress: Progress | None = None,
) -> list[T]:
    """The measure of a run under each seed, in their order.

    `pool`: an executor of processes to use again and again (`workers_pool`); else one is made of `workers` processes
    (default: as many as there are processors); with `workers=1` all is done in this process.
    """
    work = partial(_measured, scenario.words, scenario.file, measure)
    load = partial(type(scenario).of_words, scenario.words, scenario.file)
    return spread(work, seeds, pool=pool, workers=workers, progress=progress, loads=[load])


def spread(
    work: Callable[[Sequence[int]], list[T]],
    seeds: Sequence[int],
    *,
    pool: Executor | None = None,
    workers: int | None = None,
    progress: Progress | None = None,
    loads: Sequence[Load] = (),
) -> list[T]:
    """What `work` finds for each seed, in their order; it gets some of them at a time."""
    from ..batch.in_order import InOrder
    from ..batch.processes import processors

    chunks = [seeds[i : i + CHUNK] for i in range(0, len(seeds), CHUNK)]
    here = pool is None and min(workers or processors(), len(chunks)) <= 1
    jobs = workers if pool is None else getattr(pool, "_max_workers", None)
    found: list[T] = []
    for values in map(work, chunks) if here else InOrder(work, chunks, _died, jobs, loads=loads, pool=pool):
        found += values
        if progress is not None:
            progress(len(found), len(seeds))
    return found


def _died(seeds: Sequence[int]) -> list[Any]:
    hint = 'On macOS and Windows, a script must start its runs under `if __name__ == "__main__":`'
    raise RuntimeError(f"the process that ran seeds {seeds[0]} to {seeds[-1]} died repeatedly. {hint}")


def workers_pool(workers: int | None = None) -> AbstractContextManager[Executor]:
    """Processes for several sweeps, one after the other."""
    from ..batch.processes import pool_of, processors

    return pool_of(workers or processors())


# ---- in a worker -----------------------------------------------------------------------------------------

_built: dict[str, Any] = {}  # the scenario that this process built last, and the words of it


def _measured(words: dict[str, Any], file: str, measure: Factory[T], seeds: Sequence[int]) -> list[T]:
    from ..runner.run import run

    scenario = _scenario(words, file)
    found = []
    for seed in seeds:
        one = measure()
        run(scenario, seed, until=one.hear)
        found.append(one.value())
    return found


def _scenario(words: dict[str, Any], file: str) -> Scenario:
    from ..scenario.loader import Scenario

    if _built.get("words") != words or _built.get("file") != file:
        _built.update(words=words, file=file, scenario=Scenario.of_words(words, file))
    scenario: Scenario = _built["scenario"]
    return scenario
