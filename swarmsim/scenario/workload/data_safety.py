"""Decides from the files, the timeline and the nodes whether a design is safe for its data.

An uptime cannot show that: two separate databases are up more often than one. The rules are those from which `plan` and
`survive` have their findings.
"""

from collections.abc import Iterator
from copy import copy
from typing import NamedTuple

from swarmsim.api.findings import Cause
from swarmsim.errors import ScenarioError
from ..loader import Scenario
from ..steps.scale import Scale
from ..steps.update import Update
from .data_layout import data_layout
from .data_risks import data_risks
from .facts import ServiceFacts
from .flaws import database_copies, second_instance
from .roles import roles
from .writers import can_have_two_writers


class UnsafeData(NamedTuple):
    cause: Cause
    service: str  # the short name
    effect: str
    is_certain: bool = True  # otherwise `survive` only warns

    @property
    def text(self) -> str:
        return f"{self.service} {self.effect}"


def unsafe_data(scenario: Scenario) -> dict[UnsafeData, str]:
    """Return the harms that the services do not accept, each with the full name of its service."""
    services = (facts for facts in _service_versions(scenario) if facts.size)
    return {harm: facts.name for facts in services for harm in _harms(facts) if not facts.accepts(harm.cause)}


def _service_versions(scenario: Scenario) -> Iterator[ServiceFacts]:
    """Yield the services of each file, also after each `scale` and `update`. Only a run knows the order of those."""
    patches = []
    for entry in scenario.timeline:
        if isinstance(step := entry.action, Scale | Update):
            patch = step.patch if isinstance(step, Update) else {"deploy": {"replicas": step.replicas}}
            if patch and (entry.targets[entry.verb], patch) not in patches:
                patches.append((entry.targets[entry.verb], patch))
    for stack in filter(None, dict.fromkeys([scenario.stack, *scenario.deploys.values()])):
        specs = scenario.services if stack is scenario.stack else {spec.name: spec for spec in stack.services}
        yield from (ServiceFacts(scenario.copy_with(stack=stack, services=specs), name) for name in specs)
        for name, patch in (pair for pair in patches if pair[0] in specs):
            try:
                changed = {**specs, name: stack.update(name, patch)}
            except ScenarioError:
                continue  # the step is refused
            # The roles are cached for each stack, and further replicas can form a cluster.
            yield ServiceFacts(scenario.copy_with(stack=copy(stack), services=changed), name)


def _harms(facts: ServiceFacts) -> Iterator[UnsafeData]:
    name = facts.scenario.stack.short_name(facts.name)
    for cause, flaw in database_copies(facts):
        effect = "splits its data" if cause is Cause.SPLIT_DATA else "has two writers"
        yield UnsafeData(cause, name, f"possibly {effect}" if flaw.doubt else effect, not flaw.doubt)
    if can_have_two_writers(facts, roles(facts.scenario)[facts.name]):
        yield UnsafeData(Cause.TWO_WRITERS, name, "can have two writers")
    if (twice := second_instance(facts)) and not twice.doubt:
        yield UnsafeData(Cause.TWO_INSTANCES, name, twice.effect)
    layout = data_layout(facts.scenario, facts.name)
    if any(risk.is_certain for risk in data_risks(layout, layout)):
        yield UnsafeData(Cause.EMPTY_VOLUME, name, "can lose data")
