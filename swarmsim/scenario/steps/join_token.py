"""The `join_token` step: `docker swarm join-token`. A later `join` can use the token."""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field, StrictBool

from swarmsim.api.messages import UpdateCluster
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, Step, StepContext, call, find_cluster

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class JoinToken(Step):
    """Show the join token of a role; `rotate: true` replaces it and invalidates the old token."""

    verb: ClassVar[str] = "join_token"
    title: ClassVar[str] = "Show or rotate a join token"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    docker_command: ClassVar[str] = "docker swarm join-token"
    example: ClassVar[str] = "join_token: worker, rotate: true"
    selector_fields: ClassVar[dict[str, str]] = {"join_token": "cluster"}

    join_token: Literal["worker", "manager"] = Field(description="The role.")
    rotate: StrictBool = Field(False, description="Create a new token.")

    def detail(self, context: StepContext) -> str:
        return "rotate" if self.rotate else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        swarm = yield from find_cluster(cluster, context)
        is_worker = self.join_token == "worker"
        if self.rotate:
            rotate_worker_token, rotate_manager_token = is_worker, not is_worker
            request = UpdateCluster(swarm.version, swarm.spec, rotate_worker_token, rotate_manager_token)
            swarm = yield from call(cluster, context, request)
        context.sent_specs.printed[context.entry] = swarm.join_token_worker if is_worker else swarm.join_token_manager
