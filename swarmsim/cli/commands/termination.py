"""Turns SIGTERM and SIGHUP into an exception, so that a command cleans up as it does after Ctrl-C."""

import os
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from swarmsim.signals import TERMINATION_SIGNALS, handling


class Terminated(BaseException):
    """The counterpart of `KeyboardInterrupt` for SIGTERM and SIGHUP."""

    def __init__(self, number: int) -> None:
        self.number = number


@contextmanager
def raising_on_termination() -> Iterator[None]:
    """Raise `Terminated` when SIGTERM or SIGHUP arrives in the block."""
    owner, previous_hook = os.getpid(), sys.unraisablehook

    def on_signal(number: int) -> None:
        if os.getpid() != owner:  # a worker that has just been forked
            os._exit(128 + number)
        if not isinstance(sys.exception(), Terminated):  # `timeout` sends its signal twice
            raise Terminated(number)

    def on_discarded(discarded: sys.UnraisableHookArgs) -> None:
        """Send the signal again if it arrived in a finalizer or a fork hook, whose exceptions Python discards."""
        if isinstance(discarded.exc_value, Terminated):
            threading.Timer(0.05, os.kill, (owner, discarded.exc_value.number)).start()
        else:
            previous_hook(discarded)

    sys.unraisablehook = on_discarded
    try:
        with handling(TERMINATION_SIGNALS, on_signal):
            yield
    finally:
        sys.unraisablehook = previous_hook
