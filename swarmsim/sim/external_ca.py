"""External certificate authorities, as managers reach them. They sign at once, unless something troubles them."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

from ..api.specs import Times
from ..api.values import Micros

#: Who hears nothing waits for longer than anybody does.
SILENCE: Micros = 3_600_000_000


@dataclass(eq=False)
class Trouble:
    """Managers to which they are `unreachable`, `slow` by so much, or answer without end (`endless`)."""

    nodes: frozenset[str]
    how: str
    by: Times | None
    dice: Random
    hits: int = 0  # how often it made a difference


class ExternalCas:
    """All that a swarm may be told of; trouble is with the way to them, so they share it."""

    def __init__(self) -> None:
        self.troubles: list[Trouble] = []

    def takes(self, node: str) -> Micros | None:
        """How long a certificate takes for which that manager asks now; None: the answer is none."""
        troubles = [trouble for trouble in self.troubles if node in trouble.nodes]
        for trouble in troubles:
            trouble.hits += 1
        if any(trouble.how == "unreachable" for trouble in troubles):
            return SILENCE
        if any(trouble.how == "endless" for trouble in troubles):
            return None
        return sum(trouble.dice.randint(*trouble.by) for trouble in troubles if trouble.by)
