"""Compares a measured distribution with one for which only quantiles were published."""

from collections.abc import Sequence
from statistics import fmean
from typing import NamedTuple

from ..sweep.distributions import distance_to_quantiles, quantile
from .base import format_deviation

#: The quantiles that summarize the published data, in table order.
QUANTILES = (0.0, 0.01, 0.05, 0.1, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 1.0)

DISTANCE = "distance: a lower bound of the Kolmogorov-Smirnov statistic, computed from the published quantiles."


class PublishedQuantiles(NamedTuple):
    """A published distribution. `values` has the milliseconds at each of `QUANTILES`; the last is the maximum."""

    trials: int
    values: tuple[float, ...]
    mean: float

    def at(self, p: float) -> float:
        return self.values[QUANTILES.index(p)]

    def distance(self, measured: Sequence[float]) -> float:
        """Return a lower bound of the Kolmogorov-Smirnov statistic, ignoring the extremes, which are single trials."""
        inner = dict(list(zip(QUANTILES, self.values, strict=True))[1:-1])
        return distance_to_quantiles(measured, inner, self.trials)


def row(name: str, measured: Sequence[float], published: PublishedQuantiles, shown: Sequence[float]) -> tuple[str, ...]:
    """Return a table row for the sorted `measured` times: quantiles, means, the median's error and the distance."""
    pairs = [f"{quantile(measured, p):.0f}/{published.at(p):.0f}" for p in shown]
    means = f"{fmean(measured):.0f}/{published.mean:.0f}"
    median = format_deviation(quantile(measured, 0.5), published.at(0.5))
    return (name, str(len(measured)), *pairs, means, median, f"{published.distance(measured):.3f}")


def head(name: str, shown: Sequence[float]) -> tuple[str, ...]:
    return (name, "runs", *(f"p{p * 100:g}" for p in shown), "mean", "median off", "distance")
