"""Defines an entry in the catalog of SwarmKit limitations."""

from collections.abc import Callable
from dataclasses import dataclass

from swarmsim.analysis.checks.violation import Violation
from ..snapshot import RunSnapshot

Condition = Callable[[Violation, RunSnapshot], bool]


@dataclass(frozen=True)
class Limitation:
    """A state from which a real swarm does not recover without an operator."""

    name: str
    summary: str  # one line
    condition: str  # a description of what `applies` checks
    advice: str  # what an operator should do
    evidence: str
    applies: Condition  # true only for the problems that this limitation causes, and only while it lasts
    observed_on: tuple[str, ...] = ()  # the versions of Docker Engine on which a real swarm showed it

    @property
    def observed(self) -> str:
        if not self.observed_on:
            return "Not yet observed on a real swarm."
        return f"Observed on Docker Engine {' and '.join(self.observed_on)}."

    @property
    def scenario(self) -> str:
        """The path of the minimal scenario that shows the limitation."""
        return f"scenarios/limitations/{self.name}.yaml"


def derived_from(source: str) -> str:
    """Return the evidence text for a limitation that follows from a rule in SwarmKit's source code."""
    return f"Derived from SwarmKit's rules: {source}."
