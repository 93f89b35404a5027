"""The times that a scenario leaves open differ between seeds, and those that it gives do not (docs/fidelity.md)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import ContainerExited, ContainerStarted, ImagePulled

SEEDS = range(1, 9)
SCALED_DOWN_AT = 10_000_000


def starts_and_stops(x_sim: dict[str, str], **keys: Any) -> tuple[set[float], set[float]]:
    """Return the seconds that one container takes to start and to stop with each seed, without the swarm's delays."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "web:1", "x-sim": x_sim}},
        timeline=[{"at": "10s", "scale": "web", "replicas": 0}],
    ).but(**keys)
    starts, stops = set(), set()
    for seed in SEEDS:
        trace = swarmsim.run(scenario, seed=seed).trace
        pulled, started, exited = (next(trace.of(kind)).at for kind in (ImagePulled, ContainerStarted, ContainerExited))
        starts.add(round((started - pulled) / 1e6, 1))
        stops.add(round((exited - SCALED_DOWN_AT) / 1e6, 1))
    return starts, stops


def test_assumed_times_differ_between_seeds() -> None:
    starts, stops = starts_and_stops({})

    assert max(starts) - min(starts) > 1
    assert max(stops) - min(stops) > 0.4


def test_given_times_are_the_same_with_every_seed() -> None:
    starts, stops = starts_and_stops({"start": "500ms", "stop": "500ms"})

    assert (starts, len(stops)) == ({0.5}, 1)


def test_a_lesson_assumes_fixed_times() -> None:
    assert starts_and_stops({}, **{"x-lesson": {}}) == starts_and_stops({"start": "500ms", "stop": "500ms"})


@pytest.mark.slow
def test_a_lesson_keeps_a_given_range() -> None:
    times = {"start": "1s..3s", "stop": "1s..3s"}

    assert starts_and_stops(times, **{"x-lesson": {}}) == starts_and_stops(times)
