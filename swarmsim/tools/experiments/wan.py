"""Experiment V2: reproduces the AvailSim elections over a wide-area network in section 9.3 of Ongaro's thesis.

There are five servers, of which up to two have failed. The one-way latency is uniform from 30 to 40 ms, and timeouts
are 300 to 600 ms. In half of the curves all logs are equal, and in the other half each log is longer than the next.

Each published curve has 10,000 trials. Only ten of them lie beyond the 99.9th percentile, so its sampling error is a
few percent. We run six times as many trials, so that the remaining error is mostly in the published values.
"""

from collections.abc import Sequence
from statistics import fmean
from typing import NamedTuple

from swarmsim.scenario.loader import Scenario
from ..sweep.distributions import deviation_of_share, fraction_up_to, quantile
from . import cold_start
from .base import ComparisonTable, Criterion, Curve, Experiment, Samples, format_deviation, template

SERVERS = 5
MEAN_TOLERANCE, TAIL_TOLERANCE = 0.04, 0.10
TAIL = 0.999
TRIALS = 10_000  # per published curve
DIFFERENT_LOGS = {"m2": 1, "m3": 2, "m4": 3, "m5": 4}  # the number of entries that each server lacks


class PublishedCurve(NamedTuple):
    """One published curve, with times in milliseconds.

    `mean` is read from the figures of the thesis. `tail`, the 99.9th percentile, comes from a model of AvailSim that
    has these means. The thesis gives 1.5 s and 3 s for one and two failures with equal logs.
    """

    failed: int
    different: bool  # the servers' logs differ in length
    mean: int
    tail: int

    @property
    def name(self) -> str:
        return f"{self.failed} failed, {'different' if self.different else 'same'} logs"


PUBLISHED = (
    PublishedCurve(0, False, 430, 1059),
    PublishedCurve(1, False, 469, 1416),
    PublishedCurve(2, False, 632, 2717),
    PublishedCurve(0, True, 493, 1176),
    PublishedCurve(1, True, 550, 1602),
    PublishedCurve(2, True, 715, 3008),
)
#: The tails that the thesis states: the failed servers, and the milliseconds within which 99.9% of elections end.
TAILS_IN_TEXT = ((1, 1500), (2, 3000))


class Wan(Experiment):
    id = "V2"
    title = "Elections over a WAN: 30 to 40 ms one way, timeouts 300 to 600 ms (ms)"
    source = "Ongaro, Consensus: Bridging Theory and Practice (2014), section 9.3, simulated by AvailSim"
    runs = 6 * TRIALS

    def _curves(self) -> list[Curve]:
        return [Curve(p.name, self._scenario(p), cold_start.FirstElection) for p in PUBLISHED]

    def _scenario(self, p: PublishedCurve) -> Scenario:
        return template("wan-election").but(
            cluster={"raft": {"behind": DIFFERENT_LOGS if p.different else {}}},
            timeline=cold_start.timeline(cold_start.last_servers(SERVERS, p.failed)),
            expect=None,
        )

    def table(self, samples: Samples) -> ComparisonTable:
        times = {p: sorted(e.took / 1000 for e in samples[p.name]) for p in PUBLISHED}
        means = [abs(fmean(values) / p.mean - 1) <= MEAN_TOLERANCE for p, values in times.items()]
        tails = [abs(quantile(values, TAIL) / p.tail - 1) <= TAIL_TOLERANCE for p, values in times.items()]
        sigmas = [tail_sigmas(values, p.tail) for p, values in times.items()]
        criteria = (
            Criterion(f"all {len(means)} means within {MEAN_TOLERANCE:.0%}", all(means)),
            Criterion(f"all {len(tails)} tails (p99.9) within {TAIL_TOLERANCE:.0%}", all(tails)),
        )
        stated = " and ".join(f"{n} failed: {tail / 1000:g} s" for n, tail in TAILS_IN_TEXT)
        notes = (
            f"their tails come from {TRIALS:,} trials and have sampling error: the largest difference "
            f"is {max(sigmas):.1f} sigmas for a sample of that size.",
            "their means are read off the thesis's figures; their tails are those of a model with these means. Of"
            f" the tails the text says {stated}.",
        )
        head = ("curve", "runs", "mean", "theirs", "off by", "p50", "p99", "p99.9", "theirs", "off by")
        return ComparisonTable(self.title, head, tuple(_row(p, values) for p, values in times.items()), criteria, notes)


def tail_sigmas(measured: Sequence[float], tail: float) -> float:
    """Return how many sigmas the published `tail` is from our 99.9th percentile, given both sample sizes."""
    beyond, expected = 1 - fraction_up_to(measured, tail), 1 - TAIL
    variance = deviation_of_share(expected, TRIALS) ** 2 + deviation_of_share(expected, len(measured)) ** 2
    return float(abs(beyond - expected) / variance**0.5)


def _row(p: PublishedCurve, times: Sequence[float]) -> tuple[str, ...]:
    average, tail = fmean(times), quantile(times, TAIL)
    middle = [f"{quantile(times, q):.0f}" for q in (0.5, 0.99)]
    mean_cells = (f"{average:.0f}", f"{p.mean}", format_deviation(average, p.mean))
    return (p.name, str(len(times)), *mean_cells, *middle, f"{tail:.0f}", f"{p.tail}", format_deviation(tail, p.tail))
