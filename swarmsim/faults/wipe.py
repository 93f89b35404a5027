"""`wipe`: what a node had on its disk is gone (docs/scenarios.md#faults). It shows when the node's engine starts again.

`raft`: the Raft directory, log and snapshots. The node still has its certificate, asks the other managers to be let in,
and is known to them by its node's id: it is the same member with an empty log (raft.go `Join`). `swarm`: all of
/var/lib/docker/swarm. The engine that starts then is in no swarm; `join` makes it a new node, and a new member.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from ..trace.events import DiskWiped
from .base import Aim, Fault, Hit, disk_reads

if TYPE_CHECKING:
    from ..cluster import Cluster


def machines(what: str) -> tuple[str, ...]:
    """Whose data is in that directory."""
    from ..node import SWARM_STATE

    return SWARM_STATE if what == "swarm" else ("raft",)


class Wipe(Fault):
    """Erase a manager's log and snapshots (`what: raft`), or all of a node's swarm state (`what: swarm`)."""

    verb: ClassVar[str] = "wipe"
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"wipe": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    wipe: Aim
    what: Literal["raft", "swarm"] = "raft"

    def detail(self) -> str:
        return {"raft": "its Raft log and snapshots", "swarm": "all that it knew of the swarm"}[self.what]

    def unfit(self, cluster: Cluster, hit: Hit) -> str:
        wiped = machines(self.what)
        for name in hit.nodes:
            if not any(cluster.hosts[name].disk.peek(machine) for machine in wiped):
                return f"{name} has nothing of that on its disk"
        logs = [name for name in cluster.managers if cluster.hosts[name].disk.peek("raft")]
        if logs and all(name in hit.nodes for name in logs):
            return "without a log on any disk there is no swarm left to look at"
        return ""

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        return "" if disk_reads(cluster, hit) > hit.done else "a node reads its disk only when it starts again"

    def begin(self, cluster: Cluster, hit: Hit) -> int:
        cluster.network.trusted = False
        wiped = machines(self.what)
        for name in hit.nodes:
            host = cluster.hosts[name]
            for machine in wiped:
                host.disk.wipe(machine, while_open=host.up)
            if self.what == "swarm":
                cluster.nodes[name].forget()
            cluster.trace.record(DiskWiped(name, wiped), cluster.env.now, hit.started)
        return disk_reads(cluster, hit)
