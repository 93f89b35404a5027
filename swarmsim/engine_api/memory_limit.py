"""Bounds the memory of a server. A simulation keeps all its events for the checks, at about 700 bytes each."""

from __future__ import annotations

from collections.abc import Callable

from ..runner.live import Simulation

MAX_EVENTS = 1_000_000
#: A large swarm may have this many more for each task that it has now.
PER_TASK = 50


class MemoryLimit:
    """Call it whenever the simulation has advanced. It warns at a tenth of the limit, and stops it at the limit."""

    def __init__(self, simulation: Simulation, warn: Callable[[str], None]) -> None:
        self.simulation = simulation
        self.warn = warn
        self._warned = False

    def __call__(self) -> None:
        simulation, events = self.simulation, len(self.simulation.trace)
        if events < (MAX_EVENTS if self._warned else MAX_EVENTS // 10) or simulation.stopped:
            return
        limit = MAX_EVENTS + PER_TASK * len(simulation.cluster.store().tasks)
        if events >= limit:
            simulation.stopped = f"the memory limit of {limit:,} recorded events"
        elif not self._warned:
            self._warned = True
            self.warn(
                f"{events:,} events are recorded, and each one takes memory; the simulation stops at {limit:,}. "
                "A service that keeps restarting is the usual cause"
            )
