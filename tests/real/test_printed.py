"""The times that the product prints agree with those of a real client, also when Docker notices nothing."""

from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from swarmsim.scenario.run_spec import load
from .agreement import RECORDINGS, Agreement, closest_end_differences, misses, real_runs
from .printed import compared_times, printed_agreements
from .recording import Recording
from .refusals import refusals
from .test_agreement import MIN_AGREEMENT

FILES = sorted((RECORDINGS / "availability").glob("*.yaml"))
#: More seeds only widen the ranges, so a time that agrees with these also agrees with all 30.
FEW_SEEDS = range(1, 11)


@cache
def results_of(file: Path) -> list[Agreement]:
    return list(printed_agreements([file], FEW_SEEDS))


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_the_lab_can_record_the_scenario_again_and_each_real_end_state_occurs(file: Path) -> None:
    assert refusals(load(file)) == []
    assert results_of(file)
    assert [result.differences for result in results_of(file) if result.differences] == []


@pytest.mark.slow
@pytest.mark.parametrize("name", ["availability/hang-long-timeout", "combined/health-checks-and-hangs"])
def test_a_hung_container_is_noticed_as_late_as_on_real_docker(name: str) -> None:
    times = [time for result in results_of(RECORDINGS / f"{name}.yaml") for time in result.durations]

    assert times and all(time.is_within for time in times)


@pytest.mark.slow
def test_most_printed_times_agree() -> None:
    results = [result for file in FILES for result in results_of(file)]
    times = [duration for result in results for duration in result.durations]

    assert len(times) >= 30
    assert sum(time.is_within for time in times) >= MIN_AGREEMENT * len(times), [*map(list, map(misses, results))]


@pytest.mark.parametrize(
    ("real", "printed", "verdicts"),
    [(46, [44, 45], [True]), (46, [0, 0], [False]), (0, [5, 6], [False]), (0, [0, 6], [])],
)
def test_a_time_counts_if_it_is_real_or_printed_with_every_seed(
    real: float, printed: list[float], verdicts: list[bool]
) -> None:
    series = {"web: replicas": [(0.0, "1")], "web: answering": [(0, "0"), (3, "1"), (10, "0"), (10 + real, "1")]}
    seeds = [{("unreachable", "web"): seconds, ("partly unreachable", "web"): 0} for seconds in printed]

    times = compared_times("run", Recording("Docker 1.2", "example", 1, 60, series=series), seeds)

    assert [time.is_within for time in times] == verdicts


@pytest.mark.slow
def test_an_end_state_that_no_seed_has_is_reported() -> None:
    file = RECORDINGS / "availability/stuck-container.yaml"
    real = real_runs(file)["stuck-container.2"]
    runs = {"real": real, "changed": replace(real, series=real.series | {"store: update": [(0, "paused")]})}

    assert closest_end_differences(file, runs) == {
        "real": {},
        "changed": {"store: update": ("paused", "completed")},
    }


@pytest.mark.nightly
def test_scenarios_that_combine_the_faults_agree() -> None:
    """These were recorded after the model was written. Do not tune it on them."""
    results = list(printed_agreements(sorted((RECORDINGS / "combined").glob("*.yaml"))))
    times = [duration for result in results for duration in result.durations]

    assert [result.differences for result in results] == [{}] * 20
    assert sum(time.is_within for time in times) >= MIN_AGREEMENT * len(times), [*map(list, map(misses, results))]
