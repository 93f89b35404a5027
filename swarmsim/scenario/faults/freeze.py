"""The `freeze` fault: suspends the engine's process, as SIGSTOP does."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs, Effect
from .base import AfterWrite, AwayUntil, CrashPoint, Fault, Injection, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Freeze(Fault):
    """Suspend engines; after `for` they resume where they left off.

    This is what SIGSTOP does: connections stay open, messages wait, and containers keep running. The engine does not
    notice that time has passed, so its timers fire late and it answers requests that timed out long ago. To set a
    node's availability, use the step `pause` instead.
    """

    verb: ClassVar[str] = "freeze"
    title: ClassVar[str] = "Freeze nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    effect: ClassVar[Effect] = Effect.FREEZES_ENGINE
    example: ClassVar[str] = "freeze: leader, for: 30s"
    recovery_text: ClassVar[tuple[str, str]] = ("resumes", "resume")
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"freeze": "nodes"}
    stops_containers: ClassVar[bool] = True  # a node marked DOWN stops its tasks when it resumes, if they were replaced

    freeze: RawSelector = Field(description="The nodes whose engines are suspended.")
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")
    crash_point: CrashPoint = False
    after_write: AfterWrite = ""
    away_until: AwayUntil = ""

    def why_not_applicable(self, cluster: Cluster, injection: Injection) -> str:
        off = [name for name in injection.nodes if not cluster.hosts[name].up]
        return f"{off[0]} is off" if off else ""

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        from swarmsim.world.sim.throttle import Throttle

        for name in injection.nodes:
            Throttle.of(cluster.hosts[name]).freeze(injection.start_seq)

    def undo(self, cluster: Cluster, injection: Injection, state: None, cause: int) -> None:
        for name in injection.nodes:
            throttle = cluster.hosts[name].throttle
            assert throttle is not None, f"{name} was never frozen"
            throttle.thaw(cause)
