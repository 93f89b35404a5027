"""Tracks the current leader for the *convergence* check: the running manager that leads in the highest term.

This is deliberately independent of `history.nodes`, so that a check cannot share a bug with the reports.
"""

from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers


class LeaderTracker:
    """A listener that tracks the leader. A partitioned leader counts until it steps down or a higher term has one."""

    def __init__(self) -> None:
        self.leader = ""  # "" while no manager leads
        self.changed = (0, 0)  # the time and `seq` of the event with which `leader` last changed
        self._terms: dict[str, int] = {}  # leading node -> its term
        self.handlers: Handlers = {
            events.SwarmReady: self._on_swarm_ready,
            events.BecameLeader: self._on_became_leader,
            events.SteppedDown: self._on_leadership_ended,
            events.BecameFollower: self._on_leadership_ended,
            events.BecameCandidate: self._on_leadership_ended,
            events.HostCrashed: self._on_leadership_ended,
            events.ManagerStopped: self._on_leadership_ended,
            events.NodeLeft: self._on_leadership_ended,
            events.NewClusterForced: self._on_new_cluster_forced,
            events.RaftRestarted: self._on_raft_restarted,
        }

    def _on_swarm_ready(self, recorded: Recorded) -> None:
        self.leader = recorded.event.leader
        if self.leader:
            self._terms[self.leader] = 0  # the term follows in a RaftRestarted event

    def _on_raft_restarted(self, recorded: Recorded) -> None:
        node = recorded.event.node
        if recorded.at == 0 and self._terms.get(node) == 0:
            self._terms[node] = recorded.event.term
        else:
            self._on_leadership_ended(recorded)

    def _on_became_leader(self, recorded: Recorded) -> None:
        self._terms[recorded.event.node] = recorded.event.term
        self._update_leader(recorded)

    def _on_leadership_ended(self, recorded: Recorded) -> None:
        if self._terms.pop(recorded.event.node, None) is not None:
            self._update_leader(recorded)

    def _on_new_cluster_forced(self, recorded: Recorded) -> None:
        """Forget the leaders of the old cluster."""
        self._terms.clear()
        self._update_leader(recorded)

    def _update_leader(self, recorded: Recorded) -> None:
        leader = max(self._terms, key=lambda node: self._terms[node], default="")
        if leader != self.leader:
            self.leader, self.changed = leader, (recorded.at, recorded.seq)
