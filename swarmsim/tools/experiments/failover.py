"""Experiment V6: measures how long a swarm has no leader after the leader's process is killed.

The reference is twenty failovers of a real SwarmKit cluster with three managers and a worker (moby/swarmkit at 3e72cb6,
on loopback). Each was measured from killing the leader at a random time until a follower reported another leader. The
`DERIVED` quantiles follow from SwarmKit's constants alone: a tick of 1 s, timeouts of 10 to 19 ticks, and the lease.
Nothing is fitted.
"""

from functools import partial
from statistics import fmean
from typing import NamedTuple

from swarmsim.trace.events import BecameFollower, HostCrashed
from ..sweep.distributions import kolmogorov_smirnov, ks_p_value, quantile
from ..sweep.measure import Span
from .base import ComparisonTable, Criterion, Curve, Experiment, Samples, template
from .figure_16 import has_leader

#: The real cluster's failover times, in seconds.
RECORDED = (
    9.0, 9.3, 9.6, 9.7, 10.0, 10.3, 10.3, 11.3, 11.3, 12.9, 13.2, 13.5, 13.5, 13.8, 15.4, 15.5, 17.4, 19.8, 24.4, 27.7,
)  # fmt: skip

MEDIAN_TOLERANCE = 0.6  # seconds
MIN_P_VALUE = 0.05


class Derived(NamedTuple):
    """The expected failover times in seconds, for a swarm with this number of managers."""

    managers: int
    mean: float
    p10: float
    p50: float
    p90: float
    p99: float

    @property
    def name(self) -> str:
        return f"{self.managers} managers"


DERIVED = (
    Derived(3, 13.3, 9.6, 12.3, 18.0, 26.7),
    Derived(5, 12.1, 9.3, 10.9, 18.5, 24.5),
    Derived(7, 11.6, 9.1, 10.4, 18.8, 22.8),
)


class Failover(Experiment):
    id = "V6"
    title = "A swarm without a leader, seconds after its leader's process is killed (ours/theirs)"
    source = "SwarmKit's constants, and twenty recorded failovers of a real cluster"
    runs = 1_000

    def _curves(self) -> list[Curve]:
        measure = partial(Span, HostCrashed, BecameFollower, has_leader)
        base = template("swarm-failover")
        return [
            Curve(d.name, base.but(cluster={"managers": d.managers}, expect=None, duration="10m"), measure)
            for d in DERIVED
        ]

    def times(self, samples: Samples, managers: int) -> list[float]:
        """Return the sorted failover times in seconds."""
        return sorted(elapsed / 1e6 for elapsed in samples[f"{managers} managers"])

    def table(self, samples: Samples) -> ComparisonTable:
        measured = self.times(samples, 3)
        distance = kolmogorov_smirnov(measured, RECORDED)
        p_value = ks_p_value(distance, len(measured), len(RECORDED))
        expected = DERIVED[0].p50
        median_matches = abs(quantile(measured, 0.5) - expected) <= MEDIAN_TOLERANCE
        test = f"distance {distance:.2f}, p-value {p_value:.2f}"
        criteria = (
            Criterion(f"3 managers: median within {MEDIAN_TOLERANCE} s of {expected}", median_matches),
            Criterion(f"the recorded times are not rejected: {test}", p_value > MIN_P_VALUE),
        )
        rows = (*(_derived_row(d, self.times(samples, d.managers)) for d in DERIVED), _recorded_row(measured))
        return ComparisonTable(self.title, ("theirs", "runs", "p10", "p50", "p90", "p99", "mean"), rows, criteria)


def _derived_row(d: Derived, measured: list[float]) -> tuple[str, ...]:
    published = (d.p10, d.p50, d.p90, d.p99)
    pairs = [f"{quantile(measured, p):.1f}/{x}" for p, x in zip((0.1, 0.5, 0.9, 0.99), published, strict=True)]
    return (f"derived, {d.name}", str(len(measured)), *pairs, f"{fmean(measured):.1f}/{d.mean}")


def _recorded_row(measured: list[float]) -> tuple[str, ...]:
    pairs = [f"{quantile(measured, p):.1f}/{quantile(RECORDED, p)}" for p in (0.1, 0.5, 0.9)]
    return ("recorded, 3 managers", str(len(measured)), *pairs, "", f"{fmean(measured):.1f}/{fmean(RECORDED):.1f}")
