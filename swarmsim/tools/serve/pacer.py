"""Advances a live simulation in step with the wall clock, and converts its times to wall-clock timestamps."""

import asyncio
import math
import time
from bisect import bisect_left
from collections.abc import Callable
from dataclasses import dataclass, field

from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.runner.live import Simulation

MAX_SPEED = 100_000
#: Real nanoseconds to spend simulating before the event loop can handle requests again.
TIME_SLICE = 20_000_000
#: If the simulation falls more than this many nanoseconds behind the wall clock, it stops trying to catch up.
MAX_LAG = 250_000_000
#: Warn once the simulation has fallen this many nanoseconds behind in total.
LOST_BEFORE_WARNING = 1_000_000_000
WARNING_INTERVAL = 30_000_000_000  # the minimum time between two such warnings, in nanoseconds
MAX_SLEEP_SECONDS = 1.0


def never() -> bool:
    return False


@dataclass(eq=False)
class Waiter:
    """A coroutine's wait until `condition` is true or the simulated time `deadline` is reached."""

    condition: Callable[[], bool]
    deadline: float
    drives: bool  # the simulation must advance to end this wait, even while it is paused
    fast_forwards: bool = False  # time passes as fast as possible during this wait
    done: asyncio.Future[None] = field(default_factory=lambda: asyncio.get_running_loop().create_future())


