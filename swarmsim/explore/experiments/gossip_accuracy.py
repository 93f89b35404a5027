"""Lifeguard against plain SWIM: how often a healthy node is declared dead because others are slow.

Some nodes are cut off from their messages for a while: what they send and what is sent to them arrives at the end of it
(an *anomaly*, in the paper). They miss the answers of healthy nodes, suspect them, and declare them dead. Each of
Lifeguard's three additions is tried alone, then all together. Of the published figures only the totals are at hand.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from functools import partial

from ...gossip import GossipConfig
from ...machine import SECOND, Micros
from ...sim import rng
from ...trace.events import PeerDeclaredDead
from ..distributions import mean
from .base import Demand, Experiment, Samples, Table, Trial
from .gossip_cluster import GossipCluster
from .gossip_detection import LATENCY, PLAIN_SWIM

NODES, SLOW = 128, 16
ANOMALY = 32 * SECOND
AFTERWARDS = 12 * SECOND
#: "50 to 100 times" fewer false positives; a twentieth is asked for, since the set-up is not known in full.
AT_MOST = 1 / 20

SWIM, ALL = "plain SWIM", "Lifeguard: all three"
HEALTH, TOLD, CONFIRMED = "its own health only", "suspects are told only", "confirmed suspicions only"
VARIANTS = {
    SWIM: PLAIN_SWIM,
    HEALTH: replace(PLAIN_SWIM, awareness_max_multiplier=8),
    TOLD: replace(PLAIN_SWIM, tell_suspects=True),
    CONFIRMED: replace(PLAIN_SWIM, suspicion_max_timeout_mult=6),
    ALL: GossipConfig(suspicion_mult=5),
}


class Anomaly:
    """A rule of the network: packets from and to the slow nodes arrive at its end."""

    entry, cause, port, protocol, hits = "anomaly", 0, 0, "", 0

    def __init__(self, slow: dict[str, None], end: Micros) -> None:
        self.slow = slow
        self.end = end

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Micros] | None:
        return ("delay", self.end - now) if src in self.slow or dst in self.slow else None

    def blocks(self, src: str, dst: str) -> bool:
        return False

    def touches(self, nodes: Collection[str]) -> bool:
        return any(node in self.slow for node in nodes)


def wrongly_dead(nodes: int, slow: int, config: GossipConfig, seed: int) -> int:
    """How often any node declared a healthy one dead."""
    cluster = GossipCluster(nodes, seed, config, latency=LATENCY)
    cluster.run(SECOND)
    chosen = dict.fromkeys(rng.stream(seed, "slow").sample(cluster.names, slow))
    anomaly = Anomaly(chosen, cluster.now + ANOMALY)
    cluster.network.install(anomaly)
    cluster.run(ANOMALY)
    cluster.network.remove(anomaly)
    cluster.run(AFTERWARDS)
    return sum(event.peer not in chosen for _, _, _, event in cluster.trace.of(PeerDeclaredDead))


class GossipAccuracy(Experiment):
    id = "gossip-accuracy"
    title = f"Healthy nodes declared dead while {SLOW} of {NODES} are slow for {ANOMALY // SECOND} s"
    source = "Dadgar, Phillips, Currey, Lifeguard: SWIM-ing with Situational Awareness (arXiv 1707.00788, 2017)"
    runs = 3

    def _curves(self) -> list[Trial]:
        return [Trial(name, partial(wrongly_dead, NODES, SLOW, config)) for name, config in VARIANTS.items()]

    def table(self, samples: Samples) -> Table:
        ours = {name: mean(samples[name]) for name in VARIANTS}
        share = {name: found / max(ours[SWIM], 1) for name, found in ours.items()}
        return Table(
            self.title,
            ("variant", "runs", "in a run", "of SWIM's", "theirs"),
            tuple(
                (name, str(len(samples[name])), f"{ours[name]:.0f}", f"{share[name]:.1%}", THEIRS.get(name, ""))
                for name in VARIANTS
            ),
            (
                Demand(
                    f"Lifeguard has at most {AT_MOST:.0%} of plain SWIM's false positives",
                    ours[SWIM] > 0 and share[ALL] <= AT_MOST,
                ),
                Demand("confirmed suspicions help most", ours[CONFIRMED] < min(ours[HEALTH], ours[TOLD]) < ours[SWIM]),
            ),
        )


THEIRS = {SWIM: "100%", ALL: "1% to 2%"}
