"""The timeline of a swarm as most incidents read: a node is away for long, and operators act meanwhile.

They use a few kinds of command, again and again and mostly on the same node. Drawing from a small part of the verbs
finds what needs the same two or three in a row.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import Any, ClassVar

from .begin import NEW_PARTS, Verb
from .entries import TRIES
from .sequence import InSequence

#: Faults that take a node away.
AWAY = ("crash", "stop_engine", "partition")
#: How much happens meanwhile at most, and how many kinds of it there are.
EVENTS, KINDS = 6, 3
#: In how many outages it is all about roles, and how many befall a manager.
OF_ROLES, OF_MANAGERS = 0.6, 0.8
#: How many begin while the node changes its role.
AMID_A_CHANGE = 0.25
#: How much is aimed at the node of the entry before.
SAME_NODE = 0.4
#: If the budget allows faults that are longer than usual, so many outages use it up.
LONGEST = 0.1


class Outage(InSequence):
    extras: ClassVar[float] = 0.15
    last: Any = None  # the node of the entry before

    def fill_outage(self, file: str) -> None:
        now = self.end = self.begins()
        away = [verb for verb in self.verbs if verb.verb in AWAY]
        workers = self.start.workers
        if workers and self.start.longest < self.budget.longest < inf and self.dice.random() < LONGEST:
            # A worker that is off costs nothing, however long; a manager, or a task that fails meanwhile, would.
            crash = [verb for verb in away if verb.verb == "crash"]
            self._add_one(crash, now, file, self.dice.choice(workers), int(self.budget.longest))
        else:
            nodes = self.start.managers if self.dice.random() < OF_MANAGERS else workers or self.start.managers
            span = int(min(self.start.longest, self.budget.longest) * self.dice.uniform(0.6, 1))
            node = self.dice.choice(nodes)
            if self.dice.random() < AMID_A_CHANGE:
                change = "demote" if node in self.start.managers else "promote"
                self._add_one([verb for verb in self.verbs if verb.verb == change], now, file, node)
                now += self.time(10, 2_000)
            self._add_one(away, now, file, node, max(span, 1))
            self._meanwhile(now, file)
        self.longest = min(self.longest, self.start.longest)
        self.add_probe()

    def _meanwhile(self, now: int, file: str) -> None:
        roles = [verb for verb in dict.fromkeys(self.verbs) if verb.verb in ("crash", *NEW_PARTS)]
        pool = roles if roles and self.dice.random() < OF_ROLES else self.verbs
        few = self.dice.sample(pool, min(KINDS, len(pool)))
        for _ in range(self.dice.randint(1, EVENTS)):
            now += self.time(300, self.start.pace)
            self._add_one(few, now, file)

    def _add_one(self, verbs: Sequence[Verb], now: int, file: str, node: str = "", lasting: int = 0) -> None:
        """`node` and `lasting`: instead of drawn ones."""
        for _ in range(TRIES if verbs else 0):
            verb = self.dice.choice(verbs)
            entry = {"at": f"{now}ms", **self.entry(verb)}
            entry |= {verb.verb: node} if node else {}
            entry |= {"for": f"{lasting}ms"} if lasting else {}
            if self.budget.allows(entry, now) and self.is_possible(entry, file):
                self.add(entry, now)
                self.last = entry[verb.verb] if verb.aims[verb.verb] in ("nodes", "host") else self.last
                return

    def node(self) -> Any:
        return self.last if self.last is not None and self.dice.random() < SAME_NODE else super().node()


__all__ = ["Outage"]
