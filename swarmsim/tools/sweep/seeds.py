"""Runs one scenario with many seeds in parallel, and returns one measured value per seed.

A worker process receives the scenario as plain data, builds it once, and runs one seed after another. It returns only
the measured values, never a trace. The result does not depend on the number of workers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from swarmsim._compat import method_of
from .measure import Measure

if TYPE_CHECKING:
    from concurrent.futures import Executor

    from swarmsim.runner.batch.fingerprint import ScenarioLoader
    from swarmsim.scenario.loader import Scenario

T = TypeVar("T")
Factory = Callable[[], Measure[T]]
Progress = Callable[[int, int], None]  # called with the number of finished runs and the total

#: Seeds per job: enough to make the overhead of a job negligible, and few enough to show progress.
CHUNK_SIZE = 25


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

    `pool` is an executor to reuse, such as a `ProcessPoolExecutor`. Otherwise `workers` processes are started, by
    default one per processor. With `workers=1`, everything runs in this process.
    """
    work = partial(_measure_seeds, scenario.data, scenario.file, measure)
    load = partial(type(scenario).from_data, scenario.data, scenario.file)
    return map_seeds(work, seeds, pool=pool, workers=workers, progress=progress, loaders=[load])


def map_seeds(
    work: Callable[[Sequence[int]], list[T]],
    seeds: Sequence[int],
    *,
    pool: Executor | None = None,
    workers: int | None = None,
    progress: Progress | None = None,
    loaders: Sequence[ScenarioLoader] = (),
) -> list[T]:
    """Call `work` on chunks of the seeds in parallel, and return one value per seed, in order."""
    from swarmsim.runner.batch.parallel_map import ParallelMap
    from swarmsim.runner.batch.processes import available_processors

    chunks = [seeds[i : i + CHUNK_SIZE] for i in range(0, len(seeds), CHUNK_SIZE)]
    in_process = pool is None and min(workers or available_processors(), len(chunks)) <= 1
    jobs = workers if pool is None else getattr(pool, "_max_workers", None)
    if in_process:
        outputs: Iterable[list[T]] = map(work, chunks)
    else:
        outputs = ParallelMap(work, chunks, _raise_worker_died, jobs, loaders=loaders, pool=pool)
    results: list[T] = []
    for values in outputs:
        results += values
        if progress is not None:
            progress(len(results), len(seeds))
    return results


def _raise_worker_died(seeds: Sequence[int]) -> list[Any]:
    hint = 'On macOS and Windows, a script must start its runs under `if __name__ == "__main__":`'
    raise RuntimeError(f"the process that ran seeds {seeds[0]} to {seeds[-1]} died repeatedly. {hint}")


def workers_pool(workers: int | None = None) -> AbstractContextManager[Executor]:
    """Return a pool of processes that several sweeps can use in turn."""
    from swarmsim.runner.batch.processes import available_processors, worker_pool

    return worker_pool(workers or available_processors())


# ---- in a worker -----------------------------------------------------------------------------------------

_scenario_cache: dict[str, Any] = {}  # the scenario that this process built last, and its source data


def _measure_seeds(data: dict[str, Any], file: str, measure: Factory[T], seeds: Sequence[int]) -> list[T]:
    from swarmsim.runner.run import run

    scenario = _cached_scenario(data, file)
    results = []
    for seed in seeds:
        instance = measure()
        run(scenario, seed, until=method_of(instance, "Measure", "on_event"))
        results.append(instance.value())
    return results


def _cached_scenario(data: dict[str, Any], file: str) -> Scenario:
    from swarmsim.scenario.loader import Scenario

    if _scenario_cache.get("data") != data or _scenario_cache.get("file") != file:
        _scenario_cache.update(data=data, file=file, scenario=Scenario.from_data(data, file))
    scenario: Scenario = _scenario_cache["scenario"]
    return scenario
