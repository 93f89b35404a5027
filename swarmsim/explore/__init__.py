"""Many runs of one scenario, to learn what one run cannot tell: how long it takes, how often it goes wrong.

    from swarmsim.explore import Span, sweep
    from swarmsim.trace.events import BecameLeader, HostCrashed

    scenario = swarmsim.load("scenarios/leader-crash.yaml")
    times = sweep(scenario, range(1, 1001), partial(Span, HostCrashed, BecameLeader))

Running in parallel and resuming are in `batch/`. The modules here, by the job that they belong to:

    `swarmsim explore`      search, situations, smallest, matrix
    generating scenarios    draw (start here), begin, budget, entries; and one module for each kind of timeline:
                            sequence, after_election, churn, comeback, exercises, objects, outage, phases, rollouts,
                            rush, takeovers
    `swarmsim shrink`       shrink
    `swarmsim sweep`        grid, axes, grid_results, intervals
    measuring from Python   sweep (one scenario on many seeds), measure
    `swarmsim experiment`   experiments, distributions (comparison with published results)
"""

from typing import TYPE_CHECKING, Any

from .measure import Measure, Span
from .shrink import shrink
from .sweep import sweep

if TYPE_CHECKING:
    from .grid import run_grid


def __getattr__(name: str) -> Any:
    """`run_grid` imports the simulation, which `validate` does not need."""
    if name != "run_grid":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from .grid import run_grid

    return run_grid


__all__ = ["Measure", "Span", "run_grid", "shrink", "sweep"]
