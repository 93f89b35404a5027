"""Generates timelines that make a user's component take far more decisions than the usual timelines do.

A leaking counter or a growing delay shows only after many restarts. An updater's pace shows only if an update has both
parallelism and a delay. A voting rule matters only when logs have diverged.
"""

from __future__ import annotations

from dataclasses import replace

from ..faults.partition import Partition
from ..workload.experiments import Campaign, Propose
from .begin import Words
from .phases import Phases
from .rollouts import BAD_VERSION, EXTRA, NEEDS, Choices, Rollouts, under
from .sequence import Look

#: The range for the number of restarts, and for the milliseconds between two.
ROUNDS, ROUND = (6, 25), (7_000, 10_000)
#: Milliseconds that are usually enough for an update to finish.
UPDATED = (30_000, 70_000)
HEARTBEATS = ("1s", "10s", "20s", "30s")

#: Update, rollback and restart settings. Their values differ, so that mixing up two settings has a visible effect.
SETTINGS: Choices = (
    (1, under("deploy.replicas", 5, 6, 8)),
    (1, under("deploy.update_config.parallelism", 1, 2, 3)),
    (1, under("deploy.update_config.delay", "2s", "6s")),
    (1, under("deploy.update_config.failure_action", "rollback", "pause")),
    (0.3, under("deploy.update_config.order", "start-first")),
    (1, under("deploy.rollback_config", {"parallelism": 1, "delay": "9s"}, {"parallelism": 2, "delay": "4s"})),
    (0.5, under("deploy.restart_policy", {"delay": "1s"}, {"condition": "on-failure"}, {"max_attempts": 3})),
    (0.2, NEEDS[0][1]),
)


class Churn(Rollouts):
    """Restarts, updates or moves one service many times."""

    def fill(self, preview: Look | None, file: str) -> None:
        if "stack" not in self.words:  # a deploy stops at its first error, so leave stack files unchanged
            (name,) = self._new_names(1)
            self._extend(services={name: {"image": f"{name}:1", **self._some(SETTINGS)}})
            self.start = replace(self.start, services=[name])
        if "swarm" not in self.words["cluster"] and self.dice.random() < 0.4:
            self._extend(cluster={"swarm": {"dispatcher_heartbeat": self.dice.choice(HEARTBEATS)}})
        now = self.time(15_000, 30_000)
        if self.start.services:
            self.dice.choice((self._restarts, self._updates, self._moves))(self.start.services, now, file)
        self.add_probe()

    def _restarts(self, services: list[str], now: int, file: str) -> None:
        target = self.dice.choice(services) + self.dice.choice(("", "", ".1"))
        for _ in range(self.dice.randint(*ROUNDS)):
            self._try(now, {"kill": target}, file)
            now += self.time(*ROUND)

    def _updates(self, services: list[str], now: int, file: str) -> None:
        name = self.dice.choice(services)
        for version in range(2, self.dice.randint(3, 5)):
            changes: Words = {"image": f"{EXTRA}:{version}"}
            is_bad = self.dice.random() < 0.25
            self._try(now, {"update": name, **changes, **(self._some(BAD_VERSION) if is_bad else {})}, file)
            now += self.time(*UPDATED)
            if is_bad or self.dice.random() < 0.5:
                self._try(now, {"rollback": name}, file)
                now += self.time(*UPDATED)

    def _moves(self, services: list[str], now: int, file: str) -> None:
        """Drain or crash one node after another, and scale the service in between."""
        for _ in range(self.dice.randint(2, 6)):
            node, duration = self.dice.choice([*self.start.managers, *self.start.workers]), self.time(20_000, 60_000)
            if self.dice.random() < 0.5:
                self._try(now, {"crash": node, "for": f"{self.budget.at_most(duration)}ms"}, file)
            elif self._allowed(["activate"]) and self._try(now, {"drain": node}, file):
                self._try(now + duration, {"activate": node}, file)
            now += duration + self.time(*ROUND)
            self._try(now, {"scale": self.dice.choice(services), "replicas": self.dice.randint(1, 12)}, file)


class StaleLeader(Phases):
    """Partitions the first leader, which keeps appending. It returns with a longer but older log, and campaigns."""

    def fill(self) -> None:
        first, now, duration = self.start.managers[0], self.begins(), 90_000
        partition = {"at": f"{now}ms", "partition": first, "for": f"{duration}ms"}
        if not ({Partition, Propose, Campaign} <= {*self.verbs} and self.budget.allows(partition, now)):
            super().fill()
            return
        self.add(partition, now)
        for i in range(self.dice.randint(1, 6)):
            self.add({"at": f"{now + 10 + i}ms", "propose": first}, now + 10 + i)
        for i in range(self.dice.randint(0, 2)):
            self.add({"at": f"{now + duration - 5_000 + i}ms", "propose": "leader"}, now + duration - 5_000 + i)
        crash = {"at": f"{now + duration - 1_000}ms", "crash": "leader", "for": "60000ms"}
        if self.budget.allows(crash, now + duration - 1_000):
            self.add(crash, now + duration - 1_000)
        for _ in range(self.dice.randint(1, 4)):
            now += self.time(500, 12_000)
            self.add({"at": f"{now + duration}ms", "campaign": first}, now + duration)
        self.add_probe()


__all__ = ["Churn", "StaleLeader"]
