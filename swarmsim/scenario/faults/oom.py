"""The `oom` fault: containers run out of memory and are killed immediately."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs, Effect
from .base import Fault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Oom(Fault):
    """Make the containers of tasks leak memory until the kernel kills them.

    The leak takes no time. A container is killed at its memory limit or, if it has none, when the node is full. The
    swarm sees only exit code 137.
    """

    verb: ClassVar[str] = "oom"
    title: ClassVar[str] = "Make containers leak memory"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    effect: ClassVar[Effect] = Effect.LEAKS_MEMORY
    example: ClassVar[str] = "oom: web.1"
    independent_of_gossip: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"oom": "tasks"}
    keeps_routes: ClassVar[bool] = True
    #: The swarm sees only a failed task, and generating this fault would change the scenarios of existing seeds.
    generated: ClassVar[bool] = False

    oom: RawSelector = Field(description="The tasks whose containers leak.")

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        for node, task, _ in injection.tasks:
            engine = cluster.engines[node]
            engine.memory.leak(engine.containers[task], injection.start_seq)
