"""Lets swarmsim clean up before SIGTERM or SIGHUP ends it, as it does after Ctrl-C.

A signal that the process ignores, as under `nohup`, stays ignored. Only the main thread can handle signals, so in other
threads these functions do nothing.
"""

import signal
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress

#: Windows has no SIGHUP.
TERMINATION_SIGNALS = tuple(number for number in signal.Signals if number.name in ("SIGTERM", "SIGHUP"))


@contextmanager
def postponing(numbers: Iterable[int], on_first: Callable[[], object] = lambda: None) -> Iterator[None]:
    """Let the first of these signals take effect only when the block ends. `on_first` is called when it arrives."""
    received: list[int] = []

    def on_signal(number: int) -> None:
        if not received:
            received.append(number)
            on_first()

    try:
        with handling(numbers, on_signal):
            yield
    finally:
        if received:
            signal.raise_signal(received[0])


@contextmanager
def handling(numbers: Iterable[int], on_signal: Callable[[int], None]) -> Iterator[None]:
    """Call `on_signal` for each of these signals that arrives in the block."""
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
