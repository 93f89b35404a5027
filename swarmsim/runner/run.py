"""From a `Scenario` and a seed to a `Result`: builds the cluster, starts the timeline, runs, judges the trace.

File and seed decide everything. A run ends at its `duration`, or when all is decided (docs/scenarios.md#time).
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence

from ..components.named import blaming
from ..scenario.loader import Scenario
from ..scenario.run_spec import load
from ..trace.recorder import Recorded
from .collector import collecting_seldom
from .description import describe, needs_gossip
from .live import Simulation
from .result import Result


def run(
    scenario: Scenario | str | os.PathLike[str],
    seed: int | None = None,
    *,
    verbose: bool = False,
    until: Callable[[Recorded], bool] | None = None,
    hear: Callable[[Recorded], None] | None = None,
    components: Sequence[type | str] = (),
    gossip: bool = True,
) -> Result:
    """Run a scenario, or whatever `load` takes, under a seed: its own unless another is given.

    `components` are classes of one's own, in the place of SwarmKit's or beside it (`swarmsim.components`).

    `until` is told of each event, and ends the run by giving True: for who measures, and has seen enough. `hear` is
    only told of each event: for who shows how far the run is.

    `gossip=False` is for many runs: what nodes tell one another about their health and endpoints is left out unless the
    scenario depends on it. That takes a third less time, and changes neither verdicts nor digest.
    """
    if not isinstance(scenario, Scenario):
        scenario = load(scenario)
    if components:
        scenario = scenario.using(components)
    with collecting_seldom(), blaming(scenario.components):
        gossip = gossip or needs_gossip(scenario)
        if scenario.is_session:
            from .replay import replay

            result = replay(scenario, lambda one: Simulation(one, seed, live=False, gossip=gossip).run_to_end())
            if not (verbose or until or hear):
                return result
            scenario = result.scenario
        return Simulation(scenario, seed, live=False, verbose=verbose, hear=hear, gossip=gossip).run_to_end(until)


__all__ = ["Result", "Scenario", "describe", "load", "needs_gossip", "run"]
