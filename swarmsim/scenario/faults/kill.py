"""The `kill` fault: containers exit with code 137, as after `docker kill`."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs
from .base import Fault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

SIGKILL_EXIT_CODE = 137  # 128 + SIGKILL


class Kill(Fault):
    """Kill the containers of tasks (exit code 137).

    This is `docker kill`. The service's restart policy decides whether the task is replaced.
    """

    verb: ClassVar[str] = "kill"
    title: ClassVar[str] = "Kill containers"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    example: ClassVar[str] = "kill: web.1"
    selector_fields: ClassVar[dict[str, str]] = {"kill": "tasks"}
    keeps_routes: ClassVar[bool] = True
    independent_of_gossip: ClassVar[bool] = True

    kill: RawSelector = Field(description="The tasks whose containers are killed.")

    def detail(self) -> str:
        return f"exit {SIGKILL_EXIT_CODE}"

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        for node, task, _ in injection.tasks:
            cluster.engines[node].kill(task, code=SIGKILL_EXIT_CODE, cause=injection.start_seq)
