"""The settings and objects that all nodes of a cluster share."""

from typing import NamedTuple

from swarmsim.swarm.ablation import Difference
from swarmsim.swarm.gossip import GossipConfig, SharedGossipState
from swarmsim.swarm.store.recorder import StoreRecorder
from ..sim.external_ca import ExternalCas
from .keyrings import Keyrings
from .overlays import OverlayMembers


class ClusterContext(NamedTuple):
    differences: tuple[Difference, ...]  # the disabled rules and the user's components
    recorder: StoreRecorder
    external_cas: ExternalCas
    gossip_peers: tuple[str, ...]  # all hosts, or none if gossip is not simulated
    gossip_state: SharedGossipState
    keyrings: Keyrings
    overlays: OverlayMembers
    exact_probes: bool  # send every gossip probe, even if it cannot fail
    gossip_config: GossipConfig
    load_readers: set[str]  # the orchestrators that have called `self.load`
    withheld_orchestrators: set[str]  # those that a crash point keeps away
    requires_spec_versions: bool = False  # see `ComponentApi`
