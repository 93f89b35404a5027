"""Computes estimates with 95% confidence intervals (docs/sweeps.md#statistics).

Recovery times have steps and long tails, and a run that never recovers counts as infinite. Order statistics handle all
of these, and need no random resampling.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import accumulate
from math import ceil, exp, hypot, inf, lgamma, log, sqrt
from statistics import fmean
from typing import NamedTuple

#: `TAIL` is the probability on each side of a 95% interval. `Z` is the matching normal quantile.
TAIL, Z = 0.025, 1.959964


class Estimate(NamedTuple):
    """A value with its confidence interval. `low` or `high` is None if there are too few runs to bound it."""

    value: float
    low: float | None
    high: float | None

    @property
    def excludes_zero(self) -> bool:
        is_positive = self.low is not None and self.low > 0
        return is_positive or (self.high is not None and self.high < 0)


def quantile_of(values: Iterable[float], p: float) -> Estimate:
    """Estimate the nearest-rank quantile. The median of an even number of finite values averages the middle two."""
    ordered = sorted(values)
    n = len(ordered)
    value = ordered[ceil(round(p * n, 9)) - 1]  # rounding first removes floating-point error
    if p == 0.5 and n % 2 == 0 and value > -inf:
        value = (value + ordered[n // 2]) / 2
    low, high = _ranks(n, p)
    return Estimate(value, ordered[low] if low >= 0 else None, ordered[high] if high < n else None)


@lru_cache(maxsize=8)
def _ranks(n: int, p: float) -> tuple[int, int]:
    """Return the ranks that bound the quantile, cutting off at most `TAIL` on each side.

    The number of values below the true quantile has a binomial distribution.
    """
    log_binomials = (lgamma(n + 1) - lgamma(k + 1) - lgamma(n - k + 1) for k in range(n + 1))
    probabilities = (exp(term + k * log(p) + (n - k) * log(1 - p)) for k, term in enumerate(log_binomials))
    cumulative = list(accumulate(probabilities))
    return bisect_right(cumulative, TAIL) - 1, bisect_left(cumulative, 1 - TAIL)


def differences(values: Sequence[float], base: Sequence[float]) -> list[float]:
    """Subtract `base` from `values`, for the seeds that both have. Two infinite values have a difference of 0."""
    return [0.0 if value == other else value - other for value, other in zip(values, base, strict=False)]


def rate_of(flags: Sequence[float]) -> Estimate:
    """Estimate the fraction of ones, with Wilson's interval."""
    n = len(flags)
    rate = sum(flags) / n
    middle, half = rate + Z**2 / (2 * n), Z * sqrt(rate * (1 - rate) / n + Z**2 / (4 * n**2))
    return Estimate(rate, max(0.0, (middle - half) / (1 + Z**2 / n)), min(1.0, (middle + half) / (1 + Z**2 / n)))


def rate_difference(flags: Sequence[float], base: Sequence[float]) -> Estimate:
    """Estimate the difference between the rates of paired flags, with the interval of Bonett and Price (2012)."""
    changes = differences(flags, base)
    n = len(changes)
    gained, lost = ((changes.count(sign) + 1) / (n + 2) for sign in (1, -1))
    half = Z * sqrt((gained + lost - (gained - lost) ** 2) / (n + 2))
    return Estimate(sum(changes) / n, max(-1.0, gained - lost - half), min(1.0, gained - lost + half))


def total_bounds(total: float, spread: float, unseen: float, z: float) -> tuple[float, float]:
    """Bound the expected sum of the sizes of random events, with gamma distributions that have its mean and variance.

    `spread` is the variance of `total`. The upper bound adds an event of the size `unseen`.
    """
    return _gamma_quantile(total, spread, -z), _gamma_quantile(total + unseen, spread + unseen**2, z)


def spread_of(totals: Sequence[float], squares: float) -> float:
    """Return the variance of the sum of the runs' `totals`.

    That is `squares`, the sum of all squared sizes, if the events are independent. In bursts, the runs differ by more.
    """
    return max(squares, len(totals) * _variance(totals)) if len(totals) > 1 else squares


def margin_of_mean(values: Sequence[float], z: float, min_variance: float = 0) -> float:
    """Return half the width of Student's interval, for two or more values. The quantile is that of Wallace (1959)."""
    freedom = len(values) - 1
    quantile = sqrt(freedom * (exp((z * (8 * freedom + 3) / (8 * freedom + 1)) ** 2 / freedom) - 1))
    return quantile * sqrt(max(min_variance, _variance(values)) / len(values))


def mean_difference(
    changes: Sequence[float], unseen_in_base: float, unseen: float, min_variance: float = 0
) -> Estimate:
    """Estimate the mean of paired differences. Either side may have events of its `unseen` size that no run had."""
    mean = fmean(changes)
    if len(changes) == 1:
        return Estimate(mean, None, None)
    margin, events = margin_of_mean(changes, Z, min_variance), -log(TAIL) / len(changes)
    return Estimate(mean, mean - hypot(margin, events * unseen_in_base), mean + hypot(margin, events * unseen))


def _gamma_quantile(mean: float, spread: float, z: float) -> float:
    """Approximate a quantile of the gamma distribution with the variance `spread`. Its cube root is nearly normal."""
    if not mean:
        return 0.0
    deviation = sqrt(spread) / (3 * mean)
    return mean * max(0, 1 - deviation**2 + z * deviation) ** 3


def _variance(values: Sequence[float]) -> float:
    """`statistics.variance` computes with exact fractions, which is much slower."""
    mean = fmean(values)
    return sum((value - mean) ** 2 for value in values) / (len(values) - 1)
