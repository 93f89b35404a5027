"""Repeats an action in a second thread while a block runs."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager


@contextmanager
def repeating(interval: float, action: Callable[[float], bool | None]) -> Iterator[None]:
    """Call `action` with the elapsed seconds after each interval, until it returns True or the block ends."""
    started, finished = time.perf_counter(), threading.Event()

    def repeat() -> None:
        while not finished.wait(interval):
            if action(time.perf_counter() - started):
                return

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        finished.set()
        thread.join()
