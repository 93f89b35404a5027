"""Lets a handler wait for another handler of the same machine, as SwarmKit's goroutines do with channels.

A handler is a generator that yields effects, such as store writes, to the simulation. It can also yield a `Signal`, and
is then resumed when the signal fires. The simulation never sees signals, because `run_with_signals` intercepts them.
"""

from collections.abc import Generator, Iterator
from contextlib import contextmanager
from typing import Any

from swarmsim.errors import ApiError
from swarmsim.machine import Outbox

Work = Generator[Any, Any]


class Signal:
    """A one-time event with a value. A handler that yields it after it has fired continues immediately."""

    __slots__ = ("_linked", "_parked", "fired", "value")

    def __init__(self) -> None:
        self.fired = False
        self.value: Any = None
        self._parked: list[Generator[Any, Any, Any]] = []  # the handlers that are waiting for this signal
        self._linked: list[Signal] = []  # signals that fire when this one does

    def park(self, handler: Generator[Any, Any, Any]) -> None:
        self._parked.append(handler)

    def fire(self, out: Outbox, value: Any = None) -> None:
        if self.fired:
            return
        self.fired, self.value = True, value
        parked, self._parked = self._parked, []
        for handler in parked:
            out.start(run_with_signals(handler, out, value))
        linked, self._linked = self._linked, []
        for signal in linked:
            signal.fire(out, value)

    def link(self, other: Signal) -> None:
        self._linked.append(other)


def either(first: Signal, second: Signal) -> Signal:
    """Return a signal that fires when either signal does, like Go's `select`. Check `fired` to see which one."""
    if first.fired or second.fired:
        return first if first.fired else second
    combined = Signal()
    first.link(combined)
    second.link(combined)
    return combined


def run_with_signals(handler: Generator[Any, Any, Any], out: Outbox, value: Any = None) -> Work:
    """Run `handler` until it ends or yields a signal that has not fired. The signal resumes it later."""
    error: ApiError | None = None
    while True:
        try:
            effect = handler.send(value) if error is None else handler.throw(error)
        except StopIteration:
            return
        value, error = None, None
        if type(effect) is not Signal:
            try:
                value = yield effect
            except ApiError as failure:
                error = failure
        elif effect.fired:
            value = effect.value
        else:
            effect.park(handler)
            return


@contextmanager
def caused_by(out: Outbox, cause: int) -> Iterator[None]:
    """Use `cause` as the causing event for the timers, handlers and events that are created in the block."""
    before, out.cause = out.cause, cause
    try:
        yield
    finally:
        out.cause = before
