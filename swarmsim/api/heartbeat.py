"""Computes when an agent's skipped heartbeats would have been sent.

While no fault can affect them, heartbeats always succeed, so an agent and its dispatcher skip them to save time. When
the network is disturbed, both sides replay the same random stream to find the last heartbeat and the next one. The
periods are generated as in SwarmKit's manager/dispatcher/period.go. If the response to a heartbeat would change (a new
period, or the node's removal), the dispatcher first wakes the agent.
"""

from __future__ import annotations

from random import Random
from typing import NamedTuple, Protocol

from .values import Micros

MAX_JITTER: Micros = 500_000
DEFAULT_PERIOD: Micros = 5_000_000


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


def catch_up(pulse: Pulse, session_id: str, out: StreamSource) -> Pulse:
    """Return the latest heartbeat that would have been received by now, given that `pulse` was the last real one."""
    at, period, mean, _ = pulse
    if at + period > out.now:
        return pulse
    stream = out.stream(f"heartbeat/{session_id}/{at}")
    while at + period <= out.now:
        at += period
        period = random_period(mean, stream)
    return Pulse(at, period, mean)
