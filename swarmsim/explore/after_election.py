"""Generates timelines in which services are created and updated under an unusual leader.

Either the leader is elected a second time without a restart, and still has state from its first term. Or it was
promoted recently, while another manager was down, so that manager does not know it.
"""

from __future__ import annotations

from typing import ClassVar

from .rollouts import GAP, Rollouts

#: Milliseconds that are enough for a leader to step down, for an election, and for a promotion.
AWAY, ELECTED, PROMOTED = (21_000, 40_000), 40_000, 10_000
#: Milliseconds that may or may not be enough for a leader to step down.
NEARLY = (8_000, 15_000)


class AfterElection(Rollouts):
    late: ClassVar[float] = 0.7

    def _prelude(self, file: str) -> int:
        now = self.time(*GAP)
        newcomer = self.start.workers and len(self.start.managers) > 2 and self.dice.random() < 0.5
        return (self._succession(now, file) if newcomer else self._lost_majority(now, file)) + ELECTED

    def _lost_majority(self, now: int, file: str) -> int:
        """Crash all other managers or, if the budget does not allow that, partition the leader. Return the end time."""
        first, *others = self.start.managers
        duration = self.time(*AWAY)
        if not (others and self._try(now, {"crash": others, "for": self._at_most(duration)}, file)):
            self._try(now, {"partition": first, "for": self._at_most(duration)}, file)
        return now + duration

    def _succession(self, now: int, file: str) -> int:
        """Promote a worker while one manager is down, then crash the leader. Return the end time."""
        first, *_, last = self.start.managers
        duration = PROMOTED + self.time(*AWAY)
        self._try(now, {self.dice.choice(("crash", "partition")): last, "for": self._at_most(duration)}, file)
        self._try(now, {"promote": self.dice.choice(self.start.workers)}, file)
        self._try(now + PROMOTED, {"crash": first, "for": self._at_most(GAP[0])}, file)
        return now + duration

    def _postlude(self, file: str) -> None:
        """Block the leader's input for about an election timeout, so that sessions expire while others open."""
        for _ in range(self.dice.randint(0, 2)):
            partition = {"partition": "leader", "direction": "in", "for": self._at_most(self.time(*NEARLY))}
            self._try(self.end + ELECTED, partition, file)

    def _at_most(self, duration: int) -> str:
        return f"{self.budget.at_most(duration)}ms"


__all__ = ["AfterElection"]
