"""A limit of processor time for one run of many."""

from __future__ import annotations

import ctypes
import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

#: Seconds of processor time that a run may take; most take less than one.
LIMIT = 60


@contextmanager
def limited() -> Iterator[None]:
    """A run that does not end is a bug, too; it must not hold up thousands of others."""
    if threading.current_thread() is not threading.main_thread():
        with _limited_thread():
            yield
        return

    def give_up(signum: int, frame: object) -> None:
        raise TimeoutError(f"not done after {LIMIT} s")

    before = signal.signal(signal.SIGVTALRM, give_up)
    signal.setitimer(signal.ITIMER_VIRTUAL, LIMIT)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, before)


@contextmanager
def _limited_thread() -> Iterator[None]:
    """The same in a Dask worker, whose runs are not in the main thread: no signal reaches them."""
    thread, over = threading.get_ident(), threading.Event()
    clock = time.pthread_getcpuclockid(thread)
    until = time.clock_gettime(clock) + LIMIT

    def watch() -> None:
        while not over.wait(0.5):
            if time.clock_gettime(clock) > until:
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(TimeoutError))
                return

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    except TimeoutError:
        raise TimeoutError(f"not done after {LIMIT} s") from None
    finally:
        over.set()
        watcher.join()


__all__ = ["limited"]
