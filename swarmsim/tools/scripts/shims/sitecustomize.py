"""Puts a Python program on simulated time. Python imports this module at startup, because it is on PYTHONPATH.

It covers `time`, `datetime.now`, `asyncio`, `select.select`, `subprocess` and threads. `python -I` does not import it.
"""

from __future__ import annotations

import _socket
import os
import select
import sys
import threading
import time
from contextlib import closing, suppress

TYPE_CHECKING = False  # avoids importing `typing` at every startup
if TYPE_CHECKING:
    from typing import Any

#: The zero of the monotonic clocks in every process: 2024-01-01, as on a host that has been up for a year.
_BOOT_NANOS = 1_704_067_200 * 10**9
#: The zero of each simulated clock of `clock_gettime`, in nanoseconds since 1970. Clocks of CPU time stay real.
_CLOCK_ZEROS = {
    number: 0 if name in ("CLOCK_REALTIME", "CLOCK_TAI") else _BOOT_NANOS
    for name, number in vars(time).items()
    if name.startswith("CLOCK_") and "CPUTIME" not in name
}


def _patch_time(clock: Any) -> None:
    real, real_times = dict(vars(time)), os.times

    class Function:
        """A callable that does not become a method when a class stores it. `logging` expects that of built-ins."""

        def __init__(self, module: str, name: str, function: Any) -> None:
            self.__module__, self.__name__, self.function = module, name, function

        def __reduce__(self) -> str:
            return self.__name__  # pickled by name, like the built-in

        def __call__(self, *arguments: Any) -> Any:
            return self.function(*arguments)

    def sleep(seconds: float) -> None:
        if not seconds > 0:
            return real["sleep"](seconds)  # type: ignore[no-any-return]
        try:
            clock.wait(seconds)
        except ConnectionError:
            real["sleep"](seconds)

    def defaulting_to_now(name: str) -> Any:
        return lambda at=None: real[name](time.time() if at is None else at)

    def clock_gettime_ns(number: int) -> Any:
        return clock.now() - _CLOCK_ZEROS[number] if number in _CLOCK_ZEROS else real["clock_gettime_ns"](number)

    def monotonic_ns() -> Any:
        return clock.now() - _BOOT_NANOS

    def get_clock_info(name: str) -> Any:
        info = real["get_clock_info"](name)
        # asyncio adds this to the time to find the timers that are due. So large a float would lose a nanosecond.
        info.resolution = 1e-7
        return info

    patched = {name: defaulting_to_now(name) for name in ("gmtime", "localtime", "ctime")}
    patched.update(sleep=sleep, strftime=lambda form, at=None: real["strftime"](form, at or time.localtime()))
    patched.update(time=lambda: clock.now() / 1e9, time_ns=clock.now)
    patched.update(asctime=lambda at=None: real["asctime"](at or time.localtime()), get_clock_info=get_clock_info)
    patched.update(clock_gettime=lambda number: clock_gettime_ns(number) / 1e9, clock_gettime_ns=clock_gettime_ns)
    for name in ("monotonic", "perf_counter"):
        patched.update({name: lambda: monotonic_ns() / 1e9, f"{name}_ns": monotonic_ns})
    for name, function in patched.items():
        setattr(time, name, Function("time", name, function))
    os.times = Function("os", "times", lambda: os.times_result((*real_times()[:4], time.monotonic())))


def _patch_datetime() -> None:
    """Replace the methods inside Python's own types, because pickle, PyYAML and C extensions refuse a subclass."""
    import gc
    from datetime import date, datetime, timezone

    def now(cls: Any, tz: Any = None) -> Any:
        return cls.fromtimestamp(time.time(), tz)

    def utcnow(cls: Any) -> Any:
        return now(cls, timezone.utc).replace(tzinfo=None)  # noqa: UP017

    def today(cls: Any) -> Any:
        return cls.fromtimestamp(time.time())

    for owner, method in ((datetime, now), (datetime, utcnow), (date, today)):
        # A built-in type refuses `setattr`, so we change the dictionary behind its read-only view.
        attributes = gc.get_referents(vars(owner))[0]
        vars(method)["original"] = attributes[method.__name__]  # keeps it alive, as optimized code may point to it
        attributes[method.__name__] = classmethod(method)
    getattr(sys, "_clear_internal_caches" if sys.version_info >= (3, 13) else "_clear_type_cache")()


