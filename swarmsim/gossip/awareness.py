"""Tracks a node's own health (memberlist awareness.go; Lifeguard, section IV-A).

A node that misses expected answers, or that others suspect, may itself be the slow one. It then gives the members that
it probes more time.
"""

from __future__ import annotations

from ..machine import Micros


class Awareness:
    """A health score from 0 (healthy) to `max_multiplier` - 1. Probe times are multiplied by the score plus one."""

    __slots__ = ("most", "score")

    def __init__(self, max_multiplier: int) -> None:
        self.most = max_multiplier
        self.score = 0

    def change(self, delta: int) -> None:
        self.score = min(max(self.score + delta, 0), self.most - 1)

    def stretch(self, time: Micros) -> Micros:
        return time * (self.score + 1)
