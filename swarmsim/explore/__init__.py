"""Many runs of one scenario, to learn what one run cannot tell: how long it takes, how often it goes wrong.

    from swarmsim.explore import Span, sweep
    from swarmsim.trace.events import BecameLeader, HostCrashed

    scenario = swarmsim.load("scenarios/leader-crash.yaml")
    times = sweep(scenario, range(1, 1001), partial(Span, HostCrashed, BecameLeader))

The modules, by the job that they belong to:

    running in parallel     in_order (the one loop), processes, dask_pool, time_limit
    resuming                log, fingerprint (hashes of code and files, also for Dask)
    `swarmsim test`         suite, baseline
    `swarmsim survive`      survive, failures
    `swarmsim explore`      search, smallest, matrix
    generating scenarios    draw (start here), begin, budget, entries; and one module for each kind of timeline:
                            sequence, after_election, comeback, objects, outage, phases, rollouts, rush
    `swarmsim shrink`       shrink
    measuring from Python   sweep (one scenario on many seeds), measure
    `swarmsim experiment`   experiments, distributions (comparison with published results)
"""

from .measure import Measure, Span
from .shrink import shrink
from .sweep import sweep

__all__ = ["Measure", "Span", "shrink", "sweep"]
