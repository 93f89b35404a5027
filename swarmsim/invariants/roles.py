"""Checks role changes: workers stay out of the Raft group, removals keep the quorum, and promotions finish.

These are checked during the run, because the end state hides them: by then even a manager that was off is back.
"""

from __future__ import annotations

from ..api.states import NodeRole, NodeState
from ..api.values import Micros
from ..trace.events import (
    BecameCandidate,
    BecameFollower,
    FaultEnded,
    FaultStarted,
    HostCrashed,
    LeadershipEnded,
    LeadershipGained,
    ManagerStopped,
    MembershipChanged,
    NewClusterForced,
    NodeChanged,
    NodeLeft,
    RaftRestarted,
    RoleTaken,
    SessionFailed,
    StepSent,
    SwarmReady,
    VoteGranted,
)
from ..trace.recorder import Recorded
from .conduct import MOMENT
from .monitor import Monitor
from .troubles import Troubles

#: A manager that has been off this long is certainly unreachable (manager/raft_node: 3 s, plus messages in flight).
UNREACHABLE: Micros = 20_000_000
#: The longest time that an undisturbed promotion takes: five attempts of 5 s each, and a pause.
PROMOTED: Micros = 40_000_000

# The values of `Monitor.situations`.
REMOVED = "a manager leaves the Raft group"
REMOVED_IN_OUTAGE = "a manager leaves the Raft group while another is off"
PROMOTION = "a worker is promoted"


class Roles(Monitor):
    situations = (REMOVED, REMOVED_IN_OUTAGE, PROMOTION)

    def __init__(self, faults: Troubles) -> None:
        super().__init__()
        self._troubles = faults
        self._members: tuple[str, ...] = ()
        self._leader = ""
        self._workers: dict[str, Micros] = {}  # worker -> since when it is one
        self._promoted: dict[str, None] = {}  # promoted nodes that have no manager's certificate yet
        self._let_down: dict[str, None] = {}  # promoted nodes whose request may have gone to a manager that died
        self._ceased: dict[str, Micros] = {}  # when a manager stopped with an error while its node kept running
        self._last: Micros = 0  # the time of the last event that may delay a promotion
        self.handlers = {
            SwarmReady: self._ready,
            LeadershipGained: self._gained,
            LeadershipEnded: self._ended,
            HostCrashed: self._crashed,
            NewClusterForced: self._ended,
            RaftRestarted: self._begins,
            SessionFailed: self._parted,
            NodeLeft: self._left,
            NodeChanged: self._node,
            RoleTaken: self._taken,
            MembershipChanged: self._changed,
            BecameCandidate: self._runs_manager,
            BecameFollower: self._runs_manager,
            VoteGranted: self._runs_manager,
            ManagerStopped: self._ceases,
            FaultStarted: self._happens,
            FaultEnded: self._happens,
            StepSent: self._happens,
        }

    # -- tracking --
    def _ready(self, recorded: Recorded) -> None:
        e: SwarmReady = recorded.event
        self._members, self._leader = e.managers, e.leader
        self._workers = dict.fromkeys(e.workers, recorded.at)

    def _gained(self, recorded: Recorded) -> None:
        self._leader, self._last = recorded.event.node, recorded.at

    def _ended(self, recorded: Recorded) -> None:
        if recorded.event.node == self._leader:
            self._leader = ""

    def _crashed(self, recorded: Recorded) -> None:
        self._ended(recorded)
        if recorded.event.node in self._members:
            self._let_down |= self._promoted

    def _left(self, recorded: Recorded) -> None:
        self._ended(recorded)
        self._workers.pop(recorded.event.node, None)
        self._promoted.pop(recorded.event.node, None)

    # -- the Raft group --
    def _runs_manager(self, recorded: Recorded) -> None:
        node = recorded.event.node
        if recorded.at > self._workers.get(node, recorded.at):
            self.report("worker-runs-manager", "{node} runs a manager, though it is a worker", node=node)

    def _changed(self, recorded: Recorded) -> None:
        """Check that the leader can reach a majority of the members that remain (raft.go `CanRemoveMember`)."""
        e: MembershipChanged = recorded.event
        if e.node != self._leader:
            return
        removed, self._members = {*self._members} - {*e.members}, e.members
        reachable = [m for m in e.members if recorded.at - self._troubles.off.get(m, recorded.at) < UNREACHABLE]
        self.reach(REMOVED, when=removed)
        self.reach(REMOVED_IN_OUTAGE, when=removed and len(reachable) < len(e.members))
        if removed and 2 * len(reachable) <= len(e.members):
            template = (
                "{node} was taken out of the Raft group, though only {up} of the other {all} managers can be reached"
            )
            self.report("removal-breaks-quorum", template, node=min(removed), up=len(reachable), all=len(e.members))

    # -- a manager that stops while its node keeps running --
    def _ceases(self, recorded: Recorded) -> None:
        self._runs_manager(recorded)
        self._ceased[recorded.event.node] = recorded.at

    def _begins(self, recorded: Recorded) -> None:
        self._ceased.pop(recorded.event.node, None)

    def _parted(self, recorded: Recorded) -> None:
        """Check that an agent's session with its local manager ends when that manager stops (manager.go `Stop`)."""
        e: SessionFailed = recorded.event
        delay = recorded.at - self._ceased.get(e.node, recorded.at)
        if e.node == e.manager and delay > MOMENT:
            template = "{node}'s agent kept its session for {seconds:.1f} s with a manager that had stopped"
            self.report("session-outlives-manager", template, node=e.node, seconds=delay / 1e6)

    # -- promotions --
    def _node(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        is_promoted = e.desired_role is NodeRole.MANAGER and e.role is NodeRole.MANAGER and e.state is NodeState.READY
        if is_promoted and e.action != "REMOVE" and e.node in self._workers:
            self.reach(PROMOTION)
            self._promoted[e.node] = None
        else:
            self._promoted.pop(e.node, None)

    def _taken(self, recorded: Recorded) -> None:
        e: RoleTaken = recorded.event
        self._promoted.pop(e.node, None)
        if e.role is NodeRole.WORKER:
            self._ended(recorded)
            self._workers[e.node] = recorded.at
        else:
            self._workers.pop(e.node, None)

    def _happens(self, recorded: Recorded) -> None:
        if self._leader and not self._troubles.cuts and recorded.at - self._last > PROMOTED:
            waited = (recorded.at - self._last) / 1e6
            for node in self._promoted:
                if node not in self._troubles.off and node not in self._let_down:
                    template = "{node} was promoted, but is not a manager after {seconds:.0f} s without a disturbance"
                    self.report("promotion-hangs", template, node=node, seconds=waited)
        self._last = recorded.at


__all__ = ["Roles"]
