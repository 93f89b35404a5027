"""Runs one scenario with many seeds in parallel, and returns one measured value per seed.

A worker process receives the scenario as plain data, builds it, and runs a chunk of seeds with it. It returns only
the measured values, never a trace. The result does not depend on the number of workers.
"""

import inspect
import os
from annotationlib import Format
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Executor
from contextlib import AbstractContextManager
from functools import partial
from typing import TYPE_CHECKING, Any

from swarmsim.scenario.options.arguments import check_callbacks, read_count, wrong_argument
from swarmsim.scenario.options.seeds import Seeds, read_seeds
from .measure import Measure

if TYPE_CHECKING:
    from swarmsim.runner.batch.fingerprint import ScenarioLoader
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario

type Factory[T] = Callable[[], Measure[T]]
Progress = Callable[[int, int], None]  # called with the number of finished runs and the total

#: Seeds per job: enough to make the overhead of a job negligible, and few enough to show progress.
CHUNK_SIZE = 25


def sweep[T](
    scenario: Scenario | str | os.PathLike[str],
    seeds: Seeds,
    measure: Factory[T] | Callable[[Result], T],
    *,
    pool: Executor | None = None,
    jobs: int | None = None,
    progress: Progress | None = None,
) -> list[T]:
    """Run the scenario with each seed, and return the measured values in the order of the seeds.

    `scenario` may also be a file or an example. `seeds` are integers, or text such as "1..100". `measure` is a function
    of a `Result`, or a class or function without arguments that creates a `Measure` for each run.

    `pool` is an executor to reuse, such as a `ProcessPoolExecutor`. Otherwise `jobs` processes are started, by
    default one per processor. With `jobs=1`, everything runs in this process.
    """
    from swarmsim.scenario.run_spec import read_scenario

    scenario = read_scenario(scenario)
    jobs = None if jobs is None else read_count(jobs, "jobs")
    check_callbacks(progress=progress)
    if pool is not None and not hasattr(pool, "submit"):
        raise wrong_argument("pool", pool, "an executor")
    load: ScenarioLoader
    if _takes_arguments(measure, 0):
        load = partial(type(scenario).from_data, scenario.data, scenario.file)
        work = partial(_measure_events, load, measure)
    elif _takes_arguments(measure, 1):
        from .grid import spec_of

        load = spec_of(scenario, ()).load  # keeps the options that affect the verdicts
        work = partial(_measure_results, load, measure)
    else:
        raise wrong_argument("measure", measure, "a function of a Result, or a function that creates a Measure")
    return map_seeds(work, read_seeds(seeds), pool=pool, jobs=jobs, progress=progress, loaders=[load])


def _takes_arguments(function: Any, count: int) -> bool:
    try:
        inspect.signature(function, annotation_format=Format.FORWARDREF).bind(*range(count))
    except TypeError:
        return False
    except ValueError:  # a built-in without a signature, such as `bool`
        return count == 1
    return True


def map_seeds[T](
    work: Callable[[Sequence[int]], list[T]],
    seeds: Sequence[int],
    *,
    pool: Executor | None = None,
    jobs: int | None = None,
    progress: Progress | None = None,
    loaders: Sequence[ScenarioLoader] = (),
) -> list[T]:
    """Call `work` on chunks of the seeds in parallel, and return one value per seed, in order."""
    from swarmsim.runner.batch.parallel_map import ParallelMap
    from swarmsim.runner.batch.processes import available_processors

    chunks = [seeds[i : i + CHUNK_SIZE] for i in range(0, len(seeds), CHUNK_SIZE)]
    in_process = pool is None and min(jobs or available_processors(), len(chunks)) <= 1
    jobs = jobs if pool is None else getattr(pool, "_max_workers", None)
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


def workers_pool(jobs: int | None = None) -> AbstractContextManager[Executor]:
    """Return a pool of processes that several sweeps can use in turn."""
    from swarmsim.runner.batch.processes import available_processors, worker_pool

    return worker_pool(jobs or available_processors())


# ---- in a worker -----------------------------------------------------------------------------------------


def _measure_events(load: ScenarioLoader, measure: Callable[..., Any], seeds: Sequence[int]) -> list[Any]:
    from swarmsim.runner.run import run

    scenario = load()
    results = []
    for seed in seeds:
        instance = measure()
        run(scenario, seed, until=instance.on_event)
        results.append(instance.value())
    return results


def _measure_results(load: ScenarioLoader, measure: Callable[..., Any], seeds: Sequence[int]) -> list[Any]:
    from ..judged_run import run

    scenario = load()
    return [measure(run(scenario, seed)) for seed in seeds]
