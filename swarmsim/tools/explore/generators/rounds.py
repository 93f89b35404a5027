"""Generates exercises that advance in rounds, while the leader, the nodes and the settings of the swarm change.

In each round, every service gets its next commands within a few seconds, so that they race with each other and with a
*disturbance* of the whole swarm. The pause after a round lets the invariants judge an idle leader. `features` has the
exercises.
"""

from itertools import zip_longest

from .exercises import ExerciseGenerator, Steps
from .outage import ELECTION_TIME
from .setup import YamlDict

ROUND_TIME = 14_000  # milliseconds from one round to the next
STEP_GAP = (5, 3_000)  # milliseconds between two steps of an exercise in the same round
DOWNTIME = (3_000, 45_000)  # milliseconds, which may or may not be enough for a node to be marked DOWN
#: Between two steps of an exercise, this puts the second one in the same round as the first.
AT_ONCE: YamlDict = {"at once": True}
AT_ONCE_PROBABILITY = 0.15  # any other step is in the same round as the previous one
LEADER_FAULT_PROBABILITY = 0.7  # the leader fails at the end of one round
DISTURBANCE_COUNT = 3
SWARM_SETTINGS: tuple[YamlDict, ...] = (
    {"dispatcher_heartbeat": "2s"},
    {"dispatcher_heartbeat": "8s"},
    {"task_history_limit": 2},
    {"task_history_limit": -1},
    {"snapshot_interval": 20, "log_entries_for_slow_followers": 0},
)

#: The steps of one round, each with its time since the start of the round.
Round = list[tuple[int, YamlDict]]


class RoundGenerator(ExerciseGenerator):
    def _plan(self, exercises: list[Steps]) -> list[tuple[int, YamlDict]]:
        by_round = zip_longest(*map(self._split, exercises), fillvalue=())
        rounds = [[step for part in parts for step in part] for parts in by_round]
        for disturbance in self.rng.sample(self._disturbances(), DISTURBANCE_COUNT):
            self.rng.choice(rounds[:-1] or rounds).append((self.random_time(*STEP_GAP), disturbance))
        before_election = self.rng.choice(rounds) if self.rng.random() < LEADER_FAULT_PROBABILITY else None
        planned, now = [], 0
        for steps in rounds:
            now += ROUND_TIME
            planned += [(now + delay, step) for delay, step in steps]
            if steps is before_election:  # the next round waits, because its commands would be refused
                now += max(delay for delay, _ in steps) + self.random_time(*STEP_GAP)
                planned.append((now, self._outage_of("leader")))
                now += ELECTION_TIME
        return planned

    def _split(self, exercise: Steps) -> list[Round]:
        rounds: list[Round] = []
        previous, delay = None, 0
        for step in exercise:
            if step is not AT_ONCE:
                if not rounds or (previous is not AT_ONCE and self.rng.random() >= AT_ONCE_PROBABILITY):
                    rounds.append([])
                    delay = 0
                delay += self.random_time(*STEP_GAP)
                rounds[-1].append((delay, step))
            previous = step
        return rounds

    def _disturbances(self) -> list[YamlDict]:
        return [
            self._outage_of(self._random_worker()),
            self._outage_of(self._random_host()),
            {"remove_node": self._random_worker(), "force": True},
            {"join": "n1"},
            {self.rng.choice(("drain", "pause")): self._random_host()},
            {"rotate_ca": "default"},
            *({"update_swarm": "default", **settings} for settings in self.rng.sample(SWARM_SETTINGS, 2)),
        ]

    def _outage_of(self, node: str) -> YamlDict:
        faults = {"crash": node}, {"crash": node, "how": "engine"}, {"partition": node}, {"stop_engine": node}
        return {**self.rng.choice(faults), "for": self._capped(self.random_time(*DOWNTIME))}

    def _random_worker(self) -> str:
        return self.rng.choice(self.setup.workers or self.setup.managers)
