"""Measures how long one change takes to reach the last node, in an idle cluster without latency.

Docker's own tests measure NetworkDB this way, in virtual time. All nodes then gossip at the same times, so a change
needs whole rounds of 200 ms. Real daemons start at random times and gossip out of phase, so changes spread faster. No
measurement of that case is published, so it is compared with an independent model of the rules.
"""

from functools import partial
from statistics import fmean
from typing import NamedTuple

from swarmsim.machine import MILLISECOND, SECOND
from swarmsim.swarm.gossip import AddEndpoint, EndpointRecord, JoinNetwork, LeaveNetwork, RemoveEndpoint
from swarmsim.trace.events import EndpointDropped, EndpointLearned
from swarmsim.world.sim import rng
from .base import ComparisonTable, Criterion, Experiment, FunctionCurve, Samples
from .gossip_cluster import NETWORK, GossipCluster

TOLERANCE = 0.1
#: The smallest tolerance in seconds, which allows for sampling error in small means.
MIN_TOLERANCE = 0.01
LIMIT = 20 * SECOND


class ExpectedLatency(NamedTuple):
    """The mean seconds until a change reaches the last node. With `in_step`, all nodes gossip at the same times."""

    nodes: int
    change: str
    in_step: bool
    model: float  # according to the independent model
    measured: str = ""  # according to Docker's tests, if they cover this case

    @property
    def name(self) -> str:
        return f"{self.nodes} nodes, {self.change}" + (", in step" if self.in_step else "")


EXPECTED = (
    ExpectedLatency(2, "row created", True, 0.200, "0.2"),
    ExpectedLatency(3, "row created", True, 0.200, "0.2"),
    ExpectedLatency(5, "row created", True, 0.401),
    ExpectedLatency(10, "row created", True, 0.568),
    ExpectedLatency(25, "row created", True, 0.812, "0.8"),
    ExpectedLatency(25, "row deleted", True, 0.812, "0.8"),
    ExpectedLatency(25, "network joined", True, 0.812, "0.8"),
    ExpectedLatency(25, "network left", True, 0.812, "0.8"),
    ExpectedLatency(3, "row created", False, 0.10),
    ExpectedLatency(10, "row created", False, 0.30),
    ExpectedLatency(25, "row created", False, 0.46),
    ExpectedLatency(100, "row created", False, 0.68),
)


def propagation_time(nodes: int, change: str, in_step: bool, seed: int) -> float:
    """Return the seconds from the change until it has reached every node."""
    cluster = GossipCluster(nodes, seed, exact=in_step, in_step=in_step)
    writer = cluster.names[0]
    endpoint = EndpointRecord("task", "web.1", NETWORK, "web", "web", "10.0.0.2", "10.0.0.3")
    preparation = {"row deleted": AddEndpoint(endpoint), "network left": JoinNetwork("more")}.get(change)
    if preparation is not None:
        cluster.send(writer, preparation)
    cluster.run(LIMIT)
    cluster.run(1 if in_step else rng.stream(seed, "moment").randrange(SECOND))  # right after a tick, or at any time
    changed_at = cluster.now
    if change.startswith("network"):
        return _network_change_time(cluster, writer, joining=change == "network joined") / SECOND
    removed = change == "row deleted"
    cluster.send(writer, RemoveEndpoint("task", NETWORK) if removed else AddEndpoint(endpoint))
    cluster.run(LIMIT)
    arrival_event = EndpointDropped if removed else EndpointLearned
    arrivals = [r.at for r in cluster.trace.of(arrival_event) if r.at >= changed_at]
    assert len(arrivals) == nodes, f"{len(arrivals)} of {nodes} nodes know"
    return (max(arrivals) - changed_at) / SECOND


def _network_change_time(cluster: GossipCluster, node: str, joining: bool) -> int:
    """Make the node join or leave a network, and return the time until all other nodes know."""
    cluster.send(node, JoinNetwork("more") if joining else LeaveNetwork("more"))
    others = [cluster.state(name).db for name in cluster.names if name != node]

    def all_know() -> bool:
        attachments = [db.attachments["more"].find(node) if "more" in db.attachments else None for db in others]
        return all(attachment is not None and attachment.leaving != joining for attachment in attachments)

    elapsed = cluster.run_until(all_know, LIMIT, 10 * MILLISECOND)
    assert elapsed is not None, f"some have not heard of {node}"
    return elapsed


class GossipLatency(Experiment):
    id = "gossip-latency"
    title = "Seconds until a change has reached the last node"
    source = "Docker's NetworkDB, 1,280 samples (moby, commit 2eb08ddf13), and an independent model of its rules"
    runs = 100

    def _curves(self) -> list[FunctionCurve]:
        return [FunctionCurve(e.name, partial(propagation_time, e.nodes, e.change, e.in_step)) for e in EXPECTED]

    def table(self, samples: Samples) -> ComparisonTable:
        means = {e: fmean(samples[e.name]) for e in EXPECTED}
        rows = [(e.name, str(len(samples[e.name])), f"{means[e]:.3f}", e.measured, f"{e.model:.3f}") for e in EXPECTED]
        matches_measurement = all(_is_close(means[e], float(e.measured)) for e in EXPECTED if e.measured)
        criteria = (
            Criterion(f"within {TOLERANCE:.0%} of the measurement", matches_measurement),
            Criterion(f"within {TOLERANCE:.0%} of the model", all(_is_close(means[e], e.model) for e in EXPECTED)),
        )
        note = "in step: all nodes gossip at the same times, as in the measurement."
        head = ("cluster and change", "runs", "ours", "measured", "model")
        return ComparisonTable(self.title, head, tuple(rows), criteria, (note,))


def _is_close(mean_time: float, expected: float) -> bool:
    return abs(mean_time - expected) <= max(TOLERANCE * expected, MIN_TOLERANCE)
