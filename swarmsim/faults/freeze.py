"""The `freeze` fault: suspends the engine's process, as SIGSTOP does (docs/scenarios.md#faults).

Connections stay open, the kernel buffers incoming packets, and containers keep running. The engine resumes unaware of
the pause: its timers fire late, and it answers requests that timed out long ago.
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
    stops: ClassVar[bool] = True  # a node marked DOWN stops its tasks when it resumes, if they were replaced

    freeze: Aim
    for_: Times | None = Field(None, alias="for")

    def unfit(self, cluster: Cluster, injection: Hit) -> str:
        off = [name for name in injection.nodes if not cluster.hosts[name].up]
        return f"{off[0]} is off" if off else ""

    def begin(self, cluster: Cluster, injection: Hit) -> None:
        from ..sim.tempo import Throttle

        for name in injection.nodes:
            Throttle.of(cluster.hosts[name]).freeze(injection.started)

    def undo(self, cluster: Cluster, injection: Hit, state: None, cause: int) -> None:
        for name in injection.nodes:
            tempo = cluster.hosts[name].throttle
            assert tempo is not None, f"{name} was never frozen"
            tempo.thaw(cause)
