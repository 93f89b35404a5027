"""Checks, while a node is still off, that it has been marked DOWN and that its tasks have been replaced.

The end state cannot show this. The node is back by then, so a swarm that merely waited for it would also look healthy.
"""

from __future__ import annotations

from collections.abc import Callable

from ..api.states import NodeState, TaskState
from ..api.values import Micros
from ..checks.limits import Limits
from ..faults import BY_VERB
from ..trace.events import (
    BecameCandidate,
    ClusterChanged,
    FaultEnded,
    FaultStarted,
    HostCrashed,
    LeadershipEnded,
    LeadershipGained,
    ManagerStopped,
    MembershipChanged,
    NewClusterForced,
    NodeLeft,
    RoleTaken,
    SwarmReady,
)
from ..trace.recorder import Recorded
from .conduct import JITTER, QUEUED
from .monitor import Monitor
from .stored import Stored
from .troubles import Troubles

#: A leader without a majority steps down within this time.
STEPS_DOWN: Micros = 25_000_000

# The values of `Monitor.situations`.
LONG_OFF = "a node is off for longer than it takes to notice"


class Recovery(Monitor):
    """A monitor of nodes that are off. `grace` returns the leader's longest current heartbeat timeout."""

    situations = (LONG_OFF,)

    def __init__(self, view: Stored, faults: Troubles, limits: Limits, grace: Callable[[], Micros]) -> None:
        super().__init__()
        self._grace = grace
        self._stored = view
        self._troubles = faults
        self._limits = limits
        self._leader = ""
        self._period: Micros = 0  # the longest heartbeat period so far
        self._last: Micros = 0  # the time of the last event that may delay a leader
        self._in_doubt = False  # once set, for the rest of the run
        self.handlers = {
            SwarmReady: self._ready,
            ClusterChanged: self._cluster,
            LeadershipGained: self._gained,
            FaultStarted: self._fault,
            FaultEnded: self._fault,
            NewClusterForced: self._doubt,
            **dict.fromkeys((LeadershipEnded, HostCrashed, NodeLeft, ManagerStopped, RoleTaken), self._ended),
            **dict.fromkeys((BecameCandidate, MembershipChanged), self._happens),
        }

    def _ready(self, recorded: Recorded) -> None:
        self._leader = recorded.event.leader
        self._cluster(recorded)

    def _cluster(self, recorded: Recorded) -> None:
        self._period = max(self._period, recorded.event.heartbeat_period)

    def _gained(self, recorded: Recorded) -> None:
        self._leader, self._last = recorded.event.node, recorded.at

    def _ended(self, recorded: Recorded) -> None:
        self._happens(recorded)
        if recorded.event.node == self._leader:
            self._leader = ""

    def _happens(self, recorded: Recorded) -> None:
        self._last = recorded.at

    def _doubt(self, recorded: Recorded) -> None:
        self._in_doubt = True

    def _fault(self, recorded: Recorded) -> None:
        detection = self._limits.detection(self._period + JITTER, new_leader=True)
        due = self._last + max(detection, self._grace(), STEPS_DOWN) + QUEUED
        if self._leader and recorded.at > due and not (self._troubles.cuts or self._in_doubt):
            self._look(recorded.at)
        fault = BY_VERB[recorded.event.kind]
        self._in_doubt = self._in_doubt or fault.holds_messages or fault.delays_work
        self._happens(recorded)

    def _look(self, at: Micros) -> None:
        for node in self._stored.nodes.values():
            if node.hostname not in self._troubles.off or node.created_at > self._last:
                continue
            self.reach(LONG_OFF)
            facts = {"node": node.hostname, "seconds": (at - self._troubles.off[node.hostname]) / 1e6}
            if node.status.state is NodeState.READY or (node.status.state is NodeState.UNKNOWN and node.status.message):
                template = "{node} has been off for {seconds:.0f} s, and is still {state}"
                self.report("dead-node-not-down", template, state=node.status.state.name, **facts)
            for task in self._stored.on_node[node.id].values():
                if task.desired_state is TaskState.RUNNING and task.slot:
                    template = "{node} has been off for {seconds:.0f} s, and {name} has not been replaced"
                    self.report("task-stays-on-dead-node", template, task, **facts)


__all__ = ["Recovery"]
