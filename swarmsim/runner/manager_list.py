"""Records the managers that the leader lists as unreachable, so that a trace has the answer that the API gives.

Every run records the list at its end. Recording each change takes time, so that begins only if the scenario reads
`reachability`, or when a message between managers is first too slow. The digest ignores the record.
"""

from swarmsim.api.values import Micros
from swarmsim.swarm.manager.raft_node.node import RaftNode
from swarmsim.trace.events import ManagersListed
from swarmsim.trace.recorder import Trace
from swarmsim.world.cluster import Cluster


class ManagerListRecorder:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._is_started = False
        self._last: ManagersListed | None = None
        self._idle: RaftNode | None = None  # the leader, if it was skipping heartbeats at the last look
        self._seq = 0  # the length of the trace at that time
        cluster.network.peers.on_slow = self.start

    def start(self) -> None:
        if not self._is_started:
            self._is_started = True
            self._cluster.env.after_each_microsecond(self._record_change)

    def complete(self, trace: Trace, at: Micros) -> Trace:
        """Add the current list to a trace that ends `at` this time, such as a copy of the run's, and return it."""
        if not self._cluster.spec.only and (listed := self._read_change()):
            trace.record(listed, at, 0)
        return trace

    def _record_change(self) -> None:
        cluster = self._cluster
        is_idle = self._idle is not None and self._idle.skips_heartbeats and self._seq == len(cluster.trace.events)
        if not is_idle and (listed := self._read_change()):
            self._last = listed
            cluster.trace.record(listed, cluster.env.now, 0)

    def _read_change(self) -> ManagersListed | None:
        """Return the leader's list, unless there is no leader or the run's trace already has that list."""
        cluster = self._cluster
        self._idle, self._seq = None, len(cluster.trace.events)
        leader = cluster.leader()
        if leader is None or (raft := cluster.nodes[leader].manager.raft) is None:
            return None
        # A host that has joined again has two members, of which the newer one counts.
        statuses = dict(raft.group.statuses())
        by_host = {member.host: statuses.get(member.node_id) for member in raft.group.members.values()}
        listed = ManagersListed(leader, tuple(host for host, is_reachable in by_host.items() if not is_reachable))
        if listed == self._last and raft.skips_heartbeats and not cluster.network.peers.delays:
            self._idle = raft
        return None if listed == self._last else listed
