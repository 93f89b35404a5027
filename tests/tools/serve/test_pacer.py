"""Simulated time against a wall clock that the test controls."""

import pytest

from swarmsim.errors import SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.tools.serve.initial_scenario import empty_swarm
from swarmsim.tools.serve.pacer import MAX_SLEEP_SECONDS, Pacer

SECOND = 10**9


class FakeWallClock:
    """A fake wall clock. Each reading advances it by `cost`, which represents the time spent simulating."""

    def __init__(self) -> None:
        self.now, self.cost = 1000 * SECOND, 0

    def __call__(self) -> int:
        self.now += self.cost
        return self.now


def paced(speed: float, warnings: list[str]) -> tuple[Pacer, FakeWallClock]:
    wall = FakeWallClock()
    return Pacer(Simulation(empty_swarm(3, 0, None, probes="exact")), speed, warnings.append, wall), wall


def test_timestamps_are_the_wall_times_at_which_things_happened() -> None:
    warnings: list[str] = []
    pacer, wall = paced(10, warnings)
    wall.now += 2 * SECOND
    pacer.set_paused(True)
    wall.now += 100 * SECOND
    pacer.set_speed(1)
    pacer.set_paused(False)
    wall.now += 3 * SECOND
    pacer.sync()

    assert pacer.simulation.now == 23_000_000
    assert [pacer.timestamp(at * 10**6) / SECOND for at in (0, 10, 20, 21, 23)] == [1000, 1001, 1002, 1103, 1105]
    assert warnings == []


def test_pacer_warns_once_when_it_cannot_keep_up() -> None:
    warnings: list[str] = []
    pacer, wall = paced(1000, warnings)
    wall.cost = SECOND // 100

    for _ in range(100):
        pacer._advance()

    assert [text.partition(";")[0] for text in warnings] == ["the simulation cannot keep up with speed 1000"]
    assert abs(pacer.timestamp(pacer.simulation.now) - wall.now) < SECOND


@pytest.mark.parametrize("speed", [0, -1, float("nan"), float("inf")])
def test_an_impossible_speed_is_refused(speed: float) -> None:
    with pytest.raises(SwarmsimError, match="speed must be between"):
        paced(speed, [])


def test_an_idle_swarm_needs_almost_no_wake_ups() -> None:
    wall = FakeWallClock()
    pacer = Pacer(Simulation(empty_swarm(3, 5, None)), 1, print, wall)
    wall.now += 60 * SECOND
    pacer.sync()
    before = pacer.simulation.env.count_scheduled()

    wall.now += 3600 * SECOND
    pacer.sync()

    assert pacer._sleep_duration() == MAX_SLEEP_SECONDS
    assert pacer.simulation.env.count_scheduled() - before < 100
