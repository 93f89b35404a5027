"""Checks, while a node is still off, that it has been marked DOWN and that its tasks have been replaced.

The end state cannot show this. The node is back by then, so a swarm that merely waited for it would also look healthy.
"""

from typing import ClassVar

from swarmsim.analysis.checks.convergence.limits import allowed_grace, detection_time
from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from ..time_limits import HEARTBEAT_JITTER, MAX_WRITE_DELAY
from .base import ObservedRun, RunMonitor

#: A leader without a majority steps down within this time.
MAX_STEP_DOWN_TIME: Micros = 25_000_000

_DELAYS_LEADER = Disturbance.ANY_FAULT | Disturbance.ELECTION

LONG_OFF = "a node is off for longer than it takes to notice"


class DeadNodeMonitor(RunMonitor):
    """A monitor of nodes that are off."""

    kinds: ClassVar[dict[str, str]] = {
        "dead-node-not-down": "A node that is off stays READY.",
        "task-stays-on-dead-node": "A node that is off keeps its replicas.",
    }

    situations = (LONG_OFF,)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._grace: Micros = 0  # the longest grace period that a user's dispatcher has chosen
        self.handlers = dict.fromkeys((events.FaultStarted, events.FaultEnded), self._on_fault)
        self.handlers[events.GraceChosen] = self._on_grace_chosen

    def _on_grace_chosen(self, recorded: Recorded) -> None:
        self._grace = max(self._grace, allowed_grace(recorded.event))

    def _on_fault(self, recorded: Recorded) -> None:
        since = self._faults.quiet_since(_DELAYS_LEADER)
        if since is None or not self._faults.is_quiet(Disturbance.UNTIMED):
            return
        longest_period, _ = max(self._view.heartbeats, default=(0, 0))
        detection = detection_time(longest_period + HEARTBEAT_JITTER, new_leader=True)
        due = since + max(detection, self._grace, MAX_STEP_DOWN_TIME) + MAX_WRITE_DELAY
        if recorded.at > due and self._cluster.leader() is not None:
            self._check_dead_nodes(since, recorded.at)

    def _check_dead_nodes(self, quiet_since: Micros, at: Micros) -> None:
        for node in self._view.nodes.values():
            if node.hostname not in self._faults.off_nodes or node.created_at > quiet_since:
                continue
            self.reach(LONG_OFF)
            facts = {"node": node.hostname, "seconds": (at - self._faults.off_nodes[node.hostname]) / 1e6}
            if node.status.state is NodeState.READY or (node.status.state is NodeState.UNKNOWN and node.status.message):
                template = "{node} has been off for {seconds:.0f} s, and is still {state}"
                self.report("dead-node-not-down", template, state=node.status.state.name, **facts)
            for task in self._view.on_node[node.id].values():
                if task.desired_state is TaskState.RUNNING and task.slot:
                    template = "{node} has been off for {seconds:.0f} s, and {name} has not been replaced"
                    self.report("task-stays-on-dead-node", template, task, **facts)
