"""Generates timelines that repeat one kind of change many times, to test a user's component.

The usual timelines are too short for some bugs. A leaking counter or a growing delay shows only after many restarts. An
updater's pace shows only if an update has both parallelism and a delay. A voting rule matters only when logs have
diverged.
"""

from dataclasses import replace

from swarmsim.scenario.faults.partition import Partition
from swarmsim.scenario.steps.raft_steps import Campaign, Propose
from .phases import PhaseGenerator
from .rollouts import BAD_VERSION, EXTRA, RESERVATION_CHOICES, Choices, RolloutGenerator, nested
from .sequence import Preview

RESTART_COUNT = (6, 25)  # the range for the number of restarts
RESTART_GAP = (7_000, 10_000)  # milliseconds between two restarts
#: Milliseconds that are usually enough for an update to finish.
UPDATE_TIME = (30_000, 70_000)
HEARTBEATS = ("1s", "10s", "20s", "30s")

#: Update, rollback and restart settings. Their values differ, so that mixing up two settings has a visible effect.
SETTINGS: Choices = (
    (1, nested("deploy.replicas", 5, 6, 8)),
    (1, nested("deploy.update_config.parallelism", 1, 2, 3)),
    (1, nested("deploy.update_config.delay", "2s", "6s")),
    (1, nested("deploy.update_config.failure_action", "rollback", "pause")),
    (0.3, nested("deploy.update_config.order", "start-first")),
    (1, nested("deploy.rollback_config", {"parallelism": 1, "delay": "9s"}, {"parallelism": 2, "delay": "4s"})),
    (0.5, nested("deploy.restart_policy", {"delay": "1s"}, {"condition": "on-failure"}, {"max_attempts": 3})),
    (0.2, RESERVATION_CHOICES),
)


class ChurnGenerator(RolloutGenerator):
    """Restarts, updates or moves one service many times."""

    def fill(self, preview: Preview | None, file: str) -> None:
        if "stack" not in self.data:  # a deploy stops at its first error, so leave stack files unchanged
            (name,) = self._new_names(1)
            self._extend(services={name: {"image": f"{name}:1", **self._random_settings(SETTINGS)}})
            self.setup = replace(self.setup, services=[name])
        if "swarm" not in self.data["cluster"] and self.rng.random() < 0.4:
            self._extend(cluster={"swarm": {"dispatcher_heartbeat": self.rng.choice(HEARTBEATS)}})
        now = self.random_time(15_000, 30_000)
        if self.setup.services:
            self.rng.choice((self._restarts, self._updates, self._moves))(self.setup.services, now, file)
        self.add_probe()

    def _restarts(self, services: list[str], now: int, file: str) -> None:
        target = self.rng.choice(services) + self.rng.choice(("", "", ".1"))
        for _ in range(self.rng.randint(*RESTART_COUNT)):
            self._try_add(now, {"kill": target}, file)
            now += self.random_time(*RESTART_GAP)

    def _updates(self, services: list[str], now: int, file: str) -> None:
        name = self.rng.choice(services)
        for version in range(2, self.rng.randint(3, 5)):
            is_bad = self.rng.random() < 0.25
            defects = self._random_settings(BAD_VERSION) if is_bad else {}
            self._try_add(now, {"update": name, "image": f"{EXTRA}:{version}", **defects}, file)
            now += self.random_time(*UPDATE_TIME)
            if is_bad or self.rng.random() < 0.5:
                self._try_add(now, {"rollback": name}, file)
                now += self.random_time(*UPDATE_TIME)

    def _moves(self, services: list[str], now: int, file: str) -> None:
        """Drain or crash one node after another, and scale the service in between."""
        for _ in range(self.rng.randint(2, 6)):
            node = self._random_host()
            duration = self.random_time(20_000, 60_000)
            if self.rng.random() < 0.5:
                self._try_add(now, {"crash": node, "for": self._capped(duration)}, file)
            elif self._allowed_verbs(["activate"]) and self._try_add(now, {"drain": node}, file):
                self._try_add(now + duration, {"activate": node}, file)
            now += duration + self.random_time(*RESTART_GAP)
            self._try_add(now, {"scale": self.rng.choice(services), "replicas": self.rng.randint(1, 12)}, file)
        # A component loses its state with the leader, so lose one while a node is DOWN or has just returned.
        node = self.rng.choice(self.setup.workers or self.setup.managers)
        self._try_add(now, {"crash": node, "for": self._capped(40_000)}, file)
        self._try_add(now + self.random_time(25_000, 70_000), {"crash": "leader", "for": self._capped(20_000)}, file)
        # Several replicas stay on paused nodes, which tempts a component to move them all at once.
        now += 120_000
        if self._allowed_verbs(["activate"]):
            for node in self.setup.workers[:2]:
                if self._try_add(now, {"pause": node}, file):
                    self._try_add(now + 40_000, {"activate": node}, file)


class StaleLeaderGenerator(PhaseGenerator):
    """Partitions the first leader, which keeps appending. It returns with a longer but older log, and campaigns."""

    def fill(self) -> None:
        old_leader, partition_at, duration = self.setup.managers[0], self.start_time(), 90_000
        partition = {"at": f"{partition_at}ms", "partition": old_leader, "for": f"{duration}ms"}
        if not ({Partition, Propose, Campaign} <= {*self.verbs} and self.budget.allows(partition, partition_at)):
            super().fill()
            return
        self.add(partition, partition_at)
        healed_at = partition_at + duration
        for i in range(self.rng.randint(1, 6)):
            self.add({"at": f"{partition_at + 10 + i}ms", "propose": old_leader}, partition_at + 10 + i)
        for i in range(self.rng.randint(0, 2)):
            self.add({"at": f"{healed_at - 5_000 + i}ms", "propose": "leader"}, healed_at - 5_000 + i)
        crash = {"at": f"{healed_at - 1_000}ms", "crash": "leader", "for": "60000ms"}
        if self.budget.allows(crash, healed_at - 1_000):
            self.add(crash, healed_at - 1_000)
        now = healed_at
        for _ in range(self.rng.randint(1, 4)):
            now += self.random_time(500, 12_000)
            self.add({"at": f"{now}ms", "campaign": old_leader}, now)
        self.add_probe()
