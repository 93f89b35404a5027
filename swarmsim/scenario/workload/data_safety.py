"""Decides from the file and the nodes whether a design is safe for its data.

An uptime cannot show that: two separate databases are up more often than one. The rules are those from which `plan` and
`survive` have their findings.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from ..compose.findings import Cause
from ..loader import Scenario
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


def unsafe_data(scenario: Scenario) -> list[UnsafeData]:
    """Return the harms that the services do not accept."""
    services = (ServiceFacts(scenario, name) for name in scenario.services)
    return [harm for facts in services if facts.size for harm in _harms(facts) if not facts.accepts(harm.cause)]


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
