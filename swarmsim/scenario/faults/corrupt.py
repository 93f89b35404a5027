"""The `corrupt` fault: damages data on a manager's disk (docs/scenarios.md#faults).

A manager reads its disk only when it starts, so the damage goes unnoticed until then. The key `what` selects the data:

* `log`: a random record among those read at startup. Its checksum fails, and so does the start (etcd wal `ReadAll`).
* `snapshot`: the newest snapshot. The manager skips it, and starts only with an older snapshot or a complete log.
* `key`: the headers of the TLS key that hold the data encryption key. The node generates a new key, and then cannot
  decrypt its old data (manager/deks.go).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from swarmsim.world.sim import rng
from .base import DataLossFault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Corrupt(DataLossFault):
    """Damage a manager's log, snapshot or key, so that its next start fails."""

    verb: ClassVar[str] = "corrupt"
    selector_fields: ClassVar[dict[str, str]] = {"corrupt": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    corrupt: RawSelector
    what: Literal["log", "snapshot", "key"] = "log"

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
