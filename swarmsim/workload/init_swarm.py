"""`init_swarm`: as `docker swarm init` on a computer that is in no swarm (docs/scenarios.md#steps).

moby daemon/cluster/swarm.go `Init`. The node makes its own root and certificate, and is a Raft group of one; the client
has its answer when it is ready. A run follows one swarm: another one beside it, or after it, cannot be begun.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from pydantic import StrictBool

from ..errors import LOCKED, ClientError, EngineError
from .base import Aim, Asking, DirectStep, Order
from .join import awaited, check_free

if TYPE_CHECKING:
    from ..cluster import Cluster

ANOTHER = "swarmsim follows one swarm in a run, and there was one already"


#: daemon/cluster/errors.go `errSwarmNotManager`.
NOT_PARTICIPATING = "This node is not participating as a swarm manager"


class InitSwarm(DirectStep):
    """A host begins a swarm, and is its first manager."""

    verb: ClassVar[str] = "init_swarm"
    aims: ClassVar[dict[str, str]] = {"init_swarm": "nodes"}
    no_via: ClassVar[str] = "`{verb}` is said to the host itself, and no manager is asked"

    init_swarm: Aim
    force_new_cluster: StrictBool = False

    def detail(self, order: Order) -> str:
        return "force new cluster" if self.force_new_cluster else ""

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        name = order.targets[0]
        yield from cluster.await_engine(name)
        node = cluster.nodes[name]
        if self.force_new_cluster and node.in_swarm and cluster.hosts[name].up:
            if node.is_locked:
                raise EngineError(LOCKED)
            if not node.is_manager:
                raise EngineError(NOT_PARTICIPATING)
            yield from cluster.force_new_cluster(name, order.cause)
            yield from awaited(cluster, (name,), order.cause, clears=False)
            return
        try:
            check_free(cluster, name)
            if cluster.founder:
                raise ClientError(ANOTHER)
            cluster.founder = name
            cluster.nodes[name].init(order.cause)
            yield from awaited(cluster, (name,), order.cause)
        finally:
            if not cluster.begun.triggered:  # also what cannot be created is heard of
                cluster.begun.succeed()
