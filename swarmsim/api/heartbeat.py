"""Computes when an agent's skipped heartbeats would have been sent.

While no fault can affect them, heartbeats always succeed, so an agent and its dispatcher skip them to save time. When
the network is disturbed, both sides replay the same random stream to find the last heartbeat and the next one. The
periods are generated as in SwarmKit's manager/dispatcher/period.go. If the response to a heartbeat would change (a new
period, or the node's removal), the dispatcher first wakes the agent.
"""

from random import Random
from typing import NamedTuple, Protocol

from .values import Micros

MAX_JITTER: Micros = 500_000
DEFAULT_PERIOD: Micros = 5_000_000
#: The shortcuts for long runs begin at this time. They draw other random numbers, and so would change a short run.
FIRST_HOUR: Micros = 3_600_000_000
#: In a long run, about this many skipped heartbeats are drawn one by one, before `_jump` takes over.
REPLAYED_HEARTBEATS = 60
#: The limit also in the first hour, which only a period below 100 ms reaches.
MAX_REPLAYED_HEARTBEATS = 36_000
#: How far a session's average period may be from the configured one in `_jump`, as a share of the jitter.
MAX_DRIFT = 0.03
#: After this long, the timing of retries that are some seconds apart no longer depends on when they began.
REPLAYED_RETRIES: Micros = 200_000_000


class Pulse(NamedTuple):
    """A heartbeat that the dispatcher received at time `at`, and the `period` until the agent's next one.

    `skipping` means that the dispatcher agrees to skip the following heartbeats. The agent cannot decide this alone,
    because each side may know about a manager that the other does not.
    """

    at: Micros
    period: Micros
    mean: Micros = DEFAULT_PERIOD  # the configured period, around which each actual period varies
    skipping: bool = False


class StreamSource(Protocol):
    now: Micros

    def stream(self, name: str) -> Random: ...


def random_period(mean: Micros, rng: Random) -> Micros:
    """Return the next heartbeat period, which is uniformly distributed within `MAX_JITTER` of `mean`."""
    jitter = min(MAX_JITTER, mean)
    return mean - jitter + int(rng.random() * (2 * jitter + 1))


def first_pulse(session_id: str, out: StreamSource, mean: Micros = DEFAULT_PERIOD) -> Pulse:
    """Return a randomly timed last heartbeat for a cluster that is already running when the simulation starts."""
    stream = out.stream(f"heartbeat/{session_id}")
    period = random_period(mean, stream)
    return Pulse(-int(stream.random() * period), period, mean)


def replay_start(since: Micros, now: Micros, rng: Random) -> Micros:
    """Return the time from which to draw the retries that were skipped `since` then, in order to find the next one."""
    return max(since, now - rng.randint(REPLAYED_RETRIES, 2 * REPLAYED_RETRIES))


def catch_up(pulse: Pulse, session_id: str, out: StreamSource) -> Pulse:
    """Return the latest heartbeat that would have been received by now, given that `pulse` was the last real one."""
    at, period, mean, _ = pulse
    if at + period > out.now:
        return pulse
    name = f"heartbeat/{session_id}/{at}"
    stream = out.stream(name)
    replay_until = min(max(FIRST_HOUR, at + REPLAYED_HEARTBEATS * mean), at + MAX_REPLAYED_HEARTBEATS * mean)
    while at + period <= out.now:
        at += period
        if at > replay_until:
            return _jump(at, mean, name, out)
        period = random_period(mean, stream)
    return Pulse(at, period, mean)


def _jump(start: Micros, mean: Micros, name: str, out: StreamSource) -> Pulse:
    """Return the latest heartbeat of a schedule that begins at `start`, without drawing the earlier ones.

    The periods come in pairs of a fixed length, each of which is split at random. The schedule thus does not depend on
    when it is read. The length differs a little between sessions, so that they drift apart as real ones do.
    """
    jitter = min(MAX_JITTER, mean)
    drift = int(out.stream(f"{name}/drift").uniform(-MAX_DRIFT, MAX_DRIFT) * jitter)
    length = 2 * (mean + drift)
    pair, elapsed = divmod(out.now - start, length)
    spread = jitter - abs(drift)
    first = mean + drift + out.stream(f"{name}/{pair}").randint(-spread, spread)
    at = start + pair * length
    if elapsed < first:
        return Pulse(at, first, mean)
    return Pulse(at + first, length - first, mean)
