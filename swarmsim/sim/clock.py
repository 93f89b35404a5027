"""The clock of the simulated world: SimPy's environment, counting whole microseconds.

SimPy keeps integers as long as all delays are; this class only says so to the type checker.

Most events of a run are packets that arrive and timers that ring. They are `Happening`s: they tell what happened
themselves, and cost one small object where a SimPy timeout with its value costs several.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappush
from operator import attrgetter
from typing import TYPE_CHECKING, Any

import simpy
from simpy.events import NORMAL

from ..api.values import Micros


class Happening:
    """What SimPy's loop needs of an event. Nobody can wait for it: `callbacks` are set before, and never changed."""

    __slots__ = ("callbacks",)
    callbacks: list[Callable[[Any], None]] | None
    _ok = True


class Clock(simpy.Environment):
    """`now` is in microseconds since the swarm was ready."""

    if TYPE_CHECKING:

        @property
        def now(self) -> Micros: ...

    else:
        now = property(attrgetter("_now"))  # read three times an event: no Python code runs for it

    def post(self, happening: Happening, delay: Micros) -> None:
        """As `schedule`, which takes a SimPy event."""
        heappush(self._queue, (self._now + delay, NORMAL, next(self._eid), happening))  # type: ignore[misc]

    def scheduled(self) -> int:
        """How many events have been scheduled so far: what a run costs, exactly."""
        number = next(self._eid) - self._asked  # asking takes a number, too
        self._asked += 1
        return number

    _asked = 0
