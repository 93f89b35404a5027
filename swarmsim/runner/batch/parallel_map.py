"""Maps a function over items in worker processes, and yields the results in the order of the items.

`test`, `survive`, `explore`, the crash matrix and sweeps all use this loop. It hides the number of processes and
whether they belong to a Dask cluster. If a process dies, its unfinished items are retried, so no result is lost.
"""

import pickle
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence, Sized
from concurrent.futures import Executor, Future, ProcessPoolExecutor, wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from .fingerprint import ScenarioLoader
from .pickling import call_serialized, serialize
from .processes import available_processors, worker_pool, workers_are_forked

#: An item that kills its process this many times when run alone gets its result from `on_crash`.
MAX_CRASHES = 2
#: How many results per process may wait for an earlier, slower item. This bounds memory use.
MAX_BUFFERED_PER_JOB = 500


@dataclass
class _StartedItem[T, R]:
    item: T
    results: list[R]  # empty until the item is done


class ParallelMap[T, R]:
    """A single-use iterable of `work(item)` for each item.

    `on_crash` returns the result for an item that keeps killing its process. `cached` returns an earlier result, or
    None if the item must be run. `jobs` is the number of processes, by default one per processor. Each process calls
    `prepare` first. No new item starts after `limit` seconds. `loaders` and `code` are the scenarios and user functions
    that `work` uses; Dask workers must have the same versions. If `pool` is given, it is used instead of new processes,
    and the caller closes it.
    """

    def __init__(
        self,
        work: Callable[[T], R],
        items: Iterable[T],
        on_crash: Callable[[T], R],
        jobs: int | None,
        cached: Callable[[T], R | None] | None = None,
        prepare: Callable[[], object] | None = None,
        limit: float | None = None,
        *,
        loaders: Sequence[ScenarioLoader] = (),
        code: Sequence[Any] = (),
        pool: Executor | None = None,
    ) -> None:
        self.work = work
        self.items = iter(items)
        self.on_crash = on_crash
        self.jobs = jobs or available_processors()
        if isinstance(items, Sized):
            self.jobs = max(1, min(self.jobs, len(items)))
        self.loaders, self.code, self.pool = loaders, code, pool
        self.cached = cached
        self.prepare = prepare
        self.deadline = None if limit is None else time.monotonic() + limit
        self._started: deque[_StartedItem[T, R]] = deque()  # in order, until their results have been yielded

    def __iter__(self) -> Iterator[R]:
        while True:
            with self._new_pool(self.jobs) if self.pool is None else nullcontext(self.pool) as pool:
                try:
                    yield from self._run_in_pool(pool)
                    return
                except BrokenProcessPool:
                    # A process died: retry the unfinished items below, then continue in a new pool.
                    self.pool = None
            for started in self._started:
                if not started.results:
                    started.results.append(self._run_alone(started.item))

    def _new_pool(self, number: int) -> AbstractContextManager[Executor]:
        return worker_pool(number, self.prepare, self.loaders, self.code)

    def _run_in_pool(self, pool: Executor) -> Iterator[R]:
        running: dict[Future[R], list[R]] = {}  # each future, with the list that receives its result
        has_more = True
        while True:
            while has_more and len(running) < 2 * self.jobs and len(self._started) < MAX_BUFFERED_PER_JOB * self.jobs:
                is_in_time = self.deadline is None or time.monotonic() <= self.deadline
                has_more = self._start_next(pool, running) if is_in_time else False
            while self._started and self._started[0].results:
                yield self._started.popleft().results[0]
            if not running and not has_more:
                return
            for future in wait(running, return_when="FIRST_COMPLETED").done:
                running[future].append(self._result(pool, future))
                del running[future]

    def _start_next(self, pool: Executor, running: dict[Future[R], list[R]]) -> bool:
        """Start the next item, or look up its cached result. Return False if there are no more items."""
        for item in self.items:
            cached = self.cached(item) if self.cached else None
            results = [] if cached is None else [cached]
            self._started.append(_StartedItem(item, results))
            if cached is None:
                running[self._submit(pool, item)] = results
            return True
        return False

    def _submit(self, pool: Executor, item: T) -> Future[Any]:
        if not isinstance(pool, ProcessPoolExecutor):
            return pool.submit(self.work, item)
        is_just_forked = pool is not self.pool and workers_are_forked()
        return pool.submit(call_serialized, serialize(partial(self.work, item), prefers_names=is_just_forked))

    def _result(self, pool: Executor, future: Future[Any]) -> R:
        result: R = pickle.loads(future.result()) if isinstance(pool, ProcessPoolExecutor) else future.result()
        return result

    def _run_alone(self, item: T) -> R:
        """Retry an item in its own process, to find out whether it was the one that broke the pool."""
        for _ in range(MAX_CRASHES):
            with self._new_pool(1) as pool, suppress(BrokenProcessPool):
                return self._result(pool, self._submit(pool, item))
        return self.on_crash(item)
