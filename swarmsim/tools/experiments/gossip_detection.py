"""Measures how long it takes until a crashed node is suspected, and declared dead by the first and the last peer.

In Lifeguard, a suspicion's timeout shrinks as more members confirm it. It can therefore start long and still expire as
soon as plain SWIM's, or sooner with other settings (`gossip-accuracy` shows the benefit). The reference values come
from an independent model of memberlist's rules. On average, the first probe starts after about a second and takes
another.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from statistics import fmean
from typing import NamedTuple

from swarmsim.machine import MILLISECOND, SECOND
from swarmsim.swarm.gossip import GossipConfig
from swarmsim.trace.events import PeerDeclaredDead, PeerSuspected
from swarmsim.world.sim import rng
from ..sweep.distributions import quantile
from .base import ComparisonTable, Criterion, Experiment, FunctionCurve, Samples, format_deviation
from .gossip_cluster import GossipCluster

LATENCY = 500  # microseconds
LIMIT = 60 * SECOND
TOLERANCE = 0.05  # for the medians
MEAN_TOLERANCE = 0.15  # in seconds, for the first suspicion
#: "45 % lower median detection latency" than SWIM (Lifeguard, first version); the model has 50 %.
MIN_TUNED_SAVING = 0.45


class DetectionTimes(NamedTuple):
    """Seconds from the crash to the first suspicion, and until the first and the last peer declare the node dead."""

    suspected: float
    first: float
    last: float


class ExpectedDetection(NamedTuple):
    """The model's mean time to the first suspicion, and its median times to the first and the last declaration."""

    name: str
    nodes: int
    config: GossipConfig
    suspected: float
    first: float
    last: float


def suspicions(alpha: int, beta: int, confirmations: int | None = None) -> GossipConfig:
    """Apply Lifeguard's parameters: `alpha` scales the shortest timeout, and the longest is `beta` times that."""
    return GossipConfig(suspicion_mult=alpha, suspicion_max_timeout_mult=beta, confirmations=confirmations)


#: Without Lifeguard's three additions.
PLAIN_SWIM = replace(suspicions(5, 1), awareness_max_multiplier=1, notify_suspects=False)

SWIM, TUNED = "128 nodes, plain SWIM (5, 1)", "128 nodes, Lifeguard (2, 6)"
EXPECTED = (
    ExpectedDetection("10 nodes, as in Docker", 10, GossipConfig(), 1.86, 5.67, 5.81),
    ExpectedDetection("32 nodes, as in Docker", 32, GossipConfig(), 2.07, 7.79, 8.03),
    ExpectedDetection("128 nodes, as in Docker", 128, GossipConfig(), 2.00, 10.12, 10.51),
    ExpectedDetection(SWIM, 128, PLAIN_SWIM, 2.00, 12.23, 12.63),
    ExpectedDetection("128 nodes, Lifeguard (5, 6)", 128, suspicions(5, 6), 2.00, 12.23, 12.63),
    ExpectedDetection("128 nodes, Lifeguard (3, 6)", 128, suspicions(3, 6, 3), 2.00, 8.05, 8.44),
    ExpectedDetection(TUNED, 128, suspicions(2, 6, 3), 2.00, 6.14, 6.58),
)


def detect(nodes: int, config: GossipConfig, seed: int) -> DetectionTimes:
    cluster = GossipCluster(nodes, seed, config, latency=LATENCY)
    random_source = rng.stream(seed, "crash")
    cluster.run(SECOND + random_source.randrange(SECOND))
    crashed_at, victim = cluster.now, random_source.choice(cluster.names)
    cluster.crash(victim)

    def death_times() -> list[int]:
        return [r.at - crashed_at for r in cluster.trace.of(PeerDeclaredDead) if r.event.peer == victim]

    elapsed = cluster.run_until(lambda: len(death_times()) == nodes - 1, LIMIT, 250 * MILLISECOND)
    assert elapsed is not None, f"some nodes still consider {victim} alive"
    suspected = next(recorded.at for recorded in cluster.trace.of(PeerSuspected)) - crashed_at
    return DetectionTimes(suspected / SECOND, min(death_times()) / SECOND, max(death_times()) / SECOND)


class GossipDetection(Experiment):
    id = "gossip-detection"
    title = "Seconds until a crashed node is suspected and declared dead (ours/theirs)"
    source = "an independent model of memberlist's rules; Dadgar, Phillips, Currey, Lifeguard (2017)"
    runs = 200

    def _curves(self) -> list[FunctionCurve]:
        return [FunctionCurve(e.name, partial(detect, e.nodes, e.config)) for e in EXPECTED]

    def table(self, samples: Samples) -> ComparisonTable:
        summaries = {e: _summary(samples[e.name]) for e in EXPECTED}
        delay_error = max(abs(summaries[e].suspected - e.suspected) for e in EXPECTED)
        median_error = max(abs(time / model - 1) for e in EXPECTED for time, model in _medians(summaries[e], e))
        saved = 1 - median(samples[TUNED]) / median(samples[SWIM])
        suspicion = f"mean time to suspicion within {MEAN_TOLERANCE} s of theirs: {delay_error:.2f}"
        saving = f"Lifeguard (2, 6) saves {MIN_TUNED_SAVING:.0%} of plain SWIM's median: {saved:.0%}"
        criteria = (
            Criterion(suspicion, delay_error <= MEAN_TOLERANCE),
            Criterion(f"medians within {TOLERANCE:.0%}: {median_error:.1%}", median_error <= TOLERANCE),
            Criterion(saving, saved >= MIN_TUNED_SAVING),
        )
        notes = (
            "alpha, beta: a suspicion lasts at least alpha * log10(nodes) s, and at most beta times that.",
            "first dead, dead to all: medians; p99: of the time until dead to all. Docker uses (4, 6).",
        )
        head = ("cluster (alpha, beta)", "runs", "suspected", "first dead", "off by", "dead to all", "p99")
        rows = tuple(_row(e, summaries[e], samples[e.name]) for e in EXPECTED)
        return ComparisonTable(self.title, head, rows, criteria, notes)


def _summary(results: Sequence[DetectionTimes]) -> DetectionTimes:
    """Return the mean time to suspicion, and the medians of the other two times."""
    last = quantile(sorted(times.last for times in results), 0.5)
    return DetectionTimes(fmean([times.suspected for times in results]), median(results), last)


def median(results: Sequence[DetectionTimes]) -> float:
    """Return the median time until the first peer declares the node dead."""
    return quantile(sorted(times.first for times in results), 0.5)


def _medians(measured: DetectionTimes, expected: ExpectedDetection) -> tuple[tuple[float, float], ...]:
    return (measured.first, expected.first), (measured.last, expected.last)


def _row(e: ExpectedDetection, measured: DetectionTimes, results: Sequence[DetectionTimes]) -> tuple[str, ...]:
    pairs = ((measured.suspected, e.suspected), *_medians(measured, e))
    suspected, first, last = (f"{time:.2f}/{model:.2f}" for time, model in pairs)
    p99 = quantile(sorted(times.last for times in results), 0.99)
    return e.name, str(len(results)), suspected, first, format_deviation(measured.first, e.first), last, f"{p99:.1f}"
