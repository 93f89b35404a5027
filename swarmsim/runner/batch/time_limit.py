"""Limits the CPU time of a run, so that an endless run cannot block a whole batch.

A second thread watches the clock. Unlike a timer signal, this works on every platform, and also outside the main
thread, which is where a Dask worker executes runs.
"""

from __future__ import annotations

import ctypes
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

#: The default limit in seconds of CPU time. Most runs take less than one second.
CPU_TIME_LIMIT = 60


@contextmanager
def limit_cpu_time(seconds: float | None = None) -> Iterator[None]:
    """Raise `TimeoutError` inside the block once it has used `seconds` of CPU time."""
    limit = seconds or CPU_TIME_LIMIT
    thread, finished = threading.get_ident(), threading.Event()
    deadline = time.process_time() + limit  # a process does one run at a time

    def watch() -> None:
        while not finished.wait(min(0.5, limit / 2)):
            if time.process_time() > deadline:
                # Only a class can be raised in another thread, so the class carries the message.
                error = type("TimeoutError", (TimeoutError,), {"__str__": lambda self: f"not done after {limit} s"})
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(error))
                return

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        finished.set()
        watcher.join()
