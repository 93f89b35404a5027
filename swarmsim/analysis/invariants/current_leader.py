"""Tracks which manager leads the control plane, for the monitors.

This is the manager that runs the orchestrators and the scheduler. It starts them shortly after it has won a Raft
election; `monitors/elections.py` tracks the Raft leaders.
"""

from __future__ import annotations

from swarmsim.api.states import NodeRole
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..checks.verdict import Handlers

#: The events after which a manager may no longer act as the leader.
ENDINGS = (
    events.LeadershipEnded, events.HostCrashed, events.ManagerStopped, events.NodeStopped, events.NodeLeft,
    events.NewClusterForced, events.RoleTaken,
)  # fmt: skip


class CurrentLeader:
    """The latest leader. The monitors get each event first, so they see the state before that event."""

    def __init__(self) -> None:
        self.name = ""  # stays set when its leadership ends
        self.previous = ""
        self.is_demoted = False
        self._endings: set[type] = set()  # the `ENDINGS` that have happened to it since it became the leader
        self.handlers: Handlers = {
            events.SwarmReady: lambda recorded: self._set(recorded.event.leader),
            events.LeadershipGained: self._on_new_leader,
            **dict.fromkeys(ENDINGS, self._on_ending),
        }

    def is_leading(self, unless: tuple[type, ...]) -> bool:
        """Return whether there is a leader to which none of the given `ENDINGS` has happened."""
        return bool(self.name) and self._endings.isdisjoint(unless)

    def _set(self, name: str) -> None:
        self.name = name
        self.is_demoted = False
        self._endings = set()

    def _on_new_leader(self, recorded: Recorded) -> None:
        self.previous = self.name
        self._set(recorded.event.node)

    def _on_ending(self, recorded: Recorded) -> None:
        event = recorded.event
        if event.node == self.name:
            self._endings.add(type(event))
            if isinstance(event, events.RoleTaken) and event.role is NodeRole.WORKER:
                self.is_demoted = True
