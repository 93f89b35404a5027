"""Checks the statistics in `swarmsim.tools.sweep.distributions` against slow, obvious versions."""

import math
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from swarmsim.tools.experiments.published_quantiles import QUANTILES
from swarmsim.tools.sweep.distributions import (
    deviation_of_share,
    distance_to_quantiles,
    kolmogorov_smirnov,
    ks_p_value,
    quantile,
)

values = st.lists(st.integers(0, 30).map(float), min_size=1, max_size=60).map(sorted)


def test_quantiles_are_those_of_the_published_tables() -> None:
    """The quantile is sorted[int(p * n)], and the last one is the maximum."""
    assert [quantile([1, 2, 3, 4], p) for p in (0, 0.25, 0.5, 0.74, 0.99, 1)] == [1, 2, 3, 3, 4, 4]


@given(values, values)
def test_ks_statistic_is_the_largest_difference_between_the_cdfs(a: list[float], b: list[float]) -> None:
    def steps(xs: list[float], x: float) -> float:
        return sum(v <= x for v in xs) / len(xs)

    assert kolmogorov_smirnov(a, b) == pytest.approx(max(abs(steps(a, x) - steps(b, x)) for x in range(31)))


@given(values, values)
def test_the_distance_from_quantiles_never_exceeds_the_statistic(ours: list[float], theirs: list[float]) -> None:
    """The distance is a lower bound, so it must hold for any values between the published quantiles."""
    published = {p: quantile(theirs, p) for p in QUANTILES}

    assert distance_to_quantiles(ours, published, len(theirs)) <= kolmogorov_smirnov(ours, theirs) + 1e-9


@given(values)
def test_distribution_has_zero_distance_from_itself(ours: list[float]) -> None:
    assert distance_to_quantiles(ours, {p: quantile(ours, p) for p in QUANTILES}, len(ours)) <= 1e-9


def test_distance_detects_a_shift() -> None:
    theirs = [float(x) for x in range(1000)]

    assert distance_to_quantiles([x + 100 for x in theirs], {0.5: 500.0}, 1000) == pytest.approx(0.1, abs=0.002)


def test_p_value_of_the_critical_value_is_five_percent() -> None:
    """The textbook critical value for large samples is 1.358 / sqrt(n m / (n + m))."""
    critical = 1.358 / math.sqrt(1000 * 3000 / 4000)

    assert ks_p_value(critical, 1000, 3000) == pytest.approx(0.05, abs=0.003)


def test_p_value_falls_from_one_to_zero() -> None:
    p_values = [ks_p_value(d / 100, 20, 1000) for d in range(101)]

    assert p_values[0] == 1
    assert p_values == sorted(p_values, reverse=True)
    assert p_values[-1] < 1e-9


def test_p_value_matches_the_observed_frequency() -> None:
    rng = Random(5)
    reference = sorted(rng.random() for _ in range(1000))
    trials = [kolmogorov_smirnov(sorted(rng.random() for _ in range(20)), reference) for _ in range(400)]

    frequency = sum(t >= 0.2 for t in trials) / len(trials)

    assert frequency == pytest.approx(ks_p_value(0.2, 20, 1000), abs=4 * deviation_of_share(frequency, 400))
