"""Maps a function over items in worker processes, and yields the results in the order of the items.

`test`, `survive`, `explore`, the crash matrix and sweeps all use this loop. It hides the number of processes and
whether they belong to a Dask cluster. If a process dies, its unfinished items are retried, so no result is lost.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence, Sized
from concurrent.futures import Executor, Future, wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import Any, Generic, TypeVar

from .fingerprint import Load
from .processes import pool_of, processors

T = TypeVar("T")
R = TypeVar("R")

#: An item that kills its process this many times when run alone gets its result from `on_crash`.
DEATHS = 2
#: How many results per process may wait for an earlier, slower item. This bounds memory use.
AHEAD = 500


class InOrder(Generic[T, R]):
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
        loads: Sequence[Load] = (),
        code: Sequence[Any] = (),
        pool: Executor | None = None,
    ) -> None:
        self.work = work
        self.given = iter(items)
        self.died = on_crash
        self.jobs = jobs or processors()
        if isinstance(items, Sized):
            self.jobs = max(1, min(self.jobs, len(items)))
        self.loads, self.code, self.pool = loads, code, pool
        self.known = cached
        self.prepare = prepare
        self.until = None if limit is None else time.monotonic() + limit
        self._begun: deque[tuple[T, list[R]]] = deque()  # each item, with a list that receives its result

    def __iter__(self) -> Iterator[R]:
        while True:
            with self._processes(self.jobs) if self.pool is None else nullcontext(self.pool) as pool:
                try:
                    yield from self._in_pool(pool)
                    return
                except BrokenProcessPool:
                    self.pool = None
            for item, result in self._begun:
                if not result:
                    result.append(self._alone(item))

    def _processes(self, number: int) -> AbstractContextManager[Executor]:
        return pool_of(number, self.prepare, self.loads, self.code)

    def _in_pool(self, pool: Executor) -> Iterator[R]:
        running: dict[Future[R], list[R]] = {}
        has_more = True
        while True:
            while has_more and len(running) < 2 * self.jobs and len(self._begun) < AHEAD * self.jobs:
                has_more = (self.until is None or time.monotonic() <= self.until) and self._begin(pool, running)
            while self._begun and self._begun[0][1]:
                yield self._begun.popleft()[1][0]
            if not running and not has_more:
                return
            for future in wait(running, return_when="FIRST_COMPLETED").done:
                running[future].append(future.result())
                del running[future]

    def _begin(self, pool: Executor, running: dict[Future[R], list[R]]) -> bool:
        """Start the next item, or look up its cached result. Return False if there are no more items."""
        for item in self.given:
            cached = self.known(item) if self.known else None
            result = [] if cached is None else [cached]
            self._begun.append((item, result))
            if cached is None:
                running[pool.submit(self.work, item)] = result
            return True
        return False

    def _alone(self, item: T) -> R:
        """Retry an item in its own process, to find out whether it was the one that broke the pool."""
        for _ in range(DEATHS):
            with self._processes(1) as pool, suppress(BrokenProcessPool):
                return pool.submit(self.work, item).result()
        return self.died(item)


__all__ = ["InOrder"]
