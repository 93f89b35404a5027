"""The `rotate_ca` step: `docker swarm ca --rotate`.

Follows SwarmKit ca/reconciler.go. The command returns immediately, and the leader then has 30 nodes renew their
certificates every 3 s. The new root and new join tokens take effect once all nodes have renewed, including offline
ones.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.messages import UpdateCluster
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, Step, StepContext, call, find_cluster
from .update_swarm import ClusterName

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class RotateCa(Step):
    """Rotate the swarm's root certificate; every node then renews its own certificate."""

    verb: ClassVar[str] = "rotate_ca"
    title: ClassVar[str] = "Rotate the root certificate"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker swarm ca --rotate"
    example: ClassVar[str] = "rotate_ca: default"
    selector_fields: ClassVar[dict[str, str]] = {"rotate_ca": "cluster"}

    rotate_ca: ClusterName = Field(description="The name of the cluster object.")

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        swarm = yield from find_cluster(cluster, context)
        spec = replace(swarm.spec, force_rotate=swarm.spec.force_rotate + 1)
        yield from call(cluster, context, UpdateCluster(swarm.version, spec))
