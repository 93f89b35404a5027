"""Measures how often a new node is missed: its join is gossiped a limited number of times, and may die out early.

Nodes join one at a time, each through the previous node only, on a network without latency. After the last join, either
every node knows all others, or some node is missed until the next push/pull, half a minute later. The number of
retransmissions doubles from nine nodes to ten, so the miss rate drops there.

Docker's own tests measure NetworkDB this way, in virtual time, with all nodes gossiping at the same times.
"""

from __future__ import annotations

from functools import partial
from math import hypot

from swarmsim.machine import SECOND
from swarmsim.swarm.gossip import JoinNetwork
from ..sweep.distributions import deviation_of_share, mean
from .base import ComparisonTable, Criterion, Experiment, FunctionCurve, Samples
from .gossip_cluster import NETWORK, GossipCluster

#: The percentage of 300 formations with a miss, by cluster size (moby, commit 4f398d8bc4).
PUBLISHED = {6: 2.3, 7: 4.3, 8: 4.3, 9: 10.3, 10: 2.0, 11: 0.3, 12: 1.3, 13: 0.7, 14: 0.3}
PUBLISHED_RUNS = 300
SIGMAS = 3

#: By then gossip has long ended, and the first push/pull is at least 30 s after a node's start.
SETTLE_TIME = 5 * SECOND
JOIN_TIMEOUT = 5 * SECOND


def is_any_node_missed(n: int, joins_all: bool, seed: int) -> bool:
    """Form a cluster, and return whether some node is unknown to another. With `joins_all`, a node joins all others."""
    cluster = GossipCluster(n, seed, formed=False, exact=True, in_step=True)
    cluster.run(SECOND)
    for i, name in enumerate(cluster.names):
        cluster.start(name, cluster.names[:i] if joins_all else cluster.names[max(0, i - 1) : i])
        cluster.run(1)  # right after a tick
        if not joins_all:
            _announce(cluster, name)
    if not joins_all:
        cluster.run(SETTLE_TIME)
    return any(len(cluster.state(name).live_others()) < n - 1 for name in cluster.names)


def _announce(cluster: GossipCluster, name: str) -> None:
    """Join the network. Like Docker's `Join`, return once the node's first event has used all its retransmissions."""
    state = cluster.state(name)
    cluster.send(name, JoinNetwork(NETWORK))
    if state.members:
        cluster.run_until(lambda: (NETWORK, name) not in state.events, JOIN_TIMEOUT, cluster.config.gossip_interval)


class GossipFormation(Experiment):
    id = "gossip-formation"
    title = "Formations in which gossip misses a newcomer until the next push/pull"
    source = "Docker's NetworkDB, 300 formations of each size (moby, commit 4f398d8bc4)"
    runs = 600

    def _curves(self) -> list[FunctionCurve]:
        chained = [FunctionCurve(f"{n} nodes", partial(is_any_node_missed, n, False)) for n in PUBLISHED]
        return [
            *chained,
            FunctionCurve("14 nodes, each joins all", partial(is_any_node_missed, 14, True), run_fraction=0.1),
        ]

    def table(self, samples: Samples) -> ComparisonTable:
        rows, outliers = [], []
        for n, percent in PUBLISHED.items():
            missed = samples[f"{n} nodes"]
            measured, published = mean(missed), percent / 100
            sigmas = (measured - published) / hypot(
                *(deviation_of_share(published, n) for n in (PUBLISHED_RUNS, len(missed)))
            )
            if abs(sigmas) > SIGMAS:
                outliers.append(n)
            rows.append((f"{n} nodes", str(len(missed)), f"{measured:.1%}", f"{published:.1%}", f"{sigmas:+.1f}"))
        joins_all = samples["14 nodes, each joins all"]
        rows.append(("14 nodes, each joins all", str(len(joins_all)), f"{mean(joins_all):.1%}", "0.0%", ""))
        nine, ten = mean(samples["9 nodes"]), mean(samples["10 nodes"])
        return ComparisonTable(
            self.title,
            ("formation", "runs", "ours", "theirs", "sigmas"),
            tuple(rows),
            (
                Criterion(f"all {len(PUBLISHED)} sizes within {SIGMAS} sigmas", not outliers),
                Criterion("ten nodes are missed less often than nine", ten < nine),
                Criterion("a node that joins through all others is known to all at once", not any(joins_all)),
            ),
            ("sigmas: for both samples combined; 300 formations alone give an uncertainty of 3.4 points at 10.3%.",),
        )
