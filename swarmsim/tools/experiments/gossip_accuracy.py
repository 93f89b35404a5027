"""Compares Lifeguard with plain SWIM: how often a healthy node is declared dead because other nodes are slow.

For a while, all messages to and from some nodes are held back, and delivered at the end (the paper calls this an
*anomaly*). These nodes miss the answers of healthy nodes, suspect them, and declare them dead. Each of Lifeguard's
three additions is tried alone, then all together. Only the published totals are available for comparison.
"""

from collections.abc import Collection
from dataclasses import replace
from functools import partial
from statistics import fmean

from swarmsim.machine import SECOND, Micros
from swarmsim.swarm.gossip import GossipConfig
from swarmsim.trace.events import PeerDeclaredDead
from swarmsim.world.sim import rng
from .base import ComparisonTable, Criterion, Experiment, FunctionCurve, Samples
from .gossip_cluster import GossipCluster
from .gossip_detection import LATENCY, PLAIN_SWIM

NODES, SLOW = 128, 16
ANOMALY = 32 * SECOND
SETTLE_TIME = 12 * SECOND
#: The paper reports "50 to 100 times" fewer false positives. We require 20 times, because its setup is not fully known.
MAX_RATIO = 1 / 20

SWIM, ALL = "plain SWIM", "Lifeguard: all three"
HEALTH, NOTIFIED, CONFIRMED = "its own health only", "suspects are told only", "confirmed suspicions only"
VARIANTS = {
    SWIM: PLAIN_SWIM,
    HEALTH: replace(PLAIN_SWIM, awareness_max_multiplier=8),
    NOTIFIED: replace(PLAIN_SWIM, notify_suspects=True),
    CONFIRMED: replace(PLAIN_SWIM, suspicion_max_timeout_mult=6),
    ALL: GossipConfig(suspicion_mult=5),
}
PUBLISHED = {SWIM: "100%", ALL: "1% to 2%"}


class Anomaly:
    """A network rule that holds back all packets to and from the slow nodes until `end`."""

    # The attributes that the network expects of every rule.
    entry, cause, port, protocol, effect_count = "anomaly", 0, 0, "", 0

    def __init__(self, slow: dict[str, None], end: Micros) -> None:
        self.slow = slow
        self.end = end

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Micros] | None:
        return ("delay", self.end - now) if src in self.slow or dst in self.slow else None

    def blocks(self, src: str, dst: str) -> bool:
        return False

    def isolated(self, hosts: Collection[str]) -> Collection[str]:
        return ()  # this rule's time is never skipped

    def affects(self, nodes: Collection[str]) -> bool:
        return any(node in self.slow for node in nodes)


def count_false_positives(nodes: int, slow: int, config: GossipConfig, seed: int) -> int:
    """Return how often any node declared a healthy node dead."""
    cluster = GossipCluster(nodes, seed, config, latency=LATENCY)
    cluster.run(SECOND)
    chosen = dict.fromkeys(rng.stream(seed, "slow").sample(cluster.names, slow))
    anomaly = Anomaly(chosen, cluster.now + ANOMALY)
    cluster.network.install(anomaly)
    cluster.run(ANOMALY)
    cluster.network.remove(anomaly)
    cluster.run(SETTLE_TIME)
    return sum(recorded.event.peer not in chosen for recorded in cluster.trace.of(PeerDeclaredDead))


class GossipAccuracy(Experiment):
    id = "gossip-accuracy"
    title = f"Healthy nodes declared dead while {SLOW} of {NODES} are slow for {ANOMALY // SECOND} s"
    source = "Dadgar, Phillips, Currey, Lifeguard: SWIM-ing with Situational Awareness (arXiv 1707.00788, 2017)"
    runs = 3

    def _curves(self) -> list[FunctionCurve]:
        count = partial(count_false_positives, NODES, SLOW)
        return [FunctionCurve(name, partial(count, config)) for name, config in VARIANTS.items()]

    def table(self, samples: Samples) -> ComparisonTable:
        means = {name: fmean(samples[name]) for name in VARIANTS}
        ratio = {name: count / max(means[SWIM], 1) for name, count in means.items()}
        rows = tuple(
            (name, str(len(samples[name])), f"{means[name]:.0f}", f"{ratio[name]:.1%}", PUBLISHED.get(name, ""))
            for name in VARIANTS
        )
        is_accurate = means[SWIM] > 0 and ratio[ALL] <= MAX_RATIO
        confirming_helps_most = means[CONFIRMED] < min(means[HEALTH], means[NOTIFIED]) < means[SWIM]
        criteria = (
            Criterion(f"Lifeguard has at most {MAX_RATIO:.0%} of plain SWIM's false positives", is_accurate),
            Criterion("confirmed suspicions help most", confirming_helps_most),
        )
        return ComparisonTable(self.title, ("variant", "runs", "in a run", "of SWIM's", "theirs"), rows, criteria)
