"""The `init_swarm` step: `docker swarm init` on a host that is not in a swarm.

Follows moby daemon/cluster/swarm.go `Init`. The node creates its own root CA and certificate, and forms a Raft group of
one. The command returns when the node is ready. A run follows one swarm at a time, so another can start only after all
managers have left.

With autolock, `force_new_cluster` locks even an unlocked manager, because `Init` restarts the node without the key
(moby/moby#36852).
"""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field, StrictBool

from swarmsim.errors import ClientError
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, DirectStep, RawSelector, StepContext

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

ONLY_ONE_SWARM = "swarmsim follows one swarm in a run, and there was one already"


class InitSwarm(DirectStep):
    """Initialize a swarm on a host, which becomes its first manager.

    A run follows one swarm at a time, so start with `cluster: {swarm: none}` unless you use `force_new_cluster`.

    Docker forces a new cluster only on a running manager, so not on one that is locked or that started with an expired
    certificate. It skips that check after you move `/var/lib/docker/swarm/docker-state.json` away and restart the
    engine. `without_state_file` stands for this, without the time of the restart. It does not work with autolock.
    """

    verb: ClassVar[str] = "init_swarm"
    title: ClassVar[str] = "Initialize a swarm, or force a new cluster"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker swarm init"
    example: ClassVar[str] = "init_swarm: m1, force_new_cluster: true"
    selector_fields: ClassVar[dict[str, str]] = {"init_swarm": "nodes"}
    via_error: ClassVar[str] = "`{verb}` runs on the host itself, not through a manager"

    init_swarm: RawSelector = Field(description="The host.")
    force_new_cluster: StrictBool = Field(False, description="Make a manager the only Raft member, keeping its state.")
    without_state_file: StrictBool = Field(False, description="Let `force_new_cluster` start a stopped manager.")

    def detail(self, context: StepContext) -> str:
        return "force new cluster" if self.force_new_cluster else ""

    @property
    def variant(self) -> str:
        return "force" if self.force_new_cluster else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        from .daemon.rules import Daemon

        daemon = Daemon(cluster, context.targets[0], context.cause)
        yield from cluster.await_engine(daemon.name)
        if self.force_new_cluster and daemon.node.in_swarm and daemon.host.up:
            yield from daemon.force_new_cluster(self.without_state_file)
            return
        if cluster.founder and cluster.managers:
            # Docker's own error takes precedence.
            daemon.check_not_in_swarm()
            raise ClientError(ONLY_ONE_SWARM)
        yield from daemon.init()
