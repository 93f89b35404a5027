"""The `memory` fault: nodes run out of memory."""

from typing import TYPE_CHECKING, Annotated, ClassVar

from pydantic import BeforeValidator, Field, WithJsonSchema

from swarmsim.api.values import format_size, parse_size
from swarmsim.trace.disturbs import Disturbs
from .base import Fault, Injection, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

Size = Annotated[int, BeforeValidator(parse_size), WithJsonSchema({"type": "string", "examples": ["1GiB"]})]


class MemoryShortage(Fault):
    """Use up the memory of nodes with a process outside the swarm; the kernel kills containers that no longer fit.

    The largest containers are killed first, and the node stays READY (see docs/failures.md#out-of-memory). A real node
    may also lose its engine or stop responding. To simulate that, add `crash` with `how: process`, or `freeze`.
    """

    verb: ClassVar[str] = "memory"
    title: ClassVar[str] = "Use up the memory of nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    example: ClassVar[str] = "memory: w1, free: 1G, for: 1m"
    recovery_text: ClassVar[tuple[str, str]] = ("has enough memory again", "have enough memory again")
    independent_of_gossip: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"memory": "nodes"}
    #: The swarm sees only a failed task, and generating this fault would change the scenarios of existing seeds.
    generated: ClassVar[bool] = False

    memory: RawSelector = Field(description="The nodes that run out of memory.")
    free: Size = Field(0, description="The total memory that is left for containers.")
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")

    def detail(self) -> str:
        return f"{format_size(self.free) if self.free else 'nothing'} is left for containers"

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        has_killed = any(injection.start_seq in cluster.engines[node].memory.killed_by for node in injection.nodes)
        return "" if has_killed else "no container ran out of memory"

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        for node in injection.nodes:
            cluster.engines[node].memory.shrink(self.free, injection.start_seq)

    def undo(self, cluster: Cluster, injection: Injection, state: None, cause: int) -> None:
        for node in injection.nodes:
            cluster.engines[node].memory.restore(injection.start_seq)
