"""How often a newcomer is missed: news of a member is sent a limited number of times, and may die out too early.

Nodes join one after the other, each only the one before it, on a network without latency. After the last has joined:
does gossip tell everybody of everybody, or is somebody missed until the next push/pull, half a minute later? The number
of times doubles from nine nodes to ten, so the share falls there.

Docker's NetworkDB was measured so in its own tests, in virtual time, where all gossip at the same moments.
"""

from __future__ import annotations

from functools import partial
from math import hypot

from ...gossip import JoinNetwork
from ...machine import SECOND
from ..distributions import deviation_of_share, mean
from .base import Demand, Experiment, Samples, Table, Trial
from .gossip_cluster import NETWORK, GossipCluster

#: moby, commit 4f398d8bc4: percent of 300 formations of so many nodes.
PUBLISHED = {6: 2.3, 7: 4.3, 8: 4.3, 9: 10.3, 10: 2.0, 11: 0.3, 12: 1.3, 13: 0.7, 14: 0.3}
PUBLISHED_RUNS = 300
SIGMAS = 3

#: Gossip has ended long before, and the first push/pull comes 30 s after a start at the earliest.
AFTER = 5 * SECOND
JOIN_TIMEOUT = 5 * SECOND


def is_somebody_missed(n: int, among_all: bool, seed: int) -> bool:
    """`among_all`: each newcomer joins all that are there."""
    cluster = GossipCluster(n, seed, formed=False, exact=True, in_step=True)
    cluster.run(SECOND)
    for i, name in enumerate(cluster.names):
        cluster.start(name, cluster.names[:i] if among_all else cluster.names[max(0, i - 1) : i])
        cluster.run(1)  # right after a tick
        if not among_all:
            _announce(cluster, name)
    if not among_all:
        cluster.run(AFTER)
    return any(len(cluster.state(name).live_others()) < n - 1 for name in cluster.names)


def _announce(cluster: GossipCluster, name: str) -> None:
    """Docker's `Join` returns when the node's first event has been sent as often as it may be."""
    state = cluster.state(name)
    cluster.tell(name, JoinNetwork(NETWORK))
    if state.members:
        cluster.run_until(lambda: (NETWORK, name) not in state.events, JOIN_TIMEOUT, cluster.config.gossip_interval)


class GossipFormation(Experiment):
    id = "gossip-formation"
    title = "Formations in which gossip misses a newcomer until the next push/pull"
    source = "Docker's NetworkDB, 300 formations of each size (moby, commit 4f398d8bc4)"
    runs = 600

    def _curves(self) -> list[Trial]:
        alone = [Trial(f"{n} nodes", partial(is_somebody_missed, n, False)) for n in PUBLISHED]
        return [*alone, Trial("14 nodes, each joins all", partial(is_somebody_missed, 14, True), share=0.1)]

    def table(self, samples: Samples) -> Table:
        rows, far = [], []
        for n, percent in PUBLISHED.items():
            missed = samples[f"{n} nodes"]
            ours, theirs = mean(missed), percent / 100
            sigmas = (ours - theirs) / hypot(*(deviation_of_share(theirs, n) for n in (PUBLISHED_RUNS, len(missed))))
            far += [n] * (abs(sigmas) > SIGMAS)
            rows.append((f"{n} nodes", str(len(missed)), f"{ours:.1%}", f"{theirs:.1%}", f"{sigmas:+.1f}"))
        among_all = samples["14 nodes, each joins all"]
        rows.append(("14 nodes, each joins all", str(len(among_all)), f"{mean(among_all):.1%}", "0.0%", ""))
        nine, ten = mean(samples["9 nodes"]), mean(samples["10 nodes"])
        return Table(
            self.title,
            ("formation", "runs", "ours", "theirs", "sigmas"),
            tuple(rows),
            (
                Demand(f"all {len(PUBLISHED)} sizes within {SIGMAS} sigmas", not far),
                Demand("ten nodes are missed less often than nine", ten < nine),
                Demand("a node that joins through all others is known to all at once", not any(among_all)),
            ),
            ("sigmas: for both samples combined; 300 formations alone give an uncertainty of 3.4 points at 10.3%.",),
        )
