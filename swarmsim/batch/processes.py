"""Worker processes for many runs, which never outlive the wish for them.

A pool of `concurrent.futures` would go on after Ctrl-C with all the runs it was given, and its processes would wait for
ever if ours was killed. Here Ctrl-C is heard by our process alone, which ends the others at once, whatever they do; and
each of them watches for our end.

Inside `with on_dask(address):` all runs go to a Dask cluster instead; whoever asks for a pool need not know.
"""

from __future__ import annotations

import gc
import multiprocessing
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, Future, ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing.connection import wait
from typing import Any

from ..compose.reader import _PIPED, take_standard_input
from .fingerprint import Load

#: Python allows no more processes in one pool on Windows.
MAX_ON_WINDOWS = 61

_clusters: list[Any] = []  # the client of the Dask cluster that is in use


@contextmanager
def on_dask(address: str | None) -> Iterator[None]:
    """Use the cluster of this scheduler for all pools; None: this machine."""
    if address is None:
        yield
        return
    from .dask_pool import connected

    with connected(address) as client:
        _clusters.append(client)
        try:
            yield
        finally:
            _clusters.remove(client)


def processors() -> int:
    """How many runs can go on at once: one on each processor that this process may use, or on each Dask worker."""
    if _clusters:
        return max(1, len(_clusters[-1].nthreads()))
    if hasattr(os, "sched_getaffinity"):
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1


@contextmanager
def pool_of(
    processes: int, prepare: Callable[[], object] | None = None, loads: Sequence[Load] = (), code: Sequence[Any] = ()
) -> Iterator[Executor]:
    """So many processes to give runs to; they are gone when the block is left, at once if by an exception.

    Each of them calls `prepare` first. On a Dask cluster there are as many as it has, and each checks that
    it sees the same files and source code behind `loads` and `code` (see `fingerprint`).
    """
    pool: Executor
    if _clusters:
        from .dask_pool import DaskPool

        pool = DaskPool(_clusters[-1], prepare, loads, code, piped_input())
    elif sys.platform == "emscripten":
        pool = _InThisProcess(prepare)
    else:
        processes = min(processes, MAX_ON_WINDOWS) if sys.platform == "win32" else processes
        pool = ProcessPoolExecutor(processes, initializer=_begin, initargs=(prepare, piped_input()))
    try:
        yield pool
    except BaseException:
        _end(pool)
        raise
    pool.shutdown()


class _InThisProcess(Executor):
    """For a browser, where Python can start neither processes nor threads."""

    def __init__(self, prepare: Callable[[], object] | None) -> None:
        if prepare is not None:
            prepare()

    def submit(self, work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future: Future[Any] = Future()
        future.set_result(work(*args, **kwargs))
        return future


def piped_input() -> bytes | None:
    """The standard input, if a stack file was read from it."""
    return _PIPED[0] if _PIPED else None


def _end(pool: Executor) -> None:
    """What runs is lost, and what waits is dropped: `shutdown` alone would wait for it."""
    if isinstance(pool, ProcessPoolExecutor):
        for process in list((pool._processes or {}).values()):
            process.kill()
    pool.shutdown(cancel_futures=True)


# ---- in a worker -----------------------------------------------------------------------------------------


def _begin(prepare: Callable[[], object] | None, piped: bytes | None) -> None:
    """Where there is no `fork`, as on macOS and Windows, a worker inherits nothing but these arguments."""
    from ..runner.collector import COLLECT_AFTER

    gc.freeze()  # what is imported stays: the collector need not look at it
    gc.set_threshold(*COLLECT_AFTER)  # between runs, too
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # a terminal sends Ctrl-C to all processes
    parent = multiprocessing.parent_process()
    if parent is not None:
        threading.Thread(target=_watch, args=(parent.sentinel,), daemon=True).start()
    if piped is not None:
        take_standard_input(piped)
    if prepare is not None:
        prepare()


def _watch(parent: int) -> None:
    wait([parent])
    os._exit(1)
