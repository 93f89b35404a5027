"""Limits a server's memory use. A simulation keeps all of its events for the checks, at about 700 bytes each.

A crash loop records about 25,000 events per replica and simulated hour. The server warns at 100,000 events, and the
simulation stops at a million, plus 50 for each task.
"""

from collections.abc import Callable

from swarmsim.runner.live import Simulation

MAX_EVENTS = 1_000_000
#: Each task in the store raises the limit by this many events, to allow for large swarms.
EVENTS_PER_TASK = 50


class MemoryLimit:
    """A hook to call after each advance. It warns at a tenth of `MAX_EVENTS` and stops the simulation at the limit."""

    def __init__(self, simulation: Simulation, warn: Callable[[str], None]) -> None:
        self.simulation = simulation
        self.warn = warn
        self._warned = False

    def __call__(self) -> None:
        simulation, events = self.simulation, len(self.simulation.trace)
        # Return early if neither the warning nor the limit can be due, without counting the tasks.
        if events < (MAX_EVENTS if self._warned else MAX_EVENTS // 10) or simulation.stopped:
            return
        limit = MAX_EVENTS + EVENTS_PER_TASK * len(simulation.cluster.store().tasks)
        if events >= limit:
            simulation.stopped = f"the memory limit of {limit:,} recorded events"
        elif not self._warned:
            self._warned = True
            self.warn(
                f"{events:,} events are recorded, and each one takes memory; the simulation stops at {limit:,}. "
                "A service that keeps restarting is the usual cause"
            )
