"""Time limits that depend on the user's components: a dispatcher may wait longer for a heartbeat than SwarmKit's."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from ..api.values import Micros

#: The longest wait of a component that the checks allow for. A longer one is judged by SwarmKit's own limits.
#: It leaves room for a backoff that is capped at five minutes and adds jitter or the service's own delay.
LONGEST_WAIT: Micros = 360_000_000


class Limits(NamedTuple):
    """The defaults describe unmodified SwarmKit."""

    #: Given a heartbeat period: how long the dispatcher waits for a node that is silent, and for one that is UNKNOWN.
    grace: Callable[[Micros], tuple[Micros, Micros]] | None = None
    own_restart_delay: bool = False  # a component chooses restart delays
    own_update_delay: bool = False  # a component chooses the delays between the slots of an update

    def detection(self, period: Micros, new_leader: bool) -> Micros:
        """How long it takes at most until a silent node is marked DOWN."""
        usual = 3 * period * (2 if new_leader else 1)
        if self.grace is None:
            return usual
        silent, unknown = self.grace(period)
        return usual if silent > LONGEST_WAIT else max(usual, silent, unknown if new_leader else 0)


SWARMKIT = Limits()
