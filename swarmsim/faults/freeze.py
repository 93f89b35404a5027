"""`freeze`: the engine's process is stopped where it stands, as by SIGSTOP (docs/scenarios.md#faults).

Nobody is told: connections stay open, and what arrives waits in the kernel. When it goes on it does not know that time
has passed: its timers ring late, and it answers what others have given up long ago. Its containers run on.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from .base import Aim, Fault, Hit, Times

if TYPE_CHECKING:
    from ..cluster import Cluster


class Freeze(Fault):
    """Suspend engines; after `for` they resume where they left off."""

    verb: ClassVar[str] = "freeze"
    recovery: ClassVar[tuple[str, str]] = ("resumes", "resume")
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"freeze": "nodes"}
    stops: ClassVar[bool] = True  # on nodes that were taken for dead, once their tasks have been replaced

    freeze: Aim
    for_: Times | None = Field(None, alias="for")

    def unfit(self, cluster: Cluster, hit: Hit) -> str:
        off = [name for name in hit.nodes if not cluster.hosts[name].up]
        return f"{off[0]} is off" if off else ""

    def begin(self, cluster: Cluster, hit: Hit) -> None:
        from ..sim.tempo import Tempo

        for name in hit.nodes:
            Tempo.of(cluster.hosts[name]).freeze(hit.started)

    def undo(self, cluster: Cluster, hit: Hit, done: None, cause: int) -> None:
        for name in hit.nodes:
            tempo = cluster.hosts[name].tempo
            assert tempo is not None, f"{name} was never frozen"
            tempo.thaw(cause)
