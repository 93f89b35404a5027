"""Ends a run in which a slot's task is replaced over and over before it can start.

SwarmKit can do this for days: a manager that becomes the leader for the second time has two job orchestrators, which
undo each other's work (moby#53632). Simulating all of it would take minutes and show nothing new.
"""

import simpy
from simpy.core import StopSimulation

from swarmsim.api.values import Micros
from swarmsim.trace.events import EndlessLoopFound, RestartScheduled
from swarmsim.trace.recorder import Recorded, Trace

#: A task that is really scheduled, started and failing cannot be replaced `MAX_REPLACEMENTS` times within
#: `REPLACEMENT_WINDOW` microseconds.
MAX_REPLACEMENTS, REPLACEMENT_WINDOW = 200, 10_000_000


class EndlessLoopDetector:
    """A trace listener that stops the simulation when a task is replaced too often."""

    def __init__(self, env: simpy.Environment, trace: Trace) -> None:
        self.env = env
        self.trace = trace
        self._replaced: dict[str, tuple[Micros, int]] = {}  # task name -> (start of the window, replacements in it)
        trace.listeners.append(self._on_event)

    def _on_event(self, recorded: Recorded) -> None:
        if type(recorded.event) is not RestartScheduled:
            return
        name = recorded.event.name
        since, count = self._replaced.get(name, (recorded.at, 0))
        if recorded.at - since > REPLACEMENT_WINDOW:
            since, count = recorded.at, 0
        self._replaced[name] = since, count + 1
        if count + 1 == MAX_REPLACEMENTS:
            self.trace.record(EndlessLoopFound(name, MAX_REPLACEMENTS, recorded.at - since), recorded.at, recorded.seq)
            stop = simpy.Event(self.env)
            stop.callbacks.append(StopSimulation.callback)
            stop.succeed("an endless loop")
