"""Creates pools of worker processes that never outlive the parent process.

A plain `concurrent.futures` pool would finish all submitted runs after Ctrl-C, and its workers would wait forever if
the parent were killed. Here only the parent handles Ctrl-C, and sends SIGTERM to the workers. That ends a worker
immediately, unless it is running a user's command and must first clean up. Each worker also exits when the parent does.

swarmsim's own threads end before workers are forked. A program that has further threads should choose `spawn` with
`multiprocessing.set_start_method`.

Inside `with on_dask(address):`, all pools use a Dask cluster instead, without any change to their callers.
"""

import gc
import multiprocessing
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, Future, ProcessPoolExecutor
from contextlib import contextmanager
from functools import partial
from multiprocessing.connection import wait
from multiprocessing.context import BaseContext
from typing import Any

from swarmsim.scenario.compose.reader import _PIPED, set_standard_input
from swarmsim.signals import TERMINATION_SIGNALS, postponing
from swarmsim.terminal import replace_unencodable_output
from ..threads import Repeater, without_repeaters
from .fingerprint import ScenarioLoader
from .pickling import call_serialized, serialize

#: Python allows no more processes in one pool on Windows.
MAX_PROCESSES_ON_WINDOWS = 61
#: The real seconds that a worker has to clean up after SIGTERM.
CLEANUP_SECONDS = 30
#: The real seconds after which a worker checks again that its parent is alive.
PARENT_CHECK_SECONDS = 0.1

_dask_clients: list[Any] = []  # the last one is in use
_forked_pools: dict[_ProcessPool, threading.Thread] = {}  # those that have workers, each with the thread that uses it


@contextmanager
def on_dask(address: str | None) -> Iterator[None]:
    """Send all pools in the block to the Dask scheduler at `address`, or keep them local if it is None."""
    if address is None:
        yield
        return
    from .dask_pool import connect_to_dask

    with connect_to_dask(address) as client:
        _dask_clients.append(client)
        try:
            yield
        finally:
            _dask_clients.remove(client)


def available_processors() -> int:
    """Return how many runs can execute in parallel: the number of usable processors, or of Dask workers."""
    if _dask_clients:
        return max(1, len(_dask_clients[-1].nthreads()))
    if hasattr(os, "sched_getaffinity"):
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1


def workers_are_forked() -> bool:
    """Return whether new workers inherit this process's memory. Their `prepare` is then not pickled."""
    return not _dask_clients and sys.platform == "linux" and _start_context().get_start_method() == "fork"


@contextmanager
def worker_pool(
    processes: int,
    prepare: Callable[[], object] | None = None,
    loaders: Sequence[ScenarioLoader] = (),
    code: Sequence[Any] = (),
) -> Iterator[Executor]:
    """Yield a pool of worker processes. It is shut down when the block ends, or killed if the block raises.

    Each worker calls `prepare` first. On a Dask cluster `processes` is ignored, and each worker checks that it has the
    same files and source code for `loaders` and `code` (see `fingerprint`).
    """
    pool: Executor
    if _dask_clients:
        from .dask_pool import DaskPool

        pool = DaskPool(_dask_clients[-1], prepare, loaders, code, piped_input())
    elif sys.platform == "emscripten":
        pool = _InlineExecutor(prepare)
    else:
        processes = min(processes, MAX_PROCESSES_ON_WINDOWS) if sys.platform == "win32" else processes
        if prepare is not None and not workers_are_forked():
            prepare = partial(call_serialized, serialize(prepare))
        pool = _ProcessPool(processes, prepare)
    try:
        yield pool
    except BaseException:
        _kill_pool(pool)
        raise
    pool.shutdown()


def _start_context() -> BaseContext:
    """Fork on Linux, as Python did before 3.14, unless the program has chosen `spawn`.

    Otherwise workers could not use a class from a notebook, and a script would need `if __name__ == "__main__"`.
    """
    chosen = multiprocessing.get_start_method(allow_none=True)
    # Python itself sets its default, `forkserver`, as soon as any library uses multiprocessing.
    return multiprocessing.get_context("fork" if sys.platform == "linux" and chosen != "spawn" else chosen)


class _ProcessPool(ProcessPoolExecutor):
    """A pool that forks its workers while none of swarmsim's threads runs.

    A pool has threads itself. So one whose results are still being read first finishes its submitted work, and forks
    new workers when it gets more.
    """

    def __init__(self, processes: int, prepare: Callable[[], object] | None) -> None:
        self._open = partial(super().__init__, processes, _start_context(), _init_worker, (prepare, piped_input()))
        self._open()

    def _launch_processes(self) -> None:
        """Python calls this for the first work of a pool, and only if the pool forks."""
        for pool, user in _forked_pools.copy().items():
            if user is threading.current_thread():
                pool.shutdown()
                pool._open()
        with without_repeaters():
            super()._launch_processes()  # type: ignore[misc]  # the stubs omit this private method
        _forked_pools[self] = threading.current_thread()

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        _forked_pools.pop(self, None)
        super().shutdown(wait, cancel_futures=cancel_futures)


class _InlineExecutor(Executor):
    """An executor for the browser, where Python cannot start processes or threads."""

    def __init__(self, prepare: Callable[[], object] | None) -> None:
        if prepare is not None:
            prepare()

    def submit(self, work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future: Future[Any] = Future()
        future.set_result(work(*args, **kwargs))
        return future


def piped_input() -> bytes | None:
    """Return the contents of standard input, if a stack file was read from it."""
    return _PIPED[0] if _PIPED else None


def _kill_pool(pool: Executor) -> None:
    """Kill the running work and drop the queued work. `shutdown` alone would wait for running work to finish."""
    if isinstance(pool, ProcessPoolExecutor):
        with postponing((signal.SIGINT, *TERMINATION_SIGNALS)):
            workers, deadline = list((pool._processes or {}).values()), time.monotonic() + CLEANUP_SECONDS
            # The signal is repeated, because a process loses it just after it has been forked.
            while workers := [worker for worker in workers if not wait([worker.sentinel], 0)]:
                for worker in workers:
                    worker.terminate()
                if time.monotonic() > deadline:
                    workers.pop().kill()
                wait([worker.sentinel for worker in workers], 0.1)
    pool.shutdown(cancel_futures=True)


# ---- in a worker -----------------------------------------------------------------------------------------


def _init_worker(prepare: Callable[[], object] | None, piped: bytes | None) -> None:
    """Set up a worker. Without `fork`, as on macOS and Windows, it inherits nothing but these arguments."""
    from ..gc_tuning import GC_THRESHOLDS

    gc.freeze()  # imported modules are never freed, so the collector can skip them
    gc.set_threshold(*GC_THRESHOLDS)  # also applies between runs
    # A terminal sends Ctrl-C to all processes. A user's command would inherit SIG_IGN, but does not inherit a handler.
    if signal.getsignal(signal.SIGINT) is not signal.SIG_IGN:
        signal.signal(signal.SIGINT, lambda *_: None)
    for number in TERMINATION_SIGNALS:
        if number == signal.SIGTERM or signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, signal.SIG_DFL)
    replace_unencodable_output()  # a component may print
    parent = multiprocessing.parent_process()
    if parent is not None:
        Repeater(PARENT_CHECK_SECONDS, lambda _: None if parent.is_alive() else _exit_worker()).start()
    if piped is not None:
        set_standard_input(piped)
    if prepare is not None:
        prepare()


def _exit_worker() -> None:
    os.kill(os.getpid(), signal.SIGTERM)
    time.sleep(CLEANUP_SECONDS)
    os._exit(1)
