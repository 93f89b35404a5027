"""The `join` step: `docker swarm join` on a host that is not in a swarm."""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import ConfigDict, Field

from swarmsim.api.states import Availability
from swarmsim.errors import ClientError, EngineError
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, RawSelector, Step, StepContext, Text

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Join(Step):
    """Join a new host as a worker or as a manager. It has the default resources of the cluster's nodes.

    A host of the cluster that is not in a swarm can join too. It keeps its settings, but the `availability` among them
    applies only the first time. Several hosts join at the same time.

    A join that times out continues in the background. With `retry`, the step keeps waiting for it. If it then fails for
    lack of a leader, the host is reset, as by `docker swarm leave`, and joins again.
    """

    model_config = ConfigDict(populate_by_name=True)

    verb: ClassVar[str] = "join"
    title: ClassVar[str] = "Add a node"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker swarm join"
    example: ClassVar[str] = "join: m4, as: manager"
    selector_fields: ClassVar[dict[str, str]] = {"join": "host"}
    can_add_managers: ClassVar[bool] = True
    changes_eligible_nodes: ClassVar[bool] = True

    join: RawSelector = Field(description="The name of a new host, or existing hosts that are not in a swarm.")
    role: Literal["worker", "manager"] = Field("worker", alias="as", description="The role of the new node.")
    availability: Literal["active", "pause", "drain"] = Field("active", description="The availability of the new node.")
    token: Text | None = Field(
        None,
        description="The name of a `join_token` entry, or a literal token. The default is the role's current token.",
    )

    def detail(self, context: StepContext) -> str:
        token = ", another token" if self.token else ""
        if self.token in context.sent_specs.printed:
            token = f", token of {self.token}"
        return f"as {self.role}" + ("" if self.availability == "active" else f", {self.availability}") + token

    def is_transient(self, error: str) -> bool:
        from .daemon.rules import JOIN_TIMED_OUT

        return JOIN_TIMED_OUT in error or super().is_transient(error)

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        """Start all joins, and wait up to 20 s for the nodes to be in the swarm."""
        from .daemon.rules import Daemon, await_nodes

        for name in context.targets:
            if name in cluster.hosts:
                yield from cluster.await_start(name)
        remote = context.via or cluster.first_manager()
        if not remote:
            raise EngineError("rpc error: code = Unavailable desc = connection error: no manager is up")
        if cluster.store_recorder.swarm is None and not self.token:
            raise ClientError("there is no swarm yet, and so no token to join with")
        availability = Availability[self.availability.upper()] if "availability" in self.model_fields_set else None
        # `token` is the name of an entry that printed a token, or the token itself.
        token = context.sent_specs.printed.get(self.token, self.token) if self.token else ""
        for name in context.each_target():
            if name in context.joining and cluster.nodes[name].in_swarm:
                continue  # an earlier attempt has succeeded, or has gone on in the background
            if name in cluster.hosts:
                Daemon(cluster, name).check_not_in_swarm()
            else:
                cluster.add_host(name, cluster.spec.newcomer)
            cluster.join(name, self.role, remote, context.cause, token, availability)
            context.joining.add(name)
        yield from await_nodes(cluster, context.targets, context.cause)
