"""Generates timelines like a script that never waits: commands and short faults, all within seconds."""

from __future__ import annotations

from .begin import Verb, Words
from .outage import EVENTS, Outage
from .sequence import Look

#: The verb sets: replace managers, change roles during faults, or change tasks while a node is partitioned.
TOPICS = (("promote", "demote"), ("promote", "demote", "crash", "partition"), ("partition", "scale"))
#: Milliseconds between two entries, and the duration of a fault, which is too short for a node to be marked DOWN.
GAP, SHORT = (100, 1_500), (1_000, 10_000)


class Rush(Outage):
    def fill(self, preview: Look | None, file: str) -> None:
        now = self.end = self.begins()
        verbs = self._allowed(self.dice.choice(TOPICS)) or self.verbs
        for _ in range(self.dice.randint(2, EVENTS)):
            self._add_one(verbs, now, file)
            now += self.time(*GAP)
        self.add_probe()

    def entry(self, verb: Verb) -> Words:
        """Promote only workers and demote only managers, because most other choices would change nothing."""
        candidates = {"promote": self.start.workers, "demote": self.start.managers}.get(verb.verb)
        return {verb.verb: self.dice.choice(candidates)} if candidates else super().entry(verb)

    def lasting(self) -> int:
        return int(min(self.time(*SHORT), self.budget.longest))


__all__ = ["Rush"]
