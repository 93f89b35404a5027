"""The `fail_tasks` fault: a node stays READY, but no container can start on it."""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import ConfigDict, Field

from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.world.sim.defects import Defect
from .base import Fault, Injection, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class FailTasks(Fault):
    """Make every new task on these nodes fail, while they stay READY and their running containers keep working.

    With `is: failed`, a container fails when it starts, as with a broken runtime. With `is: rejected`, it cannot even
    be created, as with a full disk. A replacement is created before its restart delay, so it is rejected sooner.

    The scheduler prefers the node with the fewest tasks, so it keeps choosing such a node until one version of a
    service has failed there five times in five minutes. Each failure uses up one of `max_attempts`, and counts as a
    failure of an update that is in progress. See docs/failures.md#a-node-fails-every-task.
    """

    model_config = ConfigDict(populate_by_name=True)

    verb: ClassVar[str] = "fail_tasks"
    title: ClassVar[str] = "Make new tasks fail on nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    effect: ClassVar[Effect] = Effect.FAILS_NEW_TASKS
    example: ClassVar[str] = "fail_tasks: w1, for: 2m"
    recovery_text: ClassVar[tuple[str, str]] = ("can start containers again", "can start containers again")
    selector_fields: ClassVar[dict[str, str]] = {"fail_tasks": "nodes"}
    keeps_routes: ClassVar[bool] = True
    independent_of_gossip: ClassVar[bool] = True
    needs_swarm: ClassVar[bool] = True
    #: `explore` adds this fault to finished timelines instead (`generators/unnoticed.py`).
    generated: ClassVar[bool] = False

    fail_tasks: RawSelector = Field(description="The nodes on which new tasks fail.")
    is_: Literal["failed", "rejected"] = Field("failed", alias="is", description="The state in which the tasks end.")
    error: str = Field(
        "", max_length=1000, description="The engine's error. The default is that of a broken runtime or a full disk."
    )
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")

    def detail(self) -> str:
        return "new tasks are rejected" if self.is_ == "rejected" else "new tasks fail"

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        defect: Defect = injection.state
        return "" if defect.effect_count else "no task was started on these nodes"

    def begin(self, cluster: Cluster, injection: Injection) -> Defect:
        defect = Defect(self.is_ == "rejected", injection.start_seq, self.error)
        for node in injection.nodes:
            cluster.engines[node].defects.append(defect)
        return defect

    def undo(self, cluster: Cluster, injection: Injection, state: Defect, cause: int) -> None:
        for node in injection.nodes:
            cluster.engines[node].defects.remove(state)
