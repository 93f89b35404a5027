"""A limit on the processor time of one run among many.

A second thread watches the clock. Unlike a timer signal, this works on every platform and outside the main thread,
where a Dask worker does its runs.
"""

from __future__ import annotations

import ctypes
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

#: Seconds of processor time that a run may take; most take less than one.
LIMIT = 60


@contextmanager
def limited(seconds: float | None = None) -> Iterator[None]:
    """Raise `TimeoutError` inside the block after `seconds` or `LIMIT`: an endless run must not hold up all others."""
    limit = seconds or LIMIT
    thread, over = threading.get_ident(), threading.Event()
    until = time.process_time() + limit  # a process does one run at a time

    def watch() -> None:
        while not over.wait(min(0.5, limit / 2)):
            if time.process_time() > until:
                # Only a class can be raised in another thread, so the class carries the message.
                error = type("TimeoutError", (TimeoutError,), {"__str__": lambda self: f"not done after {limit} s"})
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(error))
                return

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        over.set()
        watcher.join()


__all__ = ["limited"]
