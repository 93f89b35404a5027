"""Checks role changes: workers stay out of the Raft group, removals keep the quorum, and promotions finish.

These are checked during the run, because the end state hides them: by then even a manager that was off is back.
"""

from typing import ClassVar

from swarmsim.api.states import NodeRole, NodeState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from ..time_limits import TIME_MARGIN
from .base import ObservedRun, RunMonitor

#: A manager that has been off this long is certainly unreachable (manager/raft_node: 3 s, plus messages in flight).
UNREACHABLE_AFTER: Micros = 20_000_000
#: The longest time that an undisturbed promotion takes: five attempts of 5 s each, and a pause.
MAX_PROMOTION_TIME: Micros = 40_000_000
_DELAYS_PROMOTION = Disturbance.ANY_FAULT | Disturbance.STEP | Disturbance.LEADER_CHANGE | Disturbance.NEW_LEADER

REMOVED = "a manager leaves the Raft group"
REMOVED_IN_OUTAGE = "a manager leaves the Raft group while another is off"
PROMOTION = "a worker is promoted"


class RoleMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "worker-runs-manager": "A worker runs a manager.",
        "promotion-hangs": "A promoted node does not become a manager.",
        "removal-breaks-quorum": "A manager is removed although the quorum needs it.",
        "session-outlives-manager": "An agent keeps its session with a manager that has stopped.",
    }

    situations = (REMOVED, REMOVED_IN_OUTAGE, PROMOTION)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._members: tuple[str, ...] = ()
        self._workers: dict[str, Micros] = {}  # node -> when it became a worker
        self._promoted: dict[str, None] = {}  # promoted nodes that have no manager's certificate yet
        self._may_be_stuck: dict[str, None] = {}  # promoted nodes whose request may have gone to a manager that died
        self._stopped_at: dict[str, Micros] = {}  # when a manager stopped with an error while its node kept running
        self._started_at: dict[str, Micros] = {}  # when each manager last started
        self.handlers = {
            events.SwarmReady: self._on_swarm_ready,
            events.HostCrashed: self._on_host_crashed,
            events.RaftRestarted: self._on_raft_restarted,
            events.SessionFailed: self._on_session_failed,
            events.NodeLeft: self._on_node_left,
            events.NodeChanged: self._on_node_changed,
            events.RoleTaken: self._on_role_taken,
            events.MembershipChanged: self._on_membership_changed,
            events.BecameCandidate: self._check_not_worker,
            events.BecameFollower: self._check_not_worker,
            events.VoteGranted: self._check_not_worker,
            events.ManagerStopped: self._on_manager_stopped,
            **dict.fromkeys((events.FaultStarted, events.FaultEnded, events.StepSent), self._check_promotions),
        }

    # -- tracking --
    def _on_swarm_ready(self, recorded: Recorded) -> None:
        e: events.SwarmReady = recorded.event
        self._members = e.managers
        self._workers = dict.fromkeys(e.workers, recorded.at)

    def _on_host_crashed(self, recorded: Recorded) -> None:
        if recorded.event.node in self._members:
            self._may_be_stuck |= self._promoted

    def _on_node_left(self, recorded: Recorded) -> None:
        self._workers.pop(recorded.event.node, None)
        self._promoted.pop(recorded.event.node, None)

    # -- the Raft group --
    def _check_not_worker(self, recorded: Recorded) -> None:
        node = recorded.event.node
        if recorded.at > self._workers.get(node, recorded.at):
            self.report("worker-runs-manager", "{node} runs a manager, though it is a worker", node=node)

    def _on_membership_changed(self, recorded: Recorded) -> None:
        """Check that the leader can reach a majority of the members that remain (raft.go `CanRemoveMember`)."""
        e: events.MembershipChanged = recorded.event
        elected_at = self._faults.last(Disturbance.NEW_LEADER)
        if e.node != self._cluster.leader() or elected_at < self._faults.last(Disturbance.LEADER_CHANGE):
            return  # until it starts its orchestrators, a new leader applies the changes of its predecessor
        removed = {*self._members} - {*e.members}
        self._members = e.members
        # A manager checks its peers when it starts. As a follower, it does not notice that one goes off later.
        started_at, off_nodes = self._started_at.get(e.node, 0), self._faults.off_nodes
        off_since = {name: at if at < started_at else max(at, elected_at) for name, at in off_nodes.items()}
        reachable = [name for name in e.members if recorded.at - off_since.get(name, recorded.at) < UNREACHABLE_AFTER]
        self.reach(REMOVED, when=removed)
        self.reach(REMOVED_IN_OUTAGE, when=removed and len(reachable) < len(e.members))
        if removed and 2 * len(reachable) <= len(e.members):
            template = "{node} was taken out of the Raft group, "
            template += "though only {up} of the other {all} managers can be reached"
            self.report("removal-breaks-quorum", template, node=min(removed), up=len(reachable), all=len(e.members))

    # -- a manager that stops while its node keeps running --
    def _on_manager_stopped(self, recorded: Recorded) -> None:
        self._check_not_worker(recorded)
        self._stopped_at[recorded.event.node] = recorded.at

    def _on_raft_restarted(self, recorded: Recorded) -> None:
        self._stopped_at.pop(recorded.event.node, None)
        self._started_at[recorded.event.node] = recorded.at

    def _on_session_failed(self, recorded: Recorded) -> None:
        """Check that an agent's session with its local manager ends when that manager stops (manager.go `Stop`)."""
        e: events.SessionFailed = recorded.event
        delay = recorded.at - self._stopped_at.get(e.node, recorded.at)
        if e.node == e.manager and delay > TIME_MARGIN:
            template = "{node}'s agent kept its session for {seconds:.1f} s with a manager that had stopped"
            self.report("session-outlives-manager", template, node=e.node, seconds=delay / 1e6)

    # -- promotions --
    def _on_node_changed(self, recorded: Recorded) -> None:
        e: events.NodeChanged = recorded.event
        is_promoted = e.desired_role is NodeRole.MANAGER and e.role is NodeRole.MANAGER and e.state is NodeState.READY
        if is_promoted and e.action != "REMOVE" and e.node in self._workers:
            self.reach(PROMOTION)
            self._promoted[e.node] = None
        else:
            self._promoted.pop(e.node, None)

    def _on_role_taken(self, recorded: Recorded) -> None:
        e: events.RoleTaken = recorded.event
        self._promoted.pop(e.node, None)
        if e.role is NodeRole.WORKER:
            self._workers[e.node] = recorded.at
        else:
            self._workers.pop(e.node, None)

    def _check_promotions(self, recorded: Recorded) -> None:
        since = self._faults.quiet_since(_DELAYS_PROMOTION)
        if since is not None and recorded.at - since > MAX_PROMOTION_TIME and self._cluster.leader() is not None:
            for node in self._promoted:
                if node not in self._faults.off_nodes and node not in self._may_be_stuck:
                    template = "{node} was promoted, but is not a manager after {seconds:.0f} s without a disturbance"
                    self.report("promotion-hangs", template, node=node, seconds=(recorded.at - since) / 1e6)
