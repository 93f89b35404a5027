"""The `unkillable` fault: containers hang in the kernel, where not even SIGKILL ends them."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs, Effect
from .base import Fault, Injection, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.program import Program


class Unkillable(Fault):
    """Make the containers of tasks hang and survive SIGKILL, as processes do that wait for a disk or a mount.

    When the swarm stops such a task, the engine gives up 14 s after the grace period. The task is then FAILED, and its
    successor starts while the old container still has its volumes open. A health check does not help: the unhealthy
    container cannot be stopped, so its task stays RUNNING and is not replaced.

    Only a `crash` of the whole host removes the container. Otherwise it exits when the fault ends, or works again if
    nothing has tried to kill it. See docs/failures.md#a-container-hangs.
    """

    verb: ClassVar[str] = "unkillable"
    title: ClassVar[str] = "Make containers unkillable"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    effect: ClassVar[Effect] = Effect.BLOCKS_KILLS
    example: ClassVar[str] = "unkillable: web.1, for: 2m"
    recovery_text: ClassVar[tuple[str, str]] = (
        "has no unkillable container any more",
        "have no unkillable container any more",
    )
    independent_of_gossip: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"unkillable": "tasks"}
    stops_containers: ClassVar[bool] = True
    #: `explore` adds this fault to finished timelines instead (`generators/unnoticed.py`).
    generated: ClassVar[bool] = False

    unkillable: RawSelector = Field(description="The tasks whose containers cannot be killed.")
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")

    def begin(self, cluster: Cluster, injection: Injection) -> list[Program]:
        programs = [cluster.engines[node].program(task) for node, task, _ in injection.tasks]
        for program in programs:
            program.container.kill_blockers += 1
            program.hang(injection.hang_key, injection.start_seq)
        return programs

    def undo(self, cluster: Cluster, injection: Injection, state: list[Program], cause: int) -> None:
        for program in state:
            cluster.engines[program.container.node].unblock(program.container, cause)
            program.recover(injection.hang_key, "", cause)
