"""The schedule of skipped heartbeats, which an agent and its dispatcher compute separately."""

from random import Random

import pytest

from swarmsim.api.heartbeat import DEFAULT_PERIOD, FIRST_HOUR, MAX_JITTER, Pulse, catch_up
from swarmsim.machine import SECOND

MILLENNIUM = 1000 * 365 * 86_400 * SECOND


class Clock:
    stream = Random

    def __init__(self, now: int) -> None:
        self.now = now


@pytest.mark.slow
@pytest.mark.parametrize("mean", [DEFAULT_PERIOD, SECOND // 2, 60 * SECOND])
@pytest.mark.parametrize(
    ("slept_at", "woke_at"), [(FIRST_HOUR - 400 * SECOND,) * 2, (FIRST_HOUR,) * 2, (0, MILLENNIUM)]
)
def test_both_sides_find_the_same_schedule_whenever_they_wake(mean: int, slept_at: int, woke_at: int) -> None:
    last_real = Pulse(slept_at, mean, mean)
    pulse = catch_up(last_real, "session", Clock(woke_at))
    for _ in range(100):
        due = pulse.at + pulse.period
        assert abs(pulse.period - mean) <= MAX_JITTER
        assert catch_up(last_real, "session", Clock(due - 1)) == pulse
        pulse = catch_up(last_real, "session", Clock(due))
        assert pulse.at == due


def test_sessions_that_began_together_drift_apart() -> None:
    now = 3 * FIRST_HOUR
    pulses = [catch_up(Pulse(FIRST_HOUR, DEFAULT_PERIOD), str(session), Clock(now)) for session in range(1000)]
    ages = [(now - pulse.at) // SECOND for pulse in pulses]
    assert all(150 < ages.count(seconds) < 250 for seconds in range(5))
