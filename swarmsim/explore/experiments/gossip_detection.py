"""How long it takes until a crashed node is suspected, and dead to the first and the last of the others.

Lifeguard's suspicions end sooner the more members confirm them, so they may begin long and still end as soon as plain
SWIM's, or sooner with other settings (`gossip-accuracy` shows what that is for). The figures beside ours are those of
an independent model of memberlist's rules. On average a first probe comes after about a second, and takes another.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from ...gossip import GossipConfig
from ...machine import MILLISECOND, SECOND
from ...sim import rng
from ...trace.events import PeerDeclaredDead, PeerSuspected
from ..distributions import mean, quantile
from .base import Demand, Experiment, Samples, Table, Trial, off_by
from .gossip_cluster import GossipCluster

LATENCY = 500  # microseconds
LIMIT = 60 * SECOND
TOLERANCE = 0.05  # of the medians
MEAN_TOLERANCE = 0.15  # seconds, of the first suspicion
#: "45 % lower median detection latency" than SWIM (Lifeguard, first version); the model has 50 %.
TUNED_SAVES = 0.45


class Detected(NamedTuple):
    """Seconds from the crash."""

    suspected: float
    first: float
    last: float


class Expected(NamedTuple):
    """Of the model: the mean first suspicion, the medians until the first and the last node take it for dead."""

    name: str
    nodes: int
    config: GossipConfig
    suspected: float
    first: float
    last: float


def suspicions(alpha: int, beta: int, confirmations: int | None = None) -> GossipConfig:
    """Lifeguard's names: `alpha` sets the shortest suspicion, which is `beta` times shorter than the longest."""
    return GossipConfig(suspicion_mult=alpha, suspicion_max_timeout_mult=beta, confirmations=confirmations)


#: Without Lifeguard's three additions.
PLAIN_SWIM = replace(suspicions(5, 1), awareness_max_multiplier=1, tell_suspects=False)

SWIM, TUNED = "128 nodes, plain SWIM (5, 1)", "128 nodes, Lifeguard (2, 6)"
EXPECTED = (
    Expected("10 nodes, as in Docker", 10, GossipConfig(), 1.86, 5.67, 5.81),
    Expected("32 nodes, as in Docker", 32, GossipConfig(), 2.07, 7.79, 8.03),
    Expected("128 nodes, as in Docker", 128, GossipConfig(), 2.00, 10.12, 10.51),
    Expected(SWIM, 128, PLAIN_SWIM, 2.00, 12.23, 12.63),
    Expected("128 nodes, Lifeguard (5, 6)", 128, suspicions(5, 6), 2.00, 12.23, 12.63),
    Expected("128 nodes, Lifeguard (3, 6)", 128, suspicions(3, 6, 3), 2.00, 8.05, 8.44),
    Expected(TUNED, 128, suspicions(2, 6, 3), 2.00, 6.14, 6.58),
)


def detect(nodes: int, config: GossipConfig, seed: int) -> Detected:
    cluster = GossipCluster(nodes, seed, config, latency=LATENCY)
    dice = rng.stream(seed, "crash")
    cluster.run(SECOND + dice.randrange(SECOND))
    began, victim = cluster.now, dice.choice(cluster.names)
    cluster.crash(victim)

    def dead() -> list[int]:
        return [at - began for _, at, _, event in cluster.trace.of(PeerDeclaredDead) if event.peer == victim]

    took = cluster.run_until(lambda: len(dead()) == nodes - 1, LIMIT, 250 * MILLISECOND)
    assert took is not None, f"some nodes still consider {victim} alive"
    suspected = next(at for _, at, _, _ in cluster.trace.of(PeerSuspected)) - began
    return Detected(suspected / SECOND, min(dead()) / SECOND, max(dead()) / SECOND)


class GossipDetection(Experiment):
    id = "gossip-detection"
    title = "Seconds until a crashed node is suspected and declared dead (ours/theirs)"
    source = "an independent model of memberlist's rules; Dadgar, Phillips, Currey, Lifeguard (2017)"
    runs = 200

    def _curves(self) -> list[Trial]:
        return [Trial(e.name, partial(detect, e.nodes, e.config)) for e in EXPECTED]

    def table(self, samples: Samples) -> Table:
        found = {e: _summary(samples[e.name]) for e in EXPECTED}
        late = max(abs(found[e].suspected - e.suspected) for e in EXPECTED)
        off = max(abs(ours / theirs - 1) for e in EXPECTED for ours, theirs in _medians(found[e], e))
        saved = 1 - median(samples[TUNED]) / median(samples[SWIM])
        return Table(
            self.title,
            ("cluster (alpha, beta)", "runs", "suspected", "first dead", "off by", "dead to all", "p99"),
            tuple(_row(e, found[e], samples[e.name]) for e in EXPECTED),
            (
                Demand(
                    f"mean time to suspicion within {MEAN_TOLERANCE} s of theirs: {late:.2f}", late <= MEAN_TOLERANCE
                ),
                Demand(f"medians within {TOLERANCE:.0%}: {off:.1%}", off <= TOLERANCE),
                Demand(
                    f"Lifeguard (2, 6) saves {TUNED_SAVES:.0%} of plain SWIM's median: {saved:.0%}",
                    saved >= TUNED_SAVES,
                ),
            ),
            (
                "alpha, beta: a suspicion lasts at least alpha * log10(nodes) s, and at most beta times that.",
                "first dead, dead to all: medians; p99: of the time until dead to all. Docker uses (4, 6).",
            ),
        )


def _summary(found: Sequence[Detected]) -> Detected:
    """The mean of the first suspicion, the medians of the others."""
    return Detected(
        mean([one.suspected for one in found]), median(found), quantile(sorted(one.last for one in found), 0.5)
    )


def median(found: Sequence[Detected]) -> float:
    """Until the first node declares it dead."""
    return quantile(sorted(one.first for one in found), 0.5)


def _medians(ours: Detected, theirs: Expected) -> tuple[tuple[float, float], ...]:
    return (ours.first, theirs.first), (ours.last, theirs.last)


def _row(e: Expected, ours: Detected, found: Sequence[Detected]) -> tuple[str, ...]:
    pairs = [f"{a:.2f}/{b:.2f}" for a, b in ((ours.suspected, e.suspected), *_medians(ours, e))]
    p99 = quantile(sorted(one.last for one in found), 0.99)
    return (e.name, str(len(found)), pairs[0], pairs[1], off_by(ours.first, e.first), pairs[2], f"{p99:.1f}")
