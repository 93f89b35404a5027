"""Records the managers that the leader lists as unreachable, so that a trace has the answer that the API gives.

Watching the leader takes time. It begins at once if the scenario reads `reachability`, and otherwise when a message
between managers is first too slow, because the trace's other events do not show that. The digest ignores the record.
"""

from __future__ import annotations

from swarmsim.swarm.manager.raft_node.node import RaftNode
from swarmsim.trace.events import ManagersListed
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

    def _record_change(self) -> None:
        cluster = self._cluster
        if self._idle is not None and self._idle.skips_heartbeats and self._seq == len(cluster.trace.events):
            return
        self._idle, self._seq = None, len(cluster.trace.events)
        leader = cluster.leader()
        if leader is None or (raft := cluster.nodes[leader].manager.raft) is None:
            return
        if raft.skips_heartbeats and not cluster.network.peers.delays:
            self._idle = raft
        # A host that has joined again has two members, of which the newer one counts.
        statuses = dict(raft.group.statuses())
        by_host = {member.host: statuses.get(member.node_id) for member in raft.group.members.values()}
        listed = ManagersListed(leader, tuple(host for host, is_reachable in by_host.items() if not is_reachable))
        if listed != self._last:
            self._last = listed
            cluster.trace.record(listed, cluster.env.now, 0)
