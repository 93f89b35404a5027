"""Limits the CPU time of a run, so that an endless run cannot block a whole batch.

A second thread watches the clock. Unlike a timer signal, this works on every platform, and also outside the main
thread, which is where a Dask worker executes runs. A browser has no threads, so its web worker sends a signal instead
(`watchdog` in tools/play/static/worker.js).
"""

import ctypes
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from importlib import import_module

from swarmsim.signals import handling
from ..threads import repeating

#: The default limit in seconds of CPU time. Most runs take less than one second.
CPU_TIME_LIMIT = 60


def limit_cpu_time(seconds: float | None = None) -> AbstractContextManager[None]:
    """Raise `TimeoutError` inside the block once it has used `seconds` of CPU time."""
    is_browser = sys.platform == "emscripten"
    return (_limit_in_browser if is_browser else _limit_with_thread)(seconds or CPU_TIME_LIMIT)


@contextmanager
def _limit_in_browser(limit: float) -> Iterator[None]:
    def interrupt(number: int) -> None:
        raise TimeoutError(f"not done after {limit} s")

    watchdog = import_module("watchdog")
    with handling([signal.SIGINT], interrupt):
        watchdog.start(limit)
        try:
            yield
        finally:
            watchdog.stop()


def _limit_with_thread(limit: float) -> AbstractContextManager[None]:
    thread = threading.get_ident()
    deadline = time.process_time() + limit  # a process does one run at a time

    def interrupt_if_late(_elapsed: float) -> bool:
        if time.process_time() <= deadline:
            return False
        # Only a class can be raised in another thread, so the class carries the message.
        error = type("TimeoutError", (TimeoutError,), {"__str__": lambda self: f"not done after {limit} s"})
        ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(error))
        return True

    return repeating(min(0.5, limit / 2), interrupt_if_late)
