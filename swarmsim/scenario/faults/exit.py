"""The `exit` fault: containers exit with code 0, as after a handled signal."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs
from .base import Fault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Exit(Fault):
    """Make the containers of tasks exit with code 0, which `condition: on-failure` does not restart."""

    verb: ClassVar[str] = "exit"
    title: ClassVar[str] = "Make containers exit normally"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    example: ClassVar[str] = "exit: one of web"
    selector_fields: ClassVar[dict[str, str]] = {"exit": "tasks"}
    keeps_routes: ClassVar[bool] = True
    independent_of_gossip: ClassVar[bool] = True
    #: `x-sim: {run: ...}` covers this fault, and generating it would change the scenarios of existing seeds.
    generated: ClassVar[bool] = False

    exit: RawSelector = Field(description="The tasks whose containers exit.")

    def detail(self) -> str:
        return "code 0"

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        for node, task, _ in injection.tasks:
            cluster.engines[node].kill(task, code=0, cause=injection.start_seq)
