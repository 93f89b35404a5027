"""Measures how often a membership update misses a node, and how long it takes if it reaches all of them.

Each node retransmits an update 4 * ceil(log10(n + 1)) times, each time to a random peer. Misses are therefore most
likely just before that number grows: with 9, 99 and 999 nodes. A missed update arrives with the next push/pull.
"""

from functools import partial
from math import hypot
from statistics import fmean
from typing import NamedTuple

from swarmsim.machine import MILLISECOND, SECOND
from swarmsim.swarm.gossip.messages import Incarnation, Packet, Suspect
from swarmsim.world.sim import rng
from ..sweep.distributions import deviation_of_share, quantile
from .base import ComparisonTable, Criterion, Experiment, FunctionCurve, Samples
from .gossip_cluster import GossipCluster

TIME_LIMIT = 5 * SECOND  # gossip has ended by then
STEP = 5 * MILLISECOND
SIGMAS = 3
TOLERANCE = 0.05


class ExpectedSpread(NamedTuple):
    """An independent model's results for one cluster size."""

    nodes: int
    miss_rate: float  # the fraction of runs in which a node is missed
    median: float  # the seconds to the last node in the other runs
    runs: int = 2_000
    run_fraction: float = 1.0

    @property
    def name(self) -> str:
        return f"{self.nodes} nodes"


EXPECTED = (
    ExpectedSpread(9, 0.062, 0.28),
    ExpectedSpread(10, 0.0008, 0.30),
    ExpectedSpread(30, 0.0087, 0.49),
    ExpectedSpread(99, 0.038, 0.67),
    ExpectedSpread(100, 0.0, 0.67),
    ExpectedSpread(128, 0.0007, 0.71),
    ExpectedSpread(999, 0.0067, 0.99, run_fraction=0.1),
)


def spread_update(nodes: int, seed: int) -> float | None:
    """Return the seconds until all nodes know that a suspected node is alive, or None if one never learns it."""
    cluster = GossipCluster(nodes, seed)
    cluster.run(SECOND + rng.stream(seed, "moment").randrange(SECOND))
    suspect = cluster.names[0]
    # The node refutes this false suspicion with a higher incarnation number, which is the update that spreads.
    cluster.send(suspect, Packet((Suspect(suspect, Incarnation(0, 1), "somebody"),)))
    unaware = [cluster.state(name) for name in cluster.names[1:]]

    def all_know() -> bool:
        while unaware and unaware[-1].members[suspect].incarnation.number > 1:
            unaware.pop()
        return not unaware

    elapsed = cluster.run_until(all_know, TIME_LIMIT, STEP)
    return None if elapsed is None else elapsed / SECOND


class GossipCompleteness(Experiment):
    id = "gossip-completeness"
    title = "How often a membership update misses a node, and seconds until the last node has it"
    source = "an independent model of memberlist's rules, 2,000 runs of most sizes"
    runs = 500

    def _curves(self) -> list[FunctionCurve]:
        return [FunctionCurve(e.name, partial(spread_update, e.nodes), e.run_fraction) for e in EXPECTED]

    def table(self, samples: Samples) -> ComparisonTable:
        rows, sigmas, errors = [], [], []
        for e in EXPECTED:
            results = samples[e.name]
            times = sorted(elapsed for elapsed in results if elapsed is not None)
            miss_rate = fmean([elapsed is None for elapsed in results])
            median = quantile(times, 0.5) if times else 0.0
            sigmas.append(_sigmas(miss_rate, len(results), e))
            errors.append(abs(median / e.median - 1))
            rates, medians = f"{miss_rate:.2%}/{e.miss_rate:.2%}", f"{median:.2f}/{e.median:.2f}"
            rows.append((e.name, str(len(results)), rates, f"{sigmas[-1]:+.1f}", medians))
        criteria = (
            Criterion(f"rates within {SIGMAS} sigmas of both samples", max(map(abs, sigmas)) <= SIGMAS),
            Criterion(f"medians within {TOLERANCE:.0%}: {max(errors):.1%}", max(errors) <= TOLERANCE),
        )
        head = ("cluster (ours/theirs)", "runs", "missed", "sigmas", "median")
        return ComparisonTable(self.title, head, tuple(rows), criteria)


def _sigmas(measured: float, runs: int, expected: ExpectedSpread) -> float:
    """Return the difference between the two miss rates, in standard deviations of their pooled rate."""
    pooled = (measured * runs + expected.miss_rate * expected.runs) / (runs + expected.runs)
    spread = hypot(deviation_of_share(pooled, runs), deviation_of_share(pooled, expected.runs))
    return (measured - expected.miss_rate) / spread if spread else 0.0