class Pacer:
    """The real-time clock of a simulation. All methods run on one asyncio loop.

    `wall` returns nanoseconds since 1970, and `warn` shows a message to the user.
    """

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
        self.driven = False  # if true, the wall clock does not advance the simulation; only `drive` and `step` do
        self.epoch: int | None = None  # the timestamp of 0s, if timestamps follow simulated time instead of real time
        # The number of waits that have ended.
        self._release_count = 0
        self.after_advance: list[Callable[[], None]] = []
        self.actual_speed: float | None = None  # set only while the simulation cannot keep up with `speed`
        self.failure: Exception | None = None  # the exception that the simulation raised
        # A piecewise linear map from simulated time to wall-clock time. From `_segment_starts[i]` on, the timestamp is
        # `wall + rate * elapsed`, where `_segments[i]` is (wall, rate).
        self._segment_starts: list[Micros] = []
        self._segments: list[tuple[int, float]] = []
        self.waiters: list[Waiter] = []
        self._wake = asyncio.Event()
        self._busy = False  # the last time slice ended before the simulation had caught up
        self._lost_time, self._warned_at = 0, -WARNING_INTERVAL
        self._reported_stop = False
        self._anchor()

    # -- timestamps --
    def current_timestamp(self) -> int:
        """Return the current time, in nanoseconds since 1970, on the clock that the API's timestamps follow."""
        return self._wall() if self.epoch is None else self.timestamp(self.simulation.now)

    def timestamp_by_age(self, at: Micros) -> int:
        """Return a timestamp whose age on the wall clock equals the age of `at` in the simulation."""
        return self._wall() - (self.simulation.now - at) * 1000

    def parse_cli_timestamp(self, text: str) -> Micros | None:
        """Return the simulated time that has the same age as a timestamp from the CLI, or None for other timestamps.

        The CLI converts an age such as `--since 1m` to whole seconds on the wall clock.
        """
        if not (text.isascii() and text.isdecimal()) or len(text) > 12:
            return None
        seconds, now = int(text), self._wall() // 10**9
        if self.epoch is not None and abs(seconds - self.current_timestamp() // 10**9) < abs(seconds - now):
            return None  # the timestamp came from the simulated `date`
        return self.simulation.now + (seconds - now) * 10**6

    def timestamp(self, at: Micros) -> int:
        """Convert a simulated time to a wall-clock timestamp, which clients compare with their own clocks."""
        if self.epoch is not None:
            return self.epoch + at * 1000
        index = max(bisect_left(self._segment_starts, at) - 1, 0)
        wall, rate = self._segments[index]
        return wall + round((at - self._segment_starts[index]) * rate)

    def _anchor(self, jumps: bool = False) -> None:
        """Start a new segment of the time map at the present. With `jumps`, the segment takes no wall-clock time."""
        now, self._anchored_at = self.simulation.now, self._wall()
        wall = max(self._anchored_at, self.timestamp(now)) if self._segment_starts else self._anchored_at
        # Drop the previous segment if it is empty, or if timestamps follow `epoch` and do not need it.
        if len(self._segment_starts) > 1 and (self._segment_starts[-1] == now or self.epoch is not None):
            del self._segment_starts[-1], self._segments[-1]
        self._segment_starts.append(now)
        self._segments.append((wall, 0.0 if jumps else 1000 / self.speed))

    # -- controls --
    def set_speed(self, speed: float) -> None:
        self.sync()
        self.speed, self.actual_speed = check_speed(speed), None
        self._anchor()
        self.wake()

    def set_paused(self, paused: bool) -> None:
        self.sync()
        self.paused = paused
        self._anchor()
        self.wake()

    async def step(self, duration: Micros, condition: Callable[[], bool] = never) -> None:
        """Simulate `duration` as fast as possible, stopping early if `condition` becomes true."""
        self.sync()
        await self._await(Waiter(condition, self.simulation.now + duration, drives=True, fast_forwards=True))

    async def wait_until(self, condition: Callable[[], bool], within: float = math.inf, drives: bool = True) -> None:
        """Wait until `condition` is true, for at most `within` simulated microseconds. See `Waiter` for `drives`."""
        await self._await(Waiter(condition, self.simulation.now + within, drives))

    async def sleep(self, duration: float, drives: bool = True) -> None:
        """Wait for `duration` simulated microseconds."""
        await self.wait_until(never, duration, drives)

    async def wait_for_timestamp(self, timestamp: int) -> None:
        """Wait until `current_timestamp` reaches `timestamp`."""
        if self.epoch is None or timestamp <= self.current_timestamp():
            await asyncio.sleep((timestamp - self.current_timestamp()) / 1e9)
        else:
            await self.sleep((timestamp - self.current_timestamp() + 999) // 1000, drives=False)

    async def _await(self, waiter: Waiter) -> None:
        if waiter.condition():
            return
        self.waiters.append(waiter)
        self.wake()
        try:
            await waiter.done
        finally:
            self.waiters.remove(waiter)

    def wake(self) -> None:
        """Wake up the main loop. Call this after changing the simulation."""
        self._wake.set()

    def sync(self) -> None:
        """Advance the simulation to the present. Call this before reading or changing it."""
        if not self._busy:
            self._advance()

    @property
    def driving_waiters(self) -> int:
        """The number of unfinished waits for which `Waiter.drives` is set."""
        return sum(waiter.drives and not waiter.done.done() for waiter in self.waiters)

    async def drive(self, to: Micros, interrupted: Callable[[], bool], watched: bool) -> None:
        """Advance as fast as possible until the time `to`, until a waiter is released, or until `interrupted`.

        If a client is waiting on the swarm (`watched`), these conditions are checked 1 µs after each event. Otherwise
        they are checked up to a simulated second later, which is faster.
        """
        simulation, releases_before = self.simulation, self._release_count

        def should_continue() -> bool:
            is_over = (
                simulation.now >= to or simulation.stopped or self.failure or self._release_count > releases_before
            )
            return not (is_over or self._should_jump() or interrupted())

        while should_continue():
            slice_end = self._wall() + TIME_SLICE
            self._anchor(jumps=True)
            while should_continue() and self._wall() < slice_end:
                self._advance_towards(to, 1 if watched else 1_000_000)
            self._anchor()
            self._advance()
            await asyncio.sleep(0)

    # -- the loop --
    async def run(self) -> None:
        """Keep the simulation in step until canceled. Re-raise any exception from the simulation."""
        loop = asyncio.get_running_loop()
        while True:
            self._wake.clear()
            self._advance()
            if self.failure is not None:
                raise self.failure
            # Sleep briefly even when `_busy`, because one request takes several iterations of the event loop.
            timer = loop.call_later(0.002 if self._busy else self._sleep_duration(), self._wake.set)
            try:
                await self._wake.wait()
            finally:
                timer.cancel()

    def _sleep_duration(self) -> float:
        if self.paused or self.driven or self.simulation.stopped:
            return MAX_SLEEP_SECONDS
        due = min([self._finish_microsecond_and_peek() + 1, *(waiter.deadline for waiter in self.waiters)])
        return float(min(max((due - self._target_time()) / self.speed / 1e6, 0.001), MAX_SLEEP_SECONDS))

    def _finish_microsecond_and_peek(self) -> float:
        """Run the remaining events of the current microsecond, and return the time of the next event.

        `advance_to` stops partway through a microsecond, so without the first step the result would always be now.
        """
        env = self.simulation.env
        if env.peek() == env.now and not self.simulation.stopped:
            self.simulation.wait(env.timeout(0))
        return env.peek()

    def _target_time(self) -> Micros:
        """Return the simulated time that corresponds to the current wall-clock time."""
        return self._segment_starts[-1] + int((self._wall() - self._anchored_at) * self.speed / 1000)

    def _should_jump(self) -> bool:
        """Return whether a waiter needs time to pass as fast as possible."""
        advances_on_demand = self.paused and not self.driven
        pending = (waiter for waiter in self.waiters if not waiter.done.done())
        return any(waiter.fast_forwards or (waiter.drives and advances_on_demand) for waiter in pending)

    def _advance(self) -> None:
        """Simulate for at most one time slice and call the hooks. An exception is stored in `failure`."""
        if self.failure is not None:
            return
        try:
            self._simulate()
            self._finish_microsecond_and_peek()
            for hook in self.after_advance:
                hook()
            self._release_waiters()
        except Exception as error:
            self.failure = error
            self.wake()

    def _simulate(self) -> None:
        simulation, slice_end = self.simulation, self._wall() + TIME_SLICE
        self._busy = False
        self._release_waiters()
        if self._should_jump():
            self._anchor(jumps=True)
            while self._should_jump() and self._wall() < slice_end:
                self._advance_towards(math.inf)
            self._busy = self._should_jump()
            self._anchor()
        elif not (self.paused or self.driven):
            if self._wall() < self._anchored_at:  # the wall clock was set back
                self._anchor()
            due = self._target_time()
            while simulation.now < due and not simulation.stopped and not self._busy:
                self._advance_towards(due)
                self._busy = simulation.now < due and self._wall() >= slice_end
            self._handle_lag()
        if simulation.stopped and not self._reported_stop:
            self._reported_stop = True
            self.warn(f"the simulation stopped because of {simulation.stopped}; it accepts no more changes")

    def _advance_towards(self, limit: float, overshoot: Micros = 0) -> None:
        """Advance to `overshoot` past the next event, but not past `limit` or a waiter's deadline.

        Without an `overshoot`, use 20 ms, or 1 ms if there are waiters, so that a wait ends soon after its condition
        becomes true. The cap of 10**12 keeps the target finite when no event is scheduled.
        """
        simulation = self.simulation
        deadlines = [waiter.deadline for waiter in self.waiters if not waiter.done.done()]
        overshoot = overshoot or (1_000 if deadlines else 20_000)
        target = min([limit, self._finish_microsecond_and_peek() + overshoot, simulation.now + 10**12, *deadlines])
        simulation.advance_to(max(int(target), simulation.now + 1))
        self._release_waiters()

    def _release_waiters(self) -> None:
        for waiter in self.waiters:
            if waiter.done.done():
                continue
            if self.simulation.now >= waiter.deadline or waiter.condition():
                waiter.done.set_result(None)
                self._release_count += 1
            elif self.simulation.stopped and waiter.drives:
                waiter.done.set_exception(SwarmsimError(f"the simulation stopped: {self.simulation.stopped}"))

    def _handle_lag(self) -> None:
        """If the simulation is more than `MAX_LAG` behind, stop trying to catch up. Warn if this keeps happening."""
        wall, now = self._wall(), self.simulation.now
        lag = int((self._target_time() - now) * 1000 / self.speed)
        if not self._busy:
            self._lost_time, self.actual_speed = 0, None
        elif lag > MAX_LAG:
            self._lost_time += lag
            if self._lost_time > LOST_BEFORE_WARNING:
                self.actual_speed = (now - self._segment_starts[-1]) * 1000 / (wall - self._anchored_at)
            if self.actual_speed is not None and wall - self._warned_at > WARNING_INTERVAL:
                self._warned_at = wall
                speed, actual = self.speed, self.actual_speed
                self.warn(f"the simulation cannot keep up with speed {speed:g}; it runs at {actual:.3g}")
            self._anchor()


def check_speed(speed: float) -> float:
    if not 0.001 <= speed <= MAX_SPEED:
        raise SwarmsimError(f"the speed must be between 0.001 and {MAX_SPEED}, not {speed:g}; 1 is real time")
    return speed
