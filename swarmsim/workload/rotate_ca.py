"""`rotate_ca`: as `docker swarm ca --rotate` (docs/scenarios.md#steps).

SwarmKit ca/reconciler.go. The answer comes at once; then the nodes are told to renew their certificates, thirty every
three seconds. Only when all have, also those that are off now, the new root is the root, and there are new join tokens.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar

from ..api.messages import UpdateCluster
from .base import Asking, Order, Step, call, find_cluster
from .update_swarm import ClusterName

if TYPE_CHECKING:
    from ..cluster import Cluster


class RotateCa(Step):
    """Rotate the swarm's root certificate; every node then renews its own certificate."""

    verb: ClassVar[str] = "rotate_ca"
    aims: ClassVar[dict[str, str]] = {"rotate_ca": "cluster"}

    rotate_ca: ClusterName

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        found = yield from find_cluster(cluster, order)
        spec = replace(found.spec, force_rotate=found.spec.force_rotate + 1)
        yield from call(cluster, order, UpdateCluster(found.version, spec))
