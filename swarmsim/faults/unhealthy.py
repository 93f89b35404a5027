"""`unhealthy`: containers keep running but stop working (docs/scenarios.md#faults)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from .base import Aim, Fault, Hit, Times

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..sim.program import Program


class Unhealthy(Fault):
    """Make the containers of tasks hang, so that their requests and health checks fail."""

    verb: ClassVar[str] = "unhealthy"
    recovery: ClassVar[tuple[str, str]] = ("has no hanging container any more", "have no hanging container any more")
    independent_of_gossip: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"unhealthy": "tasks"}
    stops: ClassVar[bool] = True
    generated: ClassVar[bool] = False  # the swarm sees only a failed task, and a seed must keep its scenario

    unhealthy: Aim
    for_: Times | None = Field(None, alias="for")

    @property
    def instant(self) -> bool:
        """Without `for` there is nothing to undo: the hang ends with the container."""
        return self.for_ is None

    def begin(self, cluster: Cluster, hit: Hit) -> list[Program]:
        programs = [cluster.engines[node].program(task) for node, task, _ in hit.tasks]
        for program in programs:
            program.hang(_key(hit), hit.started)
        return programs

    def undo(self, cluster: Cluster, hit: Hit, done: list[Program], cause: int) -> None:
        for program in done:
            program.recover(_key(hit), "", cause)


def _key(hit: Hit) -> str:
    """Faults may overlap, and no service has a space in its name."""
    return f"fault {hit.started}"
