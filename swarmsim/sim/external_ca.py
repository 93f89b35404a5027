"""External certificate authorities, as seen by managers. They sign instantly unless a fault is active."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

from ..api.specs import Times
from ..api.values import Micros

#: The response time of an unreachable CA: longer than any caller's timeout.
SILENCE: Micros = 3_600_000_000


@dataclass(eq=False)
class Trouble:
    """An active `ca` fault on the managers in `nodes`."""

    nodes: frozenset[str]
    #: Unreachable, slow (each request takes `by` longer) or endless (the response never ends).
    how: str
    by: Times | None
    dice: Random
    hits: int = 0  # the number of requests affected


class ExternalCas:
    """All external CAs of a swarm. A fault is on a manager's path to the CAs, so it affects all of them."""

    def __init__(self) -> None:
        self.troubles: list[Trouble] = []

    def takes(self, node: str) -> Micros | None:
        """Return the time that a request from this manager takes now, or None if the response is unusable."""
        faults = [fault for fault in self.troubles if node in fault.nodes]
        for fault in faults:
            fault.hits += 1
        if any(fault.how == "unreachable" for fault in faults):
            return SILENCE
        if any(fault.how == "endless" for fault in faults):
            return None
        return sum(fault.dice.randint(*fault.by) for fault in faults if fault.by)
