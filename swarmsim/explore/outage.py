"""Generates timelines like most real incidents: a node is down for a long time, and operators act meanwhile.

The operators repeat a few kinds of command, often on the same node. Using only a few verbs (faults and steps) per
scenario finds bugs that need the same two or three in a row.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import Any, ClassVar

from .begin import NEW_PARTS, Verb, Words
from .entries import TRIES
from .sequence import InSequence, Look

#: Faults that take a node down, and verbs that affect roles. Repeated names have more weight.
AWAY = ("crash", "crash", "stop_engine", "partition")
ROLES = (*NEW_PARTS, "crash", "crash", "promote", "demote", "demote", "partition")
#: Each outage uses verbs about roles, about tasks, or, with the empty tuple, of any kind.
TOPICS = (ROLES, ROLES, ("update", "update", "scale", "kill", "pause", "drain"), ())
#: Milliseconds between two entries: while the first is still in progress, or after an election.
GAPS = ((100, 10_000), (15_000, 30_000))
#: Milliseconds from the last entry to the end of the outage.
AFTERWARDS = (40_000, 80_000)
#: The most entries during an outage, and the most kinds of entry.
EVENTS, KINDS = 6, 3
#: The probability that the node is a manager.
OF_MANAGERS = 0.8
#: The probability that the outage starts during the node's promotion or demotion.
AMID_A_CHANGE = 0.25
#: The probability that the leader restarts first, losing its view of the node, and the milliseconds for an election.
RESTARTS, ELECTED = 0.3, 25_000
#: The probability that an entry targets the same node as the previous one.
SAME_NODE = 0.25
#: The probability that the outage is as long as the budget allows, if that is longer than usual.
LONGEST = 0.1


class Outage(InSequence):
    extras: ClassVar[float] = 0.15
    last: Any = None

    def fill(self, preview: Look | None, file: str) -> None:
        now = self.end = self.begins()
        workers = self.start.workers
        if workers and self.start.longest < self.budget.longest < inf and self.dice.random() < LONGEST:
            # A long worker outage is cheap to simulate, unlike a manager outage or a task that keeps failing.
            self._add_one(self._allowed(["crash"]), now, file, self.dice.choice(workers), int(self.budget.longest))
        else:
            self._outage(now, file)
        self.longest = min(self.longest, 5 * self.start.longest)
        self.add_probe()

    def _outage(self, now: int, file: str) -> None:
        """Add the outage and the commands during it.

        It ends well after the last one, which must succeed without the node.
        """
        managers, workers = self.start.managers, self.start.workers
        node = self.dice.choice([managers[0], *managers] if self.dice.random() < OF_MANAGERS else workers or managers)
        if self.dice.random() < AMID_A_CHANGE:
            self._add_one(self._allowed(["demote" if node in managers else "promote"]), now, file, node)
            now += self.time(10, 2_000)
        gaps = [self.time(*self.dice.choice(GAPS)) for _ in range(self.dice.randint(1, EVENTS))]
        restart = 2 * ELECTED if self.dice.random() < RESTARTS else 0
        duration = restart + sum(gaps) + self.time(*AFTERWARDS)
        self._add_one(self._allowed(AWAY), now, file, node, self.budget.at_most(duration))
        if restart:
            self._add_one(self._allowed(["crash"]), now + ELECTED, file, "leader", self.time(*GAPS[0]))
            now += restart
        pool = self._allowed(self.dice.choice(TOPICS)) or self.verbs
        verbs = self.dice.sample(pool, min(KINDS, len(pool)))
        for gap in gaps:
            now += gap
            self._add_one(verbs, now, file)

    def _allowed(self, names: Sequence[str]) -> list[Verb]:
        known = {verb.verb: verb for verb in self.verbs}
        return [known[name] for name in names if name in known]

    def _add_one(self, verbs: Sequence[Verb], now: int, file: str, node: str = "", duration: int = 0) -> None:
        """Add an entry with one of these verbs. If given, `node` and `duration` replace the random values."""
        for _ in range(TRIES if verbs else 0):
            verb = self.dice.choice(verbs)
            entry = self.entry(verb)
            entry |= {verb.verb: node} if node else {}
            entry |= {"for": f"{duration}ms"} if duration else {}
            if self._try(now, entry, file):
                self.last = entry[verb.verb] if verb.selector_fields[verb.verb] in ("nodes", "host") else self.last
                return

    def _try(self, now: int, action: Words, file: str) -> bool:
        """Add the entry if it is valid and fits the budget. Return whether it was added."""
        entry = {"at": f"{now}ms", **action}
        fits = bool(self._allowed(list(action))) and self.budget.allows(entry, now) and self.is_possible(entry, file)
        if fits:
            self.add(entry, now)
        return fits

    def node(self) -> Any:
        return self.last if self.last is not None and self.dice.random() < SAME_NODE else super().node()


__all__ = ["Outage"]
