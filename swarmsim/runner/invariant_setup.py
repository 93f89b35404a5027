"""Sets up the invariants for a run. Most runs need none, so the `invariants` package is imported only on demand."""

from typing import TYPE_CHECKING

from swarmsim.analysis.checks.convergence.limits import TimeLimits
from swarmsim.analysis.checks.convergence.slots import NEVER_RESTS
from swarmsim.components.invariant import Invariant
from swarmsim.scenario.loader import Scenario

if TYPE_CHECKING:
    from swarmsim.analysis.invariants.observer import InvariantObserver
    from swarmsim.world.cluster import Cluster


def is_observed(scenario: Scenario) -> bool:
    """Return True if invariants must observe the run from its start."""
    return scenario.by_invariants or any(issubclass(kind, Invariant) for kind in scenario.components)


def observer_of(scenario: Scenario, cluster: Cluster) -> InvariantObserver | None:
    if not is_observed(scenario):
        return None
    from swarmsim.analysis.invariants.observer import InvariantObserver

    return InvariantObserver(scenario, cluster)


def limits_of(scenario: Scenario) -> TimeLimits:
    raft = scenario.cluster.raft
    return TimeLimits(
        may_never_rest=any(NEVER_RESTS in getattr(kind, "waives", ()) for kind in scenario.components),
        longest_election_timeout=max((times[1] for times in (raft.election, raft.candidate) if times), default=0),
    )
