"""The `unlock_key` step: `docker swarm unlock-key`. `unlock_swarm` can use the key."""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.api import messages
from swarmsim.errors import ClientError
from swarmsim.trace.disturbs import Disturbs
from .base import CLIENT_TIMEOUT, ApiCalls, Step, StepContext, call, find_cluster

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class UnlockKey(Step):
    """Show (`unlock_key: show`) or replace (`unlock_key: rotate`) the key that unlocks managers after a restart."""

    verb: ClassVar[str] = "unlock_key"
    title: ClassVar[str] = "Show or rotate the unlock key"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    docker_command: ClassVar[str] = "docker swarm unlock-key"
    example: ClassVar[str] = "unlock_key: show"
    selector_fields: ClassVar[dict[str, str]] = {"unlock_key": "cluster"}

    unlock_key: Literal["show", "rotate"] = Field(description="Whether to show the current key or create a new one.")

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        if self.unlock_key == "rotate":
            swarm = yield from find_cluster(cluster, context)
            if not swarm.spec.autolock:
                raise ClientError("cannot rotate because autolock is not turned on")
            rotate = messages.UpdateCluster(swarm.version, swarm.spec, rotate_unlock_key=True)
            yield from call(cluster, context, rotate)
        yield from call(cluster, context, messages.ListObjects("cluster"))  # fails unless the engine is a manager
        via = self.client_node(cluster, context)
        identity = cluster.nodes[via].identity
        assert identity is not None, "a manager has a certificate"
        request = messages.GetUnlockKey(identity.node_id)
        # The request goes to the manager's CA instead of its control API.
        key = yield from cluster.send(via, request, CLIENT_TIMEOUT, context.cause, "ca")
        if not key.key:
            raise ClientError("no unlock key is set")
        context.sent_specs.printed[context.entry] = key.human_readable
