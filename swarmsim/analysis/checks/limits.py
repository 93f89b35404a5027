"""Defines the time limits that a user's components can change, such as a dispatcher's heartbeat timeout."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from swarmsim.api.values import Micros

#: The longest wait by a component that the checks allow for. A longer wait is judged by SwarmKit's own limits.
#: It leaves room for a backoff that is capped at five minutes and adds jitter or the service's own delay.
MAX_COMPONENT_WAIT: Micros = 360_000_000


class TimeLimits(NamedTuple):
    """The timing that the checks assume. The defaults describe unmodified SwarmKit."""

    #: Maps a heartbeat period to the dispatcher's timeouts for a silent node and for a node that is UNKNOWN.
    grace: Callable[[Micros], tuple[Micros, Micros]] | None = None
    may_never_rest: bool = False  # a component declares that it may run commands forever

    def detection(self, period: Micros, new_leader: bool) -> Micros:
        """Return the maximum time until a silent node is marked DOWN."""
        default = 3 * period * (2 if new_leader else 1)
        if self.grace is None:
            return default
        silent, unknown = self.grace(period)
        return default if silent > MAX_COMPONENT_WAIT else max(default, silent, unknown if new_leader else 0)


SWARMKIT_LIMITS = TimeLimits()
