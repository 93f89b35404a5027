"""`disk`: what befalls a node's disk (docs/scenarios.md#faults): slow, stalled, or full.

The write-ahead log is written and synced before a manager sends what depends on it, so a slow disk slows the group, a
stalled one stops a member without silencing it, and a full one ends its manager, which starts again with backoff.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar, Literal

from pydantic import Field

from ..sim import rng
from .base import Aim, Hit, SlowFault

if TYPE_CHECKING:
    from ..cluster import Cluster


class Disk(SlowFault):
    """Make disk syncs slow (`is: slow`, with `by`), hang (`stalled`) or fail (`full`)."""

    verb: ClassVar[str] = "disk"
    recovery: ClassVar[tuple[str, str]] = ("can write again", "can write again")
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"disk": "nodes"}
    slowed: ClassVar[str] = "each sync"
    independent_of_gossip: ClassVar[bool] = True
    delays_work: ClassVar[bool] = True

    disk: Aim
    is_: Literal["slow", "stalled", "full"] = Field(alias="is")

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        return "" if any(trouble.hits for trouble in hit.done.values()) else "it affected no write"

    def begin(self, cluster: Cluster, hit: Hit) -> dict[str, Any]:
        troubles = {}
        for name in hit.nodes:
            dice = rng.stream(hit.seed, "disk", hit.entry, name)
            troubles[name] = cluster.hosts[name].disk.trouble(self.is_, self.by, dice)
            cluster.network.disturb(name, hit.started)
        return troubles

    def undo(self, cluster: Cluster, hit: Hit, done: dict[str, Any], cause: int) -> None:
        for name, trouble in done.items():
            cluster.hosts[name].disk.relieve(trouble)
            cluster.network.disturb(name, cause)
