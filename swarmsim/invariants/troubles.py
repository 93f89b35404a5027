"""Tracks the faults that are in progress, so that monitors can relax their rules while the swarm is disturbed."""

from __future__ import annotations

from ..api.values import Micros
from ..checks.verdict import Handlers
from ..trace.events import FaultEnded, FaultStarted, HostCrashed, HostStarted, NodeLeft, RoleTaken
from ..trace.recorder import Recorded


class Troubles:
    """The faults in progress. It gets each event after the monitors, so they see the state before that event."""

    def __init__(self) -> None:
        self.cuts = 0  # the number of active faults other than nodes being off
        self.off: dict[str, Micros] = {}  # node that is off or has left the swarm -> since when
        self._left: dict[str, None] = {}
        self.handlers: Handlers = {
            FaultStarted: self._began,
            FaultEnded: self._ended,
            HostCrashed: self._crashed,
            HostStarted: self._started,
            NodeLeft: self._leaves,
            RoleTaken: self._joins,
        }

    def _began(self, recorded: Recorded) -> None:
        if not (recorded.event.at_once or recorded.event.off):
            self.cuts += 1

    def _ended(self, recorded: Recorded) -> None:
        if not recorded.event.off:
            self.cuts -= 1

    def _crashed(self, recorded: Recorded) -> None:
        self.off[recorded.event.node] = recorded.at

    def _started(self, recorded: Recorded) -> None:
        if recorded.event.node not in self._left:
            self.off.pop(recorded.event.node, None)

    def _leaves(self, recorded: Recorded) -> None:
        self._crashed(recorded)
        self._left[recorded.event.node] = None

    def _joins(self, recorded: Recorded) -> None:
        self._left.pop(recorded.event.node, None)
        self._started(recorded)


__all__ = ["Troubles"]
