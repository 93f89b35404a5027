"""Repeats an action in a second thread, which ends for the moment in which the process forks.

A forked child gets only the thread that called `fork`, so a lock that another thread held stays locked forever.
Python warns of that, and raises the warning if warnings are errors.
"""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

#: Gets the elapsed seconds, and returns True if it is not to be called again.
type Action = Callable[[float], bool | None]

_running: dict[Repeater, threading.Thread] = {}  # each with the thread that started it


class Repeater:
    """Calls `action` after each interval while it is started. A short stop does not delay the next call."""

    def __init__(self, interval: float, action: Action) -> None:
        self._interval, self._action = interval, action
        self._started_at = self._called_at = time.perf_counter()
        self._stopping, self._is_done = threading.Event(), False

    def start(self) -> None:
        self._stopping.clear()
        self._thread = threading.Thread(target=self._repeat, daemon=True)
        self._thread.start()
        _running[self] = threading.current_thread()

    def stop(self) -> None:
        _running.pop(self, None)
        self._stopping.set()
        self._thread.join()

    def _repeat(self) -> None:
        while not (self._is_done or self._stopping.wait(self._called_at + self._interval - time.perf_counter())):
            self._is_done = bool(self._action(time.perf_counter() - self._started_at))
            self._called_at = time.perf_counter()


@contextmanager
def repeating(interval: float, action: Action) -> Iterator[None]:
    """Call `action` after each interval, until it returns True or the block ends."""
    repeater = Repeater(interval, action)
    repeater.start()
    try:
        yield
    finally:
        repeater.stop()


def own_repeaters() -> list[Repeater]:
    """Return the running repeaters that this thread has started."""
    return [repeater for repeater, owner in _running.copy().items() if owner is threading.current_thread()]


@contextmanager
def without_repeaters() -> Iterator[None]:
    """Stop this thread's repeaters while the block forks. The child must not leave the block."""
    repeaters = own_repeaters()
    for repeater in repeaters:
        repeater.stop()
    try:
        yield
    finally:
        for repeater in repeaters:
            repeater.start()
