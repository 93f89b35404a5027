"""The `disk` fault: a node's disk is slow, stalled or full."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.world.sim import rng
from .base import Injection, RawSelector, SlowFault

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.disk import DiskFault


class Disk(SlowFault):
    """Make disk syncs slow (`is: slow`, with `by`), hang (`stalled`) or fail (`full`).

    A manager syncs its log before it sends messages that depend on it, so a stalled disk blocks the manager without
    disconnecting it. A manager whose disk is full exits and is restarted 16 s later, while its node's agent keeps
    running. Workers have no log, so naming only workers is an error.
    """

    verb: ClassVar[str] = "disk"
    example: ClassVar[str] = "disk: leader, is: stalled, for: 30s"
    recovery_text: ClassVar[tuple[str, str]] = ("can write again", "can write again")
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"disk": "nodes"}
    slowed_operation: ClassVar[str] = "each sync"
    independent_of_gossip: ClassVar[bool] = True
    delays_work: ClassVar[bool] = True

    disk: RawSelector = Field(description="The managers whose disks are affected.")
    is_: Literal["slow", "stalled", "full"] = Field(alias="is", description="What is wrong with the disk.")

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        faults: dict[str, DiskFault] = injection.state
        return "" if any(fault.effect_count for fault in faults.values()) else "it affected no write"

    def begin(self, cluster: Cluster, injection: Injection) -> dict[str, DiskFault]:
        faults = {}
        for name in injection.nodes:
            random_source = rng.stream(injection.seed, "disk", injection.entry, name)
            faults[name] = cluster.hosts[name].disk.add_fault(self.is_, self.by, random_source)
            # Idle heartbeats may have been skipped until now, so resume them.
            cluster.network.wake_sleepers(name, injection.start_seq)
        return faults

    def undo(self, cluster: Cluster, injection: Injection, state: dict[str, DiskFault], cause: int) -> None:
        for name, fault in state.items():
            cluster.hosts[name].disk.remove_fault(fault)
            cluster.network.wake_sleepers(name, cause)
