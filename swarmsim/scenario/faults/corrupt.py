"""The `corrupt` fault: damages data on a manager's disk.

In the log, the checksum of a random record among those read at startup fails (etcd wal `ReadAll`). The key is held in
the headers of the TLS key. Without it the node generates a new one, and then cannot decrypt its old data
(manager/deks.go).
"""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs
from swarmsim.world.sim import rng
from .base import DataLossFault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Corrupt(DataLossFault):
    """Damage a manager's log, snapshot or key, so that its next start fails.

    A manager reads its disk only when it starts, so add a `crash` or `stop_engine`. With a damaged log, it fails with
    `can't initialize raft node: irreparable WAL error: walpb: crc mismatch`, and does not try again until the engine is
    restarted. The agent stops too: `docker info` shows `Swarm: error`, the node is marked DOWN, and its tasks are
    replaced elsewhere.

    A damaged snapshot is set aside. The manager can still start if it has an older snapshot or a complete log.
    """

    verb: ClassVar[str] = "corrupt"
    title: ClassVar[str] = "Corrupt a manager's data"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = "corrupt: m2, what: log"
    selector_fields: ClassVar[dict[str, str]] = {"corrupt": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    corrupt: RawSelector = Field(description="The managers whose data is damaged.")
    what: Literal["log", "snapshot", "key"] = Field(
        "log", description="A record of the log, the newest snapshot, or the key that encrypts both."
    )

    def detail(self) -> str:
        return {"log": "a record of its log", "snapshot": "its newest snapshot", "key": "the key of its log"}[self.what]

    def why_not_applicable(self, cluster: Cluster, injection: Injection) -> str:
        from swarmsim.swarm.manager.raft_node.storage import snapshot_indices

        for name in injection.nodes:
            saved = cluster.hosts[name].disk.peek("raft")
            if not saved or (self.what == "snapshot" and not snapshot_indices(saved)):
                return f"{name} has no {self.what} on its disk"
        return ""

    def begin(self, cluster: Cluster, injection: Injection) -> int:
        from swarmsim.swarm.manager.raft_node.storage import live_record_seqs, snapshot_indices

        # A Raft panic can now be caused by the damaged data, so it is not a bug in swarmsim.
        cluster.network.panic_is_bug = False
        for name in injection.nodes:
            disk = cluster.hosts[name].disk
            saved = disk.peek("raft")
            if self.what == "key":
                disk.store("node", {"raft-dek": None})
            elif self.what == "snapshot":
                disk.damage("raft", ("snap", snapshot_indices(saved)[-1]))
            else:
                random_source = rng.stream(injection.seed, "corrupt", injection.entry, name)
                disk.damage("raft", random_source.choice(live_record_seqs(saved)))
        return self.count_disk_reads(cluster, injection)
