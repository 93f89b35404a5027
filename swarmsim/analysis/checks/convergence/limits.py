"""Defines the time limits that a scenario's settings and components can change."""

from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.events import GraceChosen

#: The longest wait by a component that the checks allow for. A longer wait is judged by SwarmKit's own limits.
#: It leaves room for a backoff that is capped at five minutes and adds jitter or the service's own delay.
MAX_COMPONENT_WAIT: Micros = 360_000_000


class TimeLimits(NamedTuple):
    """The timing that the checks assume. The defaults describe unmodified SwarmKit."""

    may_never_rest: bool = False  # a component declares that it may run commands forever
    longest_election_timeout: Micros = 0  # if the scenario sets a range


SWARMKIT_LIMITS = TimeLimits()


def detection_time(period: Micros, new_leader: bool) -> Micros:
    """Return the maximum time until SwarmKit marks a silent node DOWN."""
    return 3 * period * (2 if new_leader else 1)


def allowed_grace(chosen: GraceChosen) -> Micros:
    """Return the grace period if the checks allow for it, or 0. Like SwarmKit's, it may double under a new leader."""
    limit = MAX_COMPONENT_WAIT * (2 if chosen.is_unknown else 1)
    return chosen.grace if chosen.grace <= limit else 0
