"""Reproduces published experiments. Each has its own module, which includes the published numbers.

    swarmsim experiment V4                       # or: EXPERIMENTS["V4"].samples(runs=100), .table(samples)

Read `base.py` first. `V1` to `V6` are about Raft. They run the swarm's own Raft member, driver, network and disk. A
scenario file sets the rules, clocks, latency and logs (`raft:`, `only: raft`; docs/scenarios.md#cluster). The gossip
experiments run the swarm's own gossip code on a `gossip_cluster`.

To add an experiment, add its module, a line in `EXPERIMENTS`, and its scenario, if any, in `scenarios/experiments`.
"""

from .base import ComparisonTable, Criterion, Curve, Experiment, FunctionCurve, Samples
from .failover import Failover
from .figure_16 import Figure16
from .gossip_accuracy import GossipAccuracy
from .gossip_completeness import GossipCompleteness
from .gossip_detection import GossipDetection
from .gossip_formation import GossipFormation
from .gossip_latency import GossipLatency
from .partial_connectivity import PartialConnectivity
from .refloated import RaftRefloated
from .split_votes import SplitVotes
from .wan import Wan

EXPERIMENTS: dict[str, Experiment] = {
    experiment.id: experiment
    for experiment in (
        SplitVotes(),
        Wan(),
        RaftRefloated(),
        Figure16(),
        PartialConnectivity(),
        Failover(),
        GossipFormation(),
        GossipLatency(),
        GossipDetection(),
        GossipCompleteness(),
        GossipAccuracy(),
    )
}

__all__ = ["EXPERIMENTS", "Curve", "Criterion", "Experiment", "Samples", "ComparisonTable", "FunctionCurve"]
