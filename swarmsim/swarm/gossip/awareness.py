"""Tracks a node's own health (memberlist awareness.go; Lifeguard, section IV-A).

A node that misses expected answers, or that others suspect, may itself be the slow one. It then gives the members that
it probes more time.
"""

from swarmsim.machine import Micros


class Awareness:
    """A health score from 0 (healthy) to `max_multiplier` - 1. Probe times are multiplied by the score plus one."""

    __slots__ = ("max_multiplier", "score")

    def __init__(self, max_multiplier: int) -> None:
        self.max_multiplier = max_multiplier
        self.score = 0

    def change(self, delta: int) -> None:
        self.score = min(max(self.score + delta, 0), self.max_multiplier - 1)

    def scale_timeout(self, time: Micros) -> Micros:
        return time * (self.score + 1)
