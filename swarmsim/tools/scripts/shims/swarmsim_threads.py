"""Puts the timed waits of Python's threads on simulated time.

Events, conditions, semaphores, barriers, timers, queues and futures all wait by acquiring a lock, so replacing the lock
covers them. A thread that waits with a timeout reads from a timer of the clock, and `release` ends that timer early.
The timeouts of `RLock`, of `SimpleQueue` and of the locks in `multiprocessing` stay real.
"""

from __future__ import annotations

import _socket
import _thread
import os
import threading
import time
from contextlib import suppress

TYPE_CHECKING = False  # avoids importing `typing` at every startup
if TYPE_CHECKING:
    from typing import Any


def patch_locks(clock: Any) -> None:
    class Lock:
        def __init__(self) -> None:
            self._lock: Any = _thread.allocate_lock()
            self._timers: list[_socket.socket] = []
            self.locked, self._at_fork_reinit = self._lock.locked, self._lock._at_fork_reinit

        def acquire(self, blocking: bool = True, timeout: float = -1) -> Any:
            if not (blocking and timeout > 0):
                return self._lock.acquire(blocking, timeout)
            while not self._lock.acquire(False):
                if timeout <= 0:
                    return False
                try:
                    timeout -= self._await_release(timeout)
                except ConnectionError:
                    return self._lock.acquire(True, timeout)
            return True

        def _await_release(self, timeout: float) -> Any:
            """Wait until the lock is released or the timeout ends, and return the seconds that have passed."""
            timer, started_at = clock.ask("sleep", timeout)
            self._timers.append(timer)
            try:
                if self.locked():  # a release before the line above did not see the timer
                    os.read(timer.fileno(), 1)
            finally:
                self._timers.remove(timer)
                timer.close()
            return (clock.now() - started_at) / 1e9

        def release(self, *_: object) -> None:
            self._lock.release()
            for timer in self._timers.copy():
                with suppress(OSError):  # its thread has just closed it
                    timer.shutdown(_socket.SHUT_RDWR)

        __enter__, __exit__ = acquire, release

    vars(threading).update(Lock=Lock, _allocate_lock=Lock, _time=time.monotonic)


def patch_join() -> None:
    thread: Any = threading.Thread
    real_run, real_join = thread._bootstrap_inner, thread.join

    def run(self: Any) -> None:
        self._swarmsim_running = threading.Lock()
        with self._swarmsim_running:
            real_run(self)

    def join(self: Any, timeout: float | None = None) -> None:
        running = getattr(self, "_swarmsim_running", None)
        if not (timeout and running and self.is_alive()) or self is threading.current_thread():
            real_join(self, timeout)
        elif running.acquire(timeout=max(timeout, 0)):
            running.release()
            real_join(self)

    thread._bootstrap_inner, thread.join = run, join
