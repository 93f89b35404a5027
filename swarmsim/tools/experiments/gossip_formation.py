"""Measures how often a new node is missed: its join is gossiped a limited number of times, and may die out early.

Nodes join one at a time, each through the previous node only, on a network without latency. After the last join, either
every node knows all others, or some node is missed until the next push/pull, half a minute later. The number of
retransmissions doubles from nine nodes to ten, so the miss rate drops there.

Docker's own tests measure NetworkDB this way, in virtual time, with all nodes gossiping at the same times.
"""

from functools import partial
from math import hypot
from statistics import fmean

from swarmsim.machine import SECOND
from swarmsim.swarm.gossip import JoinNetwork
from ..sweep.distributions import deviation_of_share
from .base import ComparisonTable, Criterion, Experiment, FunctionCurve, Samples
from .gossip_cluster import NETWORK, GossipCluster

#: The percentage of 300 formations with a miss, by cluster size (moby, commit 4f398d8bc4).
PUBLISHED = {6: 2.3, 7: 4.3, 8: 4.3, 9: 10.3, 10: 2.0, 11: 0.3, 12: 1.3, 13: 0.7, 14: 0.3}
PUBLISHED_RUNS = 300
SIGMAS = 3
JOINS_ALL = "14 nodes, each joins all"  # the name of the curve in which each node joins through all earlier ones

#: After this time, gossip has long ended, but no push/pull has happened: the first is at least 30 s after a start.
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
        step = cluster.config.gossip_interval
        cluster.run_until(lambda: (NETWORK, name) not in state.network_events, JOIN_TIMEOUT, step)


class GossipFormation(Experiment):
    id = "gossip-formation"
    title = "Formations in which gossip misses a newcomer until the next push/pull"
    source = "Docker's NetworkDB, 300 formations of each size (moby, commit 4f398d8bc4)"
    runs = 600

    def _curves(self) -> list[FunctionCurve]:
        chained = [FunctionCurve(f"{n} nodes", partial(is_any_node_missed, n, False)) for n in PUBLISHED]
        return [*chained, FunctionCurve(JOINS_ALL, partial(is_any_node_missed, 14, True), run_fraction=0.1)]

    def table(self, samples: Samples) -> ComparisonTable:
        rows, outliers = [], []
        for n, percent in PUBLISHED.items():
            results = samples[f"{n} nodes"]
            measured, published = fmean(results), percent / 100
            error = hypot(deviation_of_share(published, PUBLISHED_RUNS), deviation_of_share(published, len(results)))
            sigmas = (measured - published) / error
            if abs(sigmas) > SIGMAS:
                outliers.append(n)
            rows.append((f"{n} nodes", str(len(results)), f"{measured:.1%}", f"{published:.1%}", f"{sigmas:+.1f}"))
        joins_all = samples[JOINS_ALL]
        rows.append((JOINS_ALL, str(len(joins_all)), f"{fmean(joins_all):.1%}", "0.0%", ""))
        nine, ten = fmean(samples["9 nodes"]), fmean(samples["10 nodes"])
        criteria = (
            Criterion(f"all {len(PUBLISHED)} sizes within {SIGMAS} sigmas", not outliers),
            Criterion("ten nodes are missed less often than nine", ten < nine),
            Criterion("a node that joins through all others is known to all at once", not any(joins_all)),
        )
        note = "sigmas: for both samples combined; 300 formations alone give an uncertainty of 3.4 points at 10.3%."
        head = ("formation", "runs", "ours", "theirs", "sigmas")
        return ComparisonTable(self.title, head, tuple(rows), criteria, (note,))
