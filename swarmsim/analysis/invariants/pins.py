"""Decides whether a scenario is skipped, because a component changes a choice that it `pins` (docs/components.md).

Such a scenario still runs. Its own checks are excused, but it fails if it breaks an invariant or a rule of safety.
"""

from swarmsim.components.loader import base_of, name_of, user_attributes
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from ..checks import Applications, Convergence, TimelineCheck, Verdict
from .scope import Scope, swarm_components

_EXCUSED_CHECKS = (Convergence.name, TimelineCheck.name, Applications.name)


def is_excused_by_pin(verdict: Verdict) -> bool:
    return verdict.name in _EXCUSED_CHECKS or verdict.expectation is not None


def why_skipped(scenario: Scenario) -> str:
    """Name the first pin that a component overrides, waives or takes over, or return ""."""
    for kind in swarm_components(scenario):
        scope = Scope.of(scenario.copy_with(components=(kind,)))
        changed = {*user_attributes(kind, base_of(kind)), *scope.waived, *scope.unchecked}
        if issubclass(kind, Orchestrator):
            changed.add("handle")  # it can do the same from `begin`
        if not scope.checks("placed-on-crowded-node"):
            changed.add("choose")  # it replaces more of the scheduler than that hook
        for pin in scenario.pins:
            if pin in changed:
                return f"the file pins `{pin}`, which {name_of(kind)} changes"
    return ""
