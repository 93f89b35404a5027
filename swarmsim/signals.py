"""Lets swarmsim clean up before SIGTERM or SIGHUP ends it, as it does after Ctrl-C.

A signal that the process ignores, as under `nohup`, stays ignored. Only the main thread can handle signals, so in other
threads these functions do nothing.
"""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress

#: Windows has no SIGHUP.
TERMINATION_SIGNALS = tuple(number for number in signal.Signals if number.name in ("SIGTERM", "SIGHUP"))


class Terminated(BaseException):
    """The counterpart of `KeyboardInterrupt` for SIGTERM and SIGHUP."""

    def __init__(self, number: int) -> None:
        self.number = number


@contextmanager
def raising_on_termination() -> Iterator[None]:
    """Raise `Terminated` when SIGTERM or SIGHUP arrives in the block."""
    owner = os.getpid()

    def on_signal(number: int) -> None:
        if os.getpid() != owner:  # a worker that has just been forked
            os._exit(128 + number)
        if not isinstance(sys.exception(), Terminated):  # `timeout` sends its signal twice
            raise Terminated(number)

    with _handling(TERMINATION_SIGNALS, on_signal):
        yield


@contextmanager
def postponing(numbers: Iterable[int], on_first: Callable[[], object] = lambda: None) -> Iterator[None]:
    """Let the first of these signals take effect only when the block ends. `on_first` is called when it arrives."""
    received: list[int] = []

    def on_signal(number: int) -> None:
        if not received:
            received.append(number)
            on_first()

    try:
        with _handling(numbers, on_signal):
            yield
    finally:
        if received:
            signal.raise_signal(received[0])


@contextmanager
def _handling(numbers: Iterable[int], on_signal: Callable[[int], None]) -> Iterator[None]:
    previous = {}
    try:
        with suppress(ValueError):  # raised in any thread but the main one
            for number in numbers:
                if signal.getsignal(number) not in (signal.SIG_IGN, None):  # None is a handler from outside Python
                    previous[number] = signal.signal(number, lambda number, _: on_signal(number))
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)
