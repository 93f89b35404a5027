"""External certificate authorities, as seen by managers. They sign instantly unless a fault is active."""

from random import Random

from swarmsim.api.records import dataclass
from swarmsim.api.specs import DurationRange
from swarmsim.api.values import Micros

#: The response time of an unreachable CA: longer than any caller's timeout.
UNREACHABLE_DELAY: Micros = 3_600_000_000


@dataclass(eq=False)
class SigningFault:
    """An active `ca` fault on the managers in `nodes`."""

    nodes: frozenset[str]
    #: "unreachable", "slow" (each request takes `by` longer) or "endless" (the response never ends).
    kind: str
    by: DurationRange | None
    rng: Random
    effect_count: int = 0  # the number of requests affected


class ExternalCas:
    """All external CAs of a swarm. A fault is on a manager's path to the CAs, so it affects all of them."""

    def __init__(self) -> None:
        self.faults: list[SigningFault] = []

    def response_time(self, node: str) -> Micros | None:
        """Return the time that a request from this manager takes now, or None if the response is unusable."""
        faults = [fault for fault in self.faults if node in fault.nodes]
        for fault in faults:
            fault.effect_count += 1
        if any(fault.kind == "unreachable" for fault in faults):
            return UNREACHABLE_DELAY
        if any(fault.kind == "endless" for fault in faults):
            return None
        return sum(fault.rng.randint(*fault.by) for fault in faults if fault.by)
