"""Generates timelines like most real incidents: a node is down for a long time, and operators act meanwhile.

The operators repeat a few kinds of command, often on the same node. Using only a few verbs (faults and steps) per
scenario finds bugs that need the same two or three in a row.
"""

from collections.abc import Sequence
from math import inf
from typing import Any, ClassVar

from .entries import MAX_TRIES
from .sequence import Preview, SequenceGenerator
from .setup import MEMBERSHIP_VERBS, Verb, YamlDict

#: `OUTAGE_VERBS` take a node down, and `ROLE_VERBS` affect roles. Repeated names have more weight.
OUTAGE_VERBS = ("crash", "crash", "stop_engine", "partition")
ROLE_VERBS = (*MEMBERSHIP_VERBS, "crash", "crash", "promote", "demote", "demote", "partition")
#: Each outage uses verbs about roles, about tasks, or, with the empty tuple, of any kind.
TOPICS = (ROLE_VERBS, ROLE_VERBS, ("update", "update", "scale", "kill", "pause", "drain"), ())
SHORT_GAP = (100, 10_000)  # milliseconds between two entries, so short that the first may still be in progress
LONG_GAP = (15_000, 30_000)  # milliseconds between two entries, long enough for an election
#: Milliseconds from the last entry to the end of the outage.
FINAL_WAIT = (40_000, 80_000)
MAX_COMMANDS = 6  # the most entries during an outage
MAX_VERBS = 3  # the most kinds of entry during an outage
#: The probability that the node is a manager.
MANAGER_PROBABILITY = 0.8
#: The probability that the outage starts during the node's promotion or demotion.
ROLE_CHANGE_PROBABILITY = 0.25
LEADER_RESTART_PROBABILITY = 0.3  # the leader restarts before the commands, and loses its view of the node
ELECTION_TIME = 25_000  # milliseconds that are enough for an election
#: The probability that an entry targets the same node as the previous one.
SAME_NODE_PROBABILITY = 0.25
#: The probability that the outage is as long as the budget allows, if that is longer than usual.
LONG_OUTAGE_PROBABILITY = 0.1


class OutageGenerator(SequenceGenerator):
    optional_probability: ClassVar[float] = 0.15
    last_target: Any = None

    def fill(self, preview: Preview | None, file: str) -> None:
        now = self.end = self.start_time()
        workers = self.setup.workers
        allows_long_outage = self.setup.max_duration < self.budget.max_duration < inf
        if workers and allows_long_outage and self.rng.random() < LONG_OUTAGE_PROBABILITY:
            # A long worker outage is cheap to simulate, unlike a manager outage or a task that keeps failing.
            node = self.rng.choice(workers)
            self._add_random(self._allowed_verbs(["crash"]), now, file, node, int(self.budget.max_duration))
        else:
            self._outage(now, file)
        # Do not let a very long outage delay the probe.
        self.longest = min(self.longest, 5 * self.setup.max_duration)
        self.add_probe()

    def _outage(self, now: int, file: str) -> None:
        """Add the outage and the commands during it. It outlasts the commands, which must succeed without the node."""
        managers, workers = self.setup.managers, self.setup.workers
        if self.rng.random() < MANAGER_PROBABILITY:
            node = self.rng.choice([managers[0], *managers])  # the first manager has double weight
        else:
            node = self.rng.choice(workers or managers)
        if self.rng.random() < ROLE_CHANGE_PROBABILITY:
            self._add_random(self._allowed_verbs(["demote" if node in managers else "promote"]), now, file, node)
            now += self.random_time(10, 2_000)
        gap_ranges = (SHORT_GAP, LONG_GAP)
        gaps = [self.random_time(*self.rng.choice(gap_ranges)) for _ in range(self.rng.randint(1, MAX_COMMANDS))]
        restart_time = 2 * ELECTION_TIME if self.rng.random() < LEADER_RESTART_PROBABILITY else 0
        duration = restart_time + sum(gaps) + self.random_time(*FINAL_WAIT)
        self._add_random(self._allowed_verbs(OUTAGE_VERBS), now, file, node, self.budget.cap_duration(duration))
        if restart_time:
            downtime = self.random_time(*SHORT_GAP)
            self._add_random(self._allowed_verbs(["crash"]), now + ELECTION_TIME, file, "leader", downtime)
            now += restart_time
        pool = self._allowed_verbs(self.rng.choice(TOPICS)) or self.verbs
        verbs = self.rng.sample(pool, min(MAX_VERBS, len(pool)))
        for gap in gaps:
            now += gap
            self._add_random(verbs, now, file)

    def _allowed_verbs(self, names: Sequence[str]) -> list[Verb]:
        known = {verb.verb: verb for verb in self.verbs}
        return [known[name] for name in names if name in known]

    def _add_random(self, verbs: Sequence[Verb], now: int, file: str, node: str = "", duration: int = 0) -> None:
        """Add an entry with one of these verbs. If given, `node` and `duration` replace the random values."""
        if not verbs:
            return
        for _ in range(MAX_TRIES):
            verb = self.rng.choice(verbs)
            entry = self.random_entry(verb)
            entry |= {verb.verb: node} if node else {}
            entry |= {"for": f"{duration}ms"} if duration else {}
            if self._try_add(now, entry, file):
                if verb.selector_fields[verb.verb] in ("nodes", "host"):
                    self.last_target = entry[verb.verb]
                return

    def _try_add(self, now: int, action: YamlDict, file: str) -> bool:
        """Add the entry if it is valid and fits the budget. Return whether it was added."""
        entry = {"at": f"{now}ms", **action}
        fits = self._allowed_verbs(list(action)) and self.budget.allows(entry, now) and self.is_possible(entry, file)
        if fits:
            self.add(entry, now)
        return bool(fits)

    def _capped(self, duration: int) -> str:
        """Format a duration for `for`, shortened to fit the budget."""
        return f"{self.budget.cap_duration(duration)}ms"

    def _random_host(self) -> str:
        return self.rng.choice([*self.setup.managers, *self.setup.workers])

    def random_node(self) -> Any:
        if self.last_target is not None and self.rng.random() < SAME_NODE_PROBABILITY:
            return self.last_target
        return super().random_node()
