"""Generates timelines like a script that never waits: commands and short faults, all within seconds."""

from .outage import MAX_COMMANDS, OutageGenerator
from .sequence import Preview
from .setup import Verb, YamlDict

#: The verb sets: replace managers, change roles during faults, or change tasks while a node is partitioned.
TOPICS = (("promote", "demote"), ("promote", "demote", "crash", "partition"), ("partition", "scale"))
GAP = (100, 1_500)  # milliseconds between two entries
FAULT_DURATION = (1_000, 10_000)  # milliseconds; too short for a node to be marked DOWN


class RushGenerator(OutageGenerator):
    def fill(self, preview: Preview | None, file: str) -> None:
        now = self.end = self.start_time()
        verbs = self._allowed_verbs(self.rng.choice(TOPICS)) or self.verbs
        for _ in range(self.rng.randint(2, MAX_COMMANDS)):
            self._add_random(verbs, now, file)
            now += self.random_time(*GAP)
        self.add_probe()

    def random_entry(self, verb: Verb) -> YamlDict:
        """Promote only workers and demote only managers, because most other choices would change nothing."""
        candidates = {"promote": self.setup.workers, "demote": self.setup.managers}.get(verb.verb)
        return {verb.verb: self.rng.choice(candidates)} if candidates else super().random_entry(verb)

    def random_duration(self) -> int:
        return self.budget.cap_duration(self.random_time(*FAULT_DURATION))
