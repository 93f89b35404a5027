"""Follows the faults that make pulls take longer, for the bound of convergence."""

from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers


class SlowPulls:
    """A listener that finds the longest time that faults may have added to a pull. A fault that hit none adds none."""

    def __init__(self) -> None:
        self.longest: Micros = 0
        self._active: dict[str, events.FaultStarted] = {}  # by entry
        self.handlers: Handlers = {
            events.FaultStarted: self._on_fault_started,
            events.FaultEnded: self._on_fault_ended,
            events.TaskAccepted: self._on_task_accepted,
        }

    def _on_fault_started(self, recorded: Recorded) -> None:
        if recorded.event.pull_delay:
            self._active[recorded.event.entry] = recorded.event

    def _on_fault_ended(self, recorded: Recorded) -> None:
        self._active.pop(recorded.event.entry, None)

    def _on_task_accepted(self, recorded: Recorded) -> None:
        if self._active:
            delays = (fault.pull_delay for fault in self._active.values() if recorded.event.node in fault.nodes)
            self.longest = max(self.longest, sum(delays))
