"""Runs one scenario with many seeds in parallel, and returns one measured value per seed.

A worker process receives the scenario as plain data, builds it once, and runs one seed after another. It returns only
the measured values, never a trace. The result does not depend on the number of workers.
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
Progress = Callable[[int, int], None]  # called with the number of finished runs and the total

#: Seeds per job: enough to make the overhead of a job negligible, and few enough to show progress.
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
    """Run the scenario with each seed, and return the measured values in the order of the seeds.

    `pool` is an executor to reuse, such as one from `workers_pool`. Otherwise `workers` processes are started, by
    default one per processor. With `workers=1`, everything runs in this process.
    """
    work = partial(_measured, scenario.data, scenario.file, measure)
    load = partial(type(scenario).from_data, scenario.data, scenario.file)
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
    """Call `work` on chunks of the seeds in parallel, and return one value per seed, in order."""
    from ..batch.in_order import InOrder
    from ..batch.processes import processors

    chunks = [seeds[i : i + CHUNK] for i in range(0, len(seeds), CHUNK)]
    in_process = pool is None and min(workers or processors(), len(chunks)) <= 1
    jobs = workers if pool is None else getattr(pool, "_max_workers", None)
    results: list[T] = []
    for values in map(work, chunks) if in_process else InOrder(work, chunks, _died, jobs, loads=loads, pool=pool):
        results += values
        if progress is not None:
            progress(len(results), len(seeds))
    return results


def _died(seeds: Sequence[int]) -> list[Any]:
    hint = 'On macOS and Windows, a script must start its runs under `if __name__ == "__main__":`'
    raise RuntimeError(f"the process that ran seeds {seeds[0]} to {seeds[-1]} died repeatedly. {hint}")


def workers_pool(workers: int | None = None) -> AbstractContextManager[Executor]:
    """Return a pool of processes that several sweeps can use in turn."""
    from ..batch.processes import pool_of, processors

    return pool_of(workers or processors())


# ---- in a worker -----------------------------------------------------------------------------------------

_built: dict[str, Any] = {}  # the scenario that this process built last, and its source data


def _measured(data: dict[str, Any], file: str, measure: Factory[T], seeds: Sequence[int]) -> list[T]:
    from ..runner.run import run

    scenario = _scenario(data, file)
    results = []
    for seed in seeds:
        instance = measure()
        run(scenario, seed, until=instance.hear)
        results.append(instance.value())
    return results


def _scenario(data: dict[str, Any], file: str) -> Scenario:
    from ..scenario.loader import Scenario

    if _built.get("words") != data or _built.get("file") != file:
        _built.update(words=data, file=file, scenario=Scenario.from_data(data, file))
    scenario: Scenario = _built["scenario"]
    return scenario
