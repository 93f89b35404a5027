"""How often one piece of news misses somebody, and how long it takes to the last node otherwise.

Each node sends news of a member 4 * ceil(log10(n + 1)) times, each time to somebody drawn by chance. So the cluster is
worst served just before that number grows: with 9, 99 and 999 nodes. What was missed comes at the next push/pull.
"""

from __future__ import annotations

from functools import partial
from math import hypot
from typing import NamedTuple

from ...gossip.messages import Incarnation, Packet, Suspect
from ...machine import MILLISECOND, SECOND
from ...sim import rng
from ..distributions import deviation_of_share, mean, quantile
from .base import Demand, Experiment, Samples, Table, Trial
from .gossip_cluster import GossipCluster

LONG_ENOUGH = 5 * SECOND  # gossip has ended
STEP = 5 * MILLISECOND
SIGMAS = 3
TOLERANCE = 0.05


class Expected(NamedTuple):
    """Of the model: the share of runs in which somebody is missed, and the median time to the last node otherwise."""

    nodes: int
    missed: float
    median: float
    runs: int = 2_000
    share: float = 1.0

    @property
    def name(self) -> str:
        return f"{self.nodes} nodes"


EXPECTED = (
    Expected(9, 0.062, 0.28),
    Expected(10, 0.0008, 0.30),
    Expected(30, 0.0087, 0.49),
    Expected(99, 0.038, 0.67),
    Expected(100, 0.0, 0.67),
    Expected(128, 0.0007, 0.71),
    Expected(999, 0.0067, 0.99, share=0.1),
)


def spread_news(nodes: int, seed: int) -> float | None:
    """Seconds until the last node has heard that a suspected one is alive; None: somebody never does."""
    cluster = GossipCluster(nodes, seed)
    cluster.run(SECOND + rng.stream(seed, "moment").randrange(SECOND))
    accused = cluster.names[0]
    cluster.tell(accused, Packet((Suspect(accused, Incarnation(0, 1), "somebody"),)))
    unaware = [cluster.state(name) for name in cluster.names[1:]]

    def all_know() -> bool:
        while unaware and unaware[-1].members[accused].incarnation.number > 1:
            unaware.pop()
        return not unaware

    took = cluster.run_until(all_know, LONG_ENOUGH, STEP)
    return None if took is None else took / SECOND


class GossipCompleteness(Experiment):
    id = "gossip-completeness"
    title = "How often a membership update misses a node, and seconds until the last node has it"
    source = "an independent model of memberlist's rules, 2,000 runs of most sizes"
    runs = 500

    def _curves(self) -> list[Trial]:
        return [Trial(e.name, partial(spread_news, e.nodes), e.share) for e in EXPECTED]

    def table(self, samples: Samples) -> Table:
        rows, sigmas, off = [], [], []
        for e in EXPECTED:
            found = samples[e.name]
            times = sorted(took for took in found if took is not None)
            missed, middle = mean([took is None for took in found]), quantile(times, 0.5) if times else 0.0
            sigmas.append(_sigmas(missed, len(found), e))
            off.append(abs(middle / e.median - 1))
            pairs = f"{missed:.2%}/{e.missed:.2%}", f"{middle:.2f}/{e.median:.2f}"
            rows.append((e.name, str(len(found)), pairs[0], f"{sigmas[-1]:+.1f}", pairs[1]))
        return Table(
            self.title,
            ("cluster (ours/theirs)", "runs", "missed", "sigmas", "median"),
            tuple(rows),
            (
                Demand(f"rates within {SIGMAS} sigmas of both samples", max(map(abs, sigmas)) <= SIGMAS),
                Demand(f"medians within {TOLERANCE:.0%}: {max(off):.1%}", max(off) <= TOLERANCE),
            ),
        )


def _sigmas(ours: float, runs: int, theirs: Expected) -> float:
    """How far they are apart, by the share in both samples together."""
    together = (ours * runs + theirs.missed * theirs.runs) / (runs + theirs.runs)
    spread = hypot(*(deviation_of_share(together, n) for n in (runs, theirs.runs)))
    return (ours - theirs.missed) / spread if spread else 0.0
