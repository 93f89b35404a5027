"""Advances a live simulation in step with the wall clock, and converts its times to wall-clock timestamps."""

from __future__ import annotations

import asyncio
import math
import time
from bisect import bisect_left
from collections.abc import Callable
from dataclasses import dataclass, field

from ..api.values import Micros
from ..errors import SwarmsimError
from ..runner.live import Simulation

MAX_SPEED = 100_000
#: Nanoseconds of simulation before requests get their turn again.
SLICE = 20_000_000
#: The simulation may fall this many nanoseconds behind; beyond that, it gives the time up.
MAX_LAG = 250_000_000
#: It warns once it has given up this much time, and then keeps quiet for a while.
LOST_BEFORE_WARNING, QUIET = 1_000_000_000, 30_000_000_000
#: The longest sleep, in seconds.
IDLE = 1.0


@dataclass(eq=False)
class Waiter:
    """`drives`: time passes for it even while the simulation is paused."""

    holds: Callable[[], bool]
    until: float
    drives: bool
    hurries: bool = False
    done: asyncio.Future[None] = field(default_factory=lambda: asyncio.get_running_loop().create_future())


class Pacer:
    """`wall` returns nanoseconds since 1970. `warn` is called with messages for the user."""

    def __init__(
        self,
        simulation: Simulation,
        speed: float,
        warn: Callable[[str], None],
        wall: Callable[[], int] = time.time_ns,
    ) -> None:
        self.simulation = simulation
        self.speed = check_speed(speed)
        self.paused = False
        self.warn = warn
        self._wall = wall
        self.driven = False  # see `drive`
        self.epoch: int | None = None  # if set, the timestamp of 0s; timestamps are then simulated time
        self._released = 0
        self.after_advance: list[Callable[[], None]] = []
        self.reached: float | None = None  # the real speed, while that is too low
        self.failure: Exception | None = None  # what the simulation raised
        # Simulated times after `_starts[i]` happened at `wall + rate * elapsed`, where `_lines[i]` is (wall, rate).
        self._starts: list[Micros] = []
        self._lines: list[tuple[int, float]] = []
        self._waiters: list[Waiter] = []
        self._wake = asyncio.Event()
        self._busy = False
        self._lost, self._warned_at, self._told_stopped = 0, -QUIET, False
        self._anchor()

    # -- timestamps --
    def wall(self) -> int:
        """The present, on the clock that timestamps follow."""
        return self._wall() if self.epoch is None else self.timestamp(self.simulation.now)

    def by_age(self, at: Micros) -> int:
        """A timestamp that is as old on the wall clock as `at` is in the simulation."""
        return self._wall() - (self.simulation.now - at) * 1000

    def of_age(self, text: str) -> Micros | None:
        """The CLI turns `--since 1m` into whole seconds on the wall clock. None if the text is another timestamp."""
        if not (text.isascii() and text.isdecimal()) or len(text) > 12:
            return None
        seconds, now = int(text), self._wall() // 10**9
        if self.epoch is not None and abs(seconds - self.wall() // 10**9) < abs(seconds - now):
            return None  # it comes from the simulated `date`
        return self.simulation.now + (seconds - now) * 10**6

    def timestamp(self, at: Micros) -> int:
        """When a simulated time was on the wall clock. Clients compare timestamps with their own clocks."""
        if self.epoch is not None:
            return self.epoch + at * 1000
        index = max(bisect_left(self._starts, at) - 1, 0)
        wall, rate = self._lines[index]
        return wall + round((at - self._starts[index]) * rate)

    def _anchor(self, jumps: bool = False) -> None:
        """Let the present of the simulation be the present of the wall clock. In a jump, no wall time passes."""
        now, self._anchored = self.simulation.now, self._wall()
        wall = max(self._anchored, self.timestamp(now)) if self._starts else self._anchored
        if len(self._starts) > 1 and (self._starts[-1] == now or self.epoch is not None):
            del self._starts[-1], self._lines[-1]
        self._starts.append(now)
        self._lines.append((wall, 0.0 if jumps else 1000 / self.speed))

    # -- controls --
    def set_speed(self, speed: float) -> None:
        self.sync()
        self.speed, self.reached = check_speed(speed), None
        self._anchor()
        self.wake()

    def set_paused(self, paused: bool) -> None:
        self.sync()
        self.paused = paused
        self._anchor()
        self.wake()

    async def step(self, duration: Micros, holds: Callable[[], bool] = bool) -> None:
        """Simulate that much time as fast as possible, or until `holds`."""
        self.sync()
        await self._await(Waiter(holds, self.simulation.now + duration, drives=True, hurries=True))

    async def until(self, holds: Callable[[], bool], within: float = math.inf, drives: bool = True) -> None:
        """Wait until `holds`, or for `within` simulated microseconds."""
        await self._await(Waiter(holds, self.simulation.now + within, drives))

    async def reach(self, timestamp: int) -> None:
        """Wait until that time, on the clock that timestamps follow."""
        if self.epoch is None or timestamp <= self.wall():
            await asyncio.sleep((timestamp - self.wall()) / 1e9)
        else:
            await self.until(bool, (timestamp - self.wall() + 999) // 1000, drives=False)

    async def _await(self, waiter: Waiter) -> None:
        if waiter.holds():
            return
        self._waiters.append(waiter)
        self.wake()
        try:
            await waiter.done
        finally:
            self._waiters.remove(waiter)

    def wake(self) -> None:
        """Call this after acting on the simulation."""
        self._wake.set()

    def sync(self) -> None:
        """Bring the simulation up to the present. Call this before looking at it or acting on it."""
        if not self._busy:
            self._advance()

    @property
    def driving(self) -> int:
        """How many waiters need time to pass."""
        return sum(waiter.drives and not waiter.done.done() for waiter in self._waiters)

    async def drive(self, to: Micros, interrupted: Callable[[], bool], watched: bool) -> None:
        """While `driven`, time passes only here and in `step`: until `to`, a waiter's release, or `interrupted`.

        Unless the swarm is `watched`, these are not looked at after each event.
        """
        simulation, released = self.simulation, self._released

        def goes_on() -> bool:
            is_over = simulation.now >= to or simulation.stopped or self.failure or self._released > released
            return not (is_over or self._jumps() or interrupted())

        while goes_on():
            limit = self._wall() + SLICE
            self._anchor(jumps=True)
            while goes_on() and self._wall() < limit:
                self._advance_towards(to, 1 if watched else 1_000_000)
            self._anchor()
            self._advance()
            await asyncio.sleep(0)

    # -- the loop --
    async def run(self) -> None:
        """Runs until it is cancelled, or raises what the simulation raised."""
        loop = asyncio.get_running_loop()
        while True:
            self._wake.clear()
            self._advance()
            if self.failure is not None:
                raise self.failure
            # A short sleep even when it is busy, because one request takes several turns of the event loop.
            timer = loop.call_later(0.002 if self._busy else self._sleep(), self._wake.set)
            try:
                await self._wake.wait()
            finally:
                timer.cancel()

    def _sleep(self) -> float:
        if self.paused or self.driven or self.simulation.stopped:
            return IDLE
        due = min([self._next_event() + 1, *(waiter.until for waiter in self._waiters)])
        return float(min(max((due - self._due()) / self.speed / 1e6, 0.001), IDLE))

    def _next_event(self) -> float:
        """`advance_to` stops within a microsecond, so finish that one first. Otherwise the next event is always now."""
        env = self.simulation.env
        if env.peek() == env.now and not self.simulation.stopped:
            self.simulation.wait(env.timeout(0))
        return env.peek()

    def _due(self) -> Micros:
        """The simulated time that corresponds to the present."""
        return self._starts[-1] + int((self._wall() - self._anchored) * self.speed / 1000)

    def _jumps(self) -> bool:
        on_demand = self.paused and not self.driven
        return any(w.hurries or (w.drives and on_demand) for w in self._waiters if not w.done.done())

    def _advance(self) -> None:
        if self.failure is not None:
            return
        try:
            self._simulate()
            self._next_event()
            for hook in self.after_advance:
                hook()
            self._release()
        except Exception as error:
            self.failure = error
            self.wake()

    def _simulate(self) -> None:
        simulation, limit = self.simulation, self._wall() + SLICE
        self._busy = False
        self._release()
        if self._jumps():
            self._anchor(jumps=True)
            while self._jumps() and self._wall() < limit:
                self._advance_towards(math.inf)
            self._busy = self._jumps()
            self._anchor()
        elif not (self.paused or self.driven):
            if self._wall() < self._anchored:  # the wall clock was set back
                self._anchor()
            due = self._due()
            while simulation.now < due and not simulation.stopped and not self._busy:
                self._advance_towards(due)
                self._busy = simulation.now < due and self._wall() >= limit
            self._note_lag()
        if simulation.stopped and not self._told_stopped:
            self._told_stopped = True
            self.warn(f"the simulation stopped because of {simulation.stopped}; it accepts no more changes")

    def _advance_towards(self, due: float, beyond: Micros = 0) -> None:
        """To just after the next event, so that waiting requests end when their condition holds."""
        simulation = self.simulation
        waiting = [waiter.until for waiter in self._waiters if not waiter.done.done()]
        beyond = beyond or (1_000 if waiting else 20_000)
        target = min([due, self._next_event() + beyond, simulation.now + 10**12, *waiting])
        simulation.advance_to(max(int(target), simulation.now + 1))
        self._release()

    def _release(self) -> None:
        for waiter in self._waiters:
            if waiter.done.done():
                continue
            if self.simulation.now >= waiter.until or waiter.holds():
                waiter.done.set_result(None)
                self._released += 1
            elif self.simulation.stopped and waiter.drives:
                waiter.done.set_exception(SwarmsimError(f"the simulation stopped: {self.simulation.stopped}"))

    def _note_lag(self) -> None:
        wall, now = self._wall(), self.simulation.now
        lag = int((self._due() - now) * 1000 / self.speed)
        if not self._busy:
            self._lost, self.reached = 0, None
        elif lag > MAX_LAG:
            self._lost += lag
            if self._lost > LOST_BEFORE_WARNING:
                self.reached = (now - self._starts[-1]) * 1000 / (wall - self._anchored)
            if self.reached is not None and wall - self._warned_at > QUIET:
                self._warned_at = wall
                self.warn(f"the simulation cannot keep up with speed {self.speed:g}; it runs at {self.reached:.3g}")
            self._anchor()


def check_speed(speed: float) -> float:
    if not 0.001 <= speed <= MAX_SPEED:
        raise SwarmsimError(f"the speed must be between 0.001 and {MAX_SPEED}, not {speed:g}; 1 is real time")
    return speed
