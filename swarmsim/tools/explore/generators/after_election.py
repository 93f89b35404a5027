"""Generates timelines in which services are created and updated under an unusual leader.

The leader may be elected a second time without a restart, so that it still has state from its first term. Or it may
have been promoted while another manager was down, so that this manager has never heard of it.
"""

from typing import ClassVar

from .rollouts import GAP, RolloutGenerator

STEP_DOWN_TIME = (21_000, 40_000)  # milliseconds that are enough for a leader to step down
ELECTION_TIME = 40_000  # milliseconds that are enough for an election
PROMOTION_TIME = 10_000  # milliseconds that are enough for a promotion
#: Milliseconds that may or may not be enough for a leader to step down.
BORDERLINE_TIME = (8_000, 15_000)


class AfterElectionGenerator(RolloutGenerator):
    late_create_probability: ClassVar[float] = 0.7

    def _prelude(self, file: str) -> int:
        now = self.random_time(*GAP)
        promotes_worker = self.setup.workers and len(self.setup.managers) > 2 and self.rng.random() < 0.5
        ends_at = self._new_manager(now, file) if promotes_worker else self._lost_majority(now, file)
        return ends_at + ELECTION_TIME

    def _lost_majority(self, now: int, file: str) -> int:
        """Crash all other managers or, if the budget does not allow that, partition the leader. Return the end time."""
        first, *others = self.setup.managers
        duration = self.random_time(*STEP_DOWN_TIME)
        if not (others and self._try_add(now, {"crash": others, "for": self._capped(duration)}, file)):
            self._try_add(now, {"partition": first, "for": self._capped(duration)}, file)
        return now + duration

    def _new_manager(self, now: int, file: str) -> int:
        """Promote a worker while one manager is down, then crash the leader. Return the end time."""
        first, *_, last = self.setup.managers
        duration = PROMOTION_TIME + self.random_time(*STEP_DOWN_TIME)
        self._try_add(now, {self.rng.choice(("crash", "partition")): last, "for": self._capped(duration)}, file)
        self._try_add(now, {"promote": self.rng.choice(self.setup.workers)}, file)
        self._try_add(now + PROMOTION_TIME, {"crash": first, "for": self._capped(GAP[0])}, file)
        return now + duration

    def _postlude(self, file: str) -> None:
        """Block the leader's input for about an election timeout, so that sessions expire while others open."""
        for _ in range(self.rng.randint(0, 2)):
            duration = self._capped(self.random_time(*BORDERLINE_TIME))
            self._try_add(self.end + ELECTION_TIME, {"partition": "leader", "direction": "in", "for": duration}, file)
