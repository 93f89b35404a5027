"""The simulation clock: a SimPy environment that counts whole microseconds.

SimPy's time stays an integer as long as all delays are integers, so fractional delays from users' code are rounded.

Most events are packet arrivals and timer expirations. These are `LightEvent` objects, which carry their own data and
cost one small allocation, where a SimPy timeout with a value costs several.

This is the only file that uses SimPy's private attributes, which is why `pyproject.toml` limits SimPy's version.
"""

from collections.abc import Callable, Generator
from heapq import heapify, heappush
from math import inf
from operator import attrgetter
from typing import TYPE_CHECKING, Any

import simpy
from simpy.events import NORMAL, PENDING

from swarmsim.api.values import Micros


class LightEvent:
    """The minimal event that SimPy can process. No process can wait for it: set `callbacks` before posting it."""

    __slots__ = ("callbacks",)
    callbacks: list[Callable[[Any], None]] | None
    _ok = True
    _value = None


class SimClock(simpy.Environment):
    """A SimPy environment whose `now` is the number of microseconds since the swarm was ready."""

    _count_calls = 0  # the number of calls of `count_scheduled`

    if TYPE_CHECKING:

        @property
        def now(self) -> Micros: ...

    else:
        now = property(attrgetter("_now"))  # read three times per event, so avoid running Python code

    def post(self, event: LightEvent, delay: Micros) -> None:
        """Schedule a `LightEvent`, as `schedule` does for a SimPy event."""
        if type(delay) is not int:
            delay = _round_delay(delay)
        heappush(self._queue, (self._now + delay, NORMAL, next(self._eid), event))  # type: ignore[misc]

    def schedule(self, event: simpy.Event, priority: float = NORMAL, delay: Micros = 0) -> None:  # type: ignore[override]
        """Schedule an event, except for the end of an `ImmediateProcess` that no process is waiting for."""
        if type(event) is ImmediateProcess and not event.callbacks:
            event.callbacks = None  # type: ignore[assignment]
        else:
            if type(delay) is not int:
                delay = _round_delay(delay)
            heappush(self._queue, (self._now + delay, priority, next(self._eid), event))  # type: ignore[misc]

    def pending(self) -> list[tuple[Micros, Any]]:
        """Return all scheduled events with their times, in the order in which they will run."""
        return [(int(at), event) for at, _, _, event in sorted(self._queue, key=lambda item: item[:3])]

    def after_each_microsecond(self, observe: Callable[[], None]) -> None:
        """Call `observe` after the last event of each microsecond. This adds no overhead until it is first used."""
        step, queue = self.step, self._queue

        def observed_step() -> None:
            step()
            if not queue or queue[0][0] > self._now:  # the time of the next event
                observe()

        self.step = observed_step  # type: ignore[method-assign]

    def look_ahead(self, accept: Callable[[Any], bool], until: Micros, is_done: Callable[[], bool]) -> None:
        """Run only the accepted events and their consequences, then set the clock back. The other events remain."""
        now, queue = self._now, self._queue
        others = [item for item in queue if not accept(item[3])]
        queue[:] = sorted(item for item in queue if accept(item[3]))
        while self.peek() <= until and not is_done():
            super().step()
        self._now = now
        queue += others
        heapify(queue)

    def count_scheduled(self) -> int:
        """Return the number of events scheduled so far, which is an exact measure of a run's cost."""
        number = next(self._eid) - self._count_calls  # each call of this method uses up an event ID too
        self._count_calls += 1
        return number


def _round_delay(delay: Any) -> Any:
    """Round to whole microseconds. A positive delay is at least 1, so that loops make progress."""
    if delay == inf:
        return delay
    return max(round(delay), 1 if delay > 0 else 0)


def fire(event: simpy.Event, value: Any, cause: int = 0) -> None:
    """Trigger an event and run its callbacks now, inside the current event, instead of scheduling another."""
    event._ok = True
    event._value = value
    event.cause = cause  # type: ignore[attr-defined]
    callbacks, event.callbacks = event.callbacks, None  # type: ignore[assignment]
    for callback in callbacks:
        callback(event)


def trigger(env: SimClock, event: simpy.Event, priority: float, delay: Micros = 0, value: Any = None) -> None:
    """Schedule `event` with the given priority. `Event.succeed` always uses SimPy's normal priority."""
    event._ok = True
    event._value = value
    env.schedule(event, priority, delay)


def call_later(env: SimClock, callback: Callable[[simpy.Event], None], priority: int, delay: Micros = 0) -> simpy.Event:
    """Schedule a new event that calls `callback`, and return it."""
    event = simpy.Event(env)
    event.callbacks.append(callback)
    trigger(env, event, priority, delay)
    return event


class Wakeup(simpy.Event):
    """An event that one process can wait for repeatedly. It never enters SimPy's queue."""

    _ok = True

    def wake(self) -> None:
        """Resume the process within the current event, if it is waiting."""
        if self.callbacks:
            self.callbacks.pop()(self)


_START = LightEvent()
_resume = simpy.Process._resume


class ImmediateProcess(simpy.Process):
    """A named SimPy process that starts, and is interrupted, within the current event.

    A plain process schedules a new event to start or to be interrupted, so other events of the same microsecond could
    come between a packet's arrival and its handling. An immediate process can be resumed while another process is
    active, so it restores `env.active_process` afterwards. An exception that escapes from it is raised at once, with
    its own traceback.
    """

    _ok = True

    def __init__(self, env: SimClock, generator: Generator[simpy.Event, Any], name: str) -> None:
        self.env = env
        self.callbacks = []
        generator.__name__ = name  # type: ignore[attr-defined]  # what `Process.name` and `repr` show
        self._generator = generator

    def start(self) -> None:
        """Run the generator up to its first `yield`."""
        self._resume(_START)  # type: ignore[arg-type]

    def interrupt(self, cause: Any = None) -> None:
        """Raise `simpy.Interrupt` in the generator, which must then end. Does nothing while the generator runs."""
        if not self._generator.gi_running:  # type: ignore[attr-defined]
            interruption = simpy.Event(self.env)
            interruption._ok, interruption._value = False, simpy.Interrupt(cause)
            self._resume(interruption)

    def _resume(self, event: simpy.Event) -> None:
        if self._value is not PENDING:
            return  # it was interrupted while it waited for this event
        env = self.env
        outer_process = env._active_proc
        _resume(self, event)
        env._active_proc = outer_process
        if not self._ok:
            self._defused = True
            raise self._value  # type: ignore[misc]
