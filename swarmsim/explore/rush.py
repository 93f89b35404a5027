"""The timeline of a swarm under a script that waits for nothing: commands and short faults, all within seconds."""

from __future__ import annotations

from .begin import Verb, Words
from .outage import EVENTS, Outage
from .sequence import Look

#: Managers are replaced; their roles change under faults; tasks change while a node cannot hear it.
TOPICS = (("promote", "demote"), ("promote", "demote", "crash", "partition"), ("partition", "scale"))
#: Milliseconds between two entries, and of a fault: too short for a node to be given up.
GAP, SHORT = (100, 1_500), (1_000, 10_000)


class Rush(Outage):
    def fill(self, look: Look | None, file: str) -> None:
        now = self.end = self.begins()
        verbs = self._allowed(self.dice.choice(TOPICS)) or self.verbs
        for _ in range(self.dice.randint(2, EVENTS)):
            self._add_one(verbs, now, file)
            now += self.time(*GAP)
        self.add_probe()

    def entry(self, verb: Verb) -> Words:
        """Workers are promoted and managers demoted: most other choices would change nothing."""
        fitting = {"promote": self.start.workers, "demote": self.start.managers}.get(verb.verb)
        return {verb.verb: self.dice.choice(fitting)} if fitting else super().entry(verb)

    def lasting(self) -> int:
        return int(min(self.time(*SHORT), self.budget.longest))


__all__ = ["Rush"]
