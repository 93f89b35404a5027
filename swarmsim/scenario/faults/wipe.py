"""The `wipe` fault: erases data on a node's disk, with effect from its next start.

With `what: raft` the node keeps its certificate, so the other managers recognize its ID (raft.go `Join`). `what: swarm`
erases /var/lib/docker/swarm.
"""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.trace.events import DiskWiped
from .base import DataLossFault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


def machines_stored_in(directory: str) -> tuple[str, ...]:
    """Return the names of the state machines that store their data in the `raft` or `swarm` directory."""
    from swarmsim.world.node import SWARM_STATE

    return SWARM_STATE if directory == "swarm" else ("raft",)


class Wipe(DataLossFault):
    """Erase a manager's log and snapshots (`what: raft`), or all of a node's swarm state (`what: swarm`).

    The node notices at its next start. Without its log, a manager joins again as the same Raft member. As in etcd, it
    panics with `tocommit(9) is out of range [lastIndex(0)]` for as long as the leader that knew its old log is still
    the leader. The panic kills the engine, which systemd restarts after 2 s, giving up after three starts in a minute.
    A leader that is elected later sends it the whole log.

    Without its swarm state, the engine is no longer in a swarm. The step `join` adds it as a new node (`m3~2`), and a
    manager as a new Raft member. The old node and member remain.
    """

    verb: ClassVar[str] = "wipe"
    title: ClassVar[str] = "Erase a node's swarm data"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    effect: ClassVar[Effect] = Effect.ERASES_STATE
    example: ClassVar[str] = "wipe: m3, what: swarm"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"wipe": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    wipe: RawSelector = Field(description="The nodes whose data is erased.")
    what: Literal["raft", "swarm"] = Field("raft", description="The data to erase.")

    def detail(self) -> str:
        return {"raft": "its Raft log and snapshots", "swarm": "all that it knew of the swarm"}[self.what]

    def why_not_applicable(self, cluster: Cluster, injection: Injection) -> str:
        wiped = machines_stored_in(self.what)
        for name in injection.nodes:
            if not any(cluster.hosts[name].disk.peek(machine) for machine in wiped):
                return f"{name} has nothing of that on its disk"
        managers_with_log = [name for name in cluster.managers if cluster.hosts[name].disk.peek("raft")]
        if managers_with_log and all(name in injection.nodes for name in managers_with_log):
            return "without a log on any disk there is no swarm left to look at"
        return ""

    def begin(self, cluster: Cluster, injection: Injection) -> int:
        # A Raft panic can now be caused by the lost data, so it is not a bug in swarmsim.
        cluster.network.panic_is_bug = False
        wiped = machines_stored_in(self.what)
        for name in injection.nodes:
            host = cluster.hosts[name]
            for machine in wiped:
                host.disk.wipe(machine, while_open=host.up)
            if self.what == "swarm":
                cluster.nodes[name].forget_join()
            cluster.trace.record(DiskWiped(name, wiped), cluster.env.now, injection.start_seq)
        return self.count_disk_reads(cluster, injection)
