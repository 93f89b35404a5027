"""The timeline of a swarm as most incidents read: a node is away for long, and operators act meanwhile.

They use a few kinds of command, again and again and often on the same node. Drawing from a small part of the verbs
finds what needs the same two or three in a row.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import Any, ClassVar

from .begin import NEW_PARTS, Verb, Words
from .entries import TRIES
from .sequence import InSequence, Look

#: Faults that take a node away, and what befalls roles; each as often as it is named.
AWAY = ("crash", "crash", "stop_engine", "partition")
ROLES = (*NEW_PARTS, "crash", "crash", "promote", "demote", "demote", "partition")
#: What happens during an outage is about roles, about tasks, or about anything.
TOPICS = (ROLES, ROLES, ("update", "update", "scale", "kill", "pause", "drain"), ())
#: Milliseconds between two entries: within what the first one began, or after an election. And after the last.
GAPS = ((100, 10_000), (15_000, 30_000))
AFTERWARDS = (40_000, 80_000)
#: How much happens meanwhile at most, and how many kinds of it there are.
EVENTS, KINDS = 6, 3
#: How many outages befall a manager.
OF_MANAGERS = 0.8
#: How many begin while the node changes its role.
AMID_A_CHANGE = 0.25
#: In how many the leader restarts first, and forgets what it knew of the node; by when another is elected.
RESTARTS, ELECTED = 0.3, 25_000
#: How much is aimed at the node of the entry before.
SAME_NODE = 0.25
#: If the budget allows faults that are longer than usual, so many outages use it up.
LONGEST = 0.1


class Outage(InSequence):
    extras: ClassVar[float] = 0.15
    last: Any = None  # the node of the entry before

    def fill(self, look: Look | None, file: str) -> None:
        now = self.end = self.begins()
        workers = self.start.workers
        if workers and self.start.longest < self.budget.longest < inf and self.dice.random() < LONGEST:
            # A worker that is off costs nothing, however long; a manager, or a task that fails meanwhile, would.
            self._add_one(self._allowed(["crash"]), now, file, self.dice.choice(workers), int(self.budget.longest))
        else:
            self._outage(now, file)
        self.longest = min(self.longest, 5 * self.start.longest)
        self.add_probe()

    def _outage(self, now: int, file: str) -> None:
        """It lasts until well after the last command, which must get done without the node."""
        managers, workers = self.start.managers, self.start.workers
        node = self.dice.choice([managers[0], *managers] if self.dice.random() < OF_MANAGERS else workers or managers)
        if self.dice.random() < AMID_A_CHANGE:
            self._add_one(self._allowed(["demote" if node in managers else "promote"]), now, file, node)
            now += self.time(10, 2_000)
        gaps = [self.time(*self.dice.choice(GAPS)) for _ in range(self.dice.randint(1, EVENTS))]
        restart = 2 * ELECTED if self.dice.random() < RESTARTS else 0
        lasting = restart + sum(gaps) + self.time(*AFTERWARDS)
        self._add_one(self._allowed(AWAY), now, file, node, self.budget.at_most(lasting))
        if restart:
            self._add_one(self._allowed(["crash"]), now + ELECTED, file, "leader", self.time(*GAPS[0]))
            now += restart
        pool = self._allowed(self.dice.choice(TOPICS)) or self.verbs
        few = self.dice.sample(pool, min(KINDS, len(pool)))
        for gap in gaps:
            now += gap
            self._add_one(few, now, file)

    def _allowed(self, names: Sequence[str]) -> list[Verb]:
        known = {verb.verb: verb for verb in self.verbs}
        return [known[name] for name in names if name in known]

    def _add_one(self, verbs: Sequence[Verb], now: int, file: str, node: str = "", lasting: int = 0) -> None:
        """`node` and `lasting`: instead of drawn ones."""
        for _ in range(TRIES if verbs else 0):
            verb = self.dice.choice(verbs)
            entry = self.entry(verb)
            entry |= {verb.verb: node} if node else {}
            entry |= {"for": f"{lasting}ms"} if lasting else {}
            if self._try(now, entry, file):
                self.last = entry[verb.verb] if verb.aims[verb.verb] in ("nodes", "host") else self.last
                return

    def _try(self, now: int, words: Words, file: str) -> bool:
        """Add the entry, if budget and language allow it."""
        entry = {"at": f"{now}ms", **words}
        fits = bool(self._allowed(list(words))) and self.budget.allows(entry, now) and self.is_possible(entry, file)
        if fits:
            self.add(entry, now)
        return fits

    def node(self) -> Any:
        return self.last if self.last is not None and self.dice.random() < SAME_NODE else super().node()


__all__ = ["Outage"]
