"""The 95% intervals of a sweep cover the true value about 95% of the time, on distributions whose values are known."""

from collections.abc import Callable
from math import inf, log
from random import Random

import pytest

from swarmsim.tools.sweep.intervals import Estimate, differences, quantile_of, rate_difference, rate_of

SEEDS, TRIALS = 200, 1000


def times(rng: Random) -> list[float]:
    """Return exponentially distributed times, of which the longest 2% are infinite."""
    return [inf if (u := rng.random()) > 0.98 else -log(1 - u) for _ in range(SEEDS)]


def shifted(rng: Random) -> Estimate:
    base = [100 * rng.random() for _ in range(SEEDS)]
    return quantile_of(differences([value + rng.uniform(0, 2) for value in base], base), 0.5)


def paired_rates(rng: Random) -> Estimate:
    samples = [rng.random() for _ in range(SEEDS)]
    return rate_difference([0.05 < value < 0.9 for value in samples], [value < 0.75 for value in samples])


@pytest.mark.parametrize(
    ("estimate", "truth"),
    [
        pytest.param(lambda rng: quantile_of(times(rng), 0.5), log(2), id="median"),
        pytest.param(lambda rng: quantile_of(times(rng), 0.95), log(20), id="95th percentile"),
        pytest.param(shifted, 1, id="paired difference"),
        pytest.param(lambda rng: rate_of([rng.random() < 0.8 for _ in range(SEEDS)]), 0.8, id="rate"),
        pytest.param(paired_rates, 0.1, id="paired rates"),
    ],
)
def test_an_interval_covers_the_true_value_about_95_times_in_100(
    estimate: Callable[[Random], Estimate], truth: float
) -> None:
    rng = Random(1)

    covered = sum(low <= truth <= high for _, low, high in (estimate(rng) for _ in range(TRIALS)))

    assert 0.935 <= covered / TRIALS <= 0.98


@pytest.mark.parametrize(("p", "needed"), [(0.5, 6), (0.95, 72)])
def test_too_few_runs_give_no_bound(p: float, needed: int) -> None:
    assert quantile_of(range(needed - 1), p).high is None
    assert quantile_of(range(needed), p).high == needed - 1


def test_runs_that_never_recover_count_as_the_longest() -> None:
    assert quantile_of([1, 2, 4, inf], 0.5).value == 3
    assert quantile_of([1, inf, inf], 0.5).value == inf
    assert differences([inf, inf, 1], [inf, 1, inf]) == [0, inf, -inf]
