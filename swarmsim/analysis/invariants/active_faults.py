"""Tracks the faults that are in progress, so that monitors can relax their rules while the swarm is disturbed."""

from __future__ import annotations

from swarmsim.api.values import Micros
from swarmsim.trace.events import FaultEnded, FaultStarted, HostCrashed, HostStarted, NodeLeft, RoleTaken
from swarmsim.trace.recorder import Recorded
from ..checks.verdict import Handlers


class ActiveFaults:
    """The faults in progress. The monitors get each event first, so they see the state before that event."""

    def __init__(self) -> None:
        self.disruptions = 0  # the number of active faults other than nodes being off
        self.off_nodes: dict[str, Micros] = {}  # node that is off or has left the swarm -> since when
        self._left_swarm: dict[str, None] = {}
        self.handlers: Handlers = {
            FaultStarted: self._on_fault_started,
            FaultEnded: self._on_fault_ended,
            HostCrashed: self._on_host_crashed,
            HostStarted: self._on_host_started,
            NodeLeft: self._on_node_left,
            RoleTaken: self._on_role_taken,
        }

    def _on_fault_started(self, recorded: Recorded) -> None:
        if not (recorded.event.at_once or recorded.event.off):
            self.disruptions += 1

    def _on_fault_ended(self, recorded: Recorded) -> None:
        if not recorded.event.off:
            self.disruptions -= 1

    def _on_host_crashed(self, recorded: Recorded) -> None:
        self.off_nodes[recorded.event.node] = recorded.at

    def _on_host_started(self, recorded: Recorded) -> None:
        if recorded.event.node not in self._left_swarm:
            self.off_nodes.pop(recorded.event.node, None)

    def _on_node_left(self, recorded: Recorded) -> None:
        self._on_host_crashed(recorded)
        self._left_swarm[recorded.event.node] = None

    def _on_role_taken(self, recorded: Recorded) -> None:
        self._left_swarm.pop(recorded.event.node, None)
        self._on_host_started(recorded)
