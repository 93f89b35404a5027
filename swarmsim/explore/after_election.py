"""The timeline of a swarm whose services are created and updated under an unusual leader.

It leads for a second time without a restart, and still has what it kept of its first term. Or it has just become a
manager, and one who was away meanwhile has never heard of it.
"""

from __future__ import annotations

from typing import ClassVar

from .rollouts import GAP, Rollouts

#: Milliseconds that are enough for a leader to step down; for an election; for a promotion.
AWAY, ELECTED, PROMOTED = (21_000, 40_000), 40_000, 10_000
#: And that may or may not be enough for it to step down.
NEARLY = (8_000, 15_000)


class AfterElection(Rollouts):
    late: ClassVar[float] = 0.7

    def _prelude(self, file: str) -> int:
        now = self.time(*GAP)
        newcomer = self.start.workers and len(self.start.managers) > 2 and self.dice.random() < 0.5
        return (self._succession(now, file) if newcomer else self._lost_majority(now, file)) + ELECTED

    def _lost_majority(self, now: int, file: str) -> int:
        """Where the budget does not allow that, the leader is cut off."""
        first, *others = self.start.managers
        lasting = self.time(*AWAY)
        if not (others and self._try(now, {"crash": others, "for": self._at_most(lasting)}, file)):
            self._try(now, {"partition": first, "for": self._at_most(lasting)}, file)
        return now + lasting

    def _succession(self, now: int, file: str) -> int:
        first, *_, last = self.start.managers
        lasting = PROMOTED + self.time(*AWAY)
        self._try(now, {self.dice.choice(("crash", "partition")): last, "for": self._at_most(lasting)}, file)
        self._try(now, {"promote": self.dice.choice(self.start.workers)}, file)
        self._try(now + PROMOTED, {"crash": first, "for": self._at_most(GAP[0])}, file)
        return now + lasting

    def _postlude(self, file: str) -> None:
        """The leader hears nobody for about an election timeout: sessions expire while others are being opened."""
        for _ in range(self.dice.randint(0, 2)):
            deaf = {"partition": "leader", "direction": "in", "for": self._at_most(self.time(*NEARLY))}
            self._try(self.end + ELECTED, deaf, file)

    def _at_most(self, lasting: int) -> str:
        return f"{self.budget.at_most(lasting)}ms"


__all__ = ["AfterElection"]
