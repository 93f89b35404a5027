"""The `disk` fault: a node's disk is slow, stalled or full."""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.world.sim import rng
from swarmsim.world.sim.defects import Defect
from .base import Injection, RawSelector, SlowFault

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.disk import DiskFault

#: The fault of each node's disk, and the defect that rejects tasks if the disks are full.
DiskState = tuple[dict[str, "DiskFault"], Defect]


class Disk(SlowFault):
    """Make disk syncs slow (`is: slow`, with `by`), hang (`stalled`) or fail (`full`).

    A manager syncs its log before it sends messages that depend on it, so a stalled disk blocks the manager without
    disconnecting it. A manager whose disk is full exits and is restarted 16 s later, while its node's agent keeps
    running. Any node whose disk is full also rejects new tasks, as with `fail_tasks`. Workers have no log, so the other
    kinds do not affect them, and naming only workers is an error.

    A real agent may soon be unable to save its tasks too, after which new tasks hang. A real manager's log can
    also be left damaged, so that it never starts again (`irreparable WAL error`). Neither is simulated; for a damaged
    log, add the fault `corrupt`.
    """

    verb: ClassVar[str] = "disk"
    title: ClassVar[str] = "Slow down or fill disks"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    effect: ClassVar[Effect] = Effect.IMPAIRS_DISK
    example: ClassVar[str] = "disk: leader, is: stalled, for: 30s"
    recovery_text: ClassVar[tuple[str, str]] = ("can write again", "can write again")
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"disk": "nodes"}
    slowed_operation: ClassVar[str] = "each sync"
    independent_of_gossip: ClassVar[bool] = True
    delays_work: ClassVar[bool] = True

    disk: RawSelector = Field(description="The nodes whose disks are affected.")
    is_: Literal["slow", "stalled", "full"] = Field(alias="is", description="What is wrong with the disk.")

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        faults, defect = injection.state
        has_effect = defect.effect_count or any(fault.effect_count for fault in faults.values())
        return "" if has_effect else "it affected no write"

    def begin(self, cluster: Cluster, injection: Injection) -> DiskState:
        faults, defect = {}, Defect(True, injection.start_seq)
        for name in injection.nodes:
            if self.is_ == "full":
                cluster.engines[name].defects.append(defect)
            random_source = rng.stream(injection.seed, "disk", injection.entry, name)
            faults[name] = cluster.hosts[name].disk.add_fault(self.is_, self.by, random_source)
            # Idle heartbeats may have been skipped until now, so resume them.
            cluster.network.wake_sleepers(name, injection.start_seq)
        return faults, defect

    def undo(self, cluster: Cluster, injection: Injection, state: DiskState, cause: int) -> None:
        faults, defect = state
        for name, fault in faults.items():
            if self.is_ == "full":
                cluster.engines[name].defects.remove(defect)
            cluster.hosts[name].disk.remove_fault(fault)
            cluster.network.wake_sleepers(name, cause)
