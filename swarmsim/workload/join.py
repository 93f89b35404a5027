"""`join`: as `docker swarm join` on a computer that is in no swarm yet (docs/scenarios.md#steps)."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from pydantic import ConfigDict, Field

from ..api.states import Availability
from ..errors import NO_DAEMON, ApiError, ClientError, EngineError
from .base import CLIENT_TIMEOUT, Aim, Asking, Order, Step, Text, first_up

if TYPE_CHECKING:
    from ..cluster import Cluster

LOOK = 10_000  # microseconds between two looks of the client at its engine
TIMED_OUT = (
    "Timeout was reached before node joined. The attempt to join the swarm will continue in the background. "
    'Use the "docker info" command to see the current swarm status of your node.'
)
#: daemon/cluster/errors.go `errSwarmJoinTimeoutReached`, above, and `errSwarmExists`.
IN_A_SWARM = 'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.'


class Join(Step):
    """A new host, with the defaults of `cluster`, joins: `as: manager` with that token, else as a worker.

    So does one of the cluster's that is in no swarm; it keeps its own settings. Several are told at the same time.
    `token`: another than the one in force, as a `join_token` entry has shown it, or as it stands there.
    """

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True, populate_by_name=True)

    verb: ClassVar[str] = "join"
    aims: ClassVar[dict[str, str]] = {"join": "host"}

    join: Aim
    role: Literal["worker", "manager"] = Field("worker", alias="as")
    availability: Literal["active", "pause", "drain"] = "active"
    token: Text | None = None

    def detail(self, order: Order) -> str:
        token = f", token of {self.token}" if self.token in order.book.printed else ", another token" * bool(self.token)
        return f"as {self.role}" + ("" if self.availability == "active" else f", {self.availability}") + token

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        """The client waits until the engine says that the node is in, or for 20 s."""
        remote = order.via or first_up(cluster)
        if not remote:
            raise EngineError("rpc error: code = Unavailable desc = connection error: no manager is up")
        if cluster.chronicle.swarm is None and not self.token:
            raise ClientError("there is no swarm yet, and so no token to join with")
        availability = Availability[self.availability.upper()]
        token = order.book.printed.get(self.token or "", self.token or "")
        for name in order.targets:
            if name in cluster.hosts:
                check_free(cluster, name)
            else:
                cluster.add_host(name, replace(cluster.spec.newcomer, availability=availability))
            cluster.join(name, self.role, remote, order.cause, token)
        yield from awaited(cluster, order.targets, order.cause)


def check_free(cluster: Cluster, name: str) -> None:
    """A host can begin or join a swarm when its engine is up and knows of none."""
    if not cluster.hosts[name].up:
        raise ClientError(NO_DAEMON)
    if cluster.nodes[name].in_swarm:
        raise EngineError(IN_A_SWARM)


def awaited(cluster: Cluster, names: tuple[str, ...], cause: int, clears: bool = True) -> Any:
    """Until nodes that begin are ready. One that ends before it ever was `clears` what it knows (cluster.go `Join`)."""
    import simpy

    env = cluster.env
    limit = env.now + CLIENT_TIMEOUT
    refused: ApiError | None = None
    waiting = list(names)
    while waiting:
        for name in list(waiting):
            node = cluster.nodes[name]
            if node.error is not None:
                refused = refused or EngineError(str(node.error))
                if clears:
                    node.end_leaving(cause)
                waiting.remove(name)
            elif node.is_in:
                waiting.remove(name)
        if waiting and env.now >= limit:
            raise EngineError(TIMED_OUT)
        if waiting:
            yield simpy.Timeout(env, LOOK)
    if refused is not None:
        raise refused
