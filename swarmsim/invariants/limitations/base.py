"""What the catalogue records about a limitation of SwarmKit."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from ...checks.violation import Violation
from ..snapshot import Snapshot

Condition = Callable[[Violation, Snapshot], bool]


@dataclass(frozen=True)
class Limitation:
    """`applies` must accept only the problems that the limitation causes: those of its slot or node, while it lasts."""

    name: str
    summary: str  # one line
    condition: str  # what `applies` checks, in words
    advice: str  # what an operator should do
    evidence: str
    applies: Condition
    observed_on: tuple[str, ...] = ()  # the versions of Docker Engine on which a real swarm showed it

    @property
    def observed(self) -> str:
        if not self.observed_on:
            return "Not yet observed on a real swarm."
        return f"Observed on Docker Engine {' and '.join(self.observed_on)}."

    @property
    def scenario(self) -> str:
        """The minimal scenario that shows it."""
        return f"scenarios/limitations/{self.name}.yaml"


def derived(source: str) -> str:
    """Evidence from the source code: the rule that causes a limitation."""
    return f"Derived from SwarmKit's rules: {source}."
