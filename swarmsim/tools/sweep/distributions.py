"""Compares measured distributions with published ones: quantiles, distances and p-values.

Quantiles are computed as in the published tables: `sorted(values)[int(p * n)]`, without interpolation.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from math import exp, sqrt


def quantile(values: Sequence[float], p: float) -> float:
    """Return the `p` quantile of `values`, which must be sorted."""
    return values[min(int(p * len(values)), len(values) - 1)]


def fraction_below(values: Sequence[float], x: float) -> float:
    """Return the fraction of the sorted values that are less than `x`."""
    return bisect_left(values, x) / len(values)


def fraction_up_to(values: Sequence[float], x: float) -> float:
    return bisect_right(values, x) / len(values)


def distance_to_quantiles(values: Sequence[float], published: Mapping[float, float], n: int) -> float:
    """Return the distance between sorted `values` and a sample of size `n` of which only quantiles were published.

    The result is the largest difference between the two distribution functions that those quantiles prove. It is a
    lower bound of the Kolmogorov-Smirnov statistic. Many published values are equal, being whole milliseconds, and any
    position among equal values counts as a match.
    """
    furthest = 0.0
    for p, x in published.items():
        k = min(int(p * n), n - 1)
        # At most k of the published values are less than x, and at least k + 1 are less than or equal to x.
        furthest = max(furthest, fraction_below(values, x) - k / n, (k + 1) / n - fraction_up_to(values, x))
    return furthest


def kolmogorov_smirnov(a: Sequence[float], b: Sequence[float]) -> float:
    """Return the two-sample Kolmogorov-Smirnov statistic of two sorted samples."""
    return max(abs(fraction_up_to(a, x) - fraction_up_to(b, x)) for x in (*a, *b))


def ks_p_value(distance: float, n: int, m: int) -> float:
    """Return the p-value of a Kolmogorov-Smirnov distance for sample sizes n and m (Stephens' approximation)."""
    root = sqrt(n * m / (n + m))
    x = (root + 0.12 + 0.11 / root) * distance
    if x < 0.2:
        return 1.0
    tail = sum((1.0 if k % 2 else -1.0) * exp(-2 * (k * x) ** 2) for k in range(1, 101))
    return min(1.0, max(0.0, 2 * tail))


def deviation_of_share(p: float, n: int) -> float:
    """Return the standard error of the success rate in `n` trials that each succeed with probability `p`."""
    return sqrt(p * (1 - p) / n)
