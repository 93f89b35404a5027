"""Decides whether a scenario is skipped, because a component changes a choice that it `pins` (docs/components.md).

Such a scenario still runs. Its own checks are excused, but it fails if it breaks an invariant or a rule of safety.
"""

from collections.abc import Iterator

from swarmsim.components.loader import base_of, name_of, user_attributes
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from ..checks import Applications, Convergence, TimelineCheck, Verdict
from .scope import Scope, swarm_components

_EXCUSED_CHECKS = (Convergence.name, TimelineCheck.name, Applications.name)
#: What the files that pin each hook would have tested.
_SUBJECTS = {
    "choose": "where tasks run, such as that replicas are spread",
    "delay_of": "when a task is replaced",
    "refusal": "whether a task is replaced",
    "delay_after": "the pace of an update",
    "grace": "when a silent node is marked DOWN",
    "unknown_period": "when a silent node is marked DOWN",
    "handle": "that nothing else changes the tasks",
}


def is_excused_by_pin(verdict: Verdict) -> bool:
    return verdict.name in _EXCUSED_CHECKS or verdict.expectation is not None


def why_skipped(scenario: Scenario) -> str:
    """Name the first pin that a component overrides, waives or takes over, or return ""."""
    return next((f"the file pins `{pin}`, which {name_of(kind)} changes" for pin, kind in changed_pins(scenario)), "")


def untested_subjects(scenario: Scenario) -> list[str]:
    return [_SUBJECTS.get(pin, f"`{pin}`") for pin, _ in changed_pins(scenario)]


def changed_pins(scenario: Scenario) -> Iterator[tuple[str, type]]:
    for kind in swarm_components(scenario):
        scope = Scope.of(scenario.copy_with(components=(kind,)))
        changed = {*user_attributes(kind, base_of(kind)), *scope.waived, *scope.unchecked}
        if issubclass(kind, Orchestrator):
            changed.add("handle")  # it can do the same from `begin`
        if not scope.checks("placed-on-crowded-node"):
            changed.add("choose")  # it replaces more of the scheduler than that hook
        yield from ((pin, kind) for pin in scenario.pins if pin in changed)