def _has_just_sent(descriptor: int) -> bool:
    """Return whether this is a TCP connection on which another server's answer may be about to arrive."""
    copy = os.dup(descriptor)
    try:
        connection = _socket.socket(fileno=copy)
    except OSError:
        os.close(copy)
        return False
    with closing(connection), suppress(OSError, AttributeError):
        info = connection.getsockopt(_socket.IPPROTO_TCP, _socket.TCP_INFO, 48)  # Linux's `struct tcp_info`
        is_established, milliseconds_since_sending = info[0] == 1, int.from_bytes(info[44:48], sys.byteorder)
        return is_established and milliseconds_since_sending < 500
    return False


def _patch_waits(clock: Any) -> None:
    """Put the timeouts of `asyncio` and `subprocess` on simulated time."""
    import selectors
    import subprocess

    def on_simulated_time(real: Any) -> Any:
        def select(self: Any, timeout: float | None = None) -> Any:
            if timeout is None or timeout <= 0:
                return real(self, timeout)
            while any(map(_has_just_sent, self.get_map())):  # as long as we work, simulated time stands still
                if ready := real(self, 0):
                    return ready
            timer, _ = clock.ask("sleep", timeout)
            self.register(timer, selectors.EVENT_READ)
            try:
                return [(key, events) for key, events in real(self) if key.fileobj is not timer]
            finally:
                self.unregister(timer)
                timer.close()

        return select

    for name in ("SelectSelector", "PollSelector", "EpollSelector", "KqueueSelector"):
        if selector_class := getattr(selectors, name, None):
            selector_class.select = on_simulated_time(selector_class.select)
    real_wait = subprocess.Popen._wait  # type: ignore[attr-defined]

    def wait(self: Any, timeout: float | None) -> Any:
        """Wait without polling. The original polls, and the number of polls depends on the computer's speed."""
        if timeout is not None and self.poll() is None:
            with selectors.PollSelector() as selector, open(os.pidfd_open(self.pid), "rb", 0) as pidfd:
                selector.register(pidfd, selectors.EVENT_READ)
                if not selector.select(timeout):
                    raise subprocess.TimeoutExpired(self.args, timeout)
        return real_wait(self, None)

    if hasattr(os, "pidfd_open"):
        subprocess.Popen._wait = wait  # type: ignore[attr-defined]


def _patch_select(clock: Any) -> None:
    real = select.select

    def simulated(readers: Any, writers: Any, errors: Any, timeout: float | None = None) -> Any:
        if timeout is None or timeout <= 0:
            return real(readers, writers, errors, timeout)
        with closing(clock.ask("sleep", timeout)[0]) as timer:
            readers, writers, errors = real([*readers, timer], writers, errors)
        return [reader for reader in readers if reader is not timer], writers, errors

    select.select = simulated


def _patch_locks(clock: Any) -> None:
    """Put timeouts on simulated time in locks, and so in events, conditions, semaphores, timers, queues and futures.

    A thread that waits with a timeout reads from a timer of the clock, and `release` ends that timer early. The
    timeouts of `RLock` and of the locks in `multiprocessing` stay real.
    """
    real: Any = threading.Lock

    class Lock:
        def __init__(self) -> None:
            self._lock = real()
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
    queue = vars(__import__("queue"))
    queue.update(SimpleQueue=queue["_PySimpleQueue"], time=time.monotonic)


def _patch_join(thread: Any) -> None:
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


def _run_shadowed_module() -> None:
    """Run the installation's own `sitecustomize` module, if this module shadows one."""
    from importlib.machinery import PathFinder

    spec = PathFinder.find_spec("sitecustomize", [folder for folder in sys.path if folder != os.path.dirname(__file__)])
    if spec is not None and spec.loader is not None:
        from importlib.util import module_from_spec

        spec.loader.exec_module(module_from_spec(spec))


def _start() -> None:
    __import__("swarmsim_guard").guard_sdk()
    clock = __import__("swarmsim_clock")
    # `python -m swarmsim` and the `swarmsim` script keep the real clock.
    is_swarmsim = "swarmsim" in map(os.path.basename, getattr(sys, "orig_argv", [])[1:3])
    if os.path.exists(clock.SOCKET) and not is_swarmsim:
        _patch_time(clock)
        _patch_datetime()
        _patch_waits(clock)
        _patch_select(clock)
        _patch_locks(clock)
        _patch_join(threading.Thread)
        __import__("swarmsim_file_times").watch(clock)
        with suppress(ImportError):  # Python can be built without SQLite
            __import__("swarmsim_sqlite").watch(clock)
    _run_shadowed_module()


if __name__ == "sitecustomize":
    _start()
