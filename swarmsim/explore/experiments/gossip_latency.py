"""How long it takes until the last node has heard of one change, in a calm cluster without latency.

Docker's NetworkDB was measured so in its own tests, in virtual time, where all nodes gossip at the same moments: news
needs whole rounds of 200 ms. Real daemons have started at any moment, so each gossips at its own, and news travels
faster; no measurement of that is published, only what an independent model of the rules gives.
"""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

from ...gossip import AddEndpoint, EndpointRecord, JoinNetwork, LeaveNetwork, RemoveEndpoint
from ...machine import MILLISECOND, SECOND
from ...sim import rng
from ...trace.events import EndpointDropped, EndpointLearned
from ..distributions import mean
from .base import Demand, Experiment, Samples, Table, Trial
from .gossip_cluster import NETWORK, GossipCluster

TOLERANCE = 0.1
#: What a mean may be off by chance where the tolerance is less.
GRAIN = 0.01
LIMIT = 20 * SECOND


class Expected(NamedTuple):
    """Seconds until the last node knows, on average. `in_step`: all gossip at the same moments."""

    nodes: int
    change: str
    in_step: bool
    model: float
    measured: str = ""

    @property
    def name(self) -> str:
        return f"{self.nodes} nodes, {self.change}" + (", in step" if self.in_step else "")


EXPECTED = (
    Expected(2, "row created", True, 0.200, "0.2"),
    Expected(3, "row created", True, 0.200, "0.2"),
    Expected(5, "row created", True, 0.401),
    Expected(10, "row created", True, 0.568),
    Expected(25, "row created", True, 0.812, "0.8"),
    Expected(25, "row deleted", True, 0.812, "0.8"),
    Expected(25, "network joined", True, 0.812, "0.8"),
    Expected(25, "network left", True, 0.812, "0.8"),
    Expected(3, "row created", False, 0.10),
    Expected(10, "row created", False, 0.30),
    Expected(25, "row created", False, 0.46),
    Expected(100, "row created", False, 0.68),
)


def last_to_know(nodes: int, change: str, in_step: bool, seed: int) -> float:
    """Seconds from the change until every node knows of it."""
    cluster = GossipCluster(nodes, seed, exact=in_step, in_step=in_step)
    writer = cluster.names[0]
    endpoint = EndpointRecord("task", "web.1", NETWORK, "web", "web", "10.0.0.2", "10.0.0.3")
    before = {"row deleted": AddEndpoint(endpoint), "network left": JoinNetwork("more")}.get(change)
    if before is not None:
        cluster.tell(writer, before)
    cluster.run(LIMIT)
    cluster.run(1 if in_step else rng.stream(seed, "moment").randrange(SECOND))  # right after a tick, or at any time
    began = cluster.now
    if change.startswith("network"):
        return _network(cluster, writer, joining=change == "network joined") / SECOND
    removed = change == "row deleted"
    cluster.tell(writer, RemoveEndpoint("task", NETWORK) if removed else AddEndpoint(endpoint))
    cluster.run(LIMIT)
    heard = [at for _, at, _, _ in cluster.trace.of(EndpointDropped if removed else EndpointLearned) if at >= began]
    assert len(heard) == nodes, f"{len(heard)} of {nodes} nodes know"
    return (max(heard) - began) / SECOND


def _network(cluster: GossipCluster, node: str, joining: bool) -> int:
    """Until all others know that the node is on another network, or is not any more."""
    cluster.tell(node, JoinNetwork("more") if joining else LeaveNetwork("more"))
    others = [cluster.state(name).db for name in cluster.names if name != node]

    def all_know() -> bool:
        found = [db.attachments["more"].find(node) if "more" in db.attachments else None for db in others]
        return all(known is not None and known.leaving != joining for known in found)

    took = cluster.run_until(all_know, LIMIT, 10 * MILLISECOND)
    assert took is not None, f"some have not heard of {node}"
    return took


class GossipLatency(Experiment):
    id = "gossip-latency"
    title = "Seconds until a change has reached the last node"
    source = "Docker's NetworkDB, 1,280 samples (moby, commit 2eb08ddf13), and an independent model of its rules"
    runs = 100

    def _curves(self) -> list[Trial]:
        return [Trial(e.name, partial(last_to_know, e.nodes, e.change, e.in_step)) for e in EXPECTED]

    def table(self, samples: Samples) -> Table:
        ours = {e: mean(samples[e.name]) for e in EXPECTED}
        measured = [e for e in EXPECTED if e.measured]
        return Table(
            self.title,
            ("cluster and change", "runs", "ours", "measured", "model"),
            tuple(
                (e.name, str(len(samples[e.name])), f"{ours[e]:.3f}", e.measured, f"{e.model:.3f}") for e in EXPECTED
            ),
            (
                Demand(
                    f"within {TOLERANCE:.0%} of the measurement",
                    all(_near(ours[e], float(e.measured)) for e in measured),
                ),
                Demand(f"within {TOLERANCE:.0%} of the model", all(_near(ours[e], e.model) for e in EXPECTED)),
            ),
            ("in step: all nodes gossip at the same times, as in the measurement.",),
        )


def _near(ours: float, theirs: float) -> bool:
    return abs(ours - theirs) <= max(TOLERANCE * theirs, GRAIN)
