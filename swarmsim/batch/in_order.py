"""Work done in many processes, its results in the order in which it was given; a process that dies loses nothing.

This is the only parallel loop: `test`, `survive`, `explore`, the crash matrix and sweeps all use it. None of them knows
how many processes there are, whether these belong to a Dask cluster, or that one died.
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

#: Work that has ended its process this often, when run alone, gets the result of `died`.
DEATHS = 2
#: Results per process that may wait for an earlier, slower one: this bounds the memory.
AHEAD = 500


class InOrder(Generic[T, R]):
    """`for result in InOrder(work, given, died, jobs): ...`, once.

    `died`: the result of what always ends its process. `known`: a result from before, None where there is none.
    `jobs`: the number of processes; None: one per processor.
    `prepare`: what each process does first. `limit`: seconds after which nothing more is begun.
    `loads`, `code`: the scenarios and the user's functions that the work uses; a Dask worker must see the same ones.
    `pool`: an executor to use instead of new processes; the caller closes it.
    """

    def __init__(
        self,
        work: Callable[[T], R],
        given: Iterable[T],
        died: Callable[[T], R],
        jobs: int | None,
        known: Callable[[T], R | None] | None = None,
        prepare: Callable[[], object] | None = None,
        limit: float | None = None,
        *,
        loads: Sequence[Load] = (),
        code: Sequence[Any] = (),
        pool: Executor | None = None,
    ) -> None:
        self.work = work
        self.given = iter(given)
        self.died = died
        self.jobs = jobs or processors()
        if isinstance(given, Sized):
            self.jobs = max(1, min(self.jobs, len(given)))
        self.loads, self.code, self.pool = loads, code, pool
        self.known = known
        self.prepare = prepare
        self.until = None if limit is None else time.monotonic() + limit
        self._begun: deque[tuple[T, list[R]]] = deque()  # with its result, as soon as that is there

    def __iter__(self) -> Iterator[R]:
        while True:
            with self._processes(self.jobs) if self.pool is None else nullcontext(self.pool) as pool:
                try:
                    yield from self._in_pool(pool)
                    return
                except BrokenProcessPool:
                    self.pool = None
            for one, result in self._begun:
                if not result:
                    result.append(self._alone(one))

    def _processes(self, number: int) -> AbstractContextManager[Executor]:
        return pool_of(number, self.prepare, self.loads, self.code)

    def _in_pool(self, pool: Executor) -> Iterator[R]:
        running: dict[Future[R], list[R]] = {}
        more = True
        while True:
            while more and len(running) < 2 * self.jobs and len(self._begun) < AHEAD * self.jobs:
                more = (self.until is None or time.monotonic() <= self.until) and self._begin(pool, running)
            while self._begun and self._begun[0][1]:
                yield self._begun.popleft()[1][0]
            if not running and not more:
                return
            for future in wait(running, return_when="FIRST_COMPLETED").done:
                running[future].append(future.result())
                del running[future]

    def _begin(self, pool: Executor, running: dict[Future[R], list[R]]) -> bool:
        """The next one; is there one?"""
        for one in self.given:
            known = self.known(one) if self.known else None
            result = [] if known is None else [known]
            self._begun.append((one, result))
            if known is None:
                running[pool.submit(self.work, one)] = result
            return True
        return False

    def _alone(self, one: T) -> R:
        """One of those under way has ended its process: which, is seen when each runs alone."""
        for _ in range(DEATHS):
            with self._processes(1) as pool, suppress(BrokenProcessPool):
                return pool.submit(self.work, one).result()
        return self.died(one)


__all__ = ["InOrder"]
